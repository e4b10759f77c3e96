/* When the leader looks for changes at an origin whose mount has no sync interval: after a lookup of a missing name, and in the
 * background for directories in use (docs/decisions/063-changes-at-the-origin.md). Any thread; nothing here blocks but the stop. */
#ifndef GFSI_REFRESH_PRIV_H
#define GFSI_REFRESH_PRIV_H

#include "origin/loader_priv.h"

struct gfsi_master_refresh;

int gfsi_master_refresh_new(struct gfs_master *m, struct gfsi_master_refresh **out);
/* Ends the threads and all waits. Origins have to be cancelled first. These two accept NULL. */
void gfsi_master_refresh_stop(struct gfsi_master_refresh *refresh);
void gfsi_master_refresh_free(struct gfsi_master_refresh *refresh);

/* A client uses this loaded directory: it is queued for a comparison if one is due. Returns the ms until the next one is. */
int64_t gfsi_master_refresh_used(struct gfsi_master_refresh *refresh,
                                 const struct gfsi_master_mount *mount,
                                 const struct gfsi_master_inode *dir);

/* The directory lacks this name: the origin is asked if the budgets allow it. `again`: the client has missed the same name before.
 * The name "" stands for any, and is asked for only when a comparison is due. Returns a job to wait for, or 0. */
uint64_t gfsi_master_refresh_missed(struct gfsi_master_refresh *refresh,
                                    const struct gfsi_master_mount *mount,
                                    const struct gfsi_master_inode *dir, const char *name,
                                    bool again);

/* Whether the origin confirms that the directory lacks this name. Asks nothing. 0: it does, or the budgets have kept a working
 * origin from being asked. ABORTED: its answer is awaited, for 4 s at most. IO: it has failed, or is overdue. */
int gfsi_master_refresh_absence(struct gfsi_master_refresh *refresh,
                                const struct gfsi_master_inode *dir, const char *name);

/* Calls `done` without an error when the job has ended or has run for half a second; perhaps at once. */
void gfsi_master_refresh_wait(struct gfsi_master_refresh *refresh, uint64_t job,
                              struct gfsi_master_waiter *waiter);

#endif
