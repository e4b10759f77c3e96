/* What a client has done of a request that must take effect once: the count of open files (opens.h), and the offset of an
 * append. The kernel sends those again that a client had not answered when it was killed. So each thread notes its last such
 * request in the session, and a successor looks whether that is the one it got. */
#include "fuse_priv.h"

#include <stddef.h>
#include <string.h>

/* Within the thread's slot. Its first word says that there is no request in it (session.h). */
#define NOTE_AT 8

/* Kernels that don't send requests again have them kept in the slots. There the note is in the padding of the request's own
 * header, which the kernel has zeroed. */
#define MARK_AT offsetof(struct fuse_in_header, padding)
/* ... and an append's offset replaces its `lock_owner`, which nothing reads. */
#define OFFSET_AT (sizeof(struct fuse_in_header) + 24)

/* A slot has the note of this client, and then those of its predecessors: a request can outlast several. */
#define CLIENTS_MAX 32

struct note {
    uint64_t unique; /* written last and cleared first */
    uint64_t offset;
};

_Static_assert(NOTE_AT + CLIENTS_MAX * sizeof(struct note) <= GFS_SESSION_SLOT_SIZE,
               "the notes have to fit");

static struct note *notes_of(const struct gfs_fuse *fuse, unsigned index)
{
    return (struct note *)(void *)&fuse->state->slots[index].data[NOTE_AT];
}

static void store(struct note *at, struct note note)
{
    __atomic_store_n(&at->unique, (uint64_t)0, __ATOMIC_RELEASE);
    __atomic_store_n(&at->offset, note.offset, __ATOMIC_RELEASE);
    __atomic_store_n(&at->unique, note.unique, __ATOMIC_RELEASE);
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
        struct note *notes = notes_of(fuse, i);

        for (unsigned age = CLIENTS_MAX - 1; age > 0; age--) {
            store(&notes[age], notes[age - 1]);
        }
        store(&notes[0], (struct note){.unique = 0});
    }
}

/* The predecessors' latest note of this thread's request, or NULL. */
static const struct note *find_note(const struct gfs_fuse *fuse)
{
    const uint64_t unique = present_request();

    for (unsigned age = 1; age < CLIENTS_MAX; age++) {
        for (unsigned i = 0; i < GFS_SESSION_SLOTS; i++) {
            if (notes_of(fuse, i)[age].unique == unique) {
                return &notes_of(fuse, i)[age];
            }
        }
    }
    return NULL;
}

bool gfsi_fuse_was_counted(const struct gfs_fuse *fuse)
{
    const struct gfsi_fuse_worker *w = gfsi_fuse_worker_self();

    if (w == NULL || !w->again) {
        return false;
    }
    if (!has_notes(fuse)) {
        return w->slot == NULL || w->slot->data[MARK_AT] != 0;
    }
    return find_note(fuse) != NULL;
}

void gfsi_fuse_note_counted(struct gfs_fuse *fuse)
{
    const struct gfsi_fuse_worker *w = gfsi_fuse_worker_self();

    if (w != NULL && has_notes(fuse)) {
        __atomic_store_n(&notes_of(fuse, w->index)->unique, present_request(), __ATOMIC_RELEASE);
    } else if (w != NULL && w->slot != NULL) {
        __atomic_store_n(&w->slot->data[MARK_AT], (unsigned char)1, __ATOMIC_RELEASE);
    }
}

uint64_t *gfsi_fuse_note_append(struct gfs_fuse *fuse, uint64_t *spare)
{
    const struct gfsi_fuse_worker *w = gfsi_fuse_worker_self();

    *spare = GFSI_APPEND_UNPLACED;
    if (has_notes(fuse)) {
        const struct note *former = w->again ? find_note(fuse) : NULL;
        struct note *own = notes_of(fuse, w->index);

        store(own, former != NULL ? *former : (struct note){present_request(), *spare});
        return &own->offset;
    }
    if (w->slot == NULL) {
        return spare;
    }

    uint64_t *offset = (uint64_t *)(void *)&w->slot->data[OFFSET_AT];

    if (!gfsi_fuse_was_counted(fuse)) {
        *offset = *spare;
        gfsi_fuse_note_counted(fuse);
    }
    return offset;
}
