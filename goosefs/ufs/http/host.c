#include "http/host.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/cond.h>
#include <gfs/base/log.h>
#include <gfs/base/metrics.h>
#include <gfs/base/str.h>

#define MEASURED_MAX 64 /* hosts that have metrics: the registry is bounded */

struct waiter {
    TAILQ_ENTRY(waiter) next;
    struct gfsi_http_gate *gate;
    pthread_cond_t turn;
    bool entered;
    uint64_t number;
};

struct gfsi_http_host {
    SLIST_ENTRY(gfsi_http_host) next;
    struct gfs_ufs_hosts *hosts;
    unsigned gates;
    char name[272];
    struct gfsi_http_pace pace;
    int64_t begun_ns; /* when the last request that kept a gap began, or will */
    TAILQ_HEAD(, waiter) waiters;
    struct gfs_metric *seconds;
    struct gfs_metric *errors;
    struct gfs_metric *repeats;
    struct gfs_metric *waiting;
};

struct gfs_ufs_hosts {
    pthread_mutex_t
        mutex; /* of all below, the gates too: requests take much longer than it is held */
    SLIST_HEAD(, gfsi_http_host) all;
    struct gfs_metrics *metrics;
    unsigned n_measured;
};

struct gfs_ufs_hosts *gfs_ufs_hosts_new(struct gfs_metrics *metrics)
{
    struct gfs_ufs_hosts *hosts = calloc(1, sizeof(*hosts));

    if (hosts != NULL) {
        pthread_mutex_init(&hosts->mutex, NULL);
        SLIST_INIT(&hosts->all);
        hosts->metrics = metrics;
    }
    return hosts;
}

struct gfs_ufs_hosts *gfs_ufs_hosts_free(struct gfs_ufs_hosts *hosts)
{
    while (hosts != NULL && !SLIST_EMPTY(&hosts->all)) {
        struct gfsi_http_host *host = SLIST_FIRST(&hosts->all);

        SLIST_REMOVE_HEAD(&hosts->all, next);
        free(host);
    }
    if (hosts != NULL) {
        pthread_mutex_destroy(&hosts->mutex);
        free(hosts);
    }
    return NULL;
}

/* ---- gates ---------------------------------------------------------------------------------- */

/* By number: /metrics is for everybody, and a host's name may be that of a bucket. */
static void measure(struct gfsi_http_host *host)
{
    struct gfs_ufs_hosts *hosts = host->hosts;
    char labels[32];

    if (hosts->metrics == NULL || hosts->n_measured == MEASURED_MAX) {
        return;
    }
    hosts->n_measured++;
    snprintf(labels, sizeof(labels), "host=\"%u\"", hosts->n_measured);
    gfs_info("ufs", "an origin's host is measured", "number=%u host=%s", hosts->n_measured,
             GFS_Q(host->name));
    host->seconds =
        gfs_metrics_get(hosts->metrics, GFS_METRIC_HISTOGRAM, "goosefs_ufs_request_seconds", labels,
                        "Requests to an origin host, repeats included");
    host->errors =
        gfs_metrics_get(hosts->metrics, GFS_METRIC_COUNTER, "goosefs_ufs_request_errors_total",
                        labels, "Requests to an origin host that it did not serve");
    host->repeats =
        gfs_metrics_get(hosts->metrics, GFS_METRIC_COUNTER, "goosefs_ufs_request_repeats_total",
                        labels, "Requests to an origin host that were sent again");
    host->waiting =
        gfs_metrics_get(hosts->metrics, GFS_METRIC_GAUGE, "goosefs_ufs_requests_waiting", labels,
                        "Requests that wait for their turn at an origin host");
}

static struct gfsi_http_host *find_or_add(struct gfs_ufs_hosts *hosts, const char *name)
{
    struct gfsi_http_host *host = NULL;

    SLIST_FOREACH(host, &hosts->all, next)
    {
        if (strcmp(host->name, name) == 0) {
            return host;
        }
    }
    host = calloc(1, sizeof(*host));
    if (host != NULL) {
        host->hosts = hosts;
        gfs_str_copy(host->name, sizeof(host->name), name);
        TAILQ_INIT(&host->waiters);
        measure(host);
        SLIST_INSERT_HEAD(&hosts->all, host, next);
    }
    return host;
}

int gfsi_http_gate_init(struct gfsi_http_gate *gate, struct gfs_ufs_hosts *hosts, const char *name,
                        uint32_t in_flight, uint32_t max)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&hosts->mutex);
    struct gfsi_http_host *host = find_or_add(hosts, name);

    if (host == NULL) {
        return GFS_ENOMEM;
    }
    if (in_flight > host->pace.max) {
        gfsi_http_pace_widen(&host->pace, in_flight);
    }
    host->gates++;
    gate->host = host;
    gate->max = max;
    gfs_cond_init(&gate->cancel);
    return 0;
}

/* Hosts with metrics stay, because their metrics do: there are at most MEASURED_MAX. */
void gfsi_http_gate_fini(struct gfsi_http_gate *gate)
{
    struct gfsi_http_host *host = gate->host;

    if (host == NULL) {
        return;
    }

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&host->hosts->mutex);

    pthread_cond_destroy(&gate->cancel);
    gate->host = NULL;
    if (--host->gates == 0 && host->seconds == NULL) {
        SLIST_REMOVE(&host->hosts->all, host, gfsi_http_host, next);
        free(host);
    }
}

/* ---- requests ------------------------------------------------------------------------------- */

static void leave_queue(struct waiter *w)
{
    struct gfsi_http_host *host = w->gate->host;

    TAILQ_REMOVE(&host->waiters, w, next);
    gfs_metric_add(host->waiting, -1);
}

/* Locked. Lets in those whose turn it is. */
static void admit(struct gfsi_http_host *host)
{
    struct waiter *w = TAILQ_FIRST(&host->waiters);

    while (w != NULL && gfsi_http_pace_free(&host->pace)) {
        struct waiter *next = TAILQ_NEXT(w, next);

        if (w->gate->running < w->gate->max) {
            w->gate->running++;
            w->number = gfsi_http_pace_begin(&host->pace);
            w->entered = true;
            leave_queue(w);
            pthread_cond_signal(&w->turn);
        }
        w = next;
    }
}

/* Locked. */
static void sleep_until(struct gfsi_http_gate *gate, int64_t until)
{
    while (!gate->cancelled && gfs_cond_wait(&gate->cancel, &gate->host->hosts->mutex, until)) {
    }
}

/* Locked. */
static void keep_gap(struct gfsi_http_gate *gate, int64_t deadline)
{
    struct gfsi_http_host *host = gate->host;
    const int64_t now = gfs_clock_mono();
    const int64_t turn = host->begun_ns + host->pace.gap_ns;

    host->begun_ns = turn > now ? turn : now;
    sleep_until(gate, turn < deadline ? turn : deadline);
}

int gfsi_http_gate_enter(struct gfsi_http_gate *gate, int64_t deadline, uint64_t *number,
                         struct gfs_err *err)
{
    struct gfsi_http_host *host = gate->host;
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&host->hosts->mutex);
    struct waiter w = {.gate = gate};
    bool in_time = true;

    gfs_cond_init(&w.turn);
    TAILQ_INSERT_TAIL(&host->waiters, &w, next);
    gfs_metric_add(host->waiting, 1);
    if (!gate->cancelled) {
        admit(host);
    }
    while (!w.entered && !gate->cancelled && in_time) {
        in_time = gfs_cond_wait(&w.turn, &host->hosts->mutex, deadline);
    }
    pthread_cond_destroy(&w.turn);
    if (w.entered) {
        if (host->pace.gap_ns > 0) {
            keep_gap(gate, deadline);
        }
        *number = w.number;
        return 0;
    }
    leave_queue(&w);
    return gate->cancelled ? gfs_err_set(err, GFS_ECANCELLED, "file system is closing")
                           : gfs_err_set(err, GFS_EBUSY, "%s: %" PRIu32 " requests are in progress",
                                         host->name, host->pace.running);
}

void gfsi_http_gate_leave(struct gfsi_http_gate *gate, uint64_t number,
                          enum gfsi_http_outcome outcome, int64_t took_ns)
{
    struct gfsi_http_host *host = gate->host;

    gfs_metric_observe(host->seconds, took_ns);
    gfs_metric_add(host->errors, outcome != GFSI_HTTP_SERVED ? 1 : 0);

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&host->hosts->mutex);

    gate->running--;
    gfsi_http_pace_end(&host->pace, number, outcome);
    admit(host);
}

bool gfsi_http_gate_pause(struct gfsi_http_gate *gate, int64_t until)
{
    struct gfsi_http_host *host = gate->host;
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&host->hosts->mutex);

    if (gate->cancelled || !gfsi_http_pace_repeat(&host->pace)) {
        return false;
    }
    sleep_until(gate, until);
    gfs_metric_add(host->repeats, gate->cancelled ? 0 : 1);
    return !gate->cancelled;
}

bool gfsi_http_gate_throttled(const struct gfsi_http_gate *gate)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&gate->host->hosts->mutex);

    return gate->host->pace.gap_ns > 0;
}

void gfsi_http_gate_cancel(struct gfsi_http_gate *gate)
{
    struct gfsi_http_host *host = gate->host;
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&host->hosts->mutex);
    struct waiter *w = NULL;

    __atomic_store_n(&gate->cancelled, true, __ATOMIC_RELAXED);
    pthread_cond_broadcast(&gate->cancel);
    TAILQ_FOREACH(w, &host->waiters, next)
    {
        if (w->gate == gate) {
            pthread_cond_signal(&w->turn);
        }
    }
}

bool gfsi_http_gate_cancelled(const struct gfsi_http_gate *gate)
{
    return __atomic_load_n(&gate->cancelled, __ATOMIC_RELAXED);
}
