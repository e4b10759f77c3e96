/* O_APPEND writes go to the file's real end, which another machine may have moved, and take effect once although a killed
 * client's successor gets them again. */
#include "fuse_priv.h"

#include <stdlib.h>
#include <string.h>

#include <gfs/base/auto.h>

#include "write/write_buffer.h"

/* Whether the file has the append at `offset`, or ends with its first part there. 1, 0 or an error. */
static int is_at(struct gfsi_fuse_inodes *inodes, struct gfsi_fuse_writer *w, const char *buf,
                 size_t size, uint64_t offset)
{
    struct gfs_fuse_attr now = {.size = 0};

    gfsi_fuse_writer_stat(inodes, w, &now);
    if (offset >= now.size || size == 0) {
        return 0;
    }

    const size_t len = now.size - offset < size ? (size_t)(now.size - offset) : size;
    char *there gfs_auto_free = malloc(len);
    if (there == NULL) {
        return GFS_ENOMEM;
    }

    const ssize_t n = gfsi_fuse_writer_pread(inodes, w, there, len, offset);
    return n < 0 ? (int)n : (size_t)n == len && memcmp(there, buf, len) == 0;
}

int gfsi_fuse_append(struct gfs_fuse *fuse, struct gfsi_fuse_writer *w, const char *buf,
                     size_t size, uint64_t *noted)
{
    const int rc = *noted == GFSI_APPEND_UNPLACED ? 0 : is_at(&fuse->inodes, w, buf, size, *noted);

    if (rc != 0) {
        return rc < 0 ? rc : gfsi_fuse_writer_pwrite(&fuse->inodes, w, buf, size, *noted);
    }
    return gfsi_fuse_writer_append(&fuse->inodes, w, buf, size, noted);
}
