#include "inside_written.h"

#include "store/written_priv.h"

void gfs_test_mark_dense(struct gfsi_worker_written_file *file)
{
    file->in_order = true;
}
