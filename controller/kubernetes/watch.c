/* What is watched, what of it is kept, and whose rounds a change starts. */
#include <signal.h>
#include <stdio.h>
#include <string.h>

#include <gfs/base/clock.h>
#include <gfs/base/log.h>
#include <gfs/controller/webhook.h>

#include "kubernetes/kube_priv.h"
#include "kubernetes/mount_failures.h"
#include "kubernetes/objects/journal.h"
#include "kubernetes/plugin.h"
#include "kubernetes/refusals.h"

#define WARN_SECONDS 60 /* without a list */

static const struct gfs_kube_selector ALL = {0};
static const struct gfs_kube_selector OURS = {.labels = "fluid.io/managed-by=fluid"};
static const struct gfs_kube_selector PLUGIN = {.labels = "app=" GFSI_KUBE_PLUGIN};
static const struct gfs_kube_selector SIDECARS = {.labels = GFS_WEBHOOK_INJECTED "=true"};
static const struct gfs_kube_selector FAILED_MOUNTS = {
    .fields = "involvedObject.kind=Pod,reason=" GFSI_KUBE_FAILED_MOUNT};

/* Whole objects would take ten times the memory. */
static const struct {
    const struct gfs_kube_resource *resource;
    const struct gfs_kube_selector *selector;
    const char *keep[10];
} KINDS[GFSI_KUBE_KINDS] = {
    [GFSI_KUBE_DATASETS] = {&gfs_kube_datasets,
                            &ALL,
                            {"apiVersion", "kind", "metadata", "spec", "status"}},
    [GFSI_KUBE_RUNTIMES] = {&gfs_kube_goosefsruntimes,
                            &ALL,
                            {"apiVersion", "kind", "metadata", "spec", "status"}},
    [GFSI_KUBE_PODS] = {&gfs_kube_pods,
                        &OURS,
                        {"metadata", "spec.nodeName", "status.phase", "status.reason",
                         "status.message", "status.podIP", "status.conditions",
                         "status.containerStatuses", "status.initContainerStatuses"}},
    [GFSI_KUBE_SERVICES] = {&gfs_kube_services, &OURS, {"metadata"}},
    [GFSI_KUBE_CONFIGMAPS] = {&gfs_kube_configmaps, &OURS, {"metadata"}},
    [GFSI_KUBE_STATEFULSETS] = {&gfs_kube_statefulsets, &OURS, {"metadata", "status"}},
    [GFSI_KUBE_REPLICASETS] = {&gfs_kube_replicasets,
                               &OURS,
                               {"metadata", "spec.replicas", "spec.template.metadata.annotations",
                                "status"}},
    [GFSI_KUBE_DAEMONSETS] = {&gfs_kube_daemonsets,
                              &OURS,
                              {"metadata", "spec.template.spec.nodeSelector", "status"}},
    [GFSI_KUBE_PLUGINS] = {&gfs_kube_daemonsets,
                           &PLUGIN,
                           {"metadata", "spec.updateStrategy", "status"}},
    [GFSI_KUBE_BUDGETS] = {&gfs_kube_poddisruptionbudgets, &OURS, {"metadata"}},
    [GFSI_KUBE_POLICIES] = {&gfs_kube_networkpolicies, &OURS, {"metadata"}},
    [GFSI_KUBE_VOLUMES] = {&gfs_kube_persistentvolumes,
                           &OURS,
                           {"metadata", "spec.claimRef", "spec.accessModes", "spec.hostPath",
                            "status.phase"}},
    [GFSI_KUBE_CLAIMS] = {&gfs_kube_persistentvolumeclaims,
                          &OURS,
                          {"metadata", "spec.storageClassName", "spec.volumeName",
                           "spec.resources"}},
    [GFSI_KUBE_SIDECARS] = {&gfs_kube_pods,
                            &SIDECARS,
                            {"metadata.name", "metadata.namespace", "metadata.uid",
                             "metadata.resourceVersion", "metadata.labels", "status.phase"}},
    [GFSI_KUBE_NODES] = {&gfs_kube_nodes,
                         &ALL,
                         {"metadata.name", "metadata.uid", "metadata.resourceVersion",
                          "metadata.labels", "spec.taints"}},
    [GFSI_KUBE_EVENTS] = {&gfs_kube_events,
                          &FAILED_MOUNTS,
                          {"metadata", "involvedObject", "reason", "message", "source",
                           "lastTimestamp"}},
    [GFSI_KUBE_LOADS] = {&gfs_kube_dataloads,
                         &ALL,
                         {"apiVersion", "kind", "metadata", "spec", "status"}},
    [GFSI_KUBE_PROCESSES] = {&gfs_kube_dataprocesses,
                             &ALL,
                             {"apiVersion", "kind", "metadata", "spec", "status"}},
    [GFSI_KUBE_BACKUPS] = {&gfs_kube_databackups,
                           &ALL,
                           {"apiVersion", "kind", "metadata", "spec", "status"}},
    [GFSI_KUBE_JOBS] = {&gfs_kube_jobs, &OURS, {"metadata", "status"}},
};

/* Whose rounds read that kind. */
static unsigned readers_of(enum gfsi_kube_kind kind)
{
    switch (kind) {
    case GFSI_KUBE_DATASETS:
        return GFS_CONTROLLER_DATASET | GFS_CONTROLLER_RUNTIME | GFS_CONTROLLER_PROCESS;
    case GFSI_KUBE_RUNTIMES: return GFS_CONTROLLER_DATASET | GFS_CONTROLLER_RUNTIME;
    case GFSI_KUBE_LOADS:
    case GFSI_KUBE_PROCESSES:
    case GFSI_KUBE_BACKUPS: return GFS_CONTROLLER_RUNTIME | GFS_CONTROLLER_PROCESS;
    case GFSI_KUBE_JOBS: return GFS_CONTROLLER_PROCESS;
    default: return GFS_CONTROLLER_RUNTIME;
    }
}

struct gfs_kube_informer *gfsi_kube_informer(const struct gfsi_kube *k,
                                             const struct gfs_kube_resource *resource)
{
    size_t kind = 0;

    while (KINDS[kind].resource != resource) {
        kind++;
    }

    return k->informers[kind];
}

static void wake(struct gfs_kube_queue *queue, const char *ns, const char *name)
{
    char key[GFS_KUBE_KEY_MAX];

    if (queue != NULL && name[0] != '\0') {
        snprintf(key, sizeof(key), "%s/%s", ns, name);
        gfs_kube_queue_add(queue, key);
    }
}

/* The node of a worker is labelled; so is the one a worker has left. */
static void wake_node(struct gfsi_kube *k, const json_t *pod)
{
    const char *node = gfs_kube_text(pod, "spec", "nodeName", NULL);

    if (node[0] != '\0' && strcmp(gfsi_kube_label(pod, "role"), "goosefs-worker") == 0) {
        gfs_kube_queue_add(k->nodes, node);
    }
}

static void tell(enum gfsi_kube_kind kind, const json_t *before, const json_t *now)
{
    const json_t *object = now != NULL ? now : before;
    const char *change = before == NULL ? "new" : "update";

    if (now == NULL) {
        change = "deleted";
    }

    gfs_debug("kubernetes", "object changed", "kind=%s object=%s/%s change=%s version=%s",
              KINDS[kind].resource->kind, gfs_kube_namespace(object), gfs_kube_name(object), change,
              gfs_kube_version(object));
}

/* Objects that belong to a runtime have its name in the label `release`. */
static void wake_owner(struct gfsi_kube *k, enum gfsi_kube_kind kind, const json_t *before,
                       const json_t *now)
{
    const json_t *object = now != NULL ? now : before;
    const char *ns = gfs_kube_namespace(object);
    const char *name = gfs_kube_name(object);
    const char *runtime = gfsi_kube_label(object, "release");

    switch (kind) {
    case GFSI_KUBE_DATASETS:
    case GFSI_KUBE_RUNTIMES:
        wake(k->datasets, ns, name);
        runtime = name;
        break;
    case GFSI_KUBE_PODS:
        wake_node(k, before);
        wake_node(k, now);
        ns = gfsi_kube_tenant(object, k->opts.lease_ns);
        break;
    case GFSI_KUBE_DAEMONSETS: ns = gfsi_kube_tenant(object, k->opts.lease_ns); break;
    case GFSI_KUBE_CLAIMS: /* a data set's, or a journal's */
        runtime = runtime[0] != '\0' ? runtime : name;
        break;
    case GFSI_KUBE_VOLUMES:
        ns = gfs_kube_text(object, "spec", "claimRef", "namespace", NULL);
        name = gfs_kube_text(object, "spec", "claimRef", "name", NULL);
        runtime = runtime[0] != '\0' ? runtime : name;
        break;
    default: break;
    }
    wake(k->runtimes, ns, runtime);
}

static bool wake_journals_owner(void *k, json_t *volume)
{
    wake_owner(k, GFSI_KUBE_VOLUMES, NULL, volume);
    return true;
}

/* An informer's handler. */
static void on_change(void *arg, json_t *before, json_t *now)
{
    const struct gfsi_kube_source *source = arg;
    struct gfsi_kube *k = source->kube;
    const json_t *object = now != NULL ? now : before;
    const char *ns = gfs_kube_namespace(object);
    const char *name = gfs_kube_name(object);

    if (source->kind == GFSI_KUBE_NODES) {
        if (now != NULL && !json_equal(gfs_kube_at(before, "metadata", "labels", NULL),
                                       gfs_kube_at(now, "metadata", "labels", NULL))) {
            gfsi_kube_note_mounts(k, source->kind, before, now);
            gfs_kube_queue_add(k->nodes, name);
        }
        /* A drain begins or ends. */
        if (json_array_size(gfs_kube_at(before, "spec", "taints", NULL)) !=
            json_array_size(gfs_kube_at(now, "spec", "taints", NULL))) {
            gfs_kube_informer_each_with(k->informers[GFSI_KUBE_VOLUMES], GFSI_KUBE_JOURNAL_NODE,
                                        name, wake_journals_owner, k);
        }
        return; /* without a word: kubelets write them all the time */
    }
    if (source->kind == GFSI_KUBE_SIDECARS) {
        gfsi_kube_note_mounts(k, source->kind, before, now);
        return;
    }
    if (source->kind == GFSI_KUBE_EVENTS) {
        gfsi_kube_mount_failed(k, now);
        return;
    }

    tell(source->kind, before, now);
    if (source->kind == GFSI_KUBE_PLUGINS) {
        gfsi_kube_plugin_changed(k, before, now);
        return;
    }
    if (source->kind == GFSI_KUBE_JOBS) {
        gfsi_kube_job_changed(k, object);
        return;
    }
    if (source->kind >= GFSI_KUBE_LOADS) {
        gfsi_kube_operation_changed(k, source->kind, before, now);
        return;
    }
    if (source->kind == GFSI_KUBE_DATASETS) {
        gfsi_kube_wake_operations(k, ns, name);
        gfsi_kube_reference_changed(k, before, now);
    }
    wake_owner(k, source->kind, before, now);
}

/* The signals are blocked, and read by the thread that waits here (run.c). */
static bool stop_signalled(void)
{
    sigset_t pending;

    return sigpending(&pending) == 0 &&
           (sigismember(&pending, SIGTERM) == 1 || sigismember(&pending, SIGINT) == 1);
}

int gfsi_kube_watch(struct gfsi_kube *k, struct gfs_err *err)
{
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < GFSI_KUBE_KINDS; i++) {
        if ((readers_of((enum gfsi_kube_kind)i) & k->opts.controllers) == 0) {
            continue;
        }
        k->sources[i] = (struct gfsi_kube_source){.kube = k, .kind = (enum gfsi_kube_kind)i};
        rc = gfs_kube_informer_new(k->client, KINDS[i].resource, KINDS[i].selector, on_change,
                                   &k->sources[i], &k->informers[i], err);
        if (rc == 0) {
            gfs_kube_informer_keep(k->informers[i], KINDS[i].keep);
            gfs_kube_informer_on_refusal(k->informers[i], gfsi_kube_watch_refused);
        }
    }
    /* All are there before the first one's handler looks into another. */
    for (size_t i = 0; rc == 0 && i < GFSI_KUBE_KINDS; i++) {
        rc = k->informers[i] != NULL ? gfs_kube_informer_start(k->informers[i], err) : 0;
    }

    return rc;
}

int gfsi_kube_await_lists(struct gfsi_kube *k, struct gfs_err *err)
{
    for (size_t i = 0; i < GFSI_KUBE_NODES; i++) {
        int seconds = 0;

        /* Nothing may be decided on half a view; the API server will come. */
        while (k->informers[i] != NULL &&
               !gfs_kube_informer_wait_synced(k->informers[i], gfs_clock_mono() + GFS_NS_PER_S)) {
            if (stop_signalled()) {
                return gfs_err_set(err, GFS_ECANCELLED, "stopped");
            }
            if (++seconds % WARN_SECONDS == 0) {
                gfs_warn("kubernetes", "no list of objects yet", "kind=%s",
                         KINDS[i].resource->kind);
            }
        }
    }

    return 0;
}
