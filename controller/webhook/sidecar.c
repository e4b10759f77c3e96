/* Clients in the pods that use them, for nodes without the node plugin. Each is a native sidecar: it runs before the other
 * containers begin, and ends after them.
 *
 * The claim stays in the pod, though no container has it any more: kubelet mounts only what containers use, and so the
 * data set can't be deleted under the pod. */
#include <stdio.h>
#include <string.h>

#include <gfs/kube/client.h>
#include <gfs/kube/named.h>

#include "webhook/review.h"

/* Where the client shows the mount. A directory of the volume, not the volume itself: kubelet can't start a container whose
 * volume is a mount that has ended, and it measures volumes file by file, but not other mounts in them. */
#define SHARED "/pod"
#define MOUNT  "data"

/* Why kubelet has to mount it; NULL: the pod can. */
static const char *obstacle(const struct gfsi_webhook_pod *pod, const struct gfsi_webhook_volume *v)
{
    const json_t *spec = json_object_get(pod->before, "spec");

    if (strcmp(v->cache.ns, pod->ns) != 0) {
        return "the certificate of its clients is in another namespace";
    }
    if (strcmp(v->cache.name, v->claim) != 0) {
        return "a sidecar can't restrict the data set to a dataset:// view";
    }
    if (v->cache.client == NULL) {
        return "its clients are not known yet";
    }
    if (json_is_false(json_object_get(spec, "hostUsers"))) {
        return "with hostUsers: false a pod can't mount it";
    }
    if (json_is_true(json_object_get(spec, "hostNetwork")) &&
        strcmp(gfs_kube_text(spec, "dnsPolicy", NULL), "ClusterFirstWithHostNet") != 0) {
        return "with hostNetwork a sidecar needs dnsPolicy: ClusterFirstWithHostNet";
    }

    return NULL;
}

/* ---- the container ---- */

/* The client's configuration and certificate. No other container of the pod has these volumes, so everybody in this one may
 * read them: the client's group is not the pod's. Directories of the node stay away. */
static json_t *bring_volumes(const json_t *client, const char *name, json_t *volumes)
{
    const json_t *container = json_array_get(json_object_get(client, "containers"), 0);
    json_t *mounts = json_array(), *mount = NULL;
    size_t i = 0;

    json_array_foreach(json_object_get(container, "volumeMounts"), i, mount)
    {
        const char *old = gfs_kube_text(mount, "name", NULL);
        const json_t *volume = gfs_kube_named(json_object_get(client, "volumes"), old);
        json_t *secret = json_object_get(volume, "secret");

        if (secret != NULL || json_object_get(volume, "configMap") != NULL) {
            json_t *volume_copy = json_deep_copy(volume), *mount_copy = json_deep_copy(mount);
            json_auto_t *new_name = json_sprintf("%s-%s", name, old);

            json_object_set(volume_copy, "name", new_name);
            json_object_set(mount_copy, "name", new_name);
            if (secret != NULL) {
                json_object_set_new(json_object_get(volume_copy, "secret"), "defaultMode",
                                    json_integer(0444));
            }
            json_array_append_new(volumes, volume_copy);
            json_array_append_new(mounts, mount_copy);
        }
    }

    json_array_append_new(mounts, json_pack("{s:s, s:s, s:s}", "name", name, "mountPath", SHARED,
                                            "mountPropagation", "Bidirectional"));
    return mounts;
}

/* privileged: Kubernetes lets no other container mount something for the rest of its pod. The client itself runs without
 * rights. */
static json_t *sidecar(const json_t *client, const char *name, json_t *mounts, bool read_only)
{
    const json_t *like = json_array_get(json_object_get(client, "containers"), 0);
    json_t *container = json_pack(
        "{s:s, s:s, s:[s, s, s, s], s:{s:b, s:i, s:b}, s:{s:{s:[s, s, s]}, s:i, s:i}, s:s, s:o}",
        "name", name, "restartPolicy", "Always", "command", "goosefs", "fluid", "sidecar",
        SHARED "/" MOUNT, "securityContext", "privileged", 1, "runAsUser", 0, "runAsNonRoot", 0,
        "startupProbe", "exec", "command", "bash", "-c", "[ -e /run/goosefs/shown ]",
        "periodSeconds", 1, "failureThreshold", 600, "terminationMessagePolicy",
        "FallbackToLogsOnError", "volumeMounts", mounts);

    for (size_t i = 0; i < 4; i++) {
        static const char *const same[] = {"image", "imagePullPolicy", "env", "resources"};
        json_t *value = json_object_get(like, same[i]);

        if (value != NULL) {
            json_object_set_new(container, same[i], json_copy(value));
        }
    }

    /* The mount of a restarted sidecar reaches running containers with its own flags, whatever theirs were. */
    if (read_only) {
        json_array_append_new(
            gfsi_webhook_member(container, "env", json_array),
            json_pack("{s:s, s:s}", "name", "GOOSEFS_SIDECAR_READ_ONLY", "value", "true"));
    }

    return container;
}

static void add_pull_secrets(const json_t *client, json_t *spec)
{
    json_t *secret = NULL;
    size_t i = 0;

    json_array_foreach(json_object_get(client, "imagePullSecrets"), i, secret)
    {
        json_t *list = gfsi_webhook_member(spec, "imagePullSecrets", json_array);

        if (gfs_kube_named(list, gfs_kube_text(secret, "name", NULL)) == NULL) {
            json_array_append(list, secret);
        }
    }
}

/* ---- the other containers ---- */

static void lead(json_t *mount, const char *key)
{
    const char *path = gfs_kube_text(mount, key, NULL);

    if (path[0] != '\0') {
        json_object_set_new(mount, key, json_sprintf(MOUNT "/%s", path));
    }
}

static bool is_written(const json_t *containers, const char *volume)
{
    json_t *container = NULL, *mount = NULL;
    size_t c = 0, m = 0;

    json_array_foreach(containers, c, container)
    {
        json_array_foreach(json_object_get(container, "volumeMounts"), m, mount)
        {
            if (strcmp(gfs_kube_text(mount, "name", NULL), volume) == 0 &&
                !json_is_true(json_object_get(mount, "readOnly"))) {
                return true;
            }
        }
    }

    return false;
}

/* From the claim to the sidecar's volume. */
static void redirect(json_t *containers, const char *volume, const char *name, bool read_only)
{
    json_t *container = NULL, *mount = NULL;
    size_t c = 0, m = 0;

    json_array_foreach(containers, c, container)
    {
        json_array_foreach(json_object_get(container, "volumeMounts"), m, mount)
        {
            if (strcmp(gfs_kube_text(mount, "name", NULL), volume) != 0) {
                continue;
            }
            json_object_set_new(mount, "name", json_string(name));
            lead(mount, "subPath");
            lead(mount, "subPathExpr");
            if (gfs_kube_text(mount, "subPath", NULL)[0] == '\0' &&
                gfs_kube_text(mount, "subPathExpr", NULL)[0] == '\0') {
                json_object_set_new(mount, "subPath", json_string(MOUNT));
            }
            if (read_only) {
                json_object_set_new(mount, "readOnly", json_true());
            } else if (json_is_true(json_object_get(mount, "readOnly"))) {
                /* The mount of a restarted sidecar would arrive writable. */
                json_object_set_new(mount, "mountPropagation", json_string("None"));
            }
            gfsi_webhook_propagate(mount);
        }
    }
}

static void serve(const struct gfsi_webhook_pod *pod, const struct gfsi_webhook_volume *v, int n)
{
    json_t *spec = json_object_get(pod->json, "spec");
    json_t *volumes = json_object_get(spec, "volumes");
    json_t *first = gfsi_webhook_member(spec, "initContainers", json_array);
    bool read_only =
        json_is_true(gfs_kube_at(gfs_kube_named(volumes, v->name), "persistentVolumeClaim",
                                 "readOnly", NULL)) ||
        (!is_written(first, v->name) && !is_written(json_object_get(spec, "containers"), v->name));
    char name[32], label[GFS_LABEL_KEY_MAX];

    snprintf(name, sizeof(name), "fluid-fuse-%d", n);
    redirect(first, v->name, name, read_only);
    redirect(json_object_get(spec, "containers"), v->name, name, read_only);
    json_array_append_new(volumes, json_pack("{s:s, s:{}}", "name", name, "emptyDir"));
    json_array_insert_new(
        first, (size_t)n,
        sidecar(v->cache.client, name, bring_volumes(v->cache.client, name, volumes), read_only));
    add_pull_secrets(v->cache.client, spec);

    /* Masters and workers let its connections in by this: objects/runtime.yaml. */
    gfs_label_key(GFS_WEBHOOK_CLIENT, v->cache.ns, v->cache.name, label);
    json_object_set_new(gfs_kube_at(pod->json, "metadata", "labels", NULL), label,
                        json_string("true"));
}

void gfsi_webhook_add_sidecars(struct gfsi_webhook_pod *pod)
{
    int n = 0;

    if (strcmp(gfsi_webhook_label(pod, GFS_WEBHOOK_INJECTED), "true") == 0) {
        return;
    }
    for (size_t i = 0; i < pod->n_volumes; i++) {
        const struct gfsi_webhook_volume *v = &pod->volumes[i];
        const char *why = v->cache.plugin_everywhere ? NULL : obstacle(pod, v);

        if (why != NULL) {
            json_array_append_new(
                pod->warnings,
                json_sprintf("claim %.63s gets no sidecar, so the pod's node needs the node "
                             "plugin: %s",
                             v->claim, why));
        } else if (!v->cache.plugin_everywhere) {
            serve(pod, v, n++);
        }
    }
    if (n > 0) {
        json_object_set_new(gfs_kube_at(pod->json, "metadata", "labels", NULL),
                            GFS_WEBHOOK_INJECTED, json_string("true"));
    }
}
