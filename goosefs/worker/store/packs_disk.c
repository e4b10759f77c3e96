/* The bytes of small files: into their slots, and out of them. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/crc32c.h>
#include <gfs/base/log.h>

#include "store/disk_errors.h"
#include "store/store_priv.h"

#define COPY_MAX   (128U << 10) /* bytes of a file that a thread verifies which must not wait */
#define SCRUB_STEP (1U << 20)

bool gfsi_worker_packs_put(struct gfsi_worker_dir *dir, uint64_t inode_id, uint64_t version_id,
                           const char *data, uint32_t length, uint64_t mark)
{
    struct gfsi_worker_room room = {.pack = NULL};
    struct gfsi_worker_place place;

    gfsi_worker_dir_evict(dir, gfsi_worker_space_round(length), GFSI_NEED_CACHE);
    pthread_mutex_lock(&dir->store->mutex);

    bool ok = gfsi_worker_packs_reserve(
        dir, length, mark != 0 ? GFSI_PRIORITY_SPARED : GFSI_PRIORITY_NORMAL, &room);

    if (ok) {
        gfsi_worker_space_spare(&dir->space, &room.pack->object.space, mark);
    }
    pthread_mutex_unlock(&dir->store->mutex);
    if (!ok) {
        return false;
    }
    room.crc = gfs_crc32c(0, data, length);
    ok = gfsi_worker_object_fill(&room.pack->object, data, length, room.offset, NULL) == 0;

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&dir->store->mutex);

    ok = ok && gfsi_worker_packs_enter(&room, inode_id, version_id, false, &place);
    gfsi_worker_object_unpin(&room.pack->object);
    return ok;
}

static struct gfsi_worker_packed file_at(const struct gfsi_worker_place *place)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&place->pack->object.store->mutex);

    return place->pack->files[place->number];
}

static int drop_damaged(const struct gfsi_worker_place *place, struct gfs_err *err)
{
    struct gfsi_worker_pack *pack = place->pack;
    struct gfsi_worker_store *store = pack->object.store;
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&store->mutex);
    const struct gfsi_worker_packed *file = &pack->files[place->number];

    if (!file->dropped && !pack->object.refused) { /* else there was a warning */
        if (file->checked || !pack->object.dir->booted) {
            gfsi_worker_store_count_damage(store);
        } else { /* a power failure may have lost it */
            gfs_metric_add(store->metrics.crc_errors, 1);
        }
        gfs_warn("worker", "small file is damaged or gone, fetched again",
                 "dir=%s pack=%" PRIx64 " inode=%" PRIu64, GFS_Q(pack->object.dir->folder),
                 pack->seq, file->inode_id);
    }
    gfsi_worker_place_drop(place);
    return gfs_err_set(err, GFS_EABORTED, "its file is damaged or gone");
}

static int open_pack(const struct gfsi_worker_place *place, struct gfs_err *err)
{
    const int fd = gfsi_worker_object_open_intact(&place->pack->object, err);

    if (fd == GFS_ENOMEM) { /* out of descriptors, which passes */
        return GFS_EBUSY;
    }
    return fd >= 0 ? fd : drop_damaged(place, err);
}

int gfsi_worker_place_load(const struct gfsi_worker_place *place, char **out, struct gfs_err *err)
{
    const struct gfsi_worker_packed file = file_at(place);
    const int fd = open_pack(place, err);
    char *data gfs_auto_free = fd >= 0 ? malloc(file.length) : NULL;

    if (data == NULL) {
        return fd < 0 ? fd : gfs_err_set(err, GFS_EBUSY, "out of memory");
    }
    if (pread(fd, data, file.length, file.offset) != file.length ||
        gfs_crc32c(0, data, file.length) != file.crc) {
        return drop_damaged(place, err);
    }

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&place->pack->object.store->mutex);

    place->pack->files[place->number].checked = 1;
    *out = GFS_TAKE_PTR(data);
    return 0;
}

int gfsi_worker_place_piece(const struct gfsi_worker_place *place, uint64_t offset, size_t length,
                            struct gfsi_worker_piece *out, struct gfs_err *err)
{
    const struct gfsi_worker_packed file = file_at(place);
    char *data gfs_auto_free = NULL;
    const int rc = file.checked ? 0 : gfsi_worker_place_load(place, &data, err);
    const int fd = rc < 0 ? rc : open_pack(place, err);

    *out = (struct gfsi_worker_piece){.fd = fd, .offset = file.offset + offset, .len = length};
    return fd < 0 ? fd : 1;
}

int gfsi_worker_place_checksum(const struct gfsi_worker_place *place, uint64_t offset,
                               size_t length, bool verifies, uint32_t *out, struct gfs_err *err)
{
    const struct gfsi_worker_packed file = file_at(place);
    char *data gfs_auto_free = NULL;

    if (length == file.length && !verifies) {
        *out = file.crc;
        return 0;
    }

    const int rc = gfsi_worker_place_load(place, &data, err);

    if (rc == 0) {
        *out = gfs_crc32c(0, data + offset, length);
    }
    return rc;
}

bool gfsi_worker_place_copy(const struct gfsi_worker_place *place, uint64_t offset, size_t length,
                            char *out)
{
    const struct gfsi_worker_packed file = file_at(place);
    char *data gfs_auto_free = file.length <= COPY_MAX ? malloc(file.length) : NULL;

    if (data == NULL ||
        !gfsi_worker_object_copy_now(&place->pack->object, file.offset, file.length, data) ||
        gfs_crc32c(0, data, file.length) != file.crc) {
        return false;
    }
    memcpy(out, data + offset, length);
    return true;
}

uint64_t gfsi_worker_pack_scrub(struct gfsi_worker_object *object,
                                struct gfsi_worker_scrub_cursor *cursor)
{
    struct gfsi_worker_pack *pack = (struct gfsi_worker_pack *)object;
    uint64_t bytes = 0;

    while (bytes < SCRUB_STEP) {
        const struct gfsi_worker_place place = {pack, (uint32_t)cursor->at};
        char *data gfs_auto_free = NULL;

        pthread_mutex_lock(&object->store->mutex);
        cursor->is_done = cursor->at >= pack->n || gfsi_worker_object_is_leaving(object);
        pthread_mutex_unlock(&object->store->mutex);
        if (cursor->is_done) {
            break;
        }

        const struct gfsi_worker_packed file = file_at(&place);

        if (!file.dropped) {
            (void)gfsi_worker_place_load(&place, &data, NULL);
            bytes += gfsi_worker_space_round(file.length);
        }
        cursor->at++;
    }
    return bytes;
}
