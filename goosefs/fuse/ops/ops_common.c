/* The kernel's numbers and attributes from the backend's, and back. */
#include "fuse_priv.h"

#include <sys/stat.h>

#include <gfs/base/clock.h>

#define BLOCK_SIZE 4096

uint64_t gfsi_fuse_backend_node(const struct gfs_fuse *fuse, fuse_ino_t node)
{
    return node == FUSE_ROOT_ID ? fuse->config.root_ino
                                : gfsi_fuse_dir_nodes_id(&fuse->dir_nodes, node);
}

fuse_ino_t gfsi_fuse_kernel_node(const struct gfs_fuse *fuse, uint64_t node)
{
    return node == fuse->config.root_ino ? FUSE_ROOT_ID : node;
}

double gfsi_fuse_seconds(int64_t ns)
{
    return (double)ns / (double)GFS_NS_PER_S;
}

/* Dates before 1970 have positive nanoseconds, too. */
static struct timespec time_of(int64_t ms, uint32_t ns)
{
    int64_t rest = ms % 1000 < 0 ? ms % 1000 + 1000 : ms % 1000;

    return (struct timespec){.tv_sec = (ms - rest) / 1000, .tv_nsec = rest * GFS_NS_PER_MS + ns};
}

/* Never 0 unless the file is empty: GNU tar would not read it, and miss what a mapping or another machine has just written. */
static blkcnt_t blocks_of(const struct gfs_fuse_attr *attr)
{
    const uint64_t data = attr->size > attr->hole_bytes ? attr->size - attr->hole_bytes : 1;

    return attr->size > 0 ? (blkcnt_t)((data + 511) / 512) : 0;
}

void gfsi_fuse_stat_from_attr(const struct gfs_fuse *fuse, const struct gfs_fuse_attr *attr,
                              struct stat *out)
{
    int64_t ctime_ms = attr->ctime_ms != 0 ? attr->ctime_ms : attr->mtime_ms;
    bool read = attr->atime_ms != 0;

    /* Of a file that is written here, only the size and the date of the last write are the latest. */
    if (attr->open && ctime_ms < attr->mtime_ms && attr->mtime_ms <= gfs_clock_wall_ms()) {
        ctime_ms = attr->mtime_ms;
    }

    *out = (struct stat){
        .st_ino = gfsi_fuse_kernel_node(fuse, attr->ino),
        .st_mode = attr->mode,
        .st_nlink = (S_ISDIR(attr->mode) ? 2 : 1) + attr->links,
        .st_rdev = attr->device,
        .st_uid = attr->uid,
        .st_gid = attr->gid,
        .st_size = (off_t)attr->size,
        .st_blksize = BLOCK_SIZE,
        .st_blocks = blocks_of(attr),
        .st_mtim = time_of(attr->mtime_ms, attr->mtime_ns),
        /* Nobody keeps its nanoseconds. A write sets both dates. */
        .st_ctim = time_of(ctime_ms, ctime_ms == attr->mtime_ms ? attr->mtime_ns : 0),
        .st_atim =
            time_of(read ? attr->atime_ms : attr->mtime_ms, read ? attr->atime_ns : attr->mtime_ns),
    };
}
