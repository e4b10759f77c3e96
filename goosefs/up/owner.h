/* The user for whom `goosefs up` runs a dataset. */
#ifndef GFSI_UP_OWNER_H
#define GFSI_UP_OWNER_H

#include "up_priv.h"

/* Tells masters and workers the dataset's owner: the user that the objects name, else the caller of sudo, else root.
 * GFS_EINVAL: SUDO_UID or SUDO_GID is no id. */
int gfsi_up_set_owner(struct gfsi_up_objects *objects, bool allow_other, struct gfs_err *err);

#endif
