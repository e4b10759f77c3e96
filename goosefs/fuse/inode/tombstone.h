/* Nodes that have lost their last name on this mount, until the kernel forgets them.
 *
 * The kernel holds no lock between finding a node and using it, so an OPEN or GETATTR can arrive after the UNLINK or RENAME that
 * removed its node. After ESTALE the kernel repeats the path once, and that second attempt must not fail:
 *
 * - A tombstone answers GETATTR and READLINK.
 * - Any other request that finds the node gone marks its name as contended, for a second.
 * - A file of a contended name, or with an OPEN in progress, is *spared*: it gets a hidden name as open files do, until FORGET.
 *
 * Callers are not told apart, because all pods have process id 0. A tombstone is lost with its process or its idle record; the
 * masters then remove a spared file after their timeout (removed.h). Thread: any. */
#ifndef GFSI_FUSE_TOMBSTONE_H
#define GFSI_FUSE_TOMBSTONE_H

#include "inode/inode.h"

/* Before the node's last name goes. `link`: the target of a symbolic link, else "". GFS_ENOMEM. */
int gfsi_fuse_tombstone_add(struct gfsi_fuse_inodes *t, uint64_t dir, const char *name,
                            const struct gfs_fuse_attr *attr, const char *link);
/* The name has stayed, or the kernel has forgotten the node. Returns the directory of a spared file; else 0. */
uint64_t gfsi_fuse_tombstone_drop(struct gfsi_fuse_inodes *t, uint64_t node);

/* Around the backend's deletion of a file, of which the caller has `handles` open. False: the file is in use or is spared, and
 * nothing has begun. *out_ticket is for the end. */
bool gfsi_fuse_tombstone_begin_delete(struct gfsi_fuse_inodes *t, uint64_t node, uint32_t handles,
                                      size_t *out_ticket);
void gfsi_fuse_tombstone_end_delete(struct gfsi_fuse_inodes *t, size_t ticket);

/* Around an OPEN; the end precedes its reply. GFS_ESTALE or GFS_ENOMEM: nothing has begun. */
int gfsi_fuse_tombstone_begin_open(struct gfsi_fuse_inodes *t, uint64_t node);
void gfsi_fuse_tombstone_end_open(struct gfsi_fuse_inodes *t, uint64_t node);

/* Before ESTALE is answered. Waits for deletions under the node's name. False: the node has no tombstone. */
bool gfsi_fuse_tombstone_contend(struct gfsi_fuse_inodes *t, uint64_t node);

/* False: the node has no tombstone. */
bool gfsi_fuse_tombstone_attr(struct gfsi_fuse_inodes *t, uint64_t node, struct gfs_fuse_attr *out);
bool gfsi_fuse_tombstone_link(struct gfsi_fuse_inodes *t, uint64_t node, char *out, size_t size);

#endif
