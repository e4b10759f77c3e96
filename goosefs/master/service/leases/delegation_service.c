/* Delegate and Batch: what a client asks of its delegation. */
#include "service/leases/delegation_priv.h"

#include <inttypes.h>
#include <string.h>

#include <gfs/ticket/change_log.h>
#include <gfs/ticket/range.h>

#include "namespace/freeze_priv.h"
#include "namespace/journal_priv.h"
#include "namespace/write_type_priv.h"
#include "writeback/follow_priv.h"
#include "orphans/timeline_priv.h"
#include "writers/writers_priv.h"
#include "service/backup_priv.h"
#include "service/change_priv.h"
#include "service/leases/lease_priv.h"

static bool is_of(const struct gfsi_master_delegation *d, uint32_t client, uint64_t proof)
{
    return d->first_writer >> 32 == client && d->proof == gfsi_master_proof(proof);
}

/* The delegation that a client has, or had in a former process. 1, 0 or IO. */
static int find_of_client(struct gfsi_master_view *view, uint32_t client, uint64_t proof,
                          struct gfsi_master_delegation *out)
{
    int rc = 0;

    out->id = 0;
    while ((rc = gfsi_master_view_next_delegation(view, out)) == 1 && !is_of(out, client, proof)) {
    }
    return rc;
}

/* ---- Delegate ------------------------------------------------------------------------------- */

/* No error: the client would ask again. */
static int refuse(struct gfsi_master_request *r, const char *why)
{
    Goosefs__V1__DelegateResponse response = GOOSEFS__V1__DELEGATE_RESPONSE__INIT;

    response.refusal = (char *)(uintptr_t)why;
    gfs_rpc_reply(r->call, &response.base);
    return 0;
}

/* NULL: nothing speaks against it. */
static const char *find_objection(struct gfsi_master_request *r,
                                  const struct gfsi_master_inode *dir)
{
    const Goosefs__V1__DelegateRequest *q = (const Goosefs__V1__DelegateRequest *)r->message;
    const enum gfsi_master_write_type otherwise = (enum gfsi_master_write_type)r->m->write_type;
    struct gfsi_master_state state;

    gfsi_master_view_state(r->view, &state);
    if ((dir->flags & (GFSI_DIRECTORY | GFSI_LOADED)) != (GFSI_DIRECTORY | GFSI_LOADED) ||
        gfsi_master_edit_check(r, dir, NULL) != 0) {
        return "it is no writable directory that has been listed";
    }
    if (gfsi_master_restore_check(r->m->restore, NULL) != 0) {
        return "a backup is being restored";
    }
    if (gfsi_master_view_is_frozen(r->view, dir->mount_id, gfs_clock_wall_ms()) != 0) {
        return "changes are frozen";
    }
    if (state.quota != 0) {
        return "the namespace has a quota";
    }
    if (gfsi_master_view_write_type(r->view, dir, otherwise) != GFSI_ASYNC_THROUGH ||
        gfsi_master_view_write_type_in(r->view, dir, GFSI_STRANGER, otherwise) !=
            GFSI_ASYNC_THROUGH) {
        return "its write type is not ASYNC_THROUGH";
    }
    if (!gfsi_master_lease_is_uncontended(r->m->leases, q->session, dir->id,
                                          q->recalls && dir->id == q->directory_id) ||
        !gfsi_master_delegations_admit(r->m->delegations, dir->id)) {
        return "other clients use it, or this client gets no leases at present";
    }
    return gfsi_master_lease_fresh_ms(r, dir->id) < GFS_DELEGATION_TRUST_MS
               ? "it is delegated, or is about to be compared with the origin"
               : NULL;
}

static int fill_grant(struct gfsi_master_request *r, const struct gfsi_master_delegation *d,
                      uint8_t ticket[GFS_RANGE_TICKET_SIZE], Goosefs__V1__WriteGrant *out)
{
    const uint64_t index = gfsi_master_view_index(r->view);
    const struct gfs_range_ticket range = {
        .first_inode_id = d->id - d->count + 1,
        .first_file_id = d->first_writer,
        .session = index << 16, /* below that of any ticket for one of its files */
        .count = (uint32_t)d->count,
        .mount_id = (uint32_t)d->mount_id,
        .group = raft_node_group(r->m->node),
        .timeline = gfsi_master_timeline_current(r->view),
        .index = index,
        .time_ms = gfs_clock_wall_ms(),
    };
    const int rc = gfsi_master_info_signing_key(r->view, &r->signing);

    if (rc != 0) {
        return rc;
    }

    gfs_range_ticket_sign(&r->signing, &range, ticket);
    out->writer = d->first_writer;
    out->ticket = (ProtobufCBinaryData){GFS_RANGE_TICKET_SIZE, ticket};
    out->copies = (uint32_t)gfsi_master_copies_of(r->m, r->view, range.mount_id);
    return 0;
}

/* Those of the request's further directories that `d` has. */
static int fill_more(struct gfsi_master_request *r, const struct gfsi_master_delegation *d,
                     Goosefs__V1__DelegateResponse *out)
{
    const Goosefs__V1__DelegateRequest *q = (const Goosefs__V1__DelegateRequest *)r->message;
    int rc = 0;

    out->more =
        (Goosefs__V1__FileInfo **)gfs_arena_alloc(&r->arena, (q->n_more + 1) * sizeof(void *));
    for (size_t i = 0; out->more != NULL && rc == 0 && i < q->n_more; i++) {
        struct gfsi_master_delegation holder;
        struct gfsi_master_inode dir;
        char path[GFSI_PATH_MAX];

        if (gfsi_master_view_delegated(r->view, q->more[i], &holder) != 0 || holder.id != d->id ||
            gfsi_master_view_inode(r->view, q->more[i], &dir) != 0 ||
            gfsi_master_view_path(r->view, dir.id, path, sizeof(path)) != 0) {
            continue;
        }

        Goosefs__V1__FileInfo *info = gfs_arena_alloc(&r->arena, sizeof(*info));
        const char *kept = gfs_arena_strdup(&r->arena, path);

        rc = info != NULL && kept != NULL ? gfsi_master_info_file(r, &dir, kept, "", info)
                                          : GFS_ENOMEM;
        out->more[out->n_more++] = info;
        out->recalled |= gfsi_master_lease_is_recalled(r->m->leases, q->session, dir.id);
    }
    return out->more != NULL ? rc : GFS_ENOMEM;
}

static int reply_delegated(struct gfsi_master_request *r, struct gfsi_master_delegation *d,
                           const struct gfsi_master_inode *dir)
{
    const Goosefs__V1__DelegateRequest *q = (const Goosefs__V1__DelegateRequest *)r->message;
    Goosefs__V1__DelegateResponse response = GOOSEFS__V1__DELEGATE_RESPONSE__INIT;
    Goosefs__V1__WriteGrant grant = GOOSEFS__V1__WRITE_GRANT__INIT;
    uint8_t ticket[GFS_RANGE_TICKET_SIZE];
    struct gfsi_master_mount mount;
    char path[GFSI_PATH_MAX];
    Goosefs__V1__FileInfo info;

    /* A new delegation is handed out without its directory. Only a client that knows it can end it at once. */
    const bool recalled = gfsi_master_delegations_heard(r->m->delegations, d);

    if (recalled && q->delegation != 0) {
        return refuse(r, "the delegation is recalled");
    }

    int rc = gfsi_master_view_path(r->view, dir->id, path, sizeof(path));
    rc = rc != 0 ? rc : gfsi_master_view_mount(r->view, dir->mount_id, &mount);
    rc = rc != 0 ? rc : gfsi_master_info_file(r, dir, path, "", &info);
    rc = rc != 0 || q->delegation != 0 ? rc : fill_grant(r, d, ticket, &grant);
    rc = rc != 0 ? rc : fill_more(r, d, &response);
    if (rc != 0) {
        return rc;
    }

    const size_t path_max = (strcmp(mount.path, "/") == 0 ? 0 : strlen(mount.path)) +
                            gfsi_master_origin_path_max(r->m, &mount);
    grant.workers = d->workers;
    grant.n_workers = d->n_workers;
    response.delegation = d->id;
    response.directory = recalled ? NULL : &info;
    response.recalled |= gfsi_master_lease_is_recalled(r->m->leases, q->session, dir->id);
    response.index = gfsi_master_view_index(r->view);
    response.path_max = (uint32_t)(path_max < GFSI_PATH_MAX ? path_max : GFSI_PATH_MAX - 1);
    response.origin_renames = gfsi_master_origin_renames(r->m, &mount);
    response.count = (uint32_t)d->count;
    response.write = q->delegation == 0 ? &grant : NULL;
    gfs_rpc_reply(r->call, &response.base);
    return 0;
}

static int propose_delegate(struct gfsi_master_request *r, const struct gfsi_master_inode *dir,
                            struct gfs_err *err)
{
    const Goosefs__V1__DelegateRequest *q = (const Goosefs__V1__DelegateRequest *)r->message;
    Goosefs__V1__DelegateEntry delegate = GOOSEFS__V1__DELEGATE_ENTRY__INIT;
    Goosefs__V1__JournalEntry entry = GOOSEFS__V1__JOURNAL_ENTRY__INIT;
    struct gfsi_master_holders at = {.n = 0};
    uint64_t more[GFS_DELEGATION_MORE_MAX];
    struct gfsi_master_delegation d;

    if (q->delegation != 0) {
        if (gfsi_master_view_delegation(r->view, q->delegation, &d) != 0 ||
            !is_of(&d, q->client, q->proof)) {
            return refuse(r, "the delegation has ended");
        }
        if (d.mount_id != dir->mount_id) {
            return refuse(r, "the client's delegation is of another origin");
        }
    } else if (find_of_client(r->view, q->client, q->proof, &d) != 0) {
        return refuse(r, "the client's former delegation has not ended yet");
    } else if (gfsi_master_write_place(r, dir, q->client, q->proof, &at, NULL) != 0) {
        return refuse(r, "there is no worker");
    } else {
        delegate.count = gfsi_master_delegations_take_count(r->m->delegations, q->client);
        delegate.first_writer = (uint64_t)q->client << 32 |
                                gfsi_master_writers_number(r->m->writers, GFSI_DELEGATION_IDS);
        delegate.proof = at.proof;
        delegate.workers = at.workers;
        delegate.n_workers = at.n;
    }

    for (size_t i = 0; i < q->n_more; i++) {
        struct gfsi_master_inode other;

        if (gfsi_master_view_inode(r->view, q->more[i], &other) == 0 &&
            find_objection(r, &other) == NULL) {
            more[delegate.n_more++] = other.id;
        }
    }

    delegate.more = more;
    delegate.directory_id = dir->id;
    delegate.delegation = q->delegation;
    entry.body_case = GOOSEFS__V1__JOURNAL_ENTRY__BODY_DELEGATE;
    entry.delegate = &delegate;
    entry.operation_id = q->operation_id;
    gfs_metric_add(r->m->count.delegated, 1 + (int64_t)delegate.n_more);
    return gfsi_master_request_edit(r, &entry, err);
}

int gfsi_master_run_delegate(struct gfsi_master_request *r, struct gfs_err *err)
{
    const Goosefs__V1__DelegateRequest *q = (const Goosefs__V1__DelegateRequest *)r->message;
    struct gfsi_master_delegation d;
    struct gfsi_master_inode dir;
    int rc = gfsi_master_edit_begin(r, &q->operation_id, err);

    if (rc != 0 && !r->edited) {
        return rc;
    }
    if (q->client == 0 || q->session == 0) {
        return gfs_err_set(err, GFS_EINVAL, "a client without a number or a session");
    }
    if (q->n_more > GFS_DELEGATION_MORE_MAX) {
        return gfs_err_set(err, GFS_ERANGE, "more than %d further directories",
                           GFS_DELEGATION_MORE_MAX);
    }
    if (gfsi_master_view_inode(r->view, q->directory_id, &dir) != 0) {
        return refuse(r, "there is no such directory");
    }

    const uint64_t asked = r->edited ? (uint64_t)r->result : q->delegation;
    if (gfsi_master_view_delegated(r->view, dir.id, &d) == 0 && d.id == asked &&
        is_of(&d, q->client, q->proof)) {
        return r->sure ? reply_delegated(r, &d, &dir) : GFSI_RUN_SURE;
    }

    const char *objection = r->edited ? "it has changed meanwhile" : find_objection(r, &dir);
    return objection != NULL ? refuse(r, objection) : propose_delegate(r, &dir, err);
}

/* ---- Batch ---------------------------------------------------------------------------------- */

/* By the operations' results, so a batch that is sent again gets the same answer. A record that fails the delegation's own checks
 * leaves no result, like one that was applied long ago; it counts only while its batch is known to have failures. */
static bool has_refused_create(const struct gfsi_master_request *r,
                               const struct gfsi_master_delegation *d)
{
    const Goosefs__V1__BatchRequest *q = (const Goosefs__V1__BatchRequest *)r->message;
    const bool has_failures = r->edited && r->result > 0;
    const uint8_t *body = NULL;
    bool refused = false;
    size_t len = 0;

    for (size_t at = 0; !refused &&
                        gfs_change_log_next(q->records.data, q->records.len, &at, &body, &len) &&
                        (d == NULL || q->offset + at <= d->applied);) {
        Goosefs__V1__JournalEntry *record = NULL;
        int64_t result = 0;

        if (gfsi_master_journal_decode(body, len, &record, NULL) == 0 &&
            record->body_case == GOOSEFS__V1__JOURNAL_ENTRY__BODY_CREATE &&
            record->operation_id.len == GFSI_OP_ID_SIZE) {
            refused = gfsi_master_view_op(r->view, record->operation_id.data, &result) == 0
                          ? result != (int64_t)record->create->inode_id
                          : has_failures;
        }
        gfsi_master_journal_free(record);
    }
    return refused;
}

/* `d` NULL: the delegation has ended. */
static int reply_batch(struct gfsi_master_request *r, const struct gfsi_master_delegation *d)
{
    const Goosefs__V1__BatchRequest *q = (const Goosefs__V1__BatchRequest *)r->message;
    Goosefs__V1__BatchResponse response = GOOSEFS__V1__BATCH_RESPONSE__INIT;
    struct gfsi_master_delegation lost = {.applied = 0};
    const int found = gfsi_master_view_incomplete(r->view, q->delegation, &lost);

    if (found != 0 && found != GFS_ENOENT) {
        return found;
    }

    response.index = gfsi_master_view_index(r->view);
    response.incomplete = found == 0;
    response.refused_create = has_refused_create(r, d);
    gfsi_master_request_end_view(r);
    if (d == NULL && gfsi_master_delegations_take_loss(r->m->delegations, q->client)) {
        response.incomplete |= q->delegation == 0; /* a successor does not know the id */
    }

    response.ended = d == NULL;
    response.applied = d != NULL ? d->applied : lost.applied;
    response.recalled = d != NULL && gfsi_master_delegations_heard(r->m->delegations, d);
    if (r->edited && r->result >= 0) {
        response.applied = d != NULL ? d->applied : q->offset + q->records.len;
        response.failed = (uint32_t)r->result;
        gfsi_master_delegations_applied(r->m->delegations, &q->records, d == NULL);
    }
    if (response.failed > 0) {
        gfs_warn(GFSI_LOG, "changes that a client has acknowledged had no effect",
                 "delegation=%" PRIu64 " changes=%" PRIu32, q->delegation, response.failed);
    }

    gfs_rpc_reply(r->call, &response.base);
    return 0;
}

/* The caller succeeds a process that has died, perhaps with a delegation. */
static int end_former(struct gfsi_master_request *r)
{
    const Goosefs__V1__BatchRequest *q = (const Goosefs__V1__BatchRequest *)r->message;
    struct gfsi_master_delegation d;
    const int rc = find_of_client(r->view, q->client, q->proof, &d);

    if (rc != 1) {
        return rc < 0 ? rc : reply_batch(r, NULL);
    }

    gfsi_master_delegations_abandon(r->m->delegations, &d);
    r->recall_from = r->recall_to = d.id;
    r->recall_dir = 0;
    return GFS_EBUSY;
}

int gfsi_master_run_batch(struct gfsi_master_request *r, struct gfs_err *err)
{
    const Goosefs__V1__BatchRequest *q = (const Goosefs__V1__BatchRequest *)r->message;
    Goosefs__V1__JournalEntry entry = GOOSEFS__V1__JOURNAL_ENTRY__INIT;
    Goosefs__V1__BatchEntry batch = GOOSEFS__V1__BATCH_ENTRY__INIT;
    struct gfsi_master_delegation d;
    const int rc = gfsi_master_view_delegation(r->view, q->delegation, &d);

    if (q->records.len > GFS_CHANGE_LOG_TAIL_MAX) {
        return gfs_err_set(err, GFS_ERANGE, "the batch is too long");
    }
    if (rc == GFS_ENOENT) {
        return !r->sure ? GFSI_RUN_SURE : q->delegation == 0 ? end_former(r) : reply_batch(r, NULL);
    }
    if (rc != 0 || !is_of(&d, q->client, q->proof)) {
        return rc != 0 ? rc : gfs_err_set(err, GFS_EPERM, "the delegation is another client's");
    }
    if (q->offset > d.applied) {
        return gfs_err_set(err, GFS_ERANGE, "the batch does not continue the log");
    }
    if (r->edited) {
        return reply_batch(r, &d);
    }

    if (q->ends) {
        gfsi_master_delegations_note_use(r->m->delegations, &d, &q->records);
    }

    batch.delegation = d.id;
    batch.offset = q->offset;
    batch.records = q->records;
    batch.ends = q->ends;
    entry.body_case = GOOSEFS__V1__JOURNAL_ENTRY__BODY_BATCH;
    entry.batch = &batch;
    gfs_metric_add(r->m->count.batches, 1);
    return gfsi_master_request_edit(r, &entry, err);
}
