/* Pods in the controller's namespace that work for a runtime on one node, from helpers.yaml. Pure. */
#ifndef GFSI_CONTROLLER_KUBE_OBJECTS_HELPERS_H
#define GFSI_CONTROLLER_KUBE_OBJECTS_HELPERS_H

#include "kubernetes/objects/objects.h"

/* Values of the label `role`. */
#define GFSI_KUBE_OPENER   "goosefs-opener"   /* makes directories writable for GFSI_KUBE_USER */
#define GFSI_KUBE_SENDER   "goosefs-sender"   /* stops a master and sends its journal */
#define GFSI_KUBE_RECEIVER "goosefs-receiver" /* stores that journal on another node */
#define GFSI_KUBE_PULLER   "goosefs-puller" /* has an image pulled, and checks its protocol level */

/* The name of a container that runs gfsi_kube_level_command(). */
#define GFSI_KUBE_LEVEL_CHECK "protocol-level"

/* A command that fails, and names both levels, in an image of another protocol level than the controller's. A new reference. */
json_t *gfsi_kube_level_command(void);

/* Annotation of a receiver: the directory that it fills. */
#define GFSI_KUBE_DIRECTORY "goosefs.data.fluid.io/directory"

/* NAME-opener-HASH and so on. `subject` is the uid of the object that the pod works for. */
void gfsi_kube_helper_name(const json_t *runtime, const char *role, const char *subject,
                           char out[GFS_KUBE_NAME_MAX + 1]);

/* The pod of that role, with the directories `paths` of its node. `more` has the other values that its template names.
 * NULL when out of memory. */
json_t *gfsi_kube_helper(const json_t *runtime, const char *role, const char *subject,
                         const json_t *paths, json_t *more, const struct gfsi_kube_place *place);

#endif
