/* This worker's parts of loads. While the leader says that loads run, a thread asks it for parts, has the store fetch what
 * is missing of them, behind everything that readers want, and tells how they ended. */
#ifndef GFSI_WORKER_LOADS_H
#define GFSI_WORKER_LOADS_H

#include <gfs/base/err.h>
#include <gfs/worker/worker.h>

struct gfsi_worker_loads;

/* Everything else of the worker but the link is there already. */
int gfsi_worker_loads_start(const struct gfs_worker *worker, struct gfsi_worker_loads **out,
                            struct gfs_err *err);
/* The leader has said that loads run. Does not block. */
void gfsi_worker_loads_wake(struct gfsi_worker_loads *loads);
/* Ends the thread. The store is cancelled, so that nothing takes long. Accepts NULL, returns NULL. */
struct gfsi_worker_loads *gfsi_worker_loads_stop(struct gfsi_worker_loads *loads);

#endif
