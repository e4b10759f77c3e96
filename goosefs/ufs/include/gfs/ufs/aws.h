/* Completes a bucket's mount from the environment and from ~/.aws, as AWS's own tools would. For
 * `goosefs up`, whose masters and workers inherit that environment. */
#ifndef GFS_UFS_AWS_H
#define GFS_UFS_AWS_H

#include <gfs/base/cfg.h>
#include <gfs/base/err.h>

#ifdef __cplusplus
extern "C" {
#endif

/* An environment variable of masters and workers. When it is true, their own credentials are used with
 * any endpoint that a mount names: for installations in which only the operator can mount. */
#define GFS_UFS_TRUST_ENDPOINTS "GOOSEFS_TRUST_MOUNT_ENDPOINTS"

/* Adds to `added` the properties that an s3://, s3a:// or s3n:// mount lacks in `given`: endpoint,
 * region, and the credential provider that has credentials. It adds no secret, does nothing for
 * other schemes, touches no network, and never chooses the machine's role. GFS_EINVAL: the mount's
 * credentials or the AWS configuration that it depends on can't work, and `err` says why. */
int gfs_ufs_aws_complete(const char *uri, const struct gfs_props *given, struct gfs_props *added,
                         struct gfs_err *err);

#ifdef __cplusplus
}
#endif
#endif
