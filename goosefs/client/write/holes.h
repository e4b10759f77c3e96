/* The ranges of a file that were never written, in whole blocks. Holes that there is no room for count as data, the smallest
 * first. A zeroed set is that of an empty file. Thread: one at a time. */
#ifndef GFSI_CLIENT_HOLES_H
#define GFSI_CLIENT_HOLES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

#define GFSI_HOLE_BLOCK UINT64_C(4096)

struct gfsi_hole {
    uint64_t start, end;
};

struct gfsi_holes {
    struct gfsi_hole *list; /* ascending, with data behind each */
    size_t n, capacity;
    uint64_t tail; /* nothing was written from here on, however long the file becomes */
    bool had_data; /* a hole may lie where the file had data before */
};

/* Of a file of `length` bytes with these bounds (gfs/ticket/holes.h). If they are not valid, it has no holes. */
void gfsi_holes_init(struct gfsi_holes *holes, const uint64_t *bounds, size_t n, uint64_t length);
void gfsi_holes_fini(struct gfsi_holes *holes);

/* Before [from, to) is written: a write that fails may still leave bytes there. */
void gfsi_holes_fill(struct gfsi_holes *holes, uint64_t from, uint64_t to);
/* After the file was cut or extended to `length`. */
void gfsi_holes_truncate(struct gfsi_holes *holes, uint64_t length);

/* The others are about the first `length` bytes. */

/* The first hole that ends behind `offset`. False: there is none. */
bool gfsi_holes_next(const struct gfsi_holes *holes, uint64_t length, uint64_t offset,
                     struct gfsi_hole *out);
uint64_t gfsi_holes_bytes(const struct gfsi_holes *holes, uint64_t length);
/* The bounds, which the caller frees. NULL and *out_n = 0: no holes, or no memory. */
uint64_t *gfsi_holes_dup_bounds(const struct gfsi_holes *holes, uint64_t length, size_t *out_n);

#ifdef __cplusplus
}
#endif
#endif
