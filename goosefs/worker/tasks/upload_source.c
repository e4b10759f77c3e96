#include "tasks/upload_source.h"

#include <errno.h>
#include <inttypes.h>
#include <unistd.h>

#include <gfs/base/log.h>

int gfsi_worker_upload_check_wanted(const struct gfsi_worker_upload_job *job, struct gfs_err *err)
{
    return job->what->is_wanted == NULL || job->what->is_wanted(job->what->arg)
               ? 0
               : gfs_err_set(err, GFS_ECANCELLED, "the masters do not want the upload any more");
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
    rc = gfsi_worker_written_reader_read(&part->reader, at, buffer, len, err);
    if (rc == GFS_ECORRUPT && part->reader.found_damage) {
        gfsi_worker_written_doubt(job->file);
        gfs_warn("worker", "a written file is damaged and not uploaded", "file=%" PRIx64 " path=%s",
                 job->file->id, GFS_Q(job->what->target.path));
    }
    rc = rc == GFS_ERANGE ? gfs_err_wrap(err, GFS_EIO, "the disk has lost bytes") : rc;
    rc = rc < 0 || job->has_crc ? rc : gfsi_worker_written_check_disk(job->file, job->fd, err);
    if (rc < 0 && !atomic_load(&job->file->overwritten)) {
        return rc;
    }
    pthread_mutex_lock(&job->file->io);

    bool same = job->file->record.session == job->session && !atomic_load(&job->file->overwritten);

    pthread_mutex_unlock(&job->file->io);
    return same
               ? 0
               : gfs_err_set(err, GFS_EABORTED, "file %" PRIu64 " is written again", job->file->id);
}

/* Pages that the disk has refused or lost look like a hole once they are evicted. */
static bool is_hole(struct gfsi_worker_upload_range *part, uint64_t from, uint64_t to)
{
    int rc = gfsi_worker_written_check_disk(part->job->file, part->job->fd, NULL);

    for (uint64_t at = part->base + from; at < part->base + to && rc == 0;) {
        rc = gfsi_worker_written_verify_step(&part->reader, &at, part->base + to, NULL);
    }
    return rc == 0;
}

uint64_t gfsi_worker_upload_next_data(void *arg, uint64_t offset)
{
    struct gfsi_worker_upload_range *part = arg;
    const struct gfsi_worker_upload_job *job = part->job;

    /* What was cut off or spilled only looks like a hole. */
    if (job->dense || job->file->spill != NULL) {
        return offset;
    }

    const off_t begin = (off_t)(GFSI_WRITTEN_HEADER + part->base);
    const off_t at = lseek(job->fd, begin + (off_t)offset, SEEK_DATA);

    if ((at < 0 && errno != ENXIO) || atomic_load(&job->file->overwritten)) {
        return offset;
    }

    const uint64_t next =
        at >= 0 && (uint64_t)(at - begin) < part->length ? (uint64_t)(at - begin) : part->length;

    return next > offset && is_hole(part, offset, next) ? next : offset; /* else a read fails */
}
