#include "write/write_steps.h"

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>

static void take_place(struct gfsi_fuse_inodes *t, struct gfsi_fuse_writer *w,
                       struct gfs_session_writer *note, bool has_acked)
{
    w->note = note;
    if (t->acked != NULL) {
        w->acked = &t->acked[note - t->notes];
    }
    if (!has_acked) {
        *w->acked = w->own_acked;
    }
}

static void find_place(struct gfsi_fuse_inodes *t, struct gfsi_fuse_writer *w)
{
    /* There are as many as entries. */
    for (size_t i = 0; t->notes != NULL && w->note == NULL && i < GFSI_WRITERS_MAX; i++) {
        struct gfs_session_writer *at = &t->notes[t->next_note++ % GFSI_WRITERS_MAX];

        if (at->node == 0) {
            take_place(t, w, at, false);
        }
    }
}

void gfsi_fuse_writer_note(struct gfsi_fuse_inodes *t, struct gfsi_fuse_writer *w)
{
    find_place(t, w);
    if (w->note != NULL) {
        w->note->open =
            (w->state != GFSI_WRITER_NONE || w->inherited ? GFS_SESSION_WRITER_OPEN : 0) |
            (w->through ? GFS_SESSION_WRITER_THROUGH : 0) |
            (w->changed ? GFS_SESSION_WRITER_CHANGED : 0) |
            (w->dated ? GFS_SESSION_WRITER_DATED : 0) | (w->lost ? GFS_SESSION_WRITER_LOST : 0) |
            (w->closing ? GFS_SESSION_WRITER_CLOSING : 0) |
            (w->save_at_link ? GFS_SESSION_WRITER_SAVE_AT_LINK : 0) | GFS_SESSION_WRITER_ACKED;
        w->note->handles = (uint32_t)w->handles;
        __atomic_store_n(&w->note->node, w->node, __ATOMIC_RELEASE);
    }
}

void gfsi_fuse_writer_note_acked(struct gfsi_fuse_writer *w, uint64_t version, uint64_t length)
{
    __atomic_store_n(&w->acked->length, length, __ATOMIC_RELEASE);
    __atomic_store_n(&w->acked->version, version, __ATOMIC_RELEASE);
}

void gfsi_fuse_writer_changes(struct gfsi_fuse_inodes *t, struct gfsi_fuse_writer *w, bool date)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);

    w->changes++;
    if (date ? w->changed && !w->dated : !w->changed || w->dated) {
        w->changed = true;
        w->dated = date;
        gfsi_fuse_writer_note(t, w);
    }
}

uint64_t gfsi_fuse_writer_done_changes(struct gfsi_fuse_inodes *t, const struct gfsi_fuse_writer *w)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);

    return w->uses == 1 ? w->changes : UINT64_MAX;
}

void gfsi_fuse_writer_reported(struct gfsi_fuse_inodes *t, struct gfsi_fuse_writer *w,
                               uint64_t changes)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);

    /* Who else uses it may be writing. */
    if (w->changed && w->changes == changes && w->uses == 1) {
        w->changed = w->dated = false;
        gfsi_fuse_writer_note(t, w);
    }
}

void gfsi_fuse_writer_save_at_link(struct gfsi_fuse_inodes *t, uint64_t node)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);
    struct gfsi_fuse_writer *w = gfsi_fuse_writer_find(t, node);

    if (w != NULL) {
        w->save_at_link = true;
        gfsi_fuse_writer_note(t, w);
    }
}

bool gfsi_fuse_writer_is_saved_at_link(struct gfsi_fuse_inodes *t, uint64_t node)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);
    const struct gfsi_fuse_writer *w = gfsi_fuse_writer_find(t, node);

    return w != NULL && w->save_at_link;
}

void gfsi_fuse_writer_forget(struct gfsi_fuse_writer *w)
{
    if (w->note != NULL) {
        __atomic_store_n(&w->note->node, (uint64_t)0, __ATOMIC_RELEASE);
    }
}

void gfsi_fuse_writer_recall(struct gfsi_fuse_inodes *t, struct gfsi_fuse_writer *w,
                             struct gfs_session_writer *note)
{
    w->inherited = (note->open & GFS_SESSION_WRITER_OPEN) != 0;
    w->through = (note->open & GFS_SESSION_WRITER_THROUGH) != 0;
    w->changed = (note->open & GFS_SESSION_WRITER_CHANGED) != 0;
    w->dated = (note->open & GFS_SESSION_WRITER_DATED) != 0;
    w->lost = w->in_doubt = (note->open & GFS_SESSION_WRITER_LOST) != 0;
    w->closing = (note->open & GFS_SESSION_WRITER_CLOSING) != 0;
    w->save_at_link = (note->open & GFS_SESSION_WRITER_SAVE_AT_LINK) != 0;
    w->handles = note->handles;
    w->newest_handle = w->last_harmed = UINT64_MAX;
    w->mappable = w->overwrites = w->handles > 0;
    w->used = gfs_clock_mono();
    take_place(t, w, note, (note->open & GFS_SESSION_WRITER_ACKED) != 0);
}
