#include "retry_priv.h"

#include <gfs/base/err.h>

#define WORKED_NS GFS_NS_PER_S /* a silent watch that ends sooner has failed, as in client-go */

int64_t gfsi_kube_retry_after(long status, int64_t seconds)
{
    if (seconds <= 0 || (status != 429 && status < 500)) {
        return 0;
    }
    return (seconds < GFSI_KUBE_RETRY_AFTER_MAX_S ? seconds : GFSI_KUBE_RETRY_AFTER_MAX_S) *
           GFS_NS_PER_S;
}

/* The local copy is still valid after these, and a list would only add to the server's load. */
static bool can_resume(int rc)
{
    return rc == GFS_OK || rc == GFS_EUNAVAIL || rc == GFS_ETIMEOUT || rc == GFS_EBUSY;
}

struct gfsi_kube_next gfsi_kube_retry_next(struct gfs_backoff *backoff,
                                           const struct gfsi_kube_outcome *outcome)
{
    if (!outcome->watch) {
        bool failed = outcome->rc < 0;
        return (struct gfsi_kube_next){.list = failed,
                                       .pause_ns = failed ? gfs_backoff_next(backoff) : 0};
    }

    bool worked = outcome->delivered || outcome->open_ns >= WORKED_NS;
    bool routine = worked && (outcome->rc == GFS_OK || outcome->rc == GFS_ECHANGED);
    if (worked) {
        gfs_backoff_reset(backoff);
    }
    return (struct gfsi_kube_next){.list = !can_resume(outcome->rc),
                                   .pause_ns = routine ? 0 : gfs_backoff_next(backoff)};
}
