/* An object is one file in a tier directory. Whatever it holds, it has the same states, takes room from the same quota,
 * and leaves by the same steps. docs/decisions/056-one-object-store.md
 *
 *   kind      placement                                 holds                          its record is in
 *   extent    a sparse file, or a range of one          up to 1 GiB of a version       the directory's index
 *   pack      a slot for each file                      many small versions            a file beside it
 *   written   a sparse file                             what a client has written      its own header
 *
 *            fetch                complete
 *    NEW -----------> FILLING ----------------> CLEAN ---------+
 *     |                  |                      ^   |          | evicted, freed or damaged
 *     |                  +----------------------|---|----------+
 *     |                        the origin has it|   | edited   v
 *     +-------------> DIRTY --------------------+   |       LEAVING ---> (destroyed)
 *        client writes  | ^-------------------------+          ^      last pin
 *                       +--------------------------------------+
 *                                 the leader drops it
 *
 *   state     what may be trusted                                                     evicted
 *   filling   the blocks or slots that are marked valid; they never change            yes
 *   dirty     all bytes, as written.h says. This may be the only copy                 never
 *   clean     all bytes. The origin has the same                                      yes
 *   leaving   what its users have open. No look-up finds it, and its room counts until it is destroyed
 *
 * The store's mutex guards all objects. Functions marked "locked" are called with it and keep it; the others take it
 * themselves and may wait for a disk. */
#ifndef GFSI_WORKER_OBJECT_H
#define GFSI_WORKER_OBJECT_H

#include <gfs/base/err.h>

#include "store/scrub.h"
#include "store/space.h"

#define GFSI_STORE_PATH 1536 /* bytes of the path of any file below a tier directory */

enum gfsi_worker_state {
    GFSI_STATE_NEW,
    GFSI_STATE_FILLING,
    GFSI_STATE_DIRTY,
    GFSI_STATE_CLEAN,
    GFSI_STATE_LEAVING,
    GFSI_STATES
};

enum gfsi_worker_kind { GFSI_KIND_EXTENT, GFSI_KIND_PACK, GFSI_KIND_WRITTEN, GFSI_KINDS };

struct gfsi_worker_backing;
struct gfsi_worker_dir;
struct gfsi_worker_object;
struct gfsi_worker_store;

/* What differs between the kinds. */
struct gfsi_worker_object_type {
    enum gfsi_worker_kind kind;
    void (*path)(const struct gfsi_worker_object *object, char out[GFSI_STORE_PATH]);
    /* Locked. An empty object leaves with its last pin. NULL: never. */
    bool (*is_empty)(const struct gfsi_worker_object *object);
    /* Locked, and may release the mutex meanwhile. Brings a stale record up to date; false: that has failed. */
    bool (*record)(struct gfsi_worker_object *object);
    /* Locked. Takes a leaving object out of the look-up tables. */
    void (*detach)(struct gfsi_worker_object *object);
    /* Removes what lies beside its file, before that is unlinked. May be NULL. */
    void (*unlink_sidecar)(struct gfsi_worker_object *object);
    gfsi_worker_scrub_fn *scrub;
    /* Locked. Frees the memory. */
    void (*free)(struct gfsi_worker_object *object);
};

struct gfsi_worker_object_queue {
    TAILQ_HEAD(, gfsi_worker_object) objects; /* oldest first */
    size_t n;
};

/* The first member of an extent, a pack and a written file. */
struct gfsi_worker_object {
    struct gfsi_worker_space_entry space; /* first: victims are cast back */
    const struct gfsi_worker_object_type *type;
    struct gfsi_worker_store *store;
    struct gfsi_worker_dir *dir;
    struct gfsi_worker_object_queue *queue; /* the one of the store's that it is in, or NULL */
    TAILQ_ENTRY(gfsi_worker_object) in_queue;
    TAILQ_ENTRY(gfsi_worker_object) in_unconfirmed;
    struct gfsi_worker_scrub_queue *scrub_queue; /* or NULL */
    TAILQ_ENTRY(gfsi_worker_object) in_scrub_queue;
    int64_t filled_ns; /* its last fill, while it is unconfirmed (disk_errors.h); else 0 */
    struct gfsi_worker_backing *backing; /* the file that it shares (backing.h), or NULL */
    uint64_t offset;                     /* of its first byte in that file; else 0 */
    enum gfsi_worker_state state;
    unsigned links;  /* objects that read its file; unlike pins, they do not prevent its eviction */
    int fd;          /* good as long as a pin or a link is held */
    bool made;       /* its file is there, or was */
    bool unlinked;   /* its name is not for the clean-up thread to remove */
    bool handed_out; /* a client may have its file open */
    bool keeps_range; /* its name could not be removed, so its bytes in a backing file must stay */
    bool read;        /* a client has read from it */
    bool refused;     /* the disk has refused bytes of its file; only extents and packs */
};

void gfsi_worker_object_init(struct gfsi_worker_object *object,
                             const struct gfsi_worker_object_type *type,
                             struct gfsi_worker_dir *dir);

/* ---- locked ---- */

/* The only way to change a state; asserts that the diagram has the arrow. An object that moves to LEAVING without a pin
 * may be freed at once. */
void gfsi_worker_object_move(struct gfsi_worker_object *object, enum gfsi_worker_state to);
/* Moves it to LEAVING, unless it is there. */
void gfsi_worker_object_leave(struct gfsi_worker_object *object);

static inline bool gfsi_worker_object_is_leaving(const struct gfsi_worker_object *object)
{
    return object->state == GFSI_STATE_LEAVING;
}

static inline bool gfsi_worker_object_is_extra(const struct gfsi_worker_object *object)
{
    return object->space.priority == GFSI_PRIORITY_EXTRA;
}

/* A pinned object is neither evicted nor destroyed. */
void gfsi_worker_object_pin(struct gfsi_worker_object *object);
/* The same, and it becomes the most recently used one. */
void gfsi_worker_object_use(struct gfsi_worker_object *object);
void gfsi_worker_object_unpin(struct gfsi_worker_object *object);
/* After it has lost a link, or some of its content without being pinned. */
void gfsi_worker_object_settle(struct gfsi_worker_object *object);
/* Closes the descriptor of an unused, confirmed extent or pack if more than `open_files` are open. */
void gfsi_worker_object_close_surplus(struct gfsi_worker_object *object);
/* Its record on disk is out of date: the clean-up thread will write it. */
void gfsi_worker_object_mark_stale(struct gfsi_worker_object *object);
/* The first object of a queue, which is taken out; or NULL. */
struct gfsi_worker_object *gfsi_worker_object_queue_take(struct gfsi_worker_object_queue *queue);
/* Takes its descriptor. -1: it has none, or other extents of its backing file use it. */
int gfsi_worker_object_take_fd(struct gfsi_worker_object *object);
/* Frees its room and its memory, and leaves the disk alone. */
void gfsi_worker_object_free(struct gfsi_worker_object *object);
/* What must hold of every object that is not new. */
bool gfsi_worker_object_consistent(const struct gfsi_worker_object *object);

/* ---- not locked: the caller has a pin ---- */

/* Its descriptor. `create`: flags for open(2), which count only if the file was never there. The content of a file that
 * has vanished is gone, too. */
int gfsi_worker_object_open(struct gfsi_worker_object *object, int create, struct gfs_err *err);
/* Writes bytes of the cache into its file, and makes that if it was never there. */
int gfsi_worker_object_fill(struct gfsi_worker_object *object, const char *data, size_t len,
                            uint64_t offset, struct gfs_err *err);
/* Copies bytes of its file if that is open and they are in memory, else false. Does not wait for a disk. */
bool gfsi_worker_object_copy_now(struct gfsi_worker_object *object, uint64_t offset, size_t len,
                                 char *out);
/* A read-only descriptor of its file for a client. GFS_EBUSY: too many unlinked files are open at clients. */
int gfsi_worker_object_hand_out(struct gfsi_worker_object *object, int *out_fd,
                                struct gfs_err *err);
/* Removes the name of a leaving object now. */
void gfsi_worker_object_unlink(struct gfsi_worker_object *object);

#endif
