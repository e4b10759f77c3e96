/* The values of the masters', workers' and clients' pods in runtime.yaml. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <gfs/base/scheme.h>
#include <gfs/base/str.h>

#include "kubernetes/objects/bounds.h"
#include "kubernetes/objects/helpers.h"
#include "kubernetes/objects/journal.h"
#include "kubernetes/objects/nodes.h"
#include "kubernetes/objects/objects_priv.h"

#define SOCKET_PROPERTY "goosefs.worker.data.server.domain.socket.address"

/* ---- what all have ---- */

json_t *gfsi_kube_named_image(const json_t *version)
{
    const char *name = gfs_kube_text(version, "image", NULL);
    const char *tag = gfs_kube_text(version, "imageTag", NULL);

    if (name[0] == '\0') {
        return NULL;
    }

    return tag[0] != '\0' ? json_sprintf("%s:%s", name, tag) : json_string(name);
}

/* Objects that were written for GooseFS name its images, which have other programs. */
void gfsi_kube_add_image(const json_t *runtime, enum gfs_role role,
                         const struct gfsi_kube_place *place, json_t *values)
{
    /* gfsi_kube_note_ignored */
    const json_t *client = place->restricted ? NULL : json_object_get(runtime, "fuse");
    const json_t *version =
        role == GFS_ROLE_FUSE ? client : json_object_get(runtime, "goosefsVersion");
    const char *policy = gfs_kube_text(version, "imagePullPolicy", NULL);
    json_auto_t *named = gfsi_kube_named_image(version);
    bool other = named != NULL && !gfsi_kube_may_use(json_string_value(named), place);

    json_object_set_new(values, "image",
                        named != NULL && !other ? json_incref(named) : json_string(place->image));
    json_object_set_new(values, "pull_policy",
                        json_string(policy[0] != '\0' && !other ? policy : "IfNotPresent"));
}

void gfsi_kube_add_selinux(const struct gfsi_kube_place *place, json_t *values)
{
    if (place->selinux_type != NULL && place->selinux_type[0] != '\0') {
        json_object_set_new(values, "selinux", json_pack("{s:s}", "type", place->selinux_type));
    }
}

void gfsi_kube_add_priority(const struct gfsi_kube_place *place, json_t *values)
{
    if (place->priority_class != NULL && place->priority_class[0] != '\0') {
        json_object_set_new(values, "priority_class", json_string(place->priority_class));
    }
}

json_t *gfsi_kube_pull_secrets(const struct gfsi_kube_place *place)
{
    const char *list = place->pull_secrets;
    json_t *out = json_array();

    while (list != NULL && *list != '\0') {
        size_t len = strcspn(list, ", ");

        if (len > 0) {
            json_array_append_new(out, json_pack("{s:o}", "name", json_stringn(list, len)));
        }
        list += len + (list[len] != '\0');
    }

    return out;
}

json_t *gfsi_kube_host_volume(const char *name, const char *path)
{
    return json_pack("{s:s, s:{s:s, s:s}}", "name", name, "hostPath", "path", path, "type",
                     "DirectoryOrCreate");
}

static const struct gfs_pod *first_pod(const struct gfs_plan *plan, enum gfs_role role)
{
    static const struct gfs_pod none = {.rpc_port = GFS_PORT_WORKER_RPC};

    for (size_t i = 0; i < plan->n_pods; i++) {
        if (plan->pods[i].role == role) {
            return &plan->pods[i];
        }
    }

    return &none; /* no workers are wanted: their set is there to be scaled */
}

/* AKS gives the service account's workload identity only to pods with a label. */
static bool has_azure_mount(const json_t *dataset)
{
    const json_t *mounts = json_object_get(dataset, "mounts");

    for (size_t i = 0; i < json_array_size(mounts); i++) {
        const char *uri =
            json_string_value(json_object_get(json_array_get(mounts, i), "mountPoint"));

        if (uri != NULL && gfs_scheme_of(uri)->kind == GFS_SCHEME_AZURE) {
            return true;
        }
    }

    return false;
}

static json_t *values_of(const struct gfsi_kube_build *b, enum gfs_role role)
{
    const struct gfs_pod *pod = first_pod(b->plan, role);
    const json_t *spec = json_object_get(b->runtime, gfs_role_name(role));
    json_t *env = json_array();

    for (size_t i = 0; i < pod->env.n; i++) {
        json_array_append_new(env, json_pack("{s:s, s:s}", "name", pod->env.items[i].key, "value",
                                             pod->env.items[i].value));
    }

    json_t *values =
        json_pack("{s:o, s:i, s:o*, s:O*, s:O*, s:O*}", "env", env, "replicas",
                  (int)b->plan->desired[role], "resources", gfsi_kube_resources(b, role),
                  "annotations", json_object_get(spec, "annotations"), "node_selector",
                  json_object_get(spec, "nodeSelector"), "tolerations",
                  json_object_get(b->dataset, "tolerations"));

    if (has_azure_mount(b->dataset)) {
        json_object_set_new(values, "azure_identity", json_string("true"));
    }

    gfsi_kube_add_image(b->runtime, role, b->place, values);
    json_object_update_missing(values, b->values);
    return values;
}

/* ---- masters ---- */

static void add_journal(const struct gfsi_kube_build *b, json_t *values)
{
    const json_t *journal = gfs_kube_at(b->runtime, "master", "journal", NULL);
    const char *kind = gfsi_kube_journal_kind(b->runtime);
    bool on_node = strcmp(kind, "hostPath") == 0;
    bool in_pod = strcmp(kind, "emptyDir") == 0;
    json_t *size = json_object_get(journal, "size");
    int64_t nominal = on_node ? gfsi_kube_nominal_size(b->place->bounds) : 0;

    gfsi_kube_flag(values, "on_node", on_node);
    gfsi_kube_flag(values, "elsewhere", !on_node);
    gfsi_kube_flag(values, "in_pod", in_pod);
    if (!in_pod && json_is_string(size)) {
        json_object_set(values, "journal_size", size);
    } else if (!in_pod) {
        json_object_set_new(values, "journal_size",
                            nominal > 0 ? gfsi_kube_bytes(nominal)
                                        : json_string(GFSI_KUBE_JOURNAL_SIZE));
    }
    if (on_node) {
        json_object_set_new(values, "journal_class", json_string(GFSI_KUBE_JOURNAL_CLASS));
    } else if (json_is_string(json_object_get(journal, "storageClass"))) {
        json_object_set(values, "journal_class", json_object_get(journal, "storageClass"));
    }
}

static void add_master(const struct gfsi_kube_build *b, json_t *values)
{
    const char *replicas = b->place->default_replicas;

    if (replicas != NULL && replicas[0] != '\0') {
        json_object_set_new(values, "default_replicas", json_string(replicas));
    }
    add_journal(b, values);
}

/* ---- workers ---- */

/* In the pod's own memory or on its disk, or in a directory of the node of the same name and the uid of the runtime:
 * what a former runtime cached belongs to other files. */
static json_t *tier_volume(const struct gfs_tier *tier, const char *name, const char *dir,
                           const char *uid)
{
    char path[4096];

    if (tier->in_pod) {
        return json_pack("{s:s, s:{s:s*}}", "name", name, "emptyDir", "medium",
                         tier->medium == GFS_MEDIUM_MEM ? "Memory" : NULL);
    }

    snprintf(path, sizeof(path), "%s/%s", dir, uid);
    return gfsi_kube_host_volume(name, path);
}

static void add_tiers(const struct gfsi_kube_build *b, const struct gfs_pod *pod, json_t *values)
{
    const struct gfs_runtime *runtime = b->plan->runtime;
    json_t *mounts = json_array();
    json_t *volumes = json_array();
    size_t dir = 0;

    for (size_t level = 0; level < runtime->n_tiers; level++) {
        for (size_t i = 0; i < runtime->tiers[level].n_paths && dir < pod->n_dirs; i++, dir++) {
            char name[32];

            snprintf(name, sizeof(name), "tier-%zu", dir);
            json_array_append_new(
                mounts, json_pack("{s:s, s:s}", "name", name, "mountPath", pod->dirs[dir]));
            json_array_append_new(
                volumes, tier_volume(&runtime->tiers[level], name, pod->dirs[dir], b->uid));
        }
    }

    json_object_set_new(values, "tier_mounts", mounts);
    json_object_set_new(values, "tier_volumes", volumes);
}

/* "MEMORY DISK", bytes. */
static json_t *capacity(const struct gfs_pod *pod)
{
    uint64_t bytes[2] = {0, 0};

    for (int level = 0; level < GFS_TIER_MAX_LEVELS; level++) {
        char key[96];

        snprintf(key, sizeof(key), "goosefs.worker.tieredstore.level%d.alias", level);

        const char *alias = gfs_kvs_get(&pod->properties, key);

        snprintf(key, sizeof(key), "goosefs.worker.tieredstore.level%d.dirs.quota", level);

        const char *quotas = gfs_kvs_get(&pod->properties, key);

        while (alias != NULL && quotas != NULL && *quotas != '\0') {
            size_t len = strcspn(quotas, ",");
            char one[64];
            uint64_t size = 0;

            snprintf(one, sizeof(one), "%.*s", (int)len, quotas);
            bytes[strcmp(alias, "MEM") != 0] += gfs_parse_size(one, &size) == 0 ? size : 0;
            quotas += len + (quotas[len] == ',');
        }
    }

    return json_sprintf("%llu %llu", (unsigned long long)bytes[0], (unsigned long long)bytes[1]);
}

static void add_worker(const struct gfsi_kube_build *b, json_t *values)
{
    const struct gfs_pod *pod = first_pod(b->plan, GFS_ROLE_WORKER);
    const char *socket = gfs_kvs_get(&pod->properties, SOCKET_PROPERTY);
    const char *web = gfs_kvs_get(&pod->properties, "goosefs.worker.web.port");
    json_t *id = json_object_get(values, "dataset_id");
    bool shared = strcmp(gfs_kube_text(b->dataset, "placement", NULL), "Shared") == 0;
    const char *dir = b->plan->socket_dir;

    /* A socket that the user has put somewhere else is not for other pods. */
    gfsi_kube_flag(values, "socket", socket != NULL && gfs_str_has_prefix(socket, dir));
    gfsi_kube_flag(values, "shared", shared);
    gfsi_kube_flag(values, "exclusive", !shared);
    json_object_set_new(values, "placement", json_string(shared ? "Shared" : "Exclusive"));
    json_object_set_new(values, "dataset", id != NULL ? json_incref(id) : json_string(b->uid));
    json_object_set(values, "apart", json_object_get(values, shared ? "dataset" : "placement"));
    json_object_set_new(values, "capacity", capacity(pod));
    json_object_set_new(values, "rpc_port", json_integer(pod->rpc_port));
    json_object_set_new(values, "web_port",
                        json_integer(web != NULL ? strtol(web, NULL, 10) : GFS_PORT_WORKER_WEB));
    if (gfs_kube_at(b->dataset, "nodeAffinity", "required", NULL) != NULL) {
        json_object_set(values, "node_affinity",
                        gfs_kube_at(b->dataset, "nodeAffinity", "required", NULL));
    }
    add_tiers(b, pod, values);
}

/* ---- clients ---- */

static void add_fuse(const struct gfsi_kube_build *b, json_t *values)
{
    json_object_set(values, "command",
                    json_object_get(values, b->place->launch_pod ? "launch" : "idle"));
    json_object_set_new(values, "client_updates",
                        json_string(b->plan->holds_clients ? "OnDelete" : "RollingUpdate"));
    json_object_set_new(values, "conf_path", json_string(b->plan->conf_path));
    json_object_set_new(values, "clients", json_sprintf("%s-fuse", b->plan->name));
    json_object_set_new(values, "client_secret", json_sprintf("%s-fuse-tls", b->plan->name));
    gfsi_kube_flag(values, "beside_servers", !b->place->restricted);
    if (b->plan->once) {
        char label[GFS_LABEL_KEY_MAX];

        gfs_label_key(GFSI_KUBE_ONCE, b->plan->ns, b->plan->name, label);
        json_object_set_new(values, "on_demand", json_string(label));
    } else if (!b->plan->fuse_global) {
        json_object_set(values, "on_demand", json_object_get(values, "client_label"));
    }
}

/* ---- a set ---- */

/* What the pods of a template have in common and others have not: another text is another revision.
 * A ReplicaSet does not label its pods with a revision, so workers have it in an annotation. */
static int add_revision(const struct gfsi_kube_build *b, enum gfs_role role, const json_t *pods)
{
    char *conf = gfsi_kube_properties(b->plan, role);
    char *text = json_dumps(json_object_get(pods, "spec"), JSON_COMPACT | JSON_SORT_KEYS);
    json_t *both = json_pack("[s*, s*]", conf, text);
    char *all = json_dumps(both, JSON_COMPACT);
    char hash[17] = "";
    int rc = conf != NULL && text != NULL && all != NULL ? 0 : GFS_ENOMEM;

    if (rc == 0) {
        gfsi_kube_hash(all, hash);
        rc = json_object_set_new(gfs_kube_at(pods, "metadata", "annotations", NULL),
                                 GFSI_KUBE_REVISION, json_string(hash));
    }

    json_decref(both);
    free(all);
    free(text);
    free(conf);
    return rc;
}

/* An image that the runtime names may be of any release. Its programs must not start on the data of another protocol level. */
static int add_level_check(const struct gfsi_kube_build *b, json_t *spec)
{
    const json_t *container = json_array_get(json_object_get(spec, "containers"), 0);

    if (container == NULL ||
        strcmp(gfs_kube_text(container, "image", NULL), b->place->image) == 0) {
        return 0;
    }

    json_t *all =
        json_pack("[{s:s, s:O, s:O, s:o, s:O*, s:O, s:s}]", "name", GFSI_KUBE_LEVEL_CHECK, "image",
                  json_object_get(container, "image"), "imagePullPolicy",
                  json_object_get(container, "imagePullPolicy"), "command",
                  gfsi_kube_level_command(), "resources", json_object_get(container, "resources"),
                  "securityContext", json_object_get(container, "securityContext"),
                  "terminationMessagePolicy", "FallbackToLogsOnError");

    json_array_extend(all, json_object_get(spec, "initContainers"));
    return json_object_set_new(spec, "initContainers", all) < 0 ? GFS_ENOMEM : 0;
}

/* Workers that run are of the same revision with and without a home: they stay. */
static void add_home(const struct gfsi_kube_build *b, const json_t *pods)
{
    json_t *spec = json_object_get(pods, "spec");
    json_t *selector = json_object();
    char of_all[GFS_LABEL_KEY_MAX];
    const char *label = b->plan->home_is_hostname ? GFSI_KUBE_HOSTNAME
                                                  : gfs_kube_text(b->values, "written_label", NULL);

    if (b->plan->home_of_all) {
        /* A drain that waits for dirty files has cordoned their node. */
        json_t *tolerations = json_pack("[{s:s, s:s}]", "key", "node.kubernetes.io/unschedulable",
                                        "operator", "Exists");

        json_array_extend(tolerations, json_object_get(spec, "tolerations"));
        json_object_set_new(spec, "tolerations", tolerations);
        gfs_label_key(GFSI_KUBE_RETURN, b->plan->ns, b->plan->name, of_all);
        label = of_all;
    }

    json_object_set_new(selector, label, json_string(b->plan->home));
    json_object_update(selector, json_object_get(spec, "nodeSelector")); /* the user's labels win */
    json_object_set_new(spec, "nodeSelector", selector);
    json_object_set_new(gfs_kube_at(pods, "metadata", "annotations", NULL), GFSI_KUBE_HOME,
                        json_string(b->plan->home));
}

/* Masters and workers are root without its rights. What the user's group may read of a claim, they may, too. */
static void add_group(const struct gfsi_kube_build *b, json_t *values)
{
    const struct gfs_user *user = &b->plan->runtime->run_as;

    if (user->given) {
        json_object_set_new(values, "pod_security",
                            json_pack("{s:[i]}", "supplementalGroups", user->gid));
    }
}

json_t *gfsi_kube_pods(const struct gfsi_kube_build *b, enum gfs_role role)
{
    json_t *values = values_of(b, role);

    switch (role) {
    case GFS_ROLE_MASTER: add_master(b, values); break;
    case GFS_ROLE_WORKER: add_worker(b, values); break;
    default: add_fuse(b, values); break;
    }

    add_group(b, values);
    if (role == GFS_ROLE_FUSE && b->place->restricted && gfsi_kube_restrict_client(b, values) < 0) {
        json_decref(values);
        return NULL;
    }

    json_t *set = gfsi_kube_fill(json_object_get(b->template, gfs_role_name(role)), values);
    const json_t *pods = gfs_kube_at(set, "spec", "template", NULL);

    json_decref(values);
    if (role != GFS_ROLE_FUSE) {
        gfsi_kube_add_dataset_volumes(b, role, json_object_get(pods, "spec"));
    }

    int rc = role != GFS_ROLE_FUSE && b->place->restricted
                 ? gfsi_kube_restrict_server(b, role, json_object_get(pods, "spec"))
                 : 0;

    rc = rc < 0 ? rc : add_level_check(b, json_object_get(pods, "spec"));
    if (rc < 0 || (set != NULL && add_revision(b, role, pods) < 0)) {
        json_decref(set);
        return NULL;
    }
    if (set != NULL && role == GFS_ROLE_WORKER && b->plan->home != NULL) {
        add_home(b, pods);
    }

    return set;
}
