/* Threads over a table of tasks, which stand in lines. */
#include <gfs/base/pool.h>

#include <pthread.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/queue.h>

#include <gfs/base/log.h>
#include <gfs/base/thread.h>

#define LINES 256 /* callers may share one, and then share its turns */
#define EACH  4   /* short tasks that may wait for a thread which is awake */

struct task {
    void (*run)(void *arg);
    void *arg;
    uint32_t request; /* that it works for */
    STAILQ_ENTRY(task) next;
};

STAILQ_HEAD(task_list, task);

/* The tasks of a caller. It is in the pool's `ready` while one of them may begin. */
struct line {
    struct task_list waiting;
    size_t n_waiting;
    size_t max_waiting;
    unsigned running;
    unsigned max_running;
    bool ready;
    STAILQ_ENTRY(line) next;
};

struct gfs_pool {
    pthread_mutex_t mutex;
    pthread_cond_t work;
    struct task *tasks;
    struct task_list unused;
    size_t n_waiting;
    struct line lines[LINES];
    STAILQ_HEAD(, line) ready; /* in the order of their turns */
    bool is_quick;
    bool stopping;
    unsigned soon;    /* threads that look for a task soon: awake, and not at a long one */
    unsigned asleep;  /* ... that wait for a task */
    unsigned waking;  /* ... of these, that were signalled */
    unsigned signals; /* to send once the lock is free: else who is woken waits for it */
    char name[10];
    unsigned max_threads;
    unsigned n_threads;
    pthread_t threads[];
};

static void *worker(void *arg);

/* Under the mutex. */
static bool add_thread(struct gfs_pool *pool)
{
    char title[16];

    snprintf(title, sizeof(title), "%s-%u", pool->name, pool->n_threads % 1000);
    if (gfs_thread_start(&pool->threads[pool->n_threads], title, worker, pool) != 0) {
        return false;
    }

    pool->n_threads++;
    return true;
}

/* To wake a thread costs more than a short task: one that is awake already does several. */
static void want_thread(struct gfs_pool *pool, bool is_more)
{
    const size_t soon = pool->soon + pool->waking;

    if (pool->is_quick) {
        is_more = !STAILQ_EMPTY(&pool->ready) && (soon == 0 || pool->n_waiting > EACH * soon);
    }

    if (is_more && pool->waking < pool->asleep) {
        pool->waking++;
        pool->signals++;
    } else if (is_more && !pool->stopping && pool->n_threads < pool->max_threads) {
        add_thread(pool); /* if that fails, the task waits for a thread that exists */
    }
}

static void unlock(struct gfs_pool *pool)
{
    unsigned signals = pool->signals;

    pool->signals = 0;
    pthread_mutex_unlock(&pool->mutex);
    while (signals-- > 0) {
        pthread_cond_signal(&pool->work);
    }
}

static bool is_long(const struct gfs_pool *pool, const struct line *line)
{
    return line != &pool->lines[0];
}

static void take_turn(struct gfs_pool *pool, struct line *line)
{
    const bool is_more = !line->ready && line->n_waiting > 0 && line->running < line->max_running;

    if (is_more) {
        line->ready = true;
        STAILQ_INSERT_TAIL(&pool->ready, line, next);
    }

    want_thread(pool, is_more);
}

/* The next task, and its line; `ready` is not empty. */
static struct task begin(struct gfs_pool *pool, struct line **out_line)
{
    struct line *line = STAILQ_FIRST(&pool->ready);
    struct task *task = STAILQ_FIRST(&line->waiting);
    const struct task copy = *task;

    STAILQ_REMOVE_HEAD(&pool->ready, next);
    line->ready = false;
    STAILQ_REMOVE_HEAD(&line->waiting, next);
    STAILQ_INSERT_HEAD(&pool->unused, task, next);
    line->n_waiting--;
    pool->n_waiting--;
    line->running++;
    pool->soon -= is_long(pool, line);
    take_turn(pool, line);
    *out_line = line;
    return copy;
}

static void end(struct gfs_pool *pool, struct line *line)
{
    line->running--;
    pool->soon += is_long(pool, line);
    take_turn(pool, line);
    if (pool->stopping && pool->n_waiting == 0) {
        pthread_cond_broadcast(&pool->work);
    }
}

static void *worker(void *arg)
{
    struct gfs_pool *pool = arg;

    pthread_mutex_lock(&pool->mutex);
    pool->soon++;
    for (;;) {
        struct line *line;
        struct task task;

        while (STAILQ_EMPTY(&pool->ready) && !(pool->stopping && pool->n_waiting == 0)) {
            pool->soon--;
            pool->asleep++;
            pthread_cond_wait(&pool->work, &pool->mutex);
            pool->asleep--;
            pool->soon++;
            pool->waking -= pool->waking > 0;
        }

        if (STAILQ_EMPTY(&pool->ready)) {
            pthread_mutex_unlock(&pool->mutex);
            return NULL;
        }

        task = begin(pool, &line);
        unlock(pool);
        gfs_log_set_request(task.request);
        task.run(task.arg);
        pthread_mutex_lock(&pool->mutex);
        end(pool, line);
    }
}

static int make_lines(struct gfs_pool *pool, const struct gfs_pool_opts *opts)
{
    const unsigned half = opts->threads > 1 ? opts->threads / 2 : 1;
    const unsigned share = opts->share_threads > 0 ? opts->share_threads : half;

    STAILQ_INIT(&pool->ready);
    STAILQ_INIT(&pool->unused);
    for (size_t i = 0; i < LINES; i++) {
        const bool bounded = opts->shares && i != 0;

        STAILQ_INIT(&pool->lines[i].waiting);
        pool->lines[i].max_running = bounded ? share : opts->threads;
        pool->lines[i].max_waiting = bounded ? opts->max_queue / 4 : opts->max_queue;
    }

    pool->tasks = calloc(opts->max_queue, sizeof(*pool->tasks));
    for (size_t i = 0; pool->tasks != NULL && i < opts->max_queue; i++) {
        STAILQ_INSERT_TAIL(&pool->unused, &pool->tasks[i], next);
    }

    return pool->tasks == NULL ? GFS_ENOMEM : 0;
}

int gfs_pool_new(const struct gfs_pool_opts *opts, struct gfs_pool **out)
{
    struct gfs_pool *pool = calloc(1, sizeof(*pool) + opts->threads * sizeof(pool->threads[0]));

    if (pool == NULL) {
        return GFS_ENOMEM;
    }

    pthread_mutex_init(&pool->mutex, NULL);
    pthread_cond_init(&pool->work, NULL);
    pool->is_quick = opts->is_quick;
    if (make_lines(pool, opts) != 0) {
        gfs_pool_free(pool);
        return GFS_ENOMEM;
    }

    const unsigned first = opts->on_demand ? 1 : opts->threads;

    snprintf(pool->name, sizeof(pool->name), "%.9s", opts->name);
    pool->max_threads = opts->threads;
    pthread_mutex_lock(&pool->mutex);
    while (pool->n_threads < first && add_thread(pool)) {
    }
    pthread_mutex_unlock(&pool->mutex);
    if (pool->n_threads < first) {
        gfs_pool_free(pool);
        return GFS_ENOMEM;
    }

    *out = pool;
    return 0;
}

int gfs_pool_submit(struct gfs_pool *pool, uint64_t caller, void (*run)(void *arg), void *arg)
{
    struct line *line = &pool->lines[caller == 0 ? 0 : 1 + caller % (LINES - 1)];
    struct task *task;
    int rc = 0;

    pthread_mutex_lock(&pool->mutex);
    task = STAILQ_FIRST(&pool->unused);
    if (pool->stopping) {
        rc = GFS_ECANCELLED;
    } else if (task == NULL || line->n_waiting == line->max_waiting) {
        rc = GFS_EBUSY;
    } else {
        STAILQ_REMOVE_HEAD(&pool->unused, next);
        *task = (struct task){.run = run, .arg = arg, .request = gfs_log_request()};
        STAILQ_INSERT_TAIL(&line->waiting, task, next);
        line->n_waiting++;
        pool->n_waiting++;
        take_turn(pool, line);
    }

    unlock(pool);
    return rc;
}

void gfs_pool_stop(struct gfs_pool *pool)
{
    if (pool == NULL) {
        return;
    }

    pthread_mutex_lock(&pool->mutex);
    pool->stopping = true;
    pthread_cond_broadcast(&pool->work);
    pthread_mutex_unlock(&pool->mutex);
    for (unsigned i = 0; i < pool->n_threads; i++) {
        pthread_join(pool->threads[i], NULL);
    }

    pool->n_threads = 0;
}

void gfs_pool_free(struct gfs_pool *pool)
{
    if (pool == NULL) {
        return;
    }

    gfs_pool_stop(pool);
    pthread_cond_destroy(&pool->work);
    pthread_mutex_destroy(&pool->mutex);
    free(pool->tasks);
    free(pool);
}
