/* What this server reads and writes of the kernel's protocol itself, beside libfuse: as
 * linux/fuse.h has it (which the build cannot include: it has a field with the name of a banned
 * function, and may be older than the kernel). */
#ifndef GFSI_FUSE_KERNEL_H
#define GFSI_FUSE_KERNEL_H

#include <assert.h>
#include <stdint.h>

enum {
    FUSE_FORGET = 2, /* operation codes; request.c has the others */
    FUSE_READ = 15,
    FUSE_RELEASE = 18,
    FUSE_RELEASEDIR = 29,
    FUSE_INTERRUPT = 36,
    FUSE_BATCH_FORGET = 42,
    FUSE_TMPFILE = 51,      /* the same; kernel 6.1 */
    FUSE_NOTIFY_RESEND = 7, /* kernel 6.9 */
    FUSE_OPS_MAX = 64,      /* above all operation codes */
};

#define FUSE_UNIQUE_RESENT                                                                         \
    (UINT64_C(1) << 63) /* in `unique`: a dead client had the request before */

#define FUSE_INT_REQ_BIT UINT64_C(1) /* in `unique`: the interrupt of that request */

/* Flags of INIT; those from bit 32 on are in flags2, which FUSE_INIT_EXT announces. */
#define FUSE_POSIX_LOCKS (UINT64_C(1) << 1)
#define FUSE_INIT_EXT    (UINT64_C(1) << 30)
#define FUSE_PASSTHROUGH (UINT64_C(1) << 37) /* kernel 6.9 */
#define FUSE_HAS_RESEND  (UINT64_C(1) << 39) /* kernel 6.9 */

struct fuse_in_header {
    uint32_t len;
    uint32_t opcode;
    uint64_t unique;
    uint64_t nodeid;
    uint32_t uid, gid, pid;
    uint16_t total_extlen, padding;
};

struct fuse_out_header {
    uint32_t len;
    int32_t error;
    uint64_t unique;
};

static_assert(sizeof(struct fuse_in_header) == 40, "struct fuse_in_header");
static_assert(sizeof(struct fuse_out_header) == 16, "struct fuse_out_header");

struct fuse_init_in {
    struct fuse_in_header header;
    uint32_t major, minor, max_readahead, flags, flags2;
};

/* Up to the fields that matter here. */
struct fuse_init_out {
    struct fuse_out_header header;
    uint32_t major, minor, max_readahead, flags;
    uint16_t max_background, congestion_threshold;
    uint32_t max_write, time_gran;
    uint16_t max_pages, map_alignment;
    uint32_t flags2;
};

/* An entry of a READDIRPLUS reply, up to its name. */
struct fuse_direntplus {
    uint64_t nodeid, generation, entry_valid, attr_valid;
    uint32_t entry_valid_nsec, attr_valid_nsec;
    unsigned char attr[88];
    uint64_t ino, off;
    uint32_t namelen, type;
};
static_assert(sizeof(struct fuse_direntplus) == 152, "struct fuse_direntplus");

/* READ, READDIR, READDIRPLUS: up to the size. */
struct fuse_read_in {
    struct fuse_in_header header;
    uint64_t handle, offset;
    uint32_t size;
};

#endif
