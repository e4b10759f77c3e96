/* The leader closes the files of writers that are gone. One thread uses all of this. */
#ifndef GFSI_SILENT_WRITERS_PRIV_H
#define GFSI_SILENT_WRITERS_PRIV_H

#include "master_priv.h"
#include "namespace/ns_priv.h"

#define GFSI_SILENT_MAX 64 /* writers that are ended at a time; a later pass finds the others */

struct gfsi_master_silent {
    struct gfs_master *m;
    uint64_t term;
    uint64_t inodes[GFSI_SILENT_MAX];
    size_t n;
};

/* Notes the writer of a file, if that is open and nothing was heard of it for too long. */
void gfsi_master_silent_look(struct gfsi_master_silent *s, struct gfsi_master_view *view,
                             const struct gfsi_master_work *work);
/* Closes the files of those that were noted. No view may be open. */
void gfsi_master_silent_end(struct gfsi_master_silent *s);

#endif
