/* Puts a written file to its origin: as one request, or in parts when it is long. The bytes are read from the disk
 * as they are sent.
 *
 * Everything here may be repeated, by this process or a later one. An upload in parts is noted in the file's
 * record, so a repeat sends only the parts that the origin does not have. The target's id tells it whether the
 * object was made already (gfs/ufs/write.h). */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/hash.h>
#include <gfs/base/log.h>
#include <gfs/base/clock.h>
#include <gfs/base/parallel.h>

#include "tasks/upload_reuse.h"
#include "tasks/upload_source.h"

#define PART     (UINT64_C(64) << 20)
#define PART_MIB (UINT64_C(1) << 20)
#define HOLES_MAX                                                                                  \
    (UINT64_C(256) << 30)           /* of one file, where they go as zeros: an hour at 70 MB/s */
#define HOLLOW  (UINT64_C(1) << 30) /* ... of which there may be many at a time */
#define AT_ONCE 4                   /* parts of one file; the budget of the host counts for all */

/* ---- uploads in parts ----------------------------------------------------------------------- */

/* So that a repeat finds the upload; "": there is none any more. */
static int note_upload(struct gfsi_worker_upload_job *job, const char *upload, struct gfs_err *err)
{
    struct gfsi_worker_written_file *file = job->file;
    char *copy = strdup(upload);

    if (copy == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&file->io);

    free(file->upload);
    file->upload = copy;
    file->record.upload = copy;
    file->record.upload_key = job->key;
    file->record.version_id = 0;

    const int rc = gfsi_worker_written_note(file, false, err);

    /* The leader knows the upload too, so a disk that takes no record need not keep the bytes from the origin. */
    return atomic_load(&file->failed) ? rc : 0;
}

static void abort_upload(const struct gfsi_worker_upload_job *job)
{
    if (job->upload[0] != '\0') {
        gfs_ufs_upload_abort(job->ufs, job->what->target.path, job->upload, NULL);
    }
}

static int choose_part(const struct gfsi_worker_upload_job *job,
                       const struct gfs_ufs_write_limits *limits, uint64_t *out,
                       struct gfs_err *err)
{
    uint64_t part = job->what->part_size != 0 ? job->what->part_size : PART;
    uint64_t least = limits->parts_max > 0 ? job->what->length / limits->parts_max + 1 : 0;

    part = part > limits->part_min ? part : limits->part_min;
    if (part < least) {
        part = (least + PART_MIB - 1) / PART_MIB * PART_MIB;
    }
    *out = part;
    return limits->parts_max == 0 || part <= limits->part_max
               ? 0
               : gfs_err_set(err, GFS_ERANGE, "%" PRIu64 " bytes are too many for %s",
                             job->what->length, gfs_ufs_display(job->ufs));
}

/* Parts that several threads send. */
struct sending {
    const struct gfsi_worker_upload_job *job;
    const struct gfs_ufs_part *there; /* what the origin has already */
    size_t n_there;
    uint64_t part_size;
    struct gfs_ufs_part *parts;
    size_t n;
};

static int send_part(void *arg, size_t i, struct gfs_err *err)
{
    const struct sending *s = arg;
    const struct gfsi_worker_upload_job *job = s->job;
    struct gfsi_worker_upload_range part = gfsi_worker_upload_range_of(
        job, i * s->part_size, gfsi_worker_upload_part_length(job, s->part_size, i));
    const struct gfs_ufs_source source = {
        .length = part.length, .read = gfsi_worker_upload_read, .arg = &part};
    uint32_t number = (uint32_t)i + 1;
    const struct gfs_ufs_part *old =
        gfsi_worker_upload_find_part(s->there, s->n_there, number, source.length);
    int rc = 0;

    if (old != NULL) {
        s->parts[i] = *old;
    } else {
        rc = gfs_ufs_upload_part(job->ufs, job->what->target.path, job->upload, number, &source,
                                 &s->parts[i], err);
    }
    gfsi_worker_written_reader_fini(&part.reader);
    return rc;
}

/* Sends what is not in `there`, and completes. */
static int send_parts(struct gfsi_worker_upload_job *job, uint64_t part_size,
                      const struct gfs_ufs_part *there, size_t n_there, char *version,
                      struct gfs_err *err)
{
    size_t n = gfsi_worker_upload_count_parts(job, part_size);
    struct gfs_ufs_part *parts gfs_auto_free = calloc(n, sizeof(*parts));
    struct sending s = {.job = job,
                        .there = there,
                        .n_there = n_there,
                        .part_size = part_size,
                        .parts = parts,
                        .n = n};

    if (parts == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }

    struct gfs_ufs_part *listed gfs_auto_free = NULL;

    gfsi_worker_upload_copy_snapshot(job, part_size, there, n_there);
    if (job->has_copies && gfs_ufs_upload_parts(job->ufs, job->what->target.path, job->upload,
                                                &listed, &s.n_there, NULL) == 0) {
        s.there = listed;
    }

    int rc =
        job->file->spill != NULL
            ? gfs_in_parallel_shared(n, &job->file->all->spiller.spare_parts, send_part, &s, err)
            : gfs_in_parallel(n, AT_ONCE, send_part, &s, err);

    rc = rc < 0 ? rc : gfsi_worker_upload_check_wanted(job, err); /* the object is made now */
    return rc == 0 ? gfs_ufs_upload_complete(job->ufs, &job->target, job->upload, parts, n, version,
                                             err)
                   : rc;
}

/* The origin does not know the upload: it was completed, or aborted. Only an object with this write's id and length proves
 * the former. GFS_ENOENT: there is none. */
static int find_completed(const struct gfsi_worker_upload_job *job, char *version,
                          struct gfs_err *err)
{
    const struct gfs_ufs_target *target = &job->what->target;
    char id[GFS_UFS_WRITE_ID_MAX + 1];
    struct gfs_ufs_stat now;
    int rc = gfs_ufs_maker(job->ufs, target->path, id, version, err);

    rc = rc < 0 ? rc : gfs_ufs_stat_path(job->ufs, target->path, &now, err);
    if (rc < 0) {
        return rc;
    }
    return strcmp(id, target->id) == 0 && strcmp(version, now.version) == 0 &&
                   now.size == job->what->length
               ? 0
               : GFS_ENOENT;
}

/* Goes on with the upload that the record names. GFS_ENOENT: the origin does not know it any more, and it made no
 * object. */
static int resume(struct gfsi_worker_upload_job *job, uint64_t part_size, char *version,
                  struct gfs_err *err)
{
    struct gfs_ufs_part *there gfs_auto_free = NULL;
    size_t n_there = 0;
    int rc =
        gfs_ufs_upload_parts(job->ufs, job->what->target.path, job->upload, &there, &n_there, err);

    /* A store or a key may allow an upload, but not the listing of its parts. */
    if (rc == GFS_EPERM || rc == GFS_EUNSUPPORTED || rc == GFS_EINVAL || rc == GFS_EPROTO) {
        abort_upload(job);
        rc = GFS_ENOENT;
    }
    if (rc == GFS_ENOENT) {
        return find_completed(job, version, err);
    }
    return rc == 0 ? send_parts(job, part_size, there, n_there, version, err) : rc;
}

/* An upload's name begins with the id of its write, so it tells whether it is one of these bytes. All workers cut a
 * file into the same parts. */
static bool take_others(struct gfsi_worker_upload_job *job, bool same)
{
    const char *other = job->what->upload;
    size_t len = strlen(job->what->target.id);

    if (other == NULL || *other == '\0' || (same && job->upload[0] != '\0')) {
        return same;
    }
    if (strncmp(other, job->what->target.id, len) != 0 || other[len] != '/') {
        gfs_ufs_upload_abort(job->ufs, job->what->target.path, other, NULL);
        return same;
    }
    snprintf(job->upload, sizeof(job->upload), "%s", other);
    return true;
}

static int upload_anew(struct gfsi_worker_upload_job *job, uint64_t part_size, char *version,
                       struct gfs_err *err)
{
    int rc = gfs_ufs_upload_begin(job->ufs, &job->target, job->upload, err);

    if (rc < 0) {
        return rc;
    }
    rc = gfsi_worker_upload_copy_former(job, part_size, err);
    rc = rc < 0 ? rc : note_upload(job, job->upload, err);
    if (rc < 0) {
        abort_upload(job);
        return rc;
    }
    if (job->what->begun != NULL) {
        job->what->begun(job->what->arg, job->upload);
    }
    rc = send_parts(job, part_size, NULL, 0, version, err);
    if (rc == 0) {
        gfsi_worker_upload_remember(job, version);
    }
    return rc;
}

static int upload_parts(struct gfsi_worker_upload_job *job, uint64_t part_size, char *version,
                        struct gfs_err *err)
{
    const struct gfs_ufs_target *target = &job->what->target;

    job->key = gfs_hash_text(gfs_hash_text(GFS_HASH_INIT, target->path), "/");
    job->key = gfs_hash_text(job->key, target->id);
    job->key = gfs_hash_bytes(job->key, &part_size, sizeof(part_size));
    job->key = gfs_hash_bytes(job->key, &job->session, sizeof(job->session));
    pthread_mutex_lock(&job->file->io);

    bool same = job->file->record.upload_key == job->key;

    snprintf(job->upload, sizeof(job->upload), "%s", job->file->upload);
    pthread_mutex_unlock(&job->file->io);

    int rc = GFS_ENOENT;

    if (take_others(job, same) && job->upload[0] != '\0') {
        rc = resume(job, part_size, version, err);
    } else {
        abort_upload(job); /* of bytes or a name of before */
    }
    if (rc == GFS_ENOENT) {
        rc = upload_anew(job, part_size, version, err);
    }
    /* It can't be completed any more. INVAL: the store refuses a part that it lists. */
    if (rc == GFS_ECORRUPT || rc == GFS_EABORTED || rc == GFS_EINVAL) {
        abort_upload(job);
        note_upload(job, "", NULL);
    }
    if (rc == 0 && note_upload(job, "", NULL) < 0) {
        gfs_debug("worker", "the end of an upload is not noted", "file=%" PRIx64, job->file->id);
    }
    return rc;
}

/* ---- all of it ------------------------------------------------------------------------------ */

static int begin(struct gfsi_worker_upload_job *job, struct gfs_err *err)
{
    struct gfsi_worker_written_file *file = job->file;
    struct gfsi_worker_written_state state;
    int rc = gfsi_worker_written_stat(file, &state, err);

    if (rc < 0) {
        return rc;
    }
    if (!state.ended || state.length != job->what->length) {
        return gfs_err_set(
            err, GFS_EPRECONDITION, "file %" PRIu64 " has %" PRIu64 " bytes here%s, not %" PRIu64,
            file->id, state.length, state.ended ? "" : " and is being written", job->what->length);
    }
    job->fd = gfsi_worker_written_bytes_fd(file, err);

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&file->io);

    job->session = state.session;
    job->edit_map = file->edit_map;
    job->last_edit = file->last_edit;
    job->dense = state.dense;
    job->has_crc = state.has_crc;
    job->in_doubt = state.in_doubt;
    if (state.in_doubt && !job->has_crc && state.length > 0 && job->what->has_other) {
        return gfs_err_set(err, GFS_EUNKNOWN,
                           "this worker's machine was rebooted, so another copy is tried first");
    }
    return job->fd < 0 ? job->fd : 0;
}

/* "truncate -s 10T" takes a moment here, and would take days there. */
static int check_holes(const struct gfsi_worker_upload_job *job,
                       const struct gfs_ufs_write_limits *limits, struct gfs_err *err)
{
    const struct gfsi_worker_upload *what = job->what;
    struct stat st;
    const struct gfsi_worker_spill_info spill = gfsi_worker_spill_log_info(job->file->spill);
    uint64_t there = fstat(job->fd, &st) == 0
                         ? (uint64_t)st.st_blocks * 512 + spill.stored * spill.segment_size
                         : what->length;
    uint64_t holes = there < what->length ? what->length - there : 0;
    /* What the disk lacks of a dense file was compressed. The records of earlier releases call each replica dense. */
    const bool is_dense = job->dense && job->session != GFSI_WRITTEN_COPY;

    if (limits->keeps_holes || is_dense || holes <= HOLLOW) {
        return 0;
    }
    if (holes > HOLES_MAX) {
        return gfs_err_set(err, GFS_ERANGE,
                           "%" PRIu64 " of its %" PRIu64 " bytes were never written, and %s can't "
                           "keep a hole of more than %" PRIu64
                           " bytes. Truncate or remove the file",
                           holes, what->length, gfs_ufs_display(job->ufs), HOLES_MAX);
    }
    return holes <= there || what->may_be_hollow == NULL || what->may_be_hollow(what->arg)
               ? 0
               : gfs_err_set(err, GFS_EBUSY, "it waits for another file that has large holes");
}

static int upload(struct gfsi_worker_upload_job *job, char *version, struct gfs_err *err)
{
    struct gfsi_worker_upload_range all = gfsi_worker_upload_range_of(job, 0, job->what->length);
    const struct gfs_ufs_source source = {.length = job->what->length,
                                          .read = gfsi_worker_upload_read,
                                          .arg = &all,
                                          .next_data = gfsi_worker_upload_next_data};
    struct gfs_ufs_write_limits limits;
    uint64_t part_size = 0;
    int rc = begin(job, err);

    rc = rc == 0 ? gfsi_worker_upload_check_wanted(job, err) : rc;
    rc = rc == 0 ? gfs_ufs_write_limits_of(job->ufs, &limits, err) : rc;
    rc = rc == 0 ? check_holes(job, &limits, err) : rc;
    rc = rc == 0 ? choose_part(job, &limits, &part_size, err) : rc;
    if (rc < 0) {
        return rc;
    }
    if (!job->in_doubt) { /* the upload may end before it has found the damage */
        gfsi_worker_written_serve(job->file, job->what->version_id);
    }
    if (limits.parts_max > 0 && job->what->length > part_size) {
        job->target = job->what->target;
        job->target.bytes = &source;
        rc = upload_parts(job, part_size, version, err);
    } else {
        if (job->what->upload != NULL && *job->what->upload != '\0') { /* of more bytes */
            gfs_ufs_upload_abort(job->ufs, job->what->target.path, job->what->upload, NULL);
        }
        rc = gfs_ufs_put(job->ufs, &job->what->target, &source, version, err);
    }
    gfsi_worker_written_reader_fini(&all.reader);
    return rc;
}

/* A small file stays as cache in a pack, if there is room. */
static void pack(const struct gfsi_worker_upload_job *job)
{
    struct gfsi_worker_written_file *file = job->file;
    const uint64_t version_id = job->what->version_id;
    const uint64_t size = atomic_load(&file->length);
    const uint32_t length = size <= file->object.store->config.small_max ? (uint32_t)size : 0;
    char *data gfs_auto_free = version_id != 0 && length > 0 ? malloc(length) : NULL;
    struct gfsi_worker_written_reader reader gfsi_worker_auto_reader = {.file = file};

    if (data != NULL && (job->has_crc || !job->in_doubt) &&
        gfsi_worker_written_reader_read(&reader, 0, data, length, NULL) == 0) {
        (void)gfsi_worker_packs_put(file->object.dir, file->inode_id, version_id, data, length, 0);
    }
}

int gfsi_worker_written_upload(struct gfsi_worker_written *written,
                               const struct gfsi_worker_upload *what, struct gfs_ufs *ufs,
                               char *version_out, struct gfs_err *err)
{
    const struct gfs_write_ticket which = {.inode_id = what->inode_id, .file_id = what->file_id};
    struct gfsi_worker_upload_job job = {.what = what, .ufs = ufs};

    if (gfsi_worker_written_find(written, &which, &job.file, NULL) < 0) {
        return gfs_err_set(err, GFS_ESTALE, "this worker does not have file %" PRIu64,
                           what->file_id);
    }

    atomic_fetch_add(&written->uploading, 1);

    int rc = what->target.id != NULL
                 ? upload(&job, version_out, err)
                 : gfs_err_set(err, GFS_EINVAL, "an upload needs an id, or it can't be repeated");

    if (rc == 0) {
        atomic_store(&written->uploaded_ns, gfs_clock_mono());
        pack(&job);
    }
    atomic_fetch_sub(&written->uploading, 1);
    gfsi_worker_written_unref(job.file);
    return rc;
}
