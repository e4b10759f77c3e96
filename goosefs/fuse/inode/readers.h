/* Backend files by (node, version), shared by all handles that name the pair, opened on demand: a
 * handle is no more than that pair, so a successor process serves handles it never opened. On read-only
 * mounts a node has one version only. On mounts that can be written all handles read the latest one that is known here.
 *
 * A file without users stays for a while, up to GFSI_FILES_IDLE_MAX, so that reads through a
 * predecessor's handle, which has no user here, do not open it each time. Bounded: with
 * GFSI_FILES_MAX files in use at the very moment, BUSY. Thread: any; the backend is called without
 * the lock. */
#ifndef GFSI_FUSE_READERS_H
#define GFSI_FUSE_READERS_H

#include "inode/inode.h"

/* Versions are hashes: without the two lowest bits they still differ, and a handle has room for a
 * mode. */
#define GFSI_VERSION_BITS (~UINT64_C(3))

#define GFSI_FILES_MAX      65536
#define GFSI_FILES_IDLE_MAX 256
#define GFSI_LOCALS_MAX     1024 /* descriptors kept of files in use; others are read by copying */

/* Closes all files; none may be in use. */
void gfsi_fuse_files_close(struct gfsi_fuse_inodes *t);

/* The handle counts as one user. In out->version the bits of a mode are 0. */
int gfsi_fuse_file_open(struct gfsi_fuse_inodes *t, uint64_t node, struct gfs_fuse_attr *out);

/* Its permissions, owner or date are other ones now. On a read-only mount the kernel gets `attr` next. */
void gfsi_fuse_file_changed(struct gfsi_fuse_inodes *t, uint64_t node,
                            const struct gfs_fuse_attr *attr);

/* On writable mounts: what is open here is a former version. The next read opens the latest one. */
void gfsi_fuse_file_outdated(struct gfsi_fuse_inodes *t, uint64_t node);
/* The same, if it is older than this version, which the backend has told. */
void gfsi_fuse_file_seen(struct gfsi_fuse_inodes *t, uint64_t node, uint64_t version);

/* What was opened as `node`, with the length that the kernel has got since; false when nothing is known of it here. */
bool gfsi_fuse_file_attr(struct gfsi_fuse_inodes *t, uint64_t node, struct gfs_fuse_attr *out);

/* Reads from the pair. When it is not open here it is opened; GFS_ECHANGED when the node is of
 * another version. On writable mounts, `version` is the latest one that may answer. 0: any, also for a read without a handle. */
ssize_t gfsi_fuse_file_read(struct gfsi_fuse_inodes *t, uint64_t node, uint64_t version, void *buf,
                            size_t size, uint64_t offset);

struct gfsi_fuse_backing_id {
    dev_t device;
    ino_t number; /* 0: no file */
};

/* The backend's backing file of a pair that is open, if it has the length it should have; see struct
 * gfs_fuse_backend_ops. Unless that is the local file which is kept, the backend vouches for that one no more: reads leave it,
 * and the next open drops the node's pages. */
int gfsi_fuse_file_backing(struct gfsi_fuse_inodes *t, uint64_t node, uint64_t version, int *out_fd,
                           struct gfsi_fuse_backing_id *out_id);
/* The kernel has got this file for passthrough. */
void gfsi_fuse_file_set_passthrough(struct gfsi_fuse_inodes *t, uint64_t node, uint64_t version,
                                    struct gfsi_fuse_backing_id id);
/* Whether it is that one, or none was set: a predecessor has given the kernel its file. */
bool gfsi_fuse_file_may_be_passthrough(struct gfsi_fuse_inodes *t, uint64_t node, uint64_t version,
                                       struct gfsi_fuse_backing_id id);

/* A local file with the bytes of a pair that is open, to read from instead of asking the backend.
 * keep: takes `fd`; it is closed when the pair is not in use any more, or at once when there is one
 * already or are too many. wants: is there one to recheck, or room for one? begin: borrows it until end; false when
 * there is none. */
void gfsi_fuse_file_local_keep(struct gfsi_fuse_inodes *t, uint64_t node, uint64_t version, int fd,
                               struct gfsi_fuse_backing_id id);
bool gfsi_fuse_file_local_wants(struct gfsi_fuse_inodes *t, uint64_t node, uint64_t version);
/* Counts a read that is copied. True now and then: the file may be complete on this machine since it was opened. On writable mounts,
 * *inout_version is then the latest one. */
bool gfsi_fuse_file_local_due(struct gfsi_fuse_inodes *t, uint64_t node, uint64_t *inout_version);
bool gfsi_fuse_file_local_begin(struct gfsi_fuse_inodes *t, uint64_t node, uint64_t version,
                                struct gfsi_fuse_file **out, int *out_fd, uint64_t *out_length);
void gfsi_fuse_file_local_end(struct gfsi_fuse_inodes *t, struct gfsi_fuse_file *file);

/* One handle less. Unknown pairs (opened by a predecessor) are fine. On writable mounts, a former version goes first. */
void gfsi_fuse_file_release(struct gfsi_fuse_inodes *t, uint64_t node, uint64_t version);

/* On a writable mount: whether a reader of `version` may get this file's bytes. An edit is followed, a rewrite is not. */
bool gfsi_fuse_file_continues(const struct gfs_fuse_attr *attr, uint64_t version);

#endif
