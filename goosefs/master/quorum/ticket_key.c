/* The keys that sign read tickets: the leader makes a new one each day. */
#include "quorum/quorum_priv.h"

#include <inttypes.h>
#include <stdlib.h>
#include <sys/random.h>

#include <gfs/base/auto.h>
#include <gfs/base/pool.h>

#include "namespace/ns_priv.h"

#define DAY_MS (INT64_C(24) * 3600 * 1000)

/* The newest key is not used before the next one comes, so there are at least two. A clock that
 * jumped, in whichever direction, makes a new key once. 1, 0, or an error. */
static int is_due(struct gfs_master *m, struct gfs_err *err)
{
    struct gfsi_master_view *view gfsi_master_auto_view = NULL;
    struct gfsi_master_ticket_key keys[GFSI_TICKET_KEYS];
    int n = gfsi_master_view_open(m->ns, &view, err);

    n = n != 0 ? n : gfsi_master_view_ticket_keys(view, keys);
    return n < 0 ? n : n < 2 || llabs(gfs_clock_wall_ms() - keys[0].time_ms) >= DAY_MS;
}

static int make_key(struct gfs_master *m, struct gfs_err *err)
{
    uint8_t key[GFSI_TICKET_KEY_SIZE];
    Goosefs__V1__TicketKeyEntry ticket = GOOSEFS__V1__TICKET_KEY_ENTRY__INIT;
    Goosefs__V1__JournalEntry entry = GOOSEFS__V1__JOURNAL_ENTRY__INIT;
    int64_t number;
    int rc;

    if (getrandom(key, sizeof(key), 0) != (ssize_t)sizeof(key)) {
        return gfs_err_set(err, GFS_EIO, "no random numbers");
    }

    ticket.key.data = key;
    ticket.key.len = sizeof(key);
    ticket.time_ms = gfs_clock_wall_ms();
    entry.body_case = GOOSEFS__V1__JOURNAL_ENTRY__BODY_TICKET_KEY;
    entry.ticket_key = &ticket;
    rc = gfsi_master_propose(m, &entry, &number, err);
    if (rc == 0) {
        gfs_info(GFSI_LOG, "new key for read tickets", "number=%" PRId64, number);
    }

    return rc;
}

/* One thread at a time: each key ends an older one. */
int gfsi_master_ticket_keys_ensure(struct gfs_master *m, struct gfs_err *err)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&m->key_mutex);
    int rc;

    while ((rc = is_due(m, err)) == 1) {
        rc = make_key(m, err);
        if (rc != 0) {
            break;
        }
    }

    return rc;
}

static void ensure_task(void *arg)
{
    struct gfs_master *m = arg;
    struct gfs_err err = GFS_ERR_INIT;

    if (gfsi_master_ticket_keys_ensure(m, &err) != 0) {
        gfs_debug(GFSI_LOG, "no new key for read tickets", "why=%s", GFS_Q(err.text));
    }

    atomic_store(&m->making_key, false);
}

/* Behind the barrier: this master has applied what others led before, perhaps a key. */
static void on_barrier(void *arg, int status, uint64_t read_index)
{
    struct gfs_master *m = arg;

    (void)read_index;
    if (status != RAFT_NODE_OK || gfs_pool_submit(m->ufs_pool, 0, ensure_task, m) != 0) {
        atomic_store(&m->making_key, false);
    }
}

void gfsi_master_ticket_keys_check(struct gfs_master *m)
{
    if (raft_node_is_leader(m->node) && is_due(m, NULL) == 1 &&
        !atomic_exchange(&m->making_key, true)) {
        raft_node_read(m->node, on_barrier, m);
    }
}
