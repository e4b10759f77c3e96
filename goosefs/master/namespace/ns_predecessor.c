/* Which change has to reach the origin before another one (order_priv.h).
 *
 * A predecessor is always older than what waits for it, so the order alone has no circle. Together with the blockers of ns_work.c
 * it can have one: a directory can't take the name of a removed one before that is deleted, and the deletes wait for its files.
 * The name wins then. */
#include "namespace/order_priv.h"

#include <sys/param.h>

#include "namespace/ns_store_priv.h"

#define LINE_MAX_LENGTH 64
#define REOPENED_MAX    256 /* files that are looked at for one delete */

/* Replaces *oldest by the first row of a list, if that is older and lies before `position`. */
static void find_older(struct gfsi_master_view *view, uint32_t mount_id,
                       enum gfsi_master_order_list list, uint64_t position,
                       struct gfsi_master_order_row *oldest)
{
    struct gfsi_master_order_row first = {0, 0};

    if (gfsi_master_view_next_in_order(view, mount_id, list, &first) == 1 &&
        first.position < MIN(position, oldest->position)) {
        *oldest = first;
    }
}

static uint64_t before_file(struct gfsi_master_view *view, const struct gfsi_master_order *file)
{
    const enum gfsi_master_order_list kind = gfsi_master_order_kind(file);
    struct gfsi_master_order_row oldest = {UINT64_MAX, 0};

    find_older(view, file->mount_id, GFSI_ORDER_SYNCED, file->begun, &oldest);
    for (enum gfsi_master_order_list other = 0; other <= GFSI_ORDER_OVERWRITES; other++) {
        if (kind != GFSI_ORDER_NEW && other != kind) {
            find_older(view, file->mount_id, other, file->changed, &oldest);
        }
    }

    return oldest.id;
}

/* A file that was closed at the time of the delete, and has been opened again before its upload. */
static uint64_t find_reopened(struct gfsi_master_view *view, const struct gfsi_master_order *delete)
{
    struct gfsi_master_order_row row = {delete->changed, 0};
    struct gfsi_master_order file;

    for (int i = 0; i < REOPENED_MAX && gfsi_master_view_next_in_order(
                                            view, delete->mount_id, GFSI_ORDER_REOPENED, &row) == 1;
         i++) {
        if (gfsi_master_view_order(view, row.id, &file) == 0 && file.unsaved < delete->changed) {
            return row.id;
        }
    }

    return 0;
}

static uint64_t find_closed(struct gfsi_master_view *view, const struct gfsi_master_order *delete)
{
    struct gfsi_master_order_row oldest = {0, 0};

    if (gfsi_master_view_next_in_order(view, delete->mount_id, GFSI_ORDER_UNSAVED, &oldest) != 1) {
        return 0;
    }

    /* A file that was closed within a skipped period stands in for the removed files of that period. */
    struct gfsi_master_order_row period = {oldest.position, 0};
    const bool has_period =
        gfsi_master_view_next_in_order(view, delete->mount_id, GFSI_ORDER_SKIPPED, &period) == 1;
    const uint64_t since = has_period ? MIN(period.id, oldest.position) : oldest.position;

    return since < delete->changed ? oldest.id : 0;
}

static bool awaits_successor(struct gfsi_master_view *view, const struct gfsi_master_order *delete)
{
    struct gfsi_master_order successor;

    return gfsi_master_view_order(view, delete->successor, &successor) == 0 &&
           (successor.flags & (GFSI_ORDER_IS_DELETE | GFSI_ORDER_IS_KEPT)) == 0 &&
           successor.saved < delete->changed;
}

/* By the order alone. A directory waits for nothing, because the files in it wait for it. */
static uint64_t before(struct gfsi_master_view *view, uint64_t id)
{
    struct gfsi_master_order order;

    if (gfsi_master_view_order(view, id, &order) != 0 ||
        (order.flags & (GFSI_ORDER_IS_DIRECTORY | GFSI_ORDER_IS_KEPT)) != 0) {
        return 0;
    }

    if ((order.flags & GFSI_ORDER_IS_DELETE) == 0) {
        return before_file(view, &order);
    }

    if (order.successor != 0) {
        return awaits_successor(view, &order) ? order.successor : 0;
    }

    const uint64_t closed = find_closed(view, &order);

    return closed != 0 ? closed : find_reopened(view, &order);
}

/* The removed directory in which the origin has `id`, or 0. */
static uint64_t removed_parent(struct gfsi_master_view *view, uint64_t id)
{
    struct gfsi_master_inode inode;
    struct gfsi_master_mark mark;

    if (gfsi_master_view_mark(view, id, &mark) != 0 || mark.at.len == 0) {
        return 0;
    }

    const uint64_t parent = gfsi_master_from_be64(mark.at.bytes);

    return gfsi_master_view_inode(view, parent, &inode) == GFS_ENOENT ? parent : 0;
}

/* Whether `id` blocks `first`, or something that `first` waits for. A change that the line reaches by the order alone does not:
 * that circle has to open at its blocker. A removed directory names one blocker at a time, but waits for all that is in it. */
static bool is_in_the_way(struct gfsi_master_view *view, uint64_t first, uint64_t id)
{
    uint64_t blockers[LINE_MAX_LENGTH];
    uint64_t at = first;
    size_t n = 0;

    for (int i = 0; i < LINE_MAX_LENGTH && at != 0; i++) {
        if (gfsi_master_find_blocker(view, at, &blockers[n]) == 1) {
            at = blockers[n++];
        } else {
            at = before(view, at);
        }
    }

    for (struct gfsi_master_ascent up = {0, 0};
         n > 0 && id != 0 && !gfsi_master_ascent_loops(&up, id); id = removed_parent(view, id)) {
        for (size_t i = 0; i < n; i++) {
            if (blockers[i] == id) {
                return true;
            }
        }
    }

    return false;
}

uint64_t gfsi_master_view_predecessor(struct gfsi_master_view *view, uint64_t id)
{
    view->failure = 0;

    const uint64_t predecessor = before(view, id);

    if (view->failure != 0) {
        return GFSI_ORDER_UNKNOWN;
    }

    return predecessor != 0 && !is_in_the_way(view, predecessor, id) ? predecessor : 0;
}

uint64_t gfsi_master_view_link_predecessor(struct gfsi_master_view *view, uint32_t mount_id,
                                           uint64_t index)
{
    const struct gfsi_master_order link = {.mount_id = mount_id,
                                           .flags = GFSI_ORDER_IS_LINKED,
                                           .begun = gfsi_master_order_position(index),
                                           .changed = gfsi_master_order_position(index)};

    view->failure = 0;

    const uint64_t predecessor = before_file(view, &link);

    return view->failure != 0 ? GFSI_ORDER_UNKNOWN : predecessor;
}

uint64_t gfsi_master_view_first_in_line(struct gfsi_master_view *view, uint64_t id)
{
    for (int i = 0; i < LINE_MAX_LENGTH; i++) {
        uint64_t next = 0;

        if (gfsi_master_find_blocker(view, id, &next) != 1) {
            next = gfsi_master_view_predecessor(view, id);
        }

        if (next == 0) {
            break;
        }

        id = next;
    }

    return id;
}
