/* Threads that run tasks from bounded queues. A task runs under the log id it was submitted with.
 *
 * Each caller has a queue of its own, and they take turns: a caller that asks for a lot waits for
 * itself. */
#ifndef GFS_BASE_POOL_H
#define GFS_BASE_POOL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <gfs/base/err.h>

#ifdef __cplusplus
extern "C" {
#endif

struct gfs_pool;

struct gfs_pool_opts {
    const char *name; /* for thread names, at most 9 bytes used */
    unsigned threads;
    size_t max_queue; /* tasks that wait */
    bool shares;      /* a caller has at most half of the threads, and a quarter of the queue */
    bool is_quick;    /* the tasks of caller 0 are short, so few threads do them */
    bool on_demand;   /* begins with one thread, and adds one whenever a task finds none idle */
    unsigned share_threads; /* with `shares`: a caller's threads, instead of half; 0: half */
};

int gfs_pool_new(const struct gfs_pool_opts *opts, struct gfs_pool **out);

/* BUSY when too many tasks wait, CANCELLED after stop. `caller` is any number that tells callers apart;
 * 0 has no share and no limit of its own. Any thread, also one of the pool. */
int gfs_pool_submit(struct gfs_pool *pool, uint64_t caller, void (*run)(void *arg), void *arg);

/* Runs what is queued, takes nothing more, joins. Not from a task. NULL is fine. */
void gfs_pool_stop(struct gfs_pool *pool);
/* The same, if it was not stopped before. Once. */
void gfs_pool_free(struct gfs_pool *pool);

#ifdef __cplusplus
}
#endif

#endif
