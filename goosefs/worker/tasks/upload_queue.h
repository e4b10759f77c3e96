/* Whose upload is next. A large file takes minutes or hours, so most threads stay for small ones, and nobody's files
 * keep those of others waiting. Pure: no lock, no clock. */
#ifndef GFSI_WORKER_TURNS_H
#define GFSI_WORKER_TURNS_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/queue.h>

/* A tiny file's upload waits for the origin's round trip, and hardly takes bandwidth or memory. So tiny files run beyond
 * the limits for bulky ones, while their mount has connections to spare. */
#define GFSI_TURNS_MAX         44 /* uploads that run at the same time */
#define GFSI_TURNS_SHARE       40 /* ... of one share */
#define GFSI_TURNS_BULKY       20 /* ... of files that are not tiny */
#define GFSI_TURNS_BULKY_SHARE 16 /* ... of such files of one share */
#define GFSI_TURNS_LARGE       8  /* ... of large files */
#define GFSI_TURNS_OF_ONE      4  /* ... of large files of one share */
/* Uploads to a hung origin keep their turns. So a mount that runs no upload of a size may begin one, up to so many beyond the
 * limits of all shares. */
#define GFSI_TURNS_RESERVE 4

#define GFSI_TINY  (UINT64_C(256) << 10) /* bytes at most */
#define GFSI_LARGE (UINT64_C(64) << 20)  /* bytes; a longer file is a large one */

enum gfsi_worker_turn_size { GFSI_TURN_TINY, GFSI_TURN_SMALL, GFSI_TURN_LARGE, GFSI_TURN_HOLLOW };
#define GFSI_TURN_SIZES (GFSI_TURN_HOLLOW + 1)

/* An upload. Only the queue writes its members. */
struct gfsi_worker_turn {
    TAILQ_ENTRY(gfsi_worker_turn) next;
    struct gfsi_worker_turn_share *share;
    int64_t order; /* decides between the heads of a share's lists */
    enum gfsi_worker_turn_size size;
    bool runs;
};

/* A choice visits each share, however many uploads wait. An empty queue owns no memory. */
struct gfsi_worker_turns {
    TAILQ_HEAD(gfsi_worker_turn_shares, gfsi_worker_turn_share)
    shares;                            /* least recently served first */
    unsigned running[GFSI_TURN_SIZES]; /* uploads of this size or a larger one */
    int64_t last_order;
};

enum gfsi_worker_turn_size gfsi_worker_turn_size_of(uint64_t length);

/* The same number for files of one user, client and mount. */
uint64_t gfsi_worker_share(uint64_t writer, uint32_t mount_id, bool has_owner, uint32_t uid);

void gfsi_worker_turns_init(struct gfsi_worker_turns *turns);

/* False: out of memory. */
bool gfsi_worker_turns_add(struct gfsi_worker_turns *turns, struct gfsi_worker_turn *turn,
                           uint64_t share_id, uint32_t mount_id, enum gfsi_worker_turn_size size);

/* Of an upload that waits or runs. */
void gfsi_worker_turns_remove(struct gfsi_worker_turns *turns, struct gfsi_worker_turn *turn);

/* An upload that runs waits again, behind the others of its size. */
void gfsi_worker_turns_requeue(struct gfsi_worker_turns *turns, struct gfsi_worker_turn *turn);

/* Whether a tiny file's mount has a connection to spare. */
struct gfsi_worker_spare {
    bool (*has)(void *arg, const struct gfsi_worker_turn *turn);
    void *arg;
};

/* The next one, which runs from now on. The share with the fewest that run is first, and those that are even take turns.
 * NULL: none may run now. */
struct gfsi_worker_turn *gfsi_worker_turns_take(struct gfsi_worker_turns *turns,
                                                const struct gfsi_worker_spare *spare);

/* The one that gfsi_worker_turns_take would return. */
struct gfsi_worker_turn *gfsi_worker_turns_next(const struct gfsi_worker_turns *turns,
                                                const struct gfsi_worker_spare *spare);

/* For an upload that will end as soon as it runs: it waits at the head of the queue. */
void gfsi_worker_turns_hurry(struct gfsi_worker_turns *turns, struct gfsi_worker_turn *turn);

/* One that runs has turned out to be hollow. False: another such one runs, so this one has to stop, and wait again. */
bool gfsi_worker_turns_is_hollow(struct gfsi_worker_turns *turns, struct gfsi_worker_turn *turn);

#endif
