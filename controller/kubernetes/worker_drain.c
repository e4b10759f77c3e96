#include "kubernetes/worker_drain.h"

#include <stdio.h>

#include "kubernetes/node_loss.h"

/* Pods that have neither ended nor been deleted. */
struct workers {
    size_t scheduled, unscheduled;
    char drained[GFS_KUBE_NAME_MAX + 1]; /* a node of theirs that is being drained; "": none */
};

static bool collect_node(void *nodes, json_t *pod)
{
    if (gfsi_kube_role(pod) == GFS_ROLE_WORKER && !gfsi_kube_deleting(pod) &&
        !gfsi_kube_ended(pod)) {
        json_array_append_new(nodes, json_string(gfs_kube_text(pod, "spec", "nodeName", NULL)));
    }

    return true;
}

static struct workers find_workers(const struct gfsi_kube_round *r)
{
    json_auto_t *nodes = json_array();
    struct workers w = {.scheduled = 0};

    gfsi_kube_each_own(r, GFSI_KUBE_PODS, collect_node, nodes);
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        const char *name = json_string_value(json_array_get(nodes, i));
        json_auto_t *node = gfsi_kube_get(r->k, GFSI_KUBE_NODES, "", name);

        w.scheduled += name[0] != '\0';
        w.unscheduled += name[0] == '\0';
        if (gfsi_kube_is_drained(node)) {
            snprintf(w.drained, sizeof(w.drained), "%s", name);
        }
    }

    return w;
}

/* A pod can close a file between any look at the masters and the eviction. */
static bool serves_alone(const struct gfsi_kube_round *r)
{
    return r->plan->runtime->worker.replicas == 1 && r->kept->ready_workers == 1 &&
           gfsi_kube_is_in_use(r);
}

bool gfsi_kube_must_keep_workers(const struct gfsi_kube_round *r, bool saved)
{
    return gfsi_kube_takes_writes(r) && (!saved || serves_alone(r));
}

void gfsi_kube_add_spare_worker(struct gfsi_kube_round *r)
{
    size_t *wanted = &r->plan->desired[GFS_ROLE_WORKER];

    if (!gfsi_kube_takes_writes(r) || *wanted != 1) {
        return;
    }

    const struct workers w = find_workers(r);

    /* A spare without a node goes when nothing needs it: the budget would count it as disrupted. */
    if (w.drained[0] != '\0' && (r->kept->alone > 0 || w.scheduled > 1 || serves_alone(r))) {
        *wanted = 2;
    }
}

bool gfsi_kube_has_unscheduled_worker(const struct gfsi_kube_round *r, size_t replicas)
{
    const struct workers w = find_workers(r);

    /* Our copy of the pods may still have one that the set has removed. */
    return w.unscheduled > 0 && w.scheduled < replicas;
}

void gfsi_kube_explain_drain(struct gfsi_kube_round *r, struct gfs_observation *seen)
{
    if (!r->plan->keeps_workers && r->kept->alone == 0) {
        return;
    }

    const struct workers w = find_workers(r);

    if (w.drained[0] == '\0') {
        return;
    }

    r->unsettled = true;
    if (r->kept->alone > 0) {
        snprintf(seen->drain, sizeof(seen->drain),
                 "the drain of node %.100s waits, because a worker has the only copy of dirty "
                 "files: %s",
                 w.drained,
                 seen->ready[GFS_ROLE_WORKER] < 2
                     ? "a second worker has to start on another node (see the condition "
                       "PodsStarted), or the writing has to stop"
                     : "they have to be closed and written back");
    } else if (serves_alone(r)) {
        snprintf(
            seen->drain, sizeof(seen->drain),
            "the drain of node %.100s waits, because pods may write to its worker, the only one: "
            "a second worker has to start on another node (see the condition PodsStarted), "
            "or the pods have to end",
            w.drained);
    }
}
