#include "writeback/steps_priv.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <gfs/base/pool.h>
#include <gfs/base/str.h>
#include <gfs/ufs/bulk.h>

#include "writeback/late_priv.h"
#include "writeback/metadata_priv.h"

#define PAUSE_MIN 500 /* ms; doubles with each failure */

struct gfsi_master_step *gfsi_master_steps_find(struct gfsi_master_follow *f, uint64_t inode_id)
{
    return GFS_MAP_FIND(&f->steps, inode_id, struct gfsi_master_step, by_inode);
}

void gfsi_master_steps_add(struct gfsi_master_follow *f, struct gfsi_master_step *step)
{
    gfs_map_insert(&f->steps, &step->by_inode, step->work.inode_id);
    TAILQ_INSERT_TAIL(&f->active, step, in_list);
    f->n_active++;
}

void gfsi_master_steps_remove(struct gfsi_master_follow *f, struct gfsi_master_step *step)
{
    bool paused = step->state == GFSI_STEP_PAUSES;

    gfs_map_remove(&f->steps, &step->by_inode);
    TAILQ_REMOVE(paused ? &f->paused : &f->active, step, in_list);
    *(paused ? &f->n_paused : &f->n_active) -= 1;
    gfsi_master_copied_forget(step);
    free(step);
}

void gfsi_master_steps_pause(struct gfsi_master_follow *f, struct gfsi_master_step *step)
{
    TAILQ_REMOVE(&f->active, step, in_list);
    TAILQ_INSERT_TAIL(&f->paused, step, in_list);
    f->n_active--;
    f->n_paused++;
    step->state = GFSI_STEP_PAUSES;
    if (f->n_paused > GFSI_STEPS_PAUSED_MAX) {
        gfsi_master_pauses_keep(f, TAILQ_FIRST(&f->paused));
        gfsi_master_steps_remove(f, TAILQ_FIRST(&f->paused));
    }
}

/* The status and error code that a driver quotes in its text, such as "403 AccessDenied"; else the class of the error. */
static void find_cause(struct gfsi_master_step *step)
{
    static const char *const quotes[] = {"the store answers ", "the server answers "};
    static const char plain[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789 .";

    snprintf(step->cause, sizeof(step->cause), "%s", gfs_err_string(step->rc));
    for (size_t i = 0; i < sizeof(quotes) / sizeof(quotes[0]); i++) {
        const char *at = strstr(step->err.text, quotes[i]);

        if (at != NULL) {
            at += strlen(quotes[i]);
            snprintf(step->cause, sizeof(step->cause), "%.*s", (int)strspn(at, plain), at);
        }
    }
}

void gfsi_master_steps_fail(struct gfsi_master_follow *f, struct gfsi_master_step *step)
{
    int64_t pause = step->failures < 16 ? (int64_t)PAUSE_MIN << step->failures : GFSI_PAUSE_MAX_MS;

    if (step->rc == GFS_EABORTED && step->looks && step->looked_in_vain) {
        step->next_ms = 0; /* the next attempt comes at once, and goes on counting the failures */
        gfsi_master_steps_pause(f, step);
        return;
    }

    if (step->rc == GFS_EABORTED || step->rc == GFS_ECANCELLED) {
        gfsi_master_rest_given_up(f, step);
        gfsi_master_steps_remove(f, step); /* it has changed meanwhile, or goes on elsewhere */
        return;
    }

    const int64_t least = gfsi_master_outage_pause_ms(f, step);

    pause = pause > least ? pause : least;
    step->failures++;
    step->next_ms = gfsi_master_now_ms() + (pause < GFSI_PAUSE_MAX_MS ? pause : GFSI_PAUSE_MAX_MS);
    if (gfsi_master_step_looks_next(step)) {
        gfs_debug(GFSI_LOG, "the origin has something else, and is looked at again",
                  "inode=%" PRIu64 " why=%s", step->work.inode_id,
                  GFS_Q(gfs_err_text(&step->err, step->rc)));
        gfsi_master_steps_pause(f, step);
        return;
    }

    gfs_metric_add(f->m->count.step_failures, 1);
    if (!step->told) {
        step->told = true;
        gfs_warn(GFSI_LOG, "the origin can't follow yet, and is tried again",
                 "inode=%" PRIu64 " path=%s why=%s", step->work.inode_id,
                 GFS_Q(*step->work.to != '\0' ? step->work.to : step->work.from),
                 GFS_Q(gfs_err_text(&step->err, step->rc)));
    }

    find_cause(step);
    step->failing_ms = *step->why != '\0' ? step->failing_ms : gfsi_master_now_ms();
    gfs_str_copy(step->why, sizeof(step->why), gfs_err_text(&step->err, step->rc));
    gfsi_master_failing_note(f, step);
    gfsi_master_steps_pause(f, step);
}

/* Whether one path is the other, or lies below it. */
static bool meet(const char *a, const char *b)
{
    size_t i = 0;

    while (a[i] != '\0' && a[i] == b[i]) {
        i++;
    }

    return i > 0 &&
           (a[i] == b[i] || (a[i] == '\0' && b[i] == '/') || (a[i] == '/' && b[i] == '\0'));
}

bool gfsi_master_steps_conflict(const struct gfsi_master_follow *f, uint32_t mount_id,
                                const struct gfsi_master_work *work)
{
    const struct gfsi_master_step *s;

    TAILQ_FOREACH(s, &f->active, in_list)
    {
        if (s->mount_id == mount_id &&
            (meet(s->work.from, work->from) || meet(s->work.from, work->to) ||
             meet(s->work.to, work->from) || meet(s->work.to, work->to))) {
            return true;
        }
    }

    return gfsi_master_late_delete_holds(f, mount_id, work->to);
}

void gfsi_master_steps_describe(const struct gfsi_master_step *step, bool done,
                                Goosefs__V1__OriginStepsEntry__Step *out)
{
    goosefs__v1__origin_steps_entry__step__init(out);
    out->inode_id = step->work.inode_id;
    out->mark = step->work.mark;
    out->aside = step->work.aside;
    out->lost = step->lost;
    out->renames = step->renames && !step->unlocks && step->work.kind == GFSI_WORK_COPY;
    out->copies = !step->renames && !step->looks && step->work.kind == GFSI_WORK_COPY;
    out->keeps_copy = step->keeps_copy;
    out->write = step->work.kind == GFSI_WORK_UPLOAD
                     ? gfsi_master_write_number(step->work.inode_id, step->work.writer)
                     : 0;
    out->version = (char *)(uintptr_t)step->version;
    if (done && !step->work.directory && *step->work.to != '\0' && !step->work.aside &&
        step->term == step->follow->term) {
        const char *slash = strrchr(step->work.to, '/');
        const char *name = slash != NULL ? slash + 1 : step->work.to;

        out->directory_id = step->work.to_dir;
        out->name = (ProtobufCBinaryData){strlen(name), (uint8_t *)(uintptr_t)name};
    }

    out->untouched = done && step->untouched;
    out->mark = done && step->rc != 0 ? 0 : out->mark;
}

/* ---- on the pool ---------------------------------------------------------------------------- */

bool gfsi_master_steps_run(const struct gfsi_master_follow *f)
{
    const struct gfsi_master_step *step;

    TAILQ_FOREACH_REVERSE(step, &f->active, gfsi_master_step_list, in_list)
    {
        if (step->state == GFSI_STEP_RUNS || step->state == GFSI_STEP_UPLOADS) {
            return true;
        }
    }

    return false;
}

void gfsi_master_steps_end(struct gfsi_master_follow *f, struct gfsi_master_step *step)
{
    step->state = GFSI_STEP_ENDED;
    f->ordering.chain_ms = f->ordering.has_chain ? gfsi_master_now_ms() : f->ordering.chain_ms;
    if (!f->awake || !gfsi_master_steps_run(f)) {
        f->awake = true;
        pthread_cond_signal(&f->changed);
    }
}

void gfsi_master_steps_move(struct gfsi_master_step *step, enum gfsi_master_step_state next)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&step->follow->mutex);

    if (next == GFSI_STEP_ENDED) {
        gfsi_master_steps_end(step->follow, step);
    } else {
        step->state = next;
    }
}

static void run_alone(void *arg)
{
    struct gfsi_master_step *step = arg;
    const uint64_t unanswered = gfs_ufs_unanswered();

    gfsi_master_step_run(step->follow->m, step);
    if ((step->work.kind == GFSI_WORK_DELETE || step->work.kind == GFSI_WORK_COPY) &&
        (step->unanswered || gfs_ufs_unanswered() != unanswered)) {
        gfsi_master_late_delete_note(step);
    }

    gfsi_master_steps_move(step, step->rc == 0 && gfsi_master_step_is_upload(step) &&
                                         *step->version == '\0'
                                     ? GFSI_STEP_UPLOADS
                                     : GFSI_STEP_ENDED);
}

/* Steps that may take minutes have other threads than short ones. The copy of a large file has several requests, so the few
 * threads of ufs_pool are enough. */
static struct gfs_pool *pool_for(const struct gfsi_master_step *step)
{
    const struct gfs_master *m = step->follow->m;
    const bool moves = step->work.kind == GFSI_WORK_COPY;
    const bool copies = moves || step->metadata.inode_id != 0;

    if (step->late.write.number != 0 ||
        (copies && !step->work.directory && step->length > GFSI_QUICK_COPY_MAX)) {
        return m->ufs_pool;
    }

    return moves || step->work.tree ? m->rename_pool : m->step_pool;
}

void gfsi_master_steps_run_alone(struct gfsi_master_step *step)
{
    const int rc =
        gfs_pool_submit(pool_for(step), GFSI_POOL_SHARE(step->mount_id), run_alone, step);

    if (rc != 0) {
        step->rc = rc == GFS_EBUSY ? GFS_EABORTED : rc;
        gfsi_master_steps_move(step, GFSI_STEP_ENDED);
    }
}

/* ---- steps that the journal knows nothing of ------------------------------------------------ */

struct gfsi_master_step *gfsi_master_steps_beside(struct gfsi_master_follow *f, uint32_t mount_id,
                                                  const char *from, const char *to)
{
    struct gfsi_master_step *step = calloc(1, sizeof(*step));

    if (step == NULL) {
        return NULL;
    }

    step->follow = f;
    step->state = GFSI_STEP_RUNS;
    step->term = f->term;
    step->mount_id = mount_id;
    step->work.kind = GFSI_WORK_DELETE;
    step->work.inode_id = UINT64_MAX - f->beside++ % UINT32_MAX; /* no inode has it */
    gfs_str_copy(step->work.from, sizeof(step->work.from), from);
    gfs_str_copy(step->work.to, sizeof(step->work.to), to);
    if (gfsi_master_steps_conflict(f, mount_id, &step->work)) {
        free(step); /* the next turn */
        return NULL;
    }

    gfsi_master_steps_add(f, step);
    return step;
}

static void run_beside(void *arg)
{
    struct gfsi_master_step *step = arg;

    (step->metadata.inode_id != 0 ? gfsi_master_metadata_run
                                  : gfsi_master_step_run)(step->follow->m, step);
    step->rc = GFS_EABORTED;
    gfsi_master_steps_move(step, GFSI_STEP_ENDED);
}

bool gfsi_master_steps_submit(struct gfsi_master_step *step)
{
    struct gfsi_master_follow *f = step->follow;

    if (gfs_pool_submit(pool_for(step), GFSI_POOL_SHARE(step->mount_id), run_beside, step) == 0) {
        return true;
    }

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&f->mutex);

    gfsi_master_steps_remove(f, step);
    return false;
}
