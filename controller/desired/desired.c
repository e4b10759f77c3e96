#include <gfs/controller/desired.h>

#include <string.h>

#include <gfs/base/str.h>

#include "desired/desired_priv.h"

#define PLAN_MAX_BYTES (64u << 20) /* 1000 workers with all their properties */

static bool name_taken(const struct gfs_plan *plan, const char *name)
{
    for (size_t i = 0; i < plan->n_pods; i++) {
        if (strcmp(plan->pods[i].name, name) == 0) {
            return true;
        }
    }

    return false;
}

/* Masters have their number in their name, all others five characters, as ReplicaSets give them. */
static const char *pod_name(struct gfsi_plan_build *b, enum gfs_role role, const char *owner,
                            int index)
{
    if (role == GFS_ROLE_MASTER) {
        return gfsi_plan_textf(b, "%s-%d", owner, index);
    }

    for (unsigned salt = 0;; salt++) {
        char suffix[GFSI_PLAN_SUFFIX_SIZE];

        gfsi_plan_suffix(b->plan->ns, owner, index, salt, suffix);

        const char *name = gfsi_plan_textf(b, "%s-%s", owner, suffix);

        if (!name_taken(b->plan, name)) {
            return name;
        }
    }
}

static struct gfs_pod *add_pod(struct gfsi_plan_build *b, enum gfs_role role, int index)
{
    struct gfs_plan *plan = b->plan;
    const char *owner = role == GFS_ROLE_MASTER
                            ? plan->masters
                            : gfsi_plan_textf(b, "%s-%s", plan->name, gfs_role_name(role));
    struct gfs_pod pod = {
        .ns = plan->ns,
        .name = pod_name(b, role, owner, index),
        .role = role,
        .index = index,
    };

    plan->pods[plan->n_pods] = pod;
    return &plan->pods[plan->n_pods++];
}

static const char *address_list(struct gfsi_plan_build *b, int n, uint16_t port)
{
    const char *list = "";

    for (int i = 0; i < n; i++) {
        list =
            gfsi_plan_textf(b, "%s%s%s-%d:%u", list, i > 0 ? "," : "", b->plan->masters, i, port);
    }

    return list;
}

static void add_pods(struct gfsi_plan_build *b)
{
    const struct gfs_runtime *runtime = b->runtime->runtime;

    for (int i = 0; i < runtime->master.replicas; i++) {
        struct gfs_pod *pod = add_pod(b, GFS_ROLE_MASTER, i);

        pod->rpc_port = b->plan->ports.master_rpc;
        gfsi_plan_properties_master(b, pod);
        gfsi_plan_kvs_merge(b, &pod->env, &runtime->master.env);
    }

    for (int i = 0; i < runtime->worker.replicas; i++) {
        struct gfs_pod *pod = add_pod(b, GFS_ROLE_WORKER, i);

        pod->rpc_port = b->plan->ports.worker_rpc;
        gfsi_plan_properties_worker(b, pod);
        gfsi_plan_kvs_merge(b, &pod->env, &runtime->worker.env);
    }

    add_pod(b, GFS_ROLE_FUSE, 0)->properties = b->plan->conf;
}

static void allocate(struct gfsi_plan_build *b)
{
    const struct gfs_runtime *runtime = b->runtime->runtime;
    struct gfs_plan *plan = b->plan;

    plan->desired[GFS_ROLE_MASTER] = (size_t)runtime->master.replicas;
    plan->desired[GFS_ROLE_WORKER] = (size_t)runtime->worker.replicas;
    plan->desired[GFS_ROLE_FUSE] = 1; /* of each node */

    size_t n = plan->desired[GFS_ROLE_MASTER] + plan->desired[GFS_ROLE_WORKER] +
               plan->desired[GFS_ROLE_FUSE];

    plan->pods = gfsi_plan_zalloc(b, n * sizeof(*plan->pods));
}

/* On one machine `goosefs up` has named them. */
static const char *ignored(struct gfsi_plan_build *b, const struct gfs_object *object)
{
    char text[GFS_ERR_TEXT_MAX] = "";

    if (b->facts->pods_dir[0] == '\0') {
        gfs_object_ignored(object, true, text);
    }

    return gfsi_plan_textf(b, "%s", text);
}

/* A directory of nodes is only on one of them, and masters could be on any. */
static void check_backup(struct gfsi_plan_build *b)
{
    const struct gfs_dataset *dataset = b->dataset->dataset;
    bool local = dataset->backup.text != NULL && dataset->backup.claim == NULL;
    bool cluster = b->facts->pods_dir[0] == '\0';

    if (b->error == 0 && cluster && local &&
        (dataset->backup_node == NULL || dataset->backup_node[0] == '\0')) {
        b->error =
            gfs_err_set(b->err, GFS_EINVAL,
                        "spec.dataRestoreLocation: %.200s needs nodeName, the node that has "
                        "the directory (status.infos.BackupLocationNodeName of the DataBackup)",
                        dataset->backup.text);
    }
}

static void build(struct gfsi_plan_build *b)
{
    struct gfs_plan *plan = b->plan;
    int masters = b->runtime->runtime->master.replicas;
    const char *tls_dir = gfs_kvs_get(&b->runtime->runtime->properties, GFS_TLS_PROPERTY);
    const char *sdk = gfs_kvs_get(&b->runtime->runtime->properties, GFS_SDK_PROPERTY);

    plan->tls_dir = gfsi_plan_textf(b, "%s", tls_dir != NULL ? tls_dir : b->facts->tls_dir);
    if (sdk != NULL) {
        gfs_parse_bool(sdk, &plan->sdk); /* a value that is none was refused with the object */
    }
    plan->ignored[GFS_KIND_DATASET] = ignored(b, b->dataset);
    plan->ignored[GFS_KIND_RUNTIME] = ignored(b, b->runtime);
    plan->fuse_global = b->runtime->runtime->fuse_global || b->facts->pods_dir[0] != '\0';
    plan->writable = b->dataset->dataset->writable;
    plan->backup = b->dataset->dataset->backup.text != NULL ? &b->dataset->dataset->backup : NULL;
    plan->backup_node = b->dataset->dataset->backup_node;
    plan->once = strcmp(b->dataset->dataset->access_modes[0], "ReadWriteOnce") == 0;
    plan->fuse_path = gfsi_plan_textf(b, "%s/goosefs/%s/%s/goosefs-fuse", b->facts->mount_root,
                                      plan->ns, plan->name);
    plan->conf_path = gfsi_plan_textf(b, "%s/goosefs/%s/%s/conf/goosefs-site.properties",
                                      b->facts->mount_root, plan->ns, plan->name);
    plan->masters = gfsi_plan_textf(b, "%s-%s", plan->name,
                                    b->facts->short_masters ? GFS_SHORT_MASTER : "master");
    plan->socket_dir = gfsi_plan_socket_dir(b);
    allocate(b);
    check_backup(b);
    if (b->error == 0) {
        gfsi_plan_ports_choose(b);
    }
    if (b->error == 0) {
        gfsi_plan_origins(b);
    }
    if (b->error < 0) {
        return;
    }

    b->journal_addresses = address_list(b, masters, b->plan->ports.master_journal);
    b->rpc_addresses = address_list(b, masters, b->plan->ports.master_rpc);
    plan->hcfs = gfsi_plan_textf(b, "goosefs://%s-0.%s:%u", plan->masters, plan->ns,
                                 b->plan->ports.master_rpc);
    gfsi_plan_properties_client(b, &plan->conf);
    add_pods(b);
    gfsi_plan_volume(b);
}

int gfs_desired(const struct gfs_object *dataset, const struct gfs_object *runtime,
                const struct gfs_facts *facts, struct gfs_plan **out, struct gfs_err *err)
{
    if (gfs_dataset_reference(dataset->dataset) != NULL) {
        return gfs_err_set(err, GFS_EINVAL,
                           "a Dataset that refers to another one (%.200s) uses the cache of that: "
                           "it has no GooseFSRuntime of its own",
                           dataset->dataset->mounts[0].mount_point);
    }

    struct gfs_arena *arena = gfs_arena_new(PLAN_MAX_BYTES);
    struct gfs_plan *plan = arena != NULL ? gfs_arena_alloc(arena, sizeof(*plan)) : NULL;

    if (plan == NULL) {
        gfs_arena_free(arena);
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }

    plan->arena = arena;
    plan->ns = runtime->ns;
    plan->name = runtime->name;
    plan->runtime = runtime->runtime;

    struct gfsi_plan_build b = {
        .plan = plan, .dataset = dataset, .runtime = runtime, .facts = facts, .err = err};

    build(&b);
    if (b.error < 0) {
        gfs_plan_free(plan);
        return b.error;
    }

    *out = plan;
    return 0;
}

struct gfs_plan *gfs_plan_free(struct gfs_plan *plan)
{
    if (plan != NULL) {
        gfs_arena_free(plan->arena); /* the plan itself lives in it */
    }

    return NULL;
}
