#include "tasks/upload_source.h"

#include <errno.h>
#include <inttypes.h>
#include <unistd.h>

#include <gfs/base/crc32c.h>
#include <gfs/base/file.h>
#include <gfs/base/log.h>

#define CHUNK (64U << 10) /* on the stack */

int gfsi_worker_upload_damaged(const struct gfsi_worker_upload_job *job, struct gfs_err *err)
{
    gfsi_worker_written_doubt(job->file);
    gfsi_worker_written_suspect(job->file);
    gfs_warn("worker", "a written file is damaged and not uploaded", "file=%" PRIx64 " path=%s",
             job->file->id, GFS_Q(job->what->target.path));
    return gfs_err_set(err, GFS_ECORRUPT, "file %" PRIu64 " is not what was written",
                       job->file->id);
}

/* Bytes that are read again are not checked again. */
static int check(struct gfsi_worker_upload_range *part, uint64_t at, const char *data, size_t len,
                 struct gfs_err *err)
{
    const struct gfsi_worker_upload_job *job = part->job;
    uint64_t end = at + len;

    if (!job->has_crc || at > part->checked || end <= part->checked) {
        return 0;
    }
    part->crc = gfs_crc32c(part->crc, data + (part->checked - at), end - part->checked);
    part->checked = end;
    return end < job->what->length || part->crc == job->crc ? 0
                                                            : gfsi_worker_upload_damaged(job, err);
}

int gfsi_worker_upload_check_wanted(const struct gfsi_worker_upload_job *job, struct gfs_err *err)
{
    return job->what->is_wanted == NULL || job->what->is_wanted(job->what->arg)
               ? 0
               : gfs_err_set(err, GFS_ECANCELLED, "the masters do not want the upload any more");
}

static int read_disk(const struct gfsi_worker_upload_job *job, uint64_t at, char *buffer,
                     size_t len, struct gfs_err *err)
{
    const ssize_t n = gfs_pread_all(job->fd, buffer, len, (off_t)(GFSI_WRITTEN_HEADER + at));

    return n == (ssize_t)len
               ? 0
               : gfs_err_set_errno(err, n < 0 ? errno : EIO, "file %" PRIu64, job->file->id);
}

int gfsi_worker_upload_read(void *arg, uint64_t offset, void *buffer, size_t len,
                            struct gfs_err *err)
{
    struct gfsi_worker_upload_range *part = arg;
    const struct gfsi_worker_upload_job *job = part->job;
    uint64_t at = part->base + offset;
    int rc = gfsi_worker_upload_check_wanted(job, err);

    if (rc < 0) {
        return rc;
    }
    rc = job->file->spill != NULL
             ? gfsi_worker_written_read_window(job->file, &part->window, at, buffer, len, err)
             : read_disk(job, at, buffer, len, err);
    rc = rc < 0 || job->has_crc ? rc : gfsi_worker_written_check_disk(job->file, job->fd, err);
    if (rc < 0 && !atomic_load(&job->file->overwritten)) {
        return rc;
    }
    pthread_mutex_lock(&job->file->io);

    bool same = job->file->record.session == job->session && !atomic_load(&job->file->overwritten);

    pthread_mutex_unlock(&job->file->io);
    return same
               ? check(part, offset, buffer, len, err)
               : gfs_err_set(err, GFS_EABORTED, "file %" PRIu64 " is written again", job->file->id);
}

/* A checksum is of all bytes. Files that have one were written in order, and have no holes worth the name. */
uint64_t gfsi_worker_upload_next_data(void *arg, uint64_t offset)
{
    const struct gfsi_worker_upload_range *part = arg;
    off_t begin = (off_t)(GFSI_WRITTEN_HEADER + part->base);
    off_t at = part->job->has_crc ? -1 : lseek(part->job->fd, begin + (off_t)offset, SEEK_DATA);

    if (atomic_load(&part->job->file->overwritten) || part->job->file->spill != NULL) {
        return offset; /* what was cut off or spilled only looks like a hole */
    }
    if (at < 0 && (part->job->has_crc || errno != ENXIO)) {
        return offset;
    }
    /* Pages that the disk has refused look like a hole once they are evicted. The read at `offset` then fails. */
    if (at != begin + (off_t)offset &&
        gfsi_worker_written_check_disk(part->job->file, part->job->fd, NULL) < 0) {
        return offset;
    }
    return at >= 0 && (uint64_t)(at - begin) < part->length ? (uint64_t)(at - begin) : part->length;
}

int gfsi_worker_upload_check_range(struct gfsi_worker_upload_range *part, struct gfs_err *err)
{
    char buffer[CHUNK];
    int rc = 0;

    for (uint64_t at = 0; at < part->length && rc == 0 && part->job->has_crc; at += CHUNK) {
        rc = gfsi_worker_upload_read(
            part, at, buffer, part->length - at < CHUNK ? (size_t)(part->length - at) : CHUNK, err);
    }
    return rc;
}
