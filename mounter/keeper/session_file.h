/* The memfd of a session (<gfs/mounter/session.h>): made here, or taken from a client or launcher. */
#ifndef GFSI_SESSION_FILE_H
#define GFSI_SESSION_FILE_H

#include <stdint.h>

#include <gfs/base/err.h>
#include <gfs/mounter/session.h>

/* Creates the memfd, sized and sealed, and maps it. */
int gfsi_keeper_session_new(uint32_t max_read, int *out_fd, struct gfs_session **out,
                            struct gfs_err *err);

/* Maps the memfd if it is the session with `cookie`, of the right size and sealed. */
int gfsi_keeper_session_take(int fd, uint64_t cookie, struct gfs_session **out,
                             struct gfs_err *err);

/* Are both the same file? */
int gfsi_keeper_session_same(int ours, int theirs, struct gfs_err *err);

/* `fd` may be -1, `session` NULL. */
void gfsi_keeper_session_free(int fd, struct gfs_session *session);

#endif
