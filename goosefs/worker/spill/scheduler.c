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
#define SPARE_PARTS       3
#define PAUSE_NS          GFS_NS_PER_S          /* of a file or its mount, after a job has failed */
#define SLOW_NS           (2 * GFS_NS_PER_S)    /* of a job */
#define DISK_MARGIN       (UINT64_C(8) << 20)   /* left when the first spill begins, for its log */
#define DISK_CHECK        (UINT64_C(256) << 10) /* bytes of a file between two looks at that */

/* An origin that has failed for one file would fail for the others, which would get their logs in vain. */
static void pause_files(const struct gfsi_worker_spill_job *job, int64_t failed_ns)
{
    const struct gfsi_worker_written *written = job->file->all;
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&written->store->mutex);

    atomic_store(&job->file->spill_failed_ns, failed_ns);
    if (!job->origin_failed) {
        return;
    }
    GFS_MAP_EACH (file, &written->by_id, struct gfsi_worker_written_file, in_table) {
        if (!file->shown.ended && file->shown.mount_id == job->mount_id) {
            atomic_store(&file->spill_failed_ns, failed_ns);
        }
    }
}

static void run_job(void *arg)
{
    struct gfsi_worker_spill_job *job = arg;
    struct gfsi_worker_written_file *file = job->file;
    struct gfsi_worker_spiller *s = &file->all->spiller;
    struct gfs_err err = GFS_ERR_INIT;
    const int rc = gfsi_worker_spill_segment(job, &err);
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&s->mutex);
    const bool has_failed_before = s->failing_mount_id == job->mount_id;

    if (rc < 0 && rc != GFS_ENODATA) {
        if (!has_failed_before) {
            gfs_warn("worker", "a segment of a file can't be spilled to the origin", "error=%s",
                     GFS_Q(gfs_err_text(&err, rc)));
        }
        gfs_err_set(&s->err, rc, "%s", gfs_err_text(&err, rc));
        s->failing_mount_id = job->mount_id;
        s->failed_ns = gfs_clock_mono();
        pause_files(job, s->failed_ns);
    } else if (rc == 0) {
        s->failing_mount_id = has_failed_before ? 0 : s->failing_mount_id;
        atomic_store(&file->spill_failed_ns, 0);
    }
    s->ended += rc != GFS_ENODATA;
    job->file = gfsi_worker_written_unref(file);
    pthread_cond_broadcast(&s->changed);
}

/* ---- a write that waits for room; under the spiller's mutex ---------------------------------- */

struct gfsi_worker_spill_load gfsi_worker_spill_load_of(const struct gfsi_worker_spiller *s,
                                                        uint32_t mount_id)
{
    const int64_t now = gfs_clock_mono();
    struct gfsi_worker_spill_load load = {.slow_ns = INT64_MAX};

    for (size_t i = 0; i < GFSI_SPILL_JOBS; i++) {
        const struct gfsi_worker_spill_job *job = &s->jobs[i];
        const bool counts = job->file != NULL && (mount_id == 0 || job->mount_id == mount_id);

        load.running += counts;
        if (counts && job->slow_ns > now) {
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
                       bool is_urgent, bool uploads_help, int64_t since_ns)
{
    struct gfsi_worker_spiller *s = &written->spiller;
    const unsigned quick = gfsi_worker_spill_load_of(s, 0).quick;

    if (s->use_origin == NULL || quick >= GFSI_SPILLS_MAX ||
        !gfsi_worker_written_is_short(written)) {
        return;
    }

    struct gfsi_worker_written_file *file =
        gfsi_worker_spill_choose_file(written, dir, since_ns - PAUSE_NS, uploads_help);

    if (file == NULL) {
        return;
    }

    const uint32_t mount_id = mount_of(file);
    unsigned n = MAX(quick, gfsi_worker_spill_load_of(s, mount_id).running);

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
        job->is_urgent = is_urgent;
        job->origin_failed = false;
        job->slow_ns = gfs_clock_mono() + SLOW_NS;
        if (gfs_pool_submit(s->pool, 0, run_job, job) != 0) {
            job->file = gfsi_worker_written_unref(file);
        }
        n++;
    }
    gfsi_worker_written_unref(file);
}

/* Until a job has `ended`, or fewer than `n` are quick. */
static void wait_for_quick(struct gfsi_worker_spiller *s, uint64_t ended, unsigned n,
                           int64_t deadline)
{
    struct gfsi_worker_spill_load load = gfsi_worker_spill_load_of(s, 0);

    while (s->ended == ended && load.quick >= n && gfs_clock_mono() < deadline) {
        gfs_cond_wait(&s->changed, &s->mutex, MIN(load.slow_ns, deadline));
        load = gfsi_worker_spill_load_of(s, 0);
    }
}

/* Until a job has `ended`, or none runs for the mount. */
static void wait_for_mount(struct gfsi_worker_spiller *s, uint64_t ended, uint32_t mount_id,
                           int64_t deadline)
{
    while (s->ended == ended && gfsi_worker_spill_load_of(s, mount_id).running > 0 &&
           gfs_cond_wait(&s->changed, &s->mutex, deadline)) {
    }
}

int gfsi_worker_written_spill(struct gfsi_worker_written *written,
                              const struct gfsi_worker_dir *dir, int full, uint64_t ended,
                              int64_t since_ns, int64_t deadline, struct gfs_err *err)
{
    struct gfsi_worker_spiller *s = &written->spiller;
    const bool uploads_help = gfsi_worker_written_uploads_free_room(written);
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&s->mutex);

    /* Jobs that are not urgent may all end without a segment, so a failed write waits to start its own. */
    wait_for_quick(s, ended, GFSI_SPILLS_MAX, deadline);
    start_jobs(written, dir, true, uploads_help, since_ns);
    wait_for_quick(s, ended, 1, deadline);
    if (s->ended == ended && gfsi_worker_spill_load_of(s, 0).running > 0) {
        start_jobs(written, dir, true, uploads_help, since_ns); /* perhaps of another mount */
        wait_for_mount(s, ended, 0, deadline);
    }
    if (s->ended != ended && gfs_clock_mono() < deadline) {
        return 0;
    }
    if (s->ended != ended || gfsi_worker_spill_load_of(s, 0).running > 0 ||
        (uploads_help && full == GFS_ENOSPC)) {
        return gfs_err_set(err, GFS_EBUSY, "the cache is full until the origin has taken more");
    }

    /* Expired credentials are often being replaced. A full origin stays full. */
    const bool may_pass =
        (gfs_err_retryable(s->err.code) && s->err.code != GFS_ENOSPC) || s->err.code == GFS_EUNAUTH;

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
    const bool uploads_help = !fills_disk || gfsi_worker_written_uploads_free_room(file->all);
    const int64_t now = gfs_clock_mono();
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&s->mutex);

    /* The choice looks at all files, which is too much for each write while the origin fails or hangs. */
    if (gfsi_worker_spill_load_of(s, mount_id).running < GFSI_SPILLS_MAX &&
        now - atomic_load(&file->spill_failed_ns) > PAUSE_NS) {
        start_jobs(file->all, file->object.dir, false, uploads_help, now);
    }
    wait_for_mount(s, ended, mount_id, now + SLOW_NS);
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
    s->spare_parts = SPARE_PARTS;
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
