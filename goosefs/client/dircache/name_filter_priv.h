/* A Bloom filter of names. With 16 bits for each name, 1 in 400 other names seems to be in it. One thread at a time. */
#ifndef GFSI_NAME_FILTER_PRIV_H
#define GFSI_NAME_FILTER_PRIV_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct gfsi_name_filter {
    size_t size; /* of `bits`, in bytes */
    uint8_t bits[];
};

/* `size` is at least 1. The caller frees the filter with free(). NULL: out of memory. */
struct gfsi_name_filter *gfsi_name_filter_new(size_t size);
void gfsi_name_filter_add(struct gfsi_name_filter *filter, const char *name);
/* False only if the name was never added. */
bool gfsi_name_filter_may_have(const struct gfsi_name_filter *filter, const char *name);

#endif
