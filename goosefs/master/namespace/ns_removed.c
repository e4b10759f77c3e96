/* Files that were removed while a client has them open (gfs_name_hidden). No table lists them: it would cost each such
 * unlink(2) two more records, and databases of earlier versions lack it. In a directory their names are next to each
 * other, so one or two looks at it find them, however many names it has. */
#include "namespace/ns_store_priv.h"

#include <string.h>

#include <gfs/base/name.h>

#define PREFIX_LEN (sizeof(GFS_NAME_HIDDEN_PREFIX) - 1)

/* Where such names begin in a directory. */
static void go_to(struct gfsi_master_removed_at *at, uint64_t dir)
{
    gfsi_master_be64(at->key, dir);
    memcpy(at->key + 8, GFS_NAME_HIDDEN_PREFIX, PREFIX_LEN);
    at->len = 8 + PREFIX_LEN;
}

/* Where a name is, seen from these: before (-1), among (0) or behind them (1). */
static int compare(const uint8_t *name, size_t len)
{
    int order = memcmp(name, GFS_NAME_HIDDEN_PREFIX, len < PREFIX_LEN ? len : PREFIX_LEN);

    return order != 0 ? order : len < PREFIX_LEN ? -1 : 0;
}

bool gfsi_master_is_removed(const struct gfsi_master_inode *inode)
{
    return (inode->flags & GFSI_DIRECTORY) == 0 && inode->name.len >= PREFIX_LEN &&
           memcmp(inode->name.s, GFS_NAME_HIDDEN_PREFIX, PREFIX_LEN) == 0;
}

/* Listings show names of the same form that are another cluster's, which has the same origin. */
static bool is_own(const struct gfsi_master_inode *inode)
{
    char name[GFS_NAME_HIDDEN_SIZE];

    gfs_name_hidden(inode->id, name);
    return (inode->flags & GFSI_DIRECTORY) == 0 && inode->name.len == strlen(name) &&
           memcmp(inode->name.s, name, inode->name.len) == 0;
}

bool gfsi_master_is_unnamed(const struct gfsi_master_inode *inode)
{
    return gfsi_master_is_removed(inode) && (inode->flags & GFSI_WRITTEN) != 0 &&
           inode->name.len < GFS_NAME_HIDDEN_SIZE && !is_own(inode);
}

int gfsi_master_view_next_removed(struct gfsi_master_view *view, struct gfsi_master_removed_at *at,
                                  size_t *looks, struct gfsi_master_inode *out)
{
    if (at->len == 0) {
        go_to(at, 0);
    }

    for (; *looks > 0; --*looks) {
        const uint8_t *found;
        MDB_val key;
        MDB_val rec;
        int order;
        int rc = gfsi_master_view_seek(view, GFSI_T_EDGE, at->key, at->len, &key, &rec);

        if (rc != 1 || key.mv_size < 8 || key.mv_size >= sizeof(at->key)) {
            at->len = 0;
            return rc != 1 ? rc : gfsi_master_view_failed(view, MDB_CORRUPTED);
        }

        found = key.mv_data;
        order = compare(found + 8, key.mv_size - 8);
        if (order != 0) {
            go_to(at, gfsi_master_from_be64(found) + (order > 0 ? 1 : 0));
            continue;
        }

        memcpy(at->key, found, key.mv_size);
        at->key[key.mv_size] = 0; /* nothing is between a name and the same with a NUL behind it */
        at->len = key.mv_size + 1;
        if (rec.mv_size == 8) {
            continue; /* a further name (ns_link.c) */
        }

        if (gfsi_master_inode_decode(&key, &rec, out) != 0) {
            return gfsi_master_view_failed(view, MDB_CORRUPTED);
        }

        if (is_own(out) || gfsi_master_is_unnamed(out)) {
            return 1;
        }
    }

    return GFS_EBUSY;
}
