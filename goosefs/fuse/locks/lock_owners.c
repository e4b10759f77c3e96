#include "locks/lock_owners.h"

#include <stdlib.h>

#include <gfs/base/auto.h>
#include <gfs/base/err.h>

int gfsi_fuse_lock_owners_init(struct gfsi_fuse_lock_owners *t, struct gfs_session_owner *notes)
{
    *t = (struct gfsi_fuse_lock_owners){.notes = notes};
    if (notes == NULL) {
        t->owned = calloc(GFS_SESSION_OWNERS_MAX, sizeof(*t->owned));
        t->notes = t->owned;
    }
    if (t->notes == NULL) {
        return GFS_ENOMEM;
    }
    pthread_mutex_init(&t->mutex, NULL);
    for (size_t i = 0; notes != NULL && i < GFS_SESSION_OWNERS_MAX; i++) {
        t->end = notes[i].handle != 0 ? i + 1 : t->end;
    }
    return 0;
}

void gfsi_fuse_lock_owners_fini(struct gfsi_fuse_lock_owners *t)
{
    if (t->notes != NULL) {
        free(t->owned);
        *t = (struct gfsi_fuse_lock_owners){.notes = NULL};
        pthread_mutex_destroy(&t->mutex);
    }
}

bool gfsi_fuse_lock_owners_add(struct gfsi_fuse_lock_owners *t, uint64_t handle, uint64_t node,
                               uint64_t owner)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);
    size_t room = t->end;

    for (size_t i = 0; i < t->end; i++) {
        if (t->notes[i].handle == handle && t->notes[i].owner == owner) {
            return true;
        }
        room = t->notes[i].handle == 0 && room == t->end ? i : room;
    }
    if (room == GFS_SESSION_OWNERS_MAX) {
        return false;
    }
    struct gfs_session_owner *at = &t->notes[room];
    at->node = node;
    at->owner = owner;
    __atomic_store_n(&at->handle, handle, __ATOMIC_RELEASE);
    t->end = room == t->end ? room + 1 : t->end;
    return true;
}

bool gfsi_fuse_lock_owners_find(struct gfsi_fuse_lock_owners *t, uint64_t handle,
                                uint64_t *out_owner)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);

    for (size_t i = 0; i < t->end; i++) {
        if (t->notes[i].handle == handle) {
            *out_owner = t->notes[i].owner;
            return true;
        }
    }
    return false;
}

void gfsi_fuse_lock_owners_remove(struct gfsi_fuse_lock_owners *t, uint64_t node, uint64_t owner)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);

    for (size_t i = 0; i < t->end; i++) {
        if (t->notes[i].node == node && t->notes[i].owner == owner) {
            __atomic_store_n(&t->notes[i].handle, (uint64_t)0, __ATOMIC_RELEASE);
        }
    }
    while (t->end > 0 && t->notes[t->end - 1].handle == 0) {
        t->end--;
    }
}
