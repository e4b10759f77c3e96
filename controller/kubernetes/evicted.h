/* Pods that kubelet has evicted from a node under pressure, or has refused there. */
#ifndef GFSI_CONTROLLER_KUBE_EVICTED_H
#define GFSI_CONTROLLER_KUBE_EVICTED_H

#include "kubernetes/kube_priv.h"

/* Deletes the pods of workers that have ended: a ReplicaSet keeps them, and they would hold up every rollout. Deletes an
 * evicted client once its node's pressure is over: its DaemonSet would back off for up to 15 minutes. */
int gfsi_kube_delete_evicted(struct gfsi_kube_round *r);

#endif
