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

/* Whether a file has taken the name over while its predecessor was being deleted. */
static bool is_taken_over(struct gfsi_master_view *view, uint64_t dir, struct gfsi_master_str name,
                          uint64_t id)
{
    struct gfsi_master_mark mark;

    return gfsi_master_view_hides(view, dir, name.s, name.len) == 0 &&
           gfsi_master_view_mark(view, id, &mark) == 0 && mark.expected.deleting;
}

/* Whether a name has an inode of which the origin gets nothing, or no object yet, without a mark that says so. */
static bool lacks_object(struct gfsi_master_view *view, uint64_t dir, struct gfsi_master_str name)
{
    struct gfsi_master_link_object object;
    struct gfsi_master_inode inode;

    return gfsi_master_view_hides(view, dir, name.s, name.len) == 0 &&
           gfsi_master_view_child(view, dir, name.s, name.len, &inode) == 0 &&
           ((inode.flags & GFSI_SPECIAL) != 0 ||
            ((inode.flags & GFSI_LINK) != 0 &&
             gfsi_master_view_link_object(view, &inode, &object) == GFS_ENOENT));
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

        const int rc = lacks_object(view, parent, name)
                           ? GFS_ENOENT
                           : gfsi_master_view_at_origin(view, parent, path, len, &dir);

        if (rc == 0 && (is_discarded(view, dir, path[len] != '\0') ||
                        is_taken_over(view, parent, name, dir))) {
            return true;
        }

        if (rc != 0 || path[len] == '\0') {
            return rc == GFS_ENOENT && gfsi_master_tx_believes(view, parent, name, since) == 0;
        }

        path += len + 1;
    }
}
