/* Open files are counted in the session, over any number of clients (opens.h), and each request once: the kernel
 * sends those again that a client had not answered when it was killed. So each thread notes there which request it has
 * counted last, and a successor looks whether that is the one it got. */
#include "fuse_priv.h"

#include <stddef.h>
#include <string.h>

/* Within the thread's slot. Its first word says that there is no request in it (session.h). */
#define NOTE_AT 8

/* Kernels that don't send requests again have them kept in the slots. There the note is in the padding of the request's own
 * header, which the kernel has zeroed. */
#define MARK_AT offsetof(struct fuse_in_header, padding)

static uint64_t *note_of(struct gfs_fuse *fuse, unsigned index)
{
    return (uint64_t *)(void *)&fuse->state->slots[index].data[NOTE_AT];
}

static bool has_notes(const struct gfs_fuse *fuse)
{
    return fuse->state != NULL && !fuse->use_slots;
}

static uint64_t present_request(void)
{
    const struct gfsi_fuse_worker *w = gfsi_fuse_worker_self();

    return w != NULL ? atomic_load(&w->unique) & ~FUSE_UNIQUE_RESENT : 0;
}

void gfsi_fuse_counted_recall(struct gfs_fuse *fuse)
{
    for (unsigned i = 0; has_notes(fuse) && i < GFS_SESSION_SLOTS; i++) {
        fuse->counted[i] = *note_of(fuse, i);
    }
}

bool gfsi_fuse_was_counted(const struct gfs_fuse *fuse)
{
    const struct gfsi_fuse_worker *w = gfsi_fuse_worker_self();
    const uint64_t unique = present_request();

    if (w == NULL || !w->again) {
        return false;
    }
    if (!has_notes(fuse)) {
        return w->slot == NULL || w->slot->data[MARK_AT] != 0;
    }
    for (unsigned i = 0; i < GFS_SESSION_SLOTS; i++) {
        if (fuse->counted[i] == unique) {
            return true;
        }
    }
    return false;
}

void gfsi_fuse_note_counted(struct gfs_fuse *fuse)
{
    const struct gfsi_fuse_worker *w = gfsi_fuse_worker_self();

    if (w != NULL && has_notes(fuse)) {
        __atomic_store_n(note_of(fuse, w->index), present_request(), __ATOMIC_RELEASE);
    } else if (w != NULL && w->slot != NULL) {
        __atomic_store_n(&w->slot->data[MARK_AT], (unsigned char)1, __ATOMIC_RELEASE);
    }
}
