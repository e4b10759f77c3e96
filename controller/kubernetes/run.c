/* Informers, workers, election: what keeps the controllers running. */
#include <errno.h>
#include <malloc.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/log.h>
#include <gfs/base/metrics.h>
#include <gfs/controller/webhook.h>
#include <gfs/http/http.h>
#include <gfs/kube/config.h>
#include <gfs/kube/lease.h>
#include <gfs/rpc/rpc.h>

#include "kubernetes/kube_priv.h"
#include "kubernetes/mount_failures.h"
#include "kubernetes/refusals.h"

#define RUNTIME_WORKERS   4
#define OPERATION_WORKERS 4
#define KEYS_MAX          10000
#define BACKOFF_NS        (500 * GFS_NS_PER_MS)
#define BACKOFF_MAX_NS    (30 * GFS_NS_PER_S)
#define THREADS_MAX       (RUNTIME_WORKERS + OPERATION_WORKERS + GFSI_KUBE_LOADERS + 5)

typedef int64_t (*reconcile_fn)(struct gfsi_kube *k, const char *key, struct gfs_err *err);

struct worker {
    pthread_t thread;
    const char *what; /* its keys are: "runtime" */
    struct gfsi_kube *kube;
    struct gfs_kube_queue *queue;
    reconcile_fn reconcile;
};

struct runner {
    struct gfsi_kube kube;
    struct gfs_metrics *metrics;
    struct gfs_http *http;
    struct gfs_kube_elector *elector;
    struct worker workers[THREADS_MAX];
    size_t n_workers;
    int signal_fd;
    int leading_fd; /* eventfd: +1 leadership won, +16 lost */
};

/* ---- workers ---- */

static void *serve(void *arg)
{
    const struct worker *w = arg;
    char key[GFS_KUBE_KEY_MAX];

    while (gfs_kube_queue_take(w->queue, key, sizeof(key))) {
        struct gfs_err err = GFS_ERR_INIT;

        gfs_debug("kubernetes", "round begins", "%s=%s because=%s", w->what, key,
                  gfs_kube_queue_why(w->queue, key));

        int64_t next = w->reconcile(w->kube, key, &err);

        if (next == GFS_EABORTED) {
            gfs_debug("kubernetes", "round ended: another version is on its way", "%s=%s", w->what,
                      key);
        } else if (next < 0) {
            gfs_warn("kubernetes", "round failed", "%s=%s error=%s", w->what, key,
                     GFS_Q(gfs_err_text(&err, (int)next)));
        } else {
            gfs_debug("kubernetes", next > 0 ? "round ended" : "round ended: waits for a change",
                      "%s=%s again_ms=%lld", w->what, key, (long long)(next / GFS_NS_PER_MS));
        }
        if (next < 0) {
            gfs_kube_queue_retry(w->queue, key);
        } else {
            gfs_kube_queue_forget(w->queue, key);
        }
        if (next > 0) {
            gfs_kube_queue_add_after(w->queue, key, next);
        }
        gfs_kube_queue_done(w->queue, key);
    }

    return NULL;
}

static int64_t load(struct gfsi_kube *k, const char *key, struct gfs_err *err)
{
    (void)err;
    gfsi_kube_load(k, key);
    return 0;
}

/* `n` threads for a queue; none for a controller that is not run. */
static int start_workers(struct runner *r, const char *what, struct gfs_kube_queue *queue,
                         reconcile_fn reconcile, int n, struct gfs_err *err)
{
    for (int i = 0; queue != NULL && i < n; i++) {
        struct worker *w = &r->workers[r->n_workers];

        *w =
            (struct worker){.what = what, .kube = &r->kube, .queue = queue, .reconcile = reconcile};

        int errnum = pthread_create(&w->thread, NULL, serve, w);

        if (errnum != 0) {
            return gfs_err_set_errno(err, errnum, "can't start a thread");
        }
        r->n_workers++;
    }

    return 0;
}

static int start_work(struct runner *r, struct gfs_err *err)
{
    struct gfsi_kube *k = &r->kube;

    k->started = gfs_clock_mono();

    int rc = gfsi_kube_watch(k, err);

    if (rc == 0) {
        rc = start_workers(r, "refusal", k->refusals, gfsi_kube_report_refusals, 1, err);
    }
    if (rc == 0) {
        rc = gfsi_kube_await_lists(k, err);
    }
    if (rc == 0) {
        rc = start_workers(r, "dataset", k->datasets, gfsi_kube_reconcile_dataset, 1, err);
    }
    if (rc == 0) {
        rc = start_workers(r, "runtime", k->runtimes, gfsi_kube_reconcile_runtime, RUNTIME_WORKERS,
                           err);
    }
    if (rc == 0) {
        rc = start_workers(r, "load", k->loads, load, GFSI_KUBE_LOADERS, err);
    }
    if (rc == 0) {
        rc = start_workers(r, "node", k->nodes, gfsi_kube_reconcile_node, 1, err);
    }
    if (rc == 0) {
        rc = start_workers(r, "volume", k->mount_failures, gfsi_kube_report_mount_failure, 1, err);
    }
    if (rc == 0) {
        rc = start_workers(r, "webhook", k->webhook, gfsi_kube_certify_webhook, 1, err);
    }
    if (rc == 0) {
        rc = start_workers(r, "operation", k->operations, gfsi_kube_reconcile_operation,
                           OPERATION_WORKERS, err);
    }
    if (rc == 0) {
        gfs_info("kubernetes", "working", "datasets=%zu",
                 gfs_kube_informer_count(k->informers[GFSI_KUBE_DATASETS]));
    }

    return rc;
}

static void stop_work(struct runner *r)
{
    struct gfsi_kube *k = &r->kube;

    for (size_t i = 0; i < r->n_workers; i++) {
        gfs_kube_queue_stop(r->workers[i].queue);
    }
    {
        pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&k->mutex);

        k->stopping = true;
        for (int i = 0; i < GFSI_KUBE_LOADERS; i++) {
            if (k->loading[i] != NULL) {
                gfs_client_close(k->loading[i]);
            }
        }
    }
    for (size_t i = 0; i < r->n_workers; i++) {
        pthread_join(r->workers[i].thread, NULL);
    }
    r->n_workers = 0;
}

/* ---- election ---- */

static void on_leading(void *arg, bool leading)
{
    const struct runner *r = arg;
    uint64_t add = leading ? 1 : 16;

    if (write(r->leading_fd, &add, sizeof(add)) < 0) {
        gfs_error("kubernetes", "can't tell of leadership", "errno=%d", errno);
    }
}

static int start_election(struct runner *r, struct gfs_err *err)
{
    const struct gfs_kubernetes_opts *o = &r->kube.opts;
    const char *name = "dataprocess.data.fluid.io";

    if ((o->controllers & GFS_CONTROLLER_RUNTIME) != 0) {
        name = "goosefs.data.fluid.io";
    } else if ((o->controllers & GFS_CONTROLLER_DATASET) != 0) {
        name = "dataset.data.fluid.io";
    }

    const struct gfs_kube_lease_opts lease = {
        .ns = o->lease_ns,
        .name = name,
        .identity = o->identity,
    };

    if (!o->leader_elect) {
        on_leading(r, true);
        return 0;
    }

    return gfs_kube_elector_start(r->kube.client, &lease, on_leading, r, &r->elector, err);
}

/* Until a signal comes or leadership is lost. */
static int wait_for_end(struct runner *r, struct gfs_err *err)
{
    struct pollfd fds[] = {{.fd = r->signal_fd, .events = POLLIN},
                           {.fd = r->leading_fd, .events = POLLIN}};
    bool working = false;

    for (;;) {
        uint64_t news = 0;

        if (poll(fds, 2, -1) < 0 && errno != EINTR) {
            return gfs_err_set_errno(err, errno, "poll");
        }
        if ((fds[0].revents & POLLIN) != 0) {
            return 0;
        }
        if ((fds[1].revents & POLLIN) == 0 ||
            read(r->leading_fd, &news, sizeof(news)) != sizeof(news)) {
            continue;
        }
        if (news >= 16) {
            return gfs_err_set(err, GFS_EABORTED, "leadership lost");
        }
        if (!working) {
            int rc = start_work(r, err);

            if (rc < 0) {
                return rc == GFS_ECANCELLED ? 0 : rc;
            }
            working = true;
        }
    }
}

/* ---- life ---- */

/* Answering is enough: a replica that waits for the Lease is as healthy as the one that has it. */
static bool healthy(struct gfs_buf *reason, void *user)
{
    (void)reason;
    (void)user;
    return true;
}

static int start_http(struct runner *r, struct gfs_err *err)
{
    if (r->kube.opts.metrics_addr[0] == '\0') {
        return 0;
    }

    r->http = gfs_http_new();
    if (r->http == NULL || gfs_http_route_metrics(r->http, r->metrics) < 0 ||
        gfs_http_route_health(r->http, "/healthz", healthy, r) < 0) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }

    return gfs_http_start(r->http, r->kube.opts.metrics_addr, err);
}

static int open_client(struct runner *r, struct gfs_err *err)
{
    struct gfs_kube_config config = {0};
    const struct gfs_kube_client_opts opts = {
        .user_agent = "fluid-controller",
        .qps = 50,
        .burst = 100,
        .connections = 32, /* one per watch, and the workers' */
        .metrics = r->metrics,
    };
    int rc = gfs_kube_config_default(r->kube.opts.kubeconfig, &config, err);

    if (rc == 0) {
        rc = gfs_kube_client_new(&config, &opts, &r->kube.client, err);
    }
    gfs_kube_config_fini(&config);
    return rc;
}

static int make_queues(struct gfsi_kube *k, struct gfs_err *err)
{
    bool runtimes = (k->opts.controllers & GFS_CONTROLLER_RUNTIME) != 0;
    bool datasets = (k->opts.controllers & GFS_CONTROLLER_DATASET) != 0;
    bool operations =
        (k->opts.controllers & (GFS_CONTROLLER_RUNTIME | GFS_CONTROLLER_PROCESS)) != 0;

    k->refusals = gfs_kube_queue_new(1, BACKOFF_NS, BACKOFF_MAX_NS);
    if (datasets) {
        k->datasets = gfs_kube_queue_new(KEYS_MAX, BACKOFF_NS, BACKOFF_MAX_NS);
    }
    if (runtimes) {
        k->runtimes = gfs_kube_queue_new(KEYS_MAX, BACKOFF_NS, BACKOFF_MAX_NS);
        k->loads = gfs_kube_queue_new(KEYS_MAX, BACKOFF_NS, BACKOFF_MAX_NS);
        k->nodes = gfs_kube_queue_new(KEYS_MAX, BACKOFF_NS, BACKOFF_MAX_NS);
        k->mount_failures = gfs_kube_queue_new(KEYS_MAX, BACKOFF_NS, BACKOFF_MAX_NS);
    }
    if (runtimes && k->opts.webhook) {
        k->webhook = gfs_kube_queue_new(1, BACKOFF_NS, BACKOFF_MAX_NS);
        if (k->webhook == NULL || gfs_kube_queue_add(k->webhook, GFS_WEBHOOK_NAME) < 0) {
            return gfs_err_set(err, GFS_ENOMEM, "out of memory");
        }
    }
    if (operations) {
        k->operations = gfs_kube_queue_new(KEYS_MAX, BACKOFF_NS, BACKOFF_MAX_NS);
    }
    k->recorder = gfs_kube_recorder_new(k->client, runtimes   ? "GooseFSRuntime"
                                                   : datasets ? "Dataset"
                                                              : "DataProcess");

    bool fine = k->recorder != NULL && k->refusals != NULL && (!datasets || k->datasets != NULL) &&
                (!runtimes || (k->runtimes != NULL && k->loads != NULL && k->nodes != NULL &&
                               k->mount_failures != NULL)) &&
                (!operations || k->operations != NULL);

    return fine ? 0 : gfs_err_set(err, GFS_ENOMEM, "out of memory");
}

static void fini(struct runner *r)
{
    struct gfsi_kube *k = &r->kube;

    stop_work(r);
    r->elector = gfs_kube_elector_stop(r->elector);
    if (k->client != NULL) {
        gfs_kube_client_cancel(k->client);
    }
    for (size_t i = 0; i < GFSI_KUBE_KINDS; i++) {
        if (k->informers[i] != NULL) {
            gfs_kube_informer_stop(k->informers[i]);
            k->informers[i] = gfs_kube_informer_free(k->informers[i]);
        }
    }
    while (k->kept != NULL) {
        gfsi_kube_forget(k, k->kept->key);
    }
    r->http = gfs_http_free(r->http);
    k->recorder = gfs_kube_recorder_free(k->recorder);
    k->datasets = gfs_kube_queue_free(k->datasets);
    k->runtimes = gfs_kube_queue_free(k->runtimes);
    k->loads = gfs_kube_queue_free(k->loads);
    k->nodes = gfs_kube_queue_free(k->nodes);
    k->webhook = gfs_kube_queue_free(k->webhook);
    k->refusals = gfs_kube_queue_free(k->refusals);
    k->mount_failures = gfs_kube_queue_free(k->mount_failures);
    k->operations = gfs_kube_queue_free(k->operations);
    k->client = gfs_kube_client_free(k->client);
    r->metrics = gfs_metrics_free(r->metrics);
    pthread_mutex_destroy(&k->mutex);
    pthread_mutex_destroy(&k->beginning);
    if (r->signal_fd >= 0) {
        close(r->signal_fd);
    }
    if (r->leading_fd >= 0) {
        close(r->leading_fd);
    }
}

/* A pool of memory for each thread, and large pieces that stay in one once the library has learned
 * their size, took a third more with a hundred data sets. Settings of the whole process, the same
 * each time. */
static void configure_malloc(void)
{
    mallopt(M_ARENA_MAX, 2);
    mallopt(M_MMAP_THRESHOLD, 128 << 10);
    mallopt(M_TRIM_THRESHOLD, 128 << 10);
}

int gfs_kubernetes_run(const struct gfs_kubernetes_opts *opts, struct gfs_err *err)
{
    struct runner r = {.kube = {.opts = *opts}, .signal_fd = -1, .leading_fd = -1};
    sigset_t signals;

    pthread_mutex_init(&r.kube.mutex, NULL);
    pthread_mutex_init(&r.kube.beginning, NULL);
    sigemptyset(&signals);
    sigaddset(&signals, SIGTERM);
    sigaddset(&signals, SIGINT);
    pthread_sigmask(SIG_BLOCK, &signals, NULL);
    signal(SIGPIPE, SIG_IGN);
    configure_malloc();
    gfs_rpc_init();
    r.signal_fd = signalfd(-1, &signals, SFD_CLOEXEC);
    r.leading_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    r.metrics = gfs_metrics_new();

    int rc = r.signal_fd >= 0 && r.leading_fd >= 0 && r.metrics != NULL
                 ? open_client(&r, err)
                 : gfs_err_set_errno(err, errno, "can't start");

    if (rc == 0) {
        rc = make_queues(&r.kube, err);
    }
    if (rc == 0) {
        rc = start_http(&r, err);
    }
    if (rc == 0) {
        rc = start_election(&r, err);
    }
    if (rc == 0) {
        rc = wait_for_end(&r, err);
    }

    gfs_info("kubernetes", "stopping", "code=%d", rc);
    fini(&r);
    gfs_rpc_shutdown();
    return rc;
}
