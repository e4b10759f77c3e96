#include "kubernetes/defaults.h"

#include <stdio.h>
#include <string.h>

#include <gfs/base/log.h>
#include <gfs/base/str.h>

#include "kubernetes/applied.h"
#include "kubernetes/objects/room.h"

#define MASTERS 3 /* the fewest that survive the loss of one */
#define WORKERS 2 /* the default number of copies of a dirty file */

/* ---- the disk ---- */

void gfsi_kube_add_default_disk(struct gfsi_kube_round *r, bool wanted)
{
    const struct gfsi_kube_place place = gfsi_kube_place_of(r->k);
    json_auto_t *disk = gfsi_kube_applied_text(r, "disk");

    if (disk == NULL && wanted) {
        disk = gfsi_kube_default_disk(r->runtime, &place);
    }
    if (disk != NULL &&
        gfs_runtime_add_default_disk(r->runtime_object->runtime, json_string_value(disk))) {
        json_decref(r->disk);
        r->disk = json_incref(disk);
    }
}

/* ---- what the cluster has room for ---- */

/* The objects for the numbers that r->runtime_object has now. */
static int build_objects(struct gfsi_kube_round *r, const struct gfs_facts *facts,
                         struct gfsi_kube_objects *out)
{
    const struct gfsi_kube_place place = gfsi_kube_place_in(r);
    struct gfs_plan *plan = NULL;
    int rc = gfs_desired(r->dataset_object, r->runtime_object, facts, &plan, r->err);

    rc = rc < 0 ? rc : gfsi_kube_objects_build(plan, r->dataset, r->runtime, &place, out, r->err);
    gfs_plan_free(plan);
    return rc;
}

static const json_t *pods_of(const struct gfsi_kube_objects *objects, enum gfs_role role)
{
    const struct gfs_kube_resource *set =
        role == GFS_ROLE_MASTER ? &gfs_kube_statefulsets : &gfs_kube_replicasets;

    return gfs_kube_at(gfsi_kube_object_of(objects, set)->json, "spec", "template", NULL);
}

static bool is_for_many_nodes(const json_t *claim)
{
    const json_t *modes = gfs_kube_at(claim, "spec", "accessModes", NULL);

    for (size_t i = 0; i < json_array_size(modes); i++) {
        if (gfs_str_has_suffix(gfs_kube_text(json_array_get(modes, i), NULL), "Many")) {
            return true;
        }
    }

    return false;
}

/* 1 if several nodes can mount the claims of origins and backups that these pods have, else 0. Negative errors. */
static int can_spread(struct gfsi_kube_round *r, const json_t *pods, const json_t *own_claims)
{
    const json_t *volumes = gfs_kube_at(pods, "spec", "volumes", NULL);

    for (size_t i = 0; i < json_array_size(volumes); i++) {
        const char *name =
            gfs_kube_text(json_array_get(volumes, i), "persistentVolumeClaim", "claimName", NULL);
        json_auto_t *claim = NULL;

        if (name[0] == '\0' || json_object_get(own_claims, name) != NULL) {
            continue;
        }

        const int rc = gfs_kube_get(r->k->client, &gfs_kube_persistentvolumeclaims, r->ns, name,
                                    &claim, r->err);

        if (!is_for_many_nodes(claim)) {
            return rc == GFS_ENOENT ? 0 : rc;
        }
    }

    return 1;
}

struct node_search {
    const json_t *pods; /* a template */
    json_t *taken;      /* {NODE: true}: another data set's worker keeps these pods away */
    int missing;        /* nodes still to find */
};

static bool is_exclusive(const json_t *pod)
{
    return strcmp(gfsi_kube_label(pod, "fluid.io/dataset-placement"), "Exclusive") == 0;
}

static bool note_taken(void *arg, json_t *pod)
{
    const struct node_search *s = arg;

    if (gfsi_kube_label(pod, "fluid.io/dataset")[0] != '\0' && !gfsi_kube_deleting(pod) &&
        !gfsi_kube_ended(pod) && (is_exclusive(pod) || is_exclusive(s->pods))) {
        json_object_set_new(s->taken, gfs_kube_text(pod, "spec", "nodeName", NULL), json_true());
    }

    return true;
}

static int count_node(void *arg, json_t *node)
{
    struct node_search *s = arg;

    s->missing -= json_object_get(s->taken, gfs_kube_name(node)) == NULL &&
                  gfsi_kube_node_takes(node, json_object_get(s->pods, "spec"));
    return s->missing == 0 ? GFS_ECANCELLED : 0;
}

/* Lowers an unnamed number to 1 unless each pod can have a node of its own. The API server is asked, because the choice is
 * final and our copy of the nodes may not be filled yet. */
static int fit_nodes(struct gfsi_kube_round *r, const struct gfsi_kube_objects *objects,
                     enum gfs_role role, struct gfs_component *component)
{
    static const struct gfs_kube_selector all = {0};
    json_auto_t *taken = json_object();
    struct node_search s = {
        .pods = pods_of(objects, role), .taken = taken, .missing = component->replicas};

    if (component->replicas_said) {
        return 0;
    }
    if (role == GFS_ROLE_WORKER) {
        gfs_kube_informer_each(r->k->informers[GFSI_KUBE_PODS], note_taken, &s);
    }

    int rc = can_spread(r, s.pods, objects->directories);

    if (rc == 1) {
        rc = gfs_kube_list(r->k->client, &gfs_kube_nodes, &all, count_node, &s, NULL, 0, r->err);
    }
    if (s.missing == 0) {
        return 0;
    }

    component->replicas = 1;
    return rc == GFS_EPERM ? 0 : rc; /* an older role may not list nodes */
}

static int check_quota(void *demand, json_t *quota)
{
    return gfsi_kube_quota_admits(quota, demand) ? 0 : GFS_ENOSPC;
}

/* Lowers an unnamed number to 1 unless the namespace's quotas admit the whole runtime. */
static int fit_quotas(struct gfsi_kube_round *r, const struct gfs_facts *facts,
                      struct gfs_component *component)
{
    const struct gfs_kube_selector here = {.ns = r->ns};
    struct gfsi_kube_objects objects = {.n = 0};

    if (component->replicas_said || component->replicas == 1 || r->bounds == NULL) {
        return 0;
    }

    int rc = build_objects(r, facts, &objects);
    json_auto_t *demand = gfsi_kube_demand(&objects, r->bounds);

    gfsi_kube_objects_fini(&objects);
    rc = rc < 0 ? rc
                : gfs_kube_list(r->k->client, &gfs_kube_resourcequotas, &here, check_quota, demand,
                                NULL, 0, r->err);
    if (rc == GFS_ENOSPC) {
        component->replicas = 1;
        return 0;
    }

    return rc;
}

/* ---- masters and workers ---- */

static void set_unnamed(struct gfs_runtime *runtime, int masters, int workers)
{
    runtime->master.replicas = runtime->master.replicas_said ? runtime->master.replicas : masters;
    runtime->worker.replicas = runtime->worker.replicas_said ? runtime->worker.replicas : workers;
}

static int choose_replicas(struct gfsi_kube_round *r, const struct gfs_facts *facts)
{
    struct gfs_runtime *runtime = r->runtime_object->runtime;
    struct gfsi_kube_objects objects = {.n = 0};
    char text[320];

    set_unnamed(runtime, MASTERS, WORKERS);

    int rc = build_objects(r, facts, &objects);

    rc = rc < 0 ? rc : fit_nodes(r, &objects, GFS_ROLE_MASTER, &runtime->master);
    rc = rc < 0 ? rc : fit_nodes(r, &objects, GFS_ROLE_WORKER, &runtime->worker);
    gfsi_kube_objects_fini(&objects);
    /* The second worker goes last: without the masters' journal the files' bytes are still there. */
    rc = rc < 0 ? rc : fit_quotas(r, facts, &runtime->master);
    rc = rc < 0 ? rc : fit_quotas(r, facts, &runtime->worker);
    if (rc < 0) {
        return rc;
    }

    const bool one_master = runtime->master.replicas < MASTERS;
    const bool one_worker = runtime->worker.replicas < WORKERS;
    const bool fewer = (one_master && !runtime->master.replicas_said) ||
                       (one_worker && !runtime->worker.replicas_said);

    snprintf(r->kept->default_replicas, sizeof(r->kept->default_replicas), "%d,%d",
             one_master ? 1 : MASTERS, one_worker ? 1 : WORKERS);
    snprintf(text, sizeof(text), "the runtime gets %d master(s) and %d worker(s)%s",
             runtime->master.replicas, runtime->worker.replicas,
             fewer ? ": the nodes, quotas or claims have no room for more. The loss of a node can "
                     "lose files that the origin lacks"
                   : "");
    gfs_info("kubernetes", "numbers of pods chosen", "runtime=%s masters=%d workers=%d", r->key,
             runtime->master.replicas, runtime->worker.replicas);
    gfsi_kube_event(r->k, r->runtime, fewer, "DefaultReplicas", text);
    return 0;
}

static bool is_choice(const char *text)
{
    return strlen(text) == 3 && (text[0] == '1' || text[0] == '0' + MASTERS) && text[1] == ',' &&
           (text[2] == '1' || text[2] == '0' + WORKERS);
}

/* Statuses of Fluid and of releases without status.applied have the number of masters. */
static bool is_new(const struct gfsi_kube_round *r, const json_t *masters)
{
    return masters == NULL && r->rs.roles[GFS_ROLE_MASTER].desired == 0 &&
           gfs_kube_text(r->runtime, "status", "applied", NULL)[0] == '\0' &&
           !gfsi_kube_deleting(r->runtime);
}

/* The masters' set has the choice from its creation on, also if the controller ends before it writes the status. The status
 * has it when the set was deleted. */
int gfsi_kube_add_default_replicas(struct gfsi_kube_round *r, const struct gfs_facts *facts)
{
    struct gfs_runtime *runtime = r->runtime_object->runtime;
    json_auto_t *masters = gfsi_kube_own_set(r, GFS_ROLE_MASTER);
    json_auto_t *applied = gfsi_kube_applied_text(r, "replicas");
    const char *const records[] = {r->kept->default_replicas, gfs_kube_text(applied, NULL),
                                   gfsi_kube_annotation(masters, GFSI_KUBE_DEFAULT_REPLICAS)};

    for (size_t i = 0; i < sizeof(records) / sizeof(records[0]); i++) {
        if (is_choice(records[i])) {
            memmove(r->kept->default_replicas, records[i], sizeof(r->kept->default_replicas));
            set_unnamed(runtime, records[i][0] - '0', records[i][2] - '0');
            return 0;
        }
    }

    const bool named = runtime->master.replicas_said && runtime->worker.replicas_said;

    return r->dataset_object->dataset->writable && !named && is_new(r, masters)
               ? choose_replicas(r, facts)
               : 0;
}
