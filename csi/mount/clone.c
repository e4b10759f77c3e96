#include "mount/clone_priv.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>

#include <gfs/base/auto.h>
#include <gfs/base/file.h>
#include <gfs/base/thread.h>
#include <gfs/mounter/mounttable.h>

static int open_clone(int source, int *out_fd, struct gfs_err *err)
{
    int fd = open_tree(source, "", OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC | AT_EMPTY_PATH);

    if (fd < 0) {
        return gfs_err_set_errno(err, errno, "open_tree");
    }
    *out_fd = fd;
    return 0;
}

/* ---- before Linux 5.12 ---- */

/* mount(2) changes only attached mounts. So a thread attaches the copy in a mount namespace of its
 * own, remounts it, and copies it again. The namespace ends with the thread, also after SIGKILL. */
struct remount {
    int tree;
    unsigned long flags;
    int copy; /* the result */
    int rc;
    struct gfs_err *err;
};

/* The entry of the mount that `fd` is in; NULL if there is none. */
static const struct gfs_mount_entry *entry_of(const struct gfs_mounttable *table, int fd)
{
    struct gfs_buf info gfs_auto_buf;
    char text[48];

    gfs_buf_init(&info, 4096);
    snprintf(text, sizeof(text), "/proc/self/fdinfo/%d", fd);
    if (gfs_file_read(text, &info, NULL) < 0) {
        return NULL;
    }
    for (size_t i = 0; i < gfs_mounttable_count(table); i++) {
        const struct gfs_mount_entry *entry = gfs_mounttable_at(table, i);

        snprintf(text, sizeof(text), "\nmnt_id:\t%d\n", entry->id);
        if (strstr(gfs_buf_str(&info), text) != NULL) {
            return entry;
        }
    }
    return NULL;
}

/* A remount clears the flags that it does not name. They are read from the mount table, because
 * statvfs(2) would wait for the FUSE client. */
static int add_present_flags(int tree, unsigned long *flags, struct gfs_err *err)
{
    static const struct {
        const char *option;
        unsigned long flag;
    } known[] = {
        {",ro,", MS_RDONLY},
        {",noexec,", MS_NOEXEC},
        {",noatime,", MS_NOATIME},
        {",nodiratime,", MS_NODIRATIME},
        {",nosymfollow,", MS_NOSYMFOLLOW},
    };
    struct gfs_mounttable *table gfs_auto_mounttable = NULL;
    char options[256];
    int rc = gfs_mounttable_read("/proc/thread-self/mountinfo", &table, err);

    if (rc < 0) {
        return rc;
    }

    const struct gfs_mount_entry *entry = entry_of(table, tree);

    if (entry == NULL) {
        return gfs_err_set(err, GFS_EINTERNAL, "the mount to remount is not in the mount table");
    }
    snprintf(options, sizeof(options), ",%s,", entry->options);
    for (size_t i = 0; i < sizeof(known) / sizeof(known[0]); i++) {
        *flags |= strstr(options, known[i].option) != NULL ? known[i].flag : 0;
    }
    return 0;
}

static int remount_in_own_namespace(struct remount *r)
{
    char path[32];

    /* On top of "/", which every system has. Path lookups still start below the new mount. */
    if (unshare(CLONE_NEWNS) < 0 || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) < 0 ||
        move_mount(r->tree, "", AT_FDCWD, "/", MOVE_MOUNT_F_EMPTY_PATH) < 0) {
        return gfs_err_set_errno(r->err, errno, "mounting in a temporary mount namespace");
    }

    int rc = add_present_flags(r->tree, &r->flags, r->err);

    if (rc < 0) {
        return rc;
    }
    snprintf(path, sizeof(path), "/proc/self/fd/%d", r->tree);
    if (mount(NULL, path, NULL, MS_PRIVATE, NULL) < 0 ||
        mount(NULL, path, NULL, MS_REMOUNT | MS_BIND | r->flags, NULL) < 0) {
        return gfs_err_set_errno(r->err, errno, "setting mount flags");
    }
    return open_clone(r->tree, &r->copy, r->err);
}

static void *remount_main(void *arg)
{
    struct remount *r = arg;

    r->rc = remount_in_own_namespace(r);
    return NULL;
}

static int clone_by_remount(int tree, const struct gfsi_csi_mount_flags *flags, int *out_fd,
                            struct gfs_err *err)
{
    struct remount r = {
        .tree = tree,
        .flags = MS_NOSUID | MS_NODEV | (flags->read_only ? MS_RDONLY : 0UL) |
                 (flags->noexec ? MS_NOEXEC : 0UL) | (flags->noatime ? MS_NOATIME : 0UL) |
                 (flags->nodiratime ? MS_NODIRATIME : 0UL),
        .copy = -1,
        .err = err,
    };
    pthread_t thread;
    int errnum = gfs_thread_start(&thread, "csi-remount", remount_main, &r);

    if (errnum != 0) {
        return gfs_err_set_errno(err, errnum, "starting a thread to set mount flags");
    }
    pthread_join(thread, NULL);
    if (r.rc == 0) {
        *out_fd = r.copy;
    }
    return r.rc;
}

/* ---- any kernel ---- */

int gfsi_csi_clone_mount(int source, const struct gfsi_csi_mount_flags *flags, int *out_fd,
                         struct gfs_err *err)
{
    struct mount_attr attr = {
        .attr_set = MOUNT_ATTR_NOSUID | MOUNT_ATTR_NODEV |
                    (flags->read_only ? (uint64_t)MOUNT_ATTR_RDONLY : 0) |
                    (flags->noexec ? (uint64_t)MOUNT_ATTR_NOEXEC : 0) |
                    (flags->noatime ? (uint64_t)MOUNT_ATTR_NOATIME : 0) |
                    (flags->nodiratime ? (uint64_t)MOUNT_ATTR_NODIRATIME : 0),
        .attr_clr = flags->noatime ? MOUNT_ATTR__ATIME : 0,
        /* What is mounted at the source later does not show up in pods. The target's own
         * propagation is that of the directory it is attached to. */
        .propagation = MS_PRIVATE,
    };
    int tree gfs_auto_fd = -1;
    int rc = open_clone(source, &tree, err);

    if (rc < 0) {
        return rc;
    }
    if (mount_setattr(tree, "", AT_EMPTY_PATH, &attr, sizeof(attr)) < 0) {
        return errno == ENOSYS ? clone_by_remount(tree, flags, out_fd, err)
                               : gfs_err_set_errno(err, errno, "mount_setattr");
    }
    *out_fd = GFS_TAKE_FD(tree);
    return 0;
}
