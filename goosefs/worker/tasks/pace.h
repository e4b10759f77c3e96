/* The rate limit of background passes over written files, which leaves disk and network to clients. */
#ifndef GFSI_WORKER_PACE_H
#define GFSI_WORKER_PACE_H

#include <gfs/base/clock.h>
#include <gfs/base/ticker.h>

#define GFSI_PACE_BYTES_PER_S (INT64_C(64) << 20)

struct gfsi_worker_pace {
    struct gfs_ticker *ticker; /* on whose thread the pass runs */
    int64_t next_ns;           /* monotonic; 0 at first */
};

/* Waits until the pass may read its next `bytes`. False: the ticker stops. */
static inline bool gfsi_worker_pace_wait(struct gfsi_worker_pace *pace, uint32_t bytes)
{
    const int64_t now = gfs_clock_mono();
    const int64_t at = pace->next_ns > now ? pace->next_ns : now;

    pace->next_ns = at + bytes * GFS_NS_PER_S / GFSI_PACE_BYTES_PER_S;
    return gfs_ticker_sleep(pace->ticker, at - now);
}

#endif
