/* FUSE_INTERRUPT: a process that waits for a reply got a signal, perhaps SIGKILL. The kernel keeps it waiting once a client has
 * taken its request, and does not say which signal it was. Nothing happens before the request is as old as the grace time, or a
 * program that gets signals all the time would see EINTR, which other file systems do not return. Then:
 *
 * - A request that changes nothing is *abandoned*: the main thread answers EINTR. The backend call goes on in its thread until it
 *   ends; its reply finds no request any more (ENOENT) and is dropped. The pool grows meanwhile (worker.c).
 * - A change that still waits for another machine's writer is *cancelled*: its own thread stops, and answers EINTR.
 * - Any other change runs to its end, as on a local disk. Behind an EINTR, it would overtake what its caller does next.
 *
 * The library's own handling is not used: it takes one lock for all requests, and its callback runs
 * under it. */
#include "fuse_priv.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include <gfs/base/clock.h>

#define LOOK_MS 50 /* between looks, while an interrupted request waits */

/* The worker that has the request, NULL when none has it (any more, or yet). */
static struct gfsi_fuse_worker *find_worker(struct gfs_fuse *fuse, uint64_t unique)
{
    unsigned n = atomic_load(&fuse->pool_started);

    for (unsigned i = 0; i < n; i++) {
        if (atomic_load(&fuse->pool[i].unique) == unique) {
            return &fuse->pool[i];
        }
    }
    return NULL;
}

bool gfsi_fuse_interrupt_take(struct gfs_fuse *fuse, const struct fuse_buf *buf)
{
    struct {
        struct fuse_in_header header;
        uint64_t unique;
    } in;
    uint64_t one = 1;

    if (buf->size < sizeof(in)) {
        return false;
    }
    memcpy(&in, buf->mem, sizeof(in));
    if (in.header.opcode != FUSE_INTERRUPT) {
        return false;
    }
    struct gfsi_fuse_worker *w = find_worker(fuse, in.unique);
    if (w != NULL) {
        atomic_store(&w->interrupted, in.unique);
    }
    if (fuse->locks != NULL &&
        gfsi_fuse_lock_waits_interrupt(gfsi_fuse_locks_waits(fuse->locks), in.unique)) {
        return true; /* the thread has left it, or is about to */
    }
    if (w == NULL) {
        /* The kernel sends it again, unless the request was answered meanwhile (ENOENT). */
        gfsi_fuse_channel_refuse(fuse, in.header.unique, EAGAIN);
        return true;
    }
    (void)!write(fuse->interrupt_fd, &one, sizeof(one));
    return true;
}

void gfsi_fuse_interrupt_allow(void)
{
    struct gfsi_fuse_worker *w = gfsi_fuse_worker_self();

    atomic_store(&w->abandonable, atomic_load(&w->unique));
}

static bool is_in_grace(const struct gfsi_fuse_worker *w)
{
    return gfs_clock_mono() - atomic_load(&w->since) < w->fuse->config.interrupt_grace_ns;
}

bool gfs_fuse_try_cancel(void)
{
    struct gfsi_fuse_worker *w = gfsi_fuse_worker_self();

    if (w == NULL || !w->cancellable) {
        return false;
    }
    w->cancelled = atomic_load(&w->interrupted) == atomic_load(&w->unique) && !is_in_grace(w);
    return w->cancelled;
}

bool gfs_fuse_is_cancelled(void)
{
    const struct gfsi_fuse_worker *w = gfsi_fuse_worker_self();

    return w != NULL && w->cancelled;
}

int gfsi_fuse_interrupt_look(struct gfs_fuse *fuse)
{
    unsigned n = atomic_load(&fuse->pool_started);
    int timeout = -1;
    uint64_t count;

    (void)!read(fuse->interrupt_fd, &count, sizeof(count));
    for (unsigned i = 0; i < n; i++) {
        struct gfsi_fuse_worker *w = &fuse->pool[i];
        uint64_t unique = atomic_load(&w->unique);

        if (unique == 0 || atomic_load(&w->interrupted) != unique) {
            continue;
        }
        if (is_in_grace(w) || atomic_load(&w->abandonable) != unique) {
            timeout = LOOK_MS;
            continue;
        }
        /* A thread that went on to its next request since: the number says which one is meant. */
        atomic_compare_exchange_strong(&w->interrupted, &unique, 0);
        if (gfsi_fuse_channel_refuse(fuse, unique, EINTR)) {
            gfs_metric_add(fuse->interrupts, 1);
        }
    }
    return timeout;
}
