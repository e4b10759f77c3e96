/* Files that were removed while they are open here. Each has a hidden name until it is closed (ops_remove.c), and the masters
 * remove those that nobody has touched for long: their clients are gone. So a thread touches this client's from time to
 * time. */
#ifndef GFSI_FUSE_REMOVED_H
#define GFSI_FUSE_REMOVED_H

#include "inode/opens.h"

struct gfsi_fuse_removed;

/* `timeout_ns`: for how long the masters wait. NULL: out of memory, or of threads. */
struct gfsi_fuse_removed *gfsi_fuse_removed_new(struct gfsi_fuse_inodes *inodes,
                                                int64_t timeout_ns);
/* NULL is fine. Waits for a call of the backend that is on its way. */
void gfsi_fuse_removed_free(struct gfsi_fuse_removed *r);

#endif
