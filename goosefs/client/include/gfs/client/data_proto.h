/* The data protocol between clients and workers: framed, little-endian, over TCP (goosefs.worker
 * data port) or a unix stream socket on the same node, where OPEN can hand out a file descriptor.
 *
 *   client                                   worker
 *     | gfs_data_request {header, body} ---->  |     many may be outstanding on one connection;
 *     | <---- gfs_data_response {header, body} |     answers come in any order, tied by their id
 *
 * READ answers with exactly the bytes asked for, or with an error and no bytes; a range that ends
 * behind the file's length is an error of the caller (RANGE). A worker serves any extent by reading
 * through to the UFS; it answers CHANGED when the object at the UFS is no longer the version asked
 * for, so bytes of two versions never meet in one answer.
 *
 * Checksums (docs/decisions/092-checksums.md). A WRITE carries those of its bytes, and the worker stores no byte before it has
 * matched: UNAVAIL. The answer to a READ carries the checksum that the bytes had when the worker got them. The caller compares
 * it, and after a mismatch asks again with GFS_DATA_VERIFY.
 *
 * Which file and version is in the ticket, which the masters signed (FileInfo.ticket). Without a
 * valid one nothing is answered, fetched or handed out: UNAUTH, then the client gets a new one.
 *
 * Files that are written. With a write ticket (gfs/ticket/ticket.h), WRITE, SYNC, TRUNCATE, CLOSE, STAT and
 * READ are about a file that the worker keeps until its origin has it. Those but READ are carried out one
 * after the other, in the order in which a connection has them; what is behind them waits. So WRITE, SYNC and
 * CLOSE may be sent at once, and a reader uses another connection. Each is answered with a gfs_data_written.
 *
 *   PRECONDITION   the session has ended, or a higher one has replaced it
 *   UNKNOWN        the worker's machine was booted: what this session did not sync may be lost. A higher
 *                  session may go on, from what was synced
 *   STALE          the worker does not have the file; see GFS_DATA_CREATE
 *   NOSPC          the quota, the disk or the ticket's length is full; what was answered before is intact
 *   FBIG           the worker's file system has no file that is so long; the same
 *
 * A TRUNCATE with GFS_DATA_CREATE and WriteGrant.inherit_ticket makes the file with the bytes of the former version.
 * STALE: the worker does not hold that version as a written file.
 *
 * SOURCES, GFS_DATA_KEEP and GFS_DATA_RELAY are for extra copies (docs/decisions/067-extra-copies-and-fan-out.md).
 *
 * Whoever listens at a worker's address may be a stranger. So a client sends a challenge first on each connection, and
 * neither tickets nor bytes before the answer is right.
 *
 * Limits: a request body is at most GFS_DATA_BODY_MAX, a READ at most GFS_DATA_READ_MAX, the bytes of a
 * WRITE, which come in addition, at most GFS_DATA_WRITE_MAX, at most
 * GFS_DATA_PIPELINE_MAX requests are outstanding on a connection (a worker stops reading beyond).
 * A frame that breaks a rule ends the connection. */
#ifndef GFS_CLIENT_DATA_PROTO_H
#define GFS_CLIENT_DATA_PROTO_H

#include <stdint.h>

#include <gfs/base/protocol_level.h>

#ifdef __cplusplus
extern "C" {
#endif

/* "GFD" and a character for the protocol level: "GFD2" is level 1, "GFD3" level 2. */
#define GFS_DATA_MAGIC (UINT32_C(0x31444647) + ((uint32_t)GFS_PROTOCOL_LEVEL << 24))

#define GFS_DATA_BODY_MAX     UINT32_C(16384)   /* of a request */
#define GFS_DATA_READ_MAX     UINT32_C(4194304) /* bytes of one READ */
#define GFS_DATA_WRITE_MAX    UINT32_C(4194304) /* bytes of one WRITE */
#define GFS_DATA_PIPELINE_MAX 64
#define GFS_DATA_TICKET_MAX   8192
#define GFS_DATA_SMALL_FILE                                                                        \
    UINT32_C(1048576) /* bytes of a file that is sent, and never handed out */

/* Unit of placement, tiering, eviction and hand-out: aligned, at most this much of a file. */
#define GFS_EXTENT_SIZE (UINT64_C(1) << 30)

enum gfs_data_type {
    GFS_DATA_PING =
        1, /* body empty; answers with an empty body. Or body gfs_data_challenge: answers with the
                          GFS_DATA_PROOF_SIZE bytes that only this worker can know (gfs/ticket/proof.h) */
    GFS_DATA_READ = 2, /* body gfs_data_target; answers with the bytes */
    GFS_DATA_OPEN = 3, /* body gfs_data_target, unix sockets only: the extent at offset /
                          EXTENT_SIZE when it is complete; the answer's body is a gfs_data_opened and
                          carries one descriptor (SCM_RIGHTS, read-only). PRECONDITION while it is
                          not complete; with length 0 the worker then fetches the rest. An extent that
                          shares its file is handed out as the whole file, when that is complete. */
    GFS_DATA_LOAD = 4, /* body gfs_data_target: answers at once, then fetches the range */

    /* Body gfs_data_target with a write ticket. */
    GFS_DATA_WRITE =
        5, /* behind the ticket a gfs_data_checksums, then `length` bytes for `offset`, 1..GFS_DATA_WRITE_MAX.
                              Answered when they are in the file: they survive client and worker */
    GFS_DATA_SYNC = 6, /* answered when all that was written before is on disk, and the file's name:
                              they survive the machine. A ticket for reading will do */
    GFS_DATA_TRUNCATE = 7, /* the file has `offset` bytes then; new ones are zeros */
    GFS_DATA_CLOSE = 8,    /* ends the session: nothing is written with it any more */
    GFS_DATA_STAT = 9,     /* changes nothing; a ticket for reading will do */

    /* From a worker to an extent's home worker. Body gfs_data_target for one block, the ticket, and the caller's id in 8
     * bytes; then, if the caller has a zone, the CRC-32C of its name in 4 bytes. Answered with a gfs_data_sources when the home worker has the block. */
    GFS_DATA_SOURCES = 10,

    /* Starts a written file with bytes that stay at the origin (docs/decisions/072-edits-of-large-objects.md). Body
     * gfs_data_target, the write ticket, and the read ticket of the former version. Answered at once with a gfs_data_written,
     * and repeated while its length is 0. Then the file has the version's bytes from GFS_DATA_SNAPSHOT_UNIT up to the last
     * multiple of that unit, and ends there. PRECONDITION: the worker wants a copy. */
    GFS_DATA_SNAPSHOT = 11,
    GFS_DATA_TYPES,
};

#define GFS_DATA_SNAPSHOT_UNIT (UINT64_C(16) << 20)

/* gfs_data_target.flags of WRITE and TRUNCATE: the file is made when the worker does not have it. A writer
 * sets it until the first answer came. Later the file is there, or it was lost: then the writer has to know. */
#define GFS_DATA_CREATE 1u

/* gfs_data_target.flags of a READ over a unix socket: the answer may carry a descriptor, read-only, instead of the bytes.
 * Its body is a gfs_data_place then. The descriptor is good for this answer only: more may be missing in the file. */
#define GFS_DATA_BY_FILE 2u

/* gfs_data_target.flags of a READ: only what the worker has cached. Else PRECONDITION, and nothing is fetched. Workers ask
 * each other so. */
#define GFS_DATA_HERE 4u

/* The same bit in a READ of a written file: a copy with GFS_DATA_REBOOTED answers UNKNOWN. */
#define GFS_DATA_NO_DOUBT GFS_DATA_HERE

/* gfs_data_target.flags of a READ from a client to its node's worker: what is missing is copied from other workers, and kept
 * as an extra copy. With GFS_DATA_HERE only if some of these GFS_DATA_READ_MAX aligned bytes are there. PRECONDITION: they are
 * not, or there is no room. After any error the client asks the home worker. */
#define GFS_DATA_KEEP 8u

/* gfs_data_target.flags of a READ from a worker that makes an extra copy, and verifies the block's checksum. With GFS_DATA_HERE
 * it is also answered from a block that is still arriving. */
#define GFS_DATA_RELAY 16u

/* gfs_data_target.flags of a CLOSE: it gets no answer, not even an error. */
#define GFS_DATA_NO_ANSWER 32u

/* gfs_data_target.flags of a READ: the worker verifies its bytes before it answers. ABORTED: cached bytes were damaged, and are
 * fetched again. CORRUPT: this copy of a written file is damaged. */
#define GFS_DATA_VERIFY 64u

/* gfs_data_target.flags of a READ of a written file: the bytes as the disk has them, also if they are damaged. */
#define GFS_DATA_SALVAGE 128u

/* gfs_data_target.offset of a STAT: the bytes that the caller has read do not match the file's checksum, so the worker verifies its
 * copy in the background. */
#define GFS_DATA_SUSPECT 1u

struct gfs_data_header {
    uint32_t magic;
    uint16_t type;         /* enum gfs_data_type, the same in the answer */
    int16_t status;        /* answer: 0 or a gfs_err code; request: 0 */
    uint32_t id;           /* chosen by the client, the same in the answer */
    uint32_t request;      /* the operation this belongs to (gfs_log_request), for logs; 0: none */
    uint32_t body_len;     /* bytes behind the header; with an error: its text, no NUL */
    union {                /* 0, but in these answers: */
        uint32_t checksum; /* to a READ: CRC-32C of the bytes, also if they are in a file */
        uint32_t worker;   /* to a PING over a unix socket: the low half of the worker's id */
    };
} __attribute__((packed));

/* Behind a PING: prove that you are a worker. UNAUTH, UNAVAIL: the key is not valid any more, or not known yet. */
struct gfs_data_challenge {
    uint64_t key;
    uint8_t salt[16];
    uint8_t nonce[16];
} __attribute__((packed));

#define GFS_DATA_PROOF_SIZE 32

/* What to read. Behind it follows the ticket, which tells a worker all the rest, so that any worker
 * can serve any extent. */
struct gfs_data_target {
    uint64_t offset;
    uint32_t length; /* READ: 1..GFS_DATA_READ_MAX, may cross extents */
    uint16_t ticket_len;
    uint16_t flags; /* 0, or some of the flags above */
} __attribute__((packed));

#define GFS_DATA_CHUNK UINT32_C(262144)

/* CRC-32C of each GFS_DATA_CHUNK of a WRITE's bytes. The last chunk may be shorter, and the words behind its own are 0. */
struct gfs_data_checksums {
    uint32_t crcs[GFS_DATA_WRITE_MAX / GFS_DATA_CHUNK];
} __attribute__((packed));

/* Answer to what is done to a written file: its state after that. */
struct gfs_data_written {
    uint64_t length;
    uint64_t session; /* the highest that the worker has seen */
    uint32_t flags;   /* GFS_DATA_ENDED, GFS_DATA_REBOOTED, GFS_DATA_IN_MEMORY */
    uint32_t crc;     /* CRC-32C of a closed file, as it was written; 0: not known */
} __attribute__((packed));

#define GFS_DATA_ENDED                                                                             \
    1u /* no session can write: the last one was closed, or the machine was booted */

/* The copy is in doubt: the machine was booted since the last session began, and that session may have left unsynced bytes.
 * Also of a file that has just inherited such a copy. */
#define GFS_DATA_REBOOTED 2u

/* In the answer to a SYNC: the copy is on a file system that a reboot empties. */
#define GFS_DATA_IN_MEMORY 4u

#define GFS_DATA_SOURCES_MAX 3

struct gfs_data_sources {
    uint64_t
        workers[GFS_DATA_SOURCES_MAX]; /* that asked before the caller, the latest first; 0: none */
    uint32_t crc;                      /* CRC-32C of the block */
    uint32_t reserved;
} __attribute__((packed));

struct gfs_data_place {
    uint64_t offset; /* of the first byte asked for, in the descriptor's file */
} __attribute__((packed));

struct gfs_data_opened {
    uint64_t extent_offset; /* of the file; the descriptor's byte 0 */
    uint64_t extent_length;
} __attribute__((packed));

#ifdef __cplusplus
}
#endif
#endif
