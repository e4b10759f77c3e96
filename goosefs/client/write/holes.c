#include "write/holes.h"

#include <stdlib.h>
#include <string.h>

#include <gfs/base/array.h>

#include <gfs/ticket/holes.h>

#define LIST_MAX (GFS_HOLES_MAX - 1) /* the tail is one, too */

static uint64_t round_down(uint64_t offset)
{
    return offset / GFSI_HOLE_BLOCK * GFSI_HOLE_BLOCK;
}

static uint64_t round_up(uint64_t offset)
{
    return round_down(offset + GFSI_HOLE_BLOCK - 1);
}

/* ---- the list ------------------------------------------------------------------------------- */

/* The index of the first hole that ends behind `offset`, or holes->n. */
static size_t find(const struct gfsi_holes *holes, uint64_t offset)
{
    size_t low = 0, high = holes->n;

    while (low < high) {
        const size_t middle = low + (high - low) / 2;

        if (holes->list[middle].end > offset) {
            high = middle;
        } else {
            low = middle + 1;
        }
    }
    return low;
}

static void erase(struct gfsi_holes *holes, size_t from, size_t to)
{
    if (from < to) {
        memmove(holes->list + from, holes->list + to, (holes->n - to) * sizeof(*holes->list));
        holes->n -= to - from;
    }
}

static void erase_smallest(struct gfsi_holes *holes)
{
    const struct gfsi_hole *list = holes->list;
    size_t smallest = 0;

    for (size_t i = 1; i < holes->n; i++) {
        if (list[i].end - list[i].start <= list[smallest].end - list[smallest].start) {
            smallest = i;
        }
    }
    erase(holes, smallest, smallest + 1);
}

/* The range must lie between the holes of the list. An empty one is ignored. */
static void insert(struct gfsi_holes *holes, uint64_t start, uint64_t end)
{
    if (start >= end || !GFS_ARRAY_RESERVE(holes->list, holes->n, holes->capacity)) {
        return;
    }

    const size_t at = find(holes, start);

    memmove(holes->list + at + 1, holes->list + at, (holes->n - at) * sizeof(*holes->list));
    holes->list[at] = (struct gfsi_hole){start, end};
    if (++holes->n > LIST_MAX) {
        erase_smallest(holes);
    }
}

/* ---- changes -------------------------------------------------------------------------------- */

void gfsi_holes_init(struct gfsi_holes *holes, const uint64_t *bounds, size_t n, uint64_t length)
{
    *holes = (struct gfsi_holes){.tail = round_up(length)};
    if (!gfs_holes_are_valid(bounds, n, length)) {
        return;
    }
    for (size_t i = 0; i < n; i += 2) {
        if (bounds[i + 1] == length) {
            holes->tail = round_up(bounds[i]);
        } else {
            insert(holes, round_up(bounds[i]), round_down(bounds[i + 1]));
        }
    }
}

void gfsi_holes_fini(struct gfsi_holes *holes)
{
    free(holes->list);
}

void gfsi_holes_fill(struct gfsi_holes *holes, uint64_t from, uint64_t to)
{
    if (from >= to) {
        return;
    }
    from = round_down(from);
    to = round_up(to);

    const size_t first = find(holes, from);
    size_t last = first;

    while (last < holes->n && holes->list[last].start < to) {
        last++;
    }
    if (first < last) {
        const struct gfsi_hole touched = {holes->list[first].start, holes->list[last - 1].end};

        erase(holes, first, last);
        insert(holes, touched.start, from);
        insert(holes, to, touched.end);
    }
    if (to > holes->tail) {
        insert(holes, holes->tail, from);
        holes->tail = to;
    }
}

void gfsi_holes_truncate(struct gfsi_holes *holes, uint64_t length)
{
    const uint64_t end = round_up(length);
    const size_t first = find(holes, end > 0 ? end - 1 : 0);

    holes->had_data |= end < holes->tail;
    holes->tail = end < holes->tail ? end : holes->tail;
    if (first < holes->n && holes->list[first].start < holes->tail) {
        holes->tail = holes->list[first].start;
    }
    holes->n = first;
}

/* ---- questions ------------------------------------------------------------------------------ */

/* The hole with this index; the tail has the one behind the list. */
static bool get(const struct gfsi_holes *holes, size_t i, uint64_t length, struct gfsi_hole *out)
{
    const struct gfsi_hole hole =
        i < holes->n ? holes->list[i] : (struct gfsi_hole){holes->tail, length};

    if (i > holes->n || hole.start >= length) {
        return false;
    }
    *out = (struct gfsi_hole){hole.start, hole.end < length ? hole.end : length};
    return true;
}

bool gfsi_holes_next(const struct gfsi_holes *holes, uint64_t length, uint64_t offset,
                     struct gfsi_hole *out)
{
    return offset < length && get(holes, find(holes, offset), length, out);
}

uint64_t gfsi_holes_bytes(const struct gfsi_holes *holes, uint64_t length)
{
    struct gfsi_hole hole;
    uint64_t bytes = 0;

    for (size_t i = 0; get(holes, i, length, &hole); i++) {
        bytes += hole.end - hole.start;
    }
    return bytes;
}

uint64_t *gfsi_holes_dup_bounds(const struct gfsi_holes *holes, uint64_t length, size_t *out_n)
{
    struct gfsi_hole hole;
    uint64_t *bounds =
        get(holes, 0, length, &hole) ? malloc(2 * (holes->n + 1) * sizeof(*bounds)) : NULL;

    *out_n = 0;
    for (size_t i = 0; bounds != NULL && get(holes, i, length, &hole); i++) {
        bounds[(*out_n)++] = hole.start;
        bounds[(*out_n)++] = hole.end;
    }
    return bounds;
}
