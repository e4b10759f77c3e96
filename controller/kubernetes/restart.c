#include "kubernetes/restart.h"

#include <stdio.h>
#include <string.h>

#include <gfs/base/clock.h>
#include <gfs/base/log.h>
#include <gfs/base/protocol_level.h>

/* For the clients to end. The pod of a dead node never does, and the masters drop the writers and locks of a client that is silent for
 * a minute. */
#define CLIENTS_NS (20 * GFS_NS_PER_S)
#define POLL_NS    (50 * GFS_NS_PER_MS)
/* For the new workers to get the nodes. A worker has 30 s to end. */
#define RETURN_NS (60 * GFS_NS_PER_S)

/* Of a pod or a set. */
static bool is_apart(const struct gfsi_kube_round *r, const json_t *object)
{
    return gfsi_kube_level_of(object) != GFS_PROTOCOL_LEVEL ||
           strcmp(gfsi_kube_annotation(object, GFSI_KUBE_TLS), r->plan->tls_dir) != 0;
}

struct survey {
    const struct gfsi_kube_round *round;
    json_t *to_delete;      /* pods that are apart; NULL: they are not collected */
    size_t running_clients; /* that are apart, also while they are being deleted */
    size_t new_workers;     /* that have a node */
};

static bool note_pod(void *arg, json_t *pod)
{
    struct survey *s = arg;
    const int role = gfsi_kube_role(pod);
    const bool placed = gfs_kube_text(pod, "spec", "nodeName", NULL)[0] != '\0';

    if (role >= 0 && is_apart(s->round, pod)) {
        s->running_clients += role == GFS_ROLE_FUSE && !gfsi_kube_ended(pod);
        if (s->to_delete != NULL && !gfsi_kube_deleting(pod)) {
            json_array_append(s->to_delete, pod);
        }
    } else if (role == GFS_ROLE_WORKER && placed && !gfsi_kube_deleting(pod)) {
        s->new_workers++;
    }

    return true;
}

static struct survey look(const struct gfsi_kube_round *r, json_t *to_delete)
{
    struct survey s = {.round = r, .to_delete = to_delete};

    gfsi_kube_each_own(r, GFSI_KUBE_PODS, note_pod, &s);
    return s;
}

/* ---- workers keep their nodes ---- */

/* The label stays until the runtime is deleted: a kubelet that restarts ends the pods whose selector its node does not match. Its value
 * tells the nodes of this restart from those of an earlier one. Returns how many workers have a node. */
static int mark_nodes(struct gfsi_kube_round *r, const json_t *pods, const char *value)
{
    char label[GFS_LABEL_KEY_MAX];
    int n = 0;

    gfs_label_key(GFSI_KUBE_RETURN, r->ns, r->name, label);
    for (size_t i = 0; i < json_array_size(pods); i++) {
        const json_t *pod = json_array_get(pods, i);
        json_auto_t *node =
            gfsi_kube_get(r->k, GFSI_KUBE_NODES, "", gfs_kube_text(pod, "spec", "nodeName", NULL));

        if (gfsi_kube_role(pod) != GFS_ROLE_WORKER || gfsi_kube_ended(pod) || node == NULL) {
            continue;
        }
        n++;

        const int rc =
            strcmp(gfsi_kube_label(node, label), value) == 0
                ? 0
                : gfsi_kube_patch(r->k, &gfs_kube_nodes, node,
                                  json_pack("{s:{s:{s:s}}}", "metadata", "labels", label, value),
                                  r->err);

        if (rc < 0) {
            return rc;
        }
    }

    return n;
}

/* The former workers have been deleted. The set's template is the record that the new ones are being sent to their nodes. */
static bool workers_are_returning(struct gfsi_kube_round *r, const struct survey *s,
                                  const char *value)
{
    json_auto_t *set = gfsi_kube_own_set(r, GFS_ROLE_WORKER);
    const json_t *pods = gfs_kube_at(set, "spec", "template", NULL);
    const json_int_t wanted = json_integer_value(gfs_kube_at(set, "spec", "replicas", NULL));

    if (strcmp(gfsi_kube_annotation(pods, GFSI_KUBE_HOME), value) != 0) {
        return false;
    }
    if (r->kept->all_back_by == 0) {
        r->kept->all_back_by = gfs_clock_mono() + RETURN_NS;
    }

    return (json_int_t)s->new_workers < wanted && gfs_clock_mono() < r->kept->all_back_by;
}

int gfsi_kube_plan_restart(struct gfsi_kube_round *r)
{
    json_auto_t *pods = json_array();
    const struct survey s = look(r, pods);

    snprintf(r->return_mark, sizeof(r->return_mark), "level-%d%s", GFS_PROTOCOL_LEVEL,
             r->plan->tls_dir[0] != '\0' ? "-tls" : "");

    const int marked = mark_nodes(r, pods, r->return_mark);

    if (marked < 0) {
        return marked;
    }
    if (marked > 0) {
        r->kept->all_back_by = 0;
    }
    if (marked > 0 || workers_are_returning(r, &s, r->return_mark)) {
        r->plan->home = r->return_mark;
        r->plan->home_is_hostname = false;
        r->plan->home_of_all = true;
        r->unsettled = true;
    }

    r->restarts = json_array_size(pods) > 0;
    if (r->restarts) {
        r->plan->holds_clients = true; /* or their set would replace one of them earlier */
        r->unsettled = true;
        r->upgrade.reason = "ReplacingPods";
        snprintf(r->upgrade.message, sizeof(r->upgrade.message),
                 "clients, workers and masters are replaced together; calls wait");
    }

    return 0;
}

/* ---- the replacement ---- */

/* Whether Kubernetes would make the next pod of each set from the new template. */
static bool sets_are_current(const struct gfsi_kube_round *r)
{
    for (int role = 0; role < GFS_ROLES; role++) {
        json_auto_t *set = gfsi_kube_own_set(r, (enum gfs_role)role);
        const json_t *seen = gfs_kube_at(set, "status", "observedGeneration", NULL);
        const char *home =
            gfsi_kube_annotation(gfs_kube_at(set, "spec", "template", NULL), GFSI_KUBE_HOME);

        if (role == GFS_ROLE_WORKER && r->plan->home_of_all && strcmp(home, r->plan->home) != 0) {
            return false;
        }
        if (set == NULL || is_apart(r, set) ||
            (seen != NULL && !json_equal(seen, gfs_kube_at(set, "metadata", "generation", NULL)))) {
            return false;
        }
    }

    return true;
}

static int delete_role(struct gfsi_kube_round *r, const json_t *pods, enum gfs_role role)
{
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < json_array_size(pods); i++) {
        const json_t *pod = json_array_get(pods, i);

        if (gfsi_kube_role(pod) == (int)role) {
            rc = gfsi_kube_delete(r->k, &gfs_kube_pods, pod, r->err);
        }
    }

    return rc;
}

static bool has_servers(const json_t *pods)
{
    size_t i = 0;

    while (i < json_array_size(pods) && gfsi_kube_role(json_array_get(pods, i)) == GFS_ROLE_FUSE) {
        i++;
    }

    return i < json_array_size(pods);
}

int gfsi_kube_restart(struct gfsi_kube_round *r)
{
    json_auto_t *pods = json_array();

    if (!sets_are_current(r) || !gfsi_kube_knows_nodes(r)) {
        return 0;
    }

    look(r, pods);
    gfs_info("kubernetes", "replacing pods together", "runtime=%s pods=%zu", r->key,
             json_array_size(pods));

    int rc = delete_role(r, pods, GFS_ROLE_FUSE);
    const int64_t deadline = gfs_clock_mono() + CLIENTS_NS;

    /* Within the round: with many runtimes, the next one might come minutes later. */
    while (rc == 0 && has_servers(pods) && look(r, NULL).running_clients > 0 &&
           gfs_clock_mono() < deadline) {
        gfs_clock_sleep_until(gfs_clock_mono() + POLL_NS);
    }

    rc = rc < 0 ? rc : delete_role(r, pods, GFS_ROLE_WORKER);
    return rc < 0 ? rc : delete_role(r, pods, GFS_ROLE_MASTER);
}
