/* What `get` shows and `wait` looks at: each resource as objects and as rows. */
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/str.h>
#include <gfs/base/version.h>

#include "kubernetes/kube_priv.h"
#include "local/local_priv.h"

#define TEXT(object, ...) gfs_kube_text(object, __VA_ARGS__, NULL)
#define AGE(since_ms)                                                                              \
    gfs_clock_format_age((gfs_clock_wall_ms() - (since_ms)) / 1000, (char[32]){0}, 32)

/* Takes `object` and `cells`. */
static void add(json_t *items, const char *ns, const char *name, int64_t created_ms, bool ready,
                json_t *object, json_t *cells)
{
    json_t *metadata = json_object_get(object, "metadata");
    char when[32];

    json_object_set_new(metadata, "name", json_string(name));
    json_object_set_new(metadata, "namespace", ns[0] != '\0' ? json_string(ns) : NULL);
    json_object_set_new(metadata, "creationTimestamp",
                        json_string(gfs_clock_format_rfc3339(created_ms, when, sizeof(when))));
    json_array_append_new(items, json_pack("{s:s,s:s,s:b,s:o,s:o}", "namespace", ns, "name", name,
                                           "ready", ready, "object", object, "cells", cells));
}

/* ---- the node and its pods ---- */

static bool plugin_listens(const struct gfsi_local *local)
{
    const struct sockaddr_un address = {.sun_family = AF_UNIX, .sun_path = "csi/csi.sock"};
    int fd gfs_auto_fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

    return local->plugin.pid != 0 && fd >= 0 &&
           connect(fd, (const struct sockaddr *)&address, sizeof(address)) == 0;
}

static void nodes(const struct gfsi_local *local, const struct gfsi_local_pair *pair, json_t *items)
{
    if (pair != NULL) {
        return;
    }

    bool ready = plugin_listens(local);

    add(items, "", local->node, local->started_ms, ready,
        json_pack("{s:s,s:s,s:{},s:{s:[{s:s,s:s}]}}", "apiVersion", "v1", "kind", "Node",
                  "metadata", "status", "conditions", "type", "Ready", "status",
                  ready ? "True" : "False"),
        json_pack("[sssss]", local->node, ready ? "Ready" : "NotReady", "<none>",
                  AGE(local->started_ms), gfs_version()));
}

struct pod {
    const char *ns, *name, *container, *log, *address;
    int pid, restarts;
    bool ready;
    int64_t since_ms;
};

static void add_pod(const struct gfsi_local *local, const struct pod *p, json_t *items)
{
    const char *phase = p->pid != 0       ? "Running"
                        : p->restarts > 0 ? "CrashLoopBackOff"
                                          : "ContainerCreating";

    add(items, p->ns, p->name, p->since_ms, p->ready,
        json_pack("{s:s,s:s,s:{},s:{s:s},s:{s:s,s:s,s:b,s:i,s:[{s:s,s:b,s:i,s:s}]}}", "apiVersion",
                  "v1", "kind", "Pod", "metadata", "spec", "nodeName", local->node, "status",
                  "phase", phase, "podIP", p->address, "ready", p->ready, "restarts", p->restarts,
                  "containerStatuses", "name", p->container, "ready", p->ready, "pid", p->pid,
                  "log", p->log),
        json_pack("[sssisssi]", p->name, p->ready ? "1/1" : "0/1", phase, p->restarts,
                  AGE(p->since_ms), p->address[0] != '\0' ? p->address : "<none>", local->node,
                  p->pid));
}

static void system_pods(const struct gfsi_local *local, json_t *items)
{
    struct pod pod = {"fluid-system", "dataset-controller-local", "manager", "", "", getpid(), 0,
                      true,           local->started_ms};

    add_pod(local, &pod, items);
    pod.name = "goosefsruntime-controller-local";
    add_pod(local, &pod, items);
    pod.name = "csi-nodeplugin-fluid-local";
    pod.container = "csi-nodeplugin-fluid";
    pod.log = GFSI_PATH("%s/csi/plugin.log", local->state);
    pod.pid = local->plugin.pid;
    pod.ready = plugin_listens(local);
    add_pod(local, &pod, items);
}

static void pods(const struct gfsi_local *local, const struct gfsi_local_pair *pair, json_t *items)
{
    struct gfs_hosts *hosts = NULL;

    if (pair == NULL) {
        system_pods(local, items);
        return;
    }

    gfs_hosts_load(GFSI_PATH("up/%s/hosts", pair->key), &hosts, NULL);
    for (size_t i = 0; pair->plan != NULL && i < pair->plan->n_pods; i++) {
        const struct gfs_pod *planned = &pair->plan->pods[i];
        const json_t *seen = json_object_get(pair->pods, planned->name);
        char address[GFS_HOST_NAME_MAX + 8] = "";

        gfs_hosts_target(hosts, GFSI_PATH("%s:1", planned->name), address, sizeof(address));
        address[gfs_str_has_prefix(address, "127.") ? strcspn(address, ":") : 0] = '\0';

        const struct pod pod = {
            .ns = pair->ns,
            .name = planned->name,
            .container = GFSI_PATH("goosefs-%s", gfs_role_name(planned->role)),
            .log = GFSI_PATH("%s/up/%s/log/%s.log", local->state, pair->key, planned->name),
            .address = address,
            .pid = (int)json_integer_value(json_object_get(seen, "pid")),
            .restarts = (int)json_integer_value(json_object_get(seen, "restarts")),
            .ready = json_is_true(json_object_get(seen, "ready")),
            .since_ms = seen != NULL ? json_integer_value(json_object_get(seen, "startedMs"))
                                     : gfs_clock_wall_ms(),
        };

        add_pod(local, &pod, items);
    }
    gfs_hosts_free(hosts);
}

/* ---- Datasets and runtimes ---- */

static int64_t created_ms(const struct gfsi_local *local, const struct gfsi_local_pair *pair,
                          enum gfs_object_kind kind)
{
    char file[PATH_MAX];
    struct stat st;

    return stat(gfsi_local_object_file(local, pair, kind, file), &st) == 0 ? st.st_mtime * 1000
                                                                           : local->started_ms;
}

/* The object with the status that it would have in a cluster; NULL: it was not applied. */
static json_t *with_status(const struct gfsi_local_pair *pair, enum gfs_object_kind kind)
{
    struct gfsi_kube_round *r gfs_auto_free = calloc(1, sizeof(*r));

    if (pair == NULL || pair->objects[kind] == NULL || r == NULL) {
        return NULL;
    }

    json_t *object = json_loads(pair->objects[kind]->json, 0, NULL);

    r->ds = pair->ds;
    r->rs = pair->rs;
    r->plan = pair->plan;
    r->dataset_object = pair->objects[GFS_KIND_DATASET];
    json_object_set_new(object, "status",
                        kind == GFS_KIND_DATASET ? gfsi_kube_dataset_status(r)
                                                 : gfsi_kube_runtime_status(r));
    return object;
}

static void datasets(const struct gfsi_local *local, const struct gfsi_local_pair *pair,
                     json_t *items)
{
    json_t *object = with_status(pair, GFS_KIND_DATASET);
    const json_t *status = json_object_get(object, "status");
    const json_t *cache = json_object_get(status, "cacheStates");

    if (object == NULL) {
        return;
    }

    const struct gfs_condition *ready = gfs_conditions_get(&pair->ds.conditions, "Ready");
    int64_t since = created_ms(local, pair, GFS_KIND_DATASET);

    add(items, pair->ns, pair->name, since, ready != NULL && ready->status, object,
        json_pack("[sssssssss]", pair->name, TEXT(status, "ufsTotal"), TEXT(cache, "cached"),
                  TEXT(cache, "cacheCapacity"), TEXT(cache, "cachedPercentage"),
                  TEXT(status, "phase"), TEXT(status, "hcfs", "endpoint"), TEXT(status, "fileNum"),
                  AGE(since)));
}

static void runtimes(const struct gfsi_local *local, const struct gfsi_local_pair *pair,
                     json_t *items)
{
    json_t *object = with_status(pair, GFS_KIND_RUNTIME);

    if (object == NULL) {
        return;
    }

    json_t *cells = json_pack("[s]", pair->name);
    int64_t since = created_ms(local, pair, GFS_KIND_RUNTIME);
    bool ready = true;

    for (int role = 0; role < GFS_ROLES; role++) {
        const struct gfs_role_status *rs = &pair->rs.roles[role];

        ready = ready && rs->phase == GFS_PHASE_READY;
        json_array_append_new(cells, json_integer((json_int_t)rs->ready));
        json_array_append_new(cells, json_integer((json_int_t)rs->desired));
        json_array_append_new(cells, json_string(gfs_phase_name(rs->phase)));
    }
    json_array_append_new(cells, json_string(AGE(since)));
    add(items, pair->ns, pair->name, since, ready, object, cells);
}

/* ---- volumes ---- */

static json_t *kvs_json(const struct gfs_kvs *kvs)
{
    json_t *object = json_object();

    for (size_t i = 0; i < kvs->n; i++) {
        json_object_set_new(object, kvs->items[i].key, json_string(kvs->items[i].value));
    }
    return object;
}

/* What a volume and its claim have in common; NULL until the Dataset is bound. `letters` gets the
 * access modes as kubectl abbreviates them: "RWX,ROX". */
static json_t *volume_object(const struct gfsi_local_pair *pair, const char *kind, char letters[32])
{
    if (pair == NULL || pair->ds.phase != GFS_DATASET_BOUND) {
        return NULL;
    }

    const struct gfs_volume *v = &pair->plan->volume;
    json_t *modes = json_array();

    for (size_t i = 0; i < v->n_access_modes; i++) {
        const char *mode = v->access_modes[i];
        size_t len = strlen(letters);

        json_array_append_new(modes, json_string(mode));
        snprintf(letters + len, 32 - len, "%sR%c%c%s", i > 0 ? "," : "", mode[strlen("Read")],
                 strstr(mode, "Many") != NULL ? 'X' : 'O', strstr(mode, "Pod") != NULL ? "P" : "");
    }
    return json_pack("{s:s,s:s,s:{s:o},s:{s:s,s:o},s:{s:s}}", "apiVersion", "v1", "kind", kind,
                     "metadata", "labels", kvs_json(&v->labels), "spec", "storageClassName",
                     GFS_STORAGE_CLASS, "accessModes", modes, "status", "phase", "Bound");
}

static void volumes(const struct gfsi_local *local, const struct gfsi_local_pair *pair,
                    json_t *items)
{
    char modes[32] = "";
    json_t *object = volume_object(pair, "PersistentVolume", modes);

    if (object == NULL) {
        return;
    }

    const struct gfs_volume *v = &pair->plan->volume;
    int64_t since = created_ms(local, pair, GFS_KIND_RUNTIME);
    json_auto_t *spec =
        json_pack("{s:{s:s},s:s,s:{s:s,s:s},s:{s:s,s:s,s:o}}", "capacity", "storage", v->capacity,
                  "persistentVolumeReclaimPolicy", "Retain", "claimRef", "namespace", v->ns, "name",
                  v->pvc, "csi", "driver", v->driver, "volumeHandle", v->pv, "volumeAttributes",
                  kvs_json(&v->attributes));

    json_object_update(json_object_get(object, "spec"), spec);
    add(items, "", v->pv, since, true, object,
        json_pack("[sssss s++ ss]", v->pv, v->capacity, modes, "Retain", "Bound", v->ns, "/",
                  v->pvc, GFS_STORAGE_CLASS, AGE(since)));
}

static void claims(const struct gfsi_local *local, const struct gfsi_local_pair *pair,
                   json_t *items)
{
    char modes[32] = "";
    json_t *object = volume_object(pair, "PersistentVolumeClaim", modes);

    if (object == NULL) {
        return;
    }

    const struct gfs_volume *v = &pair->plan->volume;
    int64_t since = created_ms(local, pair, GFS_KIND_RUNTIME);
    json_auto_t *spec = json_pack("{s:s,s:{s:{s:s}}}", "volumeName", v->pv, "resources", "requests",
                                  "storage", v->capacity);

    json_object_update(json_object_get(object, "spec"), spec);
    add(items, v->ns, v->pvc, since, true, object,
        json_pack("[sssssss]", v->pvc, "Bound", v->pv, v->capacity, modes, GFS_STORAGE_CLASS,
                  AGE(since)));
}

static void events(const struct gfsi_local *local, const struct gfsi_local_pair *pair,
                   json_t *items)
{
    for (size_t i = 0; pair == NULL && i < json_array_size(local->events); i++) {
        json_t *e = json_array_get(local->events, i);
        const json_t *about = json_object_get(e, "involvedObject");

        add(items, TEXT(about, "namespace"), TEXT(about, "name"), 0, true, json_incref(e),
            json_pack("[sss s++ s]", AGE(gfsi_kube_time(TEXT(e, "lastTimestamp"))), TEXT(e, "type"),
                      TEXT(e, "reason"), TEXT(about, "kind"), "/", TEXT(about, "name"),
                      TEXT(e, "message")));
    }
}

/* ---- all ---- */

static const struct gfsi_local_resource RESOURCES[] = {
    {"node", " nodes node no ", "NAME|STATUS|ROLES|AGE|VERSION", false, nodes},
    {"pod", " pods pod po ", "NAME|READY|STATUS|RESTARTS|AGE|+IP|+NODE|+PID", true, pods},
    {"dataset.data.fluid.io", " datasets dataset ds ",
     "NAME|UFS TOTAL SIZE|CACHED|CACHE CAPACITY|CACHED PERCENTAGE|PHASE|+HCFS URL|+TOTAL FILES|AGE",
     true, datasets},
    {"goosefsruntime.data.fluid.io", " goosefsruntimes goosefsruntime goose ",
     "NAME|+READY MASTERS|+DESIRED MASTERS|MASTER PHASE|+READY WORKERS|+DESIRED WORKERS|WORKER "
     "PHASE|+READY FUSES|+DESIRED FUSES|FUSE PHASE|AGE",
     true, runtimes},
    {"persistentvolume", " pv persistentvolumes persistentvolume ",
     "NAME|CAPACITY|ACCESS MODES|RECLAIM POLICY|STATUS|CLAIM|STORAGECLASS|AGE", false, volumes},
    {"persistentvolumeclaim", " pvc persistentvolumeclaims persistentvolumeclaim ",
     "NAME|STATUS|VOLUME|CAPACITY|ACCESS MODES|STORAGECLASS|AGE", true, claims},
    {"event", " events event ev ", "LAST SEEN|TYPE|REASON|OBJECT|MESSAGE", true, events},
};

const struct gfsi_local_resource *gfsi_local_resource(const char *alias)
{
    const char *word = GFSI_PATH(" %.*s ", (int)strcspn(alias, "."), alias);

    for (size_t i = 0; word[0] != '\0' && i < sizeof(RESOURCES) / sizeof(RESOURCES[0]); i++) {
        if (strstr(RESOURCES[i].aliases, word) != NULL) {
            return &RESOURCES[i];
        }
    }
    return NULL;
}

static bool is_before(const json_t *a, const json_t *b)
{
    int order = strcmp(TEXT(a, "namespace"), TEXT(b, "namespace"));

    return (order != 0 ? order : strcmp(TEXT(a, "name"), TEXT(b, "name"))) < 0;
}

json_t *gfsi_local_list(const struct gfsi_local *local, const struct gfsi_local_resource *resource,
                        const char *ns, const char *name)
{
    json_auto_t *all = json_array();
    json_t *found = json_array();

    resource->list(local, NULL, all);
    for (size_t i = 0; i < GFSI_LOCAL_PAIRS_MAX; i++) {
        if (local->pairs[i] != NULL) {
            resource->list(local, local->pairs[i], all);
        }
    }
    for (size_t i = 0; i < json_array_size(all); i++) {
        json_t *item = json_array_get(all, i);
        size_t at = json_array_size(found);

        while (resource->list != events && at > 0 &&
               is_before(item, json_array_get(found, at - 1))) {
            at--;
        }
        if ((ns == NULL || !resource->namespaced || strcmp(ns, TEXT(item, "namespace")) == 0) &&
            (name[0] == '\0' || strcmp(name, TEXT(item, "name")) == 0)) {
            json_array_insert(found, at, item);
        }
    }
    return found;
}
