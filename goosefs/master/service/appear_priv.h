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

enum {
    GFSI_MISSED_AGAIN = 1u << 0,     /* the client has missed the same name before */
    GFSI_MISSED_BY_READER = 1u << 1, /* no create can follow, even if the mount is writable */
};

/* After gfsi_master_need: the directory lacks the name. 0: the request answers so. GFSI_RUN_LOAD: it waits for the origin, once.
 * NOTLEADER. Where no create can follow, also ABORTED while the origin's answer is awaited, and IO if the origin is away. */
int gfsi_master_appear_missed(struct gfsi_master_request *r, const struct gfsi_master_inode *dir,
                              struct gfsi_master_str name, unsigned how, struct gfs_err *err);

/* The same before a listing, which is such an answer for all names if the directory is empty. */
int gfsi_master_appear_listed(struct gfsi_master_request *r, const struct gfsi_master_inode *dir,
                              struct gfs_err *err);

/* Whether such a listing would fail or wait now. A client must not answer it from a lease then. */
bool gfsi_master_appear_refuses_listing(struct gfsi_master_request *r,
                                        const struct gfsi_master_inode *dir);

#endif
