/* Requests that wait for a cluster lock. They take no thread that serves the kernel: they are in a list, and a few threads ask
 * the backend for each again and again, with growing pauses. A successor gets these requests again from the kernel, or from
 * device/set_aside.h.
 *
 * Thread: any. */
#ifndef GFSI_FUSE_LOCK_WAITS_H
#define GFSI_FUSE_LOCK_WAITS_H

#include <stdbool.h>
#include <stdint.h>

#include <gfs/fuse/backend.h>

struct fuse_req;
struct gfsi_fuse_lock_waits;
struct gfsi_fuse_locks;
struct gfsi_fuse_set_aside;

#define GFSI_LOCKS_WAITING_MAX 4096 /* beyond: ENOLCK */

/* Both are borrowed. NULL: out of memory. */
struct gfsi_fuse_lock_waits *gfsi_fuse_lock_waits_new(struct gfsi_fuse_locks *locks,
                                                      struct gfsi_fuse_set_aside *set_aside);
/* No request comes any more; those that wait get ENODEV. NULL is fine. */
void gfsi_fuse_lock_waits_free(struct gfsi_fuse_lock_waits *all);

/* The request is answered when its turn has come. False: too many wait, and the caller answers. */
bool gfsi_fuse_lock_waits_add(struct gfsi_fuse_lock_waits *all, struct fuse_req *req,
                              uint64_t unique, uint64_t node, uint64_t handle,
                              const struct gfs_fuse_lock *want);
/* Its caller got a signal. False: no such request waits. */
bool gfsi_fuse_lock_waits_interrupt(struct gfsi_fuse_lock_waits *all, uint64_t unique);
/* A lock was given back on this node: ends all pauses. */
void gfsi_fuse_lock_waits_hurry(struct gfsi_fuse_lock_waits *all);

#endif
