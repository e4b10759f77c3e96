/* Under file systems, also called origins: where the data comes from. One object per mount,
 * opened by URI; paths are relative to the mount's URI, decoded, '/'-separated, without leading
 * or trailing '/' ("" is the mount's root). write.h writes. The drivers are in goosefs/ufs, see
 * driver.h there.
 *
 * Every operation blocks (call it from a pool thread) and is thread-safe; any number may run at
 * the same time, those beyond the connection limit wait for a connection. Error texts name the
 * URL without user, password and query, and the reason.
 *
 * Versions. Each object has a version text: the ETag of a server, else modification time and
 * size. An index page shows dates to the minute in a time zone it does not name, so what comes
 * from a row alone is a version_exact = false: good enough to see that nothing changed
 * (gfs_ufs_stat_same), and accepted by gfs_ufs_read within what the row tells, but call
 * gfs_ufs_stat_path for the exact one before handing a version to readers. */
#ifndef GFS_UFS_UFS_H
#define GFS_UFS_UFS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <gfs/base/cfg.h>
#include <gfs/base/err.h>
#include <gfs/base/metrics.h>

#ifdef __cplusplus
extern "C" {
#endif

#define GFS_UFS_URI_MAX     2048       /* bytes of a mount's URI with NUL */
#define GFS_UFS_PATH_MAX    4096       /* bytes of a relative path with NUL */
#define GFS_UFS_VERSION_MAX 128        /* bytes of a version text, without NUL */
#define GFS_UFS_SIZE_ANY    UINT64_MAX /* gfs_ufs_range.object_size: not checked */

/* A symbolic link is a file with `link`, and its size is that of the text that says where it leads; in a bucket, that
 * of the object. What is done to it is done to the link itself; nothing follows it. */
enum gfs_ufs_type { GFS_UFS_FILE = 1, GFS_UFS_DIRECTORY = 2 };

/* Versions of symbolic links begin so; 16 digits follow. */
#define GFS_UFS_LINK_VERSION "link-"

/* POSIX attributes of a file, directory or symbolic link. Each may be missing. */
struct gfs_ufs_access {
    uint32_t type; /* S_IFDIR or S_IFLNK; else 0 */
    bool has_mode;
    bool has_uid;
    bool has_gid;
    bool has_mtime;
    bool
        inherits_none; /* of a write to a bucket: the replaced object's mode and owner are dropped */
    uint32_t mode;     /* as in st_mode, without the type */
    uint32_t uid;
    uint32_t gid;
    uint32_t mtime_ns; /* behind mtime_ms, less than a million */
    int64_t mtime_ms;
};

static inline bool gfs_ufs_access_is_empty(const struct gfs_ufs_access *access)
{
    return !access->has_mode && !access->has_uid && !access->has_gid && !access->has_mtime;
}

/* A link that rclone has stored under its name and this suffix is listed under the name alone. Its version is the
 * object's, behind the prefix. All other operations take the object's own path and version. */
#define GFS_UFS_RCLONE_SUFFIX  ".rclonelink"
#define GFS_UFS_RCLONE_VERSION "rclonelink:"

/* Whether a version is that of such a link. */
bool gfs_ufs_is_rclone_link(const char *version);

struct gfs_ufs_stat {
    enum gfs_ufs_type type;
    bool size_known;               /* false: listed, but the origin did not tell (size is 0) */
    bool version_exact;            /* directories: false */
    bool link;                     /* a symbolic link ... */
    bool leads_out;                /* ... out of the mount: nobody can follow it there */
    uint32_t mode;                 /* permission bits: 0444 / 0555 where the origin has none */
    uint64_t size;                 /* bytes; directories 0 */
    int64_t mtime_ms;              /* since the epoch; 0 = not known */
    uint32_t mtime_ns;             /* behind mtime_ms, less than a million */
    uint32_t mtime_granularity_ms; /* 1, 1000 or 60000; 0 = mtime not known */
    char version[GFS_UFS_VERSION_MAX + 1]; /* "" for directories */
    /* Its storage class is one that may need a restore before a read or a copy. A hint: the object
     * may have been restored, and not every store names the class. */
    bool archived;
    bool metadata_read;           /* of an object in a bucket, for the next field */
    struct gfs_ufs_access stored; /* what its metadata say; of a local file, its mode and owner */
};

struct gfs_ufs_entry {
    const char *name; /* one component, valid UTF-8, gfs_name_valid; owned by the listing */
    struct gfs_ufs_stat stat;
    const char *link; /* where a symbolic link leads, owned by the listing; else NULL */
};

/* What the mounts of a process share: how many requests each origin host gets at a time, and the
 * metrics of these (`metrics` may be NULL; it lives longer). Free when all mounts are closed. */
struct gfs_ufs_hosts;
struct gfs_ufs_hosts *gfs_ufs_hosts_new(struct gfs_metrics *metrics); /* NULL when out of memory */
struct gfs_ufs_hosts *gfs_ufs_hosts_free(struct gfs_ufs_hosts *hosts);

/* Bounds of one UFS. gfs_ufs_limits_init gives the defaults, then set what differs. */
struct gfs_ufs_limits {
    uint32_t connections;        /* open to the origin at the same time; 16 */
    uint32_t parallel_heads;     /* of them for the files of one listing; 8 */
    uint32_t entries;            /* of one directory, beyond: GFS_ERANGE; 10,000,000 */
    uint64_t index_bytes;        /* of one index page, beyond: GFS_ERANGE; 64 MiB */
    int64_t connect_timeout_ns;  /* DNS, TCP and TLS together; 10 s */
    int64_t stall_timeout_ns;    /* no byte for so long: GFS_ETIMEOUT; 30 s */
    int64_t metadata_timeout_ns; /* one stat, or the page of one listing; 60 s */
    const char *local_roots;     /* directories (comma-separated, absolute) below which file:// may
                                    lie; "": nowhere. Borrowed by gfs_ufs_open */
    uint32_t tries;              /* of one request, the first included, unless throttled; 5 */
    int64_t repeat_ns;           /* no try begins later than so long after the first; 15 s */
    struct gfs_ufs_hosts *hosts; /* shared with other mounts, borrowed; NULL: with none */
    uint64_t *
        refused; /* NULL, or it counts the requests that the origin had too many of (429, 503); atomic */
};

/* The property of masters and workers that says so, and its help text. Who mounts may choose any
 * origin, and must not read the files of their containers. */
#define GFS_UFS_LOCAL_ROOTS "goosefs.underfs.local.roots"
#define GFS_UFS_LOCAL_ROOTS_HELP                                                                   \
    "directories below which origins of the scheme file:// may lie; default: nowhere"

struct gfs_ufs;
struct gfs_ufs_listing;

void gfs_ufs_limits_init(struct gfs_ufs_limits *limits);

/* GFS_EINVAL when gfs_ufs_open would refuse a mount for this property, whatever its scheme. */
int gfs_ufs_check_property(const char *name, const char *value, struct gfs_err *err);

/* Opens the UFS of a mount; touches no network (gfs_ufs_stat_path(ufs, "", ...) tells whether the
 * mount point is there and is a directory). Schemes: http, https; s3, s3a, s3n, cosn, cos, oss, gs,
 * abfs, abfss, wasb, wasbs and az (a bucket, or a directory of one); hf; hdfs, webhdfs and swebhdfs; file and local (a directory). Any
 * other is GFS_EUNSUPPORTED with a text that names these. `props` (may be NULL) are the mount's
 * properties, copied. docs/reference/mount-properties.md has them all. GFS_EINVAL names one that
 * has a wrong value, or that looks like one of these and is none.
 * A value "${file:/etc/fluid/secrets/NAME/KEY}" is that file's text (at most 4 KiB, without its
 * line end); other directories are refused, GOOSEFS_SECRETS_DIR in the environment names another.
 * The access keys of buckets are read again for each request.
 * `limits` may be NULL: defaults. Free *out with gfs_ufs_close. */
int gfs_ufs_open(const char *uri, const struct gfs_props *props,
                 const struct gfs_ufs_limits *limits, struct gfs_ufs **out, struct gfs_err *err);

/* Not below "goosefs.underfs.", where release c1dc7b61 refuses the names that it does not know. */
#define GFS_UFS_VOLUME "goosefs.origin.volume"

/* Where the URI names something that moves, such as a branch, asks the origin what it stands for now, and adds the properties
 * with which every process opens just that. Adds GFS_UFS_VOLUME for a local directory on a volume, and none for other
 * origins. Errors as gfs_ufs_stat_path. */
int gfs_ufs_pin(struct gfs_ufs *ufs, struct gfs_props *added, struct gfs_err *err);

/* Makes operations in progress and later ones fail with GFS_ECANCELLED, soon. Any thread. */
void gfs_ufs_cancel(struct gfs_ufs *ufs);

/* Frees; accepts NULL. No operation may be in progress. Returns NULL. */
struct gfs_ufs *gfs_ufs_close(struct gfs_ufs *ufs);

/* How many reads are worth running at the same time; more only wait for each other. */
uint32_t gfs_ufs_parallel(const struct gfs_ufs *ufs);

/* The mount's URI without user and password: for logs and messages. Borrowed. */
const char *gfs_ufs_display(const struct gfs_ufs *ufs);

/* Whether the origin answers, and has the mount's directory. A slow listing of that directory is no error. Errors as below. */
int gfs_ufs_probe(struct gfs_ufs *ufs, struct gfs_err *err);

/* One object. "" is checked to be a directory that can be listed. GFS_ENOENT, GFS_EPERM,
 * GFS_ENOTDIR (the mount point is not an index), GFS_ETIMEOUT, GFS_EUNAVAIL (refused, unreachable,
 * name not found, 5xx), GFS_EUNAUTH (401, TLS certificate), GFS_EPROTO. */
int gfs_ufs_stat_path(struct gfs_ufs *ufs, const char *path, struct gfs_ufs_stat *out,
                      struct gfs_err *err);

/* Where a symbolic link leads: relative, and to the same object wherever the mount is seen; as it stands at the origin if it
 * leads out of the mount. GFS_EINVAL when the object is none. */
int gfs_ufs_link(struct gfs_ufs *ufs, const char *path, char out[GFS_UFS_PATH_MAX],
                 struct gfs_err *err);

/* One directory, whole, in byte order of the names, each once. Entries whose names a file system
 * cannot hold are left out. GFS_ENOTDIR "... is not a directory index" when the page is
 * something else; GFS_ERANGE over the limits; else as stat. Free with gfs_ufs_listing_free. */
int gfs_ufs_list(struct gfs_ufs *ufs, const char *path, struct gfs_ufs_listing **out,
                 struct gfs_err *err);

/* Decides which prefixes of a bucket are checked for objects (docs/decisions/073-prefixes-without-objects.md). */
enum gfs_ufs_listing_kind {
    GFS_UFS_LISTING_FIRST,
    GFS_UFS_LISTING_REPEATED, /* the caller has all names of an earlier listing ... */
    GFS_UFS_LISTING_PERIODIC, /* ... and a later one may bring a directory that has come back */
    GFS_UFS_LISTING_EXACT,    /* every prefix is checked, and no directory is in two parts */
};

/* How a directory is listed that may be long, or is known from before. Each function may be NULL. */
struct gfs_ufs_pages {
    /* Gets all but the last part of a long directory, as it arrives, so that memory stays bounded. Each
     * part has the order of gfs_ufs_list, but the parts have none among them, and a file in one may be
     * a directory in a later one: then the directory is meant. Every name before `below` has been in a
     * part; "" while nothing is known about that. A negative result ends the listing with this error. */
    int (*page)(void *arg, const struct gfs_ufs_listing *part, const char *below,
                struct gfs_err *err);
    /* Asked for each file that only its row tells of. True: the row does not say enough, so the file itself
     * is asked. */
    bool (*doubt)(void *arg, const char *name, const struct gfs_ufs_stat *row);
    /* Asked for each entry of a bucket. True: its metadata may be requested, for links, modes, owners and times
     * (docs/decisions/053-posix-attributes-in-buckets.md). True for a directory also means that the caller does not know it.
     * NULL: all objects are listed as plain files. */
    bool (*lacks_metadata)(void *arg, const char *name, const struct gfs_ufs_stat *row);
    void *arg;
    enum gfs_ufs_listing_kind kind;
};
/* As gfs_ufs_list; *out is the last part, or all when `page` got none. */
int gfs_ufs_list_pages(struct gfs_ufs *ufs, const char *path, const struct gfs_ufs_pages *pages,
                       struct gfs_ufs_listing **out, struct gfs_err *err);

/* Whether an object may change after at_ms and keep its row: a row shows the minute, and no second change
 * in it. True for other moments, too, because the time zone of a row is not known. */
bool gfs_ufs_row_may_hide(const struct gfs_ufs_stat *row, int64_t at_ms);

size_t gfs_ufs_listing_count(const struct gfs_ufs_listing *listing);
/* How many files it left out, pages before the last one included, that are being written or were given up:
 * gfs_ufs_clean removes the latter. */
size_t gfs_ufs_listing_unfinished(const struct gfs_ufs_listing *listing);
/* What a bucket stores for the listed directory itself, if metadata were requested. */
const struct gfs_ufs_access *gfs_ufs_listing_access(const struct gfs_ufs_listing *listing);
const struct gfs_ufs_entry *gfs_ufs_listing_at(const struct gfs_ufs_listing *listing, size_t i);
const struct gfs_ufs_listing *gfs_ufs_listing_empty(void); /* static */
struct gfs_ufs_listing *gfs_ufs_listing_free(struct gfs_ufs_listing *listing);

/* True when `now` shows the same object as `before`, as far as both can tell: equal versions when
 * both are exact; else type, size and mtime at the coarser granularity (a row's time zone is not
 * known, so whole quarters of an hour up to 14 h may lie between a row and a header). */
bool gfs_ufs_stat_same(const struct gfs_ufs_stat *before, const struct gfs_ufs_stat *now);

struct gfs_ufs_range {
    const char *path;
    const char *version;  /* expected; NULL: any */
    uint64_t object_size; /* expected, or GFS_UFS_SIZE_ANY */
    uint64_t offset;
    uint64_t length; /* > 0; offset + length must be within the object */

    /* NULL, or called from the reading thread while bytes come: `length` of them, from the first on, are in the buffer,
     * and they are of this exact version. Less than before: the answer begins anew. Drivers that learn only at the end
     * which version they read do not call it. */
    void (*arrived)(void *arg, const char *version, uint64_t length);
    void *arg;
};

/* Reads exactly the range into `buffer`, which has range->length bytes. Never mixes versions: the
 * answer's version and size are compared before the first byte; GFS_ECHANGED when they differ (also
 * when the object is shorter than the range). A connection that breaks in the middle is
 * GFS_EUNAVAIL when no try is left. `version_out` (may be NULL) gets the exact version read, at least
 * GFS_UFS_VERSION_MAX + 1 bytes. On failure the buffer's content is undefined. */
int gfs_ufs_read(struct gfs_ufs *ufs, const struct gfs_ufs_range *range, void *buffer,
                 char *version_out, struct gfs_err *err);

#ifdef __cplusplus
}
#endif
#endif
