/* An extent in the index. Little-endian, with a CRC over all of it; store/record.c has the layout. */
#ifndef GFSI_WORKER_RECORD_H
#define GFSI_WORKER_RECORD_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <gfs/base/buf.h>
#include <gfs/ufs/ufs.h>

#include "store/index.h"

enum gfsi_worker_block {
    GFSI_BLOCK_EMPTY,
    GFSI_BLOCK_VALID,
    GFSI_BLOCK_UNCHECKED, /* from before the last boot: compared with its CRC first */
    /* In memory only; recorded as empty. */
    GFSI_BLOCK_FETCHING,
    GFSI_BLOCK_PART, /* a failed fetch or a column read has left bytes in the file: the room for the block is taken */
};

struct gfsi_worker_record {
    uint64_t inode_id;
    uint64_t version_id;
    uint32_t extent;
    uint32_t block_size;
    uint64_t extent_size;
    uint64_t file_length;
    uint64_t seq;   /* in the file's name */
    uint64_t stamp; /* of the last use */
    bool pinned;    /* the masters know `exact`; workers of before did not ask them */
    uint32_t n_blocks;
    const uint8_t *blocks; /* n_blocks bytes, enum gfsi_worker_block */
    const uint8_t *crcs;   /* n_blocks times 4 bytes, unaligned */
    char exact[GFS_UFS_VERSION_MAX + 1];
    bool extra; /* an extra copy; earlier releases take it for a home copy */
};

#define GFSI_RECORD_BLOCKS_MAX (1024 * 1024)

void gfsi_worker_record_key(uint64_t inode_id, uint64_t version_id, uint32_t extent,
                            unsigned char key[GFSI_INDEX_KEY_LEN]);

/* Appends the value. blocks and crcs as in memory: `crc_words` of native endianness. */
int gfsi_worker_record_encode(struct gfs_buf *out, const struct gfsi_worker_record *record,
                              const uint32_t *crc_words);

/* blocks and crcs point into `value`. GFS_ECORRUPT when anything is wrong with it. */
int gfsi_worker_record_decode(const unsigned char *key, const void *value, size_t len,
                              struct gfsi_worker_record *out);

uint32_t gfsi_worker_record_crc(const struct gfsi_worker_record *record, uint32_t block);

#endif
