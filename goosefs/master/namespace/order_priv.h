/* The order in which changes reach the origin of one mount (docs/decisions/093-write-back-order.md).
 *
 *   meta  "order/change/", id be64                    -> the place of an unsaved change
 *         "order/list/", mount, list, position, id be64 -> the same, sorted (ns_order.c)
 *
 * A position is the index of an entry, and a counter within it. The result of an entry never depends on these records. Changes
 * that earlier releases left unsaved have none: they wait for nothing, and nothing waits for them. */
#ifndef GFSI_ORDER_PRIV_H
#define GFSI_ORDER_PRIV_H

#include "namespace/ns_priv.h"

/* ---- reading (ns_predecessor.c) --------------------------------------------------------------- */

#define GFSI_ORDER_UNKNOWN UINT64_MAX /* no change has this id */

/* The id of a change that has to reach the origin before that of `id`, or 0. A change that is in the way of its predecessor, by its
 * name, has none. GFSI_ORDER_UNKNOWN: a record could not be read. */
uint64_t gfsi_master_view_predecessor(struct gfsi_master_view *view, uint64_t id);

/* The same for the object of a hard link that entry `index` has made. */
uint64_t gfsi_master_view_link_predecessor(struct gfsi_master_view *view, uint32_t mount_id,
                                           uint64_t index);

/* Follows predecessors and blockers to the change that waits for none. That may be `id`. */
uint64_t gfsi_master_view_first_in_line(struct gfsi_master_view *view, uint64_t id);

/* ---- the records (ns_order.c) ----------------------------------------------------------------- */

/* A closed file is in the list of its kind. The first four have the position of its last change, and so has GFSI_ORDER_SYNCED. */
enum gfsi_master_order_list {
    GFSI_ORDER_NEW, /* a new name, or an edit */
    GFSI_ORDER_EMPTY,
    GFSI_ORDER_LINKS,
    GFSI_ORDER_OVERWRITES,
    GFSI_ORDER_SYNCED,
    GFSI_ORDER_UNSAVED,  /* every closed file, by the oldest version that the origin lacks */
    GFSI_ORDER_REOPENED, /* open files that have such a version, by their open */
    /* Periods in which a file was unsaved until it was removed. `position` is the end, and `id` the begin. */
    GFSI_ORDER_SKIPPED,
};

struct gfsi_master_order_row {
    uint64_t position;
    uint64_t id;
};

/* Replaces *at by the next row of a list; begin with all zero. 1, 0 at the end, or IO. */
int gfsi_master_view_next_in_order(struct gfsi_master_view *view, uint32_t mount_id,
                                   enum gfsi_master_order_list list,
                                   struct gfsi_master_order_row *at);

enum gfsi_master_order_flags {
    /* What an entry has done. */
    GFSI_ORDER_IS_CHANGED = 1u << 0,
    GFSI_ORDER_IS_NAMED = 1u << 1,     /* created or renamed */
    GFSI_ORDER_IS_OVERWRITE = 1u << 2, /* truncated, or in the place of another file */
    GFSI_ORDER_IS_LINKED = 1u << 3,    /* its name was a hard link, and is the first one now */
    /* What the inode and its mark say. */
    GFSI_ORDER_IS_SYMLINK = 1u << 4,
    GFSI_ORDER_IS_EMPTY = 1u << 5,
    GFSI_ORDER_IS_SYNCED = 1u << 6,
    GFSI_ORDER_IS_OPEN = 1u << 7,
    GFSI_ORDER_IS_FLUSHED = 1u << 8, /* close(2) has returned, and the writer is about to end */
    GFSI_ORDER_IS_KEPT = 1u << 9,
    GFSI_ORDER_IS_DIRECTORY = 1u << 10,
    GFSI_ORDER_IS_DELETE = 1u << 11,
};

struct gfsi_master_order {
    uint32_t mount_id;
    uint32_t flags;
    uint64_t begun;     /* position of the create, rename or truncation; else of the first open */
    uint64_t changed;   /* position of the last change */
    uint64_t unsaved;   /* position of the oldest closed version that the origin lacks; 0: none */
    uint64_t reopened;  /* position of the open, while such a file is open */
    uint64_t saved;     /* the origin has the changes before this position */
    uint64_t successor; /* of a delete: the file whose upload supersedes the object; 0: any */
};

/* 0, NOENT, or IO. */
int gfsi_master_view_order(struct gfsi_master_view *view, uint64_t id,
                           struct gfsi_master_order *out);
/* One of the first four lists. */
enum gfsi_master_order_list gfsi_master_order_kind(const struct gfsi_master_order *order);

#define GFSI_ORDER_STEPS_BITS 20 /* an entry has fewer changes */

/* Behind all changes of earlier entries, and before those of this one. */
static inline uint64_t gfsi_master_order_position(uint64_t index)
{
    return index << GFSI_ORDER_STEPS_BITS;
}

/* After the flags and the mark of an inode have changed. `done`: of the first four flags. */
int gfsi_master_tx_order_change(struct gfsi_master_view *tx, const struct gfsi_master_inode *inode,
                                uint32_t done);
/* The mark `id` is a delete from now on. */
int gfsi_master_tx_order_delete(struct gfsi_master_view *tx, uint64_t id, uint32_t mount_id,
                                uint64_t successor);
/* Before `heir` replaces `id` by a rename: what waits for the name goes on waiting. */
int gfsi_master_tx_order_hand_over(struct gfsi_master_view *tx, uint64_t id, uint64_t heir);
/* The origin has the name of `id` as it was before entry `index`, but lacks later changes. */
int gfsi_master_tx_order_saved(struct gfsi_master_view *tx, uint64_t id, uint64_t index);
/* With the mark. */
int gfsi_master_tx_order_forget(struct gfsi_master_view *tx, uint64_t id);

#endif
