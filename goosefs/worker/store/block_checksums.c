#include "store/block_checksums.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/uio.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/crc32c.h>
#include <gfs/base/file.h>
#include <gfs/base/log.h>

#include "store/backing.h"
#include "store/columns.h"
#include "store/disk_errors.h"
#include "store/store_priv.h"

#define UNIT_MAX   (GFS_DATA_READ_MAX / GFSI_BLOCK_UNITS)
#define BLOCK_CRCS (GFSI_BLOCK_UNITS * sizeof(uint32_t)) /* bytes */
#define FILE_MAX                                                                                   \
    (UINT64_C(1) << 40) /* extents that wrap around to the same place only lose the shortcut */

static uint64_t lesser(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

/* ---- the units' checksums ------------------------------------------------------------------- */

int gfsi_worker_units_open(const struct gfsi_worker_dir *dir)
{
    char path[GFSI_STORE_PATH];

    snprintf(path, sizeof(path), "%s/unit_checksums", dir->folder);

    const int fd = open(path, O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW, 0600);

    unlink(path); /* not all file systems have O_TMPFILE */
    return fd;
}

uint64_t gfsi_worker_unit_size(const struct gfsi_worker_store *store)
{
    return store->config.block_size / GFSI_BLOCK_UNITS;
}

static size_t count_units(const struct gfsi_worker_store *store, uint64_t length)
{
    return (size_t)((length + gfsi_worker_unit_size(store) - 1) / gfsi_worker_unit_size(store));
}

static uint64_t room_of_extent(const struct gfsi_worker_store *store)
{
    return store->config.extent_size / store->config.block_size * BLOCK_CRCS;
}

static off_t place_of(const struct gfsi_worker_extent *extent, uint32_t block)
{
    return (off_t)(extent->seq * room_of_extent(extent->object.store) % FILE_MAX +
                   block * BLOCK_CRCS);
}

void gfsi_worker_units_compute(const struct gfsi_worker_store *store, const char *data,
                               uint64_t from, uint64_t to, uint32_t crcs[GFSI_BLOCK_UNITS])
{
    const uint64_t unit = gfsi_worker_unit_size(store);

    for (uint64_t at = from; at < to; at += unit) {
        crcs[at / unit] = gfs_crc32c(0, data + at, (size_t)lesser(unit, to - at));
    }
}

uint32_t gfsi_worker_units_join(const struct gfsi_worker_store *store,
                                const uint32_t crcs[GFSI_BLOCK_UNITS], uint64_t length)
{
    const uint64_t unit = gfsi_worker_unit_size(store);
    uint32_t crc = 0;

    for (uint64_t at = 0; at < length; at += unit) {
        crc = gfs_crc32c_join(crc, crcs[at / unit], lesser(unit, length - at));
    }
    return crc;
}

bool gfsi_worker_units_store(const struct gfsi_worker_extent *extent, uint32_t block, uint64_t from,
                             uint64_t to, const uint32_t crcs[GFSI_BLOCK_UNITS])
{
    const size_t first = count_units(extent->object.store, from);
    const size_t size = (count_units(extent->object.store, to) - first) * sizeof(*crcs);

    return pwrite(extent->object.dir->units_fd, crcs + first, size,
                  place_of(extent, block) + (off_t)(first * sizeof(*crcs))) == (ssize_t)size;
}

/* A checksum that is missing is 0. `flags`: of preadv2. */
static void load_units(const struct gfsi_worker_extent *extent, uint32_t block, int flags,
                       uint32_t crcs[GFSI_BLOCK_UNITS])
{
    const struct iovec iov = {.iov_base = crcs, .iov_len = BLOCK_CRCS};

    memset(crcs, 0, BLOCK_CRCS);
    [[maybe_unused]] const ssize_t n =
        preadv2(extent->object.dir->units_fd, &iov, 1, place_of(extent, block), flags);
}

/* `bytes` begin at `from`. */
static bool have_crcs(const struct gfsi_worker_store *store, const char *bytes, uint64_t from,
                      uint64_t to, const uint32_t crcs[GFSI_BLOCK_UNITS])
{
    const uint64_t unit = gfsi_worker_unit_size(store);

    for (uint64_t at = from; at < to; at += unit) {
        if (gfs_crc32c(0, bytes + (at - from), (size_t)lesser(unit, to - at)) != crcs[at / unit]) {
            return false;
        }
    }
    return true;
}

bool gfsi_worker_units_match(const struct gfsi_worker_extent *extent, uint32_t block,
                             const char *data, uint64_t from, uint64_t to)
{
    uint32_t crcs[GFSI_BLOCK_UNITS];

    load_units(extent, block, 0, crcs);
    return have_crcs(extent->object.store, data + from, from, to, crcs);
}

void gfsi_worker_units_discard(struct gfsi_worker_object *extent)
{
    (void)gfsi_worker_backing_punch(extent->dir->units_fd,
                                    (uint64_t)place_of((struct gfsi_worker_extent *)extent, 0),
                                    room_of_extent(extent->store));
}

/* ---- blocks --------------------------------------------------------------------------------- */

/* What a range of a block is compared with. */
struct check {
    struct gfsi_worker_extent *extent;
    uint32_t block;
    uint64_t length; /* of the block */
    int fd;
    bool is_valid;  /* the block has a checksum, `crc` */
    bool has_units; /* so have the range's units. Else its bytes are just arriving */
    uint32_t crc;
    uint32_t units[GFSI_BLOCK_UNITS];
};

static struct check begin(struct gfsi_worker_extent *extent, uint32_t block, uint64_t from,
                          uint64_t to)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&extent->object.store->mutex);
    const bool is_valid = extent->blocks[block] == GFSI_BLOCK_VALID;

    return (struct check){
        .extent = extent,
        .block = block,
        .length = gfsi_worker_block_length(extent, block),
        .fd = extent->object.fd,
        .is_valid = is_valid,
        .has_units = is_valid || gfsi_worker_columns_have(extent, block, from, to),
        .crc = extent->crcs[block],
    };
}

static uint64_t in_extent(const struct check *c, uint64_t at)
{
    return (uint64_t)c->block * c->extent->object.store->config.block_size + at;
}

static bool read_bytes(const struct check *c, uint64_t from, uint64_t to, char *out)
{
    return gfs_pread_all(c->fd, out, (size_t)(to - from),
                         (off_t)(c->extent->object.offset + in_extent(c, from))) ==
           (ssize_t)(to - from);
}

/* Reads a valid block. If it matches, its units have their checksums from then on. */
static bool verify_block(struct check *c)
{
    const struct gfsi_worker_store *store = c->extent->object.store;
    const uint64_t unit = gfsi_worker_unit_size(store);
    uint32_t found[GFSI_BLOCK_UNITS] = {};
    char buffer[UNIT_MAX];

    for (uint64_t at = 0; at < c->length; at += unit) {
        const uint64_t end = lesser(at + unit, c->length);

        if (!read_bytes(c, at, end, buffer)) {
            return false;
        }
        found[at / unit] = gfs_crc32c(0, buffer, (size_t)(end - at));
    }
    if (gfsi_worker_units_join(store, found, c->length) != c->crc) {
        return false;
    }
    if (memcmp(found, c->units, sizeof(found)) != 0) {
        memcpy(c->units, found, sizeof(found));
        (void)gfsi_worker_units_store(c->extent, c->block, 0, c->length, found);
    }
    return true;
}

static bool sum_range(const struct check *c, uint64_t from, uint64_t to, bool verifies,
                      uint32_t *out)
{
    const struct gfsi_worker_store *store = c->extent->object.store;
    const uint64_t unit = gfsi_worker_unit_size(store);
    char buffer[UNIT_MAX];
    uint32_t crc = 0;

    for (uint64_t at = from; at < to;) {
        const uint64_t next = lesser(at - at % unit + unit, to);
        const uint64_t start = c->has_units ? at - at % unit : at;
        const uint64_t end = c->has_units ? lesser(start + unit, c->length) : next;
        const bool is_whole = c->has_units && at == start && next == end;

        if ((verifies || !is_whole || c->units[at / unit] == 0) &&
            (!read_bytes(c, start, end, buffer) ||
             (c->has_units && !have_crcs(store, buffer, start, end, c->units)))) {
            return false;
        }
        crc = is_whole ? gfs_crc32c_join(crc, c->units[at / unit], next - at)
                       : gfs_crc32c(crc, buffer + (at - start), (size_t)(next - at));
        at = next;
    }
    *out = crc;
    return true;
}

static void drop_damaged(struct gfsi_worker_extent *extent, uint32_t block)
{
    struct gfsi_worker_object *object = &extent->object;
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&object->store->mutex);
    char path[GFSI_STORE_PATH];

    if (!gfsi_worker_object_is_leaving(object)) {
        object->type->path(object, path);
        gfsi_worker_store_count_damage(object->store);
        gfs_warn("worker", "a cached block is damaged, and its extent is fetched again",
                 "path=%s block=%" PRIu32, GFS_Q(path), block);
        gfsi_worker_object_leave(object);
    }
}

bool gfsi_worker_block_checksum(struct gfsi_worker_extent *extent, uint32_t block, uint64_t from,
                                uint64_t to, bool verifies, uint32_t *out)
{
    struct check c = begin(extent, block, from, to);
    const bool is_whole = c.is_valid && to - from == c.length;
    bool is_intact = true;

    if (c.has_units && (verifies || !is_whole)) {
        load_units(extent, block, 0, c.units);
    }
    if (is_whole) {
        is_intact = !verifies || verify_block(&c);
        *out = c.crc;
    } else if (!sum_range(&c, from, to, verifies, out)) {
        is_intact = c.is_valid && verify_block(&c) && sum_range(&c, from, to, false, out);
    }
    if (!is_intact) {
        drop_damaged(extent, block);
    }
    return is_intact;
}

bool gfsi_worker_block_copy_now(struct gfsi_worker_extent *extent, uint32_t block, uint64_t from,
                                uint64_t to, char *out)
{
    struct gfsi_worker_object *object = &extent->object;
    struct check c = begin(extent, block, from, to);
    const uint64_t unit = gfsi_worker_unit_size(object->store);
    const uint64_t start = from - from % unit;
    const uint64_t end = lesser(count_units(object->store, to) * unit, c.length);
    char *bytes gfs_auto_free = c.has_units ? malloc(end - start) : NULL;

    if (bytes == NULL ||
        !gfsi_worker_object_copy_now(object, in_extent(&c, start), (size_t)(end - start), bytes)) {
        return false;
    }
    load_units(extent, block, object->dir->in_memory ? 0 : RWF_NOWAIT, c.units);
    if (!have_crcs(object->store, bytes, start, end, c.units)) {
        return false;
    }
    memcpy(out, bytes + (from - start), (size_t)(to - from));
    return true;
}

/* ---- extents -------------------------------------------------------------------------------- */

/* The pass over a complete extent begins when the disk has all its bytes, so that it permits a hand-out. */
static bool begin_pass(struct gfsi_worker_object *object, int fd,
                       struct gfsi_worker_scrub_cursor *cursor)
{
    pthread_mutex_lock(&object->store->mutex);

    const bool is_complete = object->state == GFSI_STATE_CLEAN;

    pthread_mutex_unlock(&object->store->mutex);
    if (is_complete && !gfsi_worker_object_await(object, fd)) {
        return false;
    }
    cursor->ctime_ns = is_complete ? gfsi_worker_file_ctime_ns(fd) : 0;
    return true;
}

uint64_t gfsi_worker_extent_scrub(struct gfsi_worker_object *object,
                                  struct gfsi_worker_scrub_cursor *cursor)
{
    struct gfsi_worker_extent *extent = (struct gfsi_worker_extent *)object;
    const uint32_t block = (uint32_t)cursor->at++;
    const uint64_t length = gfsi_worker_block_length(extent, block);
    const int fd = gfsi_worker_object_open_intact(object, NULL);
    const bool is_valid = begin(extent, block, 0, length).is_valid;
    uint32_t crc = 0;
    const bool is_intact =
        fd >= 0 && (block > 0 || begin_pass(object, fd, cursor)) &&
        (!is_valid || gfsi_worker_block_checksum(extent, block, 0, length, true, &crc));
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&object->store->mutex);

    cursor->is_done = !is_intact || cursor->at == extent->n_blocks;
    /* A later pass must not vouch for a change of the file that its other extents have not been read since. */
    if (is_intact && cursor->is_done && extent->verified_ctime_ns == 0) {
        extent->verified_ctime_ns = cursor->ctime_ns;
    }
    return is_valid ? length : 0;
}
