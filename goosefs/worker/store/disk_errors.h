/* Errors of the kernel's write-out. A page that the disk has refused counts as clean, and once it is evicted, its file has zeros
 * or older bytes there. The kernel tells each open file description once, and forgets the error with the inode.
 *
 * So a read of an extent or a pack polls for an error first, and an object is *unconfirmed* from a fill until the disk has
 * taken it. An unconfirmed object keeps its descriptor. An object with an error leaves, and its bytes are fetched again. */
#ifndef GFSI_WORKER_DISK_ERRORS_H
#define GFSI_WORKER_DISK_ERRORS_H

#include <gfs/base/ticker.h>

#include "store/object.h"

/* Both return 0, or the errno of a failed write-out of any page. The first does not wait for a disk. The second writes the
 * dirty pages out; it makes nothing durable, so it is much cheaper than fdatasync. */
int gfsi_worker_disk_poll(int fd);
int gfsi_worker_disk_await(int fd);

/* ---- extents and packs ---- */

/* Locked. After a fill. At most `open_files` objects are unconfirmed: beyond, the oldest is trusted. */
void gfsi_worker_object_unconfirm(struct gfsi_worker_object *object);
/* Locked. Does nothing to an object that is not unconfirmed. */
void gfsi_worker_object_confirm(struct gfsi_worker_object *object);
/* Not locked; the caller has a pin. False: the disk has refused bytes of its file, and the object is leaving. */
bool gfsi_worker_object_is_intact(struct gfsi_worker_object *object, int fd);
/* The same, after the disk has taken all bytes of the file. */
bool gfsi_worker_object_await(struct gfsi_worker_object *object, int fd);
/* gfsi_worker_object_open for a reader. GFS_EABORTED: the object is not intact. */
int gfsi_worker_object_open_intact(struct gfsi_worker_object *object, struct gfs_err *err);

gfs_tick_fn gfsi_worker_store_confirm_tick;

#endif
