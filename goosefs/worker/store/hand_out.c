/* Descriptors of complete data for clients on this machine: of an extent, or of a backing file that has all extents.
 *
 * The kernel serves programs from such a descriptor, and compares no checksum. So each extent must have been read back since
 * the disk took it and since this process started, and the file must not have changed since the last of them was. */
#include <inttypes.h>
#include <stdlib.h>

#include <gfs/base/auto.h>
#include <gfs/base/log.h>

#include "store/backing.h"
#include "store/block_checksums.h"
#include "store/disk_errors.h"
#include "store/store_priv.h"

/* Locked. Pins the extents of the file that `extent` is in, if they fill it and are clean. Returns how many; 0: none is pinned. */
static size_t pin_complete(struct gfsi_worker_extent *extent, struct gfsi_worker_extent **out,
                           size_t max)
{
    const struct gfsi_worker_backing *backing = extent->object.backing;
    struct gfsi_worker_extent *each = NULL;
    size_t n = 0;

    LIST_FOREACH(each, &extent->version->extents, in_version)
    {
        if ((backing != NULL ? each->object.backing == backing : each == extent) &&
            each->object.state == GFSI_STATE_CLEAN && n < max) {
            out[n++] = each;
        }
    }
    if (n == 0 || (backing != NULL && n < max)) {
        return 0;
    }
    for (size_t i = 0; i < n; i++) {
        gfsi_worker_object_use(&out[i]->object);
        out[i]->object.read = true;
    }
    return n;
}

/* Locked. The bytes of those extents that have yet to be read back. */
static uint64_t count_unverified(struct gfsi_worker_extent **extents, size_t n, int64_t ctime_ns)
{
    uint64_t bytes = 0;
    bool is_unchanged = false;

    for (size_t i = 0; i < n; i++) {
        bytes += extents[i]->verified_ctime_ns == 0 ? extents[i]->length : 0;
        is_unchanged = is_unchanged || extents[i]->verified_ctime_ns == ctime_ns;
    }
    if (bytes > 0 || is_unchanged) {
        return bytes;
    }
    for (size_t i = 0; i < n; i++) {
        extents[i]->verified_ctime_ns = 0;
        bytes += extents[i]->length;
    }
    return bytes;
}

/* Reads small files back at once, and has the scrubber do so for the others. GFS_EPRECONDITION: they are not verified yet. */
static int verify(struct gfsi_worker_extent **extents, size_t n, int fd, struct gfs_err *err)
{
    const int64_t ctime_ns = gfsi_worker_file_ctime_ns(fd);
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&extents[0]->object.store->mutex);
    const uint64_t bytes = count_unverified(extents, n, ctime_ns);

    for (size_t i = 0; i < n && bytes > 0; i++) {
        struct gfsi_worker_scrub_cursor cursor = {.is_done = extents[i]->verified_ctime_ns != 0};

        if (!cursor.is_done && bytes > GFSI_VERIFY_AT_OPEN_MAX) {
            gfsi_worker_scrub_want(&extents[i]->object);
            continue;
        }
        pthread_mutex_unlock(guard);
        while (!cursor.is_done) {
            (void)gfsi_worker_extent_scrub(&extents[i]->object, &cursor);
        }
        pthread_mutex_lock(guard);
    }
    return count_unverified(extents, n, ctime_ns) == 0
               ? 0
               : gfs_err_set(err, GFS_EPRECONDITION, "extent is not verified yet");
}

/* Takes the caller's pins. */
static int hand_out(struct gfsi_worker_extent **extents, size_t n, int *out_fd, struct gfs_err *err)
{
    const int fd = gfsi_worker_object_open_intact(&extents[0]->object, err);
    int rc = fd < 0 ? fd : verify(extents, n, fd, err);

    rc = rc < 0 ? rc : gfsi_worker_object_hand_out(&extents[0]->object, out_fd, err);

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&extents[0]->object.store->mutex);

    for (size_t i = 0; i < n; i++) {
        struct gfsi_worker_object *object = &extents[i]->object;

        object->handed_out = object->handed_out || rc == 0;
        if (rc < 0 && rc != GFS_EBUSY && rc != GFS_ENOMEM && rc != GFS_EPRECONDITION) {
            gfsi_worker_object_leave(
                object); /* its file was removed or is damaged: fetch it again */
        }
        gfsi_worker_object_unpin(object);
    }
    return rc;
}

int gfsi_worker_store_open_extent(struct gfsi_worker_store *store,
                                  const struct gfsi_worker_target *target, int *out_fd,
                                  struct gfs_data_opened *opened, struct gfs_err *err)
{
    struct gfsi_worker_target whole = *target;
    const uint32_t number = (uint32_t)(target->offset / store->config.extent_size);

    whole.length = 1;
    whole.opens = true;

    const int rc = gfsi_worker_target_check(store, &whole, err);

    if (rc < 0) {
        return rc;
    }
    whole.offset = number * store->config.extent_size;
    whole.length = gfsi_worker_extent_length(store, target->file_length, number);

    const uint64_t all = (target->file_length - 1) / store->config.extent_size + 1;
    const size_t max = all <= GFSI_BACKING_EXTENTS_MAX ? (size_t)all : 1;
    void *list gfs_auto_free = calloc(max, sizeof(struct gfsi_worker_extent *));
    struct gfsi_worker_extent **extents = (struct gfsi_worker_extent **)list;

    if (extents == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }
    pthread_mutex_lock(&store->mutex);

    struct gfsi_worker_version *version =
        gfsi_worker_version_find(store, target->inode_id, target->version_id);
    struct gfsi_worker_extent *extent = gfsi_worker_extent_find(
        version != NULL && version->length == target->file_length ? version : NULL, number);
    const size_t n =
        extent != NULL && store->n_held < GFSI_HELD_MAX ? pin_complete(extent, extents, max) : 0;

    pthread_mutex_unlock(&store->mutex);
    gfs_debug("worker", n > 0 ? "extent is handed out" : "extent is not complete",
              "inode=%" PRIu64 " version=%" PRIu64 " extent=%" PRIu32, target->inode_id,
              target->version_id, number);
    if (n > 0) {
        opened->extent_offset = n > 1 ? 0 : whole.offset;
        opened->extent_length = n > 1 ? target->file_length : whole.length;
        return hand_out(extents, n, out_fd, err);
    }
    if (target->length == 0) { /* when the queue is full, the client asks again */
        gfsi_worker_store_load(store, &whole, NULL);
    }
    return gfs_err_set(err, GFS_EPRECONDITION, "extent is not complete yet");
}
