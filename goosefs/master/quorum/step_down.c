/* A leader whose disk is full or hangs hands over. Raft's heartbeats never wait for the disk, so no election would replace it. */
#include "quorum/quorum_priv.h"

#include <gfs/base/ticker.h>

#include "goosefs_master.pb-c.h"
#include "namespace/ns_priv.h"

#define ASK_NS      (300 * GFS_NS_PER_MS) /* for one master to answer */
#define TICK_NS     (1 * GFS_NS_PER_S)
#define STALL_TICKS 5

static bool can_lead(struct gfs_master *m, const char *rpc, uint64_t applied)
{
    const Goosefs__V1__GetMasterInfoRequest request = GOOSEFS__V1__GET_MASTER_INFO_REQUEST__INIT;
    ProtobufCMessage *message = NULL;

    if (gfsi_master_call_other(m, rpc, "GetMasterInfo", &request.base, ASK_NS, &message) != 0) {
        return false;
    }

    const Goosefs__V1__GetMasterInfoResponse *info = (const void *)message;
    const bool can = !info->disk_full && info->applied_index >= applied;

    protobuf_c_message_free_unpacked(message, NULL);
    return can;
}

static void on_handed_over(void *arg, int status)
{
    (void)arg;
    if (status != RAFT_NODE_OK) {
        gfs_warn(GFSI_LOG, "leadership not handed over", "why=%s",
                 GFS_Q(raft_node_strerror(status)));
    }
}

bool gfsi_master_step_down(struct gfs_master *m, uint64_t applied, const char *why)
{
    struct raft_node_info info;

    raft_node_status(m->node, &info);
    for (size_t i = 0; i < info.n_peers; i++) {
        /* In turns: a transfer to a follower that lags times out. */
        const struct raft_node_peer_status *peer =
            &info.peers[atomic_fetch_add(&m->successor, 1) % info.n_peers];
        const struct gfsi_master_member *member = gfsi_master_members_find(&m->members, peer->id);

        if (peer->id != info.id && peer->voter && member != NULL &&
            can_lead(m, member->rpc, applied)) {
            raft_node_transfer(m->node, peer->id, on_handed_over, m);
            gfs_warn(GFSI_LOG, "hands leadership over", "to=%s why=%s", member->rpc, GFS_Q(why));
            return true;
        }
    }

    return false;
}

/* A view writes to the database's lock file, so a frozen disk may stop all calls before one has appended an entry. */
static int64_t probe(void *arg)
{
    struct gfs_master *m = arg;
    struct gfsi_master_view *view gfsi_master_auto_view = NULL;

    (void)gfsi_master_view_open(m->ns, &view, NULL);
    atomic_store(&m->stall.view_ticks, 0);
    return TICK_NS;
}

/* Never waits for the disk. The successor has to have applied what this master is stuck at: an entry that takes long
 * everywhere is no reason. */
static int64_t watch(void *arg)
{
    struct gfs_master *m = arg;
    struct gfsi_master_stall *stall = &m->stall;
    const unsigned view_ticks = atomic_fetch_add(&stall->view_ticks, 1);
    struct raft_node_info info;

    raft_node_status(m->node, &info);
    stall->apply_ticks++;
    if (info.applied_index != stall->applied || stall->applied >= stall->committed) {
        stall->applied = info.applied_index;
        stall->committed = info.commit_index;
        stall->apply_ticks = 0;
    }

    if (info.role == RAFT_NODE_LEADER &&
        (stall->apply_ticks >= STALL_TICKS || view_ticks >= STALL_TICKS)) {
        (void)gfsi_master_step_down(m, stall->committed, "its disk hangs");
    }

    return TICK_NS;
}

int gfsi_master_stall_watch_start(struct gfs_master *m, struct gfs_err *err)
{
    const int rc = gfs_ticker_start("stall-probe", probe, m, &m->stall.probe, err);

    return rc != 0 ? rc : gfs_ticker_start("stall-watch", watch, m, &m->stall.watch, err);
}

void gfsi_master_stall_watch_stop(struct gfs_master *m)
{
    m->stall.watch = gfs_ticker_free(m->stall.watch);
    m->stall.probe = gfs_ticker_free(m->stall.probe);
}
