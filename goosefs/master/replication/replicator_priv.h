/* Restores the copies of closed files that the origin will not have soon. Any thread, unless said otherwise. */
#ifndef GFSI_REPLICATOR_PRIV_H
#define GFSI_REPLICATOR_PRIV_H

#include <gfs/base/arena.h>

#include "master_priv.h"
#include "namespace/ns_priv.h"

#include "goosefs_master.pb-c.h"

/* What the replicator asks of write-back. */
struct gfsi_master_upload_state {
    /* Whether the origin will not have the file soon. */
    bool (*is_stalled)(void *arg, struct gfsi_master_view *view,
                       const struct gfsi_master_inode *inode, const struct gfsi_master_holders *at);
    /* The worker whose copy of that writer's file has failed its checksum in an upload, or 0. */
    uint64_t (*damaged_holder)(void *arg, uint64_t inode_id, uint64_t writer);
    void *arg;
};

int gfsi_master_replicator_new(struct gfs_master *m, struct gfsi_master_replicator **out);
void gfsi_master_replicator_free(struct gfsi_master_replicator *r); /* NULL is fine */

/* Looks for files that need a copy, counts the lost ones, and records finished copies. Always on the same thread, also while this
 * master does not lead. Blocks. */
void gfsi_master_replicator_turn(struct gfsi_master_replicator *r,
                                 struct gfsi_master_leadership leadership,
                                 struct gfsi_master_upload_state uploads);

/* Adds to the answer of a worker's heartbeat what it has to copy. NOMEM. */
int gfsi_master_replicator_tasks(struct gfsi_master_replicator *r, struct gfsi_master_view *view,
                                 uint64_t worker, struct gfs_arena *arena,
                                 Goosefs__V1__WorkerHeartbeatResponse *response);
/* How a copy has ended. The next turn records it. */
void gfsi_master_replicator_report(struct gfsi_master_replicator *r,
                                   const Goosefs__V1__ReportUploadRequest *q);

/* Whether a worker has one copy too many of a closed file: it was silent, and another one took its place. */
bool gfsi_master_replicator_has_too_many(struct gfsi_master_replicator *r,
                                         struct gfsi_master_view *view, uint64_t worker,
                                         const Goosefs__V1__WrittenFile *file,
                                         const struct gfsi_master_holders *at);

#endif
