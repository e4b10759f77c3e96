/* Masters whose journal is a directory of a node, when that node is drained or deleted:
 * docs/decisions/052-masters-of-deleted-nodes.md. */
#ifndef GFSI_CONTROLLER_KUBE_NODE_LOSS_H
#define GFSI_CONTROLLER_KUBE_NODE_LOSS_H

#include "kubernetes/kube_priv.h"

/* Gives the master of a deleted node a new claim if a majority of the others is ready. Otherwise says in seen->waits
 * why the master stays away. After gfsi_kube_observe. */
int gfsi_kube_replace_lost_masters(struct gfsi_kube_round *r, struct gfs_observation *seen);

#endif
