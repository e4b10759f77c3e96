/* Applies the order of namespace/order_priv.h to the leader's choice of steps. Write-through files are exempt, and an overdue
 * change ends the rest of its predecessors. */
#include "writeback/steps_priv.h"

#include <gfs/base/clock.h>

#include "namespace/order_priv.h"
#include "replication/inventory_priv.h"
#include "writers/contention_priv.h"

#define EXEMPT_MS 1000 /* callers poll five times as often */

void gfsi_master_order_exempt(struct gfsi_master_follow *f, uint64_t inode_id)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&f->mutex);

    f->ordering.urgent[inode_id % GFSI_URGENT_MAX] =
        (struct gfsi_master_urgent){inode_id, gfsi_master_now_ms() + EXEMPT_MS};
}

bool gfsi_master_order_is_exempt(struct gfsi_master_follow *f, uint64_t inode_id)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&f->mutex);
    const struct gfsi_master_urgent *urgent = &f->ordering.urgent[inode_id % GFSI_URGENT_MAX];

    return urgent->inode_id == inode_id && gfsi_master_now_ms() < urgent->until_ms;
}

static bool is_resting(struct gfsi_master_follow *f, struct gfsi_master_view *view, uint64_t id)
{
    struct gfsi_master_holders at;
    struct gfsi_master_inode inode;

    if (gfsi_master_view_inode(view, id, &inode) != 0 || (inode.flags & GFSI_OPEN) != 0 ||
        gfsi_master_view_holders(view, id, &at) != 0 || at.mark <= f->rested) {
        return false;
    }

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&f->mutex);

    return gfsi_master_steps_find(f, id) == NULL; /* the begin of a step renews the mark */
}

/* Its upload can only fail, and the name then falls back to the object. That must not wait for another lost file. */
static bool is_lost_replacement(struct gfsi_master_follow *f, struct gfsi_master_view *view,
                                const struct gfsi_master_work *work)
{
    struct gfsi_master_holders at;
    struct gfsi_master_inode inode;

    return work->kind == GFSI_WORK_UPLOAD && !work->synced && *work->expected.version != '\0' &&
           gfsi_master_view_inode(view, work->inode_id, &inode) == 0 &&
           gfsi_master_view_holders(view, work->inode_id, &at) == 0 &&
           gfsi_master_inventory_judge(f->m->inventory, gfsi_master_view_index(view), &inode,
                                       &at) == GFSI_LOSS_FINAL;
}

bool gfsi_master_order_holds_up(struct gfsi_master_follow *f, struct gfsi_master_view *view,
                                const struct gfsi_master_work *work, bool is_overdue)
{
    /* Other work waits for a move aside, and for the end of a rename that has begun. */
    if (work->kind == GFSI_WORK_WAITS || work->aside || work->renaming) {
        return false;
    }

    /* A restarted job that waits to write the file again must still find it under its name. */
    if (work->unfinished &&
        gfsi_master_contention_is_shared(f->m->contention, gfsi_master_now_ms(), work->inode_id)) {
        return true;
    }

    const uint64_t predecessor = gfsi_master_view_predecessor(view, work->inode_id);

    if (predecessor == 0 || gfsi_master_order_is_exempt(f, work->inode_id) ||
        is_lost_replacement(f, view, work)) {
        return false;
    }

    gfsi_master_follow_waive(f, predecessor);

    /* In a steady stream of files some always rest. They would starve a file that keeps changing, and a delete that waits for
     * one temporary file after another. */
    is_overdue |= work->kind == GFSI_WORK_DELETE &&
                  gfs_clock_wall_ms() - work->expected.since_ms >= gfsi_master_rest_overdue_ms(f);
    if (is_overdue && is_resting(f, view, predecessor)) {
        gfsi_master_follow_hurry(f);
    }

    return true;
}
