#include "write/write_buffer.h"

#include <inttypes.h>
#include <string.h>
#include <time.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/log.h>

#include "write/refused.h"
#include "write/write_steps.h"

#define SMALL_MAX (GFS_SESSION_BUFFER_SIZE / 2)
#define QUICK_NS  (10 * GFS_NS_PER_MS) /* after the previous write; a slower writer gains nothing */
#define DRAIN_NS  (40 * GFS_NS_PER_MS)
#define PAUSE_NS  GFS_NS_PER_S       /* after a refusal; doubles with each further one */
#define PAUSE_MAX (8 * GFS_NS_PER_S) /* after 15 s a write would wait for room again */

#define LOAD(at)         __atomic_load_n(at, __ATOMIC_SEQ_CST)
#define STORE(at, value) __atomic_store_n(at, value, __ATOMIC_SEQ_CST)

/* ---- one buffer, with the writer's `buffering` ---------------------------------------------- */

/* A successor believes `length` bytes, so they are in place before it grows. */
static void publish(struct gfsi_fuse_writer *w, uint32_t length, int64_t mtime_ms,
                    uint32_t mtime_ns)
{
    struct gfs_session_buffer *b = w->buffer;

    STORE(&b->mtime_ms, mtime_ms);
    STORE(&b->mtime_ns, mtime_ns);
    STORE(&b->length, length);
    STORE(&w->buffered_end, b->offset + length);
}

static void give_back(struct gfsi_fuse_writer *w)
{
    struct gfs_session_buffer *b = w->buffer;

    STORE(&w->buffered_end, 0);
    STORE(&w->buffer, NULL);
    STORE(&b->length, 0);
    STORE(&b->node, 0);
    w->refused = false;
}

static int write_out(struct gfsi_fuse_inodes *t, struct gfsi_fuse_writer *w, const void *buf,
                     size_t size, uint64_t offset)
{
    const int rc = t->writing->pwrite(t->backend->ctx, w->writer, buf, size, offset);

    if (rc == 0 && size > 0 && offset + size > w->acked->length) {
        STORE(&w->acked->length, offset + size);
    }
    return rc;
}

/* With the table's lock. */
static void schedule_drain(struct gfsi_fuse_inodes *t, int64_t at)
{
    if (at < t->drain_at) {
        t->drain_at = at;
        gfs_ticker_wake(t->drainer);
    }
}

static void wake_drainer(struct gfsi_fuse_inodes *t, int64_t at)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);

    schedule_drain(t, at);
}

/* Only a lack of room is retried in the background. After other errors a try takes minutes, and would hold up a hand-over. */
static void note_refusal(struct gfsi_fuse_inodes *t, struct gfsi_fuse_writer *w, int rc)
{
    const int64_t pause = w->refused ? 2 * w->refused_pause : PAUSE_NS;

    w->refused = true;
    w->refused_pause = pause < PAUSE_MAX ? pause : PAUSE_MAX;
    w->refused_until = rc == GFS_ENOSPC ? gfs_clock_mono() + w->refused_pause : INT64_MAX;
    wake_drainer(t, w->refused_until);
}

static int drain(struct gfsi_fuse_inodes *t, struct gfsi_fuse_writer *w)
{
    const struct gfs_session_buffer *b = w->buffer;

    if (b == NULL) {
        return 0;
    }

    const int rc = write_out(t, w, b->bytes, b->length, b->offset);
    if (rc != 0) {
        note_refusal(t, w, rc);
        return rc;
    }

    t->writing->set_mtime(t->backend->ctx, w->writer, b->mtime_ms, b->mtime_ns);
    give_back(w);
    return 0;
}

/* False: all are in use. */
static bool take_buffer(struct gfsi_fuse_inodes *t, struct gfsi_fuse_writer *w, uint64_t offset)
{
    for (size_t i = 0; t->buffers != NULL && i < GFS_SESSION_BUFFERS_MAX; i++) {
        struct gfs_session_buffer *b = &t->buffers[i];
        uint64_t none = 0;

        if (!__atomic_compare_exchange_n(&b->node, &none, w->node, false, __ATOMIC_SEQ_CST,
                                         __ATOMIC_SEQ_CST)) {
            continue;
        }
        /* Only now: either the last drain sees this buffer, or this thread sees the stop. */
        if (LOAD(&t->unbuffered)) {
            STORE(&b->node, 0);
            return false;
        }

        b->offset = offset;
        b->version = w->attr.version;
        STORE(&w->buffer, b);
        wake_drainer(t, gfs_clock_mono() + DRAIN_NS);
        return true;
    }
    return false;
}

static void resize_buffer(struct gfsi_fuse_writer *w, uint32_t length)
{
    struct timespec now;

    clock_gettime(CLOCK_REALTIME, &now);
    publish(w, length, gfs_clock_ms_of(&now), (uint32_t)(now.tv_nsec % GFS_NS_PER_MS));
}

static void append(struct gfsi_fuse_writer *w, const void *buf, size_t size)
{
    struct gfs_session_buffer *b = w->buffer;

    memcpy(b->bytes + b->length, buf, size);
    resize_buffer(w, b->length + (uint32_t)size);
}

/* ---- a file's content ----------------------------------------------------------------------- */

/* With `buffering`. */
static int write_at(struct gfsi_fuse_inodes *t, struct gfsi_fuse_writer *w, const void *buf,
                    size_t size, uint64_t offset)
{
    const uint64_t length = w->buffered_end > w->acked->length ? w->buffered_end : w->acked->length;
    const bool gathers = size > 0 && size <= SMALL_MAX && w->wrote_at != 0 &&
                         offset == w->wrote_to && gfs_clock_mono() - w->wrote_at < QUICK_NS;
    const bool fits = gathers && w->buffer != NULL && !w->refused && offset == w->buffered_end &&
                      size <= GFS_SESSION_BUFFER_SIZE - w->buffer->length;
    int rc = fits ? 0 : drain(t, w);

    if (rc == 0 && (fits || (gathers && take_buffer(t, w, offset)))) {
        append(w, buf, size);
    } else if (rc == 0) {
        rc = write_out(t, w, buf, size, offset);
    }

    w->wrote_to = offset + size;
    w->wrote_at = rc == 0 ? gfs_clock_mono() : 0;
    w->pattern.in_place |= offset < length;
    if (rc == 0 && w->wrote_to > length) {
        gfsi_fuse_open_log_note_growth(&w->pattern, w->wrote_to - length, w->wrote_at);
    }
    return rc;
}

int gfsi_fuse_writer_pwrite(struct gfsi_fuse_inodes *t, struct gfsi_fuse_writer *w, const void *buf,
                            size_t size, uint64_t offset)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&w->buffering);

    return write_at(t, w, buf, size, offset);
}

int gfsi_fuse_writer_write_pages(struct gfsi_fuse_inodes *t, struct gfsi_fuse_writer *w,
                                 const void *buf, size_t size, uint64_t offset)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&w->buffering);

    if (gfs_clock_mono() < w->pages_retry_at) {
        return w->pages_error;
    }

    const int rc = write_at(t, w, buf, size, offset);

    /* Not ENOSPC: that comes quickly, and other pages may need no room. */
    return rc == GFS_ETIMEOUT || rc == GFS_EUNAVAIL || rc == GFS_EBUSY
               ? gfsi_fuse_refused_remember(w, rc)
               : rc;
}

int gfsi_fuse_writer_append(struct gfsi_fuse_inodes *t, struct gfsi_fuse_writer *w, const void *buf,
                            size_t size, uint64_t *out_offset)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&w->buffering);
    struct gfs_fuse_attr now = {.size = 0};

    gfsi_fuse_writer_stat(t, w, &now);
    *out_offset = now.size;
    return write_at(t, w, buf, size, now.size);
}

int gfsi_fuse_writer_drain(struct gfsi_fuse_inodes *t, struct gfsi_fuse_writer *w)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&w->buffering);

    return drain(t, w);
}

/* The buffer begins within the backend's bytes, or at their end. */
static ssize_t read_with_buffer(struct gfsi_fuse_inodes *t, struct gfsi_fuse_writer *w, char *buf,
                                size_t size, uint64_t offset)
{
    const struct gfs_session_buffer *b = w->buffer;
    const uint64_t from = offset > b->offset ? offset : b->offset;
    const uint64_t to = offset + size < w->buffered_end ? offset + size : w->buffered_end;
    const ssize_t n = t->writing->pread(t->backend->ctx, w->writer, buf, size, offset);

    if (n < (ssize_t)(from - offset)) {
        return n;
    }
    memcpy(buf + (from - offset), b->bytes + (from - b->offset), to - from);
    return n > (ssize_t)(to - offset) ? n : (ssize_t)(to - offset);
}

/* A read drains nothing, so it succeeds when the cache is full. */
ssize_t gfsi_fuse_writer_pread(struct gfsi_fuse_inodes *t, struct gfsi_fuse_writer *w, void *buf,
                               size_t size, uint64_t offset)
{
    if (offset < LOAD(&w->buffered_end)) {
        pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&w->buffering);

        if (offset < w->buffered_end && offset + size > w->buffer->offset) {
            return read_with_buffer(t, w, buf, size, offset);
        }
    }

    return t->writing->pread(t->backend->ctx, w->writer, buf, size, offset);
}

/* Bytes that a truncation cuts off are not written, and so need no room in a full cache. */
static int write_below(struct gfsi_fuse_inodes *t, struct gfsi_fuse_writer *w, uint64_t size)
{
    const struct gfs_session_buffer *b = w->buffer;

    if (b == NULL || size <= b->offset) {
        return 0;
    }
    if (size >= w->buffered_end) {
        return drain(t, w);
    }

    const int rc = write_out(t, w, b->bytes, size - b->offset, b->offset);

    if (rc != 0) {
        note_refusal(t, w, rc);
    }
    return rc;
}

int gfsi_fuse_writer_truncate(struct gfsi_fuse_inodes *t, struct gfsi_fuse_writer *w, uint64_t size)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&w->buffering);
    int rc = write_below(t, w, size);
    struct gfs_fuse_attr before = {.size = 0}, after = {.size = 0};

    w->wrote_at = 0; /* a successor takes a buffer behind the file's end for a loss */
    if (rc == GFS_ENOSPC && size > w->acked->length && size <= w->buffered_end) {
        resize_buffer(w, (uint32_t)(size - w->buffer->offset)); /* the backend has nothing to cut */
        return 0;
    }

    t->writing->stat(t->backend->ctx, w->writer, &before);
    STORE(&w->acked->length, size < before.size ? size : before.size);
    rc = rc != 0 ? rc : t->writing->truncate(t->backend->ctx, w->writer, size);
    /* After a timeout the file is shorter all the same. */
    t->writing->stat(t->backend->ctx, w->writer, &after);
    STORE(&w->acked->length, after.size);
    if (after.size > before.size) {
        gfsi_fuse_open_log_note_growth(&w->pattern, after.size - before.size, gfs_clock_mono());
    }
    if (rc != 0) {
        gfsi_fuse_pages_refused(t, w->node);
    }
    if (w->buffer != NULL && (rc == 0 || after.size < before.size)) {
        give_back(w);
    }
    return rc;
}

void gfsi_fuse_writer_set_mtime(struct gfsi_fuse_inodes *t, struct gfsi_fuse_writer *w,
                                int64_t mtime_ms, uint32_t mtime_ns)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&w->buffering);

    if (w->buffer != NULL) {
        publish(w, w->buffer->length, mtime_ms, mtime_ns);
    }
    t->writing->set_mtime(t->backend->ctx, w->writer, mtime_ms, mtime_ns);
}

/* The buffer is read before the backend, which has its bytes and its date before it is given back. */
void gfsi_fuse_writer_stat(const struct gfsi_fuse_inodes *t, const struct gfsi_fuse_writer *w,
                           struct gfs_fuse_attr *inout)
{
    const uint64_t end = LOAD(&w->buffered_end);
    const struct gfs_session_buffer *b = end != 0 ? LOAD(&w->buffer) : NULL;
    const int64_t mtime_ms = b != NULL ? LOAD(&b->mtime_ms) : 0;
    const uint32_t mtime_ns = b != NULL ? LOAD(&b->mtime_ns) : 0;
    const bool dated = b != NULL && LOAD(&b->node) == w->node;

    t->writing->stat(t->backend->ctx, w->writer, inout);
    inout->size = end > inout->size ? end : inout->size;
    if (dated) {
        inout->mtime_ms = mtime_ms;
        inout->mtime_ns = mtime_ns;
    }
}

void gfsi_fuse_writer_adopt_buffer(struct gfsi_fuse_inodes *t, struct gfsi_fuse_writer *w,
                                   uint64_t version, const struct gfs_fuse_attr *now)
{
    struct gfs_session_buffer *b = w->buffer;

    /* A client of c1dc7b61 leaves a buffer alone, and may write the same range anew. Its note has no acknowledged version. */
    const bool current = b->version == version && w->acked->version != 0;

    if (current && b->offset <= now->size) {
        b->version = now->version;
        schedule_drain(t, gfs_clock_mono() + DRAIN_NS); /* an earlier takeover may have failed */
    } else if (current && b->offset > w->acked->length) {
        give_back(w); /* the predecessor was killed in the truncation that cut it off */
    } else {          /* another machine has written the file since, or the masters have cut it */
        gfsi_fuse_writer_lose_buffer(t, w, GFS_EIO);
    }
}

void gfsi_fuse_writer_lose_buffer(struct gfsi_fuse_inodes *t, struct gfsi_fuse_writer *w, int error)
{
    if (w->buffer != NULL) {
        gfs_warn("fuse", "buffered writes are lost", "inode=%" PRIu64 " bytes=%" PRIu32 " error=%s",
                 w->node, w->buffer->length, gfs_err_name(error));
        gfsi_fuse_writer_mark_lost(w);
        gfsi_fuse_writer_note(t, w);
        give_back(w);
    }
}

/* ---- the threads ---------------------------------------------------------------------------- */

static void drain_slot(void *arg)
{
    struct gfsi_fuse_buffer_task *slot = arg;
    struct gfsi_fuse_inodes *t = slot->table;
    const uint64_t node = LOAD(&t->buffers[slot - t->buffer_tasks].node);
    struct gfsi_fuse_writer *w = node != 0 ? gfsi_fuse_writer_get(t, node) : NULL;

    if (w != NULL) {
        pthread_mutex_lock(&w->buffering);
        if (w->refused && (gfs_clock_mono() < w->refused_until || LOAD(&t->unbuffered))) {
            wake_drainer(t, w->refused_until);
        } else {
            drain(t, w);
        }
        pthread_mutex_unlock(&w->buffering);
        gfsi_fuse_writer_put(t, w);
    }
    STORE(&slot->busy, false);
}

/* Each buffer has a task of its own, since a file may wait minutes for its workers. */
static void submit_drains(struct gfsi_fuse_inodes *t)
{
    for (size_t i = 0; i < GFS_SESSION_BUFFERS_MAX; i++) {
        struct gfsi_fuse_buffer_task *slot = &t->buffer_tasks[i];

        if (LOAD(&t->buffers[i].node) == 0) {
            continue;
        }
        if (__atomic_exchange_n(&slot->busy, true, __ATOMIC_SEQ_CST)) {
            /* The task may be past the bytes that the buffer has now. */
            wake_drainer(t, gfs_clock_mono() + DRAIN_NS);
        } else if (gfs_pool_submit(t->drain_pool, 0, drain_slot, slot) != 0) {
            drain_slot(slot);
        }
    }
}

static int64_t drain_when_due(void *arg)
{
    struct gfsi_fuse_inodes *t = arg;

    pthread_mutex_lock(&t->mutex);
    const int64_t left = t->drain_at - gfs_clock_mono();
    t->drain_at = left > 0 ? t->drain_at : INT64_MAX;
    pthread_mutex_unlock(&t->mutex);

    if (left <= 0) {
        submit_drains(t);
    }
    return left;
}

int gfsi_fuse_buffers_start(struct gfsi_fuse_inodes *t, struct gfs_session_buffer *buffers)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);

    t->drain_at = gfs_clock_mono() + DRAIN_NS;
    for (size_t i = 0; i < GFS_SESSION_BUFFERS_MAX; i++) {
        struct gfs_session_buffer *b = &buffers[i];
        struct gfsi_fuse_writer *w = b->node != 0 ? gfsi_fuse_writer_find(t, b->node) : NULL;

        t->buffer_tasks[i].table = t;
        if (w != NULL && w->inherited && b->length > 0 && b->length <= sizeof(b->bytes)) {
            w->buffer = b;
            w->buffered_end = b->offset + b->length;
        } else if (b->node != 0) {
            b->length = 0;
            STORE(&b->node, 0);
        }
    }

    const struct gfs_pool_opts opts = {.name = "drain",
                                       .threads = GFS_SESSION_BUFFERS_MAX,
                                       .max_queue = GFS_SESSION_BUFFERS_MAX,
                                       .on_demand = true};
    const int rc = gfs_pool_new(&opts, &t->drain_pool);

    t->buffers = buffers;
    return rc != 0 ? rc : gfs_ticker_start("write-buffers", drain_when_due, t, &t->drainer, NULL);
}

void gfsi_fuse_buffers_stop(struct gfsi_fuse_inodes *t)
{
    if (t->drainer != NULL) {
        STORE(&t->unbuffered, true);
        gfs_ticker_stop(t->drainer);
        gfs_pool_stop(t->drain_pool);
        for (size_t i = 0; i < GFS_SESSION_BUFFERS_MAX; i++) {
            drain_slot(&t->buffer_tasks[i]);
        }
    }
}
