/* Calls that share one stream, on the server: frames become calls, replies become frames. A
 * stream's callbacks run one at a time, so do the handlers of its calls; replies come from any
 * thread. */
#include "call_priv.h"
#include "level_priv.h"
#include "mux_wire.h"
#include "stream_priv.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>

#define STREAMS_MAX 16384 /* one for each connection (accept.c) */
#define OF_HOST_MAX 2048
#define TEXT_MAX    1024u /* bytes of an error's text */

/* Replies a client may leave unread before it is not listened to any more. */
#define HOLD_BYTES (1u << 20)

/* The same before answers to what it asked already are refused. */
#define UNREAD_BYTES (64u << 20)

struct session {
    struct gfs_rpc_server *server;
    struct gfs_rpc_stream *stream; /* a reference */

    pthread_mutex_t mutex; /* all below; taken behind a call's mutex, before the stream's */
    unsigned refs;         /* the open stream, each call object */
    bool draining;
    LIST_HEAD(, mux_call) calls; /* those to answer */
};

struct mux_call {
    struct gfs_rpc_call base;
    struct session *session;
    uint32_t id;
    bool linked; /* in session->calls, which then has a reference */
    LIST_ENTRY(mux_call) link;
};

static void session_unref(struct session *session)
{
    pthread_mutex_lock(&session->mutex);
    const bool last = --session->refs == 0;
    pthread_mutex_unlock(&session->mutex);
    if (last) {
        gfs_rpc_stream_unref(session->stream);
        pthread_mutex_destroy(&session->mutex);
        free(session);
    }
}

/* ---- sending ---- */

/* Whether other calls wait for their replies: those often come together. */
static bool has_others(struct session *session)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&session->mutex);
    const struct mux_call *first = LIST_FIRST(&session->calls);
    return first != NULL && LIST_NEXT(first, link) != NULL;
}

/* If there is no memory for a reply, the stream ends, so that its client does not wait for ever. */
static void send_frame(struct session *session, const struct gfsi_rpc_mux_frame *frame,
                       const ProtobufCMessage *response, size_t size)
{
    const int rc = gfsi_rpc_mux_send(session->stream, frame, response, size, has_others(session));
    if (rc < 0 && rc != GFS_EUNAVAIL) {
        gfs_rpc_stream_close(session->stream);
    }
}

static void refuse(struct session *session, uint32_t id, int grpc_status, const char *text)
{
    const struct gfsi_rpc_mux_frame frame = {.kind = GFSI_MUX_REPLY,
                                             .id = id,
                                             .status = (uint8_t)grpc_status,
                                             .body = (const uint8_t *)text,
                                             .body_len = strlen(text)};
    send_frame(session, &frame, NULL, 0);
}

static void send_long(struct session *session, struct gfsi_rpc_mux_frame *frame,
                      const struct gfsi_rpc_reply *reply)
{
    uint8_t *bytes gfs_auto_free = malloc(reply->response_size);
    if (bytes == NULL) {
        refuse(session, frame->id, GRPC_STATUS_RESOURCE_EXHAUSTED, "out of memory");
        return;
    }
    size_t left = protobuf_c_message_pack(reply->response, bytes);
    frame->body = bytes;
    while (left > 0) {
        frame->body_len = left < GFSI_MUX_BODY_MAX ? left : GFSI_MUX_BODY_MAX;
        left -= frame->body_len;
        frame->flags = left > 0 ? GFSI_MUX_MORE : 0;
        send_frame(session, frame, NULL, 0);
        frame->body += frame->body_len;
        frame->n_trailers = 0;
    }
}

static void add_trailer(struct gfsi_rpc_mux_frame *frame, const char *key, const char *value)
{
    frame->trailers[frame->n_trailers++] = (struct gfsi_rpc_mux_trailer){
        .key = key, .key_len = strlen(key), .value = value, .value_len = strlen(value)};
}

/* Under the mutex of a call that is in the list or was. Whether it was. */
static bool unlink_call(struct mux_call *call)
{
    if (!call->linked) {
        return false;
    }
    call->linked = false;
    LIST_REMOVE(call, link);
    return true;
}

static void carrier_reply(struct gfs_rpc_call *base, const struct gfsi_rpc_reply *reply)
{
    struct mux_call *call = gfsi_rpc_container_of(base, struct mux_call, base);
    struct session *session = call->session;
    struct gfsi_rpc_mux_frame frame = {
        .kind = GFSI_MUX_REPLY, .id = call->id, .status = (uint8_t)reply->grpc_status};
    if (base->leader != NULL) {
        add_trailer(&frame, GFS_RPC_KEY_LEADER, base->leader);
    }
    if (reply->error_name != NULL) {
        add_trailer(&frame, GFS_RPC_KEY_ERROR, reply->error_name);
    }

    if (reply->response == NULL) {
        frame.body = (const uint8_t *)reply->text;
        frame.body_len = strnlen(reply->text, TEXT_MAX);
        send_frame(session, &frame, NULL, 0);
    } else if (gfsi_rpc_stream_unread(session->stream) > UNREAD_BYTES) {
        refuse(session, call->id, GRPC_STATUS_RESOURCE_EXHAUSTED, "the client does not read");
    } else if (reply->response_size <= GFSI_MUX_BODY_MAX) {
        send_frame(session, &frame, reply->response, reply->response_size);
    } else {
        send_long(session, &frame, reply);
    }

    /* Behind the send: the last reply ends a stream that is drained. */
    pthread_mutex_lock(&session->mutex);
    if (unlink_call(call)) {
        base->refs--; /* the list's; the handler's is still there */
    }
    const bool drained = session->draining && LIST_EMPTY(&session->calls);
    pthread_mutex_unlock(&session->mutex);
    if (drained) {
        gfsi_rpc_stream_finish(session->stream, GRPC_STATUS_OK, "");
    }
}

static void carrier_free(struct gfs_rpc_call *base)
{
    struct mux_call *call = gfsi_rpc_container_of(base, struct mux_call, base);
    session_unref(call->session);
    free(call);
}

/* ---- calls ---- */

static struct mux_call *call_new(struct session *session, struct gfsi_rpc_method *method,
                                 const struct gfsi_rpc_mux_frame *frame)
{
    static const struct gfsi_rpc_carrier carrier = {.reply = carrier_reply, .free = carrier_free};
    struct mux_call *call = calloc(1, sizeof(*call));
    if (call == NULL) {
        return NULL;
    }
    const int64_t now = gfs_clock_mono();
    const int64_t deadline =
        frame->timeout_ns == 0 || frame->timeout_ns > (uint64_t)(GFS_RPC_NO_DEADLINE - now)
            ? GFS_RPC_NO_DEADLINE
            : now + (int64_t)frame->timeout_ns;
    struct gfs_rpc_caller caller = session->stream->caller;
    caller.deadline = deadline;
    gfsi_rpc_call_init(&call->base, &carrier, session->server, method, &caller, frame->request);
    call->session = session;
    call->id = frame->id;
    return call;
}

/* Enters it in the list; false when the stream is being drained. */
static bool link_call(struct session *session, struct mux_call *call)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&session->mutex);
    session->refs++;
    if (session->draining) {
        return false;
    }
    call->linked = true;
    call->base.refs++; /* no other thread knows it yet */
    LIST_INSERT_HEAD(&session->calls, call, link);
    return true;
}

static void take_call(struct session *session, const struct gfsi_rpc_mux_frame *frame)
{
    struct gfs_rpc_server *server = session->server;
    struct gfsi_rpc_method *method = gfsi_rpc_method_find(server, frame->path, frame->path_len);
    if (method == NULL || method->is_stream) {
        refuse(session, frame->id, GRPC_STATUS_UNIMPLEMENTED, GFSI_RPC_NO_METHOD);
        return;
    }
    char text[GFS_ERR_TEXT_MAX];
    if (!gfsi_rpc_may_call(server, method, session->stream->caller.role, text, sizeof(text))) {
        refuse(session, frame->id, GRPC_STATUS_PERMISSION_DENIED, text);
        return;
    }
    if (!gfsi_rpc_server_enter(server, session->stream->caller.host)) {
        refuse(session, frame->id, GRPC_STATUS_RESOURCE_EXHAUSTED, "too many calls are running");
        return;
    }
    struct mux_call *call = call_new(session, method, frame);
    if (call == NULL) {
        refuse(session, frame->id, GRPC_STATUS_RESOURCE_EXHAUSTED, "out of memory");
        gfsi_rpc_server_leave(server, session->stream->caller.host);
        return;
    }
    if (!link_call(session, call)) {
        gfs_rpc_fail(&call->base, GFS_EUNAVAIL, "the server is stopping");
        return;
    }
    gfsi_rpc_call_run(&call->base, frame->body, frame->body_len);
}

/* The client takes a call back, or has gone (`all`). */
static void cancel_calls(struct session *session, uint32_t id, bool all)
{
    struct mux_call *call;
    bool drained;
    do {
        pthread_mutex_lock(&session->mutex);
        for (call = LIST_FIRST(&session->calls); call != NULL; call = LIST_NEXT(call, link)) {
            if (all || call->id == id) {
                unlink_call(call);
                break;
            }
        }
        drained = session->draining && LIST_EMPTY(&session->calls);
        pthread_mutex_unlock(&session->mutex);
        if (call != NULL) {
            gfsi_rpc_call_close(&call->base);
            gfsi_rpc_call_unref(&call->base);
        }
    } while (all && call != NULL);
    if (drained && !all) {
        gfsi_rpc_stream_finish(session->stream, GRPC_STATUS_OK, "");
    }
}

/* ---- the stream ---- */

static int on_open(struct gfs_rpc_stream *stream, void *user, void **out_stream_user)
{
    struct session *session = calloc(1, sizeof(*session));
    if (session == NULL) {
        return GFS_ENOMEM;
    }
    session->server = user;
    session->stream = gfs_rpc_stream_ref(stream);
    session->refs = 1;
    pthread_mutex_init(&session->mutex, NULL);
    *out_stream_user = session;
    return 0;
}

static void on_message(struct gfs_rpc_stream *stream, void *stream_user, const void *data,
                       size_t len)
{
    struct session *session = stream_user;
    struct gfsi_rpc_mux_frame frame;
    if (!gfsi_rpc_mux_decode(data, len, &frame)) {
        gfs_rpc_stream_close(stream);
        return;
    }
    switch (frame.kind) {
    case GFSI_MUX_CALL: take_call(session, &frame); break;
    case GFSI_MUX_CANCEL: cancel_calls(session, frame.id, false); break;
    case GFSI_MUX_REPLY:
    case GFSI_MUX_GOAWAY: gfs_rpc_stream_close(stream); break;
    }
}

/* Every call that is left is cancelled. */
static void on_close(struct gfs_rpc_stream *stream, void *stream_user, int code, const char *text)
{
    struct session *session = stream_user;
    (void)stream, (void)code, (void)text;

    pthread_mutex_lock(&session->mutex);
    session->draining = true;
    pthread_mutex_unlock(&session->mutex);
    cancel_calls(session, 0, true);
    session_unref(session);
}

/* The client is told to go elsewhere; what runs is answered, and the last answer ends the stream.
 * A stream that is not open yet just ends. */
static void on_drain(struct gfs_rpc_stream *stream)
{
    const struct gfsi_rpc_mux_frame goaway = {.kind = GFSI_MUX_GOAWAY};
    pthread_mutex_lock(&stream->mutex);
    struct session *session = stream->state == GFSI_STREAM_OPEN ? stream->user : NULL;
    pthread_mutex_unlock(&stream->mutex);
    if (session == NULL) {
        gfsi_rpc_stream_fail(stream, true);
        return;
    }

    pthread_mutex_lock(&session->mutex);
    session->draining = true;
    const bool idle = LIST_EMPTY(&session->calls);
    pthread_mutex_unlock(&session->mutex);
    send_frame(session, &goaway, NULL, 0);
    if (idle) {
        gfsi_rpc_stream_finish(stream, GRPC_STATUS_OK, "");
    }
}

int gfsi_rpc_mux_serve(struct gfs_rpc_server *server, struct gfs_err *err)
{
    const struct gfsi_rpc_method method = {
        .path = GFSI_MUX_PATH,
        .roles = ~(unsigned)GFS_RPC_GUEST, /* each call on it is looked at */
        .user = server,
        .is_stream = true,
        .stream = {.on_open = on_open, .on_message = on_message, .on_close = on_close},
        /* Bounded by what is read: see HOLD_BYTES, and max_calls. */
        .stream_opts = {.queue_bytes = SIZE_MAX,
                        .queue_messages = UINT_MAX,
                        .max_message = GFSI_MUX_MESSAGE_MAX,
                        .hold_bytes = HOLD_BYTES},
        .max_streams = STREAMS_MAX,
        .max_of_host = OF_HOST_MAX,
        .drain = on_drain,
    };
    /* Frames must fit; without this method clients make unary calls. */
    return server->max_message < GFSI_MUX_MESSAGE_MAX ? 0
                                                      : gfsi_rpc_method_add(server, &method, err);
}
