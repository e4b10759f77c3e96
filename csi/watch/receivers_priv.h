/* The mounts, in all mount namespaces of the node, that receive what is mounted on a target.
 *
 * Kubelet tells no plugin about `readOnly` of a volumeMount: the container runtime sets the flag on
 * the container's bind. A mount that propagates to that bind keeps its own flags, so a repair has to
 * find the flag in the containers' mount tables. */
#ifndef GFSI_CSI_RECEIVERS_PRIV_H
#define GFSI_CSI_RECEIVERS_PRIV_H

#include <gfs/base/err.h>
#include <gfs/mounter/mounttable.h>

#define GFSI_RECEIVERS_MAX 262144 /* FUSE mounts, and mount tables; then GFS_EBUSY */

struct gfsi_csi_receivers;

/* Reads the mount tables of the processes below `proc_root`. Asks no FUSE file system. */
int gfsi_csi_receivers_read(const char *proc_root, struct gfsi_csi_receivers **out,
                            struct gfs_err *err);
struct gfsi_csi_receivers *gfsi_csi_receivers_free(struct gfsi_csi_receivers *receivers);

/* Whether a mount on `target` would reach a container that has it read-only. */
bool gfsi_csi_receivers_any_read_only(struct gfsi_csi_receivers *receivers,
                                      const struct gfs_mount_entry *target);
#endif
