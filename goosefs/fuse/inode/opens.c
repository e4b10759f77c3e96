#include "inode/opens.h"

/* On a writable mount, a file without an entry is not spared by unlink. There the keeper looks for no entry, so they may lie
 * behind a full bucket. */
#define PLACES_WRITABLE (16 * GFS_SESSION_OPENS_BUCKET)

/* The node's entry, or NULL and in *out_free the first free place that it may have, or NULL. */
static struct gfs_session_open *find(const struct gfsi_fuse_inodes *t, uint64_t node,
                                     struct gfs_session_open **out_free)
{
    const size_t first = gfs_session_bucket(node);
    const size_t places = t->writing != NULL ? PLACES_WRITABLE : GFS_SESSION_OPENS_BUCKET;

    *out_free = NULL;
    for (size_t i = 0; i < places; i++) {
        struct gfs_session_open *at = &t->opens[(first + i) % GFS_SESSION_OPENS_MAX];

        if (at->ino == node) {
            return at;
        }
        if (at->ino == 0 && *out_free == NULL) {
            *out_free = at;
        }
    }
    return NULL;
}

/* With the lock. False when the node has no mode yet: *out_free is the entry it may have. */
static bool join(const struct gfsi_fuse_inodes *t, uint64_t node, enum gfsi_fuse_io_mode *out_mode,
                 uint32_t *out_backing_id, struct gfs_session_open **out_free)
{
    struct gfs_session_open *e = find(t, node, out_free);

    if (e == NULL && *out_free != NULL) {
        return false;
    }
    *out_backing_id = e != NULL ? e->backing_id : 0;
    if (e == NULL) {
        *out_mode = GFSI_IO_DIRECT;
        return true;
    }
    e->opens++;
    *out_mode = e->backing_id != 0 ? GFSI_IO_PASSTHROUGH : GFSI_IO_CACHED;
    return true;
}

bool gfsi_fuse_mode_join(struct gfsi_fuse_inodes *t, uint64_t node,
                         enum gfsi_fuse_io_mode *out_mode, uint32_t *out_backing_id)
{
    struct gfs_session_open *room;

    pthread_mutex_lock(&t->mutex);
    bool known = join(t, node, out_mode, out_backing_id, &room);
    pthread_mutex_unlock(&t->mutex);
    return known;
}

bool gfsi_fuse_mode_decide(struct gfsi_fuse_inodes *t, uint64_t node, uint32_t backing_id,
                           enum gfsi_fuse_io_mode *out_mode, uint32_t *out_backing_id)
{
    struct gfs_session_open *room;

    pthread_mutex_lock(&t->mutex);
    bool taken = !join(t, node, out_mode, out_backing_id, &room);
    if (taken) {
        room->backing_id = backing_id;
        room->opens = 1;
        room->hidden = 0;
        __atomic_store_n(&room->ino, node, __ATOMIC_RELEASE);
        *out_mode = backing_id != 0 ? GFSI_IO_PASSTHROUGH : GFSI_IO_CACHED;
        *out_backing_id = backing_id;
    }
    pthread_mutex_unlock(&t->mutex);
    return taken;
}

uint32_t gfsi_fuse_mode_handles_locked(const struct gfsi_fuse_inodes *t, uint64_t node)
{
    struct gfs_session_open *room;
    const struct gfs_session_open *e = find(t, node, &room);

    return e != NULL ? e->opens : 0;
}

bool gfsi_fuse_mode_is_open(struct gfsi_fuse_inodes *t, uint64_t node)
{
    struct gfs_session_open *room;

    pthread_mutex_lock(&t->mutex);
    bool open = find(t, node, &room) != NULL;
    pthread_mutex_unlock(&t->mutex);
    return open;
}

uint64_t gfsi_fuse_mode_hidden_in(struct gfsi_fuse_inodes *t, uint64_t node)
{
    struct gfs_session_open *room;

    pthread_mutex_lock(&t->mutex);
    const struct gfs_session_open *e = find(t, node, &room);
    uint64_t hidden = e != NULL ? e->hidden : 0;
    pthread_mutex_unlock(&t->mutex);
    return hidden;
}

bool gfsi_fuse_mode_hide(struct gfsi_fuse_inodes *t, uint64_t node, uint64_t dir)
{
    struct gfs_session_open *room;

    pthread_mutex_lock(&t->mutex);
    struct gfs_session_open *e = find(t, node, &room);
    if (e != NULL) {
        e->hidden = dir;
    }
    pthread_mutex_unlock(&t->mutex);
    return e != NULL;
}

uint64_t gfsi_fuse_mode_next_hidden(struct gfsi_fuse_inodes *t, size_t *at)
{
    uint64_t node = 0;

    pthread_mutex_lock(&t->mutex);
    while (node == 0 && *at < GFS_SESSION_OPENS_MAX) {
        const struct gfs_session_open *e = &t->opens[(*at)++];

        node = e->hidden != 0 ? e->ino : 0;
    }
    pthread_mutex_unlock(&t->mutex);
    return node;
}

uint64_t gfsi_fuse_mode_last_hidden(struct gfsi_fuse_inodes *t, uint64_t node)
{
    struct gfs_session_open *room;

    pthread_mutex_lock(&t->mutex);
    const struct gfs_session_open *e = find(t, node, &room);
    uint64_t hidden = e != NULL && e->opens <= 1 ? e->hidden : 0;
    pthread_mutex_unlock(&t->mutex);
    return hidden;
}

void gfsi_fuse_mode_leave(struct gfsi_fuse_inodes *t, uint64_t node, uint32_t *out_backing_id,
                          uint64_t *out_hidden)
{
    struct gfs_session_open *room;

    *out_backing_id = 0;
    *out_hidden = 0;
    pthread_mutex_lock(&t->mutex);
    struct gfs_session_open *e = find(t, node, &room);
    if (e != NULL && e->opens > 1) {
        e->opens--;
    } else if (e != NULL) {
        *out_backing_id = e->backing_id;
        *out_hidden = e->hidden;
        __atomic_store_n(&e->ino, (uint64_t)0, __ATOMIC_RELEASE);
    }
    pthread_mutex_unlock(&t->mutex);
}
