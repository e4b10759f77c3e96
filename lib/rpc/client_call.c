/* Calls of the client. A call travels on the shared stream when that takes it (mux_client.c), else
 * as a unary gRPC call of its own. Both end on the channel's thread; a synchronous caller waits for
 * it. */
#include "mux_priv.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include <gfs/base/assert.h>
#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/log.h>

#define N_OPS 6

/* ---- the end of a call ---- */

void gfsi_rpc_client_call_end(struct gfsi_rpc_client_call *call)
{
    struct gfs_rpc_channel *channel = call->channel;
    free(GFS_TAKE_PTR(call->partial));
    if (call->done == NULL) {
        gfsi_rpc_tsan_release(call);
        sem_post(&call->answered); /* the caller may free the call at once */
        return;
    }
    call->done(call->arg, &call->result, call->response);
    free(call);
    gfsi_rpc_channel_leave_async(channel);
}

void gfsi_rpc_client_call_parse(struct gfsi_rpc_client_call *call, const char *error_name,
                                const uint8_t *bytes, size_t len)
{
    struct gfs_rpc_result *result = &call->result;
    /* The server cancels a call at its deadline, and that may arrive before this side's timer has fired. */
    if (result->grpc_status == GRPC_STATUS_CANCELLED && gfs_clock_mono() >= call->deadline) {
        result->grpc_status = GRPC_STATUS_DEADLINE_EXCEEDED;
        snprintf(result->text, sizeof(result->text), "Deadline Exceeded");
    }
    result->code = gfsi_rpc_code_of_status(result->grpc_status, error_name);
    if (result->code < 0) {
        return;
    }
    struct gfsi_rpc_budget budget;
    gfsi_rpc_budget_init(&budget, call->channel->max_message);
    call->response = bytes != NULL
                         ? protobuf_c_message_unpack(call->output, &budget.allocator, len, bytes)
                         : NULL;
    if (call->response == NULL) {
        result->code = GFS_EPROTO;
        snprintf(result->text, sizeof(result->text), "the answer of %s does not parse",
                 call->channel->target);
    }
}

/* ---- a gRPC call of its own ---- */

static void unary_fini(struct gfsi_rpc_client_call *call)
{
    grpc_byte_buffer_destroy(call->request);
    grpc_byte_buffer_destroy(call->answer);
    grpc_metadata_array_destroy(&call->initial);
    grpc_metadata_array_destroy(&call->trailing);
    grpc_slice_unref(call->details);
}

static void unary_completed(struct gfsi_rpc_tag *tag, bool ok)
{
    (void)ok; /* receiving the status always succeeds */
    struct gfsi_rpc_client_call *call =
        gfsi_rpc_container_of(tag, struct gfsi_rpc_client_call, tag);
    struct gfs_rpc_channel *channel = call->channel;
    struct gfs_rpc_result *result = &call->result;
    char error_name[32];
    result->grpc_status = (int)call->status;
    gfsi_rpc_metadata_find(&call->trailing, GFS_RPC_KEY_LEADER, result->leader,
                           sizeof(result->leader));
    gfsi_rpc_metadata_find(&call->trailing, GFS_RPC_KEY_ERROR, error_name, sizeof(error_name));
    gfsi_rpc_slice_text(call->details, result->text, sizeof(result->text));
    gfsi_rpc_channel_check_level(channel, &call->inflight, &result->grpc_status, result->text,
                                 sizeof(result->text));
    grpc_slice bytes = grpc_empty_slice();
    const bool whole = call->answer != NULL && gfsi_rpc_bytes_flatten(call->answer, &bytes);
    gfsi_rpc_client_call_parse(call, error_name, whole ? GRPC_SLICE_START_PTR(bytes) : NULL,
                               GRPC_SLICE_LENGTH(bytes));
    grpc_slice_unref(bytes);
    gfsi_rpc_channel_end(channel, &call->inflight);
    unary_fini(call);

    if (result->grpc_status == GRPC_STATUS_UNAVAILABLE) {
        result->certificates =
            gfsi_rpc_channel_explain(channel, result->text, sizeof(result->text));
        gfsi_rpc_channel_reconnect(channel);
    } else if (channel->mux != NULL && result->code == 0) {
        gfsi_rpc_mux_note_answer(channel->mux);
    }
    gfsi_rpc_client_call_end(call);
}

/* Everything of a unary call is one batch. An answer may free `call` before this returns. */
static void unary_start(struct gfsi_rpc_client_call *call)
{
    grpc_call *grpc = call->inflight.grpc;
    grpc_op ops[N_OPS] = {
        {.op = GRPC_OP_SEND_INITIAL_METADATA},  {.op = GRPC_OP_SEND_MESSAGE},
        {.op = GRPC_OP_SEND_CLOSE_FROM_CLIENT}, {.op = GRPC_OP_RECV_INITIAL_METADATA},
        {.op = GRPC_OP_RECV_MESSAGE},           {.op = GRPC_OP_RECV_STATUS_ON_CLIENT}};
    char id[9];
    snprintf(id, sizeof(id), "%08" PRIx32, gfs_log_request());
    grpc_metadata request_id = {.key = grpc_slice_from_static_string(GFSI_RPC_KEY_REQUEST),
                                .value = grpc_slice_from_copied_string(id)};
    ops[0].data.send_initial_metadata.metadata = &request_id;
    ops[0].data.send_initial_metadata.count = gfs_log_request() != 0 ? 1 : 0;
    if (call->channel->wait_for_ready) {
        ops[0].flags = GRPC_INITIAL_METADATA_WAIT_FOR_READY |
                       GRPC_INITIAL_METADATA_WAIT_FOR_READY_EXPLICITLY_SET;
    }
    ops[1].data.send_message.send_message = call->request;
    ops[3].data.recv_initial_metadata.recv_initial_metadata = &call->initial;
    ops[4].data.recv_message.recv_message = &call->answer;
    ops[5].data.recv_status_on_client.trailing_metadata = &call->trailing;
    ops[5].data.recv_status_on_client.status = &call->status;
    ops[5].data.recv_status_on_client.status_details = &call->details;
    const grpc_call_error rc =
        grpc_call_start_batch(grpc, ops, N_OPS, gfsi_rpc_tag_arm(&call->tag), NULL);
    GFS_ASSERT_EQ(rc, GRPC_CALL_OK);
    grpc_slice_unref(request_id.value);
}

static int unary_begin(struct gfsi_rpc_client_call *call, const char *path,
                       const ProtobufCMessage *request, struct gfs_err *err)
{
    call->request = gfsi_rpc_pack(request);
    call->details = grpc_empty_slice();
    grpc_metadata_array_init(&call->initial);
    grpc_metadata_array_init(&call->trailing);
    call->tag.fn = unary_completed;
    const int rc =
        gfsi_rpc_channel_begin(call->channel, &call->inflight, path, call->deadline, err);
    if (rc < 0) {
        unary_fini(call);
        return rc;
    }
    unary_start(call);
    return 0;
}

/* ---- both ---- */

/* 0: the call will end. */
static int begin(struct gfsi_rpc_client_call *call, const ProtobufCServiceDescriptor *service,
                 const char *name, const ProtobufCMessage *request, struct gfs_err *err)
{
    const ProtobufCMethodDescriptor *method =
        protobuf_c_service_descriptor_get_method_by_name(service, name);
    if (method == NULL || method->input != request->descriptor) {
        return gfs_err_set(err, GFS_EINVAL, "service %s has no method %s that takes a %s",
                           service->name, name, request->descriptor->name);
    }
    char path[GFS_RPC_METHOD_MAX];
    const int len = snprintf(path, sizeof(path), "/%s/%s", service->name, name);
    if (len < 0 || (size_t)len >= sizeof(path)) {
        return gfs_err_set(err, GFS_ENAMETOOLONG, "method name %s is too long", name);
    }
    call->output = method->output;
    if (call->channel->mux != NULL && gfsi_rpc_mux_begin(call->channel->mux, call, path, request)) {
        return 0;
    }
    return unary_begin(call, path, request, err);
}

/* gRPC watches the deadlines of unary calls; those on the shared stream are watched here. */
static void wait(struct gfsi_rpc_client_call *call)
{
    struct gfsi_rpc_mux *mux = call->channel->mux;
    const struct timespec until = {.tv_sec = call->deadline / GFS_NS_PER_S,
                                   .tv_nsec = call->deadline % GFS_NS_PER_S};
    int rc;
    do {
        rc = mux == NULL || call->deadline == GFS_RPC_NO_DEADLINE
                 ? sem_wait(&call->answered)
                 : sem_clockwait(&call->answered, CLOCK_MONOTONIC, &until);
    } while (rc < 0 && errno == EINTR);

    if (rc < 0) {
        gfsi_rpc_mux_end_late(mux, call);
        while (sem_wait(&call->answered) < 0) { /* posted, or about to be */
        }
    }
    gfsi_rpc_tsan_acquire(call);
}

int gfs_rpc_call_sync_result(struct gfs_rpc_channel *channel,
                             const ProtobufCServiceDescriptor *service, const char *method,
                             const ProtobufCMessage *request, ProtobufCMessage **out_response,
                             int64_t deadline, struct gfs_rpc_result *result, struct gfs_err *err)
{
    GFS_ASSERT(!gfsi_rpc_loop_is_current(&channel->loop));
    struct gfsi_rpc_client_call call = {.channel = channel, .deadline = deadline};
    sem_init(&call.answered, 0, 0);
    int rc = begin(&call, service, method, request, err);
    if (rc == 0) {
        wait(&call);
        rc = call.result.code;
        if (rc < 0 && call.result.grpc_status == GRPC_STATUS_UNAVAILABLE) {
            gfs_err_set(err, rc, "%s: %s", channel->target, call.result.text);
        } else if (rc < 0) {
            gfs_err_set(err, rc, "%s", call.result.text);
        }
    }
    sem_destroy(&call.answered);
    call.result.code = rc;

    if (result != NULL) {
        *result = call.result;
    }
    if (rc == 0) {
        *out_response = call.response;
    }
    return rc;
}

int gfs_rpc_call_async(struct gfs_rpc_channel *channel, const ProtobufCServiceDescriptor *service,
                       const char *method, const ProtobufCMessage *request, int64_t deadline,
                       gfs_rpc_done done, void *arg, struct gfs_err *err)
{
    struct gfsi_rpc_client_call *call = malloc(sizeof(*call));
    if (call == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }
    int rc = gfsi_rpc_channel_enter_async(channel, err);
    if (rc < 0) {
        free(call);
        return rc;
    }
    *call = (struct gfsi_rpc_client_call){
        .channel = channel, .deadline = deadline, .done = done, .arg = arg};
    rc = begin(call, service, method, request, err);
    if (rc < 0) {
        free(call);
        gfsi_rpc_channel_leave_async(channel);
    }
    return rc;
}
