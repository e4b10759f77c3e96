/* What `goosefs fs pin` wants is spared by eviction. A load marks it, and the leader says which marks count. No disk has
 * them: after a restart the leader runs that load again. docs/decisions/026-pins-and-ttl.md */
#include <stdlib.h>
#include <unistd.h>

#include <gfs/base/auto.h>

#include "store/written_priv.h"

static void spare(struct gfsi_worker_object *object, uint64_t mark)
{
    gfsi_worker_space_spare(&object->dir->space, &object->space, mark);
}

/* False: it is a small file in a pack that has no mark. */
static bool mark_in_place(struct gfsi_worker_read *read, uint64_t mark)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&read->store->mutex);

    if (read->place.pack != NULL) {
        struct gfsi_worker_object *pack = &read->place.pack->object;
        const bool moves = pack->space.spared == 0 && mark >= pack->dir->space.spared_from;

        if (!moves) {
            spare(pack, mark);
        }
        return !moves;
    }
    if (read->written != NULL) {
        spare(&read->written->object, mark);
    }
    for (size_t i = 0; i < read->n_extents; i++) {
        spare(&read->extents[i]->object, mark);
    }
    return true;
}

/* Spared small files have packs of their own. Else one file in each pack would keep the whole cache. */
static int move_to_spared(struct gfsi_worker_store *store, const struct gfsi_worker_place *place,
                          uint64_t mark, struct gfs_err *err)
{
    pthread_mutex_lock(&store->mutex);

    const struct gfsi_worker_packed file = place->pack->files[place->number];

    pthread_mutex_unlock(&store->mutex);

    char *data gfs_auto_free = NULL;
    const int rc = gfsi_worker_place_load(place, &data, err);

    if (rc < 0) {
        return rc;
    }
    for (size_t i = 0; i < store->n_dirs; i++) {
        const size_t at = ((size_t)(place->pack->object.dir - store->dirs) + i) % store->n_dirs;

        if (gfsi_worker_packs_put(&store->dirs[at], file.inode_id, file.version_id, data,
                                  file.length, mark)) {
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
