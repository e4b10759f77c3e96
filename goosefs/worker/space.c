#include "space.h"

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
    TAILQ_INIT(&space->order);
    TAILQ_INIT(&space->spared);
}

static struct gfsi_worker_space_order *list_of(struct gfsi_worker_space *space,
                                               const struct gfsi_worker_space_entry *entry)
{
    return entry->spared != 0 ? &space->spared : &space->order;
}

/* Takes an entry out of its list. It has no mark afterwards. */
static void unlist(struct gfsi_worker_space *space, struct gfsi_worker_space_entry *entry)
{
    TAILQ_REMOVE(list_of(space, entry), entry, in_order);
    space->spared_bytes -= entry->spared != 0 ? entry->bytes : 0;
    entry->spared = 0;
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
    TAILQ_INSERT_TAIL(&space->order, entry, in_order);
}

void gfsi_worker_space_touch(struct gfsi_worker_space *space, struct gfsi_worker_space_entry *entry,
                             uint64_t stamp)
{
    if (!entry->leaving) {
        entry->stamp = stamp;
        TAILQ_REMOVE(list_of(space, entry), entry, in_order);
        TAILQ_INSERT_TAIL(list_of(space, entry), entry, in_order);
    }
}

void gfsi_worker_space_spare(struct gfsi_worker_space *space, struct gfsi_worker_space_entry *entry,
                             uint64_t mark)
{
    if (entry->leaving || mark <= entry->spared || mark < space->spared_from) {
        return;
    }
    unlist(space, entry);
    entry->spared = mark;
    space->spared_bytes += entry->bytes;
    TAILQ_INSERT_TAIL(&space->spared, entry, in_order);
}

void gfsi_worker_space_spare_from(struct gfsi_worker_space *space, uint64_t from)
{
    struct gfsi_worker_space_entry *before = NULL;

    if (from == space->spared_from) {
        return;
    }
    space->spared_from = from;
    for (struct gfsi_worker_space_entry *entry =
             TAILQ_LAST(&space->spared, gfsi_worker_space_order);
         entry != NULL; entry = before) {
        before = TAILQ_PREV(entry, gfsi_worker_space_order, in_order);
        if (entry->spared < from) {
            unlist(space, entry);
            TAILQ_INSERT_HEAD(&space->order, entry, in_order);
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
    space->spared_bytes += entry->spared != 0 ? bytes : 0;
    if (entry->leaving) {
        space->leaving += bytes;
    }
}

void gfsi_worker_space_uncharge(struct gfsi_worker_space *space,
                                struct gfsi_worker_space_entry *entry, uint64_t bytes)
{
    GFS_ASSERT_LE(bytes, entry->bytes);
    entry->bytes -= bytes;
    space->spared_bytes -= entry->spared != 0 ? bytes : 0;
    space->used -= bytes;
    if (entry->leaving) {
        space->leaving -= bytes;
    }
}

void gfsi_worker_space_remove(struct gfsi_worker_space *space,
                              struct gfsi_worker_space_entry *entry)
{
    if (entry->leaving) {
        return;
    }
    unlist(space, entry);
    space->count--;
    entry->leaving = true;
    space->leaving += entry->bytes;
}

size_t gfsi_worker_space_plan(struct gfsi_worker_space *space, uint64_t bytes,
                              struct gfsi_worker_space_entry **victims, size_t max)
{
    uint64_t projected = space->used - space->leaving + bytes;
    size_t n = 0;

    if (projected <= space->high) {
        return 0;
    }

    struct gfsi_worker_space_entry *next = NULL;

    for (struct gfsi_worker_space_entry *entry = TAILQ_FIRST(&space->order);
         entry != NULL && projected > space->low && n < max; entry = next) {
        next = TAILQ_NEXT(entry, in_order);

        /* One without bytes frees nothing: its first block is being fetched. */
        if (entry->pins == 0 && entry->bytes > 0) {
            projected -= entry->bytes;
            gfsi_worker_space_remove(space, entry);
            victims[n++] = entry;
        }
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

        if (space->used - space->leaving + bytes <= space->high) {
            return (int)i;
        }

        const struct gfsi_worker_space_entry *first = TAILQ_FIRST(&space->order);
        uint64_t stamp = first != NULL ? first->stamp : UINT64_MAX - 1;

        if (bytes + space->spared_bytes <= space->quota && stamp < oldest_stamp) {
            oldest = (int)i;
            oldest_stamp = stamp;
        }
    }
    return oldest;
}

bool gfsi_worker_space_consistent(const struct gfsi_worker_space *space)
{
    uint64_t charged = 0;
    uint64_t spared = 0;
    size_t count = 0;

    const struct gfsi_worker_space_entry *e = NULL;

    TAILQ_FOREACH(e, &space->order, in_order)
    {
        if (e->leaving || e->spared != 0) {
            return false;
        }
        charged += e->bytes;
        count++;
    }
    TAILQ_FOREACH(e, &space->spared, in_order)
    {
        if (e->leaving || e->spared == 0) {
            return false;
        }
        spared += e->bytes;
        count++;
    }
    return count == space->count && spared == space->spared_bytes &&
           charged + spared + space->leaving <= space->used && space->low <= space->high &&
           space->high <= space->quota;
}
