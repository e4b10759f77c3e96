/* Whether a listing that began at the index `since` would change the namespace. These mirror ns_sync.c on a read-only view, so
 * that a comparison proposes only its differences. Each returns 1, 0, or an error of the database. */
#ifndef GFSI_DIFFERS_PRIV_H
#define GFSI_DIFFERS_PRIV_H

#include "goosefs_journal.pb-c.h"
#include "namespace/ns_priv.h"

/* Whether the listed child is new, or differs from `known` (NULL: the directory has no such name). The dates of directories
 * do not count: write-back itself changes them. */
int gfsi_master_view_listing_changes(struct gfsi_master_view *view, uint64_t dir, uint64_t since,
                                     const struct gfsi_master_inode *known,
                                     const Goosefs__V1__InodeEntry *child);

/* Whether a listing without this child would remove it. */
int gfsi_master_view_listing_removes(struct gfsi_master_view *view, uint64_t since,
                                     const struct gfsi_master_inode *child);

#endif
