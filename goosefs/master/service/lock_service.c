/* Lock, KeepLocks: locks between machines. The journal has them (namespace/ns_lock.c). The leader alone knows when a
 * client was heard of: a new one gives each its minute again. */
#include "service/change_priv.h"

#include <inttypes.h>

#include <gfs/base/log.h>

#include "registry/lockers_priv.h"
#include "namespace/locks_priv.h"
#include "writers/writers_priv.h"

static void note_heard(struct gfsi_master_request *r, uint32_t client, uint64_t proof,
                       uint64_t host, int64_t heard_ms)
{
    int64_t n = gfsi_master_view_client_locks(r->view, client, proof);
    const struct gfsi_master_locker heard = {.client = client,
                                             .proof = proof,
                                             .host = host,
                                             .heard_ms = heard_ms,
                                             .n = n > 0 ? (uint64_t)n : 0};

    (void)gfsi_master_lockers_put(r->m->lockers, &heard); /* NOMEM: its minute begins later */
}

/* What another leader knew is lost: each client that has locks gets a minute from the election on. */
static int begin_term(struct gfsi_master_request *r)
{
    struct gfsi_master_locked at = {.client = 0};
    struct raft_node_info info;
    int rc = 0;

    raft_node_status(r->m->node, &info);
    if (gfsi_master_lockers_begin(r->m->lockers, info.term)) {
        const int64_t since_ms =
            gfsi_master_lockers_leading_since(r->m->lockers, info.term, gfsi_master_now_ms());

        while ((rc = gfsi_master_view_next_locked(r->view, &at)) == 1) {
            note_heard(r, at.client, at.proof, 0, since_ms);
            at.inode_id = UINT64_MAX; /* the next client */
        }
    }

    return rc;
}

/* Perhaps it has locks from when it was of an earlier version, and had no secret. */
static int hear(struct gfsi_master_request *r, uint32_t client, uint64_t proof)
{
    int rc = begin_term(r);

    for (uint64_t p = 0; p <= GFSI_PROOF_NONE; p++) {
        note_heard(r, client, p, gfs_rpc_call_host(r->call), gfsi_master_now_ms());
    }

    if (proof > GFSI_PROOF_NONE) {
        note_heard(r, client, proof, gfs_rpc_call_host(r->call), gfsi_master_now_ms());
    }

    return rc;
}

static bool was_silent(struct gfsi_master_request *r, const struct gfsi_master_locker *locker)
{
    const int64_t limit_ms = gfsi_master_now_ms() - GFSI_LOCKER_SILENT;

    return locker->heard_ms < limit_ms &&
           gfsi_master_writers_stalled_until(r->m->writers) < limit_ms;
}

/* One that this leader has not heard of counts as heard now. */
static bool is_silent(struct gfsi_master_request *r, const struct gfsi_master_lock *lock)
{
    struct gfsi_master_locker heard;

    if (gfsi_master_lockers_get(r->m->lockers, lock->client, lock->proof, &heard)) {
        return was_silent(r, &heard);
    }

    note_heard(r, lock->client, lock->proof, 0, gfsi_master_now_ms());
    return false;
}

static int propose(struct gfsi_master_request *r, Goosefs__V1__LockEntry *lock,
                   const ProtobufCBinaryData *operation_id, struct gfs_err *err)
{
    Goosefs__V1__JournalEntry entry = GOOSEFS__V1__JOURNAL_ENTRY__INIT;

    entry.body_case = GOOSEFS__V1__JOURNAL_ENTRY__BODY_LOCK;
    entry.lock = lock;
    if (operation_id != NULL) {
        entry.operation_id = *operation_id;
    }

    return gfsi_master_request_edit(r, &entry, err);
}

static int end_client(struct gfsi_master_request *r, uint32_t client, uint64_t proof,
                      struct gfs_err *err)
{
    Goosefs__V1__LockEntry lock = GOOSEFS__V1__LOCK_ENTRY__INIT;

    gfs_warn(GFSI_LOG, "a client is silent, and loses its locks", "client=%08" PRIx32, client);
    lock.client = client;
    lock.proof = gfsi_master_proof(proof);
    lock.ends_client = true;
    r->ends_other = true;
    return propose(r, &lock, NULL, err);
}

/* Whether the client may have one more. Where room is scarce, silent clients lose what they have first. */
static int make_room(struct gfsi_master_request *r, const struct gfsi_master_lock *want,
                     struct gfs_err *err)
{
    int64_t all = gfsi_master_view_locks(r->view);
    int64_t own = gfsi_master_view_client_locks(r->view, want->client, want->proof);
    struct gfsi_master_locker asks = {.host = gfs_rpc_call_host(r->call), .n = (uint64_t)own};
    struct gfsi_master_locker silent;
    enum gfsi_master_locker_room room;

    if (all < 0 || own < 0) {
        return GFS_EIO;
    }

    while ((room = gfsi_master_lockers_room(r->m->lockers, &asks, (uint64_t)all)) !=
               GFSI_LOCKERS_FREE &&
           gfsi_master_lockers_first(r->m->lockers, &silent) && was_silent(r, &silent)) {
        if (gfsi_master_view_client_locks(r->view, silent.client, silent.proof) > 0) {
            return end_client(r, silent.client, silent.proof, err);
        }

        silent.n = 0; /* its files were removed */
        (void)gfsi_master_lockers_put(r->m->lockers, &silent);
    }

    return room != GFSI_LOCKERS_NONE
               ? 0
               : gfs_err_set(err, GFS_ERANGE, "this client or its host has too many locks");
}

/* `by` NULL: it is free, or was taken. Whose lock it is would help only who wants to pass for that client. */
static int reply(struct gfsi_master_request *r, const struct gfsi_master_lock *by)
{
    Goosefs__V1__LockResponse response = GOOSEFS__V1__LOCK_RESPONSE__INIT;
    Goosefs__V1__LockRequest blocked = GOOSEFS__V1__LOCK_REQUEST__INIT;

    if (by != NULL) {
        blocked.pid = by->pid;
        blocked.whole = by->whole;
        blocked.type = by->exclusive ? GFSI_LOCK_EXCLUSIVE : GFSI_LOCK_SHARED;
        blocked.start = by->start;
        blocked.end = by->end;
        response.blocked = &blocked;
    }

    gfs_rpc_reply(r->call, &response.base);
    return 0;
}

/* The file's inode, by any node that it had. STALE when it is gone. */
static int find(struct gfsi_master_request *r, uint64_t id, struct gfsi_master_inode *out,
                struct gfs_err *err)
{
    int rc = gfsi_master_view_inode(r->view, id, out);

    return rc == GFS_ENOENT ? gfsi_master_not_found(r, GFS_ESTALE, err) : rc;
}

static atomic_uint *locks_in_flight(const struct gfsi_master_request *r, uint32_t client)
{
    return &r->m->locks_in_flight[client % GFSI_LOCK_COUNTERS];
}

/* A lock whose caller has timed out can still be committed, so until then no view proves that the client holds nothing. The counter
 * is read before the barrier: the view after it has each lock that was no longer counted, and those of former leaders. */
static void note_locks_in_flight(struct gfsi_master_request *r, uint32_t client)
{
    if (!r->sure) {
        r->behind_lock = atomic_load(locks_in_flight(r, client)) > 0;
    }
}

/* Answers what needs no entry, and proposes the rest. What is answered has to be sure. */
static int decide(struct gfsi_master_request *r, uint64_t inode_id,
                  const struct gfsi_master_lock *want, struct gfs_err *err)
{
    const Goosefs__V1__LockRequest *q = (const Goosefs__V1__LockRequest *)r->message;
    Goosefs__V1__LockEntry lock = GOOSEFS__V1__LOCK_ENTRY__INIT;
    struct gfsi_master_lock by;
    int rc = q->type == GFSI_UNLOCK ? gfsi_master_view_lock_held(r->view, inode_id, want)
                                    : gfsi_master_view_lock_conflict(r->view, inode_id, want, &by);
    bool answers = q->type == GFSI_UNLOCK ? rc == 0 && !r->behind_lock : rc == 1 || q->test;

    if (rc < 0) {
        return rc;
    }

    if (answers && !r->sure) {
        return GFSI_RUN_SURE;
    }

    if (answers) {
        bool blocked = q->type != GFSI_UNLOCK && rc == 1;

        return blocked && is_silent(r, &by) ? end_client(r, by.client, by.proof, err)
                                            : reply(r, blocked ? &by : NULL);
    }

    rc = q->type == GFSI_UNLOCK ? 0 : make_room(r, want, err);
    if (rc != 0) {
        return rc == GFS_ERANGE && !r->sure ? GFSI_RUN_SURE : rc;
    }

    if (q->type != GFSI_UNLOCK && r->in_flight == NULL) {
        r->in_flight = locks_in_flight(r, q->client);
        atomic_fetch_add(r->in_flight, 1);
    }

    lock.inode_id = inode_id;
    lock.client = q->client;
    lock.owner = q->owner;
    lock.proof = want->proof;
    lock.pid = q->pid;
    lock.whole = q->whole;
    lock.type = q->type;
    lock.start = q->start;
    lock.end = q->end;
    return propose(r, &lock, &q->operation_id, err);
}

int gfsi_master_run_lock(struct gfsi_master_request *r, struct gfs_err *err)
{
    const Goosefs__V1__LockRequest *q = (const Goosefs__V1__LockRequest *)r->message;
    const struct gfsi_master_lock want = {
        .client = q->client,
        .owner = q->owner,
        .start = q->start,
        .end = q->end,
        .proof = gfsi_master_proof(q->proof),
        .whole = q->whole,
        .exclusive = q->type == GFSI_LOCK_EXCLUSIVE,
    };
    struct gfsi_master_inode inode;
    int rc;

    if (r->ends_other || (r->edited && r->result == GFS_EABORTED)) {
        r->ends_other =
            false; /* another client's locks are gone, or somebody was faster: look again */
        r->edited = false;
    }

    note_locks_in_flight(r, q->client);
    rc = gfsi_master_edit_begin(r, &q->operation_id, err);
    if (rc == 0 && r->edited) {
        rc = hear(r, q->client, want.proof);
        return rc != 0 ? rc : reply(r, NULL);
    }

    if (rc != 0) {
        return rc;
    }

    if (q->client == 0 || q->type > GFSI_LOCK_EXCLUSIVE || q->start > q->end ||
        q->end > GFSI_LOCK_END) {
        return gfs_err_set(err, GFS_EINVAL, "a lock without a client, or with a bad range");
    }

    rc = hear(r, q->client, want.proof);
    rc = rc != 0 ? rc : find(r, q->id, &inode, err);
    if (rc == GFS_ESTALE && r->sure && q->type == GFSI_UNLOCK) {
        return reply(r, NULL); /* it went with the file */
    }

    return rc != 0 ? rc : decide(r, inode.id, &want, err);
}

int gfsi_master_run_keep_locks(struct gfsi_master_request *r, struct gfs_err *err)
{
    const Goosefs__V1__KeepLocksRequest *q = (const Goosefs__V1__KeepLocksRequest *)r->message;
    Goosefs__V1__KeepLocksResponse response = GOOSEFS__V1__KEEP_LOCKS_RESPONSE__INIT;
    uint64_t proof = gfsi_master_proof(q->proof);
    int rc;

    note_locks_in_flight(r, q->client);
    if (!r->sure) {
        return GFSI_RUN_SURE;
    }

    rc = q->client == 0 ? gfs_err_set(err, GFS_EINVAL, "a client without a number")
                        : hear(r, q->client, proof);
    if (rc != 0) {
        return rc;
    }

    response.held = r->behind_lock;
    for (uint64_t p = 0; p <= GFSI_PROOF_NONE; p++) {
        response.held = response.held || gfsi_master_view_client_locks(r->view, q->client, p) > 0;
    }

    response.held = response.held || gfsi_master_view_client_locks(r->view, q->client, proof) > 0;
    gfs_rpc_reply(r->call, &response.base);
    return 0;
}
