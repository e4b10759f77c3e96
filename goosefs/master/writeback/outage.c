/* Which origins take no write-back. An outage lasts from a step that gets no answer, or whose key is refused, until one succeeds.
 *
 * Meanwhile no file of the mount will be uploaded soon, whether its step hangs or waits for a turn (replication/replicator.c). Afterwards the
 * steps that have failed need not sit out their pauses, which may be minutes long by then. */
#include "writeback/steps_priv.h"

#include "registry/placement_priv.h"

#define LONG_MS   10000 /* a shorter outage leaves short pauses, and may be one file's trouble */
#define RECENT_MS 60000 /* since the last failure; a silent origin fails some step more often */
#define SPREAD_MS 10 /* between the retries in a long outage, as far as the longest pause allows */

bool gfsi_master_is_outage(int rc)
{
    return rc == GFS_EUNAVAIL || rc == GFS_ETIMEOUT || rc == GFS_EUNAUTH;
}

/* A file without a live worker fails with the same code. */
static bool has_met_outage(const struct gfsi_master_follow *f, const struct gfsi_master_step *step)
{
    return gfsi_master_is_outage(step->rc) &&
           (step->worker == 0 ||
            gfsi_master_placement_is_live(f->m->placement, step->worker, gfsi_master_now_ms()));
}

static bool is_long(const struct gfsi_master_follow *f, uint32_t mount_id)
{
    return gfsi_master_outage_lasts(f, mount_id) &&
           gfsi_master_now_ms() - f->outages[mount_id % GFSI_OUTAGES_MAX].since_ms >= LONG_MS;
}

void gfsi_master_outage_note(struct gfsi_master_follow *f, const struct gfsi_master_step *step)
{
    struct gfsi_master_outage *outage = &f->outages[step->mount_id % GFSI_OUTAGES_MAX];
    const int64_t now_ms = gfsi_master_now_ms();
    const bool lasts = gfsi_master_outage_lasts(f, step->mount_id);

    if (lasts && step->rc == 0) {
        if (is_long(f, step->mount_id)) {
            gfsi_master_pauses_cut(f, step->mount_id, now_ms);
        }
        outage->mount_id = 0;
    }

    if (!lasts && has_met_outage(f, step)) {
        *outage = (struct gfsi_master_outage){.mount_id = step->mount_id, .since_ms = now_ms};
    }

    if (has_met_outage(f, step)) {
        outage->failed_ms = now_ms;
        outage->rc = step->rc;
        snprintf(outage->why, sizeof(outage->why), "%.255s", gfs_err_text(&step->err, step->rc));
    }
}

const struct gfsi_master_outage *gfsi_master_outage_long(const struct gfsi_master_follow *f,
                                                         uint32_t mount_id)
{
    const struct gfsi_master_outage *outage = &f->outages[mount_id % GFSI_OUTAGES_MAX];

    return gfsi_master_outage_lasts(f, mount_id) &&
                   outage->failed_ms - outage->since_ms >= LONG_MS &&
                   gfsi_master_now_ms() - outage->failed_ms < RECENT_MS
               ? outage
               : NULL;
}

int64_t gfsi_master_outage_pause_ms(struct gfsi_master_follow *f,
                                    const struct gfsi_master_step *step)
{
    struct gfsi_master_outage *outage = &f->outages[step->mount_id % GFSI_OUTAGES_MAX];
    const int64_t now_ms = gfsi_master_now_ms();

    if (!is_long(f, step->mount_id) || !has_met_outage(f, step)) {
        return 0;
    }

    if (outage->queue_ms < now_ms || outage->queue_ms > now_ms + GFSI_PAUSE_MAX_MS) {
        outage->queue_ms = now_ms;
    }

    outage->queue_ms += SPREAD_MS;
    return outage->queue_ms - now_ms;
}

bool gfsi_master_outage_lasts(const struct gfsi_master_follow *f, uint32_t mount_id)
{
    return f->outages[mount_id % GFSI_OUTAGES_MAX].mount_id == mount_id;
}
