/* A file that is being written outgrows its directory: full segments go to temporary objects at the origin, and become holes
 * on the disk. docs/decisions/046-files-larger-than-the-cache.md
 *
 * Only a write that finds no room starts this, and waits for it. Each segment is a task of a thread pool. The order:
 *
 *   1. the file's record names its log, durably; the log names the object
 *   2. fdatasync(file), so that its length covers the segment after a power failure; the object is written
 *   3. unless the segment has changed meanwhile, the log says durably that the object has it
 *   4. the hole is punched
 *
 * spill/victim.c chooses the segments, spill/read_back.c reads them back, and spill/cleanup.c deletes the objects. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/cond.h>
#include <gfs/base/crc32c.h>
#include <gfs/base/log.h>

#include "mounts.h"
#include "store/written_priv.h"

#define CHUNK             (UINT64_C(1) << 20)
#define SNAPSHOTS_AT_ONCE 8
#define PAUSE_NS          GFS_NS_PER_S /* after an attempt that has failed */
#define PUNCH             (FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE)

int gfsi_worker_spill_use_origin(const struct gfsi_worker_spiller *s,
                                 struct gfsi_worker_spill_log *log,
                                 int (*use)(void *arg, struct gfs_ufs *ufs, struct gfs_err *err),
                                 void *arg, struct gfs_err *err)
{
    const struct gfsi_worker_spill_info info = gfsi_worker_spill_log_info(log);

    return s->use_origin(s->origins, info.mount_id, info.uri_crc, use, arg, err);
}

/* ---- one segment ---------------------------------------------------------------------------- */

/* Under `io`. A sealed file is read by descriptor, so it gets no holes. */
static bool is_open(const struct gfsi_worker_written_file *file)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&file->object.store->mutex);

    return !gfsi_worker_object_is_leaving(&file->object) && !file->record.ended &&
           !file->record.sealed && file->base == NULL && !atomic_load(&file->failed);
}

static int read_uri_crc(void *out, struct gfs_ufs *ufs, struct gfs_err *err)
{
    (void)err;
    *(uint32_t *)out = gfsi_worker_uri_crc(ufs);
    return 0;
}

/* Under `io`: step 1. GFS_ENODATA: not now, because a predecessor is still read by descriptor. */
static int attach_log(struct gfsi_worker_written_file *file, int fd, uint64_t segment_size,
                      uint32_t in_snapshot, struct gfs_err *err)
{
    struct gfsi_worker_dir *dir = file->object.dir;
    const struct gfsi_worker_spiller *s = &file->all->spiller;
    struct gfsi_worker_spill_log *log = NULL;
    uint32_t uri_crc = 0;

    pthread_mutex_lock(&dir->store->mutex);
    gfsi_worker_written_drop_predecessors(file, false);
    gfsi_worker_store_reap(dir->store);

    const bool shared = file->predecessor != NULL;
    const bool handed_out = file->object.handed_out;

    pthread_mutex_unlock(&file->object.store->mutex);
    if (shared || (handed_out && gfsi_worker_is_open_elsewhere(fd))) {
        return GFS_ENODATA;
    }
    if (fallocate(fd, PUNCH, (off_t)(GFSI_WRITTEN_HEADER + atomic_load(&file->length)), 1) < 0) {
        return gfs_err_set(err, GFS_EUNSUPPORTED, "the file system of %s can't punch holes",
                           dir->folder);
    }

    int rc = s->use_origin(s->origins, file->record.mount_id, 0, read_uri_crc, &uri_crc, err);

    /* Earlier releases would serve the holes. */
    rc = rc < 0 ? rc : gfsi_worker_dir_admit_orphans(dir, err);
    rc = rc < 0 ? rc
                : gfsi_worker_spill_log_create(dir->folder, file->record.mount_id, uri_crc,
                                               segment_size, &log, err);
    rc =
        rc < 0 || in_snapshot == 0 ? rc : gfsi_worker_spill_log_add_snapshot(log, in_snapshot, err);
    if (rc < 0 && log != NULL) {
        gfsi_worker_spill_log_remove(log);
        gfsi_worker_spill_log_free(log);
    }
    if (rc < 0) {
        return rc;
    }
    pthread_mutex_lock(&file->object.store->mutex);
    file->spill = log;

    const bool dropped = gfsi_worker_object_is_leaving(&file->object);

    pthread_mutex_unlock(&file->object.store->mutex);
    if (dropped) {
        gfsi_worker_spill_log_discard(log);
    }
    gfs_info("worker",
             in_snapshot == 0
                 ? "a file is larger than the cache, and is spilled to the origin"
                 : "an edited file is larger than the cache; the origin makes a snapshot",
             "inode=%" PRIu64 " path=%s", file->inode_id, GFS_Q(file->path));
    return 0;
}

/* Under `io`: the rest of step 1. */
static int record_log(struct gfsi_worker_written_file *file, struct gfs_err *err)
{
    file->record.spill_id = gfsi_worker_spill_log_info(file->spill).id;

    int rc = gfsi_worker_written_note(file, true, err);

    rc = rc < 0 || file->named ? rc : gfsi_worker_written_sync_name(file, err);
    file->named = file->named || rc == 0;
    file->record.spill_id = rc == 0 ? file->record.spill_id : 0;
    return rc;
}

int gfsi_worker_written_need_log(struct gfsi_worker_written_file *file, int fd,
                                 uint64_t segment_size, uint32_t in_snapshot, struct gfs_err *err)
{
    const int rc = file->spill == NULL ? attach_log(file, fd, segment_size, in_snapshot, err) : 0;

    return rc < 0 || file->record.spill_id != 0 ? rc : record_log(file, err);
}

bool gfsi_worker_spill_job_end(struct gfsi_worker_spill_job *job)
{
    struct gfsi_worker_spill_job **link = &job->file->spill_jobs;

    while (*link != job) {
        link = &(*link)->next;
    }
    *link = job->next;
    return !atomic_load(&job->changed) && is_open(job->file);
}

/* GFS_ENODATA: the file has no segment that can go. 1: the same, and the write that waits is to try another file. */
static int begin(struct gfsi_worker_spill_job *job, int *out_fd, struct gfs_err *err)
{
    struct gfsi_worker_written_file *file = job->file;
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&file->io);

    if (!is_open(file)) {
        return GFS_ENODATA;
    }

    /* Not before: a file that still borrows has a descriptor that its first write closes. */
    const int fd = gfsi_worker_written_fd(file, err);

    if (fd < 0) {
        return fd;
    }
    *out_fd = fd;
    if (!gfsi_worker_spill_choose_segment(job, fd)) {
        const bool is_final = job->is_urgent && file->spill_jobs == NULL;

        return is_final && !atomic_exchange(&file->lacks_victim, true) ? 1 : GFS_ENODATA;
    }

    int rc = gfsi_worker_written_need_log(file, fd, job->size, 0, err);

    rc = rc < 0 ? rc
                : gfsi_worker_spill_log_add(file->spill, job->segment, &job->object.number, err);
    if (rc == 0) {
        job->changed = false;
        job->next = file->spill_jobs;
        file->spill_jobs = job;
    }
    return rc;
}

static int read_segment(void *arg, uint64_t offset, void *buffer, size_t len, struct gfs_err *err)
{
    struct gfsi_worker_spill_job *job = arg;
    const int fd = gfsi_worker_written_fd(job->file, err);
    const uint64_t at = GFSI_WRITTEN_HEADER + job->segment * job->size + offset;
    const ssize_t n = fd >= 0 ? pread(fd, buffer, len, (off_t)at) : -1;

    if (atomic_load(&job->changed)) {
        return gfs_err_set(err, GFS_ECANCELLED, "the segment has changed");
    }
    return n == (ssize_t)len
               ? 0
               : gfs_err_set(err, GFS_EIO, "file %" PRIu64 " can't be read", job->file->id);
}

static int checksum_segment(struct gfsi_worker_spill_job *job, struct gfs_err *err)
{
    char *buffer gfs_auto_free = malloc(CHUNK);
    int rc = buffer != NULL ? 0 : gfs_err_set(err, GFS_ENOMEM, "out of memory");

    job->object.crc = 0;
    for (uint64_t offset = 0; rc == 0 && offset < job->size; offset += CHUNK) {
        const size_t len = job->size - offset < CHUNK ? job->size - offset : CHUNK;

        rc = read_segment(job, offset, buffer, len, err);
        job->object.crc = rc == 0 ? gfs_crc32c(job->object.crc, buffer, len) : 0;
    }
    return rc;
}

static int put_segment(void *arg, struct gfs_ufs *ufs, struct gfs_err *err)
{
    struct gfsi_worker_spill_job *job = arg;
    char path[GFSI_SPILL_PATH_MAX];
    const struct gfs_ufs_access access = {.has_mode = true, .mode = 0600};
    const struct gfs_ufs_target target = {.path = path, .access = &access};
    const struct gfs_ufs_source source = {.length = job->size, .read = read_segment, .arg = job};

    gfsi_worker_spill_log_object_path(job->file->spill, job->object.number, path);
    return gfs_ufs_put(ufs, &target, &source, NULL, err);
}

/* Steps 3 and 4, if `rc` is 0. 1: the file has changed, so the object is of no use. */
static int end(struct gfsi_worker_spill_job *job, int fd, int rc, struct gfs_err *err)
{
    struct gfsi_worker_written_file *file = job->file;
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&file->io);

    if (!gfsi_worker_spill_job_end(job)) {
        return 1;
    }
    rc = rc < 0 ? rc : gfsi_worker_spill_log_store(file->spill, job->segment, job->object, err);
    if (rc < 0) {
        return rc;
    }
    if (fallocate(fd, PUNCH, (off_t)(GFSI_WRITTEN_HEADER + job->segment * job->size),
                  (off_t)job->size) < 0) {
        return gfs_err_set_errno(err, errno, "file %" PRIu64, file->id);
    }
    gfsi_worker_written_trim(file, fd);
    gfs_metric_add(file->all->spiller.m_bytes, (int64_t)job->size);
    return 0;
}

static int spill_segment(struct gfsi_worker_spill_job *job, struct gfs_err *err)
{
    struct gfsi_worker_written_file *file = job->file;
    const struct gfsi_worker_spiller *s = &file->all->spiller;
    int fd = -1;
    int rc = begin(job, &fd, err);

    if (rc != 0) {
        return rc;
    }
    rc = gfsi_worker_written_flush(file, err);
    rc = rc < 0 ? rc : checksum_segment(job, err);
    rc = rc < 0 ? rc : gfsi_worker_spill_use_origin(s, file->spill, put_segment, job, err);
    return end(job, fd, rc, err);
}

static void run_job(void *arg)
{
    struct gfsi_worker_spill_job *job = arg;
    struct gfsi_worker_spiller *s = &job->file->all->spiller;
    struct gfs_err err = GFS_ERR_INIT;
    const int rc = spill_segment(job, &err);

    gfsi_worker_written_unref(job->file);

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&s->mutex);

    if (rc >= 0) {
        s->ended++;
        s->err = (struct gfs_err)GFS_ERR_INIT;
    } else if (rc != GFS_ENODATA) {
        if (s->err.code == 0) {
            gfs_warn("worker", "a segment of a file can't be spilled to the origin", "error=%s",
                     GFS_Q(gfs_err_text(&err, rc)));
        }
        gfs_err_set(&s->err, rc, "%s", gfs_err_text(&err, rc));
    }
    job->file = NULL;
    s->running--;
    pthread_cond_broadcast(&s->changed);
}

void gfsi_worker_written_spoil_jobs(struct gfsi_worker_written_file *file, uint64_t from,
                                    uint64_t to)
{
    for (struct gfsi_worker_spill_job *job = file->spill_jobs; job != NULL; job = job->next) {
        if (from < (job->segment + 1) * job->size && to > job->segment * job->size) {
            atomic_store(&job->changed, true);
        }
    }
}

/* ---- a write that waits for room ------------------------------------------------------------ */

/* Under the spiller's mutex. */
static void start_jobs(struct gfsi_worker_written *written, const struct gfsi_worker_dir *dir,
                       int full)
{
    struct gfsi_worker_spiller *s = &written->spiller;
    const bool uploads_help =
        full == 0 || (full != GFS_ENOSPC && gfsi_worker_written_uploads_free_room(written));
    struct gfsi_worker_written_file *file =
        gfsi_worker_written_is_short(written)
            ? gfsi_worker_spill_choose_file(written, dir, uploads_help)
            : NULL;

    for (size_t i = 0; file != NULL && i < GFSI_SPILLS_MAX; i++) {
        struct gfsi_worker_spill_job *job = &s->jobs[i];

        if (job->file != NULL) {
            continue;
        }
        pthread_mutex_lock(&written->store->mutex);
        gfsi_worker_object_pin(&file->object);
        pthread_mutex_unlock(&written->store->mutex);
        job->file = file;
        job->is_urgent = full != 0;
        if (gfs_pool_submit(s->pool, 0, run_job, job) == 0) {
            s->running++;
        } else {
            job->file = gfsi_worker_written_unref(file);
        }
    }
    gfsi_worker_written_unref(file);
}

int gfsi_worker_written_spill(struct gfsi_worker_written *written,
                              const struct gfsi_worker_dir *dir, int full, uint64_t ended,
                              int64_t deadline, struct gfs_err *err)
{
    struct gfsi_worker_spiller *s = &written->spiller;
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&s->mutex);

    /* Jobs that are not urgent may all end without a segment, so a failed write waits to start its own. */
    while (full != 0 && s->ended == ended && s->running == GFSI_SPILLS_MAX &&
           gfs_cond_wait(&s->changed, &s->mutex, deadline)) {
    }

    const bool starts = s->use_origin != NULL && gfs_clock_mono() >= s->not_before;

    if (starts && s->running < GFSI_SPILLS_MAX) {
        start_jobs(written, dir, full);
        s->err = s->running > 0 ? s->err : (struct gfs_err)GFS_ERR_INIT;
    }
    while (s->ended == ended && s->running > 0 && gfs_cond_wait(&s->changed, &s->mutex, deadline)) {
    }
    if (s->ended != ended && gfs_clock_mono() < deadline) {
        return 0;
    }
    if (s->ended != ended || s->running > 0) {
        return gfs_err_set(err, GFS_EBUSY, "the cache is full until the origin has taken more");
    }
    s->not_before = starts && s->err.code != 0 ? gfs_clock_mono() + PAUSE_NS : s->not_before;

    /* Expired credentials are often being replaced. */
    const bool may_pass = gfs_err_retryable(s->err.code) || s->err.code == GFS_EUNAUTH;

    return s->err.code == 0
               ? full
               : gfs_err_set(err, may_pass ? GFS_EBUSY : full,
                             "the cache is full, and spilling to the origin has failed: %s",
                             s->err.text);
}

/* ---- start and stop ------------------------------------------------------------------------- */

int gfsi_worker_written_spill_to(struct gfsi_worker_written *written,
                                 gfsi_worker_use_origin use_origin, void *origins,
                                 struct gfs_err *err)
{
    struct gfsi_worker_spiller *s = &written->spiller;
    const struct gfs_pool_opts opts = {.name = "spill",
                                       .threads = GFSI_SPILLS_MAX,
                                       .max_queue = GFSI_SPILLS_MAX,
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
