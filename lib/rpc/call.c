/* What every call on the server has in common: see call_priv.h. */
#include "call_priv.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <gfs/base/assert.h>
#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/log.h>

void gfsi_rpc_call_init(struct gfs_rpc_call *call, const struct gfsi_rpc_carrier *carrier,
                        struct gfs_rpc_server *server, struct gfsi_rpc_method *method,
                        const struct gfs_rpc_caller *caller, uint32_t request_id)
{
    call->carrier = carrier;
    call->server = server;
    call->method = method;
    call->caller = *caller;
    call->request_id = request_id;
    call->started = gfs_clock_mono();
    call->refs = 1;
    gfsi_rpc_budget_init(&call->budget, server->max_message);
    pthread_mutex_init(&call->mutex, NULL);
}

static void call_free(struct gfs_rpc_call *call)
{
    struct gfs_rpc_server *server = call->server;
    const uint64_t host = call->caller.host;
    if (call->release != NULL) {
        call->release(call->cancel_arg);
    }
    pthread_mutex_destroy(&call->mutex);
    free(call->leader);
    call->carrier->free(call);
    gfsi_rpc_server_leave(server, host);
}

void gfsi_rpc_call_unref(struct gfs_rpc_call *call)
{
    pthread_mutex_lock(&call->mutex);
    const bool last = --call->refs == 0;
    pthread_mutex_unlock(&call->mutex);
    if (last) {
        call_free(call);
    }
}

ProtobufCMessage *gfsi_rpc_parse(const struct gfs_rpc_server *server,
                                 const ProtobufCMessageDescriptor *descriptor, const uint8_t *bytes,
                                 size_t len, struct gfsi_rpc_budget *budget, char *text,
                                 size_t size)
{
    const bool utf8 = server->strict_text;
    const char *field;

    snprintf(text, size, "the request does not parse");
    if (gfsi_rpc_text_check(descriptor, bytes, len, utf8, &field)) {
        return protobuf_c_message_unpack(descriptor, &budget->allocator, len, bytes);
    }
    if (field != NULL) {
        snprintf(text, size, "%.64s %s", field,
                 utf8 ? "is not plain UTF-8 text" : "has a NUL inside");
    }
    return NULL;
}

void gfsi_rpc_call_run(struct gfs_rpc_call *call, const uint8_t *bytes, size_t len)
{
    const uint32_t before = gfs_log_set_request(call->request_id);
    char text[128];
    call->request = gfsi_rpc_parse(call->server, call->method->input, bytes, len, &call->budget,
                                   text, sizeof(text));
    if (call->request == NULL) {
        gfs_rpc_fail_status(call, GRPC_STATUS_INVALID_ARGUMENT, text);
    } else if (gfs_rpc_call_cancelled(call)) {
        gfs_rpc_fail(call, GFS_ECANCELLED, NULL);
    } else {
        call->method->handler(call, call->request, call->method->user);
    }
    gfs_log_set_request(before); /* the call may be gone */
}

void gfsi_rpc_call_close(struct gfs_rpc_call *call)
{
    pthread_mutex_lock(&call->mutex);
    void (*on_cancel)(struct gfs_rpc_call *, void *) = NULL;
    if (!call->closed && !call->replied) {
        on_cancel = call->on_cancel;
        gfs_metric_add(call->method->errors, 1);
    }
    call->closed = true;
    pthread_mutex_unlock(&call->mutex);

    if (on_cancel != NULL) {
        on_cancel(call, call->cancel_arg);
    }
}

/* ---- the reply ---- */

static bool is_failure(const struct gfs_rpc_call *call, int code)
{
    const struct gfs_rpc_server *server = call->server;

    return code < 0 &&
           (server->is_ordinary == NULL || !server->is_ordinary(call->method->path, code));
}

/* Ends the handler's hold on the call. Without a carrier nothing of gRPC is touched: the library
 * may be shut down already. */
static void finish(struct gfs_rpc_call *call, const struct gfsi_rpc_reply *reply, int code)
{
    pthread_mutex_lock(&call->mutex);
    GFS_ASSERT(!call->replied);
    call->replied = true;
    ProtobufCMessage *request = GFS_TAKE_PTR(call->request);
    if (!call->closed) {
        gfs_metric_observe(call->method->seconds, gfs_clock_mono() - call->started);
        if (is_failure(call, code)) {
            gfs_metric_add(call->method->errors, 1);
        }
        call->carrier->reply(call, reply);
    }
    pthread_mutex_unlock(&call->mutex);

    if (request != NULL) {
        protobuf_c_message_free_unpacked(request, &call->budget.allocator);
    }
    gfsi_rpc_waits_trim(&call->server->waits);
    gfsi_rpc_call_unref(call);
}

void gfs_rpc_reply(struct gfs_rpc_call *call, const ProtobufCMessage *response)
{
    GFS_ASSERT(response->descriptor == call->method->output);
    const size_t size = protobuf_c_message_get_packed_size(response);
    if (size > call->server->max_message) {
        char text[128];
        snprintf(text, sizeof(text), "the response has %zu bytes, the limit is %zu", size,
                 call->server->max_message);
        gfs_rpc_fail_status(call, GRPC_STATUS_RESOURCE_EXHAUSTED, text);
        return;
    }
    const struct gfsi_rpc_reply reply = {.response = response, .response_size = size, .text = ""};
    finish(call, &reply, 0);
}

void gfs_rpc_fail(struct gfs_rpc_call *call, int code, const char *text)
{
    GFS_ASSERT_LT(code, 0);
    const struct gfsi_rpc_reply reply = {
        .grpc_status = gfs_err_to_grpc(code),
        .text = text != NULL ? text : gfs_err_string(code),
        .error_name = gfs_err_name(code),
    };
    finish(call, &reply, code);
}

void gfs_rpc_fail_err(struct gfs_rpc_call *call, int code, const struct gfs_err *err)
{
    gfs_rpc_fail(call, code, gfs_err_text(err, code));
}

void gfs_rpc_fail_status(struct gfs_rpc_call *call, int grpc_status, const char *text)
{
    GFS_ASSERT_LT(0, grpc_status);
    const struct gfsi_rpc_reply reply = {
        .grpc_status = grpc_status,
        .text = text != NULL ? text : gfs_rpc_status_name(grpc_status),
    };
    finish(call, &reply, gfs_err_from_grpc(grpc_status));
}

/* ---- accessors ---- */

int gfs_rpc_call_set_leader(struct gfs_rpc_call *call, const char *address)
{
    if (strlen(address) >= GFS_RPC_LEADER_MAX ||
        !grpc_header_nonbin_value_is_legal(grpc_slice_from_static_string(address))) {
        return GFS_EINVAL;
    }
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&call->mutex);
    free(call->leader);
    call->leader = strdup(address);
    return call->leader != NULL ? 0 : GFS_ENOMEM;
}

int64_t gfs_rpc_call_deadline(const struct gfs_rpc_call *call)
{
    return call->caller.deadline;
}

bool gfs_rpc_call_cancelled(const struct gfs_rpc_call *call)
{
    struct gfs_rpc_call *c = (struct gfs_rpc_call *)(uintptr_t)call;
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&c->mutex);
    return c->closed ||
           (c->caller.deadline != GFS_RPC_NO_DEADLINE && gfs_clock_mono() >= c->caller.deadline);
}

void gfs_rpc_call_on_cancel(struct gfs_rpc_call *call,
                            void (*on_cancel)(struct gfs_rpc_call *call, void *arg),
                            void (*release)(void *arg), void *arg)
{
    pthread_mutex_lock(&call->mutex);
    GFS_ASSERT(call->on_cancel == NULL && !call->replied);
    call->on_cancel = on_cancel;
    call->release = release;
    call->cancel_arg = arg;
    const bool now = call->closed;
    call->refs += now ? 1 : 0;
    pthread_mutex_unlock(&call->mutex);

    if (now) {
        on_cancel(call, arg);
        gfsi_rpc_call_unref(call);
    }
}

uint32_t gfs_rpc_call_request(const struct gfs_rpc_call *call)
{
    return call->request_id;
}

unsigned gfs_rpc_call_role(const struct gfs_rpc_call *call)
{
    return call->caller.role;
}

uint64_t gfs_rpc_call_host(const struct gfs_rpc_call *call)
{
    return call->caller.host;
}

const struct gfs_rpc_caller *gfs_rpc_call_caller(const struct gfs_rpc_call *call)
{
    return &call->caller;
}

const char *gfs_rpc_call_method(const struct gfs_rpc_call *call)
{
    return call->method->path;
}
