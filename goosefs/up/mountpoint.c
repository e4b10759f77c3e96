/* Where the data set appears. A mount hides what is below it, and the keeper replaces a mount of
 * its own type, so both are looked at before anything starts. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/str.h>
#include <gfs/mounter/mounttable.h>

#include "up_priv.h"

/* Without symbolic links, as the mount table has it. DIR itself is not looked at: a mount may be
 * there whose client does not answer. */
static int resolve(const char *mount, char out[GFSI_UP_PATH_MAX], struct gfs_err *err)
{
    char path[GFSI_UP_PATH_MAX];
    int rc = gfsi_up_absolute(mount, path, err);
    char *slash = rc == 0 ? strrchr(path, '/') : NULL;

    if (rc < 0 || slash == path) {
        return rc < 0 ? rc : gfsi_up_absolute(path, out, err);
    }

    *slash = '\0';

    char *parent gfs_auto_free = realpath(path, NULL);

    gfsi_up_path(out, "%.*s/%s", GFSI_UP_DIR_MAX, parent != NULL ? parent : path, slash + 1);
    return 0;
}

struct other {
    const struct gfsi_up *up;
    struct gfs_err *err;
};

/* Another data set that is up and appears at the same place. */
static int check_other(void *arg, const char *key, const char *dir)
{
    const struct other *other = arg;
    struct gfsi_up_processes list gfsi_auto_up_processes = {0};
    char mount[GFSI_UP_PATH_MAX];

    if (strcmp(dir, other->up->dir) == 0 || !gfsi_up_mountpoint(dir, mount) ||
        strcmp(mount, other->up->mount) != 0) {
        return 0;
    }

    int rc = gfsi_up_find(dir, &list, other->err);

    return rc < 0 || list.n == 0
               ? rc
               : gfs_err_set(other->err, GFS_EBUSY,
                             "%s shows the data set %s: give another directory, or stop that one "
                             "with 'goosefs down %s'",
                             mount, key, key);
}

/* What is not mounted may be missing, or an empty directory. */
static int check_empty(const char *mount, struct gfs_err *err)
{
    DIR *files gfs_auto_dir = opendir(mount);
    size_t n = 0;

    if (files == NULL) {
        return errno == ENOENT ? 0 : gfs_err_set_errno(err, errno, "cannot mount at %s", mount);
    }
    while (n < 3 && readdir(files) != NULL) { /* "." and ".." are there always */
        n++;
    }

    return n < 3 ? 0
                 : gfs_err_set(err, GFS_EPRECONDITION,
                               "%s is not empty, and a mount would hide what is in it: give an "
                               "empty or a new directory",
                               mount);
}

int gfsi_up_check_mountpoint(const struct gfsi_up *up, const char *state_dir, struct gfs_err *err)
{
    struct gfs_mounttable *table gfs_auto_mounttable = NULL;
    struct other other = {.up = up, .err = err};
    char former[GFSI_UP_PATH_MAX];
    size_t len = strlen(up->mount);
    int rc = gfsi_up_each(state_dir, check_other, &other, err);

    if (rc == 0 && strncmp(up->dir, up->mount, len) == 0 &&
        (up->dir[len] == '/' || up->dir[len] == '\0' || len == 1)) {
        rc = gfs_err_set(err, GFS_EINVAL,
                         "%s would hide %s, where the data set keeps its state: give another "
                         "directory",
                         up->mount, up->dir);
    }

    rc = rc < 0 ? rc : gfs_mounttable_read(NULL, &table, err);
    if (rc < 0) {
        return rc;
    }

    const struct gfs_mount_entry *entry = gfs_mounttable_find(table, up->mount);

    if (entry == NULL) {
        return check_empty(up->mount, err);
    }

    /* A killed `up` left it: the keeper goes on with it, or replaces it. */
    bool ours = strcmp(entry->fstype, GFS_FUSE_TYPE) == 0 && gfsi_up_mountpoint(up->dir, former) &&
                strcmp(former, up->mount) == 0;

    return ours ? 0
                : gfs_err_set(err, GFS_EBUSY,
                              "%s is a mount already (%s): give another directory, or unmount it",
                              up->mount, entry->fstype);
}

int gfsi_up_find_mountpoint(struct gfsi_up *up, struct gfs_err *err)
{
    if (up->opts->mount != NULL) {
        return resolve(up->opts->mount, up->mount, err);
    }

    gfsi_up_path(up->mount, "%s/goosefs/%s/%s/goosefs-fuse", up->dir, up->objects.dataset->ns,
                 up->objects.dataset->name);
    return 0;
}

int gfsi_up_check_mount_mode(const struct gfsi_up *up, const struct gfsi_up_processes *running,
                             struct gfs_err *err)
{
    struct gfs_mounttable *table gfs_auto_mounttable = NULL;
    bool served = false;

    for (size_t i = 0; i < running->n; i++) {
        served = served || running->items[i].role == GFSI_UP_CLIENT;
    }

    const int rc = served ? gfs_mounttable_read(NULL, &table, err) : 0;
    const struct gfs_mount_entry *entry =
        table != NULL ? gfs_mounttable_find(table, up->mount) : NULL;

    return entry == NULL || entry->read_only != up->plan->writable
               ? rc
               : gfs_err_set(err, GFS_EPRECONDITION,
                             "%s is still mounted %s, which can't change while it runs: start it "
                             "as before, or "
                             "stop it first with 'goosefs down'",
                             up->mount, entry->read_only ? "read-only" : "writable");
}
