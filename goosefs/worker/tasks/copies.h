/* Copies of closed files that have lost a worker. */
#ifndef GFSI_WORKER_COPIES_H
#define GFSI_WORKER_COPIES_H

#include <gfs/base/err.h>
#include <gfs/worker/worker.h>

#include <goosefs_master.pb-c.h>

struct gfsi_worker_copies;

/* Everything else of the worker but the link is there already. */
int gfsi_worker_copies_start(const struct gfs_worker *worker, struct gfsi_worker_copies **out,
                             struct gfs_err *err);

/* Ends a copy, and the thread. Accepts NULL, returns NULL. */
struct gfsi_worker_copies *gfsi_worker_copies_stop(struct gfsi_worker_copies *copies);

/* From the answer to a heartbeat: what does not fit is told again. */
void gfsi_worker_copies_take(struct gfsi_worker_copies *copies,
                             const Goosefs__V1__WorkerHeartbeatResponse *response);

#endif
