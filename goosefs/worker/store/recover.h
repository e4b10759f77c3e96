/* What a start finds in the tier directories. No other thread runs yet. */
#ifndef GFSI_WORKER_RECOVER_H
#define GFSI_WORKER_RECOVER_H

#include "store/store_priv.h"

/* Opens the directories, and makes an object of each file that has a valid record. */
int gfsi_worker_store_recover(struct gfsi_worker_store *store, struct gfs_err *err);

/* The recovery of one directory. */
struct gfsi_worker_recovery {
    struct gfsi_worker_dir *dir;
    bool booted; /* the machine was, since a worker ran here */
    size_t extents;
    size_t small_files;
    size_t dropped_records;
    size_t dropped_files;
};

int gfsi_worker_recover_extents(struct gfsi_worker_recovery *recovery, struct gfs_err *err);
int gfsi_worker_recover_packs(struct gfsi_worker_recovery *recovery, struct gfs_err *err);
int gfsi_worker_recover_written(struct gfsi_worker_dir *dir, struct gfs_err *err);

#endif
