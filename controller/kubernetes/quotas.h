/* Reads a namespace's ResourceQuotas and LimitRanges, and decides when a runtime follows them:
 * docs/decisions/051-resources-within-a-namespaces-bounds.md. */
#ifndef GFSI_CONTROLLER_KUBE_QUOTAS_H
#define GFSI_CONTROLLER_KUBE_QUOTAS_H

#include "kubernetes/kube_priv.h"

/* The namespace's bounds (objects/bounds.h), a new reference. *out stays NULL under the role of an earlier release, which may
 * list neither kind. */
int gfsi_kube_read_bounds(struct gfsi_kube *k, const char *ns, json_t **out, struct gfs_err *err);
/* GFS_ENOSPC, naming the quota, if the namespace uses more than a quota allows: a pod or claim that is deleted could not be
 * created again. */
int gfsi_kube_check_within_quotas(struct gfsi_kube *k, const char *ns, struct gfs_err *err);
/* Sets r->bounds. */
int gfsi_kube_choose_bounds(struct gfsi_kube_round *r);
/* The size that the data set's claim requests of a volume with that capacity, a new reference. An existing claim keeps its own. */
int gfsi_kube_claim_request(struct gfsi_kube_round *r, const char *capacity, json_t **out);

#endif
