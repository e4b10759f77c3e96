/* What was written and is with workers only: no deletion, scaling or update may lose it without a word.
 *
 * A Dataset that is deleted keeps dataset-controller's finalizer until goosefsruntime-controller says in its
 * condition that the origins have everything. Masters and workers go on meanwhile.
 *
 * No finalizer keeps them running in a namespace that is deleted, so that deletion has to be refused:
 * docs/decisions/081-deleting-a-namespace.md. */
#include <stdio.h>
#include <string.h>

#include <gfs/base/clock.h>
#include <gfs/base/log.h>
#include <gfs/controller/masters.h>

#include "kubernetes/applied.h"
#include "kubernetes/kube_priv.h"
#include "kubernetes/upgrade.h"
#include "kubernetes/worker_drain.h"

bool gfsi_kube_is_given_up(const json_t *object)
{
    return gfs_kube_at(object, "metadata", "annotations", GFS_ANNOTATION_FORGET, NULL) != NULL;
}

bool gfsi_kube_takes_writes(const struct gfsi_kube_round *r)
{
    return r->plan->writable || r->kept->has_writable_mount;
}

static bool is_bound(const json_t *dataset)
{
    return strcmp(gfs_kube_text(dataset, "status", "phase", NULL), "Bound") == 0;
}

/* Of a Dataset or a volume. */
static bool has_write_mode(const json_t *object)
{
    json_t *mode = NULL;
    size_t i = 0;

    json_array_foreach(gfs_kube_at(object, "spec", "accessModes", NULL), i, mode)
    {
        if (json_is_string(mode) && strcmp(json_string_value(mode), "ReadOnlyMany") != 0) {
            return true;
        }
    }

    return false;
}

/* After a refused edit to ReadOnlyMany the volume is still writable. */
static bool may_have_written(const json_t *dataset)
{
    const char *refusal =
        gfs_kube_text(gfsi_kube_find_condition(dataset, "Accepted"), "message", NULL);

    return is_bound(dataset) &&
           (has_write_mode(dataset) || strstr(refusal, GFSI_KUBE_MODES_FIXED) != NULL);
}

static bool says_saved(const json_t *dataset)
{
    const json_t *saved = gfsi_kube_find_condition(dataset, GFS_CONDITION_SAVED);

    return strcmp(gfs_kube_text(saved, "reason", NULL), GFS_REASON_ALL_SAVED) == 0;
}

bool gfsi_kube_is_saved(const json_t *dataset)
{
    return !may_have_written(dataset) || gfsi_kube_is_given_up(dataset) || says_saved(dataset);
}

static bool count_if_ready(void *counts, json_t *pod)
{
    const int role = gfsi_kube_role(pod);

    if (role >= 0 && gfsi_kube_is_serving(pod)) {
        ((size_t *)counts)[role]++;
    }

    return true;
}

static size_t count_ready(struct gfsi_kube_round *r, enum gfs_role role)
{
    size_t counts[GFS_ROLES] = {0};

    gfsi_kube_each_own(r, GFSI_KUBE_PODS, count_if_ready, counts);
    return counts[role];
}

void gfsi_kube_check_reports(struct gfs_unsaved *unsaved, size_t ready_workers)
{
    if (!unsaved->answered || unsaved->live_checked >= ready_workers) {
        return;
    }

    unsaved->checking = true;
    if (unsaved->changes == 0) {
        unsaved->known = false;
        snprintf(unsaved->error, sizeof(unsaved->error),
                 "%zu of %zu ready workers have not reported their files to the leader",
                 ready_workers - unsaved->live_checked, ready_workers);
    }
}

/* A runtime that is deleted has lost its claim by now, so the freeze stops no pod. */
static void ask(struct gfsi_kube_round *r, struct gfs_unsaved *out)
{
    const size_t workers = count_ready(r, GFS_ROLE_WORKER);

    gfs_masters_unsaved(r->masters, gfsi_kube_deleting(r->runtime), out);
    gfsi_kube_check_reports(out, workers);
    if (out->known) {
        r->kept->last_answer = *out;
    }
}

void gfsi_kube_tell_unsaved(struct gfsi_kube_round *r, const struct gfs_unsaved *unsaved)
{
    if (gfs_reconcile_leaving(&r->ds, unsaved, gfs_clock_wall_ms())) {
        const struct gfs_condition *c = gfs_conditions_get(&r->ds.conditions, GFS_CONDITION_SAVED);
        char text[GFS_ERR_TEXT_MAX + 160];

        snprintf(text, sizeof(text), "deletion waits: %s%s", c->message,
                 unsaved->gone ? "" : ". To give it up, set the annotation " GFS_ANNOTATION_FORGET);
        gfs_warn("kubernetes", "deletion waits for the origin", "runtime=%s message=%s", r->key,
                 GFS_Q(c->message));
        gfsi_kube_event(r->k, r->dataset, true, "ErrorDeleteDataset", text);
    }
}

/* The Dataset's word is not enough: pods may have written since, and `goosefs fs mount` adds writable origins to any data set.
 * Masters that do not answer are waited for if they have told of changes, or if the data set `writes` and they are ready. During an
 * upgrade they are neither ready nor asked, although they may know of changes. */
static int64_t await_rest(struct gfsi_kube_round *r, bool writes)
{
    json_auto_t *set = gfsi_kube_own_set(r, GFS_ROLE_MASTER);
    struct gfs_unsaved unsaved = {0};
    const bool has_masters = set != NULL && !gfsi_kube_deleting(set);

    if (has_masters && (r->masters != NULL || gfsi_kube_applied_connect(r) == 0)) {
        ask(r, &unsaved);
    }

    const bool upgrades = (writes || r->kept->has_writable_mount) && gfsi_kube_is_upgrading(r);
    const bool is_awaited = upgrades || (writes && has_masters &&
                                         (unsaved.checking || count_ready(r, GFS_ROLE_MASTER) > 0));

    if (r->kept->last_answer.changes == 0 && (unsaved.known || !is_awaited)) {
        return 0;
    }

    const char *why = unsaved.error[0] != '\0'       ? unsaved.error
                      : unsaved.known                ? "the origin lacks changes"
                      : gfsi_kube_has_other_level(r) ? "the masters have another protocol level"
                      : has_masters                  ? GFS_UNSAVED_NO_LEADER
                                    : "the masters were deleted while the origin lacked changes";
    char text[GFS_ERR_TEXT_MAX + 160];

    gfs_warn("kubernetes", "deletion waits for the origin", "runtime=%s changes=%llu error=%s",
             r->key, (unsigned long long)unsaved.changes, GFS_Q(why));
    if (r->dataset == NULL && !r->kept->rest_told) {
        r->kept->rest_told = true;
        snprintf(text, sizeof(text),
                 "deletion waits: %s. To give unsaved changes up, set the "
                 "annotation " GFS_ANNOTATION_FORGET " on the runtime",
                 why);
        gfsi_kube_event(r->k, r->runtime, true, "ErrorProcessRuntime", text);
    }
    return GFSI_KUBE_SAVE_NS;
}

/* The phase of the Dataset and this condition are the record that nothing is lost with it. */
static int64_t ask_and_tell(struct gfsi_kube_round *r)
{
    struct gfs_unsaved unsaved = {0};

    if (gfsi_kube_masters_gone(r)) {
        gfsi_kube_last_word(r, &unsaved);
    } else if (r->plan != NULL || gfsi_kube_applied_connect(r) == 0) {
        ask(r, &unsaved);
    }
    gfsi_kube_tell_unsaved(r, &unsaved);

    int rc = gfsi_kube_status_write(r->k, &gfs_kube_datasets, r->dataset,
                                    gfsi_kube_dataset_status(r), r->err);

    return rc < 0 || (unsaved.known && unsaved.changes == 0) ? rc : GFSI_KUBE_SAVE_NS;
}

int64_t gfsi_kube_leave(struct gfsi_kube_round *r)
{
    if (!may_have_written(r->dataset) || gfsi_kube_is_given_up(r->dataset)) {
        return 0;
    }

    int64_t next = ask_and_tell(r);

    return next < 0 ? next : GFSI_KUBE_SAVE_NS; /* pods that still use it may write more */
}

bool gfsi_kube_upgrades_first(const struct gfsi_kube_round *r)
{
    return r->dataset != NULL && !gfsi_kube_is_given_up(r->dataset) &&
           !gfsi_kube_is_given_up(r->runtime) && gfsi_kube_is_upgrading(r) &&
           (may_have_written(r->dataset) || gfsi_kube_applied_has_writable_mount(r));
}

int64_t gfsi_kube_await_saved(struct gfsi_kube_round *r)
{
    /* The volume keeps the access modes that pods had, whatever has become of the Dataset. */
    json_auto_t *volume = gfsi_kube_own_volume(r);
    const bool writes = has_write_mode(volume) || may_have_written(r->dataset) ||
                        (r->kept->writes && r->ds.phase == GFS_DATASET_BOUND);

    if (gfsi_kube_is_given_up(r->runtime) || r->kept->given_up) {
        return 0;
    }
    if (r->dataset == NULL) {
        return await_rest(r, writes);
    }
    if ((!writes || !is_bound(r->dataset) || says_saved(r->dataset)) &&
        await_rest(r, writes) == 0) {
        return 0;
    }
    if (r->fresh) {
        gfsi_kube_status_restore(r);
    }

    /* Without masters no plan is needed, and its Secrets could not be written. */
    int rc = gfsi_kube_masters_gone(r) ? 0 : gfsi_kube_plan(r);

    return rc < 0 && rc != GFS_EINVAL ? rc : ask_and_tell(r);
}

/* ---- the namespace ---- */

int gfsi_kube_label_unsaved(struct gfsi_kube_round *r)
{
    json_auto_t *volume = gfsi_kube_own_volume(r);
    const char *now = gfsi_kube_label(volume, GFSI_KUBE_UNSAVED);
    const bool writes = has_write_mode(volume) || r->kept->has_writable_mount;
    const bool given_up = r->kept->given_up || gfsi_kube_is_given_up(r->runtime);
    const char *wanted = writes && !given_up && !gfsi_kube_is_unused(r) ? "true" : "false";

    if (volume == NULL || (!writes && now[0] == '\0') || strcmp(now, wanted) == 0) {
        return 0;
    }

    const int rc = gfsi_kube_patch(
        r->k, &gfs_kube_persistentvolumes, volume,
        json_pack("{s:{s:{s:s}}}", "metadata", "labels", GFSI_KUBE_UNSAVED, wanted), r->err);

    return rc == GFS_ENOENT ? 0 : rc;
}

/* ---- workers ---- */

size_t gfsi_kube_next_workers(size_t wanted, size_t asked, size_t there, bool saved)
{
    if (there <= wanted) {
        return wanted;
    }
    if (asked < there) { /* one is about to leave */
        return asked > wanted ? asked : wanted;
    }

    return saved ? there - 1 : there;
}

/* Each step once, and one event when there is none. */
static void tell_surplus(struct gfsi_kube_round *r, size_t there, size_t next)
{
    size_t wanted = r->plan->desired[GFS_ROLE_WORKER];
    char text[200];

    if (r->kept->surplus != next) {
        r->kept->surplus = next;
        gfs_info("kubernetes", "workers leave one at a time, while none has written files alone",
                 "runtime=%s workers=%zu next=%zu wanted=%zu", r->key, there, next, wanted);
    }
    if (next == there && r->kept->alone > 0 && !r->kept->stay_told) {
        r->kept->stay_told = true;
        snprintf(text, sizeof(text),
                 "%zu workers stay, though %zu would do: the origin lacks %llu file(s) that one of "
                 "them has alone",
                 there, wanted, (unsigned long long)r->kept->alone);
        gfsi_kube_event(r->k, r->runtime, false, "WorkersStay", text);
    }
}

void gfsi_kube_keep_workers(struct gfsi_kube_round *r)
{
    json_auto_t *set = gfsi_kube_own_set(r, GFS_ROLE_WORKER);
    json_int_t there = json_integer_value(gfs_kube_at(set, "status", "replicas", NULL));
    json_int_t asked = json_integer_value(gfs_kube_at(set, "spec", "replicas", NULL));
    size_t *wanted = &r->plan->desired[GFS_ROLE_WORKER];

    r->plan->keeps_workers = gfsi_kube_must_keep_workers(r, r->was_saved);
    if (r->plan->writable && r->kept->home[0] != '\0') {
        r->plan->home = r->kept->home;
        *wanted = *wanted > r->kept->elsewhere ? *wanted : r->kept->elsewhere + 1;
    } else if (r->kept->back.hostname[0] != '\0') {
        r->plan->home = r->kept->back.hostname;
        r->plan->home_is_hostname = true;
    }
    if (gfsi_kube_takes_writes(r) && there > 0 && (size_t)there > *wanted) {
        /* The round before must have seen the same workers and the wish for fewer. */
        const bool current = r->kept->judged == (size_t)there;
        bool harmless =
            (r->was_saved && current) || gfsi_kube_has_unscheduled_worker(r, (size_t)there);
        size_t next = gfsi_kube_next_workers(*wanted, (size_t)asked, (size_t)there, harmless);

        tell_surplus(r, (size_t)there, next);
        *wanted = next;
        r->kept->judged = asked == there ? (size_t)there : 0;
        r->unsettled = r->unsettled || !current;
    } else {
        r->kept->judged = 0;
        r->kept->surplus = 0;
        r->kept->stay_told = false;
    }
}

int gfsi_kube_close_budget(struct gfsi_kube_round *r)
{
    json_auto_t *volume = gfsi_kube_own_volume(r);
    json_auto_t *budget = gfsi_kube_own_named(r, GFSI_KUBE_BUDGETS, gfs_role_name(GFS_ROLE_WORKER));
    const bool writes = has_write_mode(volume) || r->kept->has_writable_mount;

    return r->kept->saved || budget == NULL || !writes
               ? 0
               : gfsi_kube_patch(r->k, &gfs_kube_poddisruptionbudgets, budget,
                                 json_pack("{s:{s:i}}", "spec", "maxUnavailable", 0), r->err);
}

int gfsi_kube_check_caches(struct gfsi_kube_round *r)
{
    char path[GFSI_KUBE_CACHE_SHOWN];
    struct gfs_unsaved unsaved = {0};

    if (!gfsi_kube_takes_writes(r) || r->ds.phase != GFS_DATASET_BOUND ||
        gfsi_kube_is_given_up(r->dataset) || !gfsi_kube_applied_drops_cache(r, path)) {
        return 0;
    }
    if (!gfsi_kube_is_in_use(r)) {
        ask(r, &unsaved);
    }

    return unsaved.known && unsaved.changes == 0
               ? 0
               : gfs_err_set(r->err, GFS_EPERM,
                             "spec.tieredstore lacks %s, which may hold the only copy of dirty "
                             "files, or has another data folder: put it back, or wait until no pod "
                             "uses the data set and the "
                             "origin has everything. To give them up, annotate the Dataset "
                             "with " GFS_ANNOTATION_FORGET " until this edit is accepted",
                             path);
}
