/* When segments are spilled: the jobs that run (spill/spill.c), and the writes that wait for them.
 *
 * Four jobs run at a time. A slow one does not count, except for its own mount, so a silent origin holds up only its own files. */
#include <sys/param.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/cond.h>
#include <gfs/base/log.h>

#include "store/written_priv.h"

#define SNAPSHOTS_AT_ONCE 8
#define PAUSE_NS          GFS_NS_PER_S        /* of a file, after an attempt that has failed */
#define SLOW_NS           (2 * GFS_NS_PER_S)  /* of a job; then writes stop waiting for it */
#define WAIT_NS           (5 * GFS_NS_PER_S)  /* of a write, in all; then its client repeats it */
#define WARN_NS           (60 * GFS_NS_PER_S) /* without a failure, before the next one is logged */
#define DISK_MARGIN       (UINT64_C(8) << 20) /* left when the first spill begins, for its log */
#define DISK_CHECK        (UINT64_C(256) << 10) /* bytes of a file between two looks at that */

static void run_job(void *arg)
{
    struct gfsi_worker_spill_job *job = arg;
    struct gfsi_worker_written_file *file = job->file;
    struct gfsi_worker_spiller *s = &file->all->spiller;
    struct gfs_err err = GFS_ERR_INIT;
    const int rc = gfsi_worker_spill_segment(job, &err);
    const bool failed = rc < 0 && rc != GFS_ENODATA;
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&s->mutex);
    const int64_t now = gfs_clock_mono();

    if (failed) {
        if (s->failed_ns == 0 || now - s->failed_ns > WARN_NS) {
            gfs_warn("worker", "a segment of a file can't be spilled to the origin", "error=%s",
                     GFS_Q(gfs_err_text(&err, rc)));
        }
        gfs_err_set(&s->err, rc, "%s", gfs_err_text(&err, rc));
        s->failed_ns = now;
    }
    if (failed || rc == 0) {
        atomic_store(&file->spill_failed_ns, failed ? now : 0);
    }
    s->ended += rc != GFS_ENODATA;
    job->file = gfsi_worker_written_unref(file);
    pthread_cond_broadcast(&s->changed);
}

/* ---- a write that waits for room; under the spiller's mutex ---------------------------------- */

unsigned gfsi_worker_spill_count_jobs(const struct gfsi_worker_spiller *s, uint32_t mount_id)
{
    unsigned n = 0;

    for (size_t i = 0; i < GFSI_SPILL_JOBS; i++) {
        n += s->jobs[i].file != NULL && s->jobs[i].mount_id == mount_id;
    }
    return n;
}

struct load {
    unsigned running;
    unsigned quick;  /* of these, the jobs that are not slow ... */
    int64_t slow_ns; /* ... and when the first of them will be */
};

static struct load load_of(const struct gfsi_worker_spiller *s)
{
    const int64_t now = gfs_clock_mono();
    struct load load = {.slow_ns = INT64_MAX};

    for (size_t i = 0; i < GFSI_SPILL_JOBS; i++) {
        const struct gfsi_worker_spill_job *job = &s->jobs[i];

        load.running += job->file != NULL;
        if (job->file != NULL && job->slow_ns > now) {
            load.quick++;
            load.slow_ns = MIN(load.slow_ns, job->slow_ns);
        }
    }
    return load;
}

static uint32_t mount_of(const struct gfsi_worker_written_file *file)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&file->object.store->mutex);

    return file->shown.mount_id;
}

static void start_jobs(struct gfsi_worker_written *written, const struct gfsi_worker_dir *dir,
                       int full, int64_t since_ns)
{
    struct gfsi_worker_spiller *s = &written->spiller;
    const unsigned quick = load_of(s).quick;

    if (s->use_origin == NULL || quick >= GFSI_SPILLS_MAX ||
        !gfsi_worker_written_is_short(written)) {
        return;
    }

    const bool uploads_help =
        full == 0 || (full != GFS_ENOSPC && gfsi_worker_written_uploads_free_room(written));
    struct gfsi_worker_written_file *file =
        gfsi_worker_spill_choose_file(written, dir, since_ns - PAUSE_NS, uploads_help);

    if (file == NULL) {
        return;
    }

    const uint32_t mount_id = mount_of(file);
    unsigned n = MAX(quick, gfsi_worker_spill_count_jobs(s, mount_id));

    for (size_t i = 0; i < GFSI_SPILL_JOBS && n < GFSI_SPILLS_MAX; i++) {
        struct gfsi_worker_spill_job *job = &s->jobs[i];

        if (job->file != NULL) {
            continue;
        }
        pthread_mutex_lock(&written->store->mutex);
        gfsi_worker_object_pin(&file->object);
        pthread_mutex_unlock(&written->store->mutex);
        job->file = file;
        job->mount_id = mount_id;
        job->is_urgent = full != 0;
        job->slow_ns = gfs_clock_mono() + SLOW_NS;
        if (gfs_pool_submit(s->pool, 0, run_job, job) != 0) {
            job->file = gfsi_worker_written_unref(file);
        }
        n++;
    }
    gfsi_worker_written_unref(file);
}

/* Until a job has `ended`, or fewer than `n` are quick. A write does not wait for a slow job, because it holds one of the
 * threads that all files share. */
static void wait_for_jobs(struct gfsi_worker_spiller *s, uint64_t ended, unsigned n,
                          int64_t deadline)
{
    for (struct load load = load_of(s);
         s->ended == ended && load.quick >= n && gfs_clock_mono() < deadline; load = load_of(s)) {
        gfs_cond_wait(&s->changed, &s->mutex, MIN(load.slow_ns, deadline));
    }
}

int gfsi_worker_written_spill(struct gfsi_worker_written *written,
                              const struct gfsi_worker_dir *dir, int full, uint64_t ended,
                              int64_t since_ns, struct gfs_err *err)
{
    struct gfsi_worker_spiller *s = &written->spiller;
    const int64_t deadline = since_ns + WAIT_NS;
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&s->mutex);

    /* Jobs that are not urgent may all end without a segment, so a failed write waits to start its own. */
    wait_for_jobs(s, ended, GFSI_SPILLS_MAX, deadline);
    start_jobs(written, dir, full, since_ns);
    wait_for_jobs(s, ended, 1, deadline);
    if (s->ended != ended && gfs_clock_mono() < deadline) {
        return 0;
    }
    if (s->ended != ended || load_of(s).running > 0) {
        return gfs_err_set(err, GFS_EBUSY, "the cache is full until the origin has taken more");
    }

    /* Expired credentials are often being replaced. */
    const bool may_pass = gfs_err_retryable(s->err.code) || s->err.code == GFS_EUNAUTH;

    return s->failed_ns == 0 || s->failed_ns <= since_ns - PAUSE_NS
               ? full
               : gfs_err_set(err, may_pass ? GFS_EBUSY : full,
                             "the cache is full, and spilling to the origin has failed: %s",
                             s->err.text);
}

/* A file that has spilled leaves half of the room to others: its upload will take long. */
void gfsi_worker_written_spill_ahead(struct gfsi_worker_written_file *file, uint64_t from,
                                     uint64_t to, uint64_t ended)
{
    struct gfsi_worker_spiller *s = &file->all->spiller;
    const bool fills_disk = file->spill == NULL && to >= 2 * GFSI_SPILL_SEGMENT_MIN &&
                            from / DISK_CHECK != to / DISK_CHECK &&
                            gfsi_worker_written_disk_lacks(file, DISK_MARGIN);

    if ((file->spill == NULL && !fills_disk) || !gfsi_worker_written_is_short(file->all)) {
        return;
    }
    if (fills_disk) {
        gfsi_worker_written_make_room(file, DISK_MARGIN);
    }

    const uint32_t mount_id = mount_of(file);
    const int64_t now = gfs_clock_mono();
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&s->mutex);

    start_jobs(file->all, file->object.dir, 0, now);
    while (s->ended == ended && gfsi_worker_spill_count_jobs(s, mount_id) > 0 &&
           gfs_cond_wait(&s->changed, &s->mutex, now + SLOW_NS)) {
    }
}

/* ---- start and stop ------------------------------------------------------------------------- */

int gfsi_worker_written_spill_to(struct gfsi_worker_written *written,
                                 gfsi_worker_use_origin use_origin, void *origins,
                                 struct gfs_err *err)
{
    struct gfsi_worker_spiller *s = &written->spiller;
    const struct gfs_pool_opts opts = {.name = "spill",
                                       .threads = GFSI_SPILL_JOBS,
                                       .max_queue = GFSI_SPILL_JOBS,
                                       .on_demand = true};
    const struct gfs_pool_opts snapshots = {
        .name = "snapshot", .threads = SNAPSHOTS_AT_ONCE, .max_queue = 256, .on_demand = true};

    if (gfs_pool_new(&opts, &s->pool) < 0 || gfs_pool_new(&snapshots, &s->snapshots) < 0 ||
        gfs_ticker_start("spill-cleanup", gfsi_worker_spill_cleanup_tick, s, &s->cleaner, NULL) <
            0) {
        return gfs_err_set(err, GFS_ENOMEM, "cannot start a thread");
    }
    s->use_origin = use_origin;
    s->origins = origins;
    for (size_t i = 0; i < written->store->n_dirs; i++) {
        gfsi_worker_spill_log_find_discarded(written->store->dirs[i].folder,
                                             gfsi_worker_spill_cleanup_add, s);
    }
    return 0;
}

void gfsi_worker_spiller_init(struct gfsi_worker_spiller *s, struct gfs_metrics *metrics)
{
    pthread_mutex_init(&s->mutex, NULL);
    pthread_mutex_init(&s->garbage_mutex, NULL);
    gfs_cond_init(&s->changed);
    STAILQ_INIT(&s->garbage);
    s->m_bytes = gfs_metrics_get(metrics, GFS_METRIC_COUNTER, "goosefs_worker_spilled_bytes_total",
                                 "", "Bytes of open files moved to the origin for lack of room");
}

void gfsi_worker_spiller_stop(struct gfsi_worker_spiller *s)
{
    gfs_pool_free(GFS_TAKE_PTR(s->pool));
    gfs_pool_free(GFS_TAKE_PTR(s->snapshots));
    gfs_ticker_stop(s->cleaner);
}

void gfsi_worker_spiller_fini(struct gfsi_worker_spiller *s)
{
    gfsi_worker_spill_cleanup_fini(s);
    pthread_cond_destroy(&s->changed);
    pthread_mutex_destroy(&s->garbage_mutex);
    pthread_mutex_destroy(&s->mutex);
}
