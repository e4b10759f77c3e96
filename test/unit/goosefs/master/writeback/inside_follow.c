#include "unit/goosefs/master/writeback/inside_follow.h"

#include <stdio.h>
#include <stdlib.h>

#include "unit/goosefs/master/inside.h"
#include "writeback/late_priv.h"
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

size_t gfs_test_late_looks(size_t n, size_t per_mount, int after_ms)
{
    struct gfsi_master_follow *f = calloc(1, sizeof(*f));
    struct gfsi_master_step *looks[GFSI_LATE_LOOKS_MAX];
    struct gfsi_master_step upload = {.follow = f};

    pthread_mutex_init(&f->mutex, NULL);
    TAILQ_INIT(&f->active);
    TAILQ_INIT(&f->late);
    for (size_t i = 1; i <= n; i++) {
        upload.mount_id = (uint32_t)(1 + (i - 1) / per_mount);
        upload.work.inode_id = i;
        snprintf(upload.work.to, sizeof(upload.work.to), "file-%zu", i);
        gfsi_master_late_note(f, &upload);
    }

    __atomic_add_fetch(&gfs_test_mono_jump_ms, after_ms, __ATOMIC_RELAXED);
    while (gfsi_master_late_choose(f, looks) > 0) {
    }

    const size_t active = f->n_active;

    while (!TAILQ_EMPTY(&f->active)) {
        gfsi_master_steps_remove(f, TAILQ_FIRST(&f->active));
    }

    gfsi_master_late_free(f);
    gfs_map_fini(&f->steps);
    pthread_mutex_destroy(&f->mutex);
    free(f);
    return active;
}

void gfs_test_hang_steps(struct gfs_master *m, uint32_t mount_id, size_t n, bool metadata)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&m->follow->mutex);

    for (size_t i = 0; i < n; i++) {
        struct gfsi_master_step *step = gfsi_master_steps_beside(m->follow, mount_id, "", "");

        step->metadata.inode_id = metadata ? step->work.inode_id : 0;
    }
}

size_t gfs_test_paused_steps(struct gfs_master *m)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&m->follow->mutex);

    return m->follow->n_paused;
}
