/* Binds of pods whose file system has ended: keeper and client of a mount died together, the keeper
 * mounted anew, and what pods were given still shows the old connection (ENOTCONN for ever). Each
 * such target gets a bind of the new mount.
 *
 * The new bind goes over the dead one, not beneath it and the dead one away: a container that asked
 * for HostToContainer has a slave copy of the dead mount, and only what is mounted on that one
 * reaches it. A mount beneath would mend the node's path and no running pod. Binds of earlier
 * repairs in between go first, so no target is ever more than two mounts deep.
 *
 * The new bind arrives in all of these containers with the same flags. So it is read-only if one of
 * them has the dead one read-only.
 *
 * Mounts that no record knows are cleaned up (cleanup.c).
 *
 * One thread, woken by changes of the mount table. It asks nothing of a file system itself (the
 * prober does), locks a target as the operations do, and leaves alone what still answers or hangs. */
#ifndef GFSI_CSI_REPAIR_PRIV_H
#define GFSI_CSI_REPAIR_PRIV_H

#include <gfs/base/metrics.h>

#include "mount/node_priv.h"
#include "watch/receivers_priv.h"
#include "watch/thread_priv.h"

#define GFSI_REPAIR_LOCK_NS (200 * GFS_NS_PER_MS) /* for an operation at the path; then next time */

/* As many connections are asked in one look as a keeper holds mounts; the others next time. */
#define GFSI_REPAIR_CONNECTIONS_MAX 1024

struct gfsi_csi_repair {
    struct gfsi_csi_thread thread;
    struct gfsi_csi_node *node;
    int mountinfo;
    struct gfs_metric *repaired, *dead, *cleaned;
    int64_t cleanup_at; /* the next cleanup of the mount root */

    /* Of one look. */
    const struct gfs_mounttable *table;
    struct gfsi_csi_receivers *receivers; /* read for the first repair that needs them */
    struct {
        unsigned minor;
        int state; /* 0: answers; GFS_EUNAVAIL: has ended; another error: not to be known now */
    } connections[GFSI_REPAIR_CONNECTIONS_MAX];
    size_t n_connections;
    size_t n_repaired, n_left;
    struct gfsi_csi_volume volume, source;
    struct gfsi_csi_use use;
};

/* Looks at once, then at every change. `node` and `metrics` are borrowed and outlive it. */
int gfsi_csi_repair_start(struct gfsi_csi_node *node, struct gfs_metrics *metrics,
                          struct gfsi_csi_repair **out, struct gfs_err *err);

/* Waits for a question under way (node->probe_ns at most). Accepts NULL. */
struct gfsi_csi_repair *gfsi_csi_repair_stop(struct gfsi_csi_repair *repair);

/* Whether the file system on top of `place` is the one with `minor`, and has ended. 0: yes;
 * GFS_ECHANGED: another one, or it answers; else it is not to be known now. Asks each connection
 * once per look. */
int gfsi_csi_repair_check_dead(struct gfsi_csi_repair *r, const struct gfsi_csi_place *place,
                               unsigned minor, struct gfs_err *err);

/* ---- cleanup.c: mounts of ours that no record leads to ----
 *
 * Their file system has ended, and neither the journal nor the keeper nor kubelet knows them. They
 * come from a state directory that was lost, or from a keeper and a client that died while the plugin
 * was away. What is taken down lies at a place only we mount at (kubelet's layout of CSI targets; the
 * runtimes' layout below the mount root), is of the type and source the keeper gives, and is dead.
 * What still answers, hangs, or may belong to others stays. */

/* A target that is the top mount at its path, is in no record, and whose file system is mounted
 * nowhere below the mount root. True: it is gone. */
bool gfsi_csi_cleanup_target(struct gfsi_csi_repair *r, const struct gfs_mount_entry *entry);

/* Every mount below the mount root that no record uses and the keeper does not hold. Returns how
 * many are gone; GFS_EUNAVAIL when the keeper did not say what it holds, to be repeated. */
int gfsi_csi_cleanup_mount_root(struct gfsi_csi_repair *r);
#endif
