#include <gfs/ticket/ticket.h>

#include <endian.h>
#include <string.h>

/* The functions below the EVP layer: 0.6 us for a ticket instead of 4, which every look-up pays. */
#define OPENSSL_API_COMPAT 10100
#include <openssl/crypto.h>
#include <openssl/sha.h>

#include <gfs/base/err.h>
#include <gfs/ticket/label.h>

#include "range_priv.h"
#include "ticket_priv.h"

#define MAGIC       UINT32_C(0x31544647) /* "GFT1" */
#define MAGIC_WRITE UINT32_C(0x31574647) /* "GFW1" */
#define MAGIC_LABEL UINT32_C(0x32574647) /* "GFW2": a write ticket with a label behind its path */
#define MAC_SIZE    GFSI_MAC_SIZE
#define EXACT       1u
#define SETTLED     2u
#define WARM        4u

/* Little-endian. Behind it: path and version, each with its NUL, and the signature of all before. */
struct fixed {
    uint32_t magic;
    uint32_t mount_id;
    uint64_t key;
    uint64_t inode_id;
    uint64_t version_id;
    uint64_t length;
    uint32_t flags;
    uint16_t path_size; /* with NUL */
    uint16_t version_size;
} __attribute__((packed));

/* Of a write ticket; `magic` and `key` are where those of `struct fixed` are. Behind it: the path with its
 * NUL, and the signature. */
struct write_fixed {
    uint32_t magic;
    uint32_t mount_id;
    uint64_t key;
    uint64_t inode_id;
    uint64_t file_id;
    uint64_t session;
    uint64_t length_max;
    uint16_t path_size; /* with NUL */
} __attribute__((packed));

_Static_assert(sizeof(struct write_fixed) + GFS_TICKET_PATH_MAX + GFS_LABEL_SIZE + MAC_SIZE <=
                   GFS_TICKET_MAX,
               "older clients accept no longer ticket");

/* SHA-256 of the padded key and the data. */
static void hash(const uint8_t key[GFS_TICKET_KEY_SIZE], uint8_t pad, const uint8_t *data,
                 size_t len, uint8_t out[MAC_SIZE])
{
    uint8_t block[SHA256_CBLOCK] = {0};
    SHA256_CTX ctx;

    memcpy(block, key, GFS_TICKET_KEY_SIZE);
    for (size_t i = 0; i < sizeof(block); i++) {
        block[i] ^= pad;
    }

    SHA256_Init(&ctx);
    SHA256_Update(&ctx, block, sizeof(block));
    SHA256_Update(&ctx, data, len);
    SHA256_Final(out, &ctx);
}

void gfsi_ticket_mac(const uint8_t key[GFS_TICKET_KEY_SIZE], const uint8_t *data, size_t len,
                     uint8_t mac[GFSI_MAC_SIZE])
{
    uint8_t inner[MAC_SIZE];

    hash(key, 0x36, data, len, inner);
    hash(key, 0x5c, inner, sizeof(inner), mac);
}

static void sign(const struct gfs_ticket_key *key, const uint8_t *data, size_t len,
                 uint8_t mac[MAC_SIZE])
{
    gfsi_ticket_mac(key->key, data, len, mac);
}

int gfs_ticket_sign(const struct gfs_ticket_key *key, const struct gfs_ticket *ticket, uint8_t *out,
                    size_t size)
{
    size_t path_size = strlen(ticket->path) + 1;
    size_t version_size = strlen(ticket->version) + 1;
    size_t len = sizeof(struct fixed) + path_size + version_size;

    if (path_size > GFS_TICKET_PATH_MAX || version_size > GFS_TICKET_VERSION_MAX ||
        len + MAC_SIZE > size) {
        return GFS_ERANGE;
    }

    const struct fixed fixed = {
        .magic = htole32(MAGIC),
        .mount_id = htole32(ticket->mount_id),
        .key = htole64(key->number),
        .inode_id = htole64(ticket->inode_id),
        .version_id = htole64(ticket->version_id),
        .length = htole64(ticket->length),
        .flags = htole32((ticket->exact ? EXACT : 0) | (ticket->settled ? SETTLED : 0) |
                         (ticket->warm ? WARM : 0)),
        .path_size = htole16((uint16_t)path_size),
        .version_size = htole16((uint16_t)version_size),
    };

    memcpy(out, &fixed, sizeof(fixed));
    memcpy(out + sizeof(fixed), ticket->path, path_size);
    memcpy(out + sizeof(fixed) + path_size, ticket->version, version_size);
    sign(key, out, len, out + len);
    return (int)(len + MAC_SIZE);
}

int gfsi_ticket_find_key(const struct gfs_ticket_key *keys, size_t n, uint64_t number,
                         const struct gfs_ticket_key **out)
{
    uint64_t newest = 0;

    for (size_t i = 0; i < n; i++) {
        if (keys[i].number == number) {
            *out = &keys[i];
            return 0;
        }

        newest = keys[i].number > newest ? keys[i].number : newest;
    }

    return number > newest ? GFS_EUNAVAIL : GFS_EUNAUTH;
}

/* `key`: the number of the key that signed it. */
static int parse(const uint8_t *data, size_t len, struct gfs_ticket *out, uint64_t *key)
{
    const char *path = (const char *)data + sizeof(struct fixed);
    struct fixed fixed;

    if (len < sizeof(fixed) + 2 + MAC_SIZE || len > GFS_TICKET_MAX) {
        return GFS_EPROTO;
    }

    memcpy(&fixed, data, sizeof(fixed));

    size_t path_size = le16toh(fixed.path_size);
    size_t version_size = le16toh(fixed.version_size);

    if (le32toh(fixed.magic) != MAGIC || path_size == 0 || version_size == 0 ||
        len != sizeof(fixed) + path_size + version_size + MAC_SIZE ||
        strnlen(path, path_size) != path_size - 1 ||
        strnlen(path + path_size, version_size) != version_size - 1) {
        return GFS_EPROTO;
    }

    *key = le64toh(fixed.key);
    *out = (struct gfs_ticket){
        .inode_id = le64toh(fixed.inode_id),
        .version_id = le64toh(fixed.version_id),
        .length = le64toh(fixed.length),
        .mount_id = le32toh(fixed.mount_id),
        .exact = (le32toh(fixed.flags) & EXACT) != 0,
        .settled = (le32toh(fixed.flags) & SETTLED) != 0,
        .warm = (le32toh(fixed.flags) & WARM) != 0,
        .path = path,
        .version = path + path_size,
    };

    return 0;
}

int gfs_ticket_read(const uint8_t *data, size_t len, struct gfs_ticket *out)
{
    uint64_t key;

    return parse(data, len, out, &key);
}

int gfs_write_ticket_sign(const struct gfs_ticket_key *key, const struct gfs_write_ticket *ticket,
                          uint8_t *out, size_t size)
{
    size_t path_size = strlen(ticket->path) + 1;
    size_t label_size = ticket->label != NULL ? GFS_LABEL_SIZE : 0;
    size_t len = sizeof(struct write_fixed) + path_size + label_size;

    if (path_size > GFS_TICKET_PATH_MAX || len + MAC_SIZE > size) {
        return GFS_ERANGE;
    }

    const struct write_fixed fixed = {
        .magic = htole32(label_size > 0 ? MAGIC_LABEL : MAGIC_WRITE),
        .mount_id = htole32(ticket->mount_id),
        .key = htole64(key->number),
        .inode_id = htole64(ticket->inode_id),
        .file_id = htole64(ticket->file_id),
        .session = htole64(ticket->session),
        .length_max = htole64(ticket->length_max),
        .path_size = htole16((uint16_t)path_size),
    };

    memcpy(out, &fixed, sizeof(fixed));
    memcpy(out + sizeof(fixed), ticket->path, path_size);
    if (label_size > 0) {
        memcpy(out + sizeof(fixed) + path_size, ticket->label, label_size);
    }
    sign(key, out, len, out + len);
    return (int)(len + MAC_SIZE);
}

static int parse_write(const uint8_t *data, size_t len, struct gfs_write_ticket *out, uint64_t *key)
{
    const char *path = (const char *)data + sizeof(struct write_fixed);
    struct write_fixed fixed;

    if (len < sizeof(fixed) + 1 + MAC_SIZE || len > GFS_TICKET_MAX) {
        return GFS_EPROTO;
    }

    memcpy(&fixed, data, sizeof(fixed));

    size_t path_size = le16toh(fixed.path_size);
    size_t label_size = le32toh(fixed.magic) == MAGIC_LABEL ? GFS_LABEL_SIZE : 0;

    if ((le32toh(fixed.magic) != MAGIC_WRITE && label_size == 0) || path_size == 0 ||
        path_size > GFS_TICKET_PATH_MAX ||
        len != sizeof(fixed) + path_size + label_size + MAC_SIZE ||
        strnlen(path, path_size) != path_size - 1) {
        return GFS_EPROTO;
    }

    *key = le64toh(fixed.key);
    *out = (struct gfs_write_ticket){
        .inode_id = le64toh(fixed.inode_id),
        .file_id = le64toh(fixed.file_id),
        .session = le64toh(fixed.session),
        .length_max = le64toh(fixed.length_max),
        .mount_id = le32toh(fixed.mount_id),
        .path = path,
        .label = label_size > 0 ? (const uint8_t *)path + path_size : NULL,
    };

    return 0;
}

int gfs_write_ticket_read(const uint8_t *data, size_t len, struct gfs_write_ticket *out)
{
    uint64_t key;

    return parse_write(data, len, out, &key) == 0 ? 0
                                                  : gfsi_range_ticket_parse(data, len, out, &key);
}

int gfs_ticket_verify(const uint8_t *data, size_t len, const struct gfs_ticket_key *keys, size_t n)
{
    const struct gfs_ticket_key *key = NULL;
    struct gfs_write_ticket write;
    struct gfs_ticket ticket;
    uint8_t mac[MAC_SIZE];
    uint64_t number;
    int rc = parse(data, len, &ticket, &number);

    if (rc != 0 && gfsi_range_ticket_parse(data, len, &write, &number) == 0) {
        len = GFS_RANGE_TICKET_SIZE; /* the signed part */
        rc = 0;
    }
    rc = rc == 0 || parse_write(data, len, &write, &number) == 0
             ? gfsi_ticket_find_key(keys, n, number, &key)
             : rc;
    if (rc != 0) {
        return rc;
    }

    sign(key, data, len - MAC_SIZE, mac);
    return CRYPTO_memcmp(mac, data + len - MAC_SIZE, MAC_SIZE) == 0 ? 0 : GFS_EUNAUTH;
}

int gfs_ticket_check(const uint8_t *data, size_t len, const struct gfs_ticket_key *keys, size_t n,
                     struct gfs_ticket *out)
{
    struct gfs_ticket ticket;
    int rc = gfs_ticket_read(data, len, &ticket);

    rc = rc != 0 ? rc : gfs_ticket_verify(data, len, keys, n);
    if (rc == 0) {
        *out = ticket;
    }
    return rc;
}
