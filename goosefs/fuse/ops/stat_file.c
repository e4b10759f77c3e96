/* The file GFSI_STAT_NAME in the root, which no listing shows. Its text is this mount's /metrics,
 * so every user of the mount can read them without a port, a configuration or the keeper's socket
 * (`goosefs fuse stat MOUNTPOINT`). The text is made at each read; one read of GFS_FUSE_MAX_READ
 * bytes returns all of it. The file hides an object of that name in the root. */
#include "fuse_priv.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>

#include <gfs/base/buf.h>

/* Where the kernel skips OPEN, it reads the file through its pages, up to a length that it was told. So each look-up gets
 * a node of its own, whose lowest bits are the length. Empty lines fill what the text leaves of it. */
#define SIZED_NODES (UINT64_C(0xfff) << 52)
#define LENGTH_BITS 20
#define LENGTH_MAX  ((UINT64_C(1) << LENGTH_BITS) - 1)
#define GROWTH      128 /* bytes, between look-up and read */

/* Over all clients of the mount, from the session they share. */
static void print_session(const struct gfs_fuse *fuse, struct gfs_buf *out)
{
    const struct gfs_session *s = fuse->state;

    gfs_buf_printf(out,
                   "goosefs_fuse_mount_restarts_total %u\n"
                   "goosefs_fuse_mount_resent_total %llu\n"
                   "goosefs_fuse_mount_requests_total %llu\n",
                   s != NULL && s->generation > 0 ? s->generation - 1 : 0,
                   s != NULL ? (unsigned long long)s->resent : 0ULL,
                   s != NULL ? (unsigned long long)s->taken : 0ULL);
}

static void print_text(struct gfs_fuse *fuse, struct gfs_buf *text)
{
    gfs_buf_init(text, GFS_FUSE_MAX_READ);
    print_session(fuse, text);
    gfs_metrics_print(fuse->metrics, text);
}

bool gfsi_fuse_stat_is(const struct gfs_fuse *fuse, fuse_ino_t node)
{
    return node == GFSI_STAT_INO || (node >= SIZED_NODES && gfsi_fuse_skips_open(fuse));
}

size_t gfsi_fuse_stat_length(fuse_ino_t node)
{
    return node != GFSI_STAT_INO ? (size_t)(node & LENGTH_MAX) : 0;
}

static fuse_ino_t new_sized_node(struct gfs_fuse *fuse)
{
    /* The kernel counts its requests by two, over all clients. */
    const uint64_t number = atomic_load(&gfsi_fuse_worker_self()->unique) / 2 & INT32_MAX;
    struct gfs_buf text gfs_auto_buf;

    print_text(fuse, &text);
    return SIZED_NODES | number << LENGTH_BITS |
           (text.len + GROWTH < LENGTH_MAX ? text.len + GROWTH : LENGTH_MAX);
}

static void fill_stat(fuse_ino_t node, struct stat *out)
{
    *out = (struct stat){.st_ino = GFSI_STAT_INO,
                         .st_mode = S_IFREG | 0444,
                         .st_nlink = 1,
                         .st_size = (off_t)gfsi_fuse_stat_length(node)};
}

bool gfsi_fuse_stat_lookup(fuse_req_t req, fuse_ino_t parent, const char *name)
{
    struct gfs_fuse *fuse = fuse_req_userdata(req);
    struct fuse_entry_param entry = {.generation = 1};

    if (parent != FUSE_ROOT_ID || strcmp(name, GFSI_STAT_NAME) != 0) {
        return false;
    }
    entry.ino = gfsi_fuse_skips_open(fuse) ? new_sized_node(fuse) : GFSI_STAT_INO;
    fill_stat(entry.ino, &entry.attr);
    fuse_reply_entry(req, &entry);
    return true;
}

bool gfsi_fuse_stat_getattr(fuse_req_t req, fuse_ino_t node)
{
    struct stat st;

    if (!gfsi_fuse_stat_is(fuse_req_userdata(req), node)) {
        return false;
    }
    fill_stat(node, &st);
    fuse_reply_attr(req, &st, 0);
    return true;
}

bool gfsi_fuse_stat_open(fuse_req_t req, fuse_ino_t node, struct fuse_file_info *fi)
{
    if (node != GFSI_STAT_INO) {
        return false;
    }
    if ((fi->flags & O_ACCMODE) != O_RDONLY) {
        gfsi_fuse_reply_errno(req, EROFS);
        return true;
    }
    fi->fh = 0;
    fi->direct_io = 1; /* its size is not known before it is read */
    fuse_reply_open(req, fi);
    return true;
}

static void reply_text(struct gfs_fuse *fuse, fuse_req_t req, size_t length, size_t size, size_t at)
{
    struct gfs_buf text gfs_auto_buf;

    print_text(fuse, &text);
    while (text.error == 0 && text.len < length) {
        gfs_buf_printf(&text, "\n");
    }
    if (text.error != 0) {
        gfsi_fuse_reply_errno(req, ENOMEM);
        return;
    }
    at = at < text.len ? at : text.len;
    size = size < text.len - at ? size : text.len - at;
    fuse_reply_buf(req, text.data + at, size);
}

bool gfsi_fuse_stat_read(struct gfs_fuse *fuse, fuse_req_t req, fuse_ino_t node, size_t size,
                         off_t off)
{
    if (!gfsi_fuse_stat_is(fuse, node)) {
        return false;
    }
    reply_text(fuse, req, gfsi_fuse_stat_length(node), size, (size_t)off);
    return true;
}

bool gfsi_fuse_stat_release(fuse_req_t req, fuse_ino_t node)
{
    if (node != GFSI_STAT_INO) {
        return false;
    }
    gfsi_fuse_reply_errno(req, 0);
    return true;
}
