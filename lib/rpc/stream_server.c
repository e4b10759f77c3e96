/* Streams as the server sees them. */
#include "server_priv.h"
#include "stream_priv.h"

#include <string.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/hash.h>

#define FEW_STREAMS 16 /* with fewer places they are not shared out */
#define HOSTS       1024
#define QUIET_NS    GFS_NS_PER_S /* who does something is left alone */
#define FIRST_NS    (200 * GFS_NS_PER_MS)
#define SILENT_NS                                                                                  \
    (5 * GFS_NS_PER_S) /* a client that opens an exchange has its first message at hand */

static unsigned *streams_of(struct gfs_rpc_server *server, uint64_t host)
{
    return &server->streams_of_host[host % GFSI_SERVER_HOST_SLOTS];
}

static void unlink_stream(struct gfs_rpc_stream *stream)
{
    struct gfs_rpc_server *server = stream->server;
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&server->mutex);
    stream->method->n_streams--;
    *streams_of(server, stream->caller.host) -= stream->method->max_of_host != 0 ? 1 : 0;
    LIST_REMOVE(stream, link);
}

static void on_closed(struct gfs_rpc_stream *stream)
{
    struct gfs_rpc_server *server = stream->server;
    gfsi_rpc_waits_leave(&server->waits, &stream->wait);
    unlink_stream(stream);
    if (stream->closed_here) {
        stream->on_close(stream, stream->user, GFS_ECANCELLED, "closed by this side");
    } else {
        stream->on_close(stream, stream->user, GFS_EUNAVAIL,
                         "the peer closed the stream or went away");
    }
    gfsi_rpc_server_call_closed(server);
}

static void end_waiting(struct gfsi_rpc_wait *wait)
{
    gfsi_rpc_stream_fail(gfsi_rpc_container_of(wait, struct gfs_rpc_stream, wait), true);
}

static void open_completed(struct gfsi_rpc_tag *tag, bool ok)
{
    (void)ok;
    gfsi_rpc_stream_op_done(gfsi_rpc_container_of(tag, struct gfs_rpc_stream, open_tag));
}

/* Always comes, and ends the stream: cancelled, connection lost, or closed by us. */
static void close_completed(struct gfsi_rpc_tag *tag, bool ok)
{
    (void)ok;
    struct gfs_rpc_stream *stream = gfsi_rpc_container_of(tag, struct gfs_rpc_stream, close_tag);
    gfsi_rpc_stream_fail(stream, false);
    gfsi_rpc_stream_op_done(stream);
}

/* ---- places ---- */

/* Under the server's mutex, here and below. */
static unsigned count_of(const struct gfs_rpc_server *server, const struct gfsi_rpc_method *method,
                         uint64_t host)
{
    const struct gfs_rpc_stream *stream;
    unsigned n = 0;

    LIST_FOREACH(stream, &server->streams, link)
    {
        n += stream->method == method && stream->caller.host == host ? 1 : 0;
    }
    return n;
}

/* Which streams one is looked for among. */
struct among {
    const struct gfsi_rpc_method *method;
    uint64_t host; /* only of this one; 0: of that which has most of them */
    bool unread;   /* only those whose clients have left something unread */
};

static bool is_among(struct gfs_rpc_stream *stream, const struct among *among)
{
    return stream->method == among->method && atomic_load(&stream->moved) != INT64_MAX &&
           (among->host == 0 || stream->caller.host == among->host) &&
           (!among->unread || gfsi_rpc_stream_unread(stream) > 0);
}

/* Ends the one on which nothing has moved for longest, for `ns` at least, if its host has more than `n`. False: there is
 * none. */
static bool end_quietest(struct gfs_rpc_server *server, const struct among *among, int64_t ns,
                         unsigned n)
{
    unsigned n_of[HOSTS] = {0}; /* some may share one */
    struct gfs_rpc_stream *stream, *quietest = NULL;
    size_t most = 0;

    LIST_FOREACH(stream, &server->streams, link)
    {
        if (is_among(stream, among)) {
            const size_t host = stream->caller.host % HOSTS;

            most = ++n_of[host] > n_of[most] ? host : most;
        }
    }
    LIST_FOREACH(stream, &server->streams, link)
    {
        if (stream->caller.host % HOSTS == most && is_among(stream, among) &&
            (quietest == NULL || atomic_load(&stream->moved) < atomic_load(&quietest->moved))) {
            quietest = stream;
        }
    }
    if (quietest == NULL || n_of[most] <= n ||
        gfs_clock_mono() - atomic_load(&quietest->moved) < ns) {
        return false;
    }
    atomic_store(&quietest->moved, INT64_MAX);
    gfsi_rpc_stream_fail(quietest, true);
    return true;
}

bool gfs_rpc_exchange_end_unread(struct gfs_rpc_exchange *like, bool of_host, int64_t ns)
{
    const struct gfs_rpc_stream *stream = gfsi_rpc_exchange_stream(like);
    struct gfs_rpc_server *server = stream->server;
    const struct among among = {
        .method = stream->method, .host = of_host ? stream->caller.host : 0, .unread = true};
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&server->mutex);

    return end_quietest(server, &among, ns, 0);
}

/* As for connections (accept.c), a host has at most a quarter of the places from the moment when half of them are taken.
 * Some hosts together can still have all. Then those who come get one of theirs, until all have as many. */
static bool has_place(struct gfs_rpc_server *server, const struct gfsi_rpc_method *method,
                      uint64_t host)
{
    if (method->max_of_host != 0 && *streams_of(server, host) >= method->max_of_host) {
        return false;
    }
    if (!method->shared_out || method->max_streams < FEW_STREAMS ||
        method->n_streams < method->max_streams / 2) {
        return method->n_streams < method->max_streams;
    }

    const unsigned n = count_of(server, method, host);

    if (n >= method->max_streams / 4) {
        return false;
    }
    /* Those that were ended still count for a moment. */
    return method->n_streams < method->max_streams ||
           (method->n_streams < 2 * method->max_streams &&
            end_quietest(server, &(struct among){.method = method}, QUIET_NS, n + 1));
}

/* Takes a place among the method's streams, and puts the stream in the server's list. */
static bool link_stream(struct gfs_rpc_server *server, struct gfsi_rpc_method *method,
                        struct gfs_rpc_stream *stream)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&server->mutex);
    if (!has_place(server, method, stream->caller.host) || server->state != GFSI_SERVER_RUNNING) {
        return false;
    }
    method->n_streams++;
    *streams_of(server, stream->caller.host) += method->max_of_host != 0 ? 1 : 0;
    LIST_INSERT_HEAD(&server->streams, stream, link);
    if (stream->plain && stream->opened + SILENT_NS < atomic_load(&server->look_at)) {
        atomic_store(&server->look_at, stream->opened + SILENT_NS);
    }
    return true;
}

static struct gfs_rpc_stream *stream_make(struct gfs_rpc_server *server,
                                          struct gfsi_rpc_method *method,
                                          const struct gfsi_rpc_incoming *incoming)
{
    struct gfs_rpc_stream *stream = gfsi_rpc_stream_new(&method->stream_opts, server->max_message);
    if (stream == NULL) {
        return NULL;
    }
    stream->server = server;
    stream->method = method;
    stream->waits = &server->waits;
    stream->wait.end = end_waiting;
    stream->caller = incoming->caller;
    stream->opened = gfs_clock_mono();
    /* Who has yet to say something is not spared for so long. */
    atomic_init(&stream->moved, stream->opened - QUIET_NS + FIRST_NS);
    stream->grpc = incoming->grpc;
    stream->on_message = method->stream.on_message;
    stream->on_close = method->stream.on_close;
    stream->on_half_close = method->on_half_close;
    stream->on_room = method->on_room;
    stream->plain = method->on_half_close != NULL;
    stream->closed = on_closed;
    stream->open_tag.fn = open_completed;
    stream->close_tag.fn = close_completed;
    return stream;
}

static void start(struct gfs_rpc_stream *stream)
{
    grpc_metadata accepted = {.key = grpc_slice_from_static_string(GFSI_STREAM_ACCEPTED),
                              .value = grpc_slice_from_static_string("1")};
    grpc_op open_op = {.op = GRPC_OP_SEND_INITIAL_METADATA};
    open_op.data.send_initial_metadata.metadata = &accepted;
    open_op.data.send_initial_metadata.count = 1;
    grpc_op close_op = {.op = GRPC_OP_RECV_CLOSE_ON_SERVER};
    close_op.data.recv_close_on_server.cancelled = &stream->cancelled;

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&stream->mutex);
    gfsi_rpc_stream_start(stream, &close_op, 1, &stream->close_tag);
    gfsi_rpc_stream_start(stream, &open_op, 1, &stream->open_tag);
    stream->may_send = true;
    if (stream->state == GFSI_STREAM_OPENING) {
        stream->state = GFSI_STREAM_OPEN;
    }
    gfsi_rpc_stream_receive(stream);
    gfsi_rpc_stream_pump(stream);
}

/* A stream that never started: its gRPC call goes to the refusal. */
static void drop(struct gfs_rpc_stream *stream)
{
    if (stream == NULL) {
        return;
    }
    pthread_mutex_lock(&stream->mutex);
    stream->grpc = NULL;
    gfsi_rpc_stream_release(stream);
    pthread_mutex_unlock(&stream->mutex);
    gfs_rpc_stream_unref(stream);
}

void gfsi_rpc_stream_accept(struct gfs_rpc_server *server, struct gfsi_rpc_method *method,
                            const struct gfsi_rpc_incoming *incoming)
{
    struct gfs_rpc_stream *stream = stream_make(server, method, incoming);
    if (stream == NULL || !link_stream(server, method, stream)) {
        drop(stream);
        gfsi_rpc_call_refuse(server, incoming, GRPC_STATUS_RESOURCE_EXHAUSTED,
                             "too many streams are open");
        return;
    }

    const int rc = method->stream.on_open(stream, method->user, &stream->user);
    if (rc < 0) {
        unlink_stream(stream);
        drop(stream);
        gfsi_rpc_call_refuse(server, incoming, gfs_err_to_grpc(rc), gfs_err_string(rc));
        return;
    }
    start(stream);
}

/* Whether the client has yet to send its first message. */
static bool is_silent(struct gfs_rpc_stream *stream)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&stream->mutex);

    return stream->plain && !stream->heard && !stream->finishing &&
           stream->state == GFSI_STREAM_OPEN;
}

int64_t gfsi_rpc_streams_tick(void *arg)
{
    struct gfs_rpc_server *server = arg;
    const int64_t look_at = atomic_load(&server->look_at);
    const int64_t now = look_at == INT64_MAX ? 0 : gfs_clock_mono();

    if (now < look_at) {
        return look_at;
    }

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&server->mutex);
    struct gfs_rpc_stream *stream;
    int64_t next = INT64_MAX;

    LIST_FOREACH(stream, &server->streams, link)
    {
        if (!is_silent(stream)) {
            continue;
        }
        if (stream->opened + SILENT_NS <= now) {
            gfsi_rpc_stream_finish(stream, GRPC_STATUS_DEADLINE_EXCEEDED,
                                   "no request message came");
        } else if (stream->opened + SILENT_NS < next) {
            next = stream->opened + SILENT_NS;
        }
    }
    atomic_store(&server->look_at, next);
    return next;
}

void gfsi_rpc_stream_close_all(struct gfs_rpc_server *server)
{
    /* The state keeps new ones out; a stream leaves the list only through its close. */
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&server->mutex);
    for (struct gfs_rpc_stream *s = LIST_FIRST(&server->streams); s != NULL;
         s = LIST_NEXT(s, link)) {
        if (s->method->drain != NULL) {
            s->method->drain(s);
        } else {
            gfsi_rpc_stream_fail(s, true);
        }
    }
}
