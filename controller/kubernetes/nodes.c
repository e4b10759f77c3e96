/* Labels of nodes: one round for one node. */
#include <stdio.h>
#include <string.h>

#include <gfs/base/log.h>

#include "kubernetes/kube_priv.h"
#include "kubernetes/objects/nodes.h"

struct caches {
    const char *node;
    json_t *pods[GFSI_NODE_CACHES_MAX]; /* references */
    struct gfsi_kube_node_cache items[GFSI_NODE_CACHES_MAX];
    size_t n;
};

static bool collect(void *arg, json_t *pod)
{
    struct caches *c = arg;
    unsigned long long memory = 0;
    unsigned long long disk = 0;

    if (strcmp(gfs_kube_text(pod, "spec", "nodeName", NULL), c->node) != 0 ||
        gfsi_kube_ended(pod) || c->n == GFSI_NODE_CACHES_MAX ||
        gfsi_kube_role(pod) != GFS_ROLE_WORKER) {
        return true;
    }

    sscanf(gfsi_kube_annotation(pod, GFSI_KUBE_CACHE), /* NOLINT(cert-err34-c) */
           "%llu %llu", &memory, &disk);
    c->pods[c->n] = json_incref(pod);
    c->items[c->n] = (struct gfsi_kube_node_cache){
        .ns = gfs_kube_namespace(pod),
        .name = gfsi_kube_label(pod, "release"),
        .exclusive = strcmp(gfsi_kube_label(pod, "fluid.io/dataset-placement"), "Shared") != 0,
        .memory = memory,
        .disk = disk,
    };
    c->n++;
    return true;
}

/* Takes `labels`; null removes one. */
static int patch_labels(struct gfsi_kube *k, const json_t *node, json_t *labels,
                        struct gfs_err *err)
{
    int rc = gfsi_kube_patch(k, &gfs_kube_nodes, node,
                             json_pack("{s:{s:o}}", "metadata", "labels", labels), err);

    return rc == GFS_ENOENT ? 0 : rc;
}

int64_t gfsi_kube_reconcile_node(struct gfsi_kube *k, const char *key, struct gfs_err *err)
{
    struct caches c = {.node = key};
    json_auto_t *node = gfsi_kube_get(k, GFSI_KUBE_NODES, "", key);

    if (node == NULL) {
        return 0;
    }

    gfs_kube_informer_each_with(k->informers[GFSI_KUBE_PODS], "nodeName", key, collect, &c);

    json_t *patch = gfsi_kube_node_labels_patch(gfs_kube_at(node, "metadata", "labels", NULL),
                                                c.items, c.n, !gfsi_kube_is_beside(k));

    for (size_t i = 0; i < c.n; i++) {
        json_decref(c.pods[i]);
    }
    if (patch == NULL) {
        return 0;
    }

    gfs_info("kubernetes", "labelling a node", "node=%s caches=%zu", key, c.n);
    return patch_labels(k, node, patch, err);
}

/* ---- the label of clients ---- */

struct marked {
    const char *label;
    json_t *nodes;
};

static bool find_marked(void *arg, json_t *node)
{
    const struct marked *m = arg;

    if (gfs_kube_at(node, "metadata", "labels", m->label, NULL) != NULL) {
        json_array_append(m->nodes, node);
    }

    return true;
}

static int unmark(struct gfsi_kube_round *r, const char *label)
{
    json_auto_t *nodes = json_array();
    struct marked m = {.label = label, .nodes = nodes};
    json_t *node = NULL;
    size_t i = 0;
    int rc = 0;

    gfs_kube_informer_each(r->k->informers[GFSI_KUBE_NODES], find_marked, &m);
    json_array_foreach(nodes, i, node)
    {
        rc = rc < 0 ? rc : patch_labels(r->k, node, json_pack("{s:n}", label), r->err);
    }

    return rc;
}

struct sharers {
    const struct gfsi_kube_round *round;
    const char *label;
    bool found;
};

static bool find_sharer(void *arg, json_t *runtime)
{
    struct sharers *s = arg;
    char label[GFS_LABEL_KEY_MAX];

    gfs_label_key("fluid.io/f-", gfs_kube_namespace(runtime), gfs_kube_name(runtime), label);
    s->found =
        strcmp(label, s->label) == 0 && strcmp(gfs_kube_namespace(runtime), s->round->ns) != 0;
    return !s->found;
}

/* The label is called as the volume is, and ends with NS-NAME or with a hash, too (gfs_volume_name). The
 * first one stays while another namespace has a runtime that may be meant: its clients would end. */
int64_t gfsi_kube_unmark_nodes(struct gfsi_kube_round *r)
{
    char volume[GFS_VOLUME_NAME_MAX];
    char label[GFS_LABEL_KEY_MAX];
    struct sharers s = {.round = r, .label = label};

    gfs_volume_name(r->ns, r->name, true, volume);
    gfs_label_key("fluid.io/f-", r->ns, volume + strlen(r->ns) + 1, label);

    int rc = unmark(r, label);

    gfs_label_key(GFSI_KUBE_WRITTEN, r->ns, r->name, label);
    rc = rc < 0 ? rc : unmark(r, label);
    gfs_label_key(GFSI_KUBE_RETURN, r->ns, r->name, label);
    rc = rc < 0 ? rc : unmark(r, label);
    gfs_label_key(GFSI_KUBE_ONCE, r->ns, r->name, label);
    rc = rc < 0 ? rc : unmark(r, label);

    gfs_label_key("fluid.io/f-", r->ns, r->name, label);
    gfs_kube_informer_each(r->k->informers[GFSI_KUBE_RUNTIMES], find_sharer, &s);
    return rc < 0 || s.found ? rc : unmark(r, label);
}
