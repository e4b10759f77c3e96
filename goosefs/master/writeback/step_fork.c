/* A loop within one step, on the spare threads of its mount. */
#include <stdlib.h>

#include <gfs/base/auto.h>
#include <gfs/base/parallel.h>
#include <gfs/ufs/bulk.h>

#include "writeback/step_priv.h"

struct loop {
    const struct gfsi_master_job *job;
    int (*each)(void *arg, struct gfsi_master_job *branch, size_t i);
    void *arg;
};

static int run_branch(void *arg, size_t i, struct gfs_err *err)
{
    const struct loop *loop = arg;
    struct gfsi_master_job *branch gfs_auto_free = malloc(sizeof(*branch)); /* loops nest deeply */

    if (branch == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }

    *branch = *loop->job;
    branch->err = err;

    const uint64_t unanswered = gfs_ufs_unanswered();
    const int rc = loop->each(loop->arg, branch, i);

    if (gfs_ufs_unanswered() != unanswered) {
        __atomic_store_n(&branch->step->unanswered, true, __ATOMIC_RELAXED);
    }

    return rc;
}

int gfsi_master_step_fork(struct gfsi_master_job *job, size_t count,
                          int (*each)(void *arg, struct gfsi_master_job *branch, size_t i),
                          void *arg)
{
    struct loop loop = {.job = job, .each = each, .arg = arg};

    return gfs_in_parallel_shared(count, &job->budget->spare_threads, run_branch, &loop, job->err);
}
