/* Which blocks this node reads again. A block is worth an extra copy when more than its length has been read from other nodes:
 * with the second pass over a file, or after a thousand random reads of 4 KiB. So copying at most doubles the traffic.
 *
 * The table is approximate: it forgets blocks when it is full, and threads may lose each other's updates. Any thread. */
#ifndef GFSI_CLIENT_REREADS_H
#define GFSI_CLIENT_REREADS_H

#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

#define GFSI_REREADS_MAX (UINT32_C(1) << 20) /* blocks and small files, 4 bytes each */

struct gfsi_client_rereads;

/* A read within one block of GFS_DATA_READ_MAX bytes. */
struct gfsi_client_reread {
    uint64_t inode_id;
    uint64_t version_id;
    uint64_t file_length;
    uint64_t offset;
    uint32_t length;
};

enum gfsi_client_source {
    GFSI_READ_HOME,   /* from the home worker */
    GFSI_READ_COPY,   /* the node's worker is to copy the block */
    GFSI_READ_COPIED, /* ... has copied it, and may have evicted it since */
};

/* NULL: no memory. Freed with free(3). */
struct gfsi_client_rereads *gfsi_client_rereads_new(void);

/* Counts a read, and says where it goes. */
enum gfsi_client_source gfsi_client_rereads_note(struct gfsi_client_rereads *rereads,
                                                 const struct gfsi_client_reread *read);

/* The node's worker has not served the read: the count starts again, with this read. */
void gfsi_client_rereads_missed(struct gfsi_client_rereads *rereads,
                                const struct gfsi_client_reread *read);

#ifdef __cplusplus
}
#endif
#endif
