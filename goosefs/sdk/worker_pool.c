/* The client library waits for masters and workers, which threads of a gRPC server must not. */
#include "worker_priv.h"

#include <pthread.h>
#include <stdlib.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/cond.h>
#include <gfs/base/thread.h>

#define THREADS_MAX 64
#define LATER_NS    (20 * GFS_NS_PER_MS)

struct gfsi_sdk_pool {
    pthread_mutex_t mutex;
    pthread_cond_t changed;
    STAILQ_HEAD(, gfsi_sdk_job) jobs;
    STAILQ_HEAD(, gfsi_sdk_job) later; /* what is due first comes first */
    unsigned n_jobs;                   /* in `jobs` */
    unsigned n_idle;                   /* also those that were woken, and have taken no job yet */
    unsigned n_threads;                /* they start as they are needed */
    bool stopping;
    pthread_t threads[THREADS_MAX];
};

/* Under the mutex. The next job, or NULL; *until: when to look again. */
static struct gfsi_sdk_job *take(struct gfsi_sdk_pool *pool, int64_t *until)
{
    struct gfsi_sdk_job *job = STAILQ_FIRST(&pool->later);

    *until = INT64_MAX;
    if (job != NULL) {
        *until = job->due;
        if (pool->stopping || job->due <= gfs_clock_mono()) {
            STAILQ_REMOVE_HEAD(&pool->later, next);
            return job;
        }
    }
    job = STAILQ_FIRST(&pool->jobs);
    if (job != NULL) {
        STAILQ_REMOVE_HEAD(&pool->jobs, next);
        pool->n_jobs--;
    }
    return job;
}

static void *work(void *arg)
{
    struct gfsi_sdk_pool *pool = arg;

    pthread_mutex_lock(&pool->mutex);
    for (;;) {
        int64_t until;
        struct gfsi_sdk_job *job = take(pool, &until);

        if (job != NULL) {
            if (!STAILQ_EMPTY(&pool->later)) {
                pthread_cond_signal(&pool->changed); /* this thread may come back late */
            }
            pthread_mutex_unlock(&pool->mutex);
            job->run(job);
            pthread_mutex_lock(&pool->mutex);
        } else if (pool->stopping) {
            break;
        } else {
            pool->n_idle++;
            gfs_cond_wait(&pool->changed, &pool->mutex, until);
            pool->n_idle--;
        }
    }
    pthread_mutex_unlock(&pool->mutex);
    return NULL;
}

struct gfsi_sdk_pool *gfsi_sdk_pool_new(void)
{
    struct gfsi_sdk_pool *pool = calloc(1, sizeof(*pool));

    if (pool != NULL) {
        pthread_mutex_init(&pool->mutex, NULL);
        gfs_cond_init(&pool->changed);
        STAILQ_INIT(&pool->jobs);
        STAILQ_INIT(&pool->later);
        /* With one thread everything gets done. */
        if (gfs_thread_start(&pool->threads[0], "sdk-pool", work, pool) != 0) {
            gfsi_sdk_pool_free(pool);
            return NULL;
        }
        pool->n_threads = 1;
    }
    return pool;
}

void gfsi_sdk_pool_add(struct gfsi_sdk_pool *pool, struct gfsi_sdk_job *job)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&pool->mutex);

    STAILQ_INSERT_TAIL(&pool->jobs, job, next);
    pool->n_jobs++;
    pthread_cond_signal(&pool->changed);
    /* One that waits behind another job may wait for a minute, or for ever if that needs it. */
    if (pool->n_jobs > pool->n_idle && !pool->stopping && pool->n_threads < THREADS_MAX &&
        gfs_thread_start(&pool->threads[pool->n_threads], "sdk-pool", work, pool) == 0) {
        pool->n_threads++;
    }
}

void gfsi_sdk_pool_add_later(struct gfsi_sdk_pool *pool, struct gfsi_sdk_job *job)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&pool->mutex);

    /* The caller's thread looks at the list next. */
    job->due = gfs_clock_mono() + LATER_NS;
    STAILQ_INSERT_TAIL(&pool->later, job, next);
}

bool gfsi_sdk_pool_is_busy(struct gfsi_sdk_pool *pool)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&pool->mutex);

    return !STAILQ_EMPTY(&pool->jobs);
}

void gfsi_sdk_pool_free(struct gfsi_sdk_pool *pool)
{
    if (pool == NULL) {
        return;
    }
    pthread_mutex_lock(&pool->mutex);
    pool->stopping = true;
    pthread_cond_broadcast(&pool->changed);
    pthread_mutex_unlock(&pool->mutex);
    for (unsigned i = 0; i < pool->n_threads; i++) {
        pthread_join(pool->threads[i], NULL);
    }
    pthread_cond_destroy(&pool->changed);
    pthread_mutex_destroy(&pool->mutex);
    free(pool);
}
