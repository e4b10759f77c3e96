#include "write/refused.h"

#include <inttypes.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/log.h>

#include "write/write_buffer.h"
#include "write/write_steps.h"

#define ROLLBACK_NS (300 * GFS_NS_PER_S) /* the write's other requests may take minutes */
#define PAGES_NS    (10 * GFS_NS_PER_S)  /* mapped pages are refused at once after a timeout */

int gfsi_fuse_refused_remember(struct gfsi_fuse_writer *w, int rc)
{
    if (gfs_err_retryable(rc)) {
        w->pages_retry_at = gfs_clock_mono() + PAGES_NS;
        w->pages_error = rc;
    }
    return rc;
}

void gfsi_fuse_refused_pages(struct gfsi_fuse_inodes *t, uint64_t node, uint64_t offset, int error)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);
    struct gfsi_fuse_writer *w = gfsi_fuse_writer_find(t, node);

    /* A file that another node has removed has no bytes to lose. */
    if (w == NULL || error == GFS_ESTALE || error == GFS_ENOENT) {
        return;
    }
    if (!w->lost) {
        gfs_warn("fuse", "stores to a mapped file are lost",
                 "inode=%" PRIu64 " offset=%" PRIu64 " error=%s", node, offset,
                 gfs_err_name(error));
    }
    gfsi_fuse_writer_mark_lost(w);
    gfsi_fuse_writer_note(t, w);
}

void gfsi_fuse_refused_direct(struct gfsi_fuse_inodes *t, uint64_t node)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);
    struct gfsi_fuse_writer *w = gfsi_fuse_writer_find(t, node);

    if (w != NULL) {
        w->rollback_until = gfs_clock_mono() + ROLLBACK_NS;
    }
}

/* With the lock. */
static bool may_be_stale(const struct gfsi_fuse_inodes *t, const struct gfsi_fuse_writer *w,
                         uint64_t size)
{
    struct gfs_fuse_attr now = {.size = 0};

    if (w->state == GFSI_WRITER_OPEN) {
        gfsi_fuse_writer_stat(t, w, &now);
        return w->size_untold && size != now.size;
    }

    /* The file may have any size by now, and the kernel does not take every size that it is told. But a program that
     * empties a file after ENOSPC has to get through. */
    const uint64_t told = w->inode->pages_length;

    return w->size_untold || size > 0 || told == 0 || told == UINT64_MAX;
}

bool gfsi_fuse_refused_take_rollback(struct gfsi_fuse_inodes *t, uint64_t node, uint64_t size)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);
    struct gfsi_fuse_writer *w = gfsi_fuse_writer_find(t, node);

    if (w == NULL || gfs_clock_mono() >= w->rollback_until) {
        return false;
    }
    w->rollback_until = 0;
    if (!may_be_stale(t, w, size)) {
        return false;
    }
    gfs_warn("fuse",
             "a truncation after a failed write is refused: another node may have grown the file",
             "inode=%" PRIu64 " size=%" PRIu64, node, size);
    return true;
}
