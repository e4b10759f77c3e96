/* Which lookups of absent names go to the masters although the directory is leased, so that the leader asks the origin
 * (docs/decisions/063-changes-at-the-origin.md). Pure: no clock and no lock. A zeroed struct asks for nothing. */
#ifndef GFSI_RECHECK_PRIV_H
#define GFSI_RECHECK_PRIV_H

#include <stdbool.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

/* Both tables are direct-mapped: an entry replaces the one that had its place. */
#define GFSI_RECHECK_NAMES 4096
#define GFSI_RECHECK_DIRS  256

struct gfsi_recheck {
    bool enabled;       /* a lease has said that the masters look for missing names */
    int64_t away_until; /* till then an origin counts as away, and no lease proves an absence */
    int64_t budgets[2]; /* of first and of repeated misses: when all asks are paid off */
    struct gfsi_recheck_name {
        uint64_t hash;
        int64_t since; /* its first miss, or the last one that counted as repeated */
    } names[GFSI_RECHECK_NAMES];
    struct gfsi_recheck_dir {
        uint64_t id;
        int64_t next;
        bool asking;
    } dirs[GFSI_RECHECK_DIRS];
};

/* The name was absent. */
void gfsi_recheck_missed(struct gfsi_recheck *t, int64_t now, uint64_t dir, const char *name);

/* The masters have failed a lookup because its origin is away. */
void gfsi_recheck_origin_failed(struct gfsi_recheck *t, int64_t now);

/* Whether the name was missed a while ago, so a program may be waiting for it. True at most once a second for each name. */
bool gfsi_recheck_take_again(struct gfsi_recheck *t, int64_t now, uint64_t dir, const char *name);

/* Whether to ask the masters for a name that the lease shows as absent. If so, gfsi_recheck_end follows the answer. */
bool gfsi_recheck_begin(struct gfsi_recheck *t, int64_t now, uint64_t dir, bool again);
void gfsi_recheck_end(struct gfsi_recheck *t, uint64_t dir);

#ifdef __cplusplus
}
#endif

#endif
