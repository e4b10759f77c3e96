/* Equal questions about a subtree share one walk. To count a million files takes a processor a second, and a dashboard
 * that asks on many connections would take all of them.
 *
 * The first question walks. Those that come meanwhile may ask for what was changed since it began. So they wait for its
 * end, one of them walks for all, and so on:
 *
 *   walks --- ends ---> the next one walks; those that had waited with it get its answer
 *
 * Requests that wait hold no thread. */
#include "service/request_priv.h"

#include <pthread.h>
#include <stdlib.h>

#include <gfs/base/auto.h>

#define WAITING_MAX 8192 /* beyond: BUSY */

struct gfsi_master_walk_turn {
    LIST_ENTRY(gfsi_master_walk_turn) in_list;
    uint64_t inode_id;
    bool force, estimate;
    struct gfsi_master_requests same; /* get the answer of the one that walks */
    struct gfsi_master_requests next; /* came since it has begun */
    int64_t fresh_after_ms;           /* what the latest of them want */
};

struct gfsi_master_walks {
    struct gfs_metric *waiting; /* the gauge */
    pthread_mutex_t mutex;
    LIST_HEAD(, gfsi_master_walk_turn) turns;
    size_t n_waiting;
};

int gfsi_master_walks_new(struct gfs_master *m, struct gfsi_master_walks **out)
{
    struct gfsi_master_walks *w = calloc(1, sizeof(*w));

    if (w == NULL) {
        return GFS_ENOMEM;
    }

    pthread_mutex_init(&w->mutex, NULL);
    w->waiting = m->count.walks_waiting;
    *out = w;
    return 0;
}

void gfsi_master_walks_free(struct gfsi_master_walks *w)
{
    if (w != NULL) {
        pthread_mutex_destroy(&w->mutex);
        free(w);
    }
}

static struct gfsi_master_walk_turn *find(struct gfsi_master_walks *w,
                                          const struct gfsi_master_request *r)
{
    struct gfsi_master_walk_turn *turn;

    LIST_FOREACH(turn, &w->turns, in_list)
    {
        if (turn->inode_id == r->load && turn->force == r->tree_force &&
            turn->estimate == r->estimate) {
            break;
        }
    }

    return turn;
}

int gfsi_master_walks_join(struct gfsi_master_request *r)
{
    struct gfsi_master_walks *w = r->m->walks;
    struct gfsi_master_walk_turn *turn;

    if (r->run == gfsi_master_run_list_status) {
        return 0; /* each one gives other names */
    }

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&w->mutex);

    turn = r->turn == NULL ? find(w, r) : NULL;
    if (turn != NULL) {
        if (w->n_waiting == WAITING_MAX) {
            return GFS_EBUSY;
        }

        STAILQ_INSERT_TAIL(&turn->next, r, in_turn);
        gfs_metric_set(w->waiting, (int64_t)++w->n_waiting);
        turn->fresh_after_ms =
            r->fresh_after_ms > turn->fresh_after_ms ? r->fresh_after_ms : turn->fresh_after_ms;
        return 1;
    }

    if (r->turn == NULL) {
        r->turn = calloc(1, sizeof(*r->turn));
        if (r->turn == NULL) {
            return GFS_ENOMEM;
        }

        r->turn->inode_id = r->load;
        r->turn->force = r->tree_force;
        r->turn->estimate = r->estimate;
        STAILQ_INIT(&r->turn->same);
        STAILQ_INIT(&r->turn->next);
        LIST_INSERT_HEAD(&w->turns, r->turn, in_list);
    }

    gfs_metric_add(r->m->count.walks, 1);
    return 0;
}

/* Takes those out that get this walk's answer, and the one that walks next, or NULL. */
static struct gfsi_master_request *hand_over(struct gfsi_master_request *r,
                                             struct gfsi_master_requests *same)
{
    struct gfsi_master_walks *w = r->m->walks;
    struct gfsi_master_walk_turn *turn = GFS_TAKE_PTR(r->turn);
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&w->mutex);
    struct gfsi_master_request *next = STAILQ_FIRST(&turn->next);
    struct gfsi_master_request *each;

    STAILQ_CONCAT(same, &turn->same);
    STAILQ_FOREACH(each, same, in_turn)
    {
        w->n_waiting--;
    }

    if (next == NULL) {
        LIST_REMOVE(turn, in_list);
        free(turn);
    } else {
        w->n_waiting--;
        STAILQ_REMOVE_HEAD(&turn->next, in_turn);
        STAILQ_CONCAT(&turn->same, &turn->next);
        next->fresh_after_ms = turn->fresh_after_ms;
        turn->fresh_after_ms = 0;
        next->turn = turn;
    }

    gfs_metric_set(w->waiting, (int64_t)w->n_waiting);
    return next;
}

void gfsi_master_walks_end(struct gfsi_master_request *r, int rc, const struct gfs_err *err)
{
    struct gfsi_master_requests same = STAILQ_HEAD_INITIALIZER(same);
    /* Its caller has gone, or the directory has another name: that says nothing to the others, which ask again. */
    const bool counts = rc == 0 ? r->counted : rc != GFS_ECANCELLED && rc != GFS_ENOENT;
    const struct gfsi_master_totals totals = r->totals;
    struct gfsi_master_request *next;

    if (r->turn == NULL) {
        return;
    }

    next = hand_over(r, &same);
    while (!STAILQ_EMPTY(&same)) {
        struct gfsi_master_request *each = STAILQ_FIRST(&same);

        STAILQ_REMOVE_HEAD(&same, in_turn);
        each->counted = counts && rc == 0;
        each->totals = totals;
        gfsi_master_request_resume(each, counts ? rc : 0, err);
    }

    if (next != NULL) {
        gfsi_master_request_resume(next, 0, NULL);
    }
}
