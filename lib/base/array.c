#include <gfs/base/array.h>

#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#define FIRST_CAPACITY 4

bool gfs_array_reserve(void *address_of_items, size_t item_size, size_t n, size_t *capacity)
{
    void *items;

    if (n < *capacity) {
        return true;
    }

    const size_t half = n > 0 ? n : FIRST_CAPACITY / 2;

    memcpy((void *)&items, address_of_items, sizeof(items));
    items = reallocarray(items, half, 2 * item_size);
    if (items == NULL) {
        return false;
    }

    memcpy(address_of_items, (void *)&items, sizeof(items));
    *capacity = 2 * half;
    return true;
}

int gfs_array_compare_u64(const void *a, const void *b)
{
    const uint64_t left = *(const uint64_t *)a;
    const uint64_t right = *(const uint64_t *)b;

    return (left > right) - (left < right);
}
