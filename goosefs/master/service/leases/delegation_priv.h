/* Delegations on the leader (docs/decisions/044-delegations.md): which client gets one, which requests wait for its end, and how it ends
 * without its holder. The journal has the delegations; what is kept here may be lost. Any thread.
 *
 *   held ──a request needs a directory──> recalled ──1 s──> fenced ──a worker has sent the tail, 1.1 s──> ended
 *     │                                     │                │
 *     └────────── the holder's last batch ──┴────────────────┴─────────────────────────────────────────> ended
 *
 * The delegation of a client that its successor declares dead is fenced at once, and ends without the second wait. */
#ifndef GFSI_SERVICE_DELEGATION_PRIV_H
#define GFSI_SERVICE_DELEGATION_PRIV_H

#include "namespace/delegation_priv.h"
#include "service/request_priv.h"

int gfsi_master_delegations_new(struct gfs_master *m, struct gfsi_master_delegations **out);
int gfsi_master_delegations_start(struct gfsi_master_delegations *all, struct gfs_err *err);
/* All requests that wait end. These two accept NULL. */
void gfsi_master_delegations_stop(struct gfsi_master_delegations *all);
void gfsi_master_delegations_free(struct gfsi_master_delegations *all);

/* Whether the caller holds the delegation, and so has sent its log before the request. */
bool gfsi_master_delegation_is_own(const struct gfsi_master_request *r,
                                   const struct gfsi_master_delegation *d);

/* ---- delegation_recall.c. The guards return 0, or BUSY with r->recall_to set: `run` has to return that ---- */

/* The journal may lack changes of this inode, or of the names in it. */
int gfsi_master_delegation_guard(struct gfsi_master_request *r,
                                 const struct gfsi_master_inode *inode);
/* The journal may lack the inode with this id. */
int gfsi_master_delegation_guard_id(struct gfsi_master_request *r, uint64_t id);
int gfsi_master_delegation_guard_entry(struct gfsi_master_request *r,
                                       const Goosefs__V1__JournalEntry *entry);
/* For a request that has to see all changes that were acknowledged before it came. */
int gfsi_master_delegation_guard_all(struct gfsi_master_request *r);

/* Recalls what a guard has found, and takes the request over. */
void gfsi_master_delegations_wait(struct gfsi_master_delegations *all,
                                  struct gfsi_master_request *r);

/* Before a directory is delegated. False: it was recalled too recently (holdoff_priv.h). */
bool gfsi_master_delegations_admit(struct gfsi_master_delegations *all, uint64_t dir);

/* How many inode ids the client's new delegation gets. Unused ids never return, so the number follows what the client has used. */
uint32_t gfsi_master_delegations_take_count(struct gfsi_master_delegations *all, uint32_t client);
/* The holder ends its delegation with these records. */
void gfsi_master_delegations_note_use(struct gfsi_master_delegations *all,
                                      const struct gfsi_master_delegation *d,
                                      const ProtobufCBinaryData *records);

/* The holder is alive. Returns whether the delegation is recalled. */
bool gfsi_master_delegations_heard(struct gfsi_master_delegations *all,
                                   const struct gfsi_master_delegation *d);
/* The holder has died, or has never learnt of the delegation. */
void gfsi_master_delegations_abandon(struct gfsi_master_delegations *all,
                                     const struct gfsi_master_delegation *d);
/* After a batch of the holder or of the leader was applied. */
void gfsi_master_delegations_applied(struct gfsi_master_delegations *all,
                                     const ProtobufCBinaryData *records, bool ends);

/* ---- delegation_recovery.c ---- */

/* Takes the tails of a worker's heartbeat, and adds which logs it has to fence. NOMEM. */
int gfsi_master_delegations_beat(struct gfsi_master_delegations *all,
                                 const Goosefs__V1__WorkerHeartbeatRequest *beat,
                                 struct gfs_arena *arena,
                                 Goosefs__V1__WorkerHeartbeatResponse *response);
/* Whether this leader has ended a delegation of the client because no worker answered. True once. */
bool gfsi_master_delegations_take_loss(struct gfsi_master_delegations *all, uint32_t client);

/* ---- delegation_service.c ---- */

int gfsi_master_run_delegate(struct gfsi_master_request *r, struct gfs_err *err);
int gfsi_master_run_batch(struct gfsi_master_request *r, struct gfs_err *err);

#endif
