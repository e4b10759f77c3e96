/* The fetch of one block.
 *
 *   queued --> reserve space --> read --> pin --> write --> VALID   reads get the file
 *                    |            |        |         \--> disk full: reads get the memory, EMPTY
 *                    |            \--------+--> failed: reads get the error, block EMPTY, or PART
 *                    \--> no space: goes on only when a read waits, and gives it the memory
 *
 * Reads get the bytes while they come, see fetch/origin.c. What is in the file then stays there when the rest does not
 * come: a client may be reading it. The room for the block stays taken, too (PART).
 *
 * The block of an extra copy comes from other workers. Clients get it only when its checksum has matched, and without room
 * it is not fetched: they read it from the home worker. The block of a load's replica comes the same way, but is kept as a
 * home copy, and is read from the origin if the other workers fail.
 *
 * Pin: the first fetch of a file that the masters know by an index row only tells them which exact
 * version it read, before anybody gets a byte. So all workers have the same one. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <gfs/base/clock.h>
#include <gfs/base/log.h>

#include "fetch/fetch.h"
#include "store/written_priv.h"

/* Locked. */
static int prepare(struct gfsi_worker_store *store, struct gfsi_worker_work *w)
{
    const struct gfsi_worker_extent *extent = w->fetch->extent;
    const struct gfsi_worker_version *version = extent->version;

    w->dir = extent->object.dir;
    w->len = gfsi_worker_block_length(extent, w->fetch->block);
    w->at = (uint64_t)w->fetch->block * store->config.block_size;
    w->small = version->length <= store->config.small_max && extent->object.space.bytes == 0;
    w->mount_id = version->mount_id;
    w->inode_id = version->inode_id;
    w->version_id = version->version_id;
    w->pinned = version->pinned;
    w->settled = version->settled;
    w->extra = gfsi_worker_object_is_extra(&extent->object);
    if (w->extra && version->ticket != NULL) {
        memcpy(w->ticket, version->ticket, version->ticket_len);
        w->ticket_len = version->ticket_len;
    }
    if (version->pinned && version->exact[0] != '\0') {
        w->warm = version->warm && !extent->cold && store->config.peer != NULL;
        w->local = gfsi_worker_written_of(version);
    }
    snprintf(w->path, sizeof(w->path), "%s", version->path);
    snprintf(w->version, sizeof(w->version), "%s",
             version->exact[0] != '\0' ? version->exact : version->wanted);
    memcpy(w->exact, version->exact, sizeof(w->exact));
    if (store->cancelled) {
        return gfs_err_set(&w->err, GFS_ECANCELLED, "worker is stopping");
    }
    w->data = gfsi_worker_buffer_take(store, (size_t)w->len);
    return w->data != NULL ? 0 : gfs_err_set(&w->err, GFS_ENOMEM, "out of memory");
}

/* A block from before the machine was booted is good when it still matches its CRC. Its bytes are
 * charged already; they are given back when it does not. */
static void check(struct gfsi_worker_store *store, struct gfsi_worker_work *w)
{
    struct gfsi_worker_extent *extent = w->fetch->extent;
    const off_t at = (off_t)(extent->object.offset + w->at);
    int fd = gfsi_worker_object_open(&extent->object, 0, NULL);
    ssize_t n = fd < 0 ? -1 : pread(fd, w->data->data, (size_t)w->len, at);

    if (n == (ssize_t)w->len) {
        gfsi_worker_work_sum(store, w);
    }
    w->stored = n == (ssize_t)w->len && w->crc == extent->crcs[w->fetch->block];
    if (w->stored) {
        (void)gfsi_worker_units_store(extent, w->fetch->block, 0, w->len, w->units);
        return;
    }
    if (fd >= 0) {
        fallocate(fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, at, (off_t)w->len);
    }
    gfs_metric_add(store->metrics.crc_errors, 1);
    gfs_warn("worker", "block does not match its checksum, fetched again", "dir=%s path=%s",
             GFS_Q(w->dir->folder), GFS_Q(w->path));
    pthread_mutex_lock(&store->mutex);
    w->fetch->unchecked = false;
    gfsi_worker_space_uncharge(&w->dir->space, &extent->object.space,
                               gfsi_worker_space_round(w->len));
    gfsi_worker_object_mark_stale(&extent->object);
    pthread_mutex_unlock(&store->mutex);
}

/* Locked. Its extent was needed for the fetch only, and goes with the last pin. */
static void enter_small(struct gfsi_worker_work *w)
{
    struct gfsi_worker_extent *extent = w->fetch->extent;

    w->stored = w->rc == 0 && w->stored && !gfsi_worker_object_is_leaving(&extent->object) &&
                gfsi_worker_packs_enter(&w->room, w->inode_id, w->version_id,
                                        extent->loaded && !extent->object.read, &w->place);
    if (w->room.pack != NULL && !w->stored) {
        gfsi_worker_object_unpin(&w->room.pack->object);
    }
    gfsi_worker_space_unreserve(&w->dir->space, w->reserved);
    extent->blocks[w->fetch->block] = GFSI_BLOCK_EMPTY;
}

/* Locked. Enters the block, or gives its space back. */
static void enter(struct gfsi_worker_work *w)
{
    struct gfsi_worker_extent *extent = w->fetch->extent;
    uint32_t block = w->fetch->block;

    /* Bytes of another worker are of the version that the masters have pinned, but its name is not known here. */
    if (w->rc == 0 && !w->extra && (w->asked_origin || w->exact[0] != '\0')) {
        w->rc = gfsi_worker_work_compare(w);
    }
    if (w->small) {
        enter_small(w);
        return;
    }
    if ((w->rc < 0 || !w->stored) && w->touched) {
        gfsi_worker_space_charge(&w->dir->space, &extent->object.space, w->reserved);
        extent->blocks[block] = GFSI_BLOCK_PART;
        return;
    }
    if (w->rc < 0 || !w->stored) {
        gfsi_worker_space_unreserve(&w->dir->space, w->reserved);
        extent->blocks[block] = w->fetch->unchecked ? GFSI_BLOCK_UNCHECKED
                                : w->fetch->part    ? GFSI_BLOCK_PART
                                                    : GFSI_BLOCK_EMPTY;
        return;
    }
    gfsi_worker_space_charge(&w->dir->space, &extent->object.space, w->reserved);
    gfsi_worker_extent_set_valid(extent, block, w->crc);
    gfsi_worker_verify_block_cached(extent, block);
}

/* Locked. Whether somebody waits for the bytes, wherever they are. */
static bool is_wanted(const struct gfsi_worker_fetch *fetch)
{
    const struct gfsi_worker_wait *wait = NULL;

    STAILQ_FOREACH(wait, &fetch->waits, next)
    {
        if (!gfsi_worker_read_loads(wait->read)) {
            return true;
        }
    }
    return false;
}

static void fail_read(struct gfsi_worker_read *read, int rc, const char *why)
{
    if (read->error == 0) {
        read->error = rc;
        snprintf(read->text, sizeof(read->text), "%s", why);
    }
}

/* Locked. Gives the result to the reads; those that wait for nothing more go into *ready. */
static void hand_out(struct gfsi_worker_store *store, struct gfsi_worker_work *w,
                     struct gfsi_worker_waits *ready)
{
    struct gfsi_worker_wait *wait = NULL;
    bool uncached = w->rc == 0 && !w->stored && is_wanted(w->fetch);

    if (uncached && !gfsi_worker_uncached_admit(store, w->len)) {
        w->rc = gfs_err_set(&w->err, GFS_EBUSY,
                            "no space in the cache and too much is read through it already");
        uncached = false;
    }
    if (uncached) {
        gfs_metric_add(store->metrics.read_through, (int64_t)w->len);
    }
    if (uncached || w->shared) {
        store->buffers.uncached_bytes += w->len; /* from now on only references keep it */
        /* One read takes all of a small file. */
        if (w->rc == 0 && !w->stored && !w->small) {
            gfsi_worker_recent_add(w->fetch->extent, w->fetch->block, w->data);
        }
    }
    while ((wait = STAILQ_FIRST(&w->fetch->waits)) != NULL) {
        struct gfsi_worker_read *read = wait->read;

        STAILQ_REMOVE_HEAD(&w->fetch->waits, next);
        if (uncached && !gfsi_worker_read_loads(read)) {
            wait->uncached = w->data;
            w->data->refs++;
        }
        if (w->place.pack != NULL) {
            read->place = w->place;
            gfsi_worker_object_pin(&w->place.pack->object);
        }
        if (w->rc < 0) {
            fail_read(read, w->rc, gfs_err_text(&w->err, w->rc));
        } else if (!w->stored && gfsi_worker_read_loads(read)) {
            fail_read(read, GFS_ENOSPC, "no space in the cache");
        }
        if (--read->pending == 0) {
            STAILQ_INSERT_TAIL(ready, wait, next);
        }
    }
    if (w->shared) {
        gfsi_worker_uncached_unref(store, w->data);
    }
    if (w->place.pack != NULL) {
        gfsi_worker_object_unpin(&w->place.pack->object);
    }
    if (uncached || w->shared) {
        w->data = NULL; /* the reads own it */
    }
}

static void log_result(const struct gfsi_worker_work *w, uint64_t inode_id, int64_t us)
{
    const char *result = w->stored       ? "cached"
                         : w->by_columns ? "parts cached"
                                         : "read through, no space";

    if (w->stored && w->reserved == 0) {
        result = "checksum matches";
    }
    gfs_debug("worker", "fetched block",
              "inode=%" PRIu64 " path=%s at=%" PRIu64 " bytes=%" PRIu64 " tier=%s result=%s "
              "us=%" PRId64,
              inode_id, GFS_Q(w->path), w->at, w->len, w->dir->tier.alias,
              GFS_Q(w->rc < 0 ? gfs_err_text(&w->err, w->rc) : result), us);
}

/* Locked. Room for the block: what an earlier fetch has left of it had some. */
static void reserve(struct gfsi_worker_work *w)
{
    struct gfsi_worker_extent *extent = w->fetch->extent;
    uint64_t wanted = gfsi_worker_space_round(w->len);

    if (gfsi_worker_object_is_leaving(&extent->object)) {
        return;
    }
    if (w->fetch->part) {
        gfsi_worker_space_uncharge(&w->dir->space, &extent->object.space, wanted);
    }
    if ((!w->extra || w->fetch->part || gfsi_worker_space_fits(&w->dir->space, wanted)) &&
        gfsi_worker_space_reserve(&w->dir->space, wanted)) {
        w->reserved = wanted;
        w->touched = w->fetch->part;
    }
}

/* Locked. If a load wants the block for a replica, it is copied like that of an extra copy. Not so a block of which a client
 * may be reading a part: unverified bytes must not replace that part. */
static bool plan_replica(const struct gfsi_worker_store *store, struct gfsi_worker_work *w)
{
    const struct gfsi_worker_wait *wait = STAILQ_FIRST(&w->fetch->waits);

    while (wait != NULL && wait->read->ticket == NULL) {
        wait = STAILQ_NEXT(wait, next);
    }
    if (wait == NULL || wait->read->ticket_len > sizeof(w->ticket) || store->config.copy == NULL ||
        w->extra || w->reserved == 0 || w->local != NULL || w->fetch->part) {
        return false;
    }
    memcpy(w->ticket, wait->read->ticket, wait->read->ticket_len);
    w->ticket_len = wait->read->ticket_len;
    w->extra = w->fetch->unverified = w->fetch->whole = true;
    return true;
}

/* With the mutex, which is free meanwhile. */
static void read_and_store(struct gfsi_worker_store *store, struct gfsi_worker_work *w)
{
    const bool replica = plan_replica(store, w);

    if (gfsi_worker_work_read_columns(store, w)) {
        return;
    }
    gfsi_worker_work_plan(store, w);
    pthread_mutex_unlock(&store->mutex);
    w->rc = gfsi_worker_work_read(store, w);

    const bool copied = w->extra;

    w->extra = copied && !replica; /* a small replica goes into a pack of home copies */
    w->stored = w->rc == 0 && w->reserved > 0 && gfsi_worker_work_write(store, w);
    w->extra = copied;
    if (w->stored && !w->small) {
        (void)gfsi_worker_units_store(w->fetch->extent, w->fetch->block, 0, w->len, w->units);
    }
    pthread_mutex_lock(&store->mutex);
}

void gfsi_worker_fetch_run(struct gfsi_worker_store *store, struct gfsi_worker_fetch *fetch)
{
    struct gfsi_worker_work w = {.fetch = fetch};
    struct gfsi_worker_extent *extent = fetch->extent;
    struct gfsi_worker_waits ready = STAILQ_HEAD_INITIALIZER(ready);
    uint32_t before = gfs_log_set_request(fetch->request);
    int64_t start = gfs_clock_mono();
    uint64_t inode_id = extent->version->inode_id;

    pthread_mutex_lock(&store->mutex);
    w.rc = prepare(store, &w);
    pthread_mutex_unlock(&store->mutex);
    if (w.rc == 0 && fetch->unchecked) {
        check(store, &w);
        w.rc = w.stored ? gfsi_worker_work_pin(store, &w) : 0;
    }
    if (w.rc == 0 && !w.stored) {
        gfsi_worker_dir_evict(w.dir, gfsi_worker_space_round(w.len),
                              w.extra ? GFSI_NEED_EXTRA : GFSI_NEED_CACHE);
    }
    pthread_mutex_lock(&store->mutex);
    if (w.rc == 0 && !w.stored) {
        w.extra = gfsi_worker_object_is_extra(&extent->object); /* it may have been adopted */
        fetch->unverified = w.extra;
        reserve(&w);
        if (w.reserved == 0 && w.extra) {
            w.rc = gfs_err_set(&w.err, GFS_EPRECONDITION, "no room for an extra copy");
        } else if (w.reserved == 0 && !is_wanted(fetch)) {
            w.rc = gfs_err_set(&w.err, GFS_ENOSPC, "no space in the cache");
        } else {
            read_and_store(store, &w);
        }
    }
    enter(&w);
    hand_out(store, &w, &ready);
    gfsi_worker_dir_show_usage(w.dir);
    LIST_REMOVE(fetch, in_extent);
    gfsi_worker_object_unpin(&extent->object);
    gfsi_worker_buffer_give(store, w.data);
    pthread_mutex_unlock(&store->mutex);
    gfsi_worker_written_unref(w.local);
    log_result(&w, inode_id, (gfs_clock_mono() - start) / GFS_NS_PER_US);
    gfsi_worker_reads_end(&ready);
    free(fetch);
    gfs_log_set_request(before);
}
