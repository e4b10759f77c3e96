/* The set-user-ID and set-group-ID bits of a file, which a change by somebody who may not set them clears, as on local file
 * systems. The kernel leaves that to the client (FUSE_HANDLE_KILLPRIV_V2): otherwise it would ask for an extended attribute
 * before each write. The library does not hand its flags on, so they are read from the request. */
#include "fuse_priv.h"

#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>

#include <gfs/base/auto.h>

/* Where a request has its flags, and which one counts. */
static const struct {
    uint32_t op;
    size_t at;
    uint32_t flag;
} flags[] = {
    {4, sizeof(struct fuse_in_header), 1u << 11},     /* SETATTR: valid, FATTR_KILL_SUIDGID */
    {14, sizeof(struct fuse_in_header) + 4, 1u << 0}, /* OPEN: open_flags, FUSE_OPEN_KILL_SUIDGID */
    {16, sizeof(struct fuse_in_header) + 20,
     1u << 2}, /* WRITE: write_flags, FUSE_WRITE_KILL_SUIDGID */
};

/* Without FUSE_HANDLE_KILLPRIV_V2 (Linux 5.11, libfuse 3.17) the kernel clears the bits itself, except for O_TRUNC. With it,
 * FALLOCATE has no flag. Neither request says whether the caller has CAP_FSETID, so only root keeps the bits. */
static bool clears_without_flag(uint32_t op, const struct fuse_buf *buf)
{
    struct {
        struct fuse_in_header header;
        uint32_t flags, open_flags;
    } in;

    if ((op != 14 /* OPEN */ && op != 43 /* FALLOCATE */) || buf->size < sizeof(in)) {
        return false;
    }
    memcpy(&in, buf->mem, sizeof(in));
    return (op != 14 || (in.flags & O_TRUNC) != 0) && in.header.uid != 0;
}

bool gfsi_fuse_request_clears(uint32_t op, const struct fuse_buf *buf)
{
    if (clears_without_flag(op, buf)) {
        return true;
    }
    for (size_t i = 0; i < sizeof(flags) / sizeof(flags[0]); i++) {
        uint32_t value;

        if (flags[i].op == op && buf->size >= flags[i].at + sizeof(value)) {
            memcpy(&value, (const char *)buf->mem + flags[i].at, sizeof(value));
            return (value & flags[i].flag) != 0;
        }
    }
    return false;
}

/* The group's bit means something else where the group may not execute the file. */
static uint32_t cleared(uint32_t mode)
{
    const uint32_t group = (mode & S_IXGRP) != 0 ? S_ISGID : 0;

    return S_ISREG(mode) ? mode & ~(S_ISUID | group) : mode;
}

void gfsi_fuse_clear_rights(struct gfs_fuse *fuse, uint64_t node, struct gfsi_fuse_writer *w)
{
    if (!gfsi_fuse_worker_self()->clears) {
        return;
    }
    const struct gfs_fuse_backend *b = &fuse->config.backend;
    struct gfs_fuse_attr attr;

    pthread_mutex_lock(&fuse->inodes.mutex);
    uint32_t mode = w->attr.mode;
    pthread_mutex_unlock(&fuse->inodes.mutex);

    /* Another node may have changed the mode. */
    if (cleared(mode) != mode && b->ops->getattr(b->ctx, node, &attr) == 0) {
        gfsi_fuse_writer_changed(&fuse->inodes, w, &attr);
        mode = attr.mode;
    }

    const struct gfs_fuse_change change = {.set_mode = true, .mode = cleared(mode) & 07777};

    if (cleared(mode) != mode) {
        (void)gfsi_fuse_change_attr(fuse, node, &change); /* the write itself says what is wrong */
    }
}

void gfsi_fuse_clear_with(struct gfs_fuse *fuse, uint64_t node, struct gfs_fuse_change *change)
{
    const struct gfs_fuse_backend *b = &fuse->config.backend;
    struct gfs_fuse_attr attr;

    /* Another owner clears them whoever asks for it. */
    if (change->set_mode ||
        (!change->set_uid && !change->set_gid && !gfsi_fuse_worker_self()->clears) ||
        b->ops->getattr(b->ctx, gfsi_fuse_backend_node(fuse, node), &attr) != 0) {
        return;
    }
    change->set_mode = cleared(attr.mode) != attr.mode;
    change->mode = cleared(attr.mode) & 07777;
}
