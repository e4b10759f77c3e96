/* Inside file reading: a worker on this machine hands out its files instead of their bytes. */
#ifndef GFSI_CLIENT_HERE_H
#define GFSI_CLIENT_HERE_H

#include "client_priv.h"

#include <gfs/client/data_proto.h>

/* GFS_EUNSUPPORTED: nobody may have such a socket here. */
int gfsi_client_here_connect(const char *path, int *out_fd, struct gfs_err *err);

/* A connection to the worker's unix socket, if that is on this machine. It is not looked for again for a while when it
 * is not. A writer `hurries`, because its other workers wait meanwhile. */
int gfsi_client_here_open(struct gfs_client *client, struct gfsi_client_worker *worker,
                          bool hurries, int64_t deadline, int *out_fd);

/* Finds out which workers of a new list are on this machine. A request by a socket still needs the worker's proof. */
void gfsi_client_here_find(struct gfs_client *client, const struct gfsi_client_workers *workers);

/* An answer's header, and the descriptor that travels with its first byte; -1: none. */
int gfsi_client_here_header(struct gfs_client *client, struct gfsi_client_conn *conn,
                            struct gfs_data_header *header, int *out_fd, int64_t deadline,
                            struct gfs_err *err);

/* The rest of an answer that came with a descriptor: `len` bytes are read from the file. */
int gfsi_client_here_read(struct gfs_client *client, struct gfsi_client_conn *conn, int fd,
                          char *buf, size_t len, int64_t deadline, struct gfs_err *err);

#endif
