#include "fanout/copier.h"

#include <inttypes.h>
#include <stdlib.h>

#include <gfs/base/crc32c.h>
#include <gfs/base/log.h>

#include "fanout/members.h"
#include "worker_priv.h"

#define HOME_NS   (30 * GFS_NS_PER_S) /* for a block: the home worker may wait for its origin */
#define SOURCE_NS (10 * GFS_NS_PER_S) /* ... from another source, which also waits for its chain */
#define GONE_NS   (1 * GFS_NS_PER_S)  /* a worker that refuses connections is not asked */

struct gfsi_worker_copier {
    const struct gfs_worker *worker;
    struct gfsi_worker_members *members;
    struct gfs_metric *m_damaged;
};

/* One block on its way. */
struct copy {
    struct gfsi_worker_copier *copier;
    const struct gfsi_worker_target *target;
    const struct gfs_ufs_range *range;
    void *buffer;
    uint64_t done;
    struct gfs_data_sources sources;
    bool unreachable; /* the worker that was asked last */
};

static int ask_sources(struct gfsi_worker_peer *peer, void *arg, struct gfs_err *err)
{
    struct copy *c = arg;
    const struct gfs_worker *worker = c->copier->worker;

    return gfsi_worker_peer_sources(peer, c->range, worker->id, gfsi_worker_zone_id(worker->zone),
                                    &c->sources, err);
}

static int read_home(struct gfsi_worker_peer *peer, void *arg, struct gfs_err *err)
{
    struct copy *c = arg;

    return gfsi_worker_peer_stream(peer, GFS_DATA_RELAY, c->range, c->buffer, &c->done, err);
}

static int read_source(struct gfsi_worker_peer *peer, void *arg, struct gfs_err *err)
{
    struct copy *c = arg;

    return gfsi_worker_peer_stream(peer, GFS_DATA_RELAY | GFS_DATA_HERE, c->range, c->buffer,
                                   &c->done, err);
}

/* A slow home worker is not shunned: the next one would read the same origin again. */
static int call(struct copy *c, const struct gfsi_worker_member *member, gfsi_worker_peer_use *use,
                struct gfs_err *err)
{
    struct gfsi_worker_peer_pool *pool = c->copier->worker->peer_pool;
    const bool home = use != read_source;
    const uint64_t before = c->done;
    struct gfsi_worker_peer peer = {.address = member->address,
                                    .worker = member->id,
                                    .ticket = c->target->ticket,
                                    .ticket_len = c->target->ticket_len,
                                    .until = gfs_clock_mono() + (home ? HOME_NS : SOURCE_NS),
                                    .patient = true};
    const int rc = gfsi_worker_peer_pool_call(pool, &peer, use, c, err);

    gfsi_worker_peer_pool_count(pool, c->done - before);
    gfs_metric_add(c->copier->m_damaged, peer.damaged ? 1 : 0);
    c->unreachable = peer.fault == GFSI_PEER_GONE || peer.fault == GFSI_PEER_SILENT;
    if (c->unreachable || (peer.fault == GFSI_PEER_SLOW && !home)) {
        gfsi_worker_peer_pool_shun(pool, member->address,
                                   peer.fault == GFSI_PEER_GONE ? GONE_NS : GFSI_PEER_SHUNNED);
    }
    return rc;
}

static void begin_anew(struct copy *c)
{
    c->done = 0;
    if (c->range->arrived != NULL) {
        c->range->arrived(c->range->arg, c->range->version, 0);
    }
}

/* Of a complete block. `last`: the worker that has sent its end. */
static bool verify(struct copy *c, const struct gfsi_worker_member *last)
{
    if (gfs_crc32c(0, c->buffer, (size_t)c->range->length) == c->sources.crc) {
        return true;
    }
    gfs_metric_add(c->copier->m_damaged, 1);
    gfs_warn("worker", "block from another worker does not match its checksum",
             "worker=%s path=%s offset=%" PRIu64, GFS_Q(last->address), GFS_Q(c->range->path),
             c->range->offset);
    begin_anew(c);
    return false;
}

/* False: the home worker has to send what is missing. */
static bool copy_from_sources(struct copy *c)
{
    struct gfsi_worker_peer_pool *pool = c->copier->worker->peer_pool;

    for (size_t i = 0; i < GFS_DATA_SOURCES_MAX && c->sources.workers[i] != 0; i++) {
        struct gfs_err err = GFS_ERR_INIT;
        struct gfsi_worker_member source;

        if (!gfsi_worker_members_find(c->copier->members, c->sources.workers[i], &source) ||
            gfsi_worker_peer_pool_shuns(pool, source.address)) {
            continue;
        }

        const int rc = call(c, &source, read_source, &err);

        if (rc == 0) {
            return verify(c, &source);
        }
        gfs_debug("worker", "source failed", "inode=%" PRIu64 " offset=%" PRIu64 " error=%s",
                  c->target->inode_id, c->range->offset + c->done, GFS_Q(gfs_err_text(&err, rc)));
    }
    return false;
}

static int copy_by_home(struct copy *c, const struct gfsi_worker_member *home, struct gfs_err *err)
{
    int rc = call(c, home, ask_sources, err);

    if (rc < 0 || copy_from_sources(c)) {
        return rc;
    }

    bool mixed = false;

    do {
        mixed = c->done > 0; /* the damage may be in what a source has sent */
        rc = call(c, home, read_home, err);
        if (rc < 0 || verify(c, home)) {
            return rc;
        }
    } while (mixed);
    return gfs_err_set(err, GFS_EIO, "worker %s: the block does not match its checksum",
                       home->address);
}

int gfsi_worker_copier_read(void *arg, const struct gfsi_worker_target *target,
                            const struct gfs_ufs_range *range, void *buffer, struct gfs_err *err)
{
    struct copy c = {.copier = arg, .target = target, .range = range, .buffer = buffer};
    const struct gfs_worker *worker = c.copier->worker;
    struct gfsi_worker_member homes[GFSI_HOMES_MAX];
    const size_t n = gfsi_worker_members_homes(c.copier->members, target->inode_id,
                                               range->offset / GFS_EXTENT_SIZE, homes);

    for (size_t i = 0; i < n; i++) {
        if (homes[i].id == worker->id) {
            return gfs_err_set(err, GFS_ENODATA, "this worker is the extent's home");
        }
        if (gfsi_worker_peer_pool_shuns(worker->peer_pool, homes[i].address)) {
            continue;
        }

        const int rc = copy_by_home(&c, &homes[i], err);

        if (rc == 0 || !c.unreachable) {
            return rc;
        }
    }
    return gfs_err_set(err, GFS_EUNAVAIL, "no home worker of the extent is known or answers");
}

struct gfsi_worker_copier *gfsi_worker_copier_new(const struct gfs_worker *worker)
{
    struct gfsi_worker_copier *copier = calloc(1, sizeof(*copier));

    if (copier == NULL) {
        return NULL;
    }
    copier->worker = worker;
    copier->members = gfsi_worker_members_new(worker);
    copier->m_damaged = gfs_metrics_get(
        worker->metrics, GFS_METRIC_COUNTER, "goosefs_worker_peer_checksum_errors_total", "",
        "Blocks from other workers that did not match their checksum");
    return copier->members != NULL ? copier : gfsi_worker_copier_free(copier);
}

struct gfsi_worker_copier *gfsi_worker_copier_free(struct gfsi_worker_copier *copier)
{
    if (copier != NULL) {
        gfsi_worker_members_free(copier->members);
        free(copier);
    }
    return NULL;
}
