/* Reads a namespace's ResourceQuotas and LimitRanges, and decides when a runtime follows them:
 * docs/decisions/051-resources-within-a-namespaces-bounds.md. */
#ifndef GFSI_CONTROLLER_KUBE_QUOTAS_H
#define GFSI_CONTROLLER_KUBE_QUOTAS_H

#include "kubernetes/kube_priv.h"

/* Sets r->bounds. */
int gfsi_kube_choose_bounds(struct gfsi_kube_round *r);
/* The size that the data set's claim requests of a volume with that capacity, a new reference. An existing claim keeps its own. */
int gfsi_kube_claim_request(struct gfsi_kube_round *r, const char *capacity, json_t **out);

#endif
