#include "mount/node_priv.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/log.h>

#include "mount/clone_priv.h"

#define STACK_MAX     64 /* mounts on one target */
#define BUSY_TRIES    3  /* before a busy mount is detached */
#define BUSY_PAUSE_NS (20 * GFS_NS_PER_MS)

static int kernel_read(void *self, struct gfs_mounttable **out, struct gfs_err *err)
{
    (void)self;
    return gfs_mounttable_read(NULL, out, err);
}

static int kernel_bind(void *self, const struct gfsi_csi_bind *bind, struct gfs_err *err)
{
    int tree gfs_auto_fd = -1;
    int rc = gfsi_csi_clone_mount(bind->source, &bind->flags, &tree, err);

    (void)self;
    if (rc < 0) {
        return gfs_err_wrap(err, rc, "binding %s", bind->source_path);
    }
    if (syscall(SYS_move_mount, tree, "", bind->target, "",
                MOVE_MOUNT_F_EMPTY_PATH | MOVE_MOUNT_T_EMPTY_PATH) < 0) {
        return gfs_err_set_errno(err, errno, "move_mount to %s", bind->target_path);
    }
    return 0;
}

static int kernel_unmount(void *self, const struct gfsi_csi_place *place, const char *path,
                          bool lazy, struct gfs_err *err)
{
    char name[64 + 256];

    (void)self;
    /* umount2 has no descriptor form; through /proc the walk starts at the one we hold, and ends at
     * the leaf itself. */
    if (snprintf(name, sizeof(name), "/proc/self/fd/%d/%s", place->parent, place->leaf) >=
        (int)sizeof(name)) {
        return gfs_err_set(err, GFS_ENAMETOOLONG, "%s", path);
    }
    if (umount2(name, UMOUNT_NOFOLLOW | (lazy ? MNT_DETACH : 0)) == 0) {
        return 0;
    }
    if (errno == EBUSY) {
        return gfs_err_set(err, GFS_EPRECONDITION, "%s is busy", path);
    }
    return gfs_err_set_errno(err, errno, "unmount of %s", path);
}

const struct gfsi_csi_mounts gfsi_csi_mounts_kernel = {
    .read = kernel_read,
    .bind = kernel_bind,
    .unmount = kernel_unmount,
};

/* ---- what operations ask and do ---- */

const struct gfs_mount_entry *gfsi_csi_mounts_find(const struct gfs_mounttable *table,
                                                   const struct gfsi_csi_volume *volume)
{
    const struct gfs_mount_entry *entry = gfs_mounttable_find(table, volume->fluid_path);

    return entry != NULL && strcmp(entry->fstype, volume->mount_type) == 0 ? entry : NULL;
}

bool gfsi_csi_mounts_same_fs(const struct gfs_mount_entry *a, const struct gfs_mount_entry *b)
{
    return a->dev_major == b->dev_major && a->dev_minor == b->dev_minor;
}

int gfsi_csi_node_unmount_top(struct gfsi_csi_node *node, const struct gfsi_csi_place *place,
                              const char *path, struct gfs_err *err)
{
    for (int tries = 0; tries < BUSY_TRIES; tries++) {
        int rc = node->mounts.unmount(node->mounts.self, place, path, false, err);

        if (rc != GFS_EPRECONDITION) {
            return rc;
        }
        gfs_clock_sleep_until(gfs_clock_mono() + BUSY_PAUSE_NS);
    }
    gfs_warn("csi", "busy mount detached", "path=%s", GFS_Q(path));
    return node->mounts.unmount(node->mounts.self, place, path, true, err);
}

int gfsi_csi_node_unmount_all(struct gfsi_csi_node *node, const struct gfsi_csi_place *place,
                              const char *path, struct gfs_err *err)
{
    for (int unmounted = 0; unmounted <= STACK_MAX;) {
        struct gfs_mounttable *table gfs_auto_mounttable = NULL;
        int rc = node->mounts.read(node->mounts.self, &table, err);
        size_t depth = rc == 0 ? gfs_mounttable_depth(table, path) : 0;

        if (depth == 0) {
            return rc;
        }
        for (; depth > 0 && unmounted <= STACK_MAX; depth--, unmounted++) {
            rc = gfsi_csi_node_unmount_top(node, place, path, err);
            if (rc < 0) {
                return rc;
            }
        }
    }
    return gfs_err_set(err, GFS_EINTERNAL, "%s is still mounted after %d unmounts", path,
                       STACK_MAX);
}
