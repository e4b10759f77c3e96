/* Buffers for the bytes of reads: as many as are in use at the same time, and a few spare ones.
 * The one used last is given out first. (One per thread would end up with all of them touched: the
 * kernel wakes the threads in turn.) Thread: any. */
#ifndef GFSI_REPLY_BUFS_H
#define GFSI_REPLY_BUFS_H

#include <pthread.h>
#include <stddef.h>

#define GFSI_REPLY_BUFS_SPARE 16

struct gfsi_fuse_reply_bufs {
    pthread_mutex_t mutex;
    size_t size; /* of each */
    unsigned n_free;
    char *free_bufs[GFSI_REPLY_BUFS_SPARE];
};

void gfsi_fuse_reply_bufs_init(struct gfsi_fuse_reply_bufs *r, size_t size);
void gfsi_fuse_reply_bufs_fini(struct gfsi_fuse_reply_bufs *r); /* all are given back */

/* NULL on no memory. */
char *gfsi_fuse_reply_bufs_take(struct gfsi_fuse_reply_bufs *r);
void gfsi_fuse_reply_bufs_give(struct gfsi_fuse_reply_bufs *r, char *buf); /* accepts NULL */

#endif
