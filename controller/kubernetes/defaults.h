/* What a writable data set gets where its runtime says nothing: docs/decisions/080-defaults-of-writable-datasets.md. */
#ifndef GFSI_CONTROLLER_KUBE_DEFAULTS_H
#define GFSI_CONTROLLER_KUBE_DEFAULTS_H

#include "kubernetes/kube_priv.h"

/* Adds a disk to r->runtime_object if that names no tiers: the one that its workers have, or a new one if it is `wanted`. */
void gfsi_kube_add_default_disk(struct gfsi_kube_round *r, bool wanted);

#endif
