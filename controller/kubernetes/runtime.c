/* goosefsruntime-controller: one round for one GooseFSRuntime and the Dataset of its name. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/log.h>
#include <gfs/controller/masters.h>

#include "kubernetes/journals.h"
#include "kubernetes/applied.h"
#include "kubernetes/evicted.h"
#include "kubernetes/kube_priv.h"
#include "kubernetes/journal_move.h"
#include "kubernetes/plugin.h"
#include "kubernetes/quotas.h"
#include "kubernetes/node_loss.h"
#include "kubernetes/objects/restricted.h"
#include "kubernetes/restart.h"
#include "kubernetes/restricted.h"
#include "kubernetes/upgrade.h"
#include "kubernetes/worker_drain.h"

#define SETUP_NS (1 * GFS_NS_PER_S)  /* between rounds until all is ready */
#define REST_NS  (15 * GFS_NS_PER_S) /* between looks at what is cached */
#define RENEW_NS                                                                                   \
    (3600 * GFS_NS_PER_S) /* ... at the certificates of one whose object is not valid */

/* ---- effects ---- */

static int create_volume(struct gfsi_kube_round *r)
{
    struct gfsi_kube_objects objects;
    struct gfs_plan plan = *r->plan;
    json_auto_t *request = NULL;
    int rc = gfsi_kube_claim_request(r, plan.volume.capacity, &request);

    if (rc == 0) {
        plan.volume.request = json_string_value(request);
        rc = gfsi_kube_volume_build(&plan, r->dataset, r->runtime, &objects, r->err);
    }
    if (rc == 0) {
        rc = gfsi_kube_apply_all(r, &objects);
        gfsi_kube_objects_fini(&objects);
    }

    return rc;
}

static void mount_at_masters(struct gfsi_kube_round *r, size_t index)
{
    struct gfs_err err = GFS_ERR_INIT;
    int rc = gfs_masters_mount(r->masters, &r->dataset_object->dataset->mounts[index], &err);
    char text[GFS_ERR_TEXT_MAX];

    gfs_status_backup(r->plan, gfs_err_text(&err, rc), text);
    gfs_reconcile_mounted(&r->ds, index, rc, text, gfs_clock_wall_ms());
    if (rc == 0 && r->ds.phase == GFS_DATASET_BOUND) {
        gfs_kube_queue_add(r->k->loads, r->key); /* added later, or lost and mounted again */
    }
}

/* Returns when to come back, ns; negative errors. */
static int64_t carry_out(struct gfsi_kube_round *r, const struct gfs_effects *effects)
{
    int64_t next = 0;
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < effects->n; i++) {
        const struct gfs_effect *e = &effects->items[i];

        switch (e->kind) {
        case GFS_EFFECT_EVENT:
            gfsi_kube_event(r->k, e->about == GFS_KIND_DATASET ? r->dataset : r->runtime,
                            e->warning, e->reason, e->message);
            break;
        case GFS_EFFECT_MOUNT:
            mount_at_masters(r, e->index);
            next = 1;
            break;
        case GFS_EFFECT_CREATE_VOLUME: rc = create_volume(r); break;
        case GFS_EFFECT_LOAD_METADATA: rc = gfs_kube_queue_add(r->k->loads, r->key); break;
        case GFS_EFFECT_COMPARE: rc = gfsi_kube_compare(r, e->message); break;
        case GFS_EFFECT_WAKE: break; /* rounds come often enough: SETUP_NS */
        }
    }

    return rc < 0 ? rc : next;
}

/* ---- a round ---- */

static bool owned_by(const json_t *runtime, const char *uid)
{
    json_t *item = NULL;
    size_t i = 0;

    json_array_foreach(gfs_kube_at(runtime, "metadata", "ownerReferences", NULL), i, item)
    {
        if (strcmp(gfs_kube_text(item, "uid", NULL), uid) == 0) {
            return true;
        }
    }

    return false;
}

/* So that a data set that is deleted takes its runtime with it. */
static int own_runtime(struct gfsi_kube_round *r)
{
    if (owned_by(r->runtime, gfs_kube_uid(r->dataset))) {
        return 0;
    }

    return gfsi_kube_patch(r->k, &gfs_kube_goosefsruntimes, r->runtime,
                           json_pack("{s:{s:s, s:[{s:s, s:s, s:s, s:s}]}}", "metadata",
                                     "resourceVersion", gfs_kube_version(r->runtime),
                                     "ownerReferences", "apiVersion", "data.fluid.io/v1alpha1",
                                     "kind", "Dataset", "name", r->name, "uid",
                                     gfs_kube_uid(r->dataset)),
                           r->err);
}

/* The budgets follow what is known of dirty files, whatever the level of the pods. */
static int apply_budgets(struct gfsi_kube_round *r, struct gfsi_kube_objects *objects)
{
    size_t n = 0;

    for (size_t i = 0; i < objects->n; i++) {
        if (objects->items[i].resource == &gfs_kube_poddisruptionbudgets) {
            objects->items[n++] = objects->items[i];
        } else {
            json_decref(objects->items[i].json);
        }
    }

    objects->n = n;
    return gfsi_kube_apply_all(r, objects);
}

static int apply_everything(struct gfsi_kube_round *r, struct gfsi_kube_objects *objects)
{
    const struct gfsi_kube_object *workers = gfsi_kube_object_of(objects, &gfs_kube_replicasets);
    const json_t *pods = gfs_kube_at(workers->json, "spec", "template", NULL);

    snprintf(r->workers, sizeof(r->workers), "%s", gfsi_kube_annotation(pods, GFSI_KUBE_REVISION));

    const int rc = gfsi_kube_apply_all(r, objects);

    gfsi_kube_applied_note(r, workers->applied);
    return rc < 0 ? rc : gfsi_kube_delete_clients(r, !r->kept->restricted);
}

static int apply_objects(struct gfsi_kube_round *r)
{
    const struct gfsi_kube_place place = gfsi_kube_place_in(r);
    struct gfsi_kube_objects objects;

    r->plan->holds_clients = gfsi_kube_plugin_rolls(r->k);
    r->plan->keeps_master = !r->kept->master_may_leave;
    gfsi_kube_add_spare_worker(r);
    gfsi_kube_keep_workers(r);

    int rc = r->held ? 0 : gfsi_kube_plan_restart(r);

    if (rc == 0) {
        rc = gfsi_kube_objects_build(r->plan, r->dataset, r->runtime, &place, &objects, r->err);
    }
    if (rc == 0) {
        r->directories = json_incref(objects.directories);
        rc = r->held ? apply_budgets(r, &objects) : apply_everything(r, &objects);
        gfsi_kube_objects_fini(&objects);
    }

    return rc;
}

static int write_statuses(struct gfsi_kube_round *r)
{
    int rc = gfsi_kube_status_write(r->k, &gfs_kube_datasets, r->dataset,
                                    gfsi_kube_dataset_status(r), r->err);

    return rc < 0 ? rc
                  : gfsi_kube_status_write(r->k, &gfs_kube_goosefsruntimes, r->runtime,
                                           gfsi_kube_runtime_status(r), r->err);
}

static bool all_ready(const struct gfsi_kube_round *r)
{
    for (int role = 0; role < GFS_ROLES; role++) {
        if (r->rs.roles[role].phase != GFS_PHASE_READY) {
            return false;
        }
    }

    return r->ds.phase == GFS_DATASET_BOUND && r->ds.sized;
}

static int check_allowed(struct gfsi_kube_round *r)
{
    const struct gfsi_kube_place place = gfsi_kube_place_of(r->k);
    json_auto_t *volume = gfsi_kube_own_volume(r);
    int rc = gfsi_kube_check_paths(r->runtime, r->runtime_object, &place, r->err);

    if (rc == 0 && r->kept->restricted) {
        rc = gfsi_kube_check_restricted(r->plan, r->runtime, r->err);
    }
    if (rc == 0 && r->plan->backup != NULL && r->plan->backup->claim == NULL) {
        rc = gfsi_kube_check_path(r->plan->backup->path, &place, r->err);
    }

    rc = rc < 0 ? rc : gfsi_kube_add_metadata(r->runtime, NULL, r->err);
    return rc < 0 ? rc : gfsi_kube_check_writes(r->plan, volume, r->err);
}

static int run_steps(struct gfsi_kube_round *r, struct gfs_observation *seen)
{
    static int (*const steps[])(struct gfsi_kube_round * r) = {
        gfsi_kube_note_operations,
        gfsi_kube_check_claim,
        check_allowed,
        gfsi_kube_check_caches,
        gfsi_kube_masters_check_mounts,
        gfsi_kube_prepare_upgrade,
        apply_objects,
        gfsi_kube_journals_provide,
        gfsi_kube_provide_directories,
        gfsi_kube_journals_protect,
        gfsi_kube_note_nodes,
        gfsi_kube_delete_evicted,
        gfsi_kube_journals_cleanup,
        gfsi_kube_rebind,
    };
    bool mounted_at_master = gfsi_kube_is_mounted_at_master(r);
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < sizeof(steps) / sizeof(steps[0]); i++) {
        rc = steps[i](r);
    }
    if (rc == 0) {
        rc = gfsi_kube_observe(r, seen);
    }
    if (rc == 0) {
        gfsi_kube_explain_drain(r, seen);
        gfsi_kube_guard_single_master(r, seen, mounted_at_master);
        rc = gfsi_kube_move_journal(r, mounted_at_master);
        r->unsettled = r->unsettled || r->kept->master_may_leave == r->plan->keeps_master ||
                       gfsi_kube_must_keep_workers(r, r->kept->saved) != r->plan->keeps_workers;
    }
    if (rc == 0) {
        rc = gfsi_kube_replace_lost_masters(r, seen);
    }
    if (rc == 0) {
        rc = gfsi_kube_find_homes(r, seen);
    }
    if (rc == 0 && seen->has_leader) {
        gfsi_kube_tell_zones(r);
    }
    if (rc == 0 && seen->has_leader && r->ds.phase == GFS_DATASET_BOUND) {
        rc = gfsi_kube_masters_unmount_former(r);
    }

    return rc;
}

static void explain(const struct gfsi_kube_round *r, const struct gfs_observation *seen)
{
    const struct gfs_condition *ready = gfs_conditions_get(&r->ds.conditions, "Ready");

    gfs_debug("kubernetes", "observed",
              "runtime=%s masters=%zu/%zu workers=%zu/%zu clients=%zu/%zu leader=%s phase=%s "
              "message=%s",
              r->key, seen->ready[GFS_ROLE_MASTER], r->plan->desired[GFS_ROLE_MASTER],
              seen->ready[GFS_ROLE_WORKER], r->plan->desired[GFS_ROLE_WORKER],
              seen->ready[GFS_ROLE_FUSE], r->plan->desired[GFS_ROLE_FUSE],
              r->leader[0] != '\0' ? r->leader : "none", gfs_dataset_phase_name(r->ds.phase),
              GFS_Q(ready != NULL ? ready->message : ""));
}

/* Another try does not help: somebody has to do something. GFS_EINVAL is the API server's verdict on an
 * object, such as a StatefulSet with another spec.master.journal. */
static bool is_refusal(int64_t rc)
{
    return rc == GFS_EEXIST || rc == GFS_EPERM || rc == GFS_EINVAL;
}

/* Conditions and an event tell the user why, at both objects: either may be the one that is looked at. What
 * runs goes on. */
static int tell_refusal(struct gfsi_kube_round *r, const char *reason, int why)
{
    const char *text = gfs_err_text(r->err, why);

    if (gfs_reconcile_refused(&r->ds, &r->rs, text, gfs_clock_wall_ms())) {
        gfs_warn("kubernetes", "refused", "runtime=%s reason=%s", r->key, GFS_Q(text));
        gfsi_kube_event(r->k, r->runtime, true, reason, text);
        gfsi_kube_event(r->k, r->dataset, true, reason, text);
    }

    return write_statuses(r);
}

/* An object can't be written. */
static int64_t refuse(struct gfsi_kube_round *r, int why)
{
    r->kept->was_refused = true;
    r->kept->volume_chosen =
        false; /* it may have been in the way, and be given to the runtime later */
    if (gfsi_kube_deleting(r->dataset)) {
        return gfsi_kube_leave(r);
    }

    int rc =
        tell_refusal(r, why == GFS_EINVAL ? "ErrorValidateSpecFields" : "ErrorProcessRuntime", why);

    return rc < 0 ? rc : REST_NS;
}

/* One of the user's objects makes no sense, and there is no plan. */
static int64_t refuse_spec(struct gfsi_kube_round *r, int why)
{
    if (gfsi_kube_deleting(r->dataset)) {
        return gfsi_kube_leave(r);
    }

    int rc = tell_refusal(r, "ErrorValidateSpecFields", why);

    rc = rc < 0 ? rc : gfsi_kube_tls_provide(r);
    return rc < 0 ? rc : RENEW_NS;
}

/* Ends a refused round, whose result is `next`. */
static int64_t close_budget(struct gfsi_kube_round *r, int64_t next)
{
    const int rc = gfsi_kube_close_budget(r);

    return rc < 0 ? rc : next;
}

static bool has_mount(const struct gfs_effects *effects)
{
    size_t i = 0;

    while (i < effects->n && effects->items[i].kind != GFS_EFFECT_MOUNT) {
        i++;
    }

    return i < effects->n;
}

/* An origin may take a minute to answer a mount: the status says before what is waited for. */
static int64_t tell_and_do(struct gfsi_kube_round *r, const struct gfs_effects *effects)
{
    bool first = has_mount(effects);
    int rc = first ? write_statuses(r) : 0;
    int64_t next = carry_out(r, effects);

    if (is_refusal(next)) {
        return refuse(r, (int)next);
    }

    rc = first ? rc : write_statuses(r);
    return next != 0 ? next : rc;
}

static int64_t work(struct gfsi_kube_round *r)
{
    struct gfs_observation seen = {0};
    struct gfs_effects *effects gfs_auto_free = calloc(1, sizeof(*effects));
    int rc = effects != NULL ? run_steps(r, &seen) : GFS_ENOMEM;

    if (is_refusal(rc)) {
        return close_budget(r, refuse(r, rc));
    }
    if (rc < 0) {
        return rc;
    }

    const struct gfs_unsaved unsaved = seen.unsaved;
    bool leaves = gfsi_kube_deleting(r->dataset) && r->plan->writable;

    r->kept->was_refused = false;
    seen.unsaved.known = unsaved.known && !leaves;
    gfs_reconcile(r->dataset_object, r->plan, &seen, &r->ds, &r->rs, effects);
    explain(r, &seen);
    if (leaves) {
        gfsi_kube_tell_unsaved(r, &unsaved);
    }

    int64_t next = tell_and_do(r, effects);

    if (next != 0) {
        return next;
    }

    const bool deleting = gfsi_kube_deleting(r->dataset) || gfsi_kube_deleting(r->runtime);

    return all_ready(r) && !r->unsettled && !deleting ? REST_NS : SETUP_NS;
}

/* The journals are bound to the list of masters: another number needs a membership change. The masters
 * that run go on (round.c); one event for each number that is asked for says so. */
static void tell_refused(struct gfsi_kube_round *r)
{
    char text[160];

    if (r->kept->refused == r->kept->told) {
        return;
    }

    r->kept->told = r->kept->refused;
    if (r->kept->refused != 0) {
        snprintf(text, sizeof(text),
                 "spec.master.replicas of a running runtime cannot change from %zu to %d: "
                 "put it back, or delete the runtime and create it anew",
                 r->plan->desired[GFS_ROLE_MASTER], r->kept->refused);
        gfsi_kube_event(r->k, r->runtime, true, "ErrorValidateSpecFields", text);
    }
}

static int64_t live(struct gfsi_kube_round *r)
{
    int rc = gfsi_kube_finalizer(r->k, &gfs_kube_goosefsruntimes, r->runtime, GFSI_KUBE_FINALIZER,
                                 true, r->err);

    if (rc < 0 || r->dataset == NULL) {
        return rc < 0 ? rc : gfsi_kube_await_dataset(r);
    }

    rc = own_runtime(r);
    if (rc == 0) {
        rc = gfsi_kube_round_open(r);
    }
    if (rc < 0) {
        return rc;
    }
    if (r->fresh) { /* what a former process did is in the objects */
        gfsi_kube_status_restore(r);
    }

    rc = gfsi_kube_plan(r);
    if (is_refusal(rc)) { /* of the spec, or such as by a quota on Secrets */
        return close_budget(r, rc == GFS_EINVAL ? refuse_spec(r, rc) : refuse(r, rc));
    }
    if (rc < 0) {
        return rc;
    }
    tell_refused(r);
    if (r->fresh && r->ds.phase == GFS_DATASET_BOUND && !gfsi_kube_has_other_level(r)) {
        gfs_kube_queue_add(r->k->loads, r->key);
    }

    return work(r);
}

static int64_t reconcile(struct gfsi_kube_round *r)
{
    r->runtime = gfsi_kube_get(r->k, GFSI_KUBE_RUNTIMES, r->ns, r->name);
    r->dataset = gfsi_kube_get(r->k, GFSI_KUBE_DATASETS, r->ns, r->name);
    if (r->runtime == NULL) {
        int64_t rc = gfsi_kube_delete_orphans(r);

        gfsi_kube_forget(r->k, r->key);
        rc = rc < 0 ? rc : gfsi_kube_journals_cleanup(r);
        return rc != 0 ? rc : gfsi_kube_refer(r);
    }
    if (gfsi_kube_is_beside(r->k) && gfsi_kube_is_taken(r->dataset)) {
        return gfsi_kube_give_way(r);
    }

    if (gfsi_kube_deleting(r->runtime) && !gfsi_kube_upgrades_first(r)) {
        return gfsi_kube_delete_runtime(r);
    }

    int64_t rc = gfsi_kube_end_reference(r);

    return rc != 0 ? rc : live(r);
}

int64_t gfsi_kube_reconcile_runtime(struct gfsi_kube *k, const char *key, struct gfs_err *err)
{
    const char *slash = strchr(key, '/');
    struct gfsi_kube_round *r gfs_auto_free = calloc(1, sizeof(*r));

    if (slash == NULL) {
        return 0;
    }
    if (r == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }

    r->k = k;
    r->key = key;
    r->err = err;
    snprintf(r->ns, sizeof(r->ns), "%.*s", (int)(slash - key), key);
    snprintf(r->name, sizeof(r->name), "%s", slash + 1);

    const int64_t next = reconcile(r);
    const int rc = r->kept != NULL ? gfsi_kube_label_unsaved(r) : 0;

    gfsi_kube_round_close(r);
    return rc < 0 ? rc : next;
}
