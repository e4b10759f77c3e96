/* Files that were removed while a client has them open. They keep a hidden name (gfs_name_hidden) until it closes them, and
 * with it their place in a directory. As on a local disk, that directory can be removed when nothing else is in it: they
 * move to the root of their mount then. Clients need not know that, as the name tells which file it is. */
#include "service/change_priv.h"

#include <stdlib.h>
#include <string.h>

#include <gfs/base/name.h>

/* The first child behind a name. 1, 0 at the end, or an error. */
static int next_child(struct gfsi_master_request *r, uint64_t dir, const char *after,
                      struct gfsi_master_inode *out)
{
    struct gfsi_master_cursor *cursor = NULL;
    int rc = gfsi_master_cursor_open(r->view, dir, after, strlen(after), &cursor);

    rc = rc != 0 ? rc : gfsi_master_cursor_next(cursor, out);
    gfsi_master_cursor_close(cursor);
    return rc;
}

int gfsi_master_removed_make_way(struct gfsi_master_request *r, uint64_t parent, const char *name,
                                 struct gfs_err *err)
{
    Goosefs__V1__RenameEntry renaming = GOOSEFS__V1__RENAME_ENTRY__INIT;
    Goosefs__V1__JournalEntry entry = GOOSEFS__V1__JOURNAL_ENTRY__INIT;
    char last[GFS_NAME_HIDDEN_SIZE];
    struct gfsi_master_mount mount;
    struct gfsi_master_inode dir;
    struct gfsi_master_inode other;
    struct gfsi_master_inode first;
    int rc = gfsi_master_view_child(r->view, parent, name, strlen(name), &dir);

    if (rc != 0 || (dir.flags & GFSI_DIRECTORY) == 0 || dir.mount_id == 0) {
        return rc == GFS_ENOENT ? 0 : rc;
    }

    gfs_name_hidden(UINT64_MAX, last);
    rc = next_child(r, dir.id, last, &other); /* in the order of names, all of them are together */
    rc = rc == 0 ? next_child(r, dir.id, "", &first) : rc < 0 ? rc : 0;
    if (rc != 1 || !gfsi_master_is_removed(&first)) {
        return rc < 0 ? rc : 0;
    }

    rc = gfsi_master_view_mount(r->view, dir.mount_id, &mount);
    if (rc != 0 || mount.inode_id == dir.id) {
        return rc;
    }

    renaming.parent_id = dir.id;
    renaming.name = (ProtobufCBinaryData){first.name.len, (uint8_t *)(uintptr_t)first.name.s};
    renaming.to_parent_id = mount.inode_id;
    renaming.to_name = renaming.name;
    renaming.time_ms = gfs_clock_wall_ms();
    entry.body_case = GOOSEFS__V1__JOURNAL_ENTRY__BODY_RENAME;
    entry.rename = &renaming;
    r->ends_other = true;
    return gfsi_master_request_edit(r, &entry, err);
}

int gfsi_master_removed_again(struct gfsi_master_request *r)
{
    /* Perhaps another request has moved or removed it. */
    int rc = r->ends_other && r->result < 0 && r->result != GFS_ENOENT && r->result != GFS_ESTALE
                 ? (int)r->result
                 : 0;

    if (r->ends_other) {
        r->ends_other = false;
        r->edited = false;
    }

    return rc;
}

struct gfsi_master_whereabouts gfsi_master_removed_find(struct gfsi_master_request *r,
                                                        uint64_t parent, const char *name)
{
    const char *number = strrchr(name, '-');
    uint64_t id = number != NULL ? strtoull(number + 1, NULL, 16) : 0;
    char expected[GFS_NAME_HIDDEN_SIZE];
    struct gfsi_master_inode inode;

    gfs_name_hidden(id, expected);
    if (strcmp(name, expected) != 0 || gfsi_master_view_inode(r->view, id, &inode) != 0 ||
        !gfsi_master_is_removed(&inode)) {
        return (struct gfsi_master_whereabouts){parent, name, false};
    }

    const char *unnamed = gfsi_master_is_unnamed(&inode)
                              ? gfs_arena_dup(&r->arena, inode.name.s, inode.name.len)
                              : NULL;

    return (struct gfsi_master_whereabouts){inode.parent_id, unnamed != NULL ? unnamed : name,
                                            unnamed != NULL};
}
