/* Frees small cached files that were removed or replaced. Eviction counts bytes, so a large cache would keep millions of them,
 * until the masters' table of cached files refuses new ones. docs/decisions/020-packs-of-small-files.md */
#ifndef GFSI_OBSOLETE_PRIV_H
#define GFSI_OBSOLETE_PRIV_H

#include <stdint.h>

#include <gfs/base/err.h>

#define GFSI_OBSOLETE_MIN 100000 /* fewer versions stay, for the processes that have them open */
#define GFSI_OBSOLETE_BYTES                                                                        \
    (UINT64_C(16) << 20) /* of a version's copies; more are left to eviction */
#define GFSI_OBSOLETE_GRACE_MS (INT64_C(600) * 1000)

struct gfs_master;
struct gfsi_master_obsolete;

/* Starts a thread, which works only on the leader. */
int gfsi_master_obsolete_start(struct gfs_master *m, struct gfsi_master_obsolete **out,
                               struct gfs_err *err);
/* Ends the thread. NULL is fine. */
void gfsi_master_obsolete_free(struct gfsi_master_obsolete *obsolete);

#endif
