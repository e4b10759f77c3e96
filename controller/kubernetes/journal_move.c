#include "kubernetes/journal_move.h"

#include <stdio.h>
#include <string.h>

#include <gfs/base/clock.h>
#include <gfs/base/log.h>

#include "kubernetes/journals.h"
#include "kubernetes/node_loss.h"
#include "kubernetes/objects/cleanup.h"
#include "kubernetes/objects/helpers.h"
#include "kubernetes/objects/journal.h"
#include "kubernetes/quotas.h"

/* Evicted pods get this long to save their checkpoints before the master pauses. */
#define USERS_NS (120 * GFS_NS_PER_S)
/* After this the drain need not wait for a move any more: the cluster may have no other node. */
#define OVERDUE_NS (300 * GFS_NS_PER_S)
/* kubectl drain repeats an eviction by the pod's name every 5 s, and would go on with the master's successor. So the drain
 * gets this long to evict the master itself. */
#define EVICTION_NS   (12 * GFS_NS_PER_S)
#define PAUSE_NS      (15 * GFS_NS_PER_S) /* after the first failure; it doubles */
#define DOUBLINGS_MAX 8

struct move {
    json_t *volume; /* that the master uses */
    const char *node;
    json_t *receiver, *sender; /* NULL: there is none */
};

static bool in_phase(const json_t *pod, const char *phase)
{
    return strcmp(gfs_kube_text(pod, "status", "phase", NULL), phase) == 0;
}

static json_t *node_of(const struct gfsi_kube_round *r, const json_t *pod)
{
    return gfsi_kube_get(r->k, GFSI_KUBE_NODES, "", gfs_kube_text(pod, "spec", "nodeName", NULL));
}

static void tell(struct gfsi_kube_round *r, bool warning, const char *reason, const char *text)
{
    gfs_info("kubernetes", "moving a journal", "runtime=%s step=%s message=%s", r->key, reason,
             GFS_Q(text));
    gfsi_kube_event(r->k, r->dataset, warning, reason, text);
}

/* ---- the two pods ---- */

static json_t *get_helper(const struct gfsi_kube_round *r, const char *role, const json_t *volume)
{
    char name[GFS_KUBE_NAME_MAX + 1];

    gfsi_kube_helper_name(r->runtime, role, gfs_kube_uid(volume), name);
    return gfsi_kube_get(r->k, GFSI_KUBE_PODS, r->k->opts.lease_ns, name);
}

static int delete_helpers(struct gfsi_kube_round *r, const json_t *volume)
{
    json_auto_t *sender = get_helper(r, GFSI_KUBE_SENDER, volume);
    json_auto_t *receiver = get_helper(r, GFSI_KUBE_RECEIVER, volume);
    int rc = gfsi_kube_delete(r->k, &gfs_kube_pods, sender, r->err);

    return rc < 0 ? rc : gfsi_kube_delete(r->k, &gfs_kube_pods, receiver, r->err);
}

/* Takes `values`. */
static int create_helper(struct gfsi_kube_round *r, const struct move *m, const char *role,
                         const char *path, json_t *values)
{
    const struct gfsi_kube_place place = gfsi_kube_place_in(r);
    json_auto_t *paths = json_pack("[s]", path);
    json_auto_t *pod =
        gfsi_kube_helper(r->runtime, role, gfs_kube_uid(m->volume), paths, values, &place);

    json_decref(values);
    return gfsi_kube_create(r, &gfs_kube_pods, pod);
}

/* Each attempt fills a new directory, so that none can touch a copy that counts. */
static int create_receiver(struct gfsi_kube_round *r, const struct move *m)
{
    const struct gfsi_kube_place place = gfsi_kube_place_in(r);
    const json_t *master = gfs_kube_at(r->runtime, "spec", "master", NULL);
    const json_t *requests = gfs_kube_at(master, "resources", "requests", NULL);
    char path[4096];

    snprintf(path, sizeof(path), "%s/%s/%s/%s-journal/%s-%lld",
             gfsi_kube_journal_root(json_object_get(r->runtime, "spec"), &place), r->ns, r->name,
             gfs_kube_uid(r->runtime), r->plan->pods[0].name, (long long)gfs_clock_wall_ms());
    return create_helper(
        r, m, GFSI_KUBE_RECEIVER, path,
        json_pack("{s:s, s:s, s:O*, s:O*, s:{s:O*, s:O*}}", "node", m->node, "target", path,
                  "node_selector", json_object_get(master, "nodeSelector"), "tolerations",
                  gfs_kube_at(r->dataset, "spec", "tolerations", NULL), "requests", "cpu",
                  json_object_get(requests, "cpu"), "memory", json_object_get(requests, "memory")));
}

static int create_sender(struct gfsi_kube_round *r, const struct move *m, const char *ip)
{
    json_t *address =
        json_sprintf(strchr(ip, ':') != NULL ? "[%s]:%d" : "%s:%d", ip, GFS_PORT_MASTER_JOURNAL);

    return create_helper(r, m, GFSI_KUBE_SENDER,
                         gfs_kube_text(m->volume, "spec", "hostPath", "path", NULL),
                         json_pack("{s:s, s:o}", "node", m->node, "receiver", address));
}

/* ---- one attempt ---- */

static const char *last_words(const json_t *pod)
{
    return gfs_kube_text(json_array_get(gfs_kube_at(pod, "status", "containerStatuses", NULL), 0),
                         "state", "terminated", "message", NULL);
}

static void postpone(struct gfsi_kube_round *r, const struct move *m, const char *why,
                     const char *more)
{
    struct gfsi_kube_moving *state = &r->kept->moving;
    char text[GFS_ERR_TEXT_MAX];

    if (gfs_clock_mono() >= state->retry_at) {
        state->retry_at = gfs_clock_mono() + (PAUSE_NS << state->failures);
        state->failures += state->failures < DOUBLINGS_MAX;
        snprintf(text, sizeof(text),
                 "the journal stays on node %.63s until the next attempt: %.190s %.190s", m->node,
                 why, more);
        tell(r, true, "JournalNotMoved", text);
    }
}

static int fail(struct gfsi_kube_round *r, const struct move *m)
{
    postpone(r, m, last_words(m->sender), last_words(m->receiver));
    return delete_helpers(r, m->volume);
}

/* The move deletes the master's pod and claim. */
static int begin_attempt(struct gfsi_kube_round *r, const struct move *m)
{
    struct gfs_err why = GFS_ERR_INIT;
    const int rc = gfsi_kube_check_within_quotas(r->k, r->ns, &why);

    if (rc < 0) {
        postpone(r, m, gfs_err_text(&why, rc), "");
        return 0;
    }

    return create_receiver(r, m);
}

static int commit(struct gfsi_kube_round *r, const struct move *m)
{
    json_auto_t *target = node_of(r, m->receiver);
    char text[GFS_ERR_TEXT_MAX];

    if (target == NULL || gfsi_kube_is_drained(target)) {
        return fail(r, m);
    }

    int rc =
        gfsi_kube_patch(r->k, &gfs_kube_persistentvolumes, m->volume,
                        json_pack("{s:{s:s, s:{s:s, s:s, s:s}}}", "metadata", "resourceVersion",
                                  gfs_kube_version(m->volume), "annotations", GFSI_KUBE_MOVED_NODE,
                                  gfs_kube_name(target), GFSI_KUBE_MOVED_HOSTNAME,
                                  gfsi_kube_label(target, GFSI_KUBE_HOSTNAME), GFSI_KUBE_MOVED_PATH,
                                  gfsi_kube_annotation(m->receiver, GFSI_KUBE_DIRECTORY)),
                        r->err);

    if (rc == 0) {
        snprintf(text, sizeof(text), "the journal was moved from node %.200s to node %.200s",
                 m->node, gfs_kube_name(target));
        tell(r, false, "JournalMoved", text);
    }

    return rc;
}

/* A sender has stopped the master, so its attempt goes on although the drain may have been called off. */
static int continue_attempt(struct gfsi_kube_round *r, const struct move *m, bool drained)
{
    const char *target = gfs_kube_text(m->receiver, "spec", "nodeName", NULL);
    const char *ip = gfs_kube_text(m->receiver, "status", "podIP", NULL);

    if (target[0] != '\0') {
        gfsi_kube_nodes_add(r->nodes, target, 'm');
    }
    if (gfsi_kube_deleting(m->receiver)) {
        return delete_helpers(r, m->volume);
    }
    if (in_phase(m->receiver, "Succeeded")) {
        return commit(r, m);
    }
    if (m->receiver == NULL || in_phase(m->receiver, "Failed") || in_phase(m->sender, "Failed")) {
        return fail(r, m);
    }
    if (m->sender != NULL) {
        return 0;
    }
    if (!drained) {
        return delete_helpers(r, m->volume);
    }

    return in_phase(m->receiver, "Running") && ip[0] != '\0' ? create_sender(r, m, ip) : 0;
}

static void tell_overdue(struct gfsi_kube_round *r, const struct move *m)
{
    char waits[GFS_WAITS_MAX];
    char text[GFS_ERR_TEXT_MAX];

    gfsi_kube_pod_waits(m->sender != NULL ? m->sender : m->receiver, waits);
    snprintf(text, sizeof(text),
             "the journal is still on node %.63s, and the drain no longer waits for the move: do "
             "not delete that node. %s",
             m->node, waits);
    tell(r, true, "JournalNotMoved", text);
    r->kept->moving.overdue = true;
}

static int watch_node(struct gfsi_kube_round *r, const struct move *m, bool mounted)
{
    struct gfsi_kube_moving *state = &r->kept->moving;
    json_auto_t *node = gfsi_kube_get(r->k, GFSI_KUBE_NODES, "", m->node);
    bool drained = gfsi_kube_is_drained(node);
    bool attempt = m->receiver != NULL || m->sender != NULL;
    int64_t now = gfs_clock_mono();

    if (!drained) {
        *state = (struct gfsi_kube_moving){.since = 0};
    } else if (state->since == 0) {
        state->since = now;
    } else if (!state->overdue && now - state->since > OVERDUE_NS) {
        tell_overdue(r, m);
    }

    r->kept->master_may_leave = r->kept->master_may_leave && state->overdue &&
                                !in_phase(m->sender, "Running") &&
                                !in_phase(m->sender, "Succeeded");
    r->unsettled = r->unsettled || (drained && !state->overdue);
    if (attempt) {
        return continue_attempt(r, m, drained);
    }

    return drained && now >= state->retry_at && (!mounted || now - state->since > USERS_NS)
               ? begin_attempt(r, m)
               : 0;
}

/* ---- after the commit ---- */

/* The StatefulSet creates a new claim with the next pod, and journals.c answers it with the copy. */
static int replace_claim(struct gfsi_kube_round *r, const json_t *moved)
{
    struct gfsi_kube_moving *state = &r->kept->moving;
    json_auto_t *claim = gfsi_kube_journal_claim(r, 0);
    json_auto_t *pod = gfsi_kube_get(r->k, GFSI_KUBE_PODS, r->ns, r->plan->pods[0].name);
    bool replaced =
        claim != NULL &&
        strcmp(gfs_kube_uid(claim), gfs_kube_text(moved, "spec", "claimRef", "uid", NULL)) != 0;
    int64_t now = gfs_clock_mono();
    int rc = delete_helpers(r, moved);

    r->unsettled = true;
    r->kept->master_may_leave = !replaced && (claim == NULL || gfsi_kube_deleting(claim));
    if (rc < 0 || replaced) {
        *state = (struct gfsi_kube_moving){.since = 0};
        return rc;
    }
    if (!r->kept->master_may_leave) {
        return gfsi_kube_delete(r->k, &gfs_kube_persistentvolumeclaims, claim, r->err);
    }
    if (state->evicted_by == 0) {
        state->evicted_by = now + EVICTION_NS;
    }
    if (now < state->evicted_by) {
        return 0;
    }

    state->evicted_by = 0;
    return gfsi_kube_delete(r->k, &gfs_kube_pods, pod, r->err);
}

int gfsi_kube_move_journal(struct gfsi_kube_round *r, bool mounted)
{
    const struct gfsi_kube_place place = gfsi_kube_place_in(r);
    json_auto_t *moved = gfsi_kube_moved_journal(r);
    json_auto_t *volume = gfsi_kube_journal_in_use(r, 0);

    if (moved != NULL) {
        return replace_claim(r, moved);
    }
    if (volume == NULL ||
        !gfsi_kube_journal_can_move(r->plan, json_object_get(r->runtime, "spec"), &place)) {
        return 0;
    }
    /* A controller that the same drain has evicted starts without nodes. */
    if (!gfs_kube_informer_wait_synced(r->k->informers[GFSI_KUBE_NODES], gfs_clock_mono())) {
        r->kept->master_may_leave = false;
        r->unsettled = true;
        return 0;
    }

    json_auto_t *receiver = get_helper(r, GFSI_KUBE_RECEIVER, volume);
    json_auto_t *sender = get_helper(r, GFSI_KUBE_SENDER, volume);
    const struct move m = {
        .volume = volume,
        .node = gfsi_kube_annotation(volume, GFSI_KUBE_JOURNAL_NODE),
        .receiver = receiver,
        .sender = sender,
    };

    return watch_node(r, &m, mounted);
}
