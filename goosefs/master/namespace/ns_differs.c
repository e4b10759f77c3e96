/* What a listing would change, without applying it. */
#include "namespace/differs_priv.h"

#include "namespace/ns_store_priv.h"
#include "namespace/owner_priv.h"

static bool equals(struct gfsi_master_str stored, const char *listed)
{
    return stored.len == strlen(listed) && memcmp(stored.s, listed, stored.len) == 0;
}

/* An empty object that is a link has the same version with any target. */
static bool has_other_target(struct gfsi_master_view *view, const struct gfsi_master_inode *known,
                             const ProtobufCBinaryData *target)
{
    struct gfsi_master_str stored;

    return target->len > 0 &&
           ((known->flags & GFSI_SYMLINK) == 0 ||
            gfsi_master_view_xattr(view, known->id, (struct gfsi_master_str){"", 0}, &stored) !=
                0 ||
            stored.len != target->len || memcmp(stored.s, target->data, stored.len) != 0);
}

static bool differs(struct gfsi_master_view *view, const struct gfsi_master_inode *known,
                    const Goosefs__V1__InodeEntry *child)
{
    struct gfsi_master_inode after = *known;

    if (gfsi_master_view_take_access(view, &after, child)) {
        return true;
    }

    return !child->directory && child->same_as == 0 &&
           (known->length != child->length || !equals(known->version, child->version));
}

int gfsi_master_view_listing_changes(struct gfsi_master_view *view, uint64_t dir, uint64_t since,
                                     const struct gfsi_master_inode *known,
                                     const Goosefs__V1__InodeEntry *child)
{
    const uint32_t hides_origin =
        GFSI_MOUNT_POINT | GFSI_LOCAL | GFSI_MARKS | GFSI_LINK | GFSI_SPECIAL;
    const struct gfsi_master_str name = {(const char *)child->name.data, child->name.len};

    if (known != NULL && (known->flags & hides_origin) != 0) {
        return child->replaces_link ? gfsi_master_tx_believes(view, dir, known->name, since) : 0;
    }

    if (known != NULL && ((known->flags & GFSI_DIRECTORY) != 0) != child->directory) {
        return gfsi_master_view_listing_removes(view, since, known);
    }

    return known != NULL && !differs(view, known, child) &&
                   !has_other_target(view, known, &child->link)
               ? 0
               : gfsi_master_tx_believes(view, dir, name, since);
}

/* May say 1 where the entry will keep a directory: only apply looks at what has reached the origin below it. */
int gfsi_master_view_listing_removes(struct gfsi_master_view *view, uint64_t since,
                                     const struct gfsi_master_inode *child)
{
    int kept = gfsi_master_tx_is_protected(view, child);

    kept = kept != 0 ? kept : gfsi_master_tx_is_ahead(view, child, since);
    return kept < 0 ? kept : !kept;
}
