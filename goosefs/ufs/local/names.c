/* Files that get another name, a further one, or lose theirs. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <gfs/base/auto.h>

#include "local/local.h"

/* Whether the object may be renamed or deleted. A directory has no version. */
static int check_version(void *mount, const char *path, const char *version,
                         struct gfs_ufs_stat *stat, struct gfs_err *err)
{
    int rc = gfsi_local_stat(mount, path, stat, err);

    return rc < 0 ? rc : gfsi_ufs_check_replaces(path, version, stat->version, err);
}

static bool are_one_file(int dir, const char *name, int other_dir, const char *other_name)
{
    struct stat a, b;

    return fstatat(dir, name, &a, AT_SYMLINK_NOFOLLOW) == 0 && !S_ISDIR(a.st_mode) &&
           a.st_nlink > 1 && fstatat(other_dir, other_name, &b, AT_SYMLINK_NOFOLLOW) == 0 &&
           a.st_dev == b.st_dev && a.st_ino == b.st_ino;
}

/* rename(2) leaves both names if they are hard links of one file. Where case does not count, they may also be one name, so the
 * old one is moved away before it is removed. -1 with errno. */
static int move(int old_dir, const char *old_name, int new_dir, const char *new_name)
{
    char temp[GFSI_UFS_TEMP_MAX];

    if (!are_one_file(old_dir, old_name, new_dir, new_name)) {
        return renameat(old_dir, old_name, new_dir, new_name);
    }
    gfsi_ufs_temp_name(temp);
    return renameat(old_dir, old_name, old_dir, temp) < 0 ||
                   renameat(old_dir, temp, new_dir, new_name) < 0 ||
                   (unlinkat(old_dir, temp, 0) < 0 && errno != ENOENT)
               ? -1
               : 0;
}

int gfsi_local_rename(void *mount, const char *from, const char *version, const char *to,
                      struct gfs_err *err)
{
    const struct gfsi_local *local = mount;
    const char *old_name = NULL;
    const char *new_name = NULL;
    struct gfs_ufs_stat stat;
    int rc = check_version(mount, from, version, &stat, err);

    if (rc < 0) {
        return rc;
    }

    int old_dir gfs_auto_fd = gfsi_local_parent(local, from, false, &old_name, err);
    int new_dir gfs_auto_fd =
        old_dir < 0 ? old_dir : gfsi_local_parent(local, to, true, &new_name, err);

    if (new_dir < 0) {
        return new_dir;
    }
    if (move(old_dir, old_name, new_dir, new_name) == 0 && fsync(new_dir) == 0 &&
        fsync(old_dir) == 0) {
        return 0;
    }
    /* Between quota trees or volumes, and for a directory of an overlay's lower layer. */
    return errno == EXDEV
               ? gfs_err_set(err, GFS_EUNSUPPORTED, "file://%s/%s has to be copied to %s",
                             local->root, from, to)
               : gfsi_local_fail(local, from, errno, err);
}

int gfsi_local_remove(void *mount, const char *path, const char *version, struct gfs_err *err)
{
    const struct gfsi_local *local = mount;
    const char *name = NULL;
    struct gfs_ufs_stat stat;
    int rc = check_version(mount, path, version, &stat, err);

    if (rc < 0) {
        return rc;
    }
    if (stat.type == GFS_UFS_DIRECTORY) {
        return gfsi_local_fail(local, path, EISDIR, err);
    }

    int dir gfs_auto_fd = gfsi_local_parent(local, path, false, &name, err);

    if (dir < 0) {
        return dir;
    }
    if (unlinkat(dir, name, 0) < 0) {
        return errno == ENOENT ? 0 : gfsi_local_fail(local, path, errno, err);
    }
    return fsync(dir) < 0 ? gfsi_local_fail(local, path, errno, err) : 0;
}

int gfsi_local_confirm_gone(void *mount, const char *path, struct gfs_err *err)
{
    const int rc = gfsi_local_sync_name(mount, path, err);

    return rc == GFS_ENOENT || rc == GFS_ENOTDIR ? 0 : rc;
}

int gfsi_local_hard_link(void *mount, const char *from, const struct gfs_ufs_target *to,
                         char version[GFS_UFS_VERSION_MAX + 1], struct gfs_err *err)
{
    char temp[GFSI_UFS_TEMP_MAX];
    const char *old_name = NULL;
    const char *name = NULL;
    struct gfs_ufs_stat stat;
    int old_dir gfs_auto_fd = gfsi_local_parent(mount, from, false, &old_name, err);
    int dir gfs_auto_fd =
        old_dir < 0 ? old_dir : gfsi_local_parent(mount, to->path, true, &name, err);

    if (dir < 0) {
        return dir;
    }
    gfsi_ufs_temp_name(temp);
    if (linkat(old_dir, old_name, dir, temp, 0) < 0) {
        return GFS_EUNSUPPORTED;
    }

    int rc = gfsi_local_publish(mount, to, dir, temp, name, version, err);

    unlinkat(dir, temp, 0); /* a rename onto the same file leaves both names */
    rc = rc < 0 ? rc : gfsi_local_stat(mount, to->path, &stat, err);
    if (rc == 0) {
        memcpy(version, stat.version, sizeof(stat.version));
    }
    return rc;
}
