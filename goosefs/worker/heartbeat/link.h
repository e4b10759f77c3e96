/* The link to the masters: one thread per master that heartbeats, so that a new leader knows this
 * worker already. Brings the mount table and files to free. */
#ifndef GFSI_WORKER_LINK_H
#define GFSI_WORKER_LINK_H

#include <stdbool.h>

#include <gfs/base/err.h>
#include <gfs/worker/worker.h>

#include <goosefs_master.pb-c.h>

struct gfsi_worker_link;

/* Starts to heartbeat. Everything else of the worker is there already, and outlives the link. */
int gfsi_worker_link_start(const struct gfs_worker *worker, struct gfsi_worker_link **out,
                           struct gfs_err *err);

/* Tells the masters that this worker stops, so that they place nothing here any more; waits at most
 * until `deadline` for those that answer. Before stop; heartbeats go on until then. */
void gfsi_worker_link_leave(struct gfsi_worker_link *link, int64_t deadline);

/* The next heartbeats go out at once. */
void gfsi_worker_link_beat_now(struct gfsi_worker_link *link);

/* How many masters answered their last heartbeat. */
unsigned gfsi_worker_link_masters_up(struct gfsi_worker_link *link);

#define GFSI_LINK_PATIENCE (2 * GFS_NS_PER_S) /* through an election */

/* Calls a method of WorkerMaster at the leader. It is tried again for `patience` ns. */
int gfsi_worker_link_ask(struct gfsi_worker_link *link, const char *method,
                         const ProtobufCMessage *request, int64_t patience, ProtobufCMessage **out,
                         struct gfs_err *err);

/* Ends heartbeats and pins; later pins fail. NULL is fine. */
void gfsi_worker_link_stop(struct gfsi_worker_link *link);
/* Stopped, and nothing fetches any more. Accepts NULL, returns NULL. */
struct gfsi_worker_link *gfsi_worker_link_free(struct gfsi_worker_link *link);

#endif
