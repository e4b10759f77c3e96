/* The rates at which origins are asked for missing names and for comparisons.
 *
 * A budget is a token bucket in one number (GCRA): the time at which all that was charged to it is paid off. It admits a job while
 * that time is less than its burst ahead. */
#include "origin/refresh_state_priv.h"

#include <stdlib.h>
#include <strings.h>

#include <gfs/base/auto.h>
#include <gfs/base/pool.h>

#define PAGE_NAMES     1000 /* in one request of a listing */
#define WEB_PAGE_NAMES 10   /* an index may cost a HEAD for each file */

#define RECENT_MS         200  /* after a comparison, a missing name is not asked for */
#define MISS_OF_DIR_MS    5000 /* a directory is asked so often, ... */
#define MISS_OF_DIR_BURST 3    /* ... after so many times at once */
#define MISS_MS           500  /* the same for a mount */
#define MISS_BURST        20
#define WAIT_SHARE        20 /* lookups spend 1/20 of the time waiting for the origin */
#define MISS_JOBS_MAX     2  /* of one mount and kind */

#define ANSWER_MS 4000 /* then an origin counts as away for the names that it was asked for */

#define REQUEST_MS     1000 /* a mount's comparisons of one kind send a request so often */
#define REQUEST_BURST  20
#define SMALL_REQUESTS 20
#define QUEUED_MAX     4096   /* directories; further ones are queued by a later use */
#define IN_USE_MS      60000  /* a queued directory that was not used for so long is dropped */
#define MOUNT_KEPT_MS  600000 /* after its last use */
#define SWEEP_MS       10000
#define TICK_MS        250
#define THREADS        8
#define JOBS_MAX       64 /* that wait for a thread */

static bool has_budget(int64_t budget, int64_t burst_ms)
{
    return budget < gfsi_master_now_ms() + burst_ms;
}

static void charge(int64_t *budget, int64_t cost_ms)
{
    const int64_t now_ms = gfsi_master_now_ms();

    *budget = (*budget > now_ms ? *budget : now_ms) + cost_ms;
}

/* The most that a comparison may cost. */
static int64_t requests_of(const struct gfsi_refresh_mount *mount, uint64_t names)
{
    return 1 + (int64_t)(mount->is_web ? names : names / PAGE_NAMES);
}

static int64_t period_of(const struct gfsi_master_refresh *refresh,
                         const struct gfsi_refresh_mount *mount, uint64_t names)
{
    const uint64_t pages = 1 + names / (mount->is_web ? WEB_PAGE_NAMES : PAGE_NAMES);
    int64_t period_ms;

    return __builtin_mul_overflow(refresh->m->opts.refresh_ms, pages, &period_ms) ? INT64_MAX
                                                                                  : period_ms;
}

bool gfsi_refresh_admit_comparison(struct gfsi_refresh_mount *mount, struct gfsi_refresh_dir *dir,
                                   enum gfsi_refresh_kind kind)
{
    if (!has_budget(mount->budgets[kind], (REQUEST_BURST - 1) * REQUEST_MS + 1)) {
        return false;
    }

    charge(&mount->budgets[kind], requests_of(mount, dir->names) * REQUEST_MS);
    dir->compared_ms = gfsi_master_now_ms();
    return true;
}

void gfsi_refresh_charge_wait(const struct gfsi_refresh_job *job)
{
    const int64_t took_ms = gfsi_master_now_ms() - job->begin_ms;
    const int64_t cost_ms =
        WAIT_SHARE * (took_ms < GFSI_REFRESH_WAIT_MS ? took_ms : GFSI_REFRESH_WAIT_MS);

    charge(&job->mount->budgets[job->kind], cost_ms > MISS_MS ? cost_ms - MISS_MS : 0);
}

/* ---- records, under the mutex --------------------------------------------------------------- */

/* NULL: out of memory, or stopped. */
static struct gfsi_refresh_mount *use_mount(struct gfsi_master_refresh *refresh,
                                            const struct gfsi_master_mount *mount)
{
    struct gfsi_refresh_mount *m =
        GFS_MAP_FIND(&refresh->mounts, mount->id, struct gfsi_refresh_mount, link);

    if (m == NULL && (m = calloc(1, sizeof(*m))) != NULL) {
        m->is_web = strncasecmp(mount->uri, "http", 4) == 0;
        TAILQ_INIT(&m->queues[0]);
        TAILQ_INIT(&m->queues[1]);
        gfs_map_insert(&refresh->mounts, &m->link, mount->id);
    }

    if (m != NULL) {
        m->used_ms = gfsi_master_now_ms();
    }

    return refresh->stopped ? NULL : m;
}

static struct gfsi_refresh_dir *find_dir(struct gfsi_master_refresh *refresh, uint64_t id)
{
    return GFS_MAP_FIND(&refresh->dirs, id, struct gfsi_refresh_dir, link);
}

/* Only queued directories and admitted jobs get a record, so the budgets bound the table. NULL: out of memory. */
static struct gfsi_refresh_dir *use_dir(struct gfsi_master_refresh *refresh,
                                        const struct gfsi_refresh_mount *mount,
                                        const struct gfsi_master_inode *inode)
{
    struct gfsi_refresh_dir *dir = find_dir(refresh, inode->id);

    if (dir == NULL && (dir = calloc(1, sizeof(*dir))) != NULL) {
        gfs_map_insert(&refresh->dirs, &dir->link, inode->id);
    }

    if (dir != NULL) {
        dir->used_ms = gfsi_master_now_ms();
        dir->names = inode->child_count;
        dir->period_ms = period_of(refresh, mount, dir->names);
    }

    return dir;
}

/* Since the last listing in the journal, or since `asked_ms` (0: never) if that is later. */
static int64_t age_since(const struct gfsi_master_inode *inode, int64_t asked_ms)
{
    const int64_t wall_ms = gfs_clock_wall_ms();
    const int64_t listed_ms = inode->synced_ms >= 0 && inode->synced_ms <= wall_ms
                                  ? wall_ms - inode->synced_ms
                                  : INT64_MAX;
    const int64_t other_ms = asked_ms != 0 ? gfsi_master_now_ms() - asked_ms : INT64_MAX;

    return listed_ms < other_ms ? listed_ms : other_ms;
}

/* Since the last listing in the journal, or the last comparison by this process. `dir` may be NULL. */
static int64_t age_of(const struct gfsi_master_inode *inode, const struct gfsi_refresh_dir *dir)
{
    return age_since(inode, dir != NULL ? dir->compared_ms : 0);
}

static bool is_idle(const struct gfsi_refresh_mount *mount)
{
    for (size_t kind = 0; kind < GFSI_REFRESH_KINDS; kind++) {
        if (mount->jobs[kind] > 0 || !has_budget(mount->budgets[kind], 0)) {
            return false;
        }
    }

    return TAILQ_EMPTY(&mount->queues[0]) && TAILQ_EMPTY(&mount->queues[1]) &&
           gfsi_master_now_ms() - mount->used_ms > MOUNT_KEPT_MS;
}

/* Frees the records that limit nothing any more. */
static void sweep(struct gfsi_master_refresh *refresh, bool all)
{
    refresh->swept_ms = gfsi_master_now_ms();
    GFS_MAP_EACH (dir, &refresh->dirs, struct gfsi_refresh_dir, link) {
        if (all ||
            (!dir->queued && dir->jobs == 0 && has_budget(dir->budgets[0], 0) &&
             has_budget(dir->budgets[1], 0) &&
             (dir->compared_ms == 0 || refresh->swept_ms - dir->compared_ms > dir->period_ms))) {
            gfs_map_remove(&refresh->dirs, &dir->link);
            free(dir);
        }
    }

    GFS_MAP_EACH (mount, &refresh->mounts, struct gfsi_refresh_mount, link) {
        if (all || is_idle(mount)) {
            gfs_map_remove(&refresh->mounts, &mount->link);
            free(mount);
        }
    }
}

/* ---- directories in use --------------------------------------------------------------------- */

int64_t gfsi_master_refresh_used(struct gfsi_master_refresh *refresh,
                                 const struct gfsi_master_mount *mount,
                                 const struct gfsi_master_inode *dir)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&refresh->mutex);
    struct gfsi_refresh_mount *m = use_mount(refresh, mount);

    if (m == NULL) {
        return INT64_MAX;
    }

    const int64_t period_ms = period_of(refresh, m, dir->child_count);
    const int64_t left_ms = period_ms - age_of(dir, find_dir(refresh, dir->id));

    /* A client renews its lease a little early, and that has to count. */
    if (left_ms > refresh->m->opts.refresh_ms / 16) {
        return left_ms;
    }

    struct gfsi_refresh_dir *d =
        refresh->n_queued < QUEUED_MAX || find_dir(refresh, dir->id) != NULL
            ? use_dir(refresh, m, dir)
            : NULL;

    if (d != NULL && !d->queued && d->jobs == 0 && refresh->n_queued < QUEUED_MAX) {
        TAILQ_INSERT_TAIL(&m->queues[requests_of(m, d->names) > SMALL_REQUESTS], d, in_queue);
        d->queued = true;
        refresh->n_queued++;
        gfs_ticker_wake(refresh->ticker);
    }

    return period_ms;
}

/* Under the mutex. One job of each kind runs at a time. */
static void start_queued(struct gfsi_master_refresh *refresh, struct gfsi_refresh_mount *mount,
                         enum gfsi_refresh_kind kind)
{
    __typeof__(mount->queues[0]) *queue = &mount->queues[kind == GFSI_REFRESH_LARGE];
    struct gfsi_refresh_dir *dir;

    while ((dir = TAILQ_FIRST(queue)) != NULL) {
        /* A lookup may have compared the directory since its last use. */
        const bool wanted =
            gfsi_master_now_ms() - dir->used_ms < IN_USE_MS && dir->compared_ms < dir->used_ms;

        if (wanted && (mount->jobs[kind] > 0 || !gfsi_refresh_admit_comparison(mount, dir, kind))) {
            return;
        }

        TAILQ_REMOVE(queue, dir, in_queue);
        dir->queued = false;
        refresh->n_queued--;
        if (wanted) {
            (void)gfsi_refresh_start(refresh, mount, dir, kind, ""); /* else after its period */
        }
    }
}

static int64_t tick(void *arg)
{
    struct gfsi_master_refresh *refresh = arg;
    const int64_t wait_ms = gfsi_refresh_end_waits(refresh);
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&refresh->mutex);

    GFS_MAP_EACH (mount, &refresh->mounts, struct gfsi_refresh_mount, link) {
        start_queued(refresh, mount, GFSI_REFRESH_SMALL);
        start_queued(refresh, mount, GFSI_REFRESH_LARGE);
    }

    if (gfsi_master_now_ms() - refresh->swept_ms >= SWEEP_MS) {
        sweep(refresh, false);
    }

    const int64_t pause_ms = refresh->n_queued > 0 ? TICK_MS : SWEEP_MS;

    return (wait_ms < pause_ms ? wait_ms : pause_ms) * GFS_NS_PER_MS;
}

/* ---- missing names -------------------------------------------------------------------------- */

static bool has_failed_within(int64_t failed_ms, int64_t ms)
{
    return failed_ms != 0 && gfsi_master_now_ms() - failed_ms <= ms;
}

static bool is_listed_for(const struct gfsi_refresh_mount *mount,
                          const struct gfsi_master_inode *dir, const char *name)
{
    return *name == '\0' || (!mount->is_web && dir->child_count < PAGE_NAMES);
}

/* Under the mutex: a lookup's job that will find this name if the origin has it. */
static const struct gfsi_refresh_job *find_job(const struct gfsi_master_refresh *refresh,
                                               uint64_t dir, const char *name, bool is_small)
{
    const struct gfsi_refresh_job *job;

    LIST_FOREACH(job, &refresh->jobs, link)
    {
        if (job->dir->link.key == dir &&
            (*job->name == '\0' ? is_small : strcmp(job->name, name) == 0)) {
            return job;
        }
    }

    return NULL;
}

/* Under the mutex. A small directory is listed: that is one request, where a bucket needs two for one name, and it finds the
 * other new names, too. */
static const struct gfsi_refresh_job *start_miss(struct gfsi_master_refresh *refresh,
                                                 struct gfsi_refresh_mount *mount,
                                                 const struct gfsi_master_inode *inode,
                                                 const char *name, enum gfsi_refresh_kind kind)
{
    if (mount->jobs[kind] >= MISS_JOBS_MAX ||
        !has_budget(mount->budgets[kind], (MISS_BURST - 1) * MISS_MS + 1)) {
        return NULL;
    }

    struct gfsi_refresh_dir *dir = use_dir(refresh, mount, inode);

    if (dir == NULL ||
        !has_budget(dir->budgets[kind], (MISS_OF_DIR_BURST - 1) * MISS_OF_DIR_MS + 1)) {
        return NULL;
    }

    charge(&dir->budgets[kind], MISS_OF_DIR_MS);
    charge(&mount->budgets[kind], MISS_MS);
    dir->compared_ms = *name == '\0' ? gfsi_master_now_ms() : dir->compared_ms;
    return gfsi_refresh_start(refresh, mount, dir, kind, name);
}

uint64_t gfsi_master_refresh_missed(struct gfsi_master_refresh *refresh,
                                    const struct gfsi_master_mount *mount,
                                    const struct gfsi_master_inode *dir, const char *name,
                                    bool again)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&refresh->mutex);
    struct gfsi_refresh_mount *m = use_mount(refresh, mount);

    if (m == NULL) {
        return 0;
    }

    const bool is_small = is_listed_for(m, dir, name);
    const struct gfsi_refresh_job *job = find_job(refresh, dir->id, name, is_small);
    const struct gfsi_refresh_dir *known = find_dir(refresh, dir->id);
    const int64_t age_ms = age_of(dir, known);
    const bool is_in_doubt =
        has_failed_within(m->failed_ms, age_ms) || (known != NULL && known->failed_ms != 0);

    if (job == NULL &&
        (is_in_doubt || age_ms >= (*name != '\0' ? RECENT_MS : refresh->m->opts.refresh_ms))) {
        job = start_miss(refresh, m, dir, is_small ? "" : name,
                         again ? GFSI_REFRESH_MISS_AGAIN : GFSI_REFRESH_MISS);
    }

    return job == NULL || m->is_slow ? 0 : job->number;
}

/* Under the mutex: for how long the mount's oldest lookup has been waiting for the origin; 0: none is. */
static int64_t longest_wait(const struct gfsi_master_refresh *refresh,
                            const struct gfsi_refresh_mount *mount)
{
    const struct gfsi_refresh_job *job;
    int64_t longest_ms = 0;

    LIST_FOREACH(job, &refresh->jobs, link)
    {
        const int64_t waited_ms = gfsi_master_now_ms() - job->begin_ms;

        if (job->mount == mount && gfsi_refresh_is_miss(job->kind) && waited_ms > longest_ms) {
            longest_ms = waited_ms;
        }
    }

    return longest_ms;
}

int gfsi_master_refresh_absence(struct gfsi_master_refresh *refresh,
                                const struct gfsi_master_inode *dir, const char *name)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&refresh->mutex);
    const struct gfsi_refresh_mount *mount =
        GFS_MAP_FIND(&refresh->mounts, dir->mount_id, struct gfsi_refresh_mount, link);

    if (mount == NULL) {
        return 0;
    }

    const int64_t now_ms = gfsi_master_now_ms();
    const struct gfsi_refresh_dir *known = find_dir(refresh, dir->id);
    const struct gfsi_refresh_job *job =
        find_job(refresh, dir->id, name, is_listed_for(mount, dir, name));
    const int64_t answered_ms = known != NULL ? known->answered_ms : 0;
    const int64_t age_ms = age_since(dir, answered_ms);
    const bool is_failing = has_failed_within(mount->failed_ms, age_ms);

    /* A further try gets only a short wait, or most lookups of an outage would stall. */
    if (known != NULL && has_failed_within(known->failed_ms, age_ms)) {
        return job != NULL && now_ms - job->begin_ms < GFSI_REFRESH_WAIT_MS ? GFS_EABORTED
                                                                            : GFS_EIO;
    }

    /* A caller that comes back for an answer may have started the next job already. */
    if (job != NULL && (is_failing || age_ms >= GFSI_REFRESH_WAIT_MS)) {
        return now_ms - job->begin_ms < ANSWER_MS ? GFS_EABORTED : GFS_EIO;
    }

    /* Its own budget may keep it from being asked again, and one broken directory must not fail the others. */
    if (age_ms < RECENT_MS || (answered_ms != 0 && now_ms - answered_ms < MISS_OF_DIR_MS)) {
        return 0;
    }

    /* An outage uses up the mount's budget, so the other directories have to tell for this one. */
    const int64_t waited_ms = longest_wait(refresh, mount);

    if (is_failing || waited_ms >= ANSWER_MS) {
        return GFS_EIO;
    }

    return waited_ms >= GFSI_REFRESH_WAIT_MS ? GFS_EABORTED : 0;
}

/* ---- life ----------------------------------------------------------------------------------- */

int gfsi_master_refresh_new(struct gfs_master *m, struct gfsi_master_refresh **out)
{
    const struct gfs_pool_opts opts = {
        .name = "refresh", .threads = THREADS, .max_queue = JOBS_MAX, .on_demand = true};
    struct gfsi_master_refresh *refresh = calloc(1, sizeof(*refresh));

    if (refresh == NULL) {
        return GFS_ENOMEM;
    }

    refresh->m = m;
    pthread_mutex_init(&refresh->mutex, NULL);

    int rc = gfs_pool_new(&opts, &refresh->pool);

    rc = rc != 0 ? rc : gfs_ticker_start("refresh", tick, refresh, &refresh->ticker, NULL);
    if (rc != 0) {
        gfsi_master_refresh_free(refresh);
        return rc;
    }

    *out = refresh;
    return 0;
}

void gfsi_master_refresh_stop(struct gfsi_master_refresh *refresh)
{
    if (refresh != NULL) {
        pthread_mutex_lock(&refresh->mutex);
        refresh->stopped = true;
        pthread_mutex_unlock(&refresh->mutex);
        gfs_ticker_stop(refresh->ticker);
        gfs_pool_stop(refresh->pool);
    }
}

void gfsi_master_refresh_free(struct gfsi_master_refresh *refresh)
{
    if (refresh != NULL) {
        gfs_pool_free(refresh->pool);
        gfs_ticker_free(refresh->ticker);
        sweep(refresh, true);
        gfs_map_fini(&refresh->dirs);
        gfs_map_fini(&refresh->mounts);
        pthread_mutex_destroy(&refresh->mutex);
        free(refresh);
    }
}
