/* ReadBlock: a part of a block, as a stream of pieces. A thread of the pool reads the next ones while others are on their
 * way; a client that does not take them holds no thread. */
#include "worker_priv.h"

#include <stdlib.h>
#include <string.h>

#include <gfs/base/clock.h>
#include <gfs/base/log.h>
#include <gfs/sdk/model.h>

#include "sdk_block.pb-c.h"

/* GooseFS's clients say what the application has read, and take up to 16 pieces off the connection while it reads nothing. So
 * many may be on their way: two at first, because many files are only looked into, and more with each that is read. */
#define AHEAD_FIRST 2
#define AHEAD_MAX   9
#define BULK        (4u << 20) /* a request for so much is worth a descriptor */
#define PIECE_MIN   4096       /* each message that waits takes memory beside its bytes */
#define QUEUE_BYTES (4u << 20)
#define HEAD_MAX    16                   /* of a message, before the bytes */
#define LOOK_NS     (20 * GFS_NS_PER_MS) /* between two looks for such a client */
#define UNREAD_NS                                                                                  \
    (5 * GFS_NS_PER_S) /* for so long a client may take nothing while memory is short */

struct reading {
    struct gfsi_sdk_job job;
    atomic_uint refs; /* until on_close, and while the job is to run or runs */
    struct gfs_sdk_worker *worker;
    struct gfs_rpc_exchange *exchange;

    bool begun; /* what follows is set by the first message */
    int64_t block_id;
    uint64_t offset, length; /* in the block */
    int64_t version;         /* that the client knows; 0: it says none */
    size_t piece;
    uint64_t window; /* bytes that may be on their way and not read by the application; 0: any */

    _Atomic uint64_t received; /* the application has read up to here in the block */
    atomic_bool parked;        /* who wakes it has to schedule the job */
    atomic_bool woken;
    atomic_bool closed;

    struct gfsi_sdk_file *file; /* all below: the job's */
    uint64_t at, end;           /* in the file */
    uint64_t start;             /* of the block there */
    struct gfsi_sdk_buffer *buffer;
    size_t filled, sent; /* bytes of it */
};

static void unref(struct reading *r)
{
    if (atomic_fetch_sub(&r->refs, 1) == 1) {
        gfsi_sdk_files_put(r->worker->files, r->file);
        gfs_rpc_exchange_unref(r->exchange);
        gfsi_sdk_buffer_put(r->buffer);
        free(r);
    }
}

static void schedule(struct reading *r)
{
    atomic_fetch_add(&r->refs, 1);
    gfsi_sdk_pool_add(r->worker->pool, &r->job);
}

/* ---- the file ---- */

/* Whether what is known of the file answers the request: it may have got longer, or another version. */
static int check(struct reading *r, const struct gfsi_sdk_file *file, struct gfs_err *err)
{
    const uint64_t block = gfsi_sdk_block_bytes(file, r->block_id);

    if (file->open) { /* clients look for these words */
        return gfs_err_set(err, GFS_EPRECONDITION, "the file is incomplete: somebody writes it");
    }
    if (r->version != 0 && r->version != file->version) {
        return gfs_err_set(err, GFS_ECHANGED, "the file has changed");
    }
    if (r->offset > block || r->length > block - r->offset) {
        return gfs_err_set(err, GFS_ERANGE, "the block has %llu bytes", (unsigned long long)block);
    }
    r->start = (uint64_t)(r->block_id & GFS_SDK_INDEX_MAX) * file->block_size;
    r->at = r->start + r->offset;
    r->end = r->at + r->length;
    return 0;
}

/* Also while the file is read: another token locks out who has the old one. `file` NULL: it is not known yet. */
static int check_trust(struct reading *r, const struct gfsi_sdk_file *file, struct gfs_err *err)
{
    return r->worker->anonymous_read && (file == NULL || file->for_all)
               ? 0
               : gfsi_sdk_worker_need_trust(r->worker, gfs_rpc_exchange_caller(r->exchange), err);
}

static int open_file(struct reading *r, struct gfs_err *err)
{
    const int64_t now = gfs_clock_mono();
    struct gfsi_sdk_file *file = NULL;
    int rc = check_trust(r, NULL, err);

    rc = rc < 0 ? rc : gfsi_sdk_files_get(r->worker->files, r->block_id, r->version, 0, &file, err);
    if (rc == 0 && check(r, file, NULL) < 0) {
        gfsi_sdk_files_put(r->worker->files, file);
        file = NULL;
        rc = gfsi_sdk_files_get(r->worker->files, r->block_id, r->version, now, &file, err);
    }
    rc = rc < 0 ? rc : check_trust(r, file, err); /* first: what is wrong says how long it is */
    rc = rc < 0 ? rc : check(r, file, err);
    if (rc < 0) {
        gfsi_sdk_files_put(r->worker->files, file);
        return rc;
    }
    r->file = file;
    return 0;
}

/* ---- the bytes ---- */

static uint8_t *put_varint(uint8_t *p, uint64_t value)
{
    for (; value >= 0x80; value >>= 7) {
        *p++ = (uint8_t)(value | 0x80);
    }
    *p++ = (uint8_t)value;
    return p;
}

/* What comes before `len` bytes in ReadResponse{1 chunk{1 data}}. Returns its length. */
static size_t put_head(uint8_t head[HEAD_MAX], size_t len)
{
    uint8_t inner[HEAD_MAX] = {0x0a};
    const size_t inner_len = (size_t)(put_varint(inner + 1, len) - inner);
    uint8_t *end = put_varint(head + 1, inner_len + len);

    head[0] = 0x0a;
    memcpy(end, inner, inner_len);
    return (size_t)(end - head) + inner_len;
}

enum { GO_ON, STOP, LATER }; /* what becomes of a job; or an error */

/* Others have the memory, or with `of_host` those of the same host. Who takes nothing loses it. */
static void make_room(struct reading *r, bool of_host)
{
    const int64_t now = gfs_clock_mono();
    int64_t looked = atomic_load(&r->worker->looked);

    if (now - looked > LOOK_NS &&
        atomic_compare_exchange_strong(&r->worker->looked, &looked, now)) {
        gfs_rpc_exchange_end_unread(r->exchange, of_host, UNREAD_NS);
    }
}

/* The next bytes, which become one message or several. LATER: there is no memory for them now. */
static int fill(struct reading *r, struct gfs_err *err)
{
    const uint64_t left = r->end - r->at;
    const size_t most = GFSI_SDK_READ / r->piece * r->piece;
    const size_t len = left < most ? (size_t)left : most;
    int rc = check_trust(r, r->file, err);

    if (rc < 0) {
        return rc;
    }
    rc = gfsi_sdk_buffer_get(r->worker->buffers, gfs_rpc_exchange_caller(r->exchange)->host, len,
                             &r->buffer);
    if (rc == GFS_ENOMEM) {
        return gfs_err_set(err, rc, "out of memory");
    }
    if (rc < 0) {
        make_room(r, rc == GFS_EABORTED);
        return LATER;
    }

    const bool here = r->length >= BULK && gfsi_sdk_files_read_here(r->worker->files, r->file,
                                                                    r->buffer->bytes, len, r->at);
    const ssize_t n =
        here ? (ssize_t)len
             : gfs_client_file_pread(r->file->file, r->buffer->bytes, len, r->at, 0, err);

    if (n < 0 || (size_t)n < len) {
        gfsi_sdk_files_expire(r->worker->files, r->file);
        return n < 0 ? (int)n : gfs_err_set(err, GFS_ECHANGED, "the file has got shorter");
    }
    r->at += len;
    r->filled = len;
    r->sent = 0;
    return 0;
}

/* Whether the application has to read first. A client with many files has few connections, and HTTP/2 shares the window
 * of each among them: what nobody reads would keep it from the others. */
static bool is_ahead(const struct reading *r)
{
    const uint64_t sent = r->at - r->start - (r->filled - r->sent);
    const uint64_t received = atomic_load(&r->received);

    if (r->window == 0 || received >= sent) {
        return false;
    }

    const uint64_t earned =
        AHEAD_FIRST * r->piece + (received > r->offset ? received - r->offset : 0);

    return sent - received >= (earned < r->window ? earned : r->window);
}

/* The client has read something, or there is room for it. */
static void wake(struct reading *r)
{
    atomic_store(&r->woken, true);
    if (atomic_exchange(&r->parked, false)) {
        schedule(r);
    }
}

/* Leaves the job until it is woken. False: it has been already, since r->woken was cleared. */
static bool park(struct reading *r)
{
    if (gfsi_sdk_buffers_are_short(r->worker->buffers)) {
        r->at -= r->filled - r->sent;
        gfsi_sdk_buffer_put(r->buffer);
        r->buffer = NULL;
        r->filled = r->sent = 0;
    }
    atomic_store(&r->parked, true);
    return !atomic_load(&r->woken) || !atomic_exchange(&r->parked, false);
}

static int send_piece(struct reading *r)
{
    struct gfsi_sdk_buffer *const buffer = r->buffer;
    const size_t left = r->filled - r->sent, len = left < r->piece ? left : r->piece;
    uint8_t head[HEAD_MAX];

    atomic_fetch_add(&buffer->refs, 1);

    const int rc =
        gfs_rpc_exchange_send_packed(r->exchange, head, put_head(head, len),
                                     buffer->bytes + r->sent, len, gfsi_sdk_buffer_put, buffer);

    if (rc < 0) {
        gfsi_sdk_buffer_put(buffer);
        return rc;
    }
    gfs_metric_add(r->worker->m_read, (int64_t)len);
    r->sent += len;
    if (r->sent == r->filled) {
        gfsi_sdk_buffer_put(buffer);
        r->buffer = NULL;
    }
    return 0;
}

/* Does the next thing. STOP: not now, or never. Then nothing may be touched: another thread may have the job. */
static int step(struct reading *r, struct gfs_err *err)
{
    if (atomic_load(&r->closed)) {
        return STOP;
    }
    if (r->file == NULL) {
        return open_file(r, err);
    }
    if (r->buffer == NULL && r->at == r->end) {
        gfs_rpc_exchange_end(r->exchange, 0, NULL);
        return STOP;
    }
    atomic_store(&r->woken, false);
    /* Nothing is read that would only wait. */
    if (is_ahead(r) || (r->buffer == NULL && !gfs_rpc_exchange_has_room(r->exchange))) {
        return park(r) ? STOP : GO_ON;
    }

    if (r->buffer == NULL) {
        return fill(r, err);
    }

    const int rc = send_piece(r);

    if (rc == GFS_EBUSY) {
        return park(r) ? STOP : GO_ON;
    }
    return rc == GFS_EUNAVAIL ? STOP : rc;
}

static void run(struct gfsi_sdk_job *job)
{
    struct reading *r = (struct reading *)job;
    struct gfs_err err = GFS_ERR_INIT;
    int rc = 0;

    while ((rc = step(r, &err)) == GO_ON) {
        if (r->buffer == NULL && gfsi_sdk_pool_is_busy(r->worker->pool)) {
            gfsi_sdk_pool_add(r->worker->pool, &r->job); /* others have their turn */
            return;
        }
    }
    if (rc == LATER) {
        gfsi_sdk_pool_add_later(r->worker->pool, &r->job);
        return;
    }
    if (rc < 0) {
        gfs_debug(GFSI_SDK_LOG, "block not read", "block=%lld error=%s", (long long)r->block_id,
                  GFS_Q(gfs_err_text(&err, rc)));
        gfs_rpc_exchange_end(r->exchange, rc, gfs_err_text(&err, rc));
    }
    unref(r);
}

/* ---- the stream ---- */

static int on_open(struct gfs_rpc_exchange *exchange, void *user, void **out)
{
    struct reading *r = calloc(1, sizeof(*r));

    if (r == NULL) {
        return GFS_ENOMEM;
    }
    r->job.run = run;
    atomic_init(&r->refs, 1);
    r->worker = user;
    r->exchange = gfs_rpc_exchange_ref(exchange);
    atomic_store(&r->worker->used, gfs_clock_mono());
    *out = r;
    return 0;
}

/* Later messages tell how much the application has read. */
static void on_message(struct gfs_rpc_exchange *exchange, void *user,
                       const ProtobufCMessage *message)
{
    const Sdk__ReadRequest *q = (const Sdk__ReadRequest *)message;
    struct reading *r = user;

    if (r->begun) {
        if (q->offset_received > 0) {
            atomic_store(&r->received, (uint64_t)q->offset_received);
        }
        wake(r);
        return;
    }
    r->begun = true;
    if (q->block_id <= 0 || q->offset < 0 || q->length < 0) {
        gfs_rpc_exchange_end(exchange, GFS_EINVAL, "no such part of a block");
        return;
    }
    r->block_id = q->block_id;
    r->offset = (uint64_t)q->offset;
    r->length = (uint64_t)q->length;
    r->version = q->ufs != NULL ? q->ufs->mount_id : 0;
    r->piece = q->chunk_size > 0 && (uint64_t)q->chunk_size < GFSI_SDK_READ ? (size_t)q->chunk_size
                                                                            : GFSI_SDK_READ;
    r->piece = r->piece > PIECE_MIN ? r->piece : PIECE_MIN;
    if (q->prefetch_window > 0) {
        r->window =
            (q->prefetch_window < AHEAD_MAX ? 1 + (uint64_t)q->prefetch_window : AHEAD_MAX) *
            r->piece;
    }
    atomic_init(&r->received, r->offset);
    schedule(r);
}

static void on_writable(struct gfs_rpc_exchange *exchange, void *user)
{
    (void)exchange;
    wake(user);
}

static void on_close(struct gfs_rpc_exchange *exchange, void *user, bool cancelled)
{
    struct reading *r = user;

    (void)exchange, (void)cancelled;
    atomic_store(&r->closed, true);
    unref(r);
}

int gfsi_sdk_read_serve(struct gfs_sdk_worker *worker, struct gfs_err *err)
{
    const struct gfs_rpc_exchange_method method = {.name = "ReadBlock",
                                                   .max = GFSI_SDK_STREAMS,
                                                   .queue_bytes = QUEUE_BYTES,
                                                   .on_open = on_open,
                                                   .on_message = on_message,
                                                   .on_writable = on_writable,
                                                   .on_close = on_close};

    return gfs_rpc_server_add_exchange(
        worker->server, &com__qcloud__cos__goosefs__grpc__block__block_worker__descriptor, &method,
        worker, err);
}
