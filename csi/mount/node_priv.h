/* The four operations on mounts. Each is called by the engine's workers, one at a time per volume,
 * and leaves nothing behind when it fails: for kubelet almost every error is final, and it undoes
 * nothing after a final error. */
#ifndef GFSI_CSI_NODE_PRIV_H
#define GFSI_CSI_NODE_PRIV_H

#include <stdint.h>

#include <gfs/csi/labeler.h>

#include "mount/journal_priv.h"
#include "mount/keeper_priv.h"
#include "mount/lock_priv.h"
#include "mount/mounts_priv.h"
#include "probe/prober_priv.h"
#include "request/request_priv.h"

/* Everything an operation needs; all borrowed but `locks`. Tests fill it with stand-ins. */
struct gfsi_csi_node {
    struct gfsi_csi_request_rules rules;
    const char *state_dir;
    const char *proc_root; /* shows the processes of all containers */
    const char *fuse_program;
    const char *fuse_log_dir; /* "" */
    enum gfs_csi_launch_mode launch_mode;
    int64_t probe_ns;  /* time a mount has to answer a health question */
    int64_t wait_ns;   /* time a publish waits for a mount that a pod makes */
    unsigned wait_max; /* how many may wait so */
    struct gfsi_csi_mounts mounts;
    struct gfsi_csi_keeper keeper;
    const struct gfs_csi_node_labeler *labeler; /* NULL: none */
    struct gfs_csi_prober *prober;
    struct gfsi_csi_journal *journal;
    struct gfsi_csi_locks locks;
};

/* gfsi_csi_engine_run. `user` is the struct gfsi_csi_node. */
int gfsi_csi_node_run(void *user, const struct gfsi_csi_request *request, int64_t deadline,
                      struct gfs_err *err);

int gfsi_csi_node_stage(struct gfsi_csi_node *node, const struct gfsi_csi_request *request,
                        int64_t deadline, struct gfs_err *err);
int gfsi_csi_node_unstage(struct gfsi_csi_node *node, const struct gfsi_csi_request *request,
                          int64_t deadline, struct gfs_err *err);
int gfsi_csi_node_publish(struct gfsi_csi_node *node, const struct gfsi_csi_request *request,
                          int64_t deadline, struct gfs_err *err);
int gfsi_csi_node_unpublish(struct gfsi_csi_node *node, const struct gfsi_csi_request *request,
                            int64_t deadline, struct gfs_err *err);

/* At start: targets that are not mounted any more are forgotten. */
int gfsi_csi_node_reconcile(struct gfsi_csi_node *node, struct gfs_err *err);

/* ---- mounts.c ---- */

/* Unmounts the whole stack at `place`, lazily when it stays busy, and verifies. */
int gfsi_csi_node_unmount_all(struct gfsi_csi_node *node, const struct gfsi_csi_place *place,
                              const char *path, struct gfs_err *err);
/* Its top one only. */
int gfsi_csi_node_unmount_top(struct gfsi_csi_node *node, const struct gfsi_csi_place *place,
                              const char *path, struct gfs_err *err);

/* ---- the FUSE mount at fluid_path (fuse_mount.c); these lock its path as they need to ---- */

/* Makes sure there is a living mount of the right type; where this machine's keeper is in charge,
 * mounts. Elsewhere waits for it until `deadline` when `wait`, else is content without.
 * *out_made (may be NULL): this call mounted. */
int gfsi_csi_fuse_ensure(struct gfsi_csi_node *node, const struct gfsi_csi_volume *volume,
                         bool wait, int64_t deadline, bool *out_made, struct gfs_err *err);

/* Unmounts what the keeper mounted, also the second mount, and takes the node's label away. Does nothing when another
 * volume uses the mount; GFS_EPRECONDITION when another mount does. */
int gfsi_csi_fuse_cleanup(struct gfsi_csi_node *node, const struct gfsi_csi_volume *volume,
                          int64_t deadline, struct gfs_err *err);

/* The key of a mount at the keeper: "NS.NAME" from Fluid's layout of fluid_path, or a digest of it.
 */
void gfsi_csi_fuse_keeper_id(const char *mount_root, const char *fluid_path,
                             char out[GFS_KEEPER_ID_MAX + 1]);

/* What a bind of the volume shows: the root of the mount at fluid_path, or its sub path. O_PATH. */
int gfsi_csi_fuse_open(struct gfsi_csi_node *node, const struct gfsi_csi_volume *volume,
                       int64_t deadline, int *out_fd, struct gfs_err *err);
#endif
