#include "kubernetes/objects/objects.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <gfs/base/buf.h>
#include <gfs/base/hash.h>
#include <gfs/base/props.h>
#include <gfs/base/protocol_level.h>
#include <gfs/controller/webhook.h>

#include "kubernetes/objects/journal.h"
#include "kubernetes/objects/objects_priv.h"

#define PROPERTIES_MAX_BYTES (1u << 20)

void gfsi_kube_hash(const char *text, char out[17])
{
    snprintf(out, 17, "%016llx", (unsigned long long)gfs_hash_text(GFS_HASH_INIT, text));
}

char *gfsi_kube_master_addresses(const struct gfs_plan *plan)
{
    struct gfs_buf text;

    gfs_buf_init(&text, PROPERTIES_MAX_BYTES);
    for (size_t i = 0; i < plan->desired[GFS_ROLE_MASTER]; i++) {
        gfs_buf_printf(&text, "%s%s.%s:%u", i > 0 ? "," : "", plan->pods[i].name, plan->ns,
                       plan->ports.master_rpc);
    }

    char *out = text.len > 0 ? gfs_buf_take(&text) : NULL;

    gfs_buf_fini(&text);
    return out;
}

/* What a pod knows of itself better than a file that many pods share. */
static bool left_to_pod(const char *key)
{
    return strcmp(key, "goosefs.master.hostname") == 0 ||
           strcmp(key, "goosefs.worker.hostname") == 0;
}

/* The client's process lives in the node plugin's pod, in another namespace: it needs longer names,
 * and has no use for the masters' own ports. */
static const struct gfs_kvs *role_properties(const struct gfs_plan *plan, enum gfs_role role)
{
    for (size_t i = 0; role != GFS_ROLE_FUSE && i < plan->n_pods; i++) {
        if (plan->pods[i].role == role) {
            return &plan->pods[i].properties;
        }
    }

    return role == GFS_ROLE_FUSE ? &plan->conf : NULL;
}

char *gfsi_kube_properties(const struct gfs_plan *plan, enum gfs_role role)
{
    const struct gfs_kvs *kvs = role_properties(plan, role);
    char *addresses = gfsi_kube_master_addresses(plan);
    struct gfs_buf text;
    bool failed = addresses == NULL;

    gfs_buf_init(&text, PROPERTIES_MAX_BYTES);
    for (size_t i = 0; kvs != NULL && i < kvs->n; i++) {
        const char *key = kvs->items[i].key;
        const char *value = kvs->items[i].value;
        bool fuse = role == GFS_ROLE_FUSE;

        if (left_to_pod(key) ||
            (fuse && strcmp(key, "goosefs.master.embedded.journal.addresses") == 0)) {
            continue;
        }
        if (fuse && addresses != NULL && strcmp(key, "goosefs.master.rpc.addresses") == 0) {
            value = addresses;
        }
        failed = gfs_props_print(&text, key, value) < 0 || failed;
    }

    char *out = failed ? NULL : text.len > 0 ? gfs_buf_take(&text) : strdup("");

    free(addresses);
    gfs_buf_fini(&text);
    return out;
}

int gfsi_kube_add_object(const struct gfsi_kube_build *b, const struct gfs_kube_resource *resource,
                         json_t *json)
{
    if (json == NULL || b->out->n == GFSI_KUBE_OBJECTS_MAX) {
        json_decref(json);
        return GFS_ENOMEM;
    }

    b->out->items[b->out->n++] = (struct gfsi_kube_object){
        .resource = resource,
        .name = gfs_kube_name(json),
        .json = json,
    };
    return 0;
}

static json_t *fill(const struct gfsi_kube_build *b, const char *object)
{
    return gfsi_kube_fill(json_object_get(b->template, object), b->values);
}

/* The name `service` for one master, `pod`, or for all: NULL. By the label `monitor` Fluid's configuration of
 * Prometheus finds what to read. */
static int add_service(struct gfsi_kube_build *b, json_t *service, json_t *pod)
{
    json_object_set_new(b->values, "service", service);
    if (pod != NULL) {
        json_object_set_new(b->values, "pod", pod);
    } else {
        json_object_del(b->values, "pod");
    }
    if (pod != NULL && !json_is_true(json_object_get(b->runtime, "disablePrometheus"))) {
        json_object_set_new(b->values, "monitor", json_string("goosefs_runtime_metrics"));
    } else {
        json_object_del(b->values, "monitor");
    }

    return gfsi_kube_add_object(b, &gfs_kube_services, fill(b, "service"));
}

/* A single master whose journal has to move first (journal_move.h), or stays behind and knows of written files (node_loss.h). */
static bool has_guarded_master(const struct gfsi_kube_build *b)
{
    return gfsi_kube_journal_can_move(b->plan, b->runtime, b->place) ||
           (b->plan->desired[GFS_ROLE_MASTER] == 1 && b->plan->writable &&
            strcmp(gfsi_kube_journal_kind(b->runtime), "pvc") != 0);
}

static int build(struct gfsi_kube_build *b)
{
    const struct gfs_plan *plan = b->plan;
    size_t masters = plan->desired[GFS_ROLE_MASTER]; /* the first pods of the plan */
    int rc = gfsi_kube_add_object(b, &gfs_kube_configmaps, fill(b, "config"));

    for (size_t i = 0; rc == 0 && i < masters; i++) {
        rc = add_service(b, json_string(plan->pods[i].name), json_string(plan->pods[i].name));
    }
    if (rc == 0) {
        rc = add_service(b, json_sprintf("%s-master", plan->name), NULL);
    }
    if (rc == 0 && (masters > 1 || has_guarded_master(b))) {
        rc = gfsi_kube_add_object(b, &gfs_kube_poddisruptionbudgets, fill(b, "master_budget"));
    }
    if (rc == 0) {
        rc = gfsi_kube_add_object(b, &gfs_kube_poddisruptionbudgets, fill(b, "worker_budget"));
    }
    if (rc == 0) {
        rc = gfsi_kube_add_object(b, &gfs_kube_networkpolicies, fill(b, "master_network"));
    }
    if (rc == 0) {
        rc = gfsi_kube_add_object(b, &gfs_kube_networkpolicies, fill(b, "worker_network"));
    }
    if (rc == 0) {
        rc = gfsi_kube_add_object(b, &gfs_kube_statefulsets, gfsi_kube_pods(b, GFS_ROLE_MASTER));
    }
    if (rc == 0) {
        rc = gfsi_kube_add_object(b, &gfs_kube_replicasets, gfsi_kube_pods(b, GFS_ROLE_WORKER));
    }
    if (rc == 0) {
        rc = gfsi_kube_add_object(b, &gfs_kube_daemonsets, gfsi_kube_pods(b, GFS_ROLE_FUSE));
    }

    return rc;
}

static int add_configurations(const struct gfs_plan *plan, json_t *values)
{
    int rc = 0;

    for (int role = 0; rc == 0 && role < GFS_ROLES; role++) {
        char *text = gfsi_kube_properties(plan, (enum gfs_role)role);
        char name[32];

        snprintf(name, sizeof(name), "%s_conf", gfs_role_name((enum gfs_role)role));
        rc = text != NULL ? json_object_set_new(values, name, json_string(text)) : GFS_ENOMEM;
        free(text);
    }

    return rc;
}

/* What the objects of a runtime have in common, and the parts made of that. */
static json_t *common_values(const struct gfsi_kube_build *b)
{
    const struct gfs_plan *plan = b->plan;
    char label[GFS_LABEL_KEY_MAX];
    json_t *values = json_pack(
        "{s:s, s:s, s:s, s:s, s:o, s:i, s:i, s:i, s:i, s:i, s:i, s:o, s:s*}", "name", plan->name,
        "system_namespace", b->place->system_ns, "namespace", plan->ns, "uid", b->uid,
        "runtime_dir", json_sprintf("%s/goosefs/%s/%s", b->place->mount_root, plan->ns, plan->name),
        "rpc_port", (int)plan->ports.master_rpc, "web_port", (int)plan->ports.master_web,
        "journal_port", (int)plan->ports.master_journal, "worker_port", (int)plan->ports.worker_rpc,
        "worker_web_port", (int)plan->ports.worker_web, "majority",
        (int)(plan->desired[GFS_ROLE_MASTER] / 2 + 1), "pull_secrets",
        gfsi_kube_pull_secrets(b->place), "client_label",
        gfs_kvs_get(&plan->volume.attributes, "mount_pod_node_selector_key"));

    json_object_set_new(values, "protocol_level", json_sprintf("%d", GFS_PROTOCOL_LEVEL));
    json_object_set_new(values, "masters", json_string(plan->masters));
    json_object_set_new(values, "socket_dir", json_string(plan->socket_dir));
    gfsi_kube_add_selinux(b->place, values);
    gfsi_kube_add_priority(b->place, values);
    json_object_set_new(values, "evictions", json_integer(plan->keeps_workers ? 0 : 1));
    gfs_label_key(GFS_WEBHOOK_CLIENT, plan->ns, plan->name, label);
    json_object_set_new(values, "sidecar_label", json_string(label));
    if (plan->writable) {
        gfs_label_key(GFSI_KUBE_WRITTEN, plan->ns, plan->name, label);
        json_object_set_new(values, "written_label", json_string(label));
    }
    if (strlen(plan->volume.pv) <= GFSI_KUBE_LABEL_MAX) {
        json_object_set_new(values, "dataset_id", json_string(plan->volume.pv));
    }
    if (plan->tls_dir[0] != '\0') {
        json_object_set_new(values, "tls_dir", json_string(plan->tls_dir));
    }
    if (plan->tls_dir[0] != '\0' && !b->place->launch_pod) {
        json_object_set_new(
            values, "client_tls",
            json_sprintf("%s/conf/tls", gfs_kube_text(values, "runtime_dir", NULL)));
    }
    if (b->place->bounds != NULL) {
        char *text = json_dumps(b->place->bounds, JSON_COMPACT | JSON_SORT_KEYS);

        json_object_set_new(values, "bounds", json_string(text));
        free(text);
    }
    if (has_guarded_master(b) && !plan->keeps_master) {
        json_object_set_new(values, "no_pod", json_string("none"));
    }
    if (b->place->restricted) {
        json_object_set_new(values, "tenant", json_string(plan->ns));
    }
    gfsi_kube_flag(values, "sdk", plan->sdk);
    gfsi_kube_flag(values, "own_pod", b->place->launch_pod);
    gfsi_kube_flag(values, "keepers_pod", !b->place->launch_pod);
    if (add_configurations(plan, values) < 0) {
        json_decref(values);
        return NULL;
    }

    json_t *parts = gfsi_kube_fill(json_object_get(b->template, "parts"), values);

    if (parts == NULL || json_object_update(values, parts) < 0) {
        json_decref(values);
        values = NULL;
    }

    json_decref(parts);
    return values;
}

int gfsi_kube_objects_build(const struct gfs_plan *plan, const json_t *dataset,
                            const json_t *runtime, const struct gfsi_kube_place *place,
                            struct gfsi_kube_objects *out, struct gfs_err *err)
{
    struct gfsi_kube_build b = {
        .plan = plan,
        .dataset = json_object_get(dataset, "spec"),
        .runtime = json_object_get(runtime, "spec"),
        .uid = gfs_kube_uid(runtime),
        .place = place,
        .out = out,
    };

    *out = (struct gfsi_kube_objects){.n = 0};
    if (b.uid[0] == '\0') {
        return gfs_err_set(err, GFS_EINVAL, "the runtime has no uid");
    }

    b.template = gfsi_kube_template(gfsi_kube_runtime_yaml);
    b.values = common_values(&b);
    out->directories = json_object();

    int rc = b.values != NULL ? build(&b) : GFS_ENOMEM;

    json_decref(b.template);
    json_decref(b.values);
    if (rc < 0) {
        gfsi_kube_objects_fini(out);
        return gfs_err_set(err, rc, "out of memory while building objects");
    }

    return 0;
}

void gfsi_kube_objects_fini(struct gfsi_kube_objects *objects)
{
    for (size_t i = 0; i < objects->n; i++) {
        json_decref(objects->items[i].json);
    }

    json_decref(objects->directories);
    *objects = (struct gfsi_kube_objects){.n = 0};
}

const struct gfsi_kube_object *gfsi_kube_object_of(const struct gfsi_kube_objects *objects,
                                                   const struct gfs_kube_resource *resource)
{
    size_t i = 0;

    while (objects->items[i].resource != resource) {
        i++;
    }

    return &objects->items[i];
}
