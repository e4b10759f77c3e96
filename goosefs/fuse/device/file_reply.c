#include "device/file_reply.h"

#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/file.h>

#define SPLICED_MIN 8192 /* bytes; fewer are copied sooner */

void gfsi_fuse_reply_pipe_close(struct gfsi_fuse_reply_pipe *pipe)
{
    if (pipe->is_open) {
        close(pipe->fds[0]);
        close(pipe->fds[1]);
        *pipe = (struct gfsi_fuse_reply_pipe){.refused = pipe->refused};
    }
}

/* Without privileges a pipe holds 1 MiB at most, and less once the user has many. */
static bool make_room(struct gfsi_fuse_reply_pipe *pipe, size_t size)
{
    const size_t needed = size + 3 * (size_t)getpagesize(); /* the header, and unaligned ends */

    if (needed <= pipe->size) {
        return true;
    }
    if ((pipe->refused != 0 && needed >= pipe->refused) ||
        (!pipe->is_open && pipe2(pipe->fds, O_CLOEXEC | O_NONBLOCK) != 0)) {
        return false;
    }

    pipe->is_open = true;

    const int grown = fcntl(pipe->fds[0], F_SETPIPE_SZ, (int)needed);

    if (grown < 0) {
        pipe->refused = needed;
        return false;
    }
    pipe->size = (size_t)grown;
    return true;
}

/* Before the reply, so that the reader finds its bytes in the metrics. */
static void count(const struct gfs_fuse *fuse, size_t size)
{
    gfsi_fuse_answer_is(0, size, "spliced");
    gfs_metric_add(fuse->read_bytes, (int64_t)size);
    gfs_metric_add(fuse->spliced_bytes, (int64_t)size);
}

/* Pages are copied, not moved: they belong to the worker's cache. */
static bool send_spliced(struct gfsi_fuse_worker *w, int fd, off_t offset, size_t size)
{
    const struct fuse_out_header header = {.len = (uint32_t)(sizeof(header) + size),
                                           .unique = atomic_load(&w->unique)};
    const int *fds = w->pipe.fds;
    ssize_t n = write(fds[1], &header, sizeof(header));

    for (size_t left = size; n > 0 && left > 0; left -= n > 0 ? (size_t)n : 0) {
        n = splice(fd, &offset, fds[1], NULL, left, 0);
    }
    if (n > 0) {
        count(w->fuse, size);
    }
    if (n > 0 && gfsi_fuse_channel_splice(w->fuse, fds[0], &header)) {
        return true;
    }
    gfsi_fuse_reply_pipe_close(&w->pipe); /* with what is left in it */
    return false;
}

static bool send_copied(fuse_req_t req, int fd, off_t offset, size_t size)
{
    void *buf gfs_auto_free = NULL;

    /* The kernel copies aligned pages a tenth faster. */
    if (posix_memalign(&buf, (size_t)getpagesize(), size) != 0 ||
        gfs_pread_all(fd, buf, size, offset) != (ssize_t)size) {
        return false;
    }
    count(fuse_req_userdata(req), size);
    fuse_reply_buf(req, buf, size);
    return true;
}

bool gfsi_fuse_reply_file(fuse_req_t req, int fd, uint64_t offset, size_t size)
{
    struct gfsi_fuse_worker *w = gfsi_fuse_worker_self();

    if (size >= SPLICED_MIN && make_room(&w->pipe, size) &&
        send_spliced(w, fd, (off_t)offset, size)) {
        fuse_reply_none(req);
        return true;
    }
    return send_copied(req, fd, (off_t)offset, size);
}
