/* Bounds the calls for absent names. The leader has its own bounds for the origin. */
#include "dircache/recheck_priv.h"

#include <gfs/base/clock.h>

#include "dircache/names_priv.h"

#define GAP_NS GFS_NS_PER_S          /* between two asks for one directory, or one repeated name */
#define ASK_NS (250 * GFS_NS_PER_MS) /* the same for all asks of one kind, ... */
#define BURST  20                    /* ... after so many at once */

/* Long enough for the bounds below to have recovered: the next absent name is asked for in any case. */
#define AWAY_NS (BURST * ASK_NS)

void gfsi_recheck_origin_failed(struct gfsi_recheck *t, int64_t now)
{
    t->away_until = now + AWAY_NS;
}

void gfsi_recheck_missed(struct gfsi_recheck *t, int64_t now, uint64_t dir, const char *name)
{
    const uint64_t hash = gfsi_names_hash(dir, name);
    struct gfsi_recheck_name *slot = &t->names[hash % GFSI_RECHECK_NAMES];

    if (slot->hash != hash) {
        *slot = (struct gfsi_recheck_name){.hash = hash, .since = now};
    }
}

bool gfsi_recheck_take_again(struct gfsi_recheck *t, int64_t now, uint64_t dir, const char *name)
{
    const uint64_t hash = gfsi_names_hash(dir, name);
    struct gfsi_recheck_name *slot = &t->names[hash % GFSI_RECHECK_NAMES];

    if (slot->hash != hash || now - slot->since < GAP_NS) {
        return false;
    }

    slot->since = now;
    return true;
}

bool gfsi_recheck_begin(struct gfsi_recheck *t, int64_t now, uint64_t dir, bool again)
{
    struct gfsi_recheck_dir *slot = &t->dirs[dir % GFSI_RECHECK_DIRS];
    int64_t *budget = &t->budgets[again];
    /* The answer to a running ask may bring this name, too: threads open the shards of a new model at the same time. */
    const bool rests = !again && slot->id == dir && !slot->asking && now < slot->next;

    if (!t->enabled || rests || *budget > now + (BURST - 1) * ASK_NS) {
        return false;
    }

    *budget = (*budget > now ? *budget : now) + ASK_NS;
    *slot = (struct gfsi_recheck_dir){.id = dir, .next = now + GAP_NS, .asking = true};
    return true;
}

void gfsi_recheck_end(struct gfsi_recheck *t, uint64_t dir)
{
    struct gfsi_recheck_dir *slot = &t->dirs[dir % GFSI_RECHECK_DIRS];

    slot->asking = slot->asking && slot->id != dir;
}
