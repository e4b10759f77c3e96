/* Which ranges of a large written file are still as its last upload had them, so that the bucket can copy them into the next one.
 * docs/decisions/045-edits-without-a-copy.md
 *
 * The versions that inherit one disk file share a map. Changes are numbered, and a version is known by the number of its last one.
 * The map is in memory only. All functions may be called from any thread, and accept a NULL map. */
#ifndef GFSI_WORKER_EDIT_MAP_H
#define GFSI_WORKER_EDIT_MAP_H

#include <stdbool.h>
#include <stdint.h>

#include <gfs/ufs/write.h>

#define GFSI_EDIT_CHUNK (UINT64_C(64) << 20) /* a change marks whole chunks */

struct gfsi_worker_edit_map;

/* An object that an upload has made of a version. */
struct gfsi_worker_uploaded {
    uint64_t last_edit;
    uint64_t length; /* 0: there is none */
    char write_id[GFS_UFS_WRITE_ID_MAX + 1];
    char version[GFS_UFS_VERSION_MAX + 1];
};

/* NULL: out of memory. */
struct gfsi_worker_edit_map *gfsi_worker_edit_map_new(void);
struct gfsi_worker_edit_map *gfsi_worker_edit_map_ref(struct gfsi_worker_edit_map *map);
void gfsi_worker_edit_map_unref(struct gfsi_worker_edit_map *map);

/* Before bytes [from, to) are written or cut off. Returns the number of that change. */
uint64_t gfsi_worker_edit_map_note(struct gfsi_worker_edit_map *map, uint64_t from, uint64_t to);

void gfsi_worker_edit_map_set_uploaded(struct gfsi_worker_edit_map *map,
                                       const struct gfsi_worker_uploaded *object);
/* The last object, unless it is of a later version than `last_edit`. */
struct gfsi_worker_uploaded gfsi_worker_edit_map_uploaded(struct gfsi_worker_edit_map *map,
                                                          uint64_t last_edit);

/* Whether the object has bytes [from, to), and no later version has changed them. */
bool gfsi_worker_edit_map_is_unchanged(struct gfsi_worker_edit_map *map,
                                       const struct gfsi_worker_uploaded *object, uint64_t from,
                                       uint64_t to);

#endif
