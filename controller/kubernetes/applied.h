/* The record of what a runtime was made of last. */
#ifndef GFSI_CONTROLLER_KUBE_APPLIED_H
#define GFSI_CONTROLLER_KUBE_APPLIED_H

#include "kubernetes/kube_priv.h"

/* The plan has been carried out, or a part of it: the next status says of what. `reached_workers`: new workers get its cache paths. */
void gfsi_kube_applied_note(struct gfsi_kube_round *r, bool reached_workers);
void gfsi_kube_applied_status(const struct gfsi_kube_round *r, json_t *status);
/* Takes what an earlier controller has recorded into `r->kept`. */
void gfsi_kube_applied_recall(struct gfsi_kube_round *r);
bool gfsi_kube_applied_has_writable_mount(const struct gfsi_kube_round *r);
/* A default that was applied, "disk" or "replicas" (defaults.h), as a new reference; NULL: there is none. */
json_t *gfsi_kube_applied_text(const struct gfsi_kube_round *r, const char *member);
/* Whether the plan lacks a cache directory of the former one; `out` is its path, perhaps cut. */
#define GFSI_KUBE_CACHE_SHOWN 200
bool gfsi_kube_applied_drops_cache(const struct gfsi_kube_round *r,
                                   char out[GFSI_KUBE_CACHE_SHOWN]);
/* For a runtime whose objects give no plan: connects to the masters it has, or gives it back the spec that says
 * where its files are. */
int gfsi_kube_applied_connect(struct gfsi_kube_round *r);
void gfsi_kube_applied_restore(struct gfsi_kube_round *r);

#endif
