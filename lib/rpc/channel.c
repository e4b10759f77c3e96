/* Life of a channel. */
#include "mux_priv.h"
#include "mux_wire.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <grpc/grpc_security.h>

#include <gfs/base/assert.h>
#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/log.h>
#include <gfs/base/str.h>
#include <gfs/rpc/level.h>

#include "identity_priv.h"
#include "level_priv.h"

#define OTHER_LEVEL_QUIET 256 /* refusals until the second one is logged */

static grpc_channel *grpc_channel_make(const char *where, const char *authority, size_t max_message,
                                       struct gfs_rpc_identity *identity)
{
    struct gfsi_rpc_args args;
    gfsi_rpc_args_init(&args, max_message);
    gfsi_rpc_args_str(&args, GRPC_ARG_DEFAULT_AUTHORITY, authority);

    /* Reconnecting is what a failover waits for. The minimum is the time that one attempt may take. */
    gfsi_rpc_args_int(&args, GRPC_ARG_INITIAL_RECONNECT_BACKOFF_MS, 20);
    gfsi_rpc_args_int(&args, GRPC_ARG_MAX_RECONNECT_BACKOFF_MS, 500);
    gfsi_rpc_args_int(&args, GRPC_ARG_MIN_RECONNECT_BACKOFF_MS, GFSI_RPC_ATTEMPT_MS);
    gfsi_rpc_args_int(&args, GRPC_ARG_DNS_MIN_TIME_BETWEEN_RESOLUTIONS_MS, 1000);

    /* Retries are ours, where the deadline and the other masters are known. No proxy stands between
     * the parts of one cluster, whatever the environment says for the web. A channel is one
     * connection: two instances in a process do not share it. */
    gfsi_rpc_args_int(&args, GRPC_ARG_ENABLE_RETRIES, 0);
    gfsi_rpc_args_int(&args, GRPC_ARG_ENABLE_HTTP_PROXY, 0);
    gfsi_rpc_args_int(&args, GRPC_ARG_SERVICE_CONFIG_DISABLE_RESOLUTION, 1);
    gfsi_rpc_args_int(&args, GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);

    /* The server must be a master of this runtime; at which address does not matter. */
    gfsi_rpc_args_str(&args, GRPC_SSL_TARGET_NAME_OVERRIDE_ARG, "master" GFS_RPC_DNS_SUFFIX);

    grpc_channel_credentials *credentials =
        identity != NULL ? identity->for_channel(identity) : grpc_insecure_credentials_create();
    grpc_channel *channel = grpc_channel_create(where, credentials, &args.list);
    grpc_channel_credentials_release(credentials);
    return channel;
}

int gfs_rpc_channel_new(const char *target, const struct gfs_rpc_channel_opts *opts,
                        struct gfs_rpc_channel **out, struct gfs_err *err)
{
    const struct gfs_rpc_channel_opts none = {0};
    if (opts == NULL) {
        opts = &none;
    }
    char where[GFSI_TARGET_MAX], authority[GFSI_TARGET_MAX];
    int rc = gfsi_rpc_target_resolve(target, opts->hosts, where, sizeof(where), authority,
                                     sizeof(authority), err);
    if (rc < 0) {
        return rc;
    }
    struct gfs_rpc_channel *channel = calloc(1, sizeof(*channel));
    if (channel == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }
    if (gfs_str_copy(channel->target, sizeof(channel->target), target) < 0) {
        free(channel);
        return gfs_err_set(err, GFS_ENAMETOOLONG, "address '%.64s...' is too long", target);
    }

    channel->max_message = opts->max_message != 0 ? opts->max_message : GFS_RPC_MAX_MESSAGE;
    channel->wait_for_ready = opts->wait_for_ready;
    channel->watch_tag.fn = gfsi_rpc_connection_changed;
    channel->max_async = opts->max_async != 0 ? opts->max_async : 1024;
    if (opts->multiplex && channel->max_message >= GFSI_MUX_MESSAGE_MAX) {
        channel->mux = gfsi_rpc_mux_new(channel);
    }
    channel->identity = gfs_rpc_identity_ref(opts->identity);
    gfs_rpc_init();
    rc = gfsi_rpc_loop_init(&channel->loop, err);
    if (rc < 0) {
        gfs_rpc_shutdown();
        gfs_rpc_identity_unref(channel->identity);
        gfsi_rpc_mux_free(channel->mux);
        free(channel);
        return rc;
    }
    if (channel->mux != NULL) {
        channel->loop.tick = gfsi_rpc_mux_tick;
        channel->loop.tick_arg = channel->mux;
    }
    channel->grpc = grpc_channel_make(where, opts->authority != NULL ? opts->authority : authority,
                                      channel->max_message, opts->identity);
    pthread_mutex_init(&channel->mutex, NULL);
    pthread_cond_init(&channel->idle, NULL);
    *out = channel;
    return 0;
}

void gfs_rpc_channel_close(struct gfs_rpc_channel *channel)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&channel->mutex);
    channel->closed = true;
    for (struct gfsi_rpc_inflight *i = LIST_FIRST(&channel->inflight); i != NULL;
         i = LIST_NEXT(i, link)) {
        grpc_call_cancel(i->grpc, NULL);
    }
}

struct gfs_rpc_channel *gfs_rpc_channel_free(struct gfs_rpc_channel *channel)
{
    if (channel == NULL) {
        return NULL;
    }
    GFS_ASSERT(!gfsi_rpc_loop_is_current(&channel->loop));
    gfs_rpc_channel_close(channel);

    pthread_mutex_lock(&channel->mutex);
    while (channel->n_async > 0) {
        pthread_cond_wait(&channel->idle, &channel->mutex);
    }
    GFS_ASSERT(LIST_EMPTY(&channel->inflight));
    pthread_mutex_unlock(&channel->mutex);

    grpc_channel_destroy(channel->grpc); /* ends a watch, for which the loop waits */
    gfsi_rpc_loop_fini(&channel->loop);
    gfsi_rpc_mux_free(channel->mux);
    gfs_rpc_identity_unref(channel->identity);
    gfs_rpc_shutdown();
    pthread_mutex_destroy(&channel->mutex);
    pthread_cond_destroy(&channel->idle);
    free(channel);
    return NULL;
}

int gfsi_rpc_channel_start_thread(struct gfs_rpc_channel *channel, struct gfs_err *err)
{
    return channel->loop.n_threads > 0 ? 0 : gfsi_rpc_loop_start(&channel->loop, 1, "client", err);
}

int gfsi_rpc_channel_begin(struct gfs_rpc_channel *channel, struct gfsi_rpc_inflight *inflight,
                           const char *path, int64_t deadline, struct gfs_err *err)
{
    /* gRPC would start such a call, and might even get its answer before it looks at the clock. */
    if (deadline <= gfs_clock_mono()) {
        return gfs_err_set(err, GFS_ETIMEOUT, "the deadline passed before the call to %s",
                           channel->target);
    }

    char wire_path[GFSI_RPC_WIRE_PATH_MAX];
    inflight->has_level = gfsi_rpc_level_add(path, wire_path);

    grpc_slice method = grpc_slice_from_copied_string(wire_path);
    grpc_call *call =
        grpc_channel_create_call(channel->grpc, NULL, GRPC_PROPAGATE_DEFAULTS, channel->loop.cq,
                                 method, NULL, gfsi_rpc_deadline_to_gpr(deadline), NULL);
    grpc_slice_unref(method);

    pthread_mutex_lock(&channel->mutex);
    int rc = channel->closed
                 ? gfs_err_set(err, GFS_ECANCELLED, "the channel to %s is closed", channel->target)
                 : gfsi_rpc_channel_start_thread(channel, err);
    if (rc == 0) {
        inflight->grpc = call;
        LIST_INSERT_HEAD(&channel->inflight, inflight, link);
        gfsi_rpc_connection_wait(channel, inflight);
    }
    pthread_mutex_unlock(&channel->mutex);
    if (rc < 0) {
        grpc_call_unref(call);
    }
    return rc;
}

void gfsi_rpc_channel_end(struct gfs_rpc_channel *channel, struct gfsi_rpc_inflight *inflight)
{
    pthread_mutex_lock(&channel->mutex);
    LIST_REMOVE(inflight, link);
    pthread_mutex_unlock(&channel->mutex);
    grpc_call_unref(GFS_TAKE_PTR(inflight->grpc));
}

int gfsi_rpc_channel_enter_async(struct gfs_rpc_channel *channel, struct gfs_err *err)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&channel->mutex);
    if (channel->closed) {
        return gfs_err_set(err, GFS_ECANCELLED, "the channel to %s is closed", channel->target);
    }
    if (channel->n_async >= channel->max_async) {
        return gfs_err_set(err, GFS_EBUSY, "%u calls to %s are in flight", channel->n_async,
                           channel->target);
    }
    channel->n_async++;
    return 0;
}

void gfsi_rpc_channel_leave_async(struct gfs_rpc_channel *channel)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&channel->mutex);
    if (--channel->n_async == 0) {
        pthread_cond_broadcast(&channel->idle);
    }
}

void gfsi_rpc_channel_check_level(struct gfs_rpc_channel *channel,
                                  const struct gfsi_rpc_inflight *inflight, int *grpc_status,
                                  char *text, size_t size)
{
    if (!inflight->has_level || *grpc_status == GRPC_STATUS_OK) {
        return;
    }
    gfsi_rpc_level_translate(grpc_status, text, size);
    if (*grpc_status != GRPC_STATUS_UNAVAILABLE || !gfs_rpc_is_level_refusal(text)) {
        return;
    }

    /* The first, and then ever fewer: callers try again several times a second. */
    const unsigned n = ++channel->n_other_level;
    if (n == 1 || (n >= OTHER_LEVEL_QUIET && (n & (n - 1)) == 0)) {
        gfs_warn("rpc", "server of another protocol level", "server=%s times=%u error=%s",
                 channel->target, n, GFS_Q(text));
    }
}

bool gfsi_rpc_channel_explain(const struct gfs_rpc_channel *channel, char *text, size_t size)
{
    /* What gRPC and OpenSSL say, and what it means. */
    static const struct {
        const char *said, *means;
    } table[] = {
        {"certificate verify failed",
         "the server's certificate is not of this runtime's CA, or it has expired"},
        {"Hostname Verification Check failed", "the server's certificate is not a master's"},
        {"wrong version number", "the server has no certificate (" GFS_RPC_TLS_DIR ")"},
    };
    const struct gfs_rpc_identity *identity = channel->identity;

    for (size_t i = 0; i < sizeof(table) / sizeof(table[0]); i++) {
        if (strstr(text, table[i].said) != NULL) {
            snprintf(text, size, "%s", table[i].means);
            return true;
        }
    }
    /* The server does not say why it refuses a caller's certificate. */
    if (strstr(text, "failed to connect") == NULL || strstr(text, "Socket closed") == NULL) {
        return false;
    }
    const char *expired = identity != NULL ? identity->expired(identity) : NULL;
    if (expired != NULL) {
        snprintf(text, size, "the certificate %s has expired", expired);
    } else if (identity != NULL) {
        snprintf(
            text, size,
            "the server closed the connection: this certificate may be of another runtime's CA");
    } else {
        snprintf(text, size,
                 "the server closed the connection: it may ask for a certificate (" GFS_RPC_TLS_DIR
                 ")");
    }
    return true;
}
