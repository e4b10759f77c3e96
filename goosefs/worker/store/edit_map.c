#include "store/edit_map.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>

#include <gfs/base/auto.h>

#define SLOTS 1024 /* chunks that are so far apart count as changed together */

struct gfsi_worker_edit_map {
    atomic_uint refs;
    pthread_mutex_t mutex; /* all below; taken under any lock */
    uint64_t n_edits;
    uint64_t last_edit[SLOTS];
    struct gfsi_worker_uploaded uploaded;
};

struct gfsi_worker_edit_map *gfsi_worker_edit_map_new(void)
{
    struct gfsi_worker_edit_map *map = calloc(1, sizeof(*map));

    if (map != NULL) {
        pthread_mutex_init(&map->mutex, NULL);
    }
    return gfsi_worker_edit_map_ref(map);
}

struct gfsi_worker_edit_map *gfsi_worker_edit_map_ref(struct gfsi_worker_edit_map *map)
{
    if (map != NULL) {
        atomic_fetch_add(&map->refs, 1);
    }
    return map;
}

void gfsi_worker_edit_map_unref(struct gfsi_worker_edit_map *map)
{
    if (map != NULL && atomic_fetch_sub(&map->refs, 1) == 1) {
        pthread_mutex_destroy(&map->mutex);
        free(map);
    }
}

/* The slots of [from, to) are those of the chunks from the first one up to this. */
static uint64_t end_chunk(uint64_t from, uint64_t to)
{
    const uint64_t end = from < to ? (to - 1) / GFSI_EDIT_CHUNK + 1 : 0;
    const uint64_t all = from / GFSI_EDIT_CHUNK + SLOTS;

    return end < all ? end : all;
}

uint64_t gfsi_worker_edit_map_note(struct gfsi_worker_edit_map *map, uint64_t from, uint64_t to)
{
    if (map == NULL) {
        return 0;
    }

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&map->mutex);

    map->n_edits++;
    for (uint64_t chunk = from / GFSI_EDIT_CHUNK; chunk < end_chunk(from, to); chunk++) {
        map->last_edit[chunk % SLOTS] = map->n_edits;
    }
    return map->n_edits;
}

void gfsi_worker_edit_map_set_uploaded(struct gfsi_worker_edit_map *map,
                                       const struct gfsi_worker_uploaded *object)
{
    if (map != NULL) {
        pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&map->mutex);

        map->uploaded = *object;
    }
}

struct gfsi_worker_uploaded gfsi_worker_edit_map_uploaded(struct gfsi_worker_edit_map *map,
                                                          uint64_t last_edit)
{
    const struct gfsi_worker_uploaded none = {.length = 0};

    if (map == NULL) {
        return none;
    }

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&map->mutex);

    return map->uploaded.last_edit <= last_edit ? map->uploaded : none;
}

bool gfsi_worker_edit_map_is_unchanged(struct gfsi_worker_edit_map *map,
                                       const struct gfsi_worker_uploaded *object, uint64_t from,
                                       uint64_t to)
{
    if (map == NULL || to > object->length) {
        return false;
    }

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&map->mutex);

    for (uint64_t chunk = from / GFSI_EDIT_CHUNK; chunk < end_chunk(from, to); chunk++) {
        if (map->last_edit[chunk % SLOTS] > object->last_edit) {
            return false;
        }
    }
    return true;
}
