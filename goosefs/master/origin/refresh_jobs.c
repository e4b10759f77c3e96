/* Comparisons and lookups at the origin, on threads of their own, and the requests that wait for them. A failure ends no
 * request: it is recorded for gfsi_master_refresh_absence. */
#include "origin/refresh_state_priv.h"

#include <inttypes.h>
#include <stdlib.h>

#include <gfs/base/auto.h>
#include <gfs/base/pool.h>
#include <gfs/base/str.h>

#include "origin/comparison_priv.h"

#define WARN_EVERY_MS 600000 /* for each mount */

static void release(struct gfsi_master_waiter *waiter)
{
    while (waiter != NULL) {
        struct gfsi_master_waiter *next = waiter->next;

        waiter->done(waiter->arg, 0, NULL); /* may free it */
        waiter = next;
    }
}

static bool admit_index(struct gfsi_refresh_job *job)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&job->refresh->mutex);

    return gfsi_refresh_admit_comparison(job->mount, job->dir, GFSI_REFRESH_INDEX);
}

static int ask_origin(struct gfsi_refresh_job *job, struct gfs_err *err)
{
    struct gfs_master *m = job->refresh->m;
    const uint64_t dir = job->dir->link.key;

    if (*job->name == '\0') {
        return gfsi_master_compare(m, dir, err);
    }

    const int rc = gfsi_master_probe(m, dir, job->name, !job->mount->is_web, err);

    /* Web servers answer for names that are no files: with a default page, a login page, or a similar name. Only the index
     * tells. */
    if (rc == 0 && job->mount->is_web) {
        return admit_index(job) ? gfsi_master_compare(m, dir, err) : 0;
    }

    return rc;
}

static void warn(struct gfs_master *m, uint32_t mount_id, const char *why)
{
    struct gfsi_master_view *view gfsi_master_auto_view = NULL;
    struct gfsi_master_mount mount;

    if (gfsi_master_view_open(m->ns, &view, NULL) == 0 &&
        gfsi_master_view_mount(view, mount_id, &mount) == 0) {
        gfs_warn(GFSI_LOG, "cannot look for changes at the origin; known names are served",
                 "mount=%s why=%s", GFS_Q(mount.path), GFS_Q(why));
    }
}

/* Returns whether to warn. */
static bool end_job(struct gfsi_refresh_job *job, int rc, bool failed)
{
    struct gfsi_refresh_mount *mount = job->mount;
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&job->refresh->mutex);
    const int64_t now_ms = gfsi_master_now_ms();

    if (gfsi_refresh_is_miss(job->kind)) {
        mount->is_slow = failed || now_ms - job->begin_ms >= GFSI_REFRESH_WAIT_MS;
        gfsi_refresh_charge_wait(job);
    }

    if (failed || rc == GFS_ECANCELLED) {
        job->dir->failed_ms = mount->failed_ms = now_ms;
    } else {
        job->dir->answered_ms = now_ms;
        job->dir->failed_ms = mount->failed_ms = 0;
    }

    LIST_REMOVE(job, link);
    job->dir->jobs--;
    mount->jobs[job->kind]--;
    gfs_ticker_wake(job->refresh->ticker);
    if (!failed || (mount->warned_ms != 0 && now_ms - mount->warned_ms < WARN_EVERY_MS)) {
        return false;
    }

    mount->warned_ms = now_ms;
    return true;
}

static void run_job(void *arg)
{
    struct gfsi_refresh_job *job gfs_auto_free = arg;
    struct gfs_master *m = job->refresh->m;
    const uint32_t mount_id = (uint32_t)job->mount->link.key;
    struct gfs_err err = GFS_ERR_INIT;
    const int rc = ask_origin(job, &err);
    const bool failed =
        gfsi_master_away_excuses(rc) && rc != GFS_EPRECONDITION && rc != GFS_ENAMETOOLONG;

    gfs_debug(GFSI_LOG, "looked for changes at the origin", "inode=%" PRIu64 " name=%s result=%s",
              job->dir->link.key, GFS_Q(job->name), gfs_err_name(rc));
    if (end_job(job, rc, failed)) {
        warn(m, mount_id, gfs_err_text(&err, rc));
    }

    gfs_metric_add(failed ? m->count.load_failures : m->count.loads, 1);
    release(job->waiters);
}

struct gfsi_refresh_job *gfsi_refresh_start(struct gfsi_master_refresh *refresh,
                                            struct gfsi_refresh_mount *mount,
                                            struct gfsi_refresh_dir *dir,
                                            enum gfsi_refresh_kind kind, const char *name)
{
    struct gfsi_refresh_job *job = malloc(sizeof(*job));

    if (job == NULL) {
        return NULL;
    }

    *job = (struct gfsi_refresh_job){.refresh = refresh,
                                     .mount = mount,
                                     .dir = dir,
                                     .kind = kind,
                                     .number = ++refresh->last_job,
                                     .begin_ms = gfsi_master_now_ms()};
    gfs_str_copy(job->name, sizeof(job->name), name);
    if (gfs_pool_submit(refresh->pool, 0, run_job, job) != 0) {
        free(job);
        return NULL;
    }

    LIST_INSERT_HEAD(&refresh->jobs, job, link);
    dir->jobs++;
    mount->jobs[kind]++;
    return job;
}

void gfsi_master_refresh_wait(struct gfsi_master_refresh *refresh, uint64_t job,
                              struct gfsi_master_waiter *waiter)
{
    struct gfsi_refresh_job *running;

    pthread_mutex_lock(&refresh->mutex);
    running = LIST_FIRST(&refresh->jobs);
    while (running != NULL && running->number != job) {
        running = LIST_NEXT(running, link);
    }

    waiter->next = running != NULL ? running->waiters : NULL;
    if (running != NULL) {
        running->waiters = waiter;
        gfs_ticker_wake(refresh->ticker);
    }

    pthread_mutex_unlock(&refresh->mutex);
    if (running == NULL) {
        release(waiter);
    }
}

int64_t gfsi_refresh_end_waits(struct gfsi_master_refresh *refresh)
{
    struct gfsi_master_waiter *overdue = NULL;
    struct gfsi_refresh_job *job;
    int64_t next_ms = INT64_MAX;

    pthread_mutex_lock(&refresh->mutex);
    LIST_FOREACH(job, &refresh->jobs, link)
    {
        const int64_t left_ms = job->begin_ms + GFSI_REFRESH_WAIT_MS - gfsi_master_now_ms();

        while (left_ms <= 0 && job->waiters != NULL) {
            struct gfsi_master_waiter *waiter = job->waiters;

            job->waiters = waiter->next;
            waiter->next = overdue;
            overdue = waiter;
            job->mount->is_slow = true;
        }

        next_ms = job->waiters != NULL && left_ms < next_ms ? left_ms : next_ms;
    }

    pthread_mutex_unlock(&refresh->mutex);
    release(overdue);
    return next_ms;
}
