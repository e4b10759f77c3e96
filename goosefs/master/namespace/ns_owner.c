/* The dataset's owner, and which modes and owners of inodes follow the origin. */
#include "namespace/owner_priv.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include <gfs/base/scheme.h>

#include "namespace/metadata_priv.h"

void gfsi_master_owner_print(const struct gfsi_master_owner *owner,
                             char out[GFSI_DATASET_OWNER_SIZE])
{
    snprintf(out, GFSI_DATASET_OWNER_SIZE, "%" PRIu32 " %" PRIu32 " %s", owner->uid, owner->gid,
             owner->allows_other ? "open" : "private");
}

bool gfsi_master_view_owner(struct gfsi_master_view *view, struct gfsi_master_owner *out)
{
    char value[GFSI_DATASET_OWNER_SIZE];
    char *rest;

    if (gfsi_master_view_setting(view, GFSI_DATASET_OWNER, value, sizeof(value)) != 0) {
        return false;
    }

    if (out != NULL) {
        out->uid = (uint32_t)strtoul(value, &rest, 10);
        out->gid = (uint32_t)strtoul(rest, &rest, 10);
        out->allows_other = strcmp(rest, " open") == 0;
    }

    return true;
}

bool gfsi_master_view_follows_listings(struct gfsi_master_view *view,
                                       const struct gfsi_master_inode *inode)
{
    return (inode->flags & GFSI_OWN) == 0 ||
           ((inode->flags & GFSI_ACCESS) == 0 && gfsi_master_view_owner(view, NULL));
}

static bool is_other(struct gfsi_master_str known, const char *listed)
{
    return known.len != strlen(listed) ||
           (known.len > 0 && memcmp(known.s, listed, known.len) != 0);
}

static bool take_text(struct gfsi_master_str *known, const char *listed)
{
    const bool differs = is_other(*known, listed);

    *known = (struct gfsi_master_str){listed, strlen(listed)};
    return differs;
}

/* Whether the inode may admit a user that the origin refuses. The set-ID bits, which a directory origin drops, admit none. */
static bool admits_more(const struct gfsi_master_inode *inode,
                        const Goosefs__V1__InodeEntry *listed)
{
    return (inode->flags & (GFSI_SYMLINK | GFSI_SPECIAL | GFSI_MARKS)) == 0 &&
           ((inode->mode & ~listed->mode & 0777) != 0 ||
            (listed->mode & ~inode->mode & S_ISVTX) != 0 ||
            (inode->owner.len > 0 && is_other(inode->owner, listed->owner)) ||
            (inode->group.len > 0 && is_other(inode->group, listed->group)));
}

bool gfsi_master_view_take_access(struct gfsi_master_view *view, struct gfsi_master_inode *inode,
                                  const Goosefs__V1__InodeEntry *listed)
{
    if (admits_more(inode, listed)) {
        gfsi_master_view_yield_access(view, inode);
    }

    const bool follows = gfsi_master_view_follows_listings(view, inode);
    /* chmod sets no owner, and an inode may lack one from the time when the dataset had no owner. */
    const bool completes = !follows && (inode->owner.len == 0 || inode->group.len == 0) &&
                           gfsi_master_view_owner(view, NULL);
    bool changed = false;

    if (follows) {
        changed = inode->mode != (listed->mode & 07777);
        inode->mode = listed->mode & 07777;
        inode->flags = (inode->flags & ~(uint32_t)GFSI_STORED) | (listed->stored ? GFSI_STORED : 0);
    }

    if (follows || (completes && inode->owner.len == 0)) {
        changed |= take_text(&inode->owner, listed->owner);
    }

    if (follows || (completes && inode->group.len == 0)) {
        changed |= take_text(&inode->group, listed->group);
    }

    return changed;
}

void gfsi_master_view_yield_access(struct gfsi_master_view *view, struct gfsi_master_inode *inode)
{
    struct gfsi_master_metadata pending = {.inode_id = inode->id};
    struct gfsi_master_mount mount;

    if ((inode->flags & GFSI_ACCESS) != 0 && gfsi_master_view_owner(view, NULL) &&
        gfsi_master_view_mount(view, inode->mount_id, &mount) == 0 &&
        gfs_scheme_of(mount.uri)->kind == GFS_SCHEME_LOCAL &&
        (gfsi_master_view_metadata(view, &pending) != 0 || !pending.access)) {
        inode->flags &= ~(uint32_t)GFSI_ACCESS;
    }
}
