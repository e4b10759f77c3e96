/* Decides which written files workers keep, label or drop. Any thread. */
#ifndef GFSI_RETENTION_PRIV_H
#define GFSI_RETENTION_PRIV_H

#include <gfs/base/arena.h>

#include "master_priv.h"
#include "namespace/ns_priv.h"

#include "goosefs_master.pb-c.h"

int gfsi_master_retention_new(struct gfs_master *m, struct gfsi_master_retention **out);
void gfsi_master_retention_free(struct gfsi_master_retention *t); /* NULL is fine */

/* Adds to the answer of a heartbeat what becomes of the written files that the worker has named. NOMEM. */
int gfsi_master_retention_beat(struct gfsi_master_retention *t,
                               struct gfsi_master_leadership leadership,
                               struct gfsi_master_view *view,
                               const Goosefs__V1__WorkerHeartbeatRequest *beat,
                               struct gfs_arena *arena,
                               Goosefs__V1__WorkerHeartbeatResponse *response);

#endif
