#include "fetch/buffers.h"

#include <stdlib.h>
#include <string.h>

#include <gfs/base/clock.h>

#include "store/store_priv.h"

#define SPARES_MAX 16 /* memory that was used before is quicker */
#define RECENT_NS  (5 * GFS_NS_PER_S)

struct gfsi_worker_uncached *gfsi_worker_buffer_take(struct gfsi_worker_store *store, size_t len)
{
    struct gfsi_worker_uncached *buffer = SLIST_FIRST(&store->buffers.spares);

    if (buffer != NULL && len == store->config.block_size) {
        SLIST_REMOVE_HEAD(&store->buffers.spares, next);
        store->buffers.n_spares--;
    } else {
        buffer = malloc(sizeof(*buffer) + len);
    }
    if (buffer != NULL) {
        *buffer = (struct gfsi_worker_uncached){.len = len};
    }
    return buffer;
}

/* Small buffers are not kept: those of small files differ in size. */
void gfsi_worker_buffer_give(struct gfsi_worker_store *store, struct gfsi_worker_uncached *buffer)
{
    if (buffer == NULL || buffer->len < store->config.block_size || store->n_active == 0 ||
        store->buffers.n_spares == SPARES_MAX) {
        free(buffer);
        return;
    }
    SLIST_INSERT_HEAD(&store->buffers.spares, buffer, next);
    store->buffers.n_spares++;
}

void gfsi_worker_spares_free(struct gfsi_worker_store *store)
{
    while (!SLIST_EMPTY(&store->buffers.spares)) {
        struct gfsi_worker_uncached *spare = SLIST_FIRST(&store->buffers.spares);

        SLIST_REMOVE_HEAD(&store->buffers.spares, next);
        free(spare);
    }
    store->buffers.n_spares = 0;
}

void gfsi_worker_uncached_unref(struct gfsi_worker_store *store,
                                struct gfsi_worker_uncached *uncached)
{
    if (uncached != NULL && --uncached->refs == 0) {
        store->buffers.uncached_bytes -= uncached->len;
        gfsi_worker_buffer_give(store, uncached);
    }
}

static void drop_oldest(struct gfsi_worker_store *store)
{
    struct gfsi_worker_buffers *b = &store->buffers;

    gfsi_worker_uncached_unref(store, b->recent[0].block);
    memmove(&b->recent[0], &b->recent[1], --b->n_recent * sizeof(b->recent[0]));
}

bool gfsi_worker_uncached_is_short(const struct gfsi_worker_store *store, uint64_t more)
{
    return store->buffers.uncached_bytes + more > store->config.read_through_max / 2;
}

bool gfsi_worker_uncached_admit(struct gfsi_worker_store *store, uint64_t len)
{
    while (store->buffers.n_recent > 0 && gfsi_worker_uncached_is_short(store, len)) {
        drop_oldest(store);
    }
    return store->buffers.uncached_bytes + len <= store->config.read_through_max;
}

void gfsi_worker_recent_add(const struct gfsi_worker_extent *extent, uint32_t block,
                            struct gfsi_worker_uncached *data)
{
    struct gfsi_worker_store *store = extent->object.store;
    struct gfsi_worker_buffers *b = &store->buffers;

    if (gfsi_worker_uncached_is_short(store, 0) || gfsi_worker_object_is_leaving(&extent->object)) {
        return;
    }
    if (b->n_recent == GFSI_RECENT_MAX) {
        drop_oldest(store);
    }
    data->refs++;
    b->recent[b->n_recent++] = (struct gfsi_worker_recent){
        .block = data,
        .inode_id = extent->version->inode_id,
        .version_id = extent->version->version_id,
        .file_length = extent->version->length,
        .offset = gfsi_worker_block_offset(extent, block),
        .until_ns = gfs_clock_mono() + RECENT_NS,
    };
    gfs_ticker_wake(store->cleanup);
}

struct gfsi_worker_uncached *gfsi_worker_recent_find(const struct gfsi_worker_extent *extent,
                                                     uint32_t block)
{
    const struct gfsi_worker_buffers *b = &extent->object.store->buffers;
    const struct gfsi_worker_version *version = extent->version;

    for (unsigned i = 0; i < b->n_recent; i++) {
        const struct gfsi_worker_recent *r = &b->recent[i];

        if (r->inode_id == version->inode_id && r->version_id == version->version_id &&
            r->file_length == version->length &&
            r->offset == gfsi_worker_block_offset(extent, block)) {
            r->block->refs++;
            return r->block;
        }
    }
    return NULL;
}

void gfsi_worker_recent_expire(struct gfsi_worker_store *store, int64_t now_ns)
{
    while (store->buffers.n_recent > 0 && store->buffers.recent[0].until_ns <= now_ns) {
        drop_oldest(store);
    }
}
