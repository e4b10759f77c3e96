/* Further names of a file: hard links.
 *
 * A file has one first name, whose edge holds its record and under which the origin has its object. An edge
 * of a further name holds the file's id alone. `link` has these names by file, so that another one can take
 * the place of the first when that goes. The origin then follows as after a rename. Under each further name
 * the origin gets a copy (metadata_priv.h). Other tools see separate objects, so a name whose object they replace
 * leaves the file. */
#include "namespace/ns_store_priv.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include <gfs/base/assert.h>
#include <gfs/base/hash.h>
#include <gfs/base/str.h>

#include "namespace/metadata_priv.h"
#include "namespace/order_priv.h"

#define FILE_BYTES 8 /* of the id that an edge of a further name holds */

/* ---- reading -------------------------------------------------------------------------------- */

int gfsi_master_view_edge(struct gfsi_master_view *view, const MDB_val *key, const MDB_val *rec,
                          struct gfsi_master_inode *out)
{
    struct gfsi_master_inode inode;
    int rc;

    if (rec->mv_size != FILE_BYTES) {
        return gfsi_master_inode_decode(key, rec, out) == 0
                   ? 0
                   : gfsi_master_view_failed(view, MDB_CORRUPTED);
    }

    rc = gfsi_master_view_inode(view, gfsi_master_from_be64(rec->mv_data), &inode);
    if (rc != 0 || key->mv_size < 8) {
        return rc == GFS_EIO ? rc : gfsi_master_view_failed(view, MDB_CORRUPTED);
    }

    inode.flags |= GFSI_LINK;
    inode.parent_id = gfsi_master_from_be64(key->mv_data);
    inode.name = (struct gfsi_master_str){(const char *)key->mv_data + 8, key->mv_size - 8};
    *out = inode;
    return 0;
}

int gfsi_master_view_next_link_parent(struct gfsi_master_view *view, uint64_t id, uint64_t *parent)
{
    uint8_t begin[16];
    MDB_val key;
    MDB_val rec;
    int rc;

    gfsi_master_be64(begin, id);
    gfsi_master_be64(begin + 8, *parent + 1);
    rc = gfsi_master_view_seek(view, GFSI_T_LINK, begin, sizeof(begin), &key, &rec);
    if (rc != 1 || key.mv_size < 16 || memcmp(key.mv_data, begin, 8) != 0) {
        return rc < 0 ? rc : 0;
    }

    *parent = gfsi_master_from_be64((const uint8_t *)key.mv_data + 8);
    return 1;
}

/* ---- one name ------------------------------------------------------------------------------- */

struct link_key {
    uint8_t bytes[8 + GFSI_EDGE_KEY_MAX + 1];
    size_t len;
};

static void link_key(struct link_key *key, uint64_t id, const struct gfsi_master_edge_key *name)
{
    gfsi_master_be64(key->bytes, id);
    memcpy(key->bytes + 8, name->bytes, name->len);
    key->len = 8 + name->len;
}

int gfsi_master_tx_put_link(struct gfsi_master_view *tx, uint64_t id,
                            const struct gfsi_master_edge_key *name)
{
    struct link_key key;
    uint8_t file[FILE_BYTES];
    int rc;

    link_key(&key, id, name);
    gfsi_master_be64(file, id);
    rc = gfsi_master_tx_put(tx, GFSI_T_EDGE, name->bytes, name->len, file, sizeof(file));
    rc = rc != 0 ? rc : gfsi_master_tx_put(tx, GFSI_T_LINK, key.bytes, key.len, "", 0);
    return rc != 0 ? rc : gfsi_master_tx_note_link(tx, id, name);
}

int gfsi_master_tx_del_link(struct gfsi_master_view *tx, uint64_t id,
                            const struct gfsi_master_edge_key *name)
{
    struct link_key key;
    int rc;

    link_key(&key, id, name);
    rc = gfsi_master_tx_del(tx, GFSI_T_EDGE, name->bytes, name->len);
    rc = rc != 0 ? rc : gfsi_master_tx_del(tx, GFSI_T_LINK, key.bytes, key.len);
    rc = rc != 0 ? rc : gfsi_master_tx_forget_metadata(tx, id, name);
    return rc == GFS_ENOENT ? gfsi_master_view_failed(tx, MDB_CORRUPTED) : rc;
}

int gfsi_master_view_next_link(struct gfsi_master_view *view, uint64_t id,
                               struct gfsi_master_edge_key *name)
{
    struct link_key after;
    MDB_val key;
    MDB_val rec;

    link_key(&after, id, name);
    after.bytes[after.len] = 0;

    const int rc = gfsi_master_view_seek(view, GFSI_T_LINK, after.bytes, after.len + 1, &key, &rec);

    if (rc != 1 || key.mv_size < 8 || memcmp(key.mv_data, after.bytes, 8) != 0) {
        return rc < 0 ? rc : 0;
    }

    if (key.mv_size < 16 || key.mv_size > 8 + GFSI_EDGE_KEY_MAX) {
        return gfsi_master_view_failed(view, MDB_CORRUPTED);
    }

    name->len = key.mv_size - 8;
    memcpy(name->bytes, (const uint8_t *)key.mv_data + 8, name->len);
    return 1;
}

/* A further name of a file, the first in the order of their keys. 1, or 0 if there is none. */
static int find_link(struct gfsi_master_view *tx, uint64_t id, struct gfsi_master_edge_key *out)
{
    out->len = 0;
    return gfsi_master_view_next_link(tx, id, out);
}

int gfsi_master_tx_count_links(struct gfsi_master_view *tx, uint64_t id, int delta, int64_t time_ms)
{
    struct gfsi_master_inode inode;
    int rc = gfsi_master_view_inode(tx, id, &inode);

    if (rc != 0) {
        return rc == GFS_ENOENT ? gfsi_master_view_failed(tx, MDB_CORRUPTED) : rc;
    }

    inode.links = (uint32_t)((int64_t)inode.links + delta);
    inode.ctime_ms = time_ms != 0 ? time_ms : inode.ctime_ms;
    return gfsi_master_tx_put_inode(tx, &inode);
}

/* ---- its object at the origin --------------------------------------------------------------- */

/* NODATA: the name has none. NOENT: there is no such name. */
static int get_object(struct gfsi_master_view *view, uint64_t id,
                      const struct gfsi_master_edge_key *name, struct gfsi_master_link_object *out)
{
    struct link_key key;
    MDB_val rec;

    link_key(&key, id, name);

    const int rc = gfsi_master_view_get(view, GFSI_T_LINK, key.bytes, key.len, &rec);

    if (rc != 0 || rec.mv_size == 0) {
        return rc != 0 ? rc : GFS_ENODATA;
    }

    if (rec.mv_size < 8 || rec.mv_size > 8 + GFSI_VERSION_MAX) {
        return gfsi_master_view_failed(view, MDB_CORRUPTED);
    }

    *out = (struct gfsi_master_link_object){.version_id = gfsi_master_from_be64(rec.mv_data)};
    memcpy(out->version, (const uint8_t *)rec.mv_data + 8, rec.mv_size - 8);
    return 0;
}

/* As next_any_link's *out_lacks. 1 or 0. */
static int lacks_object(struct gfsi_master_view *view, uint64_t id,
                        const struct gfsi_master_edge_key *name)
{
    struct gfsi_master_link_object object;
    struct gfsi_master_inode inode;
    struct gfsi_master_mount mount;
    int rc = get_object(view, id, name, &object);

    if (rc != GFS_ENODATA || !gfsi_master_view_link_is_saved(view, id, name)) {
        return rc == GFS_ENODATA ? 0 : rc;
    }

    rc = gfsi_master_view_inode(view, id, &inode);
    if (rc != 0 || inode.mount_id == 0 || (inode.flags & (GFSI_SPECIAL | GFSI_LOCAL)) != 0) {
        return rc;
    }

    rc = gfsi_master_view_mount(view, inode.mount_id, &mount);
    return rc != 0 ? (rc == GFS_ENOENT ? 0 : rc) : mount.writable && !mount.read_only;
}

int gfsi_master_view_next_any_link(struct gfsi_master_view *view, struct gfsi_master_metadata *at,
                                   bool *out_lacks)
{
    struct gfsi_master_edge_key name;
    struct link_key after;
    MDB_val key;
    MDB_val rec;

    gfsi_master_edge_key(&name, at->parent_id, at->name, strlen(at->name));
    link_key(&after, at->inode_id, &name);
    after.bytes[after.len] = 0;

    int rc = gfsi_master_view_seek(view, GFSI_T_LINK, after.bytes, after.len + 1, &key, &rec);

    if (rc != 1 || key.mv_size <= 16 || key.mv_size > 16 + GFSI_NAME_MAX) {
        return rc != 1 ? rc : gfsi_master_view_failed(view, MDB_CORRUPTED);
    }

    const uint8_t *bytes = key.mv_data;

    *at = (struct gfsi_master_metadata){.inode_id = gfsi_master_from_be64(bytes),
                                        .parent_id = gfsi_master_from_be64(bytes + 8)};
    memcpy(at->name, bytes + 16, key.mv_size - 16);
    gfsi_master_edge_key(&name, at->parent_id, at->name, key.mv_size - 16);
    rc = lacks_object(view, at->inode_id, &name);
    *out_lacks = rc == 1;
    return rc < 0 ? rc : 1;
}

/* Returns 1. */
static int put_object(struct gfsi_master_view *tx, uint64_t id,
                      const struct gfsi_master_edge_key *name, uint64_t version_id,
                      const char *version)
{
    uint8_t rec[8 + GFSI_VERSION_MAX + 1];
    struct link_key key;

    link_key(&key, id, name);
    gfsi_master_be64(rec, version_id);
    memcpy(rec + 8, version, strlen(version) + 1);

    const int rc =
        gfsi_master_tx_put(tx, GFSI_T_LINK, key.bytes, key.len, rec, 8 + strlen(version));

    return rc != 0 ? rc : 1;
}

int gfsi_master_view_link_object(struct gfsi_master_view *view,
                                 const struct gfsi_master_inode *link,
                                 struct gfsi_master_link_object *out)
{
    struct gfsi_master_edge_key name;

    gfsi_master_edge_key(&name, link->parent_id, link->name.s, link->name.len);

    const int rc = get_object(view, link->id, &name, out);

    return rc == GFS_ENODATA ? GFS_ENOENT : rc;
}

int gfsi_master_tx_link_takes_over(struct gfsi_master_view *tx, uint64_t id,
                                   const struct gfsi_master_edge_key *name,
                                   const struct gfsi_master_expected *expected)
{
    struct gfsi_master_link_object object;
    int rc = get_object(tx, id, name, &object);

    if (rc != GFS_ENODATA || !expected->known || *expected->version == '\0' ||
        expected->n_writes > 0) {
        return rc == GFS_EIO ? rc : 0;
    }

    rc = gfsi_master_tx_note_link(tx, id, name);
    return rc != 0 ? rc : put_object(tx, id, name, GFSI_LINK_OTHER_BYTES, expected->version);
}

/* The origin has refused the copy for good. The bytes of a removed file must not pass for those of the link. Returns 1. */
static int give_up_takeover(struct gfsi_master_view *tx, uint64_t id,
                            const struct gfsi_master_edge_key *name, const char *version)
{
    struct gfsi_master_expected expected = {.known = true, .deleting = true};
    struct gfsi_master_inode file;
    int rc = gfsi_master_view_inode(tx, id, &file);

    gfs_str_copy(expected.version, sizeof(expected.version), version);
    rc = rc != 0 ? rc : gfsi_master_tx_discard(tx, name, file.mount_id, &expected, false);
    return rc != 0 ? rc : put_object(tx, id, name, 0, GFSI_LINK_NO_OBJECT);
}

int gfsi_master_tx_link_copied(struct gfsi_master_view *tx, const struct gfsi_master_edge_key *name,
                               const Goosefs__V1__MetadataSaved *saved)
{
    struct gfsi_master_link_object object;
    uint64_t hidden;
    int rc = get_object(tx, saved->inode_id, name, &object);

    /* A name that was removed and made again since the step began has to wait for the delete. */
    if (rc == GFS_ENODATA && saved->begins) {
        rc = gfsi_master_view_hidden(tx, name, &hidden);
        rc = rc == GFS_ENOENT ? 0 : rc == 0 ? GFS_ENODATA : rc;
    }

    if (rc != 0) {
        return rc == GFS_ENOENT || rc == GFS_ENODATA ? 0 : rc;
    }

    if (!saved->begins && saved->index != 0 && saved->version_id == GFSI_LINK_OTHER_BYTES) {
        return give_up_takeover(tx, saved->inode_id, name, saved->version);
    }

    return put_object(tx, saved->inode_id, name, saved->version_id,
                      saved->begins ? "" : saved->version);
}

int gfsi_master_tx_link_moved(struct gfsi_master_view *tx, const struct gfsi_master_inode *link,
                              const char *former, const char *version)
{
    struct gfsi_master_link_object object;
    struct gfsi_master_edge_key name;

    gfsi_master_edge_key(&name, link->parent_id, link->name.s, link->name.len);

    const int rc = gfsi_master_view_link_object(tx, link, &object);

    if (rc != 0 || strcmp(object.version, former) != 0) {
        return rc == GFS_ENOENT ? 0 : rc;
    }

    return put_object(tx, link->id, &name, object.version_id, version);
}

uint64_t gfsi_master_link_series(uint64_t id, const struct gfsi_master_link_object *object)
{
    return gfsi_master_version_id(object->version, strlen(object->version), id, object->version_id);
}

/* Its id is none of the counter's, which has to be the same on masters that know nothing of the object. Beside such masters the
 * object stays: a hidden name decides whether later entries take an id. */
static int discard_object(struct gfsi_master_view *tx, uint64_t id, uint32_t mount_id,
                          const struct gfsi_master_edge_key *name)
{
    struct gfsi_master_mark mark = {.mount_id = mount_id, .at = *name};
    struct gfsi_master_link_object object;
    uint64_t hash = gfs_hash_bytes(GFS_HASH_INIT, name->bytes, name->len);
    uint8_t index[8];
    const int rc = tx->splits_links ? get_object(tx, id, name, &object) : GFS_ENOENT;

    if (rc != 0) {
        return rc == GFS_ENOENT || rc == GFS_ENODATA ? 0 : rc;
    }

    /* After a downgrade the name may have been left and taken again. */
    const int hidden = gfsi_master_view_hidden(tx, name, &id);

    if (hidden != GFS_ENOENT) {
        return hidden;
    }

    gfsi_master_be64(index, tx->index);
    hash = gfs_hash_bytes(hash, index, sizeof(index));
    mark.expected.known = *object.version != '\0';
    mark.expected.series =
        gfsi_master_view_link_is_saved(tx, id, name) ? gfsi_master_link_series(id, &object) : 0;
    gfs_str_copy(mark.expected.version, sizeof(mark.expected.version),
                 strcmp(object.version, GFSI_LINK_NO_OBJECT) == 0 ? "" : object.version);
    id = GFSI_LINK_OBJECT_IDS + hash % GFSI_LINK_OBJECT_IDS;

    const int hid = gfsi_master_tx_hide(tx, id, &mark);

    return hid != 0 ? hid : gfsi_master_tx_order_delete(tx, id, mount_id, 0);
}

int gfsi_master_tx_leave_link(struct gfsi_master_view *tx, const struct gfsi_master_inode *link)
{
    struct gfsi_master_edge_key name;

    gfsi_master_edge_key(&name, link->parent_id, link->name.s, link->name.len);
    return discard_object(tx, link->id, link->mount_id, &name);
}

/* ---- names that go -------------------------------------------------------------------------- */

int gfsi_master_tx_forget_links(struct gfsi_master_view *tx, uint64_t id)
{
    struct gfsi_master_edge_key name;
    int rc;

    while ((rc = find_link(tx, id, &name)) == 1) {
        rc = gfsi_master_tx_del_link(tx, id, &name);
        rc = rc != 0 ? rc : gfsi_master_tx_count(tx, gfsi_master_from_be64(name.bytes), -1);
        if (rc != 0) {
            return rc;
        }
    }

    return rc;
}

/* A time to live was given to the first name, and must not delete its successor. */
static int end_ttl(struct gfsi_master_view *tx, uint64_t id)
{
    char key[32];
    const int len = snprintf(key, sizeof(key), GFSI_TTL_PREFIX GFSI_POLICY_ID, id);
    const int rc = tx->all_upgraded ? gfsi_master_tx_del(tx, GFSI_T_SETTING, key, (size_t)len) : 0;

    return rc == GFS_ENOENT ? 0 : rc;
}

/* The first name goes: another one takes its place. */
static int hand_over(struct gfsi_master_view *tx, struct gfsi_master_inode *inode, int64_t time_ms)
{
    struct gfsi_master_edge_key name;
    int rc = find_link(tx, inode->id, &name);

    if (rc != 1) {
        return rc == 0 ? gfsi_master_view_failed(tx, MDB_CORRUPTED) : rc;
    }

    rc = gfsi_master_tx_leave(tx, inode, false);
    rc = rc != 0 ? rc : gfsi_master_tx_cut(tx, inode);
    rc = rc != 0 ? rc : discard_object(tx, inode->id, inode->mount_id, &name);
    rc = rc != 0 ? rc : gfsi_master_tx_del_link(tx, inode->id, &name);
    rc = rc != 0 ? rc : end_ttl(tx, inode->id);
    if (rc != 0) {
        return rc;
    }

    inode->links--;
    inode->ctime_ms = time_ms;
    inode->parent_id = gfsi_master_from_be64(name.bytes);
    inode->name = (struct gfsi_master_str){(const char *)name.bytes + 8, name.len - 8};
    rc = gfsi_master_tx_arrive(tx, inode, GFSI_ORDER_IS_NAMED | GFSI_ORDER_IS_LINKED);
    rc = rc != 0 ? rc : gfsi_master_tx_paste(tx, inode);
    inode->name = (struct gfsi_master_str){"", 0};
    return rc;
}

int gfsi_master_tx_remove_name(struct gfsi_master_view *tx, struct gfsi_master_inode *inode,
                               int64_t time_ms)
{
    int rc;

    if ((inode->flags & GFSI_LINK) != 0) {
        rc = gfsi_master_tx_leave_link(tx, inode);
        rc = rc != 0 ? rc : gfsi_master_tx_cut(tx, inode);
        return rc != 0 ? rc : gfsi_master_tx_count_links(tx, inode->id, -1, time_ms);
    }

    if (inode->links > 0 && (inode->flags & GFSI_DIRECTORY) == 0) {
        return hand_over(tx, inode, time_ms);
    }

    rc = gfsi_master_tx_leave(tx, inode, true);
    return rc != 0 ? rc : gfsi_master_tx_remove(tx, inode);
}

int gfsi_master_tx_drop_link(struct gfsi_master_view *tx, const struct gfsi_master_inode *inode)
{
    int rc = gfsi_master_tx_cut(tx, inode);

    return rc != 0 ? rc : gfsi_master_tx_count_links(tx, inode->id, -1, 0);
}

/* ---- names that other tools change ---------------------------------------------------------- */

bool gfsi_master_view_link_is_replaced(struct gfsi_master_view *view,
                                       const struct gfsi_master_inode *link, const char *version)
{
    struct gfsi_master_link_object object;
    struct gfsi_master_edge_key name;

    if ((link->flags & (GFSI_LINK | GFSI_MARKS)) != GFSI_LINK) {
        return false;
    }

    gfsi_master_edge_key(&name, link->parent_id, link->name.s, link->name.len);
    return get_object(view, link->id, &name, &object) == 0 && *object.version != '\0' &&
           strcmp(object.version, version) != 0 &&
           gfsi_master_view_link_is_saved(view, link->id, &name);
}

/* A further name whose object has the file's present bytes. 1, or 0 if there is none. */
static int find_copied(struct gfsi_master_view *tx, const struct gfsi_master_inode *inode,
                       struct gfsi_master_edge_key *name, struct gfsi_master_link_object *object)
{
    int rc;

    name->len = 0;
    while ((rc = gfsi_master_view_next_link(tx, inode->id, name)) == 1) {
        rc = get_object(tx, inode->id, name, object);
        if (rc != 0 && rc != GFS_ENODATA) {
            return rc;
        }

        if (rc == 0 && *object->version != '\0' && object->version_id == inode->version_id) {
            return 1;
        }
    }

    return rc;
}

int gfsi_master_tx_split_first(struct gfsi_master_view *tx, const struct gfsi_master_inode *inode)
{
    struct gfsi_master_inode file = *inode;
    struct gfsi_master_link_object object;
    struct gfsi_master_edge_key name;
    char text[GFSI_INODE_TEXT_MAX];

    if (!tx->splits_links || file.links == 0 ||
        (file.flags & (GFSI_DIRECTORY | GFSI_LINK | GFSI_MARKS)) != 0) {
        return 0;
    }

    gfsi_master_inode_keep(&file, text);

    int rc = find_copied(tx, &file, &name, &object);

    if (rc != 1) {
        return rc;
    }

    rc = gfsi_master_tx_cut(tx, &file);
    rc = rc != 0 ? rc : gfsi_master_tx_del_link(tx, file.id, &name);
    rc = rc != 0 ? rc : end_ttl(tx, file.id);
    file.links--;
    file.flags |= GFSI_VERSION_EXACT;
    file.version = (struct gfsi_master_str){object.version, strlen(object.version)};
    file.parent_id = gfsi_master_from_be64(name.bytes);
    file.name = (struct gfsi_master_str){(const char *)name.bytes + 8, name.len - 8};
    rc = rc != 0 ? rc : gfsi_master_tx_paste(tx, &file);
    rc = rc != 0 ? rc : gfsi_master_tx_settle(tx, &name); /* a listing may have passed the name */
    return rc != 0 ? rc : 1;
}

/* ---- new names ------------------------------------------------------------------------------ */

int64_t gfsi_master_apply_link(struct gfsi_master_view *tx, const Goosefs__V1__LinkEntry *entry)
{
    struct gfsi_master_inode inode;
    struct gfsi_master_inode dir;
    struct gfsi_master_inode found;
    struct gfsi_master_edge_key name;
    int rc = gfsi_master_view_inode(tx, entry->inode_id, &inode);
    uint64_t id = rc == 0 ? inode.id : 0;

    rc = rc != 0 ? rc
                 : gfsi_master_tx_check_new_name(tx, entry->to_parent_id, &entry->to_name, &dir);
    if (rc != 0) {
        return rc;
    }

    if ((inode.flags & GFSI_DIRECTORY) != 0 || inode.links >= GFSI_LINKS_MAX) {
        return inode.links >= GFSI_LINKS_MAX ? GFS_ERANGE : GFS_EPERM;
    }

    if (inode.mount_id != dir.mount_id) {
        return GFS_EXDEV;
    }

    rc = gfsi_master_view_child(tx, dir.id, (const char *)entry->to_name.data, entry->to_name.len,
                                &found);
    if (rc != GFS_ENOENT) {
        return rc == 0 ? GFS_EEXIST : rc;
    }

    gfsi_master_edge_key(&name, dir.id, (const char *)entry->to_name.data, entry->to_name.len);
    rc = gfsi_master_tx_put_link(tx, id, &name);
    rc = rc != 0 ? rc : gfsi_master_tx_count_links(tx, id, 1, entry->time_ms);
    rc = rc != 0 ? rc : gfsi_master_tx_touch(tx, entry->to_parent_id, 1, entry->time_ms);
    return rc != 0 ? rc : (int64_t)id;
}
