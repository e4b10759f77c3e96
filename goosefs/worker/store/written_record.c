/* Version 2 of the record is version 1 with the flag LABELLED, followed by a trailer that holds the label. A worker that
 * knows only version 1 ignores both, and drops them when it rewrites the record. Version 3 has the flag SPILLED and
 * a second trailer; it is written only in a directory that earlier releases refuse. */
#include "store/written_record.h"

#include <endian.h>
#include <string.h>

#include <gfs/base/crc32c.h>

#define MAGIC           UINT32_C(0x31465747) /* "GWF1" */
#define ENDED           1u
#define FAILED          2u
#define SEALED          4u
#define SERVED          8u /* `upload_key` is the version's id */
#define LABELLED        16u
#define SPILLED         32u
#define SYNCED          64u /* a hint, which earlier releases drop */
#define OUT_OF_ORDER    128u
#define MISMATCH_FAILS  256u
#define MISMATCH_DOUBTS 512u
#define DENSE           1024u /* with OUT_OF_ORDER: it has no holes */

#define TRAILER_MAGIC UINT32_C(0x32465747) /* "GWF2" */
#define SPILL_MAGIC   UINT32_C(0x33465747) /* "GWF3" */

/* Little-endian. Behind it: path and upload, each with its NUL. */
struct fixed {
    uint32_t magic;
    uint32_t check; /* CRC-32C of all behind it */
    uint64_t number;
    uint64_t inode_id;
    uint64_t file_id;
    uint64_t session;
    uint64_t boot;
    uint64_t crc_length;
    uint64_t upload_key;
    uint32_t crc;
    uint32_t mount_id;
    uint32_t flags;
    uint16_t path_size;
    uint16_t upload_size;
} __attribute__((packed));

struct trailer {
    uint32_t magic;
    uint8_t label[GFS_LABEL_SIZE];
    uint32_t
        check; /* fixed.check, continued over the two fields above: a stale trailer does not match */
} __attribute__((packed));

struct spill_trailer {
    uint32_t magic;
    uint64_t id;
    uint32_t check; /* as above */
} __attribute__((packed));

#define CHECK_FROM (offsetof(struct fixed, check) + sizeof(uint32_t))

_Static_assert(sizeof(struct fixed) + GFS_TICKET_PATH_MAX + GFS_UFS_UPLOAD_MAX + 1 +
                       sizeof(struct trailer) + sizeof(struct spill_trailer) <=
                   GFSI_WRITTEN_PLACE,
               "a record has to fit");

static uint32_t trailer_check(const struct fixed *fixed, const struct trailer *trailer)
{
    return gfs_crc32c(le32toh(fixed->check), trailer, offsetof(struct trailer, check));
}

static int decode_trailer(const struct fixed *fixed, const uint8_t *data, size_t len,
                          struct gfs_label *out)
{
    struct trailer trailer;

    if (len < sizeof(trailer)) {
        return GFS_ECORRUPT;
    }
    memcpy(&trailer, data, sizeof(trailer));
    if (le32toh(trailer.magic) != TRAILER_MAGIC ||
        le32toh(trailer.check) != trailer_check(fixed, &trailer)) {
        return GFS_ECORRUPT;
    }
    *out = gfs_label_decode(trailer.label, sizeof(trailer.label));
    return 0;
}

static struct spill_trailer make_spill_trailer(const struct fixed *fixed, uint64_t id)
{
    struct spill_trailer trailer = {.magic = htole32(SPILL_MAGIC), .id = htole64(id)};

    trailer.check =
        htole32(gfs_crc32c(le32toh(fixed->check), &trailer, offsetof(struct spill_trailer, check)));
    return trailer;
}

/* 0: it is damaged. */
static uint64_t decode_spill_id(const struct fixed *fixed, const uint8_t *data, size_t len)
{
    struct spill_trailer found;

    if (len < sizeof(struct trailer) + sizeof(found)) {
        return 0;
    }
    memcpy(&found, data + sizeof(struct trailer), sizeof(found));

    const struct spill_trailer expected = make_spill_trailer(fixed, le64toh(found.id));

    return memcmp(&found, &expected, sizeof(found)) == 0 ? le64toh(found.id) : 0;
}

size_t gfsi_worker_written_encode(const struct gfsi_worker_written_record *r,
                                  uint8_t out[GFSI_WRITTEN_PLACE])
{
    size_t path_size = strlen(r->path) + 1;
    size_t upload_size = strlen(r->upload) + 1;
    size_t len = sizeof(struct fixed) + path_size + upload_size;
    struct fixed fixed = {
        .magic = htole32(MAGIC),
        .number = htole64(r->number),
        .inode_id = htole64(r->inode_id),
        .file_id = htole64(r->file_id),
        .session = htole64(r->session),
        .boot = htole64(r->boot),
        .crc_length = htole64(r->crc_length),
        .upload_key = htole64(r->version_id != 0 ? r->version_id : r->upload_key),
        .crc = htole32(r->crc),
        .mount_id = htole32(r->mount_id),
        .flags = htole32(LABELLED | (r->ended ? ENDED : 0) | (r->failed ? FAILED : 0) |
                         (r->sealed ? SEALED : 0) | (r->version_id != 0 ? SERVED : 0) |
                         (r->spill_id != 0 ? SPILLED : 0) | (r->synced ? SYNCED : 0) |
                         (r->shape != GFSI_SHAPE_APPENDED ? OUT_OF_ORDER : 0) |
                         (r->shape == GFSI_SHAPE_EDITED ? DENSE : 0) |
                         (r->mismatch == GFSI_MISMATCH_FAILS ? MISMATCH_FAILS : 0) |
                         (r->mismatch == GFSI_MISMATCH_DOUBTS ? MISMATCH_DOUBTS : 0)),
        .path_size = htole16((uint16_t)path_size),
        .upload_size = htole16((uint16_t)upload_size),
    };

    memcpy(out, &fixed, sizeof(fixed));
    memcpy(out + sizeof(fixed), r->path, path_size);
    memcpy(out + sizeof(fixed) + path_size, r->upload, upload_size);
    fixed.check = htole32(gfs_crc32c(0, out + CHECK_FROM, len - CHECK_FROM));
    memcpy(out, &fixed, sizeof(fixed));

    struct trailer trailer = {.magic = htole32(TRAILER_MAGIC)};

    gfs_label_encode(&r->label, trailer.label);
    trailer.check = htole32(trailer_check(&fixed, &trailer));
    memcpy(out + len, &trailer, sizeof(trailer));
    len += sizeof(trailer);
    if (r->spill_id == 0) {
        return len;
    }

    const struct spill_trailer spill = make_spill_trailer(&fixed, r->spill_id);

    memcpy(out + len, &spill, sizeof(spill));
    return len + sizeof(spill);
}

int gfsi_worker_written_decode(const uint8_t *data, size_t len,
                               struct gfsi_worker_written_record *out)
{
    const char *path = (const char *)data + sizeof(struct fixed);
    struct fixed fixed;

    if (len < sizeof(fixed)) {
        return GFS_ECORRUPT;
    }
    memcpy(&fixed, data, sizeof(fixed));

    size_t path_size = le16toh(fixed.path_size);
    size_t upload_size = le16toh(fixed.upload_size);
    size_t whole = sizeof(fixed) + path_size + upload_size;

    if (le32toh(fixed.magic) != MAGIC || path_size == 0 || path_size > GFS_TICKET_PATH_MAX ||
        upload_size == 0 || upload_size > GFS_UFS_UPLOAD_MAX + 1 || whole > len ||
        le32toh(fixed.check) != gfs_crc32c(0, data + CHECK_FROM, whole - CHECK_FROM) ||
        strnlen(path, path_size) != path_size - 1 ||
        strnlen(path + path_size, upload_size) != upload_size - 1) {
        return GFS_ECORRUPT;
    }

    uint32_t flags = le32toh(fixed.flags);
    struct gfs_label label = {.timeline = 0};
    uint64_t spill_id =
        (flags & SPILLED) != 0 ? decode_spill_id(&fixed, data + whole, len - whole) : 0;

    if (((flags & LABELLED) != 0 &&
         decode_trailer(&fixed, data + whole, len - whole, &label) < 0) ||
        ((flags & SPILLED) != 0 && spill_id == 0)) {
        return GFS_ECORRUPT;
    }

    *out = (struct gfsi_worker_written_record){
        .number = le64toh(fixed.number),
        .inode_id = le64toh(fixed.inode_id),
        .file_id = le64toh(fixed.file_id),
        .session = le64toh(fixed.session),
        .boot = le64toh(fixed.boot),
        .crc_length = le64toh(fixed.crc_length),
        .upload_key = (flags & SERVED) != 0 ? 0 : le64toh(fixed.upload_key),
        .version_id = (flags & SERVED) != 0 ? le64toh(fixed.upload_key) : 0,
        .spill_id = spill_id,
        .crc = le32toh(fixed.crc),
        .mount_id = le32toh(fixed.mount_id),
        .ended = (flags & ENDED) != 0,
        .synced = (flags & SYNCED) != 0,
        .sealed = (flags & SEALED) != 0,
        .failed = (flags & FAILED) != 0,
        .path = path,
        .upload = path + path_size,
        .label = label,
        .shape = (flags & OUT_OF_ORDER) == 0 ? GFSI_SHAPE_APPENDED
                 : (flags & DENSE) != 0      ? GFSI_SHAPE_EDITED
                                             : GFSI_SHAPE_SPARSE,
        .mismatch = (flags & MISMATCH_FAILS) != 0    ? GFSI_MISMATCH_FAILS
                    : (flags & MISMATCH_DOUBTS) != 0 ? GFSI_MISMATCH_DOUBTS
                                                     : GFSI_MISMATCH_BY_BOOT,
    };
    return 0;
}
