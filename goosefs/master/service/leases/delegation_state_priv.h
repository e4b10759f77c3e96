/* The inside of struct gfsi_master_delegations. Only delegation_recall.c and delegation_recovery.c include it. */
#ifndef GFSI_DELEGATION_STATE_PRIV_H
#define GFSI_DELEGATION_STATE_PRIV_H

#include <pthread.h>
#include <sys/queue.h>

#include <gfs/base/map.h>
#include <gfs/base/ticker.h>

#include "registry/registry_priv.h"
#include "service/leases/delegation_priv.h"
#include "service/leases/holdoff_priv.h"

#define GFSI_GIVEN_UP_PLACES 4096
#define GFSI_DEMAND_PLACES   4096

/* What the leader knows of one delegation. Times are monotonic ms. */
struct gfsi_master_watch {
    struct gfs_map_node link;
    struct gfsi_master_delegation delegation; /* as the journal had it last */
    int64_t heard_ms;
    int64_t recalled_ms; /* 0: it is not */
    int64_t needed_ms;   /* when a request first waited for its end; 0: none has */
    bool nudged;         /* its holder was asked to end it */
    bool abandoned;      /* its holder answers for nothing */
    bool in_journal;     /* the thread's own */

    int64_t fenced_ms;     /* when the first tail came; 0: none has */
    int64_t retry_ms;      /* the last batch is not proposed again before */
    unsigned reported;     /* a bit for each of the workers */
    uint64_t sound_length; /* of the longest log that is not in doubt */
    bool has_doubt;        /* a reboot may have cut a worker's log */
    uint64_t tail_end;     /* of the last valid record of `tail`, in the log */
    uint64_t tail_offset;
    struct gfs_buf tail;
};

struct gfsi_master_delegations {
    struct gfs_master *m;
    struct gfs_ticker *ticker;
    /* A ring of the clients that have not learnt of a loss yet; under the mutex. */
    uint32_t given_up[GFSI_GIVEN_UP_PLACES];
    size_t n_given_up; /* ever */

    pthread_mutex_t mutex; /* guards what follows; the leases' mutex is never taken under it */
    bool stopped;
    struct gfs_map watches;
    struct gfsi_master_requests waiting;
    struct gfsi_master_holdoffs holdoffs;
    /* By client number: the inode ids of its next delegation; 0: it has had none. Clients may share a place. */
    uint32_t demands[GFSI_DEMAND_PLACES];
};

/* Under the mutex. NULL: there is none; or no memory for one, if `d` is given. */
struct gfsi_master_watch *gfsi_master_watch_find(struct gfsi_master_delegations *all, uint64_t id,
                                                 const struct gfsi_master_delegation *d);

/* On the thread, without the mutex: ends a delegation whose time has come, with the tail of its log. False: there is none. */
bool gfsi_master_delegations_recover(struct gfsi_master_delegations *all);

#endif
