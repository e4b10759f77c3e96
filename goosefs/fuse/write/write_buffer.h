/* The content of a file that has a writer: the backend's bytes, and behind them a write buffer.
 *
 * A small write that quickly continues the previous one is gathered in a buffer, which goes to the backend when it is full,
 * before any operation that depends on it, and after 40 ms. Buffers are in the session memfd, so a successor has them. A buffer
 * that the backend refuses is kept, and each later write, fsync(2) and close(2) tries again and returns the error. After ENOSPC
 * the drainer tries again too, with growing pauses.
 *
 * Thread: any, with a use of the writer; others drain buffers that are due. */
#ifndef GFSI_WRITE_BUFFER_H
#define GFSI_WRITE_BUFFER_H

#include "write/writer.h"

int gfsi_fuse_writer_pwrite(struct gfsi_fuse_inodes *t, struct gfsi_fuse_writer *w, const void *buf,
                            size_t size, uint64_t offset);
/* The same for pages of a shared mapping, which share one timeout: see gfsi_fuse_writer_open_for_pages(). */
int gfsi_fuse_writer_write_pages(struct gfsi_fuse_inodes *t, struct gfsi_fuse_writer *w,
                                 const void *buf, size_t size, uint64_t offset);
/* At the end, which no O_TRUNC can move meanwhile: the kernel does not keep the two apart. *out_offset is set before the
 * first byte is written. */
int gfsi_fuse_writer_append(struct gfsi_fuse_inodes *t, struct gfsi_fuse_writer *w, const void *buf,
                            size_t size, uint64_t *out_offset);
ssize_t gfsi_fuse_writer_pread(struct gfsi_fuse_inodes *t, struct gfsi_fuse_writer *w, void *buf,
                               size_t size, uint64_t offset);
int gfsi_fuse_writer_truncate(struct gfsi_fuse_inodes *t, struct gfsi_fuse_writer *w,
                              uint64_t size);
void gfsi_fuse_writer_set_mtime(struct gfsi_fuse_inodes *t, struct gfsi_fuse_writer *w,
                                int64_t mtime_ms, uint32_t mtime_ns);
/* Size, date and version. Does not wait, so the table's lock may be held. */
void gfsi_fuse_writer_stat(const struct gfsi_fuse_inodes *t, const struct gfsi_fuse_writer *w,
                           struct gfs_fuse_attr *inout);
/* Returns when the backend has all that was written. */
int gfsi_fuse_writer_drain(struct gfsi_fuse_inodes *t, struct gfsi_fuse_writer *w);

/* Takes over a predecessor's buffer for a writer that has begun at `version`. With the table's lock, while the writer is not open. */
void gfsi_fuse_writer_adopt_buffer(struct gfsi_fuse_inodes *t, struct gfsi_fuse_writer *w,
                                   uint64_t version, const struct gfs_fuse_attr *now);
/* Drops bytes that cannot be written any more because of `error`; fsync(2) and close(2) fail from now on. With the table's lock, while the
 * writer is not open. */
void gfsi_fuse_writer_lose_buffer(struct gfsi_fuse_inodes *t, struct gfsi_fuse_writer *w,
                                  int error);

/* Gathers in `buffers` (GFS_SESSION_BUFFERS_MAX) from now on, and goes on with what a predecessor left there. After
 * gfsi_fuse_writers_adopt(), before any other use. */
int gfsi_fuse_buffers_start(struct gfsi_fuse_inodes *t, struct gfs_session_buffer *buffers);
/* Drains all buffers and gathers no more, because the successor may be a release that does not know them. */
void gfsi_fuse_buffers_stop(struct gfsi_fuse_inodes *t);

#endif
