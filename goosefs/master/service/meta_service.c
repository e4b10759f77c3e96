/* MetaMaster: the members of the group and the leader. The other methods are in
 * quorum_service.c. */
#include "service/backup_priv.h"
#include "service/quorum_service_priv.h"

#include <string.h>

#include <gfs/base/str.h>
#include <gfs/base/version.h>

#include "quorum/quorum_priv.h"
#include "registry/registry_priv.h"
#include "writers/writers_priv.h"

void gfsi_master_info_master(const struct gfs_master *m, const struct raft_node_peer_status *peer,
                             Goosefs__V1__MasterAddress *out)
{
    static const uint8_t unknown[sizeof(peer->incarnation)];
    const struct gfsi_master_member *member = gfsi_master_members_find(&m->members, peer->id);

    goosefs__v1__master_address__init(out);
    out->id = peer->id;
    out->rpc_address = (char *)(uintptr_t)(member == NULL ? "" : member->rpc);
    out->raft_address = (char *)(uintptr_t)peer->address;
    if (memcmp(peer->incarnation, unknown, sizeof(unknown)) != 0) {
        out->incarnation.data = (uint8_t *)(uintptr_t)peer->incarnation;
        out->incarnation.len = sizeof(peer->incarnation);
    }
}

/* A master that has yet to join knows only the list it was given. */
static void fill_from_list(const struct gfs_master *m, struct raft_node_info *info)
{
    for (size_t i = 0; info->n_peers == 0 && i < m->members.n; i++) {
        info->peers[i] = (struct raft_node_peer_status){.id = i + 1};
        gfs_str_copy(info->peers[i].address, sizeof(info->peers[i].address), m->members.v[i].raft);
    }

    info->n_peers = info->n_peers == 0 ? m->members.n : info->n_peers;
}

static void fill_room(struct gfs_master *m, Goosefs__V1__GetMasterInfoResponse *out)
{
    struct gfsi_master_view *view gfsi_master_auto_view = NULL;
    struct gfsi_master_mount mount = {.id = 0};
    struct gfsi_master_state state;

    if (gfsi_master_view_open(m->ns, &view, NULL) != 0) {
        return;
    }

    gfsi_master_view_state(view, &state);
    out->quota = state.quota;
    out->quota_used = gfsi_master_quota_used(&state);
    out->write_copies = 1;
    while (gfsi_master_view_next_mount(view, &mount) == 1) {
        const size_t copies = mount.writable ? gfsi_master_copies_of(m, view, mount.id) : 1;

        out->write_copies = copies > out->write_copies ? (uint32_t)copies : out->write_copies;
    }
}

static void on_master_info(struct gfs_rpc_call *call, const ProtobufCMessage *request, void *user)
{
    struct gfs_master *m = user;
    Goosefs__V1__GetMasterInfoResponse response = GOOSEFS__V1__GET_MASTER_INFO_RESPONSE__INIT;
    Goosefs__V1__MasterAddress addresses[RAFT_NODE_MAX_PEERS];
    Goosefs__V1__MasterAddress *list[RAFT_NODE_MAX_PEERS];
    struct raft_node_info info;
    size_t live;

    (void)request;
    raft_node_status(m->node, &info);
    fill_from_list(m, &info);
    for (size_t i = 0; i < info.n_peers; i++) {
        gfsi_master_info_master(m, &info.peers[i], &addresses[i]);
        list[i] = &addresses[i];
    }

    response.leader_rpc_address = (char *)(uintptr_t)gfsi_master_leader_address(m);
    response.n_masters = info.n_peers;
    response.masters = list;
    response.this_rpc_address = m->members.v[m->members.self - 1].rpc;
    response.this_is_leader = raft_node_is_leader(m->node);
    response.term = info.term;
    response.commit_index = info.commit_index;
    response.applied_index = info.applied_index;
    response.start_time_ms = m->start_ms;
    response.version = (char *)(uintptr_t)gfs_version();
    response.web_port = gfsi_master_web_port(m->web);
    response.rpc_port = m->opts.rpc_port;
    response.cluster_id = m->cluster;
    response.disk_full = atomic_load(&m->full);
    response.time_ms = gfs_clock_wall_ms();
    response.names_listed = (uint64_t)gfs_metric_value(m->count.loaded_entries);
    fill_room(m, &response);
    response.safe_mode =
        gfsi_master_registry_count(m->registry, gfs_clock_mono() / GFS_NS_PER_MS, &live) == 0;
    gfs_rpc_reply(call, &response.base);
}

int gfsi_master_meta_service_add(struct gfs_master *m, struct gfs_err *err)
{
    static const struct gfs_rpc_method methods[] = {
        {"GetMasterInfo", on_master_info},
        {"GetQuorumInfo", gfsi_master_on_quorum_info},
        {"TransferLeadership", gfsi_master_on_transfer},
        {"AddQuorumServer", gfsi_master_on_add_server},
        {"PromoteQuorumServer", gfsi_master_on_promote_server},
        {"RemoveQuorumServer", gfsi_master_on_remove_server},
        {"RejoinQuorum", gfsi_master_on_rejoin},
        {"FoundQuorum", gfsi_master_on_found_quorum},
        {"Checkpoint", gfsi_master_on_checkpoint},
        {"Backup", gfsi_master_on_backup},
        {"GetPage", gfsi_master_on_get_page},
        {NULL, NULL},
    };

    return gfs_rpc_server_add_service(m->rpc, &goosefs__v1__meta_master__descriptor, methods, m,
                                      err);
}
