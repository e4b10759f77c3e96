/* By which node the kernel knows a directory, on mounts that can be written.
 *
 * The kernel has a directory at one place only. If a look-up finds it at another one, because another machine has moved
 * it, the kernel moves what it has. For that it needs the lock of all renames between directories, does not wait for it,
 * and fails with ESTALE if somebody has it: for as long as the masters work at any such rename here, and always where
 * the look-up belongs to one (__d_unalias in the kernel's fs/dcache.c). So a directory that another machine has moved
 * gets another node, of which the kernel has nothing that it could move. All nodes of a directory lead to the masters'
 * number of it: who is in it goes on.
 *
 * To drop the old name instead (FUSE_NOTIFY_INVAL_ENTRY) takes the lock of its directory. Whoever has that may wait for
 * this process, which could then not even be killed, so no successor would answer him.
 *
 * The kernel applies a change only to the node that the change goes through. So only the latest node has names and attributes
 * cached, and only until a former one is used for a change.
 *
 * Places and nodes are in the session memfd, for 16,384 directories. What was forgotten, the kernel tries to move.
 * Thread: any. */
#ifndef GFSI_DIR_NODES_H
#define GFSI_DIR_NODES_H

#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>

#include <gfs/mounter/session.h>

struct gfsi_fuse_dir_nodes {
    pthread_mutex_t mutex;
    struct gfs_session_dir_nodes
        *kept; /* in the memfd or owned; NULL: each directory has one node */
    struct gfs_session_dir_nodes *owned;
    struct gfsi_fuse_dir_use *uses; /* of the entries */
    uint32_t *first;                /* by place: an entry's index + 1; 0: none */
    uint64_t count;                 /* uses of all entries */
    uint64_t moves;                 /* renames on this machine */
    int64_t name_ns;                /* the longest time for which the kernel keeps a name */
};

int gfsi_fuse_dir_nodes_init(struct gfsi_fuse_dir_nodes *t);
void gfsi_fuse_dir_nodes_fini(struct gfsi_fuse_dir_nodes *t);
/* Goes on with what a predecessor knew. NULL: the keeper has no room for it. Before any other use. */
void gfsi_fuse_dir_nodes_adopt(struct gfsi_fuse_dir_nodes *t, struct gfs_session_dir_nodes *kept);

/* The masters' number of what the kernel knows by this node. */
uint64_t gfsi_fuse_dir_nodes_id(const struct gfsi_fuse_dir_nodes *t, uint64_t node);

/* The kernel's latest node of this directory. */
uint64_t gfsi_fuse_dir_nodes_of(struct gfsi_fuse_dir_nodes *t, uint64_t id);

/* Whether the kernel may cache the attributes of a directory's node, and with `name_ns` a name in it for so long. */
bool gfsi_fuse_dir_nodes_may_cache(struct gfsi_fuse_dir_nodes *t, uint64_t node, int64_t name_ns);
/* Before a change through a node, which has to wait until *out_after (monotonic ns). True: the latest node is another one,
 * whose attributes the caller drops. */
bool gfsi_fuse_dir_nodes_change(struct gfsi_fuse_dir_nodes *t, uint64_t node, int64_t *out_after);

/* How many renames there were. To be asked before a name is looked up. */
uint64_t gfsi_fuse_dir_nodes_moves(const struct gfsi_fuse_dir_nodes *t);

/* A name was looked up, and is that of this directory: the node for the kernel. `parent` is the kernel's. `moves`: a rename
 * that came later has moved it here, so the answer says nothing about where it is. *out_former: the node that was the latest
 * until now, whose attributes the caller drops; else 0. */
uint64_t gfsi_fuse_dir_nodes_found(struct gfsi_fuse_dir_nodes *t, uint64_t parent, const char *name,
                                   uint64_t id, uint64_t moves, uint64_t *out_former);

/* The same for a listing, which may be old. 0: the kernel has to look the name up. */
uint64_t gfsi_fuse_dir_nodes_listed(struct gfsi_fuse_dir_nodes *t, uint64_t parent,
                                    const char *name, uint64_t id);

/* A rename on this machine begins: the directory of that name, or 0. Until it ends, the directory keeps its node. */
uint64_t gfsi_fuse_dir_nodes_leave(struct gfsi_fuse_dir_nodes *t, uint64_t parent,
                                   const char *name);
/* ... and ends. `name` NULL: it has failed. */
void gfsi_fuse_dir_nodes_arrive(struct gfsi_fuse_dir_nodes *t, uint64_t id, uint64_t parent,
                                const char *name);
#endif
