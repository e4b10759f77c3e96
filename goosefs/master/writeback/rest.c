/* When the origin follows a change.
 *
 * A change rests first: many are undone or replaced soon, and the others are recorded together. Each change of a file begins
 * its rest anew and stops its upload. So the leader also remembers since when a file has had unsaved changes, by its inode
 * and by its name. After OVERDUE_RESTS the file is overdue: it does not rest, a writer that opens it again waits until its
 * upload has begun, and that upload runs to its end. docs/decisions/048-write-back-bound.md */
#include "writeback/steps_priv.h"

#include <string.h>

#define GATHER        (200 * GFS_NS_PER_MS)
#define OVERDUE_RESTS 10
#define OVERDUE_MS    10000                  /* where changes do not rest */
#define SLACK_MS      2000                   /* from the end of a rest to the begin of its step */
#define HOLD_MS       500                    /* that a writer waits at most */
#define OPEN_MS       (INT64_C(3600) * 1000) /* that the row of an open file lasts without a change */
#define WAYS          4                      /* rows that a key may have */
#define COPY_RATE     (10 << 20) /* bytes a second that the copies of an overdue file may cost */
#define COPY_MAX_S    1800

/* ---- since when files have unsaved changes; under the mutex --------------------------------- */

int64_t gfsi_master_rest_overdue_ms(const struct gfsi_master_follow *f)
{
    return f->m->opts.rest_ms != 0 ? OVERDUE_RESTS * (int64_t)f->m->opts.rest_ms : OVERDUE_MS;
}

static bool is_overdue(const struct gfsi_master_follow *f, const struct gfsi_master_dirty *row,
                       int64_t now_ms)
{
    return now_ms - row->since_ms >= gfsi_master_rest_overdue_ms(f) &&
           now_ms - row->since_ms >= row->copy_ms;
}

/* A file that was left alone for longer than this has had its turn. */
static bool is_current(const struct gfsi_master_follow *f, const struct gfsi_master_dirty *row,
                       int64_t now_ms)
{
    const int64_t lasts_ms = 2 * (int64_t)f->m->opts.rest_ms + (row->open ? OPEN_MS : SLACK_MS);

    return row->key != 0 && now_ms - row->changed_ms <= lasts_ms + row->copy_ms;
}

void gfsi_master_rest_keys(const struct gfsi_master_follow *f,
                           const struct gfsi_master_inode *inode, uint64_t keys[GFSI_DIRTY_KEYS])
{
    const uint64_t parent = gfs_hash_number(&f->secret, inode->parent_id);

    keys[0] = gfs_hash_number(&f->secret, inode->id);
    keys[1] = gfs_hash_number(&f->secret, gfs_hash_bytes(parent, inode->name.s, inode->name.len));
}

static struct gfsi_master_dirty *find(struct gfsi_master_follow *f, uint64_t key, int64_t now_ms)
{
    for (size_t i = 0; i < WAYS; i++) {
        struct gfsi_master_dirty *row = &f->dirty[(key + i) % GFSI_DIRTY_MAX];

        if (row->key == key && is_current(f, row, now_ms)) {
            return row;
        }
    }

    return NULL;
}

/* Without a free row, the youngest one is replaced: a flood of new files does not displace those that keep changing. */
static struct gfsi_master_dirty *note(struct gfsi_master_follow *f, uint64_t key, int64_t since_ms,
                                      int64_t now_ms)
{
    struct gfsi_master_dirty *row = find(f, key, now_ms);

    if (row == NULL) {
        row = &f->dirty[key % GFSI_DIRTY_MAX];
        for (size_t i = 1; i < WAYS && is_current(f, row, now_ms); i++) {
            struct gfsi_master_dirty *other = &f->dirty[(key + i) % GFSI_DIRTY_MAX];

            row = !is_current(f, other, now_ms) || other->since_ms > row->since_ms ? other : row;
        }

        *row = (struct gfsi_master_dirty){.key = key, .since_ms = since_ms};
    }

    row->since_ms = since_ms < row->since_ms ? since_ms : row->since_ms;
    row->changed_ms = now_ms;
    return row;
}

bool gfsi_master_rest_note(struct gfsi_master_follow *f, const struct gfsi_master_inode *inode)
{
    const int64_t now_ms = gfsi_master_now_ms();
    uint64_t keys[GFSI_DIRTY_KEYS];
    const bool open = (inode->flags & GFSI_OPEN) != 0;

    gfsi_master_rest_keys(f, inode, keys);

    const bool is_new = find(f, keys[0], now_ms) == NULL;
    struct gfsi_master_dirty *row = note(f, keys[0], now_ms, now_ms);

    /* The time counts from the first close: a checkpoint that takes long to write still rests, and is renamed meanwhile. */
    row->since_ms = row->first_version == inode->version_id ? now_ms : row->since_ms;
    row->first_version =
        open && (is_new || row->first_version == inode->version_id) ? inode->version_id : 0;
    row->open = open;
    if (open) {
        return false;
    }

    const bool overdue = is_overdue(f, row, now_ms);

    return is_overdue(f, note(f, keys[1], now_ms, now_ms), now_ms) || overdue;
}

void gfsi_master_rest_begun(struct gfsi_master_follow *f, struct gfsi_master_step *step,
                            const struct gfsi_master_inode *inode)
{
    const int64_t now_ms = gfsi_master_now_ms();

    gfsi_master_rest_keys(f, inode, step->dirty_keys);
    step->dirty_ms = now_ms;
    for (size_t i = 0; i < GFSI_DIRTY_KEYS; i++) {
        struct gfsi_master_dirty *row = find(f, step->dirty_keys[i], now_ms);

        if (row != NULL) {
            step->dirty_ms = row->since_ms < step->dirty_ms ? row->since_ms : step->dirty_ms;
            step->needs_copy |= row->copy_ms != 0 && is_overdue(f, row, now_ms);
            *row = (struct gfsi_master_dirty){
                .key = row->key, .since_ms = now_ms, .changed_ms = now_ms};
        }
    }
}

void gfsi_master_rest_given_up(struct gfsi_master_follow *f, const struct gfsi_master_step *step)
{
    const int64_t now_ms = gfsi_master_now_ms();
    const uint64_t copy_s = step->length / COPY_RATE;

    for (size_t i = 0; step->dirty_ms != 0 && i < GFSI_DIRTY_KEYS; i++) {
        struct gfsi_master_dirty *row = note(f, step->dirty_keys[i], step->dirty_ms, now_ms);

        if (step->overwritten && !step->stopped &&
            now_ms - step->dirty_ms >= gfsi_master_rest_overdue_ms(f)) {
            row->copy_ms = 1 + 1000 * (int32_t)(copy_s < COPY_MAX_S ? copy_s : COPY_MAX_S);
        }
    }
}

bool gfsi_master_rest_finishes(struct gfsi_master_follow *f, struct gfsi_master_view *view,
                               struct gfsi_master_step *step)
{
    const char *slash = strrchr(step->work.to, '/');
    const char *name = slash != NULL ? slash + 1 : step->work.to;
    struct gfsi_master_inode now;

    /* A worker that was told to stop does not begin again. */
    step->stopped = step->stopped ||
                    gfsi_master_now_ms() - step->dirty_ms < gfsi_master_rest_overdue_ms(f) ||
                    gfsi_master_view_child(view, step->parent_id, name, strlen(name), &now) != 0 ||
                    (now.flags & GFSI_DIRECTORY) != 0;
    return !step->stopped;
}

/* ---- writers of overdue files --------------------------------------------------------------- */

bool gfsi_master_follow_holds(struct gfsi_master_follow *f, struct gfsi_master_view *view,
                              uint64_t inode_id)
{
    struct gfsi_master_inode inode;
    struct gfsi_master_holders at;
    uint64_t keys[GFSI_DIRTY_KEYS];

    if (gfsi_master_view_inode(view, inode_id, &inode) != 0 ||
        (inode.flags & (GFSI_WRITTEN | GFSI_OPEN)) != GFSI_WRITTEN ||
        gfsi_master_view_holders(view, inode_id, &at) != 0 || at.kept) {
        return false;
    }

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&f->mutex);
    const struct gfsi_master_step *step = gfsi_master_steps_find(f, inode_id);
    const int64_t now_ms = gfsi_master_now_ms();

    gfsi_master_rest_keys(f, &inode, keys);

    struct gfsi_master_dirty *row = find(f, keys[0], now_ms);

    if (row == NULL || row->first_version != 0 || !is_overdue(f, row, now_ms) ||
        (inode.edit_of != 0 && gfsi_master_budget_wait_ms(f, inode_id) > 0) ||
        (step != NULL && step->state != GFSI_STEP_CHOSEN && step->state != GFSI_STEP_PAUSES)) {
        return false;
    }

    /* An upload that can't begin delays the writer once in each period. */
    if (row->held_ms == 0 || now_ms - row->held_ms >= gfsi_master_rest_overdue_ms(f)) {
        row->held_ms = now_ms;
    }

    if (now_ms - row->held_ms >= HOLD_MS) {
        return false;
    }

    f->holds = true;
    f->awake = true;
    pthread_cond_signal(&f->changed);
    return true;
}

bool gfsi_master_follow_needs_copy(struct gfsi_master_follow *f,
                                   const struct gfsi_master_inode *inode)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&f->mutex);
    const struct gfsi_master_step *step = gfsi_master_steps_find(f, inode->id);
    const int64_t now_ms = gfsi_master_now_ms();
    uint64_t keys[GFSI_DIRTY_KEYS];

    if (step != NULL && (step->state == GFSI_STEP_RUNS || step->state == GFSI_STEP_UPLOADS)) {
        return step->needs_copy && step->version_id == inode->version_id;
    }

    gfsi_master_rest_keys(f, inode, keys);

    const struct gfsi_master_dirty *row = find(f, keys[0], now_ms);

    return (step != NULL && step->needs_copy) ||
           (row != NULL && row->copy_ms != 0 && is_overdue(f, row, now_ms) &&
            gfsi_master_budget_wait_ms(f, inode->id) == 0);
}

/* ---- the rest ------------------------------------------------------------------------------- */

void gfsi_master_let_rest(struct gfsi_master_follow *f)
{
    pthread_mutex_lock(&f->mutex);
    const bool hurries = f->hurries;
    const uint64_t applied = gfsi_master_ns_applied(f->m->ns);
    const int64_t now_ms = gfsi_master_now_ms();

    f->noted_to = f->holds && f->rested < f->noted_to ? f->rested : f->noted_to;
    f->progressed |= hurries;
    f->hurries = false;
    f->holds = false;
    pthread_mutex_unlock(&f->mutex);
    if (f->m->opts.rest_ms == 0) {
        f->rested = UINT64_MAX;
    } else if (hurries) {
        f->rested = applied;
    } else {
        const uint64_t rested = gfsi_master_rest_clock_advance(
            &f->resting, f->m->opts.rest_ms, applied, atomic_load(&f->changed_ms), now_ms);

        f->rested = rested > f->rested ? rested : f->rested;
    }
}

void gfsi_master_gather_steps(struct gfsi_master_follow *f)
{
    int64_t until = gfs_clock_mono() + GATHER;

    while (f->m->opts.rest_ms != 0 && !f->stopping && !f->hurries && !f->holds &&
           !(f->ordering.has_chain && f->awake) && gfsi_master_steps_run(f) &&
           gfs_clock_mono() < until) {
        gfs_cond_wait(&f->changed, &f->mutex, until);
    }
}

void gfsi_master_follow_changed(struct gfsi_master_follow *f)
{
    const int64_t now_ms = gfsi_master_now_ms();
    const int64_t pause_ms = now_ms - atomic_exchange(&f->changed_ms, now_ms);

    if (f->m->opts.rest_ms == 0) {
        gfsi_master_follow_hurry(f);
    } else if (pause_ms >= gfsi_master_rest_step_ms(f->m->opts.rest_ms)) {
        pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&f->mutex);

        f->awake = true; /* the rest begins now, not at the next tick */
        pthread_cond_signal(&f->changed);
    }
}

void gfsi_master_follow_hurry(struct gfsi_master_follow *f)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&f->mutex);

    f->hurries = true;
    f->awake = true;
    pthread_cond_signal(&f->changed);
}
