/* The thread that chooses steps, and records when they begin and are done. */
#include "writeback/steps_priv.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include <gfs/base/pool.h>
#include <gfs/base/str.h>
#include <gfs/base/thread.h>

#include "origin/default_access_priv.h"
#include "quota/quota_priv.h"
#include "replication/replicator_priv.h"
#include "writeback/late_priv.h"
#include "writeback/metadata_priv.h"
#include "orphans/timeline_priv.h"
#include "writers/writers_priv.h"
#include "quorum/quorum_priv.h"

#define TICK      (250 * GFS_NS_PER_MS) /* to notice workers that are gone, and pauses that are over */
#define HAND_OVER 5000 /* ms that a former leader's last request may still change something */
#define SURE_EACH 1000 /* ms between two barriers of the thread itself */

/* ---- the end of steps ----------------------------------------------------------------------- */

/* Records what `steps` say. Returns the index of the entry, 0 when there is none. */
static uint64_t record(struct gfsi_master_follow *f, struct gfsi_master_step **steps, size_t n,
                       bool done)
{
    Goosefs__V1__OriginStepsEntry__Step rows[GFSI_STEPS_ACTIVE_MAX];
    Goosefs__V1__OriginStepsEntry__Step *list[GFSI_STEPS_ACTIVE_MAX];
    Goosefs__V1__OriginStepsEntry body = GOOSEFS__V1__ORIGIN_STEPS_ENTRY__INIT;
    Goosefs__V1__JournalEntry entry = GOOSEFS__V1__JOURNAL_ENTRY__INIT;
    struct gfsi_master_flight flight = GFSI_FLIGHT_INIT;
    int rc;

    for (size_t i = 0; i < n; i++) {
        gfsi_master_steps_describe(steps[i], done, &rows[i]);
        list[i] = &rows[i];
    }

    body.done = done;
    body.steps = list;
    body.n_steps = n;
    entry.body_case = GOOSEFS__V1__JOURNAL_ENTRY__BODY_ORIGIN_STEPS;
    entry.origin_steps = &body;
    gfsi_master_flight_propose(f->m, &flight, &entry, 1);
    rc = gfsi_master_flight_end(&flight);
    gfs_debug(GFSI_LOG, "steps at origins recorded", "steps=%zu done=%d why=%s", n, done,
              gfs_err_name(rc));
    f->refused |= rc == GFS_ENOSPC;
    return rc == 0 ? flight.index : 0;
}

/* Moves the steps of a state to `out`. */
static size_t collect(struct gfsi_master_follow *f, enum gfsi_master_step_state state,
                      struct gfsi_master_step **out)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&f->mutex);
    struct gfsi_master_step *step;
    size_t n = 0;

    TAILQ_FOREACH(step, &f->active, in_list)
    {
        if (step->state == state) {
            out[n++] = step;
        }
    }

    return n;
}

/* The begin of a rename locks its inode. An origin may refuse the rename for days, so a begin without one unlocks the inode. */
static void unlock_unmoved(struct gfsi_master_follow *f, struct gfsi_master_step **ended, size_t n)
{
    struct gfsi_master_step *unmoved[GFSI_STEPS_ACTIVE_MAX];
    size_t n_unmoved = 0;

    for (size_t i = 0; i < n; i++) {
        struct gfsi_master_step *step = ended[i];

        step->unlocks =
            step->unmoved && step->rc != 0 && step->rc != GFS_EABORTED && step->term == f->term;
        if (step->unlocks) {
            unmoved[n_unmoved++] = step;
        }
    }

    const uint64_t index = n_unmoved > 0 ? record(f, unmoved, n_unmoved, false) : 0;
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&f->mutex);

    for (size_t i = 0; index != 0 && i < n_unmoved; i++) {
        unmoved[i]->work.mark = index; /* by which the next attempt finds the pause */
    }
}

/* A paused step outlives a file that is removed or replaced. The oldest failure is in front, so a step that stays
 * hides others only until its own next attempt. */
static void drop_stale_pauses(struct gfsi_master_follow *f)
{
    struct gfsi_master_view *view gfsi_master_auto_view = NULL;
    struct gfsi_master_holders at;

    if (f->n_paused == 0 || gfsi_master_view_open(f->m->ns, &view, NULL) != 0) {
        return;
    }

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&f->mutex);

    while (!TAILQ_EMPTY(&f->paused) &&
           gfsi_master_view_holders(view, TAILQ_FIRST(&f->paused)->work.inode_id, &at) ==
               GFS_ENOENT) {
        gfsi_master_steps_remove(f, TAILQ_FIRST(&f->paused));
    }
}

static void end_steps(struct gfsi_master_follow *f)
{
    struct gfsi_master_step *ended[GFSI_STEPS_ACTIVE_MAX];
    struct gfsi_master_step *done[GFSI_STEPS_ACTIVE_MAX];
    size_t n = collect(f, GFSI_STEP_ENDED, ended);
    size_t n_done = 0;
    bool recorded;

    for (size_t i = 0; i < n; i++) {
        if (ended[i]->rc == 0) {
            done[n_done++] = ended[i];
        }
    }

    size_t n_told = n_done;

    for (size_t i = 0; i < n; i++) {
        if (ended[i]->rc != 0 && ended[i]->untouched) {
            done[n_told++] = ended[i];
        }
    }

    /* Not recorded: whoever leads then begins them again. */
    recorded = n_told > 0 && record(f, done, n_told, true) != 0;
    gfs_metric_add(f->m->count.steps, recorded ? (int64_t)n_done : 0);
    for (size_t i = 0; recorded && i < n_done; i++) {
        gfsi_master_uploaded_note(f, done[i]);
        gfsi_master_directory_copied(f->m, done[i]);
        gfsi_master_conflict_end(f->m, done[i]);
    }

    unlock_unmoved(f, ended, n);

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&f->mutex);

    f->progressed |= n_done > 0;
    for (size_t i = 0; i < n; i++) {
        gfsi_master_outage_note(f, ended[i]);
        if (ended[i]->rc == 0) {
            gfsi_master_budget_charge(f, ended[i]);
            gfsi_master_failing_end(f, ended[i]);
            gfsi_master_late_step_done(f, ended[i]);
            gfsi_master_steps_remove(f, ended[i]);
        } else {
            gfsi_master_steps_fail(f, ended[i]);
        }
    }
}

/* ---- the begin of steps --------------------------------------------------------------------- */

/* The begin is recorded: from now on the mark and the paths of this moment count. */
static int take_over(struct gfsi_master_follow *f, struct gfsi_master_step *step, uint64_t index)
{
    struct gfsi_master_view *view gfsi_master_auto_view = NULL;
    struct gfsi_master_inode inode = {.length = 0};
    struct gfsi_master_state state;
    struct gfsi_master_work work;
    int rc = gfsi_master_view_open(f->m->ns, &view, &step->err);

    rc = rc != 0 ? rc : gfsi_master_view_work(view, step->work.inode_id, &work);
    /* The circle for which a move aside has begun may be gone. The journal then knows of no copy at the inode's own name. */
    if (rc != 0 || work.mark != index || work.kind == GFSI_WORK_WAITS ||
        work.aside != step->work.aside) {
        return GFS_EABORTED;
    }

    (void)gfsi_master_view_inode(view, work.inode_id, &inode); /* NOENT: it was removed */
    gfsi_master_view_state(view, &state);

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&f->mutex);

    step->work = work;
    step->length = inode.length;
    step->version_id = inode.version_id;
    step->parent_id = inode.parent_id;
    step->next_id = state.next_id;
    step->removed = gfsi_master_is_removed(&inode);
    gfsi_master_access_of(&inode, &step->access);
    gfsi_master_access_keep_owner(view, &inode, &step->access);
    step->access.inherits_none = work.replaces_other;
    if (inode.id != 0 && !work.directory) {
        gfsi_master_rest_begun(f, step, &inode);
    }

    return gfsi_master_step_is_upload(step) && !gfsi_master_uploader_choose(f, step)
               ? gfs_err_set(&step->err, GFS_EUNAVAIL, "no worker that has the file is there")
               : 0;
}

static void begin_steps(struct gfsi_master_follow *f)
{
    struct gfsi_master_step *steps[GFSI_STEPS_ACTIVE_MAX];
    size_t n = collect(f, GFSI_STEP_CHOSEN, steps);
    uint64_t index = n == 0 ? 0 : record(f, steps, n, false);
    size_t n_deletes = 0;

    for (size_t i = 0; i < n; i++) {
        struct gfsi_master_step *step = steps[i];

        step->rc = index == 0 ? GFS_EABORTED : take_over(f, step, index);
        if (step->rc != 0) {
            gfsi_master_steps_move(step, GFSI_STEP_ENDED);
        } else if (gfsi_master_step_run_at_once(step)) {
            gfsi_master_steps_move(step, GFSI_STEP_UPLOADS);
        } else if (gfsi_master_deletes_take(step)) {
            gfsi_master_steps_move(step, GFSI_STEP_RUNS);
            steps[n_deletes++] = step;
        } else {
            gfsi_master_steps_move(step, GFSI_STEP_RUNS);
            gfsi_master_steps_run_alone(step);
        }
    }

    gfsi_master_deletes_run(f->m, steps, n_deletes);
}

/* ---- workers -------------------------------------------------------------------------------- */

static void take_from_silent(struct gfsi_master_follow *f)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&f->mutex);
    struct gfsi_master_step *step;

    TAILQ_FOREACH(step, &f->active, in_list)
    {
        if (step->state == GFSI_STEP_UPLOADS &&
            (step->term != f->term || gfsi_master_uploader_is_gone(f, step))) {
            gfsi_master_late_note(f, step);
            step->rc = GFS_EABORTED;
            step->state = GFSI_STEP_ENDED;
        }
    }
}

/* ---- the thread ----------------------------------------------------------------------------- */

/* What runs on the pool ends by itself, and is forgotten then. */
static void forget(struct gfsi_master_follow *f)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&f->mutex);
    struct gfsi_master_step *next;

    for (struct gfsi_master_step *step = TAILQ_FIRST(&f->active); step != NULL; step = next) {
        next = TAILQ_NEXT(step, in_list);
        if (step->state != GFSI_STEP_RUNS) {
            gfsi_master_steps_remove(f, step);
        }
    }

    while (!TAILQ_EMPTY(&f->paused)) {
        gfsi_master_steps_remove(f, TAILQ_FIRST(&f->paused));
    }

    memset(f->failing, 0, sizeof(f->failing));
    gfsi_master_pauses_forget(f);
    gfsi_master_late_doubt(f);
}

static void set_term(struct gfsi_master_follow *f, uint64_t term)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&f->mutex);

    f->term = term;
    f->sure_ms = 0;
    f->barrier_ms = 0;
    f->begins_ms = gfsi_master_now_ms() + HAND_OVER;
}

struct gfsi_master_leadership gfsi_master_follow_leadership(struct gfsi_master_follow *f)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&f->mutex);

    return (struct gfsi_master_leadership){f->term, f->sure_ms, f->begins_ms};
}

void gfsi_master_follow_wake(struct gfsi_master_follow *f)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&f->mutex);

    f->awake = true;
    pthread_cond_signal(&f->changed);
}

/* Whether this master may change origins. */
static bool leads(struct gfsi_master_follow *f)
{
    int64_t now_ms = gfsi_master_now_ms();
    struct raft_node_info info = {.term = 0};

    if (raft_node_is_leader(f->m->node)) {
        raft_node_status(f->m->node, &info);
    }

    if (f->term != info.term) {
        forget(f);
        set_term(f, info.term);
        gfsi_master_look_begin(f);
        f->silent.term = info.term;
    }

    if (f->term == 0) {
        return false;
    }

    if (now_ms - f->sure_ms > SURE_EACH && gfsi_master_still_leads(f->m)) {
        const uint64_t applied = gfsi_master_ns_applied(f->m->ns);
        pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&f->mutex);

        f->metadata.inherited = f->sure_ms == 0 ? applied : f->metadata.inherited;
        f->sure_ms = now_ms;
    }

    return gfsi_master_now_ms() >= f->begins_ms;
}

static void pulse(void *arg)
{
    gfsi_master_writers_pulse(arg, gfs_clock_mono() / GFS_NS_PER_MS, false);
}

/* Behind the barrier, and through the pool: the way that a client's request takes. */
static void send_pulse(struct gfsi_master_follow *f)
{
    const int64_t now = gfs_clock_mono();

    if (now - f->pulse_ns >= GFS_NS_PER_S) {
        f->pulse_ns = now;
        (void)gfs_pool_submit(f->m->pool, 0, pulse, f->m->writers);
    }
}

/* False: there is nothing to do before something changes. */
static bool take_turn(struct gfsi_master_follow *f)
{
    bool begins = leads(f);
    bool more;

    send_pulse(f);
    if (f->term != 0) {
        gfsi_master_quota_record(f->m); /* origins have nothing to do with it */
    }

    if (f->sure_ms != 0) {
        gfsi_master_timeline_begin(f->m, f->term);
        gfsi_master_old_links_turn(f);
    }

    gfsi_master_replicator_turn(f->m->replicator, gfsi_master_follow_leadership(f),
                                gfsi_master_upload_state_of(f));
    if (!begins) {
        return false;
    }

    take_from_silent(f);
    gfsi_master_late_turn(f);
    gfsi_master_abandoned_turn(&f->abandoned, f->m, f->term);
    gfsi_master_uploads_record(f);
    end_steps(f);
    drop_stale_pauses(f);
    gfsi_master_let_rest(f);
    gfsi_master_metadata_turn(f);
    more = gfsi_master_choose(f);
    gfsi_master_silent_end(&f->silent);
    begin_steps(f);
    return more;
}

static int64_t tick_ns(const struct gfsi_master_follow *f)
{
    const int64_t step_ns = gfsi_master_rest_step_ms(f->m->opts.rest_ms) * GFS_NS_PER_MS;

    return f->term != 0 && f->resting.n > 0 && step_ns < TICK ? step_ns : TICK;
}

static void *follow_main(void *arg)
{
    struct gfsi_master_follow *f = arg;
    bool more = false;

    pthread_mutex_lock(&f->mutex);
    while (!f->stopping) {
        if (f->refused) { /* the steps would be chosen and refused again at once */
            const int64_t until = gfs_clock_mono() + TICK;

            while (!f->stopping && gfs_cond_wait(&f->changed, &f->mutex, until)) {
            }
        } else if (!more && !f->awake) {
            gfs_cond_wait(&f->changed, &f->mutex, gfs_clock_mono() + tick_ns(f));
        }

        f->awake = f->refused = false;
        pthread_mutex_unlock(&f->mutex);
        more = take_turn(f);
        pthread_mutex_lock(&f->mutex);
        if (!more) { /* else others' changes would wait behind a long list of what is not ready */
            gfsi_master_gather_steps(f);
        }
    }

    pthread_mutex_unlock(&f->mutex);
    return NULL;
}

int gfsi_master_follow_new(struct gfs_master *m, struct gfsi_master_follow **out)
{
    struct gfsi_master_follow *f = calloc(1, sizeof(*f));

    if (f == NULL) {
        return GFS_ENOMEM;
    }

    f->m = m;
    f->silent.m = m;
    TAILQ_INIT(&f->active);
    TAILQ_INIT(&f->paused);
    TAILQ_INIT(&f->late);
    pthread_mutex_init(&f->mutex, NULL);
    gfs_cond_init(&f->changed);
    if (gfs_hash_secret_init(&f->secret) != 0 ||
        gfs_thread_start(&f->thread, "write-back", follow_main, f) != 0) {
        free(f);
        return GFS_ENOMEM;
    }

    *out = f;
    return 0;
}

void gfsi_master_follow_stop(struct gfsi_master_follow *f)
{
    if (f != NULL) {
        pthread_mutex_lock(&f->mutex);
        f->stopping = true;
        pthread_cond_signal(&f->changed);
        pthread_mutex_unlock(&f->mutex);
        pthread_join(f->thread, NULL);
    }
}

void gfsi_master_follow_free(struct gfsi_master_follow *f)
{
    if (f == NULL) {
        return;
    }

    while (!TAILQ_EMPTY(&f->active)) {
        gfsi_master_steps_remove(f, TAILQ_FIRST(&f->active));
    }

    while (!TAILQ_EMPTY(&f->paused)) {
        gfsi_master_steps_remove(f, TAILQ_FIRST(&f->paused));
    }

    gfs_map_fini(&f->steps);
    gfsi_master_cursors_forget(f, NULL);
    gfs_map_fini(&f->cursors);
    gfsi_master_pauses_forget(f);
    gfsi_master_late_free(f);
    pthread_cond_destroy(&f->changed);
    pthread_mutex_destroy(&f->mutex);
    free(f);
}
