/* The holes of a sparse file as clients and masters exchange them: start and end of each, in ascending order. The list may
 * lack holes, but never has one where the file has data. docs/decisions/064-sparse-and-unnamed-files.md */
#ifndef GFS_TICKET_HOLES_H
#define GFS_TICKET_HOLES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define GFS_HOLES_MAX 4096 /* of one file; smaller ones count as data */

/* Whether `n` bounds are the holes of a file of this length: none is empty or touches the next one. */
static inline bool gfs_holes_are_valid(const uint64_t *bounds, size_t n, uint64_t length)
{
    for (size_t i = 1; i < n; i++) {
        if (bounds[i - 1] >= bounds[i]) {
            return false;
        }
    }
    return n % 2 == 0 && n / 2 <= GFS_HOLES_MAX && (n == 0 || bounds[n - 1] <= length);
}

#endif
