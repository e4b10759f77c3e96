/* The thread that carries out loads, one page of files of each in turn. What it has is lost with the leadership: the next
 * leader begins again with what the journal says, and finds at the workers what has been done. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <gfs/base/auto.h>
#include <gfs/base/str.h>
#include <gfs/base/ticker.h>
#include <gfs/client/placement.h>

#include "replication/decommission_priv.h"
#include "writeback/follow_priv.h"
#include "quorum/quorum_priv.h"
#include "service/loads/load_job_priv.h"

#define TICK      (200 * GFS_NS_PER_MS)
#define IDLE      (1 * GFS_NS_PER_S) /* until a new leader finds the loads that it has */
#define LOOK_MS   500                /* between two looks at the workers */
#define SETTLE_MS 5000 /* until a new leader has heard of all workers: they report each second */
#define PINS_MS   1000 /* between two looks at the pins */
#define SCAN_MS   (INT64_C(3600) * 1000) /* to forget old loads */

void gfsi_load_wake(struct gfsi_master_loads *loads, bool scan)
{
    loads->scan = loads->scan || scan;
    gfs_ticker_wake(loads->ticker);
}

bool gfsi_master_loads_run(const struct gfsi_master_loads *loads)
{
    return atomic_load(&loads->running);
}

uint64_t gfsi_master_loads_spared_from(const struct gfsi_master_loads *loads)
{
    return atomic_load(&loads->spared_from);
}

/* ---- workers -------------------------------------------------------------------------------- */

static bool is_there(const struct gfsi_master_loads *loads, uint64_t worker)
{
    size_t from = 0;
    size_t to = loads->cluster.workers;

    while (from < to) {
        size_t middle = from + (to - from) / 2;

        if (loads->ids[middle] < worker) {
            from = middle + 1;
        } else {
            to = middle;
        }
    }

    return from < loads->cluster.workers && loads->ids[from] == worker;
}

/* Under the mutex. */
static void take_from_lost(struct gfsi_master_loads *loads)
{
    struct gfsi_load_part *part;
    size_t at = 0;

    while ((part = gfsi_load_parts_next(loads->parts, &at)) != NULL) {
        if (!is_there(loads, part->worker)) {
            gfsi_load_part_end(gfsi_load_parts_take(loads->parts, part->worker, part->id), 0,
                               GFS_EUNAVAIL, "its worker was lost");
        }
    }
}

/* Under the mutex. How many workers share the limit of a load. */
static void count_workers(struct gfsi_load_job *job)
{
    const struct gfsi_master_loads *loads = job->loads;
    bool seen[GFSI_WORKERS_MAX] = {false};
    const struct gfsi_load_part *part;
    size_t at = 0;
    size_t n = 0;

    while ((part = gfsi_load_parts_next(loads->parts, &at)) != NULL) {
        size_t slot = gfs_placement_mix(part->worker) % GFSI_WORKERS_MAX;

        n += part->file->job == job && !seen[slot] ? 1 : 0;
        seen[slot] = seen[slot] || part->file->job == job;
    }

    job->workers = n;
}

size_t gfsi_load_find_workers(struct gfs_master *m, struct gfsi_master_view *view,
                              struct gfsi_load_worker workers[GFSI_WORKERS_MAX])
{
    const size_t n =
        gfsi_master_registry_load_workers(m->registry, gfs_clock_mono() / GFS_NS_PER_MS, workers);
    size_t kept = 0;

    for (size_t i = 0; i < n; i++) {
        if (!gfsi_master_is_decommissioned(view, workers[i].id)) {
            workers[kept++] = workers[i];
        }
    }

    return kept;
}

static void look_at_workers(struct gfsi_master_loads *loads, int64_t now_ms)
{
    struct gfsi_load_cluster *cluster = &loads->cluster;
    struct gfsi_master_view *view gfsi_master_auto_view = NULL;
    struct gfsi_load_job *job;

    if (now_ms - loads->looked_ms < LOOK_MS ||
        gfsi_master_view_open(loads->m->ns, &view, NULL) != 0) {
        return;
    }

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&loads->mutex);

    loads->looked_ms = now_ms;
    *cluster = (struct gfsi_load_cluster){.settled = now_ms - loads->since_ms >= SETTLE_MS};
    cluster->workers = gfsi_load_find_workers(loads->m, view, loads->workers);
    for (size_t i = 0; i < cluster->workers; i++) {
        loads->ids[i] = loads->workers[i].id;
        cluster->capacity += loads->workers[i].capacity;
        cluster->who = gfs_placement_mix(cluster->who + loads->ids[i]);
    }

    take_from_lost(loads);
    LIST_FOREACH(job, &loads->jobs, in_list)
    {
        if (job->info->bytes_per_s != 0) {
            count_workers(job);
        }
    }
}

/* ---- the journal ---------------------------------------------------------------------------- */

/* A record was found: a job for one that runs. Takes `info` over. */
static void meet(struct gfsi_master_loads *loads, Goosefs__V1__LoadInfo *info)
{
    struct gfsi_load_job *job;

    if (info->state != GOOSEFS__V1__LOAD_STATE__LOAD_RUNNING) {
        goosefs__v1__load_info__free_unpacked(info, NULL);
        return;
    }

    pthread_mutex_lock(&loads->mutex);
    job = gfsi_load_job_find(loads, info->id);
    pthread_mutex_unlock(&loads->mutex);
    if (job == NULL || job->info->spares != info->spares) { /* the scan drops an earlier run */
        gfsi_load_job_add(loads, info);
        return;
    }

    job->found = true;
    goosefs__v1__load_info__free_unpacked(info, NULL);
}

/* Finds the loads that run. Those that ended a day ago are forgotten, one at a time: *old is one. */
static int read_records(struct gfsi_master_loads *loads, Goosefs__V1__LoadInfo **old)
{
    struct gfsi_master_view *view gfsi_master_auto_view = NULL;
    Goosefs__V1__LoadInfo *info;
    char id[GFSI_LOAD_ID_MAX + 1] = "";
    int64_t now_ms = gfs_clock_wall_ms();
    int rc = gfsi_master_view_open(loads->m->ns, &view, NULL);

    while (rc == 0 && (rc = gfsi_load_record_next(view, id, &info)) == 1) {
        rc = 0;
        if (*old == NULL && info->ended_ms != 0 && now_ms - info->ended_ms > GFSI_LOAD_KEPT_MS) {
            *old = info;
        } else {
            meet(loads, info);
        }
    }

    return rc;
}

static void scan(struct gfsi_master_loads *loads)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&loads->records);
    Goosefs__V1__LoadInfo *old = NULL;
    struct gfsi_load_job *job;
    int rc;

    LIST_FOREACH(job, &loads->jobs, in_list)
    {
        job->found = false;
    }

    rc = read_records(loads, &old);
    if (old != NULL) {
        (void)gfsi_load_record_put(loads->m, old, true, NULL, NULL);
        goosefs__v1__load_info__free_unpacked(old, NULL);
    }

    pthread_mutex_lock(&loads->mutex);
    loads->scan = loads->scan || old != NULL || rc != 0;
    LIST_FOREACH(job, &loads->jobs, in_list)
    {
        if (rc == 0 && !job->found && !atomic_load(&job->dropped)) {
            gfsi_load_job_drop(job); /* somebody has stopped it */
        }
    }

    pthread_mutex_unlock(&loads->mutex);
}

/* `usual`: it is one of the runs for pins that come by themselves. */
static void log_end(const Goosefs__V1__LoadInfo *info, bool usual)
{
    const bool failed = info->state == GOOSEFS__V1__LOAD_STATE__LOAD_FAILED;

    GFS_LOG_(failed  ? GFS_LOG_WARN
             : usual ? GFS_LOG_DEBUG
                     : GFS_LOG_INFO,
             GFSI_LOG, failed ? "load has failed" : "load is complete",
             "load=%s files=%" PRIu64 " of=%" PRIu64 " bytes=%" PRIu64 " seconds=%" PRId64
             " missing=%s why=%s",
             GFS_Q(info->id), info->files_done, info->files, info->bytes_done,
             (info->ended_ms - info->started_ms) / 1000,
             GFS_Q(info->n_missing > 0 ? info->missing[0]->path : ""), GFS_Q(info->error));
}

/* Records how a load has ended. False: that has to be tried again. */
static bool finish(struct gfsi_load_job *job)
{
    struct gfsi_master_loads *loads = job->loads;
    struct gfs_arena arena gfs_auto_arena = GFS_ARENA_INIT(SIZE_MAX);
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&loads->records);
    struct gfsi_master_view *view = NULL;
    Goosefs__V1__LoadInfo *before = NULL;
    Goosefs__V1__LoadInfo info;
    int rc = gfsi_master_view_open(loads->m->ns, &view, NULL);

    rc = rc != 0 ? rc : gfsi_load_record_get(view, job->info->id, &before);
    if (rc == 0 && before->state == GOOSEFS__V1__LOAD_STATE__LOAD_RUNNING &&
        before->spares == job->info->spares) {
        pthread_mutex_lock(&loads->mutex);
        rc = gfsi_load_job_describe(job, view, &arena, &info);
        if (job->lacks.code != 0 && info.state == GOOSEFS__V1__LOAD_STATE__LOAD_COMPLETE) {
            info.state = GOOSEFS__V1__LOAD_STATE__LOAD_FAILED;
            info.error = job->lacks.text;
        }

        if (gfsi_load_has_seen_all(&job->rules)) { /* what is still pinned has its mark */
            info.spared_from = info.spares;
        }
        pthread_mutex_unlock(&loads->mutex);
        gfsi_master_view_close(view);
        view = NULL;
        info.ended_ms = gfs_clock_wall_ms();
        rc = rc != 0 ? rc : gfsi_load_record_put(loads->m, &info, false, NULL, NULL);
        if (rc == 0) {
            log_end(&info, job->lenient);
            gfs_metric_add(loads->m->count.job_failures,
                           info.state == GOOSEFS__V1__LOAD_STATE__LOAD_FAILED ? 1 : 0);
        }
    }

    gfsi_master_view_close(view);
    goosefs__v1__load_info__free_unpacked(before, NULL);
    if (rc == 0 || rc == GFS_ENOENT) {
        pthread_mutex_lock(&loads->mutex);
        gfsi_load_job_drop(job);
        pthread_mutex_unlock(&loads->mutex);
    }

    return rc == 0 || rc == GFS_ENOENT;
}

/* ---- the thread ----------------------------------------------------------------------------- */

/* Whether this master leads, and has applied all that the former leader did. */
static bool leads(struct gfsi_master_loads *loads, int64_t now_ms)
{
    struct raft_node_info info = {.term = 0};
    struct gfsi_load_job *job;

    if (raft_node_is_leader(loads->m->node)) {
        raft_node_status(loads->m->node, &info);
    }

    if (info.term == loads->term) {
        return loads->term != 0;
    }

    if (info.term != 0 && !gfsi_master_still_leads(loads->m)) {
        return false;
    }

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&loads->mutex);

    LIST_FOREACH(job, &loads->jobs, in_list)
    {
        gfsi_load_job_drop(job);
    }

    gfsi_load_parts_free(loads->parts);
    loads->parts = info.term != 0 ? gfsi_load_parts_new(info.term) : NULL;
    loads->term = loads->parts != NULL ? info.term : 0;
    atomic_store(&loads->spared_from, 0);
    loads->since_ms = now_ms;
    loads->looked_ms = now_ms - LOOK_MS;
    loads->scan = true;
    return loads->term != 0;
}

static bool advance(struct gfsi_load_job *job, int64_t now_ms)
{
    struct gfsi_master_loads *loads = job->loads;
    enum gfsi_load_step step;

    pthread_mutex_lock(&loads->mutex);
    step = gfsi_load_next(&job->rules, now_ms, &loads->cluster);
    pthread_mutex_unlock(&loads->mutex);
    switch (step) {
    case GFSI_LOAD_LIST: return gfsi_load_list(job);
    case GFSI_LOAD_COUNT: return gfsi_load_walk(job, true);
    case GFSI_LOAD_GIVE: return gfsi_load_walk(job, false);
    case GFSI_LOAD_END: return finish(job);
    default: return false;
    }
}

/* False: there is nothing to do before something changes. */
static bool take_turn(struct gfsi_master_loads *loads)
{
    int64_t now_ms = gfsi_master_now_ms();
    struct gfsi_load_job *job;
    bool more = false;
    bool scans;

    if (leads(loads, now_ms)) {
        if (now_ms - loads->since_ms >= SETTLE_MS && now_ms - loads->pinned_ms >= PINS_MS) {
            loads->pinned_ms = now_ms;
            gfsi_load_pinned_turn(loads);
        }

        pthread_mutex_lock(&loads->mutex);
        scans = loads->scan || now_ms - loads->scanned_ms > SCAN_MS;
        loads->scan = false;
        pthread_mutex_unlock(&loads->mutex);
        if (scans) {
            loads->scanned_ms = now_ms;
            scan(loads);
        }

        if (!LIST_EMPTY(&loads->jobs)) {
            look_at_workers(loads, now_ms);
        }

        LIST_FOREACH(job, &loads->jobs, in_list) /* only this thread changes the list */
        {
            more = (!atomic_load(&job->dropped) && advance(job, now_ms)) || more;
        }
    }

    gfsi_load_jobs_sweep(loads);
    return more;
}

static int64_t tick(void *arg)
{
    struct gfsi_master_loads *loads = arg;
    const bool more = take_turn(loads);
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&loads->mutex);

    return more ? 0 : loads->n_jobs > 0 ? TICK : IDLE;
}

int gfsi_master_loads_new(struct gfs_master *m, struct gfsi_master_loads **out)
{
    struct gfsi_master_loads *loads = calloc(1, sizeof(*loads));

    if (loads == NULL) {
        return GFS_ENOMEM;
    }

    loads->m = m;
    LIST_INIT(&loads->jobs);
    pthread_mutex_init(&loads->records, NULL);
    pthread_mutex_init(&loads->mutex, NULL);
    if (gfs_ticker_start("loads", tick, loads, &loads->ticker, NULL) != 0) {
        free(loads);
        return GFS_ENOMEM;
    }

    *out = loads;
    return 0;
}

void gfsi_master_loads_stop(struct gfsi_master_loads *loads)
{
    struct gfsi_load_job *job;

    if (loads == NULL) {
        return;
    }

    gfs_ticker_stop(loads->ticker);
    pthread_mutex_lock(&loads->mutex);
    LIST_FOREACH(job, &loads->jobs, in_list)
    {
        gfsi_load_job_drop(job);
    }

    pthread_mutex_unlock(&loads->mutex);
}

void gfsi_master_loads_free(struct gfsi_master_loads *loads)
{
    if (loads == NULL) {
        return;
    }

    gfsi_load_jobs_sweep(loads);
    gfsi_load_parts_free(loads->parts);
    gfs_ticker_free(loads->ticker);
    pthread_mutex_destroy(&loads->mutex);
    pthread_mutex_destroy(&loads->records);
    free(loads);
}
