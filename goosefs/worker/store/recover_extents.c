/* What a restart finds. Records whose file is there become extents again; files without a record,
 * and records without a file, are deleted. When the machine was booted since, the disk may not have
 * kept the order between index and data: every block is unchecked until it matched its CRC. */
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <gfs/base/auto.h>

#include "store/backing.h"
#include "store/recover.h"

struct walk {
    struct gfsi_worker_recovery *recovery;
    struct gfs_buf extents; /* of struct gfsi_worker_extent *, in the state NEW */
};

static int drop(struct gfsi_worker_recovery *recovery, const unsigned char *key)
{
    recovery->dropped_records++;
    return gfsi_worker_dir_change(recovery->dir, key, NULL) ? 0 : GFS_ENOMEM;
}

static bool record_fits(const struct gfsi_worker_store *store, const struct gfsi_worker_record *r)
{
    if (r->block_size != store->config.block_size || r->extent_size != store->config.extent_size ||
        r->file_length == 0 || r->extent > (r->file_length - 1) / r->extent_size) {
        return false;
    }

    uint64_t length = gfsi_worker_extent_length(store, r->file_length, r->extent);

    return r->n_blocks == (length + r->block_size - 1) / r->block_size;
}

static bool punch_blocks(int fd, const struct gfsi_worker_extent *extent)
{
    const uint64_t size = extent->object.store->config.block_size;
    bool done = true;

    for (uint32_t i = 0; i < extent->n_blocks && done; i++) {
        done = extent->blocks[i] != GFSI_BLOCK_EMPTY ||
               gfsi_worker_backing_punch(fd, extent->object.offset + i * size, size);
    }
    return done;
}

/* Frees what a killed worker had written and not recorded yet: nobody would count it. False when the
 * file system can't do that, or when a client has the file open: it may be about to read just that. */
static bool punch_empty(const char *path, const struct gfsi_worker_extent *extent)
{
    int fd gfs_auto_fd = open(path, O_WRONLY | O_CLOEXEC | O_NOFOLLOW);

    return fd >= 0 && !gfsi_worker_is_open_elsewhere(fd) && punch_blocks(fd, extent);
}

/* The same for a backing file, where whole ranges may have no extent. */
static bool punch_backing(struct gfsi_worker_version *version,
                          const struct gfsi_worker_backing *backing)
{
    const uint64_t size = backing->dir->store->config.extent_size;
    const struct gfsi_worker_extent *extent = NULL;
    char path[GFSI_STORE_PATH];
    uint64_t bytes = 0;

    LIST_FOREACH(extent, &version->extents, in_version)
    {
        bytes += extent->object.backing == backing ? extent->object.space.bytes : 0;
    }
    if (bytes >= version->length) {
        return true;
    }
    gfsi_worker_backing_path(backing, path);

    int fd gfs_auto_fd = open(path, O_WRONLY | O_CLOEXEC | O_NOFOLLOW);
    bool done = fd >= 0 && gfsi_worker_is_open_here_only(fd);

    for (uint32_t i = 0; i * size < version->length && done; i++) {
        done = backing->taken[i] || gfsi_worker_backing_punch(fd, i * size, size);
    }
    LIST_FOREACH(extent, &version->extents, in_version)
    {
        done = done && (extent->object.backing != backing || punch_blocks(fd, extent));
    }
    return done;
}

/* Finds the file of an extent whose blocks take `bytes` and reach to `end`. */
static bool has_file(struct gfsi_worker_extent *extent, uint64_t bytes, uint64_t end)
{
    struct gfsi_worker_object *object = &extent->object;
    char path[GFSI_STORE_PATH];
    struct stat st;
    uint64_t seq = 0;
    const uint64_t spare = object->dir->is_xfs ? GFSI_SPACE_UNIT : 0; /* its block beyond the end */

    object->type->path(object, path);
    if (gfsi_worker_backing_claimed(path, &seq) && gfsi_worker_backing_join(extent, seq)) {
        object->backing->made = true;
        gfsi_worker_backing_path(object->backing, path);
    }
    return lstat(path, &st) == 0 && S_ISREG(st.st_mode) &&
           (uint64_t)st.st_size >= object->offset + end &&
           (object->backing != NULL || (uint64_t)st.st_blocks * 512 <= bytes + spare ||
            punch_empty(path, extent));
}

/* Fills the extent from its record. Its file must reach as far as its last block, else the
 * extent is of no use and has no bytes. */
static void restore(struct gfsi_worker_extent *extent, const struct gfsi_worker_record *r,
                    bool booted)
{
    struct gfsi_worker_object *object = &extent->object;
    uint64_t end = 0;
    uint64_t bytes = 0;

    for (uint32_t i = 0; i < r->n_blocks; i++) {
        if (r->blocks[i] == GFSI_BLOCK_EMPTY) {
            continue;
        }

        uint64_t len = gfsi_worker_block_length(extent, i);
        bool valid = r->blocks[i] == GFSI_BLOCK_VALID && !booted && extent->version->pinned;

        extent->crcs[i] = gfsi_worker_record_crc(r, i);
        extent->blocks[i] = valid ? GFSI_BLOCK_VALID : GFSI_BLOCK_UNCHECKED;
        extent->n_valid += valid ? 1 : 0;
        bytes += gfsi_worker_space_round(len);
        end = (uint64_t)i * r->block_size + len;
    }
    extent->recorded_stamp = object->space.stamp = r->stamp > 0 ? r->stamp : 1;
    object->space.priority = r->extra ? GFSI_PRIORITY_EXTRA : GFSI_PRIORITY_NORMAL;
    object->made = true;
    object->handed_out = true; /* perhaps, by the process before this one */
    if (has_file(extent, bytes, end)) {
        object->space.bytes = bytes;
    }
}

static int visit_record(void *arg, const unsigned char *key, const void *value, size_t len)
{
    struct walk *walk = arg;
    struct gfsi_worker_dir *dir = walk->recovery->dir;
    struct gfsi_worker_store *store = dir->store;
    struct gfsi_worker_record r;

    if (gfsi_worker_record_decode(key, value, len, &r) < 0 || !record_fits(store, &r)) {
        return drop(walk->recovery, key);
    }

    struct gfsi_worker_version *version =
        gfsi_worker_version_add(store, r.inode_id, r.version_id, r.file_length);

    if (version == NULL) {
        return GFS_ENOMEM;
    }
    if (LIST_EMPTY(&version->extents)) {
        memcpy(version->exact, r.exact, sizeof(version->exact));
        version->pinned = r.pinned;
    }

    /* Of two directories that have it, or that disagree about the version, the first one wins. */
    if (version->length != r.file_length || strcmp(version->exact, r.exact) != 0 ||
        gfsi_worker_extent_find(version, r.extent) != NULL) {
        return drop(walk->recovery, key);
    }

    struct gfsi_worker_extent *extent = gfsi_worker_extent_new(dir, version, r.extent, r.seq);

    if (extent == NULL) {
        return GFS_ENOMEM;
    }
    restore(extent, &r, walk->recovery->booted);
    store->next_seq = r.seq >= store->next_seq ? r.seq + 1 : store->next_seq;
    store->stamp = r.stamp >= store->stamp ? r.stamp + 1 : store->stamp;
    if (gfs_buf_append(&walk->extents, &extent, sizeof(struct gfsi_worker_extent *)) < 0) {
        gfsi_worker_object_move(&extent->object, GFSI_STATE_FILLING); /* so that it is freed */
        return GFS_ENOMEM;
    }
    return 0;
}

static int by_stamp(const void *a, const void *b)
{
    const struct gfsi_worker_extent *const *x = a;
    const struct gfsi_worker_extent *const *y = b;

    return ((*x)->recorded_stamp > (*y)->recorded_stamp) -
           ((*x)->recorded_stamp < (*y)->recorded_stamp);
}

/* Enters the extents in the order of their last use. */
static void enter(const struct walk *walk)
{
    struct gfsi_worker_extent **extents = (struct gfsi_worker_extent **)(void *)walk->extents.data;
    const size_t n = walk->extents.len / sizeof(struct gfsi_worker_extent *);

    if (n > 0) {
        qsort((void *)extents, n, sizeof(struct gfsi_worker_extent *), by_stamp);
    }
    for (size_t i = 0; i < n; i++) {
        struct gfsi_worker_object *object = &extents[i]->object;

        gfsi_worker_object_move(object, GFSI_STATE_FILLING);
        if (object->space.bytes == 0) {
            gfsi_worker_object_leave(object);
            continue;
        }
        walk->recovery->extents++;
        if (extents[i]->n_valid == extents[i]->n_blocks) {
            gfsi_worker_object_move(object, GFSI_STATE_CLEAN);
        }
        if (extents[i]->n_valid > 0) {
            gfsi_worker_version_changed(object->store, extents[i]->version);
        }
        if (walk->recovery->booted) {
            gfsi_worker_object_mark_stale(object);
        }
    }
}

/* Whether a file is the backing file of extents. If it can't be made to hold only their blocks, they leave. */
static bool is_backing(const struct gfsi_worker_dir *dir, const char *name)
{
    uint64_t inode = 0;
    uint64_t version_id = 0;
    uint64_t seq = 0;
    struct gfsi_worker_version *version =
        gfsi_worker_backing_named(name, &inode, &version_id, &seq)
            ? gfsi_worker_version_find(dir->store, inode, version_id)
            : NULL;
    const struct gfsi_worker_backing *backing =
        version != NULL ? gfsi_worker_backing_of(version) : NULL;

    if (backing == NULL || backing->dir != dir || backing->seq != seq) {
        return false;
    }
    if (!punch_backing(version, backing)) {
        gfsi_worker_version_drop(dir->store, inode, version_id);
    }
    return true;
}

/* Whether a file's name, "INODE-VERSION-NUMBER-SEQ", is that of an extent. */
static bool known(const struct gfsi_worker_dir *dir, const char *name)
{
    uint64_t inode = 0;
    uint64_t version = 0;
    uint64_t seq = 0;
    uint32_t number = 0;
    int end = 0;

    if (sscanf(name, "%" SCNx64 "-%" SCNx64 "-%" SCNx32 "-%" SCNx64 "%n", &inode, &version, &number,
               &seq, &end) != 4 ||
        name[end] != '\0') {
        return false;
    }

    const struct gfsi_worker_extent *extent =
        gfsi_worker_extent_find(gfsi_worker_version_find(dir->store, inode, version), number);

    return extent != NULL && extent->seq == seq && extent->object.dir == dir;
}

/* Deletes the file of a fetch that was not recorded, or whose record did not survive. */
static int visit_file(void *arg, int dir_fd, const char *dir_path, const char *name)
{
    struct gfsi_worker_recovery *recovery = arg;

    (void)dir_path;
    if (!known(recovery->dir, name) && !is_backing(recovery->dir, name)) {
        unlinkat(dir_fd, name, 0);
        recovery->dropped_files++;
    }
    return 0;
}

int gfsi_worker_recover_extents(struct gfsi_worker_recovery *recovery, struct gfs_err *err)
{
    struct walk walk = {.recovery = recovery};

    gfs_buf_init(&walk.extents, SIZE_MAX);

    const int rc = gfsi_worker_index_walk(recovery->dir->index, visit_record, &walk, err);

    enter(&walk);
    gfs_buf_fini(&walk.extents);
    if (rc < 0) {
        return rc == GFS_ENOMEM ? gfs_err_set(err, rc, "out of memory") : rc;
    }
    return gfsi_worker_dir_scan(recovery->dir, "extents", true, visit_file, recovery, err);
}
