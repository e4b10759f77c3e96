/* The thread of the leases: terms, time, and sessions that end.
 *
 *   leads ──barrier──> knows the sessions of the journal ──they come, or 2.1 s──> changes go on
 */
#include <stdlib.h>
#include <string.h>

#include <gfs/base/array.h>
#include <gfs/base/auto.h>
#include <gfs/base/ticker.h>

#include "quorum/quorum_priv.h"
#include "service/leases/lease_state_priv.h"

#define READ_EVERY 200 /* ms */
#define READ_AGAIN 20  /* after one that failed */
#define IDLE       1000

int gfsi_master_leases_new(struct gfs_master *m, struct gfsi_master_leases **out)
{
    struct gfsi_master_leases *l = calloc(1, sizeof(*l));
    int rc = l == NULL ? GFS_ENOMEM : gfsi_leases_new(NULL, &l->table);

    if (rc != 0) {
        free(l);
        return rc;
    }

    l->m = m;
    pthread_mutex_init(&l->mutex, NULL);
    *out = l;
    return 0;
}

void gfsi_master_leases_wake(struct gfsi_master_leases *l)
{
    gfs_ticker_wake(atomic_load(&l->ticker));
}

void gfsi_master_leases_role(struct gfsi_master_leases *l, uint64_t term)
{
    if (atomic_load(&l->leading) != term) {
        atomic_store(&l->elected_ms, gfsi_master_now_ms());
        atomic_store(&l->leading, term);
        gfsi_master_leases_wake(l);
    }
}

bool gfsi_master_leases_leads(struct gfsi_master_leases *l)
{
    uint64_t term = gfsi_leases_term(l->table);

    if (term != 0 && term != atomic_load(&l->leading)) {
        gfsi_leases_leave(l->table);
        term = 0;
    }

    return term != 0 && !l->stopped;
}

/* ---- the barrier ---------------------------------------------------------------------------- */

static void on_read(void *arg, int status, uint64_t index)
{
    struct gfsi_master_leases *l = arg;

    (void)index;
    atomic_store(&l->read, status == RAFT_NODE_OK ? GFSI_READ_OK : GFSI_READ_FAILED);
    gfsi_master_leases_wake(l);
}

static void begin_read(struct gfsi_master_leases *l, int64_t now_ms)
{
    l->read_term = atomic_load(&l->leading);
    l->read_ms = now_ms;
    atomic_store(&l->read, GFSI_READS);
    raft_node_read(l->m->node, on_read, l);
}

/* The sessions that the journal has. */
static int load(struct gfsi_master_leases *l, uint64_t **out, size_t *n)
{
    struct gfsi_master_view *view gfsi_master_auto_view = NULL;
    char key[sizeof(GFSI_SESSION_PREFIX) + 16] = GFSI_SESSION_PREFIX;
    size_t capacity = 0;
    int rc = gfsi_master_view_open(l->m->ns, &view, NULL);

    while (rc == 0 && (rc = gfsi_master_view_next_setting(view, key, sizeof(key))) == 1 &&
           strncmp(key, GFSI_SESSION_PREFIX, strlen(GFSI_SESSION_PREFIX)) == 0) {
        if (!GFS_ARRAY_RESERVE(*out, *n, capacity)) {
            return GFS_ENOMEM;
        }

        (*out)[(*n)++] = strtoull(key + strlen(GFSI_SESSION_PREFIX), NULL, 16);
        rc = 0;
    }

    return rc < 0 ? rc : 0;
}

/* This master leads, and its namespace has all that the former leader has acknowledged. */
static void enter(struct gfsi_master_leases *l)
{
    uint64_t *sessions gfs_auto_free = NULL;
    size_t n = 0;
    int rc = load(l, &sessions, &n);
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&l->mutex);

    if (rc == 0 && !l->stopped && l->read_term == atomic_load(&l->leading)) {
        rc = gfsi_leases_enter(l->table, l->read_term, atomic_load(&l->elected_ms), sessions, n);
        gfs_debug(GFSI_LOG, "sessions of clients are known", "sessions=%zu", n);
    }

    if (rc != 0) {
        gfs_warn(GFSI_LOG, "leases can't begin yet", "why=%s", GFS_Q(gfs_err_string(rc)));
    }
}

static void end_read(struct gfsi_master_leases *l, bool ok)
{
    bool leads;

    if (!ok || l->read_term == 0 || l->read_term != atomic_load(&l->leading)) {
        return;
    }

    pthread_mutex_lock(&l->mutex);
    leads = gfsi_master_leases_leads(l);
    if (leads) {
        gfsi_leases_confirm(l->table, l->read_ms);
    }

    pthread_mutex_unlock(&l->mutex);
    if (!leads) {
        enter(l);
    }
}

/* ---- the thread ----------------------------------------------------------------------------- */

static void on_forgotten(void *arg, int status, uint64_t index, int64_t result)
{
    (void)arg; /* if it failed, the next leader does it */
    (void)status;
    (void)index;
    (void)result;
}

static void forget(struct gfsi_master_leases *l, uint64_t session)
{
    struct gfsi_master_session_entry e;
    struct gfs_buf bytes gfs_auto_buf;

    gfs_buf_init(&bytes, 4096);
    gfsi_master_lease_session_entry(&e, session, true);
    if (gfsi_master_entry_encode(l->m, &e.entry, &bytes) == 0) {
        raft_node_propose(l->m->node, bytes.data, bytes.len, on_forgotten, NULL);
    }
}

/* Leaves those of the `n` directories that the namespace does not have. Returns how many. */
static size_t keep_removed(struct gfsi_master_leases *l, uint64_t *dirs, size_t n)
{
    struct gfsi_master_view *view gfsi_master_auto_view = NULL;
    struct gfsi_master_inode inode;
    size_t kept = 0;

    if (gfsi_master_view_open(l->m->ns, &view, NULL) != 0) {
        return n;
    }

    for (size_t i = 0; i < n; i++) {
        if (dirs[i] != 0 && gfsi_master_view_inode(view, dirs[i], &inode) == GFS_ENOENT) {
            dirs[kept++] = dirs[i];
        }
    }

    return kept;
}

/* A listing removes a directory with all below it, and does not tell which these were. So the leased ones are looked at: a
 * part in each turn, because the table may be large. */
static void recall_removed(struct gfsi_master_leases *l, int64_t now_ms)
{
    uint64_t dirs[GFSI_LEASE_LOOK];
    size_t n;

    if (l->look_at == 0 && !atomic_exchange(&l->pruned, false)) {
        return;
    }

    pthread_mutex_lock(&l->mutex);
    n = gfsi_leases_next_dirs(l->table, &l->look_at, dirs);
    pthread_mutex_unlock(&l->mutex);
    l->look_at = n > 0 ? l->look_at : 0;
    n = keep_removed(l, dirs, n);

    pthread_mutex_lock(&l->mutex);
    for (size_t i = 0; i < n; i++) {
        gfsi_leases_recall(l->table, now_ms, dirs[i]);
    }

    pthread_mutex_unlock(&l->mutex);
    gfsi_master_leases_wake(l); /* for the next part, or the next search */
}

/* Returns for how long nothing is to be done, unless it is woken. */
static int64_t turn(struct gfsi_master_leases *l, bool reads)
{
    int64_t now_ms = gfsi_master_now_ms();
    struct gfsi_lease_stats stats;
    uint64_t silent;
    bool busy;
    bool leads;

    recall_removed(l, now_ms);
    pthread_mutex_lock(&l->mutex);
    leads = gfsi_master_leases_leads(l);
    busy = gfsi_leases_tick(l->table, now_ms);
    if (busy && atomic_load(&l->leading) == 0) {
        gfsi_leases_leave(l->table); /* changes that came when it led no more */
    }

    silent = gfsi_leases_next_silent(l->table, now_ms);
    gfsi_leases_stats(l->table, &stats);
    pthread_mutex_unlock(&l->mutex);
    gfsi_master_leases_pump(l);
    if (silent != 0) {
        forget(l, silent);
    }

    if (!reads && atomic_load(&l->leading) != 0 &&
        (leads ? stats.sessions > 0 && now_ms - l->read_ms >= READ_EVERY
               : now_ms - l->read_ms >= READ_AGAIN || l->read_term != atomic_load(&l->leading))) {
        begin_read(l, now_ms);
    }

    return !leads && atomic_load(&l->leading) != 0 ? READ_AGAIN : busy ? GFSI_LEASE_TICK : IDLE;
}

static int64_t tick(void *arg)
{
    struct gfsi_master_leases *l = arg;
    const enum gfsi_lease_read read = atomic_load(&l->read);

    if (read == GFSI_READ_OK || read == GFSI_READ_FAILED) {
        atomic_store(&l->read, GFSI_NO_READ);
        end_read(l, read == GFSI_READ_OK);
    }

    return turn(l, read == GFSI_READS) * GFS_NS_PER_MS;
}

int gfsi_master_leases_start(struct gfsi_master_leases *l, struct gfs_err *err)
{
    struct gfs_ticker *ticker;
    const int rc = gfs_ticker_start("leases", tick, l, &ticker, err);

    atomic_store(&l->ticker, ticker);
    gfs_ticker_wake(ticker); /* for a wake that came before the store */
    return rc;
}

void gfsi_master_leases_stop(struct gfsi_master_leases *l)
{
    if (l == NULL) {
        return;
    }

    pthread_mutex_lock(&l->mutex);
    l->stopped = true;
    gfsi_leases_leave(l->table);
    pthread_mutex_unlock(&l->mutex);
    gfs_ticker_stop(atomic_load(&l->ticker));
    gfsi_master_leases_pump(l);
}

void gfsi_master_leases_free(struct gfsi_master_leases *l)
{
    if (l != NULL) {
        gfsi_master_leases_stop(l);
        gfsi_leases_free(l->table);
        gfs_ticker_free(atomic_load(&l->ticker));
        pthread_mutex_destroy(&l->mutex);
        free(l);
    }
}
