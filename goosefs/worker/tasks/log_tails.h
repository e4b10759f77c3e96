/* Logs of delegations that the leader ends without their clients (docs/decisions/044-delegations.md): the worker fences each
 * log, and sends its tail with the next heartbeat. Thread: the one that sends a master's heartbeats. */
#ifndef GFSI_WORKER_LOG_TAILS_H
#define GFSI_WORKER_LOG_TAILS_H

#include <goosefs_master.pb-c.h>

#define GFSI_LOG_TAILS_MAX 4 /* of one heartbeat; the leader repeats the other fences */

struct gfsi_worker_written;

struct gfsi_worker_log_tails {
    Goosefs__V1__LogTail rows[GFSI_LOG_TAILS_MAX];
    Goosefs__V1__LogTail *list[GFSI_LOG_TAILS_MAX];
    size_t n;
};

/* Replaces `tails` by those that the response asks for. Waits for a disk. */
void gfsi_worker_log_tails_take(struct gfsi_worker_log_tails *tails,
                                struct gfsi_worker_written *written,
                                const Goosefs__V1__WorkerHeartbeatResponse *response);
void gfsi_worker_log_tails_clear(struct gfsi_worker_log_tails *tails);

#endif
