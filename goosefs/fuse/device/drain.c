#include "drain.h"

#include <signal.h>
#include <stdlib.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/log.h>

#define WAKE_SIGNAL    SIGUSR1 /* ends a read of the device with EINTR */
#define FIRST_PAUSE_NS GFS_NS_PER_S
#define SERVING_NS     GFS_NS_PER_S

/* A thread begins as SERVING: it may have a predecessor's request. */
enum state { SERVING, SERVING_LARGE, READING, IDLE, N_STATES };

/* A thread stores its state and then loads `paused`; the main thread stores `paused` and then loads the states. So either the thread
 * notices the pause, or the main thread notices the new state. */
struct gfsi_fuse_drain {
    atomic_bool paused;
    pthread_mutex_t mutex;
    pthread_cond_t resumed;
    struct {
        _Atomic enum state state;
        bool masked; /* it blocks WAKE_SIGNAL */
    } threads[GFS_FUSE_THREADS_MAX];

    /* The main thread's, monotonic ns. */
    int64_t deadline; /* 0: no SIGTERM yet */
    int64_t phase_end;
    int64_t pause_ns;
};

static void do_nothing(int signal)
{
    (void)signal;
}

struct gfsi_fuse_drain *gfsi_fuse_drain_new(void)
{
    const struct sigaction without_restart = {.sa_handler = do_nothing};
    struct gfsi_fuse_drain *d = calloc(1, sizeof(*d));

    if (d == NULL) {
        return NULL;
    }
    pthread_mutex_init(&d->mutex, NULL);
    pthread_cond_init(&d->resumed, NULL);
    for (size_t i = 0; i < GFS_FUSE_THREADS_MAX; i++) {
        d->threads[i].masked = true; /* the mask is inherited, so it may be */
    }
    d->pause_ns = FIRST_PAUSE_NS;
    sigaction(WAKE_SIGNAL, &without_restart, NULL);
    return d;
}

void gfsi_fuse_drain_free(struct gfsi_fuse_drain *d)
{
    if (d != NULL) {
        pthread_cond_destroy(&d->resumed);
        pthread_mutex_destroy(&d->mutex);
        free(d);
    }
}

/* ---- the pool's threads ---- */

static void mask(struct gfsi_fuse_drain *d, unsigned index, bool masked)
{
    sigset_t set;

    if (d->threads[index].masked == masked) {
        return;
    }
    sigemptyset(&set);
    sigaddset(&set, WAKE_SIGNAL);
    pthread_sigmask(masked ? SIG_BLOCK : SIG_UNBLOCK, &set, NULL);
    d->threads[index].masked = masked;
}

static void await_resume(struct gfsi_fuse_drain *d)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&d->mutex);

    while (atomic_load(&d->paused)) {
        pthread_cond_wait(&d->resumed, &d->mutex);
    }
}

void gfsi_fuse_drain_before_read(struct gfsi_fuse_worker *w)
{
    struct gfsi_fuse_drain *d = w->fuse->drain;

    if (d == NULL) {
        return;
    }
    atomic_store(&d->threads[w->index].state, READING);
    while (atomic_load(&d->paused)) {
        atomic_store(&d->threads[w->index].state, IDLE);
        await_resume(d);
        atomic_store(&d->threads[w->index].state, READING);
    }
    mask(d, w->index, false);
}

void gfsi_fuse_drain_after_read(struct gfsi_fuse_worker *w, int size)
{
    struct gfsi_fuse_drain *d = w->fuse->drain;

    if (d == NULL) {
        return;
    }
    const enum state state = size > GFS_SESSION_SLOT_SIZE ? SERVING_LARGE : SERVING;

    atomic_store(&d->threads[w->index].state, size > 0 ? state : IDLE);
    /* A signal that is on its way must not interrupt the backend. */
    mask(d, w->index, atomic_load(&d->paused));
}

/* ---- the main thread ---- */

static void set_paused(struct gfsi_fuse_drain *d, bool paused, int64_t until)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&d->mutex);

    atomic_store(&d->paused, paused);
    d->phase_end = until;
    pthread_cond_broadcast(&d->resumed);
}

/* A signal that arrives just before the read is lost, so each step sends another one. */
static void wake_and_count(struct gfs_fuse *fuse, unsigned count[N_STATES])
{
    const unsigned n = atomic_load(&fuse->pool_started);

    for (unsigned i = 0; i < n; i++) {
        const enum state state = atomic_load(&fuse->drain->threads[i].state);

        count[state]++;
        if (state == READING) {
            pthread_kill(fuse->pool[i].thread, WAKE_SIGNAL);
        }
    }
}

bool gfsi_fuse_drain_step(struct gfs_fuse *fuse, int64_t now)
{
    struct gfsi_fuse_drain *d = fuse->drain;
    unsigned count[N_STATES] = {0};

    if (d == NULL) {
        return gfsi_fuse_notify_stop_if_idle(fuse);
    }
    if (d->deadline == 0) {
        d->deadline = now + GFS_SESSION_DRAIN_S * GFS_NS_PER_S;
    }
    if (now >= d->deadline) {
        gfs_error("fuse", "leaving with unfinished writes, which fail with EIO", "seconds=%d",
                  GFS_SESSION_DRAIN_S);
        return true;
    }
    if (!atomic_load(&d->paused)) {
        if (now < d->phase_end) {
            return false;
        }
        set_paused(d, true, now + d->pause_ns);
    }

    wake_and_count(fuse, count);
    count[SERVING_LARGE] += gfsi_fuse_notify_in_flight(fuse);
    if (count[READING] + count[SERVING_LARGE] == 0) {
        return (count[SERVING] == 0 || now >= d->phase_end) && gfsi_fuse_notify_stop_if_idle(fuse);
    }
    if (count[SERVING_LARGE] > 0 && now >= d->phase_end) {
        gfs_warn("fuse", "serving on until writes in flight finish", "writes=%u",
                 count[SERVING_LARGE]);
        d->pause_ns *= 2;
        set_paused(d, false, now + SERVING_NS);
    }
    return false;
}
