/* One copy of a closed file from another worker. */
#ifndef GFSI_WORKER_REPLICA_H
#define GFSI_WORKER_REPLICA_H

#include <gfs/base/ticker.h>

#include "tasks/copies.h"

/* On the ticker's thread, and not as fast as the network can: clients come first. 0: the file is here, and synced. */
int gfsi_worker_replica_make(const struct gfs_worker *worker, struct gfs_ticker *ticker,
                             const Goosefs__V1__CopyTask *task, struct gfs_err *err);

#endif
