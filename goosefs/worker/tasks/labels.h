/* Stores the labels that come with the leader's heartbeat responses. A thread does it, because a record may have to wait
 * for a disk and a heartbeat must not. */
#ifndef GFSI_WORKER_LABELS_H
#define GFSI_WORKER_LABELS_H

#include <stdbool.h>

#include <gfs/base/err.h>

#include <goosefs_master.pb-c.h>

#include "store/written.h"

/* The file at place `i` of a response's list. `what`: drop, keep, release or orphan. */
#define GFSI_ORDERED(response, what, i)                                                            \
    ((struct gfsi_worker_written_id){                                                              \
        (response)->what##_written[i],                                                             \
        (i) < (response)->n_##what##_inodes ? (response)->what##_inodes[i] : 0})

struct gfsi_worker_labels;

int gfsi_worker_labels_start(struct gfsi_worker_written *written, struct gfsi_worker_labels **out,
                             struct gfs_err *err);

/* Takes a response's labels unless the thread is still busy: the leader repeats what the worker does not report back.
 * True: some were taken. */
bool gfsi_worker_labels_take(struct gfsi_worker_labels *labels,
                             const Goosefs__V1__WorkerHeartbeatResponse *response);

/* Stores what was taken, and ends the thread. Accepts NULL, returns NULL. */
struct gfsi_worker_labels *gfsi_worker_labels_stop(struct gfsi_worker_labels *labels);

#endif
