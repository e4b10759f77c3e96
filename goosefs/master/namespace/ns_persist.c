/* Which files go to the origin, and when: GooseFS's write types, and what `fs persist` asks for. */
#include "namespace/ns_store_priv.h"

#include <string.h>

#include <gfs/base/str.h>

#define TYPE_OF_INODE "user.goosefs.writetype"
#define TYPE_OF_MOUNT ".user.file.writetype.default"

static const char *const types[] = {
    [GFSI_ASYNC_THROUGH] = "ASYNC_THROUGH",
    [GFSI_CACHE_THROUGH] = "CACHE_THROUGH",
    [GFSI_THROUGH] = "THROUGH",
    [GFSI_MUST_CACHE] = "MUST_CACHE",
};

int gfsi_master_write_type_parse(const char *text, size_t len)
{
    for (int i = 0; i < (int)(sizeof(types) / sizeof(types[0])); i++) {
        if (strlen(types[i]) == len && memcmp(types[i], text, len) == 0) {
            return i;
        }
    }

    return GFS_EINVAL;
}

bool gfsi_master_is_write_type(struct gfsi_master_str name)
{
    return name.len == strlen(TYPE_OF_INODE) && memcmp(name.s, TYPE_OF_INODE, name.len) == 0;
}

/* Of the inode itself. Whatever has an attribute is OWN. */
static int own_type(struct gfsi_master_view *view, const struct gfsi_master_inode *inode)
{
    const struct gfsi_master_str name = {TYPE_OF_INODE, strlen(TYPE_OF_INODE)};
    struct gfsi_master_str value;

    return (inode->flags & GFSI_OWN) != 0 &&
                   gfsi_master_view_xattr(view, inode->id, name, &value) == 0
               ? gfsi_master_write_type_parse(value.s, value.len)
               : GFS_ENODATA;
}

static enum gfsi_master_write_type nearest_type(struct gfsi_master_view *view,
                                                const struct gfsi_master_inode *inode,
                                                enum gfsi_master_write_type otherwise)
{
    struct gfsi_master_inode at = *inode;
    struct gfsi_master_mount mount;
    const char *value;
    int type = own_type(view, &at);

    while (type < 0 && (at.flags & GFSI_MOUNT_POINT) == 0 && at.id != GFSI_ROOT_ID &&
           gfsi_master_view_inode(view, at.parent_id, &at) == 0) {
        type = own_type(view, &at);
    }

    if (type < 0 && gfsi_master_view_mount(view, inode->mount_id, &mount) == 0) {
        value = gfsi_master_mount_option(&mount, TYPE_OF_MOUNT);
        type = value != NULL ? gfsi_master_write_type_parse(value, strlen(value)) : type;
    }

    return type < 0 ? otherwise : (enum gfsi_master_write_type)type;
}

/* A writer does not say which name it has opened. So a file keeps the strongest promise of its names' directories. */
enum gfsi_master_write_type gfsi_master_view_write_type(struct gfsi_master_view *view,
                                                        const struct gfsi_master_inode *inode,
                                                        enum gfsi_master_write_type otherwise)
{
    enum gfsi_master_write_type type = nearest_type(view, inode, otherwise);
    const bool inherits = inode->links > 0 && own_type(view, inode) < 0;
    struct gfsi_master_inode dir;
    uint64_t parent = 0;

    while (inherits && gfsi_master_view_next_link_parent(view, inode->id, &parent) == 1 &&
           gfsi_master_view_inode(view, parent, &dir) == 0) {
        const enum gfsi_master_write_type other = nearest_type(view, &dir, otherwise);

        type = type == GFSI_MUST_CACHE || gfsi_master_waits_for_origin(other) ? other : type;
    }

    return type;
}

/* ---- fs persist ------------------------------------------------------------------------------ */

int64_t gfsi_master_apply_persist(struct gfsi_master_view *tx,
                                  const Goosefs__V1__PersistEntry *entry)
{
    struct gfsi_master_inode inode;
    struct gfsi_master_mark mark;
    int rc = gfsi_master_view_inode(tx, entry->inode_id, &inode);

    rc = rc != 0 ? rc : gfsi_master_view_mark(tx, inode.id, &mark);
    if (rc != 0 || ((mark.flags & GFSI_MARK_KEPT) == 0 && !entry->replace)) {
        return rc != 0 && rc != GFS_ENOENT ? rc : (int64_t)entry->inode_id;
    }

    if ((mark.flags & GFSI_MARK_RENAMING) != 0) {
        return GFS_EABORTED;
    }

    mark.flags &= ~(uint32_t)GFSI_MARK_KEPT;
    mark.expected.known &= !entry->replace;
    rc = gfsi_master_tx_mark(tx, inode.id, &mark);
    return rc != 0 ? rc : (int64_t)inode.id;
}
