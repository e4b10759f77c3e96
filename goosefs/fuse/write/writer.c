#include "write/writer.h"

#include <fcntl.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/cond.h>
#include <gfs/fuse/server.h>

#include "write/closer.h"
#include "write/linger.h"
#include "write/refused.h"
#include "write/write_buffer.h"
#include "write/write_steps.h"

#define BEGIN_NS  (1 * GFS_NS_PER_S)    /* a reader waits for a writer that begins */
#define CANCEL_NS (100 * GFS_NS_PER_MS) /* between looks for a signal */
#define OTHERS_NS (5 * GFS_NS_PER_S)    /* close(2) waits for writes by others at the same moment */
#define USERS_NS  (120 * GFS_NS_PER_S)  /* ... and for other uses of the writer */

/* ---- all writers ---------------------------------------------------------------------------- */

void gfsi_fuse_writers_end(struct gfsi_fuse_inodes *t)
{
    gfsi_fuse_buffers_stop(t);
    gfsi_fuse_closer_stop(t); /* first: it wakes the drainer */
    t->drainer = gfs_ticker_free(t->drainer);
    gfs_pool_free(GFS_TAKE_PTR(t->drain_pool));

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);
    for (struct gfsi_fuse_writer *w; (w = TAILQ_FIRST(&t->writers)) != NULL;) {
        w->handles = 0;
        if (w->inherited) {
            gfsi_fuse_writer_begin(t, w, GFS_FUSE_KEEP_ALL);
        }
        if (w->state == GFSI_WRITER_OPEN) {
            gfsi_fuse_writer_end(t, w);
        }
        w->inherited = false;
        gfsi_fuse_writer_drop_unused(t, w);
    }
}

size_t gfsi_fuse_writers_list(struct gfsi_fuse_inodes *t, uint64_t out[GFSI_WRITERS_MAX])
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);
    size_t unused = 0, used = t->n_writers;

    for (struct gfsi_fuse_writer *w = TAILQ_FIRST(&t->writers); w != NULL;
         w = TAILQ_NEXT(w, link)) {
        out[w->uses == 0 && gfsi_fuse_writer_is_settled(w) ? unused++ : --used] = w->node;
    }
    return t->n_writers;
}

int gfsi_fuse_writers_adopt(struct gfsi_fuse_inodes *t, struct gfs_session_writer *notes)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);

    t->notes = notes;
    for (size_t i = 0; t->writing != NULL && i < GFSI_WRITERS_MAX; i++) {
        if (notes[i].node == 0 || gfsi_fuse_writer_find(t, notes[i].node) != NULL) {
            continue;
        }

        struct gfsi_fuse_writer *w = gfsi_fuse_writer_new(t, notes[i].node);
        if (w == NULL) {
            return GFS_ENOMEM;
        }
        gfsi_fuse_writer_recall(t, w, &notes[i]);
    }
    return t->n_writers > 0 ? gfsi_fuse_closer_start(t) : 0;
}

/* ---- one file ------------------------------------------------------------------------------- */

/* With the lock. */
static int check_room(struct gfsi_fuse_inodes *t)
{
    if (t->n_writers + t->n_creating >= GFSI_WRITERS_MAX) {
        return GFS_EBUSY;
    }
    return gfsi_fuse_closer_start(t) == 0 ? 0 : GFS_ENOMEM;
}

/* With the lock: the file's entry, a new one if it has none. */
static int enter(struct gfsi_fuse_inodes *t, uint64_t node, struct gfsi_fuse_writer **out)
{
    struct gfsi_fuse_writer *w;

    /* The thread that opens the file may wait for another machine. */
    while ((w = gfsi_fuse_writer_find(t, node)) != NULL && !gfsi_fuse_writer_is_settled(w)) {
        if (w->state == GFSI_WRITER_OPENING && !w->inherited && gfs_fuse_try_cancel()) {
            return GFS_EBUSY;
        }
        gfs_cond_wait(&t->settled, &t->mutex, gfs_clock_mono() + CANCEL_NS);
    }
    if (w == NULL) {
        const int rc = check_room(t);

        w = rc == 0 ? gfsi_fuse_writer_new(t, node) : NULL;
        if (w == NULL) {
            return rc < 0 ? rc : GFS_ENOMEM;
        }
    }
    *out = w;
    return 0;
}

struct gfsi_fuse_writer *gfsi_fuse_writer_get(struct gfsi_fuse_inodes *t, uint64_t node)
{
    if (t->writing == NULL) {
        return NULL;
    }
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);
    struct gfsi_fuse_writer *w = gfsi_fuse_writer_find(t, node);

    /* What is only being opened has changed nothing yet, and may wait for another machine. */
    if (w != NULL && w->state == GFSI_WRITER_OPENING && !w->inherited) {
        return NULL;
    }
    w = gfsi_fuse_writer_settled(t, node);

    const int64_t until = w != NULL ? w->gated_until : 0;

    while (w != NULL && w->gated_until != 0 && gfs_clock_mono() < until) {
        gfs_cond_wait(&t->settled, &t->mutex, until);
        w = gfsi_fuse_writer_settled(t, node);
    }
    if (w != NULL && w->inherited && gfs_clock_mono() >= w->retry_at) {
        gfsi_fuse_writer_begin(t, w, GFS_FUSE_KEEP_ALL);
    }
    if (w == NULL || w->state != GFSI_WRITER_OPEN) {
        return NULL;
    }
    w->uses++;
    return w;
}

void gfsi_fuse_writer_wait_begun(struct gfsi_fuse_inodes *t, uint64_t node)
{
    const int64_t until = gfs_clock_mono() + BEGIN_NS;
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);
    const struct gfsi_fuse_writer *w = gfsi_fuse_writer_find(t, node);

    while (w != NULL && w->state == GFSI_WRITER_OPENING &&
           gfs_cond_wait(&t->settled, &t->mutex, until)) {
        w = gfsi_fuse_writer_find(t, node);
    }
}

static int open_file(struct gfsi_fuse_inodes *t, uint64_t node, uint64_t keep, bool for_pages,
                     struct gfsi_fuse_writer **out)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);
    struct gfsi_fuse_writer *w;
    int rc = enter(t, node, &w);

    if (rc != 0) {
        return rc;
    }
    if (for_pages && w->state != GFSI_WRITER_OPEN && gfs_clock_mono() < w->pages_retry_at) {
        return w->pages_error;
    }
    /* A predecessor's buffer is cut off like the bytes of a writer that is open. */
    const bool open = w->state == GFSI_WRITER_OPEN || w->buffer != NULL;
    /* One that a predecessor has ended is opened with the second try. */
    for (int i = 0; rc == 0 && i < 2 && w->state != GFSI_WRITER_OPEN; i++) {
        rc = gfsi_fuse_writer_begin(t, w, open ? GFS_FUSE_KEEP_ALL : keep);
    }
    if (rc != 0) {
        rc = for_pages ? gfsi_fuse_refused_remember(w, rc) : rc;
        gfsi_fuse_writer_drop_unused(t, w);
        return rc;
    }
    w->uses++;
    *out = w;
    if (open && keep == 0) {
        pthread_mutex_unlock(&t->mutex);
        rc = gfsi_fuse_writer_truncate(t, w, 0);
        pthread_mutex_lock(&t->mutex);
        w->uses -= rc != 0 ? 1 : 0;
    }
    return rc;
}

int gfsi_fuse_writer_open(struct gfsi_fuse_inodes *t, uint64_t node, uint64_t keep,
                          struct gfsi_fuse_writer **out)
{
    return open_file(t, node, keep, false, out);
}

int gfsi_fuse_writer_open_for_pages(struct gfsi_fuse_inodes *t, uint64_t node,
                                    struct gfsi_fuse_writer **out)
{
    return open_file(t, node, GFS_FUSE_KEEP_ALL, true, out);
}

int gfsi_fuse_writer_reserve(struct gfsi_fuse_inodes *t)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);
    const int rc = check_room(t);

    t->n_creating += rc == 0 ? 1 : 0;
    return rc;
}

void gfsi_fuse_writer_unreserve(struct gfsi_fuse_inodes *t)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);

    t->n_creating--;
}

int gfsi_fuse_writer_add(struct gfsi_fuse_inodes *t, const struct gfs_fuse_attr *attr, void *writer,
                         struct gfsi_fuse_writer **out)
{
    pthread_mutex_lock(&t->mutex);
    t->n_creating--;

    struct gfsi_fuse_writer *w;
    int rc = enter(t, attr->node, &w);

    /* The masters also grant a file that this client is writing. Its writer is a predecessor's, or that of a create through another
     * node of the directory, and may have ended since. */
    const bool second = rc == 0 && w->inode->had_writer;

    if (second && w->state != GFSI_WRITER_OPEN) {
        gfsi_fuse_writer_drop_unused(t, w);
        rc = GFS_ECHANGED;
    }
    if (rc == 0 && !second) {
        gfsi_fuse_pages_created(t, w->inode, attr->version);
        gfsi_fuse_writer_take(t, w, attr, writer);
    }
    if (rc == 0) {
        w->uses++;
        gfsi_fuse_writer_settle(t, w, GFSI_WRITER_OPEN);
        *out = w;
    }
    pthread_mutex_unlock(&t->mutex);
    if (second && t->writing->abandon != NULL) {
        t->writing->abandon(t->backend->ctx, writer);
    } else if (rc != 0) {
        t->writing->close(t->backend->ctx, writer);
    }
    return rc;
}

void gfsi_fuse_writer_put(struct gfsi_fuse_inodes *t, struct gfsi_fuse_writer *w)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);

    w->uses--;
    w->used = gfs_clock_mono();
    if (w->uses == 0) {
        pthread_cond_broadcast(&t->settled);
        if (gfsi_fuse_writer_idle_at(w) <= w->used) {
            gfs_ticker_wake(t->closer);
        }
    }
}

int gfsi_fuse_writer_hold(struct gfsi_fuse_inodes *t, uint64_t node, uint64_t serial, int flags,
                          bool again)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);
    struct gfsi_fuse_writer *w;
    int rc = enter(t, node, &w);

    if (rc != 0) {
        return rc;
    }
    if (w->newest_handle == UINT64_MAX && !again) { /* the predecessor's are older */
        w->newest_handle = w->last_harmed = serial - 1;
    }
    w->newest_handle = serial > w->newest_handle ? serial : w->newest_handle;
    /* A predecessor may have counted it. One too many keeps the file from all others. One too few is
     * corrected by the next write. */
    w->handles += again && w->handles > 0 ? 0 : 1;
    w->mappable |= (flags & O_ACCMODE) == O_RDWR;
    w->overwrites |= (flags & O_APPEND) == 0;
    gfsi_fuse_writer_note(t, w);
    return 0;
}

void gfsi_fuse_writer_see_handle(struct gfsi_fuse_inodes *t, struct gfsi_fuse_writer *w,
                                 uint64_t serial)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);

    if (w->handles == 0) {
        w->handles = 1;
        w->newest_handle = serial > w->newest_handle ? serial : w->newest_handle;
        gfsi_fuse_writer_note(t, w);
    }
}

bool gfsi_fuse_writer_may_be_mapped(struct gfsi_fuse_inodes *t, uint64_t node)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);
    const struct gfsi_fuse_writer *w = gfsi_fuse_writer_find(t, node);

    return w != NULL && w->mappable;
}

/* Others see all of the file already: close(2) has reported it. */
static bool begin_lingering(struct gfsi_fuse_inodes *t, struct gfsi_fuse_writer *w)
{
    const int64_t ns = w->changed ? 0 : gfsi_fuse_linger_ns(t, w);

    if (ns == 0) {
        return false;
    }
    w->linger_until = gfs_clock_mono() + ns;
    if (w->linger_until < t->close_at) {
        t->close_at = w->linger_until;
        gfs_ticker_wake(t->closer);
    }
    return true;
}

int gfsi_fuse_writer_release(struct gfsi_fuse_inodes *t, uint64_t node)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);
    struct gfsi_fuse_writer *w = gfsi_fuse_writer_settled(t, node);

    if (w == NULL) {
        return 0;
    }
    if (w->handles > 0) {
        w->handles--;
        w->lost = w->lost && w->handles > 0;
        w->mappable = w->mappable && w->handles > 0;
        gfsi_fuse_writer_note(t, w);
    }
    return begin_lingering(t, w) ? 0 : gfsi_fuse_writer_end_unused(t, node);
}

int gfsi_fuse_writer_finish(struct gfsi_fuse_inodes *t, uint64_t node)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);

    return gfsi_fuse_writer_end_unused(t, node);
}

int gfsi_fuse_writer_yield(struct gfsi_fuse_inodes *t, uint64_t node)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);
    struct gfsi_fuse_writer *w = gfsi_fuse_writer_find(t, node);
    int rc = 0;

    if (w != NULL && w->state == GFSI_WRITER_OPENING && !w->inherited) {
        return 0; /* it may wait for another machine, and has changed nothing yet */
    }
    w = gfsi_fuse_writer_settled(t, node);
    if (w != NULL && w->inherited) {
        rc = gfsi_fuse_writer_begin(t, w, GFS_FUSE_KEEP_ALL);
    }
    while (w != NULL && w->state == GFSI_WRITER_OPEN && w->uses > 0) {
        w = gfsi_fuse_writer_wait_unused(t, w);
    }
    if (w != NULL && w->state == GFSI_WRITER_OPEN) {
        rc = gfsi_fuse_writer_end(t, w);
    }
    if (w != NULL) {
        gfsi_fuse_writer_drop_unused(t, w);
    }
    return rc;
}

/* Waits until the file's writer is unused. *out NULL: it has ended, or another handle changes the file all the time, and will close
 * it, too. Other users, such as a reader or the drain of a buffer, close nothing: GFS_ETIMEOUT if they do not end. */
static int wait_for_others(struct gfsi_fuse_inodes *t, uint64_t node, struct gfsi_fuse_writer **out)
{
    const int64_t deadline = gfs_clock_mono() + USERS_NS;
    const int64_t until = gfs_clock_mono() + OTHERS_NS;
    struct gfsi_fuse_writer *w = gfsi_fuse_writer_settled(t, node);
    const uint64_t changes = w != NULL ? w->changes : 0;

    *out = NULL;
    while (w != NULL && w->state == GFSI_WRITER_OPEN && w->uses > 0) {
        const int64_t now = gfs_clock_mono();

        if (now >= until && w->changes != changes) {
            return 0;
        }
        if (now >= deadline) {
            return GFS_ETIMEOUT;
        }
        w = gfsi_fuse_writer_wait_unused(t, w);
    }
    *out = w != NULL && w->state == GFSI_WRITER_OPEN ? w : NULL;
    return 0;
}

bool gfsi_fuse_writer_end_early(struct gfsi_fuse_inodes *t, uint64_t node, int *out_rc,
                                bool *out_through)
{
    struct gfsi_fuse_writer *w = gfsi_fuse_writer_get(t, node);
    struct gfs_fuse_attr now = {.size = 0};

    if (w != NULL) {
        gfsi_fuse_writer_stat(t, w, &now);
    }
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);

    if (w ==
        NULL) { /* it may have ended when it was not used, or here in a predecessor that was killed */
        w = gfsi_fuse_writer_find(t, node);
        *out_through = w != NULL && w->through;
        return false;
    }
    w->uses--;
    *out_through = w->through;
    /* Nothing was written yet: a shell closes the handle that it has just given to a command. */
    const bool fresh = now.size == w->attr.size && now.mtime_ms == w->attr.mtime_ms &&
                       now.mtime_ns == w->attr.mtime_ns;
    bool ends = w->uses == 0 && w->handles <= 1 && now.size <= GFSI_SMALL_FILE_MAX && !fresh &&
                gfsi_fuse_linger_ns(t, w) == 0;

    if (w->through) {
        /* Also beside other handles: the kernel tells late that they are closed. */
        *out_rc = wait_for_others(t, node, &w);
        ends = w != NULL;
    }
    if (ends) {
        *out_rc = gfsi_fuse_writer_end(t, w);
        gfsi_fuse_writer_drop_unused(t, w);
    } else {
        pthread_cond_broadcast(&t->settled); /* somebody may wait for the last use */
    }
    return ends;
}

bool gfsi_fuse_writer_awaits_takeover(struct gfsi_fuse_inodes *t, uint64_t node)
{
    if (t->writing == NULL) {
        return false;
    }
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);
    const struct gfsi_fuse_writer *w = gfsi_fuse_writer_find(t, node);

    return w != NULL && gfsi_fuse_writer_inherits_changes(w);
}

static int loss_of(const struct gfsi_fuse_writer *w, uint64_t serial)
{
    if (w == NULL) {
        return 0;
    }

    const bool harmed = w->lost && serial <= w->last_harmed;
    const bool unended = w->through && w->inherited && w->timed_out;
    return harmed || unended || w->in_doubt || gfsi_fuse_writer_inherits_changes(w) ? GFS_EIO : 0;
}

int gfsi_fuse_writer_peek_lost(struct gfsi_fuse_inodes *t, uint64_t node, uint64_t serial)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);

    return loss_of(gfsi_fuse_writer_find(t, node), serial);
}

int gfsi_fuse_writer_take_lost(struct gfsi_fuse_inodes *t, uint64_t node, uint64_t serial)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);
    struct gfsi_fuse_writer *w = gfsi_fuse_writer_find(t, node);
    const int rc = loss_of(w, serial);

    if (w != NULL) {
        w->in_doubt = false;
    }
    return rc;
}
