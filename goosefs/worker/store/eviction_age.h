/* How long the cache keeps what was read. A short time says that it is too small for what is read again and again. A pure
 * core: no clock, no lock.
 *
 * Entries have the order of their last uses (stamps), and no time. So the highest stamp is noted once a minute, for an
 * hour. */
#ifndef GFSI_WORKER_KEPT_H
#define GFSI_WORKER_KEPT_H

#include <stddef.h>
#include <stdint.h>

#define GFSI_KEPT_NOTES    61
#define GFSI_KEPT_NOTE_MS  60000
#define GFSI_KEPT_COUNT_MS 600000 /* an eviction counts for so long */

/* {0} is an empty one. Times are monotonic milliseconds. */
struct gfsi_worker_kept {
    struct gfsi_worker_kept_note {
        int64_t ms;
        uint64_t stamp;
    } notes[GFSI_KEPT_NOTES]; /* oldest first */
    size_t n;
    int64_t evicted_ms;
    uint32_t
        seconds; /* what was evicted then had been used so long before; 0: longer than is known */
};

/* `stamp`: the highest that there is. To be called at least once a minute. */
void gfsi_worker_kept_note(struct gfsi_worker_kept *kept, uint64_t stamp, int64_t now_ms);

/* `stamp`: of an entry that has to go for want of space. */
void gfsi_worker_kept_evicted(struct gfsi_worker_kept *kept, uint64_t stamp, int64_t now_ms);

/* Seconds between the last use of an entry and its eviction, at most a minute too many. 0: nothing was evicted of late, or only
 * what nobody had used for an hour or since the start. */
uint32_t gfsi_worker_kept_s(const struct gfsi_worker_kept *kept, int64_t now_ms);

#endif
