/* Pods, statuses and events. The statuses come from gfs_reconcile(), as in a cluster; its effects
 * are left to `goosefs up`. */
#include <string.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/controller/masters.h>
#include <gfs/kube/client.h>
#include <gfs/kube/named.h>

#include "local/local_priv.h"

void gfsi_local_event(struct gfsi_local *local, const char *ns, const char *kind, const char *name,
                      bool warning, const char *reason, const char *message)
{
    char now[32];
    json_auto_t *about = json_pack("{s:s,s:s,s:s}", "kind", kind, "namespace", ns, "name", name);
    json_t *event = NULL;
    size_t i = 0;

    gfs_clock_format_rfc3339(gfs_clock_wall_ms(), now, sizeof(now));
    json_array_foreach(local->events, i, event)
    {
        json_t *count = json_object_get(event, "count");

        if (json_equal(json_object_get(event, "involvedObject"), about) &&
            strcmp(gfs_kube_text(event, "message", NULL), message) == 0) {
            json_integer_set(count, json_integer_value(count) + 1);
            json_object_set_new(event, "lastTimestamp", json_string(now));
            return;
        }
    }
    if (json_array_size(local->events) == GFSI_LOCAL_EVENTS_MAX) {
        json_array_remove(local->events, 0);
    }
    json_array_append_new(local->events,
                          json_pack("{s:s,s:s,s:s,s:i,s:O,s:s,s:s}", "type",
                                    warning ? "Warning" : "Normal", "reason", reason, "message",
                                    message, "count", 1, "involvedObject", about, "firstTimestamp",
                                    now, "lastTimestamp", now));
}

static const char *property(void *props, const char *key)
{
    return gfs_props_get(props, key);
}

/* Only once the supervisor has reported: it writes the addresses and certificates first. */
static void connect_masters(struct gfsi_local_pair *pair)
{
    struct gfs_props *props = gfs_props_new();

    if (props != NULL && gfs_props_load(props, pair->plan->conf_path, NULL) == 0) {
        gfs_client_new_from_props(property, props, GFS_RPC_ADMIN, NULL, &pair->masters, NULL);
    }
    gfs_props_free(props);
}

static void observe_pods(struct gfsi_local_pair *pair, const json_t *processes, size_t live_workers,
                         struct gfs_observation *seen)
{
    const bool role_ready[GFS_ROLES] = {
        seen->has_leader, live_workers >= pair->plan->desired[GFS_ROLE_WORKER], pair->readable};

    for (size_t i = 0; i < pair->plan->n_pods; i++) {
        const struct gfs_pod *pod = &pair->plan->pods[i];
        const json_t *process = gfs_kube_named(processes, pod->name);
        const json_t *former = json_object_get(pair->pods, pod->name);
        json_int_t pid = json_integer_value(json_object_get(process, "pid"));
        json_int_t former_pid = json_integer_value(json_object_get(former, "pid"));
        json_int_t restarts = json_integer_value(json_object_get(former, "restarts")) +
                              (former_pid != 0 && former_pid != pid);
        json_int_t since = former != NULL ? json_integer_value(json_object_get(former, "startedMs"))
                                          : seen->now_ms;
        bool ready = pid != 0 && role_ready[pod->role];

        seen->current[pod->role]++;
        seen->ready[pod->role] += ready;
        json_object_set_new(pair->pods, pod->name,
                            json_pack("{s:I,s:I,s:I,s:b}", "pid", pid, "restarts", restarts,
                                      "startedMs", since, "ready", ready));
    }
}

static void reconcile(struct gfsi_local *local, struct gfsi_local_pair *pair,
                      const struct gfs_observation *seen)
{
    struct gfs_effects *effects gfs_auto_free = calloc(1, sizeof(*effects));

    if (effects == NULL) {
        return;
    }
    gfs_reconcile(pair->objects[GFS_KIND_DATASET], pair->plan, seen, &pair->ds, &pair->rs, effects);
    for (size_t i = 0; i < effects->n; i++) {
        const struct gfs_effect *e = &effects->items[i];

        if (e->kind == GFS_EFFECT_MOUNT) {
            pair->ds.mounts[e->index].state = pair->readable ? GFS_MOUNT_MOUNTED : GFS_MOUNT_ABSENT;
        } else if (e->kind == GFS_EFFECT_EVENT) {
            gfsi_local_event(local, pair->ns, gfs_object_kind_names(e->about)->singular, pair->name,
                             e->warning, e->reason, e->message);
        }
    }

    /* Only the supervisor knows what the origin answered. */
    for (size_t i = 0; i < pair->ds.conditions.n; i++) {
        struct gfs_condition *c = &pair->ds.conditions.items[i];

        if (strcmp(c->type, "Ready") == 0 && !c->status && pair->message[0] != '\0') {
            memcpy(c->message, pair->message, sizeof(c->message));
        }
    }
}

static void observe_pair(struct gfsi_local *local, struct gfsi_local_pair *pair, const json_t *ps)
{
    const json_t *processes = json_object_get(gfs_kube_named(ps, pair->key), "processes");
    struct gfs_observation seen = {.now_ms = gfs_clock_wall_ms(), .volume_ready = true};
    struct gfs_masters_view view = {0};

    if (pair->masters == NULL && processes != NULL &&
        (pair->readable || pair->message[0] != '\0')) {
        connect_masters(pair);
    }
    if (pair->masters != NULL && processes != NULL) {
        gfs_masters_observe(pair->masters, pair->objects[GFS_KIND_DATASET]->dataset, pair->walked,
                            &pair->ds, &seen, &view);
    }
    observe_pods(pair, processes, view.workers, &seen);
    reconcile(local, pair, &seen);
}

void gfsi_local_observe(struct gfsi_local *local)
{
    json_auto_t *ps = NULL;

    for (size_t i = 0; i < GFSI_LOCAL_PAIRS_MAX; i++) {
        struct gfsi_local_pair *pair = local->pairs[i];

        if (pair == NULL || pair->plan == NULL || pair->down.pid != 0) {
            continue;
        }
        ps = ps != NULL ? ps : gfsi_local_ps(local);

        /* One round notes the mounts, the next binds, the third has the figures. */
        enum gfs_dataset_phase before = pair->ds.phase;

        for (int round = 0; round < (before != GFS_DATASET_BOUND && pair->readable ? 3 : 1);
             round++) {
            observe_pair(local, pair, ps);
        }
    }
}
