/* One mounted bucket, or a directory of it: what the files of this driver share. */
#ifndef GFSI_S3_H
#define GFSI_S3_H

#include <pthread.h>

#include <gfs/base/map.h>

#include "driver.h"
#include "http/client.h"
#include "s3/identity.h"
#include "s3/place.h"

#define GFSI_S3_HEADERS_MAX         4   /* that the mount's requests have in common */
#define GFSI_S3_REQUEST_HEADERS_MAX 256 /* of one request, beside these */
#define GFSI_S3_CONDITIONS_MAX      4   /* likewise */

#define GFSI_S3_PAYLOAD_HASH_MAX 65 /* SHA-256 in hex, or UNSIGNED-PAYLOAD, with NUL */

/* A probe's directory in the mount's root. It stays where markers cannot be deleted. */
#define GFSI_S3_SCRATCH_MARKER GFSI_UFS_TEMP_PREFIX "marker"

/* What proves who asks. Empty texts: nobody in particular, requests are not signed. */
struct gfsi_s3_keys {
    char id[GFSI_SECRET_MAX + 1];
    char secret[GFSI_SECRET_MAX + 1];
    char token[GFSI_SECRET_MAX + 1]; /* "": the key is not a temporary one */
};

struct gfsi_s3_signing;

/* Signs `what` with these keys and the present time, and adds the headers for date, session token and
 * signature. The headers in `what` are the caller's to send. */
int gfsi_s3_add_signature(const struct gfsi_s3_signing *what, const struct gfsi_s3_keys *keys,
                          struct gfsi_http_headers *headers);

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
    struct gfsi_ufs_abilities abilities;
    pthread_mutex_t probe_mutex; /* held while a scratch object tries an ability */
    bool asked_retention;        /* under that mutex */
    bool has_placeholders;       /* as a listing has shown; atomic */
    uint64_t small_puts;         /* of new objects, while If-None-Match was only accepted; atomic */
    uint64_t small_copies;       /* the same */

    pthread_mutex_t mutex;
    char region[GFSI_S3_REGION_MAX]; /* the store may name another one than was set */
    struct gfsi_s3_keys accepted;    /* that the store took last */
    size_t sampled;                  /* posix_list.c: credit spent, in listed objects */
    struct gfs_map empty_prefixes;
    int64_t warned; /* that it refuses those which came after; 0: never */
};

/* ---- credentials.c ---- */

/* Chooses the source of the mount's keys, and reports bad settings. Needs place, limits and proxy. */
int gfsi_s3_credentials_init(struct gfsi_s3 *s3, struct gfs_err *err);

/* As they are now: a Secret may change at any time. */
int gfsi_s3_keys_read(const struct gfsi_s3 *s3, struct gfsi_s3_keys *out, struct gfs_err *err);

/* ---- encryption.c ---- */

/* Makes the headers that the mount's properties ask for. */
int gfsi_s3_take_headers(struct gfsi_s3 *s3, struct gfs_err *err);

/* GFS_EUNSUPPORTED if the mount asks for an encryption that is not known: nothing may be written. */
int gfsi_s3_check_encryption(const struct gfsi_s3 *s3, struct gfs_err *err);

/* ---- request.c ---- */

/* The store's last refusal of a request. */
struct gfsi_s3_refusal {
    int status;         /* 0: none */
    char code[64];      /* "": the answer had none */
    bool delete_marker; /* is the key's latest version */
    bool retained;      /* an object lock is the reason */
};

struct gfsi_s3_request {
    enum gfsi_http_method method;
    const char *key;               /* of an object, as it is; "": the bucket itself */
    const char *query;             /* encoded, names in order; NULL: none */
    const char *version;           /* an ETag that the object must have; NULL: any */
    const char *const *headers;    /* more of them, NULL at the end; may be NULL */
    const char *const *conditions; /* likewise */
    bool accepts_gzip;
    bool without_customer_key; /* it is about the object, but not about its bytes */
    bool ends_on_conflict;     /* status 409 is GFS_EABORTED, and the request is not sent again */
    struct gfsi_s3_refusal *refusal; /* is filled in; may be NULL */
    bool ranged;
    uint64_t range_first;
    uint64_t range_last;
    int64_t timeout_ns;
    int64_t work_ns;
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

/* Signs and sends. Every request may be sent again: condition.c says why none does harm. Once more, when the store names another region, or refuses a key that has been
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

/* Whether an object lies below `path`, at any depth: 0 or GFS_ENOENT. */
int gfsi_s3_look_below(struct gfsi_s3 *s3, const char *path, struct gfs_err *err);

/* The first `keys` keys below the directory `path`, those that listings hide included. *marked: the
 * directory's marker is one of them. `flat`: in place of subdirectories, their objects count as skipped.
 * GFS_ENOENT: there are none. */
int gfsi_s3_peek(struct gfsi_s3 *s3, const char *path, size_t keys, bool flat,
                 struct gfs_ufs_listing *out, bool *marked, struct gfs_err *err);

int gfsi_s3_list_after(void *mount, const char *path, const char *after, size_t max,
                       struct gfs_ufs_listing *out, struct gfs_err *err);

/* What a listing shows of one key. */
struct gfsi_s3_listed {
    bool object;
    bool directory;
    struct gfs_ufs_stat stat; /* of the object */
};

/* Looks for `key` in a listing of its parent. The answer about an object is exact. With `as_directory`,
 * a directory is found, too, if it is among the first 1000 names that begin like it. */
int gfsi_s3_find(struct gfsi_s3 *s3, const char *key, bool as_directory, struct gfsi_s3_listed *out,
                 struct gfs_err *err);

/* Whether the parent of `path` lists a prefix of that name, and no object. 1 or 0. */
int gfsi_s3_is_listed_prefix(struct gfsi_s3 *s3, const char *path, struct gfs_err *err);

/* ---- empty_prefix.c ---- */

struct gfsi_s3_sample;

/* Takes the prefixes without objects out of the latest page of the directory `dir`. */
int gfsi_s3_empty_prefixes_drop(struct gfsi_s3 *s3, const char *dir, struct gfsi_s3_sample *sample,
                                struct gfs_ufs_listing *listing, struct gfs_err *err);

/* Whether the parent lists `path`, which has no objects. The mount learns from a yes. */
bool gfsi_s3_empty_prefix_is_listed(struct gfsi_s3 *s3, const char *path);

/* `path` has no objects. The next listing of its parent checks it. */
void gfsi_s3_empty_prefix_remember(struct gfsi_s3 *s3, const char *path);

/* With the mount's mutex, or when it closes. */
void gfsi_s3_empty_prefixes_clear(struct gfsi_s3 *s3);

/* ---- object.c ---- */

/* An object as it is now. */
struct gfsi_s3_now {
    bool exists;
    bool delete_marker;
    bool archived;
    uint64_t size; /* GFS_UFS_SIZE_ANY: not told */
    int64_t mtime_ms;
    char version[GFS_UFS_VERSION_MAX + 1];
    char id[GFS_UFS_WRITE_ID_MAX + 1]; /* "": made or copied by others */
    bool bound;                        /* the id was written for this key */
    struct gfs_ufs_access stored;
};

struct gfsi_s3_attributes;

/* 0 also when there is none. `attributes` may be NULL. */
int gfsi_s3_look(struct gfsi_s3 *s3, const char *key, struct gfsi_s3_now *out,
                 struct gfsi_s3_attributes *attributes, struct gfs_err *err);

/* The same; `link` gets the target of a symbolic link if the metadata have it. */
int gfsi_s3_look_for_link(struct gfsi_s3 *s3, const char *key, struct gfsi_s3_now *out,
                          char link[GFS_UFS_PATH_MAX], struct gfs_err *err);

/* The file that an existing object is. */
void gfsi_s3_stat_of(const struct gfsi_s3 *s3, const struct gfsi_s3_now *now,
                     struct gfs_ufs_stat *out);

/* What a refusal of a request for `key` means: some stores answer 403 for a missing key if the right to
 * list depends on the prefix. Returns GFS_ENOENT if a listing shows that, else an error. */
int gfsi_s3_missing_or_refused(struct gfsi_s3 *s3, const char *key, struct gfs_err *err);

/* Whether the answer to a request that accepts gzip was compressed on the way, so that neither its
 * size nor its ETag are the object's. */
bool gfsi_s3_is_recoded(const struct gfsi_http_answer *answer);

#define GFSI_S3_ID_HEADER      "x-amz-meta-goosefs-write" /* the write that made the object */
#define GFSI_S3_BINDING_HEADER "x-amz-meta-goosefs-key"   /* the key and size that it wrote */
#define GFSI_S3_BINDING_MAX    40

/* `size` may be GFS_UFS_SIZE_ANY. */
void gfsi_s3_binding(const struct gfsi_s3 *s3, const char *key, uint64_t size,
                     char out[GFSI_S3_BINDING_MAX]);

/* ---- posix_list.c ---- */

/* Whether the mount reads POSIX attributes at all. */
bool gfsi_s3_reads_attributes(const struct gfsi_s3 *s3);

/* Of one listing. */
struct gfsi_s3_sample {
    size_t prefixes;      /* new ones that empty_prefix.c has checked ... */
    size_t full_prefixes; /* ... and in vain */
    const char *
        marker; /* what follows the directory's path in the key of its marker or placeholder; NULL: the page has neither */
    size_t done;   /* entries of the listing that earlier pages had */
    bool marked;   /* the directory's marker has attributes */
    bool found;    /* the directory has POSIX attributes */
    size_t misses; /* since then, less the hits */
};

/* Adds links, modes, owners and times to the entries of the last page. */
int gfsi_s3_read_attributes(struct gfsi_s3 *s3, const char *path, struct gfsi_s3_sample *sample,
                            struct gfs_ufs_listing *listing, struct gfs_err *err);

int gfsi_s3_link(void *mount, const char *path, char out[GFS_UFS_PATH_MAX], struct gfs_err *err);

/* ---- write.c ---- */

extern const struct gfsi_ufs_writes gfsi_s3_writes;

#endif
