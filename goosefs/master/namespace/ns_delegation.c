/* The records of delegations, and which entries have to wait for them. ns_batch.c applies their logs. */
#include "namespace/delegation_priv.h"

#include <string.h>

#include <gfs/ticket/change_log.h>

#include "namespace/freeze_priv.h"
#include "namespace/ns_store_priv.h"

#define LIVE       "delegation"
#define BY_DIR     "delegated"
#define DIRS       "delegates"
#define GROWING    "growing"
#define INCOMPLETE "incomplete"

#define LOOKS_MAX 4096 /* delegated directories; a directory's rename recalls those beyond unseen */

#define FIELDS (sizeof(struct gfsi_master_delegation) / sizeof(uint64_t))

/* ---- records -------------------------------------------------------------------------------- */

struct key {
    uint8_t bytes[sizeof(INCOMPLETE) + 16];
    size_t len;
};

static struct key key_of(const char *prefix, uint64_t number)
{
    struct key key = {.len = strlen(prefix) + 8};

    memcpy(key.bytes, prefix, key.len - 8);
    gfsi_master_be64(key.bytes + key.len - 8, number);
    return key;
}

/* The fields in their order, 64 bits each. */
static int put(struct gfsi_master_view *tx, const char *prefix,
               const struct gfsi_master_delegation *d)
{
    const struct key key = key_of(prefix, d->id);
    uint64_t fields[FIELDS];
    uint8_t rec[sizeof(fields)];

    memcpy(fields, d, sizeof(fields));
    for (size_t i = 0; i < FIELDS; i++) {
        gfsi_master_be64(rec + 8 * i, fields[i]);
    }
    return gfsi_master_tx_put(tx, GFSI_T_META, key.bytes, key.len, rec, sizeof(rec));
}

/* The first record with this id or a higher one. 1, 0 or IO. */
static int seek(struct gfsi_master_view *view, const char *prefix, uint64_t id,
                struct gfsi_master_delegation *out)
{
    const struct key begin = key_of(prefix, id);
    uint64_t fields[FIELDS];
    MDB_val key;
    MDB_val rec;
    int rc = gfsi_master_view_seek(view, GFSI_T_META, begin.bytes, begin.len, &key, &rec);

    if (rc != 1 || key.mv_size != begin.len || memcmp(key.mv_data, prefix, begin.len - 8) != 0) {
        return rc < 0 ? rc : 0;
    }
    if (rec.mv_size != sizeof(fields)) {
        return gfsi_master_view_failed(view, MDB_CORRUPTED);
    }

    for (size_t i = 0; i < FIELDS; i++) {
        fields[i] = gfsi_master_from_be64((const uint8_t *)rec.mv_data + 8 * i);
    }
    memcpy(out, fields, sizeof(fields));
    return out->n_workers <= GFSI_HOLDERS_MAX ? 1 : gfsi_master_view_failed(view, MDB_CORRUPTED);
}

static int get(struct gfsi_master_view *view, const char *prefix, uint64_t id,
               struct gfsi_master_delegation *out)
{
    struct gfsi_master_delegation found = {.id = 0};
    const int rc = seek(view, prefix, id, &found);

    if (rc != 1 || found.id != id) {
        return rc < 0 ? rc : GFS_ENOENT;
    }
    *out = found;
    return 0;
}

int gfsi_master_view_delegation(struct gfsi_master_view *view, uint64_t id,
                                struct gfsi_master_delegation *out)
{
    return get(view, LIVE, id, out);
}

int gfsi_master_view_incomplete(struct gfsi_master_view *view, uint64_t id,
                                struct gfsi_master_delegation *out)
{
    return get(view, INCOMPLETE, id, out);
}

int gfsi_master_view_delegated(struct gfsi_master_view *view, uint64_t dir,
                               struct gfsi_master_delegation *out)
{
    const struct key key = key_of(BY_DIR, dir);
    MDB_val rec;
    const int rc = gfsi_master_view_get(view, GFSI_T_META, key.bytes, key.len, &rec);

    if (rc != 0 || rec.mv_size != 8) {
        return rc != 0 ? rc : gfsi_master_view_failed(view, MDB_CORRUPTED);
    }
    return gfsi_master_view_delegation(view, gfsi_master_from_be64(rec.mv_data), out);
}

int gfsi_master_view_next_delegation(struct gfsi_master_view *view,
                                     struct gfsi_master_delegation *d)
{
    return seek(view, LIVE, d->id + 1, d);
}

int gfsi_master_view_pending(struct gfsi_master_view *view, uint64_t inode_id)
{
    struct gfsi_master_delegation d = {.id = 0};
    int rc = seek(view, LIVE, inode_id, &d);

    if (rc < 0 || (rc == 1 && inode_id >= d.next_id)) {
        return rc < 0 ? rc : GFSI_PENDING;
    }

    rc = seek(view, INCOMPLETE, inode_id, &d);
    if (rc < 0 || (rc == 1 && inode_id >= d.next_id)) {
        return rc < 0 ? rc : GFSI_PENDING_LOST;
    }
    return GFSI_NOT_PENDING;
}

/* ---- entries that wait ---------------------------------------------------------------------- */

struct search {
    struct gfsi_master_view *view;
    uint64_t session;
    struct gfsi_master_delegation found;
    uint64_t dir;
};

static int look_at(void *arg, uint64_t dir)
{
    struct search *s = arg;

    s->dir = dir != 0 ? dir : GFSI_ALL_DIRS;
    if (dir == 0) {
        return seek(s->view, LIVE, 0, &s->found);
    }

    const int rc = gfsi_master_view_delegated(s->view, dir, &s->found);
    if (rc != 0) {
        return rc == GFS_ENOENT ? 0 : rc;
    }
    return s->found.session != s->session;
}

/* 1, 0 or IO. */
static int is_below(struct gfsi_master_view *view, uint64_t dir, uint64_t top)
{
    struct gfsi_master_inode inode = {.parent_id = dir};
    int rc = 0;

    while (rc == 0 && inode.parent_id != top && inode.parent_id != 0) {
        rc = gfsi_master_view_inode(view, inode.parent_id, &inode);
    }
    return rc == 0 ? inode.parent_id == top : rc == GFS_ENOENT ? 0 : rc;
}

/* Paths and write type change for all that is below a directory that moves. */
static int look_below(struct search *s, uint64_t parent, const ProtobufCBinaryData *name)
{
    struct gfsi_master_inode moved;
    int rc = gfsi_master_view_child(s->view, parent, (const char *)name->data, name->len, &moved);

    if (rc != 0 || (moved.flags & GFSI_DIRECTORY) == 0) {
        return rc == GFS_ENOENT ? 0 : rc;
    }

    for (uint64_t dir = 0, n = 0; rc == 0; n++) {
        const struct key begin = key_of(BY_DIR, dir + 1);
        MDB_val key;
        MDB_val rec;

        rc = gfsi_master_view_seek(s->view, GFSI_T_META, begin.bytes, begin.len, &key, &rec);
        if (rc != 1 || key.mv_size != begin.len ||
            memcmp(key.mv_data, BY_DIR, begin.len - 8) != 0) {
            return rc < 0 ? rc : 0;
        }

        dir = gfsi_master_from_be64((const uint8_t *)key.mv_data + begin.len - 8);
        rc = look_at(s, dir);
        rc = rc == 1 && n < LOOKS_MAX ? is_below(s->view, dir, moved.id) : rc;
    }

    s->dir = 0; /* the two clients do not share it */
    return rc;
}

/* Whether a client other than the entry's has a delegation. 1, 0 or IO. */
static int has_others(struct search *s)
{
    int rc = 0;

    s->found.id = 0;
    while ((rc = gfsi_master_view_next_delegation(s->view, &s->found)) == 1 &&
           s->found.session == s->session) {
    }
    return rc;
}

int gfsi_master_view_delegation_in_way(struct gfsi_master_view *view,
                                       const Goosefs__V1__JournalEntry *entry, uint64_t *out_id,
                                       uint64_t *out_dir)
{
    struct search s = {.view = view, .session = entry->session_id};
    int rc = seek(view, LIVE, 0, &s.found);

    /* Write-back goes on under a delegation. It takes a name away only if others have deleted the object at the origin. */
    if (rc != 1 || entry->body_case == GOOSEFS__V1__JOURNAL_ENTRY__BODY_ORIGIN_STEPS) {
        return rc < 0 ? rc : 0;
    }

    /* A delegation presumes that there is no quota and no freeze, and the default write type. */
    bool concerns_all = false;
    if (entry->body_case == GOOSEFS__V1__JOURNAL_ENTRY__BODY_SET_XATTR) {
        const ProtobufCBinaryData *name = &entry->set_xattr->name;

        concerns_all = gfsi_master_is_write_type(
            (struct gfsi_master_str){(const char *)name->data, name->len});
    } else if (entry->body_case == GOOSEFS__V1__JOURNAL_ENTRY__BODY_SETTING) {
        concerns_all = strcmp(entry->setting->key, GFSI_QUOTA) == 0 ||
                       gfsi_master_freeze_begins(entry->setting);
    }

    rc = concerns_all
             ? 1
             : gfsi_master_view_entry_dirs(view, entry, &(struct gfsi_master_dirs){look_at, &s});
    if (rc == 0 && entry->body_case == GOOSEFS__V1__JOURNAL_ENTRY__BODY_RENAME &&
        (rc = has_others(&s)) == 1) {
        const Goosefs__V1__RenameEntry *rename = entry->rename;

        rc = look_below(&s, rename->parent_id, &rename->name);
        rc = rc == 0 && rename->exchange ? look_below(&s, rename->to_parent_id, &rename->to_name)
                                         : rc;
    }

    *out_id = s.found.id;
    *out_dir = concerns_all ? GFSI_ALL_DIRS : s.dir;
    return rc;
}

/* ---- changes -------------------------------------------------------------------------------- */

/* In one of the lists of delegation `id`. */
static struct key key_in_list(const char *list, uint64_t id, uint64_t inode_id)
{
    struct key key = key_of(list, id);

    gfsi_master_be64(key.bytes + key.len, inode_id);
    key.len += 8;
    return key;
}

/* Removes the first inode of a list. *out_value: that of its record, if it has one. 1, 0 if the list is empty, or IO. */
static int take_from_list(struct gfsi_master_view *tx, const char *list, uint64_t id,
                          uint64_t *out_inode_id, uint64_t *out_value)
{
    const struct key begin = key_of(list, id);
    MDB_val key;
    MDB_val rec;
    int rc = gfsi_master_view_seek(tx, GFSI_T_META, begin.bytes, begin.len, &key, &rec);

    if (rc != 1 || key.mv_size != begin.len + 8 ||
        memcmp(key.mv_data, begin.bytes, begin.len) != 0) {
        return rc < 0 ? rc : 0;
    }

    *out_inode_id = gfsi_master_from_be64((const uint8_t *)key.mv_data + begin.len);
    *out_value = rec.mv_size == 8 ? gfsi_master_from_be64(rec.mv_data) : 0;

    const struct key taken = key_in_list(list, id, *out_inode_id);
    rc = gfsi_master_tx_del(tx, GFSI_T_META, taken.bytes, taken.len);
    return rc != 0 ? rc : 1;
}

int gfsi_master_tx_delegate(struct gfsi_master_view *tx, struct gfsi_master_delegation *d,
                            uint64_t dir)
{
    const struct key by_dir = key_of(BY_DIR, dir);
    const struct key of_delegation = key_in_list(DIRS, d->id, dir);
    uint8_t id[8];

    d->n_dirs++;
    gfsi_master_be64(id, d->id);
    const int rc = gfsi_master_tx_put(tx, GFSI_T_META, by_dir.bytes, by_dir.len, id, sizeof(id));
    return rc != 0
               ? rc
               : gfsi_master_tx_put(tx, GFSI_T_META, of_delegation.bytes, of_delegation.len, "", 0);
}

int gfsi_master_tx_put_delegation(struct gfsi_master_view *tx,
                                  const struct gfsi_master_delegation *d)
{
    return put(tx, LIVE, d);
}

int gfsi_master_tx_note_growing(struct gfsi_master_view *tx, const struct gfsi_master_delegation *d,
                                uint64_t inode_id, uint64_t writer)
{
    const struct key key = key_in_list(GROWING, d->id, inode_id);
    uint8_t rec[8];

    gfsi_master_be64(rec, writer);
    return gfsi_master_tx_put(tx, GFSI_T_META, key.bytes, key.len, rec, sizeof(rec));
}

/* The mark gets a new number, which refuses a forced close that the leader has prepared before. */
static int mark_lagging(struct gfsi_master_view *tx, uint64_t inode_id, uint64_t writer)
{
    struct gfsi_master_inode inode;
    struct gfsi_master_mark mark;
    int rc = gfsi_master_view_inode(tx, inode_id, &inode);

    if (rc != 0 || (inode.flags & GFSI_OPEN) == 0) {
        return rc == GFS_ENOENT ? 0 : rc;
    }

    rc = gfsi_master_view_mark(tx, inode_id, &mark);
    if (rc != 0 || mark.writer != writer) {
        return rc;
    }

    mark.flags |= GFSI_MARK_LAGS;
    return gfsi_master_tx_mark(tx, inode_id, &mark);
}

int gfsi_master_tx_end_delegation(struct gfsi_master_view *tx,
                                  const struct gfsi_master_delegation *d, bool incomplete)
{
    const struct key live = key_of(LIVE, d->id);
    uint64_t inode_id = 0;
    uint64_t writer = 0;
    int rc = 0;

    while (rc == 0 && (rc = take_from_list(tx, DIRS, d->id, &inode_id, &writer)) == 1) {
        const struct key by_dir = key_of(BY_DIR, inode_id);

        rc = gfsi_master_tx_del(tx, GFSI_T_META, by_dir.bytes, by_dir.len);
    }
    while (rc == 0 && (rc = take_from_list(tx, GROWING, d->id, &inode_id, &writer)) == 1) {
        rc = incomplete ? mark_lagging(tx, inode_id, writer) : 0;
    }
    if (rc != 0) {
        return rc == GFS_ENOENT ? gfsi_master_view_failed(tx, MDB_CORRUPTED) : rc;
    }

    rc = gfsi_master_tx_del(tx, GFSI_T_META, live.bytes, live.len);
    return rc != 0 || !incomplete ? rc : put(tx, INCOMPLETE, d);
}

static void begin(struct gfsi_master_view *tx, const Goosefs__V1__JournalEntry *entry,
                  uint32_t mount_id, struct gfsi_master_delegation *out)
{
    const Goosefs__V1__DelegateEntry *e = entry->delegate;

    *out = (struct gfsi_master_delegation){.id = tx->state.next_id + e->count - 1,
                                           .count = e->count,
                                           .next_id = tx->state.next_id,
                                           .first_writer = e->first_writer,
                                           .proof = e->proof,
                                           .session = entry->session_id,
                                           .mount_id = mount_id,
                                           .n_workers = e->n_workers};
    memcpy(out->workers, e->workers, e->n_workers * sizeof(e->workers[0]));
    tx->state.next_id += e->count;
    tx->state.written = true;
}

static bool is_listed_directory(const struct gfsi_master_inode *inode)
{
    const uint32_t needed = GFSI_DIRECTORY | GFSI_LOADED;

    return (inode->flags & needed) == needed;
}

static int add_if_free(struct gfsi_master_view *tx, struct gfsi_master_delegation *d, uint64_t id)
{
    struct gfsi_master_delegation other;
    struct gfsi_master_inode dir;
    int rc = gfsi_master_view_delegated(tx, id, &other);

    if (rc != GFS_ENOENT || d->n_dirs >= GFS_DELEGATION_DIRS_MAX) {
        return rc == GFS_ENOENT ? 0 : rc;
    }

    rc = gfsi_master_view_inode(tx, id, &dir);
    if (rc != 0 || !is_listed_directory(&dir) || dir.mount_id != d->mount_id) {
        return rc == GFS_ENOENT ? 0 : rc;
    }
    return gfsi_master_tx_delegate(tx, d, id);
}

int64_t gfsi_master_apply_delegate(struct gfsi_master_view *tx,
                                   const Goosefs__V1__JournalEntry *entry)
{
    const Goosefs__V1__DelegateEntry *e = entry->delegate;
    struct gfsi_master_delegation d = {.id = 0};
    struct gfsi_master_mount mount = {.writable = false};
    struct gfsi_master_inode dir;
    int rc = gfsi_master_view_delegated(tx, e->directory_id, &d);

    if (rc != GFS_ENOENT) {
        return rc != 0 ? rc : d.id == e->delegation ? (int64_t)d.id : GFS_EPRECONDITION;
    }

    rc = gfsi_master_view_inode(tx, e->directory_id, &dir);
    rc = rc != 0 ? rc : gfsi_master_view_mount(tx, dir.mount_id, &mount);
    rc = rc != 0 || e->delegation == 0 ? rc : gfsi_master_view_delegation(tx, e->delegation, &d);
    if (rc != 0) {
        return rc == GFS_ENOENT ? GFS_EPRECONDITION : rc;
    }
    if (!is_listed_directory(&dir) || !mount.writable || tx->state.quota != 0 ||
        (e->delegation != 0 && (d.mount_id != dir.mount_id || d.session != entry->session_id ||
                                d.n_dirs >= GFS_DELEGATION_DIRS_MAX))) {
        return GFS_EPRECONDITION;
    }

    if (e->delegation == 0) {
        begin(tx, entry, dir.mount_id, &d);
    }
    rc = gfsi_master_tx_delegate(tx, &d, e->directory_id);
    rc = rc != 0 ? rc : put(tx, LIVE, &d); /* add_if_free() finds the directories by it */
    for (size_t i = 0; rc == 0 && i < e->n_more; i++) {
        rc = add_if_free(tx, &d, e->more[i]);
    }
    rc = rc != 0 || e->n_more == 0 ? rc : put(tx, LIVE, &d);
    return rc != 0 ? rc : (int64_t)d.id;
}
