/* Which origins take no write-back. An outage lasts from a step that gets no answer, or whose key is refused, until one succeeds.
 *
 * Meanwhile no file of the mount will be uploaded soon, whether its step hangs or waits for a turn (copies.c). Afterwards the
 * steps that have failed need not sit out their pauses, which may be minutes long by then. */
#include "writeback/steps_priv.h"

#include "registry/placement_priv.h"

#define LONG_MS 10000 /* a shorter outage leaves short pauses, and may be one file's trouble */

static bool is_outage(int rc)
{
    return rc == GFS_EUNAVAIL || rc == GFS_ETIMEOUT || rc == GFS_EUNAUTH;
}

static void end_pauses(struct gfsi_master_follow *f, uint32_t mount_id, int64_t now_ms)
{
    struct gfsi_master_step *step = NULL;

    TAILQ_FOREACH(step, &f->paused, in_list)
    {
        if (step->mount_id == mount_id && is_outage(step->rc)) {
            step->next_ms = now_ms;
        }
    }

    for (size_t i = 0; f->pauses != NULL && i < GFSI_PAUSES_MAX; i++) {
        if (f->pauses[i].mount_id == mount_id && is_outage(f->pauses[i].rc)) {
            f->pauses[i].next_ms = now_ms;
        }
    }
}

void gfsi_master_outage_note(struct gfsi_master_follow *f, const struct gfsi_master_step *step)
{
    struct gfsi_master_outage *outage = &f->outages[step->mount_id % GFSI_OUTAGES_MAX];
    const int64_t now_ms = gfsi_master_now_ms();
    const bool lasts = gfsi_master_outage_lasts(f, step->mount_id);

    if (lasts && step->rc == 0) {
        outage->mount_id = 0;
        if (now_ms - outage->since_ms >= LONG_MS) {
            end_pauses(f, step->mount_id, now_ms);
        }
    }

    /* A file without a live worker fails with the same code. */
    if (!lasts && is_outage(step->rc) &&
        (step->worker == 0 ||
         gfsi_master_placement_is_live(f->m->placement, step->worker, now_ms))) {
        *outage = (struct gfsi_master_outage){.mount_id = step->mount_id, .since_ms = now_ms};
    }
}

bool gfsi_master_outage_lasts(const struct gfsi_master_follow *f, uint32_t mount_id)
{
    return f->outages[mount_id % GFSI_OUTAGES_MAX].mount_id == mount_id;
}
