/* The label of a written file: what a worker stores about it, so that the file can be restored without the masters'
 * journal. Masters send it in write tickets and heartbeat responses. docs/decisions/037-orphaned-files.md
 *
 * Thread: any. */
#ifndef GFS_TICKET_LABEL_H
#define GFS_TICKET_LABEL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

#define GFS_LABEL_SIZE 84 /* encoded: the fields in their order, little-endian */

enum gfs_label_flags {
    GFS_LABEL_CURRENT = 1u << 0, /* the journal names this file as the inode's content */
    GFS_LABEL_CLOSED =
        1u << 1, /* ... and as closed, on this worker: `length` and the mtime are final */
    GFS_LABEL_OWNED = 1u << 2, /* `uid` and `gid` are known */
    /* The journal has shown that the file was uploaded, replaced or removed: it is never restored. */
    GFS_LABEL_RELEASED = 1u << 3,
    /* The present journal does not account for the file: it stays until an operator restores or discards it. */
    GFS_LABEL_ORPHAN = 1u << 4,
    GFS_LABEL_LOG = 1u << 5, /* the log of a delegation, and no file of a user */
    /* The file starts with the bytes of `base`, and has none of its own yet. docs/decisions/045-edits-without-a-copy.md */
    GFS_LABEL_INHERITS = 1u << 6,
    GFS_LABEL_KEPT = 1u << 7, /* no part of it may be spilled to the origin */
};

struct gfs_label {
    /* The state of the journal that the label describes. */
    uint64_t group;    /* the masters' Raft group */
    uint64_t timeline; /* random id of the leader's term; 0: not known */
    uint64_t index;    /* the last applied entry */
    int64_t time_ms;   /* the leader's clock; 0: the file was never labelled */

    uint64_t parent_id;
    uint64_t path_hash; /* of the path that is stored beside the label */
    uint64_t length;
    int64_t mtime_ms;
    uint32_t mtime_ns;
    uint32_t mode;
    uint32_t uid;
    uint32_t gid;
    uint32_t flags;
    uint64_t
        base; /* with GFS_LABEL_INHERITS, encoded in the place of `length`: a file id or a version id */
};

void gfs_label_encode(const struct gfs_label *label, uint8_t out[GFS_LABEL_SIZE]);

/* All zero when `len` is less than GFS_LABEL_SIZE. Further bytes are ignored. */
struct gfs_label gfs_label_decode(const uint8_t *data, size_t len);

/* Whether two labels say the same of a file, at whatever states of the journal. */
bool gfs_label_same(const struct gfs_label *a, const struct gfs_label *b);

/* One number for a written file. Its writer's alone repeats in time, but then with another inode. */
static inline uint64_t gfs_label_file_key(uint64_t inode_id, uint64_t writer)
{
    return writer ^ (inode_id * UINT64_C(0x9e3779b97f4a7c15));
}

/* A group of masters starts its inode ids and its mount table's epoch at the same multiple of 2^20, taken from the clock.
 * So the epoch tells the lowest inode id that the present group can have given out. */
static inline uint64_t gfs_label_first_inode(uint64_t mounts_epoch)
{
    return mounts_epoch >> 20 << 20;
}

#ifdef __cplusplus
}
#endif
#endif
