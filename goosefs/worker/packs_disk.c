/* The files of packs: bytes and records go into them, and a restart reads them. */
#include "packs_priv.h"

#include <dirent.h>
#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/crc32c.h>
#include <gfs/base/file.h>
#include <gfs/base/log.h>

#define MAGIC UINT32_C(0x31505847) /* "GXP1" */

/* One that is all zeros is of a file that was dropped. */
struct record {
    uint32_t magic;
    uint32_t record_crc; /* of all behind it */
    uint64_t inode_id;
    uint64_t version_id;
    uint32_t offset;
    uint32_t length;
    uint32_t crc; /* of the bytes */
    uint32_t reserved;
} __attribute__((packed));

_Static_assert(sizeof(struct record) == GFSI_PACK_RECORD, "the quota counts records");

#define CRC_FROM (offsetof(struct record, record_crc) + sizeof(uint32_t))

static void path_of(const struct gfsi_worker_store *store, uint32_t dir, uint64_t seq,
                    const char *suffix, char out[GFSI_STORE_PATH])
{
    snprintf(out, GFSI_STORE_PATH, "%s/packs/%" PRIx64 "%s", store->dirs[dir].folder, seq, suffix);
}

static uint32_t record_crc(const struct record *r)
{
    return gfs_crc32c(0, (const char *)r + CRC_FROM, sizeof(*r) - CRC_FROM);
}

/* ---- bytes ---------------------------------------------------------------------------------- */

/* The descriptor of a pinned pack. One that was there and is gone is not made again: its files are gone, too. */
static int open_pack(struct gfsi_worker_store *store, struct gfsi_worker_pack *pack,
                     struct gfs_err *err)
{
    char path[GFSI_STORE_PATH];

    pthread_mutex_lock(&store->mutex);

    int fd = pack->fd;
    bool made = pack->made;

    pthread_mutex_unlock(&store->mutex);
    if (fd >= 0) {
        return fd;
    }
    path_of(store, pack->dir, pack->seq, "", path);
    fd = open(path, O_RDWR | O_CLOEXEC | O_NOFOLLOW | (made ? 0 : O_CREAT), 0600);
    if (fd < 0) {
        return gfs_err_set_errno(err, errno, "%s", path);
    }

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&store->mutex);

    if (pack->fd >= 0) {
        close(fd); /* another thread was faster */
    } else {
        pack->fd = fd;
        pack->made = true;
        store->n_open++;
    }
    return pack->fd;
}

bool gfsi_worker_room_write(struct gfsi_worker_store *store, struct gfsi_worker_room *room,
                            const char *data, struct gfs_err *err)
{
    int fd = open_pack(store, room->pack, err);
    int error = fd >= 0 ? gfsi_worker_write_all(store, fd, data, room->length, room->offset) : 0;

    if (error != 0) {
        gfs_err_set_errno(err, error, "write");
    }
    return fd >= 0 && error == 0;
}

bool gfsi_worker_packs_put(struct gfsi_worker_store *store, uint32_t dir, uint64_t inode_id,
                           uint64_t version_id, const char *data, uint32_t length, uint64_t mark)
{
    struct gfsi_worker_room room = {.pack = NULL};
    struct gfsi_worker_place place;

    gfsi_worker_store_evict(store, &store->dirs[dir], gfsi_worker_space_round(length));
    pthread_mutex_lock(&store->mutex);

    bool ok = gfsi_worker_packs_reserve(store, dir, length, mark, &room);

    pthread_mutex_unlock(&store->mutex);
    if (!ok) {
        return false;
    }
    room.crc = gfs_crc32c(0, data, length);
    ok = gfsi_worker_room_write(store, &room, data, NULL);

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&store->mutex);

    ok = ok && gfsi_worker_packs_enter(store, &room, inode_id, version_id, false, &place);
    gfsi_worker_pack_unpin(store, room.pack);
    return ok;
}

static bool matches(int fd, const struct gfsi_worker_packed *file)
{
    char *data gfs_auto_free = malloc(file->length);
    ssize_t n = data != NULL ? pread(fd, data, file->length, file->offset) : -1;

    return n == file->length && gfs_crc32c(0, data, file->length) == file->crc;
}

int gfsi_worker_place_piece(struct gfsi_worker_store *store, const struct gfsi_worker_place *place,
                            uint64_t offset, size_t length, struct gfsi_worker_piece *out,
                            struct gfs_err *err)
{
    struct gfsi_worker_pack *pack = place->pack;
    int fd = open_pack(store, pack, err);

    pthread_mutex_lock(&store->mutex);

    struct gfsi_worker_packed file = pack->files[place->number];

    pthread_mutex_unlock(&store->mutex);

    bool good = fd >= 0 && (file.checked || matches(fd, &file));

    if (!good) {
        gfs_metric_add(store->metrics.crc_errors, 1);
        gfs_warn("worker", "small file is damaged or gone, fetched again",
                 "dir=%s pack=%" PRIx64 " inode=%" PRIu64, GFS_Q(store->dirs[pack->dir].folder),
                 pack->seq, file.inode_id);
    }
    if (!good || !file.checked) {
        pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&store->mutex);

        if (good) {
            pack->files[place->number].checked = 1;
        } else {
            gfsi_worker_place_drop(store, place);
        }
    }
    *out = (struct gfsi_worker_piece){.fd = fd, .offset = file.offset + offset, .len = length};
    return good ? 1 : gfs_err_set(err, GFS_EABORTED, "its file is damaged or gone");
}

bool gfsi_worker_place_copy(struct gfsi_worker_store *store, const struct gfsi_worker_place *place,
                            uint64_t offset, size_t length, char *out)
{
    const struct iovec iov = {.iov_base = out, .iov_len = length};

    pthread_mutex_lock(&store->mutex);

    struct gfsi_worker_packed file = place->pack->files[place->number];
    int fd = place->pack->fd;

    pthread_mutex_unlock(&store->mutex);
    return file.checked && fd >= 0 &&
           preadv2(fd, &iov, 1, (off_t)(file.offset + offset),
                   store->dirs[place->pack->dir].in_memory ? 0 : RWF_NOWAIT) == (ssize_t)length;
}

/* ---- the clean-up thread -------------------------------------------------------------------- */

void gfsi_worker_pack_unlink(struct gfsi_worker_store *store, struct gfsi_worker_pack *pack)
{
    static const char *const suffixes[] = {".index", ""};
    struct gfsi_worker_dir *dir = &store->dirs[pack->dir];

    for (size_t i = 0; i < 2; i++) {
        char path[GFSI_STORE_PATH];

        path_of(store, pack->dir, pack->seq, suffixes[i], path);
        if (unlink(path) < 0 && errno != ENOENT) {
            gfs_warn("worker", "cannot unlink a pack", "path=%s errno=%d", GFS_Q(path), errno);
        }
    }

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&store->mutex);

    gfsi_worker_space_forget(&dir->space, &pack->space);
    gfs_metric_set(store->metrics.used[pack->dir], (int64_t)dir->space.used);
    gfsi_worker_pack_free(store, pack);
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
                                 .crc = htole32(file->crc)};
            r->record_crc = htole32(record_crc(r));
        }
    }
    return records;
}

/* With the mutex, which is free meanwhile. */
static bool write_records(struct gfsi_worker_store *store, struct gfsi_worker_pack *pack)
{
    uint32_t from = pack->recorded;
    uint32_t to = pack->n;
    char path[GFSI_STORE_PATH];

    if (from == to) {
        return true;
    }

    struct record *records gfs_auto_free = encode(pack, from);

    gfsi_worker_pack_pin(pack);
    pack->recorded = to;
    pthread_mutex_unlock(&store->mutex);
    path_of(store, pack->dir, pack->seq, ".index", path);

    int fd gfs_auto_fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
    int error = fd < 0            ? errno
                : records == NULL ? ENOMEM
                                  : gfsi_worker_write_all(store, fd, (const char *)records,
                                                          (to - from) * sizeof(*records),
                                                          from * sizeof(*records));

    if (error != 0) {
        gfs_warn("worker",
                 "records not written, some small files will be fetched again after a restart",
                 "path=%s errno=%d", GFS_Q(path), error);
    }
    pthread_mutex_lock(&store->mutex);
    pack->recorded = error != 0 && from < pack->recorded ? from : pack->recorded;
    gfsi_worker_pack_unpin(store, pack);
    return error == 0;
}

bool gfsi_worker_packs_flush(struct gfsi_worker_store *store)
{
    struct gfsi_worker_pack *pack = NULL;
    bool complete = true;

    pthread_mutex_lock(&store->mutex);
    while ((pack = TAILQ_FIRST(&store->packs->due)) != NULL) {
        TAILQ_REMOVE(&store->packs->due, pack, in_due);
        pack->due = false;
        if (pack->over) {
            pthread_mutex_unlock(&store->mutex);
            gfsi_worker_pack_unlink(store, pack);
            pthread_mutex_lock(&store->mutex);
        } else {
            complete = write_records(store, pack) && complete;
        }
    }
    pthread_mutex_unlock(&store->mutex);
    return complete;
}

/* ---- a restart ------------------------------------------------------------------------------ */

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
                                              .length = length & GFSI_PACKED_LENGTH}
                : (struct gfsi_worker_packed){.dropped = 1};
}

static void add_files(struct gfsi_worker_store *store, struct gfsi_worker_pack *pack,
                      const struct gfs_buf *index, uint64_t size)
{
    struct record r;

    for (size_t at = 0; at + sizeof(r) <= index->len; at += sizeof(r)) {
        memcpy(&r, index->data + at, sizeof(r));

        const struct gfsi_worker_packed file = decode(store, &r, size);

        if (!file.dropped) { /* of two, the newer one counts */
            gfsi_worker_packs_drop(store, file.inode_id, file.version_id);
        }
        if (!gfsi_worker_pack_add(store, pack, &file)) {
            return;
        }
        if (file.offset + file.length > pack->end) {
            pack->end = file.offset + file.length;
        }
    }
}

/* What is behind the last known file is cut off: nobody would count it. */
static void load_pack(struct gfsi_worker_store *store, uint32_t dir, uint64_t seq)
{
    struct gfsi_worker_space *space = &store->dirs[dir].space;
    struct gfsi_worker_pack *pack = gfsi_worker_pack_new(store, dir, seq);
    struct gfs_buf index gfs_auto_buf;
    char path[GFSI_STORE_PATH];
    struct stat st;

    if (pack == NULL) {
        return;
    }
    gfs_buf_init(&index, (size_t)GFSI_PACK_FILES_MAX * sizeof(struct record));
    gfsi_worker_pack_pin(pack);
    pack->made = true;
    path_of(store, dir, seq, ".index", path);
    gfs_file_read(path, &index, NULL); /* none, or one that is too long: no files */
    path_of(store, dir, seq, "", path);
    if (stat(path, &st) == 0 && S_ISREG(st.st_mode)) {
        add_files(store, pack, &index, (uint64_t)st.st_size);
    }
    pack->taken = pack->recorded = pack->n;
    pack->space.bytes = gfsi_worker_pack_cost(pack->end, pack->taken);
    gfsi_worker_space_add(space, &pack->space, ++store->stamp);
    if (truncate(path, pack->end) < 0) {
        for (uint32_t i = 0; i < pack->n; i++) {
            gfsi_worker_pack_drop(store, pack, i);
        }
    }
    store->dirs[dir].filling = pack;
    gfsi_worker_pack_unpin(store, pack); /* goes if it has nothing to offer */
}

static int by_number(const void *a, const void *b)
{
    const uint64_t *x = a;
    const uint64_t *y = b;

    return (*x > *y) - (*x < *y);
}

size_t gfsi_worker_packs_load(struct gfsi_worker_store *store, uint32_t number)
{
    size_t before = store->packs->n_files;
    struct gfs_buf names gfs_auto_buf;
    char path[GFSI_STORE_PATH];
    const struct dirent *entry = NULL;

    gfs_buf_init(&names, 2 * GFSI_PACKS_MAX * sizeof(uint64_t));
    snprintf(path, sizeof(path), "%s/packs", store->dirs[number].folder);

    DIR *dir gfs_auto_dir = opendir(path);

    while (dir != NULL && (entry = readdir(dir)) != NULL) {
        char *end = NULL;
        uint64_t seq = strtoull(entry->d_name, &end, 16);

        if (end != entry->d_name && *end == '\0') {
            gfs_buf_append(&names, &seq, sizeof(seq));
        } else if (entry->d_name[0] != '.' && strcmp(end, ".index") != 0) {
            unlinkat(dirfd(dir), entry->d_name, 0);
        }
    }

    uint64_t *seqs = (uint64_t *)(void *)names.data;
    size_t n = names.len / sizeof(uint64_t);

    if (n > 0) {
        qsort(seqs, n, sizeof(uint64_t), by_number);
    }
    for (size_t i = 0; i < n; i++) {
        store->next_seq = seqs[i] > store->next_seq ? seqs[i] : store->next_seq;
        load_pack(store, number, seqs[i]);
    }
    gfsi_worker_packs_flush(store); /* some had nothing to offer */
    return store->packs->n_files - before;
}
