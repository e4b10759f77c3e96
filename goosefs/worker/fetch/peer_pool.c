#include "fetch/peer_pool.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/str.h>

#include "worker_priv.h"

#define TIMEOUT  (2 * GFS_NS_PER_S) /* of each step with another worker */
#define SHUNS    16
#define IDLE_MAX 32 /* connections */

struct idle {
    char address[GFSI_PEER_ADDRESS];
    int fd;
    struct gfs_tls_stream *stream;
};

struct shun {
    char address[GFSI_PEER_ADDRESS];
    int64_t until;
};

struct gfsi_worker_peer_pool {
    const struct gfs_worker *worker;
    struct gfs_metric *m_bytes;
    atomic_bool cancelled;

    pthread_mutex_t mutex; /* all below */
    struct shun shuns[SHUNS];
    struct idle idle[IDLE_MAX];
    size_t n_idle;
};

/* ---- workers that hold others up -------------------------------------------------------------- */

/* Takes the worker's own entry, else the one that ends first. */
void gfsi_worker_peer_pool_shun(struct gfsi_worker_peer_pool *pool, const char *address, int64_t ns)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&pool->mutex);
    const int64_t until = gfs_clock_mono() + ns;
    struct shun *first = &pool->shuns[0];

    for (struct shun *shun = pool->shuns; shun < pool->shuns + SHUNS; shun++) {
        if (strcmp(shun->address, address) == 0) {
            shun->until = until > shun->until ? until : shun->until;
            return;
        }
        first = shun->until < first->until ? shun : first;
    }
    gfs_str_copy(first->address, sizeof(first->address), address);
    first->until = until;
}

bool gfsi_worker_peer_pool_shuns(struct gfsi_worker_peer_pool *pool, const char *address)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&pool->mutex);
    const int64_t now = gfs_clock_mono();

    for (size_t i = 0; i < SHUNS; i++) {
        if (pool->shuns[i].until > now && strcmp(pool->shuns[i].address, address) == 0) {
            return true;
        }
    }
    return false;
}

/* ---- connections ---------------------------------------------------------------------------- */

static void close_idle(const struct idle *idle)
{
    close(idle->fd);
    gfs_tls_stream_free(idle->stream);
}

/* False: there is none. */
static bool take_idle(struct gfsi_worker_peer_pool *pool, struct gfsi_worker_peer *peer)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&pool->mutex);

    for (size_t i = pool->n_idle; i > 0; i--) {
        if (strcmp(pool->idle[i - 1].address, peer->address) == 0) {
            peer->fd = pool->idle[i - 1].fd;
            peer->stream = pool->idle[i - 1].stream;
            pool->idle[i - 1] = pool->idle[--pool->n_idle];
            return true;
        }
    }
    return false;
}

/* The oldest one makes room. */
static void give_idle(struct gfsi_worker_peer_pool *pool, struct gfsi_worker_peer *peer)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&pool->mutex);

    if (pool->n_idle == IDLE_MAX) {
        close_idle(&pool->idle[0]);
        memmove(pool->idle, pool->idle + 1, --pool->n_idle * sizeof(pool->idle[0]));
    }

    struct idle *idle = &pool->idle[pool->n_idle++];

    gfs_str_copy(idle->address, sizeof(idle->address), peer->address);
    idle->fd = GFS_TAKE_FD(peer->fd);
    idle->stream = GFS_TAKE_PTR(peer->stream);
}

int gfsi_worker_peer_pool_call(struct gfsi_worker_peer_pool *pool, struct gfsi_worker_peer *peer,
                               gfsi_worker_peer_use *use, void *arg, struct gfs_err *err)
{
    peer->hosts = pool->worker->hosts;
    peer->tickets = pool->worker->tickets;
    peer->tls = pool->worker->tls;
    peer->timeout_ns = TIMEOUT;
    peer->cancelled = &pool->cancelled;
    peer->fault = GFSI_PEER_WORKS;
    peer->fd = -1;
    peer->stream = NULL;

    const bool reused = take_idle(pool, peer);
    int rc = reused ? use(peer, arg, err) : 0;

    if (!reused || peer->fault == GFSI_PEER_GONE) {
        gfsi_worker_peer_close(peer);
        rc = gfsi_worker_peer_open(peer, err);
        rc = rc < 0 ? rc : use(peer, arg, err);
    }
    if (rc == 0) {
        give_idle(pool, peer);
    }
    gfsi_worker_peer_close(peer);
    return rc;
}

void gfsi_worker_peer_pool_count(struct gfsi_worker_peer_pool *pool, uint64_t bytes)
{
    gfs_metric_add(pool->m_bytes, (int64_t)bytes);
}

/* ---- life ----------------------------------------------------------------------------------- */

struct gfsi_worker_peer_pool *gfsi_worker_peer_pool_new(const struct gfs_worker *worker)
{
    struct gfsi_worker_peer_pool *pool = calloc(1, sizeof(*pool));

    if (pool != NULL) {
        pool->worker = worker;
        atomic_init(&pool->cancelled, false);
        pthread_mutex_init(&pool->mutex, NULL);
        pool->m_bytes = gfs_metrics_get(
            worker->metrics, GFS_METRIC_COUNTER, "goosefs_worker_peer_read_bytes_total", "",
            "Bytes fetched from other workers, and not from under file systems");
    }
    return pool;
}

void gfsi_worker_peer_pool_cancel(struct gfsi_worker_peer_pool *pool)
{
    if (pool != NULL) {
        atomic_store(&pool->cancelled, true);
    }
}

struct gfsi_worker_peer_pool *gfsi_worker_peer_pool_free(struct gfsi_worker_peer_pool *pool)
{
    if (pool == NULL) {
        return NULL;
    }
    for (size_t i = 0; i < pool->n_idle; i++) {
        close_idle(&pool->idle[i]);
    }
    pthread_mutex_destroy(&pool->mutex);
    free(pool);
    return NULL;
}
