/* One master: its parts, and how they find each other. Every room includes this, and the headers of
 * the rooms below it (README.md has the picture). */
#ifndef GFSI_MASTER_PRIV_H
#define GFSI_MASTER_PRIV_H

#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include <protobuf-c/protobuf-c.h>

#include <gfs/base/clock.h>
#include <gfs/base/err.h>
#include <gfs/base/log.h>
#include <gfs/base/metrics.h>
#include <gfs/master/master.h>
#include <gfs/rpc/identity.h>
#include <raft/node.h>

#include "quorum/home_priv.h"
#include "quorum/members_priv.h"

#define GFSI_LOG "master"

/* The metrics: X(field, type, name behind "goosefs_master_", help). */
#define GFSI_COUNTERS(X)                                                                           \
    X(is_leader, GAUGE, "is_leader", "1 on the leader")                                            \
    X(term, GAUGE, "raft_term", "present Raft term")                                               \
    X(commit_index, GAUGE, "raft_commit_index", "last committed journal entry")                    \
    X(applied_index, GAUGE, "raft_applied_index", "last journal entry in the namespace")           \
    X(disk_full, GAUGE, "disk_full", "1 while changes are refused for lack of disk space")         \
    X(leader_changes, COUNTER, "became_leader_total", "times this master became leader")           \
    X(silent, GAUGE, "masters_silent", "masters unreachable from the leader")                      \
    X(certificate_end, GAUGE, "certificate_end_seconds",                                           \
      "Unix time when the certificate expires; 0: no TLS")                                         \
    X(inodes, GAUGE, "inodes", "files and directories known")                                      \
    X(mounts, GAUGE, "mounts", "origin mounts")                                                    \
    X(workers_live, GAUGE, "workers_live", "live workers")                                         \
    X(workers_lost, GAUGE, "workers_lost", "lost workers")                                         \
    X(proposals, COUNTER, "proposals_total", "operations proposed to the journal")                 \
    X(apply_ns, HISTOGRAM, "apply_seconds", "applying one batch of journal entries")               \
    X(loads, COUNTER, "ufs_loads_total", "directories listed and files looked up at their origin") \
    X(load_failures, COUNTER, "ufs_load_failures_total", "failed origin listings and lookups")     \
    X(load_ns, HISTOGRAM, "ufs_load_seconds", "time of an origin listing or lookup")               \
    X(away, GAUGE, "origins_away", "mounts whose origin is unreachable")                           \
    X(loaded_entries, COUNTER, "ufs_entries_total", "entries seen in listings")                    \
    X(steps, COUNTER, "origin_steps_total", "changes written back to origins")                     \
    X(step_failures, COUNTER, "origin_step_failures_total", "failed write-back attempts")          \
    X(orphans, GAUGE, "orphaned_files", "written files on workers that are not in the journal")    \
    X(lost_files, GAUGE, "lost_files", "closed dirty files that no live worker has whole")         \
    X(conflicts, COUNTER, "origin_conflicts_total", "write-back conflicts")                        \
    X(lease_sessions, GAUGE, "lease_sessions", "clients with a lease session")                     \
    X(leases, GAUGE, "lease_directories", "directory leases held by clients")                      \
    X(lease_recalls, COUNTER, "lease_recalls_total", "directory leases recalled")                  \
    X(lease_late, COUNTER, "lease_recalls_late_total",                                             \
      "clients that did not answer a recall, so that changes had to wait")                         \
    X(delegated, COUNTER, "delegated_directories_total",                                           \
      "directories delegated to clients on request")                                               \
    X(batches, COUNTER, "delegation_batches_total",                                                \
      "batches of changes sent by delegation holders")                                             \
    X(recoveries, COUNTER, "delegation_recoveries_total",                                          \
      "delegations ended from the log on a worker")                                                \
    X(jobs, GAUGE, "loads_running", "running loads")                                               \
    X(job_failures, COUNTER, "loads_failed_total", "failed loads")                                 \
    X(job_bytes, COUNTER, "loaded_bytes_total", "bytes cached by loads")                           \
    X(walks, COUNTER, "walks_total", "subtree walks")                                              \
    X(walks_waiting, GAUGE, "walks_waiting", "requests waiting for a shared subtree walk")         \
    X(reads_waiting, GAUGE, "reads_waiting", "reads waiting for their barrier")

struct gfsi_master_counters {
#define GFSI_COUNTER_FIELD(field, type, name, help) struct gfs_metric *field;
    GFSI_COUNTERS(GFSI_COUNTER_FIELD)
#undef GFSI_COUNTER_FIELD
};

/* Changes of the leader, so that many of them become one line. */
struct gfsi_master_elections {
    int64_t since_ns; /* 0: none lately */
    unsigned n;
};

struct gfs_sdk_master;

#define GFSI_LOCK_COUNTERS 1021

/* What the thread of write-back has confirmed of this master's leadership. Times are monotonic. */
struct gfsi_master_leadership {
    uint64_t term;     /* 0: this master does not lead */
    int64_t sure_ms;   /* when it last passed a barrier; 0: not yet in this term */
    int64_t begins_ms; /* by when the requests of the former leader have ended */
};

struct gfs_master {
    struct gfs_master_opts opts; /* strings are copies */
    struct gfsi_master_members members;
    char cluster[128];
    int write_type; /* enum gfsi_master_write_type */
    int64_t start_ms;
    bool restarted;       /* it has found a journal */
    atomic_bool stopping; /* calls are sent to another master */

    struct gfs_rpc_identity *identity; /* NULL: plain text */
    struct gfs_metrics *metrics;
    struct gfsi_master_counters count;

    struct gfsi_master_ns *ns;
    struct raft_node *node;
    struct gfsi_master_transport *transport;

    struct gfs_pool *pool;      /* reads the namespace */
    struct gfs_pool *ufs_pool;  /* requests and steps that wait long for an origin or the journal */
    struct gfs_pool *step_pool; /* write-back that takes a few short requests */
    struct gfs_pool *rename_pool; /* renames directories and small files at origins */
    struct gfs_pool *walk_pool;   /* reads whole subtrees */
    struct gfsi_master_origins *origins;
    struct gfsi_master_loader *loader;
    struct gfsi_master_away *away;       /* origins that do not answer */
    struct gfsi_master_refresh *refresh; /* looks for changes at origins */
    struct gfsi_master_registry *registry;
    struct gfsi_master_placement *placement;
    struct gfsi_master_zones *zones;
    struct gfsi_master_contention *contention;
    struct gfsi_master_writers *writers;
    struct gfsi_master_orphans *orphans;
    struct gfsi_master_inventory *inventory;
    struct gfsi_master_replicator *replicator;
    struct gfsi_master_retention *retention;
    struct gfsi_master_lockers *lockers;
    atomic_uint locks_in_flight[GFSI_LOCK_COUNTERS]; /* proposed, by a hash of their clients */
    struct gfsi_master_follow *follow;
    struct gfsi_master_pins *pins;
    struct gfsi_master_walks *walks;
    struct gfsi_master_leases *leases;
    struct gfsi_master_delegations *delegations;
    struct gfsi_master_loads *loads;
    struct gfsi_master_ttls *ttls;
    struct gfsi_master_obsolete *obsolete;
    struct gfsi_master_backups *backups;
    struct gfsi_master_restore *restore; /* NULL: no backup was given */
    atomic_bool making_key;              /* for read tickets */
    pthread_mutex_t key_mutex;           /* held by the thread that makes one */
    pthread_mutex_t decommission_mutex;  /* held from the check of such a request to its entries */
    pthread_mutex_t
        amend_mutex; /* ... and from reading a mount's options to their entry; and while it is frozen */

    struct gfs_rpc_server *rpc;
    struct gfs_sdk_master *sdk; /* NULL: not for GooseFS's own clients */
    struct gfsi_master_web *web;

    /* What Raft said last; only its callbacks, which never overlap, look at it. */
    enum raft_node_role role;
    uint64_t leader_id;
    atomic_bool member; /* in the configuration that is in force here */
    atomic_bool votes;  /* has been a voter since the start */

    bool stalled;              /* no room to apply an entry; apply thread only */
    atomic_bool full;          /* no room on the disk for what is to come: takes no changes */
    int64_t give_up_next;      /* when a full leader looks for another one again; expirer only */
    atomic_bool leads_full;    /* ... and it has found none */
    atomic_uint successor;     /* the peer that is asked next */
    struct gfsi_master_stall { /* quorum/step_down.c */
        struct gfs_ticker *probe;
        struct gfs_ticker *watch;
        atomic_uint view_ticks; /* since the probe has last opened a view */
        unsigned apply_ticks;   /* since these two were noted */
        uint64_t applied;
        uint64_t committed;
    } stall;

    struct gfs_ticker *expirer; /* notices silent workers */
    struct gfsi_master_rejoin { /* quorum/rejoin.c */
        struct gfs_ticker *ticker;
        int64_t patience_ns; /* for another master's answer */
        bool told_stranger;
        int64_t tell_founding_at;
    } rejoin;
    atomic_bool stopped;
    pthread_mutex_t mutex;                           /* guards what follows */
    struct gfsi_master_home homes[GFSI_MEMBERS_MAX]; /* what the masters of the list said last */
    int64_t refused_ns;                              /* when it was last told that one is refused */
    struct gfsi_master_elections elections;
};

/* The time for a debug line that tells how long something took; 0 when no such line is written. */
static inline int64_t gfsi_master_debug_clock(void)
{
    return gfs_log_enabled(GFS_LOG_DEBUG, GFSI_LOG) ? gfs_clock_mono() : 0;
}

static inline int64_t gfsi_master_us_since(int64_t begin)
{
    return (gfs_clock_mono() - begin) / GFS_NS_PER_US;
}

/* Monotonic milliseconds: how long workers, writers and steps at origins take. Tests let it jump. */
int64_t gfsi_master_now_ms(void);

/* ---- service/leases/lease_thread.c, lease_changes.c: what the journal tells them. These do not block ---- */

struct gfsi_lease_change;
struct Goosefs__V1__JournalEntry;

/* This master leads in this term; 0: no longer. */
void gfsi_master_leases_role(struct gfsi_master_leases *l, uint64_t term);

/* The master itself is about to propose an entry: which directories does it change? NULL: none. */
struct gfsi_lease_change *gfsi_master_leases_touch(struct gfs_master *m,
                                                   const struct Goosefs__V1__JournalEntry *entry);
/* It was applied. Clients that answer for these directories hear of it, and nobody waits. Frees them. */
void gfsi_master_leases_touched(struct gfs_master *m, struct gfsi_lease_change *dirs,
                                int64_t result);

/* ---- service/leases/delegation_recall.c ------------------------------------------------------------- */

/* Before the master itself proposes an entry: recalls the delegations that are in its way, and waits a few seconds for their
 * end. No view may be open. */
void gfsi_master_delegations_make_way(struct gfsi_master_delegations *all,
                                      const struct Goosefs__V1__JournalEntry *entry);

/* ---- web/routes.c --------------------------------------------------------------------------- */

struct gfs_rpc_call;
struct Goosefs__V1__WorkerHeartbeatRequest;
struct Goosefs__V1__LeaseRequest;

int gfsi_master_web_new(struct gfs_master *m, struct gfsi_master_web **out);
int gfsi_master_web_start(struct gfsi_master_web *web, struct gfs_err *err); /* opens the port */
void gfsi_master_web_stop(struct gfsi_master_web *web); /* NULL is fine, here and below */
void gfsi_master_web_free(struct gfsi_master_web *web); /* behind the pools and the RPC server */
uint16_t gfsi_master_web_port(const struct gfsi_master_web *web); /* 0: none */

/* Another master asks for a page as this one has it. */
void gfsi_master_on_get_page(struct gfs_rpc_call *call, const ProtobufCMessage *request,
                             void *user);

/* What workers and clients tell of their work. */
void gfsi_master_web_worker(struct gfsi_master_web *web,
                            const struct Goosefs__V1__WorkerHeartbeatRequest *beat);
void gfsi_master_web_client(struct gfsi_master_web *web,
                            const struct Goosefs__V1__LeaseRequest *lease);

/* ---- counters.c ----------------------------------------------------------------------------- */

/* Registers every metric. */
void gfsi_master_counters_init(struct gfsi_master_counters *count, struct gfs_metrics *metrics);
/* Brings the gauges up to date. */
void gfsi_master_counters_refresh(struct gfs_master *m);
/* The metric of write-backs that keep failing, with the origin's error as its label. */
void gfsi_master_failing_print(struct gfs_master *m, struct gfs_buf *out);
/* What GooseFS's leading master says of the whole cluster, by its names. Behind the former. */
void gfsi_master_cluster_print(struct gfs_master *m, struct gfs_buf *out);

#endif
