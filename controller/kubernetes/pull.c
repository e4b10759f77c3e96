#include "kubernetes/pull.h"

#include <stdio.h>
#include <string.h>

#include "kubernetes/objects/helpers.h"

#define AT_ONCE 64 /* pulls of one runtime */

/* Pullers by their names. */
struct pullers {
    const struct gfsi_kube_round *round;
    json_t *wanted;  /* the values of their template */
    json_t *present; /* the pods */
};

static bool sort_pod(void *arg, json_t *pod)
{
    const struct pullers *p = arg;
    const struct gfsi_kube_round *r = p->round;
    const char *node = gfs_kube_text(pod, "spec", "nodeName", NULL);
    const int role = gfsi_kube_role(pod);

    /* Elsewhere such a label is a tenant's. */
    if (strcmp(gfsi_kube_label(pod, "role"), GFSI_KUBE_PULLER) == 0 &&
        strcmp(gfs_kube_namespace(pod), r->k->opts.lease_ns) == 0) {
        json_object_set(p->present, gfs_kube_name(pod), pod);
    }
    if (p->wanted == NULL || role < 0 || node[0] == '\0' || gfsi_kube_ended(pod)) {
        return true;
    }

    const struct gfsi_kube_place place = gfsi_kube_place_in(r);
    json_t *values = json_pack("{s:s, s:s}", "node", node, "field",
                               role == GFS_ROLE_FUSE ? "spec.fuse.image" : "spec.goosefsVersion");
    char name[GFS_KUBE_NAME_MAX + 1];

    gfsi_kube_add_image(json_object_get(r->runtime, "spec"), (enum gfs_role)role, &place, values);

    json_auto_t *subject = json_sprintf("%s %s %s", gfs_kube_uid(r->runtime), node,
                                        gfs_kube_text(values, "image", NULL));

    json_object_set(values, "subject", subject);
    gfsi_kube_helper_name(r->runtime, GFSI_KUBE_PULLER, gfs_kube_text(values, "subject", NULL),
                          name);
    json_object_set_new(p->wanted, name, values);
    return true;
}

static int delete_unwanted(struct gfsi_kube_round *r, const struct pullers *p)
{
    const char *name = NULL;
    json_t *pod = NULL;
    int rc = 0;

    json_object_foreach(p->present, name, pod)
    {
        if (rc == 0 && json_object_get(p->wanted, name) == NULL) {
            rc = gfsi_kube_delete(r->k, &gfs_kube_pods, pod, r->err);
        }
    }

    return rc;
}

int gfsi_kube_delete_pullers(struct gfsi_kube_round *r)
{
    json_auto_t *present = json_object();
    struct pullers p = {.round = r, .present = present};

    gfsi_kube_each_own(r, GFSI_KUBE_PODS, sort_pod, &p);
    return delete_unwanted(r, &p);
}

/* ---- results ---- */

static bool is_down(struct gfsi_kube *k, const char *name)
{
    json_auto_t *node = gfsi_kube_get(k, GFSI_KUBE_NODES, "", name);
    json_t *taint = NULL;
    size_t i = 0;

    json_array_foreach(gfs_kube_at(node, "spec", "taints", NULL), i, taint)
    {
        const char *key = gfs_kube_text(taint, "key", NULL);

        if (strcmp(key, "node.kubernetes.io/not-ready") == 0 ||
            strcmp(key, "node.kubernetes.io/unreachable") == 0) {
            return true;
        }
    }

    return node == NULL;
}

static bool has_succeeded(const json_t *pod)
{
    return strcmp(gfs_kube_text(pod, "status", "phase", NULL), "Succeeded") == 0;
}

static bool is_checked_anywhere(const struct pullers *p, const json_t *image)
{
    const char *name = NULL;
    json_t *values = NULL;

    json_object_foreach(p->wanted, name, values)
    {
        if (json_equal(json_object_get(values, "image"), image) &&
            has_succeeded(json_object_get(p->present, name))) {
            return true;
        }
    }

    return false;
}

static void tell_other_level(const struct gfsi_kube_round *r, const json_t *values, const char *pod,
                             const char *refusal, struct gfsi_kube_pull *out)
{
    const char *image = gfs_kube_text(values, "image", NULL);

    out->state = GFSI_PULL_OTHER_LEVEL;
    if (strcmp(image, r->k->opts.image) != 0) {
        snprintf(out->text, sizeof(out->text),
                 "%s names %.150s, and %.100s. Remove that field, or name a newer image",
                 gfs_kube_text(values, "field", NULL), image, refusal);
    } else {
        snprintf(out->text, sizeof(out->text),
                 "node %.63s has another %.100s than the controller: %.80s. Use a new tag, or "
                 "replace that image and delete the pod %.100s",
                 gfs_kube_text(values, "node", NULL), image, refusal, pod);
    }
}

/* A node that refuses the pod, as a full one does, pulls later. That is harmless once the image is known to be right. */
static void judge(const struct pullers *p, const char *name, struct gfsi_kube_pull *out)
{
    const json_t *values = json_object_get(p->wanted, name);
    const json_t *pod = json_object_get(p->present, name);
    char why[GFS_WAITS_MAX];

    if (has_succeeded(pod) || out->state == GFSI_PULL_OTHER_LEVEL) {
        return;
    }
    if (gfsi_kube_level_refusal(pod, why)) {
        tell_other_level(p->round, values, name, why, out);
        return;
    }
    if (gfsi_kube_ended(pod) && is_checked_anywhere(p, json_object_get(values, "image"))) {
        return;
    }

    gfsi_kube_pod_waits(pod, why);
    if (why[0] != '\0' || gfsi_kube_ended(pod)) {
        snprintf(out->text, sizeof(out->text), "the pod %.63s/%.100s has no image yet%s: %.200s",
                 p->round->k->opts.lease_ns, name,
                 gfsi_kube_ended(pod) ? "; delete it to try again" : "", why);
    } else if (out->state == GFSI_PULL_DONE) {
        snprintf(out->text, sizeof(out->text), "the nodes pull the new image");
    }
    out->state = GFSI_PULL_WAITS;
}

/* ---- a round ---- */

static int create_puller(struct gfsi_kube_round *r, json_t *values)
{
    const struct gfsi_kube_place place = gfsi_kube_place_in(r);
    json_auto_t *no_paths = json_array();
    json_auto_t *pod =
        gfsi_kube_helper(r->runtime, GFSI_KUBE_PULLER, gfs_kube_text(values, "subject", NULL),
                         no_paths, values, &place);

    return gfsi_kube_create(r, &gfs_kube_pods, pod);
}

int gfsi_kube_pull_images(struct gfsi_kube_round *r, struct gfsi_kube_pull *out)
{
    json_auto_t *wanted = json_object();
    json_auto_t *present = json_object();
    struct pullers p = {.round = r, .wanted = wanted, .present = present};
    const char *name = NULL;
    json_t *item = NULL;
    void *next = NULL;
    size_t running = 0;

    if (wanted == NULL || present == NULL) {
        return gfs_err_set(r->err, GFS_ENOMEM, "out of memory");
    }
    if (!gfsi_kube_knows_nodes(r)) {
        *out = (struct gfsi_kube_pull){GFSI_PULL_WAITS, "the nodes have not been listed yet"};
        r->unsettled = true;
        return 0;
    }

    gfsi_kube_each_own(r, GFSI_KUBE_PODS, sort_pod, &p);
    json_object_foreach_safe(wanted, next, name, item)
    {
        const json_t *pod = json_object_get(present, name);

        if (is_down(r->k, gfs_kube_text(item, "node", NULL))) {
            json_object_del(wanted, name);
        } else {
            running += pod != NULL && !gfsi_kube_ended(pod);
        }
    }

    int rc = delete_unwanted(r, &p);

    *out = (struct gfsi_kube_pull){.state = GFSI_PULL_DONE};
    json_object_foreach(wanted, name, item)
    {
        if (rc == 0 && json_object_get(present, name) == NULL && running++ < AT_ONCE) {
            rc = create_puller(r, item);
        }
        judge(&p, name, out);
    }

    return rc;
}
