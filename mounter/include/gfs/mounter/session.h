/* Between the keeper and the FUSE client it runs: inherited descriptors, the control socket's
 * messages, and the session memfd.
 *
 * The client is exec'ed with these descriptors (and 0 = /dev/null, 1 and 2 = its log), nothing
 * else, and with GFS_KEEPER_ENV=GFS_SESSION_VERSION in its environment:
 *
 *   3  control: SOCK_SEQPACKET, struct gfs_control_msg in both directions
 *   4  the mounted FUSE device, shared with the keeper and with the client's successors. Never
 *      change its flags (O_NONBLOCK is shared), never FUSE_DEV_IOC_CLONE it: requests read through
 *      a dead clone are lost.
 *   5  the session memfd, struct gfs_session, sealed against resizing
 *   6  the other end of 3, which the client only keeps open: when the keeper dies nothing of the
 *      conversation is lost, and its successor takes device, memfd and this end from the client
 *      (pidfd_getfd) and goes on
 *
 * Life of a mount. The keeper reads the kernel's INIT request into the memfd. Every client, the
 * first and each successor, feeds it to its FUSE library as the first request:
 *
 *     init_state RECORDED:  the reply goes to the kernel, a copy to the memfd, then REPLIED. If the
 *                           kernel says ENOENT a predecessor died between the two: as REPLIED.
 *     init_state REPLIED:   the reply must be equal to the copy (what was negotiated is for ever; a
 *                           client that negotiates otherwise FAILs) and is dropped. Then requests
 * the predecessor took along are fetched again: FUSE_NOTIFY_RESEND.
 *
 * Then it sends READY, and serves. If the keeper goes away (end of file on 3) the client goes on;
 * if the client goes away the keeper starts another. At unmount the device says ENODEV and the
 * client exits with status 0. SIGTERM asks it to make room for a successor: it exits within
 * GFS_SESSION_DRAIN_S, as soon as that fails no request.
 *
 * Nothing in the memfd is trusted by the keeper but as a number to report: the client may be
 * another user. Fields after the first block are written by the client while the keeper reads them,
 * each an aligned word of its own (use __atomic builtins). */
#ifndef GFS_MOUNTER_SESSION_H
#define GFS_MOUNTER_SESSION_H

#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

#define GFS_KEEPER_ENV      "GFS_KEEPER_SESSION"
#define GFS_SESSION_VERSION 1
#define GFS_SESSION_MAGIC   UINT32_C(0x53534647) /* "GFSS" */

#define GFS_SESSION_DRAIN_S 60
#define GFS_SESSION_KILL_S  (GFS_SESSION_DRAIN_S + 5) /* from SIGTERM to SIGKILL */

enum gfs_session_fd {
    GFS_SESSION_CONTROL_FD = 3,
    GFS_SESSION_FUSE_FD = 4,
    GFS_SESSION_STATE_FD = 5,
    GFS_SESSION_KEEPER_FD = 6,
};

enum gfs_session_init_state {
    GFS_SESSION_INIT_NONE = 0,
    GFS_SESSION_INIT_RECORDED = 1,
    GFS_SESSION_INIT_REPLIED = 2,
};

#define GFS_SESSION_INIT_MAX 512 /* bytes of an INIT request or reply; the protocol's are < 128 */
#define GFS_SESSION_SLOTS    128 /* requests in progress: the most threads a client may have */
/* Bytes kept of a request: those of a read-only mount are no longer. */
#define GFS_SESSION_SLOT_SIZE     1024
#define GFS_SESSION_OPENS_MAX     8192 /* nodes whose I/O mode is known; then direct I/O */
#define GFS_SESSION_OPENS_BUCKET  8 /* a read-only node's entry is within its bucket of so many */
#define GFS_SESSION_WRITERS_MAX   4096  /* files that are written at the same time */
#define GFS_SESSION_TOLD_MAX      61440 /* places, each shared by many files */
#define GFS_SESSION_DIRS_MAX      1024  /* places, each shared by many open directories */
#define GFS_SESSION_OWNERS_MAX    8192  /* lock owners, once for each file; beyond: ENOLCK */
#define GFS_SESSION_KNOWN_MAX     16384 /* directories; the latest are known */
#define GFS_SESSION_BUFFERS_MAX   7     /* files whose small writes are gathered at the same time */
#define GFS_SESSION_BUFFER_SIZE   24576
#define GFS_SESSION_SET_ASIDE_MAX 4096 /* requests that wait for a lock */

#define GFS_SESSION_DEFERRED_SIZE 8192 /* bytes; goosefs/client/dircache/deferred_priv.h */

/* A request between read(2) and the reply. On kernels without FUSE_NOTIFY_RESEND (before 6.9) the
 * successor executes these again: every operation of a read-only client may run twice. The kernel
 * copies the request straight into `data`; data's first word, the request's length, is zeroed
 * before each read and after each reply, so that a slot is either empty or complete. The client
 * marks a request that it has counted in the padding of its header. On later kernels the slots are empty,
 * but for notes of the thread and its predecessors behind that word (goosefs/fuse/ops/counted.c). */
struct gfs_session_slot {
    unsigned char data[GFS_SESSION_SLOT_SIZE];
};

/* A node that has files open, in one of two ways that the kernel does not let mix: through its
 * page cache (backing_id 0) or in passthrough mode, where all opens must name the same backing id.
 * It has to be known over any number of clients, so it is here. A client that is killed while it
 * counts leaves `opens` too high, never too low: the node then keeps its mode until the unmount.
 * `ino` is written last and cleared first. */
struct gfs_session_open {
    uint64_t ino; /* the node; 0: free */
    /* Writable mounts: the directory that has the removed file under a hidden name, or 0.
     * Read-only mounts: 0, or the open version if a client of release 119fcce4 made the entry. */
    uint64_t hidden;
    uint32_t backing_id; /* 0: cached */
    uint32_t opens;
};

/* A file that is open for writing: what a successor has to go on with, also when the kernel sends no request for it
 * any more. `node` is written last and cleared first. */
struct gfs_session_writer {
    uint64_t node;    /* 0: free */
    uint32_t handles; /* perhaps fewer than there are, after a client was killed */
    uint32_t open;    /* GFS_SESSION_WRITER_... */
};
#define GFS_SESSION_WRITER_OPEN    1 /* it has a writer */
#define GFS_SESSION_WRITER_THROUGH 2 /* close(2) waits for the origin */
#define GFS_SESSION_WRITER_CHANGED                                                                 \
    4 /* something was written, and perhaps the masters have not heard of it */
#define GFS_SESSION_WRITER_DATED        8  /* ... and then the file's date was set */
#define GFS_SESSION_WRITER_LOST         16 /* acknowledged writes are lost */
#define GFS_SESSION_WRITER_ACKED        32 /* its entry in `acked` is valid */
#define GFS_SESSION_WRITER_CLOSING      64 /* the masters may have committed the writer's own close */
#define GFS_SESSION_WRITER_SAVE_AT_LINK 128 /* link(2) waits for the origin */

/* What the workers have acknowledged of a written file. A successor that finds less reports the loss. */
struct gfs_session_acked {
    uint64_t version;
    uint64_t length; /* a lower bound: raised after a write, lowered before a truncation */
};

/* Of which version of a file the kernel knows the length. open(2) with O_APPEND depends on it, and the kernel takes only one
 * refusal. `version` is 0 while the place passes from one file to another. */
struct gfs_session_told {
    uint64_t node, version;
};

/* Up to which entries a directory's handle was read. Positions count entries, so they say nothing to a successor once some
 * of these were removed. There are two: the kernel may ask again from the one before. */
struct gfs_session_dir {
    uint64_t id; /* the handle; 0: free */
    struct {
        uint64_t position; /* 0: none */
        char name[256];    /* the entry before it */
    } at[2];
};

/* Who has taken locks of a file through which handle (goosefs/fuse/locks/lock_owners.h). `handle` is written last and cleared
 * first. */
struct gfs_session_owner {
    uint64_t handle; /* 0: free */
    uint64_t node, owner;
};

/* Where the kernel has which directory, and by which node: another one than the masters' number if another machine has
 * moved it (goosefs/fuse/inode/dir_nodes.h). */
struct gfs_session_dir_nodes {
    uint64_t base;  /* from where such nodes count the masters' numbers; 0: there are none */
    uint64_t given; /* how many there were */
    struct gfs_session_known {
        uint64_t id;    /* the masters' number; 0: free. Written last and cleared first */
        uint64_t place; /* hash of the parent's node and the name */
        uint64_t node;
    } known[GFS_SESSION_KNOWN_MAX];
};

/* Acknowledged writes that the workers may not have yet (goosefs/fuse/write/write_buffer.h). `length` is written last and cleared
 * first. */
struct gfs_session_buffer {
    uint64_t node;    /* 0: free */
    uint64_t version; /* of the file, which the bytes belong to */
    uint64_t offset;
    int64_t mtime_ms; /* the file's date once it has them */
    uint32_t mtime_ns;
    uint32_t length;
    unsigned char bytes[GFS_SESSION_BUFFER_SIZE];
};

/* Changes that only the client has yet. */
struct gfs_session_gathered {
    struct gfs_session_buffer buffers[GFS_SESSION_BUFFERS_MAX];
    uint64_t deferred[GFS_SESSION_DEFERRED_SIZE / sizeof(uint64_t)];
};

/* A request that waits for a lock, on a kernel without FUSE_NOTIFY_RESEND (goosefs/fuse/device/set_aside.h). */
struct gfs_session_set_aside {
    uint64_t unique;           /* 0: free */
    unsigned char request[88]; /* fuse_in_header and fuse_lk_in */
};

/* Whether the kernel sends OPEN (goosefs/fuse/ops/skip_open.c). */
enum gfs_session_skip_state {
    GFS_SESSION_OPEN_SENT = 0,    /* as long as the mount is there */
    GFS_SESSION_OPEN_WATCHED = 1, /* so far */
    GFS_SESSION_OPEN_SKIPPED_AUTO = 2,
    GFS_SESSION_OPEN_SKIPPED_ALWAYS = 3,
};

struct gfs_session_skip {
    uint64_t state;   /* enum gfs_session_skip_state */
    int64_t since_ms; /* when it became one of the last two: wall clock */
};

/* Set in `flags`: the mount has the options ro and default_permissions. Older keepers never say so. */
#define GFS_SESSION_CHECKED_READ_ONLY UINT32_C(1)

/* Set in `proof`: the first client knew nothing of it, so operations go on to be known by `client`. */
#define GFS_SESSION_PROOF_LATE (UINT64_C(1) << 63)

/* The memfd. Sizes and offsets are part of GFS_SESSION_VERSION. Those of older keepers end before one of the last
 * tables: see GFS_SESSION_HAS. */
struct gfs_session {
    uint32_t magic;
    uint32_t version;
    uint64_t size;       /* of the whole memfd */
    uint32_t generation; /* 1 for the first client, one more for each successor; by the keeper */
    uint32_t max_read;   /* of the mount, bytes, 0: the kernel's default */
    uint32_t init_len;   /* bytes of init_request; by the keeper before the first client starts */
    uint32_t flags;      /* GFS_SESSION_CHECKED_READ_ONLY or 0; by the keeper, also before that */
    uint64_t cookie;     /* random: a keeper recognises its own session by it */
    unsigned char init_request[GFS_SESSION_INIT_MAX];

    uint32_t init_state;     /* enum gfs_session_init_state; by the client from here on */
    uint32_t init_reply_len; /* bytes of init_reply; valid from REPLIED on */
    unsigned char init_reply[GFS_SESSION_INIT_MAX];
    uint64_t taken;    /* requests read from the device, by all generations */
    uint64_t answered; /* replies written, by all generations */
    uint64_t resent;   /* requests taken again from a predecessor */
    uint64_t client; /* random, by the first client: its successors are known by it, too; 0: none */
    uint64_t
        lease; /* the number of its session with the masters, which its successors go on with; 0: none */
    struct gfs_session_skip skip;
    uint64_t
        proof; /* random, as `client`, but a secret between the mount's clients and the masters; 0: none */

    struct gfs_session_slot slots[GFS_SESSION_SLOTS];
    struct gfs_session_open opens[GFS_SESSION_OPENS_MAX];
    struct gfs_session_writer writers[GFS_SESSION_WRITERS_MAX];
    struct gfs_session_told told[GFS_SESSION_TOLD_MAX];
    /* By the index in `writers`. For clients of release c1dc7b61, this is the end of `told`. */
    struct gfs_session_acked acked[GFS_SESSION_WRITERS_MAX];
    struct gfs_session_dir dirs[GFS_SESSION_DIRS_MAX];
    /* A mount has locks between nodes for its whole life, or never. */
    union {
        struct gfs_session_owner owners[GFS_SESSION_OWNERS_MAX];
        struct gfs_session_gathered gathered_without_locks;
    };
    struct gfs_session_dir_nodes dir_nodes;
    struct gfs_session_gathered gathered_with_locks;
    struct gfs_session_set_aside set_aside[GFS_SESSION_SET_ASIDE_MAX];
};

#define GFS_SESSION_SIZE_MIN offsetof(struct gfs_session, writers)
#define GFS_SESSION_HAS(session, table)                                                            \
    ((session)->size >= offsetof(struct gfs_session, table) + sizeof((session)->table))

/* Where in `opens` the bucket of inode `ino` begins. */
static inline uint32_t gfs_session_bucket(uint64_t ino)
{
    return (uint32_t)((ino * UINT64_C(0x9e3779b97f4a7c15) >> 32) %
                      (GFS_SESSION_OPENS_MAX / GFS_SESSION_OPENS_BUCKET)) *
           GFS_SESSION_OPENS_BUCKET;
}

enum gfs_control_type {
    GFS_CONTROL_READY = 1,        /* client: the INIT exchange is done, requests are served */
    GFS_CONTROL_FAIL = 2,         /* client: cannot start, `status` and `text` say why; it exits */
    GFS_CONTROL_PING = 3,         /* keeper: answer with a PONG of the same `value` */
    GFS_CONTROL_PONG = 4,         /* client; `extra` is how many ms it has worked at the oldest of
                                     its requests, `status` how many it works at */
    GFS_CONTROL_BACKING_OPEN = 5, /* client, with one fd: inode `value` is to be backed by it;
                                     `extra` is the client's to choose */
    GFS_CONTROL_BACKING_OPENED = 6, /* keeper: inode `value`, the same `extra`; `status` is the
                                       backing id (> 0), the one given before as long as the inode
                                       has one, or an error. Each takes a reference */
    GFS_CONTROL_BACKING_CLOSE = 7,  /* client: gives back one reference of inode `value` */
};

#define GFS_CONTROL_TEXT_MAX 400

/* One packet, always of this size; other sizes are ignored. */
struct gfs_control_msg {
    uint32_t magic; /* GFS_SESSION_MAGIC */
    uint16_t version;
    uint16_t type;
    int32_t status;
    uint32_t extra;
    uint64_t value;
    char text[GFS_CONTROL_TEXT_MAX]; /* NUL-terminated */
};

#ifdef __cplusplus
}
#endif
#endif
