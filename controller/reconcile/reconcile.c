#include <gfs/controller/reconcile.h>

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <gfs/base/hash.h>

#include "reconcile/reconcile_priv.h"

/* Conditions that are there once something was wrong. */
#define ACCEPTED "Accepted"
#define IGNORED  "FieldsIgnored"

/* A full list drops events only: everything else has its room (GFS_EFFECTS_MAX). */
struct gfs_effect *gfsi_plan_add(struct gfsi_plan_round *r, enum gfs_effect_kind kind)
{
    struct gfs_effects *effects = r->effects;

    if (effects->n == GFS_EFFECTS_MAX) {
        return NULL;
    }

    struct gfs_effect *effect = &effects->items[effects->n++];

    *effect = (struct gfs_effect){.kind = kind};
    return effect;
}

void gfsi_plan_event(struct gfsi_plan_round *r, enum gfs_object_kind about, bool warning,
                     const char *reason, const char *fmt, ...)
{
    struct gfs_effect *effect = gfsi_plan_add(r, GFS_EFFECT_EVENT);
    va_list ap;

    if (effect == NULL) {
        return;
    }

    effect->about = about;
    effect->warning = warning;
    effect->reason = reason;
    va_start(ap, fmt);
    vsnprintf(effect->message, sizeof(effect->message), fmt, ap);
    va_end(ap);
}

void gfsi_plan_wake_at(struct gfsi_plan_round *r, int64_t at_ms)
{
    if (r->wake_ms == 0 || at_ms < r->wake_ms) {
        r->wake_ms = at_ms;
    }
}

static enum gfs_phase phase_of(size_t desired, size_t ready)
{
    if (ready >= desired) {
        return GFS_PHASE_READY;
    }

    return ready > 0 ? GFS_PHASE_PARTIAL : GFS_PHASE_NOT_READY;
}

/* Conditions of a role: docs/reference/fluid.md. */
static const struct {
    const char *initialized;
    const char *initialized_reason;
    const char *ready;
    const char *ready_reason, *not_ready_reason;
    const char *scaled_out, *scaled_in;
} ROLE_CONDITIONS[GFS_ROLES] = {
    [GFS_ROLE_MASTER] = {"MasterInitialized", "Master is initialized", "MasterReady",
                         "Master is ready", "Master is not ready", NULL, NULL},
    [GFS_ROLE_WORKER] = {"WorkersInitialized", "Workers are initialized", "WorkersReady",
                         "Workers are ready", "Workers are not ready", "WorkersScaledOut",
                         "WorkersScaledIn"},
    [GFS_ROLE_FUSE] = {"FusesInitialized", "Fuses are initialized", "FusesReady", "Fuses are ready",
                       "Fuses are not ready", "FusesScaledOut", "FusesScaledIn"},
};

static void role_scaled(struct gfsi_plan_round *r, int role, size_t before, size_t after)
{
    bool out = after > before;
    const char *type = out ? ROLE_CONDITIONS[role].scaled_out : ROLE_CONDITIONS[role].scaled_in;
    const char *what = role == GFS_ROLE_WORKER ? "Workers" : "Fuses";
    char reason[48];
    char message[96];

    if (type == NULL) {
        return;
    }

    snprintf(reason, sizeof(reason), "%s scaled %s", what, out ? "out" : "in");
    snprintf(message, sizeof(message), "%zu wanted, %zu before", after, before);
    gfsi_plan_condition_set(&r->rs->conditions, type, true, reason, message, r->seen->now_ms);
    if (role == GFS_ROLE_WORKER) {
        gfsi_plan_event(r, GFS_KIND_RUNTIME, false, "Succeed",
                        "Runtime scaled %s. current replicas: %zu, desired replicas: %zu.",
                        out ? "out" : "in", before, after);
    }
}

static void update_role(struct gfsi_plan_round *r, int role)
{
    struct gfs_role_status *status = &r->rs->roles[role];
    size_t desired = r->plan->desired[role];
    size_t current = r->seen->current[role];

    /* On demand, as many clients are wanted as nodes ask for. */
    if (role == GFS_ROLE_FUSE && !r->plan->fuse_global) {
        desired = current + r->seen->missing_clients;
    }
    if (status->phase != GFS_PHASE_NONE && status->desired != desired) {
        role_scaled(r, role, status->desired, desired);
    }

    status->desired = desired;
    status->current = current;
    status->ready = r->seen->ready[role] < current ? r->seen->ready[role] : current;
    status->phase = phase_of(desired, status->ready);
    if (current > 0 || desired == 0) {
        gfsi_plan_condition_set(&r->rs->conditions, ROLE_CONDITIONS[role].initialized, true,
                                ROLE_CONDITIONS[role].initialized_reason, "", r->seen->now_ms);
    }

    bool ready = status->phase == GFS_PHASE_READY;
    char message[GFS_ERR_TEXT_MAX] = "";

    if (!ready) {
        char count[64];

        snprintf(count, sizeof(count), "%zu of %zu ready", status->ready, desired);
        gfsi_plan_tell_waits(r, (enum gfs_role)role, count, message);
    }

    gfsi_plan_condition_set(&r->rs->conditions, ROLE_CONDITIONS[role].ready, ready,
                            ready ? ROLE_CONDITIONS[role].ready_reason
                                  : ROLE_CONDITIONS[role].not_ready_reason,
                            message, r->seen->now_ms);
}

static bool is_root(const struct gfs_dataset_mount *mount)
{
    return strcmp(mount->path, "/") == 0;
}

/* Whether a mount that this one lies in is still missing. Masters make the directories on the way to a
 * mount themselves, and would have no place for the outer one then. */
static bool waits_for_outer(const struct gfsi_plan_round *r, size_t index)
{
    const struct gfs_dataset *dataset = r->dataset->dataset;
    const char *path = dataset->mounts[index].path;

    for (size_t i = 0; i < dataset->n_mounts; i++) {
        const char *outer = dataset->mounts[i].path;
        size_t len = strlen(outer);

        if (i != index && !is_root(&dataset->mounts[i]) && strncmp(path, outer, len) == 0 &&
            path[len] == '/' && r->ds->mounts[i].state != GFS_MOUNT_MOUNTED) {
            return true;
        }
    }

    return false;
}

static uint64_t hash_kvs(uint64_t hash, const struct gfs_kvs *kvs)
{
    for (size_t i = 0; i < kvs->n; i++) {
        hash = gfs_hash_text(gfs_hash_text(hash, kvs->items[i].key), kvs->items[i].value);
    }

    return gfs_hash_byte(hash, 0);
}

/* What masters are told about it. What is in the Secrets, they read themselves. */
static uint64_t hash_mount(const struct gfs_dataset_mount *mount)
{
    uint64_t hash = gfs_hash_text(GFS_HASH_INIT, mount->origin);

    hash = gfs_hash_byte(hash, (uint8_t)(mount->read_only | mount->shared << 1 |
                                         mount->writable << 2 | mount->for_all << 3));
    return hash_kvs(hash_kvs(hash, &mount->options), &mount->secrets);
}

/* True when it is mounted as the Dataset says; else it is tried, when it is time. */
static bool drive_mount(struct gfsi_plan_round *r, size_t index)
{
    struct gfs_mount_status *m = &r->ds->mounts[index];
    uint64_t told = hash_mount(&r->dataset->dataset->mounts[index]);

    if (m->told != told) { /* new, or edited: what failed may work now */
        *m = (struct gfs_mount_status){.state = GFS_MOUNT_ABSENT, .told = told};
    }

    int64_t pause = m->next_try_ms - r->seen->now_ms;

    if (m->state == GFS_MOUNT_MOUNTED) {
        return true;
    }
    if (!r->seen->has_leader || m->state == GFS_MOUNT_TRYING || waits_for_outer(r, index)) {
        return false;
    }
    /* A pause that no failure makes: the clock was set back meanwhile. */
    if (m->state == GFS_MOUNT_FAILED && pause > 0 && pause <= GFS_MOUNT_RETRY_MAX_MS) {
        gfsi_plan_wake_at(r, m->next_try_ms);
        return false;
    }

    struct gfs_effect *effect = gfsi_plan_add(r, GFS_EFFECT_MOUNT);

    if (effect != NULL) {
        effect->index = index;
        m->state = GFS_MOUNT_TRYING;
    }

    return false;
}

/* True when everything is mounted. What is at "/" comes last: before, masters make all directories that
 * others need; afterwards these have to exist at its origin. */
static bool drive_mounts(struct gfsi_plan_round *r)
{
    const struct gfs_dataset *dataset = r->dataset->dataset;
    bool all = true;

    for (int root = 0; root <= 1; root++) {
        for (size_t i = 0; i < dataset->n_mounts; i++) {
            if (is_root(&dataset->mounts[i]) == (root == 1)) {
                all = drive_mount(r, i) && all;
            }
        }
    }

    return all;
}

bool gfsi_plan_tell_failure(const struct gfsi_plan_round *r, char out[GFS_ERR_TEXT_MAX])
{
    const struct gfs_dataset *dataset = r->dataset->dataset;

    for (size_t i = 0; i < dataset->n_mounts; i++) {
        const struct gfs_mount_status *m = &r->ds->mounts[i];
        const char *path = dataset->mounts[i].path;
        bool named = strstr(m->error, path) != NULL;

        if (m->error[0] != '\0' && m->state != GFS_MOUNT_MOUNTED) {
            snprintf(out, GFS_ERR_TEXT_MAX, "%.60s%s%.440s", named ? "" : path, named ? "" : ": ",
                     m->error);
            return true;
        }
    }

    return false;
}

void gfsi_plan_tell_waits(const struct gfsi_plan_round *r, enum gfs_role role, const char *what,
                          char out[GFS_ERR_TEXT_MAX])
{
    const char *why = r->seen->waits[role];

    snprintf(out, GFS_ERR_TEXT_MAX, "%s%s%s", what, why[0] != '\0' ? ": " : "", why);
}

static void tell_mounting(const struct gfsi_plan_round *r, char out[GFS_ERR_TEXT_MAX])
{
    const struct gfs_dataset *dataset = r->dataset->dataset;
    size_t i = 0;

    while (i + 1 < dataset->n_mounts && r->ds->mounts[i].state != GFS_MOUNT_TRYING) {
        i++;
    }

    snprintf(out, GFS_ERR_TEXT_MAX, "mounting %.400s: its origin has not answered yet",
             dataset->mounts[i].path);
}

/* Why it is not bound: the first thing in the way, in the order of the setup. */
static void explain_not_bound(struct gfsi_plan_round *r, bool mounted)
{
    char message[GFS_ERR_TEXT_MAX];
    bool failed = gfsi_plan_tell_failure(r, message);
    const char *reason = failed ? "DatasetFailedToSetup" : "DatasetNotReady";

    if (failed) {
        /* `message` is the origin's words */
    } else if (!r->seen->has_leader) {
        gfsi_plan_tell_waits(r, GFS_ROLE_MASTER, "no leader master yet", message);
    } else if (!mounted) {
        tell_mounting(r, message);
    } else if (r->rs->roles[GFS_ROLE_WORKER].phase == GFS_PHASE_NOT_READY) {
        gfsi_plan_tell_waits(r, GFS_ROLE_WORKER, "no worker is ready yet", message);
    } else {
        snprintf(message, sizeof(message), "the volume is being created");
    }

    bool changed = gfsi_plan_condition_set(&r->ds->conditions, "Ready", false, reason, message,
                                           r->seen->now_ms);

    if (changed && failed) {
        gfsi_plan_event(r, GFS_KIND_DATASET, true, "RuntimeMountUfsFailed", "%s", message);
    }
}

static void bind_dataset(struct gfsi_plan_round *r)
{
    r->ds->phase = GFS_DATASET_BOUND;
    r->rs->setup_ms = r->seen->now_ms - r->rs->setup_started_ms;
    gfsi_plan_condition_set(&r->ds->conditions, "Ready", true, "DatasetReady",
                            "The ddc runtime is ready.", r->seen->now_ms);
    gfsi_plan_event(r, GFS_KIND_DATASET, false, "Succeed", "Bound to runtime %s/%s", r->plan->ns,
                    r->plan->name);
    if (!gfsi_plan_drive_request(r)) { /* which reads everything, too */
        gfsi_plan_add(r, GFS_EFFECT_LOAD_METADATA);
    }
}

static void update_cache(struct gfsi_plan_round *r)
{
    if (r->seen->sized) {
        r->ds->sized = true;
        r->ds->ufs_total = r->seen->ufs_total;
        r->ds->files = r->seen->files;
    }
    if (r->seen->cache_known) {
        r->ds->cache_known = true;
        r->ds->cached = r->seen->cached;
        r->ds->capacity = r->seen->capacity;
    }
}

static void accept(struct gfs_conditions *conditions, int64_t now_ms)
{
    if (gfs_conditions_get(conditions, ACCEPTED) != NULL) {
        gfsi_plan_condition_set(conditions, ACCEPTED, true, "Accepted", "", now_ms);
    }
}

/* Fields that have no effect: who moves objects from another version hears of it here. */
static void tell_ignored(struct gfsi_plan_round *r, enum gfs_object_kind kind,
                         struct gfs_conditions *conditions)
{
    const char *fields = r->plan->ignored[kind];
    bool some = fields[0] != '\0';

    if (!some && gfs_conditions_get(conditions, IGNORED) == NULL) {
        return;
    }
    if (gfsi_plan_condition_set(conditions, IGNORED, some, some ? "NoEffect" : "AllHaveEffect",
                                fields, r->seen->now_ms) &&
        some) {
        gfsi_plan_event(r, kind, true, IGNORED, "no effect: %s", fields);
    }
}

static void tell_upgrade(struct gfsi_plan_round *r, enum gfs_object_kind kind,
                         struct gfs_conditions *conditions)
{
    const struct gfs_upgrade *upgrade = &r->seen->upgrade;
    const struct gfs_condition *before = gfs_conditions_get(conditions, GFS_CONDITION_UPGRADED);

    if (upgrade->reason != NULL) {
        const bool known = before != NULL && strcmp(before->reason, upgrade->reason) == 0;

        gfsi_plan_condition_set(conditions, GFS_CONDITION_UPGRADED, false, upgrade->reason,
                                upgrade->message, r->seen->now_ms);
        if (!known) {
            gfsi_plan_event(r, kind, upgrade->needs_user, upgrade->reason, "%s", upgrade->message);
        }
    } else if (before != NULL && !before->status && r->seen->has_leader) {
        gfsi_plan_condition_set(conditions, GFS_CONDITION_UPGRADED, true, "PodsReplaced", "",
                                r->seen->now_ms);
        gfsi_plan_event(r, kind, false, "PodsReplaced", "the new masters have a leader");
    }
}

void gfs_reconcile(const struct gfs_object *dataset, const struct gfs_plan *plan,
                   const struct gfs_observation *seen, struct gfs_dataset_status *dataset_status,
                   struct gfs_runtime_status *runtime_status, struct gfs_effects *effects)
{
    struct gfsi_plan_round r = {
        .dataset = dataset,
        .plan = plan,
        .seen = seen,
        .ds = dataset_status,
        .rs = runtime_status,
        .effects = effects,
    };

    effects->n = 0;
    accept(&runtime_status->conditions, seen->now_ms);
    accept(&dataset_status->conditions, seen->now_ms);
    if (runtime_status->setup_started_ms == 0) {
        runtime_status->setup_started_ms = seen->now_ms;
    }
    for (int role = 0; role < GFS_ROLES; role++) {
        update_role(&r, role);
    }

    update_cache(&r);

    bool mounted = drive_mounts(&r);
    bool workers = runtime_status->roles[GFS_ROLE_WORKER].phase != GFS_PHASE_NOT_READY;

    if (dataset_status->phase == GFS_DATASET_BOUND) {
        gfsi_plan_watch_bound(&r);
        if (!seen->volume_ready) { /* it was deleted */
            gfsi_plan_add(&r, GFS_EFFECT_CREATE_VOLUME);
        }
    } else if (mounted && workers && seen->has_leader && !seen->volume_ready) {
        gfsi_plan_add(&r, GFS_EFFECT_CREATE_VOLUME);
        explain_not_bound(&r, mounted);
    } else if (mounted && workers && seen->has_leader) {
        bind_dataset(&r);
    } else {
        explain_not_bound(&r, mounted);
    }

    tell_ignored(&r, GFS_KIND_DATASET, &dataset_status->conditions);
    tell_ignored(&r, GFS_KIND_RUNTIME, &runtime_status->conditions);
    tell_upgrade(&r, GFS_KIND_DATASET, &dataset_status->conditions);
    tell_upgrade(&r, GFS_KIND_RUNTIME, &runtime_status->conditions);

    struct gfs_effect *wake = r.wake_ms != 0 ? gfsi_plan_add(&r, GFS_EFFECT_WAKE) : NULL;

    if (wake != NULL) {
        wake->at_ms = r.wake_ms;
    }
}

void gfs_reconcile_mounted(struct gfs_dataset_status *status, size_t index, int code,
                           const char *text, int64_t now_ms)
{
    struct gfs_mount_status *m = &status->mounts[index];

    if (code >= 0) {
        *m = (struct gfs_mount_status){.state = GFS_MOUNT_MOUNTED, .told = m->told};
        return;
    }

    unsigned shift = m->failures < 10 ? m->failures : 10;
    int64_t pause = (int64_t)GFS_MOUNT_RETRY_FIRST_MS << shift;

    m->state = GFS_MOUNT_FAILED;
    m->failures++;
    m->next_try_ms = now_ms + (pause < GFS_MOUNT_RETRY_MAX_MS ? pause : GFS_MOUNT_RETRY_MAX_MS);
    gfs_status_origins(text, m->error, sizeof(m->error));
}

bool gfs_reconcile_refused(struct gfs_dataset_status *dataset_status,
                           struct gfs_runtime_status *runtime_status, const char *text,
                           int64_t now_ms)
{
    if (dataset_status != NULL && dataset_status->phase != GFS_DATASET_BOUND) {
        gfsi_plan_condition_set(&dataset_status->conditions, "Ready", false, "DatasetFailedToSetup",
                                text, now_ms);
    }
    if (dataset_status != NULL) {
        gfsi_plan_condition_set(&dataset_status->conditions, ACCEPTED, false, "Refused", text,
                                now_ms);
    }

    return gfsi_plan_condition_set(&runtime_status->conditions, ACCEPTED, false, "Refused", text,
                                   now_ms);
}

void gfs_reconcile_unbind(struct gfs_dataset_status *status, int64_t now_ms)
{
    struct gfs_conditions conditions = status->conditions;

    *status = (struct gfs_dataset_status){.phase = GFS_DATASET_NOT_BOUND};
    status->conditions = conditions;
    if (conditions.n > 0) {
        gfsi_plan_condition_set(&status->conditions, "Ready", false, "DatasetNotReady",
                                "its GooseFSRuntime was deleted: create one", now_ms);
    }
}
