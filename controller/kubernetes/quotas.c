#include "kubernetes/quotas.h"

#include <stdlib.h>
#include <string.h>

#include <gfs/base/clock.h>
#include <gfs/base/log.h>

#include "kubernetes/objects/bounds.h"

#define READ_NS (10 * GFS_NS_PER_S) /* between reads while the Dataset is not bound */

static int narrow(void *bounds, json_t *object)
{
    gfsi_kube_bounds_add(bounds, object);
    return 0;
}

int gfsi_kube_read_bounds(struct gfsi_kube *k, const char *ns, json_t **out, struct gfs_err *err)
{
    const struct gfs_kube_selector here = {.ns = ns};
    struct gfs_err why = GFS_ERR_INIT;
    json_auto_t *bounds = json_object();
    int rc = bounds != NULL ? 0 : GFS_ENOMEM;

    rc = rc < 0 ? rc
                : gfs_kube_list(k->client, &gfs_kube_resourcequotas, &here, narrow, bounds, NULL, 0,
                                &why);
    rc = rc < 0 ? rc
                : gfs_kube_list(k->client, &gfs_kube_limitranges, &here, narrow, bounds, NULL, 0,
                                &why);
    if (rc == GFS_EPERM) {
        gfs_warn("kubernetes", "cannot read quotas, so no defaults are set",
                 "namespace=%s error=%s", ns, GFS_Q(why.text));
        return 0;
    }
    if (rc < 0) {
        return gfs_err_set(err, rc, "%s", gfs_err_text(&why, rc));
    }

    *out = json_incref(bounds);
    return 0;
}

static bool counts_pods_or_claims(const char *resource)
{
    static const char *const words[] = {"storage", "persistentvolumeclaims", "pods", "cpu",
                                        "memory"};

    for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++) {
        if (strstr(resource, words[i]) != NULL) {
            return true;
        }
    }

    return false;
}

static int note_exceeded(void *exceeded, json_t *quota)
{
    const char *resource = NULL;
    json_t *hard = NULL;

    json_object_foreach(gfs_kube_at(quota, "status", "hard", NULL), resource, hard)
    {
        const json_t *used = gfs_kube_at(quota, "status", "used", resource, NULL);
        const int scale = strstr(resource, "cpu") != NULL ? 1000 : 1;

        if (counts_pods_or_claims(resource) &&
            gfsi_kube_quantity(used, scale) > gfsi_kube_quantity(hard, scale)) {
            gfs_err_set(exceeded, GFS_ENOSPC,
                        "the namespace exceeds %.100s of its ResourceQuota %.100s", resource,
                        gfs_kube_name(quota));
        }
    }

    return 0;
}

int gfsi_kube_check_within_quotas(struct gfsi_kube *k, const char *ns, struct gfs_err *err)
{
    const struct gfs_kube_selector here = {.ns = ns};
    struct gfs_err exceeded = GFS_ERR_INIT;
    const int rc = gfs_kube_list(k->client, &gfs_kube_resourcequotas, &here, note_exceeded,
                                 &exceeded, NULL, 0, err);

    return rc < 0 || exceeded.code == 0 ? rc : gfs_err_set(err, exceeded.code, "%s", exceeded.text);
}

static int refresh(struct gfsi_kube_round *r)
{
    json_auto_t *bounds = NULL;
    int rc = gfsi_kube_read_bounds(r->k, r->ns, &bounds, r->err);
    char *text = bounds != NULL ? json_dumps(bounds, JSON_COMPACT) : NULL;

    if (text != NULL) {
        free(r->kept->bounds);
        r->kept->bounds = text;
    }
    if (rc == 0) {
        r->kept->bounds_due = gfs_clock_mono() + READ_NS;
    }

    return rc;
}

/* The size of the journals' claims follows from these, and a StatefulSet's claim templates cannot change. */
static void keep_storage(json_t *bounds, const char *stored)
{
    json_auto_t *former = json_loads(stored, 0, NULL);

    json_object_del(bounds, "storage");
    json_object_set(bounds, "storage", json_object_get(former, "storage"));
}

int gfsi_kube_choose_bounds(struct gfsi_kube_round *r)
{
    struct gfsi_kube_kept *kept = r->kept;
    json_auto_t *set = gfsi_kube_own_set(r, GFS_ROLE_MASTER);
    const char *stored = gfsi_kube_annotation(set, GFSI_KUBE_BOUNDS);
    int rc = 0;

    if (set != NULL &&
        stored[0] == '\0') { /* of an earlier release: its nodes may have no room for requests */
        return 0;
    }
    if (set != NULL && kept->bounds == NULL && (kept->bounds = strdup(stored)) == NULL) {
        return gfs_err_set(r->err, GFS_ENOMEM, "out of memory");
    }
    if (!gfsi_kube_deleting(r->runtime) &&
        (kept->bounds == NULL ||
         (r->ds.phase != GFS_DATASET_BOUND && gfs_clock_mono() >= kept->bounds_due))) {
        rc = refresh(r);
    }

    json_decref(r->bounds);
    r->bounds = kept->bounds != NULL ? json_loads(kept->bounds, 0, NULL) : NULL;
    if (set != NULL) {
        keep_storage(r->bounds, stored);
    }

    return rc;
}

int gfsi_kube_claim_request(struct gfsi_kube_round *r, const char *capacity, json_t **out)
{
    json_auto_t *claim = gfsi_kube_get(r->k, GFSI_KUBE_CLAIMS, r->ns, r->name);
    json_t *present = gfs_kube_at(claim, "spec", "resources", "requests", "storage", NULL);
    json_auto_t *whole = json_string(capacity);
    json_auto_t *bounds = NULL;

    if (json_is_string(present)) {
        *out = json_incref(present);
        return 0;
    }

    bool chosen =
        gfsi_kube_annotation(r->dataset, GFS_ANNOTATION_CAPACITY)[0] != '\0' && r->runtime != NULL;
    int rc = chosen ? 0 : gfsi_kube_read_bounds(r->k, r->ns, &bounds, r->err);
    int64_t nominal = gfsi_kube_nominal_size(bounds);

    if (rc == 0) {
        *out = nominal > 0 && nominal < gfsi_kube_quantity(whole, 1) ? gfsi_kube_bytes(nominal)
                                                                     : json_incref(whole);
    }

    return rc;
}
