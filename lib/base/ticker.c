#include <gfs/base/ticker.h>

#include <stdlib.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/cond.h>
#include <gfs/base/thread.h>

struct gfs_ticker {
    gfs_tick_fn *tick;
    void *arg;
    pthread_t thread;
    bool joinable;
    pthread_mutex_t mutex;
    pthread_cond_t changed;
    bool woken;
    bool stopping;
};

/* False: the ticker stops. */
static bool pause_for(struct gfs_ticker *t, int64_t ns, bool until_woken)
{
    const int64_t now = gfs_clock_mono();
    const int64_t deadline = ns > INT64_MAX - now ? INT64_MAX : now + ns;
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);

    while (ns > 0 && !t->stopping && !(until_woken && t->woken) &&
           gfs_cond_wait(&t->changed, &t->mutex, deadline)) {
    }

    t->woken = t->woken && !until_woken;
    return !t->stopping;
}

static void *run(void *arg)
{
    struct gfs_ticker *t = arg;

    for (int64_t pause = 0; pause_for(t, pause, true);) {
        pause = t->tick(t->arg);
    }

    return NULL;
}

int gfs_ticker_start(const char *name, gfs_tick_fn *tick, void *arg, struct gfs_ticker **out,
                     struct gfs_err *err)
{
    struct gfs_ticker *t = calloc(1, sizeof(*t));

    *out = t;
    if (t != NULL) {
        t->tick = tick;
        t->arg = arg;
        pthread_mutex_init(&t->mutex, NULL);
        gfs_cond_init(&t->changed);
        t->joinable = gfs_thread_start(&t->thread, name, run, t) == 0;
        if (t->joinable) {
            return 0;
        }
    }

    *out = gfs_ticker_free(t);
    return gfs_err_set(err, GFS_ENOMEM, "cannot start the thread %s", name);
}

void gfs_ticker_wake(struct gfs_ticker *t)
{
    if (t != NULL) {
        pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);

        t->woken = true;
        pthread_cond_signal(&t->changed);
    }
}

bool gfs_ticker_sleep(struct gfs_ticker *t, int64_t ns)
{
    return pause_for(t, ns, false);
}

void gfs_ticker_stop(struct gfs_ticker *t)
{
    if (t == NULL || !t->joinable) {
        return;
    }

    pthread_mutex_lock(&t->mutex);
    t->stopping = true;
    pthread_cond_signal(&t->changed);
    pthread_mutex_unlock(&t->mutex);
    pthread_join(t->thread, NULL);
    t->joinable = false;
}

struct gfs_ticker *gfs_ticker_free(struct gfs_ticker *t)
{
    if (t != NULL) {
        gfs_ticker_stop(t);
        pthread_cond_destroy(&t->changed);
        pthread_mutex_destroy(&t->mutex);
        free(t);
    }

    return NULL;
}
