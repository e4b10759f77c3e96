/* A file's holes are its attribute without a name, which only symbolic links use otherwise. Earlier releases neither list nor
 * update that record, and delete it with the inode. So it names the state of the file that it describes, and is void in any other.
 *
 * The record has 64-bit numbers: the fields below, then start and end of each hole. */
#include "namespace/holes_priv.h"

#include <stdlib.h>

#include <gfs/base/auto.h>

#include "namespace/ns_store_priv.h"

enum { VERSION_ID, IS_OPEN, HOLE_BYTES, FIRST_BOUND };

struct record {
    const uint8_t *numbers;
    size_t n_bounds; /* 0: no hole is known */
};

static uint64_t number_at(const struct record *r, size_t i)
{
    return gfsi_master_from_be64(r->numbers + 8 * i);
}

static uint64_t is_open(const struct gfsi_master_inode *inode)
{
    return (inode->flags & GFSI_OPEN) != 0;
}

static struct record find(struct gfsi_master_view *view, const struct gfsi_master_inode *inode)
{
    const struct record none = {NULL, 0};
    struct gfsi_master_str value;

    if ((inode->flags & (GFSI_OWN | GFSI_DIRECTORY | GFSI_SYMLINK)) != GFSI_OWN ||
        gfsi_master_view_xattr(view, inode->id, (struct gfsi_master_str){"", 0}, &value) != 0 ||
        value.len / 8 < FIRST_BOUND) {
        return none;
    }

    const struct record r = {(const uint8_t *)value.s, value.len / 8 - FIRST_BOUND};

    return number_at(&r, VERSION_ID) == inode->version_id &&
                   number_at(&r, IS_OPEN) == is_open(inode)
               ? r
               : none;
}

int gfsi_master_tx_set_holes(struct gfsi_master_view *tx, const struct gfsi_master_inode *inode,
                             const Goosefs__V1__WriteEntry *entry)
{
    const size_t size = 8 * (FIRST_BOUND + entry->n_holes);
    uint8_t *numbers gfs_auto_free = entry->n_holes > 0 ? malloc(size) : NULL;
    uint64_t head[FIRST_BOUND] = {[VERSION_ID] = inode->version_id, [IS_OPEN] = is_open(inode)};
    uint8_t key[8];

    gfsi_master_be64(key, inode->id);
    if (numbers == NULL) { /* without memory, too: all is data then */
        const int rc = gfsi_master_tx_del(tx, GFSI_T_ATTR, key, sizeof(key));

        return rc == GFS_ENOENT ? 0 : rc;
    }

    for (size_t i = 0; i < entry->n_holes; i += 2) {
        head[HOLE_BYTES] += entry->holes[i + 1] - entry->holes[i];
    }

    for (size_t i = 0; i < size / 8; i++) {
        gfsi_master_be64(numbers + 8 * i,
                         i < FIRST_BOUND ? head[i] : entry->holes[i - FIRST_BOUND]);
    }

    return gfsi_master_tx_put(tx, GFSI_T_ATTR, key, sizeof(key), numbers, size);
}

uint64_t gfsi_master_view_hole_bytes(struct gfsi_master_view *view,
                                     const struct gfsi_master_inode *inode)
{
    const struct record r = find(view, inode);

    return r.n_bounds > 0 ? number_at(&r, HOLE_BYTES) : 0;
}

void gfsi_master_view_next_hole(struct gfsi_master_view *view,
                                const struct gfsi_master_inode *inode, uint64_t offset,
                                uint64_t *out_start, uint64_t *out_end)
{
    const struct record r = find(view, inode);

    for (size_t i = 1; i < r.n_bounds; i += 2) {
        if (number_at(&r, FIRST_BOUND + i) > offset) {
            *out_start = number_at(&r, FIRST_BOUND + i - 1);
            *out_end = number_at(&r, FIRST_BOUND + i);
            return;
        }
    }
}

int gfsi_master_view_holes(struct gfsi_master_view *view, const struct gfsi_master_inode *inode,
                           struct gfs_arena *arena, uint64_t **out, size_t *out_n)
{
    const struct record r = find(view, inode);
    uint64_t *bounds = r.n_bounds > 0 ? gfs_arena_alloc(arena, r.n_bounds * sizeof(*bounds)) : NULL;

    if (r.n_bounds > 0 && bounds == NULL) {
        return GFS_ENOMEM;
    }

    for (size_t i = 0; i < r.n_bounds; i++) {
        bounds[i] = number_at(&r, FIRST_BOUND + i);
    }

    *out = bounds;
    *out_n = r.n_bounds;
    return 0;
}
