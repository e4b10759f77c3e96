/* A tier directory: its lock, its format, its index and its subdirectories. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/file.h>
#include <gfs/base/log.h>

#include "store/backing.h"
#include "store/block_checksums.h"
#include "store/store_priv.h"

#define SMALL_FILE (128 << 10)         /* bytes; XFS preallocates little for it */
#define INDEX_MAX  (UINT64_C(1) << 30) /* address space, not disk */

#define FORMAT_CACHE   "goosefs worker data 1\n"
#define FORMAT_ORPHANS "goosefs worker data 2\n"
#define FORMAT_SIZE    (sizeof(FORMAT_CACHE) - 1)

_Static_assert(sizeof(FORMAT_CACHE) == sizeof(FORMAT_ORPHANS), "one overwrites the other");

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

    struct gfs_err why = GFS_ERR_INIT;
    int rc = gfs_file_read(path, &text, &why);

    if (rc == GFS_ENOENT) {
        dir->admits_orphans = access(written, F_OK) == 0; /* all else may have been deleted */
        return gfs_file_write_atomic(path, dir->admits_orphans ? FORMAT_ORPHANS : FORMAT_CACHE,
                                     FORMAT_SIZE, 0644, err);
    }
    if (rc < 0 && rc != GFS_ERANGE) {
        return gfs_err_set(err, rc, "%s", gfs_err_text(&why, rc));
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

int gfsi_worker_dir_open(struct gfsi_worker_dir *dir, struct gfs_err *err)
{
    char path[GFSI_STORE_PATH];
    struct statfs fs;
    bool recreated = false;
    int n = snprintf(dir->folder, sizeof(dir->folder), "%s/%s", dir->tier.path,
                     dir->store->config.data_folder);

    if (n < 0 || (size_t)n >= sizeof(dir->folder)) {
        return gfs_err_set(err, GFS_ENAMETOOLONG, "%s: path is too long", dir->tier.path);
    }

    int rc = gfs_mkdirs(dir->folder, 0755, err);

    rc = rc < 0 ? rc : lock_dir(dir, err);
    rc = rc < 0 ? rc : check_format(dir, err);
    if (rc < 0) {
        return rc;
    }
    if (statfs(dir->folder, &fs) == 0) {
        dir->in_memory = fs.f_type == TMPFS_MAGIC || fs.f_type == RAMFS_MAGIC;
        dir->is_xfs = fs.f_type == XFS_SUPER_MAGIC;
    }
    dir->units_fd = gfsi_worker_units_open(dir);
    dir->has_backings = gfsi_worker_backing_probe(dir);
    snprintf(path, sizeof(path), "%s/index", dir->folder);
    rc = gfsi_worker_index_open(path, INDEX_MAX, &dir->index, &recreated, err);
    if (rc == 0 && recreated) {
        gfs_warn("worker", "index was unusable, its directory starts empty", "dir=%s",
                 GFS_Q(dir->folder));
    }
    return rc;
}

static void free_changes(struct gfs_buf *buf)
{
    const struct gfsi_worker_index_change *changes = (const void *)buf->data;

    for (size_t i = 0; i < buf->len / sizeof(*changes); i++) {
        free(changes[i].value);
    }
    gfs_buf_fini(buf);
}

void gfsi_worker_dir_close(struct gfsi_worker_dir *dir)
{
    free_changes(&dir->index_changes);
    gfsi_worker_index_close(dir->index);
    if (dir->units_fd >= 0) {
        close(dir->units_fd);
    }
    if (dir->lock_fd >= 0) {
        close(dir->lock_fd);
    }
}

/* ---- the index ------------------------------------------------------------------------------ */

bool gfsi_worker_dir_change(struct gfsi_worker_dir *dir, const unsigned char *key,
                            struct gfs_buf *value)
{
    struct gfsi_worker_index_change change = {.value = value != NULL ? value->data : NULL,
                                              .value_len = value != NULL ? value->len : 0};

    memcpy(change.key, key, sizeof(change.key));
    if (gfs_buf_append(&dir->index_changes, &change, sizeof(change)) < 0) {
        free(change.value);
        return false;
    }
    return true;
}

bool gfsi_worker_dir_commit(struct gfsi_worker_dir *dir)
{
    struct gfs_buf changes = dir->index_changes;
    const size_t n = changes.len / sizeof(struct gfsi_worker_index_change);
    struct gfs_err err = GFS_ERR_INIT;

    gfs_buf_init(&dir->index_changes, SIZE_MAX);
    pthread_mutex_unlock(&dir->store->mutex);

    const int rc = n > 0 ? gfsi_worker_index_apply(dir->index, (void *)changes.data, n, &err) : 0;

    if (rc < 0) {
        gfs_warn("worker", "index not written, some blocks will be fetched again after a restart",
                 "dir=%s error=%s", GFS_Q(dir->folder), GFS_Q(err.text));
    }
    free_changes(&changes);
    pthread_mutex_lock(&dir->store->mutex);
    return rc == 0;
}

/* ---- files ---------------------------------------------------------------------------------- */

static int scan(const char *path, gfsi_worker_visit_file *visit, void *arg)
{
    DIR *dir gfs_auto_dir = opendir(path);
    const struct dirent *entry = NULL;
    int rc = 0;

    if (dir == NULL && gfsi_worker_error_fails_start(gfs_err_from_errno(errno))) {
        return gfs_err_from_errno(errno);
    }
    while (dir != NULL && rc == 0 && (errno = 0, entry = readdir(dir)) != NULL) {
        rc = entry->d_name[0] != '.' ? visit(arg, dirfd(dir), path, entry->d_name) : 0;
    }
    if (rc == 0 && errno != 0) {
        gfs_warn("worker", "a directory can't be read, its files are missing", "path=%s errno=%d",
                 GFS_Q(path), errno);
    }
    return rc;
}

int gfsi_worker_dir_scan(const struct gfsi_worker_dir *dir, const char *name, bool fans_out,
                         gfsi_worker_visit_file *visit, void *arg, struct gfs_err *err)
{
    char path[GFSI_STORE_PATH];
    const int n = snprintf(path, sizeof(path), "%s/%s", dir->folder, name);
    int rc = 0;

    for (unsigned i = 0; i < (fans_out ? GFSI_SUBDIRS : 1) && rc == 0; i++) {
        if (fans_out) {
            snprintf(path + n, sizeof(path) - (size_t)n, "/%02x", i);
        }
        rc = gfs_mkdirs(path, 0700, err);
        if (rc < 0) {
            return rc;
        }
        rc = scan(path, visit, arg);
    }
    return rc < 0
               ? gfs_err_set(err, rc, "the files in %s: %s", path,
                             rc == GFS_ENOMEM ? "out of memory or descriptors" : gfs_err_string(rc))
               : 0;
}

/* XFS preallocates up to a growing file's length again, which the quota does not count, and a spill could not free. It does so
 * only behind the file's last extent, so one block far beyond the end prevents it. */
void gfsi_worker_dir_prevent_preallocation(const struct gfsi_worker_dir *dir, int fd,
                                           uint64_t length)
{
    if (dir->is_xfs && length >= SMALL_FILE) {
        (void)fallocate(fd, FALLOC_FL_KEEP_SIZE, (off_t)1 << 60, 1);
    }
}

size_t gfsi_worker_dir_write(const struct gfsi_worker_dir *dir, int fd, const char *data,
                             size_t len, uint64_t offset)
{
    const struct gfsi_worker_store_config *config = &dir->store->config;
    size_t done = 0;

    /* At intervals, since the first write may be at any offset. */
    if (offset < SMALL_FILE || offset >> 20 != (offset + len) >> 20) {
        gfsi_worker_dir_prevent_preallocation(dir, fd, offset + len);
    }
    while (done < len) {
        const ssize_t n =
            config->pwrite != NULL
                ? config->pwrite(config->fetch_arg, fd, data + done, len - done, offset + done)
                : pwrite(fd, data + done, len - done, (off_t)(offset + done));

        if (n == 0 || (n < 0 && errno != EINTR)) {
            errno = n == 0 ? ENOSPC : errno;
            break;
        }
        done += n > 0 ? (size_t)n : 0;
    }
    return done;
}
