/* Pods that use a data set: they name its claim. They are not ours, so the API server is asked. */
#include <stdio.h>
#include <string.h>

#include <gfs/base/clock.h>

#include "kubernetes/kube_priv.h"

#define ASK_NS                                                                                     \
    (10 * GFS_NS_PER_S) /* between two looks at who is in the way of a deletion; as Fluid */
#define AGAIN_NS (60 * GFS_NS_PER_S) /* ... at who needs a client where it is */

struct search {
    const char *claim;
    void (*each)(void *arg, const json_t *pod);
    void *arg;
};

static bool uses(const json_t *pod, const char *claim)
{
    json_t *volume = NULL;
    size_t i = 0;

    json_array_foreach(gfs_kube_at(pod, "spec", "volumes", NULL), i, volume)
    {
        if (strcmp(gfs_kube_text(volume, "persistentVolumeClaim", "claimName", NULL), claim) == 0) {
            return true;
        }
    }

    return false;
}

static int look(void *arg, json_t *pod)
{
    const struct search *s = arg;

    if (!gfsi_kube_ended(pod) && uses(pod, s->claim)) {
        s->each(s->arg, pod);
    }

    return 0;
}

static int each_user(struct gfsi_kube *k, const char *ns, const char *claim,
                     void (*each)(void *arg, const json_t *pod), void *arg, struct gfs_err *err)
{
    const struct gfs_kube_selector here = {.ns = ns};
    struct search s = {.claim = claim, .each = each, .arg = arg};

    return gfs_kube_list(k->client, &gfs_kube_pods, &here, look, &s, NULL, 0, err);
}

/* ---- who is in the way of a deletion ---- */

/* The DataProcess of a pod, by the labels that its Job gives it (objects/process.yaml); "": it is of none. */
static void name_process(const json_t *pod, char out[GFS_KUBE_NAME_MAX + 1])
{
    static const char suffix[] = "-processor";
    const char *release = gfsi_kube_label(pod, "release");
    size_t len = strlen(release);

    out[0] = '\0';
    if (strcmp(gfsi_kube_label(pod, "role"), "dataprocess-pod") == 0 && len >= sizeof(suffix) &&
        strcmp(release + len + 1 - sizeof(suffix), suffix) == 0) {
        snprintf(out, GFS_KUBE_NAME_MAX + 1, "%.*s", (int)(len + 1 - sizeof(suffix)), release);
    }
}

/* One of a DataProcess stands for all: the user does not know it, and it comes again. */
static void count(void *arg, const json_t *pod)
{
    struct gfsi_kube_users *users = arg;

    users->n++;
    if (users->process[0] == '\0') {
        snprintf(users->first, sizeof(users->first), "%s", gfs_kube_name(pod));
        name_process(pod, users->process);
    }
}

int gfsi_kube_find_users(struct gfsi_kube *k, const json_t *object, struct gfsi_kube_users *out,
                         struct gfs_err *err)
{
    *out = (struct gfsi_kube_users){.n = 0};
    snprintf(out->ns, sizeof(out->ns), "%s", gfs_kube_namespace(object));
    snprintf(out->claim, sizeof(out->claim), "%s", gfs_kube_name(object));
    return each_user(k, gfs_kube_namespace(object), out->claim, count, out, err);
}

static int tell(struct gfsi_kube *k, const json_t *object, const char *reason,
                const struct gfsi_kube_users *users)
{
    bool process = users->process[0] != '\0';
    char text[800];

    if (users->n == 0) {
        return 0;
    }

    bool elsewhere = strcmp(users->ns, gfs_kube_namespace(object)) != 0;

    snprintf(
        text, sizeof(text),
        "deletion waits: %zu pod(s) still use claim %.250s, e.g. %.200s%s%.100s%s%.63s. Delete %s",
        users->n, users->claim, users->first, elsewhere ? " of namespace " : "",
        elsewhere ? users->ns : "", process ? " of DataProcess " : "", users->process,
        process ? "the DataProcess first: its Job makes new pods" : "them first");
    gfsi_kube_event(k, object, true, reason, text);
    return 1;
}

int gfsi_kube_tell_referring(struct gfsi_kube *k, const json_t *object, const char *reason,
                             struct gfs_err *err)
{
    struct gfsi_kube_users users;
    int rc = gfsi_kube_find_referring_users(k, gfs_kube_namespace(object), gfs_kube_name(object),
                                            &users, err);

    return rc < 0 ? rc : tell(k, object, reason, &users);
}

int gfsi_kube_tell_users(struct gfsi_kube *k, const json_t *object, const char *reason,
                         struct gfs_err *err)
{
    struct gfsi_kube_users users;
    int rc = gfsi_kube_find_users(k, object, &users, err);

    if (rc < 0) {
        return rc;
    }

    return users.n > 0 ? tell(k, object, reason, &users)
                       : gfsi_kube_tell_referring(k, object, reason, err);
}

void gfsi_kube_explain_claim(struct gfsi_kube_round *r, const json_t *claim)
{
    int64_t now = gfs_clock_mono();

    if (gfsi_kube_deleting(claim) && now - r->kept->users_asked_at > ASK_NS) {
        r->kept->users_asked_at = now;
        gfsi_kube_tell_users(r->k, r->runtime, "ErrorProcessRuntime", NULL);
    }
}

/* ---- where clients have to stay ---- */

struct nodes {
    struct gfsi_kube *k;
    const char *label;
    bool unmarked; /* a pod is on a node without it */
};

static void check_node(void *arg, const json_t *pod)
{
    struct nodes *nodes = arg;
    const char *name = gfs_kube_text(pod, "spec", "nodeName", NULL);
    json_auto_t *node = gfsi_kube_get(nodes->k, GFSI_KUBE_NODES, "", name);

    nodes->unmarked =
        nodes->unmarked ||
        (name[0] != '\0' && gfs_kube_at(node, "metadata", "labels", nodes->label, NULL) == NULL);
}

/* Versions before had clients on every node, unless a runtime said otherwise. They leave those that no pod needs,
 * once the label is on all others: where the node plugin can't write it, they stay. */
void gfsi_kube_place_clients(struct gfsi_kube_round *r)
{
    struct nodes nodes = {
        .k = r->k,
        .label = gfs_kvs_get(&r->plan->volume.attributes, "mount_pod_node_selector_key"),
    };
    json_auto_t *set = gfsi_kube_own_set(r, GFS_ROLE_FUSE);
    int64_t now = gfs_clock_mono();

    if (!r->k->opts
             .launch_pod) { /* clients are in the keeper's pods; these bring what they read first */
        r->plan->fuse_global = !r->plan->once;
        return;
    }
    if (r->runtime_object->runtime->fuse_global_said || r->plan->once || set == NULL ||
        gfs_kube_at(set, "spec", "template", "spec", "nodeSelector", nodes.label, NULL) != NULL) {
        return;
    }
    if (r->kept->placed_at == 0 || now - r->kept->placed_at > AGAIN_NS ||
        (r->kept->placed_blind && gfsi_kube_knows_nodes(r))) {
        r->kept->placed_blind = !gfsi_kube_knows_nodes(r);
        r->kept->placed_at = now;
        r->kept->clients_stay =
            each_user(r->k, r->ns, r->name, check_node, &nodes, NULL) < 0 || nodes.unmarked;
    }

    r->plan->fuse_global = r->kept->clients_stay;
}
