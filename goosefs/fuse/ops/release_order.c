/* close(2) does not wait for RELEASE, so a program's next request overtakes it. An unlink would then take the file for open and
 * hide it, which is correct but costs several Raft commits. */
#include "fuse_priv.h"

#include <time.h>

#include <gfs/base/clock.h>

/* The kernel holds the directory meanwhile, and a RELEASE may wait for another machine. */
#define WAIT_NS (100 * GFS_NS_PER_MS)

void gfsi_fuse_release_begins(uint64_t node)
{
    struct gfsi_fuse_worker *w = gfsi_fuse_worker_self();

    pthread_mutex_lock(&w->releasing);
    atomic_store(&w->released, node);
}

void gfsi_fuse_release_ends(void)
{
    struct gfsi_fuse_worker *w = gfsi_fuse_worker_self();

    atomic_store(&w->released, 0);
    pthread_mutex_unlock(&w->releasing);
}

void gfsi_fuse_await_releases(struct gfs_fuse *fuse, uint64_t node)
{
    const unsigned n_workers = atomic_load(&fuse->pool_started);
    const int64_t end = gfs_clock_wall_ms() * GFS_NS_PER_MS + WAIT_NS;
    const struct timespec until = {.tv_sec = end / GFS_NS_PER_S, .tv_nsec = end % GFS_NS_PER_S};

    for (unsigned i = 0; i < n_workers; i++) {
        struct gfsi_fuse_worker *w = &fuse->pool[i];

        if (atomic_load(&w->released) == node &&
            pthread_mutex_timedlock(&w->releasing, &until) == 0) {
            pthread_mutex_unlock(&w->releasing);
        }
    }
}
