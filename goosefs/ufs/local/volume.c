/* The mount point of a volume that has gone is an ordinary directory. Deletes would succeed there, and the volume would cover the
 * uploads when it returns. So the root has to stay on the volume that GFS_UFS_VOLUME names. Besides, a root that this
 * process has seen as a mount point has to stay one. Linux tells since 5.8. */
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include <gfs/base/str.h>

#include "local/local.h"
#include "props.h"

int gfsi_local_expect_volume(struct gfsi_local *local, const struct gfs_props *props,
                             struct gfs_err *err)
{
    const char *given = gfsi_ufs_prop_text(props, GFS_UFS_VOLUME);

    if (*given != '\0' &&
        (*given != '/' || gfs_path_normalize(given, local->volume, sizeof(local->volume)) < 0)) {
        return gfs_err_set(err, GFS_EINVAL, GFS_UFS_VOLUME ": '%.100s' is not an absolute path",
                           given);
    }
    return 0;
}

/* False: the kernel does not say which mount has the path. */
static bool find_mount(int dir, const char *path, struct statx *out)
{
    return statx(dir, path, AT_EMPTY_PATH | AT_STATX_DONT_SYNC, STATX_MNT_ID, out) == 0 &&
           (out->stx_mask & STATX_MNT_ID) != 0;
}

static bool is_mount_point(const struct statx *st)
{
    return (st->stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0;
}

static bool has_lost_volume(const struct gfsi_local *local, const struct statx *root)
{
    atomic_bool *was = (atomic_bool *)(uintptr_t)&local->was_mount_point;
    char path[PATH_MAX];
    struct statx above;

    if (is_mount_point(root)) {
        atomic_store(was, true);
        return false;
    }
    if (strcmp(local->volume, "/") == 0) {
        return false;
    }
    if (atomic_load(was) || *local->volume == '\0') {
        return atomic_load(was);
    }

    /* Not a look at the mount point, to which the volume may have returned since the root was opened. */
    gfs_str_copy(path, sizeof(path), local->volume);
    return find_mount(AT_FDCWD, dirname(path), &above) && above.stx_mnt_id == root->stx_mnt_id;
}

int gfsi_local_check_volume(const struct gfsi_local *local, int root, struct gfs_err *err)
{
    struct statx st;

    if (!find_mount(root, "", &st) || !has_lost_volume(local, &st)) {
        return 0;
    }
    return gfs_err_set(
        err, GFS_EUNAVAIL,
        "the volume at %.200s has been unmounted: mount it. Only if its files have moved for good, "
        "give their mount point as the option " GFS_UFS_VOLUME " of 'goosefs fs updateMount'",
        atomic_load(&local->was_mount_point) ? local->root : local->volume);
}

int gfsi_local_pin_volume(void *mount, struct gfs_props *added, struct gfs_err *err)
{
    const struct gfsi_local *local = mount;
    char real[PATH_MAX];
    struct statx st;

    /* The listing that follows explains a missing root. */
    if (*local->volume != '\0' || realpath(local->root, real) == NULL) {
        return 0;
    }

    for (char *path = real; strcmp(path, "/") != 0; path = dirname(path)) {
        if (find_mount(AT_FDCWD, path, &st) && is_mount_point(&st)) {
            const int rc = gfs_props_set(added, GFS_UFS_VOLUME, path);

            return rc < 0 ? gfs_err_set(err, rc, "can't record the volume at %.200s", path) : 0;
        }
    }
    return 0;
}
