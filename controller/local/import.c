/* The state directory has the objects of each data set in objects/. In version 2, up/ is a state directory of `goosefs up`
 * already; version 1 is converted to that (version1.c). */
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/file.h>
#include <gfs/base/str.h>
#include <gfs/controller/object.h>

#include "local/local_priv.h"

#define VERSION_1 "fluid-local 1\n"
#define VERSION_2 "fluid-local 2\n"
#define DATASETS  "objects/dataset."
#define RUNTIMES  "objects/goosefsruntime."

struct import {
    char state[PATH_MAX];
    char mount_root[PATH_MAX];
    FILE *out;
    FILE *findings;
};

char *gfsi_local_format(char *out, const char *fmt, ...)
{
    va_list ap;

    va_start(ap, fmt);
    if (vsnprintf(out, PATH_MAX, fmt, ap) >= PATH_MAX) {
        out[0] = '\0'; /* names no file, whereas a part of the path might */
    }
    va_end(ap);
    return out;
}

/* ---- one data set ---- */

/* Appends an option and its value to a command line for a shell. */
static void print_option(FILE *out, const char *option, const char *value)
{
    fprintf(out, " %s '", option);
    for (; *value != '\0'; value++) {
        if (*value == '\'') {
            fputs("'\\'", out);
        }
        fputc(*value, out);
    }
    fputc('\'', out);
}

static int load(const struct import *im, const char *file, enum gfs_object_kind kind,
                struct gfs_object **out, struct gfs_err *err)
{
    struct gfs_manifest *manifest = NULL;
    int rc = gfs_manifest_load(file, "default", im->findings, &manifest, err);

    if (rc == 0 && manifest->n == 1 && manifest->objects[0]->kind == kind) {
        *out = gfs_manifest_take(manifest, 0);
    } else if (rc == 0) {
        rc = gfs_err_set(err, GFS_EINVAL, "%s is not one %s", file,
                         gfs_object_kind_names(kind)->kind);
    }

    gfs_manifest_free(manifest);
    return rc;
}

static int import_dataset(const struct import *im, const char *dataset_file,
                          const char *runtime_file, struct gfs_err *err)
{
    struct gfs_object *dataset = NULL;
    struct gfs_object *runtime = NULL;
    struct gfs_plan *plan = NULL;
    int rc = load(im, dataset_file, GFS_KIND_DATASET, &dataset, err);

    rc = rc < 0 ? rc : load(im, runtime_file, GFS_KIND_RUNTIME, &runtime, err);
    if (dataset != NULL && runtime != NULL) {
        const char *key = strcmp(dataset->ns, "default") == 0
                              ? dataset->name
                              : GFSI_PATH("%s.%s", dataset->ns, dataset->name);
        const struct gfs_facts facts = {.mount_root = im->mount_root,
                                        .hosts_file = "",
                                        .pods_dir = GFSI_PATH("%s/up/%s/pods", im->state, key),
                                        .tls_dir = ""};

        rc = gfs_desired(dataset, runtime, &facts, &plan, err);
        rc = rc < 0 ? rc : gfsi_local_move_dataset(dataset, key, plan, err);
    }

    if (rc == 0 && plan != NULL) {
        fputs("goosefs up --detach", im->out);
        print_option(im->out, "--state-dir", GFSI_PATH("%s/up", im->state));
        print_option(im->out, "-f", dataset_file);
        print_option(im->out, "-f", runtime_file);
        print_option(im->out, "--mount", plan->fuse_path);
        fputc('\n', im->out);
    }

    gfs_plan_free(plan);
    gfs_object_free(runtime);
    gfs_object_free(dataset);
    return rc;
}

/* Returns how many have failed. A Dataset without a runtime has stored nothing. */
static size_t import_all(const struct import *im)
{
    glob_t files = {0};
    size_t failed = 0;

    glob(DATASETS "*.json", 0, NULL, &files);
    for (size_t i = 0; i < files.gl_pathc; i++) {
        const char *name = files.gl_pathv[i] + strlen(DATASETS);
        const char *dataset = GFSI_PATH("%s/" DATASETS "%s", im->state, name);
        const char *runtime = GFSI_PATH("%s/" RUNTIMES "%s", im->state, name);
        struct gfs_err err = GFS_ERR_INIT;

        if (access(runtime, F_OK) < 0 && errno == ENOENT) {
            fprintf(im->findings, "%s has no GooseFSRuntime, so there is nothing to start\n",
                    dataset);
            continue;
        }

        const int rc = import_dataset(im, dataset, runtime, &err);

        if (rc < 0) {
            fprintf(im->findings, "cannot import %s: %s\n", dataset, gfs_err_text(&err, rc));
            failed++;
        }
    }

    globfree(&files);
    return failed;
}

/* ---- the directory ---- */

/* Symbolic links stay: `goosefs up` knows its processes by the path as the former controller spelled it. */
static int make_absolute(const char *dir, char out[PATH_MAX], struct gfs_err *err)
{
    char *cwd gfs_auto_free = getcwd(NULL, 0);
    const char *path = GFSI_PATH("%s/%s", dir[0] != '/' && cwd != NULL ? cwd : "", dir);
    const int rc = gfs_path_normalize(path, out, PATH_MAX);

    return rc < 0 ? gfs_err_set(err, rc, "'%.100s' is not a usable path", dir) : 0;
}

/* Enters the directory, and takes the lock that the former controller holds while it runs. */
static int enter(const char *state, int *out_lock, struct gfs_err *err)
{
    if (chdir(state) < 0 || access("version", R_OK) < 0) {
        return gfs_err_set_errno(err, errno, "%s is no state directory of --platform=local", state);
    }

    int lock gfs_auto_fd = open("lock", O_RDWR | O_CREAT | O_CLOEXEC, 0600);

    if (lock < 0) {
        return gfs_err_set_errno(err, errno, "cannot open %s/lock", state);
    }
    if (flock(lock, LOCK_EX | LOCK_NB) < 0) {
        return gfs_err_set(err, GFS_EBUSY, "another fluid-controller uses %s: stop it first",
                           state);
    }

    *out_lock = GFS_TAKE_FD(lock);
    return 0;
}

/* Version 2 is written before anything moves: the release of version 1 must not start on half an import. */
static int raise_version(const char *state, struct gfs_err *err)
{
    const char *file = GFSI_PATH("%s/version", state);
    struct gfs_buf text gfs_auto_buf;

    gfs_buf_init(&text, 256);

    int rc = gfs_file_read(file, &text, err);
    const char *version = gfs_buf_str(&text);

    if (rc < 0 || strcmp(version, VERSION_2) == 0) {
        return rc;
    }
    if (strcmp(version, VERSION_1) != 0) {
        return gfs_err_set(err, GFS_EUNSUPPORTED, "%s has the unknown version '%.*s'", state,
                           (int)strcspn(version, "\n"), version);
    }

    rc = gfsi_local_check_stopped(state, err);
    return rc < 0 ? rc : gfs_file_write_atomic(file, VERSION_2, strlen(VERSION_2), 0644, err);
}

int gfs_local_import(const char *state_dir, const char *mount_root, FILE *out, FILE *findings,
                     struct gfs_err *err)
{
    struct import im = {.out = out, .findings = findings};
    int lock gfs_auto_fd = -1;
    int rc = make_absolute(state_dir, im.state, err);

    rc = rc < 0 ? rc : make_absolute(mount_root, im.mount_root, err);
    rc = rc < 0 ? rc : enter(im.state, &lock, err);
    rc = rc < 0 ? rc : raise_version(im.state, err);
    if (rc < 0) {
        return rc;
    }

    const size_t failed = import_all(&im);

    return failed == 0 ? gfsi_local_move_rest(err)
                       : gfs_err_set(err, GFS_EINVAL,
                                     "data sets that were not imported: %zu. Their journals and "
                                     "caches are kept: mend the cause, and run this again",
                                     failed);
}
