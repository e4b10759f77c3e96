/* A listing of a known directory, of which only the differences reach the journal. */
#ifndef GFSI_COMPARISON_PRIV_H
#define GFSI_COMPARISON_PRIV_H

#include "origin/loader_priv.h"

struct gfsi_master_comparison {
    struct gfs_master *m;
    struct gfs_ufs *ufs;
    const char *path; /* of the directory at the origin */
    uint64_t dir;
    uint64_t since;   /* as in gfsi_master_record_new */
    uint64_t next_id; /* at that index: younger inodes may be missing in the listing */
    int64_t time_ms;
    bool is_local_root; /* the root of a file:// mount */

    uint64_t *seen; /* ids of the known children that the listing has */
    size_t n_seen;
    size_t seen_capacity;
    size_t n_listed;
    unsigned n_confirmed;
};

/* Whether a listed child has to be recorded: 1, 0 or an error. */
int gfsi_master_comparison_note(struct gfsi_master_comparison *c, struct gfsi_master_view *view,
                                const Goosefs__V1__InodeEntry *child);

/* After the whole listing: removes the children that it lacked. Blocks; no view may be open. */
int gfsi_master_comparison_prune(struct gfsi_master_comparison *c, struct gfs_err *err);

void gfsi_master_comparison_fini(struct gfsi_master_comparison *c);

/* listing.c: the record proposes only what `c` selects. No part may be the last one. */
void gfsi_master_record_differences(struct gfsi_master_record *record,
                                    struct gfsi_master_comparison *c);

/* ---- load.c. Leader only; these block ---- */

/* Lists a loaded directory and records what has changed. */
int gfsi_master_compare(struct gfs_master *m, uint64_t dir, struct gfs_err *err);

/* Asks the origin for one name of a directory, and records it if `records`. NOENT: the origin does not have it. */
int gfsi_master_probe(struct gfs_master *m, uint64_t dir, const char *name, bool records,
                      struct gfs_err *err);

#endif
