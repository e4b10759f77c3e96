#include "unit/goosefs/master/inside.h"

#include <semaphore.h>

#include <gfs/base/auto.h>

#include "registry/lockers_priv.h"
#include "master_priv.h"
#include "namespace/ns_priv.h"
#include "quorum/link_priv.h"
#include "writers/writers_priv.h"

int64_t gfs_test_clock_jump_ms;

int64_t __real_gfs_clock_wall_ms(void); // NOLINT
int64_t __wrap_gfs_clock_wall_ms(void); // NOLINT
int64_t __wrap_gfs_clock_wall_ms(void)  // NOLINT: the linker's names (--wrap)
{
    return __real_gfs_clock_wall_ms() + __atomic_load_n(&gfs_test_clock_jump_ms, __ATOMIC_RELAXED);
}

int64_t gfs_test_mono_jump_ms;

int64_t __real_gfsi_master_now_ms(void); // NOLINT
int64_t __wrap_gfsi_master_now_ms(void); // NOLINT
int64_t __wrap_gfsi_master_now_ms(void)  // NOLINT
{
    return __real_gfsi_master_now_ms() + __atomic_load_n(&gfs_test_mono_jump_ms, __ATOMIC_RELAXED);
}

struct proposal {
    sem_t done;
    int64_t result;
};

static void on_proposed(void *arg, int status, uint64_t index, int64_t result)
{
    struct proposal *p = arg;

    (void)index;
    p->result = status == RAFT_NODE_OK ? result : INT64_MIN;
    sem_post(&p->done);
}

void gfs_test_end_stall(struct gfs_master *m)
{
    gfsi_master_writers_pulse(m->writers, gfsi_master_now_ms(), true);
}

int64_t gfs_test_writer_silence(struct gfs_master *m, uint64_t inode_id)
{
    struct gfsi_master_writer writer;
    struct raft_node_info info;

    raft_node_status(m->node, &info);
    return gfsi_master_writers_get(m->writers, info.term, inode_id, &writer)
               ? gfsi_master_now_ms() - writer.heard_ms
               : -1;
}

int64_t gfs_test_propose(struct gfs_master *m, const void *bytes, size_t len)
{
    struct proposal p;

    sem_init(&p.done, 0, 0);
    raft_node_propose(m->node, bytes, len, on_proposed, &p);
    while (sem_wait(&p.done) != 0) {
    }

    sem_destroy(&p.done);
    return p.result;
}

int gfs_test_limit_locks(struct gfs_master *m, size_t max)
{
    gfsi_master_lockers_free(m->lockers);
    m->lockers = NULL;
    return gfsi_master_lockers_new(max, &m->lockers);
}

uint64_t gfs_test_applied(struct gfs_master *m)
{
    return gfsi_master_ns_applied(m->ns);
}

uint64_t gfs_test_digest(struct gfs_master *m)
{
    struct gfsi_master_view *view gfsi_master_auto_view = NULL;
    uint64_t digest = 0;

    if (gfsi_master_view_open(m->ns, &view, NULL) != 0 ||
        gfsi_master_view_digest(view, &digest) != 0) {
        return 0;
    }

    return digest;
}

bool gfs_test_has_both_links(struct gfsi_master_transport *t, uint64_t peer)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);
    const struct gfsi_master_peer *p = gfsi_master_peer_find(t, peer);

    return p != NULL && p->in != NULL && p->out != NULL;
}

bool gfs_test_sends_over_own_link(struct gfsi_master_transport *t, uint64_t peer)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);
    const struct gfsi_master_peer *p = gfsi_master_peer_find(t, peer);

    return p != NULL && p->out != NULL && gfsi_master_peer_link(t, p) == p->out;
}
