/* Reports to users that the API server refuses one of this controller's lists or watches.
 *
 * The report is an event, not a condition: all three controllers may write events, and they can do
 * so before their first round, for which a refused list makes them wait. */
#ifndef GFSI_CONTROLLER_KUBE_REFUSALS_H
#define GFSI_CONTROLLER_KUBE_REFUSALS_H

#include "kubernetes/kube_priv.h"

/* An informer's handler; `source` is its struct gfsi_kube_source. */
void gfsi_kube_watch_refused(void *source);
/* Writes an event at every Dataset while a list or watch is refused. The key is ignored. */
int64_t gfsi_kube_report_refusals(struct gfsi_kube *k, const char *key, struct gfs_err *err);

#endif
