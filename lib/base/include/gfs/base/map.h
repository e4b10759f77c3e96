/* An intrusive hash table with 64-bit keys. A zeroed map is empty; the map grows with its entries. Several entries may
 * have one key, so a longer key is hashed to 64 bits and compared by the caller. The hash function is drawn at random
 * for each map: outsiders who choose keys cannot aim at one bucket. Not thread-safe. */
#ifndef GFS_BASE_MAP_H
#define GFS_BASE_MAP_H

#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

/* A member of each entry. The key must not change while the entry is in a map. */
struct gfs_map_node {
    struct gfs_map_node *next;
    uint64_t key;
};

struct gfs_map {
    size_t n; /* entries; the other members are private */
    struct gfs_map_node **buckets;
    struct gfs_map_node *only_bucket; /* while `buckets` is NULL */
    uint64_t multiplier;
    unsigned bits;
};

/* Frees the buckets and leaves an empty map. Entries stay the caller's. */
void gfs_map_fini(struct gfs_map *map);

/* Cannot fail: without memory for more buckets, chains get longer. */
void gfs_map_insert(struct gfs_map *map, struct gfs_map_node *node, uint64_t key);
/* The node must be in the map. */
void gfs_map_remove(struct gfs_map *map, struct gfs_map_node *node);

/* An entry with this key, and the other ones in any order. NULL: no more. */
struct gfs_map_node *gfs_map_find(const struct gfs_map *map, uint64_t key);
struct gfs_map_node *gfs_map_find_next(const struct gfs_map_node *node);

/* All entries in any order; `node` NULL: the first. An insert reorders them. */
struct gfs_map_node *gfs_map_after(const struct gfs_map *map, const struct gfs_map_node *node);

/* For a walk with pauses, in which the map may change: the entries of one bucket, chained by `next`, or NULL. *cursor begins
 * at 0 and ends at GFS_MAP_SCAN_END. An entry that is in the map all the time comes at least once. */
#define GFS_MAP_SCAN_END (UINT64_C(1) << 40)
struct gfs_map_node *gfs_map_scan(const struct gfs_map *map, uint64_t *cursor);

static inline void *gfs_map_entry(struct gfs_map_node *node, size_t offset)
{
    return node == NULL ? NULL : (char *)node - offset;
}

/* The entry of `type` whose `member` is `node`; NULL for NULL. */
#define GFS_MAP_ENTRY(node, type, member) ((type *)gfs_map_entry(node, offsetof(type, member)))

/* An entry with this key, or NULL. */
#define GFS_MAP_FIND(map, key, type, member) GFS_MAP_ENTRY(gfs_map_find(map, key), type, member)

/* Declares `type *var`, and runs the body for each entry with this key. */
#define GFS_MAP_EACH_OF(var, map, key, type, member)                                               \
    for (__typeof__(type) *var = GFS_MAP_FIND(map, key, type, member); (var) != NULL;              \
         (var) = GFS_MAP_ENTRY(gfs_map_find_next(&(var)->member), type, member))

/* The same for all entries. The body may remove and free `var`, and must insert nothing. */
#define GFS_MAP_EACH(var, map, type, member)                                                       \
    for (__typeof__(type) *var = GFS_MAP_ENTRY(gfs_map_after(map, NULL), type, member),            \
                          *var##_next = NULL;                                                      \
         (var) != NULL &&                                                                          \
         (var##_next = GFS_MAP_ENTRY(gfs_map_after(map, &(var)->member), type, member), 1);        \
         (var) = var##_next)

#ifdef __cplusplus
}
#endif

#endif
