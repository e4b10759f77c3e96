#include "tasks/upload_queue.h"

#include <stddef.h>

#include <gfs/base/hash.h>

/* Those that run. */
struct running {
    const struct gfsi_worker_turn *turns[GFSI_TURNS_MAX];
    size_t n;
};

struct count {
    unsigned all;
    unsigned bulky; /* large ones included */
    unsigned large; /* hollow ones included */
    unsigned hollow;
    unsigned share;
    unsigned share_bulky;
    unsigned share_large;
};

enum gfsi_worker_turn_size gfsi_worker_turn_size_of(uint64_t length)
{
    return length <= GFSI_TINY    ? GFSI_TURN_TINY
           : length <= GFSI_LARGE ? GFSI_TURN_SMALL
                                  : GFSI_TURN_LARGE;
}

uint64_t gfsi_worker_share(uint64_t writer, uint32_t mount_id, bool has_owner, uint32_t uid)
{
    /* The writer's lower half is the number of the file. */
    const uint64_t key[] = {writer >> 32, mount_id, has_owner ? (uint64_t)uid + 1 : 0};

    return gfs_hash_bytes(GFS_HASH_INIT, key, sizeof(key));
}

static struct running find_running(const struct gfsi_worker_turns *turns)
{
    const struct gfsi_worker_turn *turn;
    struct running running = {.n = 0};

    TAILQ_FOREACH(turn, turns, next)
    {
        if (turn->runs && running.n < GFSI_TURNS_MAX) {
            running.turns[running.n++] = turn;
        }
    }
    return running;
}

static struct count count(const struct running *running, uint64_t share)
{
    struct count n = {.all = (unsigned)running->n};

    for (size_t i = 0; i < running->n; i++) {
        const struct gfsi_worker_turn *turn = running->turns[i];

        n.bulky += turn->size >= GFSI_TURN_SMALL;
        n.large += turn->size >= GFSI_TURN_LARGE;
        n.hollow += turn->size == GFSI_TURN_HOLLOW;
        n.share += turn->share == share;
        n.share_bulky += turn->share == share && turn->size >= GFSI_TURN_SMALL;
        n.share_large += turn->share == share && turn->size >= GFSI_TURN_LARGE;
    }
    return n;
}

static bool may_run(const struct count *n, enum gfsi_worker_turn_size size)
{
    return n->share < GFSI_TURNS_SHARE &&
           (size < GFSI_TURN_SMALL ||
            (n->bulky < GFSI_TURNS_BULKY && n->share_bulky < GFSI_TURNS_BULKY_SHARE)) &&
           (size < GFSI_TURN_LARGE ||
            (n->large < GFSI_TURNS_LARGE && n->share_large < GFSI_TURNS_OF_ONE)) &&
           (size != GFSI_TURN_HOLLOW || n->hollow == 0);
}

static bool needs_spare(const struct count *n, enum gfsi_worker_turn_size size)
{
    return size == GFSI_TURN_TINY &&
           (n->all >= GFSI_TURNS_BULKY || n->share >= GFSI_TURNS_BULKY_SHARE);
}

/* The others of the share that wait go behind all that wait. */
static void send_back(struct gfsi_worker_turns *turns, uint64_t share)
{
    struct gfsi_worker_turn *last = TAILQ_LAST(turns, gfsi_worker_turns);
    struct gfsi_worker_turn *turn = TAILQ_FIRST(turns);

    for (bool more = turn != NULL; more;) {
        struct gfsi_worker_turn *next = TAILQ_NEXT(turn, next);

        more = turn != last;
        if (turn->share == share && !turn->runs) {
            TAILQ_REMOVE(turns, turn, next);
            TAILQ_INSERT_TAIL(turns, turn, next);
        }
        turn = next;
    }
}

/* `spare`: tiny files may run beyond the limits for bulky ones. */
static struct gfsi_worker_turn *find_best(const struct gfsi_worker_turns *turns,
                                          const struct running *running, bool spare)
{
    struct gfsi_worker_turn *best = NULL;
    const struct gfsi_worker_turn *counted = NULL;
    struct gfsi_worker_turn *turn;
    struct count n = {.large = 0};
    unsigned least = GFSI_TURNS_MAX;

    TAILQ_FOREACH(turn, turns, next)
    {
        if (counted == NULL || counted->share != turn->share) {
            n = count(running, turn->share);
            counted = turn;
        }
        if (!turn->runs && n.share < least && may_run(&n, turn->size) &&
            (spare || !needs_spare(&n, turn->size))) {
            best = turn;
            least = n.share;
        }
    }
    return best;
}

struct gfsi_worker_turn *gfsi_worker_turns_next(const struct gfsi_worker_turns *turns,
                                                const struct gfsi_worker_spare *spare)
{
    const struct running running = find_running(turns);
    struct gfsi_worker_turn *best =
        running.n < GFSI_TURNS_MAX ? find_best(turns, &running, true) : NULL;

    if (best == NULL) {
        return NULL;
    }

    const struct count n = count(&running, best->share);

    return !needs_spare(&n, best->size) || spare->has(spare->arg, best)
               ? best
               : find_best(turns, &running, false);
}

struct gfsi_worker_turn *gfsi_worker_turns_take(struct gfsi_worker_turns *turns,
                                                const struct gfsi_worker_spare *spare)
{
    struct gfsi_worker_turn *best = gfsi_worker_turns_next(turns, spare);

    if (best != NULL) {
        best->runs = true;
        send_back(turns, best->share);
    }
    return best;
}

void gfsi_worker_turns_hurry(struct gfsi_worker_turns *turns, struct gfsi_worker_turn *turn)
{
    turn->size = GFSI_TURN_SMALL;
    TAILQ_REMOVE(turns, turn, next);
    TAILQ_INSERT_HEAD(turns, turn, next);
}

bool gfsi_worker_turns_is_hollow(const struct gfsi_worker_turns *turns,
                                 struct gfsi_worker_turn *turn)
{
    const struct gfsi_worker_turn *other;

    turn->size = GFSI_TURN_HOLLOW;
    TAILQ_FOREACH(other, turns, next)
    {
        if (other != turn && other->runs && other->size == GFSI_TURN_HOLLOW) {
            return false;
        }
    }
    return true;
}
