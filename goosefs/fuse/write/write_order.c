/* A READ must not pass a WRITE of the same bytes. The kernel updates its page and unlocks it before it sends the WRITE. If the
 * page is dropped meanwhile, as by the first open(2) after a client restart, a READ would fill it with the old bytes for good. */
#include "fuse_priv.h"

void gfsi_fuse_write_begins(uint64_t node, uint64_t offset, size_t size)
{
    struct gfsi_fuse_write_range *range = &gfsi_fuse_worker_self()->writing;

    pthread_mutex_lock(&range->mutex);
    atomic_store(&range->from, offset);
    atomic_store(&range->to, offset + size);
    atomic_store(&range->node, node);
}

void gfsi_fuse_write_ends(void)
{
    struct gfsi_fuse_write_range *range = &gfsi_fuse_worker_self()->writing;

    atomic_store(&range->node, 0);
    pthread_mutex_unlock(&range->mutex);
}

void gfsi_fuse_await_writes(struct gfs_fuse *fuse, uint64_t node, uint64_t offset, size_t size)
{
    const unsigned n_workers = atomic_load(&fuse->pool_started);

    for (unsigned i = 0; i < n_workers; i++) {
        struct gfsi_fuse_write_range *range = &fuse->pool[i].writing;

        if (atomic_load(&range->node) == node && atomic_load(&range->from) < offset + size &&
            offset < atomic_load(&range->to)) {
            pthread_mutex_lock(&range->mutex);
            pthread_mutex_unlock(&range->mutex);
        }
    }
}

void gfsi_fuse_pin_size(uint64_t node, uint64_t size)
{
    struct gfsi_fuse_worker *self = gfsi_fuse_worker_self();

    atomic_store(&self->pinned_size, size);
    atomic_store(&self->pinned_node, size != UINT64_MAX ? node : 0);
}

bool gfsi_fuse_pinned_size(struct gfs_fuse *fuse, uint64_t node, uint64_t *out)
{
    const unsigned n_workers = atomic_load(&fuse->pool_started);

    for (unsigned i = 0; i < n_workers; i++) {
        const struct gfsi_fuse_worker *w = &fuse->pool[i];

        if (atomic_load(&w->pinned_node) == node) {
            *out = atomic_load(&w->pinned_size);
            return *out != UINT64_MAX && atomic_load(&w->pinned_node) == node;
        }
    }
    return false;
}
