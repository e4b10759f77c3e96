/* All that this process knows of a node: one record in one table, under one lock.
 *
 *   readers   the backend's open files, one for each version                   readers.h
 *   writer    the backend's writer, shared by all handles                      write/writer.h
 *   pages     the version and length of the kernel's page cache                pages.h
 *   judged    the mode and owner by which the kernel checks permissions        judged.h
 *   tombstone what is left after its last name was removed here                tombstone.h
 *
 * A record with readers or a writer stays. On a writable mount, GFSI_INODES_IDLE_MAX others are kept by last use, for what the
 * kernel was told. A node without a record is treated as a successor treats all nodes: its pages are dropped at the next open,
 * and its permissions are not compared. A read-only mount keeps only the records of files that it opened while they had a writer.
 *
 * What a successor needs is in the session memfd, under the same lock. Thread: any. No call of the backend that may wait is made
 * with the lock. */
#ifndef GFSI_FUSE_INODE_H
#define GFSI_FUSE_INODE_H

#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/queue.h>

#include <gfs/base/map.h>
#include <gfs/base/pool.h>
#include <gfs/base/ticker.h>
#include <gfs/fuse/backend.h>
#include <gfs/mounter/session.h>

#define GFSI_INODES_IDLE_MAX 65536
#define GFSI_REMOVAL_SLOTS   251

struct gfsi_fuse_inode {
    struct gfs_map_node link; /* the key is the node */
    TAILQ_ENTRY(gfsi_fuse_inode) idle_link;

    LIST_HEAD(, gfsi_fuse_file) files;
    struct gfsi_fuse_writer *writer;
    struct gfsi_fuse_tombstone *tombstone;
    uint32_t lookups; /* that the kernel has yet to forget, at least */
    uint16_t opening; /* threads that wait for the backend to open a file */
    bool idle;
    uint8_t reopens;   /* writers in a row that began soon after `ended_ms`; see linger.h */
    uint32_t outdated; /* counts gfsi_fuse_file_outdated() */
    uint32_t ended_ms; /* when its last writer ended; monotonic, and wraps */

    uint64_t pages_version;   /* 0: unknown */
    uint64_t pages_length;    /* that the kernel was told last; UINT64_MAX: unknown */
    uint64_t pages_partial;   /* that writes here have left incomplete, roughly */
    uint64_t pages_refreshed; /* see gfsi_fuse_pages_refreshed() */
    uint64_t pages_gap_from;  /* other nodes' appends, for which a page may have zeros ... */
    uint64_t pages_gap_to;    /* ... up to here; none unless this is the greater */
    uint64_t pages_dropper;   /* serial of the handle whose open may still drop them; 0: none */
    uint32_t pages_epoch;     /* likewise */
    bool pages_mixed;         /* a writer here has begun on a version that does not continue them */
    bool pages_raced;         /* see gfsi_fuse_pages_take_raced() */
    bool pages_stale;         /* some may differ from `pages_version` */

    uint64_t rights;
    int64_t compare_from; /* monotonic ns; the kernel has just been told to ask again */
    uint32_t uid, gid;
    uint32_t gone_to; /* the thread that was told last that ... */
    uint16_t mode;
    bool gone;       /* ... the backend has nothing of this directory any more */
    bool had_writer; /* in this process */
};

struct gfsi_fuse_inodes {
    const struct gfs_fuse_backend *backend;   /* borrowed */
    const struct gfs_fuse_write_ops *writing; /* the backend's; NULL: the mount is read-only */
    bool inherited;                           /* the memfd may have a predecessor's entries */

    pthread_mutex_t mutex; /* all below, and all records */
    struct gfs_map map;
    TAILQ_HEAD(, gfsi_fuse_inode) idle; /* least recently used first */
    size_t n_idle;

    /* In the session memfd, or in `own` */
    struct gfs_session_open *opens; /* GFS_SESSION_OPENS_MAX */
    struct gfs_session_told *told;  /* GFS_SESSION_TOLD_MAX */
    struct gfsi_fuse_own_tables *own;

    /* tombstone.c, by the hash of a name */
    struct gfsi_fuse_removals {
        int64_t contended_until; /* monotonic ns */
        unsigned deleting;       /* calls of the backend; `settled` tells of their end */
    } removals[GFSI_REMOVAL_SLOTS];

    /* readers.c */
    size_t n_files, n_idle_files, n_locals;
    TAILQ_HEAD(, gfsi_fuse_file) idle_files; /* oldest first */

    /* write/ */
    TAILQ_HEAD(, gfsi_fuse_writer) writers;
    size_t n_writers;
    size_t n_creating;                  /* reserved places */
    pthread_cond_t settled;             /* a writer is open, has ended, or is not in use any more */
    struct gfs_session_writer *notes;   /* GFS_SESSION_WRITERS_MAX, or NULL */
    struct gfs_session_acked *acked;    /* the same; set before gfsi_fuse_writers_adopt() */
    size_t next_note;                   /* where to look for a free one */
    struct gfs_session_buffer *buffers; /* GFS_SESSION_BUFFERS_MAX, or NULL */
    int64_t drain_at; /* monotonic ns; INT64_MAX: no buffer was taken since the last drain */
    bool unbuffered;
    struct gfs_pool *drain_pool;
    struct gfsi_fuse_buffer_task {
        struct gfsi_fuse_inodes *table;
        bool busy; /* a task of `drain_pool` has it; atomic */
    } buffer_tasks[GFS_SESSION_BUFFERS_MAX];
    struct gfs_ticker *closer, *drainer;
    struct gfs_pool *closer_pool;
    int64_t close_at; /* when `closer` looks next, monotonic ns */
};

int gfsi_fuse_inodes_init(struct gfsi_fuse_inodes *t, const struct gfs_fuse_backend *backend);
/* After gfsi_fuse_writers_end() and gfsi_fuse_files_close(). A zeroed table is fine. */
void gfsi_fuse_inodes_fini(struct gfsi_fuse_inodes *t);

/* On a writable mount: adds to the node's `lookups`, or subtracts. False: none is left. */
bool gfsi_fuse_inode_count_lookups(struct gfsi_fuse_inodes *t, uint64_t node, int64_t n);

/* With the lock. A record is valid until the next gfsi_fuse_inode_get() or _put(), unless it has readers or a writer. */

/* NULL: the node has no record. */
struct gfsi_fuse_inode *gfsi_fuse_inode_find(const struct gfsi_fuse_inodes *t, uint64_t node);
/* Makes one if need be, and counts as a use. NULL: out of memory. */
struct gfsi_fuse_inode *gfsi_fuse_inode_get(struct gfsi_fuse_inodes *t, uint64_t node);
/* After `files`, `writer` or `opening` has changed. May free the record. */
void gfsi_fuse_inode_put(struct gfsi_fuse_inodes *t, struct gfsi_fuse_inode *inode);

#endif
