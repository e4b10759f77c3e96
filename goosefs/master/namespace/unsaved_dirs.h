/* The directories that have an unsaved file or directory below them, so that a walk can skip all others. */
#ifndef GFSI_MASTER_UNSAVED_DIRS_H
#define GFSI_MASTER_UNSAVED_DIRS_H

#include <gfs/base/arena.h>
#include <gfs/base/map.h>

#include "namespace/ns_priv.h"

/* Each page of a listing reads all unsaved changes. With more than this, it searches every directory instead. */
#define GFSI_UNSAVED_CHANGES_MAX 10000

/* Zeroed, it has every directory. */
struct gfsi_master_unsaved_dirs {
    struct gfs_map ids;
    struct gfs_arena nodes;
    bool complete;
};

/* Cannot fail: after an error, or with more than `changes_max` changes, the set has every directory. */
void gfsi_master_unsaved_dirs_init(struct gfsi_master_unsaved_dirs *dirs,
                                   struct gfsi_master_view *view, size_t changes_max);
void gfsi_master_unsaved_dirs_fini(struct gfsi_master_unsaved_dirs *dirs);

bool gfsi_master_unsaved_dirs_has(const struct gfsi_master_unsaved_dirs *dirs, uint64_t id);

#endif
