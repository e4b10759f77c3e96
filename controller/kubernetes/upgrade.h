/* A runtime whose pods have another protocol level than the controller (docs/decisions/090-one-protocol-level.md).
 *
 *   held --(images are pulled, and all clients can be replaced)--> sets applied --> pods replaced together (restart.h)
 *
 * While a runtime is held, its sets and their configuration stay as the former controller left them, and its pods go on serving. The
 * controller cannot ask its masters, so it knows nothing of dirty files. */
#ifndef GFSI_CONTROLLER_KUBE_UPGRADE_H
#define GFSI_CONTROLLER_KUBE_UPGRADE_H

#include "kubernetes/kube_priv.h"

/* Whether the runtime has a set of masters that is of another level. */
bool gfsi_kube_has_other_level(const struct gfsi_kube_round *r);

/* The same, or the status says that the new masters have not answered yet. */
bool gfsi_kube_is_upgrading(const struct gfsi_kube_round *r);

/* Before the objects are applied: has the images pulled, and sets r->held and r->upgrade. */
int gfsi_kube_prepare_upgrade(struct gfsi_kube_round *r);

#endif
