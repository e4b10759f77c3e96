/* The client's delegation: directories that it changes without asking the masters (docs/decisions/044-delegations.md).
 *
 *   NONE ──second change within a second──> HELD ──recall, rest, age, a failed worker──> ENDING ──last batch──> NONE
 *
 *   HELD     a change that the names cache can decide becomes a record of the log, and its result is predicted there
 *   ENDING   no record is added; the masters may still lack some
 *
 * A record is acknowledged when all workers of the delegation have it, or the journal has (but see deferred_priv.h). Whatever is
 * asked of the masters waits until they have the records that may matter, so the names cache may forget anything at any time.
 *
 * Thread: any, and one more that sends batches. Locks are taken in this order: `acquiring`, `sending`, `logging`, the lease's
 * mutex. */
#ifndef GFSI_DELEGATION_PRIV_H
#define GFSI_DELEGATION_PRIV_H

#include <gfs/ticket/change_log.h>
#include <gfs/ticket/range.h>

#include "dircache/deferred_priv.h"
#include "dircache/lease_priv.h"
#include "write/writer_priv.h"

#define GFSI_NOT_DELEGATED      1 /* a result: the masters have to be asked */
#define GFSI_DELEGATION_PLACES  (2 * (size_t)GFS_DELEGATION_DIRS_MAX)
#define GFSI_DELEGATION_LISTED  20000 /* names that a change waits for; beyond, each is looked up */
#define GFSI_DELEGATION_TRIED   251
#define GFSI_DELEGATION_GROWING 61
#define GFSI_DELEGATION_CHANGED 16381 /* a prime: the ids of delegations are a power of two apart */

struct gfsi_delegated_dir {
    uint64_t id; /* 0: the place is free */
    char *path;
    bool moved;       /* since `path` was known, so a change in it ends the delegation */
    uint64_t created; /* the log's length after its record; 0: a lease on it has been asked for */
};

/* What the leader has granted. */
struct gfsi_delegation_grant {
    uint64_t id;
    uint64_t first_writer;
    uint32_t count;
    uint32_t copies;
    uint32_t path_max;
    bool origin_renames;
    size_t n_workers;
    uint64_t workers[GFSI_COPIES_MAX];
    uint8_t ticket[GFS_RANGE_TICKET_SIZE];
};

struct gfsi_delegation {
    struct gfsi_lease *lease;
    pthread_mutex_t acquiring; /* held while a directory is asked for */
    pthread_mutex_t logging;   /* ... records go to the workers */
    pthread_mutex_t sending;   /* ... or to the leader */
    pthread_t thread;
    bool thread_started;

    /* Under the lease's mutex. Times are monotonic ns. */
    pthread_cond_t changed;
    enum { GFSI_DELEGATION_NONE, GFSI_DELEGATION_HELD, GFSI_DELEGATION_ENDING } state;
    bool inherited; /* a predecessor's may not have ended, or deferred changes are orphaned */
    bool lost;      /* acknowledged changes are gone, and no sync has failed for that yet */
    bool stop;
    struct gfsi_delegation_grant grant;
    uint32_t n_created;
    uint32_t n_emptied;              /* directories that were asked for to remove a name */
    uint32_t n_removals;             /* in a row, among the changes that lacked a delegation */
    uint64_t n_moves;                /* renames of directories, ever */
    uint64_t n_recalls;              /* by the leader, ever */
    uint64_t closing_dir;            /* of the last close that lacked a delegation */
    unsigned n_closing;              /* such closes there, since a file was last opened */
    struct gfsi_delegated_dir *dirs; /* GFSI_DELEGATION_PLACES, by open addressing */
    size_t n_dirs;
    size_t n_unleased; /* of them with `created` */

    uint8_t *tail;    /* the log from `applied` to `length`; GFS_CHANGE_LOG_TAIL_MAX bytes */
    uint64_t applied; /* bytes of the log that the journal has */
    uint64_t logged;  /* ... that the journal or all workers have */
    uint64_t awaited; /* ... that an fsync needs in the journal */
    uint64_t length;
    /* Versions of open files that have a record with `syncs_growth` before `awaited`. A later one takes the place. */
    uint64_t growing[GFSI_DELEGATION_GROWING];
    /* `length` after the last record that changes an inode or a name. By id or gfsi_names_hash; some share a place. */
    uint64_t changed_to[GFSI_DELEGATION_CHANGED];

    struct gfsi_deferred deferred;

    struct gfs_buf closes;   /* frames that go to the workers ahead of the next record */
    uint64_t closes_queued;  /* counts them, across delegations ... */
    uint64_t closes_sent;    /* ... and up to which one an exchange has taken them */
    uint64_t closes_doubted; /* ... or they may have been lost */

    int64_t began;
    int64_t used;
    int64_t send_at;     /* when the oldest record of the tail is due */
    int64_t last_change; /* that the masters were asked for */
    int64_t not_before;  /* no delegation begins */
    struct {
        uint64_t dir;
        int64_t again;
    } tried[GFSI_DELEGATION_TRIED];
};

/* ---- delegation.c ---- */

int gfsi_delegation_new(struct gfsi_lease *lease, struct gfsi_delegation **out);
/* Ends the delegation if the leader answers soon, and the thread. May be called twice. */
void gfsi_delegation_stop(struct gfsi_delegation *d);
void gfsi_delegation_free(struct gfsi_delegation *d); /* NULL is fine */

/* With the lease's mutex. */
void gfsi_delegation_recall(struct gfsi_delegation *d); /* ends it in the background */
/* The masters have moved or replaced what may be a directory of this name. */
void gfsi_delegation_note_move(struct gfsi_delegation *d, uint64_t parent, const char *name);
struct gfsi_delegated_dir *gfsi_delegation_find(const struct gfsi_delegation *d, uint64_t dir);
/* Takes `path`. False: there is no room, and the path is freed. */
bool gfsi_delegation_add(struct gfsi_delegation *d, uint64_t dir, char *path, uint64_t created);

static inline bool gfsi_delegation_has(const struct gfsi_delegation *d, uint64_t dir)
{
    return gfsi_delegation_find(d, dir) != NULL;
}

/* Whether the masters may lack a change: any; one of this inode; one in this directory; one of this name. */
static inline bool gfsi_delegation_is_pending(const struct gfsi_delegation *d)
{
    return d->inherited || d->applied < d->length;
}

static inline bool gfsi_delegation_may_change(const struct gfsi_delegation *d, uint64_t inode_id)
{
    return d->inherited || d->applied < d->changed_to[inode_id % GFSI_DELEGATION_CHANGED];
}

static inline bool gfsi_delegation_may_have(const struct gfsi_delegation *d, uint64_t dir)
{
    return d->inherited || gfsi_delegation_has(d, dir);
}

static inline bool gfsi_delegation_may_change_name(const struct gfsi_delegation *d, uint64_t dir,
                                                   const char *name)
{
    const struct gfsi_delegated_dir *held = gfsi_delegation_find(d, dir);

    return d->inherited ||
           (held != NULL && (d->applied < held->created ||
                             gfsi_delegation_may_change(d, gfsi_names_hash(dir, name))));
}

/* Without the mutex, before a change in a directory: asks for it if that is worth a call. True: it is delegated now, and was not
 * before. */
bool gfsi_delegation_acquire(struct gfsi_delegation *d, uint64_t dir, bool removes);

/* ---- delegation_log.c ---- */

/* With the lease's mutex. Appends a record. False: the tail is full. */
bool gfsi_delegation_append(struct gfsi_delegation *d, const ProtobufCMessage *record);
/* With the lease's mutex: there is no delegation any more. */
void gfsi_delegation_reset(struct gfsi_delegation *d);

/* Without the mutex. Makes the log's file on the workers. */
int gfsi_delegation_open_log(struct gfsi_delegation *d, const struct gfsi_delegation_grant *grant,
                             int64_t deadline);
/* Lets the next record's exchange end a file's session, which saves a round trip. `holders`: the sum of its workers' ids. Returns a
 * number for gfsi_delegation_has_sent_close(); 0: the file was not created under this delegation, has moved, or the queue is full. */
uint64_t gfsi_delegation_queue_close(struct gfsi_delegation *d, uint64_t writer, uint64_t holders,
                                     struct gfsi_client_ticket *ticket);
bool gfsi_delegation_has_sent_close(struct gfsi_delegation *d, uint64_t number);
/* Returns when the log of delegation `id` survives this process up to `length`. GFSI_NOT_DELEGATED: the delegation has ended, and
 * only the masters know whether they have the record. */
int gfsi_delegation_commit(struct gfsi_delegation *d, uint64_t id, uint64_t length,
                           int64_t deadline, struct gfs_err *err);
/* The same for all deferred changes, which the masters have if their delegation has ended. */
int gfsi_delegation_commit_deferred(struct gfsi_delegation *d, int64_t deadline,
                                    struct gfs_err *err);
/* Returns when the journal has all records that there are now. */
int gfsi_delegation_flush(struct gfsi_delegation *d, int64_t deadline, struct gfs_err *err);
/* The same up to `awaited`. */
int gfsi_delegation_sync(struct gfsi_delegation *d, int64_t deadline, struct gfs_err *err);
/* As gfsi_delegation_flush for one that is ending, and ends it. */
int gfsi_delegation_end(struct gfsi_delegation *d, int64_t deadline, struct gfs_err *err);

/* ---- delegation_changes.c ---- */

/* Makes the change of a request under the delegation, if that can be. *out is its answer, with the fields that the FUSE client
 * reads; of a WriteProgress there is none. Else GFSI_NOT_DELEGATED. */
int gfsi_delegation_change(struct gfsi_delegation *d, enum gfs_client_method method,
                           const ProtobufCMessage *request, ProtobufCMessage **out,
                           int64_t deadline, struct gfs_err *err);
/* The same for a file that this client has open and will close, but the change may be deferred. Asks for no directory. */
int gfsi_delegation_defer(struct gfsi_delegation *d,
                          const Goosefs__V1__SetAttributesRequest *request,
                          Goosefs__V1__SetAttributesResponse **out, int64_t deadline,
                          struct gfs_err *err);

#endif
