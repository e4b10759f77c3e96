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

#define GFSI_TINY  (UINT64_C(256) << 10) /* bytes at most */
#define GFSI_LARGE (UINT64_C(64) << 20)  /* bytes; a longer file is a large one */

enum gfsi_worker_turn_size { GFSI_TURN_TINY, GFSI_TURN_SMALL, GFSI_TURN_LARGE, GFSI_TURN_HOLLOW };

struct gfsi_worker_turn {
    TAILQ_ENTRY(gfsi_worker_turn) next;
    uint64_t share; /* the same number for files of one user, client and mount */
    enum gfsi_worker_turn_size size;
    bool runs;
};
TAILQ_HEAD(gfsi_worker_turns, gfsi_worker_turn);

enum gfsi_worker_turn_size gfsi_worker_turn_size_of(uint64_t length);

uint64_t gfsi_worker_share(uint64_t writer, uint32_t mount_id, bool has_owner, uint32_t uid);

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

/* One that waits ends as soon as it runs: it is next. */
void gfsi_worker_turns_hurry(struct gfsi_worker_turns *turns, struct gfsi_worker_turn *turn);

/* One that runs has turned out to be hollow. False: another such one runs, so this one has to stop, and wait again. */
bool gfsi_worker_turns_is_hollow(const struct gfsi_worker_turns *turns,
                                 struct gfsi_worker_turn *turn);

#endif
