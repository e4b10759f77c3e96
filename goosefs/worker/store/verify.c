#include "store/verify.h"

#include <inttypes.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/log.h>
#include <gfs/ufs/hub.h>

#include "store/disk_errors.h"
#include "store/store_priv.h"

#define PAUSE_MIN  (1 * GFS_NS_PER_S) /* until other workers are asked again for a missing block */
#define PAUSE_MAX  (600 * GFS_NS_PER_S)
#define DROP_TRIES 10 /* to reach the leader, PAUSE_MIN apart */
#define NICENESS   10 /* a hash can be slower than the network, and must not compete with reads */

struct gfsi_worker_verification {
    TAILQ_ENTRY(gfsi_worker_verification) in_queue;
    struct gfsi_worker_version *version; /* with a reference */
    struct gfs_ufs_checksum *checksum;   /* NULL until the first block */
    uint64_t hashed; /* bytes; differs from the version's when a hashed block was fetched again */
    int64_t due;
    int64_t pause;
};

static bool is_verified_here(struct gfsi_worker_version *version)
{
    const struct gfsi_worker_extent *first = gfsi_worker_extent_find(version, 0);

    return first != NULL && first->object.state == GFSI_STATE_CLEAN &&
           !gfsi_worker_object_is_extra(&first->object);
}

/* Without memory, the next read tries again. */
void gfsi_worker_verify_if_due(struct gfsi_worker_store *store, struct gfsi_worker_version *version)
{
    if (version->verification != NULL || version->hashed == version->length ||
        version->length <= store->config.block_size || version->path == NULL ||
        !gfs_ufs_version_is_checksum(version->exact) || !is_verified_here(version)) {
        return;
    }

    struct gfsi_worker_verification *v = calloc(1, sizeof(*v));

    if (v != NULL) {
        v->version = version;
        version->refs++;
        version->verification = v;
        version->hashed = 0;
        TAILQ_INSERT_TAIL(&store->verifier.queue, v, in_queue);
        gfs_ticker_wake(store->verifier.ticker);
    }
}

void gfsi_worker_verify_block_cached(struct gfsi_worker_extent *extent, uint32_t block)
{
    struct gfsi_worker_store *store = extent->object.store;
    struct gfsi_worker_version *version = extent->version;
    const uint64_t offset = gfsi_worker_block_offset(extent, block);

    if (gfsi_worker_object_is_leaving(&extent->object) ||
        gfsi_worker_object_is_extra(&extent->object) || offset > version->hashed) {
        gfsi_worker_verify_if_due(store, version);
        return;
    }
    if (offset < version->hashed) {
        version->hashed = 0; /* these are other bytes than the ones that were hashed */
    }
    if (version->verification != NULL) {
        version->verification->due = 0;
        gfs_ticker_wake(store->verifier.ticker);
    }
    gfsi_worker_verify_if_due(store, version);
}

/* ---- refused versions ---- */

bool gfsi_worker_verify_refuses(const struct gfsi_worker_store *store, uint64_t inode_id,
                                uint64_t version_id)
{
    const struct gfsi_worker_verifier *verifier = &store->verifier;

    for (size_t i = 0; i < verifier->n_refused && i < GFSI_REFUSED_MAX; i++) {
        if (verifier->refused[i].inode_id == inode_id &&
            verifier->refused[i].version_id == version_id) {
            return true;
        }
    }
    return false;
}

void gfsi_worker_verify_forget(struct gfsi_worker_store *store, uint64_t inode_id)
{
    struct gfsi_worker_verifier *verifier = &store->verifier;

    for (size_t i = 0; i < verifier->n_refused && i < GFSI_REFUSED_MAX; i++) {
        if (verifier->refused[i].inode_id == inode_id) {
            verifier->refused[i].inode_id = 0;
        }
    }
}

/* With the mutex, which is free meanwhile. */
static void refuse(struct gfsi_worker_store *store, const struct gfsi_worker_version *version)
{
    struct gfsi_worker_verifier *verifier = &store->verifier;
    const size_t place = verifier->n_refused++ % GFSI_REFUSED_MAX;
    bool dropped = store->config.drop_everywhere == NULL;

    gfs_error("worker",
              "file does not match its origin's checksum; programs that have read it got wrong "
              "bytes. It is dropped, and refused until 'goosefs fs free'",
              "mount=%" PRIu32 " path=%s checksum=%s", version->mount_id, GFS_Q(version->path),
              GFS_Q(version->exact));
    verifier->refused[place].inode_id = version->inode_id;
    verifier->refused[place].version_id = version->version_id;
    gfsi_worker_recent_expire(store, INT64_MAX);
    gfsi_worker_version_drop(store, version->inode_id, version->version_id);
    pthread_mutex_unlock(&store->mutex);
    for (int n = 0;
         !dropped && n < DROP_TRIES && gfs_ticker_sleep(verifier->ticker, n > 0 ? PAUSE_MIN : 0);
         n++) {
        dropped = store->config.drop_everywhere(store->config.peer_arg, version->inode_id,
                                                version->version_id);
    }
    pthread_mutex_lock(&store->mutex);
    if (!dropped) {
        gfs_warn("worker", "no leader has answered; other workers keep their parts of that file",
                 "path=%s", GFS_Q(version->path));
    }
    gfs_metric_add(store->metrics.corrupt, 1);
}

/* ---- hashing ---- */

/* With the mutex, which is free meanwhile. False: the next block is not cached. */
static bool hash_block(struct gfsi_worker_store *store, struct gfsi_worker_verification *v)
{
    const struct gfsi_worker_store_config *config = &store->config;
    struct gfsi_worker_version *version = v->version;
    const uint64_t left = version->length - v->hashed;
    const uint64_t in_extent = v->hashed % config->extent_size;
    const struct gfs_ufs_range range = {
        .offset = v->hashed, .length = left < config->block_size ? left : config->block_size};
    struct gfsi_worker_extent *extent =
        gfsi_worker_extent_find(version, (uint32_t)(v->hashed / config->extent_size));
    const bool here =
        extent != NULL && extent->blocks[in_extent / config->block_size] == GFSI_BLOCK_VALID;
    char *block = store->verifier.block;
    bool got = false;

    if (here) {
        gfsi_worker_object_pin(&extent->object);
    }
    pthread_mutex_unlock(&store->mutex);
    if (here) {
        const int fd = gfsi_worker_object_open_intact(&extent->object, NULL);

        got = fd >= 0 && pread(fd, block, range.length,
                               (off_t)(extent->object.offset + in_extent)) == (ssize_t)range.length;
    } else if (config->read_home != NULL) {
        got = config->read_home(config->peer_arg, version->inode_id, version->version_id, &range,
                                block, NULL) == 0;
    }
    if (got) {
        gfs_ufs_checksum_add(v->checksum, block, range.length);
    }
    pthread_mutex_lock(&store->mutex);
    if (here) {
        gfsi_worker_object_unpin(&extent->object);
    }
    if (got) {
        version->hashed += version->hashed == v->hashed ? range.length : 0;
        v->hashed += range.length;
    }
    return got;
}

static void end(struct gfsi_worker_store *store, struct gfsi_worker_verification *v, bool repeats)
{
    struct gfsi_worker_version *version = v->version;

    TAILQ_REMOVE(&store->verifier.queue, v, in_queue);
    gfs_ufs_checksum_free(v->checksum);
    free(v);
    version->verification = NULL;
    if (repeats) {
        gfsi_worker_verify_if_due(store, version);
    }
    gfsi_worker_version_unref(version);
}

/* With the mutex, which is free meanwhile. */
static void step(struct gfsi_worker_store *store, struct gfsi_worker_verification *v)
{
    struct gfsi_worker_verifier *verifier = &store->verifier;
    struct gfsi_worker_version *version = v->version;

    if (version->hashed != v->hashed || !is_verified_here(version) ||
        !gfs_ufs_version_is_checksum(version->exact)) {
        version->hashed = 0;
        end(store, v, true);
        return;
    }
    if (v->hashed == version->length) {
        if (gfs_ufs_checksum_matches(v->checksum)) {
            gfs_info("worker", "file matches its origin's checksum", "mount=%" PRIu32 " path=%s",
                     version->mount_id, GFS_Q(version->path));
            gfs_metric_add(store->metrics.verified, 1);
        } else {
            refuse(store, version);
        }
        end(store, v, true);
        return;
    }

    if (v->checksum == NULL) {
        v->checksum = gfs_ufs_checksum_new(version->exact, version->length);
    }
    if (verifier->block == NULL) {
        verifier->block = malloc(store->config.block_size);
    }

    /* Set before the mutex is free: a block that arrives meanwhile cancels the pause. */
    v->pause = v->pause == 0 ? PAUSE_MIN : v->pause < PAUSE_MAX / 2 ? 2 * v->pause : PAUSE_MAX;
    v->due = gfs_clock_mono() + v->pause;
    if (v->checksum != NULL && verifier->block != NULL && hash_block(store, v)) {
        v->due = v->pause = 0;
    }
}

static int64_t tick(void *arg)
{
    struct gfsi_worker_store *store = arg;
    struct gfsi_worker_verifier *verifier = &store->verifier;
    struct gfsi_worker_verification *v = NULL;
    int64_t pause = GFS_TICKER_IDLE;
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&store->mutex);
    const int64_t now = gfs_clock_mono();

    TAILQ_FOREACH(v, &verifier->queue, in_queue)
    {
        if (v->due <= now) {
            if (!verifier->niced) { /* on Linux this concerns the calling thread only */
                setpriority(PRIO_PROCESS, 0, getpriority(PRIO_PROCESS, 0) + NICENESS);
                verifier->niced = true;
            }
            step(store, v);
            return 0;
        }
        pause = v->due - now < pause ? v->due - now : pause;
    }
    free(GFS_TAKE_PTR(verifier->block));
    return pause;
}

int gfsi_worker_verify_start(struct gfsi_worker_store *store, struct gfs_err *err)
{
    TAILQ_INIT(&store->verifier.queue);
    return gfs_ticker_start("verify", tick, store, &store->verifier.ticker, err);
}

void gfsi_worker_verify_stop(struct gfsi_worker_store *store)
{
    struct gfsi_worker_verifier *verifier = &store->verifier;
    struct gfsi_worker_verification *next = NULL;

    gfs_ticker_stop(verifier->ticker);

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&store->mutex);

    for (struct gfsi_worker_verification *v = TAILQ_FIRST(&verifier->queue); v != NULL; v = next) {
        next = TAILQ_NEXT(v, in_queue);
        end(store, v, false);
    }
    verifier->ticker = gfs_ticker_free(verifier->ticker);
    free(GFS_TAKE_PTR(verifier->block));
}
