#include "store/columns.h"

#include <stdlib.h>

#include <gfs/base/file_name.h>

#include "store/block_checksums.h"
#include "store/store_priv.h"

#define UNITS      GFSI_BLOCK_UNITS
#define FETCH_MIN  4 /* units */
#define BLOCKS_MIN 3 /* a smaller file is fetched whole */

static uint64_t unit_of(const struct gfsi_worker_extent *extent)
{
    return gfsi_worker_unit_size(extent->object.store);
}

/* The units that the range touches. */
static uint64_t bits_of(const struct gfsi_worker_extent *extent, uint64_t from, uint64_t to)
{
    const uint64_t first = from / unit_of(extent);
    const uint64_t last = (to - 1) / unit_of(extent);

    return (UINT64_MAX >> (UNITS - 1 - last)) & (UINT64_MAX << first);
}

static bool has_unit(uint64_t bits, uint64_t unit)
{
    return (bits >> unit & 1) != 0;
}

void gfsi_worker_columns_notice(struct gfsi_worker_extent *extent,
                                const struct gfsi_worker_target *target, uint32_t block)
{
    const bool jumps = extent->blocks[block] == GFSI_BLOCK_EMPTY &&
                       (block > 0 ? extent->blocks[block - 1] == GFSI_BLOCK_EMPTY
                                  : target->offset > gfsi_worker_block_offset(extent, 0));

    if (extent->parts == NULL && jumps && extent->n_blocks >= BLOCKS_MIN &&
        !gfsi_worker_object_is_extra(&extent->object) &&
        (gfs_file_name_has_extension(target->path, ".parquet") ||
         gfs_file_name_has_extension(target->path, ".orc"))) {
        extent->parts = calloc(extent->n_blocks, sizeof(*extent->parts)); /* NULL: whole blocks */
    }
}

bool gfsi_worker_columns_have(const struct gfsi_worker_extent *extent, uint32_t block,
                              uint64_t from, uint64_t to)
{
    return extent->parts != NULL && (bits_of(extent, from, to) & ~extent->parts[block]) == 0;
}

bool gfsi_worker_columns_run(const struct gfsi_worker_extent *extent, uint32_t block, uint64_t from,
                             uint64_t *inout_to)
{
    if (extent->parts == NULL) {
        return false;
    }

    const uint64_t unit = unit_of(extent);
    const bool cached = has_unit(extent->parts[block], from / unit);

    for (uint64_t i = from / unit + 1; i < UNITS && i * unit < *inout_to; i++) {
        if (has_unit(extent->parts[block], i) != cached) {
            *inout_to = i * unit;
        }
    }
    return cached;
}

/* A reader that goes on gets half as much as it has had, so a chunk costs few requests and half of its size in excess. */
bool gfsi_worker_columns_plan(const struct gfsi_worker_extent *extent, uint32_t block,
                              uint64_t *from, uint64_t *to)
{
    const uint64_t length = gfsi_worker_block_length(extent, block);
    const uint64_t unit = unit_of(extent);
    uint64_t first = *from / unit;
    uint64_t run = 0;

    if (extent->parts == NULL ||
        (first == 0 && block > 0 && extent->blocks[block - 1] == GFSI_BLOCK_VALID)) {
        return false;
    }

    const uint64_t bits = extent->parts[block];

    while (first < (*to - 1) / unit && has_unit(bits, first)) {
        first++;
    }
    while (run < first && has_unit(bits, first - run - 1)) {
        run++;
    }

    const uint64_t wanted = first + (run / 2 > FETCH_MIN ? run / 2 : FETCH_MIN);
    uint64_t end = (*to + unit - 1) / unit;

    while (end < wanted && end < UNITS && !has_unit(bits, end)) {
        end++;
    }
    *from = first * unit;
    *to = end * unit < length ? end * unit : length;
    return (uint64_t)__builtin_popcountll(bits | bits_of(extent, *from, *to)) * unit <= length / 2;
}

void gfsi_worker_columns_add(struct gfsi_worker_extent *extent, uint32_t block, uint64_t from,
                             uint64_t to)
{
    extent->parts[block] |= bits_of(extent, from, to);
    if (!gfsi_worker_object_is_leaving(&extent->object)) {
        gfsi_worker_version_changed(extent->object.store, extent->version);
    }
}

uint64_t gfsi_worker_columns_bytes(const struct gfsi_worker_extent *extent)
{
    uint64_t units = 0;

    for (uint32_t i = 0; extent->parts != NULL && i < extent->n_blocks; i++) {
        units += extent->blocks[i] != GFSI_BLOCK_VALID
                     ? (uint64_t)__builtin_popcountll(extent->parts[i])
                     : 0;
    }
    return units * unit_of(extent);
}

uint32_t gfsi_worker_columns_ahead(const struct gfsi_worker_extent *extent, uint32_t block,
                                   uint32_t most)
{
    uint32_t run = 0;

    if (extent->parts == NULL) {
        return most;
    }
    while (run < most && run < block && extent->blocks[block - run - 1] == GFSI_BLOCK_VALID) {
        run++;
    }
    return run;
}
