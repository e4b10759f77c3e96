/* Busy polling before a wait that is likely to be short. A processor that has gone to sleep needs 30 to 60 µs to wake up in a
 * virtual machine, which is more than the work for a small file (docs/decisions/028-busy-polling.md).
 *
 * One thread at a time polls. Time that it loses so, beyond what polling has saved, is about 2 % at most: after that the waits go
 * without it. So neither long waits nor a machine whose processors are all busy pay much. */
#ifndef GFS_BASE_SPIN_H
#define GFS_BASE_SPIN_H

#include <stdbool.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

/* Set `ns`, and zeros for the rest. */
struct gfs_spin {
    int64_t ns;         /* for so long, and 1 ms at most; 0: never */
    bool taken;         /* atomic; the thread that sets it has what follows */
    int64_t rest_until; /* monotonic ns */
};

/* Returns when `fd` can be read or has failed (true), or sooner: the caller then waits as it would have. Thread: any. */
bool gfs_spin_for_input(struct gfs_spin *spin, int fd);

#ifdef __cplusplus
}
#endif
#endif
