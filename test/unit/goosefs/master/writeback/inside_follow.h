// What a test does with the steps of a leader.
#ifndef GFS_TEST_MASTER_INSIDE_FOLLOW_H
#define GFS_TEST_MASTER_INSIDE_FOLLOW_H

#include <stddef.h>
#include <stdint.h>

#include <gfs/master/master.h>

#ifdef __cplusplus
extern "C" {
#endif

/* Has `n` steps fail, and says for how many of them it is known when they are tried again. */
size_t gfs_test_pauses(size_t n);

size_t gfs_test_paused_steps(struct gfs_master *m);

/* Has `n` uploads end without an answer, and says how many steps look for them after that time, if no look ends. */
size_t gfs_test_late_looks(size_t n, size_t per_mount, int after_ms);

/* Adds `n` steps for a mount that never end, as if its origin did not answer. `metadata`: they write attributes; else they delete. */
void gfs_test_hang_steps(struct gfs_master *m, uint32_t mount_id, size_t n, bool metadata);

#ifdef __cplusplus
}
#endif
#endif
