#include "unit/goosefs/master/writeback/inside_follow.h"

#include <stdlib.h>

#include "writeback/steps_priv.h"

size_t gfs_test_pauses(size_t n)
{
    struct gfsi_master_follow *f = calloc(1, sizeof(*f));
    size_t known = 0;

    TAILQ_INIT(&f->active);
    TAILQ_INIT(&f->paused);
    for (size_t i = 1; i <= n; i++) {
        struct gfsi_master_step *step = calloc(1, sizeof(*step));

        step->work.inode_id = i;
        step->next_ms = 5;
        gfsi_master_steps_add(f, step);
        gfsi_master_steps_pause(f, step);
    }

    for (size_t i = 1; i <= n; i++) {
        const struct gfsi_master_step *step = gfsi_master_steps_find(f, i);
        const struct gfsi_master_pause *pause = gfsi_master_pauses_find(f, i);

        known += (step != NULL && step->next_ms == 5) || (pause != NULL && pause->next_ms == 5);
    }

    while (!TAILQ_EMPTY(&f->paused)) {
        gfsi_master_steps_remove(f, TAILQ_FIRST(&f->paused));
    }

    gfsi_master_pauses_forget(f);
    gfs_map_fini(&f->steps);
    free(f);
    return known;
}
