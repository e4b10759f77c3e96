/* What the files that write to a bucket share. From the bottom up: proof.c sends one request and judges
 * its answer, condition.c makes one change under a condition, attributes.c gives a new object its
 * headers, and write.c, upload.c, copy.c, delete.c and directory.c are the operations. */
#ifndef GFSI_S3_WRITE_H
#define GFSI_S3_WRITE_H

#include "s3/attributes.h"
#include "s3/s3.h"

/* ---- proof.c ---- */

/* What an answer must have to count as a success. */
enum gfsi_s3_proof {
    GFSI_S3_PROOF_NONE,    /* the caller parses the body */
    GFSI_S3_PROOF_ETAG,    /* an ETag header and no body */
    GFSI_S3_PROOF_RESULT,  /* the whole result of a copy or a completion, with an ETag */
    GFSI_S3_PROOF_DELETED, /* status 204 */
};

struct gfsi_s3_reply {
    struct gfsi_s3_refusal refusal;
    bool unproven;   /* 2xx without the proof: the request may or may not have had its effect */
    bool wrong_size; /* the store has the object that it confirmed, but not of the wanted size */
    bool repeat_refused; /* with 412, see gfsi_s3_change.probes */
    char version[GFS_UFS_VERSION_MAX + 1];
};

/* Sends a request. `body` (may be NULL) gets the answer's. An unproven answer is GFS_EUNAVAIL. */
int gfsi_s3_tell(struct gfsi_s3 *s3, const struct gfsi_s3_request *request,
                 enum gfsi_s3_proof proof, struct gfs_buf *body, struct gfsi_s3_reply *reply,
                 struct gfs_err *err);

/* Whether a refusal may mean that the store does not know the request or one of its headers. */
bool gfsi_s3_may_be_unknown(const struct gfsi_s3_refusal *refusal);

/* How long a store may work on so many bytes without sending any. */
int64_t gfsi_s3_work_ns(uint64_t size);

/* ---- condition.c ---- */

enum gfsi_s3_action { GFSI_S3_PUT, GFSI_S3_COMPLETE, GFSI_S3_COPY, GFSI_S3_DELETE };

/* One request that makes or deletes the object request.key. */
struct gfsi_s3_change {
    enum gfsi_s3_action action;
    struct gfsi_s3_request request; /* without conditions */
    const char *path;
    const char *replaces;           /* as in struct gfs_ufs_target */
    const char *id;                 /* that the object gets; NULL: none */
    uint64_t size;                  /* that the object gets; GFS_UFS_SIZE_ANY: not known */
    const char *source_version;     /* of the object that is copied; else NULL */
    bool any_source;                /* the store is not asked to compare source_version */
    const struct gfsi_s3_now *seen; /* the object a moment ago; NULL: not looked at. Used once */
    bool checked;                   /* no HEAD before the first request. Used once */
    bool caller_confirms;           /* no HEAD after a copy whose result is source_version */
    bool probes; /* a copy to a new key is sent again, which its condition should forbid */
    /* For trials: sends only the header of this ability, without a look before or a fallback. */
    const enum gfsi_ufs_ability *only;
};

/* 0: the store has confirmed the change, and reply->version is the object's. */
int gfsi_s3_change(struct gfsi_s3 *s3, struct gfsi_s3_change *change, struct gfsi_s3_reply *reply,
                   struct gfs_err *err);

/* The first step of it, for a caller with much to do before. 1: the change has been made already. */
int gfsi_s3_check(struct gfsi_s3 *s3, const struct gfsi_s3_change *change,
                  struct gfsi_s3_reply *reply, struct gfs_err *err);

/* Repeats the successful put of a new object, to learn whether the store enforces If-None-Match. A store that ignores it gets
 * the same bytes again, and reply->version is updated. */
void gfsi_s3_probe_put(struct gfsi_s3 *s3, const struct gfsi_s3_change *change,
                       struct gfsi_s3_reply *reply);

/* The small put, and the small copy, that is repeated: a mount that makes few gains nothing from a probe. */
#define GFSI_S3_PROBE_AFTER 100

#define GFSI_S3_WRONG_VERSION "\"00000000000000000000000000000001\"" /* that no object has */

int gfsi_s3_confirm_gone(void *mount, const char *path, struct gfs_err *err);
int gfsi_s3_remove(void *mount, const char *path, const char *version, struct gfs_err *err);

/* ---- attributes.c ---- */

/* Reads the tags of the object whose other attributes gfsi_s3_look has taken. */
int gfsi_s3_read_tags(struct gfsi_s3 *s3, const char *key, struct gfsi_s3_attributes *attributes,
                      struct gfs_err *err);

/* The same for an object that is overwritten; drops what does not suit the new `bytes`, which may be NULL. */
int gfsi_s3_inherit(struct gfsi_s3 *s3, const char *key, const struct gfs_ufs_source *bytes,
                    struct gfsi_s3_attributes *attributes, struct gfs_err *err);

/* A request that gives an object its attributes: a put, a copy, or the beginning of an upload. */
struct gfsi_s3_creation {
    const char *key;
    const char *id; /* NULL: none */
    uint64_t size;  /* GFS_UFS_SIZE_ANY: not known */
    const struct gfsi_s3_attributes *attributes;
    bool store_copies_metadata; /* content headers, metadata and id are not sent */
    /* May add to the headers. */
    int (*send)(struct gfsi_s3 *s3, void *arg, struct gfsi_s3_headers *headers,
                struct gfsi_s3_reply *reply, struct gfs_err *err);
    void *arg;
};

/* If the store refuses the old object's encryption, tags or storage class, sends the request again with
 * the mount's encryption, without tags, or without the class, and logs that: the bytes matter more. */
int gfsi_s3_create(struct gfsi_s3 *s3, const struct gfsi_s3_creation *creation,
                   struct gfsi_s3_reply *reply, struct gfs_err *err);

/* ---- write.c ---- */

#define GFSI_S3_MD5_LINE_MAX 48

/* The header Content-MD5 for a body. */
int gfsi_s3_md5_line(const void *body, size_t len, char out[GFSI_S3_MD5_LINE_MAX],
                     struct gfs_err *err);

/* What a store wants to know of a source before it gets the bytes. */
struct gfsi_s3_checksum {
    char md5_line[GFSI_S3_MD5_LINE_MAX];
    char payload_hash[GFSI_S3_PAYLOAD_HASH_MAX];
};
int gfsi_s3_checksum_of(const struct gfsi_s3 *s3, const struct gfs_ufs_source *source,
                        struct gfsi_s3_checksum *out, struct gfs_err *err);

#define GFSI_S3_EMPTY_MD5_LINE "content-md5: 1B2M2Y8AsgTpgAmY7PhCfg=="

int gfsi_s3_put(void *mount, const struct gfs_ufs_target *target,
                const struct gfs_ufs_source *source, char version[GFS_UFS_VERSION_MAX + 1],
                struct gfs_err *err);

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

/* The steps of a copy in parts. `object` needs no `send`; no action, request or id. */
int gfsi_s3_upload_create(struct gfsi_s3 *s3, const struct gfsi_s3_creation *object,
                          char upload[GFS_UFS_UPLOAD_MAX + 1], struct gfs_err *err);
int gfsi_s3_upload_copy_part(struct gfsi_s3 *s3, const char *path, const char *upload,
                             const char *const *headers, struct gfs_ufs_part *part,
                             struct gfsi_s3_reply *reply, struct gfs_err *err);
int gfsi_s3_upload_finish(struct gfsi_s3 *s3, const struct gfsi_s3_change *object,
                          const char *upload, const struct gfs_ufs_part *parts, size_t count,
                          struct gfsi_s3_reply *reply, struct gfs_err *err);

/* ---- copy.c ---- */

/* Bytes that are copied with one request. Stores take up to 5 GiB, but a failure repeats all of it. */
#define GFSI_S3_COPY_PART          (UINT64_C(1) << 30)
#define GFSI_S3_COPY_PARTS_AT_ONCE 8

int gfsi_s3_copy(void *mount, const char *from, const char *version,
                 const struct gfs_ufs_target *to, enum gfs_ufs_copy_checks checks,
                 char version_out[GFS_UFS_VERSION_MAX + 1], struct gfs_err *err);
int gfsi_s3_copy_part(void *mount, const char *path, const char *upload, uint32_t number,
                      const struct gfs_ufs_range *from, struct gfs_err *err);
int gfsi_s3_rename(void *mount, const char *from, const char *version, const char *to,
                   struct gfs_err *err);

/* Copies an object onto itself with target->access in its metadata. A store that takes the request for a put would empty the
 * object: the caller has to know that this store does not. GFS_EPROTO: success without a result. */
int gfsi_s3_copy_onto_itself(struct gfsi_s3 *s3, const struct gfs_ufs_target *target,
                             char version_out[GFS_UFS_VERSION_MAX + 1], struct gfs_err *err);

/* For trials: one copy in parts if `ability` is GFSI_CAN_COPY_PARTS, else a whole one with `only`. */
int gfsi_s3_try_copy(struct gfsi_s3 *s3, enum gfsi_ufs_ability ability, const char *from,
                     const struct gfs_ufs_target *to, struct gfsi_s3_reply *reply,
                     struct gfs_err *err);

/* ---- delete.c ---- */

int gfsi_s3_remove_many(void *mount, const struct gfs_ufs_deletions *list, struct gfs_err *err);

/* ---- directory_probe.c ---- */

/* For a new directory whose name has a delete marker. GFS_EINVAL: the store would not list its objects. */
int gfsi_s3_check_below_delete_marker(struct gfsi_s3 *s3, const char *path, struct gfs_err *err);

/* Before the mount's first marker: learns that the store lacks markers if they could not be deleted. */
void gfsi_s3_probe_locked_markers(struct gfsi_s3 *s3);

/* ---- directory.c ---- */

/* Writes the empty object with the key of `path` and `end`, or deletes it if `attributes` is NULL. An answer
 * without proof is checked with a HEAD. GFS_ENOTEMPTY: the store keeps the marker. */
int gfsi_s3_tell_empty(struct gfsi_s3 *s3, const struct gfsi_s3_attributes *attributes,
                       const char *path, const char *end, struct gfsi_s3_reply *reply,
                       struct gfs_err *err);

/* The attributes of a directory's marker or placeholder. Writes nothing. */
int gfsi_s3_read_directory_access(struct gfsi_s3 *s3, const char *path, struct gfs_ufs_access *out,
                                  struct gfs_err *err);

int gfsi_s3_make_directory(void *mount, const char *path, struct gfs_err *err);
int gfsi_s3_make_directory_with(void *mount, const char *path, const struct gfs_ufs_access *access,
                                struct gfs_err *err);
int gfsi_s3_remove_directory(void *mount, const char *path, struct gfs_err *err);
int gfsi_s3_directory_access(void *mount, const char *path, struct gfs_ufs_access *out,
                             struct gfs_err *err);
/* The same from the key that ends with `end`: "/", or "/" and the placeholder's name. */
int gfsi_s3_marker_access(struct gfsi_s3 *s3, const char *path, const char *end,
                          struct gfs_ufs_access *out, struct gfs_err *err);
int gfsi_s3_set_directory_access(struct gfsi_s3 *s3, const char *path,
                                 const struct gfs_ufs_access *access, struct gfs_err *err);

/* ---- posix_write.c ---- */

#define GFSI_S3_PROBE_TEXT "probe" /* of a scratch object */

int gfsi_s3_set_access(void *mount, const struct gfs_ufs_target *target,
                       char version[GFS_UFS_VERSION_MAX + 1], struct gfs_err *err);

/* ---- trial.c ---- */

int gfsi_s3_try_ability(void *mount, enum gfsi_ufs_ability ability, const char *from,
                        const char *to, struct gfs_err *err);

#endif
