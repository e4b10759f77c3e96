/* The leader removes the files that were unlinked while open, and whose client is gone. One thread uses all of this. */
#ifndef GFSI_ABANDONED_FILES_PRIV_H
#define GFSI_ABANDONED_FILES_PRIV_H

#include "master_priv.h"
#include "namespace/ns_priv.h"

/* Zeroed at first. */
struct gfsi_master_abandoned {
    struct gfsi_master_removed_at at; /* where the search goes on */
    int64_t look_ms;                  /* when it goes on */
    uint64_t term;                    /* to which the following fields belong */
    int64_t offset_ms;                /* of the wall clock from the monotonic one */
    int64_t steady_ms;                /* from when on that offset is trusted */
};

/* Goes on with the search, as the leader of `term`. Blocks. */
void gfsi_master_abandoned_turn(struct gfsi_master_abandoned *a, struct gfs_master *m,
                                uint64_t term);

#endif
