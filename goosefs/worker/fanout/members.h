/* The live workers, as the masters list them. A worker connects only to addresses from this list: neither a client nor another
 * worker can name one. The list is fetched when it is needed, and kept while no master answers.
 *
 * Fetch threads; a call may wait for the masters. */
#ifndef GFSI_WORKER_MEMBERS_H
#define GFSI_WORKER_MEMBERS_H

#include "fetch/peer_pool.h"

#define GFSI_HOMES_MAX 4 /* workers that are tried as an extent's home */

struct gfsi_worker_members;

struct gfsi_worker_member {
    uint64_t id;
    char address[GFSI_PEER_ADDRESS];
};

/* NULL: no memory. */
struct gfsi_worker_members *gfsi_worker_members_new(const struct gfs_worker *worker);
/* Accepts NULL, returns NULL. */
struct gfsi_worker_members *gfsi_worker_members_free(struct gfsi_worker_members *members);

/* The workers of an extent in the order of placement; returns how many. 0: there is no list yet.
 * This worker always takes part, so it only ever waits for workers that rank higher, whatever their lists say. */
size_t gfsi_worker_members_homes(struct gfsi_worker_members *members, uint64_t inode_id,
                                 uint64_t extent, struct gfsi_worker_member out[GFSI_HOMES_MAX]);

/* False: the list does not have it. */
bool gfsi_worker_members_find(struct gfsi_worker_members *members, uint64_t id,
                              struct gfsi_worker_member *out);

#endif
