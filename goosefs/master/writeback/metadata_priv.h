/* Write-back of modes, owners, times and the objects of hard links. */
#ifndef GFSI_WRITEBACK_METADATA_PRIV_H
#define GFSI_WRITEBACK_METADATA_PRIV_H

#include "writeback/step_priv.h"

/* ---- metadata.c; any thread, unless said otherwise ------------------------------------------- */

/* Somebody waits for the origin: what has changed so far is due, and what has failed is tried again soon. */
void gfsi_master_metadata_wanted(struct gfsi_master_follow *f);
/* The last failure; "" if the origin no longer lacks that change. */
void gfsi_master_metadata_trouble(struct gfsi_master_follow *f, char out[GFS_ERR_TEXT_MAX]);

/* Before an unmount: waits up to 10 s for the metadata of the mount at `path`, unless its origin lacks more than these.
 * PRECONDITION: some are left. No view may be open. */
int gfsi_master_metadata_flush(struct gfsi_master_follow *f, const char *path, struct gfs_err *err);

/* On the thread of write-back: begins the steps that are due. */
void gfsi_master_metadata_turn(struct gfsi_master_follow *f);
/* Whether a delete has to wait for the marker of the directory that it empties. */
bool gfsi_master_metadata_holds_up(struct gfsi_master_view *view,
                                   const struct gfsi_master_work *work);

/* Sets work->from to the path of the inode's first name, and work->to to that of the further name, if `of` has one. *inode is
 * the one under the name that `of` means. NOENT: there is nothing to write. BUSY: other steps come first. */
int gfsi_master_metadata_plan(struct gfsi_master_view *view, const struct gfsi_master_metadata *of,
                              struct gfsi_master_inode *inode, struct gfsi_master_work *work);
/* Takes note of a step's result. */
void gfsi_master_metadata_ended(struct gfsi_master_step *step);

/* old_links.c; on the thread of write-back, in a confirmed term. Blocks. */
void gfsi_master_old_links_turn(struct gfsi_master_follow *f);

/* ---- step_metadata.c ------------------------------------------------------------------------- */

/* Carries out and records a step with `metadata`. Blocks. */
void gfsi_master_metadata_run(struct gfs_master *m, struct gfsi_master_step *step);

#endif
