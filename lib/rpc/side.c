/* gRPC's part of a server. A server with guests (guests.c) has two: one for those with a certificate, one for the others.
 * gRPC reads a socket as long as something comes, and looks at none before all that has happened is handled. So who sends
 * or asks for much stops everybody whose connections the same threads serve. */
#include "level_priv.h"
#include "server_priv.h"

#include <stdlib.h>

#include <grpc/support/alloc.h>

#include <gfs/base/assert.h>
#include <gfs/base/auto.h>
#include <gfs/base/log.h>

#define GUEST_STREAMS 256 /* of one connection, at a time */
#define SOCKET_SLOTS  2   /* more slots of a poller for each of its sockets */

/* A standing request for the next incoming call. */
struct gfsi_rpc_slot {
    struct gfsi_rpc_tag tag;
    struct gfsi_rpc_poller *poller;
    grpc_call *call;
    grpc_call_details details;
    grpc_metadata_array metadata;
};

static void shutdown_completed(struct gfsi_rpc_tag *tag, bool ok)
{
    (void)ok;
    struct gfsi_rpc_side *side = gfsi_rpc_container_of(tag, struct gfsi_rpc_side, shutdown_tag);
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&side->server->mutex);
    side->shutdown_done = true;
    pthread_cond_broadcast(&side->server->changed);
}

static grpc_server *make_grpc(size_t max_message, unsigned max_calls)
{
    struct gfsi_rpc_args args;
    gfsi_rpc_args_init(&args, max_message);
    gfsi_rpc_args_int(&args, GRPC_ARG_ALLOW_REUSEPORT, 0);
    gfsi_rpc_args_int(&args, GRPC_ARG_MAX_CONCURRENT_STREAMS, (int)max_calls);
    /* Our own clients ping; others may ping as they like, they only cost what a call costs. */
    gfsi_rpc_args_int(&args, GRPC_ARG_HTTP2_MIN_RECV_PING_INTERVAL_WITHOUT_DATA_MS, 1000);
    gfsi_rpc_args_int(&args, GRPC_ARG_HTTP2_MAX_PING_STRIKES, 0);
    /* As long as a channel waits for it. */
    gfsi_rpc_args_int(&args, GRPC_ARG_SERVER_HANDSHAKE_TIMEOUT_MS, GFSI_RPC_ATTEMPT_MS);
    return grpc_server_create(&args.list, NULL);
}

/* ---- accepting ---- */

static void slot_free(struct gfsi_rpc_slot *slot)
{
    struct gfs_rpc_server *server = slot->poller->side->server;
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&server->mutex);

    server->n_slots--;
    pthread_cond_broadcast(&server->changed);
    grpc_call_details_destroy(&slot->details);
    grpc_metadata_array_destroy(&slot->metadata);
    free(slot);
}

/* Asks for the next call; frees the slot when the server does not take it because it is stopping.
 */
static void slot_arm(struct gfsi_rpc_slot *slot)
{
    /* Read before the tag is armed: at a shutdown another poller may free the slot. */
    grpc_server *grpc = slot->poller->side->grpc;
    grpc_completion_queue *cq = slot->poller->loop.cq;
    slot->call = NULL;
    const grpc_call_error rc = grpc_server_request_call(
        grpc, &slot->call, &slot->details, &slot->metadata, cq, cq, gfsi_rpc_tag_arm(&slot->tag));
    if (rc != GRPC_CALL_OK) {
        slot_free(slot);
    }
}

/* UNAVAILABLE, because callers of every release wait and try again after that. */
static void refuse_level(struct gfs_rpc_server *server, const struct gfsi_rpc_incoming *incoming,
                         const char *text)
{
    const unsigned n = atomic_fetch_add(&server->n_other_level, 1) + 1;

    if ((n & (n - 1)) == 0) {
        char *peer = grpc_call_get_peer(incoming->grpc);

        gfs_warn("rpc", "caller of another protocol level", "server=%s caller=%s times=%u error=%s",
                 server->name, GFS_Q(peer), n, GFS_Q(text));
        gpr_free(peer);
    }
    gfsi_rpc_call_refuse(server, incoming, GRPC_STATUS_UNAVAILABLE, text);
}

static void dispatch(struct gfs_rpc_server *server, struct gfsi_rpc_method *method,
                     const struct gfsi_rpc_incoming *incoming)
{
    if (method == NULL) {
        gfsi_rpc_call_refuse(server, incoming, GRPC_STATUS_UNIMPLEMENTED, GFSI_RPC_NO_METHOD);
        return;
    }
    char text[GFS_ERR_TEXT_MAX];
    if (!gfsi_rpc_may_call(server, method, incoming->caller.role, text, sizeof(text))) {
        gfsi_rpc_call_refuse(server, incoming, GRPC_STATUS_PERMISSION_DENIED, text);
        return;
    }
    if (method->is_stream) {
        gfsi_rpc_stream_accept(server, method, incoming);
        return;
    }

    if (!gfsi_rpc_server_enter(server, incoming->caller.host)) {
        gfsi_rpc_call_refuse(server, incoming, GRPC_STATUS_RESOURCE_EXHAUSTED,
                             "too many calls are running");
        return;
    }
    gfsi_rpc_call_start(server, method, incoming);
}

static void slot_filled(struct gfsi_rpc_tag *tag, bool ok)
{
    struct gfsi_rpc_slot *slot = gfsi_rpc_container_of(tag, struct gfsi_rpc_slot, tag);
    struct gfs_rpc_server *server = slot->poller->side->server;
    if (!ok) {
        slot_free(slot);
        return;
    }

    char request[9];
    int fd;
    gfsi_rpc_metadata_find(&slot->metadata, GFSI_RPC_KEY_REQUEST, request, sizeof(request));
    struct gfsi_rpc_incoming incoming = {
        .grpc = slot->call,
        .request = (uint32_t)strtoul(request, NULL, 16),
        .caller = {.deadline = gfsi_rpc_deadline_from_gpr(slot->details.deadline),
                   .role = gfsi_rpc_role_of(server, slot->call),
                   .host = gfsi_rpc_host_of(slot->call, &fd)}};
    gfsi_rpc_guest_got_call(fd);
    if (server->session_key != NULL) {
        gfsi_rpc_metadata_find(&slot->metadata, server->session_key, incoming.caller.session,
                               sizeof(incoming.caller.session));
    }
    const char *path = (const char *)GRPC_SLICE_START_PTR(slot->details.method);
    size_t len = GRPC_SLICE_LENGTH(slot->details.method);
    char refusal[GFS_ERR_TEXT_MAX];
    const bool same_level = gfsi_rpc_level_admit(path, &len, refusal);
    struct gfsi_rpc_method *method = gfsi_rpc_method_find(server, path, len);
    grpc_call_details_destroy(&slot->details);
    grpc_metadata_array_destroy(&slot->metadata);
    grpc_call_details_init(&slot->details);
    grpc_metadata_array_init(&slot->metadata);

    pthread_mutex_lock(&server->mutex);
    server->n_open++;
    pthread_mutex_unlock(&server->mutex);

    /* The next caller first: a handler may take its time. */
    slot_arm(slot);
    if (same_level) {
        dispatch(server, method, &incoming);
    } else {
        refuse_level(server, &incoming, refusal);
    }
    gfsi_rpc_waits_trim(&server->waits);
}

/* False without memory, or when the server stops. Fewer slots serve as well, and without any no call gets in. */
static bool add_slot(struct gfsi_rpc_poller *poller)
{
    struct gfs_rpc_server *server = poller->side->server;
    struct gfsi_rpc_slot *slot = calloc(1, sizeof(*slot));

    if (slot == NULL) {
        return false;
    }
    pthread_mutex_lock(&server->mutex);
    const bool running = server->state == GFSI_SERVER_RUNNING;
    server->n_slots += running ? 1 : 0;
    pthread_mutex_unlock(&server->mutex);
    if (!running) {
        free(slot);
        return false;
    }

    slot->poller = poller;
    slot->tag.fn = slot_filled;
    grpc_call_details_init(&slot->details);
    grpc_metadata_array_init(&slot->metadata);
    atomic_fetch_add(&poller->n_slots, 1);
    slot_arm(slot);
    return true;
}

/* gRPC gives a call to another poller if that of its connection has no slot. From then on both poll the socket.
 * So the slots grow with the sockets, which accept.c bounds. */
static int64_t tick(void *arg)
{
    struct gfsi_rpc_poller *poller = arg;
    const size_t wanted = GFSI_SERVER_SLOTS + SOCKET_SLOTS * poller->loop.n_polled;
    unsigned n = atomic_load(&poller->n_slots);

    while (n >= GFSI_SERVER_SLOTS && n < wanted && add_slot(poller)) {
        n++;
    }
    return gfsi_rpc_streams_tick(poller->side->server);
}

void gfsi_rpc_side_serve(struct gfsi_rpc_side *side)
{
    grpc_server_start(side->grpc);
    for (unsigned i = 0; i < side->n_pollers; i++) {
        for (unsigned n = 0; n < GFSI_SERVER_SLOTS && add_slot(&side->pollers[i]); n++) {
        }
    }
}

/* ---- begin and end ---- */

static int add_poller(struct gfsi_rpc_side *side, struct gfs_err *err)
{
    struct gfsi_rpc_poller *poller = &side->pollers[side->n_pollers];
    const int rc = gfsi_rpc_loop_init(&poller->loop, err);

    if (rc < 0) {
        return rc;
    }
    poller->side = side;
    poller->loop.tick = tick;
    poller->loop.tick_arg = poller;
    grpc_server_register_completion_queue(side->grpc, poller->loop.cq, NULL);
    side->n_pollers++;
    return 0;
}

int gfsi_rpc_side_init(struct gfsi_rpc_side *side, struct gfs_rpc_server *server,
                       struct gfs_err *err)
{
    const bool guests = side != &server->sides[0];

    side->server = server;
    side->shutdown_tag.fn = shutdown_completed;
    side->grpc =
        make_grpc(server->max_message,
                  guests && server->max_calls > GUEST_STREAMS ? GUEST_STREAMS : server->max_calls);

    const int rc = add_poller(side, err);
    if (rc < 0) {
        grpc_server_destroy(GFS_TAKE_PTR(side->grpc));
    }
    return rc;
}

/* gRPC deals the connections that it accepts out to the server's completion queues, and takes no more queues
 * after its start. */
int gfs_rpc_server_set_pollers(struct gfs_rpc_server *server, unsigned n, unsigned max_running,
                               struct gfs_err *err)
{
    struct gfsi_rpc_side *side = &server->sides[0];
    int rc = 0;

    GFS_ASSERT_EQ(server->state, GFSI_SERVER_NEW);
    GFS_ASSERT(gfsi_rpc_side_loop(side)->gate == NULL);
    if (n == 0 || n > GFS_RPC_POLLERS_MAX || max_running == 0 || server->n_threads != 1) {
        return gfs_err_set(err, GFS_EINVAL, "a server has 1 to %d pollers of one thread each",
                           GFS_RPC_POLLERS_MAX);
    }

    while (side->n_pollers < n && rc == 0) {
        rc = add_poller(side, err);
    }
    gfsi_rpc_gate_init(&side->gate, max_running);
    for (unsigned i = 0; i < side->n_pollers; i++) {
        side->pollers[i].loop.gate = &side->gate;
    }
    return rc;
}

int gfsi_rpc_side_start(struct gfsi_rpc_side *side, const char *name, struct gfs_err *err)
{
    int rc = 0;

    gfsi_rpc_loop_make_waker(gfsi_rpc_side_loop(side));
    for (unsigned i = 0; i < side->n_pollers && rc == 0; i++) {
        rc = gfsi_rpc_loop_start(&side->pollers[i].loop, side->server->n_threads, name, err);
    }
    return rc;
}

void gfsi_rpc_side_close(struct gfsi_rpc_side *side)
{
    grpc_server_shutdown_and_notify(side->grpc, gfsi_rpc_side_loop(side)->cq,
                                    gfsi_rpc_tag_arm(&side->shutdown_tag));
}

void gfsi_rpc_side_fini(struct gfsi_rpc_side *side)
{
    struct gfsi_rpc_gate *gate = gfsi_rpc_side_loop(side)->gate;

    for (unsigned i = 0; i < side->n_pollers; i++) {
        gfsi_rpc_loop_fini(&side->pollers[i].loop);
    }
    grpc_server_destroy(GFS_TAKE_PTR(side->grpc));
    if (gate != NULL) {
        gfsi_rpc_gate_fini(gate);
    }
}

bool gfsi_rpc_side_is_current(const struct gfsi_rpc_side *side)
{
    for (unsigned i = 0; i < side->n_pollers; i++) {
        if (gfsi_rpc_loop_is_current(&side->pollers[i].loop)) {
            return true;
        }
    }
    return false;
}

unsigned gfsi_rpc_pollers_waiting(struct gfs_rpc_server *server)
{
    return gfsi_rpc_gate_waiting(&server->sides[0].gate);
}
