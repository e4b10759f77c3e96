/* Files. On mounts that are only read a node is one version of a file. A handle names the version, too, for mounts
 * that a client began which had one node for all versions, and in its two lowest bits the I/O mode. On mounts that
 * can be written a node is a file, and a handle a number of its own. Where the kernel skips OPEN, the handle is 0. */
#include "fuse_priv.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>

#include "device/file_reply.h"

/* Of a handle for reading whose file nobody else wrote when it was opened, on a mount that can be written. */
#define ONE_VERSION (UINT64_C(1) << 63)
#define READS_MAX   16 /* of one request, while the file is opened for writing here again and again */

static uint64_t version_of(uint64_t handle)
{
    return handle & GFSI_VERSION_BITS;
}

static enum gfsi_fuse_io_mode mode_of(uint64_t handle)
{
    return (enum gfsi_fuse_io_mode)(handle & ~GFSI_VERSION_BITS);
}

/* A local file with the node's bytes is asked for, and used in the best way there is: 1. the kernel
 * reads it alone, 2. replies are spliced from it. Each falls to the next by what works, not by
 * versions; without a file, bytes are copied through this process. Returns the backing id, 0: not
 * the first way. */
static uint32_t find_local(struct gfs_fuse *fuse, uint64_t node, uint64_t version, bool may_back)
{
    struct gfsi_fuse_backing_id file;
    int fd gfs_auto_fd = -1;
    int id = 0;

    may_back = may_back && fuse->config.passthrough;
    if ((!may_back && !fuse->splice) ||
        gfsi_fuse_file_backing(&fuse->inodes, node, version, &fd, &file) != 0) {
        return 0;
    }
    /* An open that the kernel skips may fail while another one of its node is in passthrough mode. */
    if (may_back && gfsi_fuse_skip_forgo(fuse, "a file has a backing file")) {
        id = gfsi_fuse_backing_open(fuse, node, fd);
    }
    if (id > 0) {
        gfsi_fuse_file_set_passthrough(&fuse->inodes, node, version, file);
    } else if (fuse->splice) {
        gfsi_fuse_file_local_keep(&fuse->inodes, node, version, GFS_TAKE_FD(fd), file);
    }
    return id > 0 ? (uint32_t)id : 0;
}

/* For an open that will not be in passthrough mode. It shares a kept file only if the worker still vouches for that. */
static void find_splice_source(struct gfs_fuse *fuse, uint64_t node, uint64_t version)
{
    if (fuse->splice && gfsi_fuse_file_local_wants(&fuse->inodes, node, version)) {
        find_local(fuse, node, version, false);
    }
}

/* Which files are open is counted for passthrough mode, and to know what may not simply be removed. */
static bool counts(const struct gfs_fuse *fuse)
{
    return fuse->passthrough || fuse->config.backend.ops->writing != NULL;
}

enum gfsi_fuse_io_mode gfsi_fuse_count_cached(struct gfs_fuse *fuse, uint64_t node)
{
    enum gfsi_fuse_io_mode mode = GFSI_IO_CACHED;
    uint32_t id;

    if (!counts(fuse)) {
        return mode;
    }
    if (gfsi_fuse_was_counted(fuse)) {
        return gfsi_fuse_mode_is_open(&fuse->inodes, node) ? mode : GFSI_IO_DIRECT;
    }
    if (!gfsi_fuse_mode_join(&fuse->inodes, node, &mode, &id)) {
        gfsi_fuse_mode_decide(&fuse->inodes, node, 0, &mode, &id);
    }
    gfsi_fuse_note_counted(
        fuse); /* a client that is killed before leaves a count that is too high */
    return mode;
}

/* All opens of a node must name one backing file, but a later one reads it only if the worker still vouches for it. */
static bool is_backing_verified(struct gfs_fuse *fuse, uint64_t node, uint64_t version)
{
    struct gfsi_fuse_backing_id file;
    int fd gfs_auto_fd = -1;

    if (gfsi_fuse_file_backing(&fuse->inodes, node, version, &fd, &file) != 0 ||
        !gfsi_fuse_file_may_be_passthrough(&fuse->inodes, node, version, file)) {
        return false;
    }
    gfsi_fuse_file_set_passthrough(&fuse->inodes, node, version, file); /* news to a successor */
    return true;
}

/* *out_distrusted: reads have to come here in spite of passthrough mode. */
static enum gfsi_fuse_io_mode choose_mode(struct gfs_fuse *fuse, uint64_t node, uint64_t version,
                                          uint32_t *out_id, bool *out_distrusted)
{
    enum gfsi_fuse_io_mode mode;

    if (!fuse->passthrough) {
        *out_id = 0;
        find_splice_source(fuse, node, version);
        gfsi_fuse_count_cached(fuse, node);
        return GFSI_IO_CACHED; /* no file is open in passthrough mode: nothing to keep apart */
    }
    if (gfsi_fuse_mode_join(&fuse->inodes, node, &mode, out_id)) {
        if (mode != GFSI_IO_PASSTHROUGH) {
            find_splice_source(fuse, node, version);
        } else {
            *out_distrusted = !is_backing_verified(fuse, node, version);
        }
        return mode;
    }
    uint32_t id = find_local(fuse, node, version, true);
    if (!gfsi_fuse_mode_decide(&fuse->inodes, node, id, &mode, out_id) && id != 0) {
        gfsi_fuse_backing_close(fuse, node, id);
    }
    return mode;
}

void gfsi_fuse_leave_mode(struct gfs_fuse *fuse, uint64_t node, enum gfsi_fuse_io_mode mode)
{
    uint64_t hidden;
    uint32_t id;

    if (!counts(fuse) || mode == GFSI_IO_DIRECT || gfsi_fuse_was_counted(fuse)) {
        return;
    }
    /* Before it is counted: if this process is killed, the next one does it. */
    const uint64_t last = gfsi_fuse_mode_last_hidden(&fuse->inodes, node);
    const bool removed = last != 0 && gfsi_fuse_remove_hidden(fuse, node, last, 1);

    gfsi_fuse_note_counted(fuse);
    gfsi_fuse_mode_leave(&fuse->inodes, node, &id, &hidden);
    /* A moment ago it was not the last handle, or the rename that hides the file was still on its way. */
    if (hidden != 0 && !removed) {
        gfsi_fuse_remove_hidden(fuse, node, hidden, 0);
    }
    if (id != 0) {
        gfsi_fuse_backing_close(fuse, node, id);
    }
}

/* The end of a handle for reading. */
static void release(struct gfs_fuse *fuse, uint64_t node, uint64_t handle)
{
    gfsi_fuse_file_release(&fuse->inodes, node, version_of(handle));
    gfsi_fuse_leave_mode(fuse, node, mode_of(handle));
}

bool gfsi_fuse_keeps_pages(struct gfs_fuse *fuse, uint64_t node, uint64_t version, uint64_t handle,
                           bool elsewhere)
{
    /* Who reads what another machine writes uses no pages. The writer may turn out to be one of ours, which has
     * just begun: pages that are dropped during its first write would come back without the new bytes. */
    const bool same = !elsewhere && gfsi_fuse_pages_keep(&fuse->inodes, node, version,
                                                         gfsi_fuse_handle_serial(handle));

    if (!same) {
        gfsi_fuse_notify_drop_attributes(fuse, node);
    }
    return same || elsewhere;
}

static void finish_open(struct gfs_fuse *fuse, fuse_req_t req, const struct gfs_fuse_attr *attr,
                        struct fuse_file_info *fi)
{
    uint64_t version = attr->version;
    uint32_t id = 0;
    bool distrusted = false;
    enum gfsi_fuse_io_mode mode = choose_mode(fuse, attr->node, version, &id, &distrusted);

    fi->fh = version | (uint64_t)mode;
    gfsi_libfuse_set_backing(fi, id);
    /* The kernel pads the last page with zeros. If a longer size overtakes that READ's answer, the zeros count as data. */
    fi->direct_io = distrusted || mode == GFSI_IO_DIRECT || (mode == GFSI_IO_CACHED && attr->open);
    fi->keep_cache = mode == GFSI_IO_CACHED && gfsi_fuse_pages_are_final(&fuse->inodes, attr);
    gfsi_fuse_answer_is(0, version, mode == GFSI_IO_PASSTHROUGH ? "passthrough" : NULL);
    if (mode == GFSI_IO_PASSTHROUGH && !distrusted) {
        gfs_metric_add(fuse->passthrough_opens, 1);
        gfs_metric_add(fuse->passthrough_bytes, (int64_t)attr->size);
    }
    if (fuse_reply_open(req, fi) != 0) {
        /* The opener was killed meanwhile: no RELEASE will come. */
        release(fuse, attr->node, fi->fh);
    }
}

/* By the kernel's number of the request, which is even: a successor that gets it again gives the same. */
uint64_t gfsi_fuse_new_handle(enum gfsi_fuse_io_mode mode)
{
    const uint64_t unique = atomic_load(&gfsi_fuse_worker_self()->unique) & ~FUSE_UNIQUE_RESENT;

    return (unique << 1 & GFSI_VERSION_BITS) | (uint64_t)mode;
}

uint64_t gfsi_fuse_handle_serial(uint64_t handle)
{
    return handle & UINT64_MAX >> 2; /* the highest two bits are flags */
}

/* On a mount that can be written. The handle reads whatever there is. */
static int open_reader(struct gfs_fuse *fuse, fuse_ino_t node, struct fuse_file_info *fi)
{
    struct gfs_fuse_attr attr;
    const bool here = gfsi_fuse_writer_attr(&fuse->inodes, node, &attr);
    int rc = here ? 0 : gfsi_fuse_file_open(&fuse->inodes, node, &attr);

    if (rc == 0 && !here && !gfsi_fuse_judged_is(&fuse->inodes, &attr, gfs_clock_mono())) {
        gfsi_fuse_file_release(&fuse->inodes, node, attr.version & GFSI_VERSION_BITS);
        rc = GFS_ESTALE;
    }
    if (rc != 0) {
        return rc;
    }
    /* Pages of a file that is written on another machine would get old. */
    const bool elsewhere = attr.open && !here;
    uint64_t pinned;
    /* A writer here may have appended since `attr`. */
    const bool hidden = gfsi_fuse_pinned_size(fuse, node, &pinned) &&
                        (here ? pinned < attr.size : pinned != attr.size);
    /* It has changed since the look-up. Without pages each answer says where the end is. */
    const bool other_length =
        hidden ||
        (!here && !gfsi_fuse_pages_is_told(&fuse->inodes, node, attr.version & GFSI_VERSION_BITS));

    if (!here) {
        find_splice_source(fuse, node, attr.version);
    }
    fi->fh =
        gfsi_fuse_new_handle(gfsi_fuse_count_cached(fuse, node)) | (elsewhere ? 0 : ONE_VERSION);
    fi->direct_io = elsewhere || other_length ? 1 : 0;
    fi->keep_cache =
        gfsi_fuse_keeps_pages(fuse, node, attr.version & GFSI_VERSION_BITS, fi->fh, elsewhere) &&
        (elsewhere ? gfsi_fuse_pages_keep_unread(&fuse->inodes, &attr)
                   : !gfsi_fuse_pages_take_partial(&fuse->inodes, node));
    gfsi_fuse_answer_is(0, attr.version, NULL);
    return 0;
}

/* A request of a handle shows that its open has dropped the pages, if it had to. */
static void see_use(struct gfs_fuse *fuse, uint64_t node, uint64_t handle)
{
    if (fuse->config.backend.ops->writing != NULL &&
        ((handle & ONE_VERSION) != 0 || gfsi_fuse_handle_writes_pages(handle))) {
        gfsi_fuse_pages_used(&fuse->inodes, node, gfsi_fuse_handle_serial(handle));
    }
}

static void close_handle(struct gfs_fuse *fuse, uint64_t node, uint64_t handle)
{
    see_use(fuse, node, handle);
    if (gfsi_fuse_handle_writes(handle)) {
        gfsi_fuse_release_writer(fuse, node);
    } else {
        release(fuse, node, handle);
    }
}

/* The kernel checks whether a file runs before it opens it to write, but for O_RDONLY | O_TRUNC only after OPEN has emptied it. */
static bool may_empty_a_running_program(struct gfs_fuse *fuse, fuse_ino_t node, int flags)
{
    const struct gfs_fuse_backend *b = &fuse->config.backend;
    struct gfs_fuse_attr attr;

    return (flags & O_ACCMODE) == O_RDONLY && gfsi_fuse_mode_is_open(&fuse->inodes, node) &&
           b->ops->getattr(b->ctx, node, &attr) == 0 &&
           (attr.mode & (S_IXUSR | S_IXGRP | S_IXOTH)) != 0;
}

static void open_on_writable(struct gfs_fuse *fuse, fuse_req_t req, fuse_ino_t node, bool writes,
                             struct fuse_file_info *fi)
{
    if (writes && may_empty_a_running_program(fuse, node, fi->flags)) {
        gfsi_fuse_reply_errno(req, ETXTBSY);
        return;
    }

    int rc = gfsi_fuse_tombstone_begin_open(&fuse->inodes, node);
    if (rc == 0) {
        rc = writes ? gfsi_fuse_open_writer(fuse, node, fi) : open_reader(fuse, node, fi);
        gfsi_fuse_tombstone_end_open(&fuse->inodes, node);
    }
    if (rc != 0) {
        gfsi_fuse_reply_error(req, rc);
    } else if (fuse_reply_open(req, fi) != 0) {
        close_handle(fuse, node, fi->fh); /* the opener was killed meanwhile */
    }
}

void gfsi_fuse_op_open(fuse_req_t req, fuse_ino_t node, struct fuse_file_info *fi)
{
    struct gfs_fuse *fuse = fuse_req_userdata(req);
    struct gfs_fuse_attr attr;

    /* This node has no length, and would read as empty after ENOSYS. */
    if (gfsi_fuse_stat_open(req, node, fi)) {
        return;
    }
    if (gfsi_fuse_skip_this_open(fuse, node)) {
        gfsi_fuse_reply_errno(req, ENOSYS);
        return;
    }
    const bool writes = (fi->flags & O_ACCMODE) != O_RDONLY || (fi->flags & O_TRUNC) != 0;
    if (!writes) {
        gfsi_fuse_interrupt_allow();
    }
    if (fuse->config.backend.ops->writing != NULL) {
        open_on_writable(fuse, req, node, writes, fi);
        return;
    }
    if (writes || (fi->flags & O_APPEND) != 0) {
        gfsi_fuse_reply_errno(req, EROFS);
        return;
    }
    int rc = gfsi_fuse_file_open(&fuse->inodes, node, &attr);
    if (rc != 0) {
        gfsi_fuse_reply_error(req, rc);
    } else {
        gfsi_fuse_skip_saw(fuse, &attr);
        finish_open(fuse, req, &attr, fi);
    }
}

/* If the kernel has learned a later version's length meanwhile, it would pad a short answer with zeros up to there. */
static bool is_outgrown(struct gfs_fuse *fuse, uint64_t node, uint64_t version)
{
    return version != 0 && gfsi_fuse_pages_version(&fuse->inodes, node) > version;
}

/* Replies from the local file, if there is one, by splice where the device takes that. */
static bool read_spliced(struct gfs_fuse *fuse, fuse_req_t req, uint64_t node, uint64_t version,
                         size_t size, uint64_t offset)
{
    struct gfsi_fuse_file *file;
    uint64_t length;
    int fd;

    if (!fuse->splice ||
        !gfsi_fuse_file_local_begin(&fuse->inodes, node, version, &file, &fd, &length)) {
        return false;
    }
    /* Another node may have appended. The copied read looks for that at the end, and goes on with a later version. */
    if (fuse->config.backend.ops->writing != NULL &&
        (offset >= length || (size > length - offset && is_outgrown(fuse, node, version)))) {
        gfsi_fuse_file_local_end(&fuse->inodes, file);
        return false;
    }
    if (offset >= length) {
        size = 0;
    } else if (size > length - offset) {
        size = length - offset;
    }

    /* Else the worker is asked, and so meets the error itself. */
    const bool answered = gfsi_fuse_reply_file(req, fd, offset, size);

    gfsi_fuse_file_local_end(&fuse->inodes, file);
    return answered;
}

/* Whether a stale read may succeed with a later version: one that another machine has edited, or one of a writer here. The
 * masters know of that before the writer has begun, and the kernel's pages go on with it. */
static bool has_moved_on(struct gfs_fuse *fuse, uint64_t node, uint64_t version)
{
    const struct gfs_fuse_backend *b = &fuse->config.backend;
    struct gfs_fuse_attr now;

    if (b->ops->writing == NULL) {
        return false;
    }
    gfsi_fuse_writer_wait_begun(&fuse->inodes, node);
    return version == 0 || gfsi_fuse_pages_version(&fuse->inodes, node) != version ||
           (b->ops->getattr(b->ctx, node, &now) == 0 && now.edit_of != 0 && now.edit_of <= version);
}

/* False, without an answer: to be tried again. */
static bool read_copied(struct gfs_fuse *fuse, fuse_req_t req, uint64_t node, uint64_t version,
                        size_t size, uint64_t offset, bool last)
{
    char *buf = size <= GFS_FUSE_MAX_READ ? gfsi_fuse_reply_bufs_take(&fuse->reply_bufs) : NULL;
    ssize_t n = GFS_ENOMEM;

    if (buf != NULL) {
        n = gfsi_fuse_file_read(&fuse->inodes, node, version, buf, size, offset);
    }
    const bool outgrown = n >= 0 && (size_t)n < size && is_outgrown(fuse, node, version);
    const bool again =
        !last &&
        (outgrown || ((n == GFS_ESTALE || n == GFS_ECHANGED) && has_moved_on(fuse, node, version)));

    if (again) {
        gfsi_fuse_reply_bufs_give(&fuse->reply_bufs, buf);
        return false;
    }
    if ((n == GFS_ESTALE || n == GFS_ECHANGED) && gfsi_fuse_skips_open(fuse)) {
        /* The next open(2) asks, and finds the new version. */
        gfsi_fuse_notify_drop_attributes(fuse, node);
    }
    if (n < 0) {
        gfsi_fuse_reply_error(req, (int)n);
    } else {
        gfsi_fuse_answer_is(0, (uint64_t)n, "copied");
        gfs_metric_add(fuse->read_bytes, n);
        fuse_reply_buf(req, buf, (size_t)n);
    }
    gfsi_fuse_reply_bufs_give(&fuse->reply_bufs, buf);
    return true;
}

bool gfsi_fuse_reads_former(struct gfs_fuse *fuse, const struct fuse_file_info *fi,
                            struct gfs_fuse_attr *inout)
{
    if (fuse->config.backend.ops->writing == NULL || fi == NULL || (fi->fh & ONE_VERSION) == 0 ||
        gfsi_fuse_file_continues(inout, gfsi_fuse_pages_version(&fuse->inodes, inout->node)) ||
        !gfsi_fuse_pages_former(&fuse->inodes, inout->node, inout->version, &inout->size)) {
        return false;
    }
    inout->open = true; /* the kernel believes it for this read only */
    return true;
}

/* On a mount that can be written a node has many versions, but the kernel has one length for it and one set of pages. A
 * later version would be mixed with them: zeros would follow if it is shorter. */
static uint64_t version_to_read(struct gfs_fuse *fuse, uint64_t node, uint64_t handle)
{
    if (fuse->config.backend.ops->writing == NULL) {
        return version_of(handle);
    }
    if ((handle & ONE_VERSION) != 0) {
        return gfsi_fuse_pages_version(&fuse->inodes, node);
    }
    return gfsi_fuse_handle_writes_pages(handle)
               ? gfsi_fuse_pages_version_for_writers(&fuse->inodes, node)
               : 0;
}

/* False, without an answer: to be tried again. */
static bool try_read(struct gfs_fuse *fuse, fuse_req_t req, uint64_t node, uint64_t handle,
                     size_t size, off_t off, bool last)
{
    if (gfsi_fuse_read_written(req, node, size, off)) {
        return true;
    }
    const uint64_t version = version_to_read(fuse, node, handle);
    uint64_t latest = version;

    if (read_spliced(fuse, req, node, version, size, (uint64_t)off)) {
        return true;
    }
    /* Who opened the file before it was cached profits, too. */
    if (fuse->splice && gfsi_fuse_file_local_due(&fuse->inodes, node, &latest)) {
        find_local(fuse, node, latest, false);
    }
    return read_copied(fuse, req, node, version, size, (uint64_t)off, last);
}

void gfsi_fuse_op_read(fuse_req_t req, fuse_ino_t node, size_t size, off_t off,
                       struct fuse_file_info *fi)
{
    struct gfs_fuse *fuse = fuse_req_userdata(req);

    if (gfsi_fuse_stat_read(fuse, req, node, size, off)) {
        return;
    }
    if (fuse->config.backend.ops->writing != NULL) {
        see_use(fuse, node, fi->fh);
        gfsi_fuse_await_writes(fuse, node, (uint64_t)off, size);
    }
    for (int i = 1; !try_read(fuse, req, node, fi->fh, size, off, i == READS_MAX); i++) {
    }
}

void gfsi_fuse_op_release(fuse_req_t req, fuse_ino_t node, struct fuse_file_info *fi)
{
    struct gfs_fuse *fuse = fuse_req_userdata(req);

    if (gfsi_fuse_stat_release(req, node)) {
        return;
    }
    gfsi_fuse_release_begins(node);
    gfsi_fuse_unlock_released(fuse, node, fi);
    close_handle(fuse, node, fi->fh);
    gfsi_fuse_release_ends();
    gfsi_fuse_reply_errno(req, 0);
}
