/* One mounted bucket, or a directory of it: what the files of this driver share. */
#ifndef GFSI_S3_H
#define GFSI_S3_H

#include <pthread.h>

#include "driver.h"
#include "http/client.h"
#include "s3/identity.h"
#include "s3/place.h"

#define GFSI_S3_HEADERS_MAX         4  /* that the mount's requests have in common */
#define GFSI_S3_REQUEST_HEADERS_MAX 12 /* of one request, beside these */

#define GFSI_S3_PAYLOAD_HASH_MAX 65 /* SHA-256 in hex, or UNSIGNED-PAYLOAD, with NUL */

/* What proves who asks. Empty texts: nobody in particular, requests are not signed. */
struct gfsi_s3_keys {
    char id[GFSI_SECRET_MAX + 1];
    char secret[GFSI_SECRET_MAX + 1];
    char token[GFSI_SECRET_MAX + 1]; /* "": the key is not a temporary one */
};

struct gfsi_s3 {
    struct gfsi_s3_place place;
    struct gfs_ufs_limits limits;
    const struct gfs_props *props;
    struct gfsi_http_base base;
    struct gfsi_http_client *client;
    struct gfsi_s3_identity *identity; /* where keys come from; NULL: from the properties */
    char proxy[GFS_UFS_URI_MAX];
    /* What requests carry for objects, and for the bucket; end with NULL. */
    const char *object_headers[GFSI_S3_HEADERS_MAX + 1];
    const char *bucket_headers[GFSI_S3_HEADERS_MAX + 1];
    const char *create_headers[GFSI_S3_HEADERS_MAX + 1]; /* of requests that create an object */
    char sse_key[128];                                   /* header lines */
    char sse_md5[128];
    char kms_key[GFSI_SECRET_MAX + 64];
    const char *unknown_encryption; /* that the mount wants; NULL: none */

    pthread_mutex_t mutex;
    char region[GFSI_S3_REGION_MAX]; /* the store may name another one than was set */
    struct gfsi_s3_keys accepted;    /* that the store took last */
    int64_t warned;                  /* that it refuses those which came after; 0: never */
};

/* ---- credentials.c ---- */

/* Chooses the source of the mount's keys, and reports bad settings. Needs place, limits and proxy. */
int gfsi_s3_credentials_init(struct gfsi_s3 *s3, struct gfs_err *err);

/* As they are now: a Secret may change at any time. */
int gfsi_s3_keys_read(const struct gfsi_s3 *s3, struct gfsi_s3_keys *out, struct gfs_err *err);

/* ---- encryption.c ---- */

/* Makes the headers that the mount's properties ask for. */
int gfsi_s3_take_headers(struct gfsi_s3 *s3, struct gfs_err *err);

/* Adds those of a request that creates an object. */
int gfsi_s3_add_create_headers(const struct gfsi_s3 *s3,
                               const char *lines[GFSI_S3_REQUEST_HEADERS_MAX + 1],
                               struct gfs_err *err);

/* ---- request.c ---- */

struct gfsi_s3_request {
    enum gfsi_http_method method;
    const char *key;            /* of an object, as it is; "": the bucket itself */
    const char *query;          /* encoded, names in order; NULL: none */
    const char *version;        /* an ETag that the object must have; NULL: any */
    const char *const *headers; /* more of them, NULL at the end; may be NULL */
    bool ranged;
    uint64_t range_first;
    uint64_t range_last;
    int64_t timeout_ns;
    /* Of PUT and POST: bytes, or a source and its checksum. */
    const void *body;
    size_t body_len;
    const struct gfs_ufs_source *source;
    const char *payload_hash;
    /* As in struct gfsi_http_request. */
    bool resume;
    void (*on_restart)(void *arg);
    int (*on_headers)(void *arg, const struct gfsi_http_answer *answer, struct gfs_err *err);
    int (*on_body)(void *arg, const char *data, size_t len, struct gfs_err *err);
    int (*on_end)(void *arg, struct gfs_err *err);
    void *arg;
};

/* Signs and sends. Every request may be sent again: write.c says why none does harm. Once more, when the store names another region, or refuses a key that has been
 * replaced meanwhile; and with the key before, when it refuses the new one: its id and secret may be
 * written one after the other, and stores take a while to know a new key. */
int gfsi_s3_perform(struct gfsi_s3 *s3, const struct gfsi_s3_request *request,
                    struct gfsi_http_answer *answer, struct gfs_err *err);

/* Adds the headers that sign a request; `arg` is the mount. For struct gfsi_http_options. */
int gfsi_s3_authorize(void *arg, const struct gfsi_http_request *request,
                      struct gfsi_http_headers *headers, struct gfs_err *err);

/* ---- list.c ---- */

/* The key of a path below the mount, with `end` ("/" or "") behind it. */
int gfsi_s3_key(const struct gfsi_s3 *s3, const char *path, const char *end, struct gfs_buf *out,
                struct gfs_err *err);

int gfsi_s3_list(void *mount, const char *path, struct gfs_ufs_listing *out, struct gfs_err *err);

/* Whether anything lies below `path`: 0 or GFS_ENOENT. */
int gfsi_s3_look_below(struct gfsi_s3 *s3, const char *path, struct gfs_err *err);

/* Whether something other than its marker lies below the directory `path`; GFS_ENOENT: not even that. */
int gfsi_s3_has_entries(struct gfsi_s3 *s3, const char *path, bool *has, struct gfs_err *err);

/* ---- write.c ---- */

extern const struct gfsi_ufs_writes gfsi_s3_writes;

#define GFSI_S3_ID_HEADER                                                                          \
    "x-amz-meta-goosefs-write" /* has the id of the write that made an object */

/* An object as it is now. */
struct gfsi_s3_now {
    bool exists;
    uint64_t size;
    char version[GFS_UFS_VERSION_MAX + 1];
    char id[GFS_UFS_WRITE_ID_MAX + 1]; /* "": made by others */
};

/* 0 also when there is none. */
int gfsi_s3_look(struct gfsi_s3 *s3, const char *key, struct gfsi_s3_now *out, struct gfs_err *err);

/* Sends a request that writes, and takes the answer's body (NULL: not needed) and the version that it has as
 * ETag, in the headers or the body ("": none). */
int gfsi_s3_tell(struct gfsi_s3 *s3, const struct gfsi_s3_request *request, struct gfs_buf *body,
                 char version[GFS_UFS_VERSION_MAX + 1], struct gfs_err *err);

/* The same for one that makes or deletes the object request->key, if `target` allows it. */
int gfsi_s3_tell_if(struct gfsi_s3 *s3, const struct gfs_ufs_target *target,
                    const struct gfsi_s3_request *request, char version[GFS_UFS_VERSION_MAX + 1],
                    struct gfs_err *err);

/* Adds a line, which has to last as long as the request. */
void gfsi_s3_add_header(const char *lines[GFSI_S3_REQUEST_HEADERS_MAX + 1], const char *line);

/* What a store wants to know of a source before it gets the bytes. */
struct gfsi_s3_checksum {
    char md5_line[48]; /* a header */
    char payload_hash[GFSI_S3_PAYLOAD_HASH_MAX];
};
int gfsi_s3_checksum_of(const struct gfsi_s3 *s3, const struct gfs_ufs_source *source,
                        struct gfsi_s3_checksum *out, struct gfs_err *err);

/* ---- upload.c ---- */

void gfsi_s3_limits(const void *mount, struct gfs_ufs_write_limits *out);
int gfsi_s3_upload_begin(void *mount, const struct gfs_ufs_target *target,
                         char upload[GFS_UFS_UPLOAD_MAX + 1], struct gfs_err *err);
int gfsi_s3_upload_part(void *mount, const char *path, const char *upload, uint32_t number,
                        const struct gfs_ufs_source *source, struct gfs_ufs_part *out,
                        struct gfs_err *err);
int gfsi_s3_upload_parts(void *mount, const char *path, const char *upload,
                         struct gfs_ufs_part **out, size_t *count, struct gfs_err *err);
int gfsi_s3_upload_complete(void *mount, const struct gfs_ufs_target *target, const char *upload,
                            const struct gfs_ufs_part *parts, size_t count,
                            char version[GFS_UFS_VERSION_MAX + 1], struct gfs_err *err);
int gfsi_s3_upload_abort(void *mount, const char *path, const char *upload, struct gfs_err *err);

/* ---- names.c ---- */

int gfsi_s3_copy(void *mount, const char *from, const char *version, const char *to,
                 char version_out[GFS_UFS_VERSION_MAX + 1], struct gfs_err *err);
int gfsi_s3_rename(void *mount, const char *from, const char *version, const char *to,
                   struct gfs_err *err);
int gfsi_s3_remove(void *mount, const char *path, const char *version, struct gfs_err *err);
int gfsi_s3_make_directory(void *mount, const char *path, struct gfs_err *err);
int gfsi_s3_remove_directory(void *mount, const char *path, struct gfs_err *err);

#endif
