/* The pool: each thread reads a request, serves it and reads the next, until the device says that
 * the mount is gone. The pool begins with the configured number of threads. When the last idle
 * thread takes a request another one is started, up to GFS_FUSE_THREADS_MAX: one thread must be
 * free to read interrupts while the others wait for the backend.
 *
 * The kernel gives each request to the thread that has waited longest, whose stack and buffers have left the CPU caches. So
 * spare threads park, and are resumed before a new one is started.
 *
 * The kernel also wakes a sleeping reader for each request, even if a polling thread takes it first. So during a serial stream
 * (serial.h) all threads but one park. The standby ticker resumes one if that thread stays away from the device. */
#include "drain.h"
#include "file_reply.h"
#include "fuse_priv.h"

#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/cond.h>
#include <gfs/base/log.h>
#include <gfs/base/ticker.h>

#define STACK_SIZE ((size_t)256 << 10)
#define READERS    3 /* threads that stay at the device: RELEASE overlaps a program's next request */
#define SPARE_NS   (20 * GFS_NS_PER_MS) /* without a shortage of readers, before threads park */
#define PARKED_NS  GFS_NS_PER_S /* before a thread frees its request buffer, which has up to 1 MiB */
#define STANDBY_NS GFS_NS_PER_MS

static __thread struct gfsi_fuse_worker *self;

struct gfsi_fuse_worker *gfsi_fuse_worker_self(void)
{
    return self;
}

static int start_one(struct gfs_fuse *fuse);

static void park_if_spare(struct gfsi_fuse_worker *w)
{
    struct gfs_fuse *fuse = w->fuse;
    const bool serial = gfsi_fuse_serial_is_on(&fuse->serial);
    const unsigned readers = serial ? 1 : READERS;

    if (atomic_load(&fuse->waiting) < readers ||
        (!serial && gfs_clock_mono() - atomic_load(&fuse->short_at) < SPARE_NS)) {
        return;
    }
    gfsi_fuse_drain_after_read(w, 0);

    /* Checked again under the lock, which the last reader takes after it has left the device. */
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&fuse->pool_mutex);
    if (atomic_load(&fuse->waiting) >= readers) {
        w->parked = true;
        w->next_parked = fuse->parked;
        fuse->parked = w;
    }
    for (int64_t until = gfs_clock_mono() + PARKED_NS; w->parked;) {
        if (!gfs_cond_wait(&w->resumed, &fuse->pool_mutex, until)) {
            pthread_mutex_unlock(&fuse->pool_mutex);
            gfsi_fuse_channel_release_buffer(w);
            pthread_mutex_lock(&fuse->pool_mutex);
            until = INT64_MAX;
        }
    }
}

/* A thread counts as a reader before it runs. Else each request would add one while the processors are busy. */
static void expect(struct gfsi_fuse_worker *w)
{
    w->expected = true;
    atomic_fetch_add(&w->fuse->waiting, 1);
}

/* False: no thread is parked. */
static bool resume_one(struct gfs_fuse *fuse)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&fuse->pool_mutex);
    struct gfsi_fuse_worker *w = fuse->parked;

    atomic_store(&fuse->short_at, gfs_clock_mono());
    if (w != NULL) {
        fuse->parked = w->next_parked;
        w->parked = false;
        expect(w);
        pthread_cond_signal(&w->resumed);
    }
    return w != NULL;
}

/* ---- serial streams ---- */

/* Whether the last reader may leave the device without a replacement. The standby only resumes a thread; if the parked one is
 * resumed sooner, it is a reader and sees to its own replacement. */
static bool leave_to_standby(struct gfs_fuse *fuse)
{
    if (!gfsi_fuse_serial_is_on(&fuse->serial)) {
        return false;
    }

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&fuse->pool_mutex);
    if (fuse->parked == NULL) {
        return false;
    }
    if (fuse->unattended_at == 0) {
        gfs_ticker_wake(fuse->standby);
    }
    fuse->unattended_at = gfs_clock_mono();
    return true;
}

/* Ticks until the stream stalls or pauses. */
static int64_t stand_by(void *arg)
{
    struct gfs_fuse *fuse = arg;

    pthread_mutex_lock(&fuse->pool_mutex);
    const int64_t left = fuse->unattended_at + STANDBY_NS - gfs_clock_mono();
    fuse->unattended_at = left > 0 ? fuse->unattended_at : 0;
    pthread_mutex_unlock(&fuse->pool_mutex);
    if (left > 0) {
        return left;
    }

    gfsi_fuse_serial_end(&fuse->serial);
    if (atomic_load(&fuse->waiting) == 0) {
        resume_one(fuse);
    }
    return GFS_TICKER_IDLE;
}

static void begin_request(struct gfsi_fuse_worker *w, const struct fuse_buf *buf)
{
    struct fuse_in_header header;

    memcpy(&header, buf->mem, sizeof(header));
    switch (header.opcode) {
    case FUSE_FORGET:
    case FUSE_BATCH_FORGET:
    case FUSE_RELEASE:
    case FUSE_RELEASEDIR: break;
    case FUSE_READ: gfsi_fuse_serial_end(&w->fuse->serial); break; /* read-ahead is parallel */
    default: w->awaited = true; atomic_fetch_add(&w->fuse->awaited, 1);
    }
}

/* True: the thread's request was awaited, and so is another one. */
static bool end_request(struct gfsi_fuse_worker *w)
{
    const bool awaited = w->awaited;

    w->awaited = false;
    return awaited && atomic_fetch_sub(&w->fuse->awaited, 1) > 1;
}

static bool has_backlog(struct gfs_fuse *fuse)
{
    struct pollfd device = {.fd = fuse_session_fd(fuse->session), .events = POLLIN};

    return atomic_load(&fuse->waiting) == 0 && poll(&device, 1, 0) > 0;
}

/* After the reply, the same caller's next request would look like an overlap. */
void gfsi_fuse_pool_before_reply(uint64_t unique)
{
    struct gfsi_fuse_worker *w = self;

    if (w == NULL || w->fuse->standby == NULL || unique == 0 || unique != atomic_load(&w->unique)) {
        return;
    }

    const bool overlapped = !w->awaited || end_request(w) || has_backlog(w->fuse);
    gfsi_fuse_serial_note(&w->fuse->serial, gfs_clock_mono() - atomic_load(&w->since), overlapped);
}

/* ---- the threads ---- */

static void serve(struct gfsi_fuse_worker *w)
{
    struct gfs_fuse *fuse = w->fuse;
    struct fuse_buf buf = {.mem = NULL};

    while (!fuse_session_exited(fuse->session)) {
        int n;

        gfsi_fuse_drain_before_read(w);
        atomic_fetch_add(&fuse->waiting, w->expected ? 0 : 1);
        w->expected = false;
        gfs_spin_for_input(&fuse->spin, fuse_session_fd(fuse->session));
        n = fuse_session_receive_buf(fuse->session, &buf);
        gfsi_fuse_drain_after_read(w, n);
        if (n > 0 && fuse->standby != NULL) {
            begin_request(w, &buf);
        }
        if (atomic_fetch_sub(&fuse->waiting, 1) == 1 && n > 0 && !leave_to_standby(fuse) &&
            !resume_one(fuse)) {
            start_one(fuse);
        }
        if (n == -EINTR || n == -EAGAIN || n == -ENOENT) {
            continue;
        }
        if (n <= 0) {
            if (n < 0 && n != -ENODEV && n != -ECONNABORTED) {
                gfs_error("fuse", "reading the device", "errno=%d", -n);
            }
            break;
        }
        if (!gfsi_fuse_shutdown_refuses(fuse, &buf) && !gfsi_fuse_interrupt_take(fuse, &buf)) {
            gfsi_fuse_serve_request(w, &buf);
        }
        end_request(w);
        park_if_spare(w);
    }
    atomic_fetch_sub(&fuse->waiting, w->expected ? 1 : 0);
    resume_one(fuse); /* which ends in its turn */
    free(buf.mem);
    gfsi_fuse_reply_pipe_close(&w->pipe);
}

static void *run(void *arg)
{
    struct gfsi_fuse_worker *w = arg;
    struct gfs_fuse *fuse = w->fuse;
    uint64_t one = 1;

    self = w;
    pthread_setname_np(pthread_self(), "fuse-request");
    if (w->index < fuse->config.threads) {
        if (fuse->state != NULL) {
            gfsi_fuse_channel_recover_slots(w);
        }
        atomic_fetch_sub(&fuse->recovering, 1);
    }
    if (w->index == 0) {
        gfsi_fuse_channel_recover_set_aside(w);
    }
    serve(w);
    self = NULL; /* or what follows would get its last request's operation ids */
    gfsi_fuse_shutdown_if_disconnected(fuse);
    if (atomic_fetch_sub(&fuse->workers, 1) == 1) {
        (void)!write(fuse->wake_fd, &one, sizeof(one));
    }
    return NULL;
}

/* 0, or what pthread_create says; EAGAIN too when there are as many as there may be. */
static int start_one(struct gfs_fuse *fuse)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&fuse->pool_mutex);
    unsigned n = atomic_load(&fuse->pool_started);
    struct gfsi_fuse_worker *w = &fuse->pool[n];
    pthread_attr_t attr;

    /* One too early would write into a slot that still has a predecessor's request. */
    if (n == GFS_FUSE_THREADS_MAX ||
        (n >= fuse->config.threads && atomic_load(&fuse->recovering) > 0)) {
        return EAGAIN;
    }
    w->fuse = fuse;
    w->index = n;
    pthread_mutex_init(&w->telling, NULL);
    pthread_mutex_init(&w->writing.mutex, NULL);
    pthread_mutex_init(&w->releasing, NULL);
    gfs_cond_init(&w->resumed);
    pthread_attr_init(&attr);
    pthread_attr_setstacksize(&attr, STACK_SIZE);
    atomic_fetch_add(&fuse->workers, 1);
    if (n >= fuse->config.threads) { /* the others first serve a predecessor's requests */
        expect(w);
    }
    int rc = pthread_create(&w->thread, &attr, run, w);
    if (rc != 0) {
        atomic_fetch_sub(&fuse->waiting, w->expected ? 1 : 0);
        atomic_fetch_sub(&fuse->workers, 1);
    } else {
        atomic_store(&fuse->pool_started, n + 1);
    }
    pthread_attr_destroy(&attr);
    return rc;
}

int gfsi_fuse_pool_start(struct gfs_fuse *fuse, struct gfs_err *err)
{
    /* Only under a keeper do replies pass this program's hooks. */
    const bool detects = fuse->state != NULL && fuse->config.backend.ops->writing != NULL;
    int rc = detects ? gfs_ticker_start("fuse-standby", stand_by, fuse, &fuse->standby, err) : 0;

    if (rc != 0) {
        return rc;
    }
    atomic_store(&fuse->workers, 1); /* ours, until all are started */
    atomic_store(&fuse->recovering, fuse->config.threads);
    /* The first ones serve already, and may start others. */
    while (rc == 0 && atomic_load(&fuse->pool_started) < fuse->config.threads) {
        rc = start_one(fuse);
    }
    atomic_fetch_sub(&fuse->workers, 1);
    if (atomic_load(&fuse->pool_started) < fuse->config.threads) {
        return gfs_err_set_errno(err, rc, "starting %u FUSE threads", fuse->config.threads);
    }
    return 0;
}

void gfsi_fuse_pool_join(struct gfs_fuse *fuse)
{
    unsigned n = atomic_load(&fuse->pool_started); /* all have ended, so none is started any more */

    for (unsigned i = 0; i < n; i++) {
        pthread_join(fuse->pool[i].thread, NULL);
    }
}

unsigned gfsi_fuse_pool_load(const struct gfs_fuse *fuse, int64_t *out_oldest_ns)
{
    unsigned n = atomic_load(&fuse->pool_started);
    int64_t now = gfs_clock_mono();
    int64_t oldest = 0;
    unsigned busy = 0;

    for (unsigned i = 0; i < n; i++) {
        int64_t since = atomic_load_explicit(&fuse->pool[i].since, memory_order_relaxed);

        if (since == 0) {
            continue;
        }
        busy++;
        oldest = now - since > oldest ? now - since : oldest;
    }
    *out_oldest_ns = oldest;
    return busy;
}
