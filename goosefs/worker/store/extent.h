/* An extent: at most 1 GiB of a version, in a sparse file that fetches fill block by block. All functions are locked. */
#ifndef GFSI_WORKER_EXTENT_H
#define GFSI_WORKER_EXTENT_H

#include "store/object.h"
#include "store/record.h"
#include "store/version.h"

struct gfsi_worker_extent {
    struct gfsi_worker_object object;
    struct gfsi_worker_version *version;
    LIST_ENTRY(gfsi_worker_extent) in_version;
    LIST_HEAD(, gfsi_worker_fetch) fetches;
    uint64_t seq;
    uint64_t length;
    uint32_t number;
    uint32_t n_blocks;
    uint32_t n_valid;
    uint8_t *blocks;         /* enum gfsi_worker_block */
    uint64_t *parts;         /* for each block, if it is read by columns (columns.h); else NULL */
    uint64_t recorded_stamp; /* 0: the index has no record of it */
    int64_t
        verified_ctime_ns; /* of its file, when the complete extent was read back; 0: it was not */
    bool cold;             /* no other worker has it */
    bool loaded;           /* some of it was fetched for a load */

    /* Sequential read-ahead. */
    uint32_t ahead_next;   /* first block not yet scheduled */
    uint32_t ahead_window; /* blocks */
    uint32_t last_block;

    uint32_t crcs[]; /* one per block; `blocks` follow */
};

uint64_t gfsi_worker_extent_length(const struct gfsi_worker_store *store, uint64_t file_length,
                                   uint32_t number);
/* Of the block in its file. */
uint64_t gfsi_worker_block_offset(const struct gfsi_worker_extent *extent, uint32_t block);
uint64_t gfsi_worker_block_length(const struct gfsi_worker_extent *extent, uint32_t block);

/* Accepts a `version` of NULL. */
struct gfsi_worker_extent *gfsi_worker_extent_find(struct gfsi_worker_version *version,
                                                   uint32_t number);
/* In the state NEW. NULL: out of memory. */
struct gfsi_worker_extent *gfsi_worker_extent_new(struct gfsi_worker_dir *dir,
                                                  struct gfsi_worker_version *version,
                                                  uint32_t number, uint64_t seq);
/* Room for n more extents in memory: old ones leave, and their versions may. */
int gfsi_worker_extent_room(struct gfsi_worker_store *store, size_t n, struct gfs_err *err);
/* Pins it, and makes it when there is none: as an extra copy if the target `keeps`. A request for the home worker turns an extra
 * copy into a home copy. GFS_EPRECONDITION: no room for an extra copy. After a failure the version may be gone. */
int gfsi_worker_extent_get(struct gfsi_worker_store *store, const struct gfsi_worker_target *target,
                           struct gfsi_worker_version *version, uint32_t number,
                           struct gfsi_worker_extent **out, struct gfs_err *err);
/* This worker is its home from now on. */
void gfsi_worker_extent_adopt(struct gfsi_worker_extent *extent);
/* The block is in its file. With the last one the extent is clean. */
void gfsi_worker_extent_set_valid(struct gfsi_worker_extent *extent, uint32_t block, uint32_t crc);
/* Whether extents have enough for a request with `here`: see the flags in data_proto.h. */
bool gfsi_worker_extents_have(struct gfsi_worker_store *store,
                              const struct gfsi_worker_target *target);

#endif
