/* The tables behind leases_priv.h: sessions, directories, and who holds which. Only the leases*.c files include it. */
#ifndef GFSI_LEASE_TABLE_PRIV_H
#define GFSI_LEASE_TABLE_PRIV_H

#include <sys/queue.h>

#include <gfs/base/hash.h>
#include <gfs/base/map.h>

#include "registry/leases_priv.h"

#define GFSI_LEASE_HOSTS 4096
#define GFSI_LEASE_SLOTS 512 /* ticks: more than a call may wait */

struct gfsi_lease_dir {
    struct gfs_map_node link;
    TAILQ_ENTRY(gfsi_lease_dir) in_hot;
    LIST_HEAD(, gfsi_lease_hold) holds;
    uint64_t id;
    size_t n_holds;
    size_t changing;       /* changes that have begun and not ended */
    int64_t changed_until; /* GFSI_LEASE_HOT after the end of the last one */
    /* The latest run of changes by one session. */
    struct gfsi_lease_run {
        uint64_t session;
        uint64_t first;     /* number of its first change */
        size_t n_earlier;   /* of `changing`, from before the run */
        int64_t alone_from; /* GFSI_LEASE_HOT after the end of the last earlier change */
    } run;
    int64_t hot_until; /* as `changed_until`, but every recall counts */
    bool is_hot;       /* in that list */
};

/* A session answers for a directory, or has not yet said that it no longer does. */
struct gfsi_lease_hold {
    struct gfs_map_node link;
    LIST_ENTRY(gfsi_lease_hold) in_dir;
    TAILQ_ENTRY(gfsi_lease_hold) in_session;
    struct gfsi_lease_dir *dir;
    struct gfsi_lease_session *session;
    uint64_t recall; /* its number; 0: the session may answer */
    int64_t recalled_ms;
};
TAILQ_HEAD(gfsi_lease_holds, gfsi_lease_hold);

struct gfsi_lease_session {
    struct gfs_map_node link;
    TAILQ_ENTRY(gfsi_lease_session) by_heard;
    TAILQ_ENTRY(gfsi_lease_session) in_calls; /* a slot, `ready`, or `dropped` */
    TAILQ_ENTRY(gfsi_lease_session) in_owing;
    uint64_t id;
    uint64_t host;
    struct gfsi_lease_holds held;
    struct gfsi_lease_holds recalled; /* by number */
    size_t n_holds;                   /* of both */
    size_t n_recalled;
    uint64_t recalls; /* the last number */
    uint64_t
        all; /* not 0: with this number everything was recalled, and the client has not said that it knows */
    bool ends_delegation; /* for the next answer */
    bool awaited;         /* it may have leases of the former leader */
    int64_t heard_ms;
    int64_t told_ms;    /* its last call was answered */
    int64_t expires_ms; /* then it no longer answers, whether we hear of it or not */
    int64_t banned_until;
    void *call; /* that waits, or NULL */
    int64_t came_ms;
    int slot; /* of the call; -1: it is in `ready`, or there is none */
    bool is_ready;
};
TAILQ_HEAD(gfsi_lease_sessions, gfsi_lease_session);
TAILQ_HEAD(gfsi_lease_changes, gfsi_lease_change);

struct gfsi_leases {
    struct gfsi_lease_limits limits;
    struct gfsi_lease_stats stats;
    uint64_t term; /* 0: this master does not lead, or does not know the sessions yet */
    int64_t confirmed_ms;
    size_t n_awaited;
    int64_t open_ms; /* then nobody is awaited any more */
    bool look;       /* a change may be possible now */
    int64_t tick;    /* the last one */
    size_t n_calls;
    uint64_t n_changes; /* that were counted */

    struct gfsi_lease_sessions sessions; /* the most silent first */
    struct gfsi_lease_sessions owing;    /* have not answered a recall */
    struct gfsi_lease_sessions ready;    /* their calls can be answered */
    struct gfsi_lease_sessions dropped;  /* removed, but for their calls */
    struct gfsi_lease_sessions slots[GFSI_LEASE_SLOTS];
    struct gfsi_lease_changes waiting;
    struct gfsi_lease_changes out;
    TAILQ_HEAD(, gfsi_lease_dir) hot; /* by time */

    struct {
        unsigned sessions;
        size_t leases;
        unsigned late;             /* sessions that did not answer a recall ... */
        int64_t late_until;        /* ... until this time */
    } hosts[GFSI_LEASE_HOSTS];     /* by hash: some share a row */
    struct gfs_hash_secret secret; /* says where a row is kept, and nothing else */
    struct gfs_map by_id;
    struct gfs_map dirs;
    struct gfs_map holds;
};

struct gfsi_lease_session *gfsi_lease_session_find(const struct gfsi_leases *l, uint64_t id);
/* NOMEM. */
int gfsi_lease_session_add(struct gfsi_leases *l, uint64_t id, struct gfsi_lease_session **out);
/* Its calls come out with an error. */
void gfsi_lease_session_remove(struct gfsi_leases *l, struct gfsi_lease_session *s);
/* Its call waits no longer. */
void gfsi_lease_session_leave(struct gfsi_leases *l, struct gfsi_lease_session *s);
/* Its call can be answered. */
void gfsi_lease_session_ready(struct gfsi_leases *l, struct gfsi_lease_session *s);

struct gfsi_lease_dir *gfsi_lease_dir_find(const struct gfsi_leases *l, uint64_t id);
/* Makes it if there is none; NULL: no memory. */
struct gfsi_lease_dir *gfsi_lease_dir_get(struct gfsi_leases *l, uint64_t id);
/* Forgets it if nothing is to be known of it. */
void gfsi_lease_dir_tidy(struct gfsi_leases *l, struct gfsi_lease_dir *dir);
void gfsi_lease_dir_heat(struct gfsi_leases *l, struct gfsi_lease_dir *dir, int64_t now_ms);

/* It answers for nothing any more. */
void gfsi_lease_session_clear(struct gfsi_leases *l, struct gfsi_lease_session *s);

struct gfsi_lease_hold *gfsi_lease_hold_find(const struct gfsi_leases *l,
                                             const struct gfsi_lease_session *s, uint64_t dir);
/* False: there is no memory. */
bool gfsi_lease_hold_add(struct gfsi_leases *l, struct gfsi_lease_session *s,
                         struct gfsi_lease_dir *dir);
void gfsi_lease_hold_release(struct gfsi_leases *l, struct gfsi_lease_hold *hold);

/* leases.c: all that a session has. */
void gfsi_lease_recall_session(struct gfsi_leases *l, struct gfsi_lease_session *s, int64_t now_ms);

#endif
