/* Names that are made, and extended attributes. */
#include "fuse_priv.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/xattr.h>

#include <gfs/base/name.h>

#define XATTR_MAX 65536 /* bytes of a value, or of all names: as in Linux */

/* ---- new names ------------------------------------------------------------------------------ */

bool gfsi_fuse_refuse_name(fuse_req_t req, const char *name)
{
    int rc = gfs_name_check(name, NULL);

    if (rc != 0) {
        gfsi_fuse_reply_errno(req, rc == GFS_EPERM ? EPERM : gfs_err_to_errno(rc));
    }
    return rc != 0;
}

static void make(fuse_req_t req, fuse_ino_t parent, const char *name, mode_t mode, dev_t device,
                 const char *link)
{
    struct gfs_fuse *fuse = fuse_req_userdata(req);
    const struct fuse_ctx *who = fuse_req_ctx(req);
    const struct gfs_fuse_creation what = {.name = name,
                                           .link = link,
                                           .mode = mode,
                                           .device = (uint32_t)device,
                                           .uid = who->uid,
                                           .gid = who->gid,
                                           .exclusive = true};
    struct gfs_fuse_attr attr;
    void *writer = NULL;

    if (gfsi_fuse_refuse_name(req, name)) {
        return;
    }
    int rc = fuse->inodes.writing->create(
        fuse->config.backend.ctx, gfsi_fuse_backend_node(fuse, parent), &what, &attr, &writer);

    if (rc == 0 && writer != NULL) {
        rc = fuse->inodes.writing->close(fuse->config.backend.ctx, writer);
    }
    if (rc != 0) {
        gfsi_fuse_reply_error(req, rc);
        return;
    }
    gfsi_fuse_reply_entry(req, parent, name, &attr, 0);
}

void gfsi_fuse_op_mkdir(fuse_req_t req, fuse_ino_t parent, const char *name, mode_t mode)
{
    make(req, parent, name, S_IFDIR | (mode & 07777), 0, NULL);
}

void gfsi_fuse_op_symlink(fuse_req_t req, const char *link, fuse_ino_t parent, const char *name)
{
    make(req, parent, name, S_IFLNK | 0777, 0, link);
}

/* Also for a socket that is bound to a name. */
void gfsi_fuse_op_mknod(fuse_req_t req, fuse_ino_t parent, const char *name, mode_t mode,
                        dev_t device)
{
    make(req, parent, name, mode, device, NULL);
}

void gfsi_fuse_op_readlink(fuse_req_t req, fuse_ino_t node)
{
    struct gfs_fuse *fuse = fuse_req_userdata(req);
    const struct gfs_fuse_backend *b = &fuse->config.backend;
    char link[4097];
    int rc =
        b->ops->readlink != NULL ? b->ops->readlink(b->ctx, node, link, sizeof(link)) : GFS_EINVAL;

    if (rc == GFS_ESTALE && gfsi_fuse_tombstone_link(&fuse->inodes, node, link, sizeof(link))) {
        rc = 0;
    }
    if (rc != 0) {
        gfsi_fuse_reply_error(req, rc);
    } else {
        fuse_reply_readlink(req, link);
    }
}

/* The first name of a file of O_TMPFILE replaces its hidden one. The kernel refuses to link other files without a name. A
 * successor that finds this done asks for a link under the same operation id, and gets the same result. */
static int give_name(struct gfs_fuse *fuse, uint64_t node, uint64_t hidden_in, uint64_t dir,
                     const char *name, struct gfs_fuse_attr *out)
{
    const struct gfs_fuse_backend *b = &fuse->config.backend;
    char hidden[GFS_NAME_HIDDEN_SIZE];

    gfs_name_hidden(node, hidden);
    const int rc =
        b->ops->writing->rename(b->ctx, hidden_in, hidden, dir, name, RENAME_NOREPLACE, NULL);
    if (rc != 0) {
        return rc;
    }
    gfsi_fuse_mode_hide(&fuse->inodes, node, 0);
    return b->ops->getattr(b->ctx, node, out);
}

void gfsi_fuse_op_link(fuse_req_t req, fuse_ino_t node, fuse_ino_t parent, const char *name)
{
    struct gfs_fuse *fuse = fuse_req_userdata(req);
    struct gfs_fuse_attr attr;

    if (fuse->inodes.writing->link == NULL) {
        gfsi_fuse_reply_errno(req, EPERM);
        return;
    }
    if (gfsi_fuse_refuse_name(req, name)) {
        return;
    }
    const uint64_t dir = gfsi_fuse_backend_node(fuse, parent);
    const uint64_t hidden_in = gfsi_fuse_mode_hidden_in(&fuse->inodes, node);
    int rc = hidden_in != 0
                 ? give_name(fuse, node, hidden_in, dir, name, &attr)
                 : fuse->inodes.writing->link(fuse->config.backend.ctx, node, dir, name, &attr);
    if (rc != 0) {
        if (rc == GFS_ERANGE) {
            gfsi_fuse_reply_errno(req, EMLINK);
        } else {
            gfsi_fuse_reply_error(req, rc);
        }
        return;
    }
    gfsi_fuse_attr_changed(fuse, &attr);
    gfsi_fuse_writer_overlay(&fuse->inodes, &attr);
    rc = gfsi_fuse_writer_is_saved_at_link(&fuse->inodes, node) ? gfsi_fuse_save(fuse, node) : 0;
    if (rc != 0) {
        gfsi_fuse_reply_error(req, rc);
        return;
    }
    gfsi_fuse_reply_entry(req, parent, name, &attr, 0);
}

/* ---- extended attributes -------------------------------------------------------------------- */

/* Kernels ask for others all the time: there are none. */
static bool is_kept(const char *name)
{
    return gfs_name_check_xattr(name, NULL) != GFS_EUNSUPPORTED;
}

void gfsi_fuse_op_setxattr(fuse_req_t req, fuse_ino_t node, const char *name, const char *value,
                           size_t size, int flags)
{
    struct gfs_fuse *fuse = fuse_req_userdata(req);

    gfsi_fuse_reply_result(
        req, is_kept(name) ? fuse->inodes.writing->set_xattr(fuse->config.backend.ctx,
                                                             gfsi_fuse_backend_node(fuse, node),
                                                             name, value, size, flags)
                           : GFS_EUNSUPPORTED);
}

void gfsi_fuse_op_removexattr(fuse_req_t req, fuse_ino_t node, const char *name)
{
    struct gfs_fuse *fuse = fuse_req_userdata(req);

    gfsi_fuse_reply_result(
        req, is_kept(name) ? fuse->inodes.writing->set_xattr(fuse->config.backend.ctx,
                                                             gfsi_fuse_backend_node(fuse, node),
                                                             name, NULL, 0, 0)
                           : GFS_EUNSUPPORTED);
}

/* `size` 0: only the length is wanted. */
static void get_xattr(fuse_req_t req, fuse_ino_t node, const char *name, size_t size)
{
    struct gfs_fuse *fuse = fuse_req_userdata(req);
    char *buf = size > 0 && size <= XATTR_MAX ? malloc(size) : NULL;
    const struct gfs_fuse_backend *b = &fuse->config.backend;
    const uint64_t id = gfsi_fuse_backend_node(fuse, node);
    struct gfs_fuse_attr attr = {.no_xattrs = false};
    ssize_t n = GFS_ENOMEM;

    /* `cp -a`, and `ls -l` of newer coreutils, ask for each file. The backend caches attributes. */
    const int rc = b->ops->getattr(b->ctx, id, &attr);
    if (gfs_err_retryable(rc)) {
        n = rc;
    } else if (rc == 0 && attr.no_xattrs) {
        n = name != NULL ? GFS_ENODATA : 0;
    } else if (size == 0 || buf != NULL) {
        n = b->ops->writing->get_xattr(b->ctx, id, name, buf, size);
    }
    if (n < 0) {
        gfsi_fuse_reply_error(req, (int)n);
    } else if (size == 0) {
        fuse_reply_xattr(req, (size_t)n);
    } else if ((size_t)n > size) {
        gfsi_fuse_reply_errno(req, ERANGE);
    } else {
        fuse_reply_buf(req, buf, (size_t)n);
    }
    free(buf);
}

void gfsi_fuse_op_getxattr(fuse_req_t req, fuse_ino_t node, const char *name, size_t size)
{
    if (!is_kept(name)) {
        gfsi_fuse_reply_errno(req, EOPNOTSUPP);
        return;
    }
    get_xattr(req, node, name, size);
}

void gfsi_fuse_op_listxattr(fuse_req_t req, fuse_ino_t node, size_t size)
{
    get_xattr(req, node, NULL, size);
}
