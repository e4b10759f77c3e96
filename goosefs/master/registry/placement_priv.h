/* Where written files go: which workers live, how much room they have, and on whose host they are. Soft
 * state from heartbeats, as the registry's, on every master. Any thread. */
#ifndef GFSI_PLACEMENT_PRIV_H
#define GFSI_PLACEMENT_PRIV_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "goosefs_master.pb-c.h"

#define GFSI_WORKER_GONE 20000 /* ms of silence; a worker that restarts is back by then */

struct gfsi_master_placement;

/* A worker that was silent for timeout_ms gets nothing. */
int gfsi_master_placement_new(int64_t timeout_ms, struct gfsi_master_placement **out);
void gfsi_master_placement_free(struct gfsi_master_placement *p); /* NULL is fine */

/* A heartbeat from `host` (gfs_rpc_call_host) at `now_ms` (monotonic). More than GFSI_WORKERS_MAX workers:
 * the others get nothing. */
void gfsi_master_placement_beat(struct gfsi_master_placement *p,
                                const Goosefs__V1__WorkerInfo *worker, uint64_t host,
                                int64_t now_ms);

bool gfsi_master_placement_is_live(struct gfsi_master_placement *p, uint64_t worker,
                                   int64_t now_ms);

/* Live without a break from about `since_ms` on. */
bool gfsi_master_placement_has_stayed(struct gfsi_master_placement *p, uint64_t worker,
                                      int64_t since_ms, int64_t now_ms);
/* Away for no longer than a reboot may take, or back for too short a time to have named its written files. A worker that this master
 * has never heard is away since the first heartbeat of any. */
bool gfsi_master_placement_is_awaited(struct gfsi_master_placement *p, uint64_t worker,
                                      int64_t now_ms);

/* Live, but with a failed disk. It may still serve its copies, but they do not count. */
bool gfsi_master_placement_disk_failed(struct gfsi_master_placement *p, uint64_t worker,
                                       int64_t now_ms);
/* Live, and no disk hangs: an upload or a copy there ends, if only with an error. */
bool gfsi_master_placement_ends_tasks(struct gfsi_master_placement *p, uint64_t worker,
                                      int64_t now_ms);
/* Live, and without a failed disk. */
bool gfsi_master_placement_is_sound(struct gfsi_master_placement *p, uint64_t worker,
                                    int64_t now_ms);

/* Fewer than `want` workers have registered, and others have not had the time yet. */
bool gfsi_master_placement_expects_more(struct gfsi_master_placement *p, size_t want,
                                        int64_t now_ms);

/* Whether anything was heard of a worker since then, also that it leaves. */
bool gfsi_master_placement_heard(struct gfsi_master_placement *p, uint64_t worker,
                                 int64_t since_ms);

/* A decommissioned worker is never chosen. Its next heartbeat replaces this by WorkerInfo.decommissioned. */
void gfsi_master_placement_decommission(struct gfsi_master_placement *p, uint64_t worker,
                                        bool decommissioned);

/* How many sound workers can be chosen, besides these. */
size_t gfsi_master_placement_others(struct gfsi_master_placement *p, const uint64_t *workers,
                                    size_t n, int64_t now_ms);

/* Whether gfsi_master_placement_choose() would add a worker to these. Reserves no room. */
bool gfsi_master_placement_can_choose(struct gfsi_master_placement *p, const uint64_t *workers,
                                      size_t n, int64_t now_ms);

/* A client could not reach a worker. Until its next heartbeat it is chosen last. */
void gfsi_master_placement_failed(struct gfsi_master_placement *p, uint64_t worker, int64_t now_ms);

/* Adds up to `want` live workers to the *n that `workers` has: first one on `host`, then those on hosts that
 * have none yet, and among these the ones with the most free space. Those that may be dead, because a client says so or
 * a heartbeat is late, come last. Returns how many it added. */
size_t gfsi_master_placement_choose(struct gfsi_master_placement *p, uint64_t host, size_t want,
                                    int64_t now_ms, uint64_t *workers, size_t *n);

#endif
