/* Verifies the bytes of extents. docs/decisions/092-checksums.md
 *
 * The index has the checksum of each valid block. So that a small read need not verify a whole block, each 64th of it, a *unit*,
 * has a CRC-32C too. These are in an unnamed file of the directory. A unit's checksum is only a shortcut: if it is missing or
 * does not match, the block's checksum decides. The parts of a column read (columns.h) have no other one.
 *
 * Offsets are within the block. The caller has a pin, and not the store's mutex. */
#ifndef GFSI_WORKER_BLOCK_CHECKSUMS_H
#define GFSI_WORKER_BLOCK_CHECKSUMS_H

#include "store/extent.h"
#include "store/scrub.h"

#define GFSI_BLOCK_UNITS 64

/* The unnamed file; -1 if the directory takes none. */
int gfsi_worker_units_open(const struct gfsi_worker_dir *dir);

uint64_t gfsi_worker_unit_size(const struct gfsi_worker_store *store);

/* Computes the checksums of the units of [from, to), which begins with a unit, and ends with one or with the block. `data` and
 * `crcs` are those of the whole block. */
void gfsi_worker_units_compute(const struct gfsi_worker_store *store, const char *data,
                               uint64_t from, uint64_t to, uint32_t crcs[GFSI_BLOCK_UNITS]);
/* The checksum of a block of `length` bytes. */
uint32_t gfsi_worker_units_join(const struct gfsi_worker_store *store,
                                const uint32_t crcs[GFSI_BLOCK_UNITS], uint64_t length);
/* For the same kind of range. False: the disk did not take them. */
bool gfsi_worker_units_store(const struct gfsi_worker_extent *extent, uint32_t block, uint64_t from,
                             uint64_t to, const uint32_t crcs[GFSI_BLOCK_UNITS]);
/* For the same kind of range: whether bytes that were read from the extent have the stored checksums. */
bool gfsi_worker_units_match(const struct gfsi_worker_extent *extent, uint32_t block,
                             const char *data, uint64_t from, uint64_t to);
/* Frees their room. */
void gfsi_worker_units_discard(struct gfsi_worker_object *extent);

/* The CRC-32C that bytes of a block have to have. Units that lie wholly in the range are read only with `verifies`.
 * False: the bytes are damaged or unreadable, and the extent is leaving. */
bool gfsi_worker_block_checksum(struct gfsi_worker_extent *extent, uint32_t block, uint64_t from,
                                uint64_t to, bool verifies, uint32_t *out);

/* Copies verified bytes if they are in memory, else false. Does not wait for a disk. */
bool gfsi_worker_block_copy_now(struct gfsi_worker_extent *extent, uint32_t block, uint64_t from,
                                uint64_t to, char *out);

gfsi_worker_scrub_fn gfsi_worker_extent_scrub;

#endif
