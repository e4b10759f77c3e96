/* SEEK_DATA and SEEK_HOLE; the kernel serves the other kinds of lseek(2) itself. What is not known to be a hole is data.
 * docs/decisions/064-sparse-and-unnamed-files.md */
#include "fuse_priv.h"

#include <errno.h>
#include <unistd.h>

#include <gfs/base/kernel.h>

#include "write/write_buffer.h"

/* What a seek needs to know of a file. */
struct layout {
    uint64_t size;
    struct gfs_fuse_hole hole; /* the first that ends behind the offset; empty: there is none */
};

/* False: the file has no writer here. */
static bool ask_writer(struct gfs_fuse *fuse, uint64_t node, uint64_t offset, struct layout *out)
{
    struct gfsi_fuse_inodes *t = &fuse->inodes;
    struct gfsi_fuse_writer *w = gfsi_fuse_writer_get(t, node);
    struct gfs_fuse_attr attr = {.size = 0};

    if (w == NULL) {
        return false;
    }
    gfsi_fuse_writer_stat(t, w, &attr);
    out->size = attr.size;
    if (attr.hole_bytes > 0 && gfsi_fuse_writer_drain(t, w) == 0) {
        t->writing->next_hole(t->backend->ctx, w->writer, offset, &out->hole);
    }
    gfsi_fuse_writer_put(t, w);
    return true;
}

/* The holes of a later version say nothing about the pages that the kernel has of an earlier one. */
static bool has_other_pages(struct gfs_fuse *fuse, const struct gfs_fuse_attr *attr)
{
    const uint64_t version =
        fuse->inodes.writing != NULL ? gfsi_fuse_pages_version(&fuse->inodes, attr->node) : 0;

    return version != 0 && version < attr->version && !gfsi_fuse_file_continues(attr, version);
}

static int find_layout(struct gfs_fuse *fuse, uint64_t node, const struct fuse_file_info *fi,
                       uint64_t offset, struct layout *out)
{
    const struct gfs_fuse_backend *b = &fuse->config.backend;
    struct gfs_fuse_attr attr;

    *out = (struct layout){.size = 0};
    if (gfsi_fuse_stat_is(fuse, node)) {
        out->size = gfsi_fuse_stat_length(node);
        return 0;
    }
    if (ask_writer(fuse, node, offset, out)) {
        return 0;
    }
    if (gfsi_fuse_writer_awaits_takeover(&fuse->inodes, node)) {
        return GFS_EUNAVAIL;
    }

    const int rc = gfsi_fuse_present_attr(fuse, node, &attr);
    if (rc != 0) {
        return rc;
    }
    if (!gfsi_fuse_reads_former(fuse, fi, &attr) && attr.hole_bytes > 0 && offset < attr.size &&
        !has_other_pages(fuse, &attr)) {
        b->ops->next_hole(b->ctx, &attr, offset, &out->hole);
    }
    out->size = attr.size;
    return 0;
}

/* A hole may have dirty pages of a shared mapping, which the kernel does not write before it asks. Invalidating the range makes
 * it write them. Older kernels do not wait for pages that were already on their way, so there no hole is certain. */
static int flush_mappings(struct gfs_fuse *fuse, uint64_t node, const struct fuse_file_info *fi,
                          uint64_t offset, struct layout *inout)
{
    const bool waits = gfs_kernel_has(gfs_kernel_running().release, GFS_KERNEL_MAPPED_HOLES);
    int rc = 0;

    for (uint64_t clean_to = offset; rc == 0 && inout->hole.end > clean_to;) {
        const uint64_t from = inout->hole.start > clean_to ? inout->hole.start : clean_to;

        clean_to = inout->hole.end;
        if (!waits || gfsi_fuse_notify_drop_pages(fuse, node, from, clean_to - from) != 0) {
            inout->hole = (struct gfs_fuse_hole){0, 0};
            return 0;
        }
        rc = find_layout(fuse, node, fi, offset, inout);
    }
    return rc;
}

/* The end of the file counts as a hole. */
static uint64_t seek(const struct layout *file, uint64_t offset, int whence)
{
    const struct gfs_fuse_hole *hole = &file->hole;
    const bool is_ahead = hole->end > offset && hole->start < file->size;

    if (whence == SEEK_DATA) {
        return is_ahead && hole->start <= offset ? hole->end : offset;
    }
    return !is_ahead ? file->size : hole->start > offset ? hole->start : offset;
}

void gfsi_fuse_op_lseek(fuse_req_t req, fuse_ino_t node, off_t off, int whence,
                        struct fuse_file_info *fi)
{
    struct gfs_fuse *fuse = fuse_req_userdata(req);
    const uint64_t offset = (uint64_t)off; /* a negative one lies behind any end */
    /* First: the last handle may go at any moment, once its pages are written. */
    const bool mapped = gfsi_fuse_writer_may_be_mapped(&fuse->inodes, node);
    struct layout file;
    int rc = find_layout(fuse, node, fi, offset, &file);

    rc = rc == 0 && mapped ? flush_mappings(fuse, node, fi, offset, &file) : rc;
    if (rc != 0) {
        gfsi_fuse_reply_error(req, rc);
        return;
    }

    const uint64_t found = seek(&file, offset, whence);
    if (offset >= file.size || (whence == SEEK_DATA && found >= file.size)) {
        gfsi_fuse_reply_errno(req, ENXIO);
        return;
    }
    gfsi_fuse_answer_is(0, found, NULL);
    fuse_reply_lseek(req, (off_t)found);
}
