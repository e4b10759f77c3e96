#include "removed.h"

#include <inttypes.h>
#include <pthread.h>
#include <stdlib.h>
#include <time.h>

#include <gfs/base/clock.h>
#include <gfs/base/cond.h>
#include <gfs/base/err.h>
#include <gfs/base/log.h>
#include <gfs/base/name.h>
#include <gfs/base/thread.h>

#define HOUR   (3600 * GFS_NS_PER_S)
#define MINUTE (60 * GFS_NS_PER_S)

struct gfsi_fuse_removed {
    struct gfsi_fuse_mode_table *modes;
    const struct gfs_fuse_backend *backend;
    int64_t interval;
    pthread_t thread;
    pthread_mutex_t mutex; /* of `stop` */
    pthread_cond_t stopped;
    bool stop;
};

/* Also while the machine sleeps: its files are the first that the masters would remove. */
static int64_t now(void)
{
    struct timespec t;

    clock_gettime(CLOCK_BOOTTIME, &t);
    return t.tv_sec * GFS_NS_PER_S + t.tv_nsec;
}

/* True: it has ended before that. */
static bool wait_for_end(struct gfsi_fuse_removed *r, int64_t ns)
{
    int64_t until = gfs_clock_mono() + ns;

    pthread_mutex_lock(&r->mutex);
    while (!r->stop && gfs_clock_mono() < until) {
        gfs_cond_wait(&r->stopped, &r->mutex, until);
    }
    bool stop = r->stop;
    pthread_mutex_unlock(&r->mutex);
    return stop;
}

/* A change of nothing: the masters note when it was made. False: one has failed. */
static bool touch_all(struct gfsi_fuse_removed *r)
{
    const struct gfs_fuse_change nothing = {.set_mode = false};
    struct gfs_fuse_attr attr;
    uint64_t node;
    size_t at = 0;
    bool done = true;

    while (!wait_for_end(r, 0) && (node = gfsi_fuse_mode_next_hidden(r->modes, &at)) != 0) {
        int rc = r->backend->ops->writing->change(r->backend->ctx, node, &nothing, &attr);

        if (rc != 0 && rc != GFS_ESTALE && rc != GFS_ENOENT) { /* it was closed meanwhile */
            gfs_debug("fuse", "a removed file was not touched", "node=%" PRIu64 " error=%s", node,
                      gfs_err_name(rc));
            done = false;
        }
    }
    return done;
}

/* Soon after the begin: clients that are replaced often would come to it never. */
static void *run(void *arg)
{
    struct gfsi_fuse_removed *r = arg;
    int64_t pause = r->interval < MINUTE ? r->interval : MINUTE;
    int64_t due = now() + pause;

    while (!wait_for_end(r, pause)) {
        if (now() >= due && touch_all(r)) {
            due = now() + r->interval;
        }
    }
    return NULL;
}

struct gfsi_fuse_removed *gfsi_fuse_removed_new(struct gfsi_fuse_mode_table *modes,
                                                const struct gfs_fuse_backend *backend,
                                                int64_t timeout_ns)
{
    struct gfsi_fuse_removed *r = calloc(1, sizeof(*r));

    if (r == NULL) {
        return NULL;
    }
    r->modes = modes;
    r->backend = backend;
    r->interval = timeout_ns > 0 ? gfs_name_hidden_interval(timeout_ns, HOUR) : HOUR;
    pthread_mutex_init(&r->mutex, NULL);
    gfs_cond_init(&r->stopped);
    if (gfs_thread_start(&r->thread, "removed-files", run, r) != 0) {
        pthread_cond_destroy(&r->stopped);
        pthread_mutex_destroy(&r->mutex);
        free(r);
        return NULL;
    }
    return r;
}

void gfsi_fuse_removed_free(struct gfsi_fuse_removed *r)
{
    if (r == NULL) {
        return;
    }
    pthread_mutex_lock(&r->mutex);
    r->stop = true;
    pthread_cond_signal(&r->stopped);
    pthread_mutex_unlock(&r->mutex);
    pthread_join(r->thread, NULL);
    pthread_cond_destroy(&r->stopped);
    pthread_mutex_destroy(&r->mutex);
    free(r);
}
