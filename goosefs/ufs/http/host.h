/* Origin hosts and the requests that they have in progress, over all mounts of a process.
 *
 * A mount's requests pass through a gate: it lets in as many as the mount has connections and as the
 * host's pace (pace.h) allows. The others wait in one queue per host, first come, first served; a
 * mount that is at its own limit lets others pass. Thread-safe. */
#ifndef GFSI_HTTP_HOST_H
#define GFSI_HTTP_HOST_H

#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>

#include <gfs/base/err.h>
#include <gfs/ufs/ufs.h>

#include "http/pace.h"

struct gfsi_http_host;

/* Begins as zeros. */
struct gfsi_http_gate {
    struct gfsi_http_host *host; /* NULL: not open */
    uint32_t max;                /* requests of this mount at a time */
    uint32_t running;
    bool cancelled;        /* read by gfsi_http_gate_cancelled */
    pthread_cond_t cancel; /* ends pauses */
};

/* Opens the gate to `name` ("host:port"). `in_flight`: what the host gets at a time when it is not
 * overloaded; of several mounts the highest counts. */
int gfsi_http_gate_init(struct gfsi_http_gate *gate, struct gfs_ufs_hosts *hosts, const char *name,
                        uint32_t in_flight, uint32_t max);
void gfsi_http_gate_fini(struct gfsi_http_gate *gate); /* nothing may be in progress or wait */

/* Waits for its turn, until the deadline (GFS_EBUSY) or until the gate is cancelled
 * (GFS_ECANCELLED). Each request that has entered leaves with the number that it got. */
int gfsi_http_gate_enter(struct gfsi_http_gate *gate, int64_t deadline, uint64_t *number,
                         struct gfs_err *err);
void gfsi_http_gate_leave(struct gfsi_http_gate *gate, uint64_t number,
                          enum gfsi_http_outcome outcome, int64_t took_ns);

/* Waits before a repeat. False: the host gets no more repeats now, or the gate is cancelled. */
bool gfsi_http_gate_pause(struct gfsi_http_gate *gate, int64_t until);

/* Whether the host limits the rate of requests. */
bool gfsi_http_gate_throttled(const struct gfsi_http_gate *gate);

/* Ends all waiting, now and later. */
void gfsi_http_gate_cancel(struct gfsi_http_gate *gate);
bool gfsi_http_gate_cancelled(const struct gfsi_http_gate *gate); /* takes no lock */

#endif
