/* Who listens at an address that this worker wants. Any user of its machine may while the worker is away. */
#ifndef GFSI_WORKER_HOLDER_H
#define GFSI_WORKER_HOLDER_H

#include <stddef.h>
#include <sys/socket.h>

#define GFSI_HOLDER_MAX 96

/* "process 123 (python3) of user 1000". Without root the processes of other users are not seen: "a process of user 1000".
 * "another process": it has gone. */
void gfsi_worker_find_holder(const struct sockaddr *address, char out[GFSI_HOLDER_MAX]);

#endif
