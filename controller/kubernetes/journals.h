/* The claims and volumes of the masters' journals. */
#ifndef GFSI_CONTROLLER_KUBE_JOURNALS_H
#define GFSI_CONTROLLER_KUBE_JOURNALS_H

#include "kubernetes/kube_priv.h"

/* The claim of that master's journal, a new reference; NULL when there is none. */
json_t *gfsi_kube_journal_claim(struct gfsi_kube_round *r, int master);
/* The volume of a node that this claim is bound to; the same. */
json_t *gfsi_kube_journal_in_use(struct gfsi_kube_round *r, int master);
/* Creates the volumes that claims of masters' journals wait for. */
int gfsi_kube_journals_provide(struct gfsi_kube_round *r);
/* Annotates their claims and volumes so that Argo CD does not prune them. */
int gfsi_kube_journals_protect(struct gfsi_kube_round *r);
/* The volumes of the runtime's journals, a new array. */
json_t *gfsi_kube_journals(const struct gfsi_kube_round *r);
/* The one whose journal has moved to another node, a new reference; NULL: none. */
json_t *gfsi_kube_moved_journal(const struct gfsi_kube_round *r);
/* Deletes those whose claim is gone; the runtime may be gone too. */
int gfsi_kube_journals_cleanup(struct gfsi_kube_round *r);

#endif
