#include "write/closer.h"

#include <stdlib.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/pool.h>

#include "write/linger.h"
#include "write/write_buffer.h"
#include "write/write_steps.h"

#define IDLE_NS  (5 * GFS_NS_PER_S)
#define LOOK_NS  (1 * GFS_NS_PER_S) /* how often idle ones are looked for */
#define IDLE_MAX (64 << 20)         /* a larger file stays open in a pause, to spare its upload */
/* A file whose workers are away occupies one for minutes, and an inherited writer that waits for a minute counts as silent. */
#define THREADS 32

/* By its node: the writer may go while the task waits. */
struct task {
    struct gfsi_fuse_inodes *table;
    uint64_t node;
};

/* What has a handle here goes on, unless it is so small that another one costs little. */
static bool may_end(const struct gfsi_fuse_inodes *t, const struct gfsi_fuse_writer *w)
{
    struct gfs_fuse_attr now = {.size = 0};

    if (!gfsi_fuse_writer_is_settled(w) || w->uses > 0) {
        return false;
    }
    /* A file whose workers are gone must not occupy a thread again and again. */
    if (w->handles == 0 || (w->inherited && !w->timed_out)) {
        return true;
    }
    if (w->state == GFSI_WRITER_OPEN) {
        gfsi_fuse_writer_stat(t, w, &now);
    }
    return w->state == GFSI_WRITER_OPEN && now.size <= IDLE_MAX && !w->refused;
}

/* Readers use a writer, too, and must not prolong its lingering. */
int64_t gfsi_fuse_writer_idle_at(const struct gfsi_fuse_writer *w)
{
    if (w->handles > 0 || w->inherited) {
        return w->used + IDLE_NS;
    }
    return w->linger_until != 0 ? w->linger_until : w->used + LOOK_NS;
}

static bool is_due_as_log(const struct gfsi_fuse_writer *w, int64_t now)
{
    return w->state == GFSI_WRITER_OPEN && w->uses == 0 && !w->refused &&
           gfsi_fuse_open_log_is_due(&w->pattern, now - w->began, w->acked->length);
}

static bool stays_open(const struct gfsi_fuse_inodes *t, const struct gfsi_fuse_writer *w)
{
    return w->state == GFSI_WRITER_OPEN && w->handles > 0 && t->writing->stays_open != NULL &&
           t->writing->stays_open(t->backend->ctx, w->writer);
}

static bool is_due(const struct gfsi_fuse_inodes *t, const struct gfsi_fuse_writer *w, int64_t now)
{
    return ((gfsi_fuse_writer_idle_at(w) <= now && may_end(t, w)) || is_due_as_log(w, now)) &&
           !stays_open(t, w);
}

static void end_if_due(void *arg)
{
    struct task *task gfs_auto_free = arg;
    struct gfsi_fuse_inodes *t = task->table;
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);
    struct gfsi_fuse_writer *w = gfsi_fuse_writer_find(t, task->node);

    if (w == NULL) {
        return;
    }
    w->has_task = false; /* a writer that begins or ends is not due */
    if (!is_due(t, w, gfs_clock_mono())) {
        return;
    }
    if (w->inherited) { /* it is ended when it was not used for another moment */
        gfsi_fuse_writer_begin(t, w, GFS_FUSE_KEEP_ALL);
        return;
    }
    if (w->state == GFSI_WRITER_OPEN) {
        gfsi_fuse_writer_end(t, w);
    }
    gfsi_fuse_writer_drop_unused(t, w);
}

/* With the lock. False: at the next look. */
static bool submit(struct gfsi_fuse_inodes *t, uint64_t node)
{
    struct task *task = malloc(sizeof(*task));

    if (task == NULL) {
        return false;
    }
    *task = (struct task){.table = t, .node = node};
    if (gfs_pool_submit(t->closer_pool, 0, end_if_due, task) != 0) {
        free(task);
        return false;
    }
    return true;
}

static int64_t submit_due(void *arg)
{
    struct gfsi_fuse_inodes *t = arg;
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);
    const int64_t now = gfs_clock_mono();

    t->close_at = now + LOOK_NS;
    for (struct gfsi_fuse_writer *w = TAILQ_FIRST(&t->writers); w != NULL;
         w = TAILQ_NEXT(w, link)) {
        const int64_t due = gfsi_fuse_writer_idle_at(w);

        w->has_task = w->has_task || (is_due(t, w, now) && submit(t, w->node));
        t->close_at = due > now && due < t->close_at ? due : t->close_at;
    }
    return t->close_at - now;
}

int gfsi_fuse_closer_start(struct gfsi_fuse_inodes *t)
{
    const struct gfs_pool_opts opts = {
        .name = "closer", .threads = THREADS, .max_queue = GFSI_WRITERS_MAX, .on_demand = true};
    const int rc = t->closer_pool != NULL ? 0 : gfs_pool_new(&opts, &t->closer_pool);

    return rc != 0 || t->closer != NULL
               ? rc
               : gfs_ticker_start("idle-writers", submit_due, t, &t->closer, NULL);
}

void gfsi_fuse_closer_stop(struct gfsi_fuse_inodes *t)
{
    gfs_ticker_stop(t->closer);
    gfs_pool_free(GFS_TAKE_PTR(t->closer_pool));
    t->closer = gfs_ticker_free(t->closer);
}
