/*
 * Room on the disk. Log and database both allocate ahead of time what they need next. When one of
 * them can't, this master is full: what was committed still fits, but it takes no changes. It goes on
 * voting and reading.
 */
#include "quorum/quorum_priv.h"

#include "namespace/ns_priv.h"

#define REST_NS (5 * GFS_NS_PER_S) /* when no other one could lead */

void gfsi_master_space_look(struct gfs_master *m)
{
    struct raft_node_info info;
    bool full = gfsi_master_ns_hold(m->ns) != 0;
    bool before;

    raft_node_status(m->node, &info);
    full = full || info.full;
    before = atomic_exchange(&m->full, full);
    if (full && !before) {
        gfs_error(GFSI_LOG, "disk is full: changes are refused until there is space", "journal=%s",
                  GFS_Q(m->opts.journal_dir));
    } else if (before && !full) {
        gfs_info(GFSI_LOG, "disk has space again: changes are taken", "journal=%s",
                 GFS_Q(m->opts.journal_dir));
    }

    if (!full || !raft_node_is_leader(m->node)) {
        atomic_store(&m->leads_full, false);
    } else if (gfs_clock_mono() >= m->give_up_next) {
        atomic_store(&m->leads_full, !gfsi_master_step_down(m, 0, "its disk is full"));
        m->give_up_next = gfs_clock_mono() + REST_NS;
    }
}

bool gfsi_master_space_may_be_elsewhere(struct gfs_master *m)
{
    struct raft_node_info info;

    raft_node_status(m->node, &info);
    return (info.full || atomic_load(&m->full)) && !atomic_load(&m->leads_full);
}
