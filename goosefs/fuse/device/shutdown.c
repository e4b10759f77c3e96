/* The end of a mount that still has open files. No RELEASE comes for them, and no successor. Left to the masters, a written file
 * would keep an old length for a minute, and an unlinked one would stay at the origin. */
#include "fuse_priv.h"

#include <poll.h>
#include <stdlib.h>
#include <unistd.h>

#include <gfs/base/clock.h>
#include <gfs/base/log.h>
#include <gfs/base/ticker.h>

#define LIMIT_S 20 /* in an outage, each file would wait for its own timeout */

static void close_open_files(struct gfs_fuse *fuse)
{
    size_t at = 0;

    gfsi_fuse_writers_yield(&fuse->inodes);
    for (uint64_t node; (node = gfsi_fuse_mode_next_hidden(&fuse->inodes, &at)) != 0;) {
        const uint64_t dir = gfsi_fuse_mode_hidden_in(&fuse->inodes, node);

        if (dir != 0) { /* or a RELEASE was in flight */
            gfsi_fuse_remove_hidden(fuse, node, dir, UINT32_MAX);
        }
    }
}

void gfsi_fuse_shutdown_if_disconnected(struct gfs_fuse *fuse)
{
    struct pollfd device = {.fd = fuse_session_fd(fuse->session)};

    if (poll(&device, 1, 0) == 1 && (device.revents & POLLERR) != 0 &&
        !atomic_exchange(&fuse->shutting_down, true)) {
        close_open_files(fuse);
    }
}

static int64_t exit_when_due(void *deadline)
{
    const int64_t left = *(const int64_t *)deadline - gfs_clock_mono();

    if (left <= 0) {
        gfs_error("fuse", "leaving open files for the masters to close", "seconds=%d", LIMIT_S);
        _exit(EXIT_FAILURE);
    }
    return left;
}

void gfsi_fuse_shutdown_now(struct gfs_fuse *fuse)
{
    int64_t deadline = gfs_clock_mono() + LIMIT_S * GFS_NS_PER_S;
    struct gfs_ticker *watchdog = NULL;

    atomic_store(&fuse->shutting_down, true);
    if (gfs_ticker_start("shutdown-limit", exit_when_due, &deadline, &watchdog, NULL) == 0) {
        close_open_files(fuse);
    }
    gfs_ticker_free(watchdog);
}
