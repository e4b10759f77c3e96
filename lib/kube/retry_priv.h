/* When to ask the API server again after a failure. Pure. */
#ifndef GFS_KUBE_RETRY_PRIV_H
#define GFS_KUBE_RETRY_PRIV_H

#include <stdbool.h>
#include <stdint.h>

#include <gfs/base/clock.h>

#ifdef __cplusplus
extern "C" {
#endif

#define GFSI_KUBE_RETRY_AFTER_MAX_S 60 /* a longer Retry-After is cut to this */

/* The pause in ns that an answer's status and Retry-After ask for; 0: none. */
int64_t gfsi_kube_retry_after(long status, int64_t seconds);

/* How one list or watch of an informer ended. */
struct gfsi_kube_outcome {
    int rc;
    bool watch;      /* false: a list */
    bool delivered;  /* the watch brought an event */
    int64_t open_ns; /* since the server accepted the watch; 0: it did not */
};

struct gfsi_kube_next {
    bool list; /* false: watch from the last version seen */
    int64_t pause_ns;
};

/* Only a watch that worked resets `backoff`. A successful list does not: the watch that follows
 * may be refused every time. */
struct gfsi_kube_next gfsi_kube_retry_next(struct gfs_backoff *backoff,
                                           const struct gfsi_kube_outcome *outcome);

#ifdef __cplusplus
}
#endif
#endif
