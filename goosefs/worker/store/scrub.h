/* The thread `scrub` compares objects with their checksums. docs/decisions/092-checksums.md
 *
 * Extents that a client wants a descriptor of come first, at full speed. While the worker is idle, all objects take turns at
 * 64 MiB/s. After a round the thread rests for twenty times as long as the round has read, so a large cache costs a disk no
 * more than a small one. */
#ifndef GFSI_WORKER_SCRUB_H
#define GFSI_WORKER_SCRUB_H

#include <stdint.h>
#include <sys/queue.h>

#include <gfs/base/ticker.h>

struct gfsi_worker_object;
struct gfsi_worker_store;

/* The progress of a pass over one object; all zero at first. */
struct gfsi_worker_scrub_cursor {
    uint64_t at;
    int64_t ctime_ns; /* of a complete extent's file, when the pass began */
    bool is_done;
};

/* Verifies the next few MiB of a pinned object, without the store's mutex, and deals with damage as a read would. Returns the
 * number of bytes that it has read. */
typedef uint64_t gfsi_worker_scrub_fn(struct gfsi_worker_object *object,
                                      struct gfsi_worker_scrub_cursor *cursor);

TAILQ_HEAD(gfsi_worker_scrub_queue, gfsi_worker_object);

/* Under the store's mutex. Each object that is neither new nor leaving is in one of the queues. */
struct gfsi_worker_scrubber {
    struct gfs_ticker *ticker;
    struct gfsi_worker_scrub_queue wanted;
    struct gfsi_worker_scrub_queue round;
    size_t n_objects;
    struct gfsi_worker_object *current; /* that `cursor` is of; or NULL */
    struct gfsi_worker_scrub_cursor cursor;

    size_t left;      /* objects of this round; 0: the next one has not begun */
    int64_t spent_ns; /* on this round */
    int64_t due_ns;   /* of the next step of a round */
    uint64_t stamp;   /* the store's, at the last look */
};

void gfsi_worker_scrubber_init(struct gfsi_worker_scrubber *scrubber);
gfs_tick_fn gfsi_worker_scrub_tick;

/* All three are locked. */
void gfsi_worker_scrub_add(struct gfsi_worker_object *object);
/* Accepts an object that was not added. */
void gfsi_worker_scrub_remove(struct gfsi_worker_object *object);
/* The object is verified soon, also while the worker is busy. */
void gfsi_worker_scrub_want(struct gfsi_worker_object *object);

/* 0: it is not known. */
int64_t gfsi_worker_file_ctime_ns(int fd);

#endif
