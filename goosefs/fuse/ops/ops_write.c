/* Files that are written. A handle for writing has the mode GFSI_IO_WRITTEN, and is known by its node. A write(2)
 * has returned when all workers have the bytes, or a write buffer has (write_buffer.h). */
#include "fuse_priv.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/falloc.h>
#include <sys/stat.h>
#include <time.h>

#include <gfs/base/clock.h>

#include "write/linger.h"
#include "write/refused.h"
#include "write/write_buffer.h"

#define UNCACHED (UINT64_C(1) << 62) /* of a handle whose writes bypass the page cache */

bool gfsi_fuse_handle_writes(uint64_t handle)
{
    return (handle & ~GFSI_VERSION_BITS) == GFSI_IO_WRITTEN;
}

bool gfsi_fuse_handle_writes_pages(uint64_t handle)
{
    return gfsi_fuse_handle_writes(handle) && (handle & UNCACHED) == 0;
}

/* ---- opening -------------------------------------------------------------------------------- */

/* Only before a request has changed anything. A predecessor may have got further with it. */
static void set_cancellable(bool on)
{
    struct gfsi_fuse_worker *self = gfsi_fuse_worker_self();

    self->cancellable = on && !self->again;
}

static int open_cancellably(struct gfs_fuse *fuse, uint64_t node, uint64_t keep,
                            struct gfsi_fuse_writer **out)
{
    set_cancellable(true);
    const int rc = gfsi_fuse_writer_open(&fuse->inodes, node, keep, out);
    set_cancellable(false);
    return rc;
}

static uint64_t size_of(struct gfs_fuse *fuse, struct gfsi_fuse_writer *w)
{
    struct gfs_fuse_attr now = {.size = 0};

    gfsi_fuse_writer_stat(&fuse->inodes, w, &now);
    return now.size;
}

/* The writer for a request that may change the size. `kernel_size`: UINT64_MAX unless the request shows it. */
static int open_to_resize(struct gfs_fuse *fuse, uint64_t node, uint64_t kernel_size, uint64_t keep,
                          struct gfsi_fuse_writer **out)
{
    if (kernel_size == UINT64_MAX) {
        kernel_size = gfsi_fuse_writer_size_before(&fuse->inodes, node);
    }
    gfsi_fuse_pin_size(node, kernel_size);

    const int rc = open_cancellably(fuse, node, keep, out);
    if (rc == 0 && kernel_size != UINT64_MAX && size_of(fuse, *out) == kernel_size) {
        gfsi_fuse_pin_size(node, UINT64_MAX);
    }
    return rc;
}

/* Whether cached reads would end before another machine's appends. */
static bool has_hidden_end(struct gfs_fuse *fuse, uint64_t node)
{
    uint64_t pinned;
    struct gfsi_fuse_writer *w = gfsi_fuse_pinned_size(fuse, node, &pinned)
                                     ? gfsi_fuse_writer_get(&fuse->inodes, node)
                                     : NULL;

    if (w == NULL) {
        return false;
    }
    const uint64_t size = size_of(fuse, w);
    gfsi_fuse_writer_put(&fuse->inodes, w);
    /* Again: a correct size is unpinned before its request changes the file. */
    return gfsi_fuse_pinned_size(fuse, node, &pinned) && pinned < size;
}

/* Whether a handle can do without a writer until it changes something, so that an open alone makes no new version. Programs that
 * take turns by cluster locks open a file while another machine writes it, so there the first write waits instead. Without such locks
 * that holds only for O_RDWR: a program that opens a file only to write, or to append, waits at once. */
static bool can_wait(struct gfs_fuse *fuse, uint64_t node, int flags, struct gfs_fuse_attr *out)
{
    const struct gfs_fuse_backend *b = &fuse->config.backend;

    if (gfsi_fuse_writer_attr(&fuse->inodes, node, out) ||
        ((flags & O_TRUNC) != 0 && (flags & O_ACCMODE) != O_RDWR) ||
        b->ops->getattr(b->ctx, node, out) != 0) {
        return false;
    }
    if (!out->open) {
        return out->writable && (flags & O_TRUNC) == 0;
    }
    if (fuse->locks != NULL && (flags & O_TRUNC) == 0) {
        return true;
    }
    return (flags & O_ACCMODE) == O_RDWR && (flags & O_APPEND) == 0 &&
           ((flags & O_TRUNC) == 0 || out->size == 0);
}

/* The writer for a new handle; *out NULL: it needs none yet. *out_version: that the kernel may keep pages of; 0: they would
 * get old. */
static int find_writer(struct gfs_fuse *fuse, uint64_t node, int flags,
                       struct gfsi_fuse_writer **out, uint64_t *out_version)
{
    struct gfs_fuse_attr attr;

    *out = NULL;
    *out_version = 0;
    if ((flags & (O_APPEND | O_TRUNC)) != O_APPEND) {
        gfsi_fuse_linger_stop(&fuse->inodes, node);
    }
    if (can_wait(fuse, node, flags, &attr)) {
        gfsi_fuse_file_seen(&fuse->inodes, node, attr.version);
        *out_version = attr.open ? 0 : attr.version;
        return gfsi_fuse_judged_is(&fuse->inodes, &attr, gfs_clock_mono()) ? 0 : GFS_ESTALE;
    }

    const int rc =
        open_cancellably(fuse, node, (flags & O_TRUNC) != 0 ? 0 : GFS_FUSE_KEEP_ALL, out);

    *out_version = rc == 0 ? (*out)->attr.version : 0;
    return rc;
}

int gfsi_fuse_fill_handle(struct gfs_fuse *fuse, uint64_t node, struct gfsi_fuse_writer *w,
                          uint64_t version, struct fuse_file_info *fi)
{
    bool uncached = w == NULL && version == 0;
    const uint64_t serial = gfsi_fuse_new_handle(GFSI_IO_WRITTEN);

    set_cancellable(w == NULL);
    int rc = gfsi_fuse_writer_hold(&fuse->inodes, node, serial, fi->flags,
                                   gfsi_fuse_worker_self()->again);
    set_cancellable(false);

    if (w != NULL) {
        gfsi_fuse_writer_put(&fuse->inodes, w);
    }
    if (rc != 0) {
        return rc;
    }
    if ((fi->flags & O_ACCMODE) == O_RDWR) {
        uncached = uncached || has_hidden_end(fuse, node);
    }
    gfsi_fuse_count_cached(fuse, node);
    fi->fh = serial | (uncached ? UNCACHED : 0);
    fi->direct_io = uncached ? 1 : 0;
    /* With a writer, all that changes the file comes from this kernel. */
    fi->keep_cache = gfsi_fuse_keeps_pages(fuse, node, version, fi->fh, uncached) ? 1 : 0;
    gfsi_fuse_answer_is(0, node, NULL);
    return 0;
}

void gfsi_fuse_release_writer(struct gfs_fuse *fuse, uint64_t node)
{
    gfsi_fuse_writer_release(&fuse->inodes, node);
    gfsi_fuse_leave_mode(fuse, node, GFSI_IO_WRITTEN);
}

/* Whether the kernel has to find out how long the file is before it is opened to append. It takes ESTALE for a reason to look
 * the path up again, and comes back once. If the file has changed elsewhere by then, too, the first write finds the end
 * itself, and whoever asks where that is before gets the present length. */
static bool has_to_look(struct gfs_fuse *fuse, fuse_ino_t node, uint64_t version, int flags)
{
    if (version == 0 || (flags & (O_APPEND | O_TRUNC)) != O_APPEND ||
        gfsi_fuse_pages_is_told(&fuse->inodes, node, version)) {
        return false;
    }

    const struct gfsi_fuse_worker *self = gfsi_fuse_worker_self();

    if (self->back ||
        !gfsi_fuse_sent_back_is_first_try(&fuse->sent_back, self->caller, self->since)) {
        gfsi_fuse_notify_drop_attributes(fuse, node);
        return false;
    }
    return true;
}

int gfsi_fuse_open_writer(struct gfs_fuse *fuse, fuse_ino_t node, struct fuse_file_info *fi)
{
    struct gfsi_fuse_writer *w;
    uint64_t version;

    int rc = find_writer(fuse, node, fi->flags, &w, &version);
    if (rc == 0 && has_to_look(fuse, node, version, fi->flags)) {
        if (w != NULL) {
            gfsi_fuse_writer_put(&fuse->inodes, w);
        }
        rc = GFS_ESTALE;
    }
    if (rc == 0 && w != NULL) {
        gfsi_fuse_clear_rights(fuse, node, w); /* with O_TRUNC */
    }
    return rc != 0 ? rc : gfsi_fuse_fill_handle(fuse, node, w, version, fi);
}

/* ---- bytes ---------------------------------------------------------------------------------- */

/* The kernel has put the bytes where it believed the end to be, and holds their pages until the reply. No successor repeats
 * an answered request, so SIGTERM waits for the correction. */
static void reply_and_correct_end(fuse_req_t req, fuse_ino_t node, size_t size, uint64_t end,
                                  char last)
{
    struct gfs_fuse *fuse = fuse_req_userdata(req);

    if (gfsi_fuse_notify_is_crowded(fuse)) {
        gfsi_fuse_pages_refused(&fuse->inodes, node);
        fuse_reply_write(req, size);
        gfsi_fuse_notify_drop_attributes(fuse, node); /* another size drops the pages, too */
        return;
    }
    gfsi_fuse_notify_hold(fuse);
    fuse_reply_write(req, size);
    gfsi_fuse_notify_drop_pages(fuse, node, 0, 0);
    gfsi_fuse_notify_length(fuse, node, end, last);
    gfsi_fuse_notify_release(fuse);
    gfsi_fuse_pages_distrust(&fuse->inodes, node); /* a later change may have overtaken that byte */
}

/* The kernel may hold the pages until the reply. Without a spare thread they stay until the next open or lock. */
static void reply_and_drop_pages(fuse_req_t req, fuse_ino_t node, size_t size, uint64_t from,
                                 uint64_t end)
{
    struct gfs_fuse *fuse = fuse_req_userdata(req);

    if (gfsi_fuse_notify_is_crowded(fuse)) {
        gfsi_fuse_pages_refused(&fuse->inodes, node);
        fuse_reply_write(req, size);
        return;
    }
    gfsi_fuse_notify_hold(fuse);
    fuse_reply_write(req, size);
    gfsi_fuse_notify_drop_pages(fuse, node, from, end - from);
    gfsi_fuse_notify_release(fuse);
}

/* The kernel keeps the refused bytes in its pages, and may hold those until the reply. `size` bytes are dropped afterwards, if a
 * thread can be spared. Otherwise, and in a mapping, they stay until the next open or lock. */
static void refuse_write(fuse_req_t req, fuse_ino_t node, uint64_t offset, size_t size, int error)
{
    struct gfs_fuse *fuse = fuse_req_userdata(req);

    gfsi_fuse_pages_refused(&fuse->inodes, node);
    gfsi_fuse_notify_hold(fuse);
    gfsi_fuse_reply_error(req, error);
    if (size > 0 && !gfsi_fuse_notify_is_crowded(fuse)) {
        gfsi_fuse_notify_drop_pages(fuse, node, offset, size);
    }
    gfsi_fuse_notify_release(fuse);
}

void gfsi_fuse_op_write(fuse_req_t req, fuse_ino_t node, const char *buf, size_t size, off_t off,
                        struct fuse_file_info *fi)
{
    struct gfs_fuse *fuse = fuse_req_userdata(req);
    const bool appends = (fi->flags & O_APPEND) != 0 && !fi->writepage;
    const bool uncached = (fi->fh & UNCACHED) != 0 && !fi->writepage;
    uint64_t offset = (uint64_t)off, spare;
    uint64_t *noted = appends ? gfsi_fuse_note_append(fuse, &spare) : NULL;
    struct gfsi_fuse_writer *w;

    gfsi_fuse_write_begins(node, offset, size);
    int rc = fi->writepage
                 ? gfsi_fuse_writer_open_for_pages(&fuse->inodes, node, &w)
                 : open_to_resize(fuse, node, appends ? offset : UINT64_MAX, GFS_FUSE_KEEP_ALL, &w);
    if (rc == 0) {
        if (gfsi_fuse_handle_writes(fi->fh)) {
            gfsi_fuse_writer_see_handle(&fuse->inodes, w, gfsi_fuse_handle_serial(fi->fh));
        }
        gfsi_fuse_clear_rights(fuse, node, w);
        gfsi_fuse_writer_changes(&fuse->inodes, w, false);
        rc = appends         ? gfsi_fuse_append(fuse, w, buf, size, noted)
             : fi->writepage ? gfsi_fuse_writer_write_pages(&fuse->inodes, w, buf, size, offset)
                             : gfsi_fuse_writer_pwrite(&fuse->inodes, w, buf, size, offset);
        offset = appends ? *noted : offset;
        gfsi_fuse_pages_written(&fuse->inodes, node, offset, uncached ? 0 : size);
        gfsi_fuse_writer_put(&fuse->inodes, w);
    }
    gfsi_fuse_write_ends();
    /* Before Linux 6.6 such a write leaves the old bytes in the pages of other handles. */
    if (rc == 0 && uncached && size > 0) {
        gfsi_fuse_notify_drop_pages(fuse, node, offset, size);
    }
    /* The kernel sends FSYNC after a write with O_SYNC or O_DSYNC only for a handle that has the page cache. */
    if (rc == 0 && uncached && (fi->flags & O_DSYNC) != 0) {
        rc = gfsi_fuse_sync(fuse, node, fi->fh);
    }
    if (rc != 0) {
        if (fi->writepage) {
            gfsi_fuse_refused_pages(&fuse->inodes, node, offset, rc);
        } else if ((fi->flags & O_DIRECT) != 0 || uncached) {
            gfsi_fuse_refused_direct(&fuse->inodes, node);
        }
        refuse_write(req, node, (uint64_t)off, fi->writepage || uncached ? 0 : size, rc);
        return;
    }

    gfsi_fuse_answer_is(0, size, NULL);
    gfs_metric_add(fuse->written_bytes, (int64_t)size);

    const uint64_t end = offset + size;
    const uint64_t suspect = size > 0 && !appends && !fi->writepage
                                 ? gfsi_fuse_pages_take_suspect(&fuse->inodes, node, offset, end)
                                 : end;

    if (offset != (uint64_t)off && size > 0) {
        reply_and_correct_end(req, node, size, end, buf[size - 1]);
    } else if (suspect < end) {
        reply_and_drop_pages(req, node, size, suspect, end);
    } else {
        fuse_reply_write(req, size);
    }
}

bool gfsi_fuse_read_written(fuse_req_t req, fuse_ino_t node, size_t size, off_t off)
{
    struct gfs_fuse *fuse = fuse_req_userdata(req);
    struct gfsi_fuse_writer *w = gfsi_fuse_writer_get(&fuse->inodes, node);
    ssize_t n = GFS_ENOMEM;

    if (w == NULL && gfsi_fuse_writer_awaits_takeover(&fuse->inodes, node)) {
        gfsi_fuse_reply_error(req, GFS_EUNAVAIL);
        return true;
    }
    if (w == NULL) {
        return false;
    }
    char *buf = size <= GFS_FUSE_MAX_READ ? gfsi_fuse_reply_bufs_take(&fuse->reply_bufs) : NULL;
    if (buf != NULL) {
        n = gfsi_fuse_writer_pread(&fuse->inodes, w, buf, size, (uint64_t)off);
    }
    gfsi_fuse_writer_put(&fuse->inodes, w);
    if (n < 0) {
        gfsi_fuse_reply_error(req, (int)n);
    } else {
        gfsi_fuse_answer_is(0, (uint64_t)n, "written");
        gfs_metric_add(fuse->read_bytes, n);
        fuse_reply_buf(req, buf, (size_t)n);
    }
    gfsi_fuse_reply_bufs_give(&fuse->reply_bufs, buf);
    return true;
}

/* The size of a file that no node writes; else 0. A resize that changes nothing needs no writer, which would copy the file and
 * upload it again. */
static uint64_t closed_size(struct gfs_fuse *fuse, uint64_t node)
{
    const struct gfs_fuse_backend *b = &fuse->config.backend;
    struct gfs_fuse_attr attr;

    return !gfsi_fuse_writer_attr(&fuse->inodes, node, &attr) &&
                   b->ops->getattr(b->ctx, node, &attr) == 0 && !attr.open && attr.writable
               ? attr.size
               : 0;
}

/* Space is not reserved, but a file can be made longer. Holes can't be punched. */
void gfsi_fuse_op_fallocate(fuse_req_t req, fuse_ino_t node, int mode, off_t offset, off_t length,
                            struct fuse_file_info *fi)
{
    struct gfs_fuse *fuse = fuse_req_userdata(req);
    const uint64_t end = (uint64_t)(offset + length);
    struct gfsi_fuse_writer *w;

    (void)fi;
    if (mode != 0) {
        gfsi_fuse_reply_errno(req, EOPNOTSUPP);
        return;
    }
    if (end <= closed_size(fuse, node)) {
        struct gfs_fuse_change change = {.set_mode = false};

        gfsi_fuse_clear_with(fuse, node, &change);
        gfsi_fuse_reply_result(req,
                               change.set_mode ? gfsi_fuse_change_attr(fuse, node, &change) : 0);
        return;
    }
    int rc = open_to_resize(fuse, node, UINT64_MAX, GFS_FUSE_KEEP_ALL, &w);
    if (rc == 0) {
        gfsi_fuse_clear_rights(fuse, node, w);
        if (end > size_of(fuse, w)) {
            gfsi_fuse_writer_changes(&fuse->inodes, w, false);
            rc = gfsi_fuse_writer_truncate(&fuse->inodes, w, end);
        }
        gfsi_fuse_writer_put(&fuse->inodes, w);
    }

    /* Before the reply: unlike a WRITE, this request holds no page. */
    const uint64_t gap = rc == 0 ? gfsi_fuse_pages_take_gap(&fuse->inodes, node, end) : end;

    if (gap < end && !gfsi_fuse_notify_is_crowded(fuse)) {
        gfsi_fuse_notify_drop_pages(fuse, node, gap, end - gap);
    }
    gfsi_fuse_reply_result(req, rc);
}

/* ---- attributes ----------------------------------------------------------------------------- */

static int set_size(struct gfs_fuse *fuse, fuse_ino_t node, uint64_t size,
                    const struct fuse_file_info *fi)
{
    const bool by_handle = fi != NULL && gfsi_fuse_handle_writes(fi->fh);
    struct gfsi_fuse_writer *w;
    bool through = false;

    gfsi_fuse_linger_stop(&fuse->inodes, node);
    int rc = size == 0 ? open_cancellably(fuse, node, 0, &w)
                       : open_to_resize(fuse, node, UINT64_MAX, size, &w);

    if (rc == 0) {
        through = w->through;
        gfsi_fuse_writer_changes(&fuse->inodes, w, false);
        rc = size > 0 ? gfsi_fuse_writer_truncate(&fuse->inodes, w, size) : 0;
        if (size == 0) { /* the kernel drops all pages, so readers go on in this version */
            gfsi_fuse_pages_are(&fuse->inodes, node, w->attr.version);
        }
        gfsi_fuse_writer_put(&fuse->inodes, w);
    }
    /* truncate(2) is an open, a change and a close: all see it now. */
    rc = rc != 0 || by_handle ? rc : gfsi_fuse_writer_finish(&fuse->inodes, node);
    return rc == 0 && through && !by_handle ? gfsi_fuse_wait_for_origin(fuse, node) : rc;
}

static uint32_t ns_of(const struct timespec *t)
{
    return (uint32_t)(t->tv_nsec % GFS_NS_PER_MS);
}

static struct gfs_fuse_change change_of(const struct stat *st, int to_set)
{
    struct timespec present;

    clock_gettime(CLOCK_REALTIME, &present);
    const bool now = (to_set & FUSE_SET_ATTR_MTIME_NOW) != 0;
    const bool read_now = (to_set & FUSE_SET_ATTR_ATIME_NOW) != 0;

    return (struct gfs_fuse_change){
        .set_mode = (to_set & FUSE_SET_ATTR_MODE) != 0,
        .set_uid = (to_set & FUSE_SET_ATTR_UID) != 0,
        .set_gid = (to_set & FUSE_SET_ATTR_GID) != 0,
        .set_mtime = now || (to_set & FUSE_SET_ATTR_MTIME) != 0,
        .set_atime = read_now || (to_set & FUSE_SET_ATTR_ATIME) != 0,
        .mode = st->st_mode & 07777,
        .uid = st->st_uid,
        .gid = st->st_gid,
        .mtime_ms = gfs_clock_ms_of(now ? &present : &st->st_mtim),
        .mtime_ns = ns_of(now ? &present : &st->st_mtim),
        .atime_ms = gfs_clock_ms_of(read_now ? &present : &st->st_atim),
        .atime_ns = ns_of(read_now ? &present : &st->st_atim),
    };
}

void gfsi_fuse_attr_changed(struct gfs_fuse *fuse, const struct gfs_fuse_attr *attr)
{
    struct gfsi_fuse_writer *w = gfsi_fuse_writer_get(&fuse->inodes, attr->node);

    if (w != NULL) {
        gfsi_fuse_writer_changed(&fuse->inodes, w, attr);
        gfsi_fuse_writer_put(&fuse->inodes, w);
    }
    gfsi_fuse_file_changed(&fuse->inodes, attr->node, attr);
}

int gfsi_fuse_change_attr(struct gfs_fuse *fuse, uint64_t node,
                          const struct gfs_fuse_change *change)
{
    void *ctx = fuse->config.backend.ctx;
    struct gfs_fuse_attr attr;
    /* The kernel closes a file in the background, and with that its writer reports its own date. */
    struct gfsi_fuse_writer *w = gfsi_fuse_writer_get(&fuse->inodes, node);
    struct gfs_fuse_change asked = *change;

    /* A later drain would date the file anew for a moment, which a report might catch. A refusal reaches the next write or close. */
    if (w != NULL && change->set_mtime) {
        (void)gfsi_fuse_writer_drain(&fuse->inodes, w);
    }
    asked.writer = w != NULL ? w->writer : NULL;
    int rc = fuse->inodes.writing->change(ctx, gfsi_fuse_backend_node(fuse, node), &asked, &attr);

    if (w != NULL) {
        if (rc == 0 && change->set_mtime) {
            gfsi_fuse_writer_set_mtime(&fuse->inodes, w, change->mtime_ms, change->mtime_ns);
            gfsi_fuse_writer_changes(&fuse->inodes, w, true);
            /* The takeover may have reported its own date, and the masters do not apply this change twice. */
            if (gfsi_fuse_worker_self()->again) {
                (void)fuse->inodes.writing->flush(ctx, w->writer);
            }
        }
        gfsi_fuse_writer_put(&fuse->inodes, w);
    }
    if (rc == 0) {
        gfsi_fuse_attr_changed(fuse, &attr);
    }
    return rc;
}

void gfsi_fuse_op_setattr(fuse_req_t req, fuse_ino_t node, struct stat *st, int to_set,
                          struct fuse_file_info *fi)
{
    struct gfs_fuse *fuse = fuse_req_userdata(req);
    int rc = 0;

    gfsi_fuse_worker_self()->by_handle = fi != NULL;
    if (fi != NULL && (to_set & FUSE_SET_ATTR_SIZE) != 0 &&
        gfsi_fuse_refused_take_rollback(&fuse->inodes, node, (uint64_t)st->st_size)) {
        gfsi_fuse_reply_error(req, GFS_EIO);
        return;
    }
    /* A predecessor may have made the change, and not waited for the origin yet. */
    if ((to_set & FUSE_SET_ATTR_SIZE) != 0 && st->st_size > 0 && !gfsi_fuse_worker_self()->again &&
        (uint64_t)st->st_size == closed_size(fuse, node)) {
        to_set &= ~FUSE_SET_ATTR_SIZE;
        to_set |= (to_set & FUSE_SET_ATTR_MTIME) == 0 ? FUSE_SET_ATTR_MTIME_NOW : 0;
    }

    struct gfs_fuse_change change = change_of(st, to_set);

    if ((to_set & FUSE_SET_ATTR_SIZE) != 0) {
        rc = set_size(fuse, node, (uint64_t)st->st_size, fi);
    }
    gfsi_fuse_clear_with(fuse, node, &change);
    if (rc == 0 && (change.set_mode || change.set_uid || change.set_gid || change.set_mtime ||
                    change.set_atime)) {
        rc = gfsi_fuse_change_attr(fuse, node, &change);
    }
    if ((to_set & FUSE_SET_ATTR_SIZE) != 0 && gfs_err_retryable(rc)) { /* it may be shorter */
        refuse_write(req, node, (uint64_t)st->st_size, (size_t)(INT64_MAX - st->st_size), rc);
    } else if (rc != 0) {
        gfsi_fuse_reply_error(req, rc);
    } else {
        gfsi_fuse_op_getattr(req, node, fi);
    }
}
