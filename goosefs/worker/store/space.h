/* The space of one tier directory: a pure core, no clock, disk or lock. Bytes are reserved before
 * they are fetched, so only files from before a lowered quota exceed it; above the high watermark the least recently
 * used entries go until used is at the low one.
 *
 *   reserve(bytes) --> true                    used += bytes
 *                  \-> false                   the bytes are served without being cached
 *   plan(bytes)    --> victims                 the caller unlinks them, then forget(victim)
 *
 * An entry in use (pins > 0) is never a victim. Each priority has a list of its own, so that no search for victims passes
 * the entries that stay. The caller holds the store's mutex. */
#ifndef GFSI_WORKER_SPACE_H
#define GFSI_WORKER_SPACE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/queue.h>

#define GFSI_SPACE_UNIT UINT64_C(4096) /* what a file system allocates at least */

enum gfsi_worker_priority {
    GFSI_PRIORITY_NORMAL,
    /* Written and never read. It is evicted first for other writes, so checkpoints that follow each other take each other's
     * room. For fetches it counts as normal. */
    GFSI_PRIORITY_UNREAD,
    GFSI_PRIORITY_EXTRA, /* another worker is its home: it uses only room that nothing else needs */
    GFSI_PRIORITY_SPARED, /* `goosefs fs pin` wants it: not evicted while its mark counts */
    GFSI_PRIORITY_DIRTY,  /* never evicted */
    GFSI_PRIORITIES
};

/* What room is made for. */
enum gfsi_worker_need { GFSI_NEED_CACHE, GFSI_NEED_WRITE, GFSI_NEED_EXTRA };

struct gfsi_worker_space_entry {
    TAILQ_ENTRY(gfsi_worker_space_entry) in_order; /* until it is leaving */
    uint64_t bytes;                                /* charged */
    uint64_t stamp;                                /* of the last touch; higher is newer */
    uint64_t spared;                               /* its mark, or 0 */
    uint32_t pins;
    bool leaving; /* a victim: its bytes count until forget */
    enum gfsi_worker_priority priority;
};

TAILQ_HEAD(gfsi_worker_space_order, gfsi_worker_space_entry);

struct gfsi_worker_space {
    uint64_t quota;
    uint64_t high; /* bytes */
    uint64_t low;
    uint64_t used;    /* charged and reserved */
    uint64_t leaving; /* part of `used` that is being deleted */
    size_t count;
    struct gfsi_worker_space_order order[GFSI_PRIORITIES]; /* oldest first */
    uint64_t bytes[GFSI_PRIORITIES];                       /* parts of `used` */
    uint64_t spared_from;                                  /* lower marks are void */
};

void gfsi_worker_space_init(struct gfsi_worker_space *space, uint64_t quota, double high_ratio,
                            double low_ratio);

/* Rounded up to what a file system allocates. */
uint64_t gfsi_worker_space_round(uint64_t bytes);

/* Adds an entry as the newest, with entry->bytes already charged (0 for a fresh one; after a
 * restart what its file holds). */
void gfsi_worker_space_add(struct gfsi_worker_space *space, struct gfsi_worker_space_entry *entry,
                           uint64_t stamp);

/* Makes it the newest of another priority. With a mark that counts it is spared, unless it is dirty. */
void gfsi_worker_space_rank(struct gfsi_worker_space *space, struct gfsi_worker_space_entry *entry,
                            enum gfsi_worker_priority priority);

/* Makes it the newest; it is no longer unread. */
void gfsi_worker_space_touch(struct gfsi_worker_space *space, struct gfsi_worker_space_entry *entry,
                             uint64_t stamp);

/* Keeps it from being evicted until `mark` is void. A lower mark than it has changes nothing. */
void gfsi_worker_space_spare(struct gfsi_worker_space *space, struct gfsi_worker_space_entry *entry,
                             uint64_t mark);

/* Marks below `from` are void. Their entries are the next victims. */
void gfsi_worker_space_spare_from(struct gfsi_worker_space *space, uint64_t from);

/* true: used += bytes, to be charged to an entry or given back. */
bool gfsi_worker_space_reserve(struct gfsi_worker_space *space, uint64_t bytes);
void gfsi_worker_space_unreserve(struct gfsi_worker_space *space, uint64_t bytes);

/* Reserved bytes become the entry's. */
void gfsi_worker_space_charge(struct gfsi_worker_space *space,
                              struct gfsi_worker_space_entry *entry, uint64_t bytes);

/* The other way round: bytes of the entry that turned out not to be good. */
void gfsi_worker_space_uncharge(struct gfsi_worker_space *space,
                                struct gfsi_worker_space_entry *entry, uint64_t bytes);

/* Chooses what must go so that `bytes` more fit: nothing while used + bytes stays within the high
 * watermark, else the oldest unpinned entries until it is within the low one. For a write, unread entries go first, and
 * only down to the high one. Extra copies go before all of them, down to the high one too, and are the only victims of
 * other extra copies. Victims are leaving from then on. At most `max`; returns how many. */
size_t gfsi_worker_space_plan(struct gfsi_worker_space *space, uint64_t bytes,
                              enum gfsi_worker_need need, struct gfsi_worker_space_entry **victims,
                              size_t max);

/* Takes an entry out for a reason of the caller's own (freed, changed): as if planned. */
void gfsi_worker_space_remove(struct gfsi_worker_space *space,
                              struct gfsi_worker_space_entry *entry);

/* The file of a leaving entry is gone: its bytes are free. */
void gfsi_worker_space_forget(struct gfsi_worker_space *space,
                              struct gfsi_worker_space_entry *entry);

/* Which of n directories (in the order of their tiers) a new entry goes to: the first with room
 * for `bytes` below its high watermark, in place of extra copies if need be; when there is none, the one whose oldest entry is the
 * oldest, among those whose quota could ever hold `bytes`. -1 when there is none. */
int gfsi_worker_space_choose(const struct gfsi_worker_space *const *spaces, size_t n,
                             uint64_t bytes);

/* The same for an extra copy: the first with unused room, else the first with room in place of other extra copies. */
int gfsi_worker_space_choose_extra(const struct gfsi_worker_space *const *spaces, size_t n,
                                   uint64_t bytes);

/* `used`, without what is leaving and without extra copies. */
uint64_t gfsi_worker_space_needed(const struct gfsi_worker_space *space);

/* Whether `bytes` more stay within the high watermark. */
bool gfsi_worker_space_fits(const struct gfsi_worker_space *space, uint64_t bytes);

/* Everything that must always hold; for tests and asserts. */
bool gfsi_worker_space_consistent(const struct gfsi_worker_space *space);

#endif
