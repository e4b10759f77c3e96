/* The bytes of small files: into their slots, and out of them. */
#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/crc32c.h>
#include <gfs/base/log.h>

#include "store/disk_errors.h"
#include "store/store_priv.h"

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

static bool matches(int fd, const struct gfsi_worker_packed *file)
{
    char *data gfs_auto_free = malloc(file->length);
    ssize_t n = data != NULL ? pread(fd, data, file->length, file->offset) : -1;

    return n == file->length && gfs_crc32c(0, data, file->length) == file->crc;
}

int gfsi_worker_place_piece(const struct gfsi_worker_place *place, uint64_t offset, size_t length,
                            struct gfsi_worker_piece *out, struct gfs_err *err)
{
    struct gfsi_worker_pack *pack = place->pack;
    struct gfsi_worker_store *store = pack->object.store;
    int fd = gfsi_worker_object_open_intact(&pack->object, err);

    if (fd == GFS_ENOMEM) { /* out of descriptors, which passes */
        return GFS_EBUSY;
    }
    pthread_mutex_lock(&store->mutex);

    struct gfsi_worker_packed file = pack->files[place->number];

    pthread_mutex_unlock(&store->mutex);

    bool good = fd >= 0 && (file.checked || matches(fd, &file));

    if (!good && fd != GFS_EABORTED) { /* else the pack has left, with a warning */
        gfs_metric_add(store->metrics.crc_errors, 1);
        gfs_warn("worker", "small file is damaged or gone, fetched again",
                 "dir=%s pack=%" PRIx64 " inode=%" PRIu64, GFS_Q(pack->object.dir->folder),
                 pack->seq, file.inode_id);
    }
    if (!good || !file.checked) {
        pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&store->mutex);

        if (good) {
            pack->files[place->number].checked = 1;
        } else {
            gfsi_worker_place_drop(place);
        }
    }
    *out = (struct gfsi_worker_piece){.fd = fd, .offset = file.offset + offset, .len = length};
    return good ? 1 : gfs_err_set(err, GFS_EABORTED, "its file is damaged or gone");
}

bool gfsi_worker_place_copy(const struct gfsi_worker_place *place, uint64_t offset, size_t length,
                            char *out)
{
    struct gfsi_worker_object *object = &place->pack->object;

    pthread_mutex_lock(&object->store->mutex);

    const struct gfsi_worker_packed file = place->pack->files[place->number];

    pthread_mutex_unlock(&object->store->mutex);
    return file.checked && gfsi_worker_object_copy_now(object, file.offset + offset, length, out);
}
