#include "tasks/upload_queue.h"

#include <stdlib.h>

#include <gfs/base/hash.h>

/* Exists while it has uploads. */
struct gfsi_worker_turn_share {
    TAILQ_ENTRY(gfsi_worker_turn_share) next;
    uint64_t id;
    uint32_t mount_id;
    unsigned n;
    unsigned running[GFSI_TURN_SIZES]; /* as in the queue */
    TAILQ_HEAD(, gfsi_worker_turn) waiting[GFSI_TURN_SIZES];
};

/* For uploads of a size or a larger one. */
static const struct {
    unsigned all, share;
} LIMITS[GFSI_TURN_SIZES] = {
    [GFSI_TURN_TINY] = {GFSI_TURNS_MAX, GFSI_TURNS_SHARE},
    [GFSI_TURN_SMALL] = {GFSI_TURNS_BULKY, GFSI_TURNS_BULKY_SHARE},
    [GFSI_TURN_LARGE] = {GFSI_TURNS_LARGE, GFSI_TURNS_OF_ONE},
    [GFSI_TURN_HOLLOW] = {1, 1},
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

void gfsi_worker_turns_init(struct gfsi_worker_turns *turns)
{
    *turns = (struct gfsi_worker_turns){.last_order = 0};
    TAILQ_INIT(&turns->shares);
}

/* NULL: out of memory. */
static struct gfsi_worker_turn_share *get_share(struct gfsi_worker_turns *turns, uint64_t id)
{
    struct gfsi_worker_turn_share *share = NULL;

    TAILQ_FOREACH(share, &turns->shares, next)
    {
        if (share->id == id) {
            return share;
        }
    }

    share = calloc(1, sizeof(*share));
    if (share != NULL) {
        share->id = id;
        for (size_t size = 0; size < GFSI_TURN_SIZES; size++) {
            TAILQ_INIT(&share->waiting[size]);
        }
        TAILQ_INSERT_TAIL(&turns->shares, share, next);
    }
    return share;
}

bool gfsi_worker_turns_add(struct gfsi_worker_turns *turns, struct gfsi_worker_turn *turn,
                           uint64_t share_id, uint32_t mount_id, enum gfsi_worker_turn_size size)
{
    struct gfsi_worker_turn_share *share = get_share(turns, share_id);

    if (share == NULL) {
        return false;
    }

    *turn = (struct gfsi_worker_turn){.share = share, .order = ++turns->last_order, .size = size};
    TAILQ_INSERT_TAIL(&share->waiting[size], turn, next);
    share->mount_id = mount_id;
    share->n++;
    return true;
}

/* Afterwards the upload neither waits nor runs. */
static void detach(struct gfsi_worker_turns *turns, struct gfsi_worker_turn *turn)
{
    if (!turn->runs) {
        TAILQ_REMOVE(&turn->share->waiting[turn->size], turn, next);
        return;
    }

    for (size_t size = 0; size <= turn->size; size++) {
        turns->running[size]--;
        turn->share->running[size]--;
    }
    turn->runs = false;
}

static void run_as(struct gfsi_worker_turns *turns, struct gfsi_worker_turn *turn,
                   enum gfsi_worker_turn_size size)
{
    detach(turns, turn);
    turn->size = size;
    turn->runs = true;
    for (size_t i = 0; i <= size; i++) {
        turns->running[i]++;
        turn->share->running[i]++;
    }
}

void gfsi_worker_turns_remove(struct gfsi_worker_turns *turns, struct gfsi_worker_turn *turn)
{
    detach(turns, turn);
    if (--turn->share->n == 0) {
        TAILQ_REMOVE(&turns->shares, turn->share, next);
        free(turn->share);
    }
    turn->share = NULL;
}

void gfsi_worker_turns_requeue(struct gfsi_worker_turns *turns, struct gfsi_worker_turn *turn)
{
    detach(turns, turn);
    TAILQ_INSERT_TAIL(&turn->share->waiting[turn->size], turn, next);
}

/* Backwards: the shares that run were served last. */
static bool is_first_of_mount(const struct gfsi_worker_turns *turns,
                              const struct gfsi_worker_turn *turn)
{
    const struct gfsi_worker_turn_share *share = NULL;

    TAILQ_FOREACH_REVERSE(share, &turns->shares, gfsi_worker_turn_shares, next)
    {
        if (share->mount_id == turn->share->mount_id && share->running[turn->size] > 0) {
            return false;
        }
    }
    return true;
}

static bool needs_spare(const struct gfsi_worker_turns *turns, const struct gfsi_worker_turn *turn)
{
    return turn->size == GFSI_TURN_TINY &&
           (turns->running[GFSI_TURN_TINY] >= GFSI_TURNS_BULKY ||
            turn->share->running[GFSI_TURN_TINY] >= GFSI_TURNS_BULKY_SHARE) &&
           !is_first_of_mount(turns, turn);
}

static bool is_within_limits(const struct gfsi_worker_turns *turns,
                             const struct gfsi_worker_turn *turn)
{
    bool needs_reserve = false;

    for (size_t size = 0; size <= turn->size; size++) {
        const unsigned reserve = size == GFSI_TURN_HOLLOW ? 0 : GFSI_TURNS_RESERVE;

        if (turns->running[size] >= LIMITS[size].all + reserve ||
            turn->share->running[size] >= LIMITS[size].share) {
            return false;
        }
        needs_reserve = needs_reserve || turns->running[size] >= LIMITS[size].all;
    }
    return !needs_reserve || is_first_of_mount(turns, turn);
}

/* The share's first upload that may run. `spare`: tiny files may run beyond the limits for bulky ones. */
static struct gfsi_worker_turn *find_first(const struct gfsi_worker_turns *turns,
                                           const struct gfsi_worker_turn_share *share, bool spare)
{
    struct gfsi_worker_turn *first = NULL;

    for (size_t size = 0; size < GFSI_TURN_SIZES; size++) {
        struct gfsi_worker_turn *turn = TAILQ_FIRST(&share->waiting[size]);

        if (turn != NULL && is_within_limits(turns, turn) && (spare || !needs_spare(turns, turn)) &&
            (first == NULL || turn->order < first->order)) {
            first = turn;
        }
    }
    return first;
}

static struct gfsi_worker_turn *find_best(const struct gfsi_worker_turns *turns, bool spare)
{
    const struct gfsi_worker_turn_share *share = NULL;
    struct gfsi_worker_turn *best = NULL;

    TAILQ_FOREACH(share, &turns->shares, next)
    {
        if (best == NULL || share->running[GFSI_TURN_TINY] < best->share->running[GFSI_TURN_TINY]) {
            struct gfsi_worker_turn *first = find_first(turns, share, spare);

            best = first != NULL ? first : best;
        }
    }
    return best;
}

struct gfsi_worker_turn *gfsi_worker_turns_next(const struct gfsi_worker_turns *turns,
                                                const struct gfsi_worker_spare *spare)
{
    struct gfsi_worker_turn *best = find_best(turns, true);

    return best == NULL || !needs_spare(turns, best) || spare->has(spare->arg, best)
               ? best
               : find_best(turns, false);
}

struct gfsi_worker_turn *gfsi_worker_turns_take(struct gfsi_worker_turns *turns,
                                                const struct gfsi_worker_spare *spare)
{
    struct gfsi_worker_turn *best = gfsi_worker_turns_next(turns, spare);

    if (best != NULL) {
        run_as(turns, best, best->size);
        TAILQ_REMOVE(&turns->shares, best->share, next);
        TAILQ_INSERT_TAIL(&turns->shares, best->share, next);
    }
    return best;
}

void gfsi_worker_turns_hurry(struct gfsi_worker_turns *turns, struct gfsi_worker_turn *turn)
{
    detach(turns, turn);
    turn->size = GFSI_TURN_SMALL;
    turn->order = 0;
    TAILQ_INSERT_HEAD(&turn->share->waiting[turn->size], turn, next);
    TAILQ_REMOVE(&turns->shares, turn->share, next);
    TAILQ_INSERT_HEAD(&turns->shares, turn->share, next);
}

bool gfsi_worker_turns_is_hollow(struct gfsi_worker_turns *turns, struct gfsi_worker_turn *turn)
{
    run_as(turns, turn, GFSI_TURN_HOLLOW);
    return turns->running[GFSI_TURN_HOLLOW] == 1;
}
