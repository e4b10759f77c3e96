/* Whose an object is. */
#include <stdio.h>
#include <string.h>

#include "kubernetes/objects/objects.h"

/* A runtime of that name that is gone counts, too: Kubernetes is about to delete what it owned. */
static bool has_owner(const json_t *object, const char *name)
{
    json_t *owner = NULL;
    size_t i = 0;

    json_array_foreach(gfs_kube_at(object, "metadata", "ownerReferences", NULL), i, owner)
    {
        if (strcmp(gfs_kube_text(owner, "kind", NULL), "GooseFSRuntime") == 0 &&
            strcmp(gfs_kube_text(owner, "name", NULL), name) == 0) {
            return true;
        }
    }

    return false;
}

const char *gfsi_kube_tenant(const json_t *object, const char *system_ns)
{
    const char *ns = gfs_kube_namespace(object);
    const char *named = gfsi_kube_label(object, GFSI_KUBE_TENANT);

    /* Elsewhere anybody can set the label. */
    return named[0] != '\0' && strcmp(ns, system_ns) == 0 ? named : ns;
}

void gfsi_kube_certificates_name(const char *ns, const char *name, bool of_clients,
                                 char out[GFS_KUBE_NAME_MAX + 1])
{
    snprintf(out, GFS_KUBE_NAME_MAX + 1, "goosefs-%s.%.63s.%.170s", of_clients ? "fuse" : "tls", ns,
             name);
}

bool gfsi_kube_is_own(const json_t *object, const char *ns, const char *name)
{
    const json_t *claim = gfs_kube_at(object, "spec", "claimRef", NULL);
    const char *volume = gfs_kube_text(object, "spec", "volumeName", NULL);
    char names[2][GFS_VOLUME_NAME_MAX];

    if (strcmp(gfsi_kube_label(object, "fluid.io/managed-by"), "fluid") != 0) {
        return false;
    }
    if (claim != NULL) { /* a volume */
        return strcmp(gfs_kube_text(claim, "namespace", NULL), ns) == 0 &&
               strcmp(gfs_kube_text(claim, "name", NULL), name) == 0;
    }
    if (strcmp(gfs_kube_namespace(object), ns) != 0) {
        return false;
    }

    gfs_volume_name(ns, name, false, names[0]);
    gfs_volume_name(ns, name, true, names[1]);
    return strcmp(volume, names[0]) == 0 || strcmp(volume, names[1]) == 0 ||
           has_owner(object, name);
}
