/* A runtime in a namespace that enforces Pod Security `baseline` or `restricted`
 * (docs/decisions/058-restricted-namespaces.md).
 *
 * Masters and workers stay in that namespace, run as GFSI_KUBE_USER, and get directories of nodes through claims. Clients
 * run in the controller's namespace. Pure. */
#ifndef GFSI_CONTROLLER_KUBE_OBJECTS_RESTRICTED_H
#define GFSI_CONTROLLER_KUBE_OBJECTS_RESTRICTED_H

#include "kubernetes/objects/objects.h"

#define GFSI_KUBE_USER 64532
#define GFSI_KUBE_GATE "directories" /* the init container that waits for writable directories */

/* The clients' DaemonSet in the controller's namespace. */
void gfsi_kube_clients_name(const char *ns, const char *name, char out[GFS_KUBE_NAME_MAX + 1]);

/* Has the one container of a Job's pod run as GFSI_KUBE_USER. A backup gets an fsGroup for its certificate and its claim.
 * GFS_ENOMEM. */
int gfsi_kube_restrict_job(json_t *pod, bool backup);

/* GFS_EPERM, with the remedy, if the plan asks for what such a namespace cannot have. */
int gfsi_kube_check_restricted(const struct gfs_plan *plan, const json_t *runtime,
                               struct gfs_err *err);

/* The volume that answers a claim of gfsi_kube_objects.directories with `path`. NULL when out of memory. */
json_t *gfsi_kube_directory_volume(const json_t *claim, const char *runtime, const char *path);

#endif
