/* The Raft node of this master: starts it on the journal, links it to the other masters, stops
 * it. */
#include "quorum/quorum_priv.h"

#include <inttypes.h>
#include <string.h>
#include <unistd.h>

#include <gfs/base/str.h>

#include "namespace/journal_priv.h"
#include "namespace/ns_priv.h"
#include "quorum/transport_priv.h"

/* Entries that Raft keeps behind a checkpoint by default. With smaller checkpoints we keep as many
 * as one has. */
#define TRAILING 10000

/* ---- transport ------------------------------------------------------------------------------ */

static int send_frame(void *arg, uint64_t peer_id, const struct iovec *iov, int iovcnt)
{
    struct gfs_master *m = arg;

    return gfsi_master_transport_send(m->transport, peer_id, iov, iovcnt);
}

static void peers_changed(void *arg, const uint64_t *ids, const char *const *addresses, size_t n)
{
    struct gfs_master *m = arg;
    const char *list[GFSI_MEMBERS_MAX];
    uint64_t list_ids[GFSI_MEMBERS_MAX];
    bool member = false;

    for (size_t i = 0; i < n; i++) {
        gfsi_master_members_learn(&m->members, ids[i], addresses[i]);
        member = member || ids[i] == m->members.self;
    }

    if (atomic_exchange(&m->member, member) && !member) {
        gfs_warn(GFSI_LOG, "removed from the masters", "id=%" PRIu64, m->members.self);
    }

    if (n > 0) {
        gfsi_master_transport_peers(m->transport, ids, addresses, n);
        return;
    }

    /* The members are not known yet. The leader is in the list of masters, so dial all of it. */
    for (size_t i = 0; i < m->members.n; i++) {
        list_ids[i] = i + 1;
        list[i] = m->members.v[i].raft;
    }

    gfsi_master_transport_peers(m->transport, list_ids, list, m->members.n);
}

static void on_frame(void *arg, uint64_t peer, const void *data, size_t len)
{
    struct gfs_master *m = arg;

    (void)peer;
    raft_node_receive(m->node, data, len); /* full: dropped, Raft sends again */
}

static void on_link(void *arg, uint64_t peer, bool up)
{
    struct gfs_master *m = arg;

    if (up) {
        raft_node_link_up(m->node, peer);
        return;
    }

    gfsi_master_forget_home(m, peer);
    raft_node_link_down(m->node, peer);
}

/* ---- life ----------------------------------------------------------------------------------- */

/* What a journal that can't be opened means for the operator. */
static int open_failed(const struct gfs_master *m, const char *dir, int status, struct gfs_err *err)
{
    switch (status) {
    case RAFT_NODE_LOCKED:
        return gfs_err_set(
            err, GFS_EBUSY,
            "journal %s is in use by another process: stop that master, or give this "
            "one its own goosefs.master.journal.folder",
            m->opts.journal_dir);
    case RAFT_NODE_MISMATCH:
        return gfs_err_set(err, GFS_EPRECONDITION,
                           "journal %s belongs to another cluster, master or version: check "
                           "goosefs.master.journal.folder",
                           m->opts.journal_dir);
    case RAFT_NODE_CORRUPT:
        return gfs_err_set(
            err, GFS_ECORRUPT,
            "journal %s is corrupt: this master must not vote; keep the directory for "
            "inspection and let the master join again from the others",
            dir);
    case RAFT_NODE_FULL: return gfs_err_set(err, GFS_ENOSPC, "journal %s: no space left", dir);
    default: return gfs_err_set(err, GFS_EIO, "journal %s: %s", dir, raft_node_strerror(status));
    }
}

static int open_node(struct gfs_master *m, struct gfs_err *err)
{
    const struct raft_node_peer self = {.id = 1, .address = m->members.v[0].raft};
    char dir[GFSI_PATH_MAX];
    struct raft_node_opts opts = {
        .dir = dir,
        .id = m->members.self,
        .cluster_id = gfsi_master_hash_text(m->cluster),
        .voters = &self, /* several masters agree first: founding.c */
        .n_voters = m->members.n == 1,
        .fsm = gfsi_master_fsm(m),
        .transport = {.arg = m, .send = send_frame, .peers_changed = peers_changed},
        .on_change = gfsi_master_on_raft_change,
        .on_change_arg = m,
        .on_fatal = gfsi_master_on_raft_fatal,
        .on_fatal_arg = m,
        .log = gfsi_master_on_raft_log,
        .trace = gfs_log_enabled(GFS_LOG_DEBUG, "raft"),
        .heartbeat_ms = m->opts.heartbeat_ms,
        .election_ms = m->opts.election_ms,
        .max_entry_bytes = GFSI_ENTRY_MAX,
        .snapshot_entries = m->opts.checkpoint_entries,
        .trailing_entries = m->opts.checkpoint_entries < TRAILING ? m->opts.checkpoint_entries : 0,
        .caller_turns = true, /* the transport's callbacks hold no lock */
    };
    int rc;

    if (gfs_path_join(dir, sizeof(dir), m->opts.journal_dir, "raft") != 0) {
        return gfs_err_set(err, GFS_ENAMETOOLONG, "goosefs.master.journal.folder is too long");
    }

    m->restarted = access(dir, F_OK) == 0;
    rc = raft_node_open(&opts, &m->node);
    return rc == RAFT_NODE_OK ? 0 : open_failed(m, dir, rc, err);
}

static int open_ns(struct gfs_master *m, struct gfs_err *err)
{
    struct gfsi_master_identity identity;
    char dir[GFSI_PATH_MAX];
    struct gfsi_master_ns_opts opts = {
        .dir = dir, .identity = identity.uuid, .map_bytes = m->opts.metastore_map_bytes};
    int rc =
        gfsi_master_identity_open(m->opts.journal_dir, m->cluster, &m->members, &identity, err);

    if (rc != 0) {
        return rc;
    }

    rc = *m->opts.metastore_dir != '\0'
             ? gfs_str_copy(dir, sizeof(dir), m->opts.metastore_dir)
             : gfs_path_join(dir, sizeof(dir), m->opts.journal_dir, "metastore");
    if (rc != 0) {
        return gfs_err_set(err, GFS_ENAMETOOLONG, "goosefs.master.metastore.dir is too long");
    }

    return gfsi_master_ns_open(&opts, &m->ns, err);
}

int gfsi_master_journal_start(struct gfs_master *m, struct gfs_err *err)
{
    char listen[GFS_HOST_NAME_MAX + 8];
    struct gfsi_master_transport_opts opts = {
        .cluster = m->cluster,
        .self = m->members.self,
        .listen = listen,
        .hosts = m->opts.hosts,
        .metrics = m->metrics,
        .identity = m->identity,
        .home = gfsi_master_home,
        .on_hello = gfsi_master_on_hello,
        .on_frame = on_frame,
        .on_link = on_link,
        .arg = m,
    };
    int rc = gfsi_master_bind_address(&m->opts, m->opts.journal_bind_host, m->opts.journal_port,
                                      listen, sizeof(listen), err);

    rc = rc != 0 ? rc : open_ns(m, err);
    rc = rc != 0 ? rc : open_node(m, err);
    if (rc != 0) {
        return rc;
    }

    opts.max_frame = raft_node_max_frame(m->node);
    rc = gfsi_master_transport_new(&opts, &m->transport, err);
    if (rc != 0) {
        return gfs_err_wrap(err, rc, "goosefs.master.embedded.journal.port");
    }

    rc = raft_node_start(m->node);
    if (rc != 0) {
        return gfs_err_set(err, GFS_EIO, "journal: %s", raft_node_strerror(rc));
    }

    return gfsi_master_transport_start(m->transport, err);
}

void gfsi_master_journal_hand_over(struct gfs_master *m, uint32_t timeout_ms)
{
    int64_t begin = gfs_clock_mono();
    int rc;

    if (m->node == NULL || timeout_ms == 0 || !raft_node_is_leader(m->node)) {
        return;
    }

    rc = raft_node_hand_over(m->node, timeout_ms);
    if (rc == RAFT_NODE_OK) {
        gfs_info(GFSI_LOG, "leadership handed over", "to=%s ms=%.1f", gfsi_master_leader_address(m),
                 (double)(gfs_clock_mono() - begin) / (double)GFS_NS_PER_MS);
    } else if (rc != RAFT_NODE_NOT_FOUND) { /* no follower: all masters stop, or there is one */
        gfs_warn(GFSI_LOG, "leadership not handed over", "why=%s", raft_node_strerror(rc));
    }
}

void gfsi_master_journal_stop(struct gfs_master *m, uint32_t timeout_ms)
{
    if (m->node != NULL) {
        raft_node_stop(m->node, timeout_ms);
    }
}

void gfsi_master_journal_close(struct gfs_master *m, bool clean)
{
    gfsi_master_transport_free(m->transport);
    m->transport = NULL;
    raft_node_free(m->node);
    m->node = NULL;
    if (clean) {
        gfsi_master_ns_close(m->ns);
    } else {
        gfsi_master_ns_abandon(m->ns);
    }
    m->ns = NULL;
}

const char *gfsi_master_leader_address(const struct gfs_master *m)
{
    const struct gfsi_master_member *leader =
        m->node == NULL ? NULL : gfsi_master_members_find(&m->members, raft_node_leader(m->node));

    return leader == NULL ? "" : leader->rpc;
}
