/* Which version of a file the kernel's pages are of, on mounts that can be written. There a file keeps its node, so
 * open(2) compares: pages of another version are dropped. What was written here goes on with the pages that there are.
 *
 * Pages whose version is unknown are dropped, too. Of which version the kernel knows the length is in the session memfd, for a
 * successor. Thread: any. */
#ifndef GFSI_FUSE_PAGES_H
#define GFSI_FUSE_PAGES_H

#include "inode/inode.h"

/* Whether the pages are of this version, or of a later one. From now on they are. 0: one that can't be told from
 * others. */
bool gfsi_fuse_pages_are(struct gfsi_fuse_inodes *t, uint64_t node, uint64_t version);

/* The same for the open of a handle: whether it keeps the pages. The kernel drops pages after it has got the answer to an open,
 * and other opens go on meanwhile. So these drop them too, until one of their handles is used. */
bool gfsi_fuse_pages_keep(struct gfsi_fuse_inodes *t, uint64_t node, uint64_t version,
                          uint64_t serial);
/* The same for a file that another machine writes. The handle's read(2) uses no pages, but its splice(2) does since Linux 6.5.
 * They stay only if the file is open for writing here too: see gfsi_fuse_keeps_pages(). */
bool gfsi_fuse_pages_keep_unread(struct gfsi_fuse_inodes *t, const struct gfs_fuse_attr *attr);
/* For a change up to `end`: the offset from which the caller must drop the pages, or `end`. The kernel's last page has zeros in
 * place of another node's append, and a change that passes the kernel's size uncovers those zeros. */
uint64_t gfsi_fuse_pages_take_gap(struct gfsi_fuse_inodes *t, uint64_t node, uint64_t end);
/* The same for a WRITE at `offset`. One of the opens above may also have dropped its pages before the kernel sent the WRITE, and a
 * READ may then have cached the old bytes again. */
uint64_t gfsi_fuse_pages_take_suspect(struct gfsi_fuse_inodes *t, uint64_t node, uint64_t offset,
                                      uint64_t end);
/* A READ or RELEASE of the handle has come. */
void gfsi_fuse_pages_used(struct gfsi_fuse_inodes *t, uint64_t node, uint64_t serial);

/* A write that fills only part of an uncached page leaves the page in the kernel's cache, but invalid. Readahead skips it, and
 * it costs a READ of its own later. This counts such pages. */
void gfsi_fuse_pages_written(struct gfsi_fuse_inodes *t, uint64_t node, uint64_t offset,
                             size_t size);
/* Whether they are so many that an open had better drop all pages; the count then begins anew. Never beside a write handle. */
bool gfsi_fuse_pages_take_partial(struct gfsi_fuse_inodes *t, uint64_t node);

/* The version that the pages are of. Reads that fill more of them may answer from no later one. 0: any may do. */
uint64_t gfsi_fuse_pages_version(struct gfsi_fuse_inodes *t, uint64_t node);
/* The same for a handle that writes, which must be able to read what it has written into a later version. */
uint64_t gfsi_fuse_pages_version_for_writers(struct gfsi_fuse_inodes *t, uint64_t node);

/* Whether `version` is later than that of the pages. Then *out is the length that the kernel was told with these. */
bool gfsi_fuse_pages_former(struct gfsi_fuse_inodes *t, uint64_t node, uint64_t version,
                            uint64_t *out);

/* The kernel gets this length, with this version. If it had another one it drops all pages, so those that follow are of
 * this version. The kernel lets other opens pass while it does so, and therefore the next open drops them, too.
 * `version` 0: of a writer here, so the kernel had that length already. True: the pages have got this version. */
bool gfsi_fuse_pages_length(struct gfsi_fuse_inodes *t, uint64_t node, uint64_t version,
                            uint64_t length);

/* The length that the kernel has, if that is known. An earlier one would cut its pages off. Also on read-only mounts. */
void gfsi_fuse_pages_last_length(struct gfsi_fuse_inodes *t, uint64_t node, uint64_t *inout);

/* The kernel has got attributes of this version. It appends where it believes the end to be, and does not ask. */
void gfsi_fuse_pages_told(struct gfsi_fuse_inodes *t, uint64_t node, uint64_t version);
bool gfsi_fuse_pages_is_told(struct gfsi_fuse_inodes *t, uint64_t node, uint64_t version);
/* ... of a later one. Another node may have taken the place that says so. */
bool gfsi_fuse_pages_is_told_later(struct gfsi_fuse_inodes *t, uint64_t node, uint64_t version);

/* Pages may differ from the file, whatever its version: the next cluster lock drops them. */
uint32_t gfsi_fuse_pages_distrust(struct gfsi_fuse_inodes *t, uint64_t node);
/* For cluster locks: the kernel has finished dropping all pages and has the length of `version`, which has no writer.
 * Until the file has another version, no page can be stale. 0 matches nothing.
 * `epoch` is from gfsi_fuse_pages_distrust() before the drop; if either call came in between, the refresh does not count. */
void gfsi_fuse_pages_refreshed(struct gfsi_fuse_inodes *t, uint64_t node, uint32_t epoch,
                               uint64_t version);
bool gfsi_fuse_pages_is_refreshed(struct gfsi_fuse_inodes *t, uint64_t node, uint64_t version);

/* With the lock: the file was just created here, so the kernel has no pages. */
void gfsi_fuse_pages_created(struct gfsi_fuse_inodes *t, struct gfsi_fuse_inode *inode,
                             uint64_t version);
/* With the lock: a writer begins `to` with the bytes of `from`. Open readers go on in `to` if `from` is the pages' version
 * or an edit of it; after an edit the next open drops the pages. To drop them at once would wait for page locks, and a client
 * that is killed then can't exit. */
void gfsi_fuse_pages_go_on(struct gfsi_fuse_inodes *t, struct gfsi_fuse_inode *inode,
                           const struct gfs_fuse_attr *from, uint64_t to);
/* The pages may have bytes that the file has not, as after a failed write: the next open or lock drops them. */
void gfsi_fuse_pages_refused(struct gfsi_fuse_inodes *t, uint64_t node);

/* For an open on a read-only mount, where a node is one version: whether its pages are current. A version's bytes change until
 * its writer ends, so the first open after that drops them, too. */
bool gfsi_fuse_pages_are_final(struct gfsi_fuse_inodes *t, const struct gfs_fuse_attr *attr);
/* Whether such an open would drop them. */
bool gfsi_fuse_pages_are_stale(struct gfsi_fuse_inodes *t, uint64_t node);
/* The kernel has dropped them after the writer's end. */
void gfsi_fuse_pages_dropped(struct gfsi_fuse_inodes *t, uint64_t node);

#endif
