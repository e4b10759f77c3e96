/* How requests make the leader look for changes at an origin whose mount has no sync interval (origin/refresh_priv.h). */
#ifndef GFSI_APPEAR_PRIV_H
#define GFSI_APPEAR_PRIV_H

#include "service/request_priv.h"

#define GFSI_INTERVAL_OF_MOUNT ".user.file.metadata.sync.interval" /* gfsi_master_mount_option */

/* Whether this mount's origin is asked for missing names and compared in the background. */
bool gfsi_master_appear_is_on(struct gfsi_master_request *r, uint32_t mount_id);

/* The request uses the directory. Returns the ms until its next comparison is due; INT64_MAX: this master plans none. */
int64_t gfsi_master_appear_used(struct gfsi_master_request *r, const struct gfsi_master_inode *dir);

/* The same for the directory of a file. */
void gfsi_master_appear_used_file(struct gfsi_master_request *r,
                                  const struct gfsi_master_inode *file);

/* Whether the directory's last listing is so old that the leader has to hear of its use. */
bool gfsi_master_appear_needs_leader(struct gfsi_master_request *r,
                                     const struct gfsi_master_inode *dir);

/* The directory lacks the name. 0: the request answers so. GFSI_RUN_LOAD: it waits for the origin, once. NOTLEADER. */
int gfsi_master_appear_missed(struct gfsi_master_request *r, const struct gfsi_master_inode *dir,
                              struct gfsi_master_str name, bool again);

#endif
