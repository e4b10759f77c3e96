#include "link.h"

#include <inttypes.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/cond.h>
#include <gfs/base/log.h>
#include <gfs/base/thread.h>
#include <gfs/base/version.h>
#include <gfs/rpc/client.h>

#include "figures.h"
#include "worker_priv.h"
#include "written.h"
#include "log_tails.h"

#define CALL_TIMEOUT (2 * GFS_NS_PER_S)
#define RETRY_MIN    (50 * GFS_NS_PER_MS)
#define PIN_TRY      (300 * GFS_NS_PER_MS) /* as long as an election takes */
#define PIN_PAUSE    (200 * GFS_NS_PER_MS)
#define BUSY_NS      (50 * GFS_NS_PER_MS) /* to the next heartbeat, while `busy` is set */
#define RENAME_NS    (20 * GFS_NS_PER_MS) /* to the next heartbeat after a sync or close ... */
#define FILE_NS      GFS_NS_PER_MS /* ... and more for each written file that the leader checks */
#define BATCH        10000         /* files of one heartbeat, by the .proto */
#define FIGURES_NS   (60 * GFS_NS_PER_S) /* what is older is no figure of now */

struct master {
    struct gfsi_worker_link *link;
    const char *address;
    struct gfs_rpc_channel *channel;
    pthread_t thread;
    bool started;
    bool up;
    bool beat_now;
    bool busy;        /* it had files to upload or to free: there may be more */
    bool leads;       /* its last answer was that of a leader that labels files */
    bool tried;       /* its first beat has ended */
    unsigned failed;  /* beats since the last answer */
    bool leaving;     /* the next heartbeat says that this worker leaves; the thread's own */
    bool left;        /* the master has been told so; under the mutex */
    unsigned passes;  /* ends of the list of written files since it leads; at most 2 */
    size_t n_written; /* in the last heartbeat */
    uint64_t sequence;
    uint64_t since; /* the last change of the store that the master has */
    struct gfsi_worker_cached *cached;
    struct gfsi_worker_written_report *written;
    struct gfsi_worker_log_tails tails;
    struct gfsi_worker_figures told; /* what the master knows of */
    int64_t told_ns;
};

struct gfsi_worker_link {
    const struct gfs_worker *worker;
    struct gfs_rpc_identity *identity; /* NULL: plain text */
    int64_t start_ms;
    uint16_t web_port; /* the web server stops before the last heartbeat */
    pthread_mutex_t mutex;
    pthread_cond_t changed;
    bool stopping;
    bool leaving;
    struct master masters[GFS_WORKER_MASTERS_MAX];
    size_t n_masters;
    size_t leader; /* asked first for pins; may be out of date */
    struct gfs_metric *m_up;
    struct gfs_metric *m_failures;
};

static void take_response(struct master *m, int64_t asked_ns,
                          const Goosefs__V1__WorkerHeartbeatResponse *response)
{
    struct gfsi_worker_link *link = m->link;

    m->busy =
        response->n_uploads + response->n_copies + response->n_free > 0 || response->delegates;
    m->passes = response->proves_drops ? m->passes : 0;
    m->leads = response->proves_drops;
    gfsi_worker_tickets_take(link->worker->tickets, response);
    gfsi_worker_mounts_take(link->worker->mounts, response);
    m->busy |= gfsi_worker_uploads_take(link->worker->uploads, asked_ns, response) && m->leads;
    /* After the files are kept as cache: that gives way to a label that is being stored. */
    m->busy |= gfsi_worker_labels_take(link->worker->labels, response);
    gfsi_worker_copies_take(link->worker->copies, response);
    gfsi_worker_log_tails_take(&m->tails, gfsi_worker_store_written(link->worker->store), response);
    for (size_t i = 0; i < response->n_free; i++) {
        gfsi_worker_store_free(link->worker->store, response->free[i]->inode_id,
                               response->free[i]->version_id);
    }
    if (response->spared_from != 0) {
        gfsi_worker_store_spare_from(link->worker->store, response->spared_from);
    }
    if (response->loads) { /* after what is to be freed */
        gfsi_worker_loads_wake(link->worker->loads);
    }
    if (response->resend_all) {
        m->sequence = 0;
        m->since = 0;
    }
}

/* ---- the request ---------------------------------------------------------------------------- */

struct request {
    Goosefs__V1__WorkerHeartbeatRequest message;
    Goosefs__V1__WorkerInfo worker;
    Goosefs__V1__TierInfo tiers[GFS_WORKER_DIRS_MAX];
    Goosefs__V1__TierInfo *tier_pointers[GFS_WORKER_DIRS_MAX];
    struct gfsi_worker_tier_usage usage[GFS_WORKER_DIRS_MAX];
    struct gfsi_worker_failing failing[GFSI_FAILING_MAX];
    Goosefs__V1__FailingMount mounts[GFSI_FAILING_MAX];
    Goosefs__V1__FailingMount *mount_pointers[GFSI_FAILING_MAX];
    Goosefs__V1__CachedFile *files;
    Goosefs__V1__CachedFile **file_pointers;
    struct gfsi_worker_figures now;
    struct gfsi_worker_figures_message figures;
};

/* protobuf-c has no constant strings; it only reads these. */
static char *text(const char *s)
{
    return (char *)(uintptr_t)s;
}

static void fill_worker(struct master *m, struct request *r)
{
    const struct gfs_worker *worker = m->link->worker;

    goosefs__v1__worker_info__init(&r->worker);
    r->worker.id = worker->id;
    r->worker.host = text(worker->config.hostname);
    r->worker.data_address = text(worker->data_address);
    r->worker.local_socket = text(worker->local_socket);
    r->worker.web_port = m->link->web_port;
    r->worker.start_time_ms = m->link->start_ms;
    r->worker.leaving = m->leaving;
    r->worker.version = text(gfs_version());
    r->worker.has_room = true;
    r->worker.proves = true;
    r->worker.sdk_port = worker->sdk != NULL ? gfsi_worker_server_port(worker->server) : 0;
    r->worker.loads = true;
    r->worker.time_ms = gfs_clock_wall_ms();
    r->worker.kept_s = gfsi_worker_store_kept_s(worker->store);
    r->worker.room = gfsi_worker_written_room(gfsi_worker_store_written(worker->store));
    r->worker.n_tiers = gfsi_worker_store_usage(worker->store, r->usage, GFS_WORKER_DIRS_MAX);
    r->worker.tiers = r->tier_pointers;
    for (size_t i = 0; i < r->worker.n_tiers; i++) {
        goosefs__v1__tier_info__init(&r->tiers[i]);
        r->tiers[i].alias = r->usage[i].alias;
        r->tiers[i].capacity = r->usage[i].capacity;
        r->tiers[i].used = r->usage[i].used;
        r->tiers[i].usable = r->usage[i].usable;
        r->tier_pointers[i] = &r->tiers[i];
    }
}

static void fill_failing(const struct master *m, struct request *r)
{
    r->worker.n_failing_mounts = gfsi_worker_mounts_failing(m->link->worker->mounts, r->failing);
    r->worker.failing_mounts = r->mount_pointers;
    for (size_t i = 0; i < r->worker.n_failing_mounts; i++) {
        goosefs__v1__failing_mount__init(&r->mounts[i]);
        r->mounts[i].path = r->failing[i].path;
        r->mounts[i].since_ms = r->failing[i].since_ms;
        r->mounts[i].error = r->failing[i].error;
        r->mount_pointers[i] = &r->mounts[i];
    }
}

/* A master that was away for long gets nothing of that time. */
static void fill_figures(const struct master *m, struct request *r)
{
    const struct gfs_worker *worker = m->link->worker;

    gfsi_worker_figures_get(worker->metrics, worker->mounts, &r->now);
    if (m->told_ns != 0 && gfs_clock_mono() - m->told_ns < FIGURES_NS) {
        gfsi_worker_figures_fill(&r->now, &m->told, &r->figures);
        r->message.figures = &r->figures.message;
    }
}

static int fill_request(struct master *m, struct request *r, uint64_t *next)
{
    bool complete = true;
    size_t n = gfsi_worker_store_changes(m->link->worker->store, m->since, m->cached, BATCH, next,
                                         &complete);

    if (!complete) {
        m->sequence = 0;
        m->since = 0;
        n = gfsi_worker_store_changes(m->link->worker->store, 0, m->cached, BATCH, next, &complete);
    }
    *r = (struct request){.files = calloc(n + 1, sizeof(*r->files)),
                          .file_pointers = calloc(n + 1, sizeof(Goosefs__V1__CachedFile *))};
    if (r->files == NULL || r->file_pointers == NULL) {
        return GFS_ENOMEM;
    }
    fill_worker(m, r);
    fill_failing(m, r);
    goosefs__v1__worker_heartbeat_request__init(&r->message);
    r->message.worker = &r->worker;
    r->message.sequence = m->sequence;
    r->message.n_cached = n;
    r->message.cached = r->file_pointers;
    for (size_t i = 0; i < n; i++) {
        goosefs__v1__cached_file__init(&r->files[i]);
        r->files[i].inode_id = m->cached[i].inode_id;
        r->files[i].version_id = m->cached[i].version_id;
        r->files[i].bytes = m->cached[i].bytes;
        r->file_pointers[i] = &r->files[i];
    }
    gfsi_worker_written_report_fill(m->written, m->link->worker, m->leads && m->passes < 2,
                                    &r->message);
    r->message.keeps_logs = true;
    r->message.log_tails = m->tails.list;
    r->message.n_log_tails = m->tails.n;
    r->message.mounts_epoch = gfsi_worker_mounts_epoch(m->link->worker->mounts);
    fill_figures(m, r);
    return (int)n;
}

/* One heartbeat. Returns how many files it carried, or an error. */
static int beat(struct master *m, struct gfs_err *err)
{
    struct request r = {.files = NULL};
    ProtobufCMessage *response = NULL;
    int64_t asked_ns = gfs_clock_mono();
    uint64_t next = 0;
    int n = fill_request(m, &r, &next);
    int rc =
        n < 0 ? gfs_err_set(err, n, "out of memory")
              : gfs_rpc_call_sync(m->channel, &goosefs__v1__worker_master__descriptor, "Heartbeat",
                                  &r.message.base, &response, gfs_clock_mono() + CALL_TIMEOUT, err);

    free(r.files);
    free(r.file_pointers);
    if (rc < 0) {
        return rc;
    }
    m->sequence++;
    m->since = next;
    m->told = r.now;
    m->told_ns = asked_ns;
    take_response(m, asked_ns, (const Goosefs__V1__WorkerHeartbeatResponse *)response);
    protobuf_c_message_free_unpacked(response, NULL);

    /* A new leader knows of orphans only when it has seen the whole list. */
    m->n_written = r.message.n_written;
    m->passes += m->leads && m->passes < 2 && r.message.written_ends ? 1 : 0;
    m->busy |= m->leads && m->passes < 2 && m->n_written > 0;
    return n;
}

/* ---- threads -------------------------------------------------------------------------------- */

/* Under the mutex. */
static void note_result(struct master *m, int rc, const struct gfs_err *err)
{
    bool up = rc >= 0;

    m->failed = up ? 0 : m->failed + 1;
    if (!up) {
        gfs_metric_add(m->link->m_failures, 1);
    }
    if (up == m->up) {
        /* Not there since the start, or still away: the reason may be another one by now. */
        if (!up && (m->failed & (m->failed - 1)) == 0) {
            gfs_warn("worker", "master not reached", "master=%s times=%u error=%s",
                     GFS_Q(m->address), m->failed, GFS_Q(gfs_err_text(err, rc)));
        }
        return;
    }
    m->up = up;
    gfs_metric_add(m->link->m_up, up ? 1 : -1);
    if (up) {
        gfs_info("worker", "master reached", "master=%s", GFS_Q(m->address));
    } else if (!m->link->stopping) {
        gfs_warn("worker", "master lost", "master=%s error=%s", GFS_Q(m->address),
                 GFS_Q(gfs_err_text(err, rc)));
    }
}

/* Under the mutex. Labels follow renames by heartbeats, and a checkpoint is renamed right after its sync: so the leader gets
 * heartbeats at short and growing intervals after each write. */
static int64_t next_beat(const struct master *m, int64_t last_ns)
{
    const struct gfs_worker *worker = m->link->worker;
    int64_t active_ns = gfsi_worker_written_active_ns(gfsi_worker_store_written(worker->store));
    int64_t pause =
        m->busy && BUSY_NS < worker->config.heartbeat_ns ? BUSY_NS : worker->config.heartbeat_ns;
    int64_t soon = RENAME_NS + (int64_t)m->n_written * FILE_NS +
                   (last_ns > active_ns ? (last_ns - active_ns) / 4 : 0);

    return last_ns + (m->leads && active_ns != 0 && soon < pause ? soon : pause);
}

static void on_active(void *arg)
{
    struct gfsi_worker_link *link = arg;
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&link->mutex);

    pthread_cond_broadcast(&link->changed);
}

static void *master_main(void *arg)
{
    struct master *m = arg;
    struct gfsi_worker_link *link = m->link;
    struct gfs_backoff backoff;

    gfs_backoff_init(&backoff, RETRY_MIN, link->worker->config.heartbeat_ns,
                     (uint64_t)(uintptr_t)m ^ (uint64_t)gfs_clock_mono());
    pthread_mutex_lock(&link->mutex);
    while (!link->stopping) {
        struct gfs_err err = GFS_ERR_INIT;

        m->beat_now = false;
        m->leaving = link->leaving;
        pthread_mutex_unlock(&link->mutex);

        int64_t start = gfs_clock_mono();
        int rc = beat(m, &err);

        pthread_mutex_lock(&link->mutex);
        note_result(m, rc, &err);
        if (!m->tried || (rc >= 0 && m->leaving && !m->left)) {
            m->tried = true;
            m->left = rc >= 0 && m->leaving;
            pthread_cond_broadcast(&link->changed);
        }
        if (rc >= 0) {
            gfs_backoff_reset(&backoff);
        }
        if (rc == BATCH || (rc >= 0 && m->sequence == 0)) {
            continue; /* there is more to tell */
        }

        int64_t retry = rc >= 0 ? 0 : gfs_clock_mono() + gfs_backoff_next(&backoff);

        /* A heartbeat that is asked for waits for the back-off: the masters may all be starting. */
        while (!link->stopping && !(m->beat_now && rc >= 0) &&
               gfs_cond_wait(&link->changed, &link->mutex, rc >= 0 ? next_beat(m, start) : retry)) {
        }
    }
    pthread_mutex_unlock(&link->mutex);
    return NULL;
}

/* Under the mutex. */
static void beat_now(struct gfsi_worker_link *link)
{
    for (size_t i = 0; i < link->n_masters; i++) {
        link->masters[i].beat_now = true;
    }
    pthread_cond_broadcast(&link->changed);
}

void gfsi_worker_link_beat_now(struct gfsi_worker_link *link)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&link->mutex);

    beat_now(link);
}

/* A read needs a mount or the keys for tickets, which are not known here; the masters may know. */
static void on_unknown(void *arg)
{
    gfsi_worker_link_beat_now(arg);
}

/* Under the mutex. A master that did not answer its last heartbeat is not waited for. One that
 * has had no time yet to answer its first is. */
static bool all_told(const struct gfsi_worker_link *link)
{
    for (size_t i = 0; i < link->n_masters; i++) {
        const struct master *m = &link->masters[i];

        if ((m->up || !m->tried) && !m->left) {
            return false;
        }
    }
    return true;
}

void gfsi_worker_link_leave(struct gfsi_worker_link *link, int64_t deadline)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&link->mutex);

    link->leaving = true;
    beat_now(link);
    while (!all_told(link) && gfs_cond_wait(&link->changed, &link->mutex, deadline)) {
    }
}

unsigned gfsi_worker_link_masters_up(struct gfsi_worker_link *link)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&link->mutex);
    unsigned n = 0;

    for (size_t i = 0; i < link->n_masters; i++) {
        n += link->masters[i].up ? 1 : 0;
    }
    return n;
}

/* ---- asking the leader ----------------------------------------------------------------------------------- */

/* The master that was named as the leader, or the next one. Whether to ask it at once. */
static bool next_master(struct gfsi_worker_link *link, size_t asked, const char *leader)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&link->mutex);

    link->leader = (asked + 1) % link->n_masters;
    for (size_t i = 0; i < link->n_masters; i++) {
        if (i != asked && strcmp(link->masters[i].address, leader) == 0) {
            link->leader = i;
            return true;
        }
    }
    return false;
}

/* False when the link stops. */
static bool pause_pin(struct gfsi_worker_link *link, int64_t ns)
{
    int64_t until = gfs_clock_mono() + ns;
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&link->mutex);

    while (!link->stopping && gfs_cond_wait(&link->changed, &link->mutex, until)) {
    }
    return !link->stopping;
}

int gfsi_worker_link_ask(struct gfsi_worker_link *link, const char *method,
                         const ProtobufCMessage *request, int64_t patience, ProtobufCMessage **out,
                         struct gfs_err *err)
{
    int64_t deadline = gfs_clock_mono() + patience;
    struct gfs_backoff backoff;
    size_t hints = 0;

    gfs_backoff_init(&backoff, GFS_NS_PER_MS, PIN_PAUSE, (uint64_t)deadline);
    for (;;) {
        struct gfs_rpc_result result = {.code = 0};

        pthread_mutex_lock(&link->mutex);

        size_t at = link->leader;

        pthread_mutex_unlock(&link->mutex);

        int rc = gfs_rpc_call_sync_result(link->masters[at].channel,
                                          &goosefs__v1__worker_master__descriptor, method, request,
                                          out, gfs_clock_mono() + PIN_TRY, &result, NULL);

        if (rc == 0) {
            return 0;
        }
        if (!gfs_err_retryable(rc) && rc != GFS_ECANCELLED) {
            return gfs_err_set(err, rc, "masters: %s", result.text);
        }

        /* While leaders change, two masters may each name the other. */
        bool at_once = next_master(link, at, result.leader) && hints++ < link->n_masters;

        if (gfs_clock_mono() >= deadline ||
            (!at_once && !pause_pin(link, gfs_backoff_next(&backoff)))) {
            return gfs_err_set(err, GFS_EUNAVAIL, "no master answered: %s", result.text);
        }
    }
}

/* ---- start and stop ------------------------------------------------------------------------- */

static int start_master(struct gfsi_worker_link *link, struct master *m, struct gfs_err *err)
{
    struct gfs_rpc_channel_opts opts = {
        .multiplex = true, .hosts = link->worker->hosts, .identity = link->identity};
    int rc = gfs_rpc_channel_new(m->address, &opts, &m->channel, err);

    if (rc < 0) {
        return rc;
    }
    m->cached = calloc(BATCH, sizeof(*m->cached));
    m->written = gfsi_worker_written_report_new();
    if (m->cached == NULL || m->written == NULL ||
        gfs_thread_start(&m->thread, "heartbeat", master_main, m) != 0) {
        return gfs_err_set(err, GFS_ENOMEM, "cannot start a thread");
    }
    m->started = true;
    return 0;
}

int gfsi_worker_link_start(const struct gfs_worker *worker, struct gfsi_worker_link **out,
                           struct gfs_err *err)
{
    struct gfsi_worker_link *link = calloc(1, sizeof(*link));
    int rc = 0;

    if (link == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }
    link->worker = worker;
    link->start_ms = gfs_clock_wall_ms();
    link->web_port = gfs_worker_web_port(worker);
    pthread_mutex_init(&link->mutex, NULL);
    gfs_cond_init(&link->changed);
    link->m_up = gfs_metrics_get(worker->metrics, GFS_METRIC_GAUGE, "goosefs_worker_masters_up", "",
                                 "Masters that answered the last heartbeat");
    link->m_failures =
        gfs_metrics_get(worker->metrics, GFS_METRIC_COUNTER,
                        "goosefs_worker_heartbeat_failures_total", "", "Failed heartbeats");
    gfsi_worker_mounts_on_unknown(worker->mounts, on_unknown, link);
    gfsi_worker_tickets_on_none(worker->tickets, on_unknown, link);
    rc = gfs_rpc_identity_load(worker->config.tls_dir, GFS_RPC_WORKER, &link->identity, err);
    link->n_masters = rc == 0 ? worker->config.n_masters : 0;
    for (size_t i = 0; i < link->n_masters && rc == 0; i++) {
        link->masters[i].link = link;
        link->masters[i].address = worker->config.masters[i];
        rc = start_master(link, &link->masters[i], err);
    }
    if (rc < 0) {
        gfsi_worker_link_free(link);
        return rc;
    }
    gfsi_worker_written_on_active(gfsi_worker_store_written(worker->store), on_active, link);
    *out = link;
    return 0;
}

void gfsi_worker_link_stop(struct gfsi_worker_link *link)
{
    if (link == NULL) {
        return;
    }
    gfsi_worker_mounts_on_unknown(link->worker->mounts, NULL, NULL);
    gfsi_worker_tickets_on_none(link->worker->tickets, NULL, NULL);
    pthread_mutex_lock(&link->mutex);
    link->stopping = true;
    pthread_cond_broadcast(&link->changed);
    pthread_mutex_unlock(&link->mutex);
    for (size_t i = 0; i < link->n_masters; i++) {
        if (link->masters[i].channel != NULL) {
            gfs_rpc_channel_close(link->masters[i].channel);
        }
    }
    for (size_t i = 0; i < link->n_masters; i++) {
        if (link->masters[i].started) {
            pthread_join(link->masters[i].thread, NULL);
            link->masters[i].started = false;
        }
    }
}

struct gfsi_worker_link *gfsi_worker_link_free(struct gfsi_worker_link *link)
{
    if (link == NULL) {
        return NULL;
    }
    gfsi_worker_link_stop(link);
    for (size_t i = 0; i < link->n_masters; i++) {
        if (link->masters[i].channel != NULL) {
            gfs_rpc_channel_free(link->masters[i].channel);
        }
        free(link->masters[i].cached);
        gfsi_worker_log_tails_clear(&link->masters[i].tails);
        gfsi_worker_written_report_free(link->masters[i].written);
    }
    gfs_rpc_identity_unref(link->identity);
    pthread_cond_destroy(&link->changed);
    pthread_mutex_destroy(&link->mutex);
    free(link);
    return NULL;
}
