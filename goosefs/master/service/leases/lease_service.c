/* Lease: a call that waits until there is something to recall.
 *
 * It costs no thread: registry/leases.c keeps it, and whoever makes an answer possible sends it (`pump`). One thread
 * looks at the time for all of them. */
#include "service/leases/lease_priv.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/random.h>

#include <gfs/base/auto.h>
#include <gfs/base/cond.h>

#include "quorum/quorum_priv.h"
#include "service/leases/delegation_priv.h"
#include "service/appear_priv.h"
#include "service/leases/lease_state_priv.h"

/* A client asks for its lease again after this time. */
#define FRESH_MAX 30000

/* ... or after this one, while the origin does not answer. */
#define SPARED_MAX 2000

/* ... or when the directory's next comparison is due, but not before this time. */
#define DUE_MIN 2000

/* ---- answers -------------------------------------------------------------------------------- */

static void reply(struct gfsi_master_leases *l, struct gfsi_lease_answer *answer,
                  Goosefs__V1__LeaseGrant **grants, size_t n_grants)
{
    Goosefs__V1__LeaseResponse response = GOOSEFS__V1__LEASE_RESPONSE__INIT;

    if (answer->rc != 0) {
        gfsi_master_fail(l->m, answer->call, answer->rc, NULL);
        return;
    }

    response.session = answer->session;
    response.lease_ms = answer->lease_ms;
    response.recall = answer->recall;
    response.ends_delegation = answer->ends_delegation;
    response.recalled_all = answer->recalled_all;
    response.recalled = answer->recalled;
    response.n_recalled = answer->n;
    response.grants = grants;
    response.n_grants = n_grants;
    gfs_rpc_reply(answer->call, &response.base);
}

void gfsi_master_leases_pump(struct gfsi_master_leases *l)
{
    struct gfsi_lease_answer answer;
    struct gfsi_lease_change *change;
    bool answers;

    do {
        pthread_mutex_lock(&l->mutex);
        answers = gfsi_leases_next_answer(l->table, gfsi_master_now_ms(), &answer);
        change = answers ? NULL : gfsi_leases_next_change(l->table);
        pthread_mutex_unlock(&l->mutex);
        if (answers) {
            reply(l, &answer, NULL, 0);
        } else if (change != NULL) {
            gfsi_master_request_go_on(change);
        }
    } while (answers || change != NULL);
}

/* ---- sessions ------------------------------------------------------------------------------- */

void gfsi_master_lease_session_entry(struct gfsi_master_session_entry *e, uint64_t session,
                                     bool ends)
{
    snprintf(e->key, sizeof(e->key), GFSI_SESSION_PREFIX "%016" PRIx64, session);
    goosefs__v1__setting_entry__init(&e->setting);
    goosefs__v1__journal_entry__init(&e->entry);
    e->setting.key = e->key;
    e->setting.value = (char *)(uintptr_t)(ends ? "" : "1");
    e->entry.body_case = GOOSEFS__V1__JOURNAL_ENTRY__BODY_SETTING;
    e->entry.setting = &e->setting;
}

/* The journal has to know a session before it gets anything: the next leader waits for it. Nobody can guess its
 * number, so nobody else speaks for it. */
static int begin_session(struct gfsi_master_request *r, struct gfs_err *err)
{
    struct gfsi_master_leases *l = r->m->leases;
    struct gfsi_master_session_entry e;
    int rc = getrandom(&r->session, sizeof(r->session), 0) < 0 || r->session == 0 ? GFS_EIO : 0;

    pthread_mutex_lock(&l->mutex);
    rc = rc != 0                        ? rc
         : !gfsi_master_leases_leads(l) ? GFS_ENOTLEADER
                                        : gfsi_leases_add(l->table, gfsi_master_now_ms(),
                                                          r->session, gfs_rpc_call_host(r->call));
    pthread_mutex_unlock(&l->mutex);
    if (rc != 0) {
        return rc;
    }

    gfsi_master_leases_wake(l); /* it has slept while there were no sessions */
    gfsi_master_lease_session_entry(&e, r->session, false);
    return gfsi_master_request_edit(r, &e.entry, err);
}

static int end_session(struct gfsi_master_request *r, uint64_t session, struct gfs_err *err)
{
    struct gfsi_master_leases *l = r->m->leases;
    Goosefs__V1__LeaseResponse response = GOOSEFS__V1__LEASE_RESPONSE__INIT;
    struct gfsi_master_session_entry e;

    if (r->edited || session == 0) {
        gfs_rpc_reply(r->call, &response.base);
        return 0;
    }

    pthread_mutex_lock(&l->mutex);
    gfsi_leases_remove(l->table, session);
    pthread_mutex_unlock(&l->mutex);
    gfsi_master_lease_session_entry(&e, session, true);
    return gfsi_master_request_edit(r, &e.entry, err);
}

/* ---- questions ------------------------------------------------------------------------------ */

int64_t gfsi_master_lease_fresh_ms(struct gfsi_master_request *r, uint64_t id)
{
    struct gfsi_master_delegation delegation;
    struct gfsi_master_inode inode;
    int64_t after;
    int64_t left;
    bool spared;

    if (gfsi_master_view_inode(r->view, id, &inode) != 0 || inode.id != id ||
        (inode.flags & GFSI_DIRECTORY) == 0) {
        return 0;
    }

    if (gfsi_master_view_delegated(r->view, id, &delegation) == 0 &&
        !gfsi_master_delegation_is_own(r, &delegation)) {
        return 0;
    }

    /* As gfsi_master_need has it: the origin has nothing to tell of some. */
    after = inode.mount_id == 0 || (inode.flags & (GFSI_WRITTEN | GFSI_MOVED)) != 0
                ? 0
                : gfsi_master_fresh_after(r, inode.mount_id);
    /* What can't be compared now is as good as what just was, but not for long. */
    spared = after != 0 && gfsi_master_away_spares(r->m->away, &inode);
    left = after == 0 ? FRESH_MAX : inode.synced_ms - after;
    if (spared && left < SPARED_MAX) {
        left = r->asked_ms - after < SPARED_MAX ? r->asked_ms - after : SPARED_MAX;
    }

    return left < 0 ? 0 : left < FRESH_MAX ? left : FRESH_MAX;
}

/* A lease counts as a use of the directory. It ends when the next comparison is due, so a client that still uses the directory then
 * says so by asking again. */
static int64_t use_directory(struct gfsi_master_request *r, uint64_t id, int64_t fresh_ms)
{
    struct gfsi_master_inode dir;

    if (gfsi_master_view_inode(r->view, id, &dir) != 0) {
        return 0;
    }

    int64_t due_ms = gfsi_master_appear_used(r, &dir);

    if (gfsi_master_appear_refuses_listing(r, &dir)) {
        return 0;
    }

    due_ms = due_ms > DUE_MIN ? due_ms : DUE_MIN;
    return fresh_ms < due_ms ? fresh_ms : due_ms;
}

/* With a sync interval it does only while the origin is away: a lookup may fail then. */
static bool looks_for_missing_names(struct gfsi_master_request *r, uint64_t id)
{
    struct gfsi_master_inode dir;

    return gfsi_master_view_inode(r->view, id, &dir) == 0 &&
           (gfsi_master_appear_is_on(r, dir.mount_id) || gfsi_master_away_spares(r->m->away, &dir));
}

/* The wanted directories that can be leased, with how long. */
static int want(struct gfsi_master_request *r, uint64_t **dirs, int64_t **fresh, size_t *n)
{
    const Goosefs__V1__LeaseRequest *q = (const Goosefs__V1__LeaseRequest *)r->message;
    size_t max = q->n_directories < GFSI_LEASE_ASK_MAX ? q->n_directories : GFSI_LEASE_ASK_MAX;

    *n = 0;
    *dirs = gfs_arena_alloc(&r->arena, (max + 1) * sizeof(**dirs));
    *fresh = gfs_arena_alloc(&r->arena, (max + 1) * sizeof(**fresh));
    if (*dirs == NULL || *fresh == NULL) {
        return GFS_ENOMEM;
    }

    for (size_t i = 0; i < max; i++) {
        (*fresh)[*n] =
            use_directory(r, q->directories[i], gfsi_master_lease_fresh_ms(r, q->directories[i]));
        (*dirs)[*n] = q->directories[i];
        *n += (*fresh)[*n] > 0 ? 1 : 0;
    }

    return 0;
}

/* An answer that is of an older state than this may lack a change that was made before the lease began. */
static int reply_grants(struct gfsi_master_request *r, struct gfsi_lease_answer *answer,
                        const struct gfsi_lease_ask *ask, const int64_t *fresh)
{
    size_t size = (ask->n + 1) * sizeof(Goosefs__V1__LeaseGrant);
    Goosefs__V1__LeaseGrant *rows = gfs_arena_alloc(&r->arena, size);
    Goosefs__V1__LeaseGrant **grants =
        gfs_arena_alloc(&r->arena, (ask->n + 1) * sizeof(Goosefs__V1__LeaseGrant *));
    uint64_t index = gfsi_master_ns_applied(r->m->ns);
    size_t n = 0;

    if (rows == NULL || grants == NULL) {
        return GFS_ENOMEM;
    }

    for (size_t i = 0; i < ask->n; i++) {
        if (ask->granted[i]) {
            goosefs__v1__lease_grant__init(&rows[n]);
            rows[n].directory = ask->dirs[i];
            rows[n].index = index;
            rows[n].fresh_ms = fresh[i];
            rows[n].recheck = looks_for_missing_names(r, ask->dirs[i]);
            grants[n] = &rows[n];
            n++;
        }
    }

    reply(r->m->leases, answer, grants, n);
    return 0;
}

/* 1: *out is the answer; 0: it comes later; or an error. A client may ask for something while another call waits, which
 * is answered then. */
static int ask(struct gfsi_master_leases *l, const struct gfsi_lease_ask *question,
               struct gfsi_lease_answer *out)
{
    struct gfsi_lease_answer former = {.call = NULL};
    int rc = GFS_ENOTLEADER;

    pthread_mutex_lock(&l->mutex);
    if (gfsi_master_leases_leads(l)) {
        rc = gfsi_leases_ask(l->table, gfsi_master_now_ms(), question, out, &former);
    }

    pthread_mutex_unlock(&l->mutex);
    if (former.call != NULL) {
        reply(l, &former, NULL, 0);
    }

    return rc;
}

static int run_lease(struct gfsi_master_request *r, struct gfs_err *err)
{
    const Goosefs__V1__LeaseRequest *q = (const Goosefs__V1__LeaseRequest *)r->message;
    struct gfsi_lease_ask question = {
        .session = r->edited ? r->session : q->session,
        .host = gfs_rpc_call_host(r->call),
        .done = r->edited ? 0 : q->done,
        .wait_ms = r->edited ? 0 : q->wait_ms,
        .call = r->call,
    };
    struct gfsi_master_leases *l = r->m->leases;
    struct gfsi_lease_answer answer;
    uint64_t *dirs;
    int64_t *fresh;
    int rc;

    pthread_mutex_lock(&l->mutex);
    r->change.early = !gfsi_master_leases_leads(l);
    pthread_mutex_unlock(&l->mutex);
    if (r->change.early) {
        return GFSI_RUN_WAIT;
    }

    r->sure = true; /* what is refused here is refused by this leader, not by the namespace */
    if (q->ends) {
        return end_session(r, q->session, err);
    }

    rc = want(r, &dirs, &fresh, &question.n);
    question.dirs = dirs;
    question.granted = gfs_arena_alloc(&r->arena, question.n + 1);
    if (rc != 0 || question.granted == NULL) {
        return GFS_ENOMEM;
    }

    rc = ask(l, &question, &answer);
    if (rc == GFS_ENOENT) {
        return r->edited ? GFS_ENOTLEADER : begin_session(r, err);
    }

    rc = rc != 1 ? rc : reply_grants(r, &answer, &question, fresh);
    gfsi_master_leases_pump(l);
    return rc;
}

void gfsi_master_on_lease(struct gfs_rpc_call *call, const ProtobufCMessage *request, void *user)
{
    const Goosefs__V1__LeaseRequest *q = (const Goosefs__V1__LeaseRequest *)request;
    struct gfs_master *m = user;
    struct gfsi_lease_ask question = {
        .session = q->session,
        .host = gfs_rpc_call_host(call),
        .done = q->done,
        .wait_ms = q->wait_ms,
        .call = call,
    };
    struct gfsi_lease_answer answer;
    bool news = q->done != 0;
    int rc = GFS_ENOENT;

    if (q->figures != NULL && raft_node_is_leader(m->node)) {
        gfsi_master_web_client(m->web, q);
    }

    /* Most calls only say that the client is still there. */
    if (q->session != 0 && q->n_directories == 0 && !q->ends && !atomic_load(&m->stopping)) {
        rc = ask(m->leases, &question, &answer);
    }

    if (rc < 0) {
        gfsi_master_request_start(m, call, request, run_lease, GFSI_EDIT);
        return;
    }

    if (rc == 1) {
        reply(m->leases, &answer, NULL, 0);
    }

    if (news) { /* a change may have waited for this */
        gfsi_master_leases_pump(m->leases);
    }
}
