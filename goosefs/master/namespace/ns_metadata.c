/* The list of metadata that the origin lacks (metadata_priv.h). */
#include "namespace/metadata_priv.h"

#include <string.h>

#include "namespace/ns_store_priv.h"

#define PREFIX     "metadata/"
#define PREFIX_LEN (sizeof(PREFIX) - 1)
#define REC_SIZE   32

struct key {
    uint8_t bytes[PREFIX_LEN + 8 + GFSI_EDGE_KEY_MAX + 1];
    size_t len;
};

static struct key key_of(const struct gfsi_master_metadata *m)
{
    struct key key = {.len = PREFIX_LEN + 8};

    memcpy(key.bytes, PREFIX, PREFIX_LEN);
    gfsi_master_be64(key.bytes + PREFIX_LEN, m->inode_id);
    if (m->parent_id != 0) {
        gfsi_master_be64(key.bytes + key.len, m->parent_id);
        memcpy(key.bytes + key.len + 8, m->name, strlen(m->name));
        key.len += 8 + strlen(m->name);
    }

    return key;
}

/* `link` may be NULL. */
static struct gfsi_master_metadata name_of(uint64_t id, const uint8_t *link, size_t len)
{
    struct gfsi_master_metadata m = {.inode_id = id};

    if (len > 8) {
        m.parent_id = gfsi_master_from_be64(link);
        memcpy(m.name, link + 8, len - 8);
    }

    return m;
}

static int decode(struct gfsi_master_view *view, const MDB_val *rec, struct gfsi_master_metadata *m)
{
    const uint8_t *r = rec->mv_data;

    if (rec->mv_size != REC_SIZE) {
        return gfsi_master_view_failed(view, MDB_CORRUPTED);
    }

    m->index = gfsi_master_from_be64(r);
    m->first_index = gfsi_master_from_be64(r + 8);
    m->first_ms = (int64_t)gfsi_master_from_be64(r + 16);
    m->access = gfsi_master_from_be64(r + 24) != 0;
    return 0;
}

static int put(struct gfsi_master_view *tx, const struct gfsi_master_metadata *m)
{
    const struct key key = key_of(m);
    uint8_t rec[REC_SIZE];

    gfsi_master_be64(rec, m->index);
    gfsi_master_be64(rec + 8, m->first_index);
    gfsi_master_be64(rec + 16, (uint64_t)m->first_ms);
    gfsi_master_be64(rec + 24, m->access);
    return gfsi_master_tx_put(tx, GFSI_T_META, key.bytes, key.len, rec, sizeof(rec));
}

static int erase(struct gfsi_master_view *tx, const struct gfsi_master_metadata *m)
{
    const struct key key = key_of(m);
    const int rc = gfsi_master_tx_del(tx, GFSI_T_META, key.bytes, key.len);

    return rc == GFS_ENOENT ? 0 : rc;
}

/* ---- reading -------------------------------------------------------------------------------- */

int gfsi_master_view_metadata(struct gfsi_master_view *view, struct gfsi_master_metadata *at)
{
    const struct key key = key_of(at);
    MDB_val rec;
    const int rc = gfsi_master_view_get(view, GFSI_T_META, key.bytes, key.len, &rec);

    return rc != 0 ? rc : decode(view, &rec, at);
}

bool gfsi_master_view_link_is_saved(struct gfsi_master_view *view, uint64_t id,
                                    const struct gfsi_master_edge_key *name)
{
    struct gfsi_master_metadata unsaved = name_of(id, name->bytes, name->len);

    return gfsi_master_view_metadata(view, &unsaved) == GFS_ENOENT;
}

int gfsi_master_view_next_metadata(struct gfsi_master_view *view, struct gfsi_master_metadata *at)
{
    const struct key after = key_of(at); /* with a NUL behind it */
    MDB_val key;
    MDB_val rec;
    int rc = gfsi_master_view_seek(view, GFSI_T_META, after.bytes, after.len + 1, &key, &rec);

    if (rc != 1 || key.mv_size < PREFIX_LEN + 8 || memcmp(key.mv_data, PREFIX, PREFIX_LEN) != 0) {
        return rc < 0 ? rc : 0;
    }

    if (key.mv_size >= sizeof(after.bytes)) {
        return gfsi_master_view_failed(view, MDB_CORRUPTED);
    }

    const uint8_t *id = (const uint8_t *)key.mv_data + PREFIX_LEN;

    *at = name_of(gfsi_master_from_be64(id), id + 8, key.mv_size - PREFIX_LEN - 8);
    rc = decode(view, &rec, at);
    return rc != 0 ? rc : 1;
}

int gfsi_master_view_metadata_inode(struct gfsi_master_view *view,
                                    const struct gfsi_master_metadata *of,
                                    struct gfsi_master_inode *out)
{
    if (of->parent_id == 0) {
        return gfsi_master_view_inode(view, of->inode_id, out);
    }

    const int rc = gfsi_master_view_child(view, of->parent_id, of->name, strlen(of->name), out);

    return rc == 0 && (out->id != of->inode_id || (out->flags & GFSI_LINK) == 0) ? GFS_ENOENT : rc;
}

int gfsi_master_view_is_in_place(struct gfsi_master_view *view,
                                 const struct gfsi_master_inode *inode)
{
    struct gfsi_master_inode at = *inode;
    int rc = gfsi_master_view_hides(view, inode->parent_id, inode->name.s, inode->name.len);

    while (rc == 0 && (at.flags & (GFSI_MARKS | GFSI_MOUNT_POINT)) == 0) {
        rc = gfsi_master_view_inode(view, at.parent_id, &at);
    }

    return rc < 0 ? rc : rc == 0 && (at.flags & GFSI_MARKS) == 0;
}

/* ---- changes -------------------------------------------------------------------------------- */

static int note(struct gfsi_master_view *tx, struct gfsi_master_metadata m, bool access)
{
    const int rc = gfsi_master_view_metadata(tx, &m);

    if (rc == GFS_ENOENT) {
        m.first_index = tx->index;
        m.first_ms = tx->time_ms;
    } else if (rc != 0 || (m.index == tx->index && (m.access || !access))) {
        return rc;
    }

    m.index = tx->index;
    m.access |= access;
    return put(tx, &m);
}

int gfsi_master_tx_note_link(struct gfsi_master_view *tx, uint64_t id,
                             const struct gfsi_master_edge_key *name)
{
    return tx->tracks_metadata ? note(tx, name_of(id, name->bytes, name->len), true) : 0;
}

int gfsi_master_tx_note_links(struct gfsi_master_view *tx, uint64_t id)
{
    struct gfsi_master_edge_key name = {.len = 0};
    int rc = 0;

    while (tx->tracks_metadata && rc == 0 &&
           (rc = gfsi_master_view_next_link(tx, id, &name)) == 1) {
        rc = gfsi_master_tx_note_link(tx, id, &name);
    }

    return rc;
}

int gfsi_master_tx_note_attributes(struct gfsi_master_view *tx,
                                   const struct gfsi_master_inode *inode, bool access)
{
    const struct gfsi_master_metadata m = {.inode_id = inode->id};
    const bool has_links = inode->links > 0 && (inode->flags & GFSI_DIRECTORY) == 0;
    /* Its upload has not begun, and will have them. */
    const bool comes =
        (inode->flags & GFSI_WRITTEN) != 0 && (inode->flags & (GFSI_OPEN | GFSI_ABSENT)) != 0;

    if (!tx->tracks_metadata || comes || inode->mount_id == 0 ||
        (inode->flags & (GFSI_SPECIAL | GFSI_LOCAL)) != 0) {
        return 0;
    }

    const int rc = note(tx, m, access);

    return rc != 0 || !has_links ? rc : gfsi_master_tx_note_links(tx, m.inode_id);
}

int gfsi_master_tx_forget_metadata(struct gfsi_master_view *tx, uint64_t id,
                                   const struct gfsi_master_edge_key *link)
{
    const struct gfsi_master_metadata m =
        link != NULL ? name_of(id, link->bytes, link->len) : name_of(id, NULL, 0);

    return tx->tracks_metadata ? erase(tx, &m) : 0;
}

int gfsi_master_tx_metadata_saved(struct gfsi_master_view *tx,
                                  const Goosefs__V1__MetadataSaved *saved)
{
    struct gfsi_master_edge_key name;
    int rc = 0;

    gfsi_master_edge_key(&name, saved->directory_id, (const char *)saved->name.data,
                         saved->name.len);

    struct gfsi_master_metadata m =
        name_of(saved->inode_id, name.bytes, saved->link ? name.len : 0);

    if (saved->link && (saved->begins || *saved->version != '\0')) {
        rc = gfsi_master_tx_link_copied(tx, &name, saved);
    }

    if (rc < 0 || saved->begins) {
        return rc;
    }

    rc = saved->settles ? gfsi_master_tx_settle(tx, &name) : 0;
    rc = rc != 0 ? rc : gfsi_master_view_metadata(tx, &m);
    if (rc != 0) {
        return rc == GFS_ENOENT ? 0 : rc;
    }

    m.first_index = m.first_index > saved->index ? m.first_index : saved->index + 1;
    m.first_ms = tx->time_ms;
    rc = m.index <= saved->index ? erase(tx, &m) : put(tx, &m);
    return rc != 0 ? rc : 1;
}
