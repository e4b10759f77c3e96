/* A FUSE server over a backend: libfuse's low-level API, a fixed pool of threads.
 *
 * Stateless by construction: nodes are the backend's, a file handle names the version that was
 * opened, so a successor on the same device serves handles it never opened. Two ways to run:
 *
 *   under a keeper (gfs_fuse_inherited() is true): the mounted device and the session memfd are
 *   inherited, see <gfs/mounter/session.h>; gfs_fuse_run returns when the mount is gone;
 *   on its own: gfs_fuse_mount() mounts, SIGTERM and SIGINT unmount.
 *
 * Thread: new, mount, run and free from one thread, the process's first; gfs_fuse_run blocks
 * SIGTERM and SIGINT before it starts threads. The backend and the metrics are borrowed and outlive
 * it. */
#ifndef GFS_FUSE_SERVER_H
#define GFS_FUSE_SERVER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <gfs/base/err.h>
#include <gfs/base/metrics.h>
#include <gfs/fuse/backend.h>

#ifdef __cplusplus
extern "C" {
#endif

#define GFS_FUSE_THREADS_MAX 128
#define GFS_FUSE_MAX_READ    (UINT32_C(1) << 20) /* bytes of one read request; readahead too */

struct gfs_fuse;

/* Whether the kernel is told to open files without a request. Only on mounts that are read-only. */
enum gfs_fuse_skip_open {
    GFS_FUSE_SKIP_NEVER,
    GFS_FUSE_SKIP_AUTO,   /* after many opens, if all files are small and none has changed */
    GFS_FUSE_SKIP_ALWAYS, /* from the first open on */
};

struct gfs_fuse_config {
    struct gfs_fuse_backend backend;
    struct gfs_metrics *metrics; /* may be NULL */
    uint64_t root_ino;           /* the inode shown as the root of the mount */
    uint32_t threads;            /* to begin with, 1..GFS_FUSE_THREADS_MAX; grows to that */
    int64_t busy_poll_ns;        /* for the next request, after an answer; 0: not at all */
    int64_t attr_timeout_ns;     /* how long the kernel may believe attributes */
    int64_t entry_timeout_ns;    /* ... and names */
    int64_t negative_timeout_ns; /* ... and the absence of names */
    const char *subtype;         /* fstype = fuse.SUBTYPE when mounting itself */
    const char *source;          /* ... and its first column in the mount table */
    bool allow_other;            /* ... */
    bool passthrough;            /* use the backend's backing files (kernel >= 6.9) */
    bool splice;                 /* ... and where that cannot be, splice replies from them */
    enum gfs_fuse_skip_open skip_open;
    int64_t interrupt_grace_ns; /* a reader that got a signal waits so long; 0: 1 s */
    uint32_t client;            /* gfs_fuse_client_number(), if the backend writes */
    uint64_t proof;     /* gfs_fuse_client_proof(), the same; 0: others may guess its operations */
    bool cluster_locks; /* the backend keeps locks, else the kernel does */
    /* The backend keeps a removed file that nobody has changed for so long; < 0: for ever. So those that are open here are
     * touched, at least each hour. */
    int64_t removed_timeout_ns;
    /* NULL, or: called by gfs_fuse_run before the first request is served. The kernel no longer believes what a
     * predecessor told it of open files. */
    void (*begins)(void *arg);
    /* NULL, or: called before the process makes room for a successor. Requests may still be served. */
    void (*leaves)(void *arg);
    void *arg;
    bool no_resend; /* behave as on a kernel without FUSE_NOTIFY_RESEND (tests) */
};

/* The first thing a program does. */
void gfs_fuse_block_signals(void);

int gfs_fuse_new(const struct gfs_fuse_config *config, struct gfs_fuse **out, struct gfs_err *err);
struct gfs_fuse *gfs_fuse_free(struct gfs_fuse *fuse);

/* Did a keeper start this process? */
bool gfs_fuse_inherited(void);

/* Which of the mount's clients this is: 1 for the first, also without a keeper. */
uint32_t gfs_fuse_generation(void);

/* A random number, not 0, that all clients of the mount have in common: the backend knows its open files by
 * it. Before the server runs. */
uint32_t gfs_fuse_client_number(void);

/* A secret, not 0, that goes with this number: whoever gives it to the masters is a client of this mount. */
uint64_t gfs_fuse_client_proof(void);

/* A number that the mount's next client finds as this one left it; 0 at first, and without a keeper. */
uint64_t gfs_fuse_kept_number(void);
void gfs_fuse_keep_number(uint64_t number);

/* Within an operation of the backend that changes something: 16 bytes that are the same when a successor
 * carries out the same request, and other ones for each other call. */
void gfs_fuse_operation_id(uint8_t out[16]);
/* Whether the calling thread serves a request that a predecessor may have carried out. */
bool gfs_fuse_is_repeated(void);

/* Within such an operation: the `rights` by which the kernel has judged that the caller may do it. `node` is the
 * directory where a name changes, or the inode that changes or is opened. If others hold by now, the operation changes
 * nothing and answers GFS_ESTALE: then the kernel judges again. 0: nothing is to be compared. */
uint64_t gfs_fuse_judged_by(uint64_t node);

/* The uid of the current FUSE request, or 0 for the server's own work. */
uint32_t gfs_fuse_caller_uid(void);

/* Within a look-up: not 0 if the kernel looks a path up once more, because an open(2) has failed with GFS_ESTALE. The open that
 * follows has the same number. It should find what this look-up finds, whatever others change meanwhile: the next GFS_ESTALE
 * is for the caller. */
uint64_t gfs_fuse_opens_again(void);

/* Within the backend's `open`: whether it is for open(2), and not for a read of a file that is open already. */
bool gfs_fuse_is_opening(void);

/* Within the `open` of a writer: whether a signal ends the wait for another machine. If so, `open` may change nothing and return
 * GFS_EBUSY, which the caller gets as EINTR. */
bool gfs_fuse_try_cancel(void);
/* Whether that has returned true for this request. */
bool gfs_fuse_is_cancelled(void);

/* Within `tell`: not 0 where the kernel skips OPEN, or soon will. It may then believe a file's attributes for so long, if the
 * backend calls gfs_fuse_forget before a change. No successor has to do that: the file's name does not hold for longer. */
int64_t gfs_fuse_watch_ns(void);

/* The kernel no longer believes the attributes of these nodes of the backend as soon as this returns. Any thread, but not
 * within an operation of the backend that holds a lock which `tell` takes. */
void gfs_fuse_forget(struct gfs_fuse *fuse, const uint64_t *nodes, size_t n);

/* Whether a write in flight fails if this process is killed, because the kernel lacks FUSE_NOTIFY_RESEND. Any thread, from the
 * call of `begins` on. */
bool gfs_fuse_kill_fails_writes(const struct gfs_fuse *fuse);

/* Memory of the backend's own that its successor gets as it was left, zeros at first. NULL: there is no keeper, or the mount has
 * cluster locks. From the call of `begins` on. */
void *gfs_fuse_kept_memory(const struct gfs_fuse *fuse, size_t *out_size);

/* Tells the keeper why this process cannot serve; call it instead of gfs_fuse_run. Without a keeper
 * it does nothing. */
void gfs_fuse_report_failure(int code, const char *text);

/* Mounts at `mountpoint` (not under a keeper). */
int gfs_fuse_mount(struct gfs_fuse *fuse, const char *mountpoint, struct gfs_err *err);

/* Serves until the mount is gone, or SIGTERM or SIGINT: on its own it then unmounts, and closes open files; under a
 * keeper it just returns, the keeper's next client takes over. Failures before the first request
 * are reported to the keeper. */
int gfs_fuse_run(struct gfs_fuse *fuse, struct gfs_err *err);

#ifdef __cplusplus
}
#endif
#endif
