/* Deletes the temporary objects of dropped files (spill/spill.c). A discarded log stays on the disk until all of its
 * objects are gone, so the work survives a restart. */
#include <inttypes.h>
#include <stdlib.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/log.h>
#include <gfs/ufs/spill.h>

#include "spill/spiller.h"

#define RETRY_NS (10 * GFS_NS_PER_S)

struct gfsi_worker_spill_garbage {
    STAILQ_ENTRY(gfsi_worker_spill_garbage) next;
    struct gfsi_worker_spill_log *log;
    uint32_t deleted; /* objects, from the first one on */
    bool warned;
};

static int delete_object(void *path, struct gfs_ufs *ufs, struct gfs_err *err)
{
    return gfs_ufs_delete(ufs, path, NULL, err);
}

void gfsi_worker_spill_delete_object(struct gfsi_worker_spiller *s,
                                     struct gfsi_worker_spill_log *log, uint32_t object)
{
    char path[GFSI_SPILL_PATH_MAX];

    if (object <= gfsi_worker_spill_log_info(log).in_snapshot) {
        return; /* other segments need the snapshot */
    }
    gfsi_worker_spill_log_object_path(log, object, path);
    (void)gfsi_worker_spill_use_origin(s, log, delete_object, path, NULL);
}

static int delete_all(void *arg, struct gfs_ufs *ufs, struct gfs_err *err)
{
    struct gfsi_worker_spill_garbage *g = arg;
    const uint32_t objects = gfsi_worker_spill_log_info(g->log).objects;
    char path[GFSI_SPILL_PATH_MAX];

    for (; g->deleted < objects; g->deleted++) {
        gfsi_worker_spill_log_object_path(g->log, g->deleted + 1, path);

        const int rc = gfs_ufs_delete(ufs, path, NULL, err);

        if (rc < 0 && rc != GFS_ENOTDIR) {
            return rc;
        }
    }
    (void)gfs_ufs_remove_directory(ufs, GFS_UFS_SPILL_DIR, NULL); /* unless others use it */
    return 0;
}

static void garbage_free(struct gfsi_worker_spill_garbage *g)
{
    gfsi_worker_spill_log_free(g->log);
    free(g);
}

/* False: to be tried again. */
static bool collect(const struct gfsi_worker_spiller *s, struct gfsi_worker_spill_garbage *g)
{
    const struct gfsi_worker_spill_info info = gfsi_worker_spill_log_info(g->log);
    struct gfs_err err = GFS_ERR_INIT;
    const int rc = gfsi_worker_spill_use_origin(s, g->log, delete_all, g, &err);

    if (rc < 0 && rc != GFS_ESTALE) {
        const bool warns = !g->warned && !gfs_err_retryable(rc) && rc != GFS_ECANCELLED;

        GFS_LOG_(warns ? GFS_LOG_WARN : GFS_LOG_DEBUG, "worker",
                 "temporary objects can't be deleted at the origin; retrying", "error=%s",
                 GFS_Q(gfs_err_text(&err, rc)));
        g->warned |= warns;
        return false;
    }
    if (rc < 0) {
        gfs_warn("worker", "temporary objects stay at an origin that is not mounted any more",
                 "prefix=" GFS_UFS_SPILL_DIR "/%016" PRIx64, info.id);
    }
    gfsi_worker_spill_log_remove(g->log);
    garbage_free(g);
    return true;
}

static void enqueue(struct gfsi_worker_spiller *s, struct gfsi_worker_spill_garbage *g)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&s->garbage_mutex);

    STAILQ_INSERT_TAIL(&s->garbage, g, next);
}

static struct gfsi_worker_spill_garbage *dequeue(struct gfsi_worker_spiller *s)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&s->garbage_mutex);
    struct gfsi_worker_spill_garbage *g = STAILQ_FIRST(&s->garbage);

    if (g != NULL) {
        STAILQ_REMOVE_HEAD(&s->garbage, next);
    }
    return g;
}

int64_t gfsi_worker_spill_cleanup_tick(void *arg)
{
    struct gfsi_worker_spiller *s = arg;
    struct gfsi_worker_spill_garbage *g = dequeue(s);

    if (g != NULL && !collect(s, g)) {
        enqueue(s, g);
        gfs_ticker_sleep(s->cleaner, RETRY_NS);
    }
    return g != NULL ? 0 : GFS_TICKER_IDLE;
}

void gfsi_worker_spill_cleanup_add(void *spiller, struct gfsi_worker_spill_log *log)
{
    struct gfsi_worker_spiller *s = spiller;
    const bool wanted = s->use_origin != NULL && gfsi_worker_spill_log_info(log).discarded;
    struct gfsi_worker_spill_garbage *g = wanted ? calloc(1, sizeof(*g)) : NULL;

    if (g == NULL) { /* the next start finds it, if it was discarded */
        gfsi_worker_spill_log_free(log);
        return;
    }

    const uint32_t in_snapshot = gfsi_worker_spill_log_info(log).in_snapshot;

    g->log = log;
    g->deleted = in_snapshot > 0 ? in_snapshot - 1 : 0; /* one request deletes these */
    enqueue(s, g);
    gfs_ticker_wake(s->cleaner);
}

void gfsi_worker_spill_cleanup_fini(struct gfsi_worker_spiller *s)
{
    struct gfsi_worker_spill_garbage *g = NULL;

    gfs_ticker_free(s->cleaner);
    while ((g = dequeue(s)) != NULL) {
        garbage_free(g);
    }
}
