/* Statuses as Fluid's CRDs have them: docs/reference/fluid.md. */
#include <stdio.h>
#include <string.h>
#include <time.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/log.h>

#include "kubernetes/applied.h"
#include "kubernetes/objects/cleanup.h"
#include "kubernetes/kube_priv.h"

json_t *gfsi_kube_conditions(const struct gfs_conditions *conditions, const char *second)
{
    json_t *list = json_array();

    for (size_t i = 0; i < conditions->n; i++) {
        const struct gfs_condition *c = &conditions->items[i];
        char when[32];

        gfs_clock_format_rfc3339(c->last_transition_ms, when, sizeof(when));
        json_array_append_new(list, json_pack("{s:s, s:s, s:s, s:s, s:s, s:s}", "type", c->type,
                                              "status", c->status ? "True" : "False", "reason",
                                              c->reason, "message", c->message, second, when,
                                              "lastTransitionTime", when));
    }

    return list;
}

int64_t gfsi_kube_time(const char *text)
{
    struct tm tm = {0};

    return strptime(text, "%Y-%m-%dT%H:%M:%SZ", &tm) != NULL ? (int64_t)timegm(&tm) * 1000 : 0;
}

void gfsi_kube_restore_conditions(const json_t *status, struct gfs_conditions *out)
{
    json_t *item = NULL;
    size_t i = 0;

    json_array_foreach(json_object_get(status, "conditions"), i, item)
    {
        struct gfs_condition *c = &out->items[out->n];

        if (out->n == GFS_CONDITIONS_MAX) {
            break;
        }

        c->status = strcmp(gfs_kube_text(item, "status", NULL), "True") == 0;
        snprintf(c->type, sizeof(c->type), "%s", gfs_kube_text(item, "type", NULL));
        snprintf(c->reason, sizeof(c->reason), "%s", gfs_kube_text(item, "reason", NULL));
        snprintf(c->message, sizeof(c->message), "%s", gfs_kube_text(item, "message", NULL));
        c->last_transition_ms = gfsi_kube_time(gfs_kube_text(item, "lastTransitionTime", NULL));
        out->n++;
    }
}

void gfsi_kube_status_restore(struct gfsi_kube_round *r)
{
    const char *phase = gfs_kube_text(r->dataset, "status", "phase", NULL);
    const char *setup = gfs_kube_text(r->runtime, "status", "setupDuration", NULL);
    json_int_t masters =
        json_integer_value(gfs_kube_at(r->runtime, "status", "desiredMasterNumberScheduled", NULL));
    long long ms = 0;

    r->rs.roles[GFS_ROLE_MASTER].desired = masters > 0 ? (size_t)masters : 0;
    gfsi_kube_restore_conditions(json_object_get(r->dataset, "status"), &r->ds.conditions);
    gfsi_kube_restore_conditions(json_object_get(r->runtime, "status"), &r->rs.conditions);
    if (strcmp(phase, "Bound") == 0) {
        r->ds.phase = GFS_DATASET_BOUND;
    }
    if (sscanf(setup, "%18lldms", &ms) == 1) { /* NOLINT(cert-err34-c) */
        r->rs.setup_ms = ms;
    }
}

static void set_text(json_t *object, const char *key, const char *text)
{
    json_object_set_new(object, key, json_string(text));
}

/* Until the size is known again, the former one is shown. */
static void set_size(const struct gfs_dataset_status *ds, const json_t *dataset, json_t *status)
{
    const char *total = gfs_kube_text(dataset, "status", "ufsTotal", NULL);
    const char *files = gfs_kube_text(dataset, "status", "fileNum", NULL);
    char buf[32];

    if (ds->sized) {
        set_text(status, "ufsTotal", gfs_status_size(ds->ufs_total, buf, sizeof(buf)));
        snprintf(buf, sizeof(buf), "%llu", (unsigned long long)ds->files);
        set_text(status, "fileNum", buf);
    } else if (ds->phase == GFS_DATASET_BOUND) {
        set_text(status, "ufsTotal", total[0] != '\0' ? total : "[Calculating]");
        set_text(status, "fileNum", files[0] != '\0' ? files : "[Calculating]");
    }
}

/* Until masters tell, the former states are shown. Never an empty object: the API server makes null of
 * one that had something in it, and refuses that. */
static void set_cache(const struct gfs_dataset_status *ds, const json_t *object, json_t *status)
{
    json_t *former = gfs_kube_at(object, "status", "cacheStates", NULL);
    char buf[32];

    if (!ds->cache_known) {
        if (json_object_size(former) > 0) {
            json_object_set(status, "cacheStates", former);
        }
        return;
    }

    json_t *cache = json_object();

    set_text(cache, "cached", gfs_status_size(ds->cached, buf, sizeof(buf)));
    set_text(cache, "cacheCapacity", gfs_status_size(ds->capacity, buf, sizeof(buf)));
    if (ds->sized) {
        set_text(cache, "cachedPercentage",
                 gfs_status_percent(ds->cached, ds->ufs_total, buf, sizeof(buf)));
    }
    json_object_set_new(status, "cacheStates", cache);
}

/* Without options: they may be secrets. */
static json_t *mounts_json(const struct gfs_object *dataset)
{
    json_t *list = json_array();

    for (size_t i = 0; i < dataset->dataset->n_mounts; i++) {
        const struct gfs_dataset_mount *m = &dataset->dataset->mounts[i];

        json_array_append_new(list,
                              json_pack("{s:s, s:s, s:s}", "mountPoint", m->mount_point, "name",
                                        m->name != NULL ? m->name : "", "path", m->path));
    }

    return list;
}

/* Without a plan nothing new is known but why: the rest stays as it is. */
static json_t *former_status(const json_t *object, json_t *conditions)
{
    json_t *status = json_copy(json_object_get(object, "status"));

    status = status != NULL ? status : json_object();
    json_object_set_new(status, "conditions", conditions);
    return status;
}

static void set_references(const struct gfsi_kube_round *r, json_t *status)
{
    if (json_array_size(r->references) > 0) {
        json_object_set(status, "datasetRef", r->references);
    } else {
        json_object_del(status, "datasetRef");
    }
}

json_t *gfsi_kube_dataset_status(const struct gfsi_kube_round *r)
{
    const struct gfs_dataset_status *ds = &r->ds;

    if (ds->phase == GFS_DATASET_BOUND && r->plan == NULL) {
        json_t *former =
            former_status(r->dataset, gfsi_kube_conditions(&ds->conditions, "lastUpdateTime"));

        set_references(r, former);
        return former;
    }

    json_t *status =
        json_pack("{s:s, s:o}", "phase", gfs_dataset_phase_name(ds->phase), "conditions",
                  gfsi_kube_conditions(&ds->conditions, "lastUpdateTime"));

    if (ds->phase != GFS_DATASET_BOUND) {
        return status;
    }

    if (json_object_size(r->operations) > 0) {
        json_object_set(status, "operationRef", r->operations);
    }
    set_references(r, status);
    set_size(ds, r->dataset, status);
    set_cache(ds, r->dataset, status);

    json_t *former = r->unmounted ? NULL : gfs_kube_at(r->dataset, "status", "mounts", NULL);

    json_object_set_new(status, "mounts",
                        json_array_size(former) > 0 ? json_incref(former)
                                                    : mounts_json(r->dataset_object));
    json_object_set_new(status, "hcfs", json_pack("{s:s}", "endpoint", r->plan->hcfs));
    json_object_set_new(status, "runtimes",
                        json_pack("[{s:s, s:s, s:s, s:s, s:i}]", "name", r->plan->name, "namespace",
                                  r->plan->ns, "category", "Accelerate", "type", "goosefs",
                                  "masterReplicas", (int)r->plan->desired[GFS_ROLE_MASTER]));
    return status;
}

/* The nodes where its pods were: cleanup.h. More than there is room for are not remembered. */
static void set_nodes(const struct gfsi_kube_round *r, json_t *status)
{
    char *now gfs_auto_free = r->nodes != NULL ? gfsi_kube_nodes_print(r->nodes) : NULL;
    const char *text = now != NULL ? now : gfs_kube_text(r->runtime, "status", "nodes", NULL);

    if (text[0] != '\0') {
        set_text(status, "nodes", text);
    }
}

/* Where workers may be, if not everywhere. The webhook reads the zones and regions in it. */
static void set_affinity(const struct gfsi_kube_round *r, json_t *status)
{
    json_t *nodes = gfsi_kube_node_selector(
        gfs_kube_at(r->dataset, "spec", "nodeAffinity", "required", "nodeSelectorTerms", NULL),
        gfs_kube_at(r->runtime, "spec", "worker", "nodeSelector", NULL));

    if (nodes != NULL) {
        json_object_set_new(
            status, "cacheAffinity",
            json_pack("{s:o}", "requiredDuringSchedulingIgnoredDuringExecution", nodes));
    }
}

json_t *gfsi_kube_runtime_status(const struct gfsi_kube_round *r)
{
    static const char *const names[GFS_ROLES][4] = {
        {"masterPhase", "masterNumberReady", "currentMasterNumberScheduled",
         "desiredMasterNumberScheduled"},
        {"workerPhase", "workerNumberReady", "currentWorkerNumberScheduled",
         "desiredWorkerNumberScheduled"},
        {"fusePhase", "fuseNumberReady", "currentFuseNumberScheduled",
         "desiredFuseNumberScheduled"},
    };

    if (r->plan == NULL) {
        return former_status(r->runtime, gfsi_kube_conditions(&r->rs.conditions, "lastProbeTime"));
    }

    json_t *status =
        json_pack("{s:s, s:o, s:o}", "valueFile", "", "conditions",
                  gfsi_kube_conditions(&r->rs.conditions, "lastProbeTime"), "selector",
                  json_sprintf("app=goosefs,release=%s,role=goosefs-worker", r->plan->name));

    set_cache(&r->ds, r->runtime, status);
    set_affinity(r, status);
    for (int role = 0; role < GFS_ROLES; role++) {
        const struct gfs_role_status *rs = &r->rs.roles[role];

        set_text(status, names[role][0], gfs_phase_name(rs->phase));
        json_object_set_new(status, names[role][1], json_integer((json_int_t)rs->ready));
        json_object_set_new(status, names[role][2], json_integer((json_int_t)rs->current));
        json_object_set_new(status, names[role][3], json_integer((json_int_t)rs->desired));
    }
    if (r->rs.setup_ms > 0) {
        json_object_set_new(status, "setupDuration",
                            json_sprintf("%lldms", (long long)r->rs.setup_ms));
    }
    set_nodes(r, status);
    gfsi_kube_applied_status(r, status);

    return status;
}

/* `version` is NULL: whatever has changed meanwhile. */
static int write_status(struct gfsi_kube *k, const struct gfs_kube_resource *resource,
                        const json_t *object, const char *version, json_t *status,
                        struct gfs_err *err)
{
    json_auto_t *taken = status;

    if (status == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }
    if (json_equal(status, json_object_get(object, "status"))) {
        return 0;
    }

    json_auto_t *body =
        json_pack("{s:s, s:s, s:{s:s, s:s, s:s*}, s:O}", "apiVersion", "data.fluid.io/v1alpha1",
                  "kind", resource->kind, "metadata", "name", gfs_kube_name(object), "namespace",
                  gfs_kube_namespace(object), "resourceVersion", version, "status", taken);

    gfs_debug("kubernetes", "writing a status", "kind=%s object=%s/%s", resource->kind,
              gfs_kube_namespace(object), gfs_kube_name(object));
    return gfs_kube_apply(k->client, resource, gfs_kube_namespace(object), gfs_kube_name(object),
                          "status", GFSI_KUBE_MANAGER, true, body, NULL, err);
}

int gfsi_kube_status_write(struct gfsi_kube *k, const struct gfs_kube_resource *resource,
                           const json_t *object, json_t *status, struct gfs_err *err)
{
    return write_status(k, resource, object, NULL, status, err);
}

int gfsi_kube_status_follow(struct gfsi_kube *k, const struct gfs_kube_resource *resource,
                            const json_t *object, json_t *status, struct gfs_err *err)
{
    return write_status(k, resource, object, gfs_kube_version(object), status, err);
}
