#include "store/space.h"

#include <gfs/base/assert.h>

void gfsi_worker_space_init(struct gfsi_worker_space *space, uint64_t quota, double high_ratio,
                            double low_ratio)
{
    *space = (struct gfsi_worker_space){
        .quota = quota,
        .high = (uint64_t)((double)quota * high_ratio),
        .low = (uint64_t)((double)quota * low_ratio),
    };
    if (space->high > quota) {
        space->high = quota; /* a double does not hold every 64-bit number */
    }
    if (space->low > space->high) {
        space->low = space->high;
    }
    for (size_t i = 0; i < GFSI_PRIORITIES; i++) {
        TAILQ_INIT(&space->order[i]);
    }
}

static void enlist(struct gfsi_worker_space *space, struct gfsi_worker_space_entry *entry)
{
    TAILQ_INSERT_TAIL(&space->order[entry->priority], entry, in_order);
    space->bytes[entry->priority] += entry->bytes;
}

static void unlist(struct gfsi_worker_space *space, struct gfsi_worker_space_entry *entry)
{
    TAILQ_REMOVE(&space->order[entry->priority], entry, in_order);
    space->bytes[entry->priority] -= entry->bytes;
}

/* The part of `used` that has the entry's bytes. */
static uint64_t *sum_of(struct gfsi_worker_space *space,
                        const struct gfsi_worker_space_entry *entry)
{
    return entry->leaving ? &space->leaving : &space->bytes[entry->priority];
}

uint64_t gfsi_worker_space_round(uint64_t bytes)
{
    return (bytes + GFSI_SPACE_UNIT - 1) / GFSI_SPACE_UNIT * GFSI_SPACE_UNIT;
}

void gfsi_worker_space_add(struct gfsi_worker_space *space, struct gfsi_worker_space_entry *entry,
                           uint64_t stamp)
{
    entry->stamp = stamp;
    space->used += entry->bytes;
    space->count++;
    enlist(space, entry);
}

void gfsi_worker_space_rank(struct gfsi_worker_space *space, struct gfsi_worker_space_entry *entry,
                            enum gfsi_worker_priority priority)
{
    unlist(space, entry);
    entry->spared = entry->spared >= space->spared_from ? entry->spared : 0;
    entry->priority =
        entry->spared != 0 && priority != GFSI_PRIORITY_DIRTY ? GFSI_PRIORITY_SPARED : priority;
    enlist(space, entry);
}

void gfsi_worker_space_touch(struct gfsi_worker_space *space, struct gfsi_worker_space_entry *entry,
                             uint64_t stamp)
{
    if (!entry->leaving) {
        entry->stamp = stamp;
        gfsi_worker_space_rank(space, entry,
                               entry->priority == GFSI_PRIORITY_UNREAD ? GFSI_PRIORITY_NORMAL
                                                                       : entry->priority);
    }
}

void gfsi_worker_space_spare(struct gfsi_worker_space *space, struct gfsi_worker_space_entry *entry,
                             uint64_t mark)
{
    if (!entry->leaving && mark > entry->spared && mark >= space->spared_from) {
        entry->spared = mark;
        gfsi_worker_space_rank(space, entry, entry->priority);
    }
}

void gfsi_worker_space_spare_from(struct gfsi_worker_space *space, uint64_t from)
{
    struct gfsi_worker_space_order *normal = &space->order[GFSI_PRIORITY_NORMAL];
    struct gfsi_worker_space_entry *before = NULL;

    if (from == space->spared_from) {
        return;
    }
    space->spared_from = from;
    for (struct gfsi_worker_space_entry *entry =
             TAILQ_LAST(&space->order[GFSI_PRIORITY_SPARED], gfsi_worker_space_order);
         entry != NULL; entry = before) {
        before = TAILQ_PREV(entry, gfsi_worker_space_order, in_order);
        if (entry->spared < from) {
            gfsi_worker_space_rank(space, entry, GFSI_PRIORITY_NORMAL);
            TAILQ_REMOVE(normal, entry, in_order);
            TAILQ_INSERT_HEAD(normal, entry, in_order);
        }
    }
}

bool gfsi_worker_space_reserve(struct gfsi_worker_space *space, uint64_t bytes)
{
    if (bytes > space->quota || space->used > space->quota - bytes) {
        return false;
    }
    space->used += bytes;
    return true;
}

void gfsi_worker_space_unreserve(struct gfsi_worker_space *space, uint64_t bytes)
{
    GFS_ASSERT_LE(bytes, space->used);
    space->used -= bytes;
}

void gfsi_worker_space_charge(struct gfsi_worker_space *space,
                              struct gfsi_worker_space_entry *entry, uint64_t bytes)
{
    entry->bytes += bytes;
    *sum_of(space, entry) += bytes;
}

void gfsi_worker_space_uncharge(struct gfsi_worker_space *space,
                                struct gfsi_worker_space_entry *entry, uint64_t bytes)
{
    GFS_ASSERT_LE(bytes, entry->bytes);
    entry->bytes -= bytes;
    *sum_of(space, entry) -= bytes;
    space->used -= bytes;
}

void gfsi_worker_space_remove(struct gfsi_worker_space *space,
                              struct gfsi_worker_space_entry *entry)
{
    if (entry->leaving) {
        return;
    }
    unlist(space, entry);
    space->count--;
    entry->spared = 0;
    entry->leaving = true;
    space->leaving += entry->bytes;
}

/* The first one from `entry` on that can go. One without bytes frees nothing: its first block is being fetched. */
static struct gfsi_worker_space_entry *next_victim(struct gfsi_worker_space_entry *entry)
{
    while (entry != NULL && (entry->pins > 0 || entry->bytes == 0)) {
        entry = TAILQ_NEXT(entry, in_order);
    }
    return entry;
}

uint64_t gfsi_worker_space_needed(const struct gfsi_worker_space *space)
{
    return space->used - space->leaving - space->bytes[GFSI_PRIORITY_EXTRA];
}

bool gfsi_worker_space_fits(const struct gfsi_worker_space *space, uint64_t bytes)
{
    return space->used - space->leaving + bytes <= space->high;
}

static size_t plan_extra(struct gfsi_worker_space *space, uint64_t bytes,
                         struct gfsi_worker_space_entry **victims, size_t max)
{
    struct gfsi_worker_space_entry *extra = TAILQ_FIRST(&space->order[GFSI_PRIORITY_EXTRA]);
    size_t n = 0;

    while (!gfsi_worker_space_fits(space, bytes) && n < max &&
           (extra = next_victim(extra)) != NULL) {
        victims[n] = extra;
        extra = TAILQ_NEXT(extra, in_order);
        gfsi_worker_space_remove(space, victims[n++]);
    }
    return n;
}

size_t gfsi_worker_space_plan(struct gfsi_worker_space *space, uint64_t bytes,
                              enum gfsi_worker_need need, struct gfsi_worker_space_entry **victims,
                              size_t max)
{
    struct gfsi_worker_space_entry *normal = TAILQ_FIRST(&space->order[GFSI_PRIORITY_NORMAL]);
    struct gfsi_worker_space_entry *unread = TAILQ_FIRST(&space->order[GFSI_PRIORITY_UNREAD]);
    uint64_t goal = space->high;
    size_t n = plan_extra(space, bytes, victims, max);

    /* Extra copies that are in use cost no home copy its place, as long as the quota has room. */
    if (need == GFSI_NEED_EXTRA || (gfsi_worker_space_needed(space) + bytes <= space->high &&
                                    space->used - space->leaving + bytes <= space->quota)) {
        return n;
    }
    while (space->used - space->leaving + bytes > goal && n < max) {
        normal = next_victim(normal);
        unread = next_victim(unread);

        const bool replaces = need == GFSI_NEED_WRITE && unread != NULL;
        struct gfsi_worker_space_entry **next =
            replaces || normal == NULL || (unread != NULL && unread->stamp < normal->stamp)
                ? &unread
                : &normal;

        if (*next == NULL) {
            break;
        }
        victims[n] = *next;
        *next = TAILQ_NEXT(*next, in_order);
        gfsi_worker_space_remove(space, victims[n++]);
        goal = replaces ? goal : space->low;
    }
    return n;
}

void gfsi_worker_space_forget(struct gfsi_worker_space *space,
                              struct gfsi_worker_space_entry *entry)
{
    GFS_ASSERT(entry->leaving);
    GFS_ASSERT_LE(entry->bytes, space->leaving);
    space->leaving -= entry->bytes;
    space->used -= entry->bytes;
    entry->bytes = 0;
}

int gfsi_worker_space_choose(const struct gfsi_worker_space *const *spaces, size_t n,
                             uint64_t bytes)
{
    int oldest = -1;
    uint64_t oldest_stamp = UINT64_MAX;

    for (size_t i = 0; i < n; i++) {
        const struct gfsi_worker_space *space = spaces[i];

        if (gfsi_worker_space_needed(space) + bytes <= space->high) {
            return (int)i;
        }

        uint64_t stamp = UINT64_MAX - 1;

        for (size_t p = GFSI_PRIORITY_NORMAL; p <= GFSI_PRIORITY_UNREAD; p++) {
            const struct gfsi_worker_space_entry *first = TAILQ_FIRST(&space->order[p]);

            stamp = first != NULL && first->stamp < stamp ? first->stamp : stamp;
        }
        if (bytes + space->bytes[GFSI_PRIORITY_SPARED] <= space->quota && stamp < oldest_stamp) {
            oldest = (int)i;
            oldest_stamp = stamp;
        }
    }
    return oldest;
}

int gfsi_worker_space_choose_extra(const struct gfsi_worker_space *const *spaces, size_t n,
                                   uint64_t bytes)
{
    int replaces = -1;

    for (size_t i = 0; i < n; i++) {
        if (gfsi_worker_space_fits(spaces[i], bytes)) {
            return (int)i;
        }
        if (replaces < 0 && gfsi_worker_space_needed(spaces[i]) + bytes <= spaces[i]->high) {
            replaces = (int)i;
        }
    }
    return replaces;
}

bool gfsi_worker_space_consistent(const struct gfsi_worker_space *space)
{
    const struct gfsi_worker_space_entry *e = NULL;
    uint64_t charged = space->leaving;
    size_t count = 0;

    for (size_t p = 0; p < GFSI_PRIORITIES; p++) {
        uint64_t bytes = 0;

        TAILQ_FOREACH(e, &space->order[p], in_order)
        {
            if (e->leaving || e->priority != p ||
                (p != GFSI_PRIORITY_DIRTY && (e->spared != 0) != (p == GFSI_PRIORITY_SPARED))) {
                return false;
            }
            bytes += e->bytes;
            count++;
        }
        if (bytes != space->bytes[p]) {
            return false;
        }
        charged += bytes;
    }
    return count == space->count && charged <= space->used && space->low <= space->high &&
           space->high <= space->quota;
}
