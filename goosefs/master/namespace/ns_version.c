/* Exact versions of files, and the keys that sign read tickets. */
#include "namespace/ns_store_priv.h"

#include <string.h>

#include <gfs/base/str.h>

#define KEYS "ticket-keys"

/* ---- pins ----------------------------------------------------------------------------------- */

static int pin(struct gfsi_master_view *tx, const Goosefs__V1__PinVersionsEntry__Pin *pin)
{
    struct gfsi_master_inode inode;
    int rc = gfsi_master_view_inode(tx, pin->inode_id, &inode);

    if (rc != 0) {
        return rc == GFS_ENOENT ? 0 : rc;
    }

    if ((inode.flags & (GFSI_DIRECTORY | GFSI_WRITTEN)) != 0 ||
        ((inode.flags & GFSI_VERSION_EXACT) != 0 && !pin->copied) ||
        inode.version_id != pin->version_id) {
        return 0;
    }

    inode.flags |= GFSI_VERSION_EXACT;
    inode.version = (struct gfsi_master_str){pin->version, strlen(pin->version)};
    rc = gfsi_master_tx_put_inode(tx, &inode);
    return rc != 0 ? rc : 1;
}

int gfsi_master_view_at_origin(struct gfsi_master_view *view, uint64_t dir, const char *name,
                               size_t len, uint64_t *out_id)
{
    struct gfsi_master_edge_key key;
    struct gfsi_master_inode inode;
    int rc;

    gfsi_master_edge_key(&key, dir, name, len);
    rc = gfsi_master_view_hidden(view, &key, out_id);
    if (rc != GFS_ENOENT) {
        return rc;
    }

    rc = gfsi_master_view_child(view, dir, name, len, &inode);
    *out_id = inode.id;
    return rc != 0 ? rc : (inode.flags & GFSI_ABSENT) != 0 ? GFS_ENOENT : 0;
}

/* What is to be replaced or deleted there has the new version, too. */
static int expect_copy(struct gfsi_master_view *tx, uint64_t id,
                       const Goosefs__V1__PinVersionsEntry__Pin *pin)
{
    struct gfsi_master_mark mark;
    int rc = gfsi_master_view_mark(tx, id, &mark);

    if (rc != 0 || !mark.expected.known || strcmp(mark.expected.version, pin->former) != 0) {
        return rc == GFS_ENOENT ? 0 : rc;
    }

    gfs_str_copy(mark.expected.version, sizeof(mark.expected.version), pin->version);
    rc = gfsi_master_tx_amend(tx, id, &mark);
    return rc != 0 ? rc : 1;
}

static int pin_copy(struct gfsi_master_view *tx, const Goosefs__V1__PinVersionsEntry__Pin *pin)
{
    struct gfsi_master_inode inode;
    const char *name = (const char *)pin->name.data;
    uint64_t id;
    int rc = tx->tracks_metadata
                 ? gfsi_master_view_child(tx, pin->directory_id, name, pin->name.len, &inode)
                 : GFS_ENOENT;

    if (rc == 0 && (inode.flags & GFSI_LINK) != 0 &&
        gfsi_master_view_hides(tx, pin->directory_id, name, pin->name.len) == 0) {
        return gfsi_master_tx_link_moved(tx, &inode, pin->former, pin->version);
    }

    rc = gfsi_master_view_at_origin(tx, pin->directory_id, name, pin->name.len, &id);
    if (rc != 0) {
        return rc == GFS_ENOENT ? 0 : rc;
    }

    /* A file that was renamed to this name has yet to replace the object. A master of c1dc7b61 takes the object for that file's. */
    const bool left = !tx->splits_links ||
                      gfsi_master_view_hides(tx, pin->directory_id, name, pin->name.len) == 1;

    rc = gfsi_master_view_inode(tx, id, &inode);
    if (rc == GFS_ENOENT ||
        (rc == 0 && (inode.flags & (left ? GFSI_WRITTEN : GFSI_WRITTEN | GFSI_MOVED)) != 0)) {
        return expect_copy(tx, id, pin);
    }

    if (rc != 0 || (inode.flags & (GFSI_DIRECTORY | GFSI_VERSION_EXACT)) != GFSI_VERSION_EXACT ||
        inode.version.len != strlen(pin->former) ||
        memcmp(inode.version.s, pin->former, inode.version.len) != 0) {
        return rc;
    }

    inode.version = (struct gfsi_master_str){pin->version, strlen(pin->version)};
    rc = gfsi_master_tx_put_inode(tx, &inode);
    return rc != 0 ? rc : 1;
}

/* Returns how many were recorded. Who proposed one looks at the inode afterwards. */
int64_t gfsi_master_apply_pin_versions(struct gfsi_master_view *tx,
                                       const Goosefs__V1__PinVersionsEntry *entry)
{
    int64_t n = 0;

    for (size_t i = 0; i < entry->n_pins; i++) {
        int rc =
            entry->pins[i]->name.len > 0 ? pin_copy(tx, entry->pins[i]) : pin(tx, entry->pins[i]);

        if (rc < 0) {
            return rc;
        }

        n += rc;
    }

    for (size_t i = 0; i < entry->n_unsaved_links; i++) {
        const int rc = gfsi_master_tx_note_links(tx, entry->unsaved_links[i]);

        if (rc < 0) {
            return rc;
        }
    }

    const int saved = entry->saved != NULL ? gfsi_master_tx_metadata_saved(tx, entry->saved) : 0;

    return saved < 0 ? saved : n + saved;
}

/* ---- ticket keys ---------------------------------------------------------------------------- */

int gfsi_master_view_ticket_keys(struct gfsi_master_view *view,
                                 struct gfsi_master_ticket_key out[GFSI_TICKET_KEYS])
{
    const size_t size = 16 + GFSI_TICKET_KEY_SIZE;
    MDB_val rec;
    int rc = gfsi_master_view_get(view, GFSI_T_META, KEYS, strlen(KEYS), &rec);

    if (rc != 0) {
        return rc == GFS_ENOENT ? 0 : rc;
    }

    if (rec.mv_size % size != 0 || rec.mv_size / size > GFSI_TICKET_KEYS) {
        return gfsi_master_view_failed(view, MDB_CORRUPTED);
    }

    for (size_t i = 0; i < rec.mv_size / size; i++) {
        const uint8_t *r = (const uint8_t *)rec.mv_data + i * size;

        out[i].number = gfsi_master_from_be64(r);
        out[i].time_ms = (int64_t)gfsi_master_from_be64(r + 8);
        memcpy(out[i].key, r + 16, GFSI_TICKET_KEY_SIZE);
    }

    return (int)(rec.mv_size / size);
}

int64_t gfsi_master_apply_ticket_key(struct gfsi_master_view *tx,
                                     const Goosefs__V1__TicketKeyEntry *entry)
{
    struct gfsi_master_ticket_key keys[1 + GFSI_TICKET_KEYS];
    uint8_t rec[GFSI_TICKET_KEYS * (16 + GFSI_TICKET_KEY_SIZE)];
    size_t at = 0;
    int n = gfsi_master_view_ticket_keys(tx, keys + 1);
    int rc;

    if (n < 0) {
        return n;
    }

    keys[0] = (struct gfsi_master_ticket_key){tx->state.ticket_key + 1, entry->time_ms, {0}};
    memcpy(keys[0].key, entry->key.data, GFSI_TICKET_KEY_SIZE);
    for (int i = 0; i < n + 1 && i < GFSI_TICKET_KEYS; i++) {
        gfsi_master_be64(rec + at, keys[i].number);
        gfsi_master_be64(rec + at + 8, (uint64_t)keys[i].time_ms);
        memcpy(rec + at + 16, keys[i].key, GFSI_TICKET_KEY_SIZE);
        at += 16 + GFSI_TICKET_KEY_SIZE;
    }

    rc = gfsi_master_tx_put(tx, GFSI_T_META, KEYS, strlen(KEYS), rec, at);
    if (rc != 0) {
        return rc;
    }

    return (int64_t)++tx->state.ticket_key;
}
