/* For how long the kernel goes on using a name that a FUSE server has let it cache. Times are monotonic ns. */
#ifndef GFS_BASE_DENTRY_H
#define GFS_BASE_DENTRY_H

#include <stdint.h>

#include <gfs/base/clock.h>

/* The kernel counts a timeout from when the caller goes on, which may be this long after the answer. */
#define GFS_DENTRY_LATE_NS GFS_NS_PER_S
/* ... and rounds the timeout up to its ticks. */
#define GFS_DENTRY_TICKS_NS (20 * GFS_NS_PER_MS)

/* When a name that was last told at `told` (0: never) has expired, if it is not told again. 0: it has. */
static inline int64_t gfs_dentry_expiry(int64_t told, int64_t timeout, int64_t now)
{
    return told != 0 && now - told < timeout + GFS_DENTRY_LATE_NS
               ? now + timeout + GFS_DENTRY_TICKS_NS
               : 0;
}

#endif
