/* Access keys that do not stand in a mount's properties: those of the pod, the machine or a profile,
 * and those of an assumed role. They are fetched when they are first needed, and refreshed before they
 * expire. Thread-safe. */
#ifndef GFSI_S3_IDENTITY_H
#define GFSI_S3_IDENTITY_H

#include <gfs/base/cfg.h>
#include <gfs/base/err.h>
#include <gfs/ufs/ufs.h>

struct gfsi_s3_identity;
struct gfsi_s3_keys;
struct gfsi_s3_place;

/* What an identity needs to know of its mount. All that this points to outlives the identity. */
struct gfsi_s3_identity_options {
    const struct gfs_props *props; /* checked */
    const struct gfsi_s3_place *place;
    const struct gfs_ufs_limits *limits;
    const char *proxy; /* the mount's; NULL: none */
};

/* Chooses by the mount's list of credential providers (aws/providers.c). Touches no network. *out is
 * NULL when the keys in the properties count as they are, or requests are not signed. GFS_EINVAL: a
 * provider is unknown or misconfigured, or none has credentials. */
int gfsi_s3_identity_new(const struct gfsi_s3_identity_options *options,
                         struct gfsi_s3_identity **out, struct gfs_err *err);
struct gfsi_s3_identity *gfsi_s3_identity_free(struct gfsi_s3_identity *identity);
void gfsi_s3_identity_cancel(struct gfsi_s3_identity *identity); /* accepts NULL */

/* A key that has not expired. */
int gfsi_s3_identity_keys(struct gfsi_s3_identity *identity, struct gfsi_s3_keys *out,
                          struct gfs_err *err);
/* The store has refused a request with this key, which may have been revoked. Accepts NULL. */
void gfsi_s3_identity_refused(struct gfsi_s3_identity *identity, const struct gfsi_s3_keys *keys);

#endif
