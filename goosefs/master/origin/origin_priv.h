/* UFS handles of the mounts, opened when first needed. */
#ifndef GFSI_ORIGIN_PRIV_H
#define GFSI_ORIGIN_PRIV_H

#include <gfs/base/err.h>
#include <gfs/ufs/ufs.h>

#include "namespace/ns_priv.h"

struct gfsi_master_origins;
struct gfsi_master_origin; /* one handle with a reference count */

/* `local_roots` (may be NULL) as in struct gfs_ufs_limits, borrowed; `metrics` for those of origin
 * hosts. */
int gfsi_master_origins_new(const char *local_roots, struct gfs_metrics *metrics,
                            struct gfsi_master_origins **out);
/* Before the first handle: each request is sent once, and has this time to be answered. */
void gfsi_master_origins_hurry(struct gfsi_master_origins *origins, int64_t ns);
/* No handle may be in use. NULL is fine. */
void gfsi_master_origins_free(struct gfsi_master_origins *origins);

/* The handle of a mount, opened if there is none. CANCELLED after gfsi_master_origins_cancel. */
int gfsi_master_origins_get(struct gfsi_master_origins *origins,
                            const struct gfsi_master_mount *mount, struct gfsi_master_origin **out,
                            struct gfs_err *err);

/* One that belongs to no mount yet; gfsi_master_origins_cancel reaches it, too. `props` is
 * copied. */
int gfsi_master_origins_open(struct gfsi_master_origins *origins, const char *uri,
                             const struct gfs_props *props, struct gfsi_master_origin **out,
                             struct gfs_err *err);

/* Whether a mount's URI names a directory of this machine. */
bool gfsi_master_origin_is_local(const char *uri);

/* The commit of a repository that the mount is pinned to; NULL: its origin is of another kind. */
const char *gfsi_master_mount_commit(const struct gfsi_master_mount *mount);

/* Adds a property of a mount; the error names it. */
int gfsi_master_origin_prop(struct gfs_props *props, const char *key, const char *value,
                            struct gfs_err *err);

struct gfs_ufs *gfsi_master_origin_ufs(struct gfsi_master_origin *origin);
struct gfsi_master_copy_budget *gfsi_master_origin_budget(struct gfsi_master_origin *origin);
void gfsi_master_origin_put(struct gfsi_master_origins *origins, struct gfsi_master_origin *origin);

/* Forgets the handle of a mount that is gone. */
void gfsi_master_origins_drop(struct gfsi_master_origins *origins, uint32_t mount_id);

/* The next user of the mount gets a new handle. Operations of the present one end soon, with CANCELLED. */
void gfsi_master_origins_renew(struct gfsi_master_origins *origins, uint32_t mount_id);

/* Operations in progress and later ones fail soon. */
void gfsi_master_origins_cancel(struct gfsi_master_origins *origins);

#endif
