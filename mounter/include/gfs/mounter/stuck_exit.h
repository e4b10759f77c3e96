/* Detects a FUSE client that has died but cannot exit. A thread that invalidates the kernel's page cache waits uninterruptibly
 * for page locks, and an unanswered READ or WRITE holds such a lock. Only a successor can answer that request, so the successor
 * must not wait for the exit. Used by the keeper and by launchers. */
#ifndef GFS_MOUNTER_STUCK_EXIT_H
#define GFS_MOUNTER_STUCK_EXIT_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#ifdef __cplusplus
extern "C" {
#endif

/* Zeroed for each process. */
struct gfs_stuck_exit {
    int64_t check_at; /* monotonic ns; earlier calls do nothing */
    bool suspected;
};

/* True if two checks in a row, a second apart, found the main thread dead and all remaining threads in uninterruptible sleep.
 * After SIGKILL such a process takes no more requests. `pid` is of the caller's pid namespace; false if /proc is of another. */
bool gfs_stuck_exit_check(struct gfs_stuck_exit *watch, pid_t pid, int64_t now);

#ifdef __cplusplus
}
#endif
#endif
