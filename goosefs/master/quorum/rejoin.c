/*
 * How a master that lost its journal comes back.
 *
 *   it has the journal that the others know ──▶ Raft decides
 *   empty, the others saw no journal of it ──▶ the group has yet to be founded: founding.c
 *   they saw another one since ──▶ learner, by RejoinQuorum ──▶ caught up ──▶ voter again
 *   empty, it is no member ──▶ waits for fsadmin journal quorum add-learner
 */
#include "quorum/quorum_priv.h"

#include <inttypes.h>
#include <string.h>
#include <unistd.h>

#include <gfs/base/file.h>
#include <gfs/base/str.h>
#include <gfs/base/ticker.h>
#include <gfs/rpc/client.h>

#include "goosefs_master.pb-c.h"

#define ASK_NS      (300 * GFS_NS_PER_MS) /* for one master to answer, at first */
#define ASK_MAX_NS  (16 * ASK_NS)
#define STEP_NS     (2 * GFS_NS_PER_S) /* for one step; the leader finishes it anyway */
#define PAUSE_NS    (200 * GFS_NS_PER_MS)
#define REST_NS     (5 * GFS_NS_PER_S) /* between questions when only an operator can help */
#define INCARNATION 16

/* ---- asking --------------------------------------------------------------------------------- */

/* What one master's answer says of this one. */
static enum gfsi_master_known judge(const struct gfs_master *m,
                                    const Goosefs__V1__GetMasterInfoResponse *info,
                                    const uint8_t *incarnation)
{
    const char *self = m->members.v[m->members.self - 1].raft;
    bool group = false;

    for (size_t i = 0; i < info->n_masters; i++) {
        const Goosefs__V1__MasterAddress *master = info->masters[i];

        group = group || master->incarnation.len == INCARNATION;
        if (strcmp(master->raft_address, self) != 0) {
            continue;
        }

        if (master->incarnation.len != INCARNATION) {
            return GFSI_KNOWN_NO_JOURNAL;
        }

        return memcmp(master->incarnation.data, incarnation, INCARNATION) == 0
                   ? GFSI_KNOWN_THIS_JOURNAL
                   : GFSI_KNOWN_OTHER_JOURNAL;
    }

    return group ? GFSI_KNOWN_NOT : GFSI_KNOWN_NO_JOURNAL;
}

int gfsi_master_call_other(struct gfs_master *m, const char *target, const char *method,
                           const ProtobufCMessage *request, int64_t patience,
                           ProtobufCMessage **out)
{
    const struct gfs_rpc_channel_opts opts = {.hosts = m->opts.hosts, .identity = m->identity};
    struct gfs_rpc_channel *channel;
    int rc = gfs_rpc_channel_new(target, &opts, &channel, NULL);

    if (rc != 0) {
        return rc;
    }

    rc = gfs_rpc_call_sync(channel, &goosefs__v1__meta_master__descriptor, method, request, out,
                           gfs_clock_mono() + patience, NULL);
    channel = gfs_rpc_channel_free(channel);
    return rc;
}

/* Asks the other masters of the list; one that does not answer soon is left out. Blocks for a moment
 * for each that is silent. */
static enum gfsi_master_known ask_others(struct gfs_master *m, const uint8_t *incarnation,
                                         int64_t patience)
{
    const Goosefs__V1__GetMasterInfoRequest request = GOOSEFS__V1__GET_MASTER_INFO_REQUEST__INIT;
    enum gfsi_master_known known = GFSI_KNOWN_NO_JOURNAL;

    for (size_t i = 0; i < m->members.n && known == GFSI_KNOWN_NO_JOURNAL; i++) {
        ProtobufCMessage *message = NULL;

        if (i + 1 == m->members.self ||
            gfsi_master_call_other(m, m->members.v[i].rpc, "GetMasterInfo", &request.base, patience,
                                   &message) != 0) {
            continue;
        }

        known = judge(m, (const Goosefs__V1__GetMasterInfoResponse *)(const void *)message,
                      incarnation);
        protobuf_c_message_free_unpacked(message, NULL);
    }

    return known;
}

/* ---- coming back ---------------------------------------------------------------------------- */

/* JOURNAL/REJOINING exists until this master votes again. One that restarts on the way finds itself
 * a learner, and learns from the file that it is to become a voter. */
static bool marker(const struct gfs_master *m, char path[4096])
{
    return gfs_path_join(path, 4096, m->opts.journal_dir, "REJOINING") == 0 &&
           access(path, F_OK) == 0;
}

static const struct raft_node_peer_status *own_entry(const struct raft_node_info *info)
{
    for (size_t i = 0; i < info->n_peers; i++) {
        if (info->peers[i].id == info->id &&
            memcmp(info->peers[i].incarnation, info->incarnation, INCARNATION) == 0) {
            return &info->peers[i];
        }
    }

    return NULL;
}

/* One step: the leader makes this master a learner, or a voter. */
static void ask_leader(struct gfs_master *m, struct raft_node_info *info)
{
    Goosefs__V1__RejoinQuorumRequest request = GOOSEFS__V1__REJOIN_QUORUM_REQUEST__INIT;
    const char *leader = gfsi_master_leader_address(m);
    ProtobufCMessage *message = NULL;
    int rc;

    if (*leader == '\0' || info->leader_id == info->id) {
        return;
    }

    request.id = m->members.self;
    request.raft_address = m->members.v[m->members.self - 1].raft;
    request.incarnation.data = info->incarnation;
    request.incarnation.len = INCARNATION;
    rc = gfsi_master_call_other(m, leader, "RejoinQuorum", &request.base, STEP_NS, &message);
    gfs_debug(GFSI_LOG, "asked the leader to rejoin", "leader=%s answer=%s", leader,
              gfs_err_name(rc));
    if (message != NULL) {
        protobuf_c_message_free_unpacked(message, NULL);
    }
}

/* Takes the next step. Returns the pause before the one after it; none follows once this master is a voter. */
static int64_t step(void *arg)
{
    struct gfs_master *m = arg;
    struct gfsi_master_rejoin *state = &m->rejoin;
    const struct raft_node_peer_status *own;
    enum gfsi_master_known known;
    struct raft_node_info info;
    char path[4096] = "";
    bool rejoining = marker(m, path);

    if (atomic_load(&m->stopped)) {
        return GFS_TICKER_IDLE;
    }

    raft_node_status(m->node, &info);
    own = own_entry(&info);
    known = ask_others(m, info.incarnation, state->patience_ns);
    /* There is a leader, but nobody has answered: a starved machine takes seconds for a TLS handshake. */
    if (known == GFSI_KNOWN_NO_JOURNAL && info.leader_id != 0 && info.leader_id != info.id &&
        state->patience_ns < ASK_MAX_NS) {
        state->patience_ns *= 2;
        gfs_info(GFSI_LOG, "no master has confirmed this journal yet", "next_timeout_ms=%" PRId64,
                 state->patience_ns / GFS_NS_PER_MS);
    }
    if (own != NULL && own->voter) {
        if (known == GFSI_KNOWN_THIS_JOURNAL || info.role == RAFT_NODE_LEADER) {
            if (rejoining) {
                gfs_info(GFSI_LOG, "back among the voters", "id=%" PRIu64, info.id);
                unlink(path);
            }
            atomic_store(&m->votes, true);
            return GFS_TICKER_IDLE;
        }
        if (raft_node_leader(m->node) == 0) { /* perhaps this one has another history */
            return PAUSE_NS;
        }
    }

    if (known != GFSI_KNOWN_NOT) { /* who is no member of a group must not found another one */
        gfsi_master_founding_tell(m, &state->tell_founding_at);
    }

    if (known == GFSI_KNOWN_OTHER_JOURNAL && !rejoining) {
        if (gfs_file_write_atomic(path, "", 0, 0600, NULL) != 0) {
            return PAUSE_NS;
        }

        gfs_warn(GFSI_LOG,
                 "the masters know another journal of this one: it comes back as a learner",
                 "id=%" PRIu64, info.id);
    }

    if (known == GFSI_KNOWN_OTHER_JOURNAL || (known == GFSI_KNOWN_THIS_JOURNAL && rejoining)) {
        ask_leader(m, &info);
        return PAUSE_NS;
    }

    if (known == GFSI_KNOWN_NOT && !state->told_stranger) {
        state->told_stranger = true;
        gfs_warn(GFSI_LOG, "not one of the masters: add it with fsadmin journal quorum add-learner",
                 "address=%s", m->members.v[m->members.self - 1].raft);
    }

    return known == GFSI_KNOWN_NO_JOURNAL ? PAUSE_NS : REST_NS;
}

int gfsi_master_rejoin_start(struct gfs_master *m, struct gfs_err *err)
{
    atomic_store(&m->votes, m->members.n == 1);
    m->rejoin.patience_ns = ASK_NS;
    return m->members.n == 1 ? 0 : gfs_ticker_start("rejoin", step, m, &m->rejoin.ticker, err);
}
