/* Which files go to the origin, and when: GooseFS's write types, and what `fs persist` asks for. */
#include "namespace/ns_store_priv.h"

#include <string.h>

#include <gfs/base/str.h>

#include "namespace/order_priv.h"
#include "namespace/write_type_priv.h"

#define TYPE_OF_INODE "user.goosefs.writetype"
#define TYPE_OF_MOUNT ".user.file.writetype.default"
#define LOOKS_MAX     2000 /* entries below a directory that moves to a weaker type: a few ms */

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

static bool is_weaker(enum gfsi_master_write_type a, enum gfsi_master_write_type b)
{
    return a != b && !gfsi_master_waits_for_origin(a) && b != GFSI_MUST_CACHE;
}

static enum gfsi_master_write_type stronger(enum gfsi_master_write_type a,
                                            enum gfsi_master_write_type b)
{
    return is_weaker(a, b) ? b : a;
}

static bool is_same(struct gfsi_master_str a, struct gfsi_master_str b)
{
    return a.len == b.len && (a.len == 0 || memcmp(a.s, b.s, a.len) == 0);
}

/* Only root and the dataset's owner can set the attribute of an inode that has no owner. */
static bool is_roots(const struct gfsi_master_inode *inode)
{
    return inode->owner.len == 0 || is_same(inode->owner, (struct gfsi_master_str){"0", 1});
}

static enum gfsi_master_write_type mount_type(struct gfsi_master_view *view, uint32_t mount_id,
                                              enum gfsi_master_write_type otherwise)
{
    struct gfsi_master_mount mount;
    const char *value = gfsi_master_view_mount(view, mount_id, &mount) == 0
                            ? gfsi_master_mount_option(&mount, TYPE_OF_MOUNT)
                            : NULL;
    const int type = value != NULL ? gfsi_master_write_type_parse(value, strlen(value)) : -1;

    return type < 0 ? otherwise : (enum gfsi_master_write_type)type;
}

enum gfsi_master_write_type gfsi_master_view_write_type_in(struct gfsi_master_view *view,
                                                           const struct gfsi_master_inode *dir,
                                                           struct gfsi_master_str owner,
                                                           enum gfsi_master_write_type otherwise)
{
    enum gfsi_master_write_type least = GFSI_MUST_CACHE;
    struct gfsi_master_inode at = *dir;
    bool one_owner = true;

    do {
        const int type = own_type(view, &at);

        one_owner = one_owner && is_same(at.owner, owner);
        least = type >= 0 ? stronger(least, (enum gfsi_master_write_type)type) : least;
        if (type >= 0 && (one_owner || is_roots(&at))) {
            return least;
        }
    } while ((at.flags & GFSI_MOUNT_POINT) == 0 && at.id != GFSI_ROOT_ID &&
             gfsi_master_view_inode(view, at.parent_id, &at) == 0);

    return stronger(least, mount_type(view, dir->mount_id, otherwise));
}

/* A writer does not say which name it has opened. So a file keeps the strongest promise of its names' directories. */
enum gfsi_master_write_type gfsi_master_view_write_type(struct gfsi_master_view *view,
                                                        const struct gfsi_master_inode *inode,
                                                        enum gfsi_master_write_type otherwise)
{
    enum gfsi_master_write_type type =
        gfsi_master_view_write_type_in(view, inode, inode->owner, otherwise);
    const bool inherits = inode->links > 0 && own_type(view, inode) < 0;
    struct gfsi_master_inode dir;
    uint64_t parent = 0;

    while (inherits && gfsi_master_view_next_link_parent(view, inode->id, &parent) == 1 &&
           gfsi_master_view_inode(view, parent, &dir) == 0) {
        type = stronger(type, gfsi_master_view_write_type_in(view, &dir, inode->owner, otherwise));
    }

    return type;
}

/* ---- moves ----------------------------------------------------------------------------------- */

static bool is_anothers(const struct gfsi_master_inode *inode, struct gfsi_master_str user)
{
    return inode->owner.len > 0 && !is_same(inode->owner, user);
}

/* 1 if the tree has something of another user, or more than LOOKS_MAX entries. */
static int holds_anothers(struct gfsi_master_view *view, uint64_t tree, struct gfsi_master_str user)
{
    uint64_t dirs[LOOKS_MAX + 1] = {tree};
    size_t n_dirs = 1;
    size_t looks = 0;
    int rc = 0;

    while (rc == 0 && n_dirs > 0) {
        struct gfsi_master_cursor *cursor = NULL;
        struct gfsi_master_inode child;

        rc = gfsi_master_cursor_open(view, dirs[--n_dirs], "", 0, &cursor);
        while (rc == 0 && (rc = gfsi_master_cursor_next(cursor, &child)) == 1) {
            rc = ++looks > LOOKS_MAX || is_anothers(&child, user) ? 1 : 0;
            if (rc == 0 && (child.flags & GFSI_DIRECTORY) != 0) {
                dirs[n_dirs++] = child.id;
            }
        }

        gfsi_master_cursor_close(cursor);
    }

    return rc;
}

static bool weakens_for(struct gfsi_master_view *view, const struct gfsi_master_inode *from,
                        const struct gfsi_master_inode *to, struct gfsi_master_str owner,
                        enum gfsi_master_write_type otherwise)
{
    return is_weaker(gfsi_master_view_write_type_in(view, to, owner, otherwise),
                     gfsi_master_view_write_type_in(view, from, owner, otherwise));
}

int gfsi_master_view_move_weakens(struct gfsi_master_view *view,
                                  const struct gfsi_master_inode *inode,
                                  const struct gfsi_master_inode *from,
                                  const struct gfsi_master_inode *to, struct gfsi_master_str mover,
                                  enum gfsi_master_write_type otherwise)
{
    if (is_anothers(inode, mover) && weakens_for(view, from, to, inode->owner, otherwise)) {
        return 1;
    }

    return (inode->flags & GFSI_DIRECTORY) != 0 &&
                   weakens_for(view, from, to, GFSI_STRANGER, otherwise)
               ? holds_anothers(view, inode->id, mover)
               : 0;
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
    char text[GFSI_INODE_TEXT_MAX];

    gfsi_master_inode_keep(&inode, text);
    rc = gfsi_master_tx_mark(tx, inode.id, &mark);
    rc = rc != 0 ? rc : gfsi_master_tx_order_change(tx, &inode, 0);
    return rc != 0 ? rc : (int64_t)inode.id;
}
