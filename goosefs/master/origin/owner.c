/* The dataset's owner on its way from the masters' options into the journal, and what clients see meanwhile. Listings take the
 * owner from the journal (default_access.c), so a change reaches each directory on its next use. */
#include "origin/default_access_priv.h"

#include <string.h>

#include "master_priv.h"
#include "namespace/owner_priv.h"
#include "quorum/quorum_priv.h"
#include "writeback/follow_priv.h"

/* "" if the options name no owner. */
static void print_wanted(const struct gfs_master *m, char out[GFSI_DATASET_OWNER_SIZE])
{
    const struct gfsi_master_owner owner = {
        .uid = m->opts.owner_uid, .gid = m->opts.owner_gid, .allows_other = m->opts.allow_other};

    out[0] = '\0';
    if (m->opts.has_owner) {
        gfsi_master_owner_print(&owner, out);
    }
}

static bool is_recorded(const struct gfs_master *m, struct gfsi_master_view *view)
{
    char wanted[GFSI_DATASET_OWNER_SIZE];
    char recorded[GFSI_DATASET_OWNER_SIZE] = "";

    print_wanted(m, wanted);
    (void)gfsi_master_view_setting(view, GFSI_DATASET_OWNER, recorded, sizeof(recorded));
    return strcmp(wanted, recorded) == 0;
}

static int outdate_mounts(struct gfs_master *m, struct gfs_err *err)
{
    struct gfsi_master_mount mount = {.id = 0};

    for (;;) {
        struct gfsi_master_view *view = NULL;
        int rc = gfsi_master_view_open(m->ns, &view, err);

        rc = rc != 0 ? rc : gfsi_master_view_next_mount(view, &mount);
        gfsi_master_view_close(view);
        if (rc != 1) {
            return rc;
        }

        rc = gfsi_master_default_access_record_change(m, mount.id, err);
        if (rc != 0) {
            return rc;
        }
    }
}

/* All of them, as when a mount gets other options. */
static void recall_leases(struct gfs_master *m)
{
    Goosefs__V1__JournalEntry entry = GOOSEFS__V1__JOURNAL_ENTRY__INIT;

    entry.body_case = GOOSEFS__V1__JOURNAL_ENTRY__BODY_REMOUNT;
    gfsi_master_leases_touched(m, gfsi_master_leases_touch(m, &entry), 1);
}

int gfsi_master_owner_record(struct gfs_master *m, struct gfs_err *err)
{
    struct gfsi_master_view *view = NULL;
    int rc = gfsi_master_view_open(m->ns, &view, err);
    const bool recorded = rc == 0 && is_recorded(m, view);

    gfsi_master_view_close(view);
    if (rc != 0 || recorded) {
        return rc;
    }

    char value[GFSI_DATASET_OWNER_SIZE];

    print_wanted(m, value);
    /* The first record survives a crash right after the setting. The second covers listings between the two. */
    rc = outdate_mounts(m, err);
    rc = rc != 0 ? rc : gfsi_master_propose_setting(m, GFSI_DATASET_OWNER, value, NULL, err);
    rc = rc != 0 ? rc : outdate_mounts(m, err);
    recall_leases(m);
    return rc;
}

void gfsi_master_access_show(const struct gfs_master *m, struct gfsi_master_view *view,
                             struct gfsi_master_inode *inode,
                             struct gfsi_master_default_access *storage)
{
    if ((inode->flags & GFSI_MOUNT_POINT) != 0) {
        gfsi_master_default_access_root(view, inode, storage);

        /* Clients come before the leader has recorded a new owner. Until then, the former rules must not admit anybody. */
        if (m->opts.has_owner && !is_recorded(m, view)) {
            inode->mode = 0700;
            inode->owner = (struct gfsi_master_str){"0", 1};
        }

        return;
    }

    if (!m->opts.has_owner || inode->owner.len > 0 || inode->mount_id == 0) {
        return;
    }

    /* An inode from the time without an owner waits for its next listing: it is dirty, or the origin is away. Its mode may
     * have write bits that a directory origin lacks. */
    gfsi_master_default_access_of(view, inode->mount_id, storage);
    inode->owner = (struct gfsi_master_str){storage->owner, strlen(storage->owner)};
    if (storage->lists_owners && (inode->flags & (GFSI_ACCESS | GFSI_SYMLINK)) == 0) {
        inode->mode &= ~(uint32_t)022;
    }
}

void gfsi_master_access_keep_owner(struct gfsi_master_view *view,
                                   const struct gfsi_master_inode *inode,
                                   struct gfs_ufs_access *inout)
{
    struct gfsi_master_default_access defaults;
    struct gfsi_master_inode owned = *inode;

    if ((inode->flags & GFSI_WRITTEN) == 0 || inout->has_mode) {
        return;
    }

    gfsi_master_default_access_of(view, inode->mount_id, &defaults);
    if (defaults.lists_owners) {
        owned.flags |= GFSI_ACCESS;
        gfsi_master_access_of(&owned, inout);
        inout->has_mode = false; /* the origin's file may have a narrower one by now */
    }
}
