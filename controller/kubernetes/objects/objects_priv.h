/* Shared by objects.c and pods.c. */
#ifndef GFSI_CONTROLLER_KUBE_OBJECTS_PRIV_H
#define GFSI_CONTROLLER_KUBE_OBJECTS_PRIV_H

#include "kubernetes/objects/objects.h"
#include "kubernetes/objects/template.h"

struct gfsi_kube_build {
    const struct gfs_plan *plan;
    const json_t *dataset; /* its spec; may be NULL */
    const json_t *runtime; /* its spec */
    const char *uid;       /* of the runtime */
    const struct gfsi_kube_place *place;
    json_t *template; /* runtime.yaml */
    json_t *values;   /* of all its objects */
    struct gfsi_kube_objects *out;
};

/* goosefs-site.properties of the role's pods, as they are mounted. NULL when out of memory. */
char *gfsi_kube_properties(const struct gfs_plan *plan, enum gfs_role role);

/* The set of a role's pods; a new reference, NULL when out of memory. pods.c */
json_t *gfsi_kube_pods(const struct gfsi_kube_build *b, enum gfs_role role);

/* What containers of a role may use; a new reference, NULL: nothing is set. resources.c */
json_t *gfsi_kube_resources(const struct gfsi_kube_build *b, enum gfs_role role);

#endif
