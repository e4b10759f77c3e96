/* What follows from a refused WRITE that is no plain write(2). Thread: any. */
#ifndef GFSI_FUSE_REFUSED_H
#define GFSI_FUSE_REFUSED_H

#include "write/writer.h"

/* Pages of a shared mapping. The kernel takes them for clean, and any close(2) of the file uses up its error. So the bytes count
 * as lost: see gfsi_fuse_writer_take_lost(). */
void gfsi_fuse_refused_pages(struct gfsi_fuse_inodes *t, uint64_t node, uint64_t offset, int error);

/* Returns `rc`, the result of such pages. After a timeout the next ones get it at once. Under `buffering`, or under the table's
 * lock while the writer is not open. */
int gfsi_fuse_refused_remember(struct gfsi_fuse_writer *w, int rc);

/* A write with O_DIRECT, or one that may be asynchronous and bypasses the page cache. If it lay behind the end, the kernel rolls
 * it back by a truncation to the size that it has cached. */
void gfsi_fuse_refused_direct(struct gfsi_fuse_inodes *t, uint64_t node);

/* For each truncation by a handle: whether it may be that rollback, with a size that lacks another node's bytes. ftruncate(2)
 * sends the same request, so the caller has to fail it, and not ignore it. True at most once for each refusal. */
bool gfsi_fuse_refused_take_rollback(struct gfsi_fuse_inodes *t, uint64_t node, uint64_t size);

#endif
