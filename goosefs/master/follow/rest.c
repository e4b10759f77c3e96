/* Changes rest before the origin follows them: many are undone or replaced by then, and the others are recorded
 * together. */
#include "follow/steps_priv.h"

#define GATHER       (200 * GFS_NS_PER_MS)
#define SAMPLE_RESTS 10 /* between two samples */

/* Whether the origin still lacks the inode's change, which has not rested. */
static bool is_restless(const struct gfsi_master_follow *f, struct gfsi_master_view *view,
                        uint64_t inode_id)
{
    struct gfsi_master_holders at;

    return gfsi_master_view_holders(view, inode_id, &at) == 0 && at.mark > f->rested;
}

/* Each change of a file begins its rest anew. A file that is resting at two samples in a row is overdue. */
static void sample(struct gfsi_master_follow *f, struct gfsi_master_view *view)
{
    struct gfsi_master_todo at = {0, 0, 0};

    f->n_overdue = 0;
    for (size_t i = 0; i < f->n_sampled; i++) {
        if (is_restless(f, view, f->sampled[i])) {
            f->overdue[f->n_overdue++] = f->sampled[i];
        }
    }

    f->n_sampled = 0;
    while (f->n_sampled < GFSI_SAMPLED_MAX && gfsi_master_view_next_todo(view, &at) == 1) {
        if (at.mark > f->rested) {
            f->sampled[f->n_sampled++] = at.inode_id;
        } else {
            at = (struct gfsi_master_todo){at.mount_id, f->rested + 1, 0};
        }
    }
}

/* Whether an overdue file is closed at this moment, so that it can be uploaded. */
static bool take_overdue(struct gfsi_master_follow *f, int64_t now_ms)
{
    struct gfsi_master_view *view gfsi_master_auto_view = NULL;
    const bool samples = now_ms - f->sampled_ms >= SAMPLE_RESTS * (int64_t)f->m->opts.rest_ms;
    const size_t n = f->n_overdue;

    if ((!samples && n == 0) || gfsi_master_view_open(f->m->ns, &view, NULL) != 0) {
        return false;
    }

    if (samples) {
        f->sampled_ms = now_ms;
        sample(f, view);
        return false;
    }

    f->n_overdue = 0;
    for (size_t i = 0; i < n; i++) {
        struct gfsi_master_inode inode;

        if (gfsi_master_view_inode(view, f->overdue[i], &inode) == 0 &&
            (inode.flags & GFSI_OPEN) != 0) {
            f->overdue[f->n_overdue++] = f->overdue[i];
        }
    }

    return f->n_overdue < n;
}

void gfsi_master_let_rest(struct gfsi_master_follow *f)
{
    int64_t now_ms = gfsi_master_now_ms();

    pthread_mutex_lock(&f->mutex);
    bool hurries = f->hurries;

    f->hurries = false;
    pthread_mutex_unlock(&f->mutex);
    if (f->m->opts.rest_ms == 0) {
        f->rested = UINT64_MAX;
    } else if (hurries || take_overdue(f, now_ms)) {
        f->rested = gfsi_master_ns_applied(f->m->ns);
    } else if (now_ms - f->rests_ms >= f->m->opts.rest_ms) {
        f->rested = f->resting > f->rested ? f->resting : f->rested;
        f->resting = gfsi_master_ns_applied(f->m->ns);
        f->rests_ms = now_ms;
    }
}

bool gfsi_master_next_rested(struct gfsi_master_follow *f, struct gfsi_master_view *view,
                             uint32_t mount_id, struct gfsi_master_work *work)
{
    return gfsi_master_view_next_work(view, mount_id, work) == 1 && work->mark <= f->rested;
}

static bool any_runs(const struct gfsi_master_follow *f)
{
    const struct gfsi_master_step *step;

    TAILQ_FOREACH(step, &f->active, in_list)
    {
        if (step->state == GFSI_STEP_RUNS || step->state == GFSI_STEP_UPLOADS) {
            return true;
        }
    }

    return false;
}

void gfsi_master_gather_steps(struct gfsi_master_follow *f)
{
    int64_t until = gfs_clock_mono() + GATHER;

    while (f->m->opts.rest_ms != 0 && !f->stopping && !f->hurries && any_runs(f) &&
           gfs_clock_mono() < until) {
        gfs_cond_wait(&f->changed, &f->mutex, until);
    }
}

void gfsi_master_follow_changed(struct gfsi_master_follow *f)
{
    if (f->m->opts.rest_ms == 0) {
        gfsi_master_follow_hurry(f);
    }
}

void gfsi_master_follow_hurry(struct gfsi_master_follow *f)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&f->mutex);

    f->hurries = true;
    f->awake = true;
    pthread_cond_signal(&f->changed);
}
