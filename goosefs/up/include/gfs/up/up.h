/* `goosefs up` and its companions: a data set on one machine, without Kubernetes. Processes are
 * started from the same two objects and the same plan as in a cluster, and supervised.
 *
 * Below the state directory each data set has a directory of its own, named after it. */
#ifndef GFS_UP_UP_H
#define GFS_UP_UP_H

#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>

#include <gfs/base/err.h>

#ifdef __cplusplus
extern "C" {
#endif

#define GFS_UP_STATE_DIR   "/var/lib/goosefs"
#define GFS_UP_WORKERS_MAX 16 /* that are made for an ORIGIN: each has 10 GiB of this machine */

struct gfs_up_opts {
    const char *state_dir;
    const char *const *files; /* manifests with a Dataset and its GooseFSRuntime; "-": stdin */
    size_t n_files;
    const char *origin;         /* instead of files: makes the two objects */
    const char *const *options; /* "NAME=VALUE": properties of the origin */
    size_t n_options;
    const char *const *properties; /* "NAME=VALUE": of the processes that are started for it */
    size_t n_properties;
    const char *mount;     /* where the data set appears; NULL: in its state directory */
    bool writable;         /* the data set that is made for ORIGIN can be changed */
    int workers;           /* ... and has so many; 0: one */
    bool allow_other;      /* origins without modes of their own are open to all local users */
    bool detach;           /* return once it can be read; a process in the background goes on */
    const char *log_level; /* of all processes that are started; NULL: what they take by default */
    FILE *out, *err;
    FILE *screen; /* what `out` writes to, for moving the cursor if it is a terminal; may be NULL */
};

/* Runs until SIGINT or SIGTERM, then stops everything. Processes that an earlier, killed call left
 * are taken over when they are still wanted, else stopped. GFS_EINVAL: the objects are wrong, `err`
 * stream says where. Forks: call it before any thread is started. */
int gfs_up_run(const struct gfs_up_opts *opts, struct gfs_err *err);

/* Every data set that is up, with its processes; `json`: for programs. */
int gfs_up_ps(const char *state_dir, bool json, FILE *out, struct gfs_err *err);

/* Calls `each` with the files that the processes of all data sets have: what they printed, or their configurations, which may
 * have secrets. Stops at its first value other than 0, and returns that. */
enum gfs_up_files { GFS_UP_LOGS, GFS_UP_CONFIGURATIONS };
typedef int (*gfs_up_file_fn)(void *arg, const char *data_set, const char *path);
int gfs_up_each_file(const char *state_dir, enum gfs_up_files which, gfs_up_file_fn each, void *arg,
                     struct gfs_err *err);

/* Becomes a tail(1) of what processes printed; `name` is one of them or a data set, NULL: all.
 * Returns only when it cannot. */
int gfs_up_logs(const char *state_dir, const char *name, bool follow, struct gfs_err *err);

/* What becomes of journals and caches. */
enum gfs_up_volumes {
    GFS_UP_KEEP,
    GFS_UP_REMOVE_SAVED, /* removed when the origin has all that was written */
    GFS_UP_REMOVE,
};

/* Stops a data set, NULL: the only one there is. */
int gfs_up_down(const char *state_dir, const char *name, enum gfs_up_volumes volumes, FILE *out,
                struct gfs_err *err);

#ifdef __cplusplus
}
#endif
#endif
