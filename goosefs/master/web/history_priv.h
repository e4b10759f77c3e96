/* What workers and clients have told of their work: the last hours of the cluster and of each mount, the last minutes of
 * each worker and client. Every master hears of the workers, the leader of the clients. In memory only, at most some 15 MB.
 *
 * Thread: any. */
#ifndef GFSI_HISTORY_PRIV_H
#define GFSI_HISTORY_PRIV_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <gfs/base/buf.h>

#include "goosefs_master.pb-c.h"

#define GFSI_HISTORY_STEPS   1920 /* eight hours */
#define GFSI_HISTORY_MOUNTS  32   /* that have one */
#define GFSI_HISTORY_CLIENTS 10000
#define GFSI_HISTORY_SILENT  120000 /* ms, then a worker or client is forgotten */

/* Columns, with their names in JSON. Times are in nanoseconds. */
#define GFSI_FIGURES(X)                                                                            \
    X(CACHED, "cachedBytes") /* that workers were asked for and had */                             \
    X(MISSED, "missedBytes") /* ... and had to fetch */                                            \
    X(EVICTED, "evictedBytes")                                                                     \
    X(READ, "readBytes")   /* by applications */                                                   \
    X(LOCAL, "localBytes") /* of them, from the machine's own worker without asking it */          \
    X(WRITTEN, "writtenBytes")                                                                     \
    X(READS, "reads")                                                                              \
    X(READ_NS, "readNs")                                                                           \
    X(ERRORS, "errors")
#define GFSI_ORIGIN_FIGURES(X)                                                                     \
    X(BYTES, "bytes")                                                                              \
    X(FETCHES, "reads")                                                                            \
    X(FETCH_NS, "ns")                                                                              \
    X(FAILURES, "failures")                                                                        \
    X(REFUSED, "refused")

#define GFSI_FIGURE_NUMBER(name, text) GFSI_FIGURE_##name,
enum gfsi_figure { GFSI_FIGURES(GFSI_FIGURE_NUMBER) GFSI_N_FIGURES };
enum gfsi_origin_figure { GFSI_ORIGIN_FIGURES(GFSI_FIGURE_NUMBER) GFSI_N_ORIGIN_FIGURES };
#undef GFSI_FIGURE_NUMBER

struct gfsi_history;
int gfsi_history_new(int64_t now_ms, struct gfsi_history **out);
void gfsi_history_free(struct gfsi_history *h); /* NULL is fine */

/* What came with a heartbeat, or with the question for leases of this session. NULL: nothing did. */
void gfsi_history_worker(struct gfsi_history *h, int64_t now_ms, uint64_t id,
                         const Goosefs__V1__WorkerFigures *figures);
void gfsi_history_client(struct gfsi_history *h, int64_t now_ms, uint64_t session,
                         const Goosefs__V1__ClientFigures *figures);

/* By second, over the last minute; READS, ERRORS and the like, too. */
struct gfsi_rates {
    double of[GFSI_N_FIGURES];
};
void gfsi_history_cluster_rates(struct gfsi_history *h, int64_t now_ms, struct gfsi_rates *out);
/* All zero if nothing is known of the worker. */
void gfsi_history_worker_rates(struct gfsi_history *h, int64_t now_ms, uint64_t id,
                               struct gfsi_rates *out);

struct gfsi_origin_rates {
    double of[GFSI_N_ORIGIN_FIGURES];
};
void gfsi_history_origin_rates(struct gfsi_history *h, int64_t now_ms, uint32_t mount_id,
                               struct gfsi_origin_rates *out);
/* Whether the origin refuses so many requests that readers notice. */
bool gfsi_history_origin_throttles(const struct gfsi_origin_rates *r);

#define GFSI_CLIENT_TEXT 256
struct gfsi_busy_client {
    char host[GFSI_CLIENT_TEXT];
    char mountpoint[GFSI_CLIENT_TEXT];
    struct gfsi_rates rates;
};
/* The busiest first; returns how many, at most `max`. *all: how many there are. */
size_t gfsi_history_clients(struct gfsi_history *h, int64_t now_ms, struct gfsi_busy_client *out,
                            size_t max, size_t *all);
/* Calls `each`, with the lock held, for the clients whose kill can fail writes. Returns their number. */
size_t gfsi_history_without_resend(struct gfsi_history *h,
                                   void (*each)(void *arg, const char *host, const char *kernel),
                                   void *arg);

/* {"stepMs": 15000, "endMs": WALL, "cachedBytes": [...], ..., "mounts": [{"id": 1, "bytes": [...], ...}]}: sums of each
 * step, the oldest first. `wall_ms` is the time of `now_ms`. */
int gfsi_history_print(struct gfsi_history *h, int64_t now_ms, int64_t wall_ms,
                       struct gfs_buf *out);

#endif
