/* Replies to READ from a local file. libfuse's fuse_reply_data() sends whatever a short read has returned, as before a bad sector,
 * and the kernel takes that for the end of the file. */
#ifndef GFSI_FUSE_FILE_REPLY_H
#define GFSI_FUSE_FILE_REPLY_H

#include "fuse_priv.h"

/* On a thread of the pool. False, without a reply: the file has not given all `size` bytes. */
bool gfsi_fuse_reply_file(fuse_req_t req, int fd, uint64_t offset, size_t size);

/* Closes the thread's pipe, if it has one. */
void gfsi_fuse_reply_pipe_close(struct gfsi_fuse_reply_pipe *pipe);

#endif
