/* Who writes a file, and which workers have the bytes: OpenWrite here, WriteProgress in progress_service.c.
 *
 *                OpenWrite, the bytes are not needed            closes
 *   no writer ------------------------------------------> open --------> no writer
 *       |                                                   ^
 *       |  OpenWrite, else                   opens          |
 *       +-----------------------> copies -------------------+
 *
 * The journal knows who has a file open. Who copies is known to the leader alone (writers_priv.h): until the
 * copy is complete, nothing has changed. Workers that hold the file need no copy:
 * docs/decisions/045-edits-without-a-copy.md */
#include "service/change_priv.h"

#include <inttypes.h>
#include <string.h>

#include <gfs/sdk/model.h>
#include <gfs/ticket/change_log.h>

#include "namespace/era_priv.h"
#include "namespace/holes_priv.h"
#include "quorum/transport_priv.h"
#include "replication/decommission_priv.h"
#include "writeback/follow_priv.h"
#include "replication/inventory_priv.h"
#include "orphans/orphans_priv.h"
#include "orphans/timeline_priv.h"
#include "registry/placement_priv.h"
#include "writers/contention_priv.h"
#include "writers/writers_priv.h"
#include "registry/registry_priv.h"
#include "service/leases/lease_priv.h"

#define COPIED_MAX (UINT64_C(64) << 10) /* bytes: a file up to this size is always copied */

uint64_t gfsi_master_write_term(const struct gfsi_master_request *r)
{
    struct raft_node_info info;

    raft_node_status(r->m->node, &info);
    return info.term;
}

static size_t copies_of(const struct gfsi_master_request *r, uint32_t mount_id)
{
    return gfsi_master_copies_of(r->m, r->view, mount_id);
}

int gfsi_master_write_await_workers(struct gfsi_master_request *r, uint32_t mount_id,
                                    struct gfs_err *err)
{
    return r->m->restarted && gfsi_master_placement_expects_more(
                                  r->m->placement, copies_of(r, mount_id), gfsi_master_now_ms())
               ? gfs_err_set(err, GFS_EUNAVAIL, "the workers have yet to register with this master")
               : 0;
}

int gfsi_master_write_place(struct gfsi_master_request *r, const struct gfsi_master_inode *at,
                            uint32_t client, uint64_t proof, struct gfsi_master_holders *out,
                            struct gfs_err *err)
{
    const int rc = gfsi_master_write_await_workers(r, at->mount_id, err);

    if (rc != 0) {
        return rc;
    }

    *out = (struct gfsi_master_holders){
        .writer = (uint64_t)client << 32 | gfsi_master_writers_number(r->m->writers, 1),
        .proof = gfsi_master_proof(proof),
    };

    return gfsi_master_placement_choose(r->m->placement, gfs_rpc_call_host(r->call),
                                        copies_of(r, at->mount_id), gfsi_master_now_ms(),
                                        out->workers, &out->n) > 0
               ? 0
               : gfs_err_set(err, GFS_EUNAVAIL, "there is no worker to write to at the moment");
}

bool gfsi_master_write_is_of(const struct gfsi_master_holders *at, uint32_t client, uint64_t proof)
{
    return at->writer >> 32 == client && gfsi_master_proves(at->proof, gfsi_master_proof(proof));
}

/* A worker's certificate says who it is, so it needs no proof of its client's. Without certificates nobody needs one. */
bool gfsi_master_write_is_sdk(const struct gfsi_master_request *r,
                              const struct gfsi_master_holders *at)
{
    unsigned role = gfs_rpc_call_role(r->call);

    return gfs_sdk_is_proof(at->proof) &&
           (role == 0 || (role & (GFS_RPC_WORKER | GFS_RPC_MASTER)) != 0);
}

int gfsi_master_write_check_caller(const struct gfsi_master_request *r,
                                   const struct gfsi_master_holders *at, struct gfs_err *err)
{
    return (gfs_rpc_call_role(r->call) & GFS_RPC_WORKER) == 0 || gfs_sdk_is_proof(at->proof)
               ? 0
               : gfs_err_set(err, GFS_EPERM, "workers write only for GooseFS's own clients");
}

/* ---- what is known of a writer -------------------------------------------------------------- */

int gfsi_master_write_get(struct gfsi_master_request *r, const struct gfsi_master_inode *inode,
                          struct gfsi_master_writer *out)
{
    struct gfsi_master_holders at;
    uint64_t term = gfsi_master_write_term(r);
    int rc = gfsi_master_view_holders(r->view, inode->id, &at);

    if (rc != 0) {
        return rc;
    }

    if (!gfsi_master_writers_get(r->m->writers, term, inode->id, out) ||
        out->at.writer != at.writer) {
        *out = gfsi_master_writer_begin(r->view, inode->id, &at);
        rc = gfsi_master_writers_adopt(r->m->writers, term, out, r->m->ns);
        /* CHANGED: its own report adopts it, or the scan for silent writers. */
        return rc == GFS_ECHANGED ? 0 : rc;
    }

    /* A writer that has copied keeps its session: a higher one costs its workers an fdatasync. */
    const bool copied = out->copies;

    out->at = at;
    out->index = gfsi_master_view_index(r->view);
    out->copies = false;
    return copied ? gfsi_master_writers_put(r->m->writers, term, out) : 0;
}

/* A writer reports each 15 s, and its client asks for leases far more often. */
static bool is_away(const struct gfsi_master_request *r, const struct gfsi_master_writer *writer)
{
    const int64_t limit_ms = gfsi_master_now_ms() - GFSI_WRITER_AWAY;

    return !gfs_sdk_is_proof(writer->at.proof) &&
           gfsi_master_writers_stalled_until(r->m->writers) < limit_ms &&
           (writer->heard_ms < limit_ms || gfsi_master_lease_is_gone(r->m->leases, writer->client));
}

/* How long a file may become. Writers that begin at the same time each see the same room: what is too much then shows when
 * they report, which they do each second. */
static uint64_t length_max(const struct gfsi_master_request *r,
                           const struct gfsi_master_inode *inode)
{
    struct gfsi_master_state state;
    uint64_t used;
    uint64_t left;

    gfsi_master_view_state(r->view, &state);
    used = gfsi_master_quota_used(&state);
    left = state.quota > used ? state.quota - used : 0;
    return state.quota == 0 || left > UINT64_MAX - inode->length ? UINT64_MAX
                                                                 : inode->length + left;
}

int gfsi_master_write_check_length(struct gfsi_master_request *r,
                                   const struct gfsi_master_inode *inode, uint64_t length,
                                   struct gfs_err *err)
{
    uint64_t max = length_max(r, inode);
    struct gfsi_master_writer writer;
    struct gfsi_master_state state;

    if (length > GFSI_LENGTH_MAX) {
        return gfs_err_set(err, GFS_EFBIG, "no file has %" PRIu64 " bytes", length);
    }

    if (length <= max) {
        return 0;
    }

    /* It may have been told of more room, and have written there: by this leader, or the one before. */
    if (gfsi_master_writers_get(r->m->writers, gfsi_master_write_term(r), inode->id, &writer) &&
        length <= writer.length_max) {
        return 0;
    }

    gfsi_master_view_state(r->view, &state);
    return length <= state.quota &&
                   gfsi_master_writers_is_new(r->m->writers, gfsi_master_write_term(r))
               ? 0
               : gfs_err_set(err, GFS_EFBIG,
                             "the quota of the namespace has no room for %" PRIu64 " bytes",
                             length);
}

static bool is_unfinished(struct gfsi_master_request *r, const struct gfsi_master_inode *inode)
{
    struct gfsi_master_holders at;

    return (inode->flags & (GFSI_OPEN | GFSI_ABSENT)) == GFSI_OPEN &&
           gfsi_master_view_holders(r->view, inode->id, &at) == 0 && at.unfinished;
}

int gfsi_master_write_fill(struct gfsi_master_request *r, const struct gfsi_master_inode *inode,
                           const struct gfsi_master_writer *writer, Goosefs__V1__WriteGrant *out,
                           struct gfs_err *err)
{
    size_t size = sizeof(writer->at.workers);
    uint64_t max;

    out->writer = writer->at.writer;
    out->copy = writer->copies;
    out->copies = (uint32_t)copies_of(r, inode->mount_id);
    max = length_max(r, inode);
    gfsi_master_writers_grant(r->m->writers, inode->id, writer->at.writer, max);
    /* 0 would be no limit: with a quota that is full, an empty file may have a byte. */
    out->length_max = max == UINT64_MAX ? 0 : max > 0 ? max : 1;
    out->through = gfsi_master_waits_for_origin(
        gfsi_master_view_write_type(r->view, inode, (enum gfsi_master_write_type)r->m->write_type));
    out->may_linger =
        !gfsi_master_contention_is_shared(r->m->contention, gfsi_master_now_ms(), inode->id);
    out->stays_open =
        is_unfinished(r, inode) &&
        !gfsi_master_contention_is_awaited(r->m->contention, gfsi_master_now_ms(), inode->id);
    out->n_workers = writer->at.n;
    out->workers = gfs_arena_alloc(&r->arena, size);
    if (out->workers == NULL) {
        return GFS_ENOMEM;
    }

    memcpy(out->workers, writer->at.workers, size);
    return gfsi_master_info_sign_written(r, inode, writer->at.writer, writer->session, &out->ticket,
                                         err);
}

int gfsi_master_write_hear(struct gfsi_master_request *r, struct gfsi_master_writer *writer,
                           bool renew)
{
    writer->heard_ms = gfsi_master_now_ms();
    writer->client = gfsi_master_lease_session_of(r->message);
    writer->host = gfs_rpc_call_host(r->call);
    writer->session += renew ? 1 : 0;
    return gfsi_master_writers_put(r->m->writers, gfsi_master_write_term(r), writer);
}

int gfsi_master_write_grant(struct gfsi_master_request *r, const struct gfsi_master_inode *inode,
                            bool renew, Goosefs__V1__WriteGrant *out, struct gfs_err *err)
{
    struct gfsi_master_writer writer;
    int rc = gfsi_master_write_get(r, inode, &writer);

    writer.left = false;
    rc = rc != 0 ? rc : gfsi_master_write_hear(r, &writer, renew);
    return rc != 0 ? rc : gfsi_master_write_fill(r, inode, &writer, out, err);
}

int gfsi_master_write_propose(struct gfsi_master_request *r, Goosefs__V1__WriteEntry *write,
                              const ProtobufCBinaryData *operation_id, struct gfs_err *err)
{
    Goosefs__V1__JournalEntry entry = GOOSEFS__V1__JOURNAL_ENTRY__INIT;
    struct gfsi_master_inode inode;

    entry.body_case = GOOSEFS__V1__JOURNAL_ENTRY__BODY_WRITE;
    entry.write = write;
    write->keeps_ctime = gfsi_master_view_inode(r->view, write->inode_id, &inode) == 0 &&
                         gfs_change_log_ctime(inode.ctime_ms, inode.mtime_ms, write->mtime_ms,
                                              gfs_clock_wall_ms()) != write->mtime_ms;
    if (operation_id != NULL) {
        entry.operation_id = *operation_id;
    }

    return gfsi_master_request_edit(r, &entry, err);
}

/* ---- inheriting ----------------------------------------------------------------------------- */

static void add_heir(struct gfsi_master_request *r, uint64_t worker, Goosefs__V1__WriteGrant *out)
{
    if (out->n_heirs < GFSI_HOLDERS_MAX &&
        gfsi_master_placement_is_sound(r->m->placement, worker, gfsi_master_now_ms()) &&
        !gfsi_master_is_decommissioned(r->view, worker)) {
        out->heirs[out->n_heirs++] = worker;
    }
}

/* Only the journal's holders: another worker's copy of the same length may lack changes. */
static int find_dirty(struct gfsi_master_request *r, const struct gfsi_master_inode *inode,
                      Goosefs__V1__WriteGrant *out, uint64_t *base)
{
    struct gfsi_master_holders at = {.n = 0};
    const int rc = gfsi_master_view_holders(r->view, inode->id, &at);

    for (size_t i = 0; rc == 0 && i < at.n; i++) {
        add_heir(r, at.workers[i], out);
    }

    *base = at.writer;
    return rc;
}

/* The registry does not tell a written file from extents. A worker that has only extents refuses. */
static int find_clean(struct gfsi_master_request *r, const struct gfsi_master_inode *inode,
                      Goosefs__V1__WriteGrant *out, uint64_t *base)
{
    Goosefs__V1__GetStatusResponse status = GOOSEFS__V1__GET_STATUS_RESPONSE__INIT;
    const int rc =
        gfsi_master_registry_caches(r->m->registry, inode->id, inode->version_id,
                                    gfs_clock_mono() / GFS_NS_PER_MS, &r->arena, &status);

    for (size_t i = 0; rc == 0 && i < status.n_caches; i++) {
        if (status.caches[i]->bytes >= inode->length) {
            add_heir(r, status.caches[i]->worker, out);
        }
    }

    *base = inode->version_id;
    return rc;
}

/* Sets `heirs` and `inherit_ticket` of a grant that says `copy`, if any worker may hold the file. Heirs accept no change until a
 * label confirms the new file, so every master that may become the leader has to know labels. */
static int offer_inheritance(struct gfsi_master_request *r, const struct gfsi_master_inode *inode,
                             const struct gfsi_master_writer *writer, Goosefs__V1__WriteGrant *out,
                             struct gfs_err *err)
{
    uint8_t encoded[GFS_LABEL_SIZE];
    char path[GFSI_PATH_MAX];
    struct gfs_label label;
    const struct gfs_write_ticket ticket = {.inode_id = inode->id,
                                            .file_id = writer->at.writer,
                                            .session = writer->session,
                                            .length_max = inode->length,
                                            .mount_id = inode->mount_id,
                                            .path = path,
                                            .label = encoded};

    if (inode->length <= COPIED_MAX || (inode->flags & GFSI_OWN) == 0 ||
        gfsi_master_follow_needs_copy(r->m->follow, inode) ||
        gfsi_master_label_make(r->m, r->view, inode, ticket.file_id, 0, &label, path) != 0) {
        return 0;
    }

    out->heirs = gfs_arena_alloc(&r->arena, GFSI_HOLDERS_MAX * sizeof(out->heirs[0]));

    const int rc = out->heirs == NULL                   ? GFS_ENOMEM
                   : (inode->flags & GFSI_WRITTEN) != 0 ? find_dirty(r, inode, out, &label.base)
                                                        : find_clean(r, inode, out, &label.base);

    if (rc != 0 || out->n_heirs == 0) {
        return rc;
    }

    label.flags |= GFS_LABEL_INHERITS;
    gfs_label_encode(&label, encoded);
    return gfsi_master_info_sign_write_ticket(r, &ticket, &out->inherit_ticket, err);
}

/* ---- OpenWrite ------------------------------------------------------------------------------ */

/* `writer` NULL: the one that has the file open. */
static int reply_open(struct gfsi_master_request *r, const struct gfsi_master_inode *inode,
                      const struct gfsi_master_writer *writer, struct gfs_err *err)
{
    Goosefs__V1__OpenWriteResponse response = GOOSEFS__V1__OPEN_WRITE_RESPONSE__INIT;
    Goosefs__V1__WriteGrant grant = GOOSEFS__V1__WRITE_GRANT__INIT;
    Goosefs__V1__FileInfo info;
    int rc = gfsi_master_info_entry(r, inode, &info, err);

    if (rc == 0) {
        rc = writer == NULL ? gfsi_master_write_grant(r, inode, true, &grant, err)
                            : gfsi_master_write_fill(r, inode, writer, &grant, err);
        grant.begins = r->writer != 0 && grant.writer == r->writer;
    }

    rc = rc != 0 ? rc
                 : gfsi_master_view_holes(r->view, inode, &r->arena, &grant.holes, &grant.n_holes);
    rc = rc != 0 || writer == NULL ? rc : offer_inheritance(r, inode, writer, &grant, err);
    if (rc == 0) {
        response.info = &info;
        response.index = gfsi_master_view_index(r->view);
        response.write = &grant;
        gfs_rpc_reply(r->call, &response.base);
    }

    return rc;
}

/* Ends a writer that is gone, with what it has reported. */
static int end_writer(struct gfsi_master_request *r, const struct gfsi_master_inode *inode,
                      const struct gfsi_master_writer *writer, struct gfs_err *err)
{
    Goosefs__V1__WriteEntry write;

    /* Write-back must not rename an unfinished file before the caller has opened it. */
    gfsi_master_contention_take_over(r->m->contention, gfsi_master_now_ms(), inode->id,
                                     (uint32_t)(writer->at.writer >> 32));
    gfsi_master_writers_closed(r->m->writers, inode->id, writer->at.writer);
    gfsi_master_writers_end_entry(r->m, r->view, inode, &writer->at, writer, &write);
    r->ends_other = true;
    return gfsi_master_write_propose(r, &write, NULL, err);
}

int gfsi_master_write_await_lingering(struct gfsi_master_request *r,
                                      const struct gfsi_master_inode *inode, struct gfs_err *err)
{
    const uint64_t session = gfsi_master_lease_session_of(r->message);
    struct gfsi_master_writer writer;

    /* A change that may come from the writer's own client does not wait. */
    if ((inode->flags & GFSI_OPEN) == 0 ||
        !gfsi_master_writers_get(r->m->writers, gfsi_master_write_term(r), inode->id, &writer) ||
        (r->kind == GFSI_EDIT && (writer.client == session || writer.client == 0))) {
        return 0;
    }

    return gfsi_master_contention_want_closed(r->m->contention, gfsi_master_now_ms(), inode->id)
               ? gfs_err_set(err, GFS_EABORTED, "the file's writer may be about to end")
               : 0;
}

/* The caller polls until `holder` has closed the file. */
static int refuse_for_now(struct gfsi_master_request *r, const struct gfsi_master_writer *holder,
                          struct gfs_err *err)
{
    gfsi_master_contention_wait(r->m->contention, gfsi_master_now_ms(), holder->inode_id,
                                (uint32_t)(holder->at.writer >> 32));
    return gfs_err_set(err, GFS_EBUSY, "another client %s the file",
                       holder->copies ? "is about to write" : "writes");
}

/* An edit would give a lost file's damaged bytes a new checksum, and write-back would replace the
 * origin's intact version with them. An absent holder may return, so the client waits for that one. */
static int check_editable(struct gfsi_master_request *r, const struct gfsi_master_inode *inode,
                          struct gfs_err *err)
{
    struct gfsi_master_holders at;

    if ((inode->flags & GFSI_WRITTEN) == 0) {
        return 0;
    }

    const int rc = gfsi_master_view_holders(r->view, inode->id, &at);

    if (rc != 0 || gfsi_master_inventory_judge(r->m->inventory, gfsi_master_view_index(r->view),
                                               inode, &at) != GFSI_LOSS_FINAL) {
        return rc;
    }

    return gfs_err_set(err, GFS_EIO,
                       "no worker has an intact copy of the file: remove it or rewrite it");
}

/* The file has no writer. */
static int open_anew(struct gfsi_master_request *r, const struct gfsi_master_inode *inode,
                     struct gfs_err *err)
{
    const Goosefs__V1__OpenWriteRequest *q = (const Goosefs__V1__OpenWriteRequest *)r->message;
    struct gfsi_master_writer writer = {.inode_id = inode->id};
    struct gfsi_master_writer other;
    Goosefs__V1__WriteEntry write = GOOSEFS__V1__WRITE_ENTRY__INIT;
    int rc = q->truncate ? 0 : check_editable(r, inode, err);

    if (rc != 0) {
        return rc;
    }

    const bool reserved =
        gfsi_master_writers_get(r->m->writers, gfsi_master_write_term(r), inode->id, &other) &&
        other.copies && !gfsi_master_writer_is_silent(&other);

    if (reserved && !gfsi_master_write_is_of(&other.at, q->client, q->proof)) {
        return refuse_for_now(r, &other, err);
    }
    /* A repeat, or a killed client's successor, goes on with its turn: the waiters wait for just that writer. */
    if (!reserved && !gfsi_master_contention_admit(r->m->contention, gfsi_master_now_ms(),
                                                   inode->id, q->client)) {
        return gfs_err_set(err, GFS_EBUSY, "another client has waited for the file, and is next");
    }

    rc = gfsi_master_write_place(r, inode, q->client, q->proof, &writer.at, err);
    if (rc != 0) {
        return rc;
    }

    if (!q->truncate && inode->length > 0) {
        writer = gfsi_master_writer_begin(r->view, inode->id, &writer.at);
        writer.copies = true;
        rc = gfsi_master_write_hear(r, &writer, true);
        return rc != 0 ? rc : reply_open(r, inode, &writer, err);
    }

    r->writer = writer.at.writer;
    write.inode_id = inode->id;
    write.writer = writer.at.writer;
    write.proof = writer.at.proof;
    write.opens = true;
    /* Another writer may come and go before the entry is applied, and its bytes must stay. */
    write.copied_node = q->truncate ? 0 : inode->node;
    write.mtime_ms = gfs_clock_wall_ms();
    write.workers = writer.at.workers;
    write.n_workers = writer.at.n;
    return gfsi_master_write_propose(r, &write, &q->operation_id, err);
}

int gfsi_master_write_find(struct gfsi_master_request *r, uint64_t id,
                           struct gfsi_master_inode *out, struct gfs_err *err)
{
    int rc = gfsi_master_find_id(r, id, out, err);

    if (rc != 0) {
        return rc;
    }

    if ((out->flags & (GFSI_DIRECTORY | GFSI_SYMLINK | GFSI_SPECIAL)) != 0) {
        return (out->flags & GFSI_DIRECTORY) != 0 ? GFS_EISDIR : GFS_EINVAL;
    }

    rc = gfsi_master_edit_check(r, out, err);
    return rc != 0 ? rc : gfsi_master_need(r, out, 0);
}

/* The operation was applied before, and the file has been closed since. If this is a late copy of a request, another open
 * would truncate what was written by then. So who still waits asks again, as a new operation. */
static int refuse_late(struct gfs_err *err)
{
    return gfs_err_set(err, GFS_ECHANGED,
                       "the file was opened for this, and has been closed since");
}

/* Two clients may find a file without a writer at the same time. The second one's entry is refused, and that stays the
 * result of this operation. So it asks again, as a new one, and waits like everybody. */
static int begin_open(struct gfsi_master_request *r, struct gfs_err *err)
{
    const Goosefs__V1__OpenWriteRequest *q = (const Goosefs__V1__OpenWriteRequest *)r->message;

    if (r->ends_other) { /* it has another writer by now, if the end was refused: look again */
        r->ends_other = false;
        r->edited = false;
    }

    int rc = gfsi_master_edit_begin(r, &q->operation_id, err);

    return rc == GFS_EPRECONDITION
               ? gfs_err_set(err, GFS_ECHANGED, "another client has opened the file meanwhile")
               : rc;
}

struct closed_orphan {
    uint64_t key;
    bool found;
};

static void match_closed_orphan(void *arg, const struct gfsi_master_orphan *orphan)
{
    struct closed_orphan *wanted = arg;
    const ProtobufCBinaryData *label = &orphan->file->label;

    wanted->found |= gfsi_master_file_key(orphan->file) == wanted->key &&
                     (gfs_label_decode(label->data, label->len).flags & GFS_LABEL_CLOSED) != 0;
}

/* Whether entries that the journal has lost may have closed an open file. A writer may outlast a restart of all masters, and has to go
 * on then. So within one group it ends only if its bytes are not needed, or if a worker has the file as closed. */
static bool may_have_closed(struct gfsi_master_request *r, const struct gfsi_master_inode *inode,
                            const struct gfsi_master_writer *writer, bool truncates)
{
    const bool is_unheard = writer->host == 0;
    struct closed_orphan orphan = {.key = gfs_label_file_key(inode->id, writer->at.writer)};

    if (is_unheard && gfsi_master_timeline_predates_group(r->m, r->view, inode->node)) {
        return true;
    }

    if (!gfsi_master_era_predates(r->m->ns, raft_node_group(r->m->node), r->view, inode->node)) {
        return false;
    }

    gfsi_master_orphans_each(r->m->orphans, gfsi_master_write_term(r), match_closed_orphan,
                             &orphan);
    return orphan.found || (is_unheard && truncates && !writer->at.lags);
}

/* For the client whose writer has the file. If lost entries have closed it, its version is cached, and must not get other bytes.
 * So such a writer is ended, once a worker has said how much it has. */
static int open_again(struct gfsi_master_request *r, const struct gfsi_master_inode *inode,
                      const struct gfsi_master_writer *writer, struct gfs_err *err)
{
    const Goosefs__V1__OpenWriteRequest *q = (const Goosefs__V1__OpenWriteRequest *)r->message;

    if (r->edited || !may_have_closed(r, inode, writer, q->truncate)) {
        return reply_open(r, inode, NULL, err);
    }

    return (!writer->at.lags && (q->truncate || writer->n_has > 0)) ||
                   gfsi_master_writer_may_end(r->m, writer)
               ? end_writer(r, inode, writer, err)
               : gfs_err_set(err, GFS_EBUSY, "no worker has reported the file's length yet");
}

int gfsi_master_run_open_write(struct gfsi_master_request *r, struct gfs_err *err)
{
    const Goosefs__V1__OpenWriteRequest *q = (const Goosefs__V1__OpenWriteRequest *)r->message;
    struct gfsi_master_writer writer;
    struct gfsi_master_inode inode;
    int rc = begin_open(r, err);

    if (rc == 0 && q->client == 0) {
        rc = gfs_err_set(err, GFS_EINVAL, "a client without a number");
    }

    rc = rc != 0 ? rc
                 : gfsi_master_write_find(r, r->edited ? (uint64_t)r->result : q->id, &inode, err);
    rc = rc != 0 || r->edited ? rc : gfsi_master_permit(&inode, q->rights, err);
    if (rc != 0) {
        return rc == GFS_ESTALE && r->edited ? refuse_late(err) : rc;
    }

    if (!r->sure && ((inode.flags & GFSI_OPEN) != 0 || (!q->truncate && inode.length > 0))) {
        return GFSI_RUN_SURE; /* this may be answered without an entry */
    }

    if ((inode.flags & GFSI_OPEN) == 0) {
        const struct gfsi_master_holders nobody = {.writer = 0};

        rc = gfsi_master_write_check_caller(r, &nobody, err);
        return rc != 0 ? rc : r->edited ? refuse_late(err) : open_anew(r, &inode, err);
    }

    rc = gfsi_master_write_get(r, &inode, &writer);
    rc = rc != 0 ? rc : gfsi_master_write_check_caller(r, &writer.at, err);
    if (rc != 0 || gfsi_master_write_is_of(&writer.at, q->client, q->proof) ||
        (writer.at.writer >> 32 == q->client && gfsi_master_write_is_sdk(r, &writer.at))) {
        return rc != 0 ? rc : open_again(r, &inode, &writer, err);
    }

    /* The truncation is an entry of its own, and may fail after a close that has cut synced bytes off. */
    const bool takes_over = q->truncate && !writer.at.lags
                                ? gfsi_master_writer_is_silent(&writer) || is_away(r, &writer)
                                : gfsi_master_writer_may_end(r->m, &writer);

    return takes_over ? end_writer(r, &inode, &writer, err) : refuse_for_now(r, &writer, err);
}
