/* Steps that failed, when there are too many to keep each as a whole: when they are tried again. */
#include "writeback/steps_priv.h"

#include <stdlib.h>

static struct gfsi_master_pause *place_of(const struct gfsi_master_follow *f, uint64_t inode_id)
{
    return &f->pauses[inode_id % GFSI_PAUSES_MAX];
}

void gfsi_master_pauses_keep(struct gfsi_master_follow *f, const struct gfsi_master_step *step)
{
    if (f->pauses == NULL) {
        f->pauses = calloc(GFSI_PAUSES_MAX, sizeof(*f->pauses));
    }

    if (f->pauses != NULL) { /* else it is tried again at once */
        f->pauses_end_ms = step->next_ms > f->pauses_end_ms ? step->next_ms : f->pauses_end_ms;
        *place_of(f, step->work.inode_id) = (struct gfsi_master_pause){
            .inode_id = step->work.inode_id,
            .mark = step->work.mark,
            .next_ms = step->next_ms,
            .mount_id = step->mount_id,
            .rc = (int16_t)step->rc,
            .failures = step->failures < UINT16_MAX ? (uint16_t)step->failures : UINT16_MAX,
        };
    }
}

struct gfsi_master_pause *gfsi_master_pauses_find(const struct gfsi_master_follow *f,
                                                  uint64_t inode_id)
{
    struct gfsi_master_pause *pause = f->pauses == NULL ? NULL : place_of(f, inode_id);

    return pause != NULL && pause->inode_id == inode_id ? pause : NULL;
}

static bool is_meant(uint32_t wanted_id, uint32_t mount_id, int rc)
{
    return wanted_id == 0 || (mount_id == wanted_id && gfsi_master_is_outage(rc));
}

void gfsi_master_pauses_cut(struct gfsi_master_follow *f, uint32_t mount_id, int64_t end_ms)
{
    struct gfsi_master_step *step = NULL;

    TAILQ_FOREACH(step, &f->paused, in_list)
    {
        if (step->next_ms > end_ms && is_meant(mount_id, step->mount_id, step->rc)) {
            step->next_ms = end_ms;
        }
    }

    for (size_t i = 0; f->pauses != NULL && f->pauses_end_ms > end_ms && i < GFSI_PAUSES_MAX; i++) {
        struct gfsi_master_pause *pause = &f->pauses[i];

        if (pause->next_ms > end_ms && is_meant(mount_id, pause->mount_id, pause->rc)) {
            pause->next_ms = end_ms;
        }
    }

    f->pauses_end_ms = mount_id == 0 ? end_ms : f->pauses_end_ms;
    for (size_t i = 0; mount_id == 0 && i < GFSI_OUTAGES_MAX; i++) {
        f->outages[i].queue_ms = 0;
    }
}

void gfsi_master_pauses_forget(struct gfsi_master_follow *f)
{
    free(f->pauses);
    f->pauses = NULL;
}
