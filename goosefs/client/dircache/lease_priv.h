/* Inside the client: the session with the leader that keeps the leases (lease.c), and the calls that use them
 * (lease_calls.c). */
#ifndef GFSI_LEASE_PRIV_H
#define GFSI_LEASE_PRIV_H

#include <gfs/base/arena.h>
#include <gfs/client/lease.h>

#include "client_priv.h"
#include "dircache/names_priv.h"
#include "dircache/recheck_priv.h"

#define GFSI_LEASE_WANTED_MAX 256 /* directories in one question */
#define GFSI_LEASE_ASKED                                                                           \
    1024 /* that are remembered: what was refused is asked for again after a second */

#define GFSI_LEASE_CHANGED 4093

struct gfsi_lease_call;

struct gfsi_lease {
    struct gfs_client *client;
    struct gfs_lease_opts opts;
    pthread_mutex_t mutex; /* all below; never held while something is sent */
    pthread_cond_t changed;
    struct gfsi_names *names;
    struct gfsi_delegation *delegation; /* never NULL */
    int64_t inherited_until; /* a kernel may believe names that a predecessor has told it */
    uint64_t session;        /* as the leader gave it; 0: none yet */
    uint64_t done;           /* the last recall that was carried out */
    int64_t used;            /* when there was a call; atomic */
    unsigned master;         /* the thread's: who is asked */
    uint32_t era;            /* answers to calls of a former one are old */
    bool works;              /* a master has given a session */
    bool restart; /* nobody knows whether a change was made: the next session is another one */
    bool stop;

    uint64_t wanted[GFSI_LEASE_WANTED_MAX];
    size_t n_wanted;
    struct {
        uint64_t dir;
        int64_t again;
    } asked[GFSI_LEASE_ASKED];
    uint64_t to_list; /* a directory that is to be known completely */
    struct gfsi_recheck recheck;
    /* When this client last changed an inode, monotonic ns. By its id; some share a place. */
    int64_t changed_at[GFSI_LEASE_CHANGED];

    uint64_t *lost; /* nodes for opts.forget */
    size_t n_lost, lost_room;
    bool lost_some;             /* there was no memory for another one */
    pthread_mutex_t forgetting; /* held by who tells the kernel; before `mutex` */

    TAILQ_HEAD(, gfsi_lease_call) answered;
    unsigned calls; /* questions for leases on their way */
    unsigned lists;
    pthread_t thread;
    bool thread_started;
};

/* Ends the thread and the session, so that nobody waits for this client; may be called twice. Calls may still come back
 * until the channels are freed. */
void gfsi_lease_stop(struct gfsi_lease *lease);
void gfsi_lease_free(struct gfsi_lease *lease);

/* With `mutex`: the directory is used. */
void gfsi_lease_want(struct gfsi_lease *lease, uint64_t dir, int64_t now);
/* Without: the kernel forgets what `names` has lost sight of. */
void gfsi_lease_flush(struct gfsi_lease *lease);

/* The same, and waits until it believes none of those names either: before others may change them. */
void gfsi_lease_flush_names(struct gfsi_lease *lease);

#define GFSI_NOT_KNOWN 1

/* lease_answers.c: a lookup, get_status or list_status from the names cache. Returns 0, GFS_ENOENT or GFSI_NOT_KNOWN. */
int gfsi_lease_answer(struct gfsi_lease *lease, enum gfs_client_method method, const void *request,
                      ProtobufCMessage **out);
/* A FileInfo of the names cache, in `arena`, or on the heap if that is NULL. Returns NULL when out of memory. */
Goosefs__V1__FileInfo *gfsi_lease_unpack(struct gfs_arena *arena, const void *bytes, size_t len);

/* lease_calls.c: instead of gfsi_client_ask_masters. */
int gfsi_lease_call(struct gfsi_lease *lease, enum gfs_client_method method,
                    const ProtobufCMessage *request, ProtobufCMessage **out, int64_t deadline,
                    struct gfs_err *err);

#endif
