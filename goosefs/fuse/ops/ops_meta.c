/* Names and attributes. */
#include "fuse_priv.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <gfs/base/log.h>
#include <gfs/base/name.h>

#define STATFS_BLOCK 4096
#define NAME_BYTES   255
#define BACKGROUND   64 /* readahead requests in flight */

/* A successor does what the mount's first client did, whatever it was told. */
static void choose_locks(struct gfs_fuse *fuse, struct fuse_conn_info *conn)
{
    const struct gfs_fuse_write_ops *ops = fuse->config.backend.ops->writing;
    bool wanted = fuse->config.cluster_locks && ops != NULL && ops->lock != NULL;

    fuse_unset_feature_flag(conn, FUSE_CAP_POSIX_LOCKS);
    fuse_unset_feature_flag(conn, FUSE_CAP_FLOCK_LOCKS);
    if (!gfsi_fuse_channel_negotiated(fuse, FUSE_POSIX_LOCKS, wanted)) {
        if (wanted) {
            gfs_warn("fuse", "locks hold on this node only, until the dataset is mounted anew",
                     "reason=%s", GFS_Q("the mount began without cluster locks"));
        }
        return;
    }
    fuse->locks = gfsi_fuse_locks_new(fuse, fuse->inodes.inherited);
    if (fuse->locks == NULL) {
        fuse->start_error = ENOMEM;
        return;
    }
    fuse_set_feature_flag(conn, FUSE_CAP_POSIX_LOCKS);
    fuse_set_feature_flag(conn, FUSE_CAP_FLOCK_LOCKS);
}

void gfsi_fuse_op_init(void *userdata, struct fuse_conn_info *conn)
{
    struct gfs_fuse *fuse = userdata;
    /* Who reads a worker's file alone would never see that the file was written. */
    bool wanted = fuse->config.passthrough && fuse->config.backend.ops->backing != NULL &&
                  fuse->config.backend.ops->writing == NULL;

    conn->max_readahead = GFS_FUSE_MAX_READ;
    conn->max_read = GFS_FUSE_MAX_READ;
    conn->max_background = BACKGROUND;
    conn->congestion_threshold = BACKGROUND * 3 / 4;
    gfsi_libfuse_ignore_interrupts(conn);
    fuse_unset_feature_flag(conn, FUSE_CAP_SPLICE_READ); /* only writes would profit */
    fuse_set_feature_flag(conn, FUSE_CAP_ASYNC_READ);
    fuse_set_feature_flag(conn, FUSE_CAP_PARALLEL_DIROPS);
    fuse_set_feature_flag(conn, FUSE_CAP_READDIRPLUS);
    /* `ls -l` reads a directory to its end before it asks for attributes, which the kernel can't foresee. Where clients
     * write, it keeps no names, so they would be asked for again all the same. */
    if (fuse->config.backend.ops->writing != NULL) {
        fuse_set_feature_flag(conn, FUSE_CAP_READDIRPLUS_AUTO);
    } else {
        fuse_unset_feature_flag(conn, FUSE_CAP_READDIRPLUS_AUTO);
    }
    fuse_set_feature_flag(conn, FUSE_CAP_DIRECT_IO_ALLOW_MMAP);
    fuse->splice = fuse->config.splice && fuse->config.backend.ops->backing != NULL;
    /* This client says when pages are outdated; a new date does not. */
    fuse_unset_feature_flag(conn, FUSE_CAP_AUTO_INVAL_DATA);
    /* A process that waits for asynchronous direct I/O cannot be killed. */
    fuse_unset_feature_flag(conn, FUSE_CAP_ASYNC_DIO);
    if (fuse->config.backend.ops->writing != NULL) {
        fuse_set_feature_flag(conn,
                              FUSE_CAP_ATOMIC_O_TRUNC); /* what is cut at once need not be copied */
        /* Or else the kernel asks for an extended attribute before each write. */
        fuse_set_feature_flag(conn, FUSE_CAP_HANDLE_KILLPRIV_V2);
    }
    choose_locks(fuse, conn);
    gfsi_fuse_skip_start(fuse, conn);
    fuse->passthrough = gfsi_fuse_channel_negotiated(fuse, FUSE_PASSTHROUGH, wanted) &&
                        gfsi_libfuse_want_passthrough(conn);
}

int gfsi_fuse_name_error(struct gfs_fuse *fuse, fuse_ino_t parent, const char *name, int rc)
{
    const struct gfs_fuse_backend *b = &fuse->config.backend;
    struct gfs_fuse_attr attr;

    return rc == GFS_ESTALE && gfsi_fuse_worker_self()->back &&
                   b->ops->lookup(b->ctx, gfsi_fuse_backend_node(fuse, parent), name, &attr) ==
                       GFS_ESTALE
               ? GFS_ENOENT
               : rc;
}

void gfsi_fuse_op_lookup(fuse_req_t req, fuse_ino_t parent, const char *name)
{
    struct gfs_fuse *fuse = fuse_req_userdata(req);
    const struct gfs_fuse_backend *b = &fuse->config.backend;
    uint64_t dir = gfsi_fuse_backend_node(fuse, parent);
    struct fuse_entry_param entry;
    const uint64_t moves = gfsi_fuse_dir_nodes_moves(&fuse->dir_nodes);
    struct gfs_fuse_attr attr;

    if (gfsi_fuse_stat_lookup(req, parent, name)) {
        return;
    }
    /* A removed file that is open has such a name. Who has it open has its node: the name would be everybody's. */
    int rc = gfs_name_is_hidden(name)    ? GFS_ENOENT
             : strlen(name) > NAME_BYTES ? GFS_ENAMETOOLONG
                                         : b->ops->lookup(b->ctx, dir, name, &attr);

    if (rc == GFS_ESTALE && gfsi_fuse_worker_self()->back && b->ops->writing != NULL) {
        /* The directory was removed, and there is nothing in it. On other mounts the kernel may have come by a name that
         * has led to another one for a while. */
        rc = GFS_ENOENT;
    }
    if (rc == GFS_ENOENT) {
        /* Node 0: the kernel remembers that there is no such name. */
        entry = (struct fuse_entry_param){
            .entry_timeout = b->ops->tell != NULL && b->ops->writing != NULL
                                 ? 0 /* somebody may make it; the backend knows it as well */
                                 : gfsi_fuse_seconds(fuse->config.negative_timeout_ns),
        };
        gfsi_fuse_answer_is(ENOENT, 0, NULL);
        fuse_reply_entry(req, &entry);
    } else if (rc != 0) {
        gfsi_fuse_reply_error(req, rc);
    } else {
        gfsi_fuse_writer_overlay(&fuse->inodes, &attr);
        gfsi_fuse_reply_entry(req, parent, name, &attr, moves);
    }
}

/* Pages that were read beside the file's writer, where no OPEN drops them. Other opens must not pass before they are gone. */
static void drop_early_pages(struct gfs_fuse *fuse, const struct gfs_fuse_attr *attr)
{
    if (!attr->open && gfsi_fuse_pages_are_stale(&fuse->inodes, attr->node) &&
        !gfsi_fuse_notify_is_crowded(fuse)) {
        gfsi_fuse_notify_drop_pages(fuse, attr->node, 0, 0);
        gfsi_fuse_pages_dropped(&fuse->inodes, attr->node);
    }
}

/* The kernel caches no attributes of a file that a writer has open. So stat(2), open(2) and lseek(2) all wait here, and no
 * program takes a size that lacks synced bytes. */
static int await_size(struct gfs_fuse *fuse, uint64_t id, struct gfs_fuse_attr *inout)
{
    const struct gfs_fuse_backend *b = &fuse->config.backend;

    return inout->size_lags ? b->ops->await_size(b->ctx, id, inout) : 0;
}

/* Where the kernel skips OPEN, this answer decides whether open(2) gets the node: a former version is refused. A
 * request of read(2) has a handle. It is answered without the masters if the file is open here. The kernel must not keep that
 * answer, or the next open(2) would believe it. */
static void getattr_for_open(struct gfs_fuse *fuse, fuse_req_t req, uint64_t id, bool reads)
{
    const struct gfs_fuse_backend *b = &fuse->config.backend;
    struct gfs_fuse_attr attr;
    struct stat st;

    if (reads && gfsi_fuse_file_attr(&fuse->inodes, id, &attr) && !attr.open) {
        gfsi_fuse_stat_from_attr(fuse, &attr, &st);
        fuse_reply_attr(req, &st, 0);
        return;
    }
    int rc = b->ops->getattr(b->ctx, id, &attr);
    rc = rc != 0 ? rc : await_size(fuse, id, &attr);
    if (rc != 0) {
        gfsi_fuse_reply_error(req, rc);
    } else {
        drop_early_pages(fuse, &attr);
        gfsi_fuse_reply_attr(req, &attr, false);
    }
}

/* Another machine may change mode and owner of a file that has a writer here. */
static void refresh_written(struct gfs_fuse *fuse, uint64_t id, struct gfs_fuse_attr *inout)
{
    const struct gfs_fuse_backend *b = &fuse->config.backend;
    struct gfs_fuse_attr now;

    if (b->ops->getattr(b->ctx, id, &now) == 0) {
        gfsi_fuse_writer_overlay(&fuse->inodes, &now);
        *inout = now;
    }
}

int gfsi_fuse_present_attr(struct gfs_fuse *fuse, uint64_t node, struct gfs_fuse_attr *out)
{
    const struct gfs_fuse_backend *b = &fuse->config.backend;
    const bool known = gfsi_fuse_file_attr(&fuse->inodes, node, out);

    /* Names and permissions can change while it is open, if anything can. */
    const int rc =
        !known || out->open || b->ops->writing != NULL ? b->ops->getattr(b->ctx, node, out) : 0;

    return known && rc == GFS_ESTALE ? 0 : rc;
}

static bool attr_of_removed(struct gfs_fuse *fuse, uint64_t id, struct gfs_fuse_attr *out)
{
    const struct gfs_fuse_backend *b = &fuse->config.backend;

    if (gfsi_fuse_is_in_removed(fuse, id, out)) {
        return true;
    }
    if (b->ops->last_attr == NULL || !b->ops->last_attr(b->ctx, id, out)) {
        return false;
    }
    gfsi_fuse_pages_last_length(&fuse->inodes, id, &out->size);
    return true;
}

void gfsi_fuse_op_getattr(fuse_req_t req, fuse_ino_t node, struct fuse_file_info *fi)
{
    struct gfs_fuse *fuse = fuse_req_userdata(req);
    uint64_t id = gfsi_fuse_backend_node(fuse, node);
    struct gfs_fuse_attr attr;
    struct stat gone;
    int rc = 0;

    if (gfsi_fuse_stat_getattr(req, node)) {
        return;
    }
    if (gfsi_fuse_skips_open(fuse)) {
        getattr_for_open(fuse, req, id, fi != NULL);
        return;
    }
    /* A former version is known only here, as long as somebody has it open; and so is the size of a file that
     * is written here. */
    if (!gfsi_fuse_writer_attr(&fuse->inodes, node, &attr)) {
        rc = gfsi_fuse_present_attr(fuse, id, &attr);
        rc = rc != 0 ? rc : await_size(fuse, id, &attr);
        if (rc == 0 && !gfsi_fuse_reads_former(fuse, fi, &attr)) {
            gfsi_fuse_writer_told(&fuse->inodes, &attr);
        }
    } else if (fi == NULL) {
        refresh_written(fuse, id, &attr);
    }
    if (rc == GFS_ESTALE && fi == NULL && attr_of_removed(fuse, id, &attr)) {
        gfsi_fuse_stat_from_attr(fuse, &attr, &gone);
        gone.st_nlink = 0;
        fuse_reply_attr(req, &gone, 0);
    } else if (rc != 0) {
        gfsi_fuse_reply_error(req, rc);
    } else {
        gfsi_fuse_reply_attr(req, &attr, gfsi_fuse_mode_is_hidden(&fuse->inodes, node));
    }
}

/* Called only without default_permissions: then all may read, and writing is denied. */
void gfsi_fuse_op_access(fuse_req_t req, fuse_ino_t ino, int mask)
{
    (void)ino;
    const struct gfs_fuse *fuse = fuse_req_userdata(req);

    gfsi_fuse_reply_errno(
        req, (mask & W_OK) != 0 && fuse->config.backend.ops->writing == NULL ? EROFS : 0);
}

void gfsi_fuse_op_statfs(fuse_req_t req, fuse_ino_t node)
{
    struct gfs_fuse *fuse = fuse_req_userdata(req);
    const struct gfs_fuse_backend *b = &fuse->config.backend;
    struct gfs_fuse_statfs fs;
    struct statvfs st;
    int rc = b->ops->statfs(b->ctx, &fs);

    (void)node;
    if (rc != 0) {
        gfsi_fuse_reply_error(req, rc);
    } else {
        st = (struct statvfs){
            .f_bsize = STATFS_BLOCK,
            .f_frsize = STATFS_BLOCK,
            .f_blocks = (fs.total_bytes + STATFS_BLOCK - 1) / STATFS_BLOCK,
            .f_bfree = fs.free_bytes / STATFS_BLOCK,
            .f_bavail = fs.free_bytes / STATFS_BLOCK,
            .f_files = fs.files,
            .f_namemax = NAME_BYTES,
        };
        fuse_reply_statfs(req, &st);
    }
}
