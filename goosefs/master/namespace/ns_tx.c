/* Changes within the write transaction: what the operations are made of. */
#include "namespace/ns_store_priv.h"

#include <string.h>

#include <gfs/base/assert.h>

int gfsi_master_tx_put(struct gfsi_master_view *tx, enum gfsi_master_table table, const void *key,
                       size_t key_len, const void *value, size_t len)
{
    MDB_val k = {.mv_size = key_len, .mv_data = (void *)(uintptr_t)key};
    MDB_val v = {.mv_size = len, .mv_data = (void *)(uintptr_t)value};
    int rc = mdb_put(tx->txn, tx->env->table[table], &k, &v, 0);

    tx->writes++;
    return rc == 0 ? 0 : gfsi_master_view_failed(tx, rc);
}

int gfsi_master_tx_del(struct gfsi_master_view *tx, enum gfsi_master_table table, const void *key,
                       size_t len)
{
    MDB_val k = {.mv_size = len, .mv_data = (void *)(uintptr_t)key};
    int rc = mdb_del(tx->txn, tx->env->table[table], &k, NULL);

    tx->writes++;
    if (rc == MDB_NOTFOUND) {
        return GFS_ENOENT;
    }

    return rc == 0 ? 0 : gfsi_master_view_failed(tx, rc);
}

int gfsi_master_tx_put_inode(struct gfsi_master_view *tx, const struct gfsi_master_inode *inode)
{
    uint8_t rec[GFSI_INODE_REC_MAX];
    struct gfsi_master_edge_key edge;
    uint8_t key[8];
    size_t len = gfsi_master_inode_encode(inode, rec);
    MDB_val present;
    int rc;

    GFS_ASSERT_EQ(inode->flags & GFSI_LINK, 0u);
    gfsi_master_edge_key(&edge, inode->parent_id, inode->name.s, inode->name.len);
    gfsi_master_be64(key, inode->id);
    rc = gfsi_master_quota_replace(tx, &edge, rec, len);
    rc = rc != 0 ? rc : gfsi_master_tx_put(tx, GFSI_T_EDGE, edge.bytes, edge.len, rec, len);
    if (rc != 0) {
        return rc;
    }

    rc = gfsi_master_view_get(tx, GFSI_T_INODE, key, sizeof(key), &present);
    if (rc != GFS_ENOENT) {
        return rc;
    }

    return gfsi_master_tx_put(tx, GFSI_T_INODE, key, sizeof(key), edge.bytes, edge.len);
}

int gfsi_master_tx_count_directories(struct gfsi_master_view *tx, uint64_t dir, int64_t delta)
{
    struct gfsi_master_inode inode;
    int rc = delta != 0 ? gfsi_master_view_inode(tx, dir, &inode) : 0;

    if (rc != 0 || delta == 0 || (inode.flags & GFSI_COUNTED) == 0) {
        return rc == GFS_ENOENT ? gfsi_master_view_failed(tx, MDB_CORRUPTED) : rc;
    }

    inode.links = (uint32_t)((int64_t)inode.links + delta);
    return gfsi_master_tx_put_inode(tx, &inode);
}

/* The inode came into its directory, or left it. */
static int count_it(struct gfsi_master_view *tx, const struct gfsi_master_inode *inode, int delta)
{
    bool counts = (inode->flags & GFSI_DIRECTORY) != 0;

    return counts ? gfsi_master_tx_count_directories(tx, inode->parent_id, delta) : 0;
}

int gfsi_master_tx_put_new(struct gfsi_master_view *tx, const struct gfsi_master_inode *inode)
{
    int rc = gfsi_master_tx_put_inode(tx, inode);

    return rc != 0 ? rc : count_it(tx, inode, 1);
}

int gfsi_master_tx_create(struct gfsi_master_view *tx, struct gfsi_master_inode *inode)
{
    inode->id = tx->state.next_id++;
    inode->node = inode->id;
    return gfsi_master_tx_put_inode(tx, inode);
}

static int forget_node(struct gfsi_master_view *tx, const struct gfsi_master_inode *inode)
{
    uint8_t key[8];

    gfsi_master_be64(key, inode->node);
    return inode->node == inode->id ? 0 : gfsi_master_tx_del(tx, GFSI_T_INODE, key, sizeof(key));
}

int gfsi_master_tx_renumber(struct gfsi_master_view *tx, struct gfsi_master_inode *inode)
{
    struct gfsi_master_edge_key edge;
    uint8_t key[8];
    int rc = forget_node(tx, inode);

    if (rc != 0) {
        return rc == GFS_ENOENT ? gfsi_master_view_failed(tx, MDB_CORRUPTED) : rc;
    }

    inode->node = tx->state.next_id++;
    inode->edit_of = 0;
    gfsi_master_edge_key(&edge, inode->parent_id, inode->name.s, inode->name.len);
    gfsi_master_be64(key, inode->node);
    return gfsi_master_tx_put(tx, GFSI_T_INODE, key, sizeof(key), edge.bytes, edge.len);
}

int gfsi_master_tx_cut(struct gfsi_master_view *tx, const struct gfsi_master_inode *inode)
{
    struct gfsi_master_edge_key edge;
    int rc;

    gfsi_master_edge_key(&edge, inode->parent_id, inode->name.s, inode->name.len);
    if ((inode->flags & GFSI_LINK) != 0) {
        return gfsi_master_tx_del_link(tx, inode->id, &edge);
    }

    rc = gfsi_master_quota_replace(tx, &edge, NULL, 0);
    rc = rc != 0 ? rc : gfsi_master_tx_del(tx, GFSI_T_EDGE, edge.bytes, edge.len);
    rc = rc != 0 ? rc : count_it(tx, inode, -1);
    return rc == GFS_ENOENT ? gfsi_master_view_failed(tx, MDB_CORRUPTED) : rc;
}

int gfsi_master_tx_paste(struct gfsi_master_view *tx, const struct gfsi_master_inode *inode)
{
    const uint64_t numbers[] = {inode->id, inode->node};
    struct gfsi_master_edge_key edge;
    int rc = 0;

    gfsi_master_edge_key(&edge, inode->parent_id, inode->name.s, inode->name.len);
    if ((inode->flags & GFSI_LINK) != 0) {
        return gfsi_master_tx_put_link(tx, inode->id, &edge);
    }

    for (size_t i = 0; i < 2 && rc == 0; i++) {
        uint8_t key[8];

        gfsi_master_be64(key, numbers[i]);
        rc = gfsi_master_tx_put(tx, GFSI_T_INODE, key, sizeof(key), edge.bytes, edge.len);
    }

    return rc != 0 ? rc : gfsi_master_tx_put_new(tx, inode);
}

int gfsi_master_tx_next_child(struct gfsi_master_view *tx, uint64_t dir,
                              struct gfsi_master_str after, struct gfsi_master_inode *out)
{
    struct gfsi_master_cursor *cursor = NULL;
    int rc = gfsi_master_cursor_open(tx, dir, after.s, after.len, &cursor);

    rc = rc != 0 ? rc : gfsi_master_cursor_next(cursor, out);
    gfsi_master_cursor_close(cursor);
    return rc;
}

int gfsi_master_tx_remove(struct gfsi_master_view *tx, const struct gfsi_master_inode *inode)
{
    struct gfsi_master_edge_key edge;
    uint8_t key[8];
    int rc;

    if ((inode->flags & GFSI_LINK) != 0) {
        return gfsi_master_tx_drop_link(tx, inode);
    }

    rc = gfsi_master_tx_split_first(tx, inode);
    if (rc != 0) {
        return rc < 0 ? rc : 0;
    }

    gfsi_master_edge_key(&edge, inode->parent_id, inode->name.s, inode->name.len);
    gfsi_master_be64(key, inode->id);
    rc = inode->links > 0 && (inode->flags & GFSI_DIRECTORY) == 0
             ? gfsi_master_tx_forget_links(tx, inode->id)
             : 0;
    if (rc == 0 && (inode->flags & (GFSI_OWN | GFSI_SYMLINK)) != 0) {
        rc = gfsi_master_tx_forget_attrs(tx, inode->id);
    }

    rc = rc != 0 ? rc : gfsi_master_tx_forget_metadata(tx, inode->id, NULL);
    rc = rc != 0 ? rc : gfsi_master_tx_forget_locks(tx, inode->id);
    rc = rc != 0 ? rc : forget_node(tx, inode);
    rc = rc != 0 ? rc : gfsi_master_tx_del(tx, GFSI_T_INODE, key, sizeof(key));
    rc = rc != 0 ? rc : gfsi_master_quota_replace(tx, &edge, NULL, 0);
    rc = rc != 0 ? rc : gfsi_master_tx_del(tx, GFSI_T_EDGE, edge.bytes, edge.len);
    rc = rc != 0 ? rc : count_it(tx, inode, -1);
    return rc == GFS_ENOENT ? gfsi_master_view_failed(tx, MDB_CORRUPTED) : rc;
}

/* Needs no stack: descends to the first child while there is one, deletes, and returns to the
 * parent. */
int gfsi_master_tx_remove_subtree(struct gfsi_master_view *tx, uint64_t id)
{
    uint64_t at = id;

    GFS_ASSERT_NE(id, GFSI_ROOT_ID);
    for (;;) {
        struct gfsi_master_inode inode;
        uint64_t parent;
        int rc = gfsi_master_tx_next_child(tx, at, (struct gfsi_master_str){"", 0}, &inode);

        if (rc == 1 && (inode.flags & GFSI_DIRECTORY) != 0) {
            at = inode.id;
            continue;
        }

        if (rc == 0) {
            rc = gfsi_master_view_inode(tx, at, &inode);
        }

        if (rc < 0) {
            return rc == GFS_ENOENT ? gfsi_master_view_failed(tx, MDB_CORRUPTED) : rc;
        }

        parent = inode.parent_id;
        rc = gfsi_master_tx_remove(tx, &inode);
        if (rc != 0 || inode.id == id) {
            return rc;
        }

        at = parent;
    }
}

int gfsi_master_tx_count(struct gfsi_master_view *tx, uint64_t dir, int64_t delta)
{
    struct gfsi_master_inode inode;
    int rc = gfsi_master_view_inode(tx, dir, &inode);

    if (rc != 0) {
        return rc;
    }

    inode.child_count = (uint64_t)((int64_t)inode.child_count + delta);
    return gfsi_master_tx_put_inode(tx, &inode);
}

/* Mounts are few: for each, walk up from its mount point. */
int gfsi_master_tx_has_mount_below(struct gfsi_master_view *tx, uint64_t id)
{
    struct gfsi_master_mount mount = {.id = 0};
    int rc;

    while ((rc = gfsi_master_view_next_mount(tx, &mount)) == 1) {
        uint64_t at = mount.inode_id;

        while (at != GFSI_ROOT_ID && at != id) {
            struct gfsi_master_inode inode;

            rc = gfsi_master_view_inode(tx, at, &inode);
            if (rc != 0 || inode.parent_id == id) {
                return rc != 0 ? rc : 1;
            }

            at = inode.parent_id;
        }
    }

    return rc;
}

int gfsi_master_tx_is_protected(struct gfsi_master_view *tx, const struct gfsi_master_inode *inode)
{
    if ((inode->flags & (GFSI_MOUNT_POINT | GFSI_LOCAL)) != 0) {
        return 1;
    }

    return (inode->flags & GFSI_DIRECTORY) != 0 ? gfsi_master_tx_has_mount_below(tx, inode->id) : 0;
}
