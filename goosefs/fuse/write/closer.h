/* Ends the writers that are not used, and takes over those of a predecessor: a ticker finds them, and a pool waits for the
 * cluster. */
#ifndef GFSI_FUSE_CLOSER_H
#define GFSI_FUSE_CLOSER_H

#include "write/writer.h"

/* With the table's lock. Does nothing if the closer runs. */
int gfsi_fuse_closer_start(struct gfsi_fuse_inodes *t);
/* Without the lock. Waits for the ends that have begun or are queued. */
void gfsi_fuse_closer_stop(struct gfsi_fuse_inodes *t);

/* With the lock. From when on a writer without a use may be ended, in monotonic ns. */
int64_t gfsi_fuse_writer_idle_at(const struct gfsi_fuse_writer *w);

#endif
