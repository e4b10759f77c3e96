/* Streams as the client sees them. */
#include "stream_priv.h"

#include <gfs/base/auto.h>

static void on_closed(struct gfs_rpc_stream *stream)
{
    struct gfs_rpc_channel *channel = stream->channel;
    gfsi_rpc_channel_end(channel, &stream->inflight);
    if (stream->code == GFS_EUNAVAIL) {
        gfsi_rpc_channel_reconnect(channel);
    }
    stream->on_close(stream, stream->user, stream->code, stream->text);
    gfsi_rpc_channel_leave_async(channel);
}

/* The server's initial metadata, or the end of a call that got none. */
static void open_completed(struct gfsi_rpc_tag *tag, bool ok)
{
    struct gfs_rpc_stream *stream = gfsi_rpc_container_of(tag, struct gfs_rpc_stream, open_tag);
    char mark[8];
    gfsi_rpc_metadata_find(&stream->initial, GFSI_STREAM_ACCEPTED, mark, sizeof(mark));
    const bool accepted = ok && mark[0] != '\0';

    pthread_mutex_lock(&stream->mutex);
    const bool open = accepted && stream->state == GFSI_STREAM_OPENING;
    if (open) {
        stream->state = GFSI_STREAM_OPEN;
    }
    pthread_mutex_unlock(&stream->mutex);

    if (open) {
        if (stream->on_open != NULL) {
            stream->on_open(stream, stream->user);
        }
        pthread_mutex_lock(&stream->mutex);
        gfsi_rpc_stream_receive(stream);
        pthread_mutex_unlock(&stream->mutex);
    }
    gfsi_rpc_stream_op_done(stream);
}

/* The status, with which every call ends. */
static void close_completed(struct gfsi_rpc_tag *tag, bool ok)
{
    (void)ok;
    struct gfs_rpc_stream *stream = gfsi_rpc_container_of(tag, struct gfs_rpc_stream, close_tag);
    char error_name[32];
    gfsi_rpc_metadata_find(&stream->trailing, GFS_RPC_KEY_ERROR, error_name, sizeof(error_name));
    gfsi_rpc_slice_text(stream->details, stream->text, sizeof(stream->text));
    int status = (int)stream->status;
    gfsi_rpc_channel_check_level(stream->channel, &stream->inflight, &status, stream->text,
                                 sizeof(stream->text));
    gfsi_rpc_channel_explain(stream->channel, stream->text, sizeof(stream->text));
    pthread_mutex_lock(&stream->channel->mutex);
    const bool channel_closed = stream->channel->closed;
    pthread_mutex_unlock(&stream->channel->mutex);

    pthread_mutex_lock(&stream->mutex);
    stream->code = gfsi_rpc_code_of_status(status, error_name);
    if (stream->closed_here || channel_closed) {
        stream->code = GFS_ECANCELLED;
    } else if (stream->code == 0 || stream->code == GFS_ECANCELLED) {
        /* The server ended or reset it: for the user the peer is gone. */
        stream->code = GFS_EUNAVAIL;
    }
    if (stream->state < GFSI_STREAM_CLOSING) {
        stream->state = GFSI_STREAM_CLOSING;
    }
    pthread_mutex_unlock(&stream->mutex);
    gfsi_rpc_stream_op_done(stream);
}

/* Opens the gRPC call, under the stream's mutex: callbacks wait for it. */
static void start(struct gfs_rpc_stream *stream)
{
    grpc_op open_ops[2] = {{.op = GRPC_OP_SEND_INITIAL_METADATA},
                           {.op = GRPC_OP_RECV_INITIAL_METADATA}};
    if (stream->channel->wait_for_ready) {
        open_ops[0].flags = GRPC_INITIAL_METADATA_WAIT_FOR_READY |
                            GRPC_INITIAL_METADATA_WAIT_FOR_READY_EXPLICITLY_SET;
    }
    open_ops[1].data.recv_initial_metadata.recv_initial_metadata = &stream->initial;
    grpc_op close_op = {.op = GRPC_OP_RECV_STATUS_ON_CLIENT};
    close_op.data.recv_status_on_client.trailing_metadata = &stream->trailing;
    close_op.data.recv_status_on_client.status = &stream->status;
    close_op.data.recv_status_on_client.status_details = &stream->details;

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&stream->mutex);
    gfsi_rpc_stream_start(stream, open_ops, 2, &stream->open_tag);
    gfsi_rpc_stream_start(stream, &close_op, 1, &stream->close_tag);
    stream->may_send = true;
}

int gfs_rpc_stream_open(struct gfs_rpc_channel *channel, const char *method,
                        const struct gfs_rpc_stream_opts *opts,
                        const struct gfs_rpc_stream_client *callbacks, void *user,
                        struct gfs_rpc_stream **out, struct gfs_err *err)
{
    int rc = gfsi_rpc_channel_enter_async(channel, err);
    if (rc < 0) {
        return rc;
    }
    struct gfs_rpc_stream *stream = gfsi_rpc_stream_new(opts, channel->max_message);
    if (stream == NULL) {
        gfsi_rpc_channel_leave_async(channel);
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }
    stream->channel = channel;
    stream->user = user;
    stream->on_open = callbacks->on_open;
    stream->on_message = callbacks->on_message;
    stream->on_close = callbacks->on_close;
    stream->closed = on_closed;
    stream->open_tag.fn = open_completed;
    stream->close_tag.fn = close_completed;

    rc = gfsi_rpc_channel_begin(channel, &stream->inflight, method, GFS_RPC_NO_DEADLINE, err);
    if (rc < 0) {
        gfs_rpc_stream_unref(stream);
        gfsi_rpc_channel_leave_async(channel);
        return rc;
    }
    stream->grpc = stream->inflight.grpc;
    grpc_call_ref(stream->grpc);
    stream->refs++; /* the caller's */

    *out = stream;
    start(stream);
    return 0;
}
