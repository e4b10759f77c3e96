/* Files that are open for writing on this machine. All handles of a file share one writer of the backend, and so do
 * reads.
 *
 *               first use                          last handle, or close(2) of a small file
 *   NONE ----------------------> OPENING --> OPEN -----------------------------------------> ENDING --> NONE
 *
 * An entry exists as long as the file has handles or a writer. The writer of a file that is not large also ends when it
 * was not used for a moment: another machine may wait for it. The next change opens another one, which
 * costs journal entries. So the writer of an edit may outlive its last handle (linger.h).
 * The writer of a log that stays open ends at intervals (open_log.h).
 * Whoever needs the writer waits while another thread opens or ends it, so a file has never two, and a
 * read never misses what was written before.
 *
 * A successor goes on with all writers: they are noted in the session memfd, so that what they wrote gets its length
 * at the masters, and an end, also when no request for them comes any more. It opens each again when it is needed, or
 * else after a moment: first come the requests that the predecessor did not answer. A writer whose end times out is
 * taken over in the same way by the next request, because the masters may have an earlier length.
 *
 * Thread: any; one more ends what is not used. */
#ifndef GFSI_FUSE_WRITER_H
#define GFSI_FUSE_WRITER_H

#include "inode/pages.h"
#include "inode/readers.h"
#include "write/open_log.h"

#define GFSI_WRITERS_MAX GFS_SESSION_WRITERS_MAX /* beyond: BUSY */

enum gfsi_fuse_writer_state {
    GFSI_WRITER_NONE,
    GFSI_WRITER_OPENING,
    GFSI_WRITER_OPEN,
    GFSI_WRITER_ENDING,
};

struct gfsi_fuse_writer {
    struct gfsi_fuse_inode *inode;
    TAILQ_ENTRY(gfsi_fuse_writer) link;
    uint64_t node;
    enum gfsi_fuse_writer_state state;
    struct gfs_fuse_attr attr; /* as it was opened; valid while it is open */
    void *writer;              /* the backend's, while it is open */
    bool inherited;    /* a predecessor had it open: NONE, but there is something to go on with */
    bool timed_out;    /* ... or this process had; `attr` is as of the failed end */
    bool closing;      /* an end is in flight, or was when a predecessor was killed */
    bool has_task;     /* in the closer's queue */
    bool through;      /* close(2) waits until the origin has what the last writer wrote */
    bool save_at_link; /* it was synced into memory while it had no name */
    bool changed;      /* something was written, and perhaps the masters have not heard of it */
    bool dated;        /* ... and then the file's date was set */
    bool in_doubt;     /* a writer's end has failed, perhaps without a loss */
    bool lost; /* each fsync(2) and close(2) fails, since the first close may be a child's ... */
    uint64_t last_harmed;   /* ... for handles up to this serial */
    uint64_t newest_handle; /* UINT64_MAX: a predecessor's, whose serial is unknown */
    uint64_t changes;
    size_t handles;         /* that may write */
    bool mappable;          /* one of them has had O_RDWR, or is a predecessor's */
    bool overwrites;        /* ... has lacked O_APPEND, or is a predecessor's */
    size_t uses;            /* at this moment */
    int64_t gated_until;    /* a thread waits for the last use, so further ones wait */
    int64_t used;           /* last, monotonic ns */
    int64_t began;          /* when the writer was opened */
    int64_t linger_until;   /* 0: it has not lingered */
    int64_t retry_at;       /* after a failed takeover */
    int64_t pages_retry_at; /* until then, mapped pages get `pages_error`: see refused.h */
    int pages_error;
    bool size_untold;       /* a writer began with another size than the kernel had */
    int64_t rollback_until; /* a truncation by the kernel may follow: see refused.h */
    /* Changed under `buffering`; read under the table's lock, when the writer has no use. */
    struct gfsi_fuse_write_pattern pattern;
    struct gfs_session_writer *note;
    /* In the session memfd, or else `own_acked`. Under `buffering` while the writer is open. */
    struct gfs_session_acked *acked;
    struct gfs_session_acked own_acked;

    /* write_buffer.c. Under `buffering`, which is taken before the table's lock. */
    pthread_mutex_t buffering;
    struct gfs_session_buffer *buffer; /* NULL: the backend has all bytes */
    uint64_t buffered_end;             /* offset behind the buffer's bytes, or 0 */
    bool refused;                      /* by the backend, at the last try */
    int64_t refused_pause;             /* from then ... */
    int64_t refused_until;             /* ... until the next try in the background */
    uint64_t wrote_to;                 /* where the last write ended ... */
    int64_t wrote_at;                  /* ... and when, monotonic ns; 0: there was none */
};

/* Ends all writers and their threads. May be repeated. */
void gfsi_fuse_writers_end(struct gfsi_fuse_inodes *t);

/* The nodes that have a writer, and their number. Files in use come last. */
size_t gfsi_fuse_writers_list(struct gfsi_fuse_inodes *t, uint64_t out[GFSI_WRITERS_MAX]);

/* Goes on with what is noted in the session memfd, and notes there from now on. Before any other use. */
int gfsi_fuse_writers_adopt(struct gfsi_fuse_inodes *t, struct gfs_session_writer *notes);

/* The file's writer if it has one, else NULL. Each get, open and add needs a put. */
struct gfsi_fuse_writer *gfsi_fuse_writer_get(struct gfsi_fuse_inodes *t, uint64_t node);
/* The same, and opens it when there is none. `keep`: as for the backend's `open`. */
int gfsi_fuse_writer_open(struct gfsi_fuse_inodes *t, uint64_t node, uint64_t keep,
                          struct gfsi_fuse_writer **out);
/* The same with all bytes, for pages of a shared mapping. msync(2) and exit wait for each of their requests, so these share
 * one timeout. */
int gfsi_fuse_writer_open_for_pages(struct gfsi_fuse_inodes *t, uint64_t node,
                                    struct gfsi_fuse_writer **out);
/* A place in the table, before a file is made: a create that fails afterwards would leave its file behind. */
int gfsi_fuse_writer_reserve(struct gfsi_fuse_inodes *t);
void gfsi_fuse_writer_unreserve(struct gfsi_fuse_inodes *t);
/* Takes the writer of a file that was just made, and its reservation. ECHANGED: another writer here has
 * written and closed the file since `attr`. */
int gfsi_fuse_writer_add(struct gfsi_fuse_inodes *t, const struct gfs_fuse_attr *attr, void *writer,
                         struct gfsi_fuse_writer **out);
void gfsi_fuse_writer_put(struct gfsi_fuse_inodes *t, struct gfsi_fuse_writer *w);

/* The size that the kernel was told of a file without a writer here. Else UINT64_MAX. */
uint64_t gfsi_fuse_writer_size_before(struct gfsi_fuse_inodes *t, uint64_t node);

/* Whether the file may have a shared mapping that can be written, which takes a handle of O_RDWR. */
bool gfsi_fuse_writer_may_be_mapped(struct gfsi_fuse_inodes *t, uint64_t node);

/* One handle more or less; it needs no writer. With the last one the writer ends. `again`: the request was served
 * before, perhaps. Later handles have a higher `serial`. `flags`: of open(2). */
int gfsi_fuse_writer_hold(struct gfsi_fuse_inodes *t, uint64_t node, uint64_t serial, int flags,
                          bool again);
int gfsi_fuse_writer_release(struct gfsi_fuse_inodes *t, uint64_t node);
/* A write has come through this handle, so at least one is open. Without a handle, nobody would hear of a loss. */
void gfsi_fuse_writer_see_handle(struct gfsi_fuse_inodes *t, struct gfsi_fuse_writer *w,
                                 uint64_t serial);
/* Ends the writer now if no handle has it: the file was changed by its path. */
int gfsi_fuse_writer_finish(struct gfsi_fuse_inodes *t, uint64_t node);

/* Ends the writer, whoever has the file open: another machine may write it next. The next write opens another one. */
int gfsi_fuse_writer_yield(struct gfsi_fuse_inodes *t, uint64_t node);

/* close(2) of one handle. True: it was the only one of a small file, or the origin has to have the file at close(2),
 * and the writer has ended with *out_rc. A handle that lives on, because it was inherited, opens another one with its
 * next write. *out_through: the caller has to wait for the origin, whether there was a writer or not.
 * False with GFS_ETIMEOUT in *out_rc: the writer had to end for that, and has stayed in use. */
bool gfsi_fuse_writer_end_early(struct gfsi_fuse_inodes *t, uint64_t node, int *out_rc,
                                bool *out_through);

/* After gfsi_fuse_writer_get() has returned NULL: whether a takeover has failed, so that the backend's file may lack changes. */
bool gfsi_fuse_writer_awaits_takeover(struct gfsi_fuse_inodes *t, uint64_t node);

/* For fsync(2) and close(2). A writer also ends, or is taken over from a predecessor, when no program waits for the result.
 * GFS_EIO: bytes were lost then, or the takeover has not succeeded yet. Also once if bytes may be lost. As on Linux, a handle
 * that was opened after the loss gets the error only if no other has got it. */
int gfsi_fuse_writer_take_lost(struct gfsi_fuse_inodes *t, uint64_t node, uint64_t serial);
/* The same for a handle that only reads, which leaves the one-time error to a writer. */
int gfsi_fuse_writer_peek_lost(struct gfsi_fuse_inodes *t, uint64_t node, uint64_t serial);

/* Before something is written, or after the date was set (`date`): a successor has to tell the masters. */
void gfsi_fuse_writer_changes(struct gfsi_fuse_inodes *t, struct gfsi_fuse_writer *w, bool date);
/* The number to pass to gfsi_fuse_writer_reported. UINT64_MAX while another thread may be in the middle of a change. */
uint64_t gfsi_fuse_writer_done_changes(struct gfsi_fuse_inodes *t,
                                       const struct gfsi_fuse_writer *w);
/* The masters know of all changes up to this number. */
void gfsi_fuse_writer_reported(struct gfsi_fuse_inodes *t, struct gfsi_fuse_writer *w,
                               uint64_t changes);

/* The origin takes no file without a name, so what fsync(2) owes to one is left to its link(2). */
void gfsi_fuse_writer_save_at_link(struct gfsi_fuse_inodes *t, uint64_t node);
bool gfsi_fuse_writer_is_saved_at_link(struct gfsi_fuse_inodes *t, uint64_t node);

/* ---- write_attr.c --------------------------------------------------------------------------- */

/* Its permissions and owner are other ones now. */
void gfsi_fuse_writer_changed(struct gfsi_fuse_inodes *t, struct gfsi_fuse_writer *w,
                              const struct gfs_fuse_attr *attr);
/* The attributes of a file that has a writer here. */
bool gfsi_fuse_writer_attr(struct gfsi_fuse_inodes *t, uint64_t node, struct gfs_fuse_attr *out);
/* What the backend has said of a file may be older than what its writer here has, or had. */
void gfsi_fuse_writer_overlay(struct gfsi_fuse_inodes *t, struct gfs_fuse_attr *attr);
/* The kernel gets these attributes, which the backend has just told. The size is raised to what a predecessor has acknowledged. */
void gfsi_fuse_writer_told(struct gfsi_fuse_inodes *t, struct gfs_fuse_attr *attr);

/* Waits until a writer that is being opened here has begun, or a second if that waits for another machine. */
void gfsi_fuse_writer_wait_begun(struct gfsi_fuse_inodes *t, uint64_t node);
#endif
