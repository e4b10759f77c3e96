/* What walks of a subtree share. loader_priv.h has the walk that lists origins. */
#ifndef GFSI_MASTER_TREE_PRIV_H
#define GFSI_MASTER_TREE_PRIV_H

#include "namespace/ns_priv.h"

/* Returns GFS_ENAMETOOLONG, with the start and the last name of the inode's path in `err`. */
int gfsi_master_tree_too_long(struct gfsi_master_view *view, const struct gfsi_master_inode *inode,
                              struct gfs_err *err);

#endif
