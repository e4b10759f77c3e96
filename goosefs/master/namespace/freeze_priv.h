/* A freeze keeps clients from making new work for write-back, so that "the origin has everything" stays true until the
 * caller has acted on it. docs/decisions/094-freeze.md
 *
 * It is a setting whose value is its time. The entry waits for the end of all delegations, and lapses after GFSI_FREEZE_MS. */
#ifndef GFSI_FREEZE_PRIV_H
#define GFSI_FREEZE_PRIV_H

#include "namespace/ns_priv.h"

#include "goosefs_journal.pb-c.h"

#define GFSI_FREEZE_MS      30000 /* well below the two minutes for which clients repeat a call */
#define GFSI_FREEZE_ALL     0     /* in place of a mount's id */
#define GFSI_FREEZE_KEY_MAX 24

void gfsi_master_freeze_key(uint32_t mount_id, char out[GFSI_FREEZE_KEY_MAX]);

/* Whether the setting begins or renews a freeze. */
bool gfsi_master_freeze_begins(const Goosefs__V1__SettingEntry *setting);

/* For how many ms the freeze with exactly this id still holds at `now_ms` on the wall clock; 0: not at all. Or IO. */
int64_t gfsi_master_view_freeze_left(struct gfsi_master_view *view, uint32_t mount_id,
                                     int64_t now_ms);

/* Whether a freeze of the mount, or of all, holds. 1, 0 or IO. */
int gfsi_master_view_is_frozen(struct gfsi_master_view *view, uint32_t mount_id, int64_t now_ms);

/* Whether the entry has to wait for a thaw. 1, 0 or IO. */
int gfsi_master_view_freeze_in_way(struct gfsi_master_view *view,
                                   const Goosefs__V1__JournalEntry *entry, int64_t now_ms);

#endif
