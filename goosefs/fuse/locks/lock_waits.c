#include "locks/lock_waits.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/queue.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/pool.h>
#include <gfs/base/ticker.h>

#include "fuse_priv.h"

#define PAUSE_MIN (2 * GFS_NS_PER_MS) /* between two questions for one request */
#define PAUSE_MAX (100 * GFS_NS_PER_MS)
#define ASKERS    8 /* files whose waiting requests are at the backend at a time */

struct waiting {
    TAILQ_ENTRY(waiting) link;
    struct fuse_req *req;
    uint64_t unique; /* the kernel's number of the request */
    uint64_t node;
    uint64_t handle;
    struct gfs_fuse_lock want;
    int64_t due, pause;
    bool interrupted;
};

/* One question for a request that waits. It may take minutes, if the file's writer has lost its workers. */
struct asker {
    struct gfsi_fuse_lock_waits *all;
    struct waiting *waiting; /* NULL: free */
};

struct gfsi_fuse_lock_waits {
    struct gfsi_fuse_locks *locks;
    struct gfsi_fuse_set_aside *set_aside;
    struct gfs_pool *pool;
    struct gfs_ticker *ticker;
    pthread_mutex_t mutex; /* all below */
    TAILQ_HEAD(, waiting) list;
    size_t n;
    struct asker askers[ASKERS];
};

void gfsi_fuse_lock_waits_hurry(struct gfsi_fuse_lock_waits *all)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&all->mutex);
    struct waiting *w;

    TAILQ_FOREACH(w, &all->list, link)
    {
        w->due = 0;
        w->pause = PAUSE_MIN;
    }
    if (all->n > 0) {
        gfs_ticker_wake(all->ticker);
    }
}

bool gfsi_fuse_lock_waits_add(struct gfsi_fuse_lock_waits *all, struct fuse_req *req,
                              uint64_t unique, uint64_t node, uint64_t handle,
                              const struct gfs_fuse_lock *want)
{
    struct waiting *w = calloc(1, sizeof(*w));
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&all->mutex);

    if (w == NULL || all->n >= GFSI_LOCKS_WAITING_MAX) {
        free(w);
        return false;
    }
    *w = (struct waiting){.req = req,
                          .unique = unique,
                          .node = node,
                          .handle = handle,
                          .want = *want,
                          .due = gfs_clock_mono() + PAUSE_MIN,
                          .pause = PAUSE_MIN};
    TAILQ_INSERT_TAIL(&all->list, w, link);
    all->n++;
    gfs_ticker_wake(all->ticker);
    return true;
}

bool gfsi_fuse_lock_waits_interrupt(struct gfsi_fuse_lock_waits *all, uint64_t unique)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&all->mutex);
    struct waiting *w;

    TAILQ_FOREACH(w, &all->list, link)
    {
        if (w->unique == unique) {
            w->interrupted = true;
            w->due = 0;
            gfs_ticker_wake(all->ticker);
            return true;
        }
    }
    return false;
}

static struct asker *find_asker(struct gfsi_fuse_lock_waits *all, const struct waiting *w)
{
    for (size_t i = 0; i < ASKERS; i++) {
        if (all->askers[i].waiting == w) {
            return &all->askers[i];
        }
    }
    return NULL;
}

/* A file has one asker at a time. An interrupted request needs none. */
static bool is_held_up(struct gfsi_fuse_lock_waits *all, const struct waiting *w)
{
    for (size_t i = 0; i < ASKERS; i++) {
        const struct waiting *asked = all->askers[i].waiting;

        if (asked == w || (asked != NULL && asked->node == w->node && !w->interrupted)) {
            return true;
        }
    }
    return !w->interrupted && find_asker(all, NULL) == NULL;
}

/* The one whose turn was first; else *out_due: when the next one's is. */
static struct waiting *find_due(struct gfsi_fuse_lock_waits *all, int64_t *out_due)
{
    struct waiting *first = NULL;
    struct waiting *w;

    TAILQ_FOREACH(w, &all->list, link)
    {
        first = (first == NULL || w->due < first->due) && !is_held_up(all, w) ? w : first;
    }
    *out_due = first != NULL ? first->due : INT64_MAX;
    return *out_due <= gfs_clock_mono() ? first : NULL;
}

static void answer(struct gfsi_fuse_lock_waits *all, struct waiting *w, int rc)
{
    if (rc == 0) {
        gfsi_fuse_locks_grant(all->locks, w->req, w->node, w->handle, &w->want);
    } else {
        fuse_reply_err(w->req, rc == 1 ? EINTR : rc == GFS_ERANGE ? ENOLCK : gfs_err_to_errno(rc));
    }
    gfsi_fuse_set_aside_remove(all->set_aside, w->unique);
    free(w);
}

/* With the mutex, which it releases. `rc` is the backend's answer, or 1. */
static void settle(struct gfsi_fuse_lock_waits *all, struct waiting *w, int rc)
{
    const bool ends = w->interrupted || (rc != 1 && (rc >= 0 || !gfs_err_retryable(rc)));

    if (ends) {
        TAILQ_REMOVE(&all->list, w, link);
        all->n--;
    }
    pthread_mutex_unlock(&all->mutex);
    if (ends) {
        answer(all, w, rc);
    }
}

static void ask_again(void *arg)
{
    struct asker *asker = arg;
    struct gfsi_fuse_lock_waits *all = asker->all;
    struct waiting *w = asker->waiting;
    const int rc =
        gfsi_fuse_locks_ask(all->locks, w->node, &w->want, &(struct gfs_fuse_lock){.owner = 0});

    pthread_mutex_lock(&all->mutex);
    asker->waiting = NULL;
    gfs_ticker_wake(all->ticker);
    settle(all, w, rc);
}

static int64_t serve_waiting(void *arg)
{
    struct gfsi_fuse_lock_waits *all = arg;
    int64_t due;

    pthread_mutex_lock(&all->mutex);
    struct waiting *w = find_due(all, &due);
    if (w == NULL) {
        pthread_mutex_unlock(&all->mutex);
        return due - gfs_clock_mono();
    }
    if (w->interrupted) {
        settle(all, w, 1);
        return 0;
    }

    struct asker *asker = find_asker(all, NULL);

    w->pause = w->pause * 2 < PAUSE_MAX ? w->pause * 2 : PAUSE_MAX;
    w->due = gfs_clock_mono() + w->pause;
    *asker = (struct asker){all, w};
    if (gfs_pool_submit(all->pool, 0, ask_again, asker) != 0) {
        asker->waiting = NULL;
    }
    pthread_mutex_unlock(&all->mutex);
    return 0;
}

struct gfsi_fuse_lock_waits *gfsi_fuse_lock_waits_new(struct gfsi_fuse_locks *locks,
                                                      struct gfsi_fuse_set_aside *set_aside)
{
    const struct gfs_pool_opts askers = {
        .name = "lock-ask", .threads = ASKERS, .max_queue = ASKERS, .on_demand = true};
    struct gfsi_fuse_lock_waits *all = calloc(1, sizeof(*all));

    if (all == NULL) {
        return NULL;
    }
    all->locks = locks;
    all->set_aside = set_aside;
    TAILQ_INIT(&all->list);
    pthread_mutex_init(&all->mutex, NULL);
    if (gfs_pool_new(&askers, &all->pool) != 0 ||
        gfs_ticker_start("lock-waits", serve_waiting, all, &all->ticker, NULL) != 0) {
        gfsi_fuse_lock_waits_free(all);
        return NULL;
    }
    return all;
}

void gfsi_fuse_lock_waits_free(struct gfsi_fuse_lock_waits *all)
{
    if (all == NULL) {
        return;
    }
    gfs_ticker_stop(all->ticker);
    gfs_pool_free(all->pool);
    gfs_ticker_free(all->ticker);
    for (struct waiting *w = TAILQ_FIRST(&all->list); w != NULL;) {
        struct waiting *next = TAILQ_NEXT(w, link);

        fuse_reply_err(w->req, ENODEV); /* frees the request: the mount is gone */
        free(w);
        w = next;
    }
    pthread_mutex_destroy(&all->mutex);
    free(all);
}
