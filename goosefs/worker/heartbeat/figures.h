/* What a worker tells each master of its work, for the web page: how much there was since the last heartbeat that this
 * master has answered. */
#ifndef GFSI_WORKER_FIGURES_H
#define GFSI_WORKER_FIGURES_H

#include <stdbool.h>

#include <gfs/base/buf.h>

#include <goosefs_master.pb-c.h>

#include "mounts.h"

#define GFSI_FIGURES_ORIGINS 32

struct gfsi_worker_figures {
    uint64_t cached, missed, evicted;
    struct gfsi_worker_origin origins[GFSI_FIGURES_ORIGINS];
    size_t n_origins;
};

/* All since the start. */
void gfsi_worker_figures_get(struct gfs_metrics *metrics, struct gfsi_worker_mounts *mounts,
                             struct gfsi_worker_figures *out);

/* Appends those of the origins as Prometheus text. A mount is a number there: /metrics is for everybody. */
void gfsi_worker_figures_print(struct gfsi_worker_mounts *mounts, struct gfs_buf *out);

struct gfsi_worker_figures_message {
    Goosefs__V1__WorkerFigures message;
    Goosefs__V1__OriginFigures origins[GFSI_FIGURES_ORIGINS];
    Goosefs__V1__OriginFigures *pointers[GFSI_FIGURES_ORIGINS];
};

/* The difference. A mount that was not there before counts from its begin. */
void gfsi_worker_figures_fill(const struct gfsi_worker_figures *now,
                              const struct gfsi_worker_figures *before,
                              struct gfsi_worker_figures_message *out);

#endif
