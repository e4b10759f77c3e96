/* Through which open file an owner of locks has taken some. A lock of F_OFD_SETLK ends with its open file, and the kernel
 * tells only that a handle is released, not who had locks through it. In SETLK it names both.
 *
 * Locks of processes are noted as well: a request does not say which kind it is. They end with the first close(2) of the
 * file, where the kernel names the owner.
 *
 * In the session memfd: a successor gets the RELEASE. Thread: any. */
#ifndef GFSI_LOCK_OWNERS_H
#define GFSI_LOCK_OWNERS_H

#include <pthread.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <gfs/mounter/session.h>

struct gfsi_fuse_lock_owners {
    pthread_mutex_t mutex;
    struct gfs_session_owner *notes; /* GFS_SESSION_OWNERS_MAX, in the memfd or owned */
    struct gfs_session_owner *owned;
    size_t end; /* behind the last one that is in use */
};

/* `notes` NULL: a table of its own. */
int gfsi_fuse_lock_owners_init(struct gfsi_fuse_lock_owners *t, struct gfs_session_owner *notes);
void gfsi_fuse_lock_owners_fini(struct gfsi_fuse_lock_owners *t);

/* Before the lock is asked for. False: there are too many. */
bool gfsi_fuse_lock_owners_add(struct gfsi_fuse_lock_owners *t, uint64_t handle, uint64_t node,
                               uint64_t owner);
/* One of those that took locks through this handle; false: there is none. */
bool gfsi_fuse_lock_owners_find(struct gfsi_fuse_lock_owners *t, uint64_t handle,
                                uint64_t *out_owner);
/* The owner has no locks of the file any more. */
void gfsi_fuse_lock_owners_remove(struct gfsi_fuse_lock_owners *t, uint64_t node, uint64_t owner);
#endif
