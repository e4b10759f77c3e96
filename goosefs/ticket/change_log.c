#include <gfs/ticket/change_log.h>

#include <endian.h>
#include <string.h>

#include <gfs/base/crc32c.h>
#include <gfs/base/hash.h>

void gfs_change_log_seal(uint8_t *record, size_t len)
{
    const uint32_t head[] = {htole32((uint32_t)len),
                             htole32(gfs_crc32c(0, record + GFS_CHANGE_LOG_HEAD, len))};

    memcpy(record, head, sizeof(head));
}

bool gfs_change_log_next(const uint8_t *log, size_t len, size_t *at, const uint8_t **out_body,
                         size_t *out_len)
{
    uint32_t head[2];

    if (*at > len || len - *at < sizeof(head)) {
        return false;
    }
    memcpy(head, log + *at, sizeof(head));

    /* Zeros, which a disk may show after a power failure, have a valid checksum. */
    const uint8_t *body = log + *at + sizeof(head);
    const size_t body_len = le32toh(head[0]);
    if (body_len == 0 || body_len > len - *at - sizeof(head) ||
        gfs_crc32c(0, body, body_len) != le32toh(head[1])) {
        return false;
    }

    *at += sizeof(head) + body_len;
    *out_body = body;
    *out_len = body_len;
    return true;
}

uint64_t gfs_rights_number(const char *owner, size_t owner_len, const char *group, size_t group_len,
                           uint32_t mode)
{
    const uint64_t of_owner = gfs_hash_bytes(GFS_HASH_INIT, owner, owner_len);
    uint64_t others = gfs_hash_bytes(GFS_HASH_INIT, group, group_len);

    others = gfs_hash_byte(gfs_hash_byte(others, (uint8_t)mode), (uint8_t)(mode >> 8));
    return (of_owner ^ of_owner >> 32) << 32 | (uint32_t)(others ^ others >> 32) | 1; /* never 0 */
}
