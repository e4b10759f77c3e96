/* Which worker caches an extent: rendezvous hashing (Thaler and Ravishankar, "Using Name-Based
 * Mappings to Increase Hit Rates", 1998). Every client gets the same order from the same workers; a
 * worker that comes or goes moves only the extents it gains or had. Masters place loads by it.
 *
 * Pure functions. The hash is part of the contract between programs of different versions. */
#ifndef GFS_CLIENT_PLACEMENT_H
#define GFS_CLIENT_PLACEMENT_H

#include <stddef.h>
#include <stdint.h>
#include <string.h>

#ifdef __cplusplus
extern "C" {
#endif

/* The id of the load that keeps pinned files at their places. */
#define GFS_LOAD_PINNED "pinned"

/* The finaliser of MurmurHash3 (Appleby): every input bit reaches every output bit. */
static inline uint64_t gfs_placement_mix(uint64_t x)
{
    x ^= x >> 33;
    x *= UINT64_C(0xff51afd7ed558ccd);
    x ^= x >> 33;
    x *= UINT64_C(0xc4ceb9fe1a85ec53);
    x ^= x >> 33;
    return x;
}

/* Weight of a worker for an extent: the highest comes first. */
static inline uint64_t gfs_placement_weight(uint64_t worker_id, uint64_t inode_id,
                                            uint64_t extent_index)
{
    return gfs_placement_mix(gfs_placement_mix(gfs_placement_mix(worker_id) + inode_id) +
                             extent_index);
}

/* Fills out[0..n_out) with indexes into workers[], best first. Returns how many: min(n, n_out). */
static inline size_t gfs_placement_order(const uint64_t *worker_ids, size_t n, uint64_t inode_id,
                                         uint64_t extent_index, uint32_t *out, size_t n_out)
{
    /* Insertion into the few best: n_out is small, n may be thousands. Equal weights (the same id
     * twice) keep the order of the list. */
    size_t filled = 0;
    for (size_t i = 0; i < n; i++) {
        const uint64_t weight = gfs_placement_weight(worker_ids[i], inode_id, extent_index);
        size_t at = filled;
        while (at > 0 &&
               gfs_placement_weight(worker_ids[out[at - 1]], inode_id, extent_index) < weight) {
            at--;
        }
        if (at >= n_out) {
            continue;
        }
        if (filled < n_out) {
            filled++;
        }
        for (size_t k = filled - 1; k > at; k--) {
            out[k] = out[k - 1];
        }
        out[at] = (uint32_t)i;
    }
    return filled;
}

/* When `copies` workers may cache an extent: each client begins with another of the first `copies` in the order.
 * `client` is its number, the same as long as it lives. */
static inline void gfs_placement_spread(uint32_t *order, size_t n, uint32_t copies, uint64_t client,
                                        uint64_t inode_id, uint64_t extent_index)
{
    const size_t most = copies < n ? copies : n;
    if (most < 2) {
        return;
    }
    const size_t at = gfs_placement_weight(client, inode_id, extent_index) % most;
    const uint32_t mine = order[at];
    memmove(order + 1, order, at * sizeof(*order));
    order[0] = mine;
}

#ifdef __cplusplus
}
#endif
#endif
