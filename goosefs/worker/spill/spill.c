/* A file that is being written outgrows its directory: full segments go to temporary objects at the origin, and become holes
 * on the disk. docs/decisions/046-files-larger-than-the-cache.md
 *
 * Each segment is a job (spill/scheduler.c). The order:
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
#include <gfs/base/crc32c.h>
#include <gfs/base/log.h>

#include "mounts.h"
#include "store/written_priv.h"

#define CHUNK (UINT64_C(1) << 20)
#define PUNCH (FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE)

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

bool gfsi_worker_spill_job_is_wanted(const struct gfsi_worker_spill_job *job)
{
    return !atomic_load(&job->changed) && is_open(job->file);
}

bool gfsi_worker_spill_job_end(struct gfsi_worker_spill_job *job)
{
    struct gfsi_worker_spill_job **link = &job->file->spill_jobs;

    while (*link != job) {
        link = &(*link)->next;
    }
    *link = job->next;
    return gfsi_worker_spill_job_is_wanted(job);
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

    if (rc == GFS_ENODATA) {
        atomic_store(&file->spill_failed_ns, gfs_clock_mono());
        return 1;
    }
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

static int punch(struct gfsi_worker_written_file *file, int fd, uint64_t segment, uint64_t n,
                 struct gfs_err *err)
{
    const uint64_t size = gfsi_worker_written_segment_size(file);

    if (fallocate(fd, PUNCH, (off_t)(GFSI_WRITTEN_HEADER + segment * size), (off_t)(n * size)) <
        0) {
        return gfs_err_set_errno(err, errno, "file %" PRIu64, file->id);
    }
    gfsi_worker_written_trim(file, fd);
    return 0;
}

void gfsi_worker_written_punch_spilled(struct gfsi_worker_written_file *file, int fd)
{
    uint32_t from = gfsi_worker_spill_log_next(file->spill, 0);

    while (from < GFSI_SPILL_SEGMENTS_MAX) {
        uint32_t to = from + 1;

        while (gfsi_worker_spill_log_find(file->spill, to).number != 0) {
            to++;
        }
        (void)punch(file, fd, from, to - from, NULL);
        from = gfsi_worker_spill_log_next(file->spill, to);
    }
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
    rc = rc < 0 ? rc : punch(file, fd, job->segment, 1, err);
    gfs_metric_add(file->all->spiller.m_bytes, rc == 0 ? (int64_t)job->size : 0);
    return rc;
}

int gfsi_worker_spill_segment(struct gfsi_worker_spill_job *job, struct gfs_err *err)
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
    if (rc == 0) {
        rc = gfsi_worker_spill_use_origin(s, file->spill, put_segment, job, err);
        job->origin_failed = rc < 0;
    }
    return end(job, fd, rc, err);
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
