/* What masters ask of a worker for written files: to put them to their origins, and to drop them. */
#ifndef GFSI_WORKER_UPLOADS_H
#define GFSI_WORKER_UPLOADS_H

#include <gfs/base/err.h>
#include <gfs/worker/worker.h>

#include <goosefs_master.pb-c.h>

/* That wait or run: all that a leader may order, so that the queue sees every share. The masters tell further ones again. */
#define GFSI_UPLOADS_MAX 512

struct gfsi_worker_uploads;

/* Everything else of the worker but the link is there already. */
int gfsi_worker_uploads_start(const struct gfs_worker *worker, struct gfsi_worker_uploads **out,
                              struct gfs_err *err);

/* Begins no more uploads, and waits for those that run. Half of the time before `deadline` is theirs, then they are
 * ended. So the masters hear of the end of each one before they hear that this worker leaves. */
void gfsi_worker_uploads_leave(struct gfsi_worker_uploads *uploads, int64_t deadline);

/* Ends the threads. Mounts and store are cancelled, so that nothing takes long. Accepts NULL, returns NULL. */
struct gfsi_worker_uploads *gfsi_worker_uploads_stop(struct gfsi_worker_uploads *uploads);

/* From the answer to a heartbeat that was sent at `asked_ns`. Returns whether more tasks are likely to follow soon. */
bool gfsi_worker_uploads_take(struct gfsi_worker_uploads *uploads, int64_t asked_ns,
                              const Goosefs__V1__WorkerHeartbeatResponse *response);

struct gfsi_worker_written;
struct gfs_write_ticket;
/* The masters have closed a file with this length (`length_max`): nobody changes it any more. */
void gfsi_worker_uploads_seal(struct gfsi_worker_written *written,
                              const struct gfs_write_ticket *closed);
/* ... but its writer has not: it is gone, and must not come back while the file is read. What not all of its workers have was never
 * acknowledged, and is cut off, if gfsi_worker_uploads_may_cut allows that. */
int gfsi_worker_uploads_end_writer(struct gfsi_worker_written *written,
                                   const struct gfs_write_ticket *ticket, bool needs_label,
                                   struct gfs_err *err);
/* GFS_EPRECONDITION: the file is an orphan, or its bytes behind the ticket's length may have been acknowledged. `needs_label`: a file
 * that has a label is cut only once that label says that it is closed. Does not touch a disk. */
int gfsi_worker_uploads_may_cut(struct gfsi_worker_written *written,
                                const struct gfs_write_ticket *ticket, bool needs_label,
                                struct gfs_err *err);

#endif
