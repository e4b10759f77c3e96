/* What a namespace's ResourceQuotas and LimitRanges demand of containers and claims. Pure.
 *
 * The bounds are a JSON object, because the masters' set keeps them in an annotation:
 *
 *   {"cpu": RANGE, "memory": RANGE, "storage": RANGE}
 *   RANGE: {"min": N, "max": N, "default": N, "ratio": N, "quota": true}
 *
 * Any member may be missing. Amounts are millicores or bytes; "default" is a LimitRange's default limit, "ratio" its
 * maxLimitRequestRatio in thousandths, and "quota" says that a quota counts the limits, or the claims' sizes. */
#ifndef GFSI_CONTROLLER_KUBE_BOUNDS_H
#define GFSI_CONTROLLER_KUBE_BOUNDS_H

#include <jansson.h>
#include <stdint.h>

#define GFSI_KUBE_BOUNDS "goosefs.data.fluid.io/bounds" /* annotation of the masters' set */

/* A quantity such as "4Gi", "500m", "4e9" or 4, times `scale` and rounded; 0: it is none. */
int64_t gfsi_kube_quantity(const json_t *json, int scale);

/* Narrows `bounds` by a ResourceQuota or a LimitRange. A quota's scopes are ignored. */
void gfsi_kube_bounds_add(json_t *bounds, const json_t *object);

/* One member of a RANGE; 0 when it is missing. */
int64_t gfsi_kube_bound(const json_t *bounds, const char *resource, const char *member);

/* The size in bytes for a claim whose size limits nothing; 0 when the namespace admits any. */
int64_t gfsi_kube_nominal_size(const json_t *bounds);

/* "64Mi", "1Gi", or the plain number; a new reference. */
json_t *gfsi_kube_bytes(int64_t bytes);

#endif
