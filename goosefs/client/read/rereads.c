#include "read/rereads.h"

#include <stdatomic.h>
#include <stdlib.h>

#include <gfs/client/data_proto.h>
#include <gfs/client/placement.h>

#define WAYS 8 /* slots that a block can have */

/* A slot has a tag in its high bits, and how much of the block was read in its low ones. 0: empty. */
#define COUNT_MASK UINT32_C(0xfff)
#define WHOLE      UINT32_C(2048) /* the count of one pass */
#define COPIED     COUNT_MASK

struct gfsi_client_rereads {
    _Atomic uint32_t slots[GFSI_REREADS_MAX];
    atomic_uint victim;
};

struct gfsi_client_rereads *gfsi_client_rereads_new(void)
{
    return calloc(1, sizeof(struct gfsi_client_rereads));
}

/* The block's slot and its value, whose count is 0 if the slot is another block's or empty. */
static _Atomic uint32_t *find(struct gfsi_client_rereads *rereads,
                              const struct gfsi_client_reread *read, uint32_t *out)
{
    const uint64_t hash =
        gfs_placement_weight(read->inode_id, read->version_id, read->offset / GFS_DATA_READ_MAX);
    const uint32_t tag = (uint32_t)(hash >> 32) & ~COUNT_MASK;
    _Atomic uint32_t *set = &rereads->slots[hash % (GFSI_REREADS_MAX / WAYS) * WAYS];

    for (size_t i = 0; i < WAYS; i++) {
        const uint32_t value = atomic_load_explicit(&set[i], memory_order_relaxed);

        if (value == 0 || (value & ~COUNT_MASK) == tag) {
            *out = tag | value;
            return &set[i];
        }
    }
    *out = tag;
    return &set[gfs_placement_mix(atomic_fetch_add(&rereads->victim, 1)) % WAYS];
}

/* Rounded down, so that the reads of one pass do not add up to more than WHOLE. */
static uint32_t share_of(const struct gfsi_client_reread *read)
{
    const uint64_t left = read->file_length - (read->offset - read->offset % GFS_DATA_READ_MAX);
    const uint64_t block = left < GFS_DATA_READ_MAX ? left : GFS_DATA_READ_MAX;
    const uint32_t share = (uint32_t)((uint64_t)read->length * WHOLE / block);

    return share > 0 ? share : 1;
}

enum gfsi_client_source gfsi_client_rereads_note(struct gfsi_client_rereads *rereads,
                                                 const struct gfsi_client_reread *read)
{
    uint32_t value = 0;
    _Atomic uint32_t *slot = find(rereads, read, &value);

    if ((value & COUNT_MASK) == COPIED) {
        return GFSI_READ_COPIED;
    }

    const uint32_t count = (value & COUNT_MASK) + share_of(read);

    atomic_store_explicit(slot, (value & ~COUNT_MASK) | (count > WHOLE ? COPIED : count),
                          memory_order_relaxed);
    return count > WHOLE ? GFSI_READ_COPY : GFSI_READ_HOME;
}

void gfsi_client_rereads_missed(struct gfsi_client_rereads *rereads,
                                const struct gfsi_client_reread *read)
{
    uint32_t value = 0;
    _Atomic uint32_t *slot = find(rereads, read, &value);

    atomic_store_explicit(slot, (value & ~COUNT_MASK) | share_of(read), memory_order_relaxed);
}
