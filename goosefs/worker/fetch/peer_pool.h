/* Idle connections to other workers, and the workers that are not asked for a while. Any thread. */
#ifndef GFSI_WORKER_PEER_POOL_H
#define GFSI_WORKER_PEER_POOL_H

#include <gfs/base/clock.h>
#include <gfs/worker/worker.h>

#include "fetch/peer_client.h"

#define GFSI_PEER_ADDRESS 301                 /* "host:port" and its NUL */
#define GFSI_PEER_SHUNNED (30 * GFS_NS_PER_S) /* a worker whose failure takes seconds to notice */

struct gfsi_worker_peer_pool;

/* NULL: no memory. */
struct gfsi_worker_peer_pool *gfsi_worker_peer_pool_new(const struct gfs_worker *worker);
/* Ends waits for patient peers. Accepts NULL. */
void gfsi_worker_peer_pool_cancel(struct gfsi_worker_peer_pool *pool);
/* No call runs any more. Accepts NULL, returns NULL. */
struct gfsi_worker_peer_pool *gfsi_worker_peer_pool_free(struct gfsi_worker_peer_pool *pool);

typedef int gfsi_worker_peer_use(struct gfsi_worker_peer *peer, void *arg, struct gfs_err *err);

/* Calls `use` with a connection, and a second time if an idle one turns out to be closed. The caller sets the peer's address,
 * id, ticket and limits; peer->fault says afterwards whether the connection has failed. */
int gfsi_worker_peer_pool_call(struct gfsi_worker_peer_pool *pool, struct gfsi_worker_peer *peer,
                               gfsi_worker_peer_use *use, void *arg, struct gfs_err *err);

void gfsi_worker_peer_pool_shun(struct gfsi_worker_peer_pool *pool, const char *address,
                                int64_t ns);
bool gfsi_worker_peer_pool_shuns(struct gfsi_worker_peer_pool *pool, const char *address);

/* Adds to the metric of bytes that came from other workers. */
void gfsi_worker_peer_pool_count(struct gfsi_worker_peer_pool *pool, uint64_t bytes);

#endif
