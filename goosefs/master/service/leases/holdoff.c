#include "service/leases/holdoff_priv.h"

void gfsi_master_holdoff_recall(struct gfsi_master_holdoffs *t, int64_t now_ms, uint64_t dir)
{
    struct gfsi_master_holdoff *h = &t->dirs[dir % GFSI_HOLDOFF_DIRS];

    if (dir == 0) {
        return;
    }

    if (h->dir != dir || now_ms >= h->until_ms + GFSI_HOLDOFF_CALM_MS) {
        h->length_ms = GFSI_HOLDOFF_MIN_MS;
    } else if (now_ms >= h->until_ms) { /* else this request joins a recall */
        h->length_ms =
            2 * h->length_ms < GFSI_HOLDOFF_MAX_MS ? 2 * h->length_ms : GFSI_HOLDOFF_MAX_MS;
    }
    h->dir = dir;
    h->until_ms = now_ms + GFSI_HOLDOFF_MAX_MS;
}

void gfsi_master_holdoff_resume(struct gfsi_master_holdoffs *t, int64_t now_ms, uint64_t dir)
{
    struct gfsi_master_holdoff *h = &t->dirs[dir % GFSI_HOLDOFF_DIRS];

    if (h->dir == dir) {
        h->until_ms = now_ms + h->length_ms;
    }
}

bool gfsi_master_holdoff_admit(struct gfsi_master_holdoffs *t, int64_t now_ms, uint64_t dir)
{
    struct gfsi_master_holdoff *h = &t->dirs[dir % GFSI_HOLDOFF_DIRS];

    if (h->dir != dir || now_ms >= h->until_ms + GFSI_HOLDOFF_UNUSED_MS) {
        return true;
    }
    if (now_ms < h->until_ms) {
        return false;
    }

    h->until_ms = now_ms;
    return true;
}
