/* open(2) of a file that the kernel has not found, which another machine may make first; and open(2) with O_TMPFILE. */
#include "fuse_priv.h"

#include <fcntl.h>
#include <sys/stat.h>

/* The kernel asks nobody whether the caller may open a file that is new. If it is there already, this says so where that is
 * certain: the file is the caller's, and has no rights that a change would clear. */
static bool may_open(const struct gfs_fuse_creation *what, const struct gfs_fuse_attr *attr,
                     int flags)
{
    const bool writes = (flags & O_ACCMODE) != O_RDONLY || (flags & O_TRUNC) != 0;
    const mode_t wants = ((flags & O_ACCMODE) != O_WRONLY ? S_IRUSR : 0) | (writes ? S_IWUSR : 0);

    return S_ISREG(attr->mode) && attr->uid == what->uid && (attr->mode & wants) == wants &&
           (attr->mode & (S_ISUID | S_ISGID)) == 0;
}

/* Somebody else was faster. The kernel holds the directory, so nothing may wait for another machine here: the first write
 * does. GFS_ESTALE: the kernel looks the name up again, and opens what it finds as any file. */
static int open_created(struct gfs_fuse *fuse, const struct gfs_fuse_creation *what, int flags,
                        struct gfs_fuse_attr *attr, struct gfsi_fuse_writer **out)
{
    if (!may_open(what, attr, flags)) {
        return GFS_ESTALE;
    }
    *out = gfsi_fuse_writer_get(&fuse->inodes, attr->node);
    if ((flags & O_TRUNC) != 0 && (*out != NULL || attr->size > 0)) {
        if (*out != NULL) {
            gfsi_fuse_writer_put(&fuse->inodes, *out);
        }
        return GFS_ESTALE;
    }
    return 0;
}

static int create(struct gfs_fuse *fuse, uint64_t parent, const struct gfs_fuse_creation *what,
                  int flags, struct gfs_fuse_attr *attr, struct gfsi_fuse_writer **out)
{
    const struct gfs_fuse_backend *b = &fuse->config.backend;
    void *writer = NULL;
    int rc = gfsi_fuse_writer_reserve(&fuse->inodes);

    if (rc != 0) {
        return rc;
    }
    rc = b->ops->writing->create(b->ctx, parent, what, attr, &writer);
    if (rc != 0 || writer == NULL) {
        gfsi_fuse_writer_unreserve(&fuse->inodes);
    } else if ((rc = gfsi_fuse_writer_add(&fuse->inodes, attr, writer, out)) == GFS_ECHANGED) {
        rc = b->ops->getattr(b->ctx, attr->node, attr);
    } else {
        return rc;
    }
    return rc != 0 ? rc : open_created(fuse, what, flags, attr, out);
}

/* From here on the file is like one that was removed while it is open: it goes with its last handle. `rc` is that of making
 * the first handle. */
static int hide_unnamed(struct gfs_fuse *fuse, uint64_t node, uint64_t dir, int rc)
{
    if (rc == 0 && !gfsi_fuse_mode_hide(&fuse->inodes, node, dir)) {
        gfsi_fuse_writer_release(&fuse->inodes, node);
        rc =
            GFS_EBUSY; /* the table of open files has no room, so nothing would tell of the last handle */
    }
    if (rc != 0) {
        gfsi_fuse_remove_hidden(fuse, node, dir, 1);
    }
    return rc;
}

void gfsi_fuse_op_create(fuse_req_t req, fuse_ino_t parent, const char *name, mode_t mode,
                         struct fuse_file_info *fi)
{
    struct gfs_fuse *fuse = fuse_req_userdata(req);
    const struct fuse_ctx *who = fuse_req_ctx(req);
    const bool unnamed = gfsi_fuse_worker_self()->op == FUSE_TMPFILE;
    const uint64_t dir = gfsi_fuse_backend_node(fuse, parent);
    struct gfs_fuse_creation what = {.name = unnamed ? NULL : name,
                                     .mode = mode,
                                     .uid = who->uid,
                                     .gid = who->gid,
                                     .exclusive = unnamed || (fi->flags & O_EXCL) != 0};
    struct gfsi_fuse_writer *w;
    struct gfs_fuse_attr attr;

    if (!unnamed && gfsi_fuse_refuse_name(req, name)) {
        return;
    }
    int rc = create(fuse, dir, &what, fi->flags, &attr, &w);

    if (rc == 0) {
        rc = gfsi_fuse_fill_handle(fuse, attr.node, w, w != NULL ? w->attr.version : 0, fi);
        rc = unnamed ? hide_unnamed(fuse, attr.node, dir, rc) : rc;
    }
    if (rc != 0) {
        gfsi_fuse_reply_error(req, unnamed ? rc : gfsi_fuse_name_error(fuse, parent, name, rc));
        return;
    }
    gfsi_fuse_writer_overlay(&fuse->inodes, &attr);
    if (gfsi_fuse_reply_create(req, &attr, fi, unnamed) != 0) {
        gfsi_fuse_release_writer(fuse, attr.node);
    }
}
