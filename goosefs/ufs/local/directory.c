/* Directories: making and removing them, and the one that a name lies in. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/str.h>

#include "local/local.h"

/* Makes `path` and what is missing above it. */
static int make_path(const struct gfsi_local *local, const char *path, struct gfs_err *err)
{
    char above[GFS_UFS_PATH_MAX];
    const char *name = path;

    for (;;) {
        size_t len = strcspn(name, "/");
        char component[NAME_MAX + 1];

        snprintf(above, sizeof(above), "%.*s", (int)(name > path ? name - path - 1 : 0), path);
        snprintf(component, sizeof(component), "%.*s", (int)len, name);

        int dir gfs_auto_fd = gfsi_local_open(local, above, O_RDONLY | O_DIRECTORY, err);

        if (dir < 0) {
            return dir;
        }
        if (mkdirat(dir, component, 0777) == 0 ? fsync(dir) < 0 : errno != EEXIST) {
            return gfsi_local_fail(local, path, errno, err);
        }
        if (name[len] == '\0') {
            return 0;
        }
        name += len + 1;
    }
}

int gfsi_local_parent(const struct gfsi_local *local, const char *path, bool makes,
                      const char **name, struct gfs_err *err)
{
    const char *slash = strrchr(path, '/');
    char parent[GFS_UFS_PATH_MAX];

    snprintf(parent, sizeof(parent), "%.*s", slash != NULL ? (int)(slash - path) : 0, path);
    *name = slash != NULL ? slash + 1 : path;

    int fd = gfsi_local_open(local, parent, O_RDONLY | O_DIRECTORY, err);

    if (fd == GFS_ENOENT && makes && parent[0] != '\0') {
        int rc = make_path(local, parent, err);

        fd = rc < 0 ? rc : gfsi_local_open(local, parent, O_RDONLY | O_DIRECTORY, err);
        if (rc == 0 && fd == GFS_ENOENT) {
            fd = gfs_err_set(err, GFS_ENOTDIR, "file://%s/%s leads over a symbolic link",
                             local->root, parent);
        }
    }
    return fd;
}

int gfsi_local_sync_name(const struct gfsi_local *local, const char *path, struct gfs_err *err)
{
    const char *name = NULL;
    int dir gfs_auto_fd = gfsi_local_parent(local, path, false, &name, err);

    if (dir < 0) {
        return dir == GFS_EPERM ? 0 : dir; /* then no attempt has changed it */
    }
    /* Some volumes can't sync a directory. EROFS says that ext4 has aborted its journal, and the change may be lost. */
    return fsync(dir) == 0 || errno == EINVAL || errno == ENOTSUP
               ? 0
               : gfsi_local_fail(local, path, errno, err);
}

/* A directory's new date ends the cache of its names. Each one on the way may have been renamed, and keeps its handle then. */
void gfsi_local_revalidate(const struct gfsi_local *local, const char *path)
{
    char names[GFS_UFS_PATH_MAX];
    char *rest = names;
    int fd = gfsi_local_open(local, "", O_PATH | O_DIRECTORY, NULL);

    gfs_str_copy(names, sizeof(names), path);
    while (fd >= 0) {
        int dir gfs_auto_fd = fd;
        const char *name = strsep(&rest, "/");
        struct statx st;

        (void)statx(dir, "", AT_EMPTY_PATH | AT_STATX_FORCE_SYNC, STATX_MTIME | STATX_SIZE, &st);
        fd = name != NULL ? openat(dir, name, O_PATH | O_NOFOLLOW | O_CLOEXEC) : -1;
    }
}

int gfsi_local_directory_access(void *mount, const char *path, struct gfs_ufs_access *out,
                                struct gfs_err *err)
{
    int fd gfs_auto_fd = gfsi_local_open(mount, path, O_PATH | O_NOFOLLOW, err);
    struct stat st;

    if (fd < 0 || fstat(fd, &st) < 0) {
        return fd < 0 ? fd : gfsi_local_fail(mount, path, errno, err);
    }
    out->has_mode = out->has_uid = out->has_gid = true;
    out->mode = st.st_mode & ALLPERMS;
    out->uid = st.st_uid;
    out->gid = st.st_gid;
    return 0;
}

/* Takes a directory that is there for the one to be made. GFS_ENOENT: nothing is there. */
static int adopt_directory(void *mount, const char *path, struct gfs_err *err)
{
    struct gfs_ufs_stat stat;
    int rc = gfsi_local_stat(mount, path, &stat, err);

    if (rc == 0 && stat.type == GFS_UFS_FILE) {
        return gfs_err_set(err, GFS_EEXIST, "%s: there is a file of this name", path);
    }
    return rc < 0 ? rc : gfsi_local_sync_name(mount, path, err);
}

int gfsi_local_make_directory(void *mount, const char *path, struct gfs_err *err)
{
    const struct gfsi_local *local = mount;
    const char *name = NULL;
    const int rc = adopt_directory(mount, path, err);

    if (rc != GFS_ENOENT) {
        return rc;
    }

    /* Most often only the last one is missing: to look at each above it takes long in a deep tree. */
    int dir gfs_auto_fd = gfsi_local_parent(local, path, true, &name, err);

    if (dir < 0) {
        return dir;
    }
    if (mkdirat(dir, name, 0777) == 0 && fsync(dir) == 0) {
        return 0;
    }
    /* Another tool may have taken the name meanwhile, also for a file. */
    return errno == EEXIST ? adopt_directory(mount, path, err)
                           : gfsi_local_fail(local, path, errno, err);
}

/* What killed writers have left makes a directory look empty that is not. 1: that was all. */
static int remove_left_over(const struct gfsi_local *local, const char *path, struct gfs_err *err)
{
    int fd gfs_auto_fd = gfsi_local_open(local, path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW, err);
    DIR *dir gfs_auto_dir = fd < 0 ? NULL : fdopendir(fd);
    const struct dirent *entry = NULL;

    if (dir == NULL) {
        return fd < 0 ? fd : gfsi_local_fail(local, path, errno, err);
    }
    GFS_TAKE_FD(fd); /* owned by dir */
    while ((entry = readdir(dir)) != NULL) {
        if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0 &&
            !gfsi_ufs_is_own_temp(entry->d_name)) {
            return 0;
        }
    }
    rewinddir(dir);
    while ((entry = readdir(dir)) != NULL) {
        if (gfsi_ufs_is_own_temp(entry->d_name)) {
            unlinkat(dirfd(dir), entry->d_name, 0);
        }
    }
    return 1;
}

int gfsi_local_remove_directory(void *mount, const char *path, struct gfs_err *err)
{
    const struct gfsi_local *local = mount;
    const char *name = NULL;
    int dir gfs_auto_fd = gfsi_local_parent(local, path, false, &name, err);

    if (dir < 0) {
        return dir;
    }

    int rc = unlinkat(dir, name, AT_REMOVEDIR);

    if (rc < 0 && (errno == ENOTEMPTY || errno == EEXIST)) {
        int left = remove_left_over(local, path, err);

        if (left < 0) {
            return left;
        }
        errno = ENOTEMPTY;
        rc = left > 0 ? unlinkat(dir, name, AT_REMOVEDIR) : -1;
    }
    if (rc < 0 && errno == EROFS) { /* Linux says so before it looks the name up */
        struct stat st;

        errno = fstatat(dir, name, &st, AT_SYMLINK_NOFOLLOW) == 0 ? EROFS : errno;
    }
    if (rc < 0 && errno != ENOENT) {
        return gfsi_local_fail(local, path, errno, err);
    }
    if (rc < 0) {
        return gfsi_local_sync_name(local, path, err);
    }
    return fsync(dir) == 0 ? 0 : gfsi_local_fail(local, path, errno, err);
}
