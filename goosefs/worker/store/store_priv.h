/* The store's own structures. One mutex guards all of them; object.h says what "locked" means. */
#ifndef GFSI_WORKER_STORE_PRIV_H
#define GFSI_WORKER_STORE_PRIV_H

#include <pthread.h>

#include <gfs/base/buf.h>
#include <gfs/base/clock.h>
#include <gfs/base/ticker.h>

#include "fetch/queue.h"
#include "store/eviction_age.h"
#include "store/index.h"
#include "store/packs.h"
#include "store/verify.h"

#define GFSI_GONE_MAX 100000 /* versions without bytes that are remembered for the masters */
#define GFSI_VERIFY_AT_OPEN_MAX                                                                    \
    (UINT64_C(64) << 20) /* bytes that the request for a descriptor verifies by itself */
#define GFSI_SUBDIRS 256 /* of extents/ and of written/ */

/* One directory of a tier. */
struct gfsi_worker_dir {
    struct gfsi_worker_store *store;
    struct gfs_worker_tier tier;
    char folder[1280];
    bool is_xfs;
    bool in_memory;      /* reading there waits for no disk, and a boot empties it */
    bool has_backings;   /* its file system can do what backing files need */
    bool admits_orphans; /* FORMAT says so; atomic */
    bool booted;         /* the machine was, since the worker ran before */
    int lock_fd;
    int units_fd;       /* block_checksums.h */
    int error;          /* errno of the last probe (health.c); atomic */
    int64_t probing_ns; /* since when one runs, or 0; atomic */
    struct gfsi_worker_space space;
    struct gfsi_worker_space_entry damaged; /* the room of written files that were set aside */
    bool has_damaged;                       /* constant after the start */
    struct gfs_metric *used;
    struct gfs_metric *extra;
    struct gfsi_worker_index *index;
    struct gfs_buf index_changes;     /* of struct gfsi_worker_index_change; owns the values */
    struct gfsi_worker_pack *filling; /* small files go there; NULL: into a new one */
    struct gfsi_worker_pack *sparing; /* the same for those that are spared */
    struct gfsi_worker_pack *copying; /* ... and for extra copies */
    uint64_t not_cached;              /* blocks since the last warning about them */
    int64_t warned;
};

/* A file that is unlinked, or a range of a backing file, which a client has open: the disk has its blocks back when it is closed
 * there. */
struct gfsi_worker_held {
    int fd;
    struct gfsi_worker_dir *dir;
    uint64_t bytes;                      /* reserved until then */
    struct gfsi_worker_backing *backing; /* with a reference and a use of `fd`; or NULL */
    uint64_t offset;                     /* of the range */
};

struct gfsi_worker_read {
    struct gfsi_worker_store *store;
    uint32_t client;       /* slot */
    bool relays;           /* it may have bytes that are not verified yet */
    const uint8_t *ticket; /* of a load that makes a replica, borrowed; else NULL */
    size_t ticket_len;
    gfsi_worker_read_done done;
    void *arg;
    struct gfsi_worker_extent *extents[2]; /* pinned */
    size_t n_extents;
    struct gfsi_worker_written_file *written; /* pinned */
    struct gfsi_worker_place
        place;       /* of a small file, when its bytes are there: the extent has none */
    uint64_t offset; /* of the file */
    uint64_t length;
    unsigned pending;
    uint32_t waits_for; /* request that caused the last fetch it waits for */
    int error;
    char text[GFS_ERR_TEXT_MAX];
    size_t n_waits;
    struct gfsi_worker_wait waits[]; /* one per block touched, in order */
};

struct gfsi_worker_store_metrics {
    struct gfs_metric *hit_bytes;
    struct gfs_metric *miss_bytes;
    struct gfs_metric *ufs_bytes;
    struct gfs_metric *fetch_errors;
    struct gfs_metric *fetch_seconds;
    struct gfs_metric *evicted;
    struct gfs_metric *evicted_bytes;
    struct gfs_metric *unused_bytes;
    struct gfs_metric *read_through;
    struct gfs_metric *write_errors;
    struct gfs_metric *crc_errors;
    struct gfs_metric *verified;
    struct gfs_metric *corrupt;
    struct gfs_metric *extents;
    struct gfs_metric *packed;
};

struct gfsi_worker_store {
    struct gfsi_worker_store_config config;
    struct gfsi_worker_dir dirs[GFS_WORKER_DIRS_MAX];
    size_t n_dirs;
    char boot_id[64];
    struct gfsi_worker_store_metrics metrics;
    pthread_mutex_t mutex;
    bool cancelled;
    bool closing;

    /* Where objects are found. */
    struct gfs_map versions;
    struct gfsi_worker_packs *packs;     /* small versions */
    struct gfsi_worker_written *written; /* by file id */

    /* Objects. */
    size_t n_attached; /* extents */
    size_t n_extents;  /* those and the leaving ones */
    uint64_t stamp;
    uint64_t next_seq;
    struct gfsi_worker_kept kept;
    unsigned n_open[GFSI_KINDS];                 /* descriptors */
    struct gfsi_worker_object_queue idle_files;  /* unused written files with a descriptor */
    struct gfsi_worker_object_queue unconfirmed; /* linked by `in_unconfirmed` */
    struct gfsi_worker_object_queue stale;       /* their records are to be written */
    struct gfsi_worker_object_queue dead;        /* leaving and unused: to be destroyed */
    struct gfsi_worker_held held[GFSI_HELD_MAX];
    size_t n_held;
    struct gfs_ticker *cleanup;
    struct gfs_ticker *health;
    struct gfs_ticker *confirmer;
    int64_t flush_ns;    /* since when records are out of date; 0: none is */
    unsigned n_cleaning; /* threads that destroy an object or write records */
    unsigned waiters;    /* for `idle`: records are written without delay */
    pthread_cond_t idle;

    /* What the masters have to hear of. */
    TAILQ_HEAD(gfsi_worker_changes, gfsi_worker_version) changes; /* oldest first */
    struct gfsi_worker_changed gone[GFSI_GONE_MAX];               /* a ring */
    uint64_t n_gone;                                              /* so many ever */
    uint64_t change;
    uint64_t forgotten; /* changes up to this number may be missing */

    struct gfsi_worker_verifier verifier;
    struct gfsi_worker_scrubber scrubber;
    uint32_t damaged;   /* objects; see gfsi_worker_store_damaged */
    int64_t damaged_ns; /* when the last one was found */

    /* Fetches. */
    pthread_cond_t work;
    struct gfsi_worker_buffers buffers;
    struct gfsi_worker_queue queues[GFSI_LOAD_SLOT + 1]; /* by client; some may share one */
    unsigned turn;                                       /* the queue that a fetch came from last */
    unsigned n_queued;
    struct gfsi_worker_share shares[GFSI_SHARES]; /* by mount; the same */
    unsigned range_turn;                          /* the share that a range came from last */
    unsigned n_ranges;                            /* of all */
    unsigned n_background;                        /* threads at background work */
    unsigned n_active;
    unsigned n_waiting; /* fetch threads without work */
    uint64_t
        fetching_bytes; /* of blocks that are being fetched: each is in memory until it is written */
    pthread_t threads[2 * GFSI_FETCHERS_MAX]; /* a mount has half of them at most */
    unsigned n_threads;
};

/* Whether nobody waits for the bytes of a read. */
static inline bool gfsi_worker_read_loads(const struct gfsi_worker_read *read)
{
    return read->client == GFSI_LOAD_SLOT;
}

/* Locked. */
static inline void gfsi_worker_dir_show_usage(const struct gfsi_worker_dir *dir)
{
    gfs_metric_set(dir->used, (int64_t)dir->space.used);
    gfs_metric_set(dir->extra, (int64_t)dir->space.bytes[GFSI_PRIORITY_EXTRA]);
}

/* Locked. A record is out of date. */
static inline void gfsi_worker_store_flush_later(struct gfsi_worker_store *store)
{
    if (store->flush_ns == 0) {
        store->flush_ns = gfs_clock_mono();
        gfs_ticker_wake(store->cleanup);
    }
}

/* Locked. Bytes of an object have failed their checksum, and no reboot explains that. */
void gfsi_worker_store_count_damage(struct gfsi_worker_store *store);

/* ---- read.c ---- */

int gfsi_worker_target_check(const struct gfsi_worker_store *store,
                             const struct gfsi_worker_target *t, struct gfs_err *err);

/* ---- directory.c ---- */

/* Makes and locks the folder, checks its format, and opens its index. */
int gfsi_worker_dir_open(struct gfsi_worker_dir *dir, struct gfs_err *err);
void gfsi_worker_dir_close(struct gfsi_worker_dir *dir);
/* Before an orphan's record is written: makes FORMAT keep earlier releases out. */
int gfsi_worker_dir_admit_orphans(struct gfsi_worker_dir *dir, struct gfs_err *err);
/* An error of this process, not of the disk. It fails the start: files that were passed over would count as lost. */
static inline bool gfsi_worker_error_fails_start(int code)
{
    return code == GFS_ENOMEM || code == GFS_EPERM;
}
/* Calls `visit` for each file of the subdirectory `name`, or with `fans_out` of the GFSI_SUBDIRS below it, and makes these
 * directories if they are missing. An error of `visit` ends the scan. */
typedef int gfsi_worker_visit_file(void *arg, int dir_fd, const char *dir_path, const char *name);
int gfsi_worker_dir_scan(const struct gfsi_worker_dir *dir, const char *name, bool fans_out,
                         gfsi_worker_visit_file *visit, void *arg, struct gfs_err *err);
/* Locked. Notes a record for the next commit, and takes `value`; NULL deletes it. False: out of memory. */
bool gfsi_worker_dir_change(struct gfsi_worker_dir *dir, const unsigned char *key,
                            struct gfs_buf *value);
/* With the mutex, which is free meanwhile. False: the changes are not on disk. */
bool gfsi_worker_dir_commit(struct gfsi_worker_dir *dir);
/* For a file that has or gets this length. Each truncation undoes it; gfsi_worker_dir_write() includes it. */
void gfsi_worker_dir_prevent_preallocation(const struct gfsi_worker_dir *dir, int fd,
                                           uint64_t length);
/* Writes bytes of an object; returns how many. Fewer than `len`: errno says why. */
size_t gfsi_worker_dir_write(const struct gfsi_worker_dir *dir, int fd, const char *data,
                             size_t len, uint64_t offset);

/* ---- health.c; no lock ---- */

int64_t gfsi_worker_health_tick(void *arg);
/* A constant text, or NULL if the disk works. */
const char *gfsi_worker_dir_error(const struct gfsi_worker_dir *dir);
/* Asks the file system. */
bool gfsi_worker_dir_is_read_only(const struct gfsi_worker_dir *dir);

/* ---- cleanup.c ---- */

/* Evicts until `bytes` more are within the watermarks, as far as that is possible. */
void gfsi_worker_dir_evict(struct gfsi_worker_dir *dir, uint64_t bytes, enum gfsi_worker_need need);
/* Whether a client has the file open. A file system without leases does not tell. */
bool gfsi_worker_is_open_elsewhere(int fd);
/* Whether it is certain that no client has the file open. */
bool gfsi_worker_is_open_here_only(int fd);
gfs_tick_fn gfsi_worker_store_clean_up;

/* The next three are called with the mutex, which is free meanwhile. */

/* Destroys the leaving objects that nothing uses. */
void gfsi_worker_store_reap(struct gfsi_worker_store *store);
/* Writes the stale records; false if some are not written. One thread at a time. */
bool gfsi_worker_store_flush(struct gfsi_worker_store *store);
/* Frees the room of held files that clients have closed; with `all`, of all. One thread at a time. */
void gfsi_worker_store_release_held(struct gfsi_worker_store *store, bool all);

#endif
