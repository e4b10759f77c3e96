/* Applying journal entries: one batch, one transaction.
 *
 * Every master applies the same entries and must end with the same bytes: a follower may lead next,
 * and snapshots travel between masters (gfsi_master_view_digest tells whether they agree). So what
 * is written here and in what it calls depends on the entry and on the database alone.
 * No clock, no random number, no option of this process, no address, and no order that a hash table
 * gives. Times and random ids are chosen by the leader and come in the entry; inode and mount ids
 * come from the counters in `state`. A change of these rules needs a new field in the entry, so
 * that old logs give the old result. */
#include "namespace/ns_store_priv.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include <gfs/base/log.h>

#include "namespace/delegation_priv.h"
#include "namespace/freeze_priv.h"
#include "namespace/timeline_end_priv.h"

/* It may be writable from now on, or no more. */
static int64_t remount(struct gfsi_master_view *tx, const Goosefs__V1__MountEntry *mount)
{
    int64_t result = gfsi_master_apply_remount(tx, mount);
    int rc = result >= 0 && tx->state.quota != 0 ? gfsi_master_quota_count(tx) : 0;

    return rc != 0 ? rc : result;
}

static int64_t apply_setting(struct gfsi_master_view *tx, const Goosefs__V1__SettingEntry *setting)
{
    size_t key_len = strlen(setting->key);
    int rc = strcmp(setting->key, GFSI_QUOTA) == 0 ? gfsi_master_quota_set(tx, setting->value) : 0;

    if (rc != 0) {
        return rc;
    }

    if (*setting->value != '\0') {
        return gfsi_master_tx_put(tx, GFSI_T_SETTING, setting->key, key_len, setting->value,
                                  strlen(setting->value));
    }

    rc = gfsi_master_tx_del(tx, GFSI_T_SETTING, setting->key, key_len);
    return rc == GFS_ENOENT ? 0 : rc;
}

/* What clients change, and what the origin has of it. */
static int64_t change_written(struct gfsi_master_view *tx, const Goosefs__V1__JournalEntry *entry)
{
    tx->state.written = true;
    switch (entry->body_case) {
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_CREATE:
        return gfsi_master_apply_create(tx, entry->create);
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_REMOVE:
        return gfsi_master_apply_remove(tx, entry->remove);
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_RENAME:
        return gfsi_master_apply_rename(tx, entry->rename);
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_LINK: return gfsi_master_apply_link(tx, entry->link);
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_SET_ATTRIBUTES:
        return gfsi_master_apply_set_attributes(tx, entry->set_attributes);
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_WRITE: return gfsi_master_apply_write(tx, entry->write);
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_SET_XATTR:
        return gfsi_master_apply_set_xattr(tx, entry->set_xattr);
    default: return gfsi_master_apply_origin_steps(tx, entry->origin_steps);
    }
}

/* The leader has looked before it proposed the entry, but a delegation or a freeze may have begun since. 1, 0 or IO. */
static int has_to_wait(struct gfsi_master_view *tx, const Goosefs__V1__JournalEntry *entry)
{
    uint64_t delegation;
    uint64_t dir;
    const int rc = gfsi_master_view_delegation_in_way(tx, entry, &delegation, &dir);

    return rc != 0 ? rc : gfsi_master_view_freeze_in_way(tx, entry, entry->time_ms);
}

static int64_t change(struct gfsi_master_view *tx, const Goosefs__V1__JournalEntry *entry)
{
    const int rc = tx->batch != NULL ? 0 : has_to_wait(tx, entry);

    if (rc != 0) {
        return rc < 0 ? rc : GFS_EABORTED;
    }

    switch (entry->body_case) {
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_SYNC_DIRECTORY:
        return gfsi_master_apply_sync_directory(tx, entry->sync_directory);
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_SYNC_CHILD:
        return gfsi_master_apply_sync_child(tx, entry->sync_child);
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_MOUNT: return gfsi_master_apply_mount(tx, entry->mount);
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_REMOUNT: return remount(tx, entry->remount);
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_UNMOUNT:
        return gfsi_master_apply_unmount(tx, entry->unmount);
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_PIN_VERSIONS:
        return gfsi_master_apply_pin_versions(tx, entry->pin_versions);
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_TICKET_KEY:
        return gfsi_master_apply_ticket_key(tx, entry->ticket_key);
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_SETTING: return apply_setting(tx, entry->setting);
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_PERSIST:
        return gfsi_master_apply_persist(tx, entry->persist);
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_UPLOAD:
        return gfsi_master_apply_upload(tx, entry->upload);
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_LOCK: return gfsi_master_apply_lock(tx, entry->lock);
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_HOLDERS:
        return gfsi_master_apply_holders(tx, entry->holders);
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_DELEGATE: return gfsi_master_apply_delegate(tx, entry);
    case GOOSEFS__V1__JOURNAL_ENTRY__BODY_BATCH: return gfsi_master_apply_batch(tx, entry);
    default: return change_written(tx, entry); /* the decoder lets no others pass */
    }
}

/* What fails has changed nothing: its own transaction is given up. */
static int64_t apply_carefully(struct gfsi_master_view *tx, const Goosefs__V1__JournalEntry *entry)
{
    struct gfsi_master_state state = tx->state;
    MDB_txn *batch = tx->txn;
    int64_t result;
    int rc = mdb_txn_begin(tx->env->mdb, batch, 0, &tx->txn);

    if (rc != 0) {
        tx->txn = batch;
        return gfsi_master_view_failed(tx, rc);
    }

    result = change(tx, entry);
    if (result < 0) {
        mdb_txn_abort(tx->txn);
        tx->state = state;
    } else {
        rc = mdb_txn_commit(tx->txn);
    }

    tx->txn = batch;
    return rc != 0 ? gfsi_master_view_failed(tx, rc) : result;
}

/* A transaction for each entry copies all pages that it changes. Nearly all that fail do so before their first write,
 * and then need none. */
static int64_t apply_body(struct gfsi_master_view *tx, const Goosefs__V1__JournalEntry *entry)
{
    struct gfsi_master_state state = tx->state;
    uint64_t writes = tx->writes;
    int64_t result;

    if (tx->careful) {
        return apply_carefully(tx, entry);
    }

    result = change(tx, entry);
    if (result >= 0 || result == GFS_EIO || result == GFS_ENOMEM) {
        return result; /* the latter two end the batch */
    }

    tx->torn = tx->writes != writes;
    tx->state = state;
    return tx->torn ? GFS_EIO : result;
}

/* Remembers a result, forgets the oldest. The order is that of the log, so all masters forget the
 * same. */
static int remember(struct gfsi_master_view *tx, const uint8_t id[GFSI_OP_ID_SIZE], int64_t result)
{
    uint8_t seq[8];
    uint8_t value[8];
    uint8_t old_id[GFSI_OP_ID_SIZE];
    MDB_val old;
    int rc;

    gfsi_master_be64(seq, tx->state.next_op);
    gfsi_master_be64(value, (uint64_t)result);
    rc = gfsi_master_tx_put(tx, GFSI_T_OP, id, GFSI_OP_ID_SIZE, value, sizeof(value));
    rc = rc != 0 ? rc : gfsi_master_tx_put(tx, GFSI_T_OPLOG, seq, sizeof(seq), id, GFSI_OP_ID_SIZE);
    if (rc != 0) {
        return rc;
    }

    tx->state.next_op++;
    if (tx->state.next_op <= GFSI_OPS_MAX + 1) {
        return 0;
    }

    gfsi_master_be64(seq, tx->state.next_op - GFSI_OPS_MAX - 1);
    rc = gfsi_master_view_get(tx, GFSI_T_OPLOG, seq, sizeof(seq), &old);
    if (rc != 0 || old.mv_size != sizeof(old_id)) {
        return rc == GFS_ENOENT ? 0 : rc;
    }

    memcpy(old_id, old.mv_data, sizeof(old_id));
    rc = gfsi_master_tx_del(tx, GFSI_T_OP, old_id, sizeof(old_id));
    rc = rc != 0 && rc != GFS_ENOENT ? rc : gfsi_master_tx_del(tx, GFSI_T_OPLOG, seq, sizeof(seq));
    return rc == GFS_ENOENT ? 0 : rc;
}

/* An operation that has an id and was applied before answers with its first result. */
int64_t gfsi_master_apply_operation(struct gfsi_master_view *tx,
                                    const Goosefs__V1__JournalEntry *entry)
{
    const uint8_t *id = entry->operation_id.data;
    MDB_val done;
    int64_t result;
    int rc;

    if (entry->operation_id.len == 0) {
        return apply_body(tx, entry);
    }

    rc = gfsi_master_view_get(tx, GFSI_T_OP, id, GFSI_OP_ID_SIZE, &done);
    if (rc == 0 && done.mv_size == 8) {
        return (int64_t)gfsi_master_from_be64(done.mv_data);
    }

    if (rc != GFS_ENOENT) {
        return rc == 0 ? gfsi_master_view_failed(tx, MDB_CORRUPTED) : rc;
    }

    result = apply_body(tx, entry);
    if (result == GFS_EABORTED) {
        return result; /* nothing has changed, and the same may be asked again */
    }

    rc = result == GFS_EIO ? GFS_EIO : remember(tx, id, result);
    return rc != 0 ? rc : result;
}

/* One entry. 0, EIO when the database failed, UNSUPPORTED when a newer version wrote the entry.
 * One with bad content has an error as its result, like any other operation that fails: it is in
 * the log of every master, and each has to get past it. */
static int apply_entry(struct gfsi_master_view *tx, const struct gfsi_master_ns_entry *entry,
                       int64_t *result, struct gfs_err *err)
{
    Goosefs__V1__JournalEntry *decoded = NULL;
    struct gfs_err why = GFS_ERR_INIT;
    int rc = gfsi_master_journal_decode(entry->data, entry->len, &decoded, &why);

    if (rc == GFS_EUNSUPPORTED) {
        return gfs_err_set(err, rc,
                           "journal entry %" PRIu64 " was written by a newer version: use that one",
                           entry->index);
    }

    if (rc != 0 && rc != GFS_ENOMEM) {
        gfs_warn("master", "journal entry has no effect", "index=%" PRIu64 " why=%s", entry->index,
                 GFS_Q(why.text));
    }

    tx->index = entry->index;
    tx->time_ms = rc == 0 ? decoded->time_ms : 0;
    tx->tracks_metadata = rc == 0 && decoded->tracks_metadata;
    tx->splits_links = rc == 0 && decoded->splits_links;
    tx->all_upgraded = rc == 0 && decoded->all_upgraded;
    tx->keeps_order = rc == 0 && decoded->keeps_order;
    tx->order_steps = 0;
    /* Only leaders that set this field have timelines. An older follower gets the end from the leader's next setting. */
    if (tx->tracks_metadata && entry->term != tx->state.applied_term) {
        rc = gfsi_master_tx_end_timeline(tx);
    }

    rc = rc != 0 ? rc : gfsi_master_numbers_of_group(tx, decoded);
    *result = rc != 0 ? rc : gfsi_master_apply_operation(tx, decoded);
    gfsi_master_journal_free(decoded);
    if (*result == GFS_ENOMEM) { /* no result of the entry: other masters have the memory */
        *result = gfsi_master_view_failed(tx, ENOMEM);
    }

    tx->state.applied_index = entry->index;
    tx->state.applied_term = entry->term;
    return *result == GFS_EIO ? GFS_EIO : 0;
}

static int begin(struct gfsi_master_view *tx)
{
    MDB_val rec;
    int rc = mdb_txn_begin(tx->env->mdb, NULL, 0, &tx->txn);

    if (rc != 0) {
        return gfsi_master_view_failed(tx, rc);
    }

    rc = gfsi_master_view_get(tx, GFSI_T_META, "state", 5, &rec);
    return rc == 0 && gfsi_master_state_decode(&rec, &tx->state) != 0
               ? gfsi_master_view_failed(tx, MDB_CORRUPTED)
               : rc;
}

static int commit(struct gfsi_master_view *tx)
{
    uint8_t rec[GFSI_STATE_REC_SIZE];
    size_t len = gfsi_master_state_encode(&tx->state, rec);
    int rc = gfsi_master_tx_put(tx, GFSI_T_META, "state", 5, rec, len);

    if (rc != 0) {
        return rc;
    }

    rc = mdb_txn_commit(tx->txn);
    tx->txn = NULL; /* commit frees it also when it fails */
    return rc == 0 ? 0 : gfsi_master_view_failed(tx, rc);
}

static int apply_once(struct gfsi_master_view *tx, const struct gfsi_master_ns_entry *entries,
                      size_t n, int64_t *results, struct gfs_err *err)
{
    int rc = begin(tx);

    for (size_t i = 0; i < n && rc == 0; i++) {
        rc = apply_entry(tx, &entries[i], &results[i], err);
    }

    rc = rc != 0 ? rc : commit(tx);
    if (tx->txn != NULL) {
        mdb_txn_abort(tx->txn);
    }

    return rc;
}

/* What lack of space or memory breaks is whole again when there is some. Any other failure means that
 * the database is damaged: the next start makes it anew from the journal. */
static int apply_failed(struct gfsi_master_ns *ns, int failure, struct gfs_err *err)
{
    /* LMDB reports a short write as EIO. */
    if (failure == ENOSPC || failure == EDQUOT ||
        (failure == EIO && gfsi_master_env_hold(ns->env) == GFS_ENOSPC)) {
        return gfs_err_set(err, GFS_ENOSPC, "metastore %s: no space left", ns->dir);
    }

    if (failure == ENOMEM) {
        return gfs_err_set(err, GFS_ENOMEM, "metastore %s: out of memory", ns->dir);
    }

    gfsi_master_ns_condemn(ns);
    return gfs_err_set(err, GFS_EIO, "metastore %s: %s", ns->dir, mdb_strerror(failure));
}

int gfsi_master_ns_apply(struct gfsi_master_ns *ns, const struct gfsi_master_ns_entry *entries,
                         size_t n, int64_t *results, struct gfs_err *err)
{
    bool careful = false;

    while (n > 0) {
        /* Only this thread replaces the environment, so no reference is needed; growing excludes
         * this transaction because it happens on this thread too. */
        struct gfsi_master_view tx = {.env = ns->env, .careful = careful};
        int rc = apply_once(&tx, entries, n, results, err);

        if (rc == 0) {
            atomic_store(&ns->applied_term, entries[n - 1].term);
            atomic_store(&ns->applied, entries[n - 1].index);
            gfsi_master_env_hold(ns->env); /* one that fails shows in gfsi_master_ns_hold */
            return 0;
        }

        if (rc != GFS_EIO) {
            return rc;
        }

        if (tx.torn) {
            careful = true;
            continue;
        }

        if (tx.failure != MDB_MAP_FULL) {
            return apply_failed(ns, tx.failure, err);
        }

        rc = gfsi_master_env_grow(ns->env, err);
        if (rc != 0) {
            return rc;
        }
    }

    return 0;
}
