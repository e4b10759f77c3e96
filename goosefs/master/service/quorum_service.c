/* MetaMaster: administration of the Raft group. A change is answered when Raft has finished it. */
#include "service/quorum_service_priv.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "quorum/quorum_priv.h"

#define ELECTION_MS_DEFAULT 150

void gfsi_master_on_quorum_info(struct gfs_rpc_call *call, const ProtobufCMessage *request,
                                void *user)
{
    struct gfs_master *m = user;
    Goosefs__V1__GetQuorumInfoResponse response = GOOSEFS__V1__GET_QUORUM_INFO_RESPONSE__INIT;
    Goosefs__V1__QuorumServer servers[RAFT_NODE_MAX_PEERS];
    Goosefs__V1__QuorumServer *list[RAFT_NODE_MAX_PEERS];
    Goosefs__V1__MasterAddress addresses[RAFT_NODE_MAX_PEERS];
    uint32_t election = m->opts.election_ms == 0 ? ELECTION_MS_DEFAULT : m->opts.election_ms;
    struct raft_node_info info;

    (void)request;
    if (!raft_node_is_leader(m->node)) {
        gfsi_master_fail(m, call, GFS_ENOTLEADER, NULL);
        return;
    }

    raft_node_status(m->node, &info);
    for (size_t i = 0; i < info.n_peers; i++) {
        const struct raft_node_peer_status *peer = &info.peers[i];

        goosefs__v1__quorum_server__init(&servers[i]);
        gfsi_master_info_master(m, peer, &addresses[i]);
        servers[i].address = &addresses[i];
        servers[i].priority = peer->voter ? 1 : 0; /* as elsewhere: 0 is never elected */
        servers[i].voter = peer->voter;
        servers[i].match_index = peer->id == info.id ? info.last_index : peer->match;
        /* Timeouts lie between one and two of `election`. */
        servers[i].available = peer->id == info.id || (peer->last_contact_ms >= 0 &&
                                                       peer->last_contact_ms <= 4 * election);
        servers[i].silent_ms = peer->id == info.id ? 0 : peer->last_contact_ms;
        list[i] = &servers[i];
        if (peer->id == info.id) {
            response.leader_raft_address = addresses[i].raft_address;
        }
    }

    response.n_servers = info.n_peers;
    response.servers = list;
    gfs_rpc_reply(call, &response.base);
}

/* ---- administration: a Raft request, answered when it is over ------------------------------- */

struct admin {
    struct gfs_master *m;
    struct gfs_rpc_call *call;
    const ProtobufCMessage *response; /* static, or one of these */
    Goosefs__V1__AddQuorumServerResponse added;
    Goosefs__V1__CheckpointResponse checkpoint;
};

static void admin_done(void *arg, int status)
{
    struct admin *admin = arg;
    struct gfs_err err = GFS_ERR_INIT;
    int rc;

    switch (status) {
    case RAFT_NODE_PENDING:
        rc = gfs_err_set(&err, GFS_EABORTED, "another change of the masters is in progress");
        break;
    case RAFT_NODE_TIMEOUT:
        rc = gfs_err_set(&err, GFS_ETIMEOUT, "not done in time, leadership stays where it was");
        break;
    case RAFT_NODE_NOT_FOUND: rc = gfs_err_set(&err, GFS_ENOENT, "no such master"); break;
    case RAFT_NODE_INVALID:
        rc = gfs_err_set(&err, GFS_EINVAL, "the present configuration does not allow this change");
        break;
    case RAFT_NODE_NOT_READY:
        rc = gfs_err_set(&err, GFS_EPRECONDITION, "%s", raft_node_strerror(status));
        break;
    default: rc = gfsi_master_journal_error(admin->m, status, &err); break;
    }

    if (rc == 0) {
        gfs_rpc_reply(admin->call, admin->response);
    } else {
        gfsi_master_fail(admin->m, admin->call, rc, &err);
    }

    free(admin);
}

static struct admin *admin_new(struct gfs_master *m, struct gfs_rpc_call *call,
                               const ProtobufCMessage *response)
{
    struct admin *admin = malloc(sizeof(*admin));

    if (admin == NULL) {
        gfs_rpc_fail(call, GFS_ENOMEM, NULL);
        return NULL;
    }

    *admin = (struct admin){.m = m, .call = call, .response = response};
    return admin;
}

static const struct raft_node_peer_status *peer_at(const struct raft_node_info *info,
                                                   const char *address)
{
    for (size_t i = 0; i < info->n_peers; i++) {
        if (strcmp(info->peers[i].address, address) == 0) {
            return &info->peers[i];
        }
    }

    return NULL;
}

/* Runs `change` on the member with this journal address; "" lets raft_node_transfer choose one. */
static void change_member(struct gfs_master *m, struct gfs_rpc_call *call, const char *address,
                          const ProtobufCMessage *response, const char *fact,
                          void (*change)(struct raft_node *node, uint64_t id, raft_node_done_cb cb,
                                         void *arg))
{
    bool any = *address == '\0' && change == raft_node_transfer;
    const struct raft_node_peer_status *peer;
    struct gfs_err err = GFS_ERR_INIT;
    struct raft_node_info info;
    struct admin *admin;

    raft_node_status(m->node, &info);
    peer = peer_at(&info, address);
    if (peer == NULL && !any) {
        gfs_err_set(&err, GFS_ENOENT, "no master has the journal address '%s'", address);
        gfsi_master_fail(m, call, GFS_ENOENT, &err);
        return;
    }

    admin = admin_new(m, call, response);
    if (admin != NULL) {
        gfs_warn(GFSI_LOG, fact, "address=%s", any ? "any" : GFS_Q(address));
        change(m->node, any ? 0 : peer->id, admin_done, admin);
    }
}

void gfsi_master_on_transfer(struct gfs_rpc_call *call, const ProtobufCMessage *request, void *user)
{
    static const Goosefs__V1__TransferLeadershipResponse response =
        GOOSEFS__V1__TRANSFER_LEADERSHIP_RESPONSE__INIT;

    change_member(user, call,
                  ((const Goosefs__V1__TransferLeadershipRequest *)request)->raft_address,
                  &response.base, "asked to transfer leadership", raft_node_transfer);
}

void gfsi_master_on_promote_server(struct gfs_rpc_call *call, const ProtobufCMessage *request,
                                   void *user)
{
    static const Goosefs__V1__PromoteQuorumServerResponse response =
        GOOSEFS__V1__PROMOTE_QUORUM_SERVER_RESPONSE__INIT;

    change_member(user, call,
                  ((const Goosefs__V1__PromoteQuorumServerRequest *)request)->raft_address,
                  &response.base, "asked to make a learner a voter", raft_node_promote);
}

void gfsi_master_on_remove_server(struct gfs_rpc_call *call, const ProtobufCMessage *request,
                                  void *user)
{
    static const Goosefs__V1__RemoveQuorumServerResponse response =
        GOOSEFS__V1__REMOVE_QUORUM_SERVER_RESPONSE__INIT;

    change_member(user, call,
                  ((const Goosefs__V1__RemoveQuorumServerRequest *)request)->raft_address,
                  &response.base, "asked to remove a master", raft_node_remove);
}

void gfsi_master_on_found_quorum(struct gfs_rpc_call *call, const ProtobufCMessage *request,
                                 void *user)
{
    static const Goosefs__V1__FoundQuorumResponse response =
        GOOSEFS__V1__FOUND_QUORUM_RESPONSE__INIT;
    const char *address = ((const Goosefs__V1__FoundQuorumRequest *)request)->raft_address;
    struct gfs_master *m = user;
    struct admin *admin;

    if (strcmp(address, m->members.v[m->members.self - 1].raft) != 0) {
        gfs_rpc_fail(call, GFS_ENOENT, "this is another master");
        return;
    }

    if (raft_node_leader(m->node) != 0) {
        gfs_rpc_fail(call, GFS_EPRECONDITION,
                     "the masters have a leader: nothing is to be founded");
        return;
    }

    admin = admin_new(m, call, &response.base);
    if (admin != NULL) {
        gfs_warn(GFSI_LOG, "asked to begin a new group with this journal", "address=%s", address);
        gfsi_master_found_anew(m, admin_done, admin);
    }
}

/* A follower may lag, so it catches up first. Without a leader, the checkpoint has what there is. */
static void take_checkpoint(void *arg, int status, uint64_t read_index)
{
    struct admin *admin = arg;

    (void)status;
    (void)read_index;
    raft_node_snapshot(admin->m->node, admin_done, admin);
}

void gfsi_master_on_checkpoint(struct gfs_rpc_call *call, const ProtobufCMessage *request,
                               void *user)
{
    struct gfs_master *m = user;
    struct admin *admin = admin_new(m, call, NULL);

    (void)request;
    if (admin != NULL) {
        goosefs__v1__checkpoint_response__init(&admin->checkpoint);
        admin->checkpoint.host = (char *)(uintptr_t)m->opts.hostname;
        admin->response = &admin->checkpoint.base;
        raft_node_read(m->node, take_checkpoint, admin);
    }
}

/* ---- members coming ------------------------------------------------------------------------- */

/* Ids are positions in the list of masters; one that the list does not have gets the next free
 * id. */
static uint64_t choose_id(const struct gfs_master *m, const struct raft_node_info *info,
                          const Goosefs__V1__AddQuorumServerRequest *q)
{
    uint64_t id = q->id != 0 ? q->id : gfsi_master_members_by_raft(&m->members, q->raft_address);

    if (id != 0) {
        return id;
    }

    id = m->members.n;
    for (size_t i = 0; i < info->n_peers; i++) {
        id = info->peers[i].id > id ? info->peers[i].id : id;
    }

    return id + 1;
}

void gfsi_master_on_add_server(struct gfs_rpc_call *call, const ProtobufCMessage *request,
                               void *user)
{
    const Goosefs__V1__AddQuorumServerRequest *q =
        (const Goosefs__V1__AddQuorumServerRequest *)request;
    struct gfs_master *m = user;
    char host[GFS_HOST_NAME_MAX + 1];
    struct admin *admin;
    struct raft_node_info info;
    uint16_t port;

    if (gfs_hostport_split(q->raft_address, host, sizeof(host), &port) != 0 || port == 0) {
        gfs_rpc_fail(call, GFS_EINVAL, "the journal address is not host:port");
        return;
    }

    raft_node_status(m->node, &info);
    if (peer_at(&info, q->raft_address) != NULL) {
        gfs_rpc_fail(call, GFS_EEXIST, "it is one of the masters already");
        return;
    }

    admin = admin_new(m, call, NULL);
    if (admin != NULL) {
        uint64_t id = choose_id(m, &info, q);

        goosefs__v1__add_quorum_server_response__init(&admin->added);
        admin->added.id = id;
        admin->response = &admin->added.base;
        gfs_warn(GFSI_LOG, "asked to add a master", "address=%s id=%" PRIu64,
                 GFS_Q(q->raft_address), id);
        raft_node_add_learner(m->node, id, q->raft_address, admin_done, admin);
    }
}

/* Members only: a master that was removed comes back when an operator adds it. */
static const struct raft_node_peer_status *rejoining_peer(const struct raft_node_info *info,
                                                          const Goosefs__V1__RejoinQuorumRequest *q,
                                                          struct gfs_rpc_call *call)
{
    const struct raft_node_peer_status *peer = peer_at(info, q->raft_address);

    if (q->incarnation.len != sizeof(peer->incarnation)) {
        gfs_rpc_fail(call, GFS_EINVAL, "an incarnation has 16 bytes");
        return NULL;
    }

    if (peer == NULL || peer->id != q->id) {
        gfs_rpc_fail(call, GFS_EPRECONDITION,
                     "it is not one of the masters: goosefs fsadmin journal quorum add-learner");
        return NULL;
    }

    return peer;
}

/* A master that lost its journal calls this until it votes: it becomes a learner, then a voter. */
void gfsi_master_on_rejoin(struct gfs_rpc_call *call, const ProtobufCMessage *request, void *user)
{
    static const Goosefs__V1__RejoinQuorumResponse response =
        GOOSEFS__V1__REJOIN_QUORUM_RESPONSE__INIT;
    static const uint8_t unknown[16];
    const Goosefs__V1__RejoinQuorumRequest *q = (const Goosefs__V1__RejoinQuorumRequest *)request;
    struct gfs_master *m = user;
    const struct raft_node_peer_status *peer;
    struct raft_node_info info;
    struct admin *admin;

    if (!raft_node_is_leader(m->node)) {
        gfsi_master_fail(m, call, GFS_ENOTLEADER, NULL);
        return;
    }

    raft_node_status(m->node, &info);
    peer = rejoining_peer(&info, q, call);
    if (peer == NULL) {
        return;
    }

    if (memcmp(peer->incarnation, unknown, sizeof(unknown)) == 0 ||
        (memcmp(peer->incarnation, q->incarnation.data, sizeof(unknown)) == 0 && peer->voter)) {
        Goosefs__V1__RejoinQuorumResponse done = response;

        done.voter = peer->voter;
        gfs_rpc_reply(call, &done.base);
        return;
    }

    admin = admin_new(m, call, &response.base);
    if (admin == NULL) {
        return;
    }

    if (memcmp(peer->incarnation, q->incarnation.data, sizeof(unknown)) == 0) {
        raft_node_promote(m->node, peer->id, admin_done, admin);
        return;
    }

    gfs_warn(GFSI_LOG, "a master without its journal comes back as a learner", "address=%s",
             GFS_Q(peer->address));
    raft_node_readmit(m->node, peer->id, q->incarnation.data, admin_done, admin);
}
