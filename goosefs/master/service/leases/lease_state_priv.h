/* What lease_service.c and lease_thread.c share. */
#ifndef GFSI_LEASE_STATE_PRIV_H
#define GFSI_LEASE_STATE_PRIV_H

#include "registry/leases_priv.h"
#include "service/leases/lease_priv.h"

/* Sessions are settings in the journal. */
#define GFSI_SESSION_PREFIX "lease.session."

struct gfsi_master_leases {
    struct gfs_master *m;
    atomic_ullong leading; /* the term in which this master leads, or 0 */
    atomic_llong elected_ms;
    atomic_bool pruned; /* a listing has removed a directory: its leases are to be found */

    pthread_mutex_t mutex; /* guards the table; nobody waits while holding it */
    struct gfsi_leases *table;
    bool stopped;

    struct gfs_ticker *_Atomic ticker; /* Raft's callbacks may come before it starts */
    _Atomic enum gfsi_lease_read {
        GFSI_NO_READ,
        GFSI_READS,
        GFSI_READ_OK,
        GFSI_READ_FAILED
    } read; /* the barrier */

    /* The thread's own. */
    uint64_t read_term;
    int64_t read_ms;  /* when the last barrier began */
    uint64_t look_at; /* of the search for directories that are gone; 0: there is none */
};

/* Whether this master leads, and knows the sessions. Under the mutex. */
bool gfsi_master_leases_leads(struct gfsi_master_leases *l);
/* Sends the answers, and lets the changes go on, that are possible now. */
void gfsi_master_leases_pump(struct gfsi_master_leases *l);
void gfsi_master_leases_wake(struct gfsi_master_leases *l);

struct gfsi_master_session_entry {
    Goosefs__V1__JournalEntry entry;
    Goosefs__V1__SettingEntry setting;
    char key[sizeof(GFSI_SESSION_PREFIX) + 16];
};
void gfsi_master_lease_session_entry(struct gfsi_master_session_entry *e, uint64_t session,
                                     bool ends);

#endif
