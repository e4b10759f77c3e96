#include "store/extent.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "store/backing.h"
#include "store/block_checksums.h"
#include "store/store_priv.h"

#define RECORD_MAX (16u << 20)

uint64_t gfsi_worker_extent_length(const struct gfsi_worker_store *store, uint64_t file_length,
                                   uint32_t number)
{
    uint64_t left = file_length - number * store->config.extent_size;

    return left < store->config.extent_size ? left : store->config.extent_size;
}

uint64_t gfsi_worker_block_offset(const struct gfsi_worker_extent *extent, uint32_t block)
{
    const struct gfsi_worker_store_config *config = &extent->object.store->config;

    return extent->number * config->extent_size + (uint64_t)block * config->block_size;
}

uint64_t gfsi_worker_block_length(const struct gfsi_worker_extent *extent, uint32_t block)
{
    const uint64_t size = extent->object.store->config.block_size;
    const uint64_t left = extent->length - block * size;

    return left < size ? left : size;
}

/* ---- as an object --------------------------------------------------------------------------- */

static void path_of(const struct gfsi_worker_object *object, char out[GFSI_STORE_PATH])
{
    const struct gfsi_worker_extent *extent = (const struct gfsi_worker_extent *)object;

    snprintf(out, GFSI_STORE_PATH, "%s/extents/%02x/%" PRIx64 "-%" PRIx64 "-%" PRIx32 "-%" PRIx64,
             object->dir->folder, (unsigned)(extent->seq % GFSI_SUBDIRS), extent->version->inode_id,
             extent->version->version_id, extent->number, extent->seq);
}

/* Every fetch of it has failed, or has filled a slot of a pack. */
static bool is_empty(const struct gfsi_worker_object *object)
{
    return object->space.bytes == 0;
}

/* Takes `value`; NULL deletes the record. */
static bool change_record(struct gfsi_worker_extent *extent, struct gfs_buf *value)
{
    unsigned char key[GFSI_INDEX_KEY_LEN];

    gfsi_worker_record_key(extent->version->inode_id, extent->version->version_id, extent->number,
                           key);
    return gfsi_worker_dir_change(extent->object.dir, key, value);
}

static bool record(struct gfsi_worker_object *object)
{
    struct gfsi_worker_extent *extent = (struct gfsi_worker_extent *)object;
    struct gfsi_worker_record r = {
        .block_size = object->store->config.block_size,
        .extent_size = object->store->config.extent_size,
        .file_length = extent->version->length,
        .seq = extent->seq,
        .stamp = object->space.stamp,
        .pinned = extent->version->pinned,
        .extra = gfsi_worker_object_is_extra(object),
        .n_blocks = extent->n_blocks,
        .blocks = extent->blocks,
    };
    struct gfs_buf value;

    memcpy(r.exact, extent->version->exact, sizeof(r.exact));
    extent->recorded_stamp = r.stamp;
    gfs_buf_init(&value, RECORD_MAX);
    gfsi_worker_record_encode(&value, &r, extent->crcs);
    if (value.error != 0) {
        gfs_buf_fini(&value);
        return change_record(extent, NULL);
    }
    return change_record(extent, &value);
}

/* Changes reach the index in order, so the record of a later extent with the same key survives this deletion. */
static void detach(struct gfsi_worker_object *object)
{
    struct gfsi_worker_extent *extent = (struct gfsi_worker_extent *)object;
    struct gfsi_worker_store *store = object->store;

    if (extent->loaded && !object->read) {
        gfs_metric_add(store->metrics.unused_bytes, (int64_t)object->space.bytes);
    }
    if (extent->recorded_stamp != 0 && change_record(extent, NULL)) {
        gfsi_worker_store_flush_later(store);
    }
    LIST_REMOVE(extent, in_version);
    store->n_attached--;
    if (extent->n_valid > 0 || extent->parts != NULL) {
        gfsi_worker_version_changed(store, extent->version);
    }
    gfsi_worker_version_release(store, extent->version);
}

static void free_extent(struct gfsi_worker_object *object)
{
    gfs_metric_set(object->store->metrics.extents, (int64_t)--object->store->n_extents);
    gfsi_worker_version_unref(((struct gfsi_worker_extent *)object)->version);
    free(((struct gfsi_worker_extent *)object)->parts);
    free(object);
}

static const struct gfsi_worker_object_type type = {
    .kind = GFSI_KIND_EXTENT,
    .path = path_of,
    .is_empty = is_empty,
    .record = record,
    .detach = detach,
    .unlink_sidecar = gfsi_worker_units_discard,
    .scrub = gfsi_worker_extent_scrub,
    .free = free_extent,
};

/* ---- the extents of a version --------------------------------------------------------------- */

/* Moves what is found to the front: a reader asks for the same extent again. */
struct gfsi_worker_extent *gfsi_worker_extent_find(struct gfsi_worker_version *version,
                                                   uint32_t number)
{
    struct gfsi_worker_extent *extent = version != NULL ? LIST_FIRST(&version->extents) : NULL;

    while (extent != NULL && extent->number != number) {
        extent = LIST_NEXT(extent, in_version);
    }
    if (extent != NULL) {
        LIST_REMOVE(extent, in_version);
        LIST_INSERT_HEAD(&version->extents, extent, in_version);
    }
    return extent;
}

/* Of the block at an offset of the file. */
static enum gfsi_worker_block state_at(const struct gfsi_worker_store *store,
                                       struct gfsi_worker_version *version, uint64_t at)
{
    const struct gfsi_worker_extent *extent =
        gfsi_worker_extent_find(version, (uint32_t)(at / store->config.extent_size));

    return extent != NULL
               ? extent->blocks[at % store->config.extent_size / store->config.block_size]
               : GFSI_BLOCK_EMPTY;
}

/* Clients decide for each GFS_DATA_READ_MAX whether to copy it, and blocks may be smaller. */
static bool has_begun_copy(const struct gfsi_worker_store *store,
                           struct gfsi_worker_version *version, uint64_t offset)
{
    const uint64_t from = offset - offset % GFS_DATA_READ_MAX;

    for (uint64_t at = from; at < from + GFS_DATA_READ_MAX && at < version->length;
         at += store->config.block_size) {
        if (state_at(store, version, at) != GFSI_BLOCK_EMPTY) {
            return true;
        }
    }
    return false;
}

bool gfsi_worker_extents_have(struct gfsi_worker_store *store,
                              const struct gfsi_worker_target *target)
{
    struct gfsi_worker_version *version =
        gfsi_worker_version_find(store, target->inode_id, target->version_id);
    uint32_t size = store->config.block_size;
    uint64_t end = target->offset + target->length;

    if (version == NULL || version->length != target->file_length) {
        return false;
    }
    if (target->keeps) {
        return has_begun_copy(store, version, target->offset);
    }
    for (uint64_t at = target->offset - target->offset % size; at < end; at += size) {
        const enum gfsi_worker_block state = state_at(store, version, at);

        if (state != GFSI_BLOCK_VALID && (state != GFSI_BLOCK_FETCHING || !target->relays)) {
            return false;
        }
    }
    return true;
}

struct gfsi_worker_extent *gfsi_worker_extent_new(struct gfsi_worker_dir *dir,
                                                  struct gfsi_worker_version *version,
                                                  uint32_t number, uint64_t seq)
{
    struct gfsi_worker_store *store = dir->store;
    const uint64_t length = gfsi_worker_extent_length(store, version->length, number);
    const uint32_t n_blocks =
        (uint32_t)((length + store->config.block_size - 1) / store->config.block_size);
    struct gfsi_worker_extent *extent =
        calloc(1, sizeof(*extent) + n_blocks * (sizeof(*extent->crcs) + sizeof(*extent->blocks)));

    if (extent == NULL) {
        return NULL;
    }
    gfsi_worker_object_init(&extent->object, &type, dir);
    extent->version = version;
    extent->number = number;
    extent->seq = seq;
    extent->length = length;
    extent->n_blocks = n_blocks;
    extent->blocks = (uint8_t *)&extent->crcs[n_blocks];
    extent->last_block = UINT32_MAX;
    LIST_INSERT_HEAD(&version->extents, extent, in_version);
    version->refs++;
    store->n_attached++;
    gfs_metric_set(store->metrics.extents, (int64_t)++store->n_extents);
    return extent;
}

void gfsi_worker_extent_set_valid(struct gfsi_worker_extent *extent, uint32_t block, uint32_t crc)
{
    extent->blocks[block] = GFSI_BLOCK_VALID;
    extent->crcs[block] = crc;
    extent->n_valid++;
    if (gfsi_worker_object_is_leaving(&extent->object)) {
        return;
    }
    if (extent->n_valid == extent->n_blocks) {
        gfsi_worker_object_move(&extent->object, GFSI_STATE_CLEAN);
    }
    /* A job will open a loaded file, and that open does not wait for a large one to be verified. */
    if (extent->n_valid == extent->n_blocks && extent->loaded &&
        extent->version->length > GFSI_VERIFY_AT_OPEN_MAX) {
        gfsi_worker_scrub_want(&extent->object);
    }
    gfsi_worker_version_changed(extent->object.store, extent->version);
    gfsi_worker_object_mark_stale(&extent->object);
}

/* The oldest unused extent of a priority, in all directories. */
static struct gfsi_worker_object *oldest_unused(struct gfsi_worker_store *store,
                                                enum gfsi_worker_priority priority)
{
    struct gfsi_worker_space_entry *oldest = NULL;

    for (size_t i = 0; i < store->n_dirs; i++) {
        struct gfsi_worker_space_entry *e = TAILQ_FIRST(&store->dirs[i].space.order[priority]);

        while (e != NULL && (e->pins > 0 || ((struct gfsi_worker_object *)e)->type != &type)) {
            e = TAILQ_NEXT(e, in_order);
        }
        if (e != NULL && (oldest == NULL || e->stamp < oldest->stamp)) {
            oldest = e;
        }
    }
    return (struct gfsi_worker_object *)oldest;
}

int gfsi_worker_extent_room(struct gfsi_worker_store *store, size_t n, struct gfs_err *err)
{
    while (store->n_attached + n > store->config.extents_max) {
        struct gfsi_worker_object *oldest = oldest_unused(store, GFSI_PRIORITY_EXTRA);

        oldest = oldest != NULL ? oldest : oldest_unused(store, GFSI_PRIORITY_NORMAL);
        /* No read of another file could begin while spared extents fill the table. */
        oldest = oldest != NULL ? oldest : oldest_unused(store, GFSI_PRIORITY_SPARED);
        if (oldest == NULL) {
            return gfs_err_set(err, GFS_EBUSY, "all %zu extents are in use", store->n_attached);
        }
        gfsi_worker_object_leave(oldest);
    }
    return 0;
}

/* For a home copy that is larger than any quota it is the last one, which caches as much of it as fits. NULL: no directory
 * has room for an extra copy. */
static struct gfsi_worker_dir *choose_dir(struct gfsi_worker_store *store, uint64_t length,
                                          bool extra)
{
    const struct gfsi_worker_space *spaces[GFS_WORKER_DIRS_MAX];
    const uint64_t bytes = gfsi_worker_space_round(length);

    for (size_t i = 0; i < store->n_dirs; i++) {
        spaces[i] = &store->dirs[i].space;
    }

    const int i = extra ? gfsi_worker_space_choose_extra(spaces, store->n_dirs, bytes)
                        : gfsi_worker_space_choose(spaces, store->n_dirs, bytes);

    return i >= 0 ? &store->dirs[i] : extra ? NULL : &store->dirs[store->n_dirs - 1];
}

/* The extents of a file stay together if they can: with those that are there, else where all of them would find room. */
static struct gfsi_worker_dir *choose_shared_dir(struct gfsi_worker_store *store,
                                                 const struct gfsi_worker_version *version,
                                                 uint64_t length, bool extra)
{
    const struct gfsi_worker_backing *backing = gfsi_worker_backing_of(version);
    const uint64_t bytes = gfsi_worker_space_round(backing != NULL ? length : version->length);

    for (size_t i = 0; i < store->n_dirs; i++) {
        struct gfsi_worker_dir *dir = &store->dirs[i];
        const bool has_room = gfsi_worker_space_needed(&dir->space) + bytes <= dir->space.high;

        if (gfsi_worker_backing_fits(dir, version) &&
            (backing != NULL ? backing->dir == dir && (has_room || !extra) : has_room)) {
            return dir;
        }
    }
    return choose_dir(store, length, extra);
}

void gfsi_worker_extent_adopt(struct gfsi_worker_extent *extent)
{
    struct gfsi_worker_object *object = &extent->object;

    if (gfsi_worker_object_is_extra(object) && !gfsi_worker_object_is_leaving(object)) {
        gfsi_worker_space_rank(&object->dir->space, &object->space, GFSI_PRIORITY_NORMAL);
        gfsi_worker_dir_show_usage(object->dir);
        if (extent->n_valid > 0) {
            gfsi_worker_version_changed(object->store, extent->version);
            gfsi_worker_object_mark_stale(object);
        }
    }
}

int gfsi_worker_extent_get(struct gfsi_worker_store *store, const struct gfsi_worker_target *target,
                           struct gfsi_worker_version *version, uint32_t number,
                           struct gfsi_worker_extent **out, struct gfs_err *err)
{
    struct gfsi_worker_extent *extent = gfsi_worker_extent_find(version, number);

    if (extent == NULL) {
        struct gfsi_worker_dir *dir = choose_shared_dir(
            store, version, gfsi_worker_extent_length(store, version->length, number),
            target->keeps);
        const struct gfsi_worker_backing *backing = gfsi_worker_backing_of(version);

        extent =
            dir != NULL ? gfsi_worker_extent_new(dir, version, number, ++store->next_seq) : NULL;
        if (extent == NULL) {
            gfsi_worker_version_release(store, version);
            return dir == NULL ? gfs_err_set(err, GFS_EPRECONDITION, "no room for an extra copy")
                               : gfs_err_set(err, GFS_ENOMEM, "out of memory");
        }
        if (gfsi_worker_backing_fits(dir, version)) { /* if that fails, it has a file of its own */
            (void)gfsi_worker_backing_join(extent, backing != NULL ? backing->seq : extent->seq);
        }
        extent->object.space.priority = target->keeps ? GFSI_PRIORITY_EXTRA : GFSI_PRIORITY_NORMAL;
        gfsi_worker_object_move(&extent->object, GFSI_STATE_FILLING);
    } else if (!target->keeps && (!target->here || target->loads)) {
        gfsi_worker_extent_adopt(extent);
    }
    gfsi_worker_object_use(&extent->object);
    *out = extent;
    return 0;
}
