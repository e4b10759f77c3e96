/* Memory of one object, one plan or one reply: everything in it is freed at once.
 *
 * Not thread-safe. */
#ifndef GFS_BASE_ARENA_H
#define GFS_BASE_ARENA_H

#include <stddef.h>

#ifdef __cplusplus
extern "C" {
#endif

struct gfs_arena_block;

struct gfs_arena {
    struct gfs_arena_block *blocks; /* newest first; small allocations come from the first */
    size_t total;                   /* bytes handed out */
    size_t max;
};

/* `limit`: bytes handed out over the arena's life. */
#define GFS_ARENA_INIT(limit)                                                                      \
    {                                                                                              \
        NULL, 0, (limit)                                                                           \
    }

void gfs_arena_fini(struct gfs_arena *arena);
#define gfs_auto_arena __attribute__((cleanup(gfs_arena_fini))) /* struct gfs_arena */

/* Frees all that was handed out, and keeps one block for what follows. The limit counts anew. */
void gfs_arena_clear(struct gfs_arena *arena);

/* An arena on the heap. NULL when out of memory. */
struct gfs_arena *gfs_arena_new(size_t max);
struct gfs_arena *gfs_arena_free(struct gfs_arena *arena);

/* Zeroed, aligned for any type. NULL when out of memory or over the maximum. */
void *gfs_arena_alloc(struct gfs_arena *arena, size_t size);

/* Copies with a NUL behind. NULL like alloc. */
char *gfs_arena_dup(struct gfs_arena *arena, const char *s, size_t len);
char *gfs_arena_strdup(struct gfs_arena *arena, const char *s);
char *gfs_arena_printf(struct gfs_arena *arena, const char *fmt, ...)
    __attribute__((format(printf, 2, 3)));

#ifdef __cplusplus
}
#endif
#endif
