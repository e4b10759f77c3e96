// What a test does inside of a running master.
#ifndef GFS_TEST_MASTER_INSIDE_H
#define GFS_TEST_MASTER_INSIDE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <gfs/master/master.h>

#ifdef __cplusplus
extern "C" {
#endif

/* Proposes these bytes as a journal entry, past all checks. The entry's result, or INT64_MIN when it
 * was not applied. */
int64_t gfs_test_propose(struct gfs_master *m, const void *bytes, size_t len);

/* How many locks there may be. While no request runs. */
int gfs_test_limit_locks(struct gfs_master *m, size_t max);

/* As if the master had served no requests until now. */
void gfs_test_end_stall(struct gfs_master *m);

/* Last entry in the database, and a digest of all that is in it. */
uint64_t gfs_test_applied(struct gfs_master *m);
uint64_t gfs_test_digest(struct gfs_master *m);

/* Whether both links to a peer are up, and whether frames for it go over the one dialled here. */
struct gfsi_master_transport;
bool gfs_test_has_both_links(struct gfsi_master_transport *t, uint64_t peer);
bool gfs_test_sends_over_own_link(struct gfsi_master_transport *t, uint64_t peer);

/* By how much the wall clock of this process is wrong. */
extern int64_t gfs_test_clock_jump_ms;

/* For how long the leader has not heard of a file's writer, in ms; -1: it knows none. */
int64_t gfs_test_writer_silence(struct gfs_master *m, uint64_t inode_id);

/* The masters' clock for silence. master_priv.h, which declares it too, is not C++. */
int64_t gfsi_master_now_ms(void);

/* How much later it is for those who ask how long a writer or a worker has been silent. */
extern int64_t gfs_test_mono_jump_ms;

#ifdef __cplusplus
}
#endif
#endif
