/* FUSE_INTERRUPT: a process that waits for a reply got a signal, perhaps SIGKILL. The kernel keeps
 * it waiting once a client has taken its request, so the request is answered with EINTR when the
 * backend has worked at it for the grace time. (Not at once: a program that gets signals all the
 * time would see EINTR, which other file systems do not return.) The backend call goes on in its
 * thread until it ends; its reply finds no request any more (ENOENT) and is dropped. The pool grows
 * meanwhile (worker.c).
 *
 * The library's own handling is not used: it takes one lock for all requests, and its callback runs
 * under it. */
#include "fuse_priv.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include <gfs/base/clock.h>

#define LOOK_MS 50 /* between looks, while an interrupted request waits */

static ssize_t answer(const struct gfs_fuse *fuse, uint64_t unique, int error)
{
    struct fuse_out_header h = {.len = sizeof(h), .error = -error, .unique = unique};

    return write(fuse_session_fd(fuse->session), &h, sizeof(h));
}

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
    if (fuse->locks != NULL && gfsi_fuse_locks_interrupt(fuse->locks, in.unique)) {
        return true; /* the thread has left it, or is about to */
    }
    if (w == NULL) {
        /* The kernel sends it again, unless the request was answered meanwhile (ENOENT). */
        answer(fuse, in.header.unique, EAGAIN);
        return true;
    }
    (void)!write(fuse->interrupt_fd, &one, sizeof(one));
    return true;
}

int gfsi_fuse_interrupt_look(struct gfs_fuse *fuse)
{
    unsigned n = atomic_load(&fuse->pool_started);
    int64_t now = gfs_clock_mono();
    int timeout = -1;
    uint64_t count;

    (void)!read(fuse->interrupt_fd, &count, sizeof(count));
    for (unsigned i = 0; i < n; i++) {
        struct gfsi_fuse_worker *w = &fuse->pool[i];
        uint64_t unique = atomic_load(&w->unique);

        if (unique == 0 || atomic_load(&w->interrupted) != unique) {
            continue;
        }
        if (now - atomic_load(&w->since) < fuse->config.interrupt_grace_ns) {
            timeout = LOOK_MS;
            continue;
        }
        /* A thread that went on to its next request since: the number says which one is meant. */
        atomic_compare_exchange_strong(&w->interrupted, &unique, 0);
        if (answer(fuse, unique, EINTR) > 0) {
            gfs_metric_add(fuse->interrupts, 1);
        }
    }
    return timeout;
}
