/* What was written and is with workers only: no deletion, scaling or update may lose it without a word.
 *
 * A Dataset that is deleted keeps dataset-controller's finalizer until goosefsruntime-controller says in its
 * condition that the origins have everything. Masters and workers go on meanwhile. */
#include <stdio.h>
#include <string.h>

#include <gfs/base/clock.h>
#include <gfs/base/log.h>
#include <gfs/controller/masters.h>

#include "kubernetes/applied.h"
#include "kubernetes/kube_priv.h"
#include "kubernetes/worker_drain.h"

bool gfsi_kube_is_given_up(const json_t *object)
{
    return gfs_kube_at(object, "metadata", "annotations", GFS_ANNOTATION_FORGET, NULL) != NULL;
}

static bool may_have_written(const json_t *dataset)
{
    json_t *mode = NULL;
    size_t i = 0;

    json_array_foreach(gfs_kube_at(dataset, "spec", "accessModes", NULL), i, mode)
    {
        if (json_is_string(mode) && strcmp(json_string_value(mode), "ReadOnlyMany") != 0) {
            return strcmp(gfs_kube_text(dataset, "status", "phase", NULL), "Bound") == 0;
        }
    }

    return false;
}

bool gfsi_kube_is_saved(const json_t *dataset)
{
    json_t *condition = NULL;
    size_t i = 0;

    if (!may_have_written(dataset) || gfsi_kube_is_given_up(dataset)) {
        return true;
    }

    json_array_foreach(gfs_kube_at(dataset, "status", "conditions", NULL), i, condition)
    {
        if (strcmp(gfs_kube_text(condition, "type", NULL), GFS_CONDITION_SAVED) == 0) {
            return strcmp(gfs_kube_text(condition, "reason", NULL), GFS_REASON_ALL_SAVED) == 0;
        }
    }

    return false;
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

/* The Dataset has said that all is saved, but pods may have written since. That shows here, as long as the masters
 * answer. */
static int64_t await_rest(struct gfsi_kube_round *r, bool writes)
{
    json_auto_t *set = gfsi_kube_own_set(r, GFS_ROLE_MASTER);
    struct gfs_unsaved unsaved = {0};

    if (writes && set != NULL && !gfsi_kube_deleting(set) &&
        (r->masters != NULL || gfsi_kube_applied_connect(r) == 0)) {
        gfs_masters_unsaved(r->masters, &unsaved);
    }
    if (!unsaved.checking && (!unsaved.known || unsaved.changes == 0)) {
        return 0;
    }

    gfs_warn("kubernetes", "deletion waits for the origin", "runtime=%s changes=%llu error=%s",
             r->key, (unsigned long long)unsaved.changes, GFS_Q(unsaved.error));
    if (r->dataset == NULL && !r->kept->rest_told) {
        r->kept->rest_told = true;
        gfsi_kube_event(r->k, r->runtime, true, "ErrorProcessRuntime",
                        "deletion waits: the origin lacks changes. To give them up, set the "
                        "annotation " GFS_ANNOTATION_FORGET " on the runtime");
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
        gfs_masters_unsaved(r->masters, &unsaved);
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

int64_t gfsi_kube_await_saved(struct gfsi_kube_round *r)
{
    if (gfsi_kube_is_given_up(r->runtime)) {
        return 0;
    }
    if (r->dataset == NULL) {
        return await_rest(r, r->kept->writes || r->fresh);
    }
    if (gfsi_kube_is_saved(r->dataset) &&
        await_rest(r, may_have_written(r->dataset) && !gfsi_kube_is_given_up(r->dataset)) == 0) {
        return 0;
    }
    if (r->fresh) {
        gfsi_kube_status_restore(r);
    }

    /* Without masters no plan is needed, and its Secrets could not be written. */
    int rc = gfsi_kube_masters_gone(r) ? 0 : gfsi_kube_plan(r);

    return rc < 0 && rc != GFS_EINVAL ? rc : ask_and_tell(r);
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

    r->plan->keeps_workers = r->plan->writable && !r->kept->saved;
    if (r->plan->writable && r->kept->home[0] != '\0') {
        r->plan->home = r->kept->home;
        *wanted = *wanted > r->kept->elsewhere ? *wanted : r->kept->elsewhere + 1;
    } else if (r->kept->back.hostname[0] != '\0') {
        r->plan->home = r->kept->back.hostname;
        r->plan->home_is_hostname = true;
    }
    if (r->plan->writable && there > 0 && (size_t)there > *wanted) {
        /* `saved` is from the round before, which must have seen the same workers and the wish for fewer. */
        const bool current = r->kept->judged == (size_t)there;
        bool harmless =
            (r->kept->saved && current) || gfsi_kube_has_unscheduled_worker(r, (size_t)there);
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
