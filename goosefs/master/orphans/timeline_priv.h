/* Timelines tell whether this journal has the state that a written file's label describes.
 *
 * Each leader's term is a timeline with a random id. The first entry of a later term records at which index it has ended in this journal.
 * A journal that is empty, restored from a backup or older than the label lacks the timeline, or ends it before the
 * label's index. All of it is in settings. */
#ifndef GFSI_TIMELINE_PRIV_H
#define GFSI_TIMELINE_PRIV_H

#include <gfs/ticket/label.h>

#include "master_priv.h"
#include "namespace/ns_priv.h"

/* Records the timeline of `term`, unless that is done or nothing was ever written. The caller has passed a barrier as the
 * leader of that term. Blocks. */
void gfsi_master_timeline_begin(struct gfs_master *m, uint64_t term);

/* The timeline of the view's last entry; 0: its leader has recorded none yet. */
uint64_t gfsi_master_timeline_current(struct gfsi_master_view *view);

/* Whether the journal has everything up to `index` of a timeline other than the current one. */
bool gfsi_master_timeline_includes(struct gfsi_master_view *view, uint64_t timeline,
                                   uint64_t index);

/* Whether an inode id or node may be from before `quorum found`. Entries that are lost may then have ended the writer
 * that has this number. Also true for numbers that the new group gave out before its first timeline. */
bool gfsi_master_timeline_predates_group(const struct gfs_master *m, struct gfsi_master_view *view,
                                         uint64_t number);

/* The label and path of the file that `writer` writes or has written for an inode. `worker` gets GFS_LABEL_CLOSED if it
 * holds the closed file; 0: none does. */
int gfsi_master_label_make(struct gfs_master *m, struct gfsi_master_view *view,
                           const struct gfsi_master_inode *inode, uint64_t writer, uint64_t worker,
                           struct gfs_label *out, char path[GFSI_PATH_MAX]);

#endif
