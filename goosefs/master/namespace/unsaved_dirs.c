#include "namespace/unsaved_dirs.h"

static int add_with_ancestors(struct gfsi_master_unsaved_dirs *dirs, struct gfsi_master_view *view,
                              uint64_t id)
{
    while (id != GFSI_ROOT_ID && gfs_map_find(&dirs->ids, id) == NULL) {
        struct gfs_map_node *node = gfs_arena_alloc(&dirs->nodes, sizeof(*node));
        struct gfsi_master_inode dir;
        const int rc = node != NULL ? gfsi_master_view_inode(view, id, &dir) : GFS_ENOMEM;

        if (rc != 0) {
            return rc;
        }

        gfs_map_insert(&dirs->ids, node, id);
        id = dir.parent_id;
    }

    return 0;
}

/* For each of the inode's names. */
static int add_parents(struct gfsi_master_unsaved_dirs *dirs, struct gfsi_master_view *view,
                       uint64_t id)
{
    struct gfsi_master_inode inode;
    uint64_t parent = 0;
    int rc = gfsi_master_view_inode(view, id, &inode);

    if (rc != 0) {
        return rc == GFS_ENOENT ? 0 : rc; /* the change is a delete */
    }

    rc = add_with_ancestors(dirs, view, inode.parent_id);
    while (rc == 0 && inode.links > 0 &&
           (rc = gfsi_master_view_next_link_parent(view, id, &parent)) == 1) {
        rc = add_with_ancestors(dirs, view, parent);
    }

    return rc;
}

void gfsi_master_unsaved_dirs_init(struct gfsi_master_unsaved_dirs *dirs,
                                   struct gfsi_master_view *view, size_t changes_max)
{
    struct gfsi_master_todo at = {0, 0, 0};
    int rc = 0;

    *dirs = (struct gfsi_master_unsaved_dirs){.nodes = GFS_ARENA_INIT(SIZE_MAX)};
    for (size_t n = 0; rc == 0 && (rc = gfsi_master_view_next_todo(view, &at)) == 1; n++) {
        rc = n < changes_max ? add_parents(dirs, view, at.inode_id) : GFS_ERANGE;
    }

    dirs->complete = rc == 0;
}

void gfsi_master_unsaved_dirs_fini(struct gfsi_master_unsaved_dirs *dirs)
{
    gfs_map_fini(&dirs->ids);
    gfs_arena_fini(&dirs->nodes);
}

bool gfsi_master_unsaved_dirs_has(const struct gfsi_master_unsaved_dirs *dirs, uint64_t id)
{
    return !dirs->complete || id == GFSI_ROOT_ID || gfs_map_find(&dirs->ids, id) != NULL;
}
