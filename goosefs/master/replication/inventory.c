#include "replication/inventory_priv.h"

#include <stdlib.h>
#include <sys/param.h>

#include <gfs/base/auto.h>
#include <gfs/base/log.h>
#include <gfs/base/map.h>

#include "master_priv.h"
#include "registry/placement_priv.h"

#define ROWS_MAX  1000000 /* 40 MB. A worker whose copies do not all fit is not judged. */
#define VERDICT_S 600     /* since its last use; the search for missing copies renews it */

struct row {
    struct gfs_map_node link; /* by gfs_label_file_key() */
    uint64_t pass;            /* the last one that vouches for the copy */
    enum gfsi_master_held held;
    uint32_t verdict_s; /* when the copy was last judged to lack bytes, monotonic; 0: never */
};

struct worker {
    struct gfs_map_node link; /* by id */
    struct gfs_map rows;
    uint64_t pass;
    uint64_t begun;  /* a journal index from before this pass */
    uint64_t judged; /* `rows` has each usable copy whose mark is not later */
    uint64_t swept;  /* an older view may have files whose rows are gone */
};

struct gfsi_master_inventory {
    pthread_mutex_t mutex;
    struct gfsi_master_placement *placement;
    struct gfsi_master_writers *writers;
    struct gfs_map workers;
    int64_t started_ms;   /* monotonic */
    uint64_t warned_term; /* in which the table was last full */
    uint64_t term;
    size_t n_rows;
};

int gfsi_master_inventory_new(struct gfsi_master_placement *placement,
                              struct gfsi_master_writers *writers,
                              struct gfsi_master_inventory **out)
{
    struct gfsi_master_inventory *all = calloc(1, sizeof(*all));

    if (all == NULL) {
        return GFS_ENOMEM;
    }

    pthread_mutex_init(&all->mutex, NULL);
    all->placement = placement;
    all->writers = writers;
    all->started_ms = gfsi_master_now_ms();
    *out = all;
    return 0;
}

static struct worker *find_worker(const struct gfsi_master_inventory *all, uint64_t id)
{
    return GFS_MAP_FIND(&all->workers, id, struct worker, link);
}

static uint32_t now_s(void)
{
    return (uint32_t)(gfsi_master_now_ms() / 1000) + 1;
}

/* NULL: the table is full. */
static struct row *find_or_add(struct gfsi_master_inventory *all, struct worker *w, uint64_t key)
{
    struct row *row = GFS_MAP_FIND(&w->rows, key, struct row, link);

    if (row == NULL && all->n_rows < ROWS_MAX && (row = calloc(1, sizeof(*row))) != NULL) {
        gfs_map_insert(&w->rows, &row->link, key);
        all->n_rows++;
    }

    return row;
}

/* Removes the rows that no pass since `pass` has vouched for; UINT64_MAX: all. No pass names a missing copy. */
static void sweep(struct gfsi_master_inventory *all, struct worker *w, uint64_t pass)
{
    const uint32_t now = now_s();

    GFS_MAP_EACH (row, &w->rows, struct row, link) {
        const bool is_missing =
            row->held == GFSI_HELD_UNSEEN && now - row->verdict_s < VERDICT_S && pass != UINT64_MAX;

        if (row->pass < pass && !is_missing) {
            gfs_map_remove(&w->rows, &row->link);
            free(row);
            all->n_rows--;
        }
    }

    if (w->rows.n == 0) {
        gfs_map_fini(&w->rows);
    }
}

static void forget_workers(struct gfsi_master_inventory *all, bool also_live)
{
    GFS_MAP_EACH (w, &all->workers, struct worker, link) {
        if (also_live ||
            !gfsi_master_placement_is_live(all->placement, w->link.key, gfsi_master_now_ms())) {
            sweep(all, w, UINT64_MAX);
            gfs_map_remove(&all->workers, &w->link);
            free(w);
        }
    }
}

void gfsi_master_inventory_free(struct gfsi_master_inventory *all)
{
    if (all != NULL) {
        forget_workers(all, true);
        gfs_map_fini(&all->workers);
        pthread_mutex_destroy(&all->mutex);
        free(all);
    }
}

void gfsi_master_inventory_beat(struct gfsi_master_inventory *all, uint64_t term, uint64_t worker,
                                uint64_t index)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&all->mutex);

    if (term != all->term) {
        forget_workers(all, true);
        all->term = term;
    }

    struct worker *w = term != 0 && find_worker(all, worker) == NULL ? calloc(1, sizeof(*w)) : NULL;

    if (w != NULL) {
        forget_workers(all, false);
        w->begun = index;
        gfs_map_insert(&all->workers, &w->link, worker);
    }
}

void gfsi_master_inventory_note(struct gfsi_master_inventory *all, uint64_t worker, uint64_t key,
                                enum gfsi_master_held held, bool is_new)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&all->mutex);

    if (all->n_rows >= ROWS_MAX) { /* a worker that has left ends no pass */
        forget_workers(all, false);
    }

    struct worker *w = find_worker(all, worker);

    if (w == NULL) {
        return;
    }

    struct row *row = find_or_add(all, w, key);

    if (row == NULL) {
        if (all->warned_term != all->term) {
            all->warned_term = all->term;
            gfs_warn(GFSI_LOG, "too many dirty files: missing or damaged copies may go unnoticed",
                     "copies=%zu", all->n_rows);
        }
        w->begun = w->judged = 0;
        return;
    }
    row->verdict_s = row->held == held ? row->verdict_s : 0;
    row->held = held;
    row->pass = w->pass + (is_new ? 1 : 0);
}

void gfsi_master_inventory_end_pass(struct gfsi_master_inventory *all, uint64_t worker,
                                    uint64_t index)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&all->mutex);
    struct worker *w = find_worker(all, worker);

    if (w != NULL) {
        sweep(all, w, w->pass++);
        w->judged = w->begun;
        w->begun = w->swept = index;
    }
}

static enum gfsi_master_held held_by(const struct worker *w, uint64_t key)
{
    const struct row *row = w != NULL ? GFS_MAP_FIND(&w->rows, key, struct row, link) : NULL;

    return row != NULL ? row->held : GFSI_HELD_UNSEEN;
}

enum gfsi_master_held gfsi_master_inventory_held(struct gfsi_master_inventory *all, uint64_t worker,
                                                 uint64_t key)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&all->mutex);

    return held_by(find_worker(all, worker), key);
}

size_t gfsi_master_inventory_holding(struct gfsi_master_inventory *all, uint64_t inode_id,
                                     const struct gfsi_master_holders *at,
                                     enum gfsi_master_held least, bool out[GFSI_HOLDERS_MAX])
{
    size_t n = 0;

    for (size_t i = 0; i < at->n; i++) {
        const bool holds =
            gfsi_master_placement_is_sound(all->placement, at->workers[i], gfsi_master_now_ms()) &&
            gfsi_master_inventory_held(all, at->workers[i],
                                       gfs_label_file_key(inode_id, at->writer)) >= least;

        n += holds ? 1 : 0;
        if (out != NULL) {
            out[i] = holds;
        }
    }

    return n;
}

/* An empty file needs no copy, and a removed one is not part of a pass. */
static bool is_listed(const struct gfsi_master_inode *inode)
{
    return (inode->flags & GFSI_OPEN) == 0 && inode->length > 0 && !gfsi_master_is_removed(inode);
}

bool gfsi_master_inventory_lacks(struct gfsi_master_inventory *all, uint64_t worker,
                                 const struct gfsi_master_inode *inode,
                                 const struct gfsi_master_holders *at)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&all->mutex);
    const struct worker *w = find_worker(all, worker);

    return is_listed(inode) && w != NULL && at->mark <= w->judged &&
           held_by(w, gfs_label_file_key(inode->id, at->writer)) != GFSI_HELD_GOOD;
}

/* Whether a holder is certain to lack bytes of a file as it is at journal `index`. The verdict stays although each rename and each
 * attempt to upload renews the mark: the writer's closed file is still the same. */
static bool lacks_bytes(struct gfsi_master_inventory *all, uint64_t worker, uint64_t index,
                        const struct gfsi_master_inode *inode, const struct gfsi_master_holders *at)
{
    const uint64_t key = gfs_label_file_key(inode->id, at->writer);
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&all->mutex);
    struct worker *w = find_worker(all, worker);

    if (w == NULL || !is_listed(inode) || held_by(w, key) >= GFSI_HELD_IN_DOUBT) {
        return false;
    }

    /* The worker may have begun its first pass before that pass's index was read. */
    const bool is_certain = w->pass > 1 && at->mark <= w->judged && index >= w->swept;
    struct row *row =
        is_certain ? find_or_add(all, w, key) : GFS_MAP_FIND(&w->rows, key, struct row, link);

    if (row == NULL || (!is_certain && row->verdict_s == 0)) {
        return is_certain;
    }

    row->verdict_s = now_s();
    return true;
}

static bool is_away(const struct gfsi_master_inventory *all, uint64_t worker)
{
    const int64_t now_ms = gfsi_master_now_ms();
    const int64_t listens_ms =
        MAX(all->started_ms, gfsi_master_writers_stalled_until(all->writers));

    return now_ms - listens_ms > GFSI_WORKER_GONE &&
           !gfsi_master_placement_is_live(all->placement, worker, now_ms) &&
           !gfsi_master_placement_heard(all->placement, worker, now_ms - GFSI_WORKER_GONE);
}

enum gfsi_master_loss gfsi_master_inventory_judge(struct gfsi_master_inventory *all, uint64_t index,
                                                  const struct gfsi_master_inode *inode,
                                                  const struct gfsi_master_holders *at)
{
    enum gfsi_master_loss loss = GFSI_LOSS_FINAL;

    for (size_t i = 0; i < at->n; i++) {
        if (is_away(all, at->workers[i])) {
            loss = GFSI_LOSS_AWAY;
        } else if (!lacks_bytes(all, at->workers[i], index, inode, at)) {
            return GFSI_LOSS_NONE;
        }
    }

    return at->n > 0 && inode->length > 0 ? loss : GFSI_LOSS_NONE;
}

bool gfsi_master_inventory_counts(struct gfsi_master_inventory *all, uint64_t worker,
                                  const struct gfsi_master_inode *inode,
                                  const struct gfsi_master_holders *at)
{
    return gfsi_master_placement_is_sound(all->placement, worker, gfsi_master_now_ms()) &&
           !gfsi_master_inventory_lacks(all, worker, inode, at);
}
