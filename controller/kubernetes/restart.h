/* Pods that cannot speak with their successors are replaced together, because the protocol level or the use of TLS has changed. Calls
 * wait meanwhile. All other changes of a template replace one pod at a time (objects/rollout.h).
 *
 * Clients go first: one that leaves has to finish its writes in flight, for which it needs its masters and workers. These follow in the
 * same round. The new workers have to come to the nodes of the former ones, whose disks have the dirty files. */
#ifndef GFSI_CONTROLLER_KUBE_RESTART_H
#define GFSI_CONTROLLER_KUBE_RESTART_H

#include "kubernetes/kube_priv.h"

/* Before the objects are built: sets r->restarts, and what the plan needs for the restart. */
int gfsi_kube_plan_restart(struct gfsi_kube_round *r);

/* Deletes those pods, once their sets would make new ones. Blocks for up to 20 s while the clients end. */
int gfsi_kube_restart(struct gfsi_kube_round *r);

#endif
