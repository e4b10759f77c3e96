/* What a home worker remembers of the workers that copy its blocks. Each one is sent to the worker that asked before it, so the
 * copiers of a block form a chain, and each sends the block once. A chain that is forgotten starts again at the home worker.
 *
 * Any thread. */
#ifndef GFSI_WORKER_CHAINS_H
#define GFSI_WORKER_CHAINS_H

#include <stdbool.h>
#include <stdint.h>

#include <gfs/client/data_proto.h>

#define GFSI_CHAINS_MAX 16384 /* consecutive blocks of one file do not displace each other */

struct gfsi_worker_chains;

struct gfsi_worker_chain_key {
    uint64_t inode_id;
    uint64_t version_id;
    uint64_t offset;
    uint64_t length; /* > 0 */
};

/* NULL: no memory. */
struct gfsi_worker_chains *gfsi_worker_chains_new(void);
/* Accepts NULL, returns NULL. */
struct gfsi_worker_chains *gfsi_worker_chains_free(struct gfsi_worker_chains *chains);

/* The checksum that the block's chain has, if there is a chain. */
bool gfsi_worker_chains_crc(struct gfsi_worker_chains *chains,
                            const struct gfsi_worker_chain_key *key, uint32_t *out);

/* Returns the end of the block's chain without `worker`, in host order, and appends `worker`. */
struct gfs_data_sources gfsi_worker_chains_join(struct gfsi_worker_chains *chains,
                                                const struct gfsi_worker_chain_key *key,
                                                uint32_t crc, uint64_t worker);

#endif
