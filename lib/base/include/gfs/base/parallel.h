/* A loop whose steps wait for others, on several threads. */
#ifndef GFS_BASE_PARALLEL_H
#define GFS_BASE_PARALLEL_H

#include <stddef.h>

#include <gfs/base/err.h>

#ifdef __cplusplus
extern "C" {
#endif

/* Calls `each` for 0 to count - 1, on up to `threads` threads, the caller's among them. The others have the caller's name and
 * request id, and 512 KiB of stack. No call begins after the first error, which is the result. */
int gfs_in_parallel(size_t count, size_t threads,
                    int (*each)(void *arg, size_t i, struct gfs_err *err), void *arg,
                    struct gfs_err *err);

/* The same for loops that nest or run side by side. Each thread besides the caller's takes one from *spare while it runs, so
 * a loop grows when others end, and never waits for a thread. These threads have 8 MiB of stack. */
int gfs_in_parallel_shared(size_t count, unsigned *spare,
                           int (*each)(void *arg, size_t i, struct gfs_err *err), void *arg,
                           struct gfs_err *err);

#ifdef __cplusplus
}
#endif

#endif
