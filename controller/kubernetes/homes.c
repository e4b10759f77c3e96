/* Workers come back to the nodes that have their files.
 *
 * A ReplicaSet makes the next pod while the last one is still leaving its node, so that pod goes elsewhere. The
 * label GFSI_KUBE_WRITTEN of a node has the id that the worker there keeps with its files. While the masters say
 * that a worker without a pod has files alone, the next pod has to go to its node (gfs_plan.home), and the set gets
 * one pod more than there are elsewhere: those may have files alone by now, too.
 *
 * In the same way, the successor of a worker that an update replaces comes to the cache which that one leaves. */
#include <stdio.h>
#include <string.h>

#include <gfs/base/clock.h>
#include <gfs/base/log.h>

#include "kubernetes/kube_priv.h"
#include "kubernetes/node_loss.h"

/* For a successor to get its node. A worker has 30 s to end, and the new template may not fit there. */
#define RETURN_NS (60 * GFS_NS_PER_S)

struct homes {
    char label[GFS_LABEL_KEY_MAX];
    json_t *ids;   /* of live workers, by pod */
    json_t *alone; /* how many files a worker has alone, by id */
    json_t *pods;  /* of workers, by node: {"id", "ready"} */
    /* The node whose worker is missed. One that takes pods goes before others. */
    char node[GFS_KUBE_NAME_MAX + 1];
    char id[17];
    json_int_t files;
    bool usable;
};

static bool note_pod(void *arg, json_t *pod)
{
    const struct homes *h = arg;
    const char *node = gfs_kube_text(pod, "spec", "nodeName", NULL);

    if (gfsi_kube_role(pod) == GFS_ROLE_WORKER && node[0] != '\0' && !gfsi_kube_deleting(pod) &&
        !gfsi_kube_ended(pod)) {
        json_object_set_new(h->pods, node,
                            json_pack("{s:O?, s:b}", "id",
                                      json_object_get(h->ids, gfs_kube_name(pod)), "ready",
                                      gfsi_kube_is_ready(pod)));
    }

    return true;
}

/* Cordoned, not ready, or out of reach: Kubernetes says so by taints of its own. */
static bool takes_pods(const json_t *node)
{
    static const char own[] = "node.kubernetes.io/";
    json_t *taint = NULL;
    size_t i = 0;

    json_array_foreach(gfs_kube_at(node, "spec", "taints", NULL), i, taint)
    {
        if (strncmp(gfs_kube_text(taint, "key", NULL), own, strlen(own)) == 0) {
            return false;
        }
    }

    return true;
}

static bool look(void *arg, json_t *node)
{
    struct homes *h = arg;
    const char *id = gfs_kube_text(node, "metadata", "labels", h->label, NULL);
    json_int_t files = json_integer_value(json_object_get(h->alone, id));
    bool usable = takes_pods(node);

    if (files > 0 && !json_is_true(gfs_kube_at(h->pods, gfs_kube_name(node), "ready", NULL)) &&
        (h->id[0] == '\0' || (usable && !h->usable))) {
        snprintf(h->node, sizeof(h->node), "%s", gfs_kube_name(node));
        snprintf(h->id, sizeof(h->id), "%s", id);
        h->files = files;
        h->usable = usable;
    }

    return true;
}

/* Labels the nodes of live workers. */
static int mark(struct gfsi_kube_round *r, const struct homes *h)
{
    const char *name = NULL;
    json_t *pod = NULL;
    int rc = 0;

    json_object_foreach(h->pods, name, pod)
    {
        json_auto_t *node = gfsi_kube_get(r->k, GFSI_KUBE_NODES, "", name);
        const char *id = gfs_kube_text(pod, "id", NULL);

        r->unsettled =
            r->unsettled || (id[0] == '\0' && json_is_true(gfs_kube_at(pod, "ready", NULL)));
        if (rc == 0 && node != NULL && id[0] != '\0' &&
            strcmp(gfs_kube_text(node, "metadata", "labels", h->label, NULL), id) != 0) {
            rc = gfsi_kube_patch(r->k, &gfs_kube_nodes, node,
                                 json_pack("{s:{s:{s:s}}}", "metadata", "labels", h->label, id),
                                 r->err);
            rc = rc == GFS_ENOENT ? 0 : rc;
        }
    }

    return rc;
}

static bool is_live(const struct homes *h, const char *id)
{
    const char *pod = NULL;
    json_t *live = NULL;

    json_object_foreach(h->ids, pod, live)
    {
        if (json_is_string(live) && strcmp(json_string_value(live), id) == 0) {
            return true;
        }
    }

    return false;
}

/* A worker that no node's label names can't be brought back. */
static void tell_homeless(const struct homes *h, struct gfs_observation *seen)
{
    const char *id = NULL;
    json_t *files = NULL;

    json_object_foreach(h->alone, id, files)
    {
        if (json_integer_value(files) > 0 && !is_live(h, id)) {
            snprintf(seen->away, sizeof(seen->away),
                     "worker %.16s has %lld file(s) that nobody else has, and does not run: its "
                     "node is gone, or has another cache directory by now",
                     id, (long long)json_integer_value(files));
        }
    }
}

static void decide(struct gfsi_kube_round *r, const struct homes *h, struct gfs_observation *seen)
{
    const char *id = h->usable ? h->id : "";

    if (h->id[0] != '\0') {
        snprintf(seen->away, sizeof(seen->away),
                 "node %.100s has %lld file(s) that nobody else has, and no worker runs there: %s",
                 h->node, (long long)h->files,
                 h->usable ? "one is being started" : "the node takes no pods");
    } else if (seen->unsaved.checking || !gfsi_kube_knows_nodes(r)) {
        seen->away_unknown = json_object_size(h->alone) > 0;
    } else {
        tell_homeless(h, seen);
        /* The masters have not counted all files, and the others may be on a missing worker. */
        seen->away_unknown = seen->away[0] == '\0' && seen->unsaved.changes >= GFS_UNSAVED_MAX;
    }
    if (strcmp(r->kept->home, id) != 0) {
        gfs_info("kubernetes", id[0] != '\0' ? "a worker has to come back" : "no worker is missed",
                 "runtime=%s node=%s files=%lld", r->key, h->node, (long long)h->files);
        snprintf(r->kept->home, sizeof(r->kept->home), "%s", id);
        r->unsettled = true;
    }

    r->kept->elsewhere = json_object_size(h->pods) - (json_object_get(h->pods, h->node) != NULL);
}

int gfsi_kube_find_homes(struct gfsi_kube_round *r, struct gfs_observation *seen)
{
    json_auto_t *ids = json_object();
    json_auto_t *alone = json_object();
    json_auto_t *pods = json_object();
    struct homes h = {.ids = ids, .alone = alone, .pods = pods};

    bool known =
        seen->unsaved.known || r->ds.phase != GFS_DATASET_BOUND; /* nothing is written before */

    if (!r->plan->writable || !seen->has_leader || !known ||
        !gfsi_kube_masters_holders(r, seen->unsaved.alone > 0, ids, alone)) {
        seen->away_unknown = true;
        return 0;
    }

    gfs_label_key(GFSI_KUBE_WRITTEN, r->ns, r->name, h.label);
    gfsi_kube_each_own(r, GFSI_KUBE_PODS, note_pod, &h);
    gfs_kube_informer_each(r->k->informers[GFSI_KUBE_NODES], look, &h);
    decide(r, &h, seen);
    return mark(r, &h);
}

/* ---- updates ---- */

static bool set_sends_to(struct gfsi_kube_round *r, const char *hostname)
{
    json_auto_t *set = gfsi_kube_own_set(r, GFS_ROLE_WORKER);
    const json_t *pods = gfs_kube_at(set, "spec", "template", NULL);

    return strcmp(gfsi_kube_annotation(pods, GFSI_KUBE_HOME), hostname) == 0;
}

bool gfsi_kube_prepare_return(struct gfsi_kube_round *r, const char *name)
{
    struct gfsi_kube_return *back = &r->kept->back;
    json_auto_t *pod = gfsi_kube_get(r->k, GFSI_KUBE_PODS, r->ns, name);

    if (pod == NULL || gfsi_kube_role(pod) != GFS_ROLE_WORKER || r->kept->home[0] != '\0') {
        return true;
    }
    if (back->hostname[0] != '\0') {
        return strcmp(back->pod, name) == 0 && set_sends_to(r, back->hostname);
    }

    if (r->plan->home_is_hostname) {
        return false; /* the set still sends pods to the node of the last one */
    }
    if (strcmp(back->unfit, r->workers) == 0) {
        return true;
    }

    json_auto_t *node =
        gfsi_kube_get(r->k, GFSI_KUBE_NODES, "", gfs_kube_text(pod, "spec", "nodeName", NULL));
    const char *hostname = node != NULL ? gfsi_kube_label(node, GFSI_KUBE_HOSTNAME) : "";

    /* A pod that does not run may fail because of its node. */
    if (hostname[0] == '\0' || !takes_pods(node) || !gfsi_kube_is_ready(pod)) {
        return true;
    }

    snprintf(back->pod, sizeof(back->pod), "%s", name);
    snprintf(back->hostname, sizeof(back->hostname), "%s", hostname);
    back->until = gfs_clock_mono() + RETURN_NS;
    r->unsettled = true;
    return false;
}

static bool has_volume(const json_t *pod, const json_t *source, const char *kind)
{
    json_t *volume = NULL;
    size_t i = 0;

    json_array_foreach(gfs_kube_at(pod, "spec", "volumes", NULL), i, volume)
    {
        if (json_equal(json_object_get(volume, kind), source)) {
            return true;
        }
    }

    return false;
}

struct volume_search {
    const char *pod;
    json_t *wanted; /* the volumes of the set's template */
    bool lacks;
};

static int compare_volumes(void *arg, json_t *pod)
{
    static const char *const kinds[] = {"secret", "persistentVolumeClaim"};
    struct volume_search *s = arg;

    for (size_t i = 0; strcmp(gfs_kube_name(pod), s->pod) == 0 && i < json_array_size(s->wanted);
         i++) {
        for (size_t k = 0; k < sizeof(kinds) / sizeof(kinds[0]); k++) {
            const json_t *source = json_object_get(json_array_get(s->wanted, i), kinds[k]);

            s->lacks = s->lacks || (source != NULL && !has_volume(pod, source, kinds[k]));
        }
    }

    return 0;
}

/* Our copies of pods and sets have no volumes, so the API server is asked. The controller may list pods, but not get one. */
static bool lacks_origin_volume(const struct gfsi_kube_round *r, const char *name)
{
    char fields[sizeof("metadata.name=") + GFS_KUBE_NAME_MAX];
    const struct gfs_kube_selector one = {.ns = r->ns, .fields = fields};
    json_auto_t *own = gfsi_kube_own_set(r, GFS_ROLE_WORKER);
    json_auto_t *set = NULL;

    if (own == NULL || gfs_kube_get(r->k->client, &gfs_kube_replicasets, r->ns, gfs_kube_name(own),
                                    &set, NULL) != 0) {
        return false;
    }

    struct volume_search s = {
        .pod = name, .wanted = gfs_kube_at(set, "spec", "template", "spec", "volumes", NULL)};

    snprintf(fields, sizeof(fields), "metadata.name=%s", name);
    return gfs_kube_list(r->k->client, &gfs_kube_pods, &one, compare_volumes, &s, NULL, 0, NULL) ==
               0 &&
           s.lacks;
}

bool gfsi_kube_needs_new_volumes(const struct gfsi_kube_round *r,
                                 const struct gfs_observation *seen, const char *name)
{
    json_auto_t *pod = gfsi_kube_get(r->k, GFSI_KUBE_PODS, r->ns, name);
    json_auto_t *node =
        gfsi_kube_get(r->k, GFSI_KUBE_NODES, "", gfs_kube_text(pod, "spec", "nodeName", NULL));
    const bool fails =
        seen->unsaved.known && !seen->unsaved.checking && seen->unsaved.error[0] != '\0';

    return fails && r->kept->surplus == 0 && node != NULL && takes_pods(node) &&
           !gfsi_kube_is_drained(node) && lacks_origin_volume(r, name);
}

static bool look_for_successor(void *arg, json_t *pod)
{
    struct gfsi_kube_return *back = arg;

    if (gfsi_kube_role(pod) == GFS_ROLE_WORKER && strcmp(gfs_kube_name(pod), back->pod) != 0 &&
        !gfsi_kube_deleting(pod) && gfs_kube_at(pod, "spec", "nodeName", NULL) != NULL &&
        strcmp(gfsi_kube_annotation(pod, GFSI_KUBE_HOME), back->hostname) == 0) {
        back->hostname[0] = '\0';
    }

    return back->hostname[0] != '\0';
}

void gfsi_kube_end_return(struct gfsi_kube_round *r)
{
    struct gfsi_kube_return *back = &r->kept->back;

    if (back->hostname[0] == '\0') {
        return;
    }

    r->unsettled = true;
    gfsi_kube_each_own(r, GFSI_KUBE_PODS, look_for_successor, back);
    if (back->hostname[0] != '\0' && gfs_clock_mono() > back->until) {
        gfs_info("kubernetes", "a worker has not come back to its cache: any node will do",
                 "runtime=%s node=%s", r->key, back->hostname);
        snprintf(back->unfit, sizeof(back->unfit), "%s", r->workers);
        back->hostname[0] = '\0';
    }
}
