/* A loop within one step, on the spare threads of its mount. */
#include <stdlib.h>

#include <gfs/base/auto.h>
#include <gfs/base/parallel.h>
#include <gfs/base/thread.h>
#include <gfs/ufs/bulk.h>

#include "writeback/step_priv.h"

/* Of nested loops on one thread. A directory level takes 15 KiB of stack, a tree may have 2,000, and a stack 2 MiB. */
#define LEVELS_MAX 32

struct loop {
    const struct gfsi_master_job *job;
    int (*each)(void *arg, struct gfsi_master_job *branch, size_t i);
    void *arg;
};

struct branch {
    struct gfsi_master_job job;
    const struct loop *loop;
    size_t i;
    int rc;
};

static void *run(void *arg)
{
    struct branch *branch = arg;
    const uint64_t unanswered = gfs_ufs_unanswered();

    branch->rc = branch->loop->each(branch->loop->arg, &branch->job, branch->i);
    if (gfs_ufs_unanswered() != unanswered) {
        __atomic_store_n(&branch->job.step->unanswered, true, __ATOMIC_RELAXED);
    }

    return NULL;
}

static int run_branch(void *arg, size_t i, struct gfs_err *err)
{
    const struct loop *loop = arg;
    struct branch *branch gfs_auto_free = malloc(sizeof(*branch)); /* loops nest deeply */
    pthread_t thread;

    if (branch == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }

    *branch = (struct branch){.job = *loop->job, .loop = loop, .i = i};
    branch->job.err = err;
    if (++branch->job.depth % LEVELS_MAX != 0) {
        run(branch);
    } else if (gfs_thread_start(&thread, "deep-tree", run, branch) == 0) {
        pthread_join(thread, NULL);
    } else {
        return gfs_err_set(err, GFS_ENOMEM, "cannot start a thread");
    }

    return branch->rc;
}

int gfsi_master_step_fork(struct gfsi_master_job *job, size_t count,
                          int (*each)(void *arg, struct gfsi_master_job *branch, size_t i),
                          void *arg)
{
    struct loop loop = {.job = job, .each = each, .arg = arg};

    return gfs_in_parallel_shared(count, &job->budget->spare_threads, run_branch, &loop, job->err);
}
