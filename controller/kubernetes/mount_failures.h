/* Repeats at a Dataset why kubelet could not mount its volume for a pod: a label that the node plugin cannot set, a kernel
 * that is too old, a client that does not start. The plugin has no right to write events, and kubelet writes them at the pod. */
#ifndef GFSI_CONTROLLER_KUBE_MOUNT_FAILURES_H
#define GFSI_CONTROLLER_KUBE_MOUNT_FAILURES_H

#include "kubernetes/kube_priv.h"

#define GFSI_KUBE_FAILED_MOUNT "FailedMount" /* the reason of kubelet's events, and of ours */

/* Queues the volume that a new or repeated event names. On an informer's thread. */
void gfsi_kube_mount_failed(struct gfsi_kube *k, const json_t *event);
/* The key is that volume's name. */
int64_t gfsi_kube_report_mount_failure(struct gfsi_kube *k, const char *key, struct gfs_err *err);

#endif
