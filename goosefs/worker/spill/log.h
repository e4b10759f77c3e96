/* Which segments of a written file are in temporary objects at its origin. docs/decisions/046-files-larger-than-the-cache.md
 *
 * The log is the file `spills/ID` in the written file's tier directory. It has an entry for each object that was ever begun,
 * so no name is used twice, and a late request can't replace a newer object.
 *
 *   (none) --- add ---> begun --- store ---> stored --- release ---> void
 *
 *   begun, void   the segment's bytes are on the disk; the object may exist
 *   stored        the object has the segment's bytes; the disk may have a hole
 *
 * The first objects may be ranges of one snapshot of the file's former version (spill/snapshot.c), each at its segment's offset.
 *
 * The functions that change a log wait for a disk, and are called under the `io` of the file that owns it. The others may be
 * called from any thread. */
#ifndef GFSI_WORKER_SPILL_LOG_H
#define GFSI_WORKER_SPILL_LOG_H

#include <stdbool.h>
#include <stdint.h>

#include <gfs/base/err.h>

#define GFSI_SPILL_SEGMENTS_MAX (UINT32_C(1) << 20) /* of a file; later ones stay on the disk */
#define GFSI_SPILL_PATH_MAX     64

struct gfsi_worker_spill_log;

struct gfsi_worker_spill_object {
    uint32_t number; /* from 1; 0: the segment has no stored object */
    uint32_t
        crc; /* CRC-32C of the whole object; for a range of the snapshot, of the snapshot's version */
};

struct gfsi_worker_spill_info {
    uint64_t id; /* random, never 0 */
    uint64_t segment_size;
    uint32_t mount_id;    /* when the log was created */
    uint32_t uri_crc;     /* of the origin that has the objects */
    uint32_t objects;     /* that were begun; they are numbered from 1 */
    uint32_t in_snapshot; /* objects, from the first one on */
    uint32_t stored;
    uint64_t changes; /* rises with each store and release */
    bool discarded;
};

/* An empty log in the tier's `folder`. It is durable when this returns. */
int gfsi_worker_spill_log_create(const char *folder, uint32_t mount_id, uint32_t uri_crc,
                                 uint64_t segment_size, struct gfsi_worker_spill_log **out,
                                 struct gfs_err *err);

/* GFS_ECORRUPT: it is damaged. */
int gfsi_worker_spill_log_open(const char *folder, uint64_t id, struct gfsi_worker_spill_log **out,
                               struct gfs_err *err);

/* Calls `each` with the logs that were discarded and not removed. It takes their references. */
void gfsi_worker_spill_log_find_discarded(
    const char *folder, void (*each)(void *arg, struct gfsi_worker_spill_log *log), void *arg);

/* Both accept NULL. The second one is true for the last reference, and the caller then frees the log. */
struct gfsi_worker_spill_log *gfsi_worker_spill_log_ref(struct gfsi_worker_spill_log *log);
bool gfsi_worker_spill_log_unref(struct gfsi_worker_spill_log *log);
void gfsi_worker_spill_log_free(struct gfsi_worker_spill_log *log);

/* All zero for NULL. */
struct gfsi_worker_spill_info gfsi_worker_spill_log_info(struct gfsi_worker_spill_log *log);

/* The stored object of a segment. Accepts NULL. */
struct gfsi_worker_spill_object gfsi_worker_spill_log_find(struct gfsi_worker_spill_log *log,
                                                           uint64_t segment);

/* The first segment from `segment` on that has one; GFSI_SPILL_SEGMENTS_MAX: none. */
uint32_t gfsi_worker_spill_log_next(struct gfsi_worker_spill_log *log, uint64_t segment);

/* Below the mount's URI. The objects in the snapshot have one path. */
void gfsi_worker_spill_log_object_path(const struct gfsi_worker_spill_log *log, uint32_t object,
                                       char out[GFSI_SPILL_PATH_MAX]);

int gfsi_worker_spill_log_add(struct gfsi_worker_spill_log *log, uint32_t segment,
                              uint32_t *out_object, struct gfs_err *err);

/* Begins `count` objects in the snapshot, durably. The log has no objects yet, and is not shared. */
int gfsi_worker_spill_log_add_snapshot(struct gfsi_worker_spill_log *log, uint32_t count,
                                       struct gfs_err *err);

/* These three are durable when they return 0. After a failure the disk may have either state. */
int gfsi_worker_spill_log_store(struct gfsi_worker_spill_log *log, uint32_t segment,
                                struct gfsi_worker_spill_object object, struct gfs_err *err);
/* All objects in the snapshot, for the segments from `first` on. */
int gfsi_worker_spill_log_store_snapshot(struct gfsi_worker_spill_log *log, uint32_t first,
                                         uint32_t crc, struct gfs_err *err);
/* All segments of [from, to). */
int gfsi_worker_spill_log_release(struct gfsi_worker_spill_log *log, uint64_t from, uint64_t to,
                                  struct gfs_err *err);

/* Its file is dropped: renames it to `ID.discarded`. Only the objects of such a log are ever deleted as a whole. */
void gfsi_worker_spill_log_discard(struct gfsi_worker_spill_log *log);

/* Its objects are deleted: so is the log. */
void gfsi_worker_spill_log_remove(const struct gfsi_worker_spill_log *log);

#endif
