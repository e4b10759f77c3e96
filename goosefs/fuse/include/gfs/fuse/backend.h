/* What the FUSE server needs from the file system behind it. goosefs-fuse plugs in the GooseFS
 * client; tests plug in a tree in memory. Without gfs_fuse_write_ops the mount is read-only.
 *
 * Objects are named by nodes. A directory has one for all its life. So has a file of a backend that can write: its
 * `ino`. Else a file has another one for each version of its content, and size and bytes of a node never change.
 *
 * All functions may be called from several threads at once and may block, each within a deadline of
 * its own. Errors are <gfs/base/err.h> codes; GFS_ESTALE: the node is of a former version, or of
 * nothing any more. Nothing may depend on state of this process: nodes and versions mean the same to
 * a successor that takes over the mount. */
#ifndef GFS_FUSE_BACKEND_H
#define GFS_FUSE_BACKEND_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include <gfs/base/err.h>

#ifdef __cplusplus
extern "C" {
#endif

struct gfs_fuse_attr {
    uint64_t ino;  /* never 0, never used again for another object; st_ino */
    uint64_t node; /* never used again for another object. 0, in listings only: not known yet, the
                         kernel has to look the name up */
    uint64_t size; /* bytes */
    uint64_t
        version; /* changes whenever the content does. With gfs_fuse_write_ops a later one is greater, and
                         the two lowest bits are 0 */
    int64_t mtime_ms; /* wall clock, since the epoch */
    int64_t ctime_ms; /* 0: as mtime_ms, and so is atime_ms */
    int64_t atime_ms;
    uint32_t mtime_ns; /* behind mtime_ms, less than a million */
    uint32_t atime_ns;
    uint32_t links;  /* further names of a file; directories in a directory */
    uint32_t device; /* st_rdev */
    uint32_t mode;   /* type and permissions, as in st_mode */
    uint32_t uid, gid;
    uint64_t
        rights; /* other permissions or owners have another number; see gfs_fuse_judged_by(). 0: not known */
    bool open;      /* a file that is being written: size, date and bytes may change */
    uint64_t index; /* of when this is; for `tell` */
    bool writable;  /* opening it to write can wait for the first change. False: not known */
    uint64_t
        edit_of; /* the oldest version that became this one by appends and writes in place, or 0 */
    uint64_t hole_bytes; /* of `size`, those known to lie in holes; 0 without `next_hole` */
    bool no_xattrs;      /* it is known to have no extended attributes */
    bool size_lags;      /* with `open`: synced bytes may lie behind `size` */
};

struct gfs_fuse_hole {
    uint64_t start, end;
};

struct gfs_fuse_statfs {
    uint64_t total_bytes, free_bytes;
    uint64_t files;
};

/* Called for each entry; false ends the listing early. */
typedef bool (*gfs_fuse_entry_fn)(void *arg, const char *name, const struct gfs_fuse_attr *attr);

struct gfs_fuse_creation {
    /* NULL: a file of O_TMPFILE. It is removed by its hidden name (gfs_name_hidden), and linked by a rename of that name with
     * RENAME_NOREPLACE. GFS_EUNSUPPORTED: the backend has no such files. */
    const char *name;
    const char *link; /* a symbolic link: where it leads; else NULL */
    uint32_t mode;    /* type and permissions */
    uint32_t device;  /* as st_rdev */
    uint32_t uid, gid;
    bool exclusive; /* a file that exists is an error */
};

struct gfs_fuse_change {
    bool set_mode, set_uid, set_gid, set_mtime, set_atime;
    uint32_t mode, uid, gid;
    int64_t mtime_ms, atime_ms;  /* 0: now */
    uint32_t mtime_ns, atime_ns; /* as in gfs_fuse_attr */
    void *writer;                /* NULL, or the file's, which a flush or close will follow */
};

enum gfs_fuse_lock_type {
    GFS_FUSE_UNLOCK,
    GFS_FUSE_LOCK_SHARED,
    GFS_FUSE_LOCK_EXCLUSIVE,
};

/* A lock of flock(2) or fcntl(2). */
struct gfs_fuse_lock {
    uint64_t owner; /* the kernel's */
    uint64_t start;
    uint64_t end; /* the last byte; INT64_MAX: all that there ever will be */
    uint32_t pid;
    enum gfs_fuse_lock_type type;
    bool whole; /* of flock(2), which the others don't see */
    bool test;  /* only asks */
    bool again; /* the caller will ask once more: no need to try for long */
};

#define GFS_FUSE_KEEP_ALL UINT64_MAX

/* In a positive result of `sync` and `sync_file`. */
#define GFS_FUSE_SYNC_DATE_LATER 1 /* readers see the date later */
#define GFS_FUSE_SYNC_IN_MEMORY  2 /* no disk has the bytes, so the file needs `save` */

/* Changes. One that a predecessor may have made already is made again with the same
 * gfs_fuse_operation_id() (server.h), which lets the backend do it once. */
struct gfs_fuse_write_ops {
    /* A file comes with its writer; *out_writer is NULL when there was one by that name. */
    int (*create)(void *ctx, uint64_t parent, const struct gfs_fuse_creation *what,
                  struct gfs_fuse_attr *out, void **out_writer);

    /* Who writes a file already may open it again, also after a restart. out->version is the one whose bytes
     * the writer begins with. `keep`: the length to which the caller is about to cut the file. With 0 the file is empty; else
     * the backend may cut it, to save copying the rest. */
    int (*open)(void *ctx, uint64_t node, uint64_t keep, struct gfs_fuse_attr *out,
                void **out_writer);
    int (*pwrite)(void *ctx, void *writer, const void *buf, size_t size, uint64_t offset);
    ssize_t (*pread)(void *ctx, void *writer, void *buf, size_t size, uint64_t offset);
    int (*truncate)(void *ctx, void *writer, uint64_t size);
    int (*flush)(void *ctx, void *writer); /* readers elsewhere see all that was written */
    int (*sync)(void *ctx, void *writer);  /* ... and it is on disk, but see GFS_FUSE_SYNC_... */
    void (*stat)(void *ctx, void *writer,
                 struct gfs_fuse_attr *inout); /* size, hole_bytes, date and version; no waiting */
    void (*set_mtime)(void *ctx, void *writer, int64_t mtime_ms, uint32_t mtime_ns);
    int (*close)(void *ctx, void *writer); /* always frees it; EIO: the writer was given up */
    /* Whether close(2) has to wait until the origin has the file, and that wait. May be NULL. */
    bool (*is_through)(void *ctx, void *writer);
    int (*wait_for_origin)(void *ctx, uint64_t ino);

    int (*remove)(void *ctx, uint64_t parent, const char *name, bool directory);
    /* `flags`: as of renameat2(2). `keep_as`: the name, in the same directory, of what is replaced; NULL: it is
     * removed. All is one step. */
    int (*rename)(void *ctx, uint64_t parent, const char *name, uint64_t to_parent,
                  const char *to_name, unsigned flags, const char *keep_as);
    /* NULL, or: another name for a file. */
    int (*link)(void *ctx, uint64_t node, uint64_t to_parent, const char *to_name,
                struct gfs_fuse_attr *out);
    int (*change)(void *ctx, uint64_t node, const struct gfs_fuse_change *change,
                  struct gfs_fuse_attr *out);

    /* `value` NULL: removes it. `flags`: as of setxattr(2). */
    int (*set_xattr)(void *ctx, uint64_t node, const char *name, const void *value, size_t size,
                     int flags);
    /* `name` NULL: the names of all, each with its NUL. Returns the length; nothing is written when `size`
     * is less. */
    ssize_t (*get_xattr)(void *ctx, uint64_t node, const char *name, void *buf, size_t size);

    /* NULL, or: locks that hold on all machines. 1: *out_by is in the way. GFS_ERANGE: there are too many. */
    int (*lock)(void *ctx, uint64_t node, const struct gfs_fuse_lock *want,
                struct gfs_fuse_lock *out_by);
    /* Comes every 15 s while the mount may have locks. 1: it has; 0: it has none. */
    int (*keep_locks)(void *ctx);

    /* NULL, or: returns when all names and attributes that were changed so far are on disk. */
    int (*sync_names)(void *ctx);
    /* NULL, or: as `flush`, for changes of attributes that were made through a writer that has ended since. */
    int (*flush_attributes)(void *ctx);
    /* NULL, or: for how long the kernel may believe the only name of an object that it is about to get. Must not wait. */
    int64_t (*tell_name)(void *ctx, const struct gfs_fuse_attr *attr);
    /* As in gfs_fuse_backend_ops. Must not wait. */
    void (*next_hole)(void *ctx, void *writer, uint64_t offset, struct gfs_fuse_hole *out);
    /* NULL, or: syncs a file that has no writer here. After an error the server opens a writer, and syncs that. */
    int (*sync_file)(void *ctx, uint64_t node);
    /* After GFS_FUSE_SYNC_IN_MEMORY, the writer's end and `sync_names`: returns when the origin has the file. */
    int (*save)(void *ctx, uint64_t node);
    /* NULL, or: whether this mount may have changed the node or its name since then, in monotonic ns. Must not wait. */
    bool (*changed_since)(void *ctx, uint64_t node, int64_t since);
    /* NULL, or: whether the writer may stay open after close(2), since no other machine wants the file. Must not wait. */
    bool (*may_linger)(void *ctx, void *writer);
    /* NULL, or: whether the writer must not end before close(2), although it is idle or writes a log. Must not wait. */
    bool (*stays_open)(void *ctx, void *writer);
    /* NULL, or: frees an unused writer and leaves its file open. A repeated `create` has made it, beside one from `open`. */
    void (*abandon)(void *ctx, void *writer);
};

struct gfs_fuse_backend_ops {
    int (*lookup)(void *ctx, uint64_t parent, const char *name, struct gfs_fuse_attr *out);
    int (*getattr)(void *ctx, uint64_t node, struct gfs_fuse_attr *out);

    /* At most `max` entries of `dir` whose names come after `after` in the backend's own order,
     * which is the same for every call ("": from the start). *out_end: nothing comes after these.
     */
    int (*list)(void *ctx, uint64_t dir, const char *after, size_t max, gfs_fuse_entry_fn each,
                void *arg, bool *out_end);

    /* Opens for reading. *out_file is closed with `close`. */
    int (*open)(void *ctx, uint64_t node, struct gfs_fuse_attr *out, void **out_file);

    /* Bytes read: fewer than `size` only at the end of the file; GFS_ECHANGED when the opened
     * version cannot be had any more. */
    ssize_t (*pread)(void *ctx, void *file, void *buf, size_t size, uint64_t offset);
    void (*close)(void *ctx, void *file);

    /* NULL, or: a descriptor, the caller's to close, of a local regular file that has exactly the
     * bytes of the opened version and will never change: the kernel then reads it without asking
     * this process. Any error means "not now"; it must not wait for long. */
    int (*backing)(void *ctx, void *file, int *out_fd);
    int (*statfs)(void *ctx, struct gfs_fuse_statfs *out);

    /* NULL, or: lowers for how long the kernel may believe attributes that it is about to get. Afterwards the backend has to call
     * gfs_fuse_forget (server.h) before it allows a change. Must not wait. See gfs_fuse_watch_ns. */
    void (*tell)(void *ctx, const struct gfs_fuse_attr *attr, int64_t *attr_ns);

    /* NULL, or: where a symbolic link leads, with a NUL. */
    int (*readlink)(void *ctx, uint64_t node, char *out, size_t size);
    const struct gfs_fuse_write_ops *writing; /* NULL: nothing can be changed */

    /* Of a version with hole_bytes: the first hole that ends behind `offset`, and that data or the end of the file follows.
     * *out stays untouched if there is none, or if that is not certain. */
    void (*next_hole)(void *ctx, const struct gfs_fuse_attr *attr, uint64_t offset,
                      struct gfs_fuse_hole *out);

    /* May be NULL. What a look-up said a moment ago of a file or link that is gone now. False: not known. */
    bool (*last_attr)(void *ctx, uint64_t node, struct gfs_fuse_attr *out);

    /* Replaces attributes with `size_lags`, once the size is known. NULL if no size ever lags. */
    int (*await_size)(void *ctx, uint64_t node, struct gfs_fuse_attr *inout);
};

struct gfs_fuse_backend {
    const struct gfs_fuse_backend_ops *ops;
    void *ctx;
};

#ifdef __cplusplus
}
#endif
#endif
