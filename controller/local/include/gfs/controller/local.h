/* The one-time import of what `fluid-controller run --platform=local` stored up to release 0.3.0. */
#ifndef GFS_CONTROLLER_LOCAL_H
#define GFS_CONTROLLER_LOCAL_H

#include <stdio.h>

#include <gfs/base/err.h>

#ifdef __cplusplus
extern "C" {
#endif

/* Puts the journals and caches of `state_dir` where `goosefs up` finds them, and prints to `out` the command that starts each
 * data set below `mount_root`. It deletes nothing, and may be killed and repeated. It changes the working directory.
 * GFS_EBUSY: the former controller or its processes still run. A data set that fails is reported on `findings`, and the
 * others are imported. */
int gfs_local_import(const char *state_dir, const char *mount_root, FILE *out, FILE *findings,
                     struct gfs_err *err);

#ifdef __cplusplus
}
#endif

#endif
