/* Masters whose journal is a directory of a node, when that node is drained or deleted:
 * docs/decisions/052-masters-of-deleted-nodes.md. */
#ifndef GFSI_CONTROLLER_KUBE_NODE_LOSS_H
#define GFSI_CONTROLLER_KUBE_NODE_LOSS_H

#include "kubernetes/kube_priv.h"

/* By kubectl and node pools, the cluster autoscaler, or Karpenter. */
bool gfsi_kube_is_drained(const json_t *node);

/* Gives a master a new claim if a majority of the others is ready, and its node was deleted, or is being drained and has another
 * master. Otherwise says in seen->waits why the master of a deleted node stays away. After gfsi_kube_observe. */
int gfsi_kube_replace_lost_masters(struct gfsi_kube_round *r, struct gfs_observation *seen);

/* Whether the node of a single master has the data set mounted. Ask before the masters are asked for dirty data: in the
 * other order, a pod could write and end unnoticed in between. */
bool gfsi_kube_is_mounted_at_master(const struct gfsi_kube_round *r);
/* Decides whether a single master may be evicted, for the next round's disruption budget. */
void gfsi_kube_guard_single_master(struct gfsi_kube_round *r, const struct gfs_observation *seen,
                                   bool mounted);

#endif
