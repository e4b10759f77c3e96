/* Small files, many to one object: no record in LMDB, no descriptor and no file for each.
 *
 *   packs/SEQ         the bytes of the files, one slot behind the other
 *   packs/SEQ.index   a record of each, in the same order, with two checksums
 *
 * A directory's newest pack is filling, and the others are clean. A pack is evicted as a whole, and leaves with its last file.
 *
 * Bytes are written before a file is entered, and its record later, by the clean-up thread. So what a killed worker had
 * not recorded is behind the end that its successor finds, and is cut off. Whether the disk has kept the bytes, a file's
 * first read after a start finds out by its checksum.
 *
 * No client ever gets a descriptor of a pack: it has the bytes of other files. */
#ifndef GFSI_WORKER_PACKS_H
#define GFSI_WORKER_PACKS_H

#include <gfs/base/buf.h>

#include "store/object.h"
#include "store/store.h"

#define GFSI_PACK_FILES_MAX    65536
#define GFSI_PACKS_MAX         65535 /* of all directories: 4 TiB of small files */
#define GFSI_PACK_RECORD       40    /* bytes, on disk */
#define GFSI_PACKED_LENGTH     0x1fffff
#define GFSI_PACK_VERSIONS_MAX 16      /* of one inode: they share a chain */
#define GFSI_PACK_DROPPED_MAX  1000000 /* records; beyond, packs that have few other files leave */
#define GFSI_PACK_BUCKETS      (UINT32_C(1) << 20)

/* A file in memory: a million of them take 40 MB. */
struct gfsi_worker_packed {
    uint64_t inode_id;
    uint64_t version_id;
    uint64_t change; /* rises from file to file of a pack */
    uint32_t next;   /* in its bucket */
    uint32_t offset;
    uint32_t crc;
    unsigned length : 21;
    unsigned checked : 1; /* the bytes have matched their checksum since the start */
    unsigned loaded : 1;  /* fetched because somebody said that it would be read ... */
    unsigned read : 1;    /* ... and somebody has read it */
    unsigned dropped : 1;
    unsigned extra : 1; /* an extra copy, as all files of its pack */
};

struct gfsi_worker_pack {
    struct gfsi_worker_object object;
    uint64_t seq; /* its name */
    uint32_t slot;
    uint32_t end;      /* bytes taken */
    uint32_t taken;    /* files that have come or are on their way */
    uint32_t n;        /* files */
    uint32_t n_wanted; /* ... that were not dropped */
    uint32_t n_room;   /* for so many there is memory */
    uint32_t recorded; /* files whose records are as they should be: all before this one */
    struct gfsi_worker_packed *files;
};

/* The slot table. Its chains link 32-bit numbers, because a gfs_map would cost each file 20 bytes more. */
struct gfsi_worker_packs {
    struct gfsi_worker_pack *slots[GFSI_PACKS_MAX];
    uint32_t n_slots;                    /* none is used behind them */
    uint32_t buckets[GFSI_PACK_BUCKETS]; /* the first file of each chain */
    size_t n_files;
    size_t n_records; /* also of dropped files, which keep their memory until their pack leaves */
};

/* A file in a pack, which is pinned as long as somebody uses that. */
struct gfsi_worker_place {
    struct gfsi_worker_pack *pack; /* NULL: none */
    uint32_t number;               /* of the file in it */
};

/* Room for bytes that are on their way into a pack, which is pinned. */
struct gfsi_worker_room {
    struct gfsi_worker_pack *pack;
    uint32_t offset;
    uint32_t length;
    uint32_t crc;
};

struct gfsi_worker_changed {
    uint64_t change;
    struct gfsi_worker_cached cached;
};

/* ---- packs.c: all locked ---- */

/* Filling and pinned; it takes no room yet. NULL: no memory, or too many. */
struct gfsi_worker_pack *gfsi_worker_pack_new(struct gfsi_worker_dir *dir, uint64_t seq);
/* It replaces its directory's newest pack of the same priority, which is clean from then on. */
void gfsi_worker_pack_install(struct gfsi_worker_pack *pack, enum gfsi_worker_priority priority);
/* Behind those that are there. False: no memory. */
bool gfsi_worker_pack_add(struct gfsi_worker_pack *pack, const struct gfsi_worker_packed *file);
/* What its files take of the disk. */
uint64_t gfsi_worker_pack_cost(uint32_t end, uint32_t files);
/* Pins the pack of a file, if it is in one. `read`: somebody will read it now. */
bool gfsi_worker_packs_find(struct gfsi_worker_store *store,
                            const struct gfsi_worker_target *target, bool read,
                            struct gfsi_worker_place *out);
/* In a pack of that priority: normal, extra or spared. False: the quota is full. */
bool gfsi_worker_packs_reserve(struct gfsi_worker_dir *dir, uint32_t length,
                               enum gfsi_worker_priority priority, struct gfsi_worker_room *out);
/* Enters a file whose bytes are there. False: memory is short, or the pack is leaving.
 * `loaded`: nobody has asked for its bytes yet. */
bool gfsi_worker_packs_enter(const struct gfsi_worker_room *room, uint64_t inode_id,
                             uint64_t version_id, bool loaded, struct gfsi_worker_place *out);
/* For one that turned out to be damaged. Its pack may be NULL. */
void gfsi_worker_place_drop(const struct gfsi_worker_place *place);
/* version_id 0: all versions. */
void gfsi_worker_packs_drop(struct gfsi_worker_store *store, uint64_t inode_id,
                            uint64_t version_id);
/* Before a version is added: drops another copy of that version, and the inode's oldest one of too many. */
void gfsi_worker_packs_make_way(struct gfsi_worker_store *store, uint64_t inode_id,
                                uint64_t version_id);
/* The files that came after change `since`, at most `max`, oldest first. */
size_t gfsi_worker_packs_changes(const struct gfsi_worker_store *store, uint64_t since,
                                 struct gfsi_worker_changed *out, size_t max);

/* ---- packs_disk.c ---- */

/* Reserves, writes and enters a file whose bytes are at hand. False: there is no room, or the disk did not take them. */
bool gfsi_worker_packs_put(struct gfsi_worker_dir *dir, uint64_t inode_id, uint64_t version_id,
                           const char *data, uint32_t length, uint64_t mark);
/* Where the bytes are. EABORTED: they are damaged or gone, and forgotten. */
int gfsi_worker_place_piece(const struct gfsi_worker_place *place, uint64_t offset, size_t length,
                            struct gfsi_worker_piece *out, struct gfs_err *err);
/* As gfsi_worker_read_checksum. A part of a file is always verified. */
int gfsi_worker_place_checksum(const struct gfsi_worker_place *place, uint64_t offset,
                               size_t length, bool verifies, uint32_t *out, struct gfs_err *err);
/* All verified bytes of the file, which the caller frees. EABORTED as above. */
int gfsi_worker_place_load(const struct gfsi_worker_place *place, char **out, struct gfs_err *err);
gfsi_worker_scrub_fn gfsi_worker_pack_scrub;
/* Copies verified bytes that are in memory, else false. Does not wait for a disk. */
bool gfsi_worker_place_copy(const struct gfsi_worker_place *place, uint64_t offset, size_t length,
                            char *out);

/* ---- pack_record.c ---- */

void gfsi_worker_pack_path(const struct gfsi_worker_object *pack, char out[GFSI_STORE_PATH]);
/* The hooks of gfsi_worker_object_type. */
bool gfsi_worker_pack_write_records(struct gfsi_worker_object *object);
void gfsi_worker_pack_unlink_records(struct gfsi_worker_object *object);
/* Appends a struct gfsi_worker_packed for each record. `size`: of the pack's file. */
void gfsi_worker_pack_read_records(const struct gfsi_worker_pack *pack, uint64_t size,
                                   struct gfs_buf *out);

#endif
