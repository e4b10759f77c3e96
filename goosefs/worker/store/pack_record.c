/* packs/SEQ.index: a record for each slot of a pack. */
#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/crc32c.h>
#include <gfs/base/file.h>
#include <gfs/base/log.h>

#include "store/store_priv.h"

#define MAGIC UINT32_C(0x31505847) /* "GXP1" */
#define EXTRA 1u                   /* earlier releases ignore the flags */

/* One that is all zeros is of a file that was dropped. */
struct record {
    uint32_t magic;
    uint32_t record_crc; /* of all behind it */
    uint64_t inode_id;
    uint64_t version_id;
    uint32_t offset;
    uint32_t length;
    uint32_t crc; /* of the bytes */
    uint32_t flags;
} __attribute__((packed));

_Static_assert(sizeof(struct record) == GFSI_PACK_RECORD, "the quota counts records");

#define CRC_FROM (offsetof(struct record, record_crc) + sizeof(uint32_t))

static void path_of(const struct gfsi_worker_object *pack, const char *suffix,
                    char out[GFSI_STORE_PATH])
{
    snprintf(out, GFSI_STORE_PATH, "%s/packs/%" PRIx64 "%s", pack->dir->folder,
             ((const struct gfsi_worker_pack *)pack)->seq, suffix);
}

void gfsi_worker_pack_path(const struct gfsi_worker_object *pack, char out[GFSI_STORE_PATH])
{
    path_of(pack, "", out);
}

static uint32_t record_crc(const struct record *r)
{
    return gfs_crc32c(0, (const char *)r + CRC_FROM, sizeof(*r) - CRC_FROM);
}

/* Locked. Those of the files from `from` on; NULL: no memory. */
static struct record *encode(const struct gfsi_worker_pack *pack, uint32_t from)
{
    struct record *records = calloc(pack->n - from, sizeof(*records));

    for (uint32_t i = from; i < pack->n && records != NULL; i++) {
        const struct gfsi_worker_packed *file = &pack->files[i];
        struct record *r = &records[i - from];

        if (!file->dropped) {
            *r = (struct record){.magic = htole32(MAGIC),
                                 .inode_id = htole64(file->inode_id),
                                 .version_id = htole64(file->version_id),
                                 .offset = htole32(file->offset),
                                 .length = htole32(file->length),
                                 .crc = htole32(file->crc),
                                 .flags = htole32(file->extra ? EXTRA : 0)};
            r->record_crc = htole32(record_crc(r));
        }
    }
    return records;
}

bool gfsi_worker_pack_write_records(struct gfsi_worker_object *object)
{
    struct gfsi_worker_pack *pack = (struct gfsi_worker_pack *)object;
    const uint32_t from = pack->recorded;
    const size_t len = (pack->n - from) * sizeof(struct record);
    char path[GFSI_STORE_PATH];

    if (len == 0) {
        return true;
    }

    char *records gfs_auto_free = (char *)encode(pack, from);

    gfsi_worker_object_pin(object);
    pack->recorded = pack->n;
    pthread_mutex_unlock(&object->store->mutex);
    path_of(object, ".index", path);

    int fd gfs_auto_fd =
        records != NULL ? open(path, O_WRONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600) : -1;
    const bool written = fd >= 0 && gfsi_worker_dir_write(object->dir, fd, records, len,
                                                          from * sizeof(struct record)) == len;

    if (!written) {
        gfs_warn("worker",
                 "records not written, some small files will be fetched again after a restart",
                 "path=%s errno=%d", GFS_Q(path), errno);
    }
    pthread_mutex_lock(&object->store->mutex);
    pack->recorded = !written && from < pack->recorded ? from : pack->recorded;
    gfsi_worker_object_unpin(object);
    return written;
}

void gfsi_worker_pack_unlink_records(struct gfsi_worker_object *object)
{
    char path[GFSI_STORE_PATH];

    path_of(object, ".index", path);
    if (unlink(path) < 0 && errno != ENOENT) {
        gfs_warn("worker", "cannot unlink a pack's records", "path=%s errno=%d", GFS_Q(path),
                 errno);
    }
}

/* Of a record. One that was dropped, or is torn or damaged, keeps its number. `size`: of the pack's file. */
static struct gfsi_worker_packed decode(const struct gfsi_worker_store *store,
                                        const struct record *r, uint64_t size)
{
    uint32_t length = le32toh(r->length);
    bool good = le32toh(r->magic) == MAGIC && le32toh(r->record_crc) == record_crc(r) &&
                length > 0 && length <= store->config.small_max &&
                (uint64_t)le32toh(r->offset) + length <= size;

    return good ? (struct gfsi_worker_packed){.inode_id = le64toh(r->inode_id),
                                              .version_id = le64toh(r->version_id),
                                              .offset = le32toh(r->offset),
                                              .crc = le32toh(r->crc),
                                              .length = length & GFSI_PACKED_LENGTH,
                                              .extra = (le32toh(r->flags) & EXTRA) != 0 ? 1 : 0}
                : (struct gfsi_worker_packed){.dropped = 1};
}

void gfsi_worker_pack_read_records(const struct gfsi_worker_pack *pack, uint64_t size,
                                   struct gfs_buf *out)
{
    struct gfs_buf index gfs_auto_buf;
    char path[GFSI_STORE_PATH];
    struct record r;

    gfs_buf_init(&index, (size_t)GFSI_PACK_FILES_MAX * sizeof(r));
    path_of(&pack->object, ".index", path);
    gfs_file_read(path, &index, NULL); /* none, or one that is too long: no files */
    for (size_t at = 0; at + sizeof(r) <= index.len; at += sizeof(r)) {
        memcpy(&r, index.data + at, sizeof(r));

        const struct gfsi_worker_packed file = decode(pack->object.store, &r, size);

        gfs_buf_append(out, &file, sizeof(file));
    }
}
