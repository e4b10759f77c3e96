/* Directories. */
#include "fuse_priv.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>

#include <gfs/base/clock.h>
#include <gfs/base/name.h>

/* The kernel gets no attributes from a window that is older: it would believe them anew, also a mode that has changed. */
#define FRESH_NS GFS_NS_PER_S

void gfsi_fuse_op_opendir(fuse_req_t req, fuse_ino_t node, struct fuse_file_info *fi)
{
    struct gfs_fuse *fuse = fuse_req_userdata(req);
    uint64_t ino = gfsi_fuse_backend_node(fuse, node);
    struct gfs_fuse_attr gone;
    uint64_t id;
    int rc = gfsi_fuse_dir_open(&fuse->dirs, ino, fuse_req_ctx(req)->uid, &id);

    /* Another directory may have the name by now. When it is opened, the kernel takes ESTALE for a reason to look
     * the name up again; when it is read, applications get the error. The root is always the same. */
    if (rc == 0 && node != FUSE_ROOT_ID && gfsi_fuse_dir_look(&fuse->dirs, id, ino) == GFS_ESTALE &&
        !gfsi_fuse_is_in_removed(fuse, ino, &gone)) {
        gfsi_fuse_dir_release(&fuse->dirs, id);
        rc = GFS_ESTALE;
    }
    if (rc != 0) {
        gfsi_fuse_reply_error(req, rc);
    } else {
        fi->fh = id;
        if (fuse_reply_open(req, fi) != 0) {
            gfsi_fuse_dir_release(&fuse->dirs, id);
        }
    }
}

void gfsi_fuse_op_releasedir(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi)
{
    struct gfs_fuse *fuse = fuse_req_userdata(req);

    (void)ino;
    gfsi_fuse_dir_release(&fuse->dirs, fi->fh);
    gfsi_fuse_reply_errno(req, 0);
}

struct filler {
    struct gfs_fuse *fuse;
    fuse_req_t req;
    fuse_ino_t node;
    fuse_ino_t ino; /* as others see it */
    bool plus;
    int64_t now;
    char *buf;
    size_t size;
    size_t used;
    uint64_t next; /* the position behind the last entry */
};

/* Another machine may have changed the file since the listing. The kernel applies a length whatever its timeout, and would cut
 * off an open file's mappings and dirty pages. */
static bool may_know_later(struct gfsi_fuse_inodes *inodes, const struct gfs_fuse_attr *attr)
{
    if (inodes->writing == NULL) {
        return attr->open; /* only then does a node's length change */
    }
    return S_ISREG(attr->mode) && attr->node != 0 &&
           (gfsi_fuse_mode_is_open(inodes, attr->node) ||
            gfsi_fuse_pages_is_told_later(inodes, attr->node, attr->version));
}

/* The kernel takes an entry for newer than every change before its request. It would link the old name of a renamed file again. */
static bool is_current(const struct filler *f, const struct gfsi_fuse_dir_entry *listed)
{
    const struct gfs_fuse_backend *b = &f->fuse->config.backend;
    const struct gfs_fuse_write_ops *writing = b->ops->writing;

    return f->now - listed->listed_ns < FRESH_NS &&
           !may_know_later(&f->fuse->inodes, &listed->attr) &&
           (writing == NULL || writing->changed_since == NULL ||
            !writing->changed_since(b->ctx, listed->attr.node, listed->asked_ns));
}

/* False when it does not fit any more. `next` is the position behind the entry. */
static bool add_entry(struct filler *f, const char *name, const struct gfsi_fuse_dir_entry *listed,
                      uint64_t next)
{
    char *at = f->buf + f->used;
    size_t left = f->size - f->used;
    struct fuse_entry_param entry = {.ino = 0};
    const size_t need = f->plus ? fuse_add_direntry_plus(f->req, NULL, 0, name, NULL, 0)
                                : fuse_add_direntry(f->req, NULL, 0, name, NULL, 0);

    if (need > left) {
        return false;
    }
    if (listed != NULL) {
        struct gfs_fuse_attr now = listed->attr;

        /* The overlay notes that the kernel has got these attributes. */
        if (f->plus && is_current(f, listed)) {
            gfsi_fuse_writer_overlay(&f->fuse->inodes, &now);
            gfsi_fuse_entry_from_attr(f->fuse, &now, &entry);
            if (S_ISDIR(now.mode) && now.node != 0) {
                gfsi_fuse_entry_set_node(
                    f->fuse, &entry,
                    gfsi_fuse_dir_nodes_listed(&f->fuse->dir_nodes, f->node, name, now.node));
            }
        } else {
            gfsi_fuse_stat_from_attr(f->fuse, &now, &entry.attr);
        }
    } else {
        /* "." and "..": entries without a look-up, which node 0 says to the kernel. */
        entry = (struct fuse_entry_param){.attr = {.st_ino = f->ino, .st_mode = S_IFDIR}};
    }
    f->used += f->plus ? fuse_add_direntry_plus(f->req, at, left, name, &entry, (off_t)next)
                       : fuse_add_direntry(f->req, at, left, name, &entry.attr, (off_t)next);
    f->next = next;
    return true;
}

static int fill(struct filler *f, struct gfsi_fuse_dir *dir, uint64_t position)
{
    static const char *const dots[GFSI_DIR_FIRST] = {".", ".."};
    struct gfsi_fuse_dir_entry entry;
    int rc;

    for (; position < GFSI_DIR_FIRST; position++) {
        if (!add_entry(f, dots[position], NULL, position + 1)) {
            return 0;
        }
    }
    for (;; position++) {
        rc = gfsi_fuse_dir_at(&f->fuse->dirs, dir, position, &entry);
        if (rc <= 0) {
            /* Entries read before the error are returned; the next call returns the error. */
            return f->used > 0 ? 0 : rc;
        }
        if (!gfs_name_is_hidden(entry.name) && !add_entry(f, entry.name, &entry, position + 1)) {
            return 0;
        }
        /* The kernel drops what does not fit the program's buffer, and asks for it again. So the window must not move on yet. */
        if (entry.ends_window && f->next > GFSI_DIR_FIRST) {
            return 0;
        }
    }
}

/* The kernel repeats no read of a directory, so the first answer has to be final. */
static bool is_removed(struct gfs_fuse *fuse, uint64_t ino)
{
    const struct gfs_fuse_backend *b = &fuse->config.backend;
    struct gfs_fuse_attr attr;

    return gfsi_fuse_is_in_removed(fuse, ino, &attr) ||
           (b->ops->writing != NULL && b->ops->getattr(b->ctx, ino, &attr) == GFS_ESTALE);
}

static void read_directory(struct filler *f, uint64_t position, uint64_t id)
{
    const unsigned forgets = atomic_load(&f->fuse->forgets);
    uint64_t ino = gfsi_fuse_backend_node(f->fuse, f->node);
    struct gfsi_fuse_dir *dir;
    int rc = GFS_ENOMEM;

    f->now = gfs_clock_mono();
    f->ino = gfsi_fuse_kernel_node(f->fuse, ino);
    f->buf = f->size <= GFS_FUSE_MAX_READ ? malloc(f->size) : NULL;
    if (f->buf != NULL) {
        rc = gfsi_fuse_dir_begin(&f->fuse->dirs, id, ino, &dir);
    }
    if (rc == 0) {
        if (position == 0) {
            gfsi_fuse_dir_rewind(&f->fuse->dirs, dir);
        }
        rc = fill(f, dir, position);
        if (rc == 0) {
            gfsi_fuse_dir_note(&f->fuse->dirs, dir, position, f->next);
        }
        gfsi_fuse_dir_done(&f->fuse->dirs, dir);
    }
    /* A removed directory has nothing in it. readdir(3) takes ENOENT for its end, as on local disks. */
    if (rc == GFS_ESTALE && is_removed(f->fuse, ino)) {
        rc = GFS_ENOENT;
    }
    if (rc != 0) {
        gfsi_fuse_reply_error(f->req, rc);
    } else {
        gfsi_fuse_answer_is(0, f->used, NULL);
        if (f->plus) {
            gfsi_fuse_reply_entries(f->req, f->buf, f->used, forgets);
        } else {
            fuse_reply_buf(f->req, f->buf, f->used);
        }
    }
    free(f->buf);
}

void gfsi_fuse_op_readdir(fuse_req_t req, fuse_ino_t node, size_t size, off_t off,
                          struct fuse_file_info *fi)
{
    struct filler f = {.fuse = fuse_req_userdata(req), .req = req, .node = node, .size = size};

    read_directory(&f, (uint64_t)off, fi->fh);
}

void gfsi_fuse_op_readdirplus(fuse_req_t req, fuse_ino_t node, size_t size, off_t off,
                              struct fuse_file_info *fi)
{
    struct filler f = {
        .fuse = fuse_req_userdata(req), .req = req, .node = node, .plus = true, .size = size};

    read_directory(&f, (uint64_t)off, fi->fh);
}
