#include "kubernetes/evicted.h"

#include <string.h>

#include <gfs/base/log.h>
#include <gfs/base/str.h>

static bool collect(void *pods, json_t *pod)
{
    int role = gfsi_kube_role(pod);
    bool evicted = strcmp(gfs_kube_text(pod, "status", "reason", NULL), "Evicted") == 0;

    if (gfsi_kube_ended(pod) && !gfsi_kube_deleting(pod) &&
        (role == GFS_ROLE_WORKER || (role == GFS_ROLE_FUSE && evicted))) {
        json_array_append(pods, pod);
    }

    return true;
}

static bool pressure_is_over(struct gfsi_kube *k, const char *name)
{
    json_auto_t *node = gfsi_kube_get(k, GFSI_KUBE_NODES, "", name);
    json_t *taint = NULL;
    size_t i = 0;

    json_array_foreach(gfs_kube_at(node, "spec", "taints", NULL), i, taint)
    {
        if (gfs_str_has_suffix(gfs_kube_text(taint, "key", NULL), "-pressure")) {
            return false;
        }
    }

    return node != NULL;
}

int gfsi_kube_delete_evicted(struct gfsi_kube_round *r)
{
    json_auto_t *pods = json_array();
    int rc = 0;

    gfsi_kube_each_own(r, GFSI_KUBE_PODS, collect, pods);
    for (size_t i = 0; rc == 0 && i < json_array_size(pods); i++) {
        const json_t *pod = json_array_get(pods, i);
        const char *node = gfs_kube_text(pod, "spec", "nodeName", NULL);

        if (gfsi_kube_role(pod) == GFS_ROLE_WORKER || pressure_is_over(r->k, node)) {
            gfs_info("kubernetes", "deleting a pod that has ended", "pod=%s/%s node=%s message=%s",
                     gfs_kube_namespace(pod), gfs_kube_name(pod), node,
                     GFS_Q(gfs_kube_text(pod, "status", "message", NULL)));
            rc = gfsi_kube_delete(r->k, &gfs_kube_pods, pod, r->err);
        }
    }

    return rc;
}
