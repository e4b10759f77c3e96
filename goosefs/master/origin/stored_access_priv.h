/* Modes, owners and times that listed objects have in their metadata. */
#ifndef GFSI_STORED_ACCESS_PRIV_H
#define GFSI_STORED_ACCESS_PRIV_H

#include <gfs/ufs/ufs.h>

#include "goosefs_journal.pb-c.h"
#include "namespace/ns_priv.h"

struct gfsi_master_owners {
    char owner[GFSI_OWNER_MAX + 1];
    char group[GFSI_OWNER_MAX + 1];
};

/* Puts what `stored` has over the defaults in `child`, which then borrows from `texts`. */
void gfsi_master_stored_apply(const struct gfs_ufs_access *stored, struct gfsi_master_owners *texts,
                              Goosefs__V1__InodeEntry *child);

/* The same with what an earlier listing has found for an object whose metadata were not requested again. */
void gfsi_master_stored_keep(const struct gfsi_master_inode *known,
                             struct gfsi_master_owners *texts, Goosefs__V1__InodeEntry *child);

/* Whether the metadata of a listed entry may tell something that the namespace lacks. */
bool gfsi_master_stored_wanted(struct gfsi_master_view *view, uint64_t dir, const char *name,
                               const struct gfs_ufs_stat *row);

/* Whether another version of a file may be the leader's own copy of its object, made to change its metadata. */
bool gfsi_master_stored_is_changing(struct gfsi_master_view *view,
                                    const struct gfsi_master_inode *inode,
                                    const struct gfs_ufs_stat *now);

/* Whether a row shows that another tool has replaced the object of a further name. */
bool gfsi_master_stored_replaces_link(struct gfsi_master_view *view,
                                      const struct gfsi_master_inode *inode,
                                      const struct gfs_ufs_stat *row);

#endif
