/* The inside of one step at an origin. */
#ifndef GFSI_STEP_PRIV_H
#define GFSI_STEP_PRIV_H

#include <gfs/ufs/bulk.h>

#include "origin/copy_budget_priv.h"
#include "writeback/follow_priv.h"

struct gfsi_master_job {
    struct gfs_master *m;
    struct gfsi_master_step *step;
    struct gfs_err *err; /* the step's, except in a branch of gfsi_master_step_fork */
    unsigned depth;      /* of nested branches */
    struct gfs_ufs *ufs;
    struct gfsi_master_copy_budget *budget; /* only within gfsi_master_step_run */
    char known[GFSI_VERSION_MAX + 1];       /* version of the inode; "": not known exactly */
    char link[GFSI_PATH_MAX];               /* where a symbolic link leads */
};

/* Calls `each` for 0 to count - 1 concurrently, with a copy of the job. Returns the first error, after which no call begins.
 * The branches share job->step, and need a lock to change it. */
int gfsi_master_step_fork(struct gfsi_master_job *job, size_t count,
                          int (*each)(void *arg, struct gfsi_master_job *branch, size_t i),
                          void *arg);

/* ABORTED: this master may not go on with the step. */
int gfsi_master_step_confirm(struct gfsi_master_job *job);

/* Sets `known` and `link`. */
void gfsi_master_job_know(struct gfsi_master_job *job, struct gfsi_master_view *view,
                          const struct gfsi_master_inode *inode);

/* rclone_links.c: deletes the object of such a link if the step expects one, and expects nothing there instead. */
int gfsi_master_rclone_link_delete(struct gfsi_master_job *job);
/* Deletes the object of the link `name` that has this version. CHANGED: it has another one. */
int gfsi_master_rclone_object_delete(struct gfsi_master_job *job, const char *name,
                                     const char *version);
/* COPY of such a link. */
int gfsi_master_rclone_link_move(struct gfsi_master_job *job, const char *replaces);

/* access.c: has the origin close a removed file that is about to move. */
void gfsi_master_access_close(struct gfsi_master_job *job);

/* ---- conflict.c ------------------------------------------------------------------------------- */

/* Somebody else's change is where the step would replace something. `found` is its version, "" if there is nothing
 * any more. 0: it may be replaced. ABORTED: the inode has got another name. Else the step has to wait. */
int gfsi_master_conflict(struct gfsi_master_job *job, const char *found);
/* Somebody else has something at `path`, to which a part of a directory is to be copied. 0: `path` is where it may go, under
 * another name, if the mount does not say otherwise. */
int gfsi_master_conflict_below(struct gfsi_master_job *job, char *path, size_t size,
                               const char *found);
/* Whether somebody else's change is lost when something is deleted: then it stays. */
bool gfsi_master_conflict_keeps(struct gfsi_master_job *job, const char *found);
/* The source of a file's rename is gone. Tells the operator, and has the object with step->version listed. */
void gfsi_master_conflict_lost(struct gfsi_master_job *job);
/* A directory that readers don't see is where the step would put a file. 0: it held nothing, and is gone. ABORTED, or
 * another error: as above. */
int gfsi_master_conflict_directory(struct gfsi_master_job *job);
/* The step's file must not replace the object under its name, and gets another name. `why`: a clause of at most 70 bytes.
 * ABORTED, or another error. */
int gfsi_master_conflict_fall_back(struct gfsi_master_job *job, const char *why);

/* An object of a directory that moves can't be copied, for the error `rc`, and stays. Tells the operator. */
void gfsi_master_conflict_uncopied(struct gfsi_master_job *job, const char *path, int rc);

/* Whether the object at `path` was made in a gap (namespace/era_priv.h) that the step's work is older than. Its version may be
 * the expected one all the same: a bucket gives equal bytes the same ETag. 1 or 0. */
int gfsi_master_conflict_is_newer(struct gfsi_master_job *job, const char *path,
                                  const struct gfs_ufs_stat *now);

/* `version` is "" when nothing is there. */
bool gfsi_master_has_version(const struct gfsi_master_expected *e, const char *version);
/* Whether the masters know what is at `path`, so that it may go. 1 or 0. */
int gfsi_master_is_expected(struct gfsi_master_job *job, const char *path,
                            const struct gfs_ufs_stat *now);
size_t gfsi_master_path_max_of(const struct gfs_ufs_write_limits *limits);

/* step_move.c: a COPY. */
int gfsi_master_step_move(struct gfsi_master_job *job);

/* Whether something is at the path that the step leads to: 1 or 0. */
int gfsi_master_step_look(struct gfsi_master_job *job, struct gfs_ufs_stat *out);
/* Of bytes that are not wanted under this name any more. */
void gfsi_master_step_abort_upload(struct gfsi_master_job *job, const char *path);

/* step_make.c: a file without bytes, or a link; and a directory. */
int gfsi_master_step_put(struct gfsi_master_job *job);
int gfsi_master_step_mkdir(struct gfsi_master_job *job);
/* Another writer may have a file where a directory is to be. 0: none is there any more. */
int gfsi_master_step_make_way(struct gfsi_master_job *job);
/* Makes an empty object and deletes it again. */
int gfsi_master_step_probe(struct gfsi_master_job *job, const char *path);

/* ---- step_copy.c ------------------------------------------------------------------------------ */

/* Copies the object that `stat` describes. `version`: that of the copy, GFS_UFS_VERSION_MAX + 1 bytes. */
int gfsi_master_step_copy(struct gfsi_master_job *job, const char *from,
                          const struct gfs_ufs_stat *stat, const struct gfs_ufs_target *to,
                          enum gfs_ufs_copy_checks checks, char *version);
/* Whether two objects of a bucket have the same ETag, and so the same bytes. A file system's versions prove nothing. */
bool gfsi_master_same_etag(struct gfsi_master_job *job, const struct gfs_ufs_stat *a,
                           const struct gfs_ufs_stat *b);
/* Whether the objects at the step's two paths have the same bytes: 1 or 0. Reads both if their ETags differ. */
int gfsi_master_same_bytes(struct gfsi_master_job *job, const struct gfs_ufs_stat *from,
                           const struct gfs_ufs_stat *to);
/* Whether two files have the same size, and the same first and last 256 KiB: 1 or 0. */
int gfsi_master_same_ends(struct gfsi_master_job *job, const char *from_path,
                          const struct gfs_ufs_stat *from, const char *to_path,
                          const struct gfs_ufs_stat *to);

/* How far an entry of a directory's page has come. Two listings of the target directory stand in for the looks at each target:
 *
 *   UNCHECKED --the first lacks its name--> FREE --the store reports the source's version--> REPORTED --the second has it--> LISTED
 *
 * Only LISTED is proof of a copy. Every other entry that is not finished by then gets a look of its own. */
enum gfsi_master_copy_state : uint8_t {
    GFSI_COPY_UNCHECKED,
    GFSI_COPY_FREE,
    GFSI_COPY_REPORTED,
    GFSI_COPY_LISTED,
};

/* Lists the new directory `to` behind the name `after`, and moves on those files of `page` whose state is `from`: UNCHECKED or
 * REPORTED. A listing that fails moves none. */
void gfsi_master_copies_list(struct gfsi_master_job *job, const char *to, const char *after,
                             const struct gfs_ufs_listing *page, enum gfsi_master_copy_state from,
                             enum gfsi_master_copy_state *states);

/* ---- copied.c --------------------------------------------------------------------------------- */

/* The object at `from`, below the directory that the step copies, had `former` and its copy has `version`. */
int gfsi_master_copied_note(struct gfsi_master_job *job, const char *from, const char *former,
                            const char *version);

/* The copy of the directory has ended with `rc`. Returns that, or why the versions are not kept. */
int gfsi_master_copied_end(struct gfsi_master_job *job, int rc);

/* The object or directory at `from` has got another name, since somebody else has its own: readers have to see both. */
void gfsi_master_copied_beside(struct gfsi_master_job *job, const char *from);

/* ---- deletes.c -------------------------------------------------------------------------------- */

struct gfsi_master_moved;

/* Deletes in batches the objects of a page of `dir` that the log of a copy has, by their paths behind `root_len` bytes. Sets
 * deleted[i] for each entry that is gone. */
void gfsi_master_deletes_copied(struct gfsi_master_job *job, const char *dir, size_t root_len,
                                const struct gfsi_master_moved *sources,
                                const struct gfs_ufs_listing *page, bool *deleted);

/* ---- step_tree.c ------------------------------------------------------------------------------ */

/* COPY of a directory, object by object, where the origin can't rename it. What is there already is copied again. */
int gfsi_master_copy_directory(struct gfsi_master_job *job);
/* Notes that the origin could: nothing is left at the old place. */
void gfsi_master_directory_renamed(struct gfsi_master_step *step);
/* DELETE of what a directory has left at its old place, or a copy that nobody wants any more. */
int gfsi_master_clear_directory(struct gfsi_master_job *job);
/* Uploads that have come too late do not count as content, and go first. NOTEMPTY: it has something else. */
int gfsi_master_remove_directory(struct gfsi_master_job *job, const char *path);

/* Of an origin's answer: the name is missing, or a file is in the way to it. */
static inline bool gfsi_master_is_gone(int rc)
{
    return rc == GFS_ENOENT || rc == GFS_ENOTDIR;
}

#endif
