/* Lists in the value of a property: "/mnt/a, /mnt/b". A comma within an item is written "\,"; other backslashes stand for
 * themselves. Blanks around an item do not count.
 *
 * Thread: any. */
#ifndef GFS_BASE_LIST_H
#define GFS_BASE_LIST_H

#include <stddef.h>

#include <gfs/base/buf.h>
#include <gfs/base/err.h>

#ifdef __cplusplus
extern "C" {
#endif

/* The i-th item. GFS_ENOENT: there are fewer ("" has one, which is empty). GFS_ERANGE: it does not fit, and `out` has its
 * start. */
int gfs_list_item(const char *list, size_t i, char *out, size_t size);

/* Appends an item, behind a comma unless `list` is empty. */
int gfs_list_append(struct gfs_buf *list, const char *item);

#ifdef __cplusplus
}
#endif
#endif
