/* Records of the namespace database: little-endian, fixed part first, then the strings. */
#include "namespace/ns_store_priv.h"

#include <endian.h>
#include <string.h>

#include <gfs/base/assert.h>
#include <gfs/base/hash.h>

#define STATE_FORMAT  UINT64_C(1)
#define STATE_WRITTEN UINT64_C(2) /* the same, and tables that the first versions did not have */
#define MOUNT_FIXED   20          /* bytes of a mount record before its strings */

/* Offsets of an inode record's fixed part. Behind the strings follow 8 bytes for each of these, if there is
 * something to say: the node, if that is not the id, and what the byte at AT_MORE names. */
enum {
    AT_ID = 0,
    AT_LENGTH = 8,
    AT_VERSION_ID = 16,
    AT_CHILDREN = 24,
    AT_LISTING = 32,
    AT_MTIME = 40,
    AT_CTIME = 48,
    AT_SYNCED = 56,
    AT_FLAGS = 64,
    AT_MODE = 68,
    AT_MOUNT = 72,
    AT_GRANULARITY = 76,
    AT_LISTED = 80,
    AT_SEEN = 84,
    AT_VERSION_LEN = 92,
    AT_OWNER_LEN = 93,
    AT_GROUP_LEN = 94,
    AT_MORE = 95,
};

/* A bit for each: atime; type and device, 32 bits each; links; nanoseconds of atime and mtime, the same. */
#define MORE_WORDS 4

static void put32(uint8_t *p, uint32_t v)
{
    v = htole32(v);
    memcpy(p, &v, sizeof(v));
}

static void put64(uint8_t *p, uint64_t v)
{
    put32(p, (uint32_t)v);
    put32(p + 4, (uint32_t)(v >> 32));
}

static uint32_t get32(const uint8_t *p)
{
    return (uint32_t)p[0] | (uint32_t)p[1] << 8 | (uint32_t)p[2] << 16 | (uint32_t)p[3] << 24;
}

static uint64_t get64(const uint8_t *p)
{
    return (uint64_t)get32(p) | (uint64_t)get32(p + 4) << 32;
}

void gfsi_master_be64(uint8_t out[8], uint64_t v)
{
    v = htobe64(v);
    memcpy(out, &v, sizeof(v));
}

uint64_t gfsi_master_from_be64(const uint8_t in[8])
{
    uint64_t v = 0;

    memcpy(&v, in, sizeof(v));
    return be64toh(v);
}

void gfsi_master_edge_key(struct gfsi_master_edge_key *key, uint64_t parent, const char *name,
                          size_t len)
{
    GFS_ASSERT_LE(len, (size_t)GFSI_NAME_MAX);
    gfsi_master_be64(key->bytes, parent);
    if (len > 0) {
        memcpy(key->bytes + 8, name, len);
    }

    key->len = 8 + len;
}

/* Returns what there is, in the order of the bits. */
static uint8_t put_more(const struct gfsi_master_inode *inode, uint8_t *at, size_t *len)
{
    const uint64_t words[MORE_WORDS] = {(uint64_t)inode->atime_ms,
                                        (uint64_t)inode->type << 32 | inode->device, inode->links,
                                        (uint64_t)inode->atime_ns << 32 | inode->mtime_ns};
    uint8_t more = 0;

    for (size_t i = 0; i < MORE_WORDS; i++) {
        if (words[i] != 0) {
            put64(at + *len, words[i]);
            *len += 8;
            more |= (uint8_t)(1u << i);
        }
    }

    return more;
}

static void get_more(struct gfsi_master_inode *inode, uint8_t more, const uint8_t *at)
{
    uint64_t words[MORE_WORDS] = {0};

    for (size_t i = 0; i < MORE_WORDS; i++) {
        if ((more & 1u << i) != 0) {
            words[i] = get64(at);
            at += 8;
        }
    }

    inode->atime_ms = (int64_t)words[0];
    inode->type = (uint32_t)(words[1] >> 32);
    inode->device = (uint32_t)words[1];
    inode->links = (uint32_t)words[2];
    inode->atime_ns = (uint32_t)(words[3] >> 32);
    inode->mtime_ns = (uint32_t)words[3];
}

size_t gfsi_master_inode_encode(const struct gfsi_master_inode *inode,
                                uint8_t rec[GFSI_INODE_REC_MAX])
{
    size_t at = GFSI_INODE_FIXED;
    const struct gfsi_master_str *strings[] = {&inode->version, &inode->owner, &inode->group};

    GFS_ASSERT_LE(inode->version.len, (size_t)GFSI_VERSION_MAX);
    GFS_ASSERT_LE(inode->owner.len, (size_t)GFSI_OWNER_MAX);
    GFS_ASSERT_LE(inode->group.len, (size_t)GFSI_OWNER_MAX);
    memset(rec, 0, GFSI_INODE_FIXED);
    put64(rec + AT_ID, inode->id);
    put64(rec + AT_LENGTH, inode->length);
    put64(rec + AT_VERSION_ID, inode->version_id);
    put64(rec + AT_CHILDREN, inode->child_count);
    put64(rec + AT_LISTING, inode->listing_id);
    put64(rec + AT_SEEN, inode->seen_id);
    put64(rec + AT_MTIME, (uint64_t)inode->mtime_ms);
    put64(rec + AT_CTIME, (uint64_t)inode->ctime_ms);
    put64(rec + AT_SYNCED, (uint64_t)inode->synced_ms);
    put32(rec + AT_FLAGS, inode->flags);
    put32(rec + AT_MODE, inode->mode);
    put32(rec + AT_MOUNT, inode->mount_id);
    put32(rec + AT_GRANULARITY, inode->mtime_granularity_ms);
    put32(rec + AT_LISTED, inode->listed_min);
    rec[AT_VERSION_LEN] = (uint8_t)inode->version.len;
    rec[AT_OWNER_LEN] = (uint8_t)inode->owner.len;
    rec[AT_GROUP_LEN] = (uint8_t)inode->group.len;

    for (size_t i = 0; i < 3; i++) {
        if (strings[i]->len > 0) {
            memcpy(rec + at, strings[i]->s, strings[i]->len);
            at += strings[i]->len;
        }
    }

    if (inode->node != inode->id) {
        put64(rec + at, inode->node);
        at += 8;
    }

    rec[AT_MORE] = put_more(inode, rec, &at);
    return at;
}

int gfsi_master_inode_decode(const MDB_val *key, const MDB_val *rec, struct gfsi_master_inode *out)
{
    const uint8_t *k = key->mv_data;
    const uint8_t *r = rec->mv_data;
    const char *text;
    size_t len;
    size_t more;

    if (key->mv_size < 8 || key->mv_size > GFSI_EDGE_KEY_MAX || rec->mv_size < GFSI_INODE_FIXED) {
        return GFS_EIO;
    }

    len = (size_t)GFSI_INODE_FIXED + r[AT_VERSION_LEN] + r[AT_OWNER_LEN] + r[AT_GROUP_LEN];
    more = 8 * (size_t)__builtin_popcount(r[AT_MORE]);
    if ((rec->mv_size != len + more && rec->mv_size != len + 8 + more) ||
        r[AT_MORE] >> MORE_WORDS != 0) {
        return GFS_EIO;
    }

    text = (const char *)r + GFSI_INODE_FIXED;
    *out = (struct gfsi_master_inode){
        .id = get64(r + AT_ID),
        .node = get64(rec->mv_size == len + more ? r + AT_ID : r + len),
        .parent_id = gfsi_master_from_be64(k),
        .length = get64(r + AT_LENGTH),
        .version_id = get64(r + AT_VERSION_ID),
        .child_count = get64(r + AT_CHILDREN),
        .listing_id = get64(r + AT_LISTING),
        .seen_id = get64(r + AT_SEEN),
        .mtime_ms = (int64_t)get64(r + AT_MTIME),
        .ctime_ms = (int64_t)get64(r + AT_CTIME),
        .synced_ms = (int64_t)get64(r + AT_SYNCED),
        .flags = get32(r + AT_FLAGS),
        .mode = get32(r + AT_MODE),
        .mount_id = get32(r + AT_MOUNT),
        .mtime_granularity_ms = get32(r + AT_GRANULARITY),
        .listed_min = get32(r + AT_LISTED),
        .name = {(const char *)k + 8, key->mv_size - 8},
        .version = {text, r[AT_VERSION_LEN]},
        .owner = {text + r[AT_VERSION_LEN], r[AT_OWNER_LEN]},
        .group = {text + r[AT_VERSION_LEN] + r[AT_OWNER_LEN], r[AT_GROUP_LEN]},
    };

    get_more(out, r[AT_MORE], r + rec->mv_size - more);
    return 0;
}

void gfsi_master_inode_keep(struct gfsi_master_inode *inode, char text[GFSI_INODE_TEXT_MAX])
{
    struct gfsi_master_str *strings[] = {&inode->name, &inode->version, &inode->owner,
                                         &inode->group};

    for (size_t i = 0; i < 4; i++) {
        if (strings[i]->len > 0) {
            memcpy(text, strings[i]->s, strings[i]->len);
        }

        strings[i]->s = text;
        text += strings[i]->len;
    }
}

/* Mount record: id, flags, number of properties as 32 bits each, inode id; then NUL-terminated
 * path, URI, key, value, key, value ... */
int gfsi_master_mount_encode(const Goosefs__V1__MountEntry *mount, uint32_t id, uint64_t inode_id,
                             struct gfs_buf *out)
{
    uint8_t head[MOUNT_FIXED];

    put32(head, id);
    put32(head + 4, (mount->read_only ? 1u : 0) | (mount->shared ? 2u : 0) |
                        (mount->writable ? 4u : 0) | (mount->for_all ? 8u : 0));
    put32(head + 8, (uint32_t)mount->n_properties);
    put64(head + 12, inode_id);
    gfs_buf_append(out, head, sizeof(head));
    gfs_buf_append(out, mount->path, strlen(mount->path) + 1);
    gfs_buf_append(out, mount->ufs_uri, strlen(mount->ufs_uri) + 1);
    for (size_t i = 0; i < mount->n_properties; i++) {
        const Goosefs__V1__MountEntry__PropertiesEntry *prop = mount->properties[i];

        gfs_buf_append(out, prop->key, strlen(prop->key) + 1);
        gfs_buf_append(out, prop->value, strlen(prop->value) + 1);
    }

    return out->error;
}

static const char *take_text(const char **p, const char *end)
{
    const char *s = *p;
    const char *nul = s < end ? memchr(s, 0, (size_t)(end - s)) : NULL;

    if (nul != NULL) {
        *p = nul + 1;
    }

    return nul == NULL ? NULL : s;
}

int gfsi_master_mount_decode(const MDB_val *rec, struct gfsi_master_mount *out)
{
    const uint8_t *r = rec->mv_data;
    const char *p = (const char *)r + MOUNT_FIXED;
    const char *end = (const char *)r + rec->mv_size;
    struct gfsi_master_mount mount;

    if (rec->mv_size < MOUNT_FIXED || get32(r + 8) > GFSI_PROPS_MAX) {
        return GFS_EIO;
    }

    mount = (struct gfsi_master_mount){
        .id = get32(r),
        .read_only = (get32(r + 4) & 1) != 0,
        .shared = (get32(r + 4) & 2) != 0,
        .writable = (get32(r + 4) & 5) == 4,
        .for_all = (get32(r + 4) & 13) == 12,
        .given_writable = (get32(r + 4) & 4) != 0,
        .given_for_all = (get32(r + 4) & 8) != 0,
        .inode_id = get64(r + 12),
        .n_props = get32(r + 8),
    };
    mount.path = take_text(&p, end);
    mount.uri = take_text(&p, end);
    mount.props = p;
    for (size_t i = 0; i < 2 * mount.n_props; i++) {
        if (take_text(&p, end) == NULL) {
            return GFS_EIO;
        }
    }

    if (mount.path == NULL || mount.uri == NULL) {
        return GFS_EIO;
    }

    *out = mount;
    return 0;
}

size_t gfsi_master_state_encode(const struct gfsi_master_state *st,
                                uint8_t rec[GFSI_STATE_REC_SIZE])
{
    memset(rec, 0, GFSI_STATE_REC_SIZE);
    put64(rec, st->written ? STATE_WRITTEN : STATE_FORMAT);
    put64(rec + 8, st->applied_index);
    put64(rec + 16, st->applied_term);
    put64(rec + 24, st->next_id);
    put64(rec + 32, st->next_mount_id);
    put64(rec + 40, st->next_op);
    put64(rec + 48, st->mounts_epoch);
    put64(rec + 56, st->ticket_key);
    put64(rec + 64, st->quota);
    put64(rec + 72, st->quota_used);
    put64(rec + 80, st->quota_wraps);
    return st->quota == 0         ? GFSI_STATE_REC_OLD
           : st->quota_wraps == 0 ? GFSI_STATE_REC_QUOTA
                                  : GFSI_STATE_REC_SIZE;
}

int gfsi_master_state_decode(const MDB_val *rec, struct gfsi_master_state *out)
{
    const uint8_t *r = rec->mv_data;

    if (rec->mv_size != GFSI_STATE_REC_SIZE && rec->mv_size != GFSI_STATE_REC_QUOTA &&
        rec->mv_size != GFSI_STATE_REC_OLD) {
        return GFS_ECORRUPT;
    }

    if (get64(r) != STATE_FORMAT && get64(r) != STATE_WRITTEN) {
        return GFS_EPRECONDITION;
    }

    *out = (struct gfsi_master_state){
        .applied_index = get64(r + 8),
        .applied_term = get64(r + 16),
        .next_id = get64(r + 24),
        .next_mount_id = get64(r + 32),
        .next_op = get64(r + 40),
        .mounts_epoch = get64(r + 48),
        .ticket_key = get64(r + 56),
        .written = get64(r) == STATE_WRITTEN,
    };

    if (rec->mv_size >= GFSI_STATE_REC_QUOTA) {
        out->quota = get64(r + 64);
        out->quota_used = get64(r + 72);
    }

    if (rec->mv_size == GFSI_STATE_REC_SIZE) {
        out->quota_wraps = get64(r + 80);
    }

    return 0;
}

/* FNV-1a, then the finaliser of MurmurHash3, because FNV's high bits mix badly. */
uint64_t gfsi_master_version_id(const char *version, size_t len, uint64_t length, uint64_t node)
{
    uint8_t tail[16];
    uint64_t h;

    put64(tail, length);
    put64(tail + 8, node);
    h = gfs_hash_bytes(gfs_hash_bytes(GFS_HASH_INIT, version, len), tail, node == 0 ? 8 : 16);
    h ^= h >> 33;
    h *= UINT64_C(0xff51afd7ed558ccd);
    h ^= h >> 33;
    h *= UINT64_C(0xc4ceb9fe1a85ec53);
    h ^= h >> 33;

    return h == 0 ? 1 : h;
}
