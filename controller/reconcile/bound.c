/* A Dataset that is Bound stays so until its runtime is deleted. Conditions say what does not work now. */
#include <stdio.h>

#include <gfs/base/clock.h>

#include "reconcile/reconcile_priv.h"

/* Conditions that are there once something was wrong. */
#define EVICTABLE "WorkersEvictable"
#define ORIGINS   "OriginsAvailable"
#define MOUNTED   "OriginsMounted"
#define ONE_NODE  "WantedByOneNode"
#define PODS      "PodsStarted"
#define WRITTEN   "WrittenFilesAvailable"

/* Whether it can be read. A failover takes well under the grace, and so does a worker that starts again. */
static void watch_ready(struct gfsi_plan_round *r)
{
    bool leader = r->seen->has_leader;
    int64_t now = r->seen->now_ms;

    /* Masters of another protocol level can't be asked, but one is ready only while it knows a leader. */
    leader = leader || (r->seen->upgrade.reason != NULL && r->seen->ready[GFS_ROLE_MASTER] > 0);
    if (leader && r->seen->ready[GFS_ROLE_WORKER] > 0) {
        r->ds->lost_ms = 0;
        gfsi_plan_condition_set(&r->ds->conditions, "Ready", true, "DatasetReady",
                                "The ddc runtime is ready.", now);
        return;
    }
    if (r->ds->lost_ms == 0) {
        r->ds->lost_ms = now;
    }
    if (now - r->ds->lost_ms < GFS_LOST_GRACE_MS) {
        gfsi_plan_wake_at(r, r->ds->lost_ms + GFS_LOST_GRACE_MS);
        return;
    }

    char message[GFS_ERR_TEXT_MAX];

    gfsi_plan_tell_waits(r, leader ? GFS_ROLE_WORKER : GFS_ROLE_MASTER,
                         leader ? "no worker is ready" : "no leader master answers", message);
    if (gfsi_plan_condition_set(&r->ds->conditions, "Ready", false, "DatasetFailed", message,
                                now)) {
        gfsi_plan_event(r, GFS_KIND_DATASET, true, "RuntimeNotReady", "%s", message);
    }
}

/* A pod that the data set as a whole can do without. Clients come first: their node has no mount. */
static void watch_pods(struct gfsi_plan_round *r)
{
    static const enum gfs_role order[GFS_ROLES] = {GFS_ROLE_FUSE, GFS_ROLE_MASTER, GFS_ROLE_WORKER};
    const char *why = "";

    for (size_t i = 0; i < GFS_ROLES && why[0] == '\0'; i++) {
        why = r->seen->waits[order[i]];
    }

    bool stuck = why[0] != '\0';

    if (stuck || gfs_conditions_get(&r->ds->conditions, PODS) != NULL) {
        gfsi_plan_condition_set(&r->ds->conditions, PODS, !stuck,
                                stuck ? "PodNotStarted" : "NoPodWaits", why, r->seen->now_ms);
    }
}

/* Cached data is served meanwhile, so the data set stays ready. */
static void watch_origins(struct gfsi_plan_round *r)
{
    const struct gfs_condition *before = gfs_conditions_get(&r->ds->conditions, ORIGINS);
    bool known = before != NULL && !before->status;
    int64_t now = r->seen->now_ms;
    char message[GFS_ERR_TEXT_MAX];
    char since[32];

    if (!r->seen->has_leader || (r->seen->failing.since_ms == 0 && before == NULL)) {
        return;
    }
    if (r->seen->failing.since_ms == 0) {
        gfsi_plan_condition_set(&r->ds->conditions, ORIGINS, true, "OriginsAnswer", "", now);
        return;
    }

    gfs_clock_format_rfc3339(r->seen->failing.since_ms, since, sizeof(since));
    snprintf(message, sizeof(message), "%.60s: only cached data can be read since %s: %.300s",
             r->seen->failing.path, since, r->seen->failing.error);
    gfsi_plan_condition_set(&r->ds->conditions, ORIGINS, false, "OriginUnavailable", message, now);
    if (!known) {
        gfsi_plan_event(r, GFS_KIND_DATASET, true, "OriginUnavailable", "%s", message);
    }
}

/* A mount that was added or edited since, and that its origin refuses. The others can be read. */
static void watch_mounts(struct gfsi_plan_round *r)
{
    char message[GFS_ERR_TEXT_MAX] = "";
    bool failed = gfsi_plan_tell_failure(r, message);

    if (!failed && gfs_conditions_get(&r->ds->conditions, MOUNTED) == NULL) {
        return;
    }
    if (gfsi_plan_condition_set(&r->ds->conditions, MOUNTED, !failed,
                                failed ? "MountFailed" : "Mounted", message, r->seen->now_ms) &&
        failed) {
        gfsi_plan_event(r, GFS_KIND_DATASET, true, "RuntimeMountUfsFailed", "%s", message);
    }
}

/* ReadWriteOnce, and pods of several nodes want it. */
static void watch_crowd(struct gfsi_plan_round *r)
{
    bool crowded = r->seen->crowd[0] != '\0';

    if (!crowded && gfs_conditions_get(&r->ds->conditions, ONE_NODE) == NULL) {
        return;
    }
    if (gfsi_plan_condition_set(&r->ds->conditions, ONE_NODE, !crowded,
                                crowded ? "OtherNodesWait" : "NobodyWaits", r->seen->crowd,
                                r->seen->now_ms) &&
        crowded) {
        gfsi_plan_event(r, GFS_KIND_DATASET, true, "OtherNodesWait", "%s", r->seen->crowd);
    }
}

/* What was written and is on the disks of a node without a worker. */
static void watch_away(struct gfsi_plan_round *r)
{
    const struct gfs_condition *before = gfs_conditions_get(&r->ds->conditions, WRITTEN);
    bool known = before != NULL && !before->status;
    bool away = r->seen->away[0] != '\0';

    if (!r->seen->unsaved.known || r->seen->away_unknown || (!away && before == NULL)) {
        return;
    }
    gfsi_plan_condition_set(&r->ds->conditions, WRITTEN, !away,
                            away ? "WorkerAway" : "WorkersThere", r->seen->away, r->seen->now_ms);
    if (away && !known) {
        gfsi_plan_event(r, GFS_KIND_DATASET, true, "WorkerAway", "%s", r->seen->away);
    }
}

static void watch_drain(struct gfsi_plan_round *r)
{
    const struct gfs_condition *before = gfs_conditions_get(&r->ds->conditions, EVICTABLE);
    bool known = before != NULL && !before->status;
    bool waits = r->seen->drain[0] != '\0';

    if (!r->seen->unsaved.known || (!waits && before == NULL)) {
        return;
    }
    gfsi_plan_condition_set(&r->ds->conditions, EVICTABLE, !waits,
                            waits ? "DrainWaits" : "NoDrainWaits", r->seen->drain, r->seen->now_ms);
    if (waits && !known) {
        gfsi_plan_event(r, GFS_KIND_DATASET, false, "DrainWaits", "%s", r->seen->drain);
    }
}

bool gfsi_plan_drive_request(struct gfsi_plan_round *r)
{
    const char *wanted = gfs_kvs_get(&r->dataset->annotations, GFS_ANNOTATION_LOAD);
    char request[GFS_REQUEST_MAX];
    enum gfsi_plan_request step =
        r->seen->has_leader ? gfsi_plan_request_step(&r->ds->conditions, wanted, r->seen, request)
                            : GFSI_REQUEST_REST;

    if (step == GFSI_REQUEST_TELL) {
        const struct gfs_condition *c = gfs_conditions_get(&r->ds->conditions, GFSI_PLAN_LOADED);

        gfsi_plan_event(r, GFS_KIND_DATASET, !c->status,
                        c->status ? "MetadataLoaded" : "MetadataLoadFailed", "%s", c->message);
    }

    struct gfs_effect *effect =
        step == GFSI_REQUEST_RUN ? gfsi_plan_add(r, GFS_EFFECT_COMPARE) : NULL;

    if (effect != NULL) {
        snprintf(effect->message, sizeof(effect->message), "%s", request);
    }

    return step == GFSI_REQUEST_RUN;
}

void gfsi_plan_watch_bound(struct gfsi_plan_round *r)
{
    watch_ready(r);
    watch_pods(r);
    watch_origins(r);
    watch_mounts(r);
    gfsi_plan_watch_unsaved(r);
    watch_away(r);
    watch_drain(r);
    watch_crowd(r);
    gfsi_plan_drive_request(r);
}
