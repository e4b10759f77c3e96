/* The checksums of a written file's bytes, one for each unit. docs/decisions/092-checksums.md
 *
 * A *sum* is a CRC-32C that is weighted by the position of its bytes in the file. Sums of disjoint ranges combine by XOR,
 * and zeros have the sum 0. So an overwrite needs only the bytes that it replaces, and damage beside them stays visible.
 *
 * The table is in memory, and the versions that inherit one disk file share it. A start knows only the sums of *groups*
 * of units. Such a group is pending until its units have been read and add up to its sum. A file without a recorded checksum
 * is one unknown group, which accepts any sum and may be written before it is read:
 *
 *   state     what may be trusted
 *   hole      the unit was never written, so it has zeros
 *   known     the sum is that of the bytes that were written
 *   unknown   nothing: the file was open when the worker stopped and is not adopted yet, or the bytes have never left the origin
 *   pending   nothing yet
 *   doubted   its group has failed, perhaps only because a reboot has lost unsynced bytes beside synced ones
 *   damaged   its group has failed
 *
 * Any thread may read a table. It changes only under the `io` of the version that has the disk file. */
#ifndef GFSI_WORKER_CHECKSUM_TABLE_H
#define GFSI_WORKER_CHECKSUM_TABLE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define GFSI_CHECKSUM_UNIT       (UINT64_C(256) << 10)
#define GFSI_CHECKSUM_GROUPS_MAX 512

enum gfsi_worker_unit_state {
    GFSI_UNIT_HOLE,
    GFSI_UNIT_KNOWN,
    GFSI_UNIT_UNKNOWN,
    GFSI_UNIT_PENDING,
    GFSI_UNIT_DOUBTED,
    GFSI_UNIT_DAMAGED,
};

struct gfsi_worker_unit {
    uint32_t sum;
    enum gfsi_worker_unit_state state;
};

struct gfsi_worker_checksums;

/* The number of units that `length` bytes from the file's start touch. */
static inline uint64_t gfsi_worker_units_of(uint64_t length)
{
    return (length + GFSI_CHECKSUM_UNIT - 1) / GFSI_CHECKSUM_UNIT;
}

/* The sum of bytes at `offset`, and the conversions between a range's sum and its plain CRC-32C. */
uint32_t gfsi_worker_sum_of(const void *data, size_t len, uint64_t offset);
uint32_t gfsi_worker_sum_to_crc(uint32_t sum, uint64_t offset, uint64_t len);
uint32_t gfsi_worker_sum_from_crc(uint32_t crc, uint64_t offset, uint64_t len);

/* The table of an empty file. NULL: out of memory. */
struct gfsi_worker_checksums *gfsi_worker_checksums_new(void);
struct gfsi_worker_checksums *gfsi_worker_checksums_ref(struct gfsi_worker_checksums *table);
/* Accepts NULL. */
void gfsi_worker_checksums_unref(struct gfsi_worker_checksums *table);

/* Both fill an empty table for a file of `length` bytes. The second takes the sums of `n` pending groups: of the whole file, or
 * as gfsi_worker_checksums_groups has given them. A group that fails gets the state `failed`. False: out of memory. */
bool gfsi_worker_checksums_set_unknown(struct gfsi_worker_checksums *table, uint64_t length);
bool gfsi_worker_checksums_set_pending(struct gfsi_worker_checksums *table, uint64_t length,
                                       const uint32_t *sums, size_t n,
                                       enum gfsi_worker_unit_state failed);

struct gfsi_worker_unit gfsi_worker_checksums_get(struct gfsi_worker_checksums *table,
                                                  uint64_t unit);
/* The first unit from `unit` on that is neither a hole nor unknown. UINT64_MAX: there is none. */
uint64_t gfsi_worker_checksums_next(struct gfsi_worker_checksums *table, uint64_t unit);

/* Makes sure that the next call that sets a unit has memory. */
bool gfsi_worker_checksums_reserve(struct gfsi_worker_checksums *table);
/* No group may be pending. */
void gfsi_worker_checksums_set(struct gfsi_worker_checksums *table, uint64_t unit,
                               struct gfsi_worker_unit entry);
/* The units from `units` on become holes. Unless that is 0, no group may be pending. */
void gfsi_worker_checksums_cut(struct gfsi_worker_checksums *table, uint64_t units);

/* Finds the first group in `state`, pending or unknown, that ends behind `unit`. Its units [*out_from, *out_to) are still to be
 * read. */
bool gfsi_worker_checksums_find_unread(struct gfsi_worker_checksums *table,
                                       enum gfsi_worker_unit_state state, uint64_t unit,
                                       uint64_t *out_from, uint64_t *out_to);
/* Records what one of those units has. The unread units before it are holes, unless they were written since the start. The last
 * unit settles the group. */
void gfsi_worker_checksums_learn(struct gfsi_worker_checksums *table, uint64_t unit,
                                 struct gfsi_worker_unit found);
/* Fails the pending group of a unit that can't be read. */
void gfsi_worker_checksums_fail_group(struct gfsi_worker_checksums *table, uint64_t unit);

struct gfsi_worker_total {
    uint32_t sum;    /* of all bytes as they were written, also where a group has failed */
    bool has_sum;    /* no unit is unknown */
    bool is_checked; /* all units are holes or known */
    bool is_doubted; /* a unit is doubted, or may become so */
};

struct gfsi_worker_total gfsi_worker_checksums_total(struct gfsi_worker_checksums *table);

/* The number of groups of a file. A group has at least 64 MiB. */
size_t gfsi_worker_checksums_count_groups(uint64_t length);
/* Their sums, if the table is checked. */
void gfsi_worker_checksums_groups(struct gfsi_worker_checksums *table, uint64_t length,
                                  uint32_t out[GFSI_CHECKSUM_GROUPS_MAX]);

#endif
