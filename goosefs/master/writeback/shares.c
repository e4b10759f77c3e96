/* How many of the leader's steps a mount, and a share of it, may have. */
#include "writeback/steps_priv.h"

/* Of GFSI_STEPS_ACTIVE_MAX. */
#define LARGE_MAX       256 /* uploads that take long */
#define LARGE_SHARE_MAX 64  /* ... of one user on one client */

/* Each may hold this multiple of the steps that are free (the dynamic threshold of Choudhury and Hahne). So some steps stay
 * free however many origins are silent: 64 beside one, about 17 beside four. */
#define MOUNT_FACTOR 7 /* if it is alone: 448 steps, and 224 large uploads */
#define SHARE_FACTOR 3 /* one user on one client: 384 */

static size_t room_beside(const struct gfsi_master_follow *f, size_t held)
{
    const size_t most = MOUNT_FACTOR * (GFSI_STEPS_ACTIVE_MAX - f->n_active);

    return held < most ? (most - held + MOUNT_FACTOR) / (MOUNT_FACTOR + 1) : 0;
}

size_t gfsi_master_room_of(const struct gfsi_master_follow *f, uint32_t mount_id)
{
    const struct gfsi_master_step *step;
    size_t held = 0;

    TAILQ_FOREACH(step, &f->active, in_list)
    {
        held += step->mount_id == mount_id;
    }

    return room_beside(f, held);
}

bool gfsi_master_is_large(const struct gfsi_master_work *work)
{
    return work != NULL && work->kind == GFSI_WORK_UPLOAD && work->length > GFSI_LARGE_FILE;
}

bool gfsi_master_has_turn(const struct gfsi_master_follow *f, uint32_t mount_id,
                          const struct gfsi_master_work *work)
{
    const uint64_t share_id = work != NULL ? work->share : 0;
    const struct gfsi_master_step *step;
    size_t held = 0;
    size_t share = 0;
    size_t large = 0;
    size_t large_mount = 0;
    size_t large_share = 0;
    const size_t share_max = SHARE_FACTOR * (GFSI_STEPS_ACTIVE_MAX - f->n_active);

    if (!gfsi_master_is_large(work) && f->n_active < share_max) {
        return true;
    }

    TAILQ_FOREACH(step, &f->active, in_list)
    {
        bool same = step->mount_id == mount_id && step->work.share == share_id;

        held += step->mount_id == mount_id;
        share += same;
        large += gfsi_master_is_large(&step->work);
        large_mount += step->mount_id == mount_id && gfsi_master_is_large(&step->work);
        large_share += same && gfsi_master_is_large(&step->work);
    }

    return share < share_max && room_beside(f, held) > 0 &&
           (!gfsi_master_is_large(work) ||
            (large < LARGE_MAX && large_mount < MOUNT_FACTOR * (LARGE_MAX - large) &&
             large_share < LARGE_SHARE_MAX));
}
