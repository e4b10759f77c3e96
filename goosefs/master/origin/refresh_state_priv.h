/* Shared by refresh.c, which decides when the origin is asked, and refresh_jobs.c, which asks it. All of it is lost with the
 * process, and guarded by `mutex`. Times are monotonic ms. */
#ifndef GFSI_REFRESH_STATE_PRIV_H
#define GFSI_REFRESH_STATE_PRIV_H

#include <sys/queue.h>

#include <gfs/base/map.h>
#include <gfs/base/ticker.h>

#include "master_priv.h"
#include "origin/refresh_priv.h"

#define GFSI_REFRESH_WAIT_MS 500 /* of a lookup for the origin */

/* Each kind of job has its own budget, so none starves another. */
enum gfsi_refresh_kind {
    GFSI_REFRESH_MISS,       /* the first lookup of a name; often a create follows */
    GFSI_REFRESH_MISS_AGAIN, /* a program waits for the name */
    GFSI_REFRESH_SMALL,      /* a comparison in the background */
    GFSI_REFRESH_LARGE,
    GFSI_REFRESH_INDEX, /* the comparison after a web server has answered for a missing name */
    GFSI_REFRESH_KINDS,
};

struct gfsi_refresh_dir {
    struct gfs_map_node link; /* by inode id */
    TAILQ_ENTRY(gfsi_refresh_dir) in_queue;
    bool queued;
    unsigned jobs;
    uint64_t names;
    int64_t period_ms;
    int64_t used_ms;
    int64_t compared_ms; /* when the last comparison began; 0: there was none */
    int64_t answered_ms; /* when the origin last answered a job for it; 0: never */
    int64_t failed_ms;   /* when such a job last failed; 0: none has */
    int64_t budgets[2];  /* of the two kinds of misses */
};

struct gfsi_refresh_mount {
    struct gfs_map_node link; /* by mount id */
    bool is_web;
    bool is_slow;      /* its last lookup failed or took too long: nobody waits for the next one */
    int64_t failed_ms; /* when its last job failed; 0: it did not */
    int64_t used_ms;
    int64_t warned_ms;
    int64_t budgets[GFSI_REFRESH_KINDS];
    unsigned jobs[GFSI_REFRESH_KINDS];
    TAILQ_HEAD(, gfsi_refresh_dir) queues[2]; /* small and large directories that are due */
};

struct gfsi_refresh_job {
    LIST_ENTRY(gfsi_refresh_job) link;
    struct gfsi_master_refresh *refresh;
    struct gfsi_refresh_mount *mount; /* these two stay while they have jobs */
    struct gfsi_refresh_dir *dir;
    enum gfsi_refresh_kind kind;
    uint64_t number;
    int64_t begin_ms;
    struct gfsi_master_waiter *waiters;
    char name[GFSI_NAME_MAX + 1]; /* that is asked for; "": the directory is compared */
};

struct gfsi_master_refresh {
    struct gfs_master *m;
    struct gfs_pool *pool;
    struct gfs_ticker *ticker;
    pthread_mutex_t mutex;
    bool stopped;
    struct gfs_map dirs;
    struct gfs_map mounts;
    size_t n_queued;
    int64_t swept_ms;
    uint64_t last_job;
    LIST_HEAD(, gfsi_refresh_job) jobs;
};

static inline bool gfsi_refresh_is_miss(enum gfsi_refresh_kind kind)
{
    return kind == GFSI_REFRESH_MISS || kind == GFSI_REFRESH_MISS_AGAIN;
}

/* ---- refresh.c, under the mutex ---- */

/* Charges the mount for a comparison of the directory. False: its budget of this kind is spent. */
bool gfsi_refresh_admit_comparison(struct gfsi_refresh_mount *mount, struct gfsi_refresh_dir *dir,
                                   enum gfsi_refresh_kind kind);
/* Charges the mount for the time that a lookup's job has taken. */
void gfsi_refresh_charge_wait(const struct gfsi_refresh_job *job);

/* ---- refresh_jobs.c ---- */

/* Under the mutex. NULL: there is no room. */
struct gfsi_refresh_job *gfsi_refresh_start(struct gfsi_master_refresh *refresh,
                                            struct gfsi_refresh_mount *mount,
                                            struct gfsi_refresh_dir *dir,
                                            enum gfsi_refresh_kind kind, const char *name);
/* Ends the waits that have lasted too long. Returns the ms until the next one has, or INT64_MAX. */
int64_t gfsi_refresh_end_waits(struct gfsi_master_refresh *refresh);

#endif
