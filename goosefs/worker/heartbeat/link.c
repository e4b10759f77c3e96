#include "heartbeat/link.h"

#include <inttypes.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/cond.h>
#include <gfs/base/log.h>
#include <gfs/base/thread.h>

#include "heartbeat/link_priv.h"

#define CALL_TIMEOUT (2 * GFS_NS_PER_S)
#define RETRY_MIN    (50 * GFS_NS_PER_MS)
#define PIN_TRY      (300 * GFS_NS_PER_MS) /* as long as an election takes */
#define PIN_PAUSE    (200 * GFS_NS_PER_MS)
#define BUSY_NS      (50 * GFS_NS_PER_MS) /* to the next heartbeat, while `busy` is set */
#define RENAME_NS    (20 * GFS_NS_PER_MS) /* to the next heartbeat after a sync or close ... */
#define FILE_NS      GFS_NS_PER_MS /* ... and more for each written file that the leader checks */

static void take_response(struct gfsi_worker_master *m, int64_t asked_ns,
                          const Goosefs__V1__WorkerHeartbeatResponse *response)
{
    struct gfsi_worker_link *link = m->link;

    m->busy = response->n_uploads + response->n_copies + response->n_free > 0 ||
              response->delegates || response->uploads_follow;
    m->passes = response->proves_drops ? m->passes : 0;
    m->leads = response->proves_drops;
    gfsi_worker_tickets_take(link->worker->tickets, response);
    gfsi_worker_mounts_take(link->worker->mounts, response);
    gfsi_worker_zone_learn(link->worker->zone, response->zone);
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

/* One heartbeat. Returns how many files it carried, or an error. */
static int beat(struct gfsi_worker_master *m, struct gfs_err *err)
{
    struct gfsi_worker_heartbeat r = {.files = NULL};
    ProtobufCMessage *response = NULL;
    int64_t asked_ns = gfs_clock_mono();
    uint64_t next = 0;
    int n = gfsi_worker_heartbeat_fill(m, &r, &next);
    int rc =
        n < 0 ? gfs_err_set(err, n, "out of memory")
              : gfs_rpc_call_sync(m->channel, &goosefs__v1__worker_master__descriptor, "Heartbeat",
                                  &r.message.base, &response, gfs_clock_mono() + CALL_TIMEOUT, err);

    free(r.files);
    free(r.file_pointers);
    gfsi_worker_written_report_answered(
        m->written, rc < 0 ? NULL : (const Goosefs__V1__WorkerHeartbeatResponse *)response);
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
static void note_result(struct gfsi_worker_master *m, int rc, const struct gfs_err *err)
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
static int64_t next_beat(const struct gfsi_worker_master *m, int64_t last_ns)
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
    struct gfsi_worker_master *m = arg;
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
        if (rc == GFSI_HEARTBEAT_FILES || (rc >= 0 && m->sequence == 0)) {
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
        const struct gfsi_worker_master *m = &link->masters[i];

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

static int start_master(struct gfsi_worker_link *link, struct gfsi_worker_master *m,
                        struct gfs_err *err)
{
    struct gfs_rpc_channel_opts opts = {
        .multiplex = true, .hosts = link->worker->hosts, .identity = link->identity};
    int rc = gfs_rpc_channel_new(m->address, &opts, &m->channel, err);

    if (rc < 0) {
        return rc;
    }
    m->cached = calloc(GFSI_HEARTBEAT_FILES, sizeof(*m->cached));
    m->written = gfsi_worker_written_report_new(gfsi_worker_store_written(link->worker->store));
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
