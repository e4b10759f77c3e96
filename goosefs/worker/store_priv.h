/* The store's own structures.
 *
 * One mutex guards all of them. There are two kinds of functions: those listed as "locked" are
 * called with the mutex held and keep it. All others are called without it, take it themselves,
 * and may touch disks and origins.
 *
 * The life of an extent:
 *
 *   attached   in the list of its file, where reads find it
 *   detached   evicted, freed or broken. No new read finds it; those that have it pinned read on
 *   unlinked   nothing pins it any more: its file is gone and its bytes are free
 *   destroyed  its record in the index is gone, too
 *
 * An eviction unlinks at once, because it needs the space; the clean-up thread does the rest. */
#ifndef GFSI_WORKER_STORE_PRIV_H
#define GFSI_WORKER_STORE_PRIV_H

#include <pthread.h>
#include <sys/queue.h>
#include <sys/types.h>

#include "index.h"
#include "kept.h"
#include "packs.h"
#include "record.h"
#include "space.h"
#include "store.h"

#define GFSI_FILE_BUCKETS 65536
#define GFSI_GONE_MAX     100000 /* files without bytes remembered for the masters */
#define GFSI_RANGES_MAX   4096   /* background ranges waiting */
/* Bytes of blocks that are in memory while they are fetched; one mount has half of it. */
#define GFSI_FETCHING_MAX (UINT64_C(256) << 20)
#define GFSI_MOUNT_SLOTS  256
#define GFSI_CLIENT_SLOTS 64
#define GFSI_LOAD_SLOT                                                                             \
    GFSI_CLIENT_SLOTS /* the queue of loads: its turn comes when nobody else has something */
#define GFSI_READAHEAD_MAX 64
#define GFSI_STORE_PATH    1536 /* bytes of the path of any file below a tier directory */

/* One directory of a tier. */
struct gfsi_worker_dir {
    struct gfs_worker_tier tier;
    char folder[1280];
    bool in_memory;      /* reading there waits for no disk */
    bool admits_orphans; /* FORMAT says so; atomic */
    struct gfsi_worker_space space;
    struct gfsi_worker_index *index;
    struct gfsi_worker_pack *filling; /* small files go there; NULL: into a new one */
    struct gfsi_worker_pack *sparing; /* the same for those that are spared */
    int lock_fd;
    uint64_t not_cached; /* blocks since the last warning about them */
    int64_t warned;
};

struct gfsi_worker_written_file; /* written_priv.h */

/* A version of a file. */
struct gfsi_worker_file {
    LIST_ENTRY(gfsi_worker_file) in_bucket;
    TAILQ_ENTRY(gfsi_worker_file) in_changes; /* while change > 0 */
    LIST_HEAD(, gfsi_worker_extent) extents;  /* attached ones */
    unsigned refs;                            /* the table's, and one per extent */
    uint64_t inode_id;
    uint64_t version_id;
    uint64_t length;
    uint32_t mount_id;
    char *path;                          /* NULL until the first request after a restart */
    char *version;                       /* asked for; may be inexact */
    char exact[GFS_UFS_VERSION_MAX + 1]; /* of its cached bytes; "" while there are none */
    bool settled; /* the index row is days old: the masters are told of `exact`, not asked */
    bool pinned;  /* the masters have recorded `exact`: no worker serves another one. Blocks are not
                    valid before */
    uint64_t change; /* number of the last change of its bytes; 0: none yet */
    struct gfsi_worker_written_file *written; /* a client has written it, and all of it is there */
    bool warm;      /* other workers may have it: they are asked before the origin */
    bool gone;      /* without extents, kept until the masters know */
    bool forgotten; /* out of the table: only extents refer to it */
};

struct gfsi_worker_extent {
    struct gfsi_worker_space_entry space; /* first: victims are cast back */
    struct gfsi_worker_file *file;
    LIST_ENTRY(gfsi_worker_extent) in_file;
    TAILQ_ENTRY(gfsi_worker_extent) in_dirty;
    LIST_HEAD(, gfsi_worker_fetch) fetches;
    uint64_t seq;
    uint64_t length;
    uint32_t number;
    uint32_t dir;
    uint32_t n_blocks;
    uint32_t n_valid;
    uint8_t *blocks; /* enum gfsi_worker_block */
    uint32_t *crcs;
    uint64_t recorded_stamp;
    int fd;
    bool made;     /* its file is there, or was */
    bool recorded; /* so is its record */
    bool detached;
    bool unlinked;
    bool handed_out; /* a client may have its file open */
    bool cold;       /* no other worker has it */
    bool loaded;     /* some of it was fetched because somebody said that it would be read ... */
    bool read;       /* ... and somebody has read of it */
    bool dirty;      /* in the dirty list: its record must be written or deleted */

    /* Sequential read-ahead. */
    uint32_t ahead_next;   /* first block not yet scheduled */
    uint32_t ahead_window; /* blocks */
    uint32_t last_block;
};

/* A file that is unlinked, but open elsewhere: the disk has its blocks back when it is closed there. */
struct gfsi_worker_held {
    int fd;
    uint32_t dir;
    uint64_t bytes; /* reserved until then */
};

/* Bytes of a block for which there was no space. */
struct gfsi_worker_uncached {
    SLIST_ENTRY(gfsi_worker_uncached) next; /* among the spare ones */
    unsigned refs;
    size_t len;
    char data[];
};

/* One block of a read. */
struct gfsi_worker_wait {
    struct gfsi_worker_read *read;
    STAILQ_ENTRY(gfsi_worker_wait) next;
    struct gfsi_worker_uncached *uncached;
};

STAILQ_HEAD(gfsi_worker_waits, gfsi_worker_wait);

/* The one fetch of a block, however many reads wait for it. */
struct gfsi_worker_fetch {
    struct gfsi_worker_extent *extent; /* pinned */
    LIST_ENTRY(gfsi_worker_fetch) in_extent;
    STAILQ_ENTRY(gfsi_worker_fetch) in_queue;
    struct gfsi_worker_waits waits;
    uint32_t block;
    uint32_t client; /* slot of the queue; with `queued` */
    bool queued;
    uint32_t request; /* that caused it, for the log and the origin */
    bool unchecked;   /* the disk has it already, if its checksum is right */
    bool part;        /* ... or has some of it */

    /* What of the block is in the file and may be read, though the rest is on its way. */
    uint64_t here_from;
    uint64_t here_to;
};

/* Fetches that wait for a thread. */
struct gfsi_worker_queue {
    STAILQ_HEAD(, gfsi_worker_fetch) fetches;
    unsigned n;
};

/* Blocks to fetch in the background. */
struct gfsi_worker_range {
    struct gfsi_worker_extent *extent; /* pinned */
    STAILQ_ENTRY(gfsi_worker_range) next;
    uint32_t block;
    uint32_t end;
    uint32_t request;
};

/* A mount's ranges, and what it has of the threads and the memory for fetches. */
struct gfsi_worker_share {
    STAILQ_HEAD(, gfsi_worker_range) ranges;
    unsigned n;
    uint64_t bytes;
    bool streams; /* its origin tells of bytes while they come */
};

struct gfsi_worker_read {
    struct gfsi_worker_store *store;
    uint32_t client; /* slot */
    gfsi_worker_read_done done;
    void *arg;
    struct gfsi_worker_extent *extents[2]; /* pinned */
    size_t n_extents;
    struct gfsi_worker_written_file *written; /* pinned, and all that it needs */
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
    struct gfs_metric *extents;
    struct gfs_metric *packed;
    struct gfs_metric *used[GFS_WORKER_DIRS_MAX];
};

struct gfsi_worker_written;

struct gfsi_worker_store {
    struct gfsi_worker_store_config config;
    struct gfsi_worker_written *written; /* files that are no cache: written.h */
    size_t n_dead_written;               /* of them, to be freed by the clean-up thread */
    struct gfsi_worker_packs *packs;     /* small files: packs.h */
    struct gfsi_worker_dir dirs[GFS_WORKER_DIRS_MAX];
    size_t n_dirs;
    char boot_id[64];
    struct gfsi_worker_store_metrics metrics;

    pthread_mutex_t mutex;
    pthread_cond_t work;    /* for fetch threads */
    pthread_cond_t cleanup; /* for the clean-up thread */
    pthread_cond_t idle;    /* for gfsi_worker_store_wait_idle */
    bool cancelled;
    bool closing;

    LIST_HEAD(, gfsi_worker_file) buckets[GFSI_FILE_BUCKETS];
    size_t n_attached; /* extents */
    size_t n_extents;  /* those and the detached ones */
    uint64_t stamp;
    struct gfsi_worker_kept kept;
    uint64_t next_seq;
    unsigned n_open;
    uint64_t uncached_bytes;
    SLIST_HEAD(, gfsi_worker_uncached) spares; /* buffers for blocks */
    unsigned n_spares;

    TAILQ_HEAD(gfsi_worker_changes, gfsi_worker_file) changes; /* oldest first */
    uint64_t change;
    size_t n_gone;
    uint64_t forgotten; /* changes up to this number may be missing from the list */

    struct gfsi_worker_queue queues[GFSI_LOAD_SLOT + 1]; /* by client; some may share one */
    unsigned turn;                                       /* the queue that a fetch came from last */
    unsigned n_queued;
    struct gfsi_worker_share shares[GFSI_MOUNT_SLOTS]; /* by mount; the same */
    unsigned range_turn;                               /* the share that a range came from last */
    unsigned n_ranges;                                 /* of all */
    unsigned n_background;                             /* threads at background work */
    unsigned n_active;
    unsigned n_waiting; /* fetch threads without work */
    uint64_t
        fetching_bytes; /* of blocks that are being fetched: each is in memory until it is written */

    TAILQ_HEAD(, gfsi_worker_extent) dirty;
    size_t n_unlinks; /* of the dirty: their files wait to be unlinked */
    bool cleaning;
    unsigned waiters; /* for idle: do not wait for more to write */

    struct gfsi_worker_held held[GFSI_HELD_MAX];
    size_t n_held;

    pthread_t threads[2 * GFSI_FETCHERS_MAX]; /* a mount has half of them at most */
    unsigned n_threads;
    pthread_t cleanup_thread;
    bool cleanup_started;
};

/* ---- store_tables.c: all locked ---- */

/* NULL: nothing is known of the version. */
struct gfsi_worker_file *gfsi_worker_file_find(struct gfsi_worker_store *store, uint64_t inode_id,
                                               uint64_t version_id);
/* Makes it when there is none. */
int gfsi_worker_file_get(struct gfsi_worker_store *store, const struct gfsi_worker_target *target,
                         struct gfsi_worker_file **out, struct gfs_err *err);
struct gfsi_worker_file *gfsi_worker_file_new(struct gfsi_worker_store *store, uint64_t inode_id,
                                              uint64_t version_id, uint64_t length);
/* Bytes that are cached of it. */
uint64_t gfsi_worker_file_bytes(const struct gfsi_worker_store *store,
                                const struct gfsi_worker_file *file);
void gfsi_worker_file_changed(struct gfsi_worker_store *store, struct gfsi_worker_file *file);
/* Forgets a file that has no extents, unless the masters must hear of that first. */
void gfsi_worker_file_release(struct gfsi_worker_store *store, struct gfsi_worker_file *file);
void gfsi_worker_file_unref(struct gfsi_worker_file *file);
/* A clean written file of an inode, or NULL; version_id 0: of any version. */
struct gfsi_worker_written_file *gfsi_worker_file_clean(struct gfsi_worker_store *store,
                                                        uint64_t inode_id, uint64_t version_id);
/* Detaches the extents of an inode; version_id 0: of all its versions. */
void gfsi_worker_file_drop(struct gfsi_worker_store *store, uint64_t inode_id, uint64_t version_id);

/* ---- store_extent.c: all locked ---- */

struct gfsi_worker_extent *gfsi_worker_extent_find(struct gfsi_worker_file *file, uint32_t number);
struct gfsi_worker_extent *gfsi_worker_extent_new(struct gfsi_worker_store *store,
                                                  struct gfsi_worker_file *file, uint32_t number,
                                                  uint32_t dir, uint64_t seq);
/* Room for n more extents in the table: detaches old ones, and may forget their files. */
int gfsi_worker_extent_room(struct gfsi_worker_store *store, size_t n, struct gfs_err *err);
int gfsi_worker_extent_get(struct gfsi_worker_store *store, struct gfsi_worker_file *file,
                           uint32_t number, struct gfsi_worker_extent **out, struct gfs_err *err);
void gfsi_worker_extent_pin(struct gfsi_worker_extent *extent);
void gfsi_worker_extent_unpin(struct gfsi_worker_store *store, struct gfsi_worker_extent *extent);
void gfsi_worker_extent_detach(struct gfsi_worker_store *store, struct gfsi_worker_extent *extent);
void gfsi_worker_extent_dirty(struct gfsi_worker_store *store, struct gfsi_worker_extent *extent);
void gfsi_worker_extent_destroy(struct gfsi_worker_store *store, struct gfsi_worker_extent *extent);

/* Whether every block is cached. Nothing changes in it from then on. */
static inline bool gfsi_worker_extent_complete(const struct gfsi_worker_extent *extent)
{
    return extent->n_valid == extent->n_blocks;
}

/* Whether extents have all bytes that a request wants. */
bool gfsi_worker_extents_have(struct gfsi_worker_store *store,
                              const struct gfsi_worker_target *target);
uint64_t gfsi_worker_extent_length(const struct gfsi_worker_store *store, uint64_t file_length,
                                   uint32_t number);
uint64_t gfsi_worker_block_length(const struct gfsi_worker_store *store,
                                  const struct gfsi_worker_extent *extent, uint32_t block);

/* ---- store_disk.c ---- */

/* The descriptor of a pinned extent; it stays good until the extent is unpinned. */
int gfsi_worker_extent_open(struct gfsi_worker_store *store, struct gfsi_worker_extent *extent,
                            struct gfs_err *err);
void gfsi_worker_extent_path(const struct gfsi_worker_store *store,
                             const struct gfsi_worker_extent *extent, char out[GFSI_STORE_PATH]);
/* Unlinks the file of a detached extent: its bytes are free, unless a client has it open. */
void gfsi_worker_extent_unlink(struct gfsi_worker_store *store, struct gfsi_worker_extent *extent);
/* Whether a client has the file open. A file system without leases does not tell. */
bool gfsi_worker_is_open_elsewhere(int fd);
/* Locked. The bytes that were just freed stay taken until the file is closed there. True: it has taken `fd`. */
bool gfsi_worker_hold(struct gfsi_worker_store *store, uint32_t dir, int fd, uint64_t bytes);
/* Frees the bytes of files that were closed since; with `all`, of all. One thread. */
void gfsi_worker_held_check(struct gfsi_worker_store *store, bool all);
/* All of it, or an errno. */
int gfsi_worker_write_all(const struct gfsi_worker_store *store, int fd, const char *data,
                          size_t len, uint64_t offset);
/* Before an orphan's record is written: makes FORMAT keep earlier releases out. Any thread. */
int gfsi_worker_dir_admit_orphans(struct gfsi_worker_dir *dir, struct gfs_err *err);
int gfsi_worker_dir_prepare(struct gfsi_worker_store *store, struct gfsi_worker_dir *dir,
                            struct gfs_err *err);

/* ---- store_cleanup.c ---- */

/* Evicts until `bytes` more are within the watermarks, as far as that is possible. */
void gfsi_worker_store_evict(struct gfsi_worker_store *store, struct gfsi_worker_dir *dir,
                             uint64_t bytes);
/* Writes the index and unlinks what is waiting for that; false if some of it is not written. */
bool gfsi_worker_store_flush(struct gfsi_worker_store *store);
void *gfsi_worker_cleanup_main(void *arg);

/* ---- store_boot.c: before threads start ---- */

int gfsi_worker_dir_load(struct gfsi_worker_store *store, uint32_t number, struct gfs_err *err);

/* ---- store_fetch.c ---- */

/* Fetches, answers the reads that wait, and frees the fetch. */
void gfsi_worker_fetch_run(struct gfsi_worker_store *store, struct gfsi_worker_fetch *fetch);
void gfsi_worker_uncached_unref(struct gfsi_worker_store *store,
                                struct gfsi_worker_uncached *uncached); /* locked */
/* Locked. Nothing is fetched any more: gives the memory back that was kept for it. */
void gfsi_worker_spares_free(struct gfsi_worker_store *store);

/* Whether nobody waits for the bytes of a read. */
static inline bool gfsi_worker_read_loads(const struct gfsi_worker_read *read)
{
    return read->client == GFSI_LOAD_SLOT;
}

/* ---- store_queue.c ---- */

/* Locked: lets a read wait for a block, and begins its fetch when there is none yet. */
int gfsi_worker_fetch_wait(struct gfsi_worker_store *store, struct gfsi_worker_extent *extent,
                           uint32_t block, struct gfsi_worker_wait *wait, struct gfs_err *err);
/* Locked: fetches blocks in the background. */
int gfsi_worker_range_enqueue(struct gfsi_worker_store *store, struct gfsi_worker_extent *extent,
                              uint32_t block, uint32_t end);
/* Locked: one more fetch thread. False when there are enough, or none can be made. */
bool gfsi_worker_fetcher_start(struct gfsi_worker_store *store);

#endif
