/* A file tree on an object service that enforces conditions and lists metadata: Google Cloud Storage and Azure Blob
 * Storage. blob/ has what is the same for both: directories, listings, write ids, repeats, POSIX attributes, and renames
 * by copy. A service has the protocol and the credentials (docs/decisions/071-blob-services.md). */
#ifndef GFSI_BLOB_SERVICE_H
#define GFSI_BLOB_SERVICE_H

#include <jansson.h>

#include "driver.h"

#define GFSI_BLOB_KEY_MAX   (GFS_UFS_URI_MAX + GFS_UFS_PATH_MAX + 64) /* with NUL */
#define GFSI_BLOB_TOKEN_MAX 8192  /* of a listing's continuation token, with NUL */
#define GFSI_BLOB_PAGE_MAX  20000 /* entries of one page; beyond: GFS_EPROTO */

/* What an overwrite and a rename keep. Each member may be NULL for "none". */
struct gfsi_blob_attributes {
    json_t *metadata;     /* the user's metadata: an object of strings */
    json_t *content_type; /* a string */
    json_t *encoding;     /* a string: Content-Encoding */
    json_t *
        properties; /* anything else, such as Cache-Control, class or tags, in a form that the service chooses */
};

struct gfsi_blob_object {
    uint64_t size;
    int64_t
        mtime_ms; /* 0: not known. A listing and `look` must give the same time, and the same version */
    char version[GFS_UFS_VERSION_MAX + 1];
    bool directory; /* a marker of a service whose markers have no slash */
    bool archived;
    struct gfsi_blob_attributes attributes; /* owned; a listing needs only the metadata */
};

void gfsi_blob_object_fini(struct gfsi_blob_object *object); /* leaves it zeroed */
#define gfsi_auto_blob_object __attribute__((cleanup(gfsi_blob_object_fini)))

/* ---- one page of a listing ---- */

struct gfsi_blob_entry;

struct gfsi_blob_page {
    const char *prefix; /* of the keys; "" or ends in a slash. The delimiter is "/" */
    size_t wanted;      /* entries; 0: as many as the service gives */
    /* Where the page begins; "": at the start. On success the service stores the next page's here; "": there is none. */
    char token[GFSI_BLOB_TOKEN_MAX];

    struct gfsi_blob_entry *entries;
    size_t count;
    size_t cap;
};

/* Adds an object, or with NULL a common prefix; in any order. A prefix that has a marker may be added as both. Takes the
 * object's attributes, also on failure. GFS_EPROTO: the key lacks the page's prefix, or the page is too long. */
int gfsi_blob_page_add(struct gfsi_blob_page *page, const char *key,
                       struct gfsi_blob_object *object, struct gfs_err *err);

/* Drops the entries, for an answer that begins anew. */
void gfsi_blob_page_clear(struct gfsi_blob_page *page);

/* ---- the service ---- */

/* A new object, with exactly these attributes. */
struct gfsi_blob_target {
    const char *key;
    const char *
        replaces; /* as in struct gfs_ufs_target; the service sends it as the request's condition */
    bool directory; /* a marker */
    struct gfsi_blob_attributes attributes;
};

struct gfsi_blob_mount;

/* Keys are whole and not encoded. A `version` may be NULL for "any". All operations may block, and run on any number of
 * threads. Results that blob/ acts on:
 *
 *   0               The service has confirmed the operation, with the status and the fields that its protocol defines.
 *   GFS_ENOENT      The service itself says that the object is missing. Never for a missing bucket, or for a proxy's 404.
 *   GFS_ECHANGED    A condition has failed, whether for a version or for "no object". After a lost answer the cause may be
 *                   the request's own first try; blob/ finds that out.
 *   GFS_EPROTO      The answer confirms nothing. blob/ looks whether the change was made.
 *
 * Every request but that of `rename` may be sent again. */
struct gfsi_blob_service {
    const char *marker_end; /* follows a directory's path in its marker's key: "/", or "" */
    struct gfs_ufs_write_limits limits; /* put_max, parts_max, part_min, part_max */
    size_t key_max;                     /* bytes */
    bool versions_metadata;             /* new metadata always make a new version */

    /* As gfs_ufs_name_refusal. May be NULL. */
    const char *(*key_refusal)(const char *key);

    /* *out is zeroed. The caller ends it with gfsi_blob_object_fini, also after a failure. */
    int (*look)(struct gfsi_blob_mount *mount, const char *key, struct gfsi_blob_object *out,
                struct gfs_err *err);
    int (*list)(struct gfsi_blob_mount *mount, struct gfsi_blob_page *page, struct gfs_err *err);
    /* As gfs_ufs_read; see http/range.h. Gives the stored bytes, also of an object with a Content-Encoding. */
    int (*read)(struct gfsi_blob_mount *mount, const char *key, const struct gfs_ufs_range *range,
                char *buffer, char version_out[GFS_UFS_VERSION_MAX + 1], struct gfs_err *err);

    /* The service verifies a checksum of the bytes, here and in `put_part`. */
    int (*put)(struct gfsi_blob_mount *mount, const struct gfsi_blob_target *target,
               const struct gfs_ufs_source *source, char version_out[GFS_UFS_VERSION_MAX + 1],
               struct gfs_err *err);
    /* Copies the version in `source`, which `look` has filled, and returns when the copy is whole. The target never shows
     * a part of it. GFS_EPRECONDITION: the source is archived. GFS_EUNSUPPORTED: blob/ moves the bytes itself. */
    int (*copy)(struct gfsi_blob_mount *mount, const char *from,
                const struct gfsi_blob_object *source, const struct gfsi_blob_target *target,
                char version_out[GFS_UFS_VERSION_MAX + 1], struct gfs_err *err);
    /* Replaces all metadata of the version in `object`, which `look` has filled. The version may stay. */
    int (*set_metadata)(struct gfsi_blob_mount *mount, const char *key,
                        const struct gfsi_blob_object *object, json_t *metadata,
                        char version_out[GFS_UFS_VERSION_MAX + 1], struct gfs_err *err);
    /* GFS_ENOTEMPTY: the marker is a real directory, and has entries. */
    int (*remove)(struct gfsi_blob_mount *mount, const char *key, const char *version,
                  struct gfs_err *err);
    /* May be NULL. Renames in one step, if `to` has the version `replaces`, or that is GFS_UFS_NO_OBJECT and the name is free.
     * GFS_EUNSUPPORTED: this account can't. GFS_ENOTDIR: the parent of `to` is missing. */
    int (*rename)(struct gfsi_blob_mount *mount, const char *from,
                  const struct gfsi_blob_object *source, const char *to, const char *replaces,
                  struct gfs_err *err);

    /* Uploads in parts, as in gfs/ufs/write.h. `upload` is 32 hex digits that blob/ has drawn; no request begins an upload.
     * An upload without parts is an empty list. GFS_EABORTED from `complete`: parts are missing. */
    int (*put_part)(struct gfsi_blob_mount *mount, const char *key, const char *upload,
                    uint32_t number, const struct gfs_ufs_source *source, struct gfs_ufs_part *out,
                    struct gfs_err *err);
    int (*list_parts)(struct gfsi_blob_mount *mount, const char *key, const char *upload,
                      struct gfs_ufs_part **out, size_t *count, struct gfs_err *err);
    int (*complete)(struct gfsi_blob_mount *mount, const struct gfsi_blob_target *target,
                    const char *upload, const struct gfs_ufs_part *parts, size_t count,
                    char version_out[GFS_UFS_VERSION_MAX + 1], struct gfs_err *err);
    /* Frees the parts, after an abort and after a completion. NULL: the service does that by itself. */
    int (*drop_parts)(struct gfsi_blob_mount *mount, const char *key, const char *upload,
                      struct gfs_err *err);

    void (*cancel)(struct gfsi_blob_mount *mount);
    void (*close)(struct gfsi_blob_mount *mount); /* frees it */
};

/* The first member of a service's own mount. The service's `open` sets all but `abilities`. */
struct gfsi_blob_mount {
    const struct gfsi_blob_service *service;
    struct gfs_ufs_limits limits;
    char display[GFS_UFS_URI_MAX];
    char prefix[GFS_UFS_URI_MAX]; /* of all keys; "" or ends in a slash */
    /* Masters plan renames as one step. They must do so alike after a failover, so only the URI and the properties decide. */
    bool renames;
    struct gfsi_ufs_abilities abilities;
};

/* ---- the driver ---- */

extern const struct gfsi_ufs_writes gfsi_blob_writes;

int gfsi_blob_stat(void *mount, const char *path, struct gfs_ufs_stat *out, struct gfs_err *err);
int gfsi_blob_list(void *mount, const char *path, struct gfs_ufs_listing *out, struct gfs_err *err);
int gfsi_blob_link(void *mount, const char *path, char out[GFS_UFS_PATH_MAX], struct gfs_err *err);
int gfsi_blob_read(void *mount, const struct gfs_ufs_range *range, char *buffer,
                   char version_out[GFS_UFS_VERSION_MAX + 1], struct gfs_err *err);
uint32_t gfsi_blob_parallel(const void *mount);
struct gfsi_ufs_abilities *gfsi_blob_abilities(void *mount);
void gfsi_blob_cancel(void *mount);
void gfsi_blob_close(void *mount);

/* The initializer of a service's struct gfsi_ufs_driver. */
#define GFSI_BLOB_DRIVER(open_function, shell_function)                                            \
    {                                                                                              \
        .writes = &gfsi_blob_writes, .open = (open_function), .shell = (shell_function),           \
        .stat = gfsi_blob_stat, .list = gfsi_blob_list, .link = gfsi_blob_link,                    \
        .read = gfsi_blob_read, .parallel = gfsi_blob_parallel, .abilities = gfsi_blob_abilities,  \
        .cancel = gfsi_blob_cancel, .close = gfsi_blob_close,                                      \
    }

#endif
