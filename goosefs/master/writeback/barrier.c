/* A master that no longer leads must not change an origin: the next one has gone on. So each step asks first, behind a read
 * barrier, whether its mark is still the one in force. */
#include "writeback/step_priv.h"
#include "writeback/steps_priv.h"

#include <semaphore.h>

/* For so long, steps share a barrier. The next leader waits much longer before it changes an origin (HAND_OVER, follow.c). */
#define BARRIER_MS 100

struct barrier {
    sem_t passed;
    int status;
};

static void on_barrier(void *arg, int status, uint64_t read_index)
{
    struct barrier *b = arg;

    (void)read_index;
    b->status = status;
    sem_post(&b->passed);
}

bool gfsi_master_still_leads(struct gfs_master *m)
{
    struct barrier b = {.status = RAFT_NODE_OK};

    sem_init(&b.passed, 0, 0);
    raft_node_read(m->node, on_barrier, &b);
    while (sem_wait(&b.passed) != 0) {
    }

    sem_destroy(&b.passed);
    return b.status == RAFT_NODE_OK && raft_node_is_leader(m->node);
}

bool gfsi_master_follow_leads(struct gfsi_master_follow *f)
{
    const int64_t now_ms = gfsi_master_now_ms();

    pthread_mutex_lock(&f->mutex);
    const bool recent = f->barrier_ms != 0 && now_ms - f->barrier_ms < BARRIER_MS;

    pthread_mutex_unlock(&f->mutex);
    if (recent) {
        return raft_node_is_leader(f->m->node);
    }

    if (!gfsi_master_still_leads(f->m)) {
        return false;
    }

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&f->mutex);

    f->barrier_ms = now_ms > f->barrier_ms ? now_ms : f->barrier_ms;
    return true;
}

int gfsi_master_step_confirm(struct gfsi_master_job *job)
{
    struct gfsi_master_view *view gfsi_master_auto_view = NULL;
    struct gfsi_master_work work;

    return gfsi_master_follow_leads(job->step->follow) &&
                   gfsi_master_view_open(job->m->ns, &view, NULL) == 0 &&
                   gfsi_master_view_work(view, job->step->work.inode_id, &work) == 0 &&
                   work.mark == job->step->work.mark
               ? 0
               : gfs_err_set(job->err, GFS_EABORTED, "changed since, or not the leader");
}
