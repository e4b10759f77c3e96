/* What `goosefs fs pin` wants is spared by eviction. A load marks it, and the leader says which marks count. No disk has
 * them: after a restart the leader runs that load again. docs/decisions/026-pins-and-ttl.md */
#include <stdlib.h>
#include <unistd.h>

#include <gfs/base/auto.h>

#include "packs_priv.h"
#include "written_priv.h"

/* False: it is a small file in a pack that has no mark. */
static bool mark_in_place(struct gfsi_worker_read *read, uint64_t mark)
{
    struct gfsi_worker_dir *dirs = read->store->dirs;
    struct gfsi_worker_pack *pack = read->place.pack;
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&read->store->mutex);

    if (pack != NULL) {
        const bool moves = pack->space.spared == 0 && mark >= dirs[pack->dir].space.spared_from;

        if (!moves) {
            gfsi_worker_space_spare(&dirs[pack->dir].space, &pack->space, mark);
        }
        return !moves;
    }
    if (read->written != NULL && read->written->clean) {
        gfsi_worker_space_spare(&dirs[read->written->dir].space, &read->written->space, mark);
    } else if (read->written != NULL) {
        read->written->spares = mark;
    }
    for (size_t i = 0; i < read->n_extents; i++) {
        gfsi_worker_space_spare(&dirs[read->extents[i]->dir].space, &read->extents[i]->space, mark);
    }
    return true;
}

/* Spared small files have packs of their own. Else one file in each pack would keep the whole cache. */
static int move_to_spared(struct gfsi_worker_store *store, const struct gfsi_worker_place *place,
                          uint64_t mark, struct gfs_err *err)
{
    struct gfsi_worker_piece piece;

    pthread_mutex_lock(&store->mutex);

    const struct gfsi_worker_packed file = place->pack->files[place->number];

    pthread_mutex_unlock(&store->mutex);

    char *data gfs_auto_free = malloc(file.length);
    int rc = data == NULL ? gfs_err_set(err, GFS_ENOMEM, "out of memory")
                          : gfsi_worker_place_piece(store, place, 0, file.length, &piece, err);

    if (rc < 0) {
        return rc;
    }
    if (pread(piece.fd, data, file.length, (off_t)piece.offset) != (ssize_t)file.length) {
        return gfs_err_set(err, GFS_EIO, "its pack can't be read");
    }
    for (size_t i = 0; i < store->n_dirs; i++) {
        const uint32_t dir = (uint32_t)((place->pack->dir + i) % store->n_dirs);

        if (gfsi_worker_packs_put(store, dir, file.inode_id, file.version_id, data, file.length,
                                  mark)) {
            return 0;
        }
    }
    return gfs_err_set(err, GFS_ENOSPC, "the worker has no room beside the other pinned files");
}

int gfsi_worker_read_spare(struct gfsi_worker_read *read, uint64_t mark, struct gfs_err *err)
{
    return mark_in_place(read, mark) ? 0 : move_to_spared(read->store, &read->place, mark, err);
}

void gfsi_worker_store_spare_from(struct gfsi_worker_store *store, uint64_t from)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&store->mutex);

    for (size_t i = 0; i < store->n_dirs; i++) {
        gfsi_worker_space_spare_from(&store->dirs[i].space, from);
    }
}
