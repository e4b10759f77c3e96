/* An edit of an object that is larger than the cache: the origin copies the object to a temporary one, the snapshot, and the
 * new file starts as if it had spilled there. docs/decisions/072-edits-of-large-objects.md
 *
 *   1. the empty file's record names its log, and the log the snapshot; so the snapshot is deleted with the file
 *   2. the origin copies, and shows a copy of the right length
 *   3. unless the file has changed meanwhile, the log says durably that the snapshot has the segments
 *   4. the file gets its length. Without that, a start releases the segments
 *
 * The client then writes both ends and syncs, before the journal names the file. */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/crc32c.h>
#include <gfs/base/log.h>
#include <gfs/base/str.h>
#include <gfs/client/data_proto.h>

#include "store/written_priv.h"

#define UNIT GFS_DATA_SNAPSHOT_UNIT

struct snapshot {
    struct gfsi_worker_spill_job job; /* segment 0, of a size that any change of the file spoils */
    uint64_t length;                  /* of the object */
    char path[GFS_TICKET_PATH_MAX];
    char version[GFS_TICKET_VERSION_MAX];
};

static uint32_t version_crc(const char *version)
{
    return gfs_crc32c(0, version, strlen(version));
}

int gfsi_worker_snapshot_check(struct gfsi_worker_spill_object object, const char *version,
                               struct gfs_err *err)
{
    return version_crc(version) == object.crc
               ? 0
               : gfs_err_set(err, GFS_ECHANGED, "the snapshot was replaced by version %s", version);
}

struct gfsi_worker_spill_object gfsi_worker_snapshot_find(struct gfsi_worker_spill_log *log,
                                                          uint64_t from, uint64_t to)
{
    const struct gfsi_worker_spill_info info = gfsi_worker_spill_log_info(log);
    const struct gfsi_worker_spill_object first =
        gfsi_worker_spill_log_find(log, from / info.segment_size);

    for (uint64_t segment = from / info.segment_size; segment * info.segment_size < to; segment++) {
        const uint32_t number = gfsi_worker_spill_log_find(log, segment).number;

        if (number == 0 || number > info.in_snapshot) {
            return (struct gfsi_worker_spill_object){.number = 0};
        }
    }
    return first;
}

/* ---- the job -------------------------------------------------------------------------------- */

/* Step 2. The proof is a read as later ones will be, since credentials may allow a copy and no read of it. */
static int copy(void *arg, struct gfs_ufs *ufs, struct gfs_err *err)
{
    struct snapshot *s = arg;
    char path[GFSI_SPILL_PATH_MAX];
    char version[GFS_UFS_VERSION_MAX + 1] = "";
    const struct gfs_ufs_range last = {
        .path = path, .object_size = s->length, .offset = s->length - 1, .length = 1};
    const struct gfs_ufs_range source = {
        .path = s->path, .version = s->version, .object_size = s->length, .length = 1};
    char byte = 0;

    gfsi_worker_spill_log_object_path(s->job.file->spill, 1, path);

    int rc = gfs_ufs_copy(ufs, s->path, s->version, path, NULL, err);

    /* A store that ignores the source's condition may have copied another tool's version. */
    rc = rc < 0 ? rc : gfs_ufs_read(ufs, &source, &byte, NULL, err);
    rc = rc < 0 ? rc : gfs_ufs_read(ufs, &last, &byte, version, err);
    s->job.object.crc = version_crc(version);
    return rc;
}

/* Steps 3 and 4, if `rc` is 0. */
static int end(struct snapshot *s, int rc, struct gfs_err *err)
{
    struct gfsi_worker_written_file *file = s->job.file;
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&file->io);
    const uint64_t length = s->length / UNIT * UNIT;

    if (!gfsi_worker_spill_job_end(&s->job) || rc < 0) {
        return rc;
    }

    const int fd = gfsi_worker_written_fd(file, err);
    const uint32_t first = (uint32_t)(UNIT / gfsi_worker_written_segment_size(file));

    rc = fd < 0 ? fd
                : gfsi_worker_spill_log_store_snapshot(file->spill, first, s->job.object.crc, err);
    if (rc == 0 && ftruncate(fd, (off_t)(GFSI_WRITTEN_HEADER + length)) < 0) {
        rc = gfs_err_set_errno(err, errno, "file %" PRIu64, file->id);
    }
    if (rc == 0 && !gfsi_worker_checksums_set_unknown(file->checksums, length)) {
        rc = gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }
    if (rc < 0) {
        atomic_store(&file->failed, true); /* its log may have segments behind its end */
        return rc;
    }
    file->shape = GFSI_SHAPE_SPARSE;
    atomic_store(&file->length, length);
    return 0;
}

static void run(void *arg)
{
    struct snapshot *s gfs_auto_free = arg;
    struct gfsi_worker_written_file *file = s->job.file;
    struct gfs_err err = GFS_ERR_INIT;

    pthread_mutex_lock(&file->io);
    const bool wanted = gfsi_worker_spill_job_is_wanted(&s->job); /* it may have waited for long */
    pthread_mutex_unlock(&file->io);

    int rc = wanted ? gfsi_worker_spill_use_origin(&file->all->spiller, file->spill, copy, s, &err)
                    : gfs_err_set(&err, GFS_ECANCELLED, "the file was changed or closed first");

    rc = end(s, rc, &err);
    if (rc < 0) {
        gfs_warn("worker", "the origin made no snapshot, so an edit copies the whole file",
                 "path=%s error=%s", GFS_Q(s->path), GFS_Q(gfs_err_text(&err, rc)));
    }
    gfsi_worker_written_unref(file);
}

/* ---- requests ------------------------------------------------------------------------------- */

static int refuse(const char *why, struct gfs_err *err)
{
    return gfs_err_set(err, GFS_EPRECONDITION, "no snapshot: %s", why);
}

/* Directories and HDFS, which take no parts, would copy through this process and fill holes. */
static int check_origin(void *arg, struct gfs_ufs *ufs, struct gfs_err *err)
{
    struct gfs_ufs_write_limits limits;
    const int rc = gfs_ufs_write_limits_of(ufs, &limits, err);

    (void)arg;
    return rc < 0 || limits.parts_max > 0 ? rc : refuse("the origin is not a bucket", err);
}

static int check_wanted(struct gfsi_worker_written *written, const struct gfs_write_ticket *ticket,
                        const struct gfs_ticket *former, struct gfs_err *err)
{
    const struct gfsi_worker_spiller *s = &written->spiller;
    const struct gfs_label label = gfsi_worker_written_label_of(ticket);

    if (former->inode_id != ticket->inode_id || former->mount_id != ticket->mount_id ||
        former->length > ticket->length_max) {
        return gfs_err_set(err, GFS_EINVAL, "the tickets are not of one file");
    }
    if (s->use_origin == NULL || label.time_ms == 0 ||
        (label.flags & ~(uint32_t)GFS_LABEL_OWNED) != 0) {
        return refuse("the ticket does not allow one", err);
    }
    if (!former->exact || former->version[0] == '\0') {
        return refuse("the object's version is not known", err);
    }
    if (former->length < 2 * UNIT ||
        former->length <= gfsi_worker_written_choose(written)->space.quota) {
        return refuse("the file fits into the cache", err);
    }
    return s->use_origin(s->origins, ticket->mount_id, 0, check_origin, NULL, err);
}

/* Under `io`: step 1. */
static int begin(struct gfsi_worker_written_file *file, const struct gfs_ticket *former,
                 struct gfs_err *err)
{
    const uint64_t size = gfsi_worker_spill_segment_max(file->object.dir);
    const uint64_t per_unit = UNIT / size;
    const uint64_t segments = former->length / UNIT * per_unit;
    struct snapshot *s gfs_auto_free = calloc(1, sizeof(*s));

    if (s == NULL || segments > GFSI_SPILL_SEGMENTS_MAX) {
        return refuse(s == NULL ? "out of memory" : "the file has too many segments", err);
    }

    const int fd = gfsi_worker_written_fd(file, err);
    int rc = fd < 0 ? fd : gfs_str_copy(s->path, sizeof(s->path), former->path);

    rc = rc < 0 ? rc : gfs_str_copy(s->version, sizeof(s->version), former->version);
    rc = rc < 0
             ? rc
             : gfsi_worker_written_need_log(file, fd, size, (uint32_t)(segments - per_unit), err);
    if (rc < 0) {
        return rc;
    }
    s->length = former->length;
    s->job.file = file;
    s->job.size = UINT64_MAX;
    if (gfs_pool_submit(file->all->spiller.snapshots, 0, run, s) < 0) {
        return refuse("too many are waiting", err);
    }

    /* The job can't end before `io` is free. */
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&file->object.store->mutex);

    gfsi_worker_object_pin(&file->object);
    file->spill_jobs = &GFS_TAKE_PTR(s)->job;
    return 0;
}

/* Under `io`: whether the job runs, or has succeeded. */
static bool is_underway(const struct gfsi_worker_written_file *file, uint64_t length)
{
    if (atomic_load(&file->length) == 0) {
        return file->spill_jobs != NULL;
    }
    return file->spill != NULL &&
           gfsi_worker_snapshot_find(file->spill, UNIT, length / UNIT * UNIT).number != 0;
}

int gfsi_worker_written_snapshot(struct gfsi_worker_written *written,
                                 const struct gfs_write_ticket *ticket,
                                 const struct gfs_ticket *former,
                                 struct gfsi_worker_written_file **out, struct gfs_err *err)
{
    struct gfsi_worker_written_file *file = NULL;
    const bool is_new = gfsi_worker_written_find(written, ticket, &file, NULL) < 0;
    int rc = is_new ? check_wanted(written, ticket, former, err) : 0;

    rc = rc < 0 || !is_new ? rc : gfsi_worker_written_get(written, ticket, true, &file, err);
    if (rc < 0) {
        return rc;
    }
    pthread_mutex_lock(&file->io);
    if (is_new && file->spill == NULL && atomic_load(&file->length) == 0) {
        rc = begin(file, former, err);
    } else if (!is_underway(file, former->length)) {
        rc = refuse("the copy has failed or was interrupted", err);
    }
    pthread_mutex_unlock(&file->io);
    *out = rc == 0 ? file : gfsi_worker_written_unref(file);
    return rc;
}
