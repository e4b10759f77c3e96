#include <gfs/mounter/mounttable.h>

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/sysmacros.h>

#include <libmount.h>

#define TABLE_MAX   100000 /* entries; the kernel's fs.mount-max is the same */
#define UNMOUNT_MAX 64     /* layers taken off one target */

struct gfs_mounttable {
    struct libmnt_table *table; /* owns all texts */
    struct gfs_mount_entry *entries;
    size_t count;
};

struct gfs_mounttable *gfs_mounttable_free(struct gfs_mounttable *table)
{
    if (table != NULL) {
        free(table->entries);
        mnt_unref_table(table->table);
        free(table);
    }
    return NULL;
}

static const char *or_empty(const char *s)
{
    return s != NULL ? s : "";
}

/* "ro" as a whole item of a comma-separated list. */
static bool has_ro(const char *options)
{
    char *value;
    size_t len;

    return mnt_optstr_get_option(options, "ro", &value, &len) == 0;
}

/* The number of an optional field, such as "shared:7"; 0 if there is none. */
static int group_of(struct libmnt_fs *fs, const char *tag)
{
    const char *field = strstr(or_empty(mnt_fs_get_optional_fields(fs)), tag);

    return field != NULL ? (int)strtol(field + strlen(tag), NULL, 10) : 0;
}

static void fill_entry(struct gfs_mount_entry *e, struct libmnt_fs *fs)
{
    dev_t dev = mnt_fs_get_devno(fs);

    *e = (struct gfs_mount_entry){
        .id = mnt_fs_get_id(fs),
        .parent = mnt_fs_get_parent_id(fs),
        .dev_major = major(dev),
        .dev_minor = minor(dev),
        .root = or_empty(mnt_fs_get_root(fs)),
        .target = or_empty(mnt_fs_get_target(fs)),
        .fstype = or_empty(mnt_fs_get_fstype(fs)),
        .source = or_empty(mnt_fs_get_source(fs)),
        .options = or_empty(mnt_fs_get_vfs_options(fs)),
        .fs_options = or_empty(mnt_fs_get_fs_options(fs)),
        .peer_group = group_of(fs, "shared:"),
        .master_group = group_of(fs, "master:"),
    };
    e->fs_read_only = has_ro(e->fs_options);
    e->read_only = has_ro(e->options) || e->fs_read_only;
}

static int fill(struct gfs_mounttable *t, const char *path, struct gfs_err *err)
{
    /* No cache is set on the table, so libmount never canonicalises (never stats) a path. */
    t->table = mnt_new_table();
    errno = 0;

    int rc = t->table != NULL ? mnt_table_parse_file(t->table, path) : -ENOMEM;

    if (rc != 0) {
        return gfs_err_set_errno(err, rc < 0 ? -rc : EIO, "reading %s", path);
    }

    size_t n = (size_t)mnt_table_get_nents(t->table);

    if (n > TABLE_MAX) {
        return gfs_err_set(err, GFS_EBUSY, "mount table has more than %d entries", TABLE_MAX);
    }

    struct libmnt_iter *it = mnt_new_iter(MNT_ITER_FORWARD);
    struct libmnt_fs *fs;

    t->entries = calloc(n + 1, sizeof(*t->entries));
    if (t->entries == NULL || it == NULL) {
        rc = gfs_err_set(err, GFS_ENOMEM, "mount table");
    }
    while (rc == 0 && t->count < n && mnt_table_next_fs(t->table, it, &fs) == 0) {
        fill_entry(&t->entries[t->count++], fs);
    }
    mnt_free_iter(it);
    return rc;
}

int gfs_mounttable_read(const char *file, struct gfs_mounttable **out, struct gfs_err *err)
{
    struct gfs_mounttable *t = calloc(1, sizeof(*t));
    int rc = t != NULL ? fill(t, file != NULL ? file : "/proc/self/mountinfo", err)
                       : gfs_err_set(err, GFS_ENOMEM, "mount table");

    if (rc != 0) {
        gfs_mounttable_free(t);
        return rc;
    }
    *out = t;
    return 0;
}

size_t gfs_mounttable_count(const struct gfs_mounttable *table)
{
    return table->count;
}

const struct gfs_mount_entry *gfs_mounttable_at(const struct gfs_mounttable *table, size_t i)
{
    return i < table->count ? &table->entries[i] : NULL;
}

const struct gfs_mount_entry *gfs_mounttable_find(const struct gfs_mounttable *table,
                                                  const char *target)
{
    /* A mount stacked on another comes later in the table. */
    for (size_t i = table->count; i > 0; i--) {
        if (strcmp(table->entries[i - 1].target, target) == 0) {
            return &table->entries[i - 1];
        }
    }
    return NULL;
}

size_t gfs_mounttable_depth(const struct gfs_mounttable *table, const char *target)
{
    size_t depth = 0;

    for (size_t i = 0; i < table->count; i++) {
        depth += strcmp(table->entries[i].target, target) == 0 ? 1 : 0;
    }
    return depth;
}

/* One layer. umount2 sends nothing to a FUSE file system: without MNT_FORCE it only drops the mount
 * (and UMOUNT_NOFOLLOW keeps a swapped-in symbolic link from redirecting it). */
static int unmount_top(const char *target, unsigned flags, struct gfs_err *err)
{
    if (umount2(target, UMOUNT_NOFOLLOW) == 0) {
        return 0;
    }
    if (errno == EBUSY && (flags & GFS_UNMOUNT_LAZY) == 0) {
        return gfs_err_set(err, GFS_EPRECONDITION, "%s is in use", target);
    }
    if (errno == EINVAL || errno == ENOENT) {
        return 0; /* another process was faster: the table decides */
    }
    if (errno != EBUSY) {
        return gfs_err_set_errno(err, errno, "unmounting %s", target);
    }
    if (umount2(target, UMOUNT_NOFOLLOW | MNT_DETACH) != 0 && errno != EINVAL) {
        return gfs_err_set_errno(err, errno, "detaching %s", target);
    }
    return 0;
}

static int depth_now(const char *target, size_t *out, struct gfs_err *err)
{
    struct gfs_mounttable *t gfs_auto_mounttable = NULL;
    int rc = gfs_mounttable_read(NULL, &t, err);

    if (rc == 0) {
        *out = gfs_mounttable_depth(t, target);
    }
    return rc;
}

int gfs_mount_unmount(const char *target, unsigned flags, struct gfs_err *err)
{
    size_t depth;
    int rc = depth_now(target, &depth, err);

    if (rc != 0 || depth == 0) {
        return rc;
    }

    size_t want = (flags & GFS_UNMOUNT_ALL) != 0 ? 0 : depth - 1;

    for (int tries = 0; rc == 0 && depth > want; tries++) {
        if (tries == UNMOUNT_MAX) {
            return gfs_err_set(err, GFS_EBUSY, "%s is still mounted after %d unmounts", target,
                               tries);
        }
        rc = unmount_top(target, flags, err);
        if (rc == 0) {
            rc = depth_now(target, &depth, err);
        }
    }
    return rc;
}
