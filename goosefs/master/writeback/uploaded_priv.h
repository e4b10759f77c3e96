/* Recent uploads, so that `fs persist` need not wait until a file stops changing. A file that is missing here only waits
 * for its next upload. Any thread. */
#ifndef GFSI_UPLOADED_PRIV_H
#define GFSI_UPLOADED_PRIV_H

#include "writeback/follow_priv.h"

#define GFSI_UPLOADED_MAX 16384 /* rows; the oldest give way */

struct gfsi_master_uploaded {
    uint64_t key;
    uint64_t begun; /* index of the entry that began the upload */
};

/* The end of a successful step is in the journal. */
void gfsi_master_uploaded_note(struct gfsi_master_follow *f, const struct gfsi_master_step *step);

/* Whether the origin has got the file as it was at some time after entry `index`. With `by_name`, a file that had its name
 * then counts, too. */
bool gfsi_master_uploaded_since(struct gfsi_master_follow *f, const struct gfsi_master_inode *inode,
                                uint64_t index, bool by_name);

#endif
