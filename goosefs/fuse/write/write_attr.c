/* Attributes of files that are written here. */
#include "write/writer.h"

#include <sys/stat.h>

#include <gfs/base/auto.h>

#include "write/write_buffer.h"
#include "write/write_steps.h"

/* Size, date and version, for an answer to the kernel. */
static void tell(struct gfsi_fuse_inodes *t, struct gfsi_fuse_writer *w, struct gfs_fuse_attr *out)
{
    gfsi_fuse_writer_stat(t, w, out);
    out->open = true;
    gfsi_fuse_pages_length(t, w->node, 0, out->size);
    gfsi_fuse_pages_told(t, w->node, out->version);
    gfsi_fuse_writer_put(t, w);
}

/* With the masters' earlier length, the kernel would cut mappings off, and seek to a wrong end. */
static bool attr_at_timeout(struct gfsi_fuse_inodes *t, uint64_t node, struct gfs_fuse_attr *out)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);
    const struct gfsi_fuse_writer *w = gfsi_fuse_writer_find(t, node);

    if (w == NULL || !w->timed_out) {
        return false;
    }
    *out = w->attr;
    return true;
}

void gfsi_fuse_writer_changed(struct gfsi_fuse_inodes *t, struct gfsi_fuse_writer *w,
                              const struct gfs_fuse_attr *attr)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);

    w->attr.mode = attr->mode;
    w->attr.uid = attr->uid;
    w->attr.gid = attr->gid;
    w->attr.rights = attr->rights;
    w->attr.links = attr->links;
    w->attr.ctime_ms = attr->ctime_ms;
    w->attr.atime_ms = attr->atime_ms;
    w->attr.atime_ns = attr->atime_ns;
}

bool gfsi_fuse_writer_attr(struct gfsi_fuse_inodes *t, uint64_t node, struct gfs_fuse_attr *out)
{
    struct gfsi_fuse_writer *w = gfsi_fuse_writer_get(t, node);

    if (w == NULL) {
        return t->writing != NULL && attr_at_timeout(t, node, out);
    }
    pthread_mutex_lock(&t->mutex);
    *out = w->attr;
    pthread_mutex_unlock(&t->mutex);
    tell(t, w, out);
    return true;
}

/* While a takeover fails, the masters' length may lack bytes that the predecessor has acknowledged. */
static void add_inherited_bytes(struct gfsi_fuse_inodes *t, struct gfs_fuse_attr *attr)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);
    const struct gfsi_fuse_writer *w = gfsi_fuse_writer_find(t, attr->node);

    if (w != NULL && gfsi_fuse_writer_inherits_changes(w) && w->acked->version == attr->version) {
        const uint64_t acked = w->acked->length;
        /* A buffer behind that length was cut off by a truncation. */
        const bool extends = w->buffered_end > acked && w->buffer->offset <= acked;
        const uint64_t end = extends ? w->buffered_end : acked;

        attr->size = end > attr->size ? end : attr->size;
    }
}

void gfsi_fuse_writer_told(struct gfsi_fuse_inodes *t, struct gfs_fuse_attr *attr)
{
    if (t->writing != NULL && S_ISREG(attr->mode)) {
        if (attr->open) {
            add_inherited_bytes(t, attr);
        }
        gfsi_fuse_file_seen(t, attr->node, attr->version);
        /* Its writer may change bytes that are read from now on, still as this version. */
        if (gfsi_fuse_pages_length(t, attr->node, attr->version, attr->size) && attr->open) {
            gfsi_fuse_pages_refused(t, attr->node);
        }
        /* Whoever writes it may make it longer, still as this version. If that is this machine, what was told holds. */
        if (!attr->open) {
            gfsi_fuse_pages_told(t, attr->node, attr->version);
        }
    }
}

void gfsi_fuse_writer_overlay(struct gfsi_fuse_inodes *t, struct gfs_fuse_attr *attr)
{
    if (t->writing == NULL || !S_ISREG(attr->mode) || attr->node == 0) {
        return;
    }
    struct gfsi_fuse_writer *w = gfsi_fuse_writer_get(t, attr->node);

    if (w != NULL) {
        tell(t, w, attr);
        return;
    }
    struct gfs_fuse_attr now;

    if (attr->open && attr_at_timeout(t, attr->node, &now)) {
        attr->size = now.size;
        return;
    }
    /* Its writer may have been here, and ended after the backend's answer. The next one says how long the file is
     * now. */
    if (attr->open && t->backend->ops->getattr(t->backend->ctx, attr->node, &now) == 0) {
        *attr = now;
    }
    gfsi_fuse_writer_told(t, attr);
}

uint64_t gfsi_fuse_writer_size_before(struct gfsi_fuse_inodes *t, uint64_t node)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&t->mutex);
    const struct gfsi_fuse_inode *inode = gfsi_fuse_inode_find(t, node);
    const struct gfsi_fuse_writer *w = inode != NULL ? inode->writer : NULL;
    const bool written = w != NULL && (w->writer != NULL || w->inherited);

    return inode != NULL && !written ? inode->pages_length : UINT64_MAX;
}
