/* Tells the leader how uploads have ended, in lists. A result that no master hears of is no harm: the leader orders the upload
 * again, and the repeat finds the object. Thread: any, and one more that sends. */
#ifndef GFSI_WORKER_UPLOAD_RESULTS_H
#define GFSI_WORKER_UPLOAD_RESULTS_H

#include <gfs/worker/worker.h>

#include <goosefs_master.pb-c.h>

struct gfsi_worker_upload_results;

/* NULL: out of memory. */
struct gfsi_worker_upload_results *gfsi_worker_upload_results_new(const struct gfs_worker *worker);
/* Drops what was not sent. Accepts NULL. */
void gfsi_worker_upload_results_free(struct gfsi_worker_upload_results *results);

/* Copies the report. It may wait a moment for the results of the `pending` uploads. */
void gfsi_worker_upload_results_add(struct gfsi_worker_upload_results *results,
                                    const Goosefs__V1__ReportUploadRequest *report, size_t pending);
/* Returns when all were sent, or at the deadline. */
void gfsi_worker_upload_results_drain(struct gfsi_worker_upload_results *results, int64_t deadline);

/* With each answer to a heartbeat that was sent at `asked_ns`, before its tasks are looked at. */
void gfsi_worker_upload_results_beat(struct gfsi_worker_upload_results *results, int64_t asked_ns,
                                     const Goosefs__V1__WorkerHeartbeatResponse *response);
/* Whether the task has ended, and the leader could not know that yet. */
bool gfsi_worker_upload_results_has(struct gfsi_worker_upload_results *results,
                                    const Goosefs__V1__UploadTask *task);

/* Sends one report, and waits for the answer. */
void gfsi_worker_upload_report(const struct gfs_worker *worker,
                               const Goosefs__V1__ReportUploadRequest *report);

#endif
