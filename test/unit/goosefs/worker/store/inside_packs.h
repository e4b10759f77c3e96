// What a test does with a store's table of small files.
#ifndef GFS_TEST_WORKER_INSIDE_PACKS_H
#define GFS_TEST_WORKER_INSIDE_PACKS_H

#ifdef __cplusplus
extern "C" {
#endif

struct gfsi_worker_store;

/* As if other packs had as many records of dropped files as a store keeps. */
void gfs_test_fill_with_dropped(struct gfsi_worker_store *store);
/* As if more versions had left the cache than a store remembers for the masters. */
void gfs_test_overflow_gone(struct gfsi_worker_store *store);

#ifdef __cplusplus
}
#endif
#endif
