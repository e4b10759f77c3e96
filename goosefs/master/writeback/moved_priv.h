/* Copy logs: which objects the masters may delete after they have copied a directory object by object. Others may write to
 * the old place and to the new one meanwhile, and nothing in an object tells whose it is.
 *
 *   sources   path and version of each object that has a confirmed copy; stored before the move is recorded as done
 *   targets   path and size of each copy; stored before it is made, for the case that the move is given up
 *
 * A log is a set of hashes in the journal's settings, so every leader has it. Functions block, and need no view open. */
#ifndef GFSI_MOVED_PRIV_H
#define GFSI_MOVED_PRIV_H

#include <stdbool.h>
#include <stdint.h>

#include <gfs/base/buf.h>
#include <gfs/base/err.h>

struct gfs_master;

struct gfsi_master_moved {
    uint64_t id;
    uint64_t since;        /* of targets: the journal index of the first attempt; 0: not known */
    struct gfs_buf loaded; /* of uint64_t, sorted */
    struct gfs_buf added;  /* ... not stored yet */
};

/* The id of the log of sources of one attempt to move a directory. Steps that begin together share their mark. */
uint64_t gfsi_master_moved_sources(uint64_t inode_id, uint64_t mark);

/* The id of the log of targets below a directory, by its parent's inode and the last name of `path`. A partial copy keeps
 * the id when a directory above it moves at the origin. */
uint64_t gfsi_master_moved_targets(uint64_t parent_id, const char *path);

/* Stores `since`, before the first targets. */
int gfsi_master_moved_begin(struct gfs_master *m, uint64_t id, uint64_t since, struct gfs_err *err);

/* A log that the journal lacks is empty. Finish *log also after a failure. */
int gfsi_master_moved_load(struct gfs_master *m, uint64_t id, struct gfsi_master_moved *log,
                           struct gfs_err *err);
void gfsi_master_moved_fini(struct gfsi_master_moved *log);
/* The same log for a thread that adds and stores by itself. The caller finishes only `added`. */
struct gfsi_master_moved gfsi_master_moved_borrow(const struct gfsi_master_moved *log);

/* `path` is relative to the directory. Looks only at what was loaded. */
bool gfsi_master_moved_has(const struct gfsi_master_moved *log, const char *path,
                           const char *detail);
/* A lack of memory shows when the log is stored. */
void gfsi_master_moved_add(struct gfsi_master_moved *log, const char *path, const char *detail);
int gfsi_master_moved_store(struct gfs_master *m, struct gfsi_master_moved *log,
                            struct gfs_err *err);

int gfsi_master_moved_erase(struct gfs_master *m, uint64_t id, struct gfs_err *err);

#endif
