#include "inode/removed.h"

#include <inttypes.h>
#include <stdlib.h>
#include <time.h>

#include <gfs/base/clock.h>
#include <gfs/base/err.h>
#include <gfs/base/log.h>
#include <gfs/base/name.h>

#define HOUR   (3600 * GFS_NS_PER_S)
#define MINUTE (60 * GFS_NS_PER_S)

struct gfsi_fuse_removed {
    struct gfsi_fuse_inodes *inodes;
    int64_t interval;
    int64_t due; /* by now() */
    struct gfs_ticker *ticker;
};

/* Also while the machine sleeps: its files are the first that the masters would remove. */
static int64_t now(void)
{
    struct timespec t;

    clock_gettime(CLOCK_BOOTTIME, &t);
    return t.tv_sec * GFS_NS_PER_S + t.tv_nsec;
}

/* A change of nothing: the masters note when it was made. False: one has failed. */
static bool touch_all(struct gfsi_fuse_removed *r)
{
    const struct gfs_fuse_change nothing = {.set_mode = false};
    struct gfs_fuse_attr attr;
    uint64_t node;
    size_t at = 0;
    bool done = true;

    while (gfs_ticker_sleep(r->ticker, 0) &&
           (node = gfsi_fuse_mode_next_hidden(r->inodes, &at)) != 0) {
        int rc = r->inodes->writing->change(r->inodes->backend->ctx, node, &nothing, &attr);

        if (rc != 0 && rc != GFS_ESTALE && rc != GFS_ENOENT) { /* it was closed meanwhile */
            gfs_debug("fuse", "a removed file was not touched", "node=%" PRIu64 " error=%s", node,
                      gfs_err_name(rc));
            done = false;
        }
    }
    return done;
}

static int64_t pause_of(const struct gfsi_fuse_removed *r)
{
    return r->interval < MINUTE ? r->interval : MINUTE;
}

static int64_t touch_when_due(void *arg)
{
    struct gfsi_fuse_removed *r = arg;

    if (now() >= r->due && touch_all(r)) {
        r->due = now() + r->interval;
    }
    return pause_of(r);
}

struct gfsi_fuse_removed *gfsi_fuse_removed_new(struct gfsi_fuse_inodes *inodes, int64_t timeout_ns)
{
    struct gfsi_fuse_removed *r = calloc(1, sizeof(*r));

    if (r == NULL) {
        return NULL;
    }
    r->inodes = inodes;
    r->interval = timeout_ns > 0 ? gfs_name_hidden_interval(timeout_ns, HOUR) : HOUR;
    r->due = now() + pause_of(r); /* soon: clients that are replaced often would come to it never */
    if (gfs_ticker_start("removed-files", touch_when_due, r, &r->ticker, NULL) != 0) {
        free(r);
        return NULL;
    }
    return r;
}

void gfsi_fuse_removed_free(struct gfsi_fuse_removed *r)
{
    if (r != NULL) {
        gfs_ticker_free(r->ticker);
        free(r);
    }
}
