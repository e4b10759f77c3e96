/* Reads: pins the extents, waits (without a thread) for the blocks that are missing, says where the
 * bytes are. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <gfs/base/auto.h>
#include <gfs/base/crc32c.h>
#include <gfs/base/log.h>
#include <gfs/ticket/ticket.h>

#include "store/block_checksums.h"
#include "store/columns.h"
#include "store/disk_errors.h"
#include "store/store_priv.h"
#include "store/written_priv.h"

int gfsi_worker_target_check(const struct gfsi_worker_store *store,
                             const struct gfsi_worker_target *t, struct gfs_err *err)
{
    if (t->path[0] == '\0' || strlen(t->path) >= GFS_UFS_PATH_MAX ||
        strlen(t->version) > GFS_UFS_VERSION_MAX) {
        return gfs_err_set(err, GFS_EINVAL, "path or version of the request is not usable");
    }
    if (t->keeps &&
        (store->config.copy == NULL || t->ticket_len == 0 || t->ticket_len > GFS_TICKET_MAX)) {
        return gfs_err_set(err, GFS_EINVAL, "no extra copy can be made for this request");
    }
    if (t->file_length > INT64_MAX || t->file_length / store->config.extent_size >= UINT32_MAX) {
        return gfs_err_set(err, GFS_EINVAL, "file length is not usable");
    }
    if (t->length == 0 || t->offset >= t->file_length || t->length > t->file_length - t->offset) {
        return gfs_err_set(err, GFS_ERANGE,
                           "range %" PRIu64 "+%" PRIu64 " is not within the file's %" PRIu64,
                           t->offset, t->length, t->file_length);
    }
    return 0;
}

/* The block at `at`, and where it ends: both of the file. */
static uint64_t block_end(const struct gfsi_worker_store *store, uint64_t at, uint64_t end,
                          uint32_t *extent, uint32_t *block)
{
    uint64_t in_extent = at % store->config.extent_size;
    uint64_t next = at - at % store->config.block_size + store->config.block_size;

    *extent = (uint32_t)(at / store->config.extent_size);
    *block = (uint32_t)(in_extent / store->config.block_size);
    return next < end ? next : end;
}

static size_t count_blocks(const struct gfsi_worker_store *store, uint64_t offset, uint64_t length)
{
    uint64_t first = offset / store->config.block_size;
    uint64_t last = (offset + length - 1) / store->config.block_size;

    return (size_t)(last - first + 1);
}

/* Fetches one block ahead of a first read, and twice as many with each read in order. Nothing is
 * fetched ahead of a random read. */
static void read_ahead(struct gfsi_worker_store *store, struct gfsi_worker_extent *extent,
                       uint32_t first, uint32_t last)
{
    bool sequential = first == 0 || first == extent->last_block || first == extent->last_block + 1;

    extent->last_block = last;
    if (!sequential || store->config.readahead_blocks == 0) {
        extent->ahead_window = 0;
        extent->ahead_next = 0;
        return;
    }
    extent->ahead_window = extent->ahead_window == 0 ? 1 : extent->ahead_window * 2;
    extent->ahead_window = gfsi_worker_columns_ahead(
        extent, first,
        extent->ahead_window < store->config.readahead_blocks ? extent->ahead_window
                                                              : store->config.readahead_blocks);

    uint32_t from = extent->ahead_next > last + 1 ? extent->ahead_next : last + 1;
    uint64_t to = (uint64_t)last + 1 + extent->ahead_window;

    if (to > extent->n_blocks) {
        to = extent->n_blocks;
    }
    if (from < to && extent->n_valid < extent->n_blocks &&
        gfsi_worker_range_enqueue(store, extent, from, (uint32_t)to) == 0) {
        extent->ahead_next = (uint32_t)to;
    }
}

/* Locked. NULL also if the request has another length for it. */
static struct gfsi_worker_version *find_version(struct gfsi_worker_store *store,
                                                const struct gfsi_worker_target *t)
{
    struct gfsi_worker_version *version =
        gfsi_worker_version_find(store, t->inode_id, t->version_id);

    return version != NULL && version->length == t->file_length ? version : NULL;
}

/* What loads find says nothing of how good the cache is for readers. A block for an extra copy is counted once, when
 * its home worker is asked for sources. */
static void count(const struct gfsi_worker_target *t, struct gfs_metric *metric, uint64_t bytes)
{
    gfs_metric_add(metric, t->loads || t->relays ? 0 : (int64_t)bytes);
}

/* Whether a reader's bytes from `at` to `end`, within one block, are in the extent's file. */
static bool is_cached(struct gfsi_worker_extent *extent, const struct gfsi_worker_target *t,
                      uint32_t block, uint64_t at, uint64_t end)
{
    const uint64_t start = gfsi_worker_block_offset(extent, block);

    if (extent->blocks[block] == GFSI_BLOCK_VALID) {
        return true;
    }
    if (t->loads) {
        return false;
    }
    gfsi_worker_columns_notice(extent, t, block);
    return gfsi_worker_columns_have(extent, block, at - start, end - start);
}

/* Locked. The block is still in memory from a recent fetch, or `wait` waits for one. */
static int miss(struct gfsi_worker_store *store, const struct gfsi_worker_target *t,
                struct gfsi_worker_extent *extent, uint32_t block, struct gfsi_worker_wait *wait,
                struct gfs_err *err)
{
    wait->uncached = t->loads ? NULL : gfsi_worker_recent_find(extent, block);
    if (wait->uncached != NULL) {
        return 0;
    }

    const int rc = gfsi_worker_version_take_source(extent->version, t, err);

    return rc < 0 ? rc : gfsi_worker_fetch_wait(store, extent, block, wait, err);
}

/* Pins the extents and waits for the blocks that are missing. Locked. */
static int begin(struct gfsi_worker_store *store, const struct gfsi_worker_target *t,
                 struct gfsi_worker_read *read, struct gfs_err *err)
{
    struct gfsi_worker_version *version = NULL;
    struct gfsi_worker_extent *extent = NULL;
    uint64_t end = t->offset + t->length;
    uint32_t first_block = 0;
    uint32_t last_block = 0;

    if (gfsi_worker_packs_find(store, t, !t->loads, &read->place)) {
        count(t, store->metrics.hit_bytes, t->length);
        return 0;
    }

    read->written = gfsi_worker_written_of(find_version(store, t));
    if (read->written != NULL) {
        count(t, store->metrics.hit_bytes, t->length);
        return 0;
    }
    if (t->here && !gfsi_worker_extents_have(store, t)) {
        return gfs_err_set(err, GFS_EPRECONDITION, "it is not cached here");
    }

    int rc = gfsi_worker_extent_room(store, 2, err);

    if (rc == 0) {
        rc = gfsi_worker_version_get(store, t, &version, err);
    }
    if (rc < 0) {
        return rc;
    }
    for (uint64_t at = t->offset; at < end && rc == 0;) {
        uint32_t number = 0;
        uint32_t block = 0;
        uint64_t next = block_end(store, at, end, &number, &block);
        struct gfsi_worker_wait *wait = &read->waits[read->n_waits++];

        wait->read = read;
        if (extent == NULL || extent->number != number) {
            rc = read->n_extents < 2
                     ? gfsi_worker_extent_get(store, t, version, number, &extent, err)
                     : gfs_err_set(err, GFS_EINVAL, "range has too many extents");
            if (rc < 0) {
                break;
            }
            read->extents[read->n_extents++] = extent;
            extent->object.read = extent->object.read || !t->loads;
            extent->loaded = extent->loaded || t->loads;
            first_block = block;
        }
        last_block = block;
        if (is_cached(extent, t, block, at, next)) {
            count(t, store->metrics.hit_bytes, next - at);
        } else {
            count(t, store->metrics.miss_bytes, t->keeps ? 0 : next - at);
            rc = miss(store, t, extent, block, wait, err);
        }
        at = next;
    }
    /* Of two sources, one is from before a rename. The next miss tells which. */
    if (rc == 0 && !t->loads && !t->relays && !t->here &&
        gfsi_worker_version_has_source(version, t)) {
        read_ahead(store, extent, first_block, last_block);
    }
    return rc;
}

/* Locked, so that the line comes before those of the fetch. */
static void log_read(const struct gfsi_worker_target *t, const struct gfsi_worker_read *read)
{
    const char *tier = read->n_extents > 0     ? read->extents[0]->object.dir->tier.alias
                       : read->written != NULL ? "written"
                                               : "pack";

    if (read->pending == 0) {
        gfs_debug("worker", "read is cached",
                  "inode=%" PRIu64 " version=%" PRIu64 " range=%" PRIu64 "+%" PRIu64 " tier=%s",
                  t->inode_id, t->version_id, t->offset, t->length, tier);
        return;
    }
    gfs_debug("worker", "read waits for a fetch",
              "inode=%" PRIu64 " version=%" PRIu64 " range=%" PRIu64 "+%" PRIu64
              " tier=%s blocks=%zu missing=%u fetched_for_request=%08" PRIx32,
              t->inode_id, t->version_id, t->offset, t->length, tier, read->n_waits, read->pending,
              read->waits_for);
}

int gfsi_worker_store_read(struct gfsi_worker_store *store, const struct gfsi_worker_target *target,
                           gfsi_worker_read_done done, void *arg, struct gfsi_worker_read **out,
                           struct gfs_err *err)
{
    struct gfs_err local = GFS_ERR_INIT;
    int rc = gfsi_worker_target_check(store, target, err);

    if (rc < 0) {
        return rc;
    }

    size_t n = count_blocks(store, target->offset, target->length);

    if (n > GFSI_PIECES_MAX) {
        return gfs_err_set(err, GFS_ERANGE, "range has too many blocks");
    }

    struct gfsi_worker_read *read = calloc(1, sizeof(*read) + n * sizeof(read->waits[0]));

    if (read == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }
    read->store = store;
    read->client = target->loads ? GFSI_LOAD_SLOT : target->client % GFSI_CLIENT_SLOTS;
    read->relays = target->relays;
    read->ticket = target->loads ? target->ticket : NULL;
    read->ticket_len = target->ticket_len;
    read->done = done;
    read->arg = arg;
    read->offset = target->offset;
    read->length = target->length;
    pthread_mutex_lock(&store->mutex);
    rc = begin(store, target, read, &local);

    unsigned pending = read->pending;

    if (rc < 0 && pending > 0) {
        /* Some blocks are on their way: the read ends, with this error, when they have come. */
        read->error = rc;
        snprintf(read->text, sizeof(read->text), "%s", gfs_err_text(&local, rc));
        rc = 0;
    }
    if (rc == 0) {
        log_read(target, read);
        *out = read; /* before the mutex goes: `done` may run at once then, and free it all */
    }
    pthread_mutex_unlock(&store->mutex);
    if (rc < 0) {
        gfsi_worker_read_free(read);
        return gfs_err_set(err, rc, "%s", local.text);
    }
    return pending == 0 ? 1 : 0;
}

struct gfsi_worker_read *gfsi_worker_read_free(struct gfsi_worker_read *read)
{
    if (read == NULL) {
        return NULL;
    }

    struct gfsi_worker_store *store = read->store;

    pthread_mutex_lock(&store->mutex);
    if (read->written != NULL) {
        gfsi_worker_object_unpin(&read->written->object);
    }
    if (read->place.pack != NULL) {
        gfsi_worker_object_unpin(&read->place.pack->object);
    }
    for (size_t i = 0; i < read->n_waits; i++) {
        gfsi_worker_uncached_unref(store, read->waits[i].uncached);
    }
    for (size_t i = 0; i < read->n_extents; i++) {
        gfsi_worker_object_unpin(&read->extents[i]->object);
    }
    pthread_mutex_unlock(&store->mutex);
    free(read);
    return NULL;
}

bool gfsi_worker_store_memory_is_short(struct gfsi_worker_store *store)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&store->mutex);

    return gfsi_worker_uncached_is_short(store, 0);
}

void gfsi_worker_read_broken(struct gfsi_worker_read *read)
{
    struct gfsi_worker_store *store = read->store;
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&store->mutex);

    gfsi_worker_place_drop(&read->place);
    if (read->written != NULL) {
        gfsi_worker_written_hide(read->written);
    }
    for (size_t i = 0; i < read->n_extents; i++) {
        gfsi_worker_object_leave(&read->extents[i]->object);
    }
}

bool gfsi_worker_read_may_change(const struct gfsi_worker_read *read)
{
    return read->written != NULL;
}

/* After an uploaded file has failed a read, the client asks again and the origin is read. */
static int check_written(struct gfsi_worker_read *read, int rc)
{
    if (rc == 0 || rc == GFS_ENOMEM || rc == GFS_EBUSY) {
        return rc == 0 ? 0 : GFS_EBUSY;
    }
    gfsi_worker_read_broken(read);
    return GFS_EABORTED;
}

int gfsi_worker_read_copy(struct gfsi_worker_read *read, char *out, struct gfs_err *err)
{
    return check_written(
        read, gfsi_worker_written_read(read->written, read->offset, out, read->length, err));
}

static struct gfsi_worker_extent *extent_of(const struct gfsi_worker_read *read, uint32_t number)
{
    return read->extents[number != read->extents[0]->number];
}

int gfsi_worker_read_pieces(struct gfsi_worker_read *read,
                            struct gfsi_worker_piece pieces[GFSI_PIECES_MAX], struct gfs_err *err)
{
    struct gfsi_worker_store *store = read->store;
    uint64_t end = read->offset + read->length;
    uint64_t at = read->offset;
    int n = 0;

    if (read->error < 0) {
        return gfs_err_set(err, read->error, "%s", read->text);
    }
    if (read->place.pack != NULL) {
        return gfsi_worker_place_piece(&read->place, read->offset, (size_t)read->length, &pieces[0],
                                       err);
    }
    if (read->written != NULL) {
        const int rc =
            check_written(read, gfsi_worker_written_piece(read->written, read->offset,
                                                          (size_t)read->length, &pieces[0], err));

        return rc < 0 ? rc : 1;
    }
    for (size_t i = 0; i < read->n_waits; i++) {
        uint32_t number = 0;
        uint32_t block = 0;
        uint64_t next = block_end(store, at, end, &number, &block);
        const struct gfsi_worker_uncached *uncached = read->waits[i].uncached;
        struct gfsi_worker_piece piece = {.fd = -1, .len = (size_t)(next - at)};
        struct gfsi_worker_piece *last = n > 0 ? &pieces[n - 1] : NULL;

        if (uncached != NULL) {
            piece.data = uncached->data + at % store->config.block_size;
        } else {
            struct gfsi_worker_object *object = &extent_of(read, number)->object;

            piece.fd = gfsi_worker_object_open_intact(object, err);
            piece.offset = object->offset + at % store->config.extent_size;
            if (piece.fd == GFS_ENOMEM) { /* out of descriptors, which passes */
                return GFS_EBUSY;
            }
            if (piece.fd < 0) {
                /* The file of a cached extent is gone or damaged: forget it, and let the client ask again. */
                gfsi_worker_read_broken(read);
                return GFS_EABORTED;
            }
        }
        if (last != NULL && last->fd >= 0 && last->fd == piece.fd &&
            last->offset + last->len == piece.offset) {
            last->len += piece.len;
        } else {
            pieces[n++] = piece;
        }
        at = next;
    }
    return n;
}

bool gfsi_worker_read_now(const struct gfsi_worker_read *read, char *out)
{
    if (read->place.pack != NULL) {
        return gfsi_worker_place_copy(&read->place, read->offset, read->length, out);
    }

    const uint64_t from = read->offset % read->store->config.block_size;
    uint32_t number = 0;
    uint32_t block = 0;

    block_end(read->store, read->offset, UINT64_MAX, &number, &block);
    return read->n_waits == 1 && read->waits[0].uncached == NULL && read->error == 0 &&
           gfsi_worker_block_copy_now(read->extents[0], block, from, from + read->length, out);
}

int gfsi_worker_read_checksum(struct gfsi_worker_read *read, bool verifies, uint32_t *out,
                              struct gfs_err *err)
{
    const uint64_t end = read->offset + read->length;
    uint64_t at = read->offset;
    uint32_t all = 0;

    if (read->place.pack != NULL) {
        return gfsi_worker_place_checksum(&read->place, at, read->length, verifies, out, err);
    }
    if (read->written != NULL) {
        return check_written(
            read, gfsi_worker_written_checksum(read->written, at, read->length, out, err));
    }
    for (size_t i = 0; i < read->n_waits; i++) {
        uint32_t number = 0;
        uint32_t block = 0;
        uint32_t crc = 0;
        const uint64_t len = block_end(read->store, at, end, &number, &block) - at;
        const uint64_t from = at % read->store->config.block_size;
        const struct gfsi_worker_uncached *uncached = read->waits[i].uncached;

        if (uncached != NULL) {
            crc = gfs_crc32c(0, uncached->data + from, len);
        } else if (!gfsi_worker_block_checksum(extent_of(read, number), block, from, from + len,
                                               verifies, &crc)) {
            return gfs_err_set(err, GFS_EABORTED, "the cached copy is damaged");
        }
        all = gfs_crc32c_join(all, crc, len);
        at += len;
    }
    *out = all;
    return 0;
}

int gfsi_worker_read_hand_out(struct gfsi_worker_read *read, int *out_fd)
{
    if (read->place.pack != NULL) {
        return GFS_EUNSUPPORTED; /* its file has other files' bytes */
    }
    if (read->n_extents > 1) {
        return GFS_EUNSUPPORTED; /* only one of them would know that a client reads it */
    }
    return gfsi_worker_object_hand_out(
        read->written != NULL ? &read->written->object : &read->extents[0]->object, out_fd, NULL);
}

/* Locked. Lets the part of one extent from `at` to `end` be fetched. */
static int load_extent(struct gfsi_worker_store *store, const struct gfsi_worker_target *target,
                       uint64_t at, uint64_t end, struct gfs_err *err)
{
    struct gfsi_worker_version *version = find_version(store, target);
    struct gfsi_worker_extent *extent = NULL;
    uint64_t start = at - at % store->config.extent_size;
    uint32_t first = (uint32_t)((at - start) / store->config.block_size);
    uint32_t last = (uint32_t)((end - 1 - start) / store->config.block_size);
    struct gfsi_worker_place place;

    if (gfsi_worker_packs_find(store, target, false, &place)) {
        gfsi_worker_object_unpin(&place.pack->object);
        return 0;
    }
    if (!target->opens && version != NULL && version->written != NULL) {
        return 0;
    }

    int rc = gfsi_worker_version_get(store, target, &version, err);

    rc = rc < 0 ? rc
                : gfsi_worker_extent_get(store, target, version,
                                         (uint32_t)(at / store->config.extent_size), &extent, err);
    if (rc < 0) {
        return rc;
    }
    if (extent->n_valid < extent->n_blocks) {
        rc = gfsi_worker_version_take_source(version, target, err);
        if (rc == 0 && (rc = gfsi_worker_range_enqueue(store, extent, first, last + 1)) < 0) {
            gfs_err_set(err, rc, "too many loads are waiting already");
        }
        extent->loaded = true;
    }
    gfsi_worker_object_unpin(&extent->object); /* without a range and without bytes it leaves */
    return rc < 0 ? rc : 0;
}

int gfsi_worker_store_load(struct gfsi_worker_store *store, const struct gfsi_worker_target *target,
                           struct gfs_err *err)
{
    uint64_t size = store->config.extent_size;
    uint64_t end = target->offset + target->length;
    int rc = gfsi_worker_target_check(store, target, err);

    if (rc < 0) {
        return rc;
    }

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&store->mutex);

    rc =
        gfsi_worker_extent_room(store, (size_t)((end - 1) / size - target->offset / size + 1), err);
    for (uint64_t at = target->offset; at < end && rc == 0;) {
        uint64_t next = at - at % size + size;

        next = next < end ? next : end;
        rc = load_extent(store, target, at, next, err);
        at = next;
    }
    return rc;
}
