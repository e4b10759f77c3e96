/* What is on the disks: the files of extents, and the directories they are in. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <linux/magic.h>
#include <sys/file.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/file.h>
#include <gfs/base/log.h>

#include "store_priv.h"

#define SUBDIRS   256
#define INDEX_MAX (UINT64_C(1) << 30) /* address space, not disk */

#define FORMAT_CACHE   "goosefs worker data 1\n"
#define FORMAT_ORPHANS "goosefs worker data 2\n"
#define FORMAT_SIZE    (sizeof(FORMAT_CACHE) - 1)

_Static_assert(sizeof(FORMAT_CACHE) == sizeof(FORMAT_ORPHANS), "one overwrites the other");

void gfsi_worker_extent_path(const struct gfsi_worker_store *store,
                             const struct gfsi_worker_extent *extent, char out[GFSI_STORE_PATH])
{
    snprintf(out, GFSI_STORE_PATH, "%s/extents/%02x/%" PRIx64 "-%" PRIx64 "-%" PRIx32 "-%" PRIx64,
             store->dirs[extent->dir].folder, (unsigned)(extent->seq % SUBDIRS),
             extent->file->inode_id, extent->file->version_id, extent->number, extent->seq);
}

int gfsi_worker_extent_open(struct gfsi_worker_store *store, struct gfsi_worker_extent *extent,
                            struct gfs_err *err)
{
    char path[GFSI_STORE_PATH];

    pthread_mutex_lock(&store->mutex);

    int fd = extent->fd;
    bool empty = extent->space.bytes == 0;

    pthread_mutex_unlock(&store->mutex);
    if (fd >= 0) {
        return fd;
    }

    /* A file that had blocks and is gone is not made again: the blocks are gone, too. */
    gfsi_worker_extent_path(store, extent, path);
    fd = open(path, O_RDWR | O_CLOEXEC | O_NOFOLLOW | (empty ? O_CREAT : 0), 0600);
    if (fd < 0) {
        return gfs_err_set_errno(err, errno, "%s", path);
    }

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&store->mutex);

    if (extent->fd >= 0) {
        close(fd); /* another thread was faster */
    } else {
        extent->fd = fd;
        extent->made = true;
        store->n_open++;
    }
    return extent->fd;
}

int gfsi_worker_write_all(const struct gfsi_worker_store *store, int fd, const char *data,
                          size_t len, uint64_t offset)
{
    while (len > 0) {
        ssize_t n = store->config.pwrite != NULL
                        ? store->config.pwrite(store->config.fetch_arg, fd, data, len, offset)
                        : pwrite(fd, data, len, (off_t)offset);

        if (n == 0 || (n < 0 && errno != EINTR)) {
            return n == 0 ? EIO : errno;
        }
        if (n > 0) {
            data += n;
            len -= (size_t)n;
            offset += (uint64_t)n;
        }
    }
    return 0;
}

/* A lease for writing is given for a file that is open nowhere else. */
bool gfsi_worker_is_open_elsewhere(int fd)
{
    fcntl(fd, F_SETSIG, SIGURG); /* if the file is opened meanwhile; SIGIO would end the process */
    if (fcntl(fd, F_SETLEASE, F_WRLCK) < 0) {
        return errno == EAGAIN;
    }
    fcntl(fd, F_SETLEASE, F_UNLCK);
    return false;
}

bool gfsi_worker_hold(struct gfsi_worker_store *store, uint32_t dir, int fd, uint64_t bytes)
{
    if (store->n_held == GFSI_HELD_MAX ||
        !gfsi_worker_space_reserve(&store->dirs[dir].space, bytes)) {
        return false;
    }
    store->held[store->n_held++] = (struct gfsi_worker_held){.fd = fd, .dir = dir, .bytes = bytes};
    return true;
}

void gfsi_worker_extent_unlink(struct gfsi_worker_store *store, struct gfsi_worker_extent *extent)
{
    struct gfsi_worker_dir *dir = &store->dirs[extent->dir];
    char path[GFSI_STORE_PATH];
    int fd gfs_auto_fd = extent->fd;
    bool was_open = fd >= 0;

    gfsi_worker_extent_path(store, extent, path);
    if (!was_open && extent->handed_out) {
        fd = open(path, O_RDWR | O_CLOEXEC | O_NOFOLLOW);
    }
    if (unlink(path) < 0 && errno != ENOENT) {
        gfs_warn("worker", "cannot unlink an extent", "path=%s errno=%d", GFS_Q(path), errno);
    }

    bool held = fd >= 0 && extent->handed_out && gfsi_worker_is_open_elsewhere(fd);
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&store->mutex);
    uint64_t bytes = extent->space.bytes;

    extent->fd = -1;
    extent->unlinked = true;
    store->n_open -= was_open ? 1 : 0;
    gfsi_worker_space_forget(&dir->space, &extent->space);
    if (held && gfsi_worker_hold(store, extent->dir, fd, bytes)) {
        GFS_TAKE_FD(fd);
    }
    gfs_metric_set(store->metrics.used[extent->dir], (int64_t)dir->space.used);
}

void gfsi_worker_held_check(struct gfsi_worker_store *store, bool all)
{
    pthread_mutex_lock(&store->mutex);
    for (size_t i = store->n_held; i > 0; i--) {
        const struct gfsi_worker_held held = store->held[i - 1];

        pthread_mutex_unlock(&store->mutex);

        bool done = all || !gfsi_worker_is_open_elsewhere(held.fd);

        if (done) {
            close(held.fd);
        }
        pthread_mutex_lock(&store->mutex);
        if (done) {
            struct gfsi_worker_dir *dir = &store->dirs[held.dir];

            gfsi_worker_space_unreserve(&dir->space, held.bytes);
            gfs_metric_set(store->metrics.used[held.dir], (int64_t)dir->space.used);
            store->held[i - 1] = store->held[--store->n_held];
        }
    }
    pthread_mutex_unlock(&store->mutex);
}

/* ---- directories ---------------------------------------------------------------------------- */

/* A directory keeps version 1 until this worker first keeps an orphaned file there, which
 * earlier releases would delete. Until then the worker can be downgraded. */
static int check_format(struct gfsi_worker_dir *dir, struct gfs_err *err)
{
    char path[GFSI_STORE_PATH];
    char written[GFSI_STORE_PATH];
    struct gfs_buf text gfs_auto_buf;

    gfs_buf_init(&text, 256);
    snprintf(path, sizeof(path), "%s/FORMAT", dir->folder);
    snprintf(written, sizeof(written), "%s/written", dir->folder);

    int rc = gfs_file_read(path, &text, NULL);

    if (rc == GFS_ENOENT) {
        dir->admits_orphans = access(written, F_OK) == 0; /* all else may have been deleted */
        return gfs_file_write_atomic(path, dir->admits_orphans ? FORMAT_ORPHANS : FORMAT_CACHE,
                                     FORMAT_SIZE, 0644, err);
    }
    dir->admits_orphans = rc == 0 && strcmp(gfs_buf_str(&text), FORMAT_ORPHANS) == 0;
    if (rc < 0 || (!dir->admits_orphans && strcmp(gfs_buf_str(&text), FORMAT_CACHE) != 0)) {
        return gfs_err_set(err, GFS_EPRECONDITION,
                           "%s holds data of another version of goosefs-worker: use that version. "
                           "Files in its written/ may be nowhere else; once the origin has them, "
                           "you may remove the directory instead",
                           dir->folder);
    }
    return 0;
}

/* In place: one byte changes, which needs no free space and can't be torn. */
int gfsi_worker_dir_admit_orphans(struct gfsi_worker_dir *dir, struct gfs_err *err)
{
    char path[GFSI_STORE_PATH];

    if (__atomic_load_n(&dir->admits_orphans, __ATOMIC_ACQUIRE)) {
        return 0;
    }
    snprintf(path, sizeof(path), "%s/FORMAT", dir->folder);

    int fd gfs_auto_fd = open(path, O_WRONLY | O_CREAT | O_DSYNC | O_CLOEXEC | O_NOFOLLOW, 0644);

    if (fd < 0 || gfs_write_all(fd, FORMAT_ORPHANS, FORMAT_SIZE) < 0) {
        return gfs_err_set_errno(err, errno, "%s", path);
    }
    __atomic_store_n(&dir->admits_orphans, true, __ATOMIC_RELEASE);
    return 0;
}

static int lock_dir(struct gfsi_worker_dir *dir, struct gfs_err *err)
{
    char path[GFSI_STORE_PATH];

    snprintf(path, sizeof(path), "%s/LOCK", dir->folder);

    int fd gfs_auto_fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);

    if (fd < 0) {
        return gfs_err_set_errno(err, errno, "%s", path);
    }
    if (flock(fd, LOCK_EX | LOCK_NB) < 0) {
        return gfs_err_set(err, GFS_EBUSY, "%s is in use by another goosefs-worker", dir->folder);
    }
    dir->lock_fd = GFS_TAKE_FD(fd);
    return 0;
}

int gfsi_worker_dir_prepare(struct gfsi_worker_store *store, struct gfsi_worker_dir *dir,
                            struct gfs_err *err)
{
    char path[GFSI_STORE_PATH];
    struct statfs fs;
    bool recreated = false;
    int n = snprintf(dir->folder, sizeof(dir->folder), "%s/%s", dir->tier.path,
                     store->config.data_folder);

    if (n < 0 || (size_t)n >= sizeof(dir->folder)) {
        return gfs_err_set(err, GFS_ENAMETOOLONG, "%s: path is too long", dir->tier.path);
    }

    int rc = gfs_mkdirs(dir->folder, 0755, err);

    for (unsigned i = 0; i < SUBDIRS && rc == 0; i++) {
        snprintf(path, sizeof(path), "%s/extents/%02x", dir->folder, i);
        rc = gfs_mkdirs(path, 0700, err);
    }
    snprintf(path, sizeof(path), "%s/packs", dir->folder);
    rc = rc == 0 ? gfs_mkdirs(path, 0700, err) : rc;
    if (rc == 0) {
        rc = lock_dir(dir, err);
    }
    if (rc == 0) {
        rc = check_format(dir, err);
    }
    if (rc < 0) {
        return rc;
    }
    dir->in_memory = statfs(dir->folder, &fs) == 0 && fs.f_type == TMPFS_MAGIC;
    snprintf(path, sizeof(path), "%s/index", dir->folder);
    rc = gfsi_worker_index_open(path, INDEX_MAX, &dir->index, &recreated, err);
    if (rc == 0 && recreated) {
        gfs_warn("worker", "index was unusable, its directory starts empty", "dir=%s",
                 GFS_Q(dir->folder));
    }
    return rc;
}
