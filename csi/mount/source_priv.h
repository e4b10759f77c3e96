/* Which FUSE mount a target shows.
 *
 * Container runtimes set and clear the flag "ro" of a bind as they like, so a volume that must not
 * be written needs a file system that is read-only itself. A dataset therefore has up to two mounts
 * on a node. The first one is at fluid_path, and is writable if the volume that needed it is. The
 * second one is beside it and of the other kind; it is made on demand, and goes with the first. The
 * mount table tells which is which, and no record does. */
#ifndef GFSI_CSI_SOURCE_PRIV_H
#define GFSI_CSI_SOURCE_PRIV_H

#include "mount/node_priv.h"

#define GFSI_SECOND_SUFFIX ".second" /* behind the first mount's path, and behind its keeper id */

/* `volume` with the path of its second mount as fluid_path. False: that path would be too long. */
bool gfsi_csi_source_second(const struct gfsi_csi_volume *volume, struct gfsi_csi_volume *out);

/* The entry of the volume's second mount; NULL if there is none. */
const struct gfs_mount_entry *gfsi_csi_source_find_second(const struct gfs_mounttable *table,
                                                          const struct gfsi_csi_volume *volume);

/* The request's volume, with the path and the kind (`writable`) of the mount that its target is to
 * show. Makes the second mount if the first one is of the wrong kind. */
int gfsi_csi_source_ensure(struct gfsi_csi_node *node, const struct gfsi_csi_request *request,
                           int64_t deadline, struct gfsi_csi_volume *out, struct gfs_err *err);
#endif
