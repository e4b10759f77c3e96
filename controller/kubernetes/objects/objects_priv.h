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

/* Adds `json` (taken; NULL: out of memory) to b->out. */
int gfsi_kube_add_object(const struct gfsi_kube_build *b, const struct gfs_kube_resource *resource,
                         json_t *json);

/* To the pod spec of masters or workers. dataset_volumes.c */
void gfsi_kube_add_dataset_volumes(const struct gfsi_kube_build *b, enum gfs_role role,
                                   const json_t *spec);

/* Changes the pod spec of masters or workers so that Pod Security admits it, and adds the claims that it then needs.
 * restricted.c */
int gfsi_kube_restrict_server(const struct gfsi_kube_build *b, enum gfs_role role, json_t *spec);
/* Changes the values of the clients' set so that it is in the controller's namespace. */
int gfsi_kube_restrict_client(const struct gfsi_kube_build *b, json_t *values);

/* The set of a role's pods; a new reference, NULL when out of memory. pods.c */
json_t *gfsi_kube_pods(const struct gfsi_kube_build *b, enum gfs_role role);

/* What containers of a role may use; a new reference, NULL: nothing is set. resources.c */
json_t *gfsi_kube_resources(const struct gfsi_kube_build *b, enum gfs_role role);

#endif
