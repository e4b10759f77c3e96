#include <gfs/ticket/range.h>

#include <endian.h>
#include <string.h>

#include <gfs/base/err.h>
#include <gfs/base/hash.h>

#include "range_priv.h"
#include "ticket_priv.h"

#define MAGIC UINT32_C(0x33574647) /* "GFW3" */

/* Little-endian. A derived ticket continues with `struct derived`, and the path with its NUL. */
struct range {
    uint32_t magic;
    uint32_t mount_id;
    uint64_t key;
    uint64_t first_inode_id;
    uint64_t first_file_id;
    uint64_t session;
    uint64_t count;
    uint64_t group;
    uint64_t timeline;
    uint64_t index;
    uint64_t time_ms;
    uint8_t mac[GFSI_MAC_SIZE];
} __attribute__((packed));

struct derived {
    uint32_t n;
    uint8_t label[GFS_LABEL_SIZE];
} __attribute__((packed));

#define PATH_AT (sizeof(struct range) + sizeof(struct derived))

_Static_assert(sizeof(struct range) == GFS_RANGE_TICKET_SIZE, "range.h has the size");
_Static_assert(PATH_AT + GFS_TICKET_PATH_MAX <= GFS_TICKET_MAX, "every path has to fit");

void gfs_range_ticket_sign(const struct gfs_ticket_key *key, const struct gfs_range_ticket *ticket,
                           uint8_t out[GFS_RANGE_TICKET_SIZE])
{
    struct range range = {
        .magic = htole32(MAGIC),
        .mount_id = htole32(ticket->mount_id),
        .key = htole64(key->number),
        .first_inode_id = htole64(ticket->first_inode_id),
        .first_file_id = htole64(ticket->first_file_id),
        .session = htole64(ticket->session),
        .count = htole64(ticket->count),
        .group = htole64(ticket->group),
        .timeline = htole64(ticket->timeline),
        .index = htole64(ticket->index),
        .time_ms = htole64((uint64_t)ticket->time_ms),
    };

    gfsi_ticket_mac(key->key, (const uint8_t *)&range, offsetof(struct range, mac), range.mac);
    memcpy(out, &range, sizeof(range));
}

/* The only label that file `n` may have. A client can't claim that the journal knows, has closed or has released a file. */
static void make_label(const struct range *range, uint32_t n, const struct gfs_label *given,
                       const char *path, uint8_t out[GFS_LABEL_SIZE])
{
    const bool is_log = n + UINT64_C(1) == le64toh(range->count);
    const struct gfs_label label = {
        .group = le64toh(range->group),
        .timeline = le64toh(range->timeline),
        .index = le64toh(range->index),
        .time_ms = (int64_t)le64toh(range->time_ms),
        .parent_id = given->parent_id,
        .path_hash = gfs_hash_text(GFS_HASH_INIT, path),
        .mode = given->mode & 07777,
        .uid = given->uid,
        .gid = given->gid,
        .flags = is_log ? GFS_LABEL_LOG | GFS_LABEL_RELEASED : given->flags & GFS_LABEL_OWNED,
    };

    gfs_label_encode(&label, out);
}

int gfs_range_ticket_derive(const uint8_t *range, size_t len, uint32_t n,
                            const struct gfs_label *label, const char *path, uint8_t *out)
{
    const size_t path_size = strlen(path) + 1;
    struct derived derived = {.n = htole32(n)};
    struct range head;

    if (len != sizeof(head)) {
        return GFS_EPROTO;
    }
    memcpy(&head, range, sizeof(head));
    if (le32toh(head.magic) != MAGIC) {
        return GFS_EPROTO;
    }
    if (n >= le64toh(head.count) || path_size > GFS_TICKET_PATH_MAX) {
        return GFS_ERANGE;
    }

    make_label(&head, n, label, path, derived.label);
    memcpy(out, &head, sizeof(head));
    memcpy(out + sizeof(head), &derived, sizeof(derived));
    memcpy(out + PATH_AT, path, path_size);
    return (int)(PATH_AT + path_size);
}

int gfsi_range_ticket_parse(const uint8_t *data, size_t len, struct gfs_write_ticket *out,
                            uint64_t *key)
{
    uint8_t allowed[GFS_LABEL_SIZE];
    struct derived derived;
    struct range head;

    if (len <= PATH_AT || len > PATH_AT + GFS_TICKET_PATH_MAX) {
        return GFS_EPROTO;
    }
    memcpy(&head, data, sizeof(head));
    memcpy(&derived, data + sizeof(head), sizeof(derived));

    const char *path = (const char *)data + PATH_AT;
    const uint32_t n = le32toh(derived.n);
    if (le32toh(head.magic) != MAGIC || n >= le64toh(head.count) ||
        strnlen(path, len - PATH_AT) != len - PATH_AT - 1) {
        return GFS_EPROTO;
    }

    const struct gfs_label given = gfs_label_decode(derived.label, sizeof(derived.label));
    make_label(&head, n, &given, path, allowed);
    if (memcmp(allowed, derived.label, sizeof(allowed)) != 0) {
        return GFS_EPROTO;
    }

    *key = le64toh(head.key);
    *out = (struct gfs_write_ticket){
        .inode_id = le64toh(head.first_inode_id) + n,
        .file_id = le64toh(head.first_file_id) + n,
        .session = le64toh(head.session),
        .length_max = INT64_MAX,
        .mount_id = le32toh(head.mount_id),
        .path = path,
        .label = data + sizeof(head) + offsetof(struct derived, label),
    };
    return 0;
}
