/* O_APPEND writes go to the file's real end, which another machine may have moved, and take effect once although a killed
 * client's successor gets them again. */
#include "fuse_priv.h"

#include <stdlib.h>
#include <string.h>

#include <gfs/base/auto.h>

#include "write/write_buffer.h"

struct repeat {
    struct gfsi_fuse_inodes *inodes;
    struct gfsi_fuse_writer *writer;
    const char *bytes;
    size_t size;
    uint64_t end; /* of the file */
};

/* Whether the file has the append at `offset`, or ends with its first part there. 1, 0 or an error. */
static int is_at(const struct repeat *r, uint64_t offset)
{
    if (offset >= r->end || r->size == 0) {
        return 0;
    }

    const size_t size = r->end - offset < r->size ? (size_t)(r->end - offset) : r->size;
    char *there gfs_auto_free = malloc(size);
    if (there == NULL) {
        return GFS_ENOMEM;
    }

    const ssize_t n = gfsi_fuse_writer_pread(r->inodes, r->writer, there, size, offset);
    return n < 0 ? (int)n : (size_t)n == size && memcmp(there, r->bytes, size) == 0;
}

/* Without a note only the bytes tell, and another machine's equal line passes for this one. As is_at(). */
static int guess_offset(const struct repeat *r, uint64_t *inout_offset)
{
    if (r->end == *inout_offset) {
        return 0;
    }

    const int rc = r->end <= *inout_offset + r->size ? is_at(r, *inout_offset) : 0;
    if (rc != 0 || r->end < r->size) {
        return rc;
    }

    *inout_offset = r->end - r->size;
    return is_at(r, *inout_offset);
}

/* Where a predecessor has begun the append. As is_at(). */
static int find_begun(struct repeat *r, uint64_t noted, uint64_t *inout_offset)
{
    struct gfs_fuse_attr now = {.size = 0};

    gfsi_fuse_writer_stat(r->inodes, r->writer, &now);
    r->end = now.size;
    if (noted == GFSI_APPEND_UNKNOWN) {
        return guess_offset(r, inout_offset);
    }

    *inout_offset = noted;
    return is_at(r, noted);
}

int gfsi_fuse_append(struct gfs_fuse *fuse, struct gfsi_fuse_writer *w, const char *buf,
                     size_t size, uint64_t *noted, uint64_t *inout_offset)
{
    struct repeat r = {.inodes = &fuse->inodes, .writer = w, .bytes = buf, .size = size};
    int rc = *noted == GFSI_APPEND_UNPLACED ? 0 : find_begun(&r, *noted, inout_offset);

    if (rc != 0) {
        return rc < 0 ? rc : gfsi_fuse_writer_pwrite(&fuse->inodes, w, buf, size, *inout_offset);
    }

    rc = gfsi_fuse_writer_append(&fuse->inodes, w, buf, size, noted);
    *inout_offset = *noted;
    return rc;
}
