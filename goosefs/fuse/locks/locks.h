/* Locks that the backend keeps, for all machines. With `goosefs.fuse.locks=node` the kernel keeps them by itself,
 * and none of this is used. Requests that have to wait are in lock_waits.h. */
#ifndef GFSI_FUSE_LOCKS_H
#define GFSI_FUSE_LOCKS_H

#include <stdbool.h>
#include <stdint.h>

#include <gfs/fuse/backend.h>

struct gfs_fuse;
struct gfsi_fuse_locks;
struct fuse_req;

/* NULL: out of memory. `inherited`: a predecessor may have taken some. */
struct gfsi_fuse_locks *gfsi_fuse_locks_new(struct gfs_fuse *fuse, bool inherited);
/* No request comes any more. NULL is fine. */
void gfsi_fuse_locks_free(struct gfsi_fuse_locks *l);

/* Takes a lock, or gives it back. 0; 1: *out_by is in the way; or an error. Who gets a lock sees what the last holder
 * wrote, on whichever machine. */
int gfsi_fuse_locks_ask(struct gfsi_fuse_locks *l, uint64_t node, const struct gfs_fuse_lock *want,
                        struct gfs_fuse_lock *out_by);
/* Replies to a request that has got its lock. */
void gfsi_fuse_locks_grant(struct gfsi_fuse_locks *l, struct fuse_req *req, uint64_t node,
                           uint64_t handle, const struct gfs_fuse_lock *granted);
/* flock(2) did not get the lock at once: as in the kernel, a shared one that it wanted to exchange is gone. Else two that
 * share the file would wait for each other. */
void gfsi_fuse_locks_exchange(struct gfsi_fuse_locks *l, uint64_t node,
                              const struct gfs_fuse_lock *want);
/* The same as ask, for who does not wait. close(2) returns before the kernel's RELEASE is served, which gives locks back: what was
 * closed before counts as released. With want->test nothing is taken. */
int gfsi_fuse_locks_try(struct gfsi_fuse_locks *l, uint64_t node, const struct gfs_fuse_lock *want,
                        struct gfs_fuse_lock *out_by);
/* A RELEASE is served. */
void gfsi_fuse_locks_release_begin(struct gfsi_fuse_locks *l, uint64_t node);
void gfsi_fuse_locks_release_end(struct gfsi_fuse_locks *l, uint64_t node);

/* Borrowed. */
struct gfsi_fuse_lock_waits *gfsi_fuse_locks_waits(struct gfsi_fuse_locks *l);

/* The unlock of a closed file has failed. It is repeated until the backend answers, as long as this process lives. */
void gfsi_fuse_locks_retry_unlock(struct gfsi_fuse_locks *l, uint64_t node,
                                  const struct gfs_fuse_lock *unlock);

#endif
