/* The tiered store of a worker. It caches extents, at most 1 GiB of a version of a file each,
 * which are fetched from the origin block by block. A block is fetched once, however many reads
 * wait for it.
 *
 * Space is reserved before a fetch, so the cache never exceeds a quota. When nothing can be evicted,
 * the bytes go to the reads without being kept.
 *
 * Nothing is written to an extent that is complete; it is only ever unlinked. So a descriptor of
 * its file stays good.
 *
 * Every function may be called from any thread; those that may touch a disk say so. */
#ifndef GFSI_WORKER_STORE_H
#define GFSI_WORKER_STORE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <gfs/base/err.h>
#include <gfs/base/metrics.h>
#include <gfs/client/data_proto.h>
#include <gfs/ufs/ufs.h>
#include <gfs/worker/worker.h>

#define GFSI_HELD_MAX     1024 /* files that are evicted and still open at a client */
#define GFSI_FETCHERS_MAX 256
#define GFSI_PACK_SIZE    (UINT32_C(64) << 20)

struct gfsi_worker_store;
struct gfsi_worker_read;

/* A row of a table of metrics. */
struct gfsi_worker_metric {
    struct gfs_metric **slot;
    enum gfs_metric_type type;
    const char *name;
    const char *help;
};

void gfsi_worker_metrics_get(struct gfs_metrics *m, const struct gfsi_worker_metric *table,
                             size_t n);

/* What is to be read, as a ticket tells it. Strings are copied. */
struct gfsi_worker_target {
    uint64_t inode_id;
    uint64_t version_id;
    uint64_t file_length;
    uint64_t offset;
    uint64_t length;
    uint32_t mount_id;
    uint32_t client; /* who asks, any number: clients take turns with their fetches */
    bool exact;      /* `version` is that of the object, not of an index row */
    bool settled;    /* ... but no other object can pass for it by accident */
    bool warm;       /* other workers may have some of it */
    bool here;       /* only what is cached here is wanted: another worker asks */
    bool keeps;      /* GFS_DATA_KEEP */
    bool relays;     /* GFS_DATA_RELAY */
    bool opens;      /* the file of an extent is wanted */
    bool
        loads; /* nobody waits for the bytes: readers' fetches come first, and without room it fails (NOSPC) */
    const char *path;
    const char *version; /* "" when the master has none: any, but one */
    const uint8_t *
        ticket; /* with `keeps`, or `loads` of a replica: for the other workers; at most GFS_TICKET_MAX bytes */
    size_t ticket_len;
};

/* Where bytes come from; called from fetch threads, blocks. Reads exactly the range of exactly the
 * version (gfs_ufs_read); version_out has GFS_UFS_VERSION_MAX + 1 bytes. */
typedef int (*gfsi_worker_read_origin)(void *arg, uint32_t mount_id,
                                       const struct gfs_ufs_range *range, void *buffer,
                                       char *version_out, struct gfs_err *err);

/* Reads the range from another worker that has this version; the same. Any error: the origin is asked. */
typedef int (*gfsi_worker_read_peer)(void *arg, uint64_t inode_id, uint64_t version_id,
                                     const struct gfs_ufs_range *range, void *buffer,
                                     struct gfs_err *err);

/* Reads one block for an extra copy from other workers, and verifies its checksum; the same. Of `target`, the inode and the
 * ticket are set. GFS_ENODATA: this worker is the block's home. */
typedef int (*gfsi_worker_copy_block)(void *arg, const struct gfsi_worker_target *target,
                                      const struct gfs_ufs_range *range, void *buffer,
                                      struct gfs_err *err);

/* Tells the masters which exact version was read of a file that they know by an index row; `out` gets
 * the one that every worker has to have. Called from fetch threads, blocks. */
typedef int (*gfsi_worker_pin_version)(void *arg, uint64_t inode_id, uint64_t version_id,
                                       const char *exact, char out[GFS_UFS_VERSION_MAX + 1],
                                       struct gfs_err *err);

struct gfsi_worker_store_config {
    const struct gfs_worker_tier *tiers; /* in the order of their levels; read by open only */
    size_t n_tiers;
    const char *data_folder;   /* below each directory; read by open only */
    uint32_t block_size;       /* 4 KiB..4 MiB, a power of two */
    uint64_t extent_size;      /* GFS_EXTENT_SIZE; smaller in tests */
    unsigned fetch_threads;    /* of one mount at most; they start as they are needed.
                                  1..GFSI_FETCHERS_MAX */
    uint64_t small_max;        /* bytes of a file that goes into a pack; at most a block and
                                  GFS_DATA_SMALL_FILE. 0: none does */
    uint32_t pack_size;        /* GFSI_PACK_SIZE; smaller in tests */
    unsigned readahead_blocks; /* 0: none */
    unsigned queue_max;        /* fetches waiting for a thread, beyond: BUSY */
    uint64_t read_through_max; /* bytes of blocks in memory for which there is no space */
    unsigned open_files;       /* descriptors kept open for extents that are not in use */
    unsigned open_written;     /* ... for written files, if more than GFSI_WRITTEN_OPEN_MIN */
    size_t extents_max;        /* in memory; beyond, the oldest goes */
    gfsi_worker_read_origin fetch;
    /* Whether the mount's origin may be asked for one more block that no read waits for. Called with
     * the store's mutex. NULL: always. */
    bool (*room)(void *arg, uint32_t mount_id);
    void *fetch_arg;            /* of both */
    gfsi_worker_read_peer peer; /* NULL: no other worker is asked */
    /* For verify.h; both block and may be NULL. The first reads a range that is cached at its extent's home. The second has
     * all workers drop a version; false: that has failed. */
    gfsi_worker_read_peer read_home;
    bool (*drop_everywhere)(void *arg, uint64_t inode_id, uint64_t version_id);
    void *peer_arg;              /* of these three */
    gfsi_worker_copy_block copy; /* NULL: no extra copies are kept */
    void *copy_arg;
    gfsi_worker_pin_version pin; /* NULL: what was read first counts */
    bool (*tell)(void *arg, uint64_t inode_id, uint64_t version_id,
                 const char *exact); /* the same for settled ones, without waiting; false: ask */
    void *pin_arg;
    struct gfs_metrics *metrics; /* may be NULL */

    /* Test seams; NULL: the real thing. */
    long (*pwrite)(void *arg, int fd, const void *data, size_t len, uint64_t offset);
    const char *boot_id; /* of the machine */
};

/* Locks and reads the directories (disk). GFS_EBUSY when another worker has one. */
int gfsi_worker_store_open(const struct gfsi_worker_store_config *config,
                           struct gfsi_worker_store **out, struct gfs_err *err);

/* Ends background work; reads waiting for a fetch fail with GFS_ECANCELLED. The fetch function must
 * return soon (gfs_ufs_cancel). */
void gfsi_worker_store_cancel(struct gfsi_worker_store *store);

/* Cancels, waits for the threads, writes the index, marks it clean. All reads must have been freed.
 * Accepts NULL, returns NULL. */
struct gfsi_worker_store *gfsi_worker_store_close(struct gfsi_worker_store *store);

/* ---- reading ---- */

/* Called once from a fetch thread when a read that had to wait is ready or failed. */
typedef void (*gfsi_worker_read_done)(void *arg, struct gfsi_worker_read *read);

/* Begins a read of 1..GFS_DATA_READ_MAX bytes. GFS_EPRECONDITION: with target->here, it is not all cached. 1: ready at once, `done` will not be called; 0:
 * `done` will be called, perhaps before this returns; negative: refused (GFS_EINVAL when the target
 * contradicts itself, GFS_ERANGE outside the file, GFS_EBUSY when the queue is full). Pins the
 * extents until gfsi_worker_read_free. Does not touch a disk. */
int gfsi_worker_store_read(struct gfsi_worker_store *store, const struct gfsi_worker_target *target,
                           gfsi_worker_read_done done, void *arg, struct gfsi_worker_read **out,
                           struct gfs_err *err);

/* Where the bytes are: a file range, or memory. Valid until the read is freed. */
struct gfsi_worker_piece {
    int fd;           /* -1: memory */
    const char *data; /* when fd is -1 */
    uint64_t offset;  /* in the file */
    size_t len;
};

#define GFSI_PIECES_MAX 66

/* The result of a read that is ready: fills `pieces` in order, opening files where needed
 * (disk), and returns how many, or what its fetch failed with. GFS_EABORTED: a file was removed,
 * ask again. */
int gfsi_worker_read_pieces(struct gfsi_worker_read *read,
                            struct gfsi_worker_piece pieces[GFSI_PIECES_MAX], struct gfs_err *err);

/* The verified bytes of a read that is ready, if they are of one block or small file, and in the page cache: for a thread that must not wait for a
 * disk. */
bool gfsi_worker_read_now(const struct gfsi_worker_read *read, char *out);

/* A read-only descriptor of the file of a read that has one piece, in a file (disk). What the piece is in never changes;
 * all else in the file may. */
int gfsi_worker_read_hand_out(struct gfsi_worker_read *read, int *out_fd);

/* After gfsi_worker_read_pieces: the CRC-32C that the bytes had when this worker got them (disk). Only with `verifies` are all of
 * them read and compared. GFS_EABORTED: they are damaged, and forgotten; ask again. */
int gfsi_worker_read_checksum(struct gfsi_worker_read *read, bool verifies, uint32_t *out,
                              struct gfs_err *err);

/* Whether its bytes are in an uploaded file, which the next version's writer may change in place. */
bool gfsi_worker_read_may_change(const struct gfsi_worker_read *read);

/* The verified bytes of such a read (disk). GFS_EABORTED as above. */
int gfsi_worker_read_copy(struct gfsi_worker_read *read, char *out, struct gfs_err *err);

/* A piece's file was shorter than its index said: drops the read's extents. */
void gfsi_worker_read_broken(struct gfsi_worker_read *read);

struct gfsi_worker_read *gfsi_worker_read_free(struct gfsi_worker_read *read);

/* Whether more than half of read_through_max is in use: it is reads that are not freed which keep it. */
bool gfsi_worker_store_memory_is_short(struct gfsi_worker_store *store);

/* Fetches the range in the background. GFS_EBUSY when the queue is full. Does not touch a disk. */
int gfsi_worker_store_load(struct gfsi_worker_store *store, const struct gfsi_worker_target *target,
                           struct gfs_err *err);

/* A read-only descriptor of the extent at target->offset (disk). GFS_EPRECONDITION while it is not
 * complete, on the disk and verified; with length 0 the rest of it is then fetched in the background. */
int gfsi_worker_store_open_extent(struct gfsi_worker_store *store,
                                  const struct gfsi_worker_target *target, int *out_fd,
                                  struct gfs_data_opened *opened, struct gfs_err *err);

/* Drops what is cached of a file; version_id 0: of every version, and a version that was refused for its checksum may be
 * fetched again. Readers keep what they hold. */
void gfsi_worker_store_free(struct gfsi_worker_store *store, uint64_t inode_id,
                            uint64_t version_id);

/* ---- what is pinned by `goosefs fs pin` ---- */

/* The bytes of a read that is ready, and whose pieces were had, are not evicted until `mark` is void (disk). GFS_ENOSPC: a
 * small file found no room beside the other spared ones. */
int gfsi_worker_read_spare(struct gfsi_worker_read *read, uint64_t mark, struct gfs_err *err);

/* Marks below `from` are void. */
void gfsi_worker_store_spare_from(struct gfsi_worker_store *store, uint64_t from);

/* ---- reporting ---- */

struct gfsi_worker_tier_usage {
    char alias[16];
    uint64_t capacity;
    uint64_t usable; /* before this is used, nothing is evicted */
    uint64_t used;
};

/* One per alias, in order; returns how many, at most `max`. */
size_t gfsi_worker_store_usage(struct gfsi_worker_store *store, struct gfsi_worker_tier_usage *out,
                               size_t max);

/* What is wrong with one of the disks, as a constant text; "": nothing. Waits for nothing. */
const char *gfsi_worker_store_disk_error(const struct gfsi_worker_store *store);

/* In how many objects damaged bytes were found; 0 again after a day without any. */
uint32_t gfsi_worker_store_damaged(struct gfsi_worker_store *store);

/* How long files stay after their last use; 0: none is evicted, or only those that were not used for an hour. */
uint32_t gfsi_worker_store_kept_s(struct gfsi_worker_store *store);

struct gfsi_worker_cached {
    uint64_t inode_id;
    uint64_t version_id;
    uint64_t bytes;
    uint64_t extra_bytes; /* part of them: in extra copies */
};

/* The number of the last change: `begun` of a full report that begins now. */
uint64_t gfsi_worker_store_last_change(struct gfsi_worker_store *store);
/* Files whose cached bytes changed after change number `since`, oldest change first, at most `max`;
 * *next is what to pass the next time. Files that have gone after `begun` have bytes 0; they are remembered only as long as there is
 * room, and *complete is false when some were forgotten: begin a full report, with `since` 0. */
size_t gfsi_worker_store_changes(struct gfsi_worker_store *store, uint64_t since, uint64_t begun,
                                 struct gfsi_worker_cached *out, size_t max, uint64_t *next,
                                 bool *complete);

/* For tests: until nothing is queued, being fetched or wanted for a hand-out, and the index is written. */
void gfsi_worker_store_wait_idle(struct gfsi_worker_store *store);

/* For tests: every invariant that can be checked from memory. */
bool gfsi_worker_store_consistent(struct gfsi_worker_store *store);

#endif
