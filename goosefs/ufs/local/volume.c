/* The mount point of a volume that has gone is an empty directory. Deletes would succeed there, and the volume would cover the
 * uploads when it returns. So a root that has been a mount point has to stay one. Linux tells since 5.8.
 *
 * A process that starts without the volume knows of it from GFS_UFS_VOLUME. It accepts a plain directory that is not empty: the
 * files may have been moved off the volume, or this machine may be the volume's server. */
#include <dirent.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>

#include <gfs/base/auto.h>

#include "local/local.h"
#include "props.h"

void gfsi_local_expect_volume(struct gfsi_local *local, const struct gfs_props *props)
{
    if (gfs_props_get(props, GFS_UFS_VOLUME) != NULL) {
        local->volume =
            gfsi_ufs_prop_bool(props, GFS_UFS_VOLUME) ? GFSI_VOLUME_RECORDED : GFSI_VOLUME_IGNORED;
    }
}

/* False also if it can't be read. */
static bool has_entries(int root)
{
    int fd gfs_auto_fd = openat(root, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    DIR *dir gfs_auto_dir = fd < 0 ? NULL : fdopendir(fd);

    if (dir == NULL) {
        return false;
    }

    GFS_TAKE_FD(fd); /* owned by dir */
    for (const struct dirent *entry = readdir(dir); entry != NULL; entry = readdir(dir)) {
        if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0) {
            return true;
        }
    }
    return false;
}

int gfsi_local_check_volume(const struct gfsi_local *local, int root, struct gfs_err *err)
{
    _Atomic enum gfsi_local_volume *state = (void *)(uintptr_t)&local->volume;
    enum gfsi_local_volume before = atomic_load(state);
    struct statx st;

    if (before == GFSI_VOLUME_IGNORED ||
        statx(root, "", AT_EMPTY_PATH | AT_STATX_DONT_SYNC, 0, &st) < 0 ||
        (st.stx_attributes_mask & STATX_ATTR_MOUNT_ROOT) == 0) {
        return 0;
    }

    if ((st.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0) {
        atomic_store(state, GFSI_VOLUME_SEEN);
        return 0;
    }
    if (before == GFSI_VOLUME_RECORDED && has_entries(root)) {
        atomic_compare_exchange_strong(state, &before, GFSI_VOLUME_UNKNOWN);
        return 0;
    }
    return before == GFSI_VOLUME_UNKNOWN
               ? 0
               : gfs_err_set(err, GFS_EUNAVAIL,
                             "the volume at %s has been unmounted: mount it, or set the "
                             "option " GFS_UFS_VOLUME "=false",
                             local->root);
}

int gfsi_local_pin_volume(void *mount, struct gfs_props *added, struct gfs_err *err)
{
    const struct gfsi_local *local = mount;
    /* The listing that follows explains a root that can't be opened. */
    int root gfs_auto_fd = gfsi_local_open(local, "", O_PATH | O_DIRECTORY, NULL);

    (void)err;
    return root >= 0 && local->volume == GFSI_VOLUME_SEEN
               ? gfs_props_set(added, GFS_UFS_VOLUME, "true")
               : 0;
}
