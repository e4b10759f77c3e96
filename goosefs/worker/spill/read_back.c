/* Reading and changing a written file some of whose segments are at the origin (spill/spill.c).
 *
 * A read takes such a segment from its object. A change first brings the segment back: its bytes are durable on the disk
 * before the log releases the object. A cut needs no room: the last object may be longer than the file's part of it. */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/crc32c.h>
#include <gfs/base/file.h>

#include "store/written_priv.h"

#define READERS_MAX 4 /* clients' reads that wait for the origin, each on a sender's thread */

struct reading {
    struct gfs_ufs_range range;
    char version[GFS_UFS_VERSION_MAX + 1];
};

static int read_range(void *arg, struct gfs_ufs *ufs, struct gfs_err *err)
{
    struct reading *r = arg;

    return gfs_ufs_read(ufs, &r->range, r->range.arg, r->version, err);
}

/* `offset` is of the file. A read of the whole object or of the snapshot is verified, so neither an upload nor the disk takes
 * other bytes. The origin's error codes are replaced: to the caller they would mean a conflict, or an expired ticket. */
static int read_object(const struct gfsi_worker_written_file *file,
                       struct gfsi_worker_spill_object object, uint64_t offset, char *buffer,
                       size_t len, struct gfs_err *err)
{
    const struct gfsi_worker_spiller *s = &file->all->spiller;
    const struct gfsi_worker_spill_info info = gfsi_worker_spill_log_info(file->spill);
    struct gfs_err cause = GFS_ERR_INIT;
    char path[GFSI_SPILL_PATH_MAX];
    const bool in_snapshot = object.number <= info.in_snapshot;
    struct reading r = {.range = {.path = path,
                                  .object_size = in_snapshot ? GFS_UFS_SIZE_ANY : info.segment_size,
                                  .offset = in_snapshot ? offset : offset % info.segment_size,
                                  .length = len,
                                  .arg = buffer}};

    gfsi_worker_spill_log_object_path(file->spill, object.number, path);

    int rc = gfsi_worker_spill_use_origin(s, file->spill, read_range, &r, &cause);

    if (rc == 0 && in_snapshot) {
        rc = gfsi_worker_snapshot_check(object, r.version, &cause);
    } else if (rc == 0 && len == info.segment_size && gfs_crc32c(0, buffer, len) != object.crc) {
        rc = gfs_err_set(&cause, GFS_ECHANGED, "its checksum differs");
    }

    return rc == 0
               ? 0
               : gfs_err_set(err,
                             rc == GFS_ENOENT || rc == GFS_ECHANGED ? GFS_ECORRUPT : GFS_EUNAVAIL,
                             "a spilled segment of file %" PRIu64 " can't be read from %s: %s",
                             file->id, path, gfs_err_text(&cause, rc));
}

/* `pads`: what is behind the end reads as zeros. */
static int read_disk(struct gfsi_worker_written_file *file, uint64_t offset, char *buffer,
                     size_t len, bool pads, struct gfs_err *err)
{
    const int fd = gfsi_worker_written_bytes_fd(file, err);
    const ssize_t n =
        fd >= 0 ? gfs_pread_all(fd, buffer, len, (off_t)(GFSI_WRITTEN_HEADER + offset)) : 0;

    if (fd < 0 || n < 0) {
        return fd < 0 ? fd : gfs_err_set_errno(err, errno, "file %" PRIu64, file->id);
    }
    if ((size_t)n < len && !pads) {
        return gfs_err_set(err, GFS_ERANGE, "file %" PRIu64 " was cut during the read", file->id);
    }
    memset(buffer + n, 0, len - (size_t)n);
    return 0;
}

/* Within one segment, which may move in either direction meanwhile. */
static int read_in_segment(struct gfsi_worker_written_file *file, uint64_t offset, char *buffer,
                           size_t len, bool for_client, struct gfs_err *err)
{
    atomic_uint *readers = &file->all->spiller.readers;

    for (;;) {
        struct gfsi_worker_spill_log *log = file->spill; /* the file may get one meanwhile */
        const struct gfsi_worker_spill_info info = gfsi_worker_spill_log_info(log);
        const uint64_t segment = log != NULL ? offset / info.segment_size : 0;
        const struct gfsi_worker_spill_object object = gfsi_worker_spill_log_find(log, segment);
        int rc = 0;

        if (object.number == 0) {
            rc = read_disk(file, offset, buffer, len, !for_client, err);
        } else {
            rc = for_client && atomic_fetch_add(readers, 1) >= READERS_MAX
                     ? gfs_err_set(err, GFS_EBUSY, "too many reads of spilled segments")
                     : read_object(file, object, offset, buffer, len, err);
            atomic_fetch_sub(readers, for_client ? 1 : 0);
        }
        if (object.number == 0
                ? gfsi_worker_spill_log_info(file->spill).changes == info.changes
                : rc == 0 || gfsi_worker_spill_log_find(log, segment).number == object.number) {
            return rc;
        }
    }
}

int gfsi_worker_written_read_raw(struct gfsi_worker_written_file *file, uint64_t offset,
                                 char *buffer, size_t len, struct gfs_err *err)
{
    const uint64_t size = gfsi_worker_written_segment_size(file);
    int rc = 0;

    for (size_t done = 0; rc == 0 && done < len;) {
        const uint64_t left = size - (offset + done) % size;
        const size_t n = len - done < left ? len - done : (size_t)left;

        rc = read_in_segment(file, offset + done, buffer + done, n, true, err);
        done += n;
    }
    return rc;
}

int gfsi_worker_written_read_window(struct gfsi_worker_written_file *file,
                                    struct gfsi_worker_spill_window *window, uint64_t offset,
                                    char *buffer, size_t len, struct gfs_err *err)
{
    const uint64_t size = gfsi_worker_written_segment_size(file);

    window->data = window->data != NULL ? window->data : malloc(size);
    if (window->data == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }
    for (size_t done = 0; done < len;) {
        const uint64_t within = (offset + done) % size;
        const uint64_t start = offset + done - within;
        const size_t n = len - done < size - within ? len - done : (size_t)(size - within);

        if (!window->valid || window->offset != start) {
            const int rc = read_in_segment(file, start, window->data, size, false, err);

            window->valid = rc == 0;
            window->offset = start;
            if (rc < 0) {
                return rc;
            }
        }
        memcpy(buffer + done, window->data + within, n);
        done += n;
    }
    return 0;
}

/* ---- changes, under `io` -------------------------------------------------------------------- */

static int bring_back(struct gfsi_worker_written_file *file, int fd, uint64_t segment,
                      struct gfs_err *err)
{
    const struct gfsi_worker_spill_object object = gfsi_worker_spill_log_find(file->spill, segment);
    const uint64_t full = gfsi_worker_written_segment_size(file);
    const uint64_t left = atomic_load(&file->length) - segment * full;
    const uint64_t size = left < full ? left : full;
    const uint64_t at = GFSI_WRITTEN_HEADER + segment * full;
    char *buffer gfs_auto_free = object.number != 0 ? malloc(full) : NULL;

    if (buffer == NULL) {
        return object.number != 0 ? gfs_err_set(err, GFS_ENOMEM, "out of memory") : 0;
    }

    int rc = gfsi_worker_written_reserve(file, fd, at, at + size, err);

    rc = rc < 0 ? rc : read_object(file, object, segment * full, buffer, full, err);
    if (rc == 0 && gfsi_worker_written_put_bytes(file, fd, buffer, size, at) < size) {
        rc = gfs_err_set_errno(err, errno, "file %" PRIu64, file->id);
    }
    gfsi_worker_written_trim(file, fd);
    rc = rc < 0 ? rc : gfsi_worker_written_sync_data(file, fd, err);
    rc = rc < 0 ? rc : gfsi_worker_spill_log_release(file->spill, segment, segment + 1, err);
    if (rc == 0) {
        gfsi_worker_spill_delete_object(&file->all->spiller, file->spill, object.number);
    }
    return rc;
}

/* After a cut, and before each growth in case that has failed: the cut bytes would come back. */
static int release_behind_end(struct gfsi_worker_written_file *file, int fd, struct gfs_err *err)
{
    const uint64_t size = gfsi_worker_written_segment_size(file);
    const uint64_t first = (atomic_load(&file->length) + size - 1) / size;

    if (gfsi_worker_spill_log_next(file->spill, first) == GFSI_SPILL_SEGMENTS_MAX) {
        return 0;
    }

    /* Else a power failure could leave the former length, with holes in the place of the objects. */
    const int rc = gfsi_worker_written_sync_data(file, fd, err);

    return rc < 0 ? rc : gfsi_worker_spill_log_release(file->spill, first, UINT64_MAX, err);
}

int gfsi_worker_written_unspill(struct gfsi_worker_written_file *file, int fd, uint64_t from,
                                uint64_t to, struct gfs_err *err)
{
    const uint64_t length = atomic_load(&file->length);

    gfsi_worker_spill_note_write(file, from, to);
    if (file->spill == NULL) {
        return 0;
    }

    const uint64_t size = gfsi_worker_written_segment_size(file);
    int rc = to > length ? release_behind_end(file, fd, err) : 0;

    rc = rc == 0 && to > length ? bring_back(file, fd, length / size, err) : rc;
    gfsi_worker_written_spoil_jobs(file, from, to);
    for (uint64_t segment = from / size; rc == 0 && segment * size < to; segment++) {
        rc = bring_back(file, fd, segment, err);
    }
    return rc;
}

int gfsi_worker_written_cut_spilled(struct gfsi_worker_written_file *file, int fd,
                                    struct gfs_err *err)
{
    gfsi_worker_written_spoil_jobs(file, atomic_load(&file->length), UINT64_MAX);
    return file->spill != NULL ? release_behind_end(file, fd, err) : 0;
}
