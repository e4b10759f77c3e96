/* Workers that are on their way out. The journal has a setting for each.
 * Any thread. */
#ifndef GFSI_DECOMMISSION_PRIV_H
#define GFSI_DECOMMISSION_PRIV_H

#include "master_priv.h"
#include "namespace/ns_priv.h"

#include "goosefs_master.pb-c.h"

/* When there are so many records, the oldest one of a worker that is not live makes room. */
#define GFSI_DECOMMISSIONED_MAX 256

struct gfsi_master_decommissioned {
    uint64_t worker;
    int64_t since_ms; /* wall clock */
};

/* Since when, by the wall clock; 0: the worker takes part. */
int64_t gfsi_master_decommissioned_since(struct gfsi_master_view *view, uint64_t worker);

static inline bool gfsi_master_is_decommissioned(struct gfsi_master_view *view, uint64_t worker)
{
    return gfsi_master_decommissioned_since(view, worker) != 0;
}

/* All records. Their number, or an error. */
int gfsi_master_decommissioned_all(struct gfsi_master_view *view,
                                   struct gfsi_master_decommissioned out[GFSI_DECOMMISSIONED_MAX]);

/* Makes or removes a record. Blocks: no view may be open. */
int gfsi_master_decommission_put(struct gfs_master *m, uint64_t worker, bool decommissioned,
                                 struct gfs_err *err);

/* gfsi_master_registry_list, with WorkerInfo.decommissioned. `view`: the thread's open one, or NULL. */
Goosefs__V1__ListWorkersResponse *gfsi_master_list_workers(struct gfs_master *m,
                                                           struct gfsi_master_view *view);

/* Whether live workers that are not decommissioned have as many copies of a file as its mount wants. */
bool gfsi_master_has_enough_staying(struct gfs_master *m, struct gfsi_master_view *view,
                                    const struct gfsi_master_inode *inode,
                                    const struct gfsi_master_holders *at);

#endif
