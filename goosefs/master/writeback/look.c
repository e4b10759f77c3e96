/* Chooses steps from the list of what is left to do.
 *
 * What has changed last is looked at first. The rest of the list comes again and again, but does not take all of the thread's
 * time. Each mount has cursors of its own, and no mount or share gets all steps. So a backlog or a silent origin delays only its
 * own changes. */
#include "writeback/steps_priv.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include <gfs/base/str.h>

#include "namespace/order_priv.h"
#include "quorum/transport_priv.h"
#include "writeback/metadata_priv.h"
#include "writers/writers_priv.h"

#define LOOK_MAX    2000 /* pieces of work that are looked at in one go */
#define CROWDED_MS  100  /* between two goes, when most of the list waits for its turn */
#define CROWDED_MIN 500  /* ... in one go */
#define IDLE_MS     250  /* after a pass without progress, for each LOOK_MAX in all lists */
#define IDLE_MAX_MS 5000
#define CHAIN_MAX   64 /* synced files that are looked at in each turn */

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

    if ((f->share_is_full && f->full_share == work->share) ||
        !gfsi_master_has_turn(f, mount_id, work)) {
        f->share_is_full |= !gfsi_master_is_large(work);
        f->full_share = gfsi_master_is_large(work) ? f->full_share : work->share;
        f->crowded++;
        return false;
    }

    return !gfsi_master_steps_conflict(f, mount_id, work);
}

/* A mark that expects no version, as after `fs persist --replace`, lets any object be replaced. The same has to hold where a directory
 * comes or goes. */
static enum gfsi_master_policy policy_for(const struct gfsi_master_mount *mount,
                                          const struct gfsi_master_work *work)
{
    const enum gfsi_master_policy policy = gfsi_master_policy_of(mount);
    const bool replaces = work->kind != GFSI_WORK_DELETE && !work->expected.known;

    return policy == GFSI_FAIL && replaces ? GFSI_OVERWRITE : policy;
}

static void choose(struct gfsi_master_follow *f, const struct gfsi_master_mount *mount,
                   const struct gfsi_master_work *work, bool only_looks)
{
    const bool has_source = work->kind == GFSI_WORK_COPY || work->kind == GFSI_WORK_DELETE;
    const bool at_bucket = has_source && gfsi_master_origin_is_bucket(f->m, mount);
    const bool renames = work->kind == GFSI_WORK_COPY && gfsi_master_origin_renames(f->m, mount);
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
        if (known->work.writer == work->writer) {
            step->damaged = known->damaged;
            step->told_lost = known->told_lost;
            memcpy(step->lost_on, known->lost_on, sizeof(step->lost_on));
        }
        step->worker = before.failures > 0 ? known->worker : 0;
        step->told = known->told && before.failures > 0;
        step->last_resort = known->last_resort;
        step->looked_in_vain = known->looked_in_vain && before.rc == GFS_EABORTED;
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
    step->unmoved = step->renames && !step->again;
    step->keeps_copy = work->aside && work->copying && !step->looks;
    step->untouched = !work->directory && work->kind == GFSI_WORK_COPY && !work->aside &&
                      !renames && !step->looks && !step->again && work->expected.known;
    step->policy = policy_for(mount, work);
    step->mount_id = mount->id;
    step->work = *work;
    step->failures = before.failures;
    step->last_resort = before.failures >= CHOOSY_TRIES || (step->looks && step->last_resort) ||
                        before.rc == GFS_EUNKNOWN || before.rc == GFS_ESTALE ||
                        before.rc == GFS_ECORRUPT;
    gfsi_master_steps_add(f, step);
}

static size_t count_active(struct gfsi_master_follow *f)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&f->mutex);

    return f->n_active;
}

/* `too_long`: counts the work if the origin can't take it; may be NULL. False: the work waits for an earlier change. */
static bool look_at(struct gfsi_master_follow *f, struct gfsi_master_view *view,
                    const struct gfsi_master_mount *mount, const struct gfsi_master_work *work,
                    bool is_overdue, struct gfsi_master_too_long *too_long)
{
    if (gfsi_master_order_holds_up(f, view, work, is_overdue)) {
        return false;
    }

    if (gfsi_master_metadata_holds_up(view, work) || gfsi_master_budget_defers(f, work)) {
        return true;
    }

    const char *refusal = gfsi_master_origin_refusal(f->m, mount, work->to);

    if (refusal == NULL && gfsi_master_work_fits(f->m, mount, work)) {
        choose(f, mount, work, false);
    } else if (refusal != NULL && work->renaming) {
        /* An earlier release has begun this rename, which can't have happened. A step that only looks unblocks the inode. */
        choose(f, mount, work, true);
    } else if (too_long != NULL) {
        gfsi_master_too_long_add(too_long, mount, work, refusal);
    }

    return true;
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

enum go_end { AT_END, AT_LIMIT, MORE };

/* Goes on in a mount's list. The cursor waits in its place while the mount has all the steps that it may have. */
static enum go_end go_on(struct gfsi_master_follow *f, struct gfsi_master_view *view,
                         const struct gfsi_master_mount *mount, struct gfsi_master_todo *at,
                         struct gfsi_master_too_long *too_long)
{
    struct gfsi_master_work work = {.mark = 0};
    size_t limit = 0;

    for (int i = 0; i < LOOK_MAX; i++) {
        struct gfsi_master_todo next = *at;

        /* The list has the order of the log, so its rested changes come first. */
        if (gfsi_master_view_next_todo(view, &next) != 1 || next.mount_id != mount->id ||
            next.mark > f->rested) {
            return AT_END;
        }

        if (i == 0) {
            pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&f->mutex);

            limit = f->n_active + gfsi_master_room_of(f, mount->id);
        }

        if (count_active(f) >= limit) {
            return AT_LIMIT;
        }

        *at = next;
        f->looked++;
        if (!can_pass(f, view, at) && gfsi_master_view_work(view, at->inode_id, &work) == 0) {
            const bool is_held = !look_at(f, view, mount, &work, false, too_long);

            f->crowded += is_held;
            gfsi_master_silent_look(&f->silent, view, &work);
        }
    }

    return MORE;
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
            if (is_overdue(f, view, at.inode_id) &&
                gfsi_master_view_work(view, at.inode_id, &work) == 0) {
                (void)look_at(f, view, &mount, &work, true, NULL);
            }
        }
    }

    f->noted_to = gfsi_master_view_index(view);
}

/* Files that a program has synced one by one follow each other, so the next one must not wait for a pass through a long list.
 * Returns whether one of them waits. */
static bool look_at_synced(struct gfsi_master_follow *f, struct gfsi_master_view *view,
                           const struct gfsi_master_mount *mount)
{
    struct gfsi_master_order_row row = {0, 0};
    struct gfsi_master_work work;

    for (int i = 0; i < CHAIN_MAX &&
                    gfsi_master_view_next_in_order(view, mount->id, GFSI_ORDER_SYNCED, &row) == 1;
         i++) {
        if (gfsi_master_view_work(view, row.id, &work) == 0 && work.mark <= f->rested &&
            !look_at(f, view, mount, &work, false, NULL)) {
            return true;
        }
    }

    return false;
}

/* One go of the pass through a mount's whole list. Returns how many pieces of work it has seen. */
static size_t look_at_all(struct gfsi_master_follow *f, struct gfsi_master_view *view,
                          const struct gfsi_master_mount *mount, struct gfsi_master_cursors *c)
{
    const int64_t now_ms = gfsi_master_now_ms();

    if (now_ms < c->look_ms || (now_ms < c->idle_ms && !c->progressed)) {
        return 0;
    }

    if (c->all_at.mark == 0) {
        c->progressed = false;
        c->idle_ms = 0;
    }

    f->crowded = f->looked = 0;

    const enum go_end end = go_on(f, view, mount, &c->all_at, &c->pass.too_long);

    c->pass.length += f->looked;
    if (end == AT_END) {
        c->all_at = (struct gfsi_master_todo){mount->id, 0, 0};
        c->last = c->pass;
        c->pass.length = c->pass.too_long.n = 0;
        c->idle_ms = now_ms + MIN((int64_t)(MAX(f->listed, c->last.length) / LOOK_MAX) * IDLE_MS,
                                  IDLE_MAX_MS);
    }

    c->look_ms = f->crowded >= CROWDED_MIN ? now_ms + CROWDED_MS : 0;
    c->goes_on = end == MORE && c->look_ms == 0;
    return f->looked;
}

struct gfsi_master_cursors *gfsi_master_cursors_find(struct gfsi_master_follow *f,
                                                     uint32_t mount_id)
{
    return GFS_MAP_FIND(&f->cursors, mount_id, struct gfsi_master_cursors, link);
}

/* NULL: out of memory. */
static struct gfsi_master_cursors *cursors_of(struct gfsi_master_follow *f, uint32_t mount_id)
{
    struct gfsi_master_cursors *c = gfsi_master_cursors_find(f, mount_id);

    if (c == NULL && (c = calloc(1, sizeof(*c))) != NULL) {
        c->all_at.mount_id = mount_id;
        c->new_at = (struct gfsi_master_todo){mount_id, f->new_from, 0};
        gfs_map_insert(&f->cursors, &c->link, mount_id);
    }

    return c;
}

void gfsi_master_cursors_forget(struct gfsi_master_follow *f, struct gfsi_master_view *view)
{
    struct gfsi_master_mount mount;

    GFS_MAP_EACH (c, &f->cursors, struct gfsi_master_cursors, link) {
        if (view == NULL ||
            gfsi_master_view_mount(view, (uint32_t)c->link.key, &mount) == GFS_ENOENT) {
            gfs_map_remove(&f->cursors, &c->link);
            free(c);
        }
    }
}

void gfsi_master_look_begin(struct gfsi_master_follow *f)
{
    gfsi_master_cursors_forget(f, NULL);
    f->new_from = f->noted_to = gfsi_master_ns_applied(f->m->ns);
}

static void add_pass(struct gfsi_master_pass *sum, const struct gfsi_master_pass *pass)
{
    sum->length += pass->length;
    if (sum->too_long.n == 0) {
        sum->too_long = pass->too_long;
    } else {
        sum->too_long.n += pass->too_long.n;
    }
}

bool gfsi_master_choose(struct gfsi_master_follow *f)
{
    struct gfsi_master_view *view gfsi_master_auto_view = NULL;
    struct gfsi_master_mount mount = {.id = 0};
    struct gfsi_master_pass all = {.length = 0};
    const uint32_t first = f->next_mount;
    size_t n_mounts = 0;
    size_t seen = 0;
    bool has_chain = false;
    bool more = false;

    f->share_is_full = false;
    look_for_overdue(f);
    if (gfsi_master_view_open(f->m->ns, &view, NULL) != 0) {
        return false;
    }

    f->next_mount = 0;
    for (; gfsi_master_view_next_mount(view, &mount) == 1; n_mounts++) {
        struct gfsi_master_cursors *c = cursors_of(f, mount.id);

        if (c == NULL) {
            continue;
        }

        f->share_is_full = false;
        c->progressed |= f->progressed;
        has_chain |= look_at_synced(f, view, &mount);
        more |= go_on(f, view, &mount, &c->new_at, NULL) == MORE;
        if (mount.id >= first && seen < LOOK_MAX) {
            seen += look_at_all(f, view, &mount, c);
        } else if (mount.id >= first && f->next_mount == 0) {
            f->next_mount = mount.id;
        }

        more |= c->goes_on;
        add_pass(&all, &c->last);
    }

    if (f->cursors.n > n_mounts) {
        gfsi_master_cursors_forget(f, view);
    }

    f->progressed = false;
    f->listed = all.length;
    gfsi_master_too_long_tell(f, &all.too_long);

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&f->mutex);

    f->ordering.has_chain = has_chain;
    return more || f->next_mount != 0;
}
