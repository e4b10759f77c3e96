/* Marks: where the origin is behind what readers see.
 *
 * Readers see the tree in `edge`. The origin has another one until all work is done. It differs in what
 * `hidden` has: under this name the origin has the inode with this id, and readers see something else
 * there, or nothing. The mark of that id says the same name. If the inode still exists, it has *moved*;
 * else it was *removed*. What is below a directory goes with it in both trees, since names are known by
 * the id of their directory. So a change costs the same whatever lies below.
 *
 * ABSENT tells whether the origin has something of a marked inode under its present name: an older
 * object, or a part of an upload or copy that has begun. It is discarded when the inode leaves the name.
 *
 *   an inode that is       leaves its name for another         is removed
 *   without a mark         moved                               removed
 *   written, ABSENT        written                             nothing is left of it
 *   written                written; the old name: discarded    removed
 *   moved, ABSENT          moved, from the same place          removed, from the same place
 *   moved                  the same; the old name: discarded   the same; its name: discarded
 *
 *   it gets a name under which the origin has
 *   nothing                ABSENT
 *   its own object         no mark: it is back
 *   a removed file         if it is a file, too: that is forgotten, since an upload or copy replaces it
 *   anything else          ABSENT, and its work waits until the other has been moved or deleted
 *
 *   a removed file whose turn comes while readers see a file or a hard link under its name: the same, it is forgotten
 *   a moved file that is written to: the object at its old place is discarded
 *   what the origin renames at this moment: ABORTED, since nobody knows under which name it is
 *   what is discarded is *removed* under an id of its own
 *
 * A FIFO, socket or device has no marks: the origin has nothing of them. Nor has a further name of a file: its object is
 * a copy (metadata_priv.h), which is discarded when the name is left. */
#include "namespace/ns_store_priv.h"

#include <string.h>

#include "namespace/delegation_priv.h"
#include "namespace/order_priv.h"

#define MARK_FIXED     40
#define EXPECTED_FIXED 32
#define MARK_MAX                                                                                   \
    (MARK_FIXED + GFSI_EDGE_KEY_MAX + 8 * GFSI_HOLDERS_MAX + EXPECTED_FIXED +                      \
     8 * GFSI_WRITES_MAX + GFSI_VERSION_MAX + GFSI_UPLOAD_MAX + 8)

/* ---- records -------------------------------------------------------------------------------- */

/* Numbers as 64 bits each: known (1), deleting (2) and above them the writer's proof, how many writes, length of version and upload; then all three,
 * and the series if there is one. Nothing at all: as of a mark from before this was kept. */
static size_t encode_expected(const struct gfsi_master_expected *e, uint64_t proof, uint8_t rec[])
{
    size_t version = strlen(e->version);
    size_t upload = strlen(e->upload);
    size_t at = EXPECTED_FIXED;

    gfsi_master_be64(rec, proof << 2 | (e->known ? 1u : 0) | (e->deleting ? 2u : 0));
    gfsi_master_be64(rec + 8, e->n_writes);
    gfsi_master_be64(rec + 16, version);
    gfsi_master_be64(rec + 24, upload);
    for (size_t i = 0; i < e->n_writes; i++, at += 8) {
        gfsi_master_be64(rec + at, e->writes[i]);
    }

    memcpy(rec + at, e->version, version);
    memcpy(rec + at + version, e->upload, upload);
    at += version + upload;
    if (e->series != 0) {
        gfsi_master_be64(rec + at, e->series);
        at += 8;
    }

    return at;
}

/* False: damaged. */
static bool decode_expected(const uint8_t *rec, size_t size, struct gfsi_master_expected *out,
                            uint64_t *proof)
{
    size_t n;
    size_t version;
    size_t upload;
    size_t len;

    *out = (struct gfsi_master_expected){.known = false};
    *proof = 0;
    if (size < EXPECTED_FIXED) {
        return size == 0;
    }

    n = gfsi_master_from_be64(rec + 8);
    version = gfsi_master_from_be64(rec + 16);
    upload = gfsi_master_from_be64(rec + 24);
    if (n > GFSI_WRITES_MAX || version > GFSI_VERSION_MAX || upload > GFSI_UPLOAD_MAX) {
        return false;
    }

    len = EXPECTED_FIXED + 8 * n + version + upload;
    if (size != len && size != len + 8) {
        return false;
    }

    out->series = size == len ? 0 : gfsi_master_from_be64(rec + len);

    *proof = gfsi_master_from_be64(rec) >> 2;
    out->known = (gfsi_master_from_be64(rec) & 1) != 0;
    out->deleting = (gfsi_master_from_be64(rec) & 2) != 0;
    out->n_writes = n;
    rec += EXPECTED_FIXED;
    for (size_t i = 0; i < n; i++, rec += 8) {
        out->writes[i] = gfsi_master_from_be64(rec);
    }

    memcpy(out->version, rec, version);
    memcpy(out->upload, rec + version, upload);
    return true;
}

/* Numbers as 64 bits each: number, writer, mount and flags, length of `at`, workers; then `at`, workers, and what
 * is expected. */
static size_t encode(const struct gfsi_master_mark *mark, uint8_t rec[])
{
    size_t at = MARK_FIXED;

    gfsi_master_be64(rec, mark->number);
    gfsi_master_be64(rec + 8, mark->writer);
    gfsi_master_be64(rec + 16, (uint64_t)mark->mount_id << 32 | mark->flags);
    gfsi_master_be64(rec + 24, mark->at.len);
    gfsi_master_be64(rec + 32, mark->n_workers);
    memcpy(rec + at, mark->at.bytes, mark->at.len);
    at += mark->at.len;
    for (size_t i = 0; i < mark->n_workers; i++, at += 8) {
        gfsi_master_be64(rec + at, mark->workers[i]);
    }

    /* What was moved or removed has no writer, so its time takes the place of the proof. */
    const bool has_time = mark->at.len != 0 && mark->expected.since_ms > 0;

    return at + encode_expected(&mark->expected,
                                has_time ? (uint64_t)mark->expected.since_ms : mark->proof,
                                rec + at);
}

int gfsi_master_view_mark(struct gfsi_master_view *view, uint64_t id, struct gfsi_master_mark *out)
{
    uint8_t key[8];
    const uint8_t *r;
    MDB_val rec;
    size_t at_len;
    size_t fixed;
    size_t n;
    int rc;

    gfsi_master_be64(key, id);
    rc = gfsi_master_view_get(view, GFSI_T_MARK, key, sizeof(key), &rec);
    if (rc != 0) {
        return rc;
    }

    r = rec.mv_data;
    at_len = rec.mv_size < MARK_FIXED ? SIZE_MAX : gfsi_master_from_be64(r + 24);
    n = rec.mv_size < MARK_FIXED ? SIZE_MAX : gfsi_master_from_be64(r + 32);
    fixed = MARK_FIXED + at_len + 8 * n;
    if (at_len > GFSI_EDGE_KEY_MAX || n > GFSI_HOLDERS_MAX || rec.mv_size < fixed ||
        !decode_expected(r + fixed, rec.mv_size - fixed, &out->expected, &out->proof)) {
        return gfsi_master_view_failed(view, MDB_CORRUPTED);
    }

    out->number = gfsi_master_from_be64(r);
    out->writer = gfsi_master_from_be64(r + 8);
    out->mount_id = (uint32_t)(gfsi_master_from_be64(r + 16) >> 32);
    out->flags = (uint32_t)gfsi_master_from_be64(r + 16);
    out->n_workers = n;
    out->expected.since_ms = at_len != 0 ? (int64_t)out->proof : 0;
    out->at.len = at_len;
    memcpy(out->at.bytes, r + MARK_FIXED, at_len);
    for (size_t i = 0; i < n; i++) {
        out->workers[i] = gfsi_master_from_be64(r + MARK_FIXED + at_len + 8 * i);
    }

    return 0;
}

int gfsi_master_view_hidden(struct gfsi_master_view *view, const struct gfsi_master_edge_key *name,
                            uint64_t *out_id)
{
    MDB_val rec;
    int rc = gfsi_master_view_get(view, GFSI_T_HIDDEN, name->bytes, name->len, &rec);

    if (rc != 0 || rec.mv_size != 8) {
        return rc != 0 ? rc : gfsi_master_view_failed(view, MDB_CORRUPTED);
    }

    *out_id = gfsi_master_from_be64(rec.mv_data);
    return 0;
}

int gfsi_master_view_hides(struct gfsi_master_view *view, uint64_t dir, const char *name,
                           size_t len)
{
    struct gfsi_master_edge_key key;
    uint64_t id;

    gfsi_master_edge_key(&key, dir, name, len);

    int rc = gfsi_master_view_hidden(view, &key, &id);

    return rc == 0 ? 1 : rc == GFS_ENOENT ? 0 : rc;
}

int gfsi_master_view_hides_some(struct gfsi_master_view *view, uint64_t dir)
{
    uint8_t begin[8];
    MDB_val key;
    MDB_val rec;

    gfsi_master_be64(begin, dir);

    int rc = gfsi_master_view_seek(view, GFSI_T_HIDDEN, begin, sizeof(begin), &key, &rec);

    return rc == 1 ? key.mv_size >= 8 && memcmp(key.mv_data, begin, 8) == 0 : rc;
}

/* ---- setting and removing ------------------------------------------------------------------- */

static void todo_key(uint8_t key[24], const struct gfsi_master_mark *mark, uint64_t id)
{
    gfsi_master_be64(key,
                     ((mark->flags & GFSI_MARK_KEPT) != 0 ? GFSI_TODO_KEPT : 0) | mark->mount_id);
    gfsi_master_be64(key + 8, mark->number);
    gfsi_master_be64(key + 16, id);
}

static int erase(struct gfsi_master_view *tx, uint64_t id)
{
    struct gfsi_master_mark mark;
    uint8_t todo[24];
    uint8_t key[8];
    int rc = gfsi_master_view_mark(tx, id, &mark);

    if (rc == 0) {
        todo_key(todo, &mark, id);
        gfsi_master_be64(key, id);
        rc = gfsi_master_tx_del(tx, GFSI_T_TODO, todo, sizeof(todo));
        rc = rc != 0 ? rc : gfsi_master_tx_del(tx, GFSI_T_MARK, key, sizeof(key));
    }

    return rc == GFS_ENOENT ? gfsi_master_view_failed(tx, MDB_CORRUPTED) : rc;
}

int gfsi_master_tx_unmark(struct gfsi_master_view *tx, uint64_t id)
{
    const int rc = erase(tx, id);

    return rc != 0 ? rc : gfsi_master_tx_order_forget(tx, id);
}

int gfsi_master_tx_mark(struct gfsi_master_view *tx, uint64_t id, struct gfsi_master_mark *mark)
{
    struct gfsi_master_mark former;
    uint8_t todo[24];
    int rc = gfsi_master_view_mark(tx, id, &former);

    rc = rc == 0 ? erase(tx, id) : rc;
    if (rc != 0 && rc != GFS_ENOENT) {
        return rc;
    }

    mark->number = tx->index;
    todo_key(todo, mark, id);
    rc = gfsi_master_tx_put(tx, GFSI_T_TODO, todo, sizeof(todo), "", 0);
    return rc != 0 ? rc : gfsi_master_tx_amend(tx, id, mark);
}

int gfsi_master_tx_amend(struct gfsi_master_view *tx, uint64_t id,
                         const struct gfsi_master_mark *mark)
{
    uint8_t rec[MARK_MAX];
    uint8_t key[8];

    gfsi_master_be64(key, id);
    return gfsi_master_tx_put(tx, GFSI_T_MARK, key, sizeof(key), rec, encode(mark, rec));
}

int gfsi_master_tx_hide(struct gfsi_master_view *tx, uint64_t id, struct gfsi_master_mark *mark)
{
    uint8_t value[8];
    int rc;

    mark->expected.since_ms = mark->expected.since_ms != 0 ? mark->expected.since_ms : tx->time_ms;
    gfsi_master_be64(value, id);
    rc = gfsi_master_tx_put(tx, GFSI_T_HIDDEN, mark->at.bytes, mark->at.len, value, sizeof(value));
    return rc != 0 ? rc : gfsi_master_tx_mark(tx, id, mark);
}

int gfsi_master_tx_unhide(struct gfsi_master_view *tx, const struct gfsi_master_edge_key *name)
{
    int rc = gfsi_master_tx_del(tx, GFSI_T_HIDDEN, name->bytes, name->len);

    return rc == GFS_ENOENT ? gfsi_master_view_failed(tx, MDB_CORRUPTED) : rc;
}

int gfsi_master_tx_discard(struct gfsi_master_view *tx, const struct gfsi_master_edge_key *name,
                           uint32_t mount_id, const struct gfsi_master_expected *expected,
                           bool directory)
{
    struct gfsi_master_mark mark = {
        .mount_id = mount_id,
        .flags = directory ? GFSI_MARK_DIRECTORY | GFSI_MARK_TREE : 0,
        .at = *name,
        .expected = *expected,
    };

    return gfsi_master_tx_hide(tx, tx->state.next_id++, &mark);
}

int gfsi_master_tx_discard_after(struct gfsi_master_view *tx,
                                 const struct gfsi_master_edge_key *name, uint32_t mount_id,
                                 const struct gfsi_master_expected *expected, bool directory,
                                 uint64_t successor)
{
    const uint64_t id = tx->state.next_id;
    const int rc = gfsi_master_tx_discard(tx, name, mount_id, expected, directory);

    return rc != 0 ? rc : gfsi_master_tx_order_delete(tx, id, mount_id, successor);
}

void gfsi_master_expect_inode(const struct gfsi_master_inode *inode,
                              struct gfsi_master_expected *out)
{
    *out = (struct gfsi_master_expected){
        .known = (inode->flags & (GFSI_VERSION_EXACT | GFSI_DIRECTORY)) == GFSI_VERSION_EXACT,
    };
    if (out->known) {
        memcpy(out->version, inode->version.s, inode->version.len);
    }
}

/* ---- names ---------------------------------------------------------------------------------- */

/* The origin has a file under its first name, and nothing of a FIFO, socket or device. */
static bool is_unknown_to_origin(const struct gfsi_master_inode *inode)
{
    return (inode->flags & (GFSI_LINK | GFSI_SPECIAL)) != 0;
}

/* What is expected where the mark of an inode says from now on that the origin has something, after the inode has
 * left its name. */
static void expect_after(const struct gfsi_master_inode *inode, bool removed, bool was_written,
                         struct gfsi_master_expected *out)
{
    const int64_t since_ms = out->since_ms;

    if (!removed) {
        *out = (struct gfsi_master_expected){.known = true}; /* nothing under the new name */
    } else if (!was_written) {
        gfsi_master_expect_inode(inode, out);
    }

    out->since_ms = since_ms;
}

int gfsi_master_tx_leave(struct gfsi_master_view *tx, struct gfsi_master_inode *inode, bool removed)
{
    bool directory = (inode->flags & GFSI_DIRECTORY) != 0;
    bool marked = (inode->flags & GFSI_MARKS) != 0;
    bool absent = (inode->flags & GFSI_ABSENT) != 0;
    struct gfsi_master_mark mark = {
        .mount_id = inode->mount_id,
        .flags = directory ? GFSI_MARK_DIRECTORY : 0,
    };
    bool written = (inode->flags & GFSI_WRITTEN) != 0;
    struct gfsi_master_edge_key name;
    int rc = marked ? gfsi_master_view_mark(tx, inode->id, &mark) : 0;

    if (is_unknown_to_origin(inode)) {
        return (inode->flags & GFSI_LINK) != 0 ? gfsi_master_tx_leave_link(tx, inode) : 0;
    }

    if (rc == 0 && (mark.flags & GFSI_MARK_RENAMING) != 0) {
        return GFS_EABORTED;
    }

    mark.expected.known &= (mark.flags & GFSI_MARK_COPYING) == 0;
    mark.flags &= ~(uint32_t)(GFSI_MARK_COPYING | GFSI_MARK_UNFINISHED | GFSI_MARK_REPLACES);
    gfsi_master_edge_key(&name, inode->parent_id, inode->name.s, inode->name.len);
    inode->flags |= GFSI_ABSENT;
    if (rc == 0 && !absent) {
        if (!marked || (removed && mark.at.len == 0)) {
            mark.at = name;
            inode->flags |= GFSI_MOVED;
        } else {
            rc = gfsi_master_tx_discard_after(tx, &name, inode->mount_id, &mark.expected, directory,
                                              removed ? 0 : inode->id);
        }
    }

    rc = rc != 0 || !removed ? rc : gfsi_master_tx_order_delete(tx, inode->id, inode->mount_id, 0);

    if (rc != 0) {
        return rc == GFS_ENOENT ? gfsi_master_view_failed(tx, MDB_CORRUPTED) : rc;
    }

    if (removed && mark.at.len == 0) {
        return gfsi_master_tx_unmark(tx, inode->id); /* the origin has never had it */
    }

    expect_after(inode, removed, written, &mark.expected);
    mark.flags &= removed ? ~(uint32_t)GFSI_MARK_KEPT : UINT32_MAX;
    mark.writer = removed ? 0 : mark.writer;
    mark.n_workers = removed ? 0 : mark.n_workers;
    return mark.at.len != 0 ? gfsi_master_tx_hide(tx, inode->id, &mark)
                            : gfsi_master_tx_mark(tx, inode->id, &mark);
}

/* An upload or copy replaces what the origin has under the name. */
static int take_over(struct gfsi_master_view *tx, struct gfsi_master_inode *inode,
                     const struct gfsi_master_expected *expected)
{
    struct gfsi_master_mark mark;
    int rc = gfsi_master_view_mark(tx, inode->id, &mark);

    if (rc != 0) {
        return rc == GFS_ENOENT ? gfsi_master_view_failed(tx, MDB_CORRUPTED) : rc;
    }

    inode->flags &= ~(uint32_t)GFSI_ABSENT;
    mark.flags |= tx->keeps_order ? GFSI_MARK_REPLACES : 0;
    mark.expected = *expected;
    return gfsi_master_tx_amend(tx, inode->id, &mark);
}

static int arrive(struct gfsi_master_view *tx, struct gfsi_master_inode *inode)
{
    struct gfsi_master_edge_key name;
    struct gfsi_master_mark mark;
    uint8_t key[8];
    MDB_val lives;
    uint64_t id;
    int rc;

    if (is_unknown_to_origin(inode)) {
        return 0;
    }

    gfsi_master_edge_key(&name, inode->parent_id, inode->name.s, inode->name.len);
    rc = gfsi_master_view_hidden(tx, &name, &id);
    if (rc != 0) {
        return rc == GFS_ENOENT ? 0 : rc;
    }

    if (id == inode->id) {
        inode->flags &= ~(uint32_t)(GFSI_MOVED | GFSI_ABSENT);
        rc = gfsi_master_tx_settle(tx, &name);
    } else {
        gfsi_master_be64(key,
                         id); /* not its record: in an exchange, neither has its new name yet */
        rc = gfsi_master_view_get(tx, GFSI_T_INODE, key, sizeof(key), &lives);
        if (rc != GFS_ENOENT) {
            return rc;
        }

        rc = gfsi_master_view_mark(tx, id, &mark);
        if (rc != 0 ||
            ((mark.flags & GFSI_MARK_DIRECTORY) | (inode->flags & GFSI_DIRECTORY)) != 0) {
            return rc;
        }

        rc = take_over(tx, inode, &mark.expected);
    }

    rc = rc != 0 ? rc : gfsi_master_tx_unhide(tx, &name);
    return rc != 0 ? rc : gfsi_master_tx_unmark(tx, id);
}

int gfsi_master_tx_arrive(struct gfsi_master_view *tx, struct gfsi_master_inode *inode,
                          uint32_t done)
{
    const int rc = arrive(tx, inode);

    done |= (inode->flags & GFSI_ABSENT) == 0 ? GFSI_ORDER_IS_OVERWRITE : 0;
    return rc != 0 ? rc : gfsi_master_tx_order_change(tx, inode, done);
}

/* 1, or 0 if no upload or copy of the file is to come. */
static int file_takes_over(struct gfsi_master_view *tx, struct gfsi_master_inode *file,
                           const struct gfsi_master_expected *expected)
{
    char text[GFSI_INODE_TEXT_MAX];
    struct gfsi_master_mark mark;

    if ((file->flags & GFSI_ABSENT) == 0 || gfsi_master_is_removed(file)) {
        return 0;
    }

    int rc = gfsi_master_view_mark(tx, file->id, &mark);

    if (rc != 0 || (mark.flags & GFSI_MARK_KEPT) != 0) {
        return rc == GFS_ENOENT ? gfsi_master_view_failed(tx, MDB_CORRUPTED) : rc;
    }

    gfsi_master_inode_keep(file, text);
    rc = take_over(tx, file, expected);
    rc = rc != 0 ? rc : gfsi_master_tx_put_inode(tx, file);
    return rc != 0 ? rc : 1;
}

int gfsi_master_tx_leave_to_heir(struct gfsi_master_view *tx, uint64_t id,
                                 const struct gfsi_master_mark *removed)
{
    struct gfsi_master_inode heir;

    /* A delete that may have been sent has to end first, since it could arrive after the heir. */
    if (!tx->keeps_order || removed->at.len == 0 || removed->expected.deleting ||
        (removed->flags & (GFSI_MARK_DIRECTORY | GFSI_MARK_TREE)) != 0) {
        return 0;
    }

    int rc =
        gfsi_master_view_child(tx, gfsi_master_from_be64(removed->at.bytes),
                               (const char *)removed->at.bytes + 8, removed->at.len - 8, &heir);

    if (rc != 0 || (heir.flags & (GFSI_DIRECTORY | GFSI_SPECIAL)) != 0) {
        return rc == GFS_ENOENT ? 0 : rc;
    }

    rc = (heir.flags & GFSI_LINK) != 0
             ? gfsi_master_tx_link_takes_over(tx, heir.id, &removed->at, &removed->expected)
             : file_takes_over(tx, &heir, &removed->expected);
    if (rc != 1) {
        return rc;
    }

    rc = gfsi_master_tx_unhide(tx, &removed->at);
    rc = rc != 0 ? rc : gfsi_master_tx_unmark(tx, id);
    return rc != 0 ? rc : 1;
}

/* Whether the origin has something in a directory that readers don't see there, or a client may have made something there that
 * the journal lacks. 1 or 0. */
static int has_hidden(struct gfsi_master_view *tx, uint64_t dir)
{
    struct gfsi_master_delegation delegation;
    MDB_val key;
    MDB_val rec;
    int rc = gfsi_master_view_delegated(tx, dir, &delegation);

    if (rc != GFS_ENOENT) {
        return rc == 0 ? 1 : rc;
    }

    return gfsi_master_view_first_of(tx, GFSI_T_HIDDEN, dir, &key, &rec);
}

static bool has_mark(const struct gfsi_master_inode *inode)
{
    return (inode->flags & GFSI_MARKS) != 0 || is_unknown_to_origin(inode);
}

/* Whether the masters have changed the origin under the inode's name since then, or will. 1 or 0. */
static int has_changed(struct gfsi_master_view *tx, const struct gfsi_master_inode *inode,
                       uint64_t since)
{
    const int rc = gfsi_master_tx_believes(tx, inode->parent_id, inode->name, since);

    return rc < 0 ? rc : !rc;
}

/* A bucket has no directory between the delete of its last object and the upload of the next one. */
static int is_ahead_below(struct gfsi_master_view *tx, uint64_t dir, uint64_t since)
{
    struct gfsi_master_walk *walk = NULL;
    struct gfsi_master_inode at;
    const char *path;
    int rc = has_hidden(tx, dir);

    rc = rc != 0 ? rc : gfsi_master_walk_open(tx, dir, &walk);
    while (rc == 0 && (rc = gfsi_master_walk_next(walk, &at, &path)) == 1) {
        rc = has_mark(&at);
        rc = rc != 0 || !tx->all_upgraded ? rc : has_changed(tx, &at, since);
        rc = rc != 0 || (at.flags & GFSI_DIRECTORY) == 0 ? rc : has_hidden(tx, at.id);
    }

    gfsi_master_walk_close(walk);
    return rc == GFS_ENAMETOOLONG ? 1 : rc; /* renames can make paths too long to walk on */
}

int gfsi_master_tx_is_ahead(struct gfsi_master_view *tx, const struct gfsi_master_inode *inode,
                            uint64_t since)
{
    const int rc = has_mark(inode) ? 1 : has_changed(tx, inode, since);

    return rc != 0 || !tx->state.written || (inode->flags & GFSI_DIRECTORY) == 0
               ? rc
               : is_ahead_below(tx, inode->id, since);
}

int gfsi_master_view_next_todo(struct gfsi_master_view *view, struct gfsi_master_todo *at)
{
    uint8_t begin[24];
    MDB_val key;
    MDB_val rec;
    int rc;

    gfsi_master_be64(begin, at->mount_id);
    gfsi_master_be64(begin + 8, at->mark);
    gfsi_master_be64(begin + 16, at->inode_id + 1);
    rc = gfsi_master_view_seek(view, GFSI_T_TODO, begin, sizeof(begin), &key, &rec);
    if (rc != 1 || key.mv_size != sizeof(begin)) {
        return rc < 0 ? rc : 0;
    }

    at->mount_id = gfsi_master_from_be64(key.mv_data);
    at->mark = gfsi_master_from_be64((const uint8_t *)key.mv_data + 8);
    at->inode_id = gfsi_master_from_be64((const uint8_t *)key.mv_data + 16);
    return 1;
}
