/* Extents: the unit of placement and eviction, at most 1 GiB of a file. All of it is called with
 * the store's mutex held. */
#include <stdlib.h>
#include <unistd.h>

#include <gfs/base/assert.h>

#include "store_priv.h"

uint64_t gfsi_worker_extent_length(const struct gfsi_worker_store *store, uint64_t file_length,
                                   uint32_t number)
{
    uint64_t left = file_length - number * store->config.extent_size;

    return left < store->config.extent_size ? left : store->config.extent_size;
}

uint64_t gfsi_worker_block_length(const struct gfsi_worker_store *store,
                                  const struct gfsi_worker_extent *extent, uint32_t block)
{
    uint64_t left = extent->length - (uint64_t)block * store->config.block_size;

    return left < store->config.block_size ? left : store->config.block_size;
}

/* Moves what is found to the front: a reader asks for the same extent again. */
struct gfsi_worker_extent *gfsi_worker_extent_find(struct gfsi_worker_file *file, uint32_t number)
{
    struct gfsi_worker_extent *extent = LIST_FIRST(&file->extents);

    while (extent != NULL && extent->number != number) {
        extent = LIST_NEXT(extent, in_file);
    }
    if (extent != NULL) {
        LIST_REMOVE(extent, in_file);
        LIST_INSERT_HEAD(&file->extents, extent, in_file);
    }
    return extent;
}

bool gfsi_worker_extents_have(struct gfsi_worker_store *store,
                              const struct gfsi_worker_target *target)
{
    struct gfsi_worker_file *file =
        gfsi_worker_file_find(store, target->inode_id, target->version_id);
    uint32_t size = store->config.block_size;
    uint64_t end = target->offset + target->length;

    if (file == NULL || file->length != target->file_length) {
        return false;
    }
    for (uint64_t at = target->offset - target->offset % size; at < end; at += size) {
        const struct gfsi_worker_extent *extent =
            gfsi_worker_extent_find(file, (uint32_t)(at / store->config.extent_size));

        if (extent == NULL ||
            extent->blocks[at % store->config.extent_size / size] != GFSI_BLOCK_VALID) {
            return false;
        }
    }
    return true;
}

struct gfsi_worker_extent *gfsi_worker_extent_new(struct gfsi_worker_store *store,
                                                  struct gfsi_worker_file *file, uint32_t number,
                                                  uint32_t dir, uint64_t seq)
{
    struct gfsi_worker_extent *extent = calloc(1, sizeof(*extent));
    uint64_t length = gfsi_worker_extent_length(store, file->length, number);
    uint32_t n_blocks =
        (uint32_t)((length + store->config.block_size - 1) / store->config.block_size);

    if (extent == NULL || (extent->blocks = calloc(n_blocks, sizeof(*extent->blocks))) == NULL ||
        (extent->crcs = calloc(n_blocks, sizeof(*extent->crcs))) == NULL) {
        free(extent != NULL ? extent->blocks : NULL);
        free(extent);
        return NULL;
    }
    extent->file = file;
    extent->number = number;
    extent->dir = dir;
    extent->seq = seq;
    extent->length = length;
    extent->n_blocks = n_blocks;
    extent->fd = -1;
    extent->last_block = UINT32_MAX;
    LIST_INSERT_HEAD(&file->extents, extent, in_file);
    file->refs++;
    if (file->gone) {
        file->gone = false;
        store->n_gone--;
    }
    store->n_attached++;
    store->n_extents++;
    gfs_metric_set(store->metrics.extents, (int64_t)store->n_extents);
    return extent;
}

void gfsi_worker_extent_destroy(struct gfsi_worker_store *store, struct gfsi_worker_extent *extent)
{
    if (extent->fd >= 0) {
        close(extent->fd);
        store->n_open--;
    }
    store->n_extents--;
    gfs_metric_set(store->metrics.extents, (int64_t)store->n_extents);
    gfsi_worker_file_unref(extent->file);
    free(extent->blocks);
    free(extent->crcs);
    free(extent);
}

/* The oldest unused extent of all directories, among the spared ones or the others. */
static struct gfsi_worker_extent *oldest_unused(struct gfsi_worker_store *store, bool spared)
{
    struct gfsi_worker_space_entry *oldest = NULL;

    for (size_t i = 0; i < store->n_dirs; i++) {
        struct gfsi_worker_space *space = &store->dirs[i].space;
        struct gfsi_worker_space_entry *e = TAILQ_FIRST(spared ? &space->spared : &space->order);

        while (e != NULL && (e->pins > 0 || e->kind != GFSI_SPACE_EXTENT)) {
            e = TAILQ_NEXT(e, in_order);
        }
        if (e != NULL && (oldest == NULL || e->stamp < oldest->stamp)) {
            oldest = e;
        }
    }
    return (struct gfsi_worker_extent *)oldest;
}

int gfsi_worker_extent_room(struct gfsi_worker_store *store, size_t n, struct gfs_err *err)
{
    while (store->n_attached + n > store->config.extents_max) {
        struct gfsi_worker_extent *oldest = oldest_unused(store, false);

        /* No read of another file could begin while spared extents fill the table. */
        oldest = oldest != NULL ? oldest : oldest_unused(store, true);
        if (oldest == NULL) {
            return gfs_err_set(err, GFS_EBUSY, "all %zu extents are in use", store->n_attached);
        }
        gfsi_worker_extent_detach(store, oldest);
    }
    return 0;
}

int gfsi_worker_extent_get(struct gfsi_worker_store *store, struct gfsi_worker_file *file,
                           uint32_t number, struct gfsi_worker_extent **out, struct gfs_err *err)
{
    struct gfsi_worker_extent *extent = gfsi_worker_extent_find(file, number);
    const struct gfsi_worker_space *spaces[GFS_WORKER_DIRS_MAX];

    if (extent != NULL) {
        gfsi_worker_space_touch(&store->dirs[extent->dir].space, &extent->space, ++store->stamp);
        *out = extent;
        return 0;
    }
    for (size_t i = 0; i < store->n_dirs; i++) {
        spaces[i] = &store->dirs[i].space;
    }

    uint64_t length = gfsi_worker_extent_length(store, file->length, number);
    int dir = gfsi_worker_space_choose(spaces, store->n_dirs, gfsi_worker_space_round(length));

    if (dir < 0) {
        dir = (int)store->n_dirs - 1; /* larger than any quota: as much of it as fits is cached */
    }
    extent = gfsi_worker_extent_new(store, file, number, (uint32_t)dir, ++store->next_seq);
    if (extent == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }
    gfsi_worker_space_add(&store->dirs[dir].space, &extent->space, ++store->stamp);
    *out = extent;
    return 0;
}

void gfsi_worker_extent_dirty(struct gfsi_worker_store *store, struct gfsi_worker_extent *extent)
{
    if (extent->dirty) {
        return;
    }
    if (TAILQ_EMPTY(&store->dirty)) {
        pthread_cond_signal(&store->cleanup);
    }
    extent->dirty = true;
    TAILQ_INSERT_TAIL(&store->dirty, extent, in_dirty);
}

/* For an extent that is detached and no longer pinned. One of which nothing is on disk goes at once. */
static void leave_to_cleanup(struct gfsi_worker_store *store, struct gfsi_worker_extent *extent)
{
    if (!extent->made && !extent->recorded && !extent->dirty) {
        gfsi_worker_extent_destroy(store, extent);
        return;
    }
    if (!extent->unlinked) {
        store->n_unlinks++;
        pthread_cond_signal(&store->cleanup);
    }
    gfsi_worker_extent_dirty(store, extent);
}

void gfsi_worker_extent_detach(struct gfsi_worker_store *store, struct gfsi_worker_extent *extent)
{
    if (extent->detached) {
        return;
    }
    extent->detached = true;
    if (extent->loaded && !extent->read) {
        gfs_metric_add(store->metrics.unused_bytes, (int64_t)extent->space.bytes);
    }
    gfsi_worker_space_remove(&store->dirs[extent->dir].space, &extent->space);
    LIST_REMOVE(extent, in_file);
    store->n_attached--;
    if (extent->n_valid > 0) {
        gfsi_worker_file_changed(store, extent->file);
    }
    gfsi_worker_file_release(store, extent->file);
    if (extent->space.pins == 0) {
        leave_to_cleanup(store, extent);
    }
}

void gfsi_worker_extent_pin(struct gfsi_worker_extent *extent)
{
    extent->space.pins++;
}

void gfsi_worker_extent_unpin(struct gfsi_worker_store *store, struct gfsi_worker_extent *extent)
{
    GFS_ASSERT(extent->space.pins > 0);
    extent->space.pins--;
    if (extent->space.pins > 0) {
        return;
    }
    if (extent->detached) {
        leave_to_cleanup(store, extent);
    } else if (extent->space.bytes == 0) {
        gfsi_worker_extent_detach(store, extent); /* every fetch of it failed: nothing to keep */
    } else if (extent->fd >= 0 && store->n_open > store->config.open_files) {
        close(extent->fd);
        extent->fd = -1;
        store->n_open--;
    }
}
