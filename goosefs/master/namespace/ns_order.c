/* Keeps the place of each unsaved change (order_priv.h). ns_predecessor.c reads from it what has to wait. */
#include "namespace/order_priv.h"

#include <string.h>
#include <sys/param.h>

#include "namespace/ns_store_priv.h"

#define CHANGE     "order/change/"
#define LIST       "order/list/"
#define CHANGE_LEN (sizeof(CHANGE) - 1)
#define LIST_LEN   (sizeof(LIST) - 1)
#define REC_SIZE   56

/* ---- records -------------------------------------------------------------------------------- */

struct change_key {
    uint8_t bytes[CHANGE_LEN + 8];
};

struct row_key {
    uint8_t bytes[LIST_LEN + 24];
};

static struct change_key change_key(uint64_t id)
{
    struct change_key key;

    memcpy(key.bytes, CHANGE, CHANGE_LEN);
    gfsi_master_be64(key.bytes + CHANGE_LEN, id);
    return key;
}

static struct row_key row_key(uint32_t mount_id, enum gfsi_master_order_list list,
                              struct gfsi_master_order_row row)
{
    struct row_key key;

    memcpy(key.bytes, LIST, LIST_LEN);
    gfsi_master_be64(key.bytes + LIST_LEN, (uint64_t)mount_id << 32 | list);
    gfsi_master_be64(key.bytes + LIST_LEN + 8, row.position);
    gfsi_master_be64(key.bytes + LIST_LEN + 16, row.id);
    return key;
}

int gfsi_master_view_order(struct gfsi_master_view *view, uint64_t id,
                           struct gfsi_master_order *out)
{
    const struct change_key key = change_key(id);
    MDB_val rec;
    const int rc = gfsi_master_view_get(view, GFSI_T_META, key.bytes, sizeof(key.bytes), &rec);

    if (rc != 0 || rec.mv_size != REC_SIZE) {
        return rc != 0 ? rc : gfsi_master_view_failed(view, MDB_CORRUPTED);
    }

    const uint8_t *r = rec.mv_data;

    *out = (struct gfsi_master_order){
        .mount_id = (uint32_t)(gfsi_master_from_be64(r) >> 32),
        .flags = (uint32_t)gfsi_master_from_be64(r),
        .begun = gfsi_master_from_be64(r + 8),
        .changed = gfsi_master_from_be64(r + 16),
        .unsaved = gfsi_master_from_be64(r + 24),
        .reopened = gfsi_master_from_be64(r + 32),
        .saved = gfsi_master_from_be64(r + 40),
        .successor = gfsi_master_from_be64(r + 48),
    };
    return 0;
}

static int put_order(struct gfsi_master_view *tx, uint64_t id,
                     const struct gfsi_master_order *order)
{
    const struct change_key key = change_key(id);
    uint8_t rec[REC_SIZE];

    gfsi_master_be64(rec, (uint64_t)order->mount_id << 32 | order->flags);
    gfsi_master_be64(rec + 8, order->begun);
    gfsi_master_be64(rec + 16, order->changed);
    gfsi_master_be64(rec + 24, order->unsaved);
    gfsi_master_be64(rec + 32, order->reopened);
    gfsi_master_be64(rec + 40, order->saved);
    gfsi_master_be64(rec + 48, order->successor);
    return gfsi_master_tx_put(tx, GFSI_T_META, key.bytes, sizeof(key.bytes), rec, sizeof(rec));
}

int gfsi_master_view_next_in_order(struct gfsi_master_view *view, uint32_t mount_id,
                                   enum gfsi_master_order_list list,
                                   struct gfsi_master_order_row *at)
{
    const struct row_key begin =
        row_key(mount_id, list, (struct gfsi_master_order_row){at->position, at->id + 1});
    MDB_val key;
    MDB_val rec;
    const int rc =
        gfsi_master_view_seek(view, GFSI_T_META, begin.bytes, sizeof(begin.bytes), &key, &rec);

    if (rc != 1 || key.mv_size != sizeof(begin.bytes) ||
        memcmp(key.mv_data, begin.bytes, LIST_LEN + 8) != 0) {
        return rc < 0 ? rc : 0;
    }

    at->position = gfsi_master_from_be64((const uint8_t *)key.mv_data + LIST_LEN + 8);
    at->id = gfsi_master_from_be64((const uint8_t *)key.mv_data + LIST_LEN + 16);
    return 1;
}

static int put_row(struct gfsi_master_view *tx, uint32_t mount_id, enum gfsi_master_order_list list,
                   struct gfsi_master_order_row row)
{
    const struct row_key key = row_key(mount_id, list, row);

    return gfsi_master_tx_put(tx, GFSI_T_META, key.bytes, sizeof(key.bytes), "", 0);
}

static int erase_row(struct gfsi_master_view *tx, uint32_t mount_id,
                     enum gfsi_master_order_list list, struct gfsi_master_order_row row)
{
    const struct row_key key = row_key(mount_id, list, row);
    const int rc = gfsi_master_tx_del(tx, GFSI_T_META, key.bytes, sizeof(key.bytes));

    return rc == GFS_ENOENT ? gfsi_master_view_failed(tx, MDB_CORRUPTED) : rc;
}

/* ---- the lists ------------------------------------------------------------------------------ */

static bool has(const struct gfsi_master_order *order, uint32_t flags)
{
    return (order->flags & flags) != 0;
}

enum gfsi_master_order_list gfsi_master_order_kind(const struct gfsi_master_order *order)
{
    if (has(order, GFSI_ORDER_IS_DIRECTORY)) {
        return GFSI_ORDER_NEW;
    }

    if (has(order, GFSI_ORDER_IS_OVERWRITE)) {
        return GFSI_ORDER_OVERWRITES;
    }

    if (has(order, GFSI_ORDER_IS_SYMLINK | GFSI_ORDER_IS_LINKED)) {
        return GFSI_ORDER_LINKS;
    }

    return has(order, GFSI_ORDER_IS_EMPTY) ? GFSI_ORDER_EMPTY : GFSI_ORDER_NEW;
}

/* 0: the change is not in that list. A file may stay open for weeks, so later changes do not wait for it. */
static uint64_t position_in(const struct gfsi_master_order *order, enum gfsi_master_order_list list)
{
    const bool is_open = has(order, GFSI_ORDER_IS_OPEN);
    const uint64_t closed = !is_open || has(order, GFSI_ORDER_IS_FLUSHED) ? order->changed : 0;

    if (has(order, GFSI_ORDER_IS_DELETE | GFSI_ORDER_IS_KEPT)) {
        return 0;
    }

    switch (list) {
    case GFSI_ORDER_SYNCED: return has(order, GFSI_ORDER_IS_SYNCED) ? closed : 0;
    case GFSI_ORDER_UNSAVED: return is_open ? closed : order->unsaved;
    case GFSI_ORDER_REOPENED: return is_open && order->unsaved != 0 ? order->reopened : 0;
    default: return list == gfsi_master_order_kind(order) ? closed : 0;
    }
}

/* A skipped period matters only while a file that was closed before its end is unsaved. */
static int prune_skipped(struct gfsi_master_view *tx, uint32_t mount_id)
{
    struct gfsi_master_order_row period = {0, 0};
    struct gfsi_master_order_row oldest = {0, 0};
    int rc = gfsi_master_view_next_in_order(tx, mount_id, GFSI_ORDER_SKIPPED, &period);
    const int any =
        rc == 1 ? gfsi_master_view_next_in_order(tx, mount_id, GFSI_ORDER_UNSAVED, &oldest) : 0;

    while (any >= 0 && rc == 1 && (any == 0 || period.position < oldest.position)) {
        rc = erase_row(tx, mount_id, GFSI_ORDER_SKIPPED, period);
        rc = rc != 0 ? rc
                     : gfsi_master_view_next_in_order(tx, mount_id, GFSI_ORDER_SKIPPED, &period);
    }

    return MIN(MIN(any, rc), 0);
}

/* Periods that overlap become one. */
static int add_skipped(struct gfsi_master_view *tx, uint32_t mount_id, uint64_t begin, uint64_t end)
{
    struct gfsi_master_order_row period = {begin, 0};
    int rc;

    while ((rc = gfsi_master_view_next_in_order(tx, mount_id, GFSI_ORDER_SKIPPED, &period)) == 1) {
        begin = MIN(begin, period.id);
        rc = erase_row(tx, mount_id, GFSI_ORDER_SKIPPED, period);
        if (rc != 0) {
            return rc;
        }
    }

    return rc != 0 ? rc
                   : put_row(tx, mount_id, GFSI_ORDER_SKIPPED,
                             (struct gfsi_master_order_row){end, begin});
}

/* Moves the rows of a change. One that has no record is all zero. */
static int relist(struct gfsi_master_view *tx, uint64_t id, const struct gfsi_master_order *before,
                  const struct gfsi_master_order *after)
{
    int rc = 0;

    for (enum gfsi_master_order_list list = 0; rc == 0 && list < GFSI_ORDER_SKIPPED; list++) {
        const struct gfsi_master_order_row from = {position_in(before, list), id};
        const struct gfsi_master_order_row to = {position_in(after, list), id};

        if (from.position != to.position && from.position != 0) {
            rc = erase_row(tx, before->mount_id, list, from);
        }

        if (from.position != to.position && to.position != 0 && rc == 0) {
            rc = put_row(tx, after->mount_id, list, to);
        }
    }

    return rc;
}

static int replace(struct gfsi_master_view *tx, uint64_t id, const struct gfsi_master_order *before,
                   const struct gfsi_master_order *after)
{
    const uint64_t unsaved =
        before->unsaved != 0 ? before->unsaved : position_in(before, GFSI_ORDER_UNSAVED);
    int rc = relist(tx, id, before, after);

    /* A job that removes its second checkpoint before its upload has saved a third, so the delete of the first waits for that. */
    if (rc == 0 && unsaved != 0 && has(after, GFSI_ORDER_IS_DELETE)) {
        rc = add_skipped(tx, after->mount_id, unsaved, after->changed);
        rc = rc != 0 ? rc : prune_skipped(tx, after->mount_id);
    }

    return rc != 0 ? rc : put_order(tx, id, after);
}

/* ---- changes -------------------------------------------------------------------------------- */

/* All zero if it has no record. */
static int find(struct gfsi_master_view *tx, uint64_t id, struct gfsi_master_order *out)
{
    *out = (struct gfsi_master_order){.flags = 0};

    const int rc = gfsi_master_view_order(tx, id, out);

    return rc == GFS_ENOENT ? 0 : rc;
}

static uint64_t next_position(struct gfsi_master_view *tx)
{
    tx->order_steps += tx->order_steps + 1 < 1u << GFSI_ORDER_STEPS_BITS;
    return gfsi_master_order_position(tx->index) + tx->order_steps;
}

/* An open file that was removed moves to a hidden name, which is the delete of its former one. */
static uint32_t state_of(const struct gfsi_master_inode *inode, const struct gfsi_master_mark *mark)
{
    return ((inode->flags & GFSI_SYMLINK) != 0 ? GFSI_ORDER_IS_SYMLINK : 0) |
           ((inode->flags & GFSI_DIRECTORY) != 0 ? GFSI_ORDER_IS_DIRECTORY : 0) |
           ((inode->flags & GFSI_OPEN) != 0 ? GFSI_ORDER_IS_OPEN : 0) |
           ((mark->flags & GFSI_MARK_SYNCED) != 0 ? GFSI_ORDER_IS_SYNCED : 0) |
           ((mark->flags & GFSI_MARK_FLUSHED) != 0 ? GFSI_ORDER_IS_FLUSHED : 0) |
           ((mark->flags & GFSI_MARK_KEPT) != 0 ? GFSI_ORDER_IS_KEPT : 0) |
           (inode->length == 0 ? GFSI_ORDER_IS_EMPTY : 0) |
           (gfsi_master_is_removed(inode) ? GFSI_ORDER_IS_DELETE : 0);
}

/* The files in a new directory wait for it anyway. */
static bool has_place(const struct gfsi_master_inode *inode)
{
    const uint32_t unsaved = (inode->flags & GFSI_DIRECTORY) != 0 ? GFSI_MOVED : GFSI_MARKS;

    return (inode->flags & unsaved) != 0 && (inode->flags & (GFSI_LINK | GFSI_SPECIAL)) == 0;
}

int gfsi_master_tx_order_change(struct gfsi_master_view *tx, const struct gfsi_master_inode *inode,
                                uint32_t done)
{
    const uint32_t lasting = GFSI_ORDER_IS_OVERWRITE | GFSI_ORDER_IS_LINKED;
    struct gfsi_master_order before;
    struct gfsi_master_mark mark;

    if (!tx->keeps_order || !has_place(inode)) {
        return 0;
    }

    int rc = gfsi_master_view_mark(tx, inode->id, &mark);

    rc = rc != 0 ? rc : find(tx, inode->id, &before);
    if (rc != 0) {
        return rc == GFS_ENOENT ? gfsi_master_view_failed(tx, MDB_CORRUPTED) : rc;
    }

    struct gfsi_master_order after = before;
    const uint64_t now = next_position(tx);
    const bool begins = before.begun == 0 || (done & ~(uint32_t)GFSI_ORDER_IS_CHANGED) != 0;

    after.mount_id = mark.mount_id;
    after.flags = (done & GFSI_ORDER_IS_NAMED) != 0 ? 0 : before.flags & lasting;
    after.flags |= (done & lasting) | state_of(inode, &mark);
    after.begun = begins ? now : before.begun;
    after.changed = begins || done != 0 ? now : before.changed;
    after.reopened = has(&before, GFSI_ORDER_IS_OPEN) ? before.reopened : now;
    after.saved = before.begun == 0 ? now : before.saved;
    if (has(&after, GFSI_ORDER_IS_DELETE | GFSI_ORDER_IS_KEPT)) {
        after.unsaved = 0;
    } else if (after.unsaved == 0 && !has(&after, GFSI_ORDER_IS_OPEN)) {
        after.unsaved = after.changed;
    }

    return replace(tx, inode->id, &before, &after);
}

int gfsi_master_tx_order_delete(struct gfsi_master_view *tx, uint64_t id, uint32_t mount_id,
                                uint64_t successor)
{
    struct gfsi_master_order before;

    if (!tx->keeps_order) {
        return 0;
    }

    const uint64_t now = next_position(tx);
    const struct gfsi_master_order after = {.mount_id = mount_id,
                                            .flags = GFSI_ORDER_IS_DELETE,
                                            .begun = now,
                                            .changed = now,
                                            .successor = successor};
    const int rc = find(tx, id, &before);

    return rc != 0 ? rc : replace(tx, id, &before, &after);
}

int gfsi_master_tx_order_hand_over(struct gfsi_master_view *tx, uint64_t id, uint64_t heir)
{
    struct gfsi_master_order giver;
    struct gfsi_master_order taker;
    int rc = find(tx, id, &giver);

    rc = rc != 0 ? rc : find(tx, heir, &taker);
    if (rc != 0 || giver.unsaved == 0) {
        return rc;
    }

    struct gfsi_master_order given = giver;
    struct gfsi_master_order taken = taker;

    given.unsaved = 0;
    taken.mount_id = giver.mount_id;
    taken.reopened = next_position(tx);
    taken.unsaved = taker.unsaved != 0 ? MIN(taker.unsaved, giver.unsaved) : giver.unsaved;
    rc = replace(tx, heir, &taker, &taken);
    return rc != 0 ? rc : replace(tx, id, &giver, &given);
}

int gfsi_master_tx_order_saved(struct gfsi_master_view *tx, uint64_t id, uint64_t index)
{
    const uint64_t position = gfsi_master_order_position(index);
    struct gfsi_master_order before;
    int rc = find(tx, id, &before);

    if (rc != 0 || before.unsaved == 0) {
        return rc;
    }

    struct gfsi_master_order after = before;

    after.saved = MAX(before.saved, position);
    after.unsaved = MAX(before.unsaved, position);
    if (before.begun < position) {
        after.flags &= ~(uint32_t)(GFSI_ORDER_IS_OVERWRITE | GFSI_ORDER_IS_LINKED);
    }

    rc = replace(tx, id, &before, &after);
    return rc != 0 ? rc : prune_skipped(tx, before.mount_id);
}

int gfsi_master_tx_order_forget(struct gfsi_master_view *tx, uint64_t id)
{
    const struct change_key key = change_key(id);
    struct gfsi_master_order before;
    int rc = gfsi_master_view_order(tx, id, &before);

    if (rc != 0) {
        return rc == GFS_ENOENT ? 0 : rc;
    }

    rc = relist(tx, id, &before, &(struct gfsi_master_order){.flags = 0});
    rc = rc != 0 ? rc : gfsi_master_tx_del(tx, GFSI_T_META, key.bytes, sizeof(key.bytes));
    return rc != 0 ? rc : prune_skipped(tx, before.mount_id);
}
