/* The provisioner of the masters' journals, and the deletion of volumes whose claim is gone:
 * journal.h. */
#include <stdio.h>
#include <string.h>

#include <gfs/base/log.h>

#include "kubernetes/journals.h"
#include "kubernetes/objects/journal.h"
#include "kubernetes/kube_priv.h"
#include "kubernetes/objects/objects.h"

static json_t *claim_named(struct gfsi_kube_round *r, const char *role, int master)
{
    char name[GFS_KUBE_NAME_MAX + 1];

    snprintf(name, sizeof(name), "journal-%.200s-%s-%d", r->name, role, master);

    json_t *claim = gfsi_kube_get(r->k, GFSI_KUBE_CLAIMS, r->ns, name);

    /* A data set may have that name, and its claim too. */
    if (strcmp(gfsi_kube_label(claim, "role"), "goosefs-master") == 0 &&
        strcmp(gfsi_kube_label(claim, "release"), r->name) == 0) {
        return claim;
    }

    json_decref(claim);
    return NULL;
}

json_t *gfsi_kube_journal_claim(struct gfsi_kube_round *r, int master)
{
    json_t *claim = claim_named(r, GFS_SHORT_MASTER, master);

    return claim != NULL ? claim : claim_named(r, "master", master);
}

json_t *gfsi_kube_journal_in_use(struct gfsi_kube_round *r, int master)
{
    json_auto_t *claim = gfsi_kube_journal_claim(r, master);
    json_auto_t *volume = gfsi_kube_get(r->k, GFSI_KUBE_VOLUMES, "",
                                        gfs_kube_text(claim, "spec", "volumeName", NULL));
    bool bound =
        strcmp(gfs_kube_text(volume, "spec", "claimRef", "uid", NULL), gfs_kube_uid(claim)) == 0;

    return bound && gfsi_kube_annotation(volume, GFSI_KUBE_JOURNAL_NODE)[0] != '\0'
               ? json_incref(volume)
               : NULL;
}

/* ---- provisioning ---- */

/* The scheduler chooses again when its choice is taken off the claim, as external provisioners do.
 * An event on the claim says why. */
static int give_back(struct gfsi_kube_round *r, const json_t *claim, const char *why)
{
    json_auto_t *about =
        json_pack("{s:s, s:s, s:O}", "apiVersion", "v1", "kind", "PersistentVolumeClaim",
                  "metadata", json_object_get(claim, "metadata"));

    gfs_warn("kubernetes", "no journal for a master", "runtime=%s claim=%s reason=%s", r->key,
             gfs_kube_name(claim), GFS_Q(why));
    gfsi_kube_event(r->k, about, true, "ProvisioningFailed", why);

    int rc =
        gfsi_kube_patch(r->k, &gfs_kube_persistentvolumeclaims, claim,
                        json_pack("{s:{s:s, s:{s:n}}}", "metadata", "resourceVersion",
                                  gfs_kube_version(claim), "annotations", GFSI_KUBE_SELECTED_NODE),
                        r->err);

    return rc == GFS_ENOENT ? 0 : rc;
}

/* `path`: a directory that has the journal already; NULL: a new one. */
static int create(struct gfsi_kube_round *r, const json_t *claim, const char *node,
                  const char *hostname, const char *path)
{
    const struct gfsi_kube_place place = gfsi_kube_place_of(r->k);
    json_auto_t *volume = gfsi_kube_journal_volume(claim, r->runtime, node, hostname, &place);
    json_auto_t *known = gfsi_kube_get(r->k, GFSI_KUBE_VOLUMES, "", gfs_kube_name(volume));

    if (volume == NULL ||
        (path != NULL && json_object_set_new(gfs_kube_at(volume, "spec", "hostPath", NULL), "path",
                                             json_string(path)) < 0)) {
        return gfs_err_set(r->err, GFS_ENOMEM, "out of memory");
    }
    if (known != NULL) {
        return 0;
    }

    int rc = gfs_kube_create(r->k->client, &gfs_kube_persistentvolumes, NULL, volume, NULL, r->err);

    if (rc == 0) {
        gfs_info("kubernetes", "journal provided", "runtime=%s claim=%s volume=%s node=%s", r->key,
                 gfs_kube_name(claim), gfs_kube_name(volume), node);
    }

    return rc == GFS_EEXIST ? 0 : rc;
}

static int provide(struct gfsi_kube_round *r, const json_t *claim, const char *name)
{
    char why[2 * GFS_KUBE_NAME_MAX];
    json_auto_t *node = gfsi_kube_get(r->k, GFSI_KUBE_NODES, "", name);
    /* One that our copy does not have may be new, or we may not be allowed to watch nodes. */
    int rc =
        node != NULL ? 0 : gfs_kube_get(r->k->client, &gfs_kube_nodes, NULL, name, &node, r->err);

    if (rc < 0 && rc != GFS_ENOENT) {
        return rc;
    }

    const char *hostname = gfsi_kube_label(node, GFSI_KUBE_HOSTNAME);

    if (hostname[0] != '\0') {
        return create(r, claim, name, hostname, NULL);
    }

    snprintf(why, sizeof(why),
             rc == GFS_ENOENT ? "node %.250s, chosen for the journal, is gone"
                              : "node %.250s has no label " GFSI_KUBE_HOSTNAME
                                ": a journal there could not keep its master",
             name);
    return give_back(r, claim, why);
}

static bool is_unbound(const json_t *claim)
{
    return gfs_kube_text(claim, "spec", "volumeName", NULL)[0] == '\0';
}

/* The volume's node affinity overrules the scheduler's choice. */
static int provide_copy(struct gfsi_kube_round *r, const json_t *moved)
{
    json_auto_t *claim = gfsi_kube_journal_claim(r, 0);

    if (claim == NULL || gfsi_kube_deleting(claim) || !is_unbound(claim)) {
        return 0;
    }

    return create(r, claim, gfsi_kube_annotation(moved, GFSI_KUBE_MOVED_NODE),
                  gfsi_kube_annotation(moved, GFSI_KUBE_MOVED_HOSTNAME),
                  gfsi_kube_annotation(moved, GFSI_KUBE_MOVED_PATH));
}

int gfsi_kube_journals_provide(struct gfsi_kube_round *r)
{
    json_auto_t *moved = gfsi_kube_moved_journal(r);

    if (moved != NULL) {
        return provide_copy(r, moved);
    }

    const char *kind = gfsi_kube_journal_kind(json_object_get(r->runtime, "spec"));
    size_t n = strcmp(kind, "hostPath") == 0 ? r->plan->desired[GFS_ROLE_MASTER] : 0;
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < n && i < GFS_MASTERS_MAX; i++) {
        json_auto_t *claim = gfsi_kube_journal_claim(r, (int)i);
        const char *node = gfsi_kube_journal_wanted(claim);

        rc = node != NULL ? provide(r, claim, node) : 0;
    }

    return rc;
}

/* ---- what there is ---- */

struct search {
    const char *ns;
    json_t *found;
};

static bool collect(void *arg, json_t *volume)
{
    const char *ns = gfs_kube_text(volume, "spec", "claimRef", "namespace", NULL);
    struct search *s = arg;

    if (strcmp(ns, s->ns) == 0 && strcmp(gfsi_kube_annotation(volume, GFSI_KUBE_PROVISIONED_BY),
                                         GFSI_KUBE_JOURNAL_PROVISIONER) == 0) {
        json_array_append(s->found, volume);
    }

    return true;
}

json_t *gfsi_kube_journals(const struct gfsi_kube_round *r)
{
    struct search s = {.ns = r->ns, .found = json_array()};

    gfsi_kube_each_own(r, GFSI_KUBE_VOLUMES, collect, &s);
    return s.found;
}

json_t *gfsi_kube_moved_journal(const struct gfsi_kube_round *r)
{
    json_auto_t *volumes = gfsi_kube_journals(r);
    json_t *volume = NULL;
    size_t i = 0;

    json_array_foreach(volumes, i, volume)
    {
        /* The uid: not of a former runtime of that name. */
        if (strstr(gfsi_kube_annotation(volume, GFSI_KUBE_MOVED_PATH), gfs_kube_uid(r->runtime)) !=
            NULL) {
            return json_incref(volume);
        }
    }

    return NULL;
}

/* Journals have no owner, and the label app.kubernetes.io/instance, by which Argo CD takes them for objects that an
 * application of the runtime's name has dropped. A claim template cannot change, so each object is patched. */
static int protect(struct gfsi_kube_round *r, const struct gfs_kube_resource *resource,
                   const json_t *object)
{
    static const char sync[] = "argocd.argoproj.io/sync-options";

    if (object == NULL || gfsi_kube_deleting(object) ||
        gfsi_kube_annotation(object, sync)[0] != '\0') {
        return 0;
    }

    int rc = gfsi_kube_patch(r->k, resource, object,
                             json_pack("{s:{s:{s:s, s:s}}}", "metadata", "annotations", sync,
                                       "Prune=false,Delete=false",
                                       "argocd.argoproj.io/compare-options", "IgnoreExtraneous"),
                             r->err);

    return rc == GFS_ENOENT ? 0 : rc;
}

int gfsi_kube_journals_protect(struct gfsi_kube_round *r)
{
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < r->plan->desired[GFS_ROLE_MASTER]; i++) {
        json_auto_t *claim = gfsi_kube_journal_claim(r, (int)i);
        const char *name = gfs_kube_text(claim, "spec", "volumeName", NULL);
        json_auto_t *volume = gfsi_kube_get(r->k, GFSI_KUBE_VOLUMES, "", name);

        if (name[0] != '\0') { /* before, a write would conflict with the scheduler's */
            rc = protect(r, &gfs_kube_persistentvolumeclaims, claim);
            rc = rc < 0 ? rc : protect(r, &gfs_kube_persistentvolumes, volume);
        }
    }

    return rc;
}

/* A runtime that lives gets another claim in place of one that is gone. If it does not, its namespace is being deleted,
 * and the journal may be all that knows of written files. Until the new claim is bound, the volume of a moved journal is the
 * only record of the copy. */
static bool is_needed(const struct gfsi_kube_round *r, const json_t *volume, const json_t *claim)
{
    bool moved = gfsi_kube_annotation(volume, GFSI_KUBE_MOVED_PATH)[0] != '\0';

    return r->runtime != NULL && !gfsi_kube_deleting(r->runtime) &&
           (claim == NULL || (moved && is_unbound(claim)));
}

int gfsi_kube_journals_cleanup(struct gfsi_kube_round *r)
{
    json_auto_t *volumes = gfsi_kube_journals(r);
    json_t *volume = NULL;
    size_t i = 0;
    int rc = 0;

    json_array_foreach(volumes, i, volume)
    {
        json_auto_t *claim = gfsi_kube_get(r->k, GFSI_KUBE_CLAIMS, r->ns,
                                           gfs_kube_text(volume, "spec", "claimRef", "name", NULL));

        if (rc == 0 && gfsi_kube_journal_left(volume, claim) && !is_needed(r, volume, claim)) {
            gfs_info("kubernetes", "deleting the volume of a journal whose claim is gone",
                     "volume=%s node=%s", gfs_kube_name(volume),
                     gfsi_kube_annotation(volume, GFSI_KUBE_JOURNAL_NODE));
            rc = gfsi_kube_delete(r->k, &gfs_kube_persistentvolumes, volume, r->err);
        }
    }

    return rc;
}
