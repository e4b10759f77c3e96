#include "dircache/name_filter_priv.h"

#include <stdlib.h>

#include <gfs/base/hash.h>

#define PROBES 4

struct gfsi_name_filter *gfsi_name_filter_new(size_t size)
{
    struct gfsi_name_filter *filter = calloc(1, sizeof(*filter) + size);

    if (filter != NULL) {
        filter->size = size;
    }
    return filter;
}

/* FNV-1a alone spreads numbered names badly. The key is no secret: a collision costs only a lookup. */
static uint64_t bit_of(const struct gfsi_name_filter *filter, const char *name, unsigned probe)
{
    const struct gfs_hash_secret key = {{probe, 0}};

    return gfs_hash_number(&key, gfs_hash_text(GFS_HASH_INIT, name)) % (filter->size * 8);
}

void gfsi_name_filter_add(struct gfsi_name_filter *filter, const char *name)
{
    for (unsigned probe = 0; probe < PROBES; probe++) {
        const uint64_t bit = bit_of(filter, name, probe);

        filter->bits[bit / 8] |= (uint8_t)(1u << bit % 8);
    }
}

bool gfsi_name_filter_may_have(const struct gfsi_name_filter *filter, const char *name)
{
    for (unsigned probe = 0; probe < PROBES; probe++) {
        const uint64_t bit = bit_of(filter, name, probe);

        if ((filter->bits[bit / 8] & 1u << bit % 8) == 0) {
            return false;
        }
    }
    return true;
}
