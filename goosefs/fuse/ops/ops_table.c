/* The operations. On a read-only mount, those that would change something are answered here, with EROFS. (With MS_RDONLY
 * the kernel does so itself; this is for a mount that was made writable.)
 *
 * Left out there on purpose: forget (nodes are the masters', so there is nothing to forget), and those
 * that the library answers with ENOSYS, which the kernel remembers: flush and fsync (nothing to
 * write), extended attributes (there are none: EOPNOTSUPP to callers), locks (the kernel keeps them
 * itself). TMPFILE is served as a CREATE (request.c). */
#include "fuse_priv.h"

#include <errno.h>

#define DENY(name, ...)                                                                            \
    static void deny_##name(fuse_req_t req, __VA_ARGS__)                                           \
    {                                                                                              \
        gfsi_fuse_reply_errno(req, EROFS);                                                         \
    }

#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wunused-parameter"
DENY(setattr, fuse_ino_t ino, struct stat *attr, int to_set, struct fuse_file_info *fi)
DENY(mknod, fuse_ino_t parent, const char *name, mode_t mode, dev_t rdev)
DENY(mkdir, fuse_ino_t parent, const char *name, mode_t mode)
DENY(remove, fuse_ino_t parent, const char *name)
DENY(symlink, const char *link, fuse_ino_t parent, const char *name)
DENY(rename, fuse_ino_t parent, const char *name, fuse_ino_t to, const char *to_name,
     unsigned int flags)
DENY(link, fuse_ino_t ino, fuse_ino_t parent, const char *name)
DENY(write, fuse_ino_t ino, const char *buf, size_t size, off_t off, struct fuse_file_info *fi)
DENY(setxattr, fuse_ino_t ino, const char *name, const char *value, size_t size, int flags)
DENY(create, fuse_ino_t parent, const char *name, mode_t mode, struct fuse_file_info *fi)
DENY(fallocate, fuse_ino_t ino, int mode, off_t offset, off_t length, struct fuse_file_info *fi)
#pragma GCC diagnostic pop

const struct fuse_lowlevel_ops gfsi_fuse_ops = {
    .init = gfsi_fuse_op_init,
    .lookup = gfsi_fuse_op_lookup,
    .getattr = gfsi_fuse_op_getattr,
    .access = gfsi_fuse_op_access,
    .statfs = gfsi_fuse_op_statfs,
    .open = gfsi_fuse_op_open,
    .read = gfsi_fuse_op_read,
    .lseek = gfsi_fuse_op_lseek,
    .release = gfsi_fuse_op_release,
    .opendir = gfsi_fuse_op_opendir,
    .readdir = gfsi_fuse_op_readdir,
    .readdirplus = gfsi_fuse_op_readdirplus,
    .releasedir = gfsi_fuse_op_releasedir,
    .readlink = gfsi_fuse_op_readlink,
    .setattr = deny_setattr,
    .mknod = deny_mknod,
    .mkdir = deny_mkdir,
    .unlink = deny_remove,
    .rmdir = deny_remove,
    .symlink = deny_symlink,
    .rename = deny_rename,
    .link = deny_link,
    .write = deny_write,
    .setxattr = deny_setxattr,
    .removexattr = deny_remove,
    .create = deny_create,
    .fallocate = deny_fallocate,
};

const struct fuse_lowlevel_ops gfsi_fuse_write_ops = {
    .init = gfsi_fuse_op_init,
    .lookup = gfsi_fuse_op_lookup,
    .getattr = gfsi_fuse_op_getattr,
    .access = gfsi_fuse_op_access,
    .statfs = gfsi_fuse_op_statfs,
    .open = gfsi_fuse_op_open,
    .read = gfsi_fuse_op_read,
    .lseek = gfsi_fuse_op_lseek,
    .release = gfsi_fuse_op_release,
    .opendir = gfsi_fuse_op_opendir,
    .readdir = gfsi_fuse_op_readdir,
    .readdirplus = gfsi_fuse_op_readdirplus,
    .releasedir = gfsi_fuse_op_releasedir,
    .readlink = gfsi_fuse_op_readlink,
    .forget = gfsi_fuse_op_forget,
    .setattr = gfsi_fuse_op_setattr,
    .mknod = gfsi_fuse_op_mknod,
    .mkdir = gfsi_fuse_op_mkdir,
    .unlink = gfsi_fuse_op_unlink,
    .rmdir = gfsi_fuse_op_rmdir,
    .symlink = gfsi_fuse_op_symlink,
    .rename = gfsi_fuse_op_rename,
    .link = gfsi_fuse_op_link,
    .create = gfsi_fuse_op_create,
    .write = gfsi_fuse_op_write,
    .flush = gfsi_fuse_op_flush,
    .fsync = gfsi_fuse_op_fsync,
    .fsyncdir = gfsi_fuse_op_fsyncdir,
    .fallocate = gfsi_fuse_op_fallocate,
    .setxattr = gfsi_fuse_op_setxattr,
    .getxattr = gfsi_fuse_op_getxattr,
    .listxattr = gfsi_fuse_op_listxattr,
    .removexattr = gfsi_fuse_op_removexattr,
    .getlk = gfsi_fuse_op_getlk,
    .setlk = gfsi_fuse_op_setlk,
    .flock = gfsi_fuse_op_flock,
};
