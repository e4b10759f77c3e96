/* The directories in which workers keep what they have: by their configurations, also those of the last time. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/cfg.h>
#include <gfs/base/list.h>
#include <gfs/base/str.h>

#include "up_priv.h"

#define PROPERTIES_MAX (1u << 20)

typedef int (*cache_fn)(void *arg, const char *path, const char *folder, struct gfs_err *err);

/* Calls `each` for every cache until one call does not return 0. */
static int each_cache(const struct gfs_props *props, cache_fn each, void *arg, struct gfs_err *err)
{
    const char *folder = gfs_props_get(props, "goosefs.worker.data.folder");
    int rc = 0;

    folder = folder != NULL && gfs_name_valid(folder, strlen(folder)) ? folder : "goosefsworker";
    for (int level = 0; rc == 0 && level < GFS_TIER_MAX_LEVELS; level++) {
        char key[64];

        snprintf(key, sizeof(key), "goosefs.worker.tieredstore.level%d.dirs.path", level);

        const char *value = gfs_props_get(props, key);
        char path[GFSI_UP_PATH_MAX];

        for (size_t i = 0;
             rc == 0 && value != NULL && gfs_list_item(value, i, path, sizeof(path)) == 0; i++) {
            rc = path[0] == '/' ? each(arg, path, folder, err) : 0;
        }
    }

    return rc;
}

static int load(const char *dir, const struct gfsi_up_process *worker, struct gfs_props *props,
                struct gfs_err *err)
{
    char file[GFSI_UP_PATH_MAX];

    gfsi_up_file(dir, worker, file);
    return props != NULL ? gfs_props_load(props, file, err) : GFS_ENOMEM;
}

/* PATH/NS/NAME/WORKER/FOLDER. The worker made FOLDER; a path that the user set in spec.properties may
 * hold other things beside it. The directories above go when they are empty. */
static int remove_cache(void *arg, const char *path, const char *folder, struct gfs_err *err)
{
    char dir[GFSI_UP_PATH_MAX];

    (void)arg;
    gfsi_up_path(dir, "%.*s/%.*s", GFSI_UP_PATH_MAX / 2, path, NAME_MAX, folder);

    int rc = gfsi_up_remove_tree(dir, err);

    for (int i = 0; rc == 0 && i < 3; i++) {
        *strrchr(dir, '/') = '\0';
        if (rmdir(dir) < 0 && errno != ENOENT) {
            break;
        }
    }

    return rc;
}

int gfsi_up_remove_caches(const char *dir, const struct gfsi_up_process *worker,
                          struct gfs_err *err)
{
    struct gfs_props *props = gfs_props_new();
    int rc = load(dir, worker, props, err);

    rc = rc < 0 ? rc : each_cache(props, remove_cache, NULL, err);
    gfs_props_free(props);
    return rc;
}

/* Whether a file is below a directory, or an error hides that. */
static bool may_have_file(int parent, const char *name)
{
    const int fd = openat(parent, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    DIR *dir gfs_auto_dir = fd >= 0 ? fdopendir(fd) : NULL;
    const struct dirent *e = NULL;

    if (fd < 0) {
        return errno != ENOENT; /* a file gives ENOTDIR */
    }
    if (dir == NULL) {
        close(fd);
        return true;
    }
    while ((errno = 0, e = readdir(dir)) != NULL) {
        if (strcmp(e->d_name, ".") != 0 && strcmp(e->d_name, "..") != 0 &&
            may_have_file(fd, e->d_name)) {
            return true;
        }
    }

    return errno != 0;
}

/* 1: a file may be below FOLDER/written. */
static int has_written(void *arg, const char *path, const char *folder, struct gfs_err *err)
{
    char dir[GFSI_UP_PATH_MAX];
    struct stat st;

    (void)arg;
    (void)err;
    gfsi_up_path(dir, "%.*s/%.*s/written", GFSI_UP_PATH_MAX / 2, path, NAME_MAX, folder);
    return stat(dir, &st) == 0 ? may_have_file(AT_FDCWD, dir) : errno != ENOENT && errno != ENOTDIR;
}

bool gfsi_up_has_written(const char *dir, const struct gfsi_up_process *worker)
{
    struct gfs_props *props = gfs_props_new();
    const bool found =
        load(dir, worker, props, NULL) != 0 || each_cache(props, has_written, NULL, NULL) == 1;

    gfs_props_free(props);
    return found;
}

/* ---- other paths than the last time ---- */

struct place {
    const char *path, *folder;
};

/* 1: it is this one. */
static int is_place(void *arg, const char *path, const char *folder, struct gfs_err *err)
{
    const struct place *place = arg;

    (void)err;
    return strcmp(place->path, path) == 0 && strcmp(place->folder, folder) == 0;
}

/* `arg`: the configuration that the worker is to have. */
static int check_cache(void *arg, const char *path, const char *folder, struct gfs_err *err)
{
    struct place place = {path, folder};

    return each_cache(arg, is_place, &place, NULL) == 1
               ? 0
               : gfs_err_set(
                     err, GFS_EPRECONDITION,
                     "the origin lacked changes when it was stopped, and they are in %s: start it "
                     "with this path, and change the path once the origin has everything",
                     path);
}

static int check_worker(const char *dir, const struct gfsi_up_process *worker,
                        const struct gfs_pod *pod, struct gfs_err *err)
{
    struct gfs_props *former = gfs_props_new();
    struct gfs_props *wanted = gfs_props_new();
    struct gfs_buf text gfs_auto_buf;
    int rc = load(dir, worker, former, err);

    gfs_buf_init(&text, PROPERTIES_MAX);
    gfs_properties_print(&pod->properties, &text);
    rc = rc < 0 ? rc : wanted == NULL ? GFS_ENOMEM : text.error;
    rc = rc < 0 ? rc : gfs_props_parse(wanted, gfs_buf_str(&text), text.len, pod->name, err);
    rc = rc < 0 ? rc : each_cache(former, check_cache, wanted, err);
    gfs_props_free(former);
    gfs_props_free(wanted);
    return rc;
}

int gfsi_up_check_caches(const char *dir, const struct gfs_plan *plan, struct gfs_err *err)
{
    struct gfsi_up_processes list gfsi_auto_up_processes = {0};

    if (gfsi_up_check_saved(dir, NULL) == 0) {
        return 0;
    }

    int rc = gfsi_up_list(dir, &list, err);

    for (size_t i = 0; i < list.n; i++) {
        for (size_t p = 0; rc == 0 && p < plan->n_pods; p++) {
            if (strcmp(plan->pods[p].name, list.items[i].name) == 0 &&
                list.items[i].role == GFSI_UP_WORKER) {
                rc = check_worker(dir, &list.items[i], &plan->pods[p], err);
            }
        }
    }

    return rc;
}
