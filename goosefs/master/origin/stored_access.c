/* As with the defaults (default_access.c), the leader puts the values into each listing before it proposes the listing. An
 * object is asked for its metadata once; later listings repeat what the inode has. */
#include "origin/stored_access_priv.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "namespace/metadata_priv.h"

void gfsi_master_stored_apply(const struct gfs_ufs_access *stored, struct gfsi_master_owners *texts,
                              Goosefs__V1__InodeEntry *child)
{
    child->stored = stored->has_mode || stored->has_uid || stored->has_gid;
    child->mode = stored->has_mode ? stored->mode : child->mode;
    if (stored->has_uid) {
        snprintf(texts->owner, sizeof(texts->owner), "%" PRIu32, stored->uid);
        child->owner = texts->owner;
    }

    if (stored->has_gid) {
        snprintf(texts->group, sizeof(texts->group), "%" PRIu32, stored->gid);
        child->group = texts->group;
    }

    if (stored->has_mtime) {
        child->mtime_ms = stored->mtime_ms;
        child->mtime_ns = stored->mtime_ns;
    }
}

void gfsi_master_stored_keep(const struct gfsi_master_inode *known,
                             struct gfsi_master_owners *texts, Goosefs__V1__InodeEntry *child)
{
    if ((known->flags & GFSI_STORED) == 0) {
        return;
    }

    snprintf(texts->owner, sizeof(texts->owner), "%.*s", (int)known->owner.len, known->owner.s);
    snprintf(texts->group, sizeof(texts->group), "%.*s", (int)known->group.len, known->group.s);
    child->stored = true;
    child->mode = known->mode;
    child->owner = known->owner.len > 0 ? texts->owner : child->owner;
    child->group = known->group.len > 0 ? texts->group : child->group;
}

bool gfsi_master_stored_replaces_link(struct gfsi_master_view *view,
                                      const struct gfsi_master_inode *inode,
                                      const struct gfs_ufs_stat *row)
{
    return row->type == GFS_UFS_FILE && row->version_exact &&
           gfsi_master_view_link_is_replaced(view, inode, row->version);
}

bool gfsi_master_stored_wanted(struct gfsi_master_view *view, uint64_t dir, const char *name,
                               const struct gfs_ufs_stat *row)
{
    const bool directory = row->type == GFS_UFS_DIRECTORY;
    struct gfsi_master_inode inode;

    if (gfsi_master_view_child(view, dir, name, strlen(name), &inode) != 0) {
        return gfsi_master_view_hides(view, dir, name, strlen(name)) != 1;
    }

    if ((inode.flags & (GFSI_MARKS | GFSI_LINK | GFSI_SPECIAL)) != 0) {
        return gfsi_master_stored_replaces_link(view, &inode, row); /* else it is not believed */
    }

    if (directory || (inode.flags & GFSI_DIRECTORY) != 0) {
        return directory != ((inode.flags & GFSI_DIRECTORY) != 0);
    }

    if (inode.version.len != strlen(row->version) ||
        memcmp(inode.version.s, row->version, inode.version.len) != 0 ||
        (row->link && (inode.flags & GFSI_SYMLINK) == 0)) {
        return true;
    }

    /* New metadata, or an empty link with another target, leave the ETag as it is. */
    return (inode.flags & GFSI_OWN) == 0 && row->mtime_ms > inode.synced_ms;
}

bool gfsi_master_stored_is_changing(struct gfsi_master_view *view,
                                    const struct gfsi_master_inode *inode,
                                    const struct gfs_ufs_stat *now)
{
    struct gfsi_master_metadata pending = {.inode_id = inode->id};

    return now->size == inode->length && now->version[0] == '"' &&
           gfsi_master_view_metadata(view, &pending) == 0;
}
