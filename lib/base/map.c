/* Chaining, with multiply-shift hashing (Dietzfelbinger et al., 1997), which is universal for a random odd
 * multiplier. */
#include <gfs/base/map.h>

#include <stdlib.h>
#include <sys/random.h>

#include <gfs/base/assert.h>

#define LIST_MAX   4 /* entries of a map without buckets */
#define FIRST_BITS 4

/* Multiply-shift alone clusters consecutive keys for some multipliers, so a fixed bijection scatters them first. */
static size_t index_of(const struct gfs_map *map, uint64_t key)
{
    key ^= key >> 32; /* a product carries no high bit downward */
    key *= UINT64_C(0x9e3779b97f4a7c15);
    key ^= key >> 32;
    key *= UINT64_C(0xbf58476d1ce4e5b9);
    key ^= key >> 32;
    return map->buckets == NULL ? 0 : (size_t)((key * map->multiplier) >> (64 - map->bits));
}

static struct gfs_map_node *head(const struct gfs_map *map, size_t index)
{
    return map->buckets == NULL ? map->only_bucket : map->buckets[index];
}

static struct gfs_map_node **bucket(struct gfs_map *map, uint64_t key)
{
    return map->buckets == NULL ? &map->only_bucket : &map->buckets[index_of(map, key)];
}

static void push(struct gfs_map *map, struct gfs_map_node *node)
{
    struct gfs_map_node **first = bucket(map, node->key);

    node->next = *first;
    *first = node;
}

static uint64_t draw_multiplier(const struct gfs_map *map)
{
    uint64_t random = 0;

    if (getrandom(&random, sizeof(random), GRND_NONBLOCK) != sizeof(random)) {
        random = (uintptr_t)map * UINT64_C(0xbf58476d1ce4e5b9); /* early in the machine's boot */
    }

    return random | 1;
}

static void grow(struct gfs_map *map)
{
    struct gfs_map larger = {.n = map->n, .bits = map->bits == 0 ? FIRST_BITS : map->bits + 1};

    larger.buckets = calloc((size_t)1 << larger.bits, sizeof(struct gfs_map_node *));
    if (larger.buckets == NULL) {
        return;
    }

    larger.multiplier = map->bits == 0 ? draw_multiplier(map) : map->multiplier;
    for (size_t i = 0; i < (size_t)1 << map->bits; i++) {
        struct gfs_map_node *next;

        for (struct gfs_map_node *node = head(map, i); node != NULL; node = next) {
            next = node->next;
            push(&larger, node);
        }
    }

    free(map->buckets);
    *map = larger;
}

void gfs_map_fini(struct gfs_map *map)
{
    free(map->buckets);
    *map = (struct gfs_map){0};
}

void gfs_map_insert(struct gfs_map *map, struct gfs_map_node *node, uint64_t key)
{
    if (map->n >= LIST_MAX && map->n >= (size_t)1 << map->bits) {
        grow(map);
    }

    node->key = key;
    push(map, node);
    map->n++;
}

void gfs_map_remove(struct gfs_map *map, struct gfs_map_node *node)
{
    struct gfs_map_node **link = bucket(map, node->key);

    while (*link != node) {
        GFS_ASSERT(*link != NULL);
        link = &(*link)->next;
    }

    *link = node->next;
    map->n--;
}

static struct gfs_map_node *match(struct gfs_map_node *node, uint64_t key)
{
    while (node != NULL && node->key != key) {
        node = node->next;
    }

    return node;
}

struct gfs_map_node *gfs_map_find(const struct gfs_map *map, uint64_t key)
{
    return match(head(map, index_of(map, key)), key);
}

struct gfs_map_node *gfs_map_find_next(const struct gfs_map_node *node)
{
    return match(node->next, node->key);
}

struct gfs_map_node *gfs_map_after(const struct gfs_map *map, const struct gfs_map_node *node)
{
    struct gfs_map_node *next = node == NULL ? NULL : node->next;
    size_t i = node == NULL ? 0 : index_of(map, node->key) + 1;

    for (; next == NULL && map->n > 0 && i < (size_t)1 << map->bits; i++) {
        next = head(map, i);
    }

    return next;
}

/* The cursor is the top of a hash, as a bucket's index is. So growth splits buckets on either side of it. */
struct gfs_map_node *gfs_map_scan(const struct gfs_map *map, uint64_t *cursor)
{
    const uint64_t width = GFS_MAP_SCAN_END >> map->bits;
    const uint64_t index = *cursor / width;

    *cursor = (index + 1) * width;
    return head(map, (size_t)index);
}
