/* WriteProgress: what a writer says of its file. It is believed as far as it can be true: who calls may be anybody's
 * program with a client's certificate. */
#include "service/change_priv.h"

#include <inttypes.h>
#include <string.h>

#include "replication/decommission_priv.h"
#include "writers/writers_priv.h"
#include "registry/placement_priv.h"

/* Adds workers to those that have all bytes, as many as are missing. */
static void add_workers(struct gfsi_master_request *r, const struct gfsi_master_inode *inode,
                        struct gfsi_master_writer *writer)
{
    const Goosefs__V1__WriteProgressRequest *q =
        (const Goosefs__V1__WriteProgressRequest *)r->message;
    uint64_t not_again[3 * GFSI_HOLDERS_MAX];
    size_t want = gfsi_master_copies_of(r->m, r->view, inode->mount_id);

    writer->at.n = q->nowhere ? 0 : writer->at.n;

    size_t n = writer->at.n;

    memcpy(not_again, writer->at.workers, sizeof(writer->at.workers));
    for (size_t i = 0; i < q->n_without; i++) {
        gfsi_master_placement_failed(r->m->placement, q->without[i], gfsi_master_now_ms());
        not_again[n++] = q->without[i];
    }

    want -= writer->at.n < want ? writer->at.n : want;
    want = gfsi_master_placement_choose(r->m->placement, gfs_rpc_call_host(r->call), want,
                                        gfsi_master_now_ms(), not_again, &n);
    memcpy(writer->at.workers + writer->at.n, not_again + n - want, want * sizeof(not_again[0]));
    writer->at.n += want;
}

/* Whether the caller has the file open, or has had it last. */
static bool is_writer(const struct gfsi_master_request *r, const struct gfsi_master_holders *at)
{
    const Goosefs__V1__WriteProgressRequest *q =
        (const Goosefs__V1__WriteProgressRequest *)r->message;

    return at->writer == q->writer && (gfsi_master_proves(at->proof, gfsi_master_proof(q->proof)) ||
                                       gfsi_master_write_is_sdk(r, at));
}

static int reply_progress(struct gfsi_master_request *r, const struct gfsi_master_inode *inode,
                          struct gfsi_master_writer *writer, struct gfs_err *err)
{
    const Goosefs__V1__WriteProgressRequest *q =
        (const Goosefs__V1__WriteProgressRequest *)r->message;
    Goosefs__V1__WriteProgressResponse response = GOOSEFS__V1__WRITE_PROGRESS_RESPONSE__INIT;
    Goosefs__V1__WriteGrant grant = GOOSEFS__V1__WRITE_GRANT__INIT;
    Goosefs__V1__FileInfo info;
    int rc = gfsi_master_info_entry(r, inode, &info, err);

    rc = rc == 0 && q->replace ? gfsi_master_write_await_workers(r, inode->mount_id, err) : rc;
    if (rc == 0 && writer != NULL) {
        if (q->replace) {
            add_workers(r, inode, writer);
        }

        rc = gfsi_master_write_fill(r, inode, writer, &grant, err);
        response.write = &grant;
    }

    if (rc == 0) {
        response.info = &info;
        response.index = gfsi_master_view_index(r->view);
        gfs_rpc_reply(r->call, &response.base);
    }

    return rc;
}

/* Without a change, the writer only repeats its last date. Another client may have set one since. */
static bool keeps_date(const Goosefs__V1__WriteProgressRequest *q,
                       const struct gfsi_master_inode *inode)
{
    return q->opened && !q->changed && q->length == inode->length;
}

static bool says_nothing_new(const Goosefs__V1__WriteProgressRequest *q,
                             const struct gfsi_master_inode *inode,
                             const struct gfsi_master_holders *at)
{
    return !q->opens && !q->closes && !q->changed && q->length == inode->length &&
           q->flushed == at->flushed && (!q->synced || at->synced) &&
           (keeps_date(q, inode) || (q->mtime_ms == 0 && !q->dated) ||
            (gfsi_master_permit_date(q->mtime_ms) == inode->mtime_ms &&
             q->mtime_ns == inode->mtime_ns)) &&
           (q->n_workers == 0 ||
            (q->n_workers == at->n &&
             memcmp(q->workers, at->workers, at->n * sizeof(at->workers[0])) == 0));
}

static int propose_progress(struct gfsi_master_request *r, const struct gfsi_master_inode *inode,
                            struct gfsi_master_holders *at, struct gfs_err *err)
{
    const Goosefs__V1__WriteProgressRequest *q =
        (const Goosefs__V1__WriteProgressRequest *)r->message;
    Goosefs__V1__WriteEntry write = GOOSEFS__V1__WRITE_ENTRY__INIT;

    write.inode_id = inode->id;
    write.writer = q->writer;
    write.proof = gfs_sdk_is_proof(at->proof) ? at->proof : gfsi_master_proof(q->proof);
    write.opens = q->opens;
    write.copied_node = q->opens ? q->node : 0;
    write.closes = q->closes;
    write.synced = q->synced;
    write.flushed = q->flushed;
    write.keep = q->closes && gfsi_master_keeps_written(r->m, r->view, inode, at);
    /* A stream that has broken off may be behind another one of the same block. */
    write.length = q->left && q->length < inode->length ? inode->length : q->length;
    write.holes = q->holes;
    write.n_holes = q->n_holes;
    write.mtime_ms =
        q->mtime_ms != 0 || q->dated ? gfsi_master_permit_date(q->mtime_ms) : gfs_clock_wall_ms();
    write.mtime_ns = q->mtime_ns % GFS_NS_PER_MS;
    if (keeps_date(q, inode)) {
        write.mtime_ms = inode->mtime_ms;
        write.mtime_ns = inode->mtime_ns;
    }
    write.workers = q->n_workers != 0 ? q->workers : at->workers;
    write.n_workers = q->n_workers != 0 ? q->n_workers : at->n;
    return gfsi_master_write_propose(r, &write, &q->operation_id, err);
}

/* A silent writer's copy may be released while the entry that opens it is on its way. Any other report ends the silence first.
 * Write-back expects the version that the inode has now, so an edit of an earlier one would overwrite that without a conflict. */
static bool may_go_on(struct gfsi_master_request *r, const struct gfsi_master_inode *inode,
                      const struct gfsi_master_writer *writer)
{
    const Goosefs__V1__WriteProgressRequest *q =
        (const Goosefs__V1__WriteProgressRequest *)r->message;

    return is_writer(r, &writer->at) &&
           (!q->opens || (gfsi_master_now_ms() - writer->heard_ms <= GFSI_WRITER_SILENT &&
                          (q->node == 0 || q->node == inode->node)));
}

/* Whether the writer may be one of the leader before. Else a client could choose the number under which workers keep the bytes,
 * such as another one's next. No decommission has waited for a writer that this leader did not know. */
static bool may_be_adopted(struct gfsi_master_request *r, const struct gfsi_master_inode *inode)
{
    const Goosefs__V1__WriteProgressRequest *q =
        (const Goosefs__V1__WriteProgressRequest *)r->message;

    for (size_t i = 0; i < q->n_workers; i++) {
        if (gfsi_master_is_decommissioned(r->view, q->workers[i])) {
            return false;
        }
    }

    return q->node == inode->node &&
           gfsi_master_writers_is_new(r->m->writers, gfsi_master_write_term(r));
}

/* From a client that copies: nothing has changed yet, unless it is ready now. */
static int progress_of_copy(struct gfsi_master_request *r, const struct gfsi_master_inode *inode,
                            struct gfs_err *err)
{
    const Goosefs__V1__WriteProgressRequest *q =
        (const Goosefs__V1__WriteProgressRequest *)r->message;
    struct gfsi_master_writer writer = {.inode_id = inode->id};
    bool known =
        gfsi_master_writers_get(r->m->writers, gfsi_master_write_term(r), inode->id, &writer);
    int rc;

    if (known ? !may_go_on(r, inode, &writer) : !may_be_adopted(r, inode)) {
        /* Who wants to begin does not wait for what can't come any more. */
        return gfs_err_set(err, q->opens || q->replace ? GFS_ECHANGED : GFS_EABORTED,
                           "the file has to be opened again");
    }

    if (q->opens) {
        return propose_progress(r, inode, &writer.at, err);
    }

    if (q->closes) { /* it could not copy the file, and nobody has to wait for it */
        gfsi_master_writers_closed(r->m->writers, inode->id, q->writer);
        return reply_progress(r, inode, NULL, err);
    }

    if (!known) {
        writer = gfsi_master_writer_begin(r->view, inode->id, &writer.at);
        writer.copies = true;
        writer.at.writer = q->writer;
        writer.at.proof = gfsi_master_proof(q->proof);
        writer.at.n = q->n_workers;
        if (q->n_workers > 0) {
            memcpy(writer.at.workers, q->workers, q->n_workers * sizeof(q->workers[0]));
        }
    }

    rc = gfsi_master_write_hear(r, &writer, q->replace);
    return rc != 0 ? rc : reply_progress(r, inode, &writer, err);
}

static int answer_applied(struct gfsi_master_request *r, struct gfsi_master_inode *inode,
                          struct gfs_err *err)
{
    const Goosefs__V1__WriteProgressRequest *q =
        (const Goosefs__V1__WriteProgressRequest *)r->message;
    struct gfsi_master_writer writer;
    int rc;

    if (q->closes || (inode->flags & GFSI_OPEN) == 0) {
        if (gfsi_master_writers_get(r->m->writers, gfsi_master_write_term(r), inode->id, &writer) &&
            is_writer(r, &writer.at)) {
            gfsi_master_writers_closed(r->m->writers, inode->id, q->writer);
        }

        return reply_progress(r, inode, NULL, err);
    }

    /* A worker that comes back may still have requests of this writer from before. The new ticket ends them. */
    rc = gfsi_master_write_get(r, inode, &writer);
    writer.left = q->left;
    rc = rc != 0 ? rc : gfsi_master_write_hear(r, &writer, q->replace);
    return rc != 0 ? rc : reply_progress(r, inode, &writer, err);
}

/* A writer is not silent even if its report gets no answer. Workers keep a removed file as long as its writer is heard, a
 * report can wait a minute for another client's delegation, and its client may give it up before a slow commit. */
static void hear_unanswered(struct gfsi_master_request *r)
{
    const Goosefs__V1__WriteProgressRequest *q =
        (const Goosefs__V1__WriteProgressRequest *)r->message;
    struct gfsi_master_writer writer;

    if (!q->closes &&
        gfsi_master_writers_get(r->m->writers, gfsi_master_write_term(r), q->id, &writer) &&
        is_writer(r, &writer.at)) {
        (void)gfsi_master_write_hear(r, &writer, false);
    }
}

/* Nobody has to have written what a writer says. But a file can't be longer than the writer was told, and the workers are to
 * be some that there are: another one would get the bytes from them. */
static int check_said(struct gfsi_master_request *r, const struct gfsi_master_inode *inode,
                      const struct gfsi_master_holders *at, struct gfs_err *err)
{
    const Goosefs__V1__WriteProgressRequest *q =
        (const Goosefs__V1__WriteProgressRequest *)r->message;

    int rc = gfsi_master_write_check_length(r, inode, q->length, err);

    if (rc != 0) {
        return rc;
    }

    for (size_t i = 0; i < q->n_workers; i++) {
        bool known = gfsi_master_placement_heard(r->m->placement, q->workers[i], 0);

        for (size_t k = 0; k < at->n; k++) {
            known = known || at->workers[k] == q->workers[i];
        }

        for (size_t k = 0; k < i; k++) {
            if (q->workers[k] == q->workers[i]) {
                return gfs_err_set(err, GFS_EINVAL, "worker %016" PRIx64 " is named twice",
                                   q->workers[i]);
            }
        }

        if (!known) { /* perhaps this master has just started: workers tell each one of themselves each second */
            return gfs_err_set(err, GFS_EBUSY, "no worker %016" PRIx64 " is known", q->workers[i]);
        }
    }

    return 0;
}

/* The file, and who has it open or has had it last. */
static int find(struct gfsi_master_request *r, struct gfsi_master_inode *inode,
                struct gfsi_master_holders *at, struct gfs_err *err)
{
    const Goosefs__V1__WriteProgressRequest *q =
        (const Goosefs__V1__WriteProgressRequest *)r->message;
    int rc = gfsi_master_edit_begin(r, &q->operation_id, err);

    if (rc == 0 &&
        (q->writer == 0 || q->n_workers > GFSI_HOLDERS_MAX || q->n_without > GFSI_HOLDERS_MAX)) {
        rc = gfs_err_set(err, GFS_EINVAL, "no writer, or too many workers");
    }

    rc = rc != 0 ? rc : gfsi_master_write_find(r, q->id, inode, err);
    if (rc == 0 ? !r->sure && (inode->flags & GFSI_OPEN) != 0
                : rc == GFS_ESTALE || r->recall_to != 0) {
        hear_unanswered(r);
    }

    if (rc == 0 && (inode->flags & GFSI_MARKS) != 0) {
        rc = gfsi_master_view_holders(r->view, inode->id, at);
    }

    return rc != 0 ? rc : gfsi_master_write_check_caller(r, at, err);
}

/* The caller was silent, and others have written the file since, or the origin has it. Waiting changes nothing. A process
 * that closes the file for its predecessor may find that this was done. */
static int answer_former(struct gfsi_master_request *r, const struct gfsi_master_inode *inode,
                         struct gfs_err *err)
{
    const Goosefs__V1__WriteProgressRequest *q =
        (const Goosefs__V1__WriteProgressRequest *)r->message;

    return q->closes && q->node == inode->node && q->length == inode->length
               ? reply_progress(r, inode, NULL, err)
               : gfs_err_set(err, GFS_EPRECONDITION,
                             "the writer was silent, and its file is another one's");
}

int gfsi_master_run_write_progress(struct gfsi_master_request *r, struct gfs_err *err)
{
    const Goosefs__V1__WriteProgressRequest *q =
        (const Goosefs__V1__WriteProgressRequest *)r->message;
    struct gfsi_master_holders at = {.writer = 0};
    struct gfsi_master_inode inode;
    int rc = find(r, &inode, &at, err);
    bool open = rc == 0 && (inode.flags & GFSI_OPEN) != 0;
    bool own = rc == 0 && is_writer(r, &at);

    /* An operation that was applied may have been another one, on a file of the caller's. So only the writer gets a grant. A
     * close gets none, and holds also if the next writer has opened the file before this answer. */
    if (rc != 0 || (r->edited && (own || !open || q->closes))) {
        return rc != 0 ? rc : answer_applied(r, &inode, err);
    }

    rc = check_said(r, &inode, &at, err);
    if (rc != 0) {
        return rc;
    }

    if ((open && own && !says_nothing_new(q, &inode, &at)) || !r->sure) {
        return open && own && !says_nothing_new(q, &inode, &at)
                   ? propose_progress(r, &inode, &at, err)
                   : GFSI_RUN_SURE;
    }

    if (!open && at.writer != q->writer) {
        return q->opened ? answer_former(r, &inode, err) : progress_of_copy(r, &inode, err);
    }

    if (!own) {
        return gfs_err_set(err, GFS_EPRECONDITION, "another client writes the file");
    }

    if (!open && (!q->closes || q->length != inode.length)) {
        return gfs_err_set(err, GFS_EPRECONDITION, "the writer was silent, and its file is closed");
    }

    return answer_applied(r, &inode, err);
}
