/* Arrays that grow: a pointer from malloc, a count and a capacity, all zero at first. The owner frees the pointer. */
#ifndef GFS_BASE_ARRAY_H
#define GFS_BASE_ARRAY_H

#include <stdbool.h>
#include <stddef.h>

#ifdef __cplusplus
extern "C" {
#endif

/* Makes room for one item behind the first `n`, which may move. False: out of memory, and nothing has changed. */
#define GFS_ARRAY_RESERVE(items, n, capacity)                                                      \
    gfs_array_reserve((void *)&(items), sizeof(__typeof__(*(items))), n, &(capacity))

bool gfs_array_reserve(void *address_of_items, size_t item_size, size_t n, size_t *capacity);

/* For qsort and bsearch of uint64_t. */
int gfs_array_compare_u64(const void *a, const void *b);

#ifdef __cplusplus
}
#endif

#endif
