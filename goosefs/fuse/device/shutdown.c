/* The end of a mount that still has open files. No RELEASE comes for them, and no successor. Left to the masters, a written file
 * would keep an old length for a minute, and an unlinked one would stay at the origin. */
#include "fuse_priv.h"

#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <gfs/base/clock.h>
#include <gfs/base/log.h>
#include <gfs/base/pool.h>
#include <gfs/base/ticker.h>

#include "write/write_buffer.h"

#define LIMIT_S 20 /* in an outage, each file would wait for its own timeout */
#define THREADS 32 /* their closes share Raft commits */

/* One action on many files. */
struct sweep {
    struct gfs_fuse *fuse;
    void (*act)(struct gfs_fuse *fuse, uint64_t node);
    const uint64_t *nodes;
    size_t n;
    atomic_size_t next;
};

static void join_sweep(void *arg)
{
    struct sweep *s = arg;

    for (size_t i; (i = atomic_fetch_add(&s->next, 1)) < s->n;) {
        s->act(s->fuse, s->nodes[i]);
    }
}

/* The caller takes part, so the sweep also completes without further threads. */
static void sweep(struct gfs_fuse *fuse, void (*act)(struct gfs_fuse *fuse, uint64_t node),
                  const uint64_t *nodes, size_t n)
{
    const struct gfs_pool_opts opts = {
        .name = "shutdown", .threads = n < THREADS ? (unsigned)n : THREADS, .max_queue = THREADS};
    struct sweep s = {.fuse = fuse, .act = act, .nodes = nodes, .n = n};
    struct gfs_pool *pool = NULL;

    if (n > 1 && gfs_pool_new(&opts, &pool) == 0) {
        for (unsigned i = 0; i < opts.threads; i++) {
            (void)gfs_pool_submit(pool, 0, join_sweep, &s);
        }
    }
    join_sweep(&s);
    gfs_pool_free(pool);
}

static void commit_written(struct gfs_fuse *fuse, uint64_t node)
{
    gfsi_fuse_writer_wait_begun(&fuse->inodes, node);
    gfsi_fuse_writer_yield(&fuse->inodes, node);
}

static void delete_unlinked(struct gfs_fuse *fuse, uint64_t node)
{
    const uint64_t dir = gfsi_fuse_mode_hidden_in(&fuse->inodes, node);

    if (dir != 0) {                                    /* or a RELEASE was in flight */
        gfsi_fuse_tombstone_drop(&fuse->inodes, node); /* no OPEN will come to spare it for */
        gfsi_fuse_remove_hidden(fuse, node, dir, UINT32_MAX);
    }
}

static void close_open_files(struct gfs_fuse *fuse)
{
    _Static_assert(GFSI_WRITERS_MAX <= GFS_SESSION_OPENS_MAX, "`nodes` holds either list");
    uint64_t nodes[GFS_SESSION_OPENS_MAX];
    size_t at = 0, n = 0;

    sweep(fuse, commit_written, nodes, gfsi_fuse_writers_list(&fuse->inodes, nodes));
    for (uint64_t node; (node = gfsi_fuse_mode_next_hidden(&fuse->inodes, &at)) != 0;) {
        nodes[n++] = node;
    }
    sweep(fuse, delete_unlinked, nodes, n);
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
    gfsi_fuse_buffers_stop(&fuse->inodes);
    gfs_ticker_free(watchdog);
}

bool gfsi_fuse_shutdown_refuses(struct gfs_fuse *fuse, const struct fuse_buf *buf)
{
    struct fuse_in_header header;

    if (!atomic_load(&fuse->shutting_down)) {
        return false;
    }
    memcpy(&header, buf->mem, sizeof(header));
    gfsi_fuse_channel_refuse(fuse, header.unique, ENOTCONN);
    return true;
}
