/* Modification times of listed directories. */
#ifndef GFSI_DATES_PRIV_H
#define GFSI_DATES_PRIV_H

#include "goosefs_journal.pb-c.h"
#include "namespace/ns_priv.h"

/* From this setting on, listings move the dates of directories. The leader records it once all masters apply that rule. */
#define GFSI_DIRECTORY_DATES "directory-dates"

bool gfsi_master_view_dates_directories(struct gfsi_master_view *view);

/* The mtime that clients get. A directory without a stored one has the time at which it was first listed. */
int64_t gfsi_master_shown_mtime(const struct gfsi_master_inode *inode);

/* ---- on the apply thread; these change nothing before the setting ---- */

/* Whether a known directory keeps its date, instead of the one in its parent's listing. */
bool gfsi_master_tx_keeps_date(struct gfsi_master_view *tx, const struct gfsi_master_inode *dir,
                               const Goosefs__V1__InodeEntry *listed);

/* Copies the shown mtime into *inode, before a change of the times that it is derived from. */
void gfsi_master_tx_fix_date(struct gfsi_master_view *tx, struct gfsi_master_inode *inode);

/* After a listing of the directory that began at `time_ms`, and before the directory is marked as loaded. */
int gfsi_master_tx_date_directory(struct gfsi_master_view *tx, uint64_t id, bool names_changed,
                                  int64_t time_ms);

#endif
