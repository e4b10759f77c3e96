/* Written files on the disk: names, descriptors, and the records at their begin. written.h has the order in
 * which all of it becomes durable. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/log.h>

#include "written_priv.h"

void gfsi_worker_written_path(const struct gfsi_worker_written_file *file,
                              char out[GFSI_STORE_PATH])
{
    snprintf(out, GFSI_STORE_PATH, "%s/written/%02x/%" PRIx64 "-%" PRIx64,
             file->all->store->dirs[file->dir].folder, (unsigned)(file->id % 256), file->id,
             file->inode_id);
}

/* ---- descriptors ---------------------------------------------------------------------------- */

/* Whether the disk took all that was written. What it did not take is told once, to a descriptor that was open
 * then. This makes nothing durable, so it is much cheaper than fdatasync. */
static bool is_taken(int fd)
{
    if (sync_file_range(fd, 0, 0,
                        SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE |
                            SYNC_FILE_RANGE_WAIT_AFTER) == 0) {
        return true;
    }

    bool unsupported = errno == EINVAL || errno == ENOSYS || errno == ESPIPE;

    return unsupported && fdatasync(fd) == 0;
}

bool gfsi_worker_written_close_idle(struct gfsi_worker_written *written, unsigned keep)
{
    pthread_mutex_lock(&written->mutex);

    struct gfsi_worker_written_file *file = TAILQ_FIRST(&written->idle);

    if (written->n_open < keep || file == NULL) {
        pthread_mutex_unlock(&written->mutex);
        return false;
    }

    int fd = file->fd;

    TAILQ_REMOVE(&written->idle, file, in_idle);
    file->idle = false;
    file->fd = -1;
    file->refs++;
    written->n_open--;
    pthread_mutex_unlock(&written->mutex);
    if (!is_taken(fd)) {
        gfs_warn("worker", "a written file has failed", "file=%" PRIx64 " errno=%d", file->id,
                 errno);
        atomic_store(&file->failed, true);
    }
    close(fd);
    gfsi_worker_written_unref(file);
    return true;
}

static int open_file(struct gfsi_worker_written_file *file, int flags, struct gfs_err *err)
{
    struct gfsi_worker_written *written = file->all;
    char path[GFSI_STORE_PATH];

    while (gfsi_worker_written_close_idle(written, GFSI_WRITTEN_OPEN_MAX)) {
    }
    gfsi_worker_written_path(file, path);

    int fd gfs_auto_fd = open(path, O_RDWR | O_CLOEXEC | O_NOFOLLOW | flags, 0600);

    if (fd < 0) {
        return gfs_err_set_errno(err, errno, "%s", path);
    }

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&written->mutex);

    if (file->fd < 0) {
        file->fd = GFS_TAKE_FD(fd);
        written->n_open++;
    }
    if (written->n_open >= GFSI_WRITTEN_OPEN_MAX * 3 / 4) {
        gfsi_worker_written_push_wake(written);
    }
    return file->fd;
}

int gfsi_worker_written_fd(struct gfsi_worker_written_file *file, struct gfs_err *err)
{
    struct gfsi_worker_written *written = file->all;

    pthread_mutex_lock(&written->mutex);
    while (file->successor != NULL) {
        file = file->successor;
    }

    int fd = file->fd;

    pthread_mutex_unlock(&written->mutex);
    return fd >= 0 ? fd : open_file(file, 0, err);
}

/* ---- records -------------------------------------------------------------------------------- */

static int fail(struct gfsi_worker_written_file *file, int errnum, struct gfs_err *err)
{
    char path[GFSI_STORE_PATH];

    gfsi_worker_written_path(file, path);
    if (!atomic_exchange(&file->failed, true)) {
        gfs_warn("worker", "a written file has failed", "path=%s inode=%" PRIu64 " errno=%d",
                 GFS_Q(path), file->inode_id, errnum);
    }
    return gfs_err_set_errno(err, errnum, "%s", path);
}

int gfsi_worker_written_sync_data(struct gfsi_worker_written_file *file, int fd,
                                  struct gfs_err *err)
{
    return fdatasync(fd) == 0 ? 0 : fail(file, errno, err);
}

int gfsi_worker_written_put_record(struct gfsi_worker_written_file *file,
                                   const struct gfsi_worker_written_record *record, bool durable,
                                   struct gfs_err *err)
{
    uint8_t place[GFSI_WRITTEN_PLACE];
    int fd = gfsi_worker_written_fd(file, err);

    if (fd < 0) {
        return fd;
    }

    /* The place that is written now has the older record. Until the newer one is on disk, it is all that a
     * power failure may leave. A new file without a name on disk has nothing to lose. */
    int rc = (file->named || file->found) && !file->recorded
                 ? gfsi_worker_written_sync_data(file, fd, err)
                 : 0;

    if (rc == 0 && (record->label.flags & GFS_LABEL_ORPHAN) != 0) {
        rc = gfsi_worker_dir_admit_orphans(&file->all->store->dirs[file->dir], err);
    }
    if (rc < 0) {
        return rc;
    }

    size_t len = gfsi_worker_written_encode(record, place);
    off_t at = (off_t)(record->number % 2 * GFSI_WRITTEN_PLACE);

    if (pwrite(fd, place, len, at) != (ssize_t)len) {
        return gfs_err_set_errno(err, errno != 0 ? errno : EIO, "record of file %" PRIx64,
                                 file->id);
    }
    return durable ? gfsi_worker_written_sync_data(file, fd, err) : 0;
}

int gfsi_worker_written_note(struct gfsi_worker_written_file *file, bool durable,
                             struct gfs_err *err)
{
    struct gfsi_worker_written_record record = file->record;

    record.number++;
    record.failed = atomic_load(&file->failed);

    /* A superseded file has no header any more. */
    int rc =
        file->successor == NULL ? gfsi_worker_written_put_record(file, &record, durable, err) : 0;

    if (rc == 0) {
        file->record = record;
        file->recorded = durable;
        gfsi_worker_written_show(file);
    }
    return rc;
}

/* *fd: -1, or the descriptor from an earlier attempt. */
static int create_header(struct gfsi_worker_written_file *file, int *fd, struct gfs_err *err)
{
    *fd = *fd >= 0 ? *fd : open_file(file, O_CREAT | O_EXCL, err);

    int rc = *fd < 0 ? *fd : gfsi_worker_written_note(file, false, err);

    if (rc == 0 && fallocate(*fd, FALLOC_FL_KEEP_SIZE, 0, GFSI_SPACE_UNIT) < 0 && errno == ENOSPC) {
        rc = gfs_err_set_errno(err, ENOSPC, "file %" PRIx64,
                               file->id); /* no CLOSE may fail for it */
    }
    return rc;
}

int gfsi_worker_written_create(struct gfsi_worker_written_file *file, struct gfs_err *err)
{
    uint64_t reserved = 0;

    if (file->all->in_memory[file->dir] && !atomic_exchange(&file->all->warned, true)) {
        gfs_warn("worker", "written files are kept in memory: no tier is on a disk", "dir=%s",
                 GFS_Q(file->all->store->dirs[file->dir].folder));
    }

    int rc = gfsi_worker_written_reserve(file, -1, 0, GFSI_WRITTEN_PLACE, &reserved, err);

    if (rc < 0 && file->base == NULL) { /* a borrowing file's header goes with its first change */
        return rc;
    }

    int fd = -1;

    rc = create_header(file, &fd, err);
    if (rc == GFS_ENOSPC) {
        gfsi_worker_written_make_room(file, GFSI_WRITTEN_HEADER);
        rc = create_header(file, &fd, err);
    }
    gfsi_worker_written_charge(file, fd, reserved);
    if (fd >= 0 && rc < 0) {
        char path[GFSI_STORE_PATH];

        gfsi_worker_written_path(file, path);
        unlink(path);
    }
    return rc;
}

/* The directories above were synced at the start. */
int gfsi_worker_written_sync_name(struct gfsi_worker_written_file *file, struct gfs_err *err)
{
    char path[GFSI_STORE_PATH];

    gfsi_worker_written_path(file, path);
    *strrchr(path, '/') = '\0';

    int fd gfs_auto_fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    return fd >= 0 && fsync(fd) == 0 ? 0 : fail(file, errno, err);
}

int gfsi_worker_written_flush(struct gfsi_worker_written_file *file, struct gfs_err *err)
{
    int fd = gfsi_worker_written_fd(file, err);
    uint64_t number = 0;

    if (fd < 0) {
        return fd;
    }
    pthread_mutex_lock(&file->io);
    number = file->record.number;

    bool named = file->named;

    pthread_mutex_unlock(&file->io);

    int rc = gfsi_worker_written_sync_data(file, fd, err); /* writers go on meanwhile */

    rc = rc == 0 && !named ? gfsi_worker_written_sync_name(file, err) : rc;

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&file->io);

    if (rc < 0) {
        gfsi_worker_written_note(file, false, NULL); /* the next process has to know, too */
        return rc;
    }
    file->named = true;
    file->recorded = file->recorded || file->record.number == number;
    return 0;
}
