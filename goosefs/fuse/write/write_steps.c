#include "write/write_steps.h"

#include <stdlib.h>
#include <time.h>

#include <gfs/base/clock.h>
#include <gfs/base/cond.h>
#include <gfs/base/log.h>

#include "fuse_priv.h"
#include "write/linger.h"
#include "write/write_buffer.h"

#define RETRY_NS  (200 * GFS_NS_PER_MS) /* so that a request waits for one failed takeover only */
#define UNUSED_NS (1 * GFS_NS_PER_S)
#define GATE_NS   (250 * GFS_NS_PER_MS) /* bounded, since a use may need a further one to end */

struct gfsi_fuse_writer *gfsi_fuse_writer_find(struct gfsi_fuse_inodes *t, uint64_t node)
{
    const struct gfsi_fuse_inode *inode = gfsi_fuse_inode_find(t, node);

    return inode != NULL ? inode->writer : NULL;
}

struct gfsi_fuse_writer *gfsi_fuse_writer_new(struct gfsi_fuse_inodes *t, uint64_t node)
{
    struct gfsi_fuse_inode *inode = gfsi_fuse_inode_get(t, node);
    struct gfsi_fuse_writer *w = inode != NULL ? calloc(1, sizeof(*w)) : NULL;

    if (w != NULL) {
        w->inode = inode;
        w->node = node;
        w->acked = &w->own_acked;
        pthread_mutex_init(&w->buffering, NULL);
        TAILQ_INSERT_TAIL(&t->writers, w, link);
        t->n_writers++;
        inode->writer = w;
        gfsi_fuse_inode_put(t, inode);
    }
    return w;
}

bool gfsi_fuse_writer_is_settled(const struct gfsi_fuse_writer *w)
{
    return w->state == GFSI_WRITER_NONE || w->state == GFSI_WRITER_OPEN;
}

struct gfsi_fuse_writer *gfsi_fuse_writer_settled(struct gfsi_fuse_inodes *t, uint64_t node)
{
    struct gfsi_fuse_writer *w = gfsi_fuse_writer_find(t, node);

    while (w != NULL && !gfsi_fuse_writer_is_settled(w)) {
        pthread_cond_wait(&t->settled, &t->mutex);
        w = gfsi_fuse_writer_find(t, node);
    }
    return w;
}

void gfsi_fuse_writer_settle(struct gfsi_fuse_inodes *t, struct gfsi_fuse_writer *w,
                             enum gfsi_fuse_writer_state state)
{
    w->state = state;
    w->used = gfs_clock_mono();
    gfsi_fuse_writer_note(t, w);
    pthread_cond_broadcast(&t->settled);
}

void gfsi_fuse_writer_mark_lost(struct gfsi_fuse_writer *w)
{
    if (w->handles > 0) {
        w->lost = w->in_doubt = true;
        w->last_harmed = w->newest_handle;
    }
}

void gfsi_fuse_writer_drop_unused(struct gfsi_fuse_inodes *t, struct gfsi_fuse_writer *w)
{
    if (w->handles > 0 || w->uses > 0 || w->inherited || w->state != GFSI_WRITER_NONE) {
        return;
    }
    w->inode->writer = NULL;
    gfsi_fuse_inode_put(t, w->inode);
    TAILQ_REMOVE(&t->writers, w, link);
    t->n_writers--;
    gfsi_fuse_writer_lose_buffer(t, w, GFS_EIO);
    gfsi_fuse_writer_forget(w);
    pthread_mutex_destroy(&w->buffering);
    free(w);
}

/* What readers have opened here is a former version then. */
int gfsi_fuse_writer_end(struct gfsi_fuse_inodes *t, struct gfsi_fuse_writer *w)
{
    struct gfs_fuse_attr last = w->attr;
    const bool has_handles = w->handles > 0;

    w->state = GFSI_WRITER_ENDING;
    pthread_mutex_unlock(&t->mutex);
    const int drained = gfsi_fuse_writer_drain(t, w);
    pthread_mutex_lock(&t->mutex);
    if (drained != 0 && has_handles) { /* the program may go on, and would leave a hole */
        gfsi_fuse_writer_settle(t, w, GFSI_WRITER_OPEN);
        return drained;
    }
    w->closing = true;
    gfsi_fuse_writer_note(t, w);
    pthread_mutex_unlock(&t->mutex);

    gfsi_fuse_writer_stat(t, w, &last);
    gfsi_fuse_pages_length(t, w->node, 0, last.size);
    int rc = t->writing->close(t->backend->ctx, w->writer);
    const bool failed = rc != 0 && rc != GFS_ESTALE && rc != GFS_ENOENT; /* else it was removed */
    if (failed) {
        gfs_warn("fuse", "a written file was not closed properly", "inode=%llu error=%s",
                 (unsigned long long)w->node, gfs_err_name(rc));
    }
    gfsi_fuse_file_outdated(t, w->node);
    pthread_mutex_lock(&t->mutex);
    w->writer = NULL;
    gfsi_fuse_linger_note_end(w);
    gfsi_fuse_writer_lose_buffer(t, w, drained);
    w->closing = false;
    const bool gone = rc == GFS_EIO;
    w->changed = w->changed && rc != 0;
    w->in_doubt |= gone;
    if (gone && w->changed) {
        gfsi_fuse_writer_mark_lost(w);
    }
    /* Without a handle the masters close the file, with as much as they can learn of. A close(2) that waits for the origin
     * has to end the file first, even if fsync(2) has reported all changes. */
    if ((w->changed || w->through) && has_handles && failed && !gone) {
        w->inherited = w->timed_out = true;
        w->attr = last;
    }
    gfsi_fuse_writer_settle(t, w, GFSI_WRITER_NONE);
    return rc;
}

/* The masters may know the length that the file has now, and yet not that its bytes are others: then readers elsewhere would
 * keep the former ones. */
static void go_on(struct gfsi_fuse_inodes *t, const struct gfsi_fuse_writer *w,
                  const struct gfs_fuse_attr *attr, void *writer)
{
    struct timespec now;

    clock_gettime(CLOCK_REALTIME, &now);
    if (gfsi_fuse_writer_inherits_changes(w) && w->dated) {
        t->writing->set_mtime(t->backend->ctx, writer, attr->mtime_ms, attr->mtime_ns);
    } else if (gfsi_fuse_writer_inherits_changes(w)) {
        t->writing->set_mtime(t->backend->ctx, writer, gfs_clock_ms_of(&now),
                              (uint32_t)(now.tv_nsec % GFS_NS_PER_MS));
    }
}

void gfsi_fuse_writer_take(struct gfsi_fuse_inodes *t, struct gfsi_fuse_writer *w,
                           const struct gfs_fuse_attr *attr, void *writer)
{
    struct gfs_fuse_attr now = *attr;

    t->writing->stat(t->backend->ctx, writer, &now);
    gfsi_fuse_pages_go_on(t, w->inode, attr, now.version);
    if (w->buffer != NULL) {
        gfsi_fuse_writer_adopt_buffer(t, w, attr->version, &now);
    }
    w->size_untold |= now.size > 0 && w->inode->pages_length != attr->size;
    w->attr = *attr;
    w->attr.version = now.version;
    gfsi_fuse_writer_note_acked(w, now.version, now.size);
    w->writer = writer;
    w->inode->had_writer = true;
    w->wrote_at = w->pages_retry_at = 0;
    w->pattern = (struct gfsi_fuse_write_pattern){.bytes = 0};
    gfsi_fuse_linger_note_begin(w);
    w->through = t->writing->is_through != NULL && t->writing->is_through(t->backend->ctx, writer);
    w->inherited = w->timed_out = w->closing = false;
}

/* The backend has given no writer; `rc` 0: the file is closed already. A failed takeover is repeated, but not for ever after this
 * process's own timeout: each try holds up the file's other calls. */
static void stay_without(struct gfsi_fuse_inodes *t, struct gfsi_fuse_writer *w, int rc)
{
    if (w->inherited && gfs_err_retryable(rc) && (!w->timed_out || w->handles > 0)) {
        w->retry_at = gfs_clock_mono() + RETRY_NS;
        return;
    }

    /* A file that another machine has removed has no bytes to lose. */
    if (gfsi_fuse_writer_inherits_changes(w) && rc != 0 && rc != GFS_ESTALE && rc != GFS_ENOENT) {
        gfsi_fuse_writer_mark_lost(w);
    }
    w->inherited = w->timed_out = false;
    gfsi_fuse_writer_lose_buffer(t, w, GFS_EIO);
}

/* A takeover serves the handles that are open, whichever request causes it. So a chmod on another machine does not refuse it. */
static int open_writer(struct gfsi_fuse_inodes *t, const struct gfsi_fuse_writer *w, uint64_t keep,
                       struct gfs_fuse_attr *out, void **out_writer)
{
    struct gfsi_fuse_worker *self = gfsi_fuse_worker_self();
    const bool exempts =
        gfsi_fuse_writer_inherits_changes(w) && keep != 0 && self != NULL && !self->by_handle;

    if (exempts) {
        self->by_handle = true;
    }
    const int rc = t->writing->open(t->backend->ctx, w->node, keep, out, out_writer);
    if (exempts) {
        self->by_handle = false;
    }
    return rc;
}

/* The masters close a silent writer's file at the length that they know, and a worker's reboot cuts unsynced bytes off. */
static void detect_loss(struct gfsi_fuse_inodes *t, struct gfsi_fuse_writer *w,
                        const struct gfs_fuse_attr *found, void *writer)
{
    struct gfs_fuse_attr now = *found;

    if (writer != NULL) {
        t->writing->stat(t->backend->ctx, writer, &now);
    }

    const bool same = found->version == w->acked->version;
    /* After a close that was in flight, another machine's version is no sign of a loss. */
    const bool replaced = !same && w->changed && !w->closing;
    const bool shorter = (same || replaced) && now.size < w->acked->length;

    w->in_doubt |= replaced || (w->timed_out && (same || w->changed) && now.size != w->attr.size);
    if (shorter || (replaced && !w->timed_out)) {
        gfs_warn("fuse", "an open file was cut short or taken over",
                 "inode=%llu acknowledged=%llu length=%llu", (unsigned long long)w->node,
                 (unsigned long long)w->acked->length, (unsigned long long)now.size);
        gfsi_fuse_writer_mark_lost(w);
        gfsi_fuse_writer_note(t, w);
    }
}

int gfsi_fuse_writer_begin(struct gfsi_fuse_inodes *t, struct gfsi_fuse_writer *w, uint64_t keep)
{
    const bool truncate = keep == 0;
    const struct gfs_session_acked acked = *w->acked;

    if (truncate) { /* a successor must not take the truncation for a loss */
        gfsi_fuse_writer_note_acked(w, 0, 0);
    }

    const bool asks = w->inherited && !truncate && w->buffer == NULL;
    const bool compares = w->inherited && w->acked->version != 0;
    struct gfs_fuse_attr attr = {.open = true};
    void *writer = NULL;

    w->state = GFSI_WRITER_OPENING;
    pthread_mutex_unlock(&t->mutex);
    int rc = asks ? t->backend->ops->getattr(t->backend->ctx, w->node, &attr) : 0;
    /* A file that is closed, or another machine's, has nothing to take over. */
    if (rc == 0 && attr.open && !(asks && compares && attr.version != acked.version)) {
        /* A cut during a takeover would pass for a loss. */
        rc = open_writer(t, w, compares && !truncate ? GFS_FUSE_KEEP_ALL : keep, &attr, &writer);
    }
    pthread_mutex_lock(&t->mutex);
    if (rc == 0 && compares) {
        detect_loss(t, w, &attr, writer);
    }
    if (writer != NULL) {
        go_on(t, w, &attr, writer);
        gfsi_fuse_writer_take(t, w, &attr, writer);
    } else {
        /* A truncation that has timed out may still take effect. */
        gfsi_fuse_writer_note_acked(w, acked.version,
                                    truncate && gfs_err_retryable(rc) ? 0 : acked.length);
        stay_without(t, w, rc);
    }
    gfsi_fuse_writer_settle(t, w, writer != NULL ? GFSI_WRITER_OPEN : GFSI_WRITER_NONE);
    return rc;
}

struct gfsi_fuse_writer *gfsi_fuse_writer_wait_unused(struct gfsi_fuse_inodes *t,
                                                      struct gfsi_fuse_writer *w)
{
    const uint64_t node = w->node;
    const int64_t now = gfs_clock_mono();

    w->gated_until = now + GATE_NS;
    while (w != NULL && w->uses > 0 && gfs_clock_mono() < now + UNUSED_NS) {
        gfs_cond_wait(&t->settled, &t->mutex, now + UNUSED_NS);
        w = gfsi_fuse_writer_settled(t, node);
    }
    if (w != NULL && w->uses == 0) {
        w->gated_until = 0;
        pthread_cond_broadcast(&t->settled);
    }
    return w;
}

int gfsi_fuse_writer_end_unused(struct gfsi_fuse_inodes *t, uint64_t node)
{
    struct gfsi_fuse_writer *w = gfsi_fuse_writer_settled(t, node);
    int rc = 0;

    while (w != NULL && w->uses > 0 && w->handles == 0) {
        w = gfsi_fuse_writer_wait_unused(t, w);
    }
    if (w == NULL || w->handles > 0) {
        return 0;
    }
    if (w->inherited) {
        rc = gfsi_fuse_writer_begin(t, w, GFS_FUSE_KEEP_ALL);
    }
    if (w->state == GFSI_WRITER_OPEN) {
        rc = gfsi_fuse_writer_end(t, w);
    }
    gfsi_fuse_writer_drop_unused(t, w);
    return rc;
}
