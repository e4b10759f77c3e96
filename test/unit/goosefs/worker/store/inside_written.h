// What a test does with the inside of a written file.
#ifndef GFS_TEST_WORKER_INSIDE_WRITTEN_H
#define GFS_TEST_WORKER_INSIDE_WRITTEN_H

#ifdef __cplusplus
extern "C" {
#endif

struct gfsi_worker_written_file;

/* As if all its zeros had been written, to a disk that compresses them. */
void gfs_test_mark_dense(struct gfsi_worker_written_file *file);
/* As if the file had been open at a restart, and its first unit could not be adopted. */
void gfs_test_forget_checksums(struct gfsi_worker_written_file *file);
/* One whole pass of the scrubber. */
void gfs_test_scrub(struct gfsi_worker_written_file *file);

#ifdef __cplusplus
}
#endif
#endif
