/* The namespace as Raft's state machine, and what Raft reports. */
#include "quorum/quorum_priv.h"

#include <inttypes.h>
#include <stdlib.h>

#include <gfs/base/auto.h>

#include "namespace/era_priv.h"
#include "registry/lockers_priv.h"

#define ELECTION_WINDOW (60 * GFS_NS_PER_S)
#define ELECTION_LINES  10 /* changes of the leader that are logged one by one within it */

/* ---- state machine -------------------------------------------------------------------------- */

/* What Raft is told of a failure: to try again later (positive), or that this master has to end. */
static int fsm_failed(struct gfs_master *m, const char *what, int rc, const struct gfs_err *err)
{
    bool later = rc == GFS_ENOSPC || rc == GFS_ENOMEM;

    if (!later || !m->stalled) {
        gfs_error(GFSI_LOG, what, "why=%s%s", GFS_Q(err->text), later ? " retry=true" : "");
    }

    m->stalled = later;
    return later ? 1 : rc;
}

static int fsm_apply(void *arg, const struct raft_node_entry *entries, size_t n,
                     int64_t *out_results)
{
    struct gfs_master *m = arg;
    struct gfsi_master_ns_entry *batch gfs_auto_free = calloc(n, sizeof(*batch));
    struct gfs_err err = GFS_ERR_INIT;
    int64_t begin = gfs_clock_mono();

    int rc;

    if (batch == NULL) {
        gfs_err_set(&err, GFS_ENOMEM, "out of memory");
        return fsm_failed(m, "journal cannot be applied", GFS_ENOMEM, &err);
    }

    for (size_t i = 0; i < n; i++) {
        batch[i] = (struct gfsi_master_ns_entry){entries[i].index, entries[i].term, entries[i].data,
                                                 entries[i].len};
    }

    rc = gfsi_master_ns_apply(m->ns, batch, n, out_results, &err);
    if (rc != 0) {
        return fsm_failed(m, "journal cannot be applied", rc, &err);
    }

    if (m->stalled) {
        gfs_info(GFSI_LOG, "journal is applied again", "index=%" PRIu64, batch[n - 1].index);
        m->stalled = false;
    }

    gfs_metric_observe(m->count.apply_ns, gfs_clock_mono() - begin);
    return 0;
}

static uint64_t fsm_applied_index(void *arg)
{
    struct gfs_master *m = arg;

    return gfsi_master_ns_applied(m->ns);
}

static int fsm_snapshot_write(void *arg, int fd, uint64_t *out_index)
{
    struct gfs_master *m = arg;
    struct gfs_err err = GFS_ERR_INIT;
    int rc = gfsi_master_ns_snapshot(m->ns, fd, out_index, &err);

    if (rc != 0) {
        gfs_warn(GFSI_LOG, "snapshot failed", "why=%s", GFS_Q(err.text));
    }

    return rc;
}

static int fsm_snapshot_restore(void *arg, int fd, uint64_t index, uint64_t term)
{
    struct gfs_master *m = arg;
    struct gfs_err err = GFS_ERR_INIT;
    int rc = gfsi_master_ns_restore(m->ns, fd, index, &err);

    if (rc != 0) {
        return fsm_failed(m, "snapshot cannot be restored", rc, &err);
    }

    m->stalled = false;
    gfs_info(GFSI_LOG, "snapshot restored", "index=%" PRIu64 " term=%" PRIu64, index, term);
    return 0;
}

struct raft_fsm gfsi_master_fsm(struct gfs_master *m)
{
    return (struct raft_fsm){m, fsm_apply, fsm_applied_index, fsm_snapshot_write,
                             fsm_snapshot_restore};
}

/* ---- reports -------------------------------------------------------------------------------- */

/* Counts a change of the leader. False: there were so many that one line tells of all. */
static bool note_election(struct gfs_master *m)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&m->mutex);

    if (m->elections.since_ns == 0) {
        m->elections = (struct gfsi_master_elections){.since_ns = gfs_clock_mono()};
    }

    return ++m->elections.n <= ELECTION_LINES;
}

void gfsi_master_elections_tell(struct gfs_master *m)
{
    struct gfsi_master_elections seen;
    int64_t now = gfs_clock_mono();
    struct raft_node_info info;

    pthread_mutex_lock(&m->mutex);
    seen = m->elections;
    if (seen.since_ns == 0 || now - seen.since_ns < ELECTION_WINDOW) {
        pthread_mutex_unlock(&m->mutex);
        return;
    }

    m->elections = (struct gfsi_master_elections){.since_ns = 0};
    pthread_mutex_unlock(&m->mutex);
    if (seen.n > ELECTION_LINES) {
        raft_node_status(m->node, &info);
        gfs_warn(GFSI_LOG, "the masters often lose their leader: too little CPU, or a bad network",
                 "changes=%u seconds=%" PRId64 " term=%" PRIu64 " leader=%s", seen.n,
                 (now - seen.since_ns) / GFS_NS_PER_S, info.term, gfsi_master_leader_address(m));
    }
}

/* Raft has said which entry it is. */
static void tell_estranged(struct gfs_master *m)
{
    struct raft_node_info info;

    raft_node_status(m->node, &info);
    if (info.estranged) {
        gfs_error(
            GFSI_LOG,
            "this journal and the leader's have different histories, so this master stays out. "
            "To keep the leader's, empty the journal folder of this one",
            "self=%s term=%" PRIu64 " commit=%" PRIu64, m->members.v[m->members.self - 1].raft,
            info.term, info.commit_index);
    }
}

void gfsi_master_on_raft_change(void *arg, enum raft_node_role role, uint64_t term,
                                uint64_t leader_id)
{
    static const char *const names[] = {"follower", "candidate", "leader", "learner"};
    struct gfs_master *m = arg;
    const struct gfsi_master_member *leader = gfsi_master_members_find(&m->members, leader_id);
    enum raft_node_role role_before = m->role;
    uint64_t leader_before = m->leader_id;

    m->role = role;
    m->leader_id = leader_id;
    if (leader_id != 0) {
        gfsi_master_era_note_leader(m->ns, raft_node_group(m->node), term);
    }

    gfsi_master_leases_role(m->leases, role == RAFT_NODE_LEADER ? term : 0);
    if (role == RAFT_NODE_LEADER && role_before != RAFT_NODE_LEADER) {
        gfs_metric_add(m->count.leader_changes, 1);
        (void)gfsi_master_lockers_leading_since(m->lockers, term, gfsi_master_now_ms());
    }

    if (leader_id == 0 && leader_before != 0) {
        tell_estranged(m);
    }

    if (leader_id == leader_before || !note_election(m)) {
        return;
    }

    if (role == RAFT_NODE_LEADER) {
        gfs_info(GFSI_LOG, "became leader", "term=%" PRIu64, term);
        return;
    }

    if (role_before == RAFT_NODE_LEADER && role != RAFT_NODE_LEADER) {
        gfs_info(GFSI_LOG, "leadership lost", "term=%" PRIu64 " role=%s", term, names[role]);
    }

    gfs_info(GFSI_LOG, leader_id == 0 ? "no leader known" : "following",
             "term=%" PRIu64 " leader=%s role=%s", term, leader == NULL ? "-" : leader->rpc,
             names[role]);
}

void gfsi_master_on_raft_fatal(void *arg, int status, const char *why)
{
    struct gfs_master *m = arg;

    gfs_error(GFSI_LOG, "this master cannot go on", "why=%s status=%s", GFS_Q(why),
              raft_node_strerror(status));
    if (m->opts.on_fatal == NULL) {
        abort();
    }

    m->opts.on_fatal(m->opts.on_fatal_arg, why);
}

void gfsi_master_on_raft_log(void *arg, enum raft_node_log_level level, const char *line)
{
    static const enum gfs_log_level levels[] = {
        [RAFT_NODE_LOG_DEBUG] = GFS_LOG_DEBUG,
        [RAFT_NODE_LOG_INFO] = GFS_LOG_INFO,
        [RAFT_NODE_LOG_WARN] = GFS_LOG_WARN,
        [RAFT_NODE_LOG_ERROR] = GFS_LOG_ERROR,
    };

    (void)arg;
    if (gfs_log_enabled(levels[level], "raft")) {
        gfs_log_write(levels[level], "raft", line, "%s", "");
    }
}
