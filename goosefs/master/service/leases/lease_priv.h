/* The leases of this master, if it leads: registry/leases_priv.h with a lock, a thread and the journal. */
#ifndef GFSI_LEASE_PRIV_H
#define GFSI_LEASE_PRIV_H

#include "service/request_priv.h"

int gfsi_master_leases_new(struct gfs_master *m, struct gfsi_master_leases **out);
int gfsi_master_leases_start(struct gfsi_master_leases *l, struct gfs_err *err);
/* All calls and changes that wait end. */
void gfsi_master_leases_stop(struct gfsi_master_leases *l);
void gfsi_master_leases_free(struct gfsi_master_leases *l); /* NULL is fine */

void gfsi_master_leases_stats(struct gfsi_master_leases *l, struct gfsi_lease_stats *out);

/* `on_lease` of the service. */
void gfsi_master_on_lease(struct gfs_rpc_call *call, const ProtobufCMessage *request, void *user);

/* The client's session that a request names; 0: none. */
uint64_t gfsi_master_lease_session_of(const ProtobufCMessage *message);
/* How long answers about a directory stay true, as far as its origin is concerned; 0: it can't be leased. */
int64_t gfsi_master_lease_fresh_ms(struct gfsi_master_request *r, uint64_t id);
/* Whether the client of a session seems to be gone. */
bool gfsi_master_lease_is_gone(struct gfsi_master_leases *l, uint64_t session);

/* ---- changes -------------------------------------------------------------------------------- */

/* The directories for which nobody may answer while a request's entry is applied, in r->change. 0 or an error. */
int gfsi_master_lease_note(struct gfsi_master_request *r, const Goosefs__V1__JournalEntry *entry);
/* Whether the file of the entry has got another place before that was applied. Then r->change has the directories. */
bool gfsi_master_lease_moved(struct gfsi_master_request *r);
/* 1: the request may go on; 0: gfsi_master_request_go_on is called once it may, perhaps already; or an error. */
int gfsi_master_lease_begin(struct gfsi_master_request *r);
void gfsi_master_lease_end(struct gfsi_master_request *r);

/* ---- delegations ---------------------------------------------------------------------------- */

/* Whether a session would be the only one with a lease on the directory. */
bool gfsi_master_lease_is_uncontended(struct gfsi_master_leases *l, uint64_t session, uint64_t dir,
                                      bool recalls);
/* Whether a session has yet to confirm a recall of the directory. */
bool gfsi_master_lease_is_recalled(struct gfsi_master_leases *l, uint64_t session, uint64_t dir);
/* Asks the client of a session to end its delegation. */
void gfsi_master_lease_end_delegation(struct gfsi_master_leases *l, uint64_t session);

#endif
