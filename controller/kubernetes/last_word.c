/* A data set whose masters were deleted before it: of a namespace that is deleted, Kubernetes ends the pods first
 * and lets nobody make new ones. What the masters said last has to do then.
 *
 * "The origin has everything" holds only while nobody can write. So it counts if no node and no sidecar had the data set
 * mounted when they said it, and until one has: the node plugin labels its node before it mounts, and the webhook labels a pod
 * before it exists. Nothing shows GooseFS's own clients, so it never counts where they are let in. It is not in the status, since
 * a controller that was away may have missed a mount. */
#include <stdio.h>
#include <string.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/controller/webhook.h>

#include "kubernetes/kube_priv.h"

struct search {
    const char *ns; /* "": of nodes */
    const char *label;
    bool found;
};

/* Of a node or a pod. Pods of other namespaces get no sidecar, and the same label may stand for another data set there. */
static bool mounts(const json_t *object, const char *ns, const char *label)
{
    return strcmp(gfs_kube_namespace(object), ns) == 0 &&
           gfs_kube_at(object, "metadata", "labels", label, NULL) != NULL &&
           !gfsi_kube_ended(object);
}

static bool find_label(void *arg, json_t *object)
{
    struct search *s = arg;

    s->found = mounts(object, s->ns, s->label);
    return !s->found;
}

static const char *label_of(const struct gfsi_kube_round *r)
{
    return gfs_kvs_get(&r->plan->volume.attributes, "mount_pod_node_selector_key");
}

bool gfsi_kube_knows_nodes(const struct gfsi_kube_round *r)
{
    return gfs_kube_informer_wait_synced(r->k->informers[GFSI_KUBE_NODES], gfs_clock_mono());
}

static bool is_mounted_by_node(const struct gfsi_kube_round *r)
{
    struct gfs_kube_informer *nodes = r->k->informers[GFSI_KUBE_NODES];
    struct search s = {.ns = "", .label = label_of(r)};

    gfs_kube_informer_each(nodes, find_label, &s);
    return s.found || !gfsi_kube_knows_nodes(r);
}

bool gfsi_kube_has_sidecars(const struct gfsi_kube_round *r)
{
    char label[GFS_LABEL_KEY_MAX];
    struct search s = {.ns = r->ns, .label = label};

    gfs_label_key(GFS_WEBHOOK_CLIENT, r->ns, r->name, label);
    gfs_kube_informer_each_with(r->k->informers[GFSI_KUBE_SIDECARS], "namespace", r->ns, find_label,
                                &s);
    return s.found;
}

bool gfsi_kube_may_have_clients(const struct gfsi_kube_round *r)
{
    return r->plan->sdk || is_mounted_by_node(r) || gfsi_kube_has_sidecars(r);
}

bool gfsi_kube_labels_show_use(const struct gfsi_kube_round *r)
{
    const enum gfs_clean_policy policy = r->plan->runtime->clean_policy;

    return policy == GFS_CLEAN_UNSAID || policy == GFS_CLEAN_ON_DEMAND;
}

bool gfsi_kube_is_in_use(const struct gfsi_kube_round *r)
{
    return (gfsi_kube_labels_show_use(r) && is_mounted_by_node(r)) || gfsi_kube_has_sidecars(r);
}

static void set_unused(struct gfsi_kube_round *r, bool unused)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&r->k->mutex);

    snprintf(r->kept->client_label, sizeof(r->kept->client_label), "%s", label_of(r));
    gfs_label_key(GFS_WEBHOOK_CLIENT, r->ns, r->name, r->kept->sidecar_label);
    r->kept->unused = unused;
}

bool gfsi_kube_is_unused(struct gfsi_kube_round *r)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&r->k->mutex);

    return r->kept->unused;
}

void gfsi_kube_note_word(struct gfsi_kube_round *r, const struct gfs_unsaved *unsaved,
                         bool had_clients)
{
    if (!gfsi_kube_takes_writes(r) || !unsaved->known) {
        return;
    }

    r->kept->last_answer = *unsaved;
    set_unused(r, unsaved->changes == 0 && !had_clients);
    /* Since they were asked. Later ones come to gfsi_kube_note_mounts. */
    if (gfsi_kube_may_have_clients(r)) {
        set_unused(r, false);
    }
}

void gfsi_kube_note_mounts(struct gfsi_kube *k, enum gfsi_kube_kind kind, const json_t *before,
                           const json_t *now)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&k->mutex);

    for (struct gfsi_kube_kept *kept = k->kept; kept != NULL; kept = kept->next) {
        const char *label = kind == GFSI_KUBE_NODES ? kept->client_label : kept->sidecar_label;

        if (label[0] == '\0') {
            continue;
        }

        char ns[GFS_KUBE_KEY_MAX] = "";

        if (kind == GFSI_KUBE_SIDECARS) {
            snprintf(ns, sizeof(ns), "%.*s", (int)strcspn(kept->key, "/"), kept->key);
        }

        const bool has = mounts(now, ns, label);
        const bool had = mounts(before, ns, label);

        kept->unused = kept->unused && !has;
        if (has != had) {
            gfs_kube_queue_add(k->runtimes, kept->key); /* the masters are asked again */
        }
    }
}

static bool find_master(void *arg, json_t *pod)
{
    bool *found = arg;

    *found = *found || gfsi_kube_role(pod) == GFS_ROLE_MASTER;
    return !*found;
}

bool gfsi_kube_masters_gone(struct gfsi_kube_round *r)
{
    json_auto_t *set = gfsi_kube_own_set(r, GFS_ROLE_MASTER);
    bool found = set != NULL && !gfsi_kube_deleting(set);

    gfsi_kube_each_own(r, GFSI_KUBE_PODS, find_master, &found);
    return !found && gfsi_kube_deleting(r->runtime);
}

void gfsi_kube_last_word(struct gfsi_kube_round *r, struct gfs_unsaved *out)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&r->k->mutex);

    if (r->kept->last_answer.changes == 0) {
        *out = (struct gfs_unsaved){.known = r->kept->unused, .gone = !r->kept->unused};
        return;
    }

    *out = r->kept->last_answer;
    out->gone = true;
}
