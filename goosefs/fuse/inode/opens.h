/* How a node's open files do their I/O: through the page cache, in passthrough mode from a
 * backing file, or directly. The kernel refuses to mix the first two on one node and to mix two
 * backing files (EIO for the opener), so the mode is remembered as long as a file is open, in the
 * session memfd (see struct gfs_session_open), over any number of clients.
 *
 *   no entry --open, backing id----> passthrough --last release--> no entry
 *      |
 *      '----open, none-------------> cached      --last release--> no entry
 *   no room for an entry: direct, which needs none
 *
 * Thread: any. */
#ifndef GFSI_FUSE_OPENS_H
#define GFSI_FUSE_OPENS_H

#include "inode/inode.h"

enum gfsi_fuse_io_mode {
    GFSI_IO_CACHED = 0,
    GFSI_IO_PASSTHROUGH = 1,
    GFSI_IO_DIRECT = 2,
    GFSI_IO_WRITTEN = 3, /* of handles that write: cached */
};

/* Counts one more open in the mode the node has. False, and nothing counted,
 * when it has none yet and could have one: then the caller finds a backing file or not, and
 * decides. */
bool gfsi_fuse_mode_join(struct gfsi_fuse_inodes *t, uint64_t node,
                         enum gfsi_fuse_io_mode *out_mode, uint32_t *out_backing_id);

/* Counts one open of a node without a mode, in passthrough mode when backing_id is not 0, else
 * cached. When another thread decided first it is joined. True when backing_id is now the table's:
 * a caller that gets false gives its reference back. */
bool gfsi_fuse_mode_decide(struct gfsi_fuse_inodes *t, uint64_t node, uint32_t backing_id,
                           enum gfsi_fuse_io_mode *out_mode, uint32_t *out_backing_id);

/* One open less. *out_backing_id is not 0 when it was the last one in passthrough mode: the caller
 * gives the reference back. *out_hidden is not 0 when it was the last one of a file that has a hidden name in
 * this directory. */
void gfsi_fuse_mode_leave(struct gfsi_fuse_inodes *t, uint64_t node, uint32_t *out_backing_id,
                          uint64_t *out_hidden);

/* The directory that has the node's hidden name, if it is open only once; else 0. */
uint64_t gfsi_fuse_mode_last_hidden(struct gfsi_fuse_inodes *t, uint64_t node);

/* With the table's lock. */
uint32_t gfsi_fuse_mode_handles_locked(const struct gfsi_fuse_inodes *t, uint64_t node);

bool gfsi_fuse_mode_is_open(struct gfsi_fuse_inodes *t, uint64_t node);
/* The directory that has the node's hidden name; 0: it has none. */
uint64_t gfsi_fuse_mode_hidden_in(struct gfsi_fuse_inodes *t, uint64_t node);

static inline bool gfsi_fuse_mode_is_hidden(struct gfsi_fuse_inodes *t, uint64_t node)
{
    return gfsi_fuse_mode_hidden_in(t, node) != 0;
}

/* The next node with a hidden name; begin with *at = 0. 0: there are no more. */
uint64_t gfsi_fuse_mode_next_hidden(struct gfsi_fuse_inodes *t, size_t *at);

/* Notes that the node has a hidden name in `dir`, or with 0 none. False: it is not open any more. */
bool gfsi_fuse_mode_hide(struct gfsi_fuse_inodes *t, uint64_t node, uint64_t dir);
#endif
