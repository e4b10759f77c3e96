/* Which directories an entry of the journal concerns: those for which a client may answer with something that the
 * entry changes. Leases on them are recalled, and delegations of them refuse the entry. So a change here changes how logs
 * with delegations are applied (ns_apply.c). */
#include "namespace/delegation_priv.h"

#include "namespace/owner_priv.h"

static int add(const struct gfsi_master_dirs *out, uint64_t dir)
{
    return dir == 0 ? 0 : out->add(out->arg, dir); /* the root has no parent */
}

int gfsi_master_view_inode_dirs(struct gfsi_master_view *view, uint64_t inode_id,
                                const struct gfsi_master_dirs *out)
{
    struct gfsi_master_inode inode;
    uint64_t parent = 0;
    int rc = gfsi_master_view_inode(view, inode_id, &inode);

    if (rc != 0) {
        return rc == GFS_ENOENT ? 0 : rc; /* the entry will fail, too */
    }

    rc = add(out, inode.parent_id);
    rc = rc != 0 || (inode.flags & GFSI_DIRECTORY) == 0 ? rc : add(out, inode.id);
    while (rc == 0 && inode.links > 0 &&
           (rc = gfsi_master_view_next_link_parent(view, inode.id, &parent)) == 1) {
        rc = add(out, parent);
    }

    return rc;
}

/* A name in a directory, and what it is the name of. */
static int dirs_of_name(struct gfsi_master_view *view, uint64_t parent,
                        const ProtobufCBinaryData *name, const struct gfsi_master_dirs *out)
{
    struct gfsi_master_inode inode;
    int rc = gfsi_master_view_child(view, parent, (const char *)name->data, name->len, &inode);

    if (rc != 0 && rc != GFS_ENOENT) {
        return rc;
    }

    if (rc == 0 && ((inode.flags & GFSI_DIRECTORY) != 0 || inode.links > 0)) {
        rc = gfsi_master_view_inode_dirs(view, inode.id, out);
        return rc != 0 ? rc : add(out, parent);
    }

    return add(out, parent);
}

/* Workers read files of the origin by their place there, which a client knows from the masters. */
static int dirs_of_steps(struct gfsi_master_view *view, const Goosefs__V1__OriginStepsEntry *steps,
                         const struct gfsi_master_dirs *out)
{
    int rc = 0;

    for (size_t i = 0; steps->done && i < steps->n_steps && rc == 0; i++) {
        struct gfsi_master_inode inode;

        rc = gfsi_master_view_inode(view, steps->steps[i]->inode_id, &inode);
        if (rc == 0 && (inode.flags & GFSI_MOVED) != 0 && steps->steps[i]->mark != 0) {
            rc = (inode.flags & GFSI_DIRECTORY) != 0
                     ? out->add(out->arg, 0)
                     : gfsi_master_view_inode_dirs(view, inode.id, out);
        }

        rc = rc == GFS_ENOENT ? 0 : rc;
    }

    return rc;
}

/* Logs from before a dataset had an owner were applied with a comparison of the mode alone. */
static bool gets_other_access(struct gfsi_master_view *view, struct gfsi_master_inode inode,
                              const Goosefs__V1__InodeEntry *listed)
{
    const uint32_t before = inode.mode;

    return gfsi_master_view_take_access(view, &inode, listed) &&
           (inode.mode != before || gfsi_master_view_owner(view, NULL));
}

/* A directory that was listed, and those in it that get another mode. */
static int dirs_of_listing(struct gfsi_master_view *view, uint64_t dir,
                           Goosefs__V1__InodeEntry *const *children, size_t n,
                           const struct gfsi_master_dirs *out)
{
    int rc = add(out, dir);

    for (size_t i = 0; i < n && rc == 0; i++) {
        const ProtobufCBinaryData *name = &children[i]->name;
        struct gfsi_master_inode inode;

        if (children[i]->directory &&
            gfsi_master_view_child(view, dir, (const char *)name->data, name->len, &inode) == 0 &&
            gets_other_access(view, inode, children[i])) {
            rc = add(out, inode.id);
        }
    }

    return rc;
}

int gfsi_master_view_entry_dirs(struct gfsi_master_view *view,
                                const Goosefs__V1__JournalEntry *entry,
                                const struct gfsi_master_dirs *out)
{
    int rc;

    switch (entry->body_case) {
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_SYNC_DIRECTORY:
        return dirs_of_listing(view, entry->sync_directory->directory_id,
                               entry->sync_directory->children, entry->sync_directory->n_children,
                               out);
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_SYNC_CHILD:
        return dirs_of_listing(view, entry->sync_child->directory_id, &entry->sync_child->child, 1,
                               out);
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_CREATE: return add(out, entry->create->parent_id);
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_REMOVE:
        return dirs_of_name(view, entry->remove->parent_id, &entry->remove->name, out);
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_RENAME:
        rc = dirs_of_name(view, entry->rename->parent_id, &entry->rename->name, out);
        return rc != 0
                   ? rc
                   : dirs_of_name(view, entry->rename->to_parent_id, &entry->rename->to_name, out);
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_LINK:
        rc = gfsi_master_view_inode_dirs(view, entry->link->inode_id, out);
        return rc != 0 ? rc : add(out, entry->link->to_parent_id);
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_SET_ATTRIBUTES:
        return gfsi_master_view_inode_dirs(view, entry->set_attributes->inode_id, out);
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_SET_XATTR:
        return gfsi_master_view_inode_dirs(view, entry->set_xattr->inode_id, out);
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_WRITE:
        return gfsi_master_view_inode_dirs(view, entry->write->inode_id, out);
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_DELEGATE:
        rc = add(out, entry->delegate->directory_id);
        for (size_t i = 0; rc == 0 && i < entry->delegate->n_more; i++) {
            rc = add(out, entry->delegate->more[i]);
        }
        return rc;
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_ORIGIN_STEPS:
        return dirs_of_steps(view, entry->origin_steps, out);
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_MOUNT:
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_REMOUNT:
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_UNMOUNT: return out->add(out->arg, 0);
    default: return 0; /* clients do not keep the rest, or renew it when it fails them */
    }
}
