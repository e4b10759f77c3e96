/* Leaving without failing a request, on kernels without FUSE_NOTIFY_RESEND (docs/decisions/061-draining-a-client.md).
 *
 * A successor repeats the requests that fit a slot of the session. A larger one, usually a write, would be lost with this process.
 * So after SIGTERM the pool's threads finish their requests and do not read the device again.
 *
 *   SIGTERM --> paused --+-- no request is in progress ---------------------> leave
 *                 ^      +-- pause over, and all requests fit their slots --> leave
 *                 |      '-- pause over, a larger request is in progress ---> serving
 *                 '------------- after a second, for twice as long -------------'
 *
 * The pool serves in between, because the request may wait for a later one, and readers should not wait for a slow writer. After
 * GFS_SESSION_DRAIN_S the process leaves in any state.
 *
 * A notification in flight (page_notify.c) counts as a larger request, and is waited for on all kernels. */
#ifndef GFSI_FUSE_DRAIN_H
#define GFSI_FUSE_DRAIN_H

#include "fuse_priv.h"

/* Before the pool starts. Installs the process's handler of SIGUSR1. NULL: out of memory. */
struct gfsi_fuse_drain *gfsi_fuse_drain_new(void);
void gfsi_fuse_drain_free(struct gfsi_fuse_drain *drain);

/* A thread of the pool calls these around each read of the device; they do nothing where the kernel resends requests. The first
 * one blocks during a pause. `size`: of the request, or <= 0 if the read failed. */
void gfsi_fuse_drain_before_read(struct gfsi_fuse_worker *w);
void gfsi_fuse_drain_after_read(struct gfsi_fuse_worker *w, int size);

/* Main thread, from SIGTERM on, every GFSI_DRAIN_STEP_MS. True: the process should end now. */
bool gfsi_fuse_drain_step(struct gfs_fuse *fuse, int64_t now);
#define GFSI_DRAIN_STEP_MS 1

#endif
