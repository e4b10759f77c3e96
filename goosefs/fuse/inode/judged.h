/* By which mode, owner and group the kernel judges who may do something: those that it was told last. It may believe
 * them for a while after another machine has changed them. So what it has allowed is compared: by the masters for
 * changes, which get gfs_fuse_attr.rights back, and by this process when a file is opened to be read. If something else
 * holds by now, the answer is ESTALE, and the kernel asks for the attributes and judges again.
 *
 * After that, nothing is compared for a second: the kernel has just been told. So nobody is sent back twice.
 * Thread: any. */
#ifndef GFSI_JUDGED_H
#define GFSI_JUDGED_H

#include "inode/inode.h"

/* The kernel gets these attributes. */
void gfsi_fuse_judged_told(struct gfsi_fuse_inodes *t, const struct gfs_fuse_attr *attr);

/* The `rights` that the kernel was told; 0: nothing is to be compared. */
uint64_t gfsi_fuse_judged_by(struct gfsi_fuse_inodes *t, uint64_t node, int64_t now_ns);

/* Whether what holds now is what the kernel was told, or is not to be compared. */
bool gfsi_fuse_judged_is(struct gfsi_fuse_inodes *t, const struct gfs_fuse_attr *attr,
                         int64_t now_ns);

/* The backend has nothing of this node any more. True when the kernel was told so for the same thread before, and has not
 * found the node by any name since: then the thread is in a directory that was removed. *out has what is left of it. The
 * first time it may have come by a name that leads to something else by now, and the kernel has to look again. */
bool gfsi_fuse_judged_gone(struct gfsi_fuse_inodes *t, uint64_t node, uint32_t thread,
                           struct gfs_fuse_attr *out);

/* The kernel is about to ask again. */
void gfsi_fuse_judged_renew(struct gfsi_fuse_inodes *t, uint64_t node, int64_t now_ns);
#endif
