/* Asks everybody, and at the same time: who does not answer keeps the others from nothing. */
#include "cluster_priv.h"

#include <stdlib.h>
#include <string.h>

#include <gfs/base/clock.h>
#include <gfs/client/placement.h>

#define ASK_NS     (2 * GFS_NS_PER_S)  /* one master */
#define ELECT_NS   (3 * GFS_NS_PER_S)  /* an election takes less */
#define LEADER_NS  (5 * GFS_NS_PER_S)  /* what only the leader knows */
#define ORIGIN_NS  (10 * GFS_NS_PER_S) /* masters say after some 3 s that an origin is silent */
#define PAUSE_NS   (200 * GFS_NS_PER_MS)
#define AT_ONCE    16 /* origins */
#define MOUNTS_MAX 1024

static void ask_master(void *arg, size_t i)
{
    struct gfsi_cli_cluster *c = arg;
    struct gfsi_cli_master *m = &c->masters[i];
    const Goosefs__V1__GetMasterInfoRequest request = GOOSEFS__V1__GET_MASTER_INFO_REQUEST__INIT;
    ProtobufCMessage *answer = NULL;
    const int64_t begin = gfs_clock_wall_ms();

    m->err = (struct gfs_err)GFS_ERR_INIT;
    if (gfs_client_call_master(gfsi_cli_client(c->cmd), i, GFS_CLIENT_METHOD_get_master_info,
                               &request.base, &answer, gfs_clock_mono() + ASK_NS, &m->err) < 0) {
        return;
    }
    m->info = (Goosefs__V1__GetMasterInfoResponse *)(void *)answer;
    m->ahead_ms = m->info->time_ms - (begin + gfs_clock_wall_ms()) / 2;
}

/* A first connection can fail although its master is well: when several start together, gRPC may begin a handshake before it
 * has handed the certificates to that connection. */
static void ask_master_again(void *arg, size_t i)
{
    const struct gfsi_cli_master *m = &((struct gfsi_cli_cluster *)arg)->masters[i];

    if (m->info == NULL && m->err.code == GFS_EUNAVAIL) {
        gfs_clock_sleep_until(gfs_clock_mono() + PAUSE_NS);
        ask_master(arg, i);
    }
}

static void forget_masters(struct gfsi_cli_cluster *c)
{
    for (size_t i = 0; i < c->n_masters; i++) {
        protobuf_c_message_free_unpacked((ProtobufCMessage *)c->masters[i].info, NULL);
        c->masters[i].info = NULL;
    }
    c->leader = NULL;
}

static void find_leader(struct gfsi_cli_cluster *c)
{
    for (size_t i = 0; i < c->n_masters; i++) {
        const struct gfsi_cli_master *m = &c->masters[i];

        c->led = c->led || (m->info != NULL && m->info->leader_rpc_address[0] != '\0');
        c->leader = m->info != NULL && m->info->this_is_leader ? m : c->leader;
    }
}

static void look_at_masters(struct gfsi_cli_cluster *c)
{
    const int64_t until = gfs_clock_mono() + ELECT_NS;

    c->n_masters = gfs_client_n_masters(gfsi_cli_client(c->cmd));
    for (size_t i = 0; i < c->n_masters; i++) {
        c->masters[i].address = gfs_client_master(gfsi_cli_client(c->cmd), i);
    }
    for (;;) {
        gfsi_cli_parallel(c->n_masters, c->n_masters, ask_master, c);
        gfsi_cli_parallel(c->n_masters, c->n_masters, ask_master_again, c);
        find_leader(c);
        if (c->led || gfs_clock_mono() > until) {
            return;
        }
        gfs_clock_sleep_until(gfs_clock_mono() + PAUSE_NS);
        forget_masters(c);
    }
}

/* Has the origin compared with what is known of the mount's directory: its own words come back. */
static void ask_origin(void *arg, size_t i)
{
    struct gfsi_cli_cluster *c = arg;
    struct gfsi_cli_origin *origin = &c->origins[i];
    Goosefs__V1__PathOrId target = GOOSEFS__V1__PATH_OR_ID__INIT;
    Goosefs__V1__GetStatusRequest request = GOOSEFS__V1__GET_STATUS_REQUEST__INIT;
    ProtobufCMessage *answer gfsi_auto_answer = NULL;
    const int64_t deadline = gfs_clock_mono() + ORIGIN_NS;

    target.path = c->mounts->mounts[i]->path;
    request.target = &target;
    request.has_sync_interval = true;
    /* One try, or the masters' answer would be lost in the tries that follow. */
    origin->rc =
        c->leader != NULL
            ? gfs_client_call_master(gfsi_cli_client(c->cmd), (size_t)(c->leader - c->masters),
                                     GFS_CLIENT_METHOD_get_status, &request.base, &answer, deadline,
                                     &origin->err)
            : gfs_client_call(gfsi_cli_client(c->cmd), GFS_CLIENT_METHOD_get_status, &request.base,
                              &answer, deadline, &origin->err);
}

static void look_at_origins(struct gfsi_cli_cluster *c)
{
    const Goosefs__V1__ListMountsRequest request = GOOSEFS__V1__LIST_MOUNTS_REQUEST__INIT;

    if (gfs_client_list_mounts(gfsi_cli_client(c->cmd), &request, &c->mounts,
                               gfs_clock_mono() + LEADER_NS, NULL) < 0) {
        return;
    }
    c->origins = calloc(c->mounts->n_mounts + 1, sizeof(*c->origins));
    if (c->origins != NULL) {
        gfsi_cli_parallel(AT_ONCE,
                          c->mounts->n_mounts < MOUNTS_MAX ? c->mounts->n_mounts : MOUNTS_MAX,
                          ask_origin, c);
    }
}

static void look_at_page(struct gfsi_cli_cluster *c)
{
    Goosefs__V1__GetPageRequest request = GOOSEFS__V1__GET_PAGE_REQUEST__INIT;
    Goosefs__V1__GetPageResponse *page gfsi_auto_answer = NULL;

    request.path = (char *)(uintptr_t) "/api/v1/overview";
    if (gfs_client_get_page(gfsi_cli_client(c->cmd), &request, &page, gfs_clock_mono() + LEADER_NS,
                            NULL) == 0) {
        c->overview = json_loadb((const char *)page->body.data, page->body.len, 0, NULL);
    }
}

/* A new leader needs a moment to search the workers for orphans. NULL: no answer. */
static Goosefs__V1__GetUnsavedResponse *ask_unsaved(struct gfs_client *client)
{
    const Goosefs__V1__GetUnsavedRequest request = GOOSEFS__V1__GET_UNSAVED_REQUEST__INIT;
    const int64_t until = gfs_clock_mono() + ELECT_NS;

    for (;;) {
        Goosefs__V1__GetUnsavedResponse *answer = NULL;

        gfs_client_get_unsaved(client, &request, &answer, gfs_clock_mono() + LEADER_NS, NULL);
        if (answer == NULL || answer->unchecked_workers == 0 || gfs_clock_mono() > until) {
            return answer;
        }
        goosefs__v1__get_unsaved_response__free_unpacked(answer, NULL);
        gfs_clock_sleep_until(gfs_clock_mono() + PAUSE_NS);
    }
}

void gfsi_cli_cluster_look(struct gfs_command *cmd, struct gfsi_cli_cluster *out)
{
    const Goosefs__V1__GetQuorumInfoRequest quorum = GOOSEFS__V1__GET_QUORUM_INFO_REQUEST__INIT;
    Goosefs__V1__GetLoadsRequest pinned = GOOSEFS__V1__GET_LOADS_REQUEST__INIT;
    struct gfs_client *client = gfsi_cli_client(cmd);

    *out = (struct gfsi_cli_cluster){.cmd = cmd};
    look_at_masters(out);
    if (!out->led) {
        return;
    }
    gfs_client_get_quorum_info(client, &quorum, &out->quorum, gfs_clock_mono() + LEADER_NS, NULL);
    out->unsaved = ask_unsaved(client);
    pinned.id = (char *)(uintptr_t)GFS_LOAD_PINNED;
    gfs_client_get_loads(client, &pinned, &out->pinned, gfs_clock_mono() + LEADER_NS, NULL);
    gfsi_cli_ask_for_workers(cmd, &out->workers, gfs_clock_mono() + LEADER_NS, NULL);
    out->workers_ms = gfs_clock_wall_ms();
    look_at_page(out);
    look_at_origins(out);
}

void gfsi_cli_cluster_fini(struct gfsi_cli_cluster *c)
{
    forget_masters(c);
    protobuf_c_message_free_unpacked((ProtobufCMessage *)c->quorum, NULL);
    protobuf_c_message_free_unpacked((ProtobufCMessage *)c->unsaved, NULL);
    protobuf_c_message_free_unpacked((ProtobufCMessage *)c->pinned, NULL);
    protobuf_c_message_free_unpacked((ProtobufCMessage *)c->workers, NULL);
    protobuf_c_message_free_unpacked((ProtobufCMessage *)c->mounts, NULL);
    json_decref(c->overview);
    free(c->origins);
}
