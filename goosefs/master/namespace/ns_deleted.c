/* Whether an object that the origin lacks was deleted by write-back, and not by another tool. */
#include "namespace/ns_store_priv.h"

#include <string.h>

#include "namespace/metadata_priv.h"

/* Whether the mark of a removed id only waits for the record of its delete. A removed directory may still hold objects that were
 * moved out of it, so its entries decide. */
static bool is_discarded(struct gfsi_master_view *view, uint64_t id, bool with_entries)
{
    struct gfsi_master_inode inode;
    struct gfsi_master_mark mark;

    return gfsi_master_view_inode(view, id, &inode) == GFS_ENOENT &&
           gfsi_master_view_mark(view, id, &mark) == 0 && mark.writer == 0 &&
           (!with_entries || (mark.flags & GFSI_MARK_TREE) != 0);
}

/* Whether a file has taken its name over while the predecessor was being deleted. */
static bool is_successor(struct gfsi_master_view *view, uint64_t id)
{
    struct gfsi_master_mark mark;

    return gfsi_master_view_mark(view, id, &mark) == 0 && mark.expected.deleting;
}

/* The origin gets nothing of a special file, and a further name has no object at first. No mark says so. */
static bool has_object(struct gfsi_master_view *view, const struct gfsi_master_inode *inode)
{
    struct gfsi_master_link_object object;

    return (inode->flags & (GFSI_ABSENT | GFSI_SPECIAL)) == 0 &&
           ((inode->flags & GFSI_LINK) == 0 ||
            gfsi_master_view_link_object(view, inode, &object) != GFS_ENOENT);
}

/* The inode of the origin's object at a name. 1: that object is being deleted; 0: it is not; ENOENT: there is no object. */
static int find_object(struct gfsi_master_view *view, uint64_t dir, struct gfsi_master_str name,
                       bool with_entries, uint64_t *out_id)
{
    struct gfsi_master_edge_key key;
    struct gfsi_master_inode inode;

    gfsi_master_edge_key(&key, dir, name.s, name.len);

    int rc = gfsi_master_view_hidden(view, &key, out_id);

    if (rc != GFS_ENOENT) {
        return rc != 0 ? rc : is_discarded(view, *out_id, with_entries);
    }

    rc = gfsi_master_view_child(view, dir, name.s, name.len, &inode);
    if (rc != 0 || !has_object(view, &inode)) {
        return rc != 0 ? rc : GFS_ENOENT;
    }

    *out_id = inode.id;
    return is_successor(view, inode.id);
}

bool gfsi_master_view_has_deleted(struct gfsi_master_view *view, uint64_t dir, const char *path,
                                  uint64_t since)
{
    for (;;) {
        const size_t len = strcspn(path, "/");
        const struct gfsi_master_str name = {path, len};
        const uint64_t parent = dir;

        if (len > GFSI_NAME_MAX) {
            return false;
        }

        const int rc = find_object(view, parent, name, path[len] != '\0', &dir);

        if (rc == 1) {
            return true;
        }

        if (rc != 0 || path[len] == '\0') {
            return rc == GFS_ENOENT && gfsi_master_tx_believes(view, parent, name, since) == 0;
        }

        path += len + 1;
    }
}
