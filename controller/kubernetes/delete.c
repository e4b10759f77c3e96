/* The end of a GooseFSRuntime: one round after it was deleted. */
#include <string.h>

#include <gfs/base/clock.h>
#include <gfs/base/log.h>

#include "kubernetes/kube_priv.h"

#define POLL_NS (1 * GFS_NS_PER_S)

/* The claim first: while a pod uses it, it stays, and everything else with it. */
static int64_t delete_claim(struct gfsi_kube_round *r)
{
    json_auto_t *claim = gfsi_kube_get(r->k, GFSI_KUBE_CLAIMS, r->ns, r->name);

    if (!gfsi_kube_is_own(claim, r->ns, r->name)) {
        return 0;
    }

    int rc = gfsi_kube_delete(r->k, &gfs_kube_persistentvolumeclaims, claim, r->err);

    gfsi_kube_explain_claim(r, claim);
    return rc == 0 ? POLL_NS : rc;
}

/* The volume as our copy has it: a request each round for one that is gone would hold up the rest
 * of a deletion while the API server is in trouble. */
static int64_t delete_volume(struct gfsi_kube_round *r)
{
    json_auto_t *volume = gfsi_kube_own_volume(r);

    return gfsi_kube_delete(r->k, &gfs_kube_persistentvolumes, volume, r->err);
}

static int64_t unbind(struct gfsi_kube_round *r)
{
    if (r->dataset == NULL || gfsi_kube_deleting(r->dataset)) {
        return 0;
    }

    if (r->fresh) {
        gfsi_kube_status_restore(r);
    }
    gfs_reconcile_unbind(&r->ds, gfs_clock_wall_ms());
    return gfsi_kube_status_write(r->k, &gfs_kube_datasets, r->dataset, gfsi_kube_dataset_status(r),
                                  r->err);
}

/* Claim and volume that were made a moment ago may not be in our copy yet, and no later round would
 * find them. Each is looked for once, however often the rest has to be tried again. */
static int64_t delete_unseen(struct gfsi_kube_round *r)
{
    char names[2][GFS_VOLUME_NAME_MAX];
    int rc = 0;

    gfs_volume_name(r->ns, r->name, false, names[0]);
    gfs_volume_name(r->ns, r->name, true, names[1]);
    while (rc == 0 && r->kept->looked_for < 3) {
        int i = r->kept->looked_for;

        rc = i == 0 ? gfsi_kube_delete_own(r, &gfs_kube_persistentvolumeclaims, r->name)
                    : gfsi_kube_delete_own(r, &gfs_kube_persistentvolumes, names[i - 1]);
        r->kept->looked_for += rc == 0;
    }

    return rc;
}

static int64_t release(struct gfsi_kube_round *r)
{
    int rc = gfsi_kube_finalizer(r->k, &gfs_kube_goosefsruntimes, r->runtime, GFSI_KUBE_FINALIZER,
                                 false, r->err);

    if (rc == 0) {
        gfs_info("kubernetes", "runtime deleted", "runtime=%s", r->key);
        gfsi_kube_forget(r->k, r->key);
        r->kept = NULL;
    }

    return rc;
}

int64_t gfsi_kube_delete_runtime(struct gfsi_kube_round *r)
{
    /* Each returns 0 when it is done, when to come back (ns), or an error. */
    static int64_t (*const steps[])(struct gfsi_kube_round * r) = {
        delete_claim,
        gfsi_kube_await_referring,
        gfsi_kube_await_saved,
        delete_volume,
        unbind,
        gfsi_kube_unmark_nodes,
        gfsi_kube_cleanup,
        gfsi_kube_delete_cleaners,
        delete_unseen,
        gfsi_kube_tls_remove,
        release,
    };
    int64_t rc = gfsi_kube_round_open(r);
    size_t i = 0;

    while (rc == 0 && i < sizeof(steps) / sizeof(steps[0])) {
        rc = steps[i++](r);
    }
    if (rc > 0) { /* a job may use the claim for longer than a certificate lasts */
        gfsi_kube_tls_keep_fresh(r);
    }
    gfs_debug("kubernetes", "deleting", "runtime=%s step=%zu of=%zu done=%d", r->key, i,
              sizeof(steps) / sizeof(steps[0]), rc == 0);
    return rc;
}
