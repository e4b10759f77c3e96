/* Listening TCP sockets. */
#ifndef GFS_BASE_LISTEN_H
#define GFS_BASE_LISTEN_H

#include <netinet/in.h>

#include <gfs/base/err.h>

#ifdef __cplusplus
extern "C" {
#endif

/* Returns a non-blocking socket that listens on "IP:PORT". "[::]" is every address: of both families whatever
 * net.ipv6.bindv6only says, and of IPv4 on a kernel without IPv6.
 *
 * *bound gets the address, also with GFS_EBUSY, which means that another socket has it. It may be a sockaddr_in: the port is in
 * the same place in both. */
int gfs_listen_tcp(const char *address, int backlog, struct sockaddr_in6 *bound,
                   struct gfs_err *err);

#ifdef __cplusplus
}
#endif

#endif
