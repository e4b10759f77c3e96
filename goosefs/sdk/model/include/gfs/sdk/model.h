/* Files as GooseFS's own clients see them: their numbers, their blocks, and what is kept for them with a file. Pure
 * functions, for masters and workers. */
#ifndef GFS_SDK_MODEL_H
#define GFS_SDK_MODEL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

/* ---- numbers ----
 *
 * Clients make the id of a block from that of its file: 39 bits of the file, 24 of the block's index. No id is 0 or
 * negative: they would read nothing, and say nothing. Inodes whose ids are a multiple of 2^39 - 1 apart share
 * these numbers, and are told apart by their versions. */
#define GFS_SDK_INDEX_BITS 24
#define GFS_SDK_INDEX_MAX  ((INT64_C(1) << GFS_SDK_INDEX_BITS) - 1) /* of a file itself */
#define GFS_SDK_FILES      ((UINT64_C(1) << 39) - 1)

static inline int64_t gfs_sdk_block_id(uint64_t inode_id, uint64_t index)
{
    return (int64_t)((inode_id % GFS_SDK_FILES + 1) << GFS_SDK_INDEX_BITS | index);
}

static inline int64_t gfs_sdk_file_id(uint64_t inode_id)
{
    return gfs_sdk_block_id(inode_id, GFS_SDK_INDEX_MAX);
}

/* The inode of a file or block, when the next one gets the id `next_id`; 0: it is none's. */
uint64_t gfs_sdk_inode_id(int64_t id, uint64_t next_id);

/* How long the blocks of a file are. `asked`: by who has written it; 0: nobody. There are never so many that a message
 * can't name them. */
uint64_t gfs_sdk_block_size(uint64_t asked, uint64_t length);

static inline uint64_t gfs_sdk_n_blocks(uint64_t block_size, uint64_t length)
{
    return length / block_size + (length % block_size != 0 ? 1 : 0);
}

/* ---- who calls: SASL's PLAIN (RFC 4616) ---- */

/* The name in such a message, with its NUL; borrowed from it. NULL: it is none. */
const char *gfs_sdk_sasl_name(const void *message, size_t len);

/* ---- what is kept with a file: an extended attribute ---- */

#define GFS_SDK_ATTRIBUTE "user.goosefs.sdk"

struct gfs_sdk_note {
    uint64_t block_size; /* as it was asked for; 0: it was not */
    uint64_t node;       /* the version whose checksum this is; 0: nobody has told one */
    uint32_t crc_type;   /* 0: a client that counts none, 1: CRC-32, 2: CRC-32C */
    uint32_t crc;
};

#define GFS_SDK_NOTE_SIZE 96
/* Returns the length. */
size_t gfs_sdk_note_print(const struct gfs_sdk_note *note, char out[GFS_SDK_NOTE_SIZE]);
/* What is no note gives an empty one: users can change the attribute. */
struct gfs_sdk_note gfs_sdk_note_parse(const void *text, size_t len);

/* ---- a file that is being written ----
 *
 * Its writer is known by the proof (gfs/client/client.h), which the journal keeps. It says that one of these clients
 * writes, and has what must be remembered until the file is complete. The rest is random. */

enum gfs_sdk_write_type { /* as in sdk.proto */
                          GFS_SDK_UNSPECIFIED,
                          GFS_SDK_MUST_CACHE,
                          GFS_SDK_TRY_CACHE,
                          GFS_SDK_CACHE_THROUGH,
                          GFS_SDK_THROUGH,
                          GFS_SDK_ASYNC_THROUGH,
                          GFS_SDK_NONE,
};

struct gfs_sdk_writing {
    enum gfs_sdk_write_type type;
    uint64_t block_size; /* a power of two, or 0 */
};

uint64_t gfs_sdk_proof(uint64_t random, const struct gfs_sdk_writing *writing);
struct gfs_sdk_writing gfs_sdk_proof_read(uint64_t proof);

/* Other clients' proofs are random: one in 2^28 looks like that. */
#define GFS_SDK_PROOF_MARK  UINT64_C(0x53444b2)
#define GFS_SDK_PROOF_SHIFT 34

static inline bool gfs_sdk_is_proof(uint64_t proof)
{
    return proof >> GFS_SDK_PROOF_SHIFT == GFS_SDK_PROOF_MARK;
}

#ifdef __cplusplus
}
#endif
#endif
