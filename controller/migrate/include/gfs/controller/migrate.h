/* Takes a cluster over from Fluid 1.0.8 or earlier, and gives it back: README.md. */
#ifndef GFS_CONTROLLER_MIGRATE_H
#define GFS_CONTROLLER_MIGRATE_H

#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

#include <gfs/base/err.h>
#include <gfs/controller/kubernetes.h>

#ifdef __cplusplus
extern "C" {
#endif

/* Borrowed for the call. */
struct gfs_migrate_opts {
    const char *ns;        /* of Fluid's controllers, and of this project's */
    const char *runtime;   /* "NS/NAME": only this one; "": all */
    const char *persisted; /* "NS/NAME,...": writable data sets whose origins have everything */
    bool dry_run;          /* says what it would do, and writes nothing */
    bool undo;
    int64_t timeout_ns; /* of waiting for pods, for each step */
    /* kubeconfig, and what runtimes may name, as the controllers will be told */
    const struct gfs_kubernetes_opts *place;
    FILE *out;
};

/* 0: all is done. 1: it is the caller's turn, and `out` says what to do. GFS_EPRECONDITION: something is in the way,
 * and nothing was changed; `out` says what. Other errors: the next call goes on where this one stopped. */
int gfs_migrate(const struct gfs_migrate_opts *opts, struct gfs_err *err);

#ifdef __cplusplus
}
#endif
#endif
