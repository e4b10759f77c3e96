/* Chooses steps from the list of what is left to do.
 *
 * What has changed last is looked at first. The rest of the list comes again and again, but does not take all of the thread's
 * time. Nobody has all steps: who changes more than the origin can follow, or writes large files, waits for himself. */
#include "writeback/steps_priv.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <gfs/base/str.h>

#include "quorum/transport_priv.h"
#include "writeback/metadata_priv.h"
#include "writeback/writers_priv.h"

#define LOOK_MAX    2000 /* pieces of work that are looked at in one go */
#define CROWDED_MS  100  /* between two goes, when most of the list waits for its turn */
#define CROWDED_MIN 500  /* ... in one go */
#define IDLE_MS     250  /* for each full go of a pass without progress, before the next pass */
#define IDLE_MAX_MS 5000

/* Of GFSI_STEPS_ACTIVE_MAX. */
#define SHARE_MAX       384 /* of one user on one client */
#define LARGE_MAX       256 /* uploads that take long */
#define LARGE_SHARE_MAX 64  /* ... of one user on one client */

static bool is_large(const struct gfsi_master_work *work)
{
    return work->kind == GFSI_WORK_UPLOAD && work->length > GFSI_LARGE_FILE;
}

bool gfsi_master_has_turn(const struct gfsi_master_follow *f, const struct gfsi_master_work *work)
{
    const struct gfsi_master_step *step;
    size_t share = 0;
    size_t large = 0;
    size_t large_share = 0;

    if (!is_large(work) && f->n_active < SHARE_MAX) {
        return true;
    }

    TAILQ_FOREACH(step, &f->active, in_list)
    {
        bool same = step->work.share == work->share;

        share += same;
        large += is_large(&step->work);
        large_share += same && is_large(&step->work);
    }

    return share < SHARE_MAX &&
           (!is_large(work) || (large < LARGE_MAX && large_share < LARGE_SHARE_MAX));
}

#define CHOOSY_TRIES 8 /* then any copy is uploaded: the other worker may never succeed */

/* How often work has failed, with which code the last time, and when it is tried again. */
struct failed {
    unsigned failures;
    int rc;
    int64_t next_ms;
};

/* Whether the inode has a running step, or this change of it pauses after a failure. Under the mutex. */
static bool runs_or_pauses(struct gfsi_master_follow *f, uint64_t inode_id, uint64_t mark,
                           struct failed *before)
{
    const struct gfsi_master_step *known = gfsi_master_steps_find(f, inode_id);
    const struct gfsi_master_pause *pause =
        known == NULL ? gfsi_master_pauses_find(f, inode_id) : NULL;

    *before = (struct failed){0, 0, 0};
    if (known != NULL && known->state != GFSI_STEP_PAUSES) {
        return true;
    }

    if (known != NULL && known->work.mark == mark) {
        *before = (struct failed){known->failures, known->rc, known->next_ms};
    } else if (pause != NULL && pause->mark == mark) {
        *before = (struct failed){pause->failures, pause->rc, pause->next_ms};
    }

    return before->next_ms > gfsi_master_now_ms();
}

/* Whether work may begin now. Under the mutex. */
static bool is_ready(struct gfsi_master_follow *f, uint32_t mount_id,
                     const struct gfsi_master_work *work, struct failed *before)
{
    if (runs_or_pauses(f, work->inode_id, work->mark, before) || work->kind == GFSI_WORK_WAITS) {
        return false;
    }

    if ((f->share_is_full && f->full_share == work->share) || !gfsi_master_has_turn(f, work)) {
        f->share_is_full |= !is_large(work);
        f->full_share = is_large(work) ? f->full_share : work->share;
        f->crowded++;
        return false;
    }

    return !gfsi_master_steps_conflict(f, mount_id, work);
}

static void choose(struct gfsi_master_follow *f, struct gfsi_master_view *view,
                   const struct gfsi_master_mount *mount, const struct gfsi_master_work *work,
                   bool only_looks)
{
    const bool has_source = work->kind == GFSI_WORK_COPY || work->kind == GFSI_WORK_DELETE;
    const bool at_bucket = has_source && gfsi_master_origin_is_bucket(f->m, mount);
    const bool renames = work->kind == GFSI_WORK_COPY && gfsi_master_origin_renames(f->m, mount);
    const bool all_upgraded = gfsi_master_all_apply_batches(f->m, view) &&
                              !gfsi_master_transport_has_older(f->m->transport);
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&f->mutex);
    struct gfsi_master_step *known;
    struct gfsi_master_pause *pause;
    struct gfsi_master_step *step;
    struct failed before;

    if (!is_ready(f, mount->id, work, &before)) {
        return;
    }

    step = calloc(1, sizeof(*step));
    if (step == NULL) {
        return; /* the next look finds it again */
    }

    known = gfsi_master_steps_find(f, work->inode_id);
    if (known != NULL) {
        memcpy(step->why, known->why, sizeof(step->why));
        memcpy(step->cause, known->cause, sizeof(step->cause));
        step->failing_ms = known->failing_ms;
        step->damaged = known->work.writer == work->writer ? known->damaged : 0;
        step->losses = known->work.writer == work->writer ? known->losses : 0;
        step->worker = before.failures > 0 ? known->worker : 0;
        step->told = known->told && before.failures > 0;
        step->last_resort = known->last_resort;
        gfsi_master_steps_remove(f, known);
    }

    pause = gfsi_master_pauses_find(f, work->inode_id);
    if (pause != NULL) {
        step->told = before.failures > 0;
        pause->inode_id = 0;
    }

    step->looks = only_looks || (before.failures > 0 && gfsi_master_step_met_other(before.rc));
    step->follow = f;
    step->term = f->term;
    step->at_bucket = at_bucket;
    step->renames = renames && !step->looks;
    step->again = work->renaming || work->copying;
    step->keeps_copy = work->aside && work->copying && !step->looks && all_upgraded;
    step->by_name = !work->directory && all_upgraded;
    step->untouched = step->by_name && work->kind == GFSI_WORK_COPY && !work->aside && !renames &&
                      !step->looks && !step->again && work->expected.known;
    step->policy = gfsi_master_policy_of(mount);
    step->mount_id = mount->id;
    step->work = *work;
    step->failures = before.failures;
    step->last_resort = before.failures >= CHOOSY_TRIES || (step->looks && step->last_resort) ||
                        before.rc == GFS_EUNKNOWN || before.rc == GFS_ESTALE ||
                        before.rc == GFS_ECORRUPT;
    gfsi_master_steps_add(f, step);
}

bool gfsi_master_follow_is_full(struct gfsi_master_follow *f)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&f->mutex);

    return f->n_active >= GFSI_STEPS_ACTIVE_MAX;
}

static void look_at(struct gfsi_master_follow *f, struct gfsi_master_view *view,
                    const struct gfsi_master_mount *mount, const struct gfsi_master_work *work,
                    bool counts)
{
    const char *refusal = gfsi_master_origin_refusal(f->m, mount, work->to);

    if (refusal == NULL && gfsi_master_work_fits(f->m, mount, work)) {
        choose(f, view, mount, work, false);
    } else if (refusal != NULL && work->renaming) {
        /* An earlier release has begun this rename, which can't have happened. A step that only looks unblocks the inode. */
        choose(f, view, mount, work, true);
    } else if (counts) {
        gfsi_master_too_long_add(f, mount, work, refusal);
    }
}

/* Whether a change can be passed without its plan, which reads every directory above it. Most of a long list can. */
static bool can_pass(struct gfsi_master_follow *f, struct gfsi_master_view *view,
                     const struct gfsi_master_todo *at)
{
    struct failed before;

    pthread_mutex_lock(&f->mutex);
    const bool waits = runs_or_pauses(f, at->inode_id, at->mark, &before);
    const bool counts_paths = *f->too_long != '\0';
    pthread_mutex_unlock(&f->mutex);

    if (waits) {
        return true;
    }

    const bool crowded = f->share_is_full && !counts_paths &&
                         gfsi_master_view_has_share(view, at->inode_id, f->full_share);

    f->crowded += crowded;
    return crowded;
}

/* Goes on in the list, among changes after the entry `since`. False: at its end. */
static bool go_on(struct gfsi_master_follow *f, struct gfsi_master_todo *at, uint64_t since)
{
    struct gfsi_master_view *view gfsi_master_auto_view = NULL;
    struct gfsi_master_mount mount = {.id = (uint32_t)at->mount_id};
    struct gfsi_master_work work = {.mark = 0};
    struct gfsi_master_state state;
    bool more = gfsi_master_view_open(f->m->ns, &view, NULL) == 0;

    if (!more) {
        return false;
    }

    gfsi_master_view_state(view, &state);
    mount.id -= mount.id != 0 ? 1 : 0; /* the same again, or the next one if it is gone */
    more = state.written && gfsi_master_view_next_mount(view, &mount) == 1;
    if (mount.id != at->mount_id) {
        *at = (struct gfsi_master_todo){mount.id, since, 0};
    }

    for (int i = 0; more && i < LOOK_MAX && !gfsi_master_follow_is_full(f); i++) {
        /* A mount's list has the order of the log, so its rested changes come first. */
        if (gfsi_master_view_next_todo(view, at) != 1 || at->mount_id != mount.id ||
            at->mark > f->rested) {
            more = gfsi_master_view_next_mount(view, &mount) == 1;
            *at = (struct gfsi_master_todo){mount.id, since, 0};
        } else if (!can_pass(f, view, at) &&
                   gfsi_master_view_work(view, at->inode_id, &work) == 0) {
            if (!gfsi_master_metadata_holds_up(view, &work)) {
                look_at(f, view, &mount, &work, at == &f->all_at);
            }

            gfsi_master_silent_look(f, view, &work);
        }
    }

    *at = more ? *at : (struct gfsi_master_todo){0, 0, 0};
    return more;
}

/* What was added to the list since the last time. */
static bool look_at_new(struct gfsi_master_follow *f)
{
    uint64_t applied = gfsi_master_ns_applied(f->m->ns);
    uint64_t rested = f->rested < applied ? f->rested : applied;

    if (f->new_at.mount_id == 0) {
        if (rested <= f->new_to) {
            return false;
        }

        f->new_from = f->new_to;
        f->new_to = rested;
    }

    return go_on(f, &f->new_at, f->new_from);
}

static bool is_overdue(struct gfsi_master_follow *f, struct gfsi_master_view *view, uint64_t id)
{
    struct gfsi_master_inode inode;

    if (gfsi_master_view_inode(view, id, &inode) != 0 || (inode.flags & GFSI_DIRECTORY) != 0) {
        return false;
    }

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&f->mutex);

    return gfsi_master_rest_note(f, &inode);
}

/* Notes the changes since the last time, rested or not, and chooses the files that are overdue. */
static void look_for_overdue(struct gfsi_master_follow *f)
{
    struct gfsi_master_view *view gfsi_master_auto_view = NULL;
    struct gfsi_master_mount mount = {.id = 0};
    struct gfsi_master_work work;

    if (gfsi_master_ns_applied(f->m->ns) <= f->noted_to ||
        gfsi_master_view_open(f->m->ns, &view, NULL) != 0) {
        return;
    }

    while (gfsi_master_view_next_mount(view, &mount) == 1) {
        struct gfsi_master_todo at = {mount.id, f->noted_to + 1, 0};

        while (gfsi_master_view_next_todo(view, &at) == 1 && at.mount_id == mount.id) {
            if (is_overdue(f, view, at.inode_id) && !gfsi_master_follow_is_full(f) &&
                gfsi_master_view_work(view, at.inode_id, &work) == 0) {
                look_at(f, view, &mount, &work, false);
            }
        }
    }

    f->noted_to = gfsi_master_view_index(view);
}

void gfsi_master_look_begin(struct gfsi_master_follow *f)
{
    f->all_at = f->new_at = (struct gfsi_master_todo){0, 0, 0};
    f->new_to = f->noted_to = gfsi_master_ns_applied(f->m->ns);
    f->look_ms = f->idle_ms = 0;
    f->pass_goes = 0;
    f->n_too_long = 0;
}

/* One go of the pass through the whole list. False: the next one has to wait. */
static bool look_at_all(struct gfsi_master_follow *f)
{
    const int64_t now_ms = gfsi_master_now_ms();

    if (now_ms < f->look_ms || (now_ms < f->idle_ms && !f->progressed)) {
        return false;
    }

    if (f->all_at.mount_id == 0) {
        f->progressed = false;
        f->idle_ms = 0;
    }

    f->crowded = 0;

    const bool more = go_on(f, &f->all_at, 0);

    if (more) {
        f->pass_goes += !gfsi_master_follow_is_full(f) && f->pass_goes < IDLE_MAX_MS / IDLE_MS;
    } else {
        gfsi_master_too_long_tell(f);
        f->idle_ms = now_ms + (int64_t)f->pass_goes * IDLE_MS;
        f->pass_goes = 0;
    }

    f->look_ms = f->crowded >= CROWDED_MIN ? now_ms + CROWDED_MS : 0;
    return more && f->look_ms == 0;
}

bool gfsi_master_choose(struct gfsi_master_follow *f)
{
    f->share_is_full = false;
    look_for_overdue(f);

    const bool more = look_at_new(f);

    return look_at_all(f) || more;
}
