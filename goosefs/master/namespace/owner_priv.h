/* A dataset of `goosefs up` has an owner: the user who started it. A dataset in a cluster has none, because its claim is the
 * access control. docs/decisions/085-access-on-one-machine.md */
#ifndef GFSI_OWNER_PRIV_H
#define GFSI_OWNER_PRIV_H

#include "goosefs_journal.pb-c.h"
#include "namespace/ns_priv.h"

/* The setting, "UID GID private" or "UID GID open". The leader copies it from its options before it mounts anything. */
#define GFSI_DATASET_OWNER      "owner"
#define GFSI_DATASET_OWNER_SIZE 32

/* The name of SyncDirectoryEntry.itself when that has the mode and owner of a directory origin's root. */
#define GFSI_LISTED_ROOT "root"

struct gfsi_master_owner {
    uint32_t uid;
    uint32_t gid;
    bool allows_other;
};

void gfsi_master_owner_print(const struct gfsi_master_owner *owner,
                             char out[GFSI_DATASET_OWNER_SIZE]);

/* False if the dataset has no owner. `out` may be NULL. */
bool gfsi_master_view_owner(struct gfsi_master_view *view, struct gfsi_master_owner *out);

/* Whether listings set the inode's mode. With an owner, only chmod and chown end that; without one, any change by a client. */
bool gfsi_master_view_follows_listings(struct gfsi_master_view *view,
                                       const struct gfsi_master_inode *inode);

/* Gives *inode the mode, owner and group that it takes from a listing, and borrows from `listed`. True if one has changed. */
bool gfsi_master_view_take_access(struct gfsi_master_view *view, struct gfsi_master_inode *inode,
                                  const Goosefs__V1__InodeEntry *listed);

/* Another program has changed or replaced the file at its origin. In a directory origin of a dataset with an owner, the file
 * then follows listings again, unless a client's chmod or chown is still on its way there. */
void gfsi_master_view_yield_access(struct gfsi_master_view *view, struct gfsi_master_inode *inode);

#endif
