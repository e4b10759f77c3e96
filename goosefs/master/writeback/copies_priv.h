/* Closed files of which there are not enough copies any more. */
#ifndef GFSI_COPIES_PRIV_H
#define GFSI_COPIES_PRIV_H

#include "writeback/steps_priv.h"

/* On the thread, when this master begins or ceases to lead. */
void gfsi_master_copies_new_term(struct gfsi_master_follow *f);
/* On the thread: looks for them, counts the lost files, and records which workers have copied one. */
void gfsi_master_copies_turn(struct gfsi_master_follow *f);

/* Under the mutex. Adds to the answer of a worker's heartbeat what it has to copy. NOMEM. */
int gfsi_master_copies_fill(struct gfsi_master_follow *f, struct gfsi_master_view *view,
                            uint64_t worker, struct gfs_arena *arena,
                            Goosefs__V1__WorkerHeartbeatResponse *response);
/* Under the mutex. How a copy ended. */
void gfsi_master_copies_report(struct gfsi_master_follow *f,
                               const Goosefs__V1__ReportUploadRequest *q);

/* Under the mutex. Whether a worker has one copy too many of a closed file: it was silent, and another one took its
 * place. */
bool gfsi_master_copies_has_too_many(struct gfsi_master_follow *f, struct gfsi_master_view *view,
                                     uint64_t worker, const Goosefs__V1__WrittenFile *file,
                                     const struct gfsi_master_holders *at);

#endif
