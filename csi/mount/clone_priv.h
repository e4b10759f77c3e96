/* A detached copy of a mount that has its flags already. They must be set before the copy is
 * attached: propagation carries a new mount's flags to the host's mount namespace, but no later
 * change of them. Thread: any. */
#ifndef GFSI_CSI_CLONE_PRIV_H
#define GFSI_CSI_CLONE_PRIV_H

#include <gfs/base/err.h>

#include "request/volume_priv.h"

/* Copies the directory `source` (O_PATH) for move_mount(2). The copy is private, and has the
 * source's flags, `flags`, nosuid and nodev. The caller owns *out_fd. */
int gfsi_csi_clone_mount(int source, const struct gfsi_csi_mount_flags *flags, int *out_fd,
                         struct gfs_err *err);

#endif
