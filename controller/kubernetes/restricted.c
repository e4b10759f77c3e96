#include "kubernetes/restricted.h"

#include <stdio.h>
#include <string.h>

#include <gfs/base/log.h>
#include <gfs/kube/named.h>

#include "kubernetes/journals.h"
#include "kubernetes/objects/helpers.h"
#include "kubernetes/objects/restricted.h"

#define OPENERS_MAX 64 /* of one runtime at a time */

/* ---- the decision ---- */

int gfsi_kube_pod_security(struct gfsi_kube *k, const char *ns, enum gfsi_kube_level *out,
                           struct gfs_err *err)
{
    struct gfs_err why = GFS_ERR_INIT;
    json_auto_t *object = NULL;
    int rc = gfs_kube_get(k->client, &gfs_kube_namespaces, NULL, ns, &object, &why);
    const char *level = gfsi_kube_label(object, "pod-security.kubernetes.io/enforce");

    if (rc < 0 && rc != GFS_EPERM && rc != GFS_ENOENT) {
        return gfs_err_set(err, rc, "%s", gfs_err_text(&why, rc));
    }

    if (strcmp(level, "restricted") == 0) {
        *out = GFSI_KUBE_RESTRICTED;
    } else {
        *out = strcmp(level, "baseline") == 0 ? GFSI_KUBE_BASELINE : GFSI_KUBE_PRIVILEGED;
    }
    return 0;
}

int gfsi_kube_choose_restricted(struct gfsi_kube_round *r)
{
    enum gfsi_kube_level level = GFSI_KUBE_PRIVILEGED;
    bool is_new = gfs_kube_text(r->runtime, "status", "applied", NULL)[0] == '\0';

    /* A runtime that was refused for its level has no pods yet, and follows a new label. */
    if (!is_new || (r->kept->level_read && !r->kept->was_refused)) {
        return 0;
    }

    int rc = gfsi_kube_pod_security(r->k, r->ns, &level, r->err);

    if (rc == 0 && r->kept->restricted != (level != GFSI_KUBE_PRIVILEGED)) {
        r->kept->restricted = !r->kept->restricted;
        r->kept->certified_at = 0;
    }
    r->kept->level_read = rc == 0;
    return rc;
}

void gfsi_kube_become_restricted(struct gfsi_kube_round *r)
{
    if (r->kept->restricted) {
        return;
    }

    r->kept->restricted = true;
    r->kept->certified_at = 0; /* the clients need their certificate in another namespace */
    r->unsettled = true;
    gfs_info("kubernetes", "Pod Security refused a pod: replacing all pods", "runtime=%s", r->key);
    gfsi_kube_event(r->k, r->dataset, false, "PodSecurity",
                    "the namespace enforces Pod Security: masters and workers restart without "
                    "root, and clients move to the controller's namespace");
}

int gfsi_kube_delete_clients(struct gfsi_kube_round *r, bool in_system)
{
    json_auto_t *set = gfsi_kube_clients_set(r, in_system);

    return gfsi_kube_delete(r->k, &gfs_kube_daemonsets, set, r->err);
}

/* ---- claims of directories ---- */

static int provide_volume(struct gfsi_kube_round *r, const char *name, const char *path)
{
    json_auto_t *claim = gfsi_kube_get(r->k, GFSI_KUBE_CLAIMS, r->ns, name);

    if (!gfsi_kube_is_own(claim, r->ns, r->name) || gfsi_kube_deleting(claim)) {
        return 0;
    }

    json_auto_t *volume = gfsi_kube_directory_volume(claim, r->name, path);
    json_auto_t *known = gfsi_kube_get(r->k, GFSI_KUBE_VOLUMES, "", gfs_kube_name(volume));

    return known != NULL ? 0 : gfsi_kube_create(r, &gfs_kube_persistentvolumes, volume);
}

static bool collect(void *list, json_t *object)
{
    json_array_append(list, object);
    return true;
}

int gfsi_kube_delete_directory_claims(struct gfsi_kube_round *r)
{
    json_auto_t *claims = json_array();
    int rc = 0;

    gfsi_kube_each_own(r, GFSI_KUBE_CLAIMS, collect, claims);
    for (size_t i = 0; rc == 0 && i < json_array_size(claims); i++) {
        const json_t *claim = json_array_get(claims, i);

        if (gfsi_kube_role(claim) == GFS_ROLE_WORKER && gfsi_kube_is_own(claim, r->ns, r->name)) {
            rc = gfsi_kube_delete(r->k, &gfs_kube_persistentvolumeclaims, claim, r->err);
        }
    }

    return rc;
}

/* ---- pods that wait for their directories ---- */

struct openers {
    const struct gfsi_kube_round *round;
    json_t *wanted;  /* the opener's name: the pod that waits */
    json_t *present; /* by name */
};

static bool sort_pod(void *arg, json_t *pod)
{
    const struct openers *o = arg;
    const json_t *gate =
        gfs_kube_named(gfs_kube_at(pod, "status", "initContainerStatuses", NULL), GFSI_KUBE_GATE);
    int role = gfsi_kube_role(pod);
    char name[GFS_KUBE_NAME_MAX + 1];

    if (strcmp(gfsi_kube_label(pod, "role"), GFSI_KUBE_OPENER) == 0) {
        json_object_set(o->present, gfs_kube_name(pod), pod);
    } else if ((role == GFS_ROLE_MASTER || role == GFS_ROLE_WORKER) && !gfsi_kube_deleting(pod) &&
               gfs_kube_at(gate, "state", "running", NULL) != NULL &&
               json_object_size(o->wanted) < OPENERS_MAX) {
        gfsi_kube_helper_name(o->round->runtime, GFSI_KUBE_OPENER, gfs_kube_uid(pod), name);
        json_object_set(o->wanted, name, pod);
    }

    return true;
}

/* From the plan and from volumes, never from the pod: the tenant can create pods with any labels. */
static json_t *directories_of(struct gfsi_kube_round *r, const json_t *pod)
{
    json_t *paths = json_array();
    const char *claim = NULL;
    json_t *path = NULL;

    if (gfsi_kube_role(pod) == GFS_ROLE_WORKER) {
        json_object_foreach(r->directories, claim, path)
        {
            json_array_append(paths, path);
        }
        return paths;
    }
    for (size_t i = 0; i < r->plan->desired[GFS_ROLE_MASTER]; i++) {
        if (strcmp(r->plan->pods[i].name, gfs_kube_name(pod)) == 0) {
            json_auto_t *volume = gfsi_kube_journal_in_use(r, (int)i);

            json_array_append(paths, gfs_kube_at(volume, "spec", "hostPath", "path", NULL));
        }
    }

    return paths;
}

static int create_opener(struct gfsi_kube_round *r, const json_t *pod)
{
    const struct gfsi_kube_place place = gfsi_kube_place_in(r);
    json_auto_t *paths = directories_of(r, pod);
    json_auto_t *values = json_pack("{s:s}", "node", gfs_kube_text(pod, "spec", "nodeName", NULL));
    json_auto_t *opener =
        gfsi_kube_helper(r->runtime, GFSI_KUBE_OPENER, gfs_kube_uid(pod), paths, values, &place);

    return json_array_size(paths) > 0 ? gfsi_kube_create(r, &gfs_kube_pods, opener) : 0;
}

static int run_openers(struct gfsi_kube_round *r)
{
    json_auto_t *wanted = json_object();
    json_auto_t *present = json_object();
    struct openers o = {.round = r, .wanted = wanted, .present = present};
    const char *name = NULL;
    json_t *pod = NULL;
    int rc = 0;

    gfsi_kube_each_own(r, GFSI_KUBE_PODS, sort_pod, &o);
    json_object_foreach(present, name, pod)
    {
        if (rc == 0 && (json_object_get(wanted, name) == NULL ||
                        strcmp(gfs_kube_text(pod, "status", "phase", NULL), "Failed") == 0)) {
            rc = gfsi_kube_delete(r->k, &gfs_kube_pods, pod, r->err);
        }
    }
    json_object_foreach(wanted, name, pod)
    {
        if (rc == 0 && json_object_get(present, name) == NULL) {
            rc = create_opener(r, pod);
        }
    }

    return rc;
}

int gfsi_kube_provide_directories(struct gfsi_kube_round *r)
{
    const char *claim = NULL;
    json_t *path = NULL;
    int rc = 0;

    json_object_foreach(r->directories, claim, path)
    {
        rc = rc < 0 ? rc : provide_volume(r, claim, json_string_value(path));
    }

    return rc == 0 && r->kept->restricted ? run_openers(r) : rc;
}
