/* When a writer outlives the last close(2) of its file. Logs are opened for each line, and each new writer costs Raft commits.
 * Other mounts see all bytes meanwhile, but can't write.
 *
 * Only appends share a writer, and so a version, across closes: a read-only mount that skips OPEN keeps a version's
 * pages while its size stays.
 *
 * Thread: any, with the table's lock. */
#ifndef GFSI_FUSE_LINGER_H
#define GFSI_FUSE_LINGER_H

#include "write/writer.h"

#define GFSI_SMALL_FILE_MAX                                                                        \
    (1 << 20) /* bytes that may be copied if the file is written again after all */

void gfsi_fuse_linger_note_begin(struct gfsi_fuse_writer *w);
void gfsi_fuse_linger_note_end(struct gfsi_fuse_writer *w);

/* For how long the writer may stay unused without a handle; 0: it ends with the last one. */
int64_t gfsi_fuse_linger_ns(const struct gfsi_fuse_inodes *t, const struct gfsi_fuse_writer *w);

/* Without the lock, before anything but an append: ends a writer that may have outlived a close(2). */
void gfsi_fuse_linger_stop(struct gfsi_fuse_inodes *t, uint64_t node);

#endif
