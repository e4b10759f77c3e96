/* What a writable data set gets where its runtime says nothing: docs/decisions/080-defaults-of-writable-datasets.md. */
#ifndef GFSI_CONTROLLER_KUBE_DEFAULTS_H
#define GFSI_CONTROLLER_KUBE_DEFAULTS_H

#include "kubernetes/kube_priv.h"

/* Adds a disk to r->runtime_object if that names no tiers: the one that its workers have, or a new one if it is `wanted`. */
void gfsi_kube_add_default_disk(struct gfsi_kube_round *r, bool wanted);

/* Sets the numbers of masters and workers that r->runtime_object does not name. They are chosen once, for a new runtime of a
 * writable data set; all others have one of each. After the tiers, bounds and Pod Security level are known. */
int gfsi_kube_add_default_replicas(struct gfsi_kube_round *r, const struct gfs_facts *facts);

#endif
