/* The webhook that the API server asks before it creates a pod: pods that use a data set get affinity to the
 * nodes with its cache, or a client of their own. docs/reference/fluid.md has the labels. */
#ifndef GFS_CONTROLLER_WEBHOOK_H
#define GFS_CONTROLLER_WEBHOOK_H

#include <stdbool.h>
#include <stddef.h>

#include <jansson.h>

#include <gfs/base/buf.h>
#include <gfs/base/err.h>

#ifdef __cplusplus
extern "C" {
#endif

/* Of its Service, its MutatingWebhookConfiguration, and the Secret with its certificate. */
#define GFS_WEBHOOK_NAME "goosefs-webhook"
#define GFS_WEBHOOK_PATH "/mutate-pods"

/* Label of pods with a client of their own, with namespace and name of the cache behind it (gfs_label_key). */
#define GFS_WEBHOOK_CLIENT "fluid.io/f-"
/* Fluid's label of all such pods; its value is "true". */
#define GFS_WEBHOOK_INJECTED "done.sidecar.fluid.io/inject"

/* Whose cache pods use that have this claim: a data set's own, or that of the one it refers to. False: none of ours. */
struct gfs_webhook_cache {
    char ns[64], name[64];
    bool plugin_everywhere; /* each node of the cluster has the node plugin */
    /* New references, or NULL. */
    json_t *affinity; /* where workers may be: status.cacheAffinity of the runtime */
    json_t *client;   /* spec of the pods in which its clients run */
};
typedef bool (*gfs_webhook_find)(void *arg, const char *ns, const char *claim,
                                 struct gfs_webhook_cache *out);

/* The answer to an AdmissionReview, `question`: always that the pod may be created, and how it is changed. Pure but
 * for `find`. GFS_EINVAL: it is none; GFS_ENOMEM. */
int gfs_webhook_review(const char *question, size_t len, gfs_webhook_find find, void *arg,
                       struct gfs_buf *answer);

/* Borrowed for the call. */
struct gfs_webhook_opts {
    const char *kubeconfig;   /* "": the pod's service account */
    const char *ns;           /* of the Secret with the certificate: "fluid-system" */
    const char *listen;       /* "[::]:9443" */
    const char *metrics_addr; /* "0.0.0.0:8080" for /metrics, /healthz and /readyz; "": off */
};

/* Serves until SIGTERM or SIGINT: 0. Errors: no usable credentials, an address in use. The caller has started no
 * thread. */
int gfs_webhook_run(const struct gfs_webhook_opts *opts, struct gfs_err *err);

#ifdef __cplusplus
}
#endif
#endif
