/* Eras. docs/decisions/082-eras.md
 *
 * Masters that have all been down cannot know whether their journals were rolled back meanwhile. So their first entry begins an era,
 * as that of a new group does. The time between an era's first entry and the entry before it is a gap: a history that the journal has
 * lost may have taken place there.
 *
 *   meta  "group"                  -> the stamp of the present era's first entry
 *         "last-entry"             -> the time of the last entry
 *         "gap/", its end be64     -> its start; both by the leaders' wall clocks, in ms
 *         "first-id"               -> the first inode id of this Raft group, if it has had more than one era
 *
 * Thread: any. */
#ifndef GFSI_ERA_PRIV_H
#define GFSI_ERA_PRIV_H

#include "namespace/ns_priv.h"

/* This process has seen a live leader of `group` in `term`. One thread at a time. */
void gfsi_master_era_note_leader(struct gfsi_master_ns *ns, uint64_t group, uint64_t term);

/* JournalEntry.group for a proposal in Raft group `group`; 0: the era goes on. `start_ms`: when this process started.
 * `restarted`: it has found a journal. Does not block. */
uint64_t gfsi_master_era_stamp(struct gfsi_master_ns *ns, uint64_t group, int64_t start_ms,
                               bool restarted);

/* Whether an inode id or node may be from before the present era. All are while the view lacks that era's first entry. */
bool gfsi_master_era_predates(struct gfsi_master_ns *ns, uint64_t group,
                              const struct gfsi_master_view *view, uint64_t number);

/* A time within the era that has given out an inode id or node. */
int64_t gfsi_master_era_time_of(uint64_t number);

/* The lowest inode id that the present Raft group can have given out. */
uint64_t gfsi_master_era_first_id_of_group(struct gfsi_master_view *view);

/* Whether a gap has ended after `since_ms`: 1, 0 or IO. */
int gfsi_master_era_has_begun_since(struct gfsi_master_view *view, int64_t since_ms);

/* How many ms `time_ms` lies behind the start of a gap that has ended after `since_ms`. 0: it is in no such gap. Or IO. */
int64_t gfsi_master_era_time_in_gap(struct gfsi_master_view *view, int64_t since_ms,
                                    int64_t time_ms);

#endif
