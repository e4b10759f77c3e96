/* The Kubernetes platform: the objects of a Dataset and a GooseFSRuntime as StatefulSets,
 * DaemonSets, Services and volumes of a cluster. */
#ifndef GFS_CONTROLLER_KUBERNETES_H
#define GFS_CONTROLLER_KUBERNETES_H

#include <stdbool.h>
#include <stdio.h>

#include <gfs/base/err.h>
#include <gfs/controller/object.h>

#ifdef __cplusplus
extern "C" {
#endif

enum {
    GFS_CONTROLLER_DATASET = 1,
    GFS_CONTROLLER_RUNTIME = 2, /* and DataLoads */
    GFS_CONTROLLER_PROCESS = 4, /* DataProcesses: it needs the right to create Jobs */
    GFS_CONTROLLER_ALL = 7,
};

/* Where the documents put caches and journals. */
#define GFS_KUBERNETES_PATHS "/mnt/*,/data*,/cache*,/dev/shm,/var/lib/goosefs"

/* Borrowed for the call. */
struct gfs_kubernetes_opts {
    const char *kubeconfig; /* "": the pod's service account */
    unsigned controllers;   /* GFS_CONTROLLER_..., or-ed */
    bool leader_elect;      /* work only while holding the Lease */
    const char *lease_ns;   /* "fluid-system" */
    const char *identity;   /* in the Lease; the pod's name */
    const char *image;      /* this controller's, and of runtimes that name none */
    const char
        *allowed_paths; /* directories of nodes for caches and journals: patterns, separated by
                                 * commas; "*" is not "/" */
    const char
        *allowed_images;    /* beside `image` with any tag: the same, with or without a tag; "*" is
                                 * anything */
    const char *mount_root; /* "/runtime-mnt" on every node */
    /* Of the node plugin. NULL: GFS_CSI_DRIVER, which is Fluid's. Another one: Fluid itself runs in this cluster, too.
     * Then a Dataset is ours only while it has a GooseFSRuntime and belongs to no other runtime. */
    const char *csi_driver;
    const char *selinux_type;   /* of pods that use directories of nodes; NULL or "": the default */
    const char *priority_class; /* of masters and workers; NULL or "": none */
    const char *pull_secrets;   /* for images of runtimes: names, separated by commas; "": none */
    bool launch_pod;            /* clients run in pods NAME-fuse-xxxxx; false: the keeper's pods */
    const char *metrics_addr;   /* "0.0.0.0:8080" for /metrics and /healthz; "": off */
    bool webhook; /* the runtimes' controller renews the certificate of gfs_webhook_run */
};

/* Runs until SIGTERM or SIGINT: 0. GFS_EABORTED when leadership was lost: start again. Other
 * errors: no usable credentials, an address in use. The caller has started no thread. */
int gfs_kubernetes_run(const struct gfs_kubernetes_opts *opts, struct gfs_err *err);

/* What a cluster would say of a Dataset and its GooseFSRuntime. One of them may be NULL: it is taken for one that
 * says nothing. An operation may stand for the first, and the Dataset that it names for the second. `opts` has the image, what is allowed, and the mount root. 0, or why they are refused. */
int gfs_kubernetes_validate(const struct gfs_object *dataset, const struct gfs_object *runtime,
                            const struct gfs_kubernetes_opts *opts, struct gfs_err *err);
/* Warns of its fields that have no effect there. Once for an object. */
void gfs_kubernetes_warn(struct gfs_object *object, const struct gfs_kubernetes_opts *opts,
                         const char *file, FILE *out);

#ifdef __cplusplus
}
#endif
#endif
