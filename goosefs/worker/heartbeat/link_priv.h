/* The link's own structures: link.c sends heartbeats, and request.c fills them. */
#ifndef GFSI_WORKER_LINK_PRIV_H
#define GFSI_WORKER_LINK_PRIV_H

#include <pthread.h>

#include <gfs/rpc/client.h>

#include "heartbeat/figures.h"
#include "heartbeat/written_report.h"
#include "tasks/log_tails.h"
#include "worker_priv.h"

#define GFSI_HEARTBEAT_FILES 10000 /* cached files of one heartbeat, by the .proto */

struct gfsi_worker_master {
    struct gfsi_worker_link *link;
    const char *address;
    struct gfs_rpc_channel *channel;
    pthread_t thread;
    bool started;
    bool up;
    bool beat_now;
    bool busy;        /* it had files to upload or to free: there may be more */
    bool leads;       /* its last answer was that of a leader that labels files */
    bool tried;       /* its first beat has ended */
    unsigned failed;  /* beats since the last answer */
    bool leaving;     /* the next heartbeat says that this worker leaves; the thread's own */
    bool left;        /* the master has been told so; under the mutex */
    unsigned passes;  /* ends of the list of written files since it leads; at most 2 */
    size_t n_written; /* in the last heartbeat */
    uint64_t sequence;
    uint64_t since; /* the last change of the store that the master has */
    uint64_t begun; /* the last change before its full report began */
    struct gfsi_worker_cached *cached;
    struct gfsi_worker_written_report *written;
    struct gfsi_worker_log_tails tails;
    struct gfsi_worker_figures told; /* what the master knows of */
    int64_t told_ns;
};

struct gfsi_worker_link {
    const struct gfs_worker *worker;
    struct gfs_rpc_identity *identity; /* NULL: plain text */
    int64_t start_ms;
    uint16_t web_port; /* the web server stops before the last heartbeat */
    pthread_mutex_t mutex;
    pthread_cond_t changed;
    bool stopping;
    bool leaving;
    struct gfsi_worker_master masters[GFS_WORKER_MASTERS_MAX];
    size_t n_masters;
    size_t leader; /* asked first for pins; may be out of date */
    struct gfs_metric *m_up;
    struct gfs_metric *m_failures;
};

struct gfsi_worker_heartbeat {
    Goosefs__V1__WorkerHeartbeatRequest message;
    Goosefs__V1__WorkerInfo worker;
    Goosefs__V1__TierInfo tiers[GFS_WORKER_DIRS_MAX];
    Goosefs__V1__TierInfo *tier_pointers[GFS_WORKER_DIRS_MAX];
    struct gfsi_worker_tier_usage usage[GFS_WORKER_DIRS_MAX];
    struct gfsi_worker_failing failing[GFSI_FAILING_MAX];
    Goosefs__V1__FailingMount mounts[GFSI_FAILING_MAX];
    Goosefs__V1__FailingMount *mount_pointers[GFSI_FAILING_MAX];
    Goosefs__V1__CachedFile *files;
    Goosefs__V1__CachedFile **file_pointers;
    struct gfsi_worker_figures now;
    struct gfsi_worker_figures_message figures;
};

/* Returns how many cached files it names, or GFS_ENOMEM. *next: the last change that it has. The caller frees `files` and
 * `file_pointers`, also after a failure. */
int gfsi_worker_heartbeat_fill(struct gfsi_worker_master *m, struct gfsi_worker_heartbeat *r,
                               uint64_t *next);

#endif
