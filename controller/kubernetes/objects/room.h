/* Whether a cluster has room for a runtime's objects, as far as labels, taints and quotas tell. Pure. */
#ifndef GFSI_CONTROLLER_KUBE_OBJECTS_ROOM_H
#define GFSI_CONTROLLER_KUBE_OBJECTS_ROOM_H

#include "kubernetes/objects/objects.h"

/* Whether the node is schedulable, has the labels that the spec of a pod requires, and has only taints that it tolerates. */
bool gfsi_kube_node_takes(const json_t *node, const json_t *pod_spec);

/* What the objects take of a ResourceQuota, with the data set's claim, one client, and one pod that uses the claim:
 * {RESOURCE: count, bytes or millicores}, a new reference. `bounds`: bounds.h. */
json_t *gfsi_kube_demand(const struct gfsi_kube_objects *objects, const json_t *bounds);

/* Whether what is left of a ResourceQuota covers that demand. A quota with scopes covers any. */
bool gfsi_kube_quota_admits(const json_t *quota, const json_t *demand);

#endif
