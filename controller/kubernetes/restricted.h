/* Rounds of a runtime in a namespace that enforces Pod Security: objects/restricted.h. */
#ifndef GFSI_CONTROLLER_KUBE_RESTRICTED_H
#define GFSI_CONTROLLER_KUBE_RESTRICTED_H

#include "kubernetes/kube_priv.h"

enum gfsi_kube_level { GFSI_KUBE_PRIVILEGED, GFSI_KUBE_BASELINE, GFSI_KUBE_RESTRICTED };

/* The level that the namespace's label enforces. Privileged without the label, or without the right to read it. */
int gfsi_kube_pod_security(struct gfsi_kube *k, const char *ns, enum gfsi_kube_level *out,
                           struct gfs_err *err);

/* Sets kept->restricted of a new runtime by the namespace's label. Later the runtime's status has it: applied.c. */
int gfsi_kube_choose_restricted(struct gfsi_kube_round *r);
/* Pod Security has refused a pod: the cluster's default applies, or the label has changed. There is no way back, because
 * root without capabilities cannot read the files that the pods create from now on. */
void gfsi_kube_become_restricted(struct gfsi_kube_round *r);

/* Creates the volumes of r->directories, and the pods that make directories writable for waiting masters and workers. */
int gfsi_kube_provide_directories(struct gfsi_kube_round *r);
int gfsi_kube_delete_directory_claims(struct gfsi_kube_round *r);

/* Deletes the clients' DaemonSet in the controller's namespace, or else the one in the runtime's. */
int gfsi_kube_delete_clients(struct gfsi_kube_round *r, bool in_system);

#endif
