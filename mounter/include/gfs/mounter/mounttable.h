/* The mount table of this process's mount namespace.
 *
 * Reading goes through libmount (which decodes the kernel's escapes); paths are compared as text,
 * exactly and by whole components, and never canonicalised: canonicalising would stat the path, and
 * a stat on a dead or hung FUSE mount fails or blocks. So callers pass absolute, normalised paths
 * without symbolic links. No function here asks a mounted FUSE file system anything.
 *
 * Thread: any; a table is immutable once read. */
#ifndef GFS_MOUNTER_MOUNTTABLE_H
#define GFS_MOUNTER_MOUNTTABLE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <gfs/base/err.h>

#ifdef __cplusplus
extern "C" {
#endif

struct gfs_mounttable;

/* One line of mountinfo, decoded. Texts live as long as the table. */
struct gfs_mount_entry {
    int id, parent;
    unsigned dev_major, dev_minor; /* of a FUSE mount, minor = /sys/fs/fuse/connections/MINOR */
    const char *root;    /* what of the file system is mounted here; "/" unless a bind of a part */
    const char *target;  /* ends with "//deleted" when the mountpoint was removed */
    const char *fstype;  /* "fuse.goosefs-fuse" */
    const char *source;  /* "" when none */
    const char *options; /* of this mount: "ro,nosuid,..." */
    const char *fs_options; /* of the file system */
    bool read_only;         /* this mount or the file system */
    bool fs_read_only;      /* the file system: no flag of a mount lifts that */
    int peer_group;         /* to which mounts on this one propagate ("shared:N"); 0: none */
    int master_group;       /* from which they propagate to this one ("master:N"); 0: none */
};

/* A snapshot of /proc/self/mountinfo, or of `file` when not NULL (tests). */
int gfs_mounttable_read(const char *file, struct gfs_mounttable **out, struct gfs_err *err);
struct gfs_mounttable *gfs_mounttable_free(struct gfs_mounttable *table);

/* Frees the table at the end of the scope: struct gfs_mounttable *t gfs_auto_mounttable = NULL; */
#define gfs_auto_mounttable __attribute__((cleanup(gfs_mounttable_auto)))
static inline void gfs_mounttable_auto(struct gfs_mounttable **table)
{
    gfs_mounttable_free(*table);
}

/* In the order of the table (older first). */
size_t gfs_mounttable_count(const struct gfs_mounttable *table);
const struct gfs_mount_entry *gfs_mounttable_at(const struct gfs_mounttable *table, size_t i);

/* The top mount at exactly `target`, NULL when nothing is mounted there. */
const struct gfs_mount_entry *gfs_mounttable_find(const struct gfs_mounttable *table,
                                                  const char *target);
/* How many mounts are stacked at exactly `target`. */
size_t gfs_mounttable_depth(const struct gfs_mounttable *table, const char *target);

enum gfs_unmount_flag {
    GFS_UNMOUNT_LAZY = 1u << 0, /* when busy: detach, so that the path is free at once */
    GFS_UNMOUNT_ALL = 1u << 1,  /* the whole stack at `target`, not the top only; at most 64 */
};

/* Unmounts and verifies by the table. Success when nothing was mounted there. GFS_EPRECONDITION:
 * busy and not lazy. Never follows a symbolic link at `target`. */
int gfs_mount_unmount(const char *target, unsigned flags, struct gfs_err *err);

#ifdef __cplusplus
}
#endif
#endif
