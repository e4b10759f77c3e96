#include "write/linger.h"

#include <gfs/base/clock.h>

#include "write/write_steps.h"

#define LARGE_NS GFS_NS_PER_S
#define SMALL_MS 100                /* a slower loop would gain little */
#define REOPENS  3                  /* before the writer of a small file lingers */
#define AGE_NS   (5 * GFS_NS_PER_S) /* an older writer does not linger, so the origin gets a turn */

static uint32_t now_ms(void)
{
    return (uint32_t)(gfs_clock_mono() / GFS_NS_PER_MS);
}

void gfsi_fuse_linger_note_begin(struct gfsi_fuse_writer *w)
{
    struct gfsi_fuse_inode *inode = w->inode;

    w->began = gfs_clock_mono();
    w->linger_until = 0;
    if (w->attr.size == 0 || now_ms() - inode->ended_ms > SMALL_MS) {
        inode->reopens = 0;
    } else if (inode->reopens < REOPENS) {
        inode->reopens++;
    }
}

void gfsi_fuse_linger_note_end(struct gfsi_fuse_writer *w)
{
    w->inode->ended_ms = now_ms();
}

int64_t gfsi_fuse_linger_ns(const struct gfsi_fuse_inodes *t, const struct gfsi_fuse_writer *w)
{
    if (w->state != GFSI_WRITER_OPEN || w->through || w->overwrites ||
        gfs_clock_mono() - w->began >= AGE_NS || t->writing->may_linger == NULL ||
        !t->writing->may_linger(t->backend->ctx, w->writer)) {
        return 0;
    }
    if (w->attr.size > GFSI_SMALL_FILE_MAX) {
        return LARGE_NS;
    }
    return w->inode->reopens == REOPENS ? SMALL_MS * GFS_NS_PER_MS : 0;
}

void gfsi_fuse_linger_stop(struct gfsi_fuse_inodes *t, uint64_t node)
{
    pthread_mutex_lock(&t->mutex);
    const struct gfsi_fuse_writer *w = gfsi_fuse_writer_find(t, node);
    /* The RELEASE that begins the lingering may still be on its way. */
    const bool lingers = w != NULL && (w->linger_until != 0 || gfsi_fuse_linger_ns(t, w) != 0);
    pthread_mutex_unlock(&t->mutex);

    if (lingers) {
        (void)gfsi_fuse_writer_yield(t, node);
    }
}
