#include "locks/lock_owners.h"

#include <stdlib.h>

#include <gfs/base/auto.h>
#include <gfs/base/err.h>
#include <gfs/base/hash.h>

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
    for (size_t i = 0; i < GFSI_LOCK_TURNS; i++) {
        pthread_mutex_init(&t->turns[i].mutex, NULL);
    }
    for (size_t i = 0; notes != NULL && i < GFS_SESSION_OWNERS_MAX; i++) {
        t->end = notes[i].handle != 0 ? i + 1 : t->end;
    }
    return 0;
}

void gfsi_fuse_lock_owners_fini(struct gfsi_fuse_lock_owners *t)
{
    if (t->notes != NULL) {
        free(t->owned);
        for (size_t i = 0; i < GFSI_LOCK_TURNS; i++) {
            pthread_mutex_destroy(&t->turns[i].mutex);
        }
        pthread_mutex_destroy(&t->mutex);
        *t = (struct gfsi_fuse_lock_owners){.notes = NULL};
    }
}

/* The next open file of a thread often has the same owner, whichever file it is. */
static struct gfsi_fuse_lock_turn *turn_of(struct gfsi_fuse_lock_owners *t, uint64_t node,
                                           uint64_t owner)
{
    return &t->turns[gfs_hash_bytes(owner, &node, sizeof(node)) % GFSI_LOCK_TURNS];
}

bool gfsi_fuse_lock_owners_add(struct gfsi_fuse_lock_owners *t, uint64_t handle, uint64_t node,
                               uint64_t owner)
{
    pthread_mutex_t *turn gfs_auto_mutex = gfs_lock(&turn_of(t, node, owner)->mutex);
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

/* `handle` 0: under any. */
static void forget(struct gfsi_fuse_lock_owners *t, uint64_t handle, uint64_t node, uint64_t owner)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);

    for (size_t i = 0; i < t->end; i++) {
        if (t->notes[i].owner == owner &&
            (handle != 0 ? t->notes[i].handle == handle : t->notes[i].node == node)) {
            __atomic_store_n(&t->notes[i].handle, (uint64_t)0, __ATOMIC_RELEASE);
        }
    }
    while (t->end > 0 && t->notes[t->end - 1].handle == 0) {
        t->end--;
    }
}

void gfsi_fuse_lock_owners_flock(struct gfsi_fuse_lock_owners *t, uint64_t handle, uint64_t node,
                                 uint64_t owner)
{
    struct gfsi_fuse_lock_turn *turn = turn_of(t, node, owner);
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&turn->mutex);

    turn->flock = (struct gfs_session_owner){.handle = handle, .node = node, .owner = owner};
}

static bool is_of_another(const struct gfs_session_owner *note, uint64_t handle, uint64_t node,
                          uint64_t owner)
{
    return note->handle != 0 && note->handle != handle && note->node == node &&
           note->owner == owner;
}

static bool is_noted_for_another(struct gfsi_fuse_lock_owners *t, uint64_t handle, uint64_t node,
                                 uint64_t owner)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);

    for (size_t i = 0; i < t->end; i++) {
        if (is_of_another(&t->notes[i], handle, node, owner)) {
            return true;
        }
    }
    return false;
}

void gfsi_fuse_lock_owners_close(struct gfsi_fuse_lock_owners *t, uint64_t node, uint64_t owner,
                                 void (*unlock)(void *arg, uint64_t node, uint64_t owner,
                                                bool whole),
                                 void *arg)
{
    /* The close of a file without locks waits neither for a turn nor for the masters, which may be away. */
    if (!is_noted_for_another(t, 0, node, owner)) {
        return;
    }

    pthread_mutex_t *turn gfs_auto_mutex = gfs_lock(&turn_of(t, node, owner)->mutex);

    unlock(arg, node, owner, false);
    forget(t, 0, node, owner);
}

void gfsi_fuse_lock_owners_release(
    struct gfsi_fuse_lock_owners *t, uint64_t handle, uint64_t node, uint64_t owner, bool whole,
    void (*unlock)(void *arg, uint64_t node, uint64_t owner, bool whole), void *arg)
{
    struct gfsi_fuse_lock_turn *turn = turn_of(t, node, owner);
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&turn->mutex);

    if (whole ? !is_of_another(&turn->flock, handle, node, owner)
              : !is_noted_for_another(t, handle, node, owner)) {
        unlock(arg, node, owner, whole);
    }
    if (!whole) {
        forget(t, handle, node, owner);
    }
}
