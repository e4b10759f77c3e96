#include "device/reply_bufs.h"

#include <sys/mman.h>

void gfsi_fuse_reply_bufs_init(struct gfsi_fuse_reply_bufs *r, size_t size)
{
    *r = (struct gfsi_fuse_reply_bufs){.size = size};
    pthread_mutex_init(&r->mutex, NULL);
}

void gfsi_fuse_reply_bufs_fini(struct gfsi_fuse_reply_bufs *r)
{
    while (r->n_free > 0) {
        munmap(r->free_bufs[--r->n_free], r->size);
    }
    pthread_mutex_destroy(&r->mutex);
}

char *gfsi_fuse_reply_bufs_take(struct gfsi_fuse_reply_bufs *r)
{
    char *buf = NULL;

    pthread_mutex_lock(&r->mutex);
    if (r->n_free > 0) {
        buf = r->free_bufs[--r->n_free];
    }
    pthread_mutex_unlock(&r->mutex);
    if (buf == NULL) { /* not malloc(3), which would keep what is freed */
        buf = mmap(NULL, r->size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    }
    return buf != MAP_FAILED ? buf : NULL;
}

void gfsi_fuse_reply_bufs_give(struct gfsi_fuse_reply_bufs *r, char *buf)
{
    if (buf == NULL) {
        return;
    }
    pthread_mutex_lock(&r->mutex);
    if (r->n_free < GFSI_REPLY_BUFS_SPARE) {
        r->free_bufs[r->n_free++] = buf;
        buf = NULL;
    }
    pthread_mutex_unlock(&r->mutex);
    if (buf != NULL) {
        munmap(buf, r->size);
    }
}
