/* Through which open file an owner of locks has taken some. A lock of F_OFD_SETLK ends with its open file, and the kernel
 * tells only that a handle is released, not who had locks through it. In SETLK it names both.
 *
 * Locks of processes are noted as well: a request does not say which kind it is. They end with the first close(2) of the
 * file, where the kernel names the owner.
 *
 * The owner of an open file's locks is the address of that file in the kernel, and the next open(2) may get the same one before
 * the RELEASE of the former file is served. The RELEASE then leaves the locks to the new handle.
 *
 * In the session memfd: a successor gets the RELEASE. Thread: any. */
#ifndef GFSI_LOCK_OWNERS_H
#define GFSI_LOCK_OWNERS_H

#include <pthread.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <gfs/mounter/session.h>

#define GFSI_LOCK_TURNS 1021 /* shared by many owners and files */

struct gfsi_fuse_lock_owners {
    /* Held while a handle is noted, and from a RELEASE's look at the notes until its unlock is done. Before `mutex`. */
    struct gfsi_fuse_lock_turn {
        pthread_mutex_t mutex;
        struct gfs_session_owner flock; /* the last call of flock(2); a successor begins without */
    } turns[GFSI_LOCK_TURNS];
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
/* The same as add, for flock(2). */
void gfsi_fuse_lock_owners_flock(struct gfsi_fuse_lock_owners *t, uint64_t handle, uint64_t node,
                                 uint64_t owner);
/* For the RELEASE of `handle`: calls `unlock`, unless another handle has the owner's locks now. Then forgets the handle's note.
 * `whole`: of flock(2). */
void gfsi_fuse_lock_owners_release(
    struct gfsi_fuse_lock_owners *t, uint64_t handle, uint64_t node, uint64_t owner, bool whole,
    void (*unlock)(void *arg, uint64_t node, uint64_t owner, bool whole), void *arg);
/* For a close(2) by the owner: calls `unlock` if it has taken locks of the file through any handle, and forgets these notes. */
void gfsi_fuse_lock_owners_close(struct gfsi_fuse_lock_owners *t, uint64_t node, uint64_t owner,
                                 void (*unlock)(void *arg, uint64_t node, uint64_t owner,
                                                bool whole),
                                 void *arg);
#endif
