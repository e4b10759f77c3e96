/* Applies a part of a delegation's log. The records are a client's own bytes, which no service has looked at: so each is
 * checked here, and gets its writer and workers from the delegation. */
#include "namespace/delegation_priv.h"

#include <inttypes.h>
#include <string.h>

#include <gfs/base/log.h>
#include <gfs/base/name.h>
#include <gfs/ticket/change_log.h>

#include "namespace/journal_priv.h"
#include "namespace/ns_store_priv.h"

#define LOGGED_MAX 8 /* refused records of one batch */

/* ---- what a record may say ------------------------------------------------------------------ */

static bool is_name(const ProtobufCBinaryData *name)
{
    char text[GFSI_NAME_MAX + 1] = "";

    memcpy(text, name->data, name->len); /* the decoder has checked its length */
    return gfs_name_check(text, NULL) == 0;
}

static bool complete_create(struct gfsi_master_delegation *d, Goosefs__V1__CreateEntry *create)
{
    if (create->inode_id < d->next_id || create->inode_id >= d->id || create->special != 0 ||
        create->n_workers != 0 || create->uid == UINT32_MAX || create->gid == UINT32_MAX ||
        !is_name(&create->name) || !gfs_change_log_is_date(create->time_ms, 0) ||
        (create->directory && d->n_dirs >= 2 * (uint64_t)GFS_DELEGATION_DIRS_MAX)) {
        return false;
    }

    const bool file = !create->directory && create->link.len == 0;
    create->exclusive = create->inherits = true;
    create->keep = false;
    create->writer = file ? gfsi_master_delegation_writer(d, create->inode_id) : 0;
    create->proof = file ? d->proof : 0;
    create->workers = file ? d->workers : NULL;
    create->n_workers = file ? d->n_workers : 0;
    return true;
}

/* `mark`: of the file; it has to outlive the entry. */
static bool complete_write(const struct gfsi_master_delegation *d, struct gfsi_master_mark *mark,
                           Goosefs__V1__WriteEntry *write)
{
    if (write->opens || write->keep || write->writer != mark->writer ||
        write->writer >> 32 != d->first_writer >> 32 || mark->proof != d->proof ||
        write->length > GFSI_LENGTH_MAX ||
        !gfs_change_log_is_date(write->mtime_ms, write->mtime_ns)) {
        return false;
    }

    write->proof = d->proof;
    write->workers = mark->workers;
    write->n_workers = mark->n_workers;
    return true;
}

static bool is_allowed_rename(const Goosefs__V1__RenameEntry *rename)
{
    return !rename->exchange && rename->inode_id == 0 && rename->keep_as.len == 0 &&
           is_name(&rename->to_name) && gfs_change_log_is_date(rename->time_ms, 0);
}

static bool is_allowed_change(const Goosefs__V1__SetAttributesEntry *set)
{
    return set->uid != UINT32_MAX && set->gid != UINT32_MAX &&
           gfs_change_log_is_date(set->time_ms, 0) &&
           gfs_change_log_is_date(set->mtime_ms, set->mtime_ns) &&
           gfs_change_log_is_date(set->atime_ms, set->atime_ns);
}

struct check {
    struct gfsi_master_view *tx;
    uint64_t delegation;
};

static int check_delegated(void *arg, uint64_t dir)
{
    const struct check *c = arg;
    struct gfsi_master_delegation d = {.id = 0};
    const int rc = gfsi_master_view_delegated(c->tx, dir, &d);

    return rc == GFS_ENOENT || (rc == 0 && d.id != c->delegation) ? GFS_EPERM : rc;
}

/* ---- applying ------------------------------------------------------------------------------- */

static int64_t apply_record(struct gfsi_master_view *tx, struct gfsi_master_delegation *d,
                            const Goosefs__V1__JournalEntry *record)
{
    Goosefs__V1__JournalEntry entry = *record;
    Goosefs__V1__CreateEntry create = {.inode_id = 0};
    Goosefs__V1__WriteEntry write = {.syncs_growth = false};
    struct gfsi_master_mark mark;
    bool allowed = false;
    int rc = 0;

    switch (entry.body_case) {
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_CREATE:
        create = *record->create;
        entry.create = &create;
        allowed = complete_create(d, &create);
        break;
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_WRITE:
        write = *record->write;
        entry.write = &write;
        rc = gfsi_master_view_mark(tx, write.inode_id, &mark);
        allowed = rc == 0 && complete_write(d, &mark, &write);
        break;
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_REMOVE:
        allowed = gfs_change_log_is_date(entry.remove->time_ms, 0);
        break;
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_RENAME: allowed = is_allowed_rename(entry.rename); break;
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_SET_ATTRIBUTES:
        allowed = is_allowed_change(entry.set_attributes);
        break;
    default: break;
    }
    if (!allowed) {
        return rc != 0 ? rc : GFS_EINVAL;
    }

    struct check check = {tx, d->id};
    rc = gfsi_master_view_entry_dirs(tx, &entry,
                                     &(struct gfsi_master_dirs){check_delegated, &check});
    const int64_t result = rc != 0 ? rc : gfsi_master_apply_operation(tx, &entry);
    if (result >= 0 && write.syncs_growth) {
        rc = gfsi_master_tx_note_growing(tx, d, write.inode_id, write.writer);
        return rc != 0 ? rc : result;
    }
    if (create.inode_id == 0 || result != (int64_t)create.inode_id) {
        return result;
    }

    d->next_id = create.inode_id + 1;
    rc = create.directory ? gfsi_master_tx_delegate(tx, d, create.inode_id) : 0;
    return rc != 0 ? rc : result;
}

static void log_refused(const Goosefs__V1__JournalEntry *record, int rc)
{
    const ProtobufCFieldDescriptor *body =
        protobuf_c_message_descriptor_get_field(record->base.descriptor, record->body_case);
    const uint64_t inode = record->body_case == GOOSEFS__V1__JOURNAL_ENTRY__BODY_WRITE
                               ? record->write->inode_id
                           : record->body_case == GOOSEFS__V1__JOURNAL_ENTRY__BODY_SET_ATTRIBUTES
                               ? record->set_attributes->inode_id
                               : 0;

    gfs_info("master", "a delegated change was refused", "change=%s inode=%" PRIu64 " error=%s",
             body != NULL ? body->name : "none", inode, gfs_err_name(rc));
}

/* Returns how many records have failed. *out_waits: the next one has to wait for a rename at the origin. */
static int64_t apply_records(struct gfsi_master_view *tx, struct gfsi_master_delegation *d,
                             const Goosefs__V1__BatchEntry *batch, bool *out_waits)
{
    size_t at = d->applied - batch->offset;
    const uint8_t *body = NULL;
    int64_t failed = 0;
    size_t len = 0;

    while (gfs_change_log_next(batch->records.data, batch->records.len, &at, &body, &len)) {
        Goosefs__V1__JournalEntry *record = NULL;
        const int rc = gfsi_master_journal_decode(body, len, &record, NULL);
        const int64_t result = rc != 0 ? rc : apply_record(tx, d, record);

        if (rc == 0 && result < 0 && result != GFS_EABORTED && failed < LOGGED_MAX) {
            log_refused(record, (int)result);
        }
        gfsi_master_journal_free(record);
        if (result == GFS_EIO || result == GFS_ENOMEM) {
            return result;
        }
        if (result == GFS_EABORTED) {
            *out_waits = true;
            break;
        }

        failed += result < 0;
        d->applied = batch->offset + at;
    }
    return failed;
}

int64_t gfsi_master_apply_batch(struct gfsi_master_view *tx, const Goosefs__V1__JournalEntry *entry)
{
    const Goosefs__V1__BatchEntry *batch = entry->batch;
    struct gfsi_master_delegation d;
    bool waits = false;
    int rc = gfsi_master_view_delegation(tx, batch->delegation, &d);

    if (rc != 0 || batch->offset > d.applied) {
        return rc != 0 ? rc : GFS_ERANGE;
    }

    tx->batch = entry;
    const int64_t failed = apply_records(tx, &d, batch, &waits);
    tx->batch = NULL;
    if (failed < 0) {
        return failed;
    }

    rc = batch->ends && !waits ? gfsi_master_tx_end_delegation(tx, &d, batch->incomplete)
                               : gfsi_master_tx_put_delegation(tx, &d);
    return rc != 0 ? rc : failed;
}
