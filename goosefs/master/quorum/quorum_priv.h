/* The journal: this master's Raft node, proposals to it, and its way back into the group. */
#ifndef GFSI_QUORUM_PRIV_H
#define GFSI_QUORUM_PRIV_H

#include "master_priv.h"

#include "goosefs_journal.pb-c.h"

/* ---- journal.c ------------------------------------------------------------------------------ */

/* Opens metastore and journal, binds the journal port, starts voting. */
int gfsi_master_journal_start(struct gfs_master *m, struct gfs_err *err);
/* If leader, makes another one the leader within the timeout; calls wait meanwhile. */
void gfsi_master_journal_hand_over(struct gfs_master *m, uint32_t timeout_ms);
/* Ends Raft (handing over within the timeout); proposals and reads in flight have been answered. */
void gfsi_master_journal_stop(struct gfs_master *m, uint32_t timeout_ms);
void gfsi_master_journal_close(struct gfs_master *m, bool clean);

/* RPC address of the leader, "" while unknown. */
const char *gfsi_master_leader_address(const struct gfs_master *m);

/* ---- callbacks.c: the state machine for Raft, and what Raft reports -------------------------- */

struct raft_fsm gfsi_master_fsm(struct gfs_master *m);
void gfsi_master_on_raft_change(void *arg, enum raft_node_role role, uint64_t term,
                                uint64_t leader_id);
void gfsi_master_on_raft_fatal(void *arg, int status, const char *why);
void gfsi_master_on_raft_log(void *arg, enum raft_node_log_level level, const char *line);
/* Now and then: sums up what was too much to be logged one by one. */
void gfsi_master_elections_tell(struct gfs_master *m);

/* ---- propose.c ------------------------------------------------------------------------------ */

/* A gfs error for a Raft status (0 for OK), with its text. */
int gfsi_master_journal_error(struct gfs_master *m, int raft_status, struct gfs_err *err);

/* The bytes for raft_node_propose. NOSPC: this master takes no changes. */
int gfsi_master_entry_encode(struct gfs_master *m, const Goosefs__V1__JournalEntry *entry,
                             struct gfs_buf *out);

/* Proposals that one thread has in flight. */
struct gfsi_master_flight {
    pthread_mutex_t mutex;
    pthread_cond_t landed;
    unsigned n;
    int rc;         /* first failure */
    int64_t result; /* of the last one applied */
    uint64_t index; /* of it in the log */
};
#define GFSI_FLIGHT_INIT                                                                           \
    {                                                                                              \
        .mutex = PTHREAD_MUTEX_INITIALIZER, .landed = PTHREAD_COND_INITIALIZER                     \
    }

/* Proposes, then waits until fewer than `max` are in flight. Returns the first failure so far.
 * Neither this nor what follows may run on Raft's or the RPC's threads. */
int gfsi_master_flight_propose(struct gfs_master *m, struct gfsi_master_flight *flight,
                               const Goosefs__V1__JournalEntry *entry, unsigned max);
/* Waits until none is in flight, and more may follow. Returns the first failure. */
int gfsi_master_flight_wait(struct gfsi_master_flight *flight);
/* The same; none may follow. */
int gfsi_master_flight_end(struct gfsi_master_flight *flight);
/* The same, with the cause of a failure. */
int gfsi_master_flight_finish(struct gfs_master *m, struct gfsi_master_flight *flight,
                              struct gfs_err *err);

/* One proposal, waiting for its end. An operation that was refused is an error, too. `out_result`
 * may be NULL. */
int gfsi_master_propose(struct gfs_master *m, const Goosefs__V1__JournalEntry *entry,
                        int64_t *out_result, struct gfs_err *err);
/* The same for a setting, which an empty value removes. `operation_id` may be NULL. */
int gfsi_master_propose_setting(struct gfs_master *m, const char *key, const char *value,
                                const ProtobufCBinaryData *operation_id, struct gfs_err *err);

/* ---- ticket_key.c --------------------------------------------------------------------------- */

/* Makes the keys that are due, and waits for the journal. Leader only; no view may be open. */
int gfsi_master_ticket_keys_ensure(struct gfs_master *m, struct gfs_err *err);
/* The same without waiting, and nothing on a master that does not lead. */
void gfsi_master_ticket_keys_check(struct gfs_master *m);

/* ---- space.c -------------------------------------------------------------------------------- */

/* Notices that the disk is full, or no longer. A leader whose disk is full hands over to a master that
 * has space. Blocks for a moment while it asks the others; not on Raft's or the RPC's threads. */
void gfsi_master_space_look(struct gfs_master *m);
/* This master's disk is full, and another one may be about to lead. Any thread. */
bool gfsi_master_space_may_be_elsewhere(struct gfs_master *m);

/* Begins a transfer to a voter that has space and has applied that entry. False: there is none. Blocks as above. */
bool gfsi_master_step_down(struct gfs_master *m, uint64_t applied, const char *why);
/* Has a leader step down whose disk hangs. */
int gfsi_master_stall_watch_start(struct gfs_master *m, struct gfs_err *err);
void gfsi_master_stall_watch_stop(struct gfs_master *m);

/* ---- founding.c: arg is the master ---------------------------------------------------------- */

void gfsi_master_home(void *arg, struct gfsi_master_home *out);
/* Whether the journal of `peer` can belong to the same group as the own one. */
bool gfsi_master_on_hello(void *arg, uint64_t peer, const struct gfsi_master_home *home);
void gfsi_master_forget_home(struct gfs_master *m, uint64_t peer);

/* An operator's word: this master begins a new group with what its journal has, alone. The others of
 * the group come back one by one, as masters that lost their journals. */
void gfsi_master_found_anew(struct gfs_master *m, raft_node_done_cb done, void *arg);

/* Says what a master without a journal waits for, now and then; *next is 0 at first. */
void gfsi_master_founding_tell(struct gfs_master *m, int64_t *next);

/* ---- rejoin.c ------------------------------------------------------------------------------- */

/* What the other masters know of the one at this address. */
enum gfsi_master_known {
    GFSI_KNOWN_NO_JOURNAL,    /* they saw no journal of it */
    GFSI_KNOWN_OTHER_JOURNAL, /* they saw another journal: it lost its own */
    GFSI_KNOWN_THIS_JOURNAL,  /* they saw the journal it has */
    GFSI_KNOWN_NOT,           /* the group has no member at its address */
};

/* Calls a method of MetaMaster at another master. */
int gfsi_master_call_other(struct gfs_master *m, const char *target, const char *method,
                           const ProtobufCMessage *request, int64_t patience,
                           ProtobufCMessage **out);

/* Starts a thread that works until this master is a voter. */
int gfsi_master_rejoin_start(struct gfs_master *m, struct gfs_err *err);

#endif
