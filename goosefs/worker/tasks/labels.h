/* Stores the labels that come with the leader's heartbeat responses. A thread does it, because a record may have to wait
 * for a disk and a heartbeat must not. */
#ifndef GFSI_WORKER_LABELS_H
#define GFSI_WORKER_LABELS_H

#include <stdbool.h>

#include <gfs/base/err.h>

#include <goosefs_master.pb-c.h>

#include "store/written.h"

/* The length of a response's list, and its file at place `i`. `what`: drop, keep, release or orphan. A list that lacks an
 * inode orders nothing. */
#define GFSI_ORDERS(response, what)                                                                \
    ((response)->n_##what##_inodes == (response)->n_##what##_written                               \
         ? (response)->n_##what##_written                                                          \
         : 0)
#define GFSI_ORDERED(response, what, i)                                                            \
    ((struct gfsi_worker_written_id){(response)->what##_written[i], (response)->what##_inodes[i]})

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
