/* Inside writing: a file's workers, and one request to all of them at the same time. */
#ifndef GFSI_CLIENT_WRITER_PRIV_H
#define GFSI_CLIENT_WRITER_PRIV_H

#include "read/file_priv.h"
#include "write/holes.h"

#include <stdatomic.h>
#include <sys/queue.h>

#include <gfs/client/write.h>

#define GFSI_PIECE                                                                                 \
    (UINT64_C(1) << 20)      /* bytes of one WRITE: later ones are sent while it is written */
#define GFSI_PIECES_MAX   16 /* of one exchange */
#define GFSI_CLOSES_MAX   (64u << 10)         /* bytes of gfsi_write_request.closes */
#define GFSI_COPY_STEP    (4 * GFSI_PIECE)    /* what a new worker gets at a time */
#define GFSI_ASK_AGAIN_NS (2 * GFS_NS_PER_S)  /* after the masters had no other worker */
#define GFSI_FULL_NS      (15 * GFS_NS_PER_S) /* after a worker had no room */
#define GFSI_DATE_NS      (1 * GFS_NS_PER_S)  /* masters may lag so much with a date after a sync */

/* One worker in an exchange. */
struct gfsi_write_lane {
    struct gfsi_client_worker *worker; /* NULL: it can't be reached */
    struct gfsi_client_ticket *ticket;
    bool skip;     /* it does not take part, and counts as done */
    bool create;   /* the file, if the worker does not have it */
    bool complete; /* the worker has all bytes */
    int rc;        /* the result, and: */
    struct gfs_data_written written;
    struct gfs_err err;
    bool unanswered; /* a frame was sent and got no answer: the worker may still carry it out */

    bool due; /* it has yet to take a connection */
    struct gfsi_client_conn *conn;
    bool reused;
    struct gfs_buf heads; /* of the frames, one after the other */
    size_t head_len;
    size_t piece;    /* that is sent now */
    size_t sent;     /* bytes of its frame */
    size_t answered; /* pieces */
    int64_t heard;   /* when it last took or sent something */
    unsigned ticks;  /* short waits since then */
};

static inline bool gfsi_write_lane_has_rebooted(const struct gfsi_write_lane *lane)
{
    return lane->rc == 0 && (lane->written.flags & GFS_DATA_REBOOTED) != 0;
}

/* After a SYNC: whether a disk has all bytes. */
static inline bool gfsi_write_lanes_have_disk(const struct gfsi_write_lane *lanes, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        if (lanes[i].rc == 0 && lanes[i].complete &&
            (lanes[i].written.flags & GFS_DATA_IN_MEMORY) == 0) {
            return true;
        }
    }
    return false;
}

/* The same request to all lanes. WRITE: `data`, in pieces; else one frame. */
struct gfsi_write_request {
    struct gfs_client *client;
    enum gfs_data_type type;
    const char *data;
    uint64_t offset;
    size_t length;                           /* at most GFSI_PIECES_MAX pieces */
    const struct gfsi_client_ticket *former; /* of GFS_DATA_SNAPSHOT */
    const struct gfs_buf *closes; /* frames without an answer, ahead of a single piece; or NULL */
    bool fills;                   /* only for workers that lack something */
    bool insists;                 /* also for workers that have just failed */
};

/* writer_exchange.c. Returns when each lane has answered or failed. */
void gfsi_write_exchange(const struct gfsi_write_request *request, struct gfsi_write_lane *lanes,
                         size_t n, int64_t deadline);

/* A worker that gets all changes. */
struct gfsi_write_copy {
    uint64_t worker;
    struct gfsi_client_ticket *ticket;
    bool made;       /* it has the file: it may not make an empty one any more */
    bool complete;   /* it has all bytes, else: */
    uint64_t copied; /* ... those before this one */
    bool full;       /* it had no room for the last change */
};

/* A worker that gets none: it has failed, or the masters have just named it. */
struct gfsi_write_candidate {
    uint64_t worker;
    struct gfsi_client_ticket *ticket; /* the masters want it to have the file; else NULL, and: */
    bool answers;                      /* ... they may name it again */
    bool made;
    uint64_t from;      /* it lacks nothing before this byte */
    int64_t full_until; /* it had no room: it may answer, but is not to be named again before */
};

/*   filling  who looks for more workers, and brings the file there
 *   turn     who changes the file, or its copies
 *   telling  who reports to the masters, so that reports arrive in order
 *   mutex    the fields
 * They are taken in this order. Only `mutex` is never held while something is waited for. */
struct gfs_writer {
    struct gfs_client *client;
    uint64_t inode_id;
    uint64_t number; /* WriteGrant.writer */
    pthread_mutex_t filling;
    bool catches_up; /* with `filling`: incomplete copies lack only their ends */
    pthread_mutex_t turn;
    pthread_mutex_t telling;
    atomic_uint callers;      /* that wait for `turn` */
    atomic_uint syncs;        /* in progress: each worker is tried, whatever is known of it */
    atomic_bool renewed;      /* the copies have tickets of a session that no worker has begun */
    atomic_bool begun;        /* a copy was sound, so a copy in doubt means a later reboot */
    atomic_bool awaits_close; /* the program that has created the file has yet to close it */
    atomic_bool in_memory;    /* the last sync has reached no disk */
    atomic_bool defers;       /* a change of attributes may have been deferred */
    int64_t full_until;       /* under `turn`: room was waited for in vain, and is not before */
    int64_t acked_at;         /* the same: when the copies last acknowledged a change */
    bool untold;              /* the same: the masters don't know that a copy lacks something */
    bool ragged; /* the same: copies may have bytes of a failed change behind the end */
    bool
        unanswered; /* the same: a copy's worker may still carry out a frame of the present or last change ... */
    bool unfenced;       /* ... or of one before, so the next request needs a higher session */
    bool shares_session; /* GFS_WRITER_SHARED */
    bool durable;        /* the same: some bytes may have been synced */
    bool unsynced_end;   /* the same: the file may have grown since its last sync */
    bool brings;         /* the same: the file's present bytes are on their way to the workers */
    bool brought;        /* the same: the workers have some of these bytes */
    bool anew;           /* the same: others get them now, from the beginning */
    bool told_end;       /* under `telling` */

    pthread_mutex_t mutex; /* all below */
    struct gfsi_client_ticket *ticket;
    uint64_t length_max; /* by the quota of the namespace; 0: there is none */
    bool through;        /* the origin has the file when it is closed */
    bool may_linger;     /* as of the last grant */
    bool stays_open;     /* the same, until a program closes or syncs the file */
    bool lags;           /* FileInfo.length_lags, as of the grant */
    bool opened;         /* the masters know it as the writer: it brings no bytes any more */
    bool fills;          /* between open and close: the background thread may add copies */
    struct gfsi_write_copy copies[GFSI_COPIES_MAX];
    size_t n_copies;
    struct gfsi_write_candidate candidates[GFSI_COPIES_MAX];
    size_t n_candidates;
    size_t wanted;                 /* copies */
    bool completed;                /* a copy is whole, or the length lags: a report is due */
    unsigned failed_fills;         /* since a copy was last completed */
    int64_t adds_none_until;       /* no further worker, after many of those; monotonic ns */
    uint64_t completions;          /* counts the copies that were filled */
    struct gfs_writer_state state; /* but for hole_bytes */
    struct gfsi_holes holes;
    uint64_t told_length; /* the masters know of no greater length */
    bool tells_holes;     /* reports have them: from a flush until the next write */
    bool told_holes;      /* the masters may have some */
    uint64_t changes;     /* counts them ... */
    uint64_t reported;    /* ... and up to which one the masters know */
    uint64_t synced;      /* ... the last before a sync */
    uint64_t vital;       /* ... the last of length or workers: they know it when a sync returns */
    uint64_t flushed;     /* ... the last before a close(2), or that the open itself has made */
    int64_t flushed_at;   /* when a program last closed the changed file, monotonic ns; 0: never */
    bool was_synced;      /* by a program */
    bool told_flushed;    /* as in the last report */
    bool told_synced;
    bool late;         /* a sync has left it to the reporter to tell them the date */
    uint64_t holders;  /* the sum of the ids of the workers that they know to have all bytes */
    int64_t told;      /* when they heard of it last, monotonic ns */
    int64_t ask_again; /* for another worker, not before; 0: at once */
    unsigned failed_greetings; /* of new workers, in a row */
    atomic_int lost;           /* why it can't be written any more; 0: it can */

    unsigned refs; /* under the client's mutex, as: */
    bool listed;
    TAILQ_ENTRY(gfs_writer) link;
};

/* Identifies a set of workers, whose ids are random. */
static inline uint64_t gfsi_sum_of_workers(const uint64_t *workers, size_t n)
{
    uint64_t sum = 0;

    for (size_t i = 0; i < n; i++) {
        sum += workers[i];
    }
    return sum;
}

/* writer.c */
/* With `turn` and `mutex`: the file has changed now, and has this length. */
void gfsi_writer_note_change(struct gfs_writer *w, uint64_t length);
/* Whether a worker may take later what it has refused with this error. */
bool gfsi_writer_may_pass(int code);
/* Whether an error says that bytes are gone, or that another client writes the file. All others are about the request, or
 * about this process: the file goes on as it was. */
bool gfsi_writer_is_for_good(int code);
/* With `turn`. Carries a change out on all copies; see gfs_writer_pwrite. */
int gfsi_writer_change(struct gfs_writer *w, struct gfsi_write_request *request, int64_t deadline,
                       struct gfs_err *err);
/* With `turn`, before the file gets zeros up to `to`: removes what a failed change may have left behind its end. */
int gfsi_writer_cut_ragged(struct gfs_writer *w, uint64_t to, int64_t deadline,
                           struct gfs_err *err);
/* With `turn`. Files that nothing was written to are made, so that the workers have something to upload. */
int gfsi_writer_make_all(struct gfs_writer *w, int64_t deadline, struct gfs_err *err);

/* writer_copies.c */
void gfsi_writer_ticket_put(struct gfs_writer *w, struct gfsi_client_ticket *ticket);
/* With `turn`. Sends the same to all copies once; the lanes have the results in the order of the copies.
 * Returns how many there are, or an error. */
int gfsi_writer_ask_all(struct gfs_writer *w, const struct gfsi_write_request *request,
                        struct gfsi_write_lane *lanes, int64_t deadline, struct gfs_err *err);
/* With `mutex`: the candidate has answered a ping, and failed with `code` to take the file. */
void gfsi_writer_note_failed_fill(struct gfs_writer *w, struct gfsi_write_candidate *c, int code);
/* The workers that have all bytes, to read from, and a reference to the ticket of each. */
size_t gfsi_writer_sources(struct gfs_writer *w, const struct gfsi_client_workers *workers,
                           struct gfsi_client_worker **out, struct gfsi_client_ticket **tickets);
/* With `turn`. Takes the results. 0: a complete copy has the change, and those that failed are candidates;
 * *out_dropped: there were some. */
int gfsi_writer_settle(struct gfs_writer *w, const struct gfsi_write_request *request,
                       const struct gfsi_write_lane *lanes, size_t n, bool *out_dropped,
                       struct gfs_err *err);
/* With `turn`, between two changes. A frame without an answer does no harm beside its own repeats, but must not land after the next
 * change. */
static inline void gfsi_writer_require_fence(struct gfs_writer *w)
{
    w->unfenced = w->unfenced || w->unanswered;
    w->unanswered = false;
}
/* With `mutex`. The masters want the worker to have the file. `begins`: so it was from the begin on. */
void gfsi_writer_add(struct gfs_writer *w, uint64_t worker, bool begins);
/* With `mutex`: the copy's worker is a candidate that has nothing, and that the masters are not to name at once. */
void gfsi_writer_note_failed(struct gfs_writer *w, const struct gfsi_write_copy *copy);
/* With `mutex`: the worker gets the newest ticket. */
void gfsi_writer_renew_copy(struct gfs_writer *w, struct gfsi_write_copy *copy);
/* With `mutex`: these workers have all bytes, and take the place of the grant's. */
void gfsi_writer_replace_copies(struct gfs_writer *w, const uint64_t *workers, size_t n);
/* With `mutex`: gives all references back. */
void gfsi_writer_forget_copies(struct gfs_writer *w);

/* writer_elsewhere.c: with `turn`, when all copies have failed. True: nothing was written to them that counts, and the file
 * begins on other workers. */
bool gfsi_writer_begin_elsewhere(struct gfs_writer *w, int64_t deadline);

/* writer_fill.c: finds out which of those that have failed answer again. */
void gfsi_writer_look_for_former(struct gfs_writer *w);
/* Without a lock: whether the list of workers has one that takes files, and has no copy of this one. */
bool gfsi_writer_has_spare_worker(struct gfs_writer *w);
/* Without a lock. Completes the copies that there are, so that the journal can go on naming them. */
void gfsi_writer_catch_up(struct gfs_writer *w);
/* Without a lock, with a buffer of GFSI_COPY_STEP bytes. */
/* One step towards as many copies as are wanted. False: there is nothing to do at the moment, or without `patient`, a
 * caller keeps the writer busy. */
bool gfsi_writer_fill(struct gfs_writer *w, char *buf, bool patient);
/* All steps. Says so in the log when there are fewer workers than are wanted, and when there are enough again. */
void gfsi_writer_fill_all(struct gfs_writer *w);
/* Whether a sync has more to do: a worker lacks bytes, another one was named, or a copy has been completed
 * since w->completions had this value. */
bool gfsi_writer_lacks(struct gfs_writer *w, uint64_t completions);

/* writer_report.c. `replace`: the answer may name other workers. */
enum gfsi_report {
    GFSI_REPORT_STATE,
    GFSI_REPORT_LENGTH, /* the same, but the masters need not hear at once that the writer is alive */
    GFSI_REPORT_SYNCED, /* as LENGTH, with WriteEntry.syncs_growth */
    GFSI_REPORT_OPENS,
    GFSI_REPORT_REPLACE,
    GFSI_REPORT_CLOSES,
    GFSI_REPORT_LEFT
};
int gfsi_writer_report(struct gfs_writer *w, enum gfsi_report what, int64_t deadline,
                       struct gfs_err *err);
/* Callers hold `turn` and `telling` for minutes, while they wait for room or for the masters. The threads that serve all writers
 * must not wait that long. NULL: not `patient`, and the mutex was not free within 100 ms. */
pthread_mutex_t *gfsi_writer_lock(pthread_mutex_t *mutex, bool patient);
/* gfsi_writer_report for a caller that holds `telling`. */
int gfsi_writer_report_telling(struct gfs_writer *w, enum gfsi_report what, int64_t deadline,
                               struct gfs_err *err);
/* All copies, or with CLOSE those that are complete, have carried out the request. */
int gfsi_writer_finish(struct gfs_writer *w, enum gfs_data_type type, int64_t deadline,
                       struct gfs_err *err);
/* The ticket has expired: a new one. */
int gfsi_writer_renew(struct gfs_writer *w, int64_t deadline, struct gfs_err *err);
/* The copies get a higher session, with which their workers refuse what is left of earlier requests. */
int gfsi_writer_raise_session(struct gfs_writer *w, int64_t deadline, struct gfs_err *err);
/* With `mutex`. `begins`: of a writer that begins. */
int gfsi_writer_take_grant(struct gfs_writer *w, const Goosefs__V1__WriteGrant *grant, bool begins);

/* writer_keep.c: the threads that report for writers which are silent, and fill new copies. */
int gfsi_writers_add(struct gfs_writer *w, struct gfs_err *err);
void gfsi_writers_remove(struct gfs_writer *w);
void gfsi_writer_unref(struct gfs_writer *w);
/* A worker has failed: another one gets the file at once. */
void gfsi_writers_hurry(struct gfs_client *client);

#endif
