/* Notifications that change the kernel's page cache. They wait uninterruptibly for page locks, which unanswered READ and WRITE
 * requests hold. A process that ends meanwhile cannot exit (<gfs/mounter/stuck_exit.h>), and neither can its container. So after
 * SIGTERM the client serves on until no notification is in flight. */
#include "fuse_priv.h"

#include <poll.h>

#define STOPPED (1u << 31) /* in `notifying` */

void gfsi_fuse_notify_hold(struct gfs_fuse *fuse)
{
    if ((atomic_fetch_add(&fuse->notifying, 1) & STOPPED) == 0) {
        return;
    }
    for (;;) {
        poll(NULL, 0, -1); /* the process is about to end, and its successor repeats the request */
    }
}

void gfsi_fuse_notify_release(struct gfs_fuse *fuse)
{
    atomic_fetch_sub(&fuse->notifying, 1);
}

int gfsi_fuse_notify_drop_pages(struct gfs_fuse *fuse, fuse_ino_t node, uint64_t offset,
                                uint64_t length)
{
    gfsi_fuse_notify_hold(fuse);
    const int rc =
        fuse_lowlevel_notify_inval_inode(fuse->session, node, (off_t)offset, (off_t)length);

    gfsi_fuse_notify_release(fuse);
    return rc;
}

void gfsi_fuse_notify_drop_attributes(struct gfs_fuse *fuse, fuse_ino_t node)
{
    fuse_lowlevel_notify_inval_inode(fuse->session, node, -1, 0); /* a negative offset: no pages */
}

int gfsi_fuse_notify_length(struct gfs_fuse *fuse, fuse_ino_t node, uint64_t length, char last)
{
    struct fuse_bufvec bytes = {.count = 1, .buf = {{.size = 1, .mem = &last}}};

    gfsi_fuse_notify_hold(fuse);
    const int rc = fuse_lowlevel_notify_store(fuse->session, node, (off_t)(length - 1), &bytes, 0);

    /* A write may have changed the byte since the caller has read it. The length stays. */
    fuse_lowlevel_notify_inval_inode(fuse->session, node, (off_t)(length - 1), 1);
    gfsi_fuse_notify_release(fuse);
    return rc;
}

bool gfsi_fuse_notify_is_crowded(const struct gfs_fuse *fuse)
{
    return gfsi_fuse_notify_in_flight(fuse) >= GFS_FUSE_THREADS_MAX / 4;
}

unsigned gfsi_fuse_notify_in_flight(const struct gfs_fuse *fuse)
{
    return atomic_load(&fuse->notifying) & ~STOPPED;
}

bool gfsi_fuse_notify_stop_if_idle(struct gfs_fuse *fuse)
{
    unsigned idle = 0;

    return atomic_compare_exchange_strong(&fuse->notifying, &idle, STOPPED);
}
