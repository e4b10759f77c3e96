/* A block's way from its origin into its file, and to the reads that wait for it.
 *
 * Most origins tell what has come of an answer (gfs_ufs_range.arrived). Each piece goes into the file while it is in
 * the processor's cache, and reads get it at once. Nobody waits for the end of a block then, and a read in its middle
 * has the request begin there.
 *
 * Other origins are asked for the part that a read needs first, by a request of its own. So is each origin for the first
 * bytes of a version that the masters do not know exactly: they have to be told of it before anybody gets a byte. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/log.h>
#include <gfs/ufs/hub.h>

#include "fetch/origin.h"
#include "store/written_priv.h"

#define PART_UNIT (64 * 1024)   /* of a block that is read first */
#define REST_MIN  (1024 * 1024) /* what is less is not worth a request of its own */
#define STEP      (256 * 1024)  /* bytes that go into the file at a time */

void gfsi_worker_fetch_needed(const struct gfsi_worker_fetch *fetch,
                              const struct gfsi_worker_read *read, uint64_t *from, uint64_t *to)
{
    uint64_t len = gfsi_worker_block_length(fetch->extent, fetch->block);
    uint64_t start = gfsi_worker_block_offset(fetch->extent, fetch->block);
    uint64_t end = read->offset + read->length;

    *from = read->offset > start ? read->offset - start : 0;
    *to = end < start + len ? end - start : len;
}

void gfsi_worker_work_plan(const struct gfsi_worker_store *store, struct gfsi_worker_work *w)
{
    const struct gfsi_worker_wait *wait = STAILQ_FIRST(&w->fetch->waits);
    uint64_t from = 0;
    uint64_t to = 0;

    if (wait == NULL || w->extra) {
        return;
    }
    if (w->len == w->fetch->extent->version->length && gfs_ufs_version_is_checksum(w->version)) {
        return; /* the driver verifies a file that it reads whole */
    }
    gfsi_worker_fetch_needed(w->fetch, wait->read, &from, &to);
    from -= from % PART_UNIT;
    to += (PART_UNIT - to % PART_UNIT) % PART_UNIT;
    if (w->pinned && w->reserved > 0 && store->shares[w->mount_id % GFSI_MOUNT_SLOTS].streams) {
        w->part = from >= REST_MIN ? from : 0;
        w->part_end = w->part > 0 ? w->len : 0;
    } else if (to < w->len && w->len - (to - from) >= REST_MIN) {
        w->part = from;
        w->part_end = to;
    }
}

/* ---- while the bytes come ------------------------------------------------------------------- */

void gfsi_worker_work_hand_out_part(struct gfsi_worker_store *store, struct gfsi_worker_work *w,
                                    uint64_t part, uint64_t part_end, bool in_file,
                                    struct gfsi_worker_waits *ready)
{
    struct gfsi_worker_waits left = STAILQ_HEAD_INITIALIZER(left);
    struct gfsi_worker_wait *wait = NULL;

    if (!in_file && !gfsi_worker_uncached_admit(store, w->len)) {
        return; /* they get it with the rest: reads that are not freed keep too much already */
    }
    if (!in_file && !w->shared) {
        w->data->refs = 1;
        w->shared = true;
    }
    while ((wait = STAILQ_FIRST(&w->fetch->waits)) != NULL) {
        uint64_t from = 0;
        uint64_t to = 0;

        STAILQ_REMOVE_HEAD(&w->fetch->waits, next);
        gfsi_worker_fetch_needed(w->fetch, wait->read, &from, &to);
        if (from < part || to > part_end || gfsi_worker_read_loads(wait->read) ||
            (w->extra && !wait->read->relays)) {
            STAILQ_INSERT_TAIL(&left, wait, next); /* a load wants the block as it will stay */
            continue;
        }
        if (!in_file) {
            wait->uncached = w->data;
            w->data->refs++;
        }
        if (--wait->read->pending == 0) {
            STAILQ_INSERT_TAIL(ready, wait, next);
        }
    }
    STAILQ_CONCAT(&w->fetch->waits, &left);
}

void gfsi_worker_reads_end(struct gfsi_worker_waits *ready)
{
    struct gfsi_worker_wait *wait = NULL;

    while ((wait = STAILQ_FIRST(ready)) != NULL) {
        STAILQ_REMOVE_HEAD(ready, next);
        wait->read->done(wait->read->arg, wait->read); /* frees it, perhaps */
    }
}

/* Whether reads may have bytes of this version before the block is complete: the masters know it, and nothing of
 * another one is cached. */
static bool may_share(struct gfsi_worker_store *store, const struct gfsi_worker_work *w,
                      const char *version)
{
    const struct gfsi_worker_version *cached = w->fetch->extent->version;

    pthread_mutex_lock(&store->mutex);
    if (!w->warm) { /* else it says nothing of the origin */
        store->shares[w->mount_id % GFSI_MOUNT_SLOTS].streams = true;
    }

    bool may = cached->pinned && version[0] != '\0' && strcmp(cached->exact, version) == 0;

    pthread_mutex_unlock(&store->mutex);
    return may;
}

/* The origin begins anew: what came before does not count. */
static void forget_progress(struct gfsi_worker_work *w)
{
    w->written -= w->here - w->from;
    w->here = w->from;
    if (w->summed > w->from) {
        w->summed = w->from - w->from % gfsi_worker_unit_size(w->store);
    }
}

/* Of an origin's answer, `length` bytes are in the buffer. */
static void on_arrived(void *arg, const char *version, uint64_t length)
{
    struct gfsi_worker_work *w = arg;
    struct gfsi_worker_store *store = w->store;
    struct gfsi_worker_waits ready = STAILQ_HEAD_INITIALIZER(ready);
    uint64_t upto = w->from + length;

    if (upto < w->here) {
        forget_progress(w);
        w->next = upto + STEP;
    }
    if (w->next == UINT64_MAX || (upto < w->next && upto < w->to)) {
        return;
    }
    w->next = upto + STEP;
    if (w->here == w->from && !w->extra && !may_share(store, w, version)) {
        return;
    }

    struct gfsi_worker_object *object = &w->fetch->extent->object;

    w->touched = w->touched || gfsi_worker_object_open(object, O_CREAT, NULL) >= 0;
    if (gfsi_worker_object_fill(object, w->data->data + w->here, upto - w->here, w->at + w->here,
                                NULL) < 0) {
        w->next = UINT64_MAX; /* it is tried again at the end, when that is told, too */
        return;
    }
    if (w->summed >= w->from) { /* else bytes before this request are still to come */
        const uint64_t whole = upto - upto % gfsi_worker_unit_size(store);

        gfsi_worker_units_compute(store, w->data->data, w->summed, whole, w->units);
        w->summed = whole;
    }
    w->written += upto - w->here;
    w->here = upto;
    pthread_mutex_lock(&store->mutex);
    w->fetch->here_from = w->from;
    w->fetch->here_to = upto;
    gfsi_worker_work_hand_out_part(store, w, w->from, upto, true, &ready);
    pthread_mutex_unlock(&store->mutex);
    gfsi_worker_reads_end(&ready);
}

/* ---- requests to the origin ----------------------------------------------------------------- */

/* What a client has written need not come from the origin: this worker has it, or another one. That has to be quick, so
 * after one failure all of the extent comes from the origin. */
static bool read_near(struct gfsi_worker_store *store, struct gfsi_worker_work *w,
                      const struct gfs_ufs_range *range, char *buffer)
{
    struct gfs_err err = GFS_ERR_INIT;

    if (w->local != NULL &&
        gfsi_worker_written_read(w->local, range->offset, buffer, range->length, NULL) == 0) {
        return true;
    }
    if (!w->warm) {
        return false;
    }

    int rc =
        store->config.peer(store->config.peer_arg, w->inode_id, w->version_id, range, buffer, &err);

    if (rc < 0) {
        gfs_debug("worker", "the origin is read, no other worker", "inode=%" PRIu64 " error=%s",
                  w->inode_id, GFS_Q(gfs_err_text(&err, rc)));
        forget_progress(w);
        w->next = w->from + STEP;
        w->warm = false;
        pthread_mutex_lock(&store->mutex);
        w->fetch->extent->cold = true;
        pthread_mutex_unlock(&store->mutex);
    }
    return rc == 0;
}

/* 1: this worker is the extent's home by now, so the origin is read. */
static int copy_block(struct gfsi_worker_store *store, struct gfsi_worker_work *w,
                      const struct gfs_ufs_range *range)
{
    struct gfsi_worker_extent *extent = w->fetch->extent;
    const struct gfsi_worker_target target = {
        .inode_id = w->inode_id, .ticket = w->ticket, .ticket_len = w->ticket_len};
    const int rc =
        store->config.copy(store->config.copy_arg, &target, range, w->data->data, &w->err);

    if (rc == 0) {
        return 0;
    }

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&store->mutex);

    if (rc != GFS_ENODATA && gfsi_worker_object_is_extra(&extent->object)) {
        return rc;
    }
    gfsi_worker_extent_adopt(extent);
    forget_progress(w);
    w->next = STEP;
    w->extra = false;
    w->err = (struct gfs_err)GFS_ERR_INIT;
    w->fetch->unverified = false;
    w->fetch->here_to = 0;
    return 1;
}

/* One request, for `from` to `to` of the block. */
static int request_range(struct gfsi_worker_store *store, struct gfsi_worker_work *w, uint64_t from,
                         uint64_t to)
{
    const struct gfsi_worker_extent *extent = w->fetch->extent;
    struct gfs_ufs_range range = {
        .path = w->path,
        .version = w->version[0] != '\0' ? w->version : NULL,
        .object_size = extent->version->length,
        .offset = extent->number * store->config.extent_size + w->at + from,
        .length = to - from,
        .arrived = w->reserved > 0 && !w->small && !w->by_columns ? on_arrived : NULL,
        .arg = w,
    };

    w->store = store;
    w->from = from;
    w->to = to;
    w->here = from;
    w->next = from + STEP;

    int rc = w->extra ? copy_block(store, w, &range) : 1;

    if (rc <= 0) {
        return rc;
    }
    if (read_near(store, w, &range, w->data->data + from)) {
        return 0;
    }

    int64_t start = gfs_clock_mono();

    w->asked_origin = true;
    rc = store->config.fetch(store->config.fetch_arg, w->mount_id, &range, w->data->data + from,
                             w->exact, &w->err);

    gfs_metric_observe(store->metrics.fetch_seconds, gfs_clock_mono() - start);
    if (rc < 0) {
        gfs_metric_add(store->metrics.fetch_errors, 1);
        return rc != GFS_ENOENT && rc != GFS_EISDIR && rc != GFS_ENOTDIR
                   ? rc
                   : gfs_err_set(&w->err, GFS_ECHANGED, "%s: changed: it is not there any more",
                                 w->path);
    }
    gfs_metric_add(store->metrics.ufs_bytes, (int64_t)(to - from));
    return 0;
}

/* Fills the buffer from `from` to `to`, with one request for each gap between the parts that are cached. */
static int read_part(struct gfsi_worker_store *store, struct gfsi_worker_work *w, uint64_t from,
                     uint64_t to)
{
    int rc = 0;

    for (uint64_t end = from; from < to && rc == 0; from = end) {
        if (!gfsi_worker_work_reuse_part(store, w, from, to, &end)) {
            rc = request_range(store, w, from, end);
        }
    }
    return rc;
}

int gfsi_worker_work_pin(const struct gfsi_worker_store *store, struct gfsi_worker_work *w)
{
    char pinned[GFS_UFS_VERSION_MAX + 1] = "";

    if (w->pinned || w->exact[0] == '\0' || store->config.pin == NULL) {
        return 0;
    }

    if (w->settled && !w->fetch->unchecked && store->config.tell != NULL &&
        store->config.tell(store->config.pin_arg, w->inode_id, w->version_id, w->exact)) {
        return 0;
    }

    int rc = store->config.pin(store->config.pin_arg, w->inode_id, w->version_id, w->exact, pinned,
                               &w->err);

    if (rc == 0 && strcmp(pinned, w->exact) != 0) {
        rc = gfs_err_set(&w->err, GFS_ECHANGED, "%s: changed: version %s is not %s", w->path,
                         w->exact, pinned);
    }
    return rc;
}

int gfsi_worker_work_compare(struct gfsi_worker_work *w)
{
    struct gfsi_worker_version *cached = w->fetch->extent->version;

    if (cached->exact[0] != '\0' && w->exact[0] != '\0' && strcmp(cached->exact, w->exact) != 0) {
        return gfs_err_set(&w->err, GFS_ECHANGED, "%s: changed: version %s is not %s", w->path,
                           w->exact, cached->exact);
    }
    if (!gfsi_worker_object_is_leaving(&w->fetch->extent->object)) {
        memcpy(cached->exact, w->exact, sizeof(cached->exact));
        cached->pinned = true;
    }
    return 0;
}

int gfsi_worker_work_read_and_pin(struct gfsi_worker_store *store, struct gfsi_worker_work *w,
                                  uint64_t from, uint64_t to)
{
    int rc = read_part(store, w, from, to);

    rc = rc != 0 ? rc : gfsi_worker_work_pin(store, w);
    if (rc < 0) {
        return rc;
    }
    w->pinned = true;
    if (w->exact[0] != '\0') {
        memcpy(w->version, w->exact, sizeof(w->version));
    }
    return 0;
}

static int read_part_first(struct gfsi_worker_store *store, struct gfsi_worker_work *w)
{
    struct gfsi_worker_waits ready = STAILQ_HEAD_INITIALIZER(ready);
    int rc = gfsi_worker_work_read_and_pin(store, w, w->part, w->part_end);

    if (rc < 0) {
        return rc;
    }
    pthread_mutex_lock(&store->mutex);
    rc = gfsi_worker_work_compare(w);
    if (rc == 0 && !STAILQ_EMPTY(&w->fetch->waits)) {
        gfsi_worker_work_hand_out_part(store, w, w->part, w->part_end, false, &ready);
    }
    pthread_mutex_unlock(&store->mutex);
    gfsi_worker_reads_end(&ready);
    return rc;
}

void gfsi_worker_work_sum(const struct gfsi_worker_store *store, struct gfsi_worker_work *w)
{
    gfsi_worker_units_compute(store, w->data->data, w->summed, w->len, w->units);
    w->crc = gfsi_worker_units_join(store, w->units, w->len);
}

int gfsi_worker_work_read(struct gfsi_worker_store *store, struct gfsi_worker_work *w)
{
    int rc = w->part_end > 0 ? read_part_first(store, w) : 0;

    if (rc == 0 && w->part_end < w->len) {
        rc = read_part(store, w, w->part_end, w->len);
    }
    if (rc == 0 && w->part > 0) {
        rc = read_part(store, w, 0, w->part);
    }
    if (rc == 0) {
        gfsi_worker_work_sum(store, w);
        rc = gfsi_worker_work_pin(store, w);
    }
    return rc;
}

/* ---- into the file -------------------------------------------------------------------------- */

#define WARN_NS (10 * GFS_NS_PER_S)

/* A disk that is full or broken fails many times a second: one line in ten seconds says how often. */
static void warn_not_cached(struct gfsi_worker_store *store, struct gfsi_worker_dir *dir,
                            const struct gfs_err *err)
{
    int64_t now = gfs_clock_mono();

    pthread_mutex_lock(&store->mutex);

    uint64_t n = ++dir->not_cached;
    bool due = dir->warned == 0 || now - dir->warned > WARN_NS;

    if (due) {
        dir->warned = now;
        dir->not_cached = 0;
    }
    pthread_mutex_unlock(&store->mutex);
    if (due) {
        gfs_warn("worker", "blocks not cached", "dir=%s blocks=%" PRIu64 " error=%s",
                 GFS_Q(dir->folder), n, GFS_Q(err->text));
    }
}

/* The room that was taken before the bytes came is exchanged for one in a pack. */
static int put_into_pack(struct gfsi_worker_store *store, struct gfsi_worker_work *w,
                         struct gfs_err *err)
{
    pthread_mutex_lock(&store->mutex);
    gfsi_worker_space_unreserve(&w->dir->space, w->reserved);
    w->reserved = 0;

    bool room = gfsi_worker_packs_reserve(
        w->dir, (uint32_t)w->len, w->extra ? GFSI_PRIORITY_EXTRA : GFSI_PRIORITY_NORMAL, &w->room);

    pthread_mutex_unlock(&store->mutex);
    w->room.crc = w->crc;
    return room ? gfsi_worker_object_fill(&w->room.pack->object, w->data->data, w->len,
                                          w->room.offset, err)
                : gfs_err_set(err, GFS_ENOSPC, "no space in the cache");
}

/* A full or broken disk does not fail the read: the bytes go out from memory. */
bool gfsi_worker_work_write(struct gfsi_worker_store *store, struct gfsi_worker_work *w)
{
    struct gfs_err err = GFS_ERR_INIT;

    if (w->written == w->len ||
        (w->small ? put_into_pack(store, w, &err)
                  : gfsi_worker_object_fill(&w->fetch->extent->object, w->data->data, w->len, w->at,
                                            &err)) == 0) {
        return true;
    }
    gfs_metric_add(store->metrics.write_errors, 1);
    warn_not_cached(store, w->dir, &err);
    if (err.code == GFS_ENOENT && !w->small) {
        pthread_mutex_lock(&store->mutex);
        gfsi_worker_object_leave(&w->fetch->extent->object); /* its file was removed */
        pthread_mutex_unlock(&store->mutex);
    }
    return false;
}
