/* Small files, many to one file of the disk: no record in LMDB, no descriptor and no file for each. `store_priv.h` says
 * what "locked" means.
 *
 *   packs/SEQ         the bytes of the files, one behind the other
 *   packs/SEQ.index   a record of each, in the same order, with two checksums
 *
 * The life of a pack:
 *
 *   filling   the directory's newest one: files are put behind its end
 *   full      nothing is added any more
 *   over      evicted, or none of its files is wanted any more: no new read finds them, and nothing has it pinned
 *   gone      its two files are unlinked, its bytes are free
 *
 * Bytes are written before a file is entered, and its record later, by the clean-up thread. So what a killed worker had
 * not recorded is behind the end that its successor finds, and is cut off. Whether the disk has kept the bytes, a file's
 * first read after a start finds out by its checksum.
 *
 * No client ever gets a descriptor of a pack: it has the bytes of other files. */
#ifndef GFSI_WORKER_PACKS_H
#define GFSI_WORKER_PACKS_H

#include <stdbool.h>
#include <stdint.h>

#include "store.h"

struct gfsi_worker_pack;
struct gfsi_worker_packs;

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

struct gfsi_worker_packs *gfsi_worker_packs_new(void);
/* With the store, behind the last flush. NULL is fine. */
void gfsi_worker_packs_free(struct gfsi_worker_store *store);

/* ---- packs.c: all locked ---- */

/* Pins the pack of a file, if it is in one. `read`: somebody will read it now. */
bool gfsi_worker_packs_find(struct gfsi_worker_store *store,
                            const struct gfsi_worker_target *target, bool read,
                            struct gfsi_worker_place *out);
void gfsi_worker_pack_pin(struct gfsi_worker_pack *pack);
void gfsi_worker_pack_unpin(struct gfsi_worker_store *store, struct gfsi_worker_pack *pack);
/* Reserves it in a directory of a tier; with a `mark`, in a pack that is spared (space.h). False: the quota is full. */
bool gfsi_worker_packs_reserve(struct gfsi_worker_store *store, uint32_t dir, uint32_t length,
                               uint64_t mark, struct gfsi_worker_room *out);
/* Enters a file whose bytes are there. False: it is out of memory. `loaded`: nobody has asked for its bytes yet. */
bool gfsi_worker_packs_enter(struct gfsi_worker_store *store, const struct gfsi_worker_room *room,
                             uint64_t inode_id, uint64_t version_id, bool loaded,
                             struct gfsi_worker_place *out);
/* For one that turned out to be damaged. Its pack may be NULL. */
void gfsi_worker_place_drop(struct gfsi_worker_store *store, const struct gfsi_worker_place *place);
/* version_id 0: all versions. */
void gfsi_worker_packs_drop(struct gfsi_worker_store *store, uint64_t inode_id,
                            uint64_t version_id);
/* A victim of the directory's space, or one without wanted files: gfsi_worker_pack_unlink comes next. */
void gfsi_worker_pack_retire(struct gfsi_worker_store *store, struct gfsi_worker_pack *pack);
/* Whether packs wait for gfsi_worker_packs_flush. */
bool gfsi_worker_packs_are_due(const struct gfsi_worker_store *store);

/* What changed after `since`, at most `max`, oldest first: entries of both kinds, and their change numbers. */
struct gfsi_worker_changed {
    uint64_t change;
    struct gfsi_worker_cached cached;
};
size_t gfsi_worker_packs_changes(const struct gfsi_worker_store *store, uint64_t since,
                                 struct gfsi_worker_changed *out, size_t max);

/* ---- packs_disk.c ---- */

/* Writes the bytes of a file into its room. False: the disk did not take them. */
bool gfsi_worker_room_write(struct gfsi_worker_store *store, struct gfsi_worker_room *room,
                            const char *data, struct gfs_err *err);
/* Reserves, writes and enters a file whose bytes are at hand. False: there is no room, or the disk did not take them. */
bool gfsi_worker_packs_put(struct gfsi_worker_store *store, uint32_t dir, uint64_t inode_id,
                           uint64_t version_id, const char *data, uint32_t length, uint64_t mark);
/* Where the bytes are. EABORTED: they are damaged or gone, and forgotten. */
int gfsi_worker_place_piece(struct gfsi_worker_store *store, const struct gfsi_worker_place *place,
                            uint64_t offset, size_t length, struct gfsi_worker_piece *out,
                            struct gfs_err *err);
/* Copies bytes that are in memory, else false. Does not wait for a disk. */
bool gfsi_worker_place_copy(struct gfsi_worker_store *store, const struct gfsi_worker_place *place,
                            uint64_t offset, size_t length, char *out);
void gfsi_worker_pack_unlink(struct gfsi_worker_store *store, struct gfsi_worker_pack *pack);
/* Writes records, and unlinks what is over. False: some are not written. */
bool gfsi_worker_packs_flush(struct gfsi_worker_store *store);
/* Before threads start: what a restart finds in a directory. Returns how many files. */
size_t gfsi_worker_packs_load(struct gfsi_worker_store *store, uint32_t number);

#endif
