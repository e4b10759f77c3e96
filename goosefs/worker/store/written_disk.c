/* Written files on the disk: descriptors, and the records at their begin. store/written.h has the order in
 * which all of it becomes durable. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/log.h>

#include "store/disk_errors.h"
#include "store/written_priv.h"

/* ---- descriptors ---------------------------------------------------------------------------- */

bool gfsi_worker_written_close_idle(struct gfsi_worker_written *written, unsigned keep)
{
    struct gfsi_worker_store *store = written->store;

    pthread_mutex_lock(&store->mutex);
    if (store->n_open[GFSI_KIND_WRITTEN] < keep || store->idle_files.n == 0) {
        pthread_mutex_unlock(&store->mutex);
        return false;
    }

    struct gfsi_worker_object *object = gfsi_worker_object_queue_take(&store->idle_files);
    struct gfsi_worker_written_file *file = (struct gfsi_worker_written_file *)object;
    const int fd = gfsi_worker_object_take_fd(object);

    gfsi_worker_object_pin(object);
    pthread_mutex_unlock(&store->mutex);

    const int errnum = gfsi_worker_disk_await(fd);

    if (errnum != 0) {
        gfs_warn("worker", "a written file has failed", "file=%" PRIx64 " errno=%d", file->id,
                 errnum);
        /* The next process has to know, too. The caller may have another file's `io`. */
        if (!atomic_exchange(&file->failed, true) && pthread_mutex_trylock(&file->io) == 0) {
            (void)gfsi_worker_written_note(file, false, NULL);
            pthread_mutex_unlock(&file->io);
        }
    }
    close(fd);
    gfsi_worker_written_unref(file);
    return true;
}

static int open_file(struct gfsi_worker_written_file *file, int create, struct gfs_err *err)
{
    while (gfsi_worker_written_close_idle(file->all, file->all->open_max)) {
    }

    const int fd = gfsi_worker_object_open(&file->object, create, err);
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&file->object.store->mutex);

    if (file->object.store->n_open[GFSI_KIND_WRITTEN] >= file->all->open_max * 3 / 4) {
        gfs_ticker_wake(file->all->pusher);
    }
    return fd;
}

struct gfsi_worker_written_file *
gfsi_worker_written_last_successor(struct gfsi_worker_written_file *file)
{
    while (file->successor != NULL) {
        file = file->successor;
    }
    return file;
}

int gfsi_worker_written_fd(struct gfsi_worker_written_file *file, struct gfs_err *err)
{
    struct gfsi_worker_written *written = file->all;

    pthread_mutex_lock(&written->store->mutex);
    file = gfsi_worker_written_last_successor(file);

    int fd = file->object.fd;

    pthread_mutex_unlock(&written->store->mutex);
    return fd >= 0 ? fd : open_file(file, 0, err);
}

/* ---- records -------------------------------------------------------------------------------- */

static int fail(struct gfsi_worker_written_file *file, int errnum, struct gfs_err *err)
{
    char path[GFSI_STORE_PATH];

    file->object.type->path(&file->object, path);
    if (!atomic_exchange(&file->failed, true)) {
        gfs_warn("worker", "a written file has failed", "path=%s inode=%" PRIu64 " errno=%d",
                 GFS_Q(path), file->inode_id, errnum);
    }
    return gfs_err_set_errno(err, errnum, "%s", path);
}

/* Under `io`. The next process has to know, too. */
static int fail_and_record(struct gfsi_worker_written_file *file, int errnum, struct gfs_err *err)
{
    const int rc = fail(file, errnum, err);

    (void)gfsi_worker_written_note(file, false, NULL);
    return rc;
}

int gfsi_worker_written_sync_data(struct gfsi_worker_written_file *file, int fd,
                                  struct gfs_err *err)
{
    return fdatasync(fd) == 0 ? 0 : fail_and_record(file, errno, err);
}

int gfsi_worker_written_sync_unlocked(struct gfsi_worker_written_file *file, int fd,
                                      struct gfs_err *err)
{
    if (fdatasync(fd) == 0) {
        return 0;
    }

    const int rc = fail(file, errno, err);
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&file->io);

    (void)gfsi_worker_written_note(file, false, NULL);
    return rc;
}

int gfsi_worker_written_poll_disk(struct gfsi_worker_written_file *owner, int fd,
                                  struct gfs_err *err)
{
    const int errnum = gfsi_worker_disk_poll(fd);

    /* XFS passes the device's code on, such as ENODATA for a medium error. */
    if (errnum != 0) {
        return fail_and_record(owner, errnum == ENOSPC ? ENOSPC : EIO, err);
    }
    return atomic_load(&owner->failed) ? fail(owner, EIO, err) : 0;
}

int gfsi_worker_written_check_disk(struct gfsi_worker_written_file *file, int fd,
                                   struct gfs_err *err)
{
    pthread_mutex_lock(&file->object.store->mutex);

    struct gfsi_worker_written_file *owner = gfsi_worker_written_last_successor(file);

    pthread_mutex_unlock(&file->object.store->mutex);

    /* The kernel reports an error of any page, and only once: with `io`, a concurrent flush finds the file failed. */
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&owner->io);

    return gfsi_worker_written_poll_disk(owner, fd, err);
}

/* With a pin; NULL: there is none. The pin's end puts the file last, so a whole round keeps the queue's order. */
static struct gfsi_worker_written_file *take_idle(struct gfsi_worker_store *store, int *out_fd)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&store->mutex);
    struct gfsi_worker_object *object = gfsi_worker_object_queue_take(&store->idle_files);

    if (object != NULL) {
        gfsi_worker_object_pin(object);
        *out_fd = object->fd;
    }
    return (struct gfsi_worker_written_file *)object;
}

void gfsi_worker_written_check_idle(struct gfsi_worker_written *written)
{
    struct gfsi_worker_written_file *file = NULL;
    int fd = -1;

    pthread_mutex_lock(&written->store->mutex);

    size_t n = written->store->idle_files.n;

    pthread_mutex_unlock(&written->store->mutex);
    for (; n > 0 && (file = take_idle(written->store, &fd)) != NULL; n--) {
        (void)gfsi_worker_written_check_disk(file, fd, NULL);
        gfsi_worker_written_unref(file);
    }
}

int gfsi_worker_written_check_pages(struct gfsi_worker_written_file *file,
                                    const struct gfsi_worker_written_state *state,
                                    struct gfs_err *err)
{
    const int fd =
        state->length > 0 && !state->has_crc && (state->ended || atomic_load(&file->sealed))
            ? gfsi_worker_written_bytes_fd(file, NULL)
            : -1;

    return fd >= 0 ? gfsi_worker_written_check_disk(file, fd, err) : 0;
}

/* On a read-only file system the sync would fail, and so condemn a file whose bytes are intact. */
static int check_can_sync(const struct gfsi_worker_written_file *file, struct gfs_err *err)
{
    return gfsi_worker_dir_is_read_only(file->object.dir)
               ? gfs_err_set_errno(err, EROFS, "sync of file %" PRIx64, file->id)
               : 0;
}

int64_t gfsi_worker_written_mtime_ns(int fd)
{
    struct stat st;

    return fstat(fd, &st) == 0 ? st.st_mtim.tv_sec * GFS_NS_PER_S + st.st_mtim.tv_nsec : 0;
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
     * power failure may leave. A new file without a name on disk has nothing to lose, and a failure is recorded also if syncs keep failing. */
    const bool keeps_newer = (file->named || file->found) && !file->recorded;
    /* A replica's bytes precede the record that lets it count. */
    const bool ends_replica = file->record.failed;
    int rc = 0;

    if ((keeps_newer || ends_replica) && !record->failed) {
        rc = check_can_sync(file, err);
        rc = rc < 0 ? rc : gfsi_worker_written_sync_data(file, fd, err);
    }
    if (rc == 0 && (record->label.flags & GFS_LABEL_ORPHAN) != 0) {
        rc = gfsi_worker_dir_admit_orphans(file->object.dir, err);
    }
    if (rc < 0) {
        return rc;
    }

    size_t len = gfsi_worker_written_encode(record, place);
    off_t at = (off_t)(record->number % 2 * GFSI_WRITTEN_PLACE);
    const bool is_unchanged =
        file->mtime_ns != 0 && gfsi_worker_written_mtime_ns(fd) == file->mtime_ns;

    if (pwrite(fd, place, len, at) != (ssize_t)len) {
        return gfs_err_set_errno(err, errno != 0 ? errno : EIO, "record of file %" PRIx64,
                                 file->id);
    }
    file->mtime_ns = is_unchanged ? gfsi_worker_written_mtime_ns(fd) : 0;
    return durable ? gfsi_worker_written_sync_data(file, fd, err) : 0;
}

int gfsi_worker_written_note(struct gfsi_worker_written_file *file, bool durable,
                             struct gfs_err *err)
{
    struct gfsi_worker_written_record record = file->record;

    record.number++;
    record.failed = atomic_load(&file->failed) ||
                    (file->is_replica && record.session == GFSI_WRITTEN_COPY && !record.ended);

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
    static const char zeros[GFSI_SPACE_UNIT];

    *fd = *fd >= 0 ? *fd : open_file(file, O_CREAT | O_EXCL, err);
    if (*fd < 0) {
        return *fd;
    }

    /* Reserves the second record's place, so that no CLOSE fails for lack of room. fallocate would take a block at once,
     * and the file's deletion would then wait for the disk. */
    const ssize_t n = pwrite(*fd, zeros, sizeof(zeros), 0);

    return n == sizeof(zeros)
               ? gfsi_worker_written_note(file, false, err)
               : gfs_err_set_errno(err, n < 0 ? errno : ENOSPC, "file %" PRIx64, file->id);
}

int gfsi_worker_written_create(struct gfsi_worker_written_file *file, struct gfs_err *err)
{
    if (file->object.dir->in_memory && !atomic_exchange(&file->all->warned, true)) {
        gfs_warn("worker", "written files are kept in memory: no tier is on a disk", "dir=%s",
                 GFS_Q(file->object.dir->folder));
    }

    int rc = gfsi_worker_written_reserve(file, -1, 0, GFSI_WRITTEN_PLACE, err);

    if (rc < 0 && file->base == NULL) { /* a borrowing file's header goes with its first change */
        return rc;
    }

    int fd = -1;

    rc = create_header(file, &fd, err);
    if (rc == GFS_ENOSPC) {
        gfsi_worker_written_make_room(file, GFSI_WRITTEN_HEADER);
        rc = create_header(file, &fd, err);
    }
    if (rc == 0) {
        return 0;
    }

    gfsi_worker_written_trim(file, fd);
    if (fd >= 0) {
        char path[GFSI_STORE_PATH];

        file->object.type->path(&file->object, path);
        unlink(path);
    }
    return rc;
}

/* The directories above were synced at the start. */
int gfsi_worker_written_sync_name(struct gfsi_worker_written_file *file, struct gfs_err *err)
{
    char path[GFSI_STORE_PATH];

    file->object.type->path(&file->object, path);
    *strrchr(path, '/') = '\0';

    int dir gfs_auto_fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    if (dir >= 0) {
        return fsync(dir) == 0 ? 0 : fail(file, errno, err);
    }

    /* No descriptor may be free, which is no reason to give the file up. */
    const int fd = gfsi_worker_written_fd(file, err);

    return fd < 0 ? fd : syncfs(fd) == 0 ? 0 : fail(file, errno, err);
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

    const uint64_t edits = file->edits;
    const bool ended = file->record.ended;
    bool named = file->named;

    pthread_mutex_unlock(&file->io);

    int rc = ended ? check_can_sync(file, err) : 0;

    rc = rc < 0 ? rc : gfsi_worker_written_sync_unlocked(file, fd, err);
    if (rc < 0) {
        return rc;
    }
    rc = named ? 0 : gfsi_worker_written_sync_name(file, err);

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&file->io);

    if (atomic_load(&file->failed)) { /* another thread may have got the kernel's error */
        return fail_and_record(file, EIO, err);
    }
    if (rc < 0) {
        return rc;
    }
    file->named = true;
    file->flushed = edits;
    file->recorded = file->recorded || file->record.number == number;
    return 0;
}
