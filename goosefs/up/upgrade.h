/* `goosefs up` of newly installed programs takes over a data set that runs the former ones. */
#ifndef GFSI_UP_UPGRADE_H
#define GFSI_UP_UPGRADE_H

#include "up_priv.h"

/* GFS_EBUSY if the data set has a supervisor that must stay: one that runs this very program, serves another mount point, or belongs
 * to systemd. GFS_EPRECONDITION if it is of a newer version. */
int gfsi_up_check_supervisor(const struct gfsi_up *up, struct gfs_err *err);

/* The same, and kills a supervisor that may go. Its processes and the mount stay. */
int gfsi_up_end_supervisor(const struct gfsi_up *up, struct gfs_err *err);

/* If the client runs a former program, has the keeper replace it. This comes before masters and workers stop: their successors may
 * refuse the old client, which has to finish its writes in flight (docs/decisions/061-draining-a-client.md). Returns whether a new
 * client serves now. Blocks. */
bool gfsi_up_upgrade_client(const struct gfsi_up *up, const struct gfsi_up_processes *running);

/* Kills a keeper that runs a former program, so that the supervisor starts the installed one. A client must be serving: it alone holds
 * the mount in between. */
void gfsi_up_upgrade_keeper(struct gfsi_up *up);

#endif
