/* The Linux version that each feature needs. A test compares the table of docs/install.md with this one.
 *
 * Distributions backport features, so code that can probe for one does; the version is for messages then. Thread: any. */
#ifndef GFS_BASE_KERNEL_H
#define GFS_BASE_KERNEL_H

#include <stdbool.h>

#include <gfs/base/err.h>

#ifdef __cplusplus
extern "C" {
#endif

/* X(name, major, minor, the feature as messages and the manual name it) */
#define GFS_KERNEL_FEATURES(X)                                                                     \
    X(MOUNT, 5, 6, "Mounting a dataset")                                                           \
    X(TMPFILE, 6, 1, "O_TMPFILE")                                                                  \
    X(MAP_UNCACHED, 6, 6, "A shared mapping of a file that another node is writing")               \
    X(RESEND, 6, 9, "Resending a killed client's writes")                                          \
    X(PASSTHROUGH, 6, 9, "Passthrough mode")                                                       \
    X(MAPPED_HOLES, 6, 16, "Finding holes in a file that the node has open with O_RDWR")           \
    X(SKIP_OPEN, 6, 19, "goosefs.fuse.open.skip=auto")

enum gfs_kernel_feature {
#define GFS_KERNEL_FEATURE(name, major, minor, text) GFS_KERNEL_##name,
    GFS_KERNEL_FEATURES(GFS_KERNEL_FEATURE)
#undef GFS_KERNEL_FEATURE
};

struct gfs_kernel {
    char release[65];
};

/* The release of the running kernel, as `uname -r` prints it. */
struct gfs_kernel gfs_kernel_running(void);

/* `release` begins with MAJOR.MINOR, as "5.10.223-212.873.amzn2.x86_64" does. False for any other text. */
bool gfs_kernel_has(const char *release, enum gfs_kernel_feature feature);

/* Returns GFS_EUNSUPPORTED with the text "FEATURE needs Linux 6.9; the node runs RELEASE". */
int gfs_kernel_lacks(const char *release, enum gfs_kernel_feature feature, struct gfs_err *err);

#ifdef __cplusplus
}
#endif
#endif
