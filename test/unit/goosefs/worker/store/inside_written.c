#include "inside_written.h"

#include "store/written_priv.h"

void gfs_test_mark_dense(struct gfsi_worker_written_file *file)
{
    file->shape = GFSI_SHAPE_APPENDED;
}

void gfs_test_scrub(struct gfsi_worker_written_file *file)
{
    for (struct gfsi_worker_scrub_cursor cursor = {}; !cursor.is_done;) {
        (void)gfsi_worker_written_scrub(&file->object, &cursor);
    }
}

void gfs_test_forget_checksums(struct gfsi_worker_written_file *file)
{
    pthread_mutex_lock(&file->io);
    gfsi_worker_checksums_set(file->checksums, 0,
                              (struct gfsi_worker_unit){.state = GFSI_UNIT_UNKNOWN});
    file->shape = GFSI_SHAPE_SPARSE;
    pthread_mutex_unlock(&file->io);
}
