/* Inside the FUSE server. */
#ifndef GFSI_FUSE_PRIV_H
#define GFSI_FUSE_PRIV_H

#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include <gfs/base/err.h>
#include <gfs/base/metrics.h>
#include <gfs/base/spin.h>
#include <gfs/fuse/server.h>
#include <gfs/mounter/session.h>

#include "device/kernel.h"
#include "device/libfuse.h"
#include "device/reply_bufs.h"
#include "device/serial.h"
#include "device/set_aside.h"
#include "inode/dir_nodes.h"
#include "inode/dir_table.h"
#include "inode/judged.h"
#include "inode/opens.h"
#include "inode/pages.h"
#include "inode/readers.h"
#include "inode/removed.h"
#include "inode/tombstone.h"
#include "locks/lock_owners.h"
#include "locks/lock_waits.h"
#include "locks/locks.h"
#include "ops/sent_back.h"
#include "write/writer.h"

struct gfsi_fuse_op_metrics {
    struct gfs_metric *seconds;
    struct gfs_metric *errors;
};

/* skip_open.c */
#define GFSI_SKIP_PLACES 1021
struct gfsi_fuse_skip {
    struct gfs_session_skip *kept; /* in the session, or: */
    struct gfs_session_skip own;
    atomic_ullong opens;                  /* that this process has watched */
    atomic_uint files;                    /* ... of so many files */
    atomic_bool opened[GFSI_SKIP_PLACES]; /* by node */
    atomic_llong due; /* when OPEN gets ENOSYS, monotonic ns; 0: there were too few */
};

struct gfsi_fuse_worker;

struct gfs_fuse {
    struct gfs_fuse_config config;
    struct fuse_session *session;
    uint32_t first_request;    /* ids in the logs are counted from here: random */
    struct gfs_session *state; /* the keeper's memfd, NULL on our own */
    bool replaying;            /* the next read by the library is the recorded INIT */
    bool swallow;              /* ... whose reply the kernel has already */
    bool use_slots;            /* no FUSE_NOTIFY_RESEND: requests are kept in the memfd */
    int start_error;           /* of the replay, errno */
    char *mountpoint;          /* our own mount */
    int wake_fd;               /* eventfd: the last worker has ended */
    atomic_uint workers;       /* running */
    atomic_llong quiet_until;  /* no error is logged before, monotonic ns */
    struct gfsi_fuse_inodes inodes;
    struct gfsi_fuse_dir_table dirs;
    struct gfsi_fuse_dir_nodes dir_nodes;
    struct gfsi_fuse_sent_back sent_back;
    struct gfsi_fuse_skip skip;
    bool passthrough;              /* negotiated */
    struct gfsi_fuse_locks *locks; /* NULL: the kernel keeps them */
    struct gfsi_fuse_lock_owners lock_owners;
    struct gfsi_fuse_set_aside set_aside;
    struct gfs_session_gathered *gathered; /* in the memfd; NULL: each change goes out at once */
    struct gfsi_fuse_removed *removed;
    atomic_uint notifying;           /* page_notify.c */
    atomic_bool shutting_down;       /* new requests get ENOTCONN */
    atomic_uint forgets;             /* calls of gfs_fuse_forget */
    bool splice;                     /* replies may come straight from a worker's file */
    struct gfsi_fuse_worker *pool;   /* GFS_FUSE_THREADS_MAX */
    pthread_mutex_t pool_mutex;      /* of starting, parking and resuming threads */
    struct gfsi_fuse_worker *parked; /* a stack, under pool_mutex */
    atomic_llong short_at;           /* when no thread was left to read the device, monotonic ns */
    atomic_uint pool_started;
    struct gfsi_fuse_serial serial;
    struct gfs_ticker *standby; /* NULL: the pool serves serial streams as any other load */
    /* Under pool_mutex: when the device was last left to the standby; 0: the standby is idle. */
    int64_t unattended_at;
    atomic_uint awaited;           /* requests being served whose callers wait for the reply */
    struct gfsi_fuse_drain *drain; /* NULL: the kernel resends requests, or there is no keeper */
    atomic_uint recovering;        /* threads that have not served a predecessor's requests yet */
    struct gfs_spin spin;          /* for the next request */
    atomic_uint waiting;           /* threads that wait for a request */
    int interrupt_fd;              /* eventfd: a reader was interrupted */
    pthread_mutex_t backing_mutex; /* of the workers' backing_ fields */
    pthread_cond_t backing_cond;
    struct gfsi_fuse_reply_bufs reply_bufs;
    struct gfs_metrics *metrics; /* the configured one, or: */
    struct gfs_metrics *own_metrics;
    struct gfsi_fuse_op_metrics op_metrics[FUSE_OPS_MAX];
    struct gfs_metric *read_bytes;
    struct gfs_metric *written_bytes;
    struct gfs_metric *resent;
    struct gfs_metric *passthrough_opens;
    struct gfs_metric *passthrough_bytes;
    struct gfs_metric *spliced_bytes;
    struct gfs_metric *interrupts;
};

/* write_order.c: the WRITE that a thread serves. */
struct gfsi_fuse_write_range {
    pthread_mutex_t mutex; /* held until the backend or a write buffer has the bytes */
    _Atomic uint64_t node; /* 0: none */
    _Atomic uint64_t from, to;
};

/* file_reply.c */
struct gfsi_fuse_reply_pipe {
    int fds[2];
    bool is_open;
    size_t size;    /* that the kernel has granted */
    size_t refused; /* the smallest size that the kernel has not granted; 0: none */
};

/* One of the pool's threads; also what the library's I/O hooks find their slot by. */
struct gfsi_fuse_worker {
    struct gfs_fuse *fuse;
    pthread_t thread;
    unsigned index;
    struct gfs_session_slot *slot; /* that has the request; NULL if the kernel resends */
    bool again;                    /* the request being served was served before, perhaps */
    atomic_llong since;            /* when it was read, monotonic ns; 0: none is being served */
    char *locked; /* the request buffer, once its pages were to be locked in memory */
    size_t locked_size;
    int64_t touched; /* when they were written to, monotonic ns */
    bool parked;     /* under the pool's mutex, as are the next two */
    struct gfsi_fuse_worker *next_parked;
    pthread_cond_t resumed;
    bool expected;             /* `waiting` has counted it since it was resumed or added */
    bool awaited;              /* its request counts in the server's `awaited` */
    pthread_mutex_t releasing; /* held while it serves a RELEASE ... */
    atomic_ullong released;    /* ... of this node; else 0 */
    uint32_t op;               /* the request: its operation code and node */
    uint64_t node;
    int error;               /* the answer's errno, or 0 and: */
    uint64_t result;         /* bytes, or the node or version that was found */
    uint32_t caller;         /* the process that waits for it */
    uint32_t uid;            /* ... and its user */
    bool by_handle;          /* the caller was judged when it opened the file */
    bool back;               /* its open(2) was sent back once: see sent_back.h */
    bool clears;             /* the set-user-ID and set-group-ID bits (clear_rights.c) */
    uint32_t changes;        /* that the backend was asked for */
    const char *served;      /* where the bytes come from: "copied" ...; NULL: there are none */
    pthread_mutex_t telling; /* held while the kernel gets something that it may believe */
    struct gfsi_fuse_write_range writing;
    struct gfsi_fuse_reply_pipe pipe;
    atomic_ullong pinned_node, pinned_size; /* gfsi_fuse_pin_size(); node 0: none */
    uint32_t backing_seq;
    uint32_t backing_ticket; /* of the keeper's answer it waits for; 0: none */
    int backing_answer;      /* 0: not yet */

    _Atomic uint64_t unique;      /* the kernel's number of the request it has; 0: none */
    _Atomic uint64_t interrupted; /* the request whose caller got a signal */
    _Atomic uint64_t abandonable; /* the latest request that changes nothing */
    bool cancellable, cancelled;  /* its wait for another machine's writer */
};

/* worker.c: the calling thread's, NULL outside the pool. */
struct gfsi_fuse_worker *gfsi_fuse_worker_self(void);
int gfsi_fuse_pool_start(struct gfs_fuse *fuse, struct gfs_err *err);
void gfsi_fuse_pool_join(struct gfs_fuse *fuse);
/* Any thread, just before it replies to a request. */
void gfsi_fuse_pool_before_reply(uint64_t unique);
/* How many requests are being served; *out_oldest_ns: for how long the oldest of them. Any thread.
 */
unsigned gfsi_fuse_pool_load(const struct gfs_fuse *fuse, int64_t *out_oldest_ns);

/* shutdown.c. For a pool thread that has ended; the first one closes the open files. */
void gfsi_fuse_shutdown_if_disconnected(struct gfs_fuse *fuse);
/* Main thread, while the pool still serves. Ends the process if the files are not closed within 20 s. */
void gfsi_fuse_shutdown_now(struct gfs_fuse *fuse);
/* True when the request comes during the shutdown: then it has got ENOTCONN. */
bool gfsi_fuse_shutdown_refuses(struct gfs_fuse *fuse, const struct fuse_buf *buf);

/* interrupt.c. True when the request is an interrupt: then it has been answered. */
bool gfsi_fuse_interrupt_take(struct gfs_fuse *fuse, const struct fuse_buf *buf);
/* The calling thread's request changes nothing, so it may go on after its caller has got EINTR. */
void gfsi_fuse_interrupt_allow(void);
/* Main thread: answers the requests that have waited long enough. Milliseconds to the next look, or
 * -1. */
int gfsi_fuse_interrupt_look(struct gfs_fuse *fuse);

/* ops_sync.c */
void gfsi_fuse_op_flush(fuse_req_t req, fuse_ino_t node, struct fuse_file_info *fi);
void gfsi_fuse_op_fsyncdir(fuse_req_t req, fuse_ino_t node, int datasync,
                           struct fuse_file_info *fi);
void gfsi_fuse_op_fsync(fuse_req_t req, fuse_ino_t node, int datasync, struct fuse_file_info *fi);
int gfsi_fuse_sync(struct gfs_fuse *fuse, fuse_ino_t node, uint64_t handle); /* as fsync(2) */
int gfsi_fuse_wait_for_origin(struct gfs_fuse *fuse, fuse_ino_t node);
/* Makes a file durable that no worker has on a disk: returns when the origin has it. One without a name is saved by its link(2). */
int gfsi_fuse_save(struct gfs_fuse *fuse, fuse_ino_t node);

/* stat_file.c: each answers and returns true when it is the file of statistics that is meant. */
#define GFSI_STAT_NAME ".goosefs.stat"
#define GFSI_STAT_INO  (UINT64_MAX - 1) /* no inode has it: they are counted from 1 */
bool gfsi_fuse_stat_lookup(fuse_req_t req, fuse_ino_t parent, const char *name);
bool gfsi_fuse_stat_getattr(fuse_req_t req, fuse_ino_t node);
bool gfsi_fuse_stat_is(const struct gfs_fuse *fuse, fuse_ino_t node); /* only tells */
size_t gfsi_fuse_stat_length(fuse_ino_t node);
bool gfsi_fuse_stat_open(fuse_req_t req, fuse_ino_t node, struct fuse_file_info *fi);
bool gfsi_fuse_stat_read(struct gfs_fuse *fuse, fuse_req_t req, fuse_ino_t node, size_t size,
                         off_t off);
bool gfsi_fuse_stat_release(fuse_req_t req, fuse_ino_t node);

/* skip_open.c: whether the kernel opens files without a request. Any thread. */
void gfsi_fuse_skip_start(struct gfs_fuse *fuse, const struct fuse_conn_info *conn); /* at INIT */
bool gfsi_fuse_skips_open(const struct gfs_fuse *fuse);
/* Counts an OPEN. True: its answer is ENOSYS. */
bool gfsi_fuse_skip_this_open(struct gfs_fuse *fuse, uint64_t node);
/* The mount keeps OPEN for ever. False: it is too late for that. */
bool gfsi_fuse_skip_forgo(struct gfs_fuse *fuse, const char *reason);
/* The same, if this is a file that needs OPEN. */
void gfsi_fuse_skip_saw(struct gfs_fuse *fuse, const struct gfs_fuse_attr *attr);
/* True: attributes of files must run out, after *inout_attr_ns, which may have become a little longer. */
bool gfsi_fuse_skip_limits(const struct gfs_fuse *fuse, int64_t *inout_attr_ns);

/* channel.c: the inherited device. */
int gfsi_fuse_channel_open(struct gfs_fuse *fuse, struct gfs_err *err);
/* The INIT exchange, recorded or live; afterwards requests can be served. */
int gfsi_fuse_channel_handshake(struct gfs_fuse *fuse, struct gfs_err *err);
/* Did the mount's first client negotiate this? `fallback` when this is the first. */
bool gfsi_fuse_channel_negotiated(const struct gfs_fuse *fuse, uint64_t flag, bool fallback);
/* Executes again what a predecessor left in the slots that fall to this worker. */
void gfsi_fuse_channel_recover_slots(struct gfsi_fuse_worker *w);
/* The same for those that waited for a lock. By one thread, after its slots. */
void gfsi_fuse_channel_recover_set_aside(struct gfsi_fuse_worker *w);
/* Between two requests: frees the pages of the calling thread's request buffer. */
void gfsi_fuse_channel_release_buffer(struct gfsi_fuse_worker *w);
/* Sends a whole reply from a pipe, past the library. */
bool gfsi_fuse_channel_splice(struct gfs_fuse *fuse, int pipe, const struct fuse_out_header *h);
/* Answers with an errno, past the library and the slots. False: the request has been answered before. */
bool gfsi_fuse_channel_refuse(const struct gfs_fuse *fuse, uint64_t unique, int error);

/* page_notify.c: the caller's request must hold no page of the node. `length` 0: to the end. Returns 0 or -errno. */
int gfsi_fuse_notify_drop_pages(struct gfs_fuse *fuse, fuse_ino_t node, uint64_t offset,
                                uint64_t length);
/* Takes no kernel lock, so any request may call it. */
void gfsi_fuse_notify_drop_attributes(struct gfs_fuse *fuse, fuse_ino_t node);
/* Raises the kernel's length of a file, by storing the `last` byte. */
int gfsi_fuse_notify_length(struct gfs_fuse *fuse, fuse_ino_t node, uint64_t length, char last);
/* Count as a notification in flight: around a reply that notifications must follow. */
void gfsi_fuse_notify_hold(struct gfs_fuse *fuse);
void gfsi_fuse_notify_release(struct gfs_fuse *fuse);
/* Whether a notification after a WRITE's reply must be left out. The program's next WRITE may hold the page that it waits for,
 * and so on, until no thread is left to answer that WRITE. */
bool gfsi_fuse_notify_is_crowded(const struct gfs_fuse *fuse);
unsigned gfsi_fuse_notify_in_flight(const struct gfs_fuse *fuse);
/* True: none is in flight, and later ones never return, so the process must end now. */
bool gfsi_fuse_notify_stop_if_idle(struct gfs_fuse *fuse);

/* control.c: the keeper. */
void gfsi_fuse_control_send(uint16_t type, int status, uint64_t value, const char *text);
/* One message: answers it. False when the keeper has gone. */
bool gfsi_fuse_control_receive(struct gfs_fuse *fuse);

/* backing.c: the backing id (> 0) of node `node`, made from `fd`, which stays the caller's. */
int gfsi_fuse_backing_open(struct gfs_fuse *fuse, uint64_t node, int fd);
void gfsi_fuse_backing_close(struct gfs_fuse *fuse, uint64_t node, uint32_t id);
void gfsi_fuse_backing_answered(struct gfs_fuse *fuse, const struct gfs_control_msg *msg);

/* ops_*.c */
extern const struct fuse_lowlevel_ops gfsi_fuse_ops;
void gfsi_fuse_op_init(void *userdata, struct fuse_conn_info *conn);
void gfsi_fuse_op_lookup(fuse_req_t req, fuse_ino_t parent, const char *name);
void gfsi_fuse_op_getattr(fuse_req_t req, fuse_ino_t node, struct fuse_file_info *fi);
/* Of a node without a writer here. A former version is known as long as it is open. */
int gfsi_fuse_present_attr(struct gfs_fuse *fuse, uint64_t node, struct gfs_fuse_attr *out);
void gfsi_fuse_op_access(fuse_req_t req, fuse_ino_t ino, int mask);
void gfsi_fuse_op_statfs(fuse_req_t req, fuse_ino_t node);
void gfsi_fuse_op_open(fuse_req_t req, fuse_ino_t node, struct fuse_file_info *fi);
void gfsi_fuse_op_read(fuse_req_t req, fuse_ino_t node, size_t size, off_t off,
                       struct fuse_file_info *fi);
void gfsi_fuse_op_lseek(fuse_req_t req, fuse_ino_t node, off_t off, int whence,
                        struct fuse_file_info *fi);
void gfsi_fuse_op_release(fuse_req_t req, fuse_ino_t node, struct fuse_file_info *fi);
void gfsi_fuse_op_opendir(fuse_req_t req, fuse_ino_t node, struct fuse_file_info *fi);
void gfsi_fuse_op_readdir(fuse_req_t req, fuse_ino_t node, size_t size, off_t off,
                          struct fuse_file_info *fi);
void gfsi_fuse_op_readdirplus(fuse_req_t req, fuse_ino_t node, size_t size, off_t off,
                              struct fuse_file_info *fi);
void gfsi_fuse_op_releasedir(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi);

/* ops_write.c, ops_change.c, ops_remove.c: for backends that can write. */
extern const struct fuse_lowlevel_ops gfsi_fuse_write_ops;
bool gfsi_fuse_handle_writes(uint64_t handle);
bool gfsi_fuse_handle_writes_pages(uint64_t handle); /* ... and uses the page cache */
uint64_t gfsi_fuse_handle_serial(uint64_t handle);   /* later opens have higher ones */
int gfsi_fuse_change_attr(struct gfs_fuse *fuse, uint64_t node,
                          const struct gfs_fuse_change *change);
/* Others than size and date of a file that may be open here. */
void gfsi_fuse_attr_changed(struct gfs_fuse *fuse, const struct gfs_fuse_attr *attr);
int gfsi_fuse_open_writer(struct gfs_fuse *fuse, fuse_ino_t node, struct fuse_file_info *fi);
/* Makes a handle for writing. `w`: the file's writer, which is given back, or NULL: the first change opens one.
 * `version`: of which the kernel may keep pages, or 0. */
int gfsi_fuse_fill_handle(struct gfs_fuse *fuse, uint64_t node, struct gfsi_fuse_writer *w,
                          uint64_t version, struct fuse_file_info *fi);
/* Answers and returns true when the file has a writer. */
bool gfsi_fuse_read_written(fuse_req_t req, fuse_ino_t node, size_t size, off_t off);
void gfsi_fuse_release_writer(struct gfs_fuse *fuse, uint64_t node);
/* Answers and returns true when a client may not give this name. */
bool gfsi_fuse_refuse_name(fuse_req_t req, const char *name);
/* False: the file does not have its hidden name yet, or is in use beyond the caller's `handles`. */
bool gfsi_fuse_remove_hidden(struct gfs_fuse *fuse, uint64_t node, uint64_t dir, uint32_t handles);
void gfsi_fuse_op_forget(fuse_req_t req, fuse_ino_t ino, uint64_t lookups);
void gfsi_fuse_op_create(fuse_req_t req, fuse_ino_t parent, const char *name, mode_t mode,
                         struct fuse_file_info *fi);
void gfsi_fuse_op_write(fuse_req_t req, fuse_ino_t node, const char *buf, size_t size, off_t off,
                        struct fuse_file_info *fi);
void gfsi_fuse_op_fallocate(fuse_req_t req, fuse_ino_t node, int mode, off_t offset, off_t length,
                            struct fuse_file_info *fi);
void gfsi_fuse_op_setattr(fuse_req_t req, fuse_ino_t node, struct stat *st, int to_set,
                          struct fuse_file_info *fi);
void gfsi_fuse_op_mkdir(fuse_req_t req, fuse_ino_t parent, const char *name, mode_t mode);
void gfsi_fuse_op_symlink(fuse_req_t req, const char *link, fuse_ino_t parent, const char *name);
void gfsi_fuse_op_mknod(fuse_req_t req, fuse_ino_t parent, const char *name, mode_t mode,
                        dev_t device);
void gfsi_fuse_op_readlink(fuse_req_t req, fuse_ino_t node);
void gfsi_fuse_op_unlink(fuse_req_t req, fuse_ino_t parent, const char *name);
void gfsi_fuse_op_rmdir(fuse_req_t req, fuse_ino_t parent, const char *name);
void gfsi_fuse_op_rename(fuse_req_t req, fuse_ino_t parent, const char *name, fuse_ino_t to_parent,
                         const char *to_name, unsigned int flags);
void gfsi_fuse_op_link(fuse_req_t req, fuse_ino_t node, fuse_ino_t parent, const char *name);
void gfsi_fuse_op_setxattr(fuse_req_t req, fuse_ino_t node, const char *name, const char *value,
                           size_t size, int flags);
void gfsi_fuse_op_removexattr(fuse_req_t req, fuse_ino_t node, const char *name);
void gfsi_fuse_op_getxattr(fuse_req_t req, fuse_ino_t node, const char *name, size_t size);
void gfsi_fuse_op_listxattr(fuse_req_t req, fuse_ino_t node, size_t size);

/* write_order.c: around the calling thread's WRITE, and before a READ. */
void gfsi_fuse_write_begins(uint64_t node, uint64_t offset, size_t size);
void gfsi_fuse_write_ends(void);
void gfsi_fuse_await_writes(struct gfs_fuse *fuse, uint64_t node, uint64_t offset, size_t size);
/* The kernel ignores a node's new size while a request may change it. So it keeps `size` until the calling thread's request is
 * answered, which would hide another machine's appends from cached reads. UINT64_MAX: the size is unknown or correct. */
void gfsi_fuse_pin_size(uint64_t node, uint64_t size);
bool gfsi_fuse_pinned_size(struct gfs_fuse *fuse, uint64_t node, uint64_t *out);

/* release_order.c: around a RELEASE; and a short wait for the node's that are being served. */
void gfsi_fuse_release_begins(uint64_t node);
void gfsi_fuse_release_ends(void);
void gfsi_fuse_await_releases(struct gfs_fuse *fuse, uint64_t node);

/* ops_lock.c */
void gfsi_fuse_op_getlk(fuse_req_t req, fuse_ino_t node, struct fuse_file_info *fi,
                        struct flock *lock);
void gfsi_fuse_op_setlk(fuse_req_t req, fuse_ino_t node, struct fuse_file_info *fi,
                        struct flock *range, int sleep);
void gfsi_fuse_op_flock(fuse_req_t req, fuse_ino_t node, struct fuse_file_info *fi, int op);
/* A process closes a file; the last handle of an open(2) goes. */
void gfsi_fuse_unlock_closed(struct gfs_fuse *fuse, fuse_ino_t node,
                             const struct fuse_file_info *fi);
void gfsi_fuse_unlock_released(struct gfs_fuse *fuse, fuse_ino_t node,
                               const struct fuse_file_info *fi);

/* ---- ops_file.c ---- */

/* For the OPEN or CREATE that this thread serves, on a mount that can be written: each open file has a number of its own. */
uint64_t gfsi_fuse_new_handle(enum gfsi_fuse_io_mode mode);

/* read(2) asks for the length when it comes to the file's end; fstat(2) asks without a handle. If the file was rewritten, the
 * reader's version ends where it did: the length in *inout becomes that one, and true is returned. */
bool gfsi_fuse_reads_former(struct gfs_fuse *fuse, const struct fuse_file_info *fi,
                            struct gfs_fuse_attr *inout);

/* Whether the kernel may keep its pages of the file, which is of this version now, or is being written elsewhere. */
bool gfsi_fuse_keeps_pages(struct gfs_fuse *fuse, uint64_t node, uint64_t version, uint64_t handle,
                           bool elsewhere);
/* One more or less open file of the node. The last one of a removed file also removes its hidden name. */
enum gfsi_fuse_io_mode gfsi_fuse_count_cached(struct gfs_fuse *fuse, uint64_t node);
void gfsi_fuse_leave_mode(struct gfs_fuse *fuse, uint64_t node, enum gfsi_fuse_io_mode mode);

/* counted.c: whether a predecessor has counted the request that this thread serves; and that it has been. */
void gfsi_fuse_counted_recall(struct gfs_fuse *fuse); /* before the first request */
bool gfsi_fuse_was_counted(const struct gfs_fuse *fuse);
void gfsi_fuse_note_counted(struct gfs_fuse *fuse);
/* Where this thread's append keeps its offset until the reply: in the session, or in *spare without a keeper. It begins with a
 * predecessor's offset, or with GFSI_APPEND_UNPLACED. */
uint64_t *gfsi_fuse_note_append(struct gfs_fuse *fuse, uint64_t *spare);
#define GFSI_APPEND_UNPLACED UINT64_MAX /* no byte has been written */

/* append.c. `noted`: from gfsi_fuse_note_append(). Afterwards it says where the bytes are. */
int gfsi_fuse_append(struct gfs_fuse *fuse, struct gfsi_fuse_writer *w, const char *buf,
                     size_t size, uint64_t *noted);

/* The backend's number of a node: the kernel's for the root is always 1, and it may have others for directories. */
uint64_t gfsi_fuse_backend_node(const struct gfs_fuse *fuse, fuse_ino_t node);
/* The kernel's number of anything but a directory, and st_ino of all. */
fuse_ino_t gfsi_fuse_kernel_node(const struct gfs_fuse *fuse, uint64_t node);
void gfsi_fuse_stat_from_attr(const struct gfs_fuse *fuse, const struct gfs_fuse_attr *attr,
                              struct stat *out);
/* For an answer to the kernel, which will judge by it who may do what. */
void gfsi_fuse_entry_from_attr(struct gfs_fuse *fuse, const struct gfs_fuse_attr *attr,
                               struct fuse_entry_param *out);
double gfsi_fuse_seconds(int64_t ns);

/* clear_rights.c: whether a request clears the set-user-ID and set-group-ID bits of its file. */
bool gfsi_fuse_request_clears(uint32_t op, const struct fuse_buf *buf);
/* Does so, if the request that this thread serves does. */
void gfsi_fuse_clear_rights(struct gfs_fuse *fuse, uint64_t node, struct gfsi_fuse_writer *w);
/* Adds that to a change which clears them. */
void gfsi_fuse_clear_with(struct gfs_fuse *fuse, uint64_t node, struct gfs_fuse_change *change);

/* tell.c: answers that the kernel may believe for a while. */
/* For how long the kernel believes the name of a file. */
int64_t gfsi_fuse_file_name_ns(const struct gfs_fuse *fuse);
/* Gives the entry of a directory one of its nodes (inode/dir_nodes.h). */
void gfsi_fuse_entry_set_node(struct gfs_fuse *fuse, struct fuse_entry_param *entry,
                              fuse_ino_t node);
/* Returns when the kernel has nothing cached under a directory's other nodes. Any other node returns at once. */
void gfsi_fuse_before_change(struct gfs_fuse *fuse, fuse_ino_t node);
/* `moves`: gfsi_fuse_dir_nodes_moves() before the name was looked up. */
void gfsi_fuse_reply_entry(fuse_req_t req, fuse_ino_t parent, const char *name,
                           const struct gfs_fuse_attr *attr, uint64_t moves);
int gfsi_fuse_reply_create(fuse_req_t req, const struct gfs_fuse_attr *attr,
                           const struct fuse_file_info *fi, bool hidden);
/* `hidden`, here and above: the node has no name. */
void gfsi_fuse_reply_attr(fuse_req_t req, const struct gfs_fuse_attr *attr, bool hidden);
/* What a predecessor told the kernel, but for the attributes of directories that processes are in. */
void gfsi_fuse_forget_predecessor(struct gfs_fuse *fuse);
/* Entries that were made since `forgets` was this. */
void gfsi_fuse_reply_entries(fuse_req_t req, char *buf, size_t size, unsigned forgets);

/* request.c: serves one request on the worker's own thread. */
void gfsi_fuse_serve_request(struct gfsi_fuse_worker *w, const struct fuse_buf *buf);
/* Replies with the errno of `code`, counts and (not too often) logs it. */
void gfsi_fuse_reply_error(fuse_req_t req, int code);
void gfsi_fuse_reply_result(fuse_req_t req, int rc);   /* 0, or an error */
void gfsi_fuse_reply_errno(fuse_req_t req, int error); /* 0: success */
/* A backend has answered GFS_ESTALE to a change of this node of the kernel, which then asks for its attributes. */
void gfsi_fuse_renew(struct gfs_fuse *fuse, fuse_ino_t node);
/* After GFS_ESTALE: whether the node was removed here, or is a removed directory that the caller is in (gfsi_fuse_judged_gone). */
bool gfsi_fuse_is_in_removed(struct gfs_fuse *fuse, uint64_t node, struct gfs_fuse_attr *out);
/* After `rc` for this name. Others have removed the directory twice while its path was looked up: then there is no such file, as
 * on a local disk. */
int gfsi_fuse_name_error(struct gfs_fuse *fuse, fuse_ino_t parent, const char *name, int rc);
/* What the debug output tells of an answer; see struct gfsi_fuse_worker. */
void gfsi_fuse_answer_is(int error, uint64_t result, const char *served);
void gfsi_fuse_metrics_init(struct gfs_fuse *fuse);

#endif
