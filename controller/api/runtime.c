#include <stddef.h>
#include <string.h>
#include <strings.h>

#include "api/fields_priv.h"

#define NO_JVM    "nothing here runs on a JVM"
#define NO_IMAGE  "one machine runs programs, not images"
#define NO_JOB    "masters and workers run load jobs themselves"
#define NO_POD    "one machine has no pods"
#define NO_LIMITS "one machine sets no resource limits"
#define NO_PORTS  "ports are properties, such as goosefs.master.rpc.port"
#define ONE_NODE  "placement needs a cluster"

#define AT(member) .at = offsetof(struct gfs_runtime, member)

/* Odd: an even number of voters tolerates no more failures than one less. */
static bool read_masters(const struct gfsi_plan_node *node, void *out)
{
    static const char must[] = "a positive odd number";
    int replicas = 0;

    if (!gfsi_plan_read_int(node, must, 1, GFS_MASTERS_MAX, &replicas)) {
        return false;
    }
    if (replicas % 2 == 0) {
        gfsi_plan_error(node, "%s must be %s, not %d", node->path, must, replicas);
        return false;
    }

    *(int *)out = replicas;
    return true;
}

static bool read_workers(const struct gfsi_plan_node *node, void *out)
{
    return gfsi_plan_read_int(node, "a number from 0 to 1000", 0, GFS_WORKERS_MAX, out);
}

static bool read_copies(const struct gfsi_plan_node *node, void *out)
{
    return gfsi_plan_read_int(node, "a number from 0 to 100", 0, 100, out);
}

/* "", which Fluid writes, is the first. */
static bool read_clean_policy(const struct gfsi_plan_node *node, void *out)
{
    static const char *const names[] = {"", "OnRuntimeDeleted", "OnDemand", "OnFuseChanged"};
    const char *text = NULL;

    if (!gfsi_plan_read_text(node, &text)) {
        return false;
    }
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        if (strcmp(text, names[i]) == 0) {
            *(enum gfs_clean_policy *)out = (enum gfs_clean_policy)i;
            return true;
        }
    }

    gfsi_plan_error(node, "%s must be OnDemand, OnRuntimeDeleted or OnFuseChanged, not '%.40s'",
                    node->path, text);
    return false;
}

/* The rest of spec.master.journal is read where volumes are made (kubernetes/objects/journal.c). */
static bool check_journal_type(const struct gfsi_plan_node *node, void *out)
{
    const char *text = NULL;

    (void)out;
    if (!gfsi_plan_read_text(node, &text)) {
        return false;
    }
    if (text[0] != '\0' && strcasecmp(text, "hostPath") != 0 && strcasecmp(text, "pvc") != 0 &&
        strcasecmp(text, "emptyDir") != 0) {
        gfsi_plan_error(node, "%s must be hostPath, pvc or emptyDir, not '%.40s'", node->path,
                        text);
        return false;
    }

    return true;
}

/* It becomes a part of a request to the API server. */
static bool check_word(const struct gfsi_plan_node *node, void *out)
{
    const char *text = NULL;

    (void)out;
    if (!gfsi_plan_read_text(node, &text)) {
        return false;
    }
    if (text[0] != '\0' && !gfsi_plan_is_word(text)) {
        gfsi_plan_error(node, "%s: '%.80s' can't be a ConfigMap", node->path, text);
        return false;
    }

    return true;
}

static const struct gfsi_plan_field JOURNAL[] = {
    {.name = "volumeType", .read = check_journal_type},
    {.name = "storageClass"},
    {.name = "size"},
    {.name = "path"},
    {.name = NULL},
};

static const struct gfsi_plan_field MASTER[] = {
    {.name = "replicas", AT(master.replicas), .read = read_masters},
    {.name = "properties", AT(master.properties), .read = gfsi_plan_read_properties},
    {.name = "env", AT(master), .read = gfsi_plan_read_master_env},
    {.name = "resources", .alone = NO_LIMITS},
    {.name = "nodeSelector", .alone = ONE_NODE},
    {.name = "annotations", .alone = NO_POD},
    {.name = "journal", .fields = JOURNAL, .alone = "one machine keeps journals on its disk"},
    {.name = "jvmOptions", .no_effect = NO_JVM},
    {.name = "ports", .no_effect = NO_PORTS},
    {.name = "enabled", .no_effect = "there are always masters"},
    {.name = NULL},
};

static const struct gfsi_plan_field WORKER[] = {
    {.name = "properties", AT(worker.properties), .read = gfsi_plan_read_properties},
    {.name = "env", AT(worker), .read = gfsi_plan_read_worker_env},
    {.name = "resources", .alone = NO_LIMITS},
    {.name = "nodeSelector", .alone = ONE_NODE},
    {.name = "annotations", .alone = NO_POD},
    {.name = "replicas", .no_effect = "spec.replicas counts workers"},
    {.name = "jvmOptions", .no_effect = NO_JVM},
    {.name = "ports", .no_effect = NO_PORTS},
    {.name = "enabled", .no_effect = "spec.replicas counts workers"},
    {.name = NULL},
};

static const struct gfsi_plan_field FUSE[] = {
    {.name = "properties", AT(fuse.properties), .read = gfsi_plan_read_properties},
    {.name = "env", AT(fuse_options), .read = gfsi_plan_read_client_env},
    {.name = "args", AT(fuse_options), .read = gfsi_plan_read_client_args},
    {.name = "global", AT(fuse_global), .read = gfsi_plan_read_bool, .alone = ONE_NODE},
    {.name = "cleanPolicy",
     AT(clean_policy),
     .read = read_clean_policy,
     .alone = "the mount stays until 'goosefs down'"},
    {.name = "image", .alone = NO_IMAGE},
    {.name = "imageTag", .alone = NO_IMAGE},
    {.name = "imagePullPolicy", .alone = NO_IMAGE},
    {.name = "resources", .alone = NO_LIMITS},
    {.name = "nodeSelector", .alone = ONE_NODE},
    {.name = "annotations", .alone = NO_POD},
    {.name = "jvmOptions", .no_effect = NO_JVM},
    {.name = NULL},
};

static const struct gfsi_plan_field DATA[] = {
    {.name = "replicas", AT(data_replicas), .read = read_copies},
    {.name = "pin", .no_effect = "`goosefs fs pin PATH` keeps files in the caches"},
    {.name = NULL},
};

static const struct gfsi_plan_field SPEC[] = {
    {.name = "replicas", AT(worker.replicas), .read = read_workers},
    {.name = "master", .fields = MASTER},
    {.name = "worker", .fields = WORKER},
    {.name = "fuse", .fields = FUSE},
    {.name = "tieredstore", .fields = gfsi_plan_tieredstore},
    {.name = "properties", AT(properties), .read = gfsi_plan_read_properties},
    {.name = "data", .fields = DATA},
    {.name = "runAs", AT(run_as), .read = gfsi_plan_read_user},
    {.name = "goosefsVersion", .alone = NO_IMAGE},
    {.name = "hadoopConfig",
     .read = check_word,
     .alone = "where HDFS is, the options of the mount say"},
    {.name = "disablePrometheus", .alone = "it is about a label of Services"},
    {.name = "cleanCachePolicy", .alone = "'goosefs down' removes caches itself"},
    {.name = "jobMaster", .no_effect = NO_JOB},
    {.name = "jobWorker", .no_effect = NO_JOB},
    {.name = "apiGateway", .no_effect = "there is no proxy process"},
    {.name = "jvmOptions", .no_effect = NO_JVM},
    {.name = "initUsers", .no_effect = "pods need no users of their own"},
    {.name = NULL},
};

struct gfs_runtime *gfsi_plan_read_runtime(const struct gfsi_plan_node *spec)
{
    struct gfs_runtime *runtime = gfsi_plan_alloc(spec->ctx, sizeof(*runtime));

    if (runtime == NULL) {
        return NULL;
    }

    runtime->master.replicas = 1;
    runtime->worker.replicas = 1;
    runtime->data_replicas = 1;
    if (spec->json != NULL) {
        const struct gfsi_plan_node fuse = gfsi_plan_member(spec, "fuse");
        const struct gfsi_plan_node master = gfsi_plan_member(spec, "master");

        gfsi_plan_read_fields(spec, SPEC, runtime);
        runtime->fuse_global_said = gfsi_plan_member(&fuse, "global").json != NULL;
        runtime->master.replicas_said = gfsi_plan_member(&master, "replicas").json != NULL;
        runtime->worker.replicas_said = gfsi_plan_member(spec, "replicas").json != NULL;
    }
    runtime->tiers_said = runtime->n_tiers > 0;
    if (!runtime->tiers_said) {
        gfsi_plan_default_tier(runtime);
    }
    if (runtime->data_replicas == 0) {
        runtime->data_replicas = 1;
    }

    return runtime;
}
