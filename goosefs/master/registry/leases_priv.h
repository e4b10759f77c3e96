/* Which client answers for which directory (docs/decisions/019-leases.md), and what waits until it no longer does.
 *
 * Pure: every function gets the time, and what follows from it is taken out of the table by the caller. One thread at
 * a time. Times are monotonic milliseconds. */
#ifndef GFSI_LEASES_PRIV_H
#define GFSI_LEASES_PRIV_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/queue.h>

#define GFSI_LEASE_MS       2000  /* from when a client asked */
#define GFSI_LEASE_MARGIN   100   /* by so much clocks may differ within that time */
#define GFSI_LEASE_WAIT_MAX 700   /* the longest wait for a recall ... */
#define GFSI_LEASE_REST_MAX 20000 /* ... and of a client that has nothing and wants nothing */
#define GFSI_LEASE_GONE     10000 /* so long after an answer a client should have come again */
#define GFSI_LEASE_HOT      1000 /* so long a directory is leased to nobody but to who changes it */
#define GFSI_LEASE_SILENT                                                                          \
    60000 /* then a session ends. As long, one that did not answer gets nothing */
#define GFSI_LEASE_SESSIONS_MAX 65536
#define GFSI_LEASE_OF_HOST_MAX  256 /* sessions */
#define GFSI_LEASE_LATE_MAX     4 /* of them that did not answer; then no other gets anything either */
#define GFSI_LEASE_DIRS_MAX     16384   /* of one session */
#define GFSI_LEASES_MAX         1048576 /* of all sessions; an eighth of them of one host */
#define GFSI_LEASE_ASK_MAX      1024    /* directories in one question */
#define GFSI_LEASE_TOLD_MAX     64      /* in one answer; if there are more, all are recalled */

struct gfsi_leases;

struct gfsi_lease_limits { /* 0: as above */
    size_t sessions;
    size_t of_session;
    size_t all;
};

int gfsi_leases_new(const struct gfsi_lease_limits *limits, struct gfsi_leases **out);
void gfsi_leases_free(struct gfsi_leases *l); /* no call waits any more; NULL is fine */

struct gfsi_lease_stats {
    size_t sessions;
    size_t leases;
    uint64_t recalls;
    uint64_t late; /* sessions that did not answer one in time */
};
void gfsi_leases_stats(const struct gfsi_leases *l, struct gfsi_lease_stats *out);

/* ---- terms ---------------------------------------------------------------------------------- */

/* This master leads since `elected_ms`, and the former one may have given leases to these sessions. Changes wait
 * until all of them have come, or their leases have ended. NOMEM: it has left again. */
int gfsi_leases_enter(struct gfsi_leases *l, uint64_t term, int64_t elected_ms,
                      const uint64_t *sessions, size_t n);
/* It leads no more. All that waits comes out with NOTLEADER. */
void gfsi_leases_leave(struct gfsi_leases *l);
/* Between these two: the term; else 0, and changes wait. */
uint64_t gfsi_leases_term(const struct gfsi_leases *l);
/* A majority still knew this master as the leader at this time. No lease ends later than GFSI_LEASE_MS after it: the
 * next leader counts on that. */
void gfsi_leases_confirm(struct gfsi_leases *l, int64_t time_ms);

/* ---- clients -------------------------------------------------------------------------------- */

/* BUSY: there are too many, or too many of this host. */
int gfsi_leases_add(struct gfsi_leases *l, int64_t now_ms, uint64_t id, uint64_t host);
void gfsi_leases_remove(struct gfsi_leases *l, uint64_t id); /* its call comes out */
/* Whether a client seems to be gone: no call of it waits, and it has not come again. False for one that is not known. */
bool gfsi_leases_is_gone(const struct gfsi_leases *l, int64_t now_ms, uint64_t id);
/* Removes a session that has been silent. 0: there is none. */
uint64_t gfsi_leases_next_silent(struct gfsi_leases *l, int64_t now_ms);

struct gfsi_lease_ask {
    uint64_t session;
    uint64_t host;
    uint64_t done;
    uint32_t wait_ms;
    const uint64_t *dirs;
    size_t n;
    bool *granted; /* n of them, for the answer */
    void *call;    /* what comes out with an answer that comes later */
};

struct gfsi_lease_answer {
    void *call;
    int rc; /* 0, or the call fails */
    uint64_t session;
    uint32_t lease_ms;
    uint64_t recall;
    bool recalled_all;
    bool ends_delegation;
    size_t n;
    uint64_t recalled[GFSI_LEASE_TOLD_MAX];
};

/* 1: *out is the answer; 0: it comes out later; NOENT: there is no such session. One call of a session waits: *former is
 * the answer of the one before, or has no call. */
int gfsi_leases_ask(struct gfsi_leases *l, int64_t now_ms, const struct gfsi_lease_ask *ask,
                    struct gfsi_lease_answer *out, struct gfsi_lease_answer *former);
/* Whether the session gets leases, and no other client has changed the directory lately or, unless it `recalls`, has one on it. */
bool gfsi_leases_is_uncontended(const struct gfsi_leases *l, int64_t now_ms, uint64_t session,
                                uint64_t id, bool recalls);
/* Whether the session has yet to confirm a recall of the directory. */
bool gfsi_leases_is_recalled(const struct gfsi_leases *l, uint64_t session, uint64_t id);
/* The session's next answer comes at once, and asks the client to end its delegation. Nothing confirms that. */
void gfsi_leases_end_delegation(struct gfsi_leases *l, uint64_t session);

/* Takes out a call that has an answer now. */
bool gfsi_leases_next_answer(struct gfsi_leases *l, int64_t now_ms, struct gfsi_lease_answer *out);

/* ---- changes -------------------------------------------------------------------------------- */

#define GFSI_LEASE_FEW 8

/* A change of directories, in the caller's storage. Begins as all zero. */
struct gfsi_lease_change {
    uint64_t session; /* whose leases are not recalled; 0: nobody's */
    size_t n;
    uint64_t few[GFSI_LEASE_FEW];
    uint64_t *more;  /* NULL, or all of them */
    uint64_t term;   /* in which it is counted; 0: it is not */
    uint64_t number; /* rises in the order of counting */
    bool contends;   /* of the leader's own: see gfsi_leases_contend */
    bool early;      /* waits only until the sessions are known */
    int64_t
        recalled_by_ms; /* not 0: waits until all recalls up to this time are confirmed, or their leases have ended */
    int rc; /* when it comes out: 0, or it may not be made */
    TAILQ_ENTRY(gfsi_lease_change) next;
};

/* Adds a directory to one that has not begun. NOMEM. */
int gfsi_lease_change_add(struct gfsi_lease_change *change, uint64_t dir);
static inline const uint64_t *gfsi_lease_change_dirs(const struct gfsi_lease_change *change)
{
    return change->more != NULL ? change->more : change->few;
}

static inline bool gfsi_lease_change_is_empty(const struct gfsi_lease_change *change)
{
    return change->n == 0 && !change->early && change->recalled_by_ms == 0;
}

/* Recalls the directories, which nobody else gets until the change ends. 1: it may be made now; 0: it comes out later;
 * NOMEM. */
int gfsi_leases_begin(struct gfsi_leases *l, int64_t now_ms, struct gfsi_lease_change *change);
/* It was made, or was not. Then it is all zero again. */
void gfsi_leases_end(struct gfsi_leases *l, int64_t now_ms, struct gfsi_lease_change *change);
/* Takes out a change that may be made now, or never; NULL: there is none. */
struct gfsi_lease_change *gfsi_leases_next_change(struct gfsi_leases *l);
/* Whether something may come out. */
bool gfsi_leases_has_news(const struct gfsi_leases *l);

/* The directories of the table, some at a time. *at begins as 0. Returns how many `out` has; 0: that was all. */
#define GFSI_LEASE_LOOK 1024
size_t gfsi_leases_next_dirs(const struct gfsi_leases *l, uint64_t *at,
                             uint64_t out[GFSI_LEASE_LOOK]);

/* Something has changed already: recalls the directory, and nobody waits. 0: all directories. */
void gfsi_leases_recall(struct gfsi_leases *l, int64_t now_ms, uint64_t id);
/* After that, if more changes may follow, which a delegation would refuse: it counts as another client's change. */
void gfsi_leases_contend(struct gfsi_leases *l, int64_t now_ms, uint64_t id);

/* ---- time ----------------------------------------------------------------------------------- */

/* To be called every GFSI_LEASE_TICK. False: as long as nothing is asked, it need not be. */
#define GFSI_LEASE_TICK 50
bool gfsi_leases_tick(struct gfsi_leases *l, int64_t now_ms);

#endif
