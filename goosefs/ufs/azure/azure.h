/* What the files of azure/ share. Operations have the contracts of blob/service.h. */
#ifndef GFSI_AZURE_H
#define GFSI_AZURE_H

#include "azure/credentials.h"
#include "azure/xml.h"
#include "http/range.h"

struct gfsi_azure {
    struct gfsi_blob_mount mount;
    struct gfsi_azure_place place;
    struct gfsi_azure_credentials *credentials;
    struct gfsi_http_client *blob_client;
    struct gfsi_http_client *dfs_client;
    uint64_t page_size; /* entries */
};

static inline struct gfsi_azure *gfsi_azure_of(struct gfsi_blob_mount *mount)
{
    return (struct gfsi_azure *)mount;
}

/* ---- request.c ---- */

struct gfsi_azure_request {
    enum gfsi_http_method method;
    const char *key; /* NULL: the container */
    int status;      /* that confirms it; unused for a range */

    /* Names and values in turn, then NULL. Pairs with an empty value are left out. Each may be NULL. */
    const char *const *query; /* ordered by name, not encoded */
    const char *const *headers;
    json_t *attributes;   /* more headers, as an object of strings; may be NULL */
    const char *replaces; /* the condition, as in struct gfs_ufs_target */

    const char *copy_of;      /* the key that the service reads the bytes from */
    const char *renamed_from; /* the request goes to the DFS endpoint, and is not repeated */
    const struct gfs_buf *body;
    const struct gfs_ufs_source *source;
    int64_t work_ns; /* as in struct gfsi_http_request */

    struct gfsi_http_range *reading;            /* gets the body, or ... */
    const struct gfsi_azure_document *document; /* ... it is parsed, with `arg` */
    int (*on_headers)(void *arg, const struct gfsi_http_answer *answer, struct gfs_err *err);
    void *arg;
};

#define GFSI_AZURE_CODE_MAX 64

struct gfsi_azure_reply {
    int status;                            /* 0: no answer came */
    char code[GFSI_AZURE_CODE_MAX];        /* of a refusal; "": none */
    char version[GFS_UFS_VERSION_MAX + 1]; /* of a success; "": none */
};

/* *reply is filled on failure, too. */
int gfsi_azure_perform(struct gfsi_azure *azure, const struct gfsi_azure_request *request,
                       struct gfsi_azure_reply *reply, struct gfs_err *err);

/* For the options of both clients. */
int gfsi_azure_authorize(void *arg, const struct gfsi_http_request *request,
                         struct gfsi_http_headers *headers, struct gfs_err *err);

/* ---- error.c ---- */

/* What an answer means that is no success. The text has none of the server's words but the code: they may quote a SAS. */
int gfsi_azure_error(const struct gfsi_azure_reply *reply,
                     const struct gfsi_azure_credentials *credentials, const char *url,
                     struct gfs_err *err);

/* Whether the blob is a page or append blob, which no write turns into a block blob. */
bool gfsi_azure_is_other_type(const struct gfsi_azure_reply *reply);

/* ---- attributes.c ---- */

#define GFSI_AZURE_SCOPE "x-ms-encryption-scope"

int gfsi_azure_look(struct gfsi_blob_mount *mount, const char *key, struct gfsi_blob_object *out,
                    struct gfs_err *err);

/* Whether an object of `look` lies in an account with a hierarchical namespace. */
bool gfsi_azure_is_hierarchical(const struct gfsi_blob_object *object);

/* A header of the answer to `look`; "": none, or not one that is kept. */
const char *gfsi_azure_property(const struct gfsi_blob_object *object, const char *name);

/* The headers that set these metadata. NULL when out of memory. */
json_t *gfsi_azure_metadata_headers(json_t *metadata, bool marker);

/* The headers that give a new blob the target's attributes. Asks for the tags, if it has any. */
int gfsi_azure_target_headers(struct gfsi_azure *azure, const struct gfsi_blob_target *target,
                              json_t **out, struct gfs_err *err);

/* Performs a request that makes a blob with request->attributes; without the tags if the credentials may not set them. */
int gfsi_azure_create(struct gfsi_azure *azure, const struct gfsi_azure_request *request,
                      struct gfsi_azure_reply *reply, struct gfs_err *err);

/* ---- write.c ---- */

/* Deletes the page or append blob in the target's place, if the target's condition holds. */
int gfsi_azure_make_way(struct gfsi_azure *azure, const struct gfsi_blob_target *target,
                        struct gfs_err *err);

int gfsi_azure_put(struct gfsi_blob_mount *mount, const struct gfsi_blob_target *target,
                   const struct gfs_ufs_source *source, char version_out[GFS_UFS_VERSION_MAX + 1],
                   struct gfs_err *err);
int gfsi_azure_set_metadata(struct gfsi_blob_mount *mount, const char *key,
                            const struct gfsi_blob_object *object, json_t *metadata,
                            char version_out[GFS_UFS_VERSION_MAX + 1], struct gfs_err *err);
int gfsi_azure_remove(struct gfsi_blob_mount *mount, const char *key, const char *version,
                      struct gfs_err *err);
int gfsi_azure_rename(struct gfsi_blob_mount *mount, const char *from,
                      const struct gfsi_blob_object *source, const char *to, const char *replaces,
                      struct gfs_err *err);

/* ---- blocks.c ---- */

/* A blob that is about to be made. */
struct gfsi_azure_new_blob {
    const char *key;
    const char *replaces;
    json_t *attributes; /* of gfsi_azure_target_headers; may be NULL */
};

/* Makes the blob of an upload's blocks: those of `parts`, or with NULL those from 1 to `count`. */
int gfsi_azure_commit(struct gfsi_azure *azure, const struct gfsi_azure_new_blob *blob,
                      const char *upload, const struct gfs_ufs_part *parts, size_t count,
                      char version_out[GFS_UFS_VERSION_MAX + 1], struct gfs_err *err);

int gfsi_azure_put_part(struct gfsi_blob_mount *mount, const char *key, const char *upload,
                        uint32_t number, const struct gfs_ufs_source *source,
                        struct gfs_ufs_part *out, struct gfs_err *err);
int gfsi_azure_list_parts(struct gfsi_blob_mount *mount, const char *key, const char *upload,
                          struct gfs_ufs_part **out, size_t *count, struct gfs_err *err);
int gfsi_azure_complete(struct gfsi_blob_mount *mount, const struct gfsi_blob_target *target,
                        const char *upload, const struct gfs_ufs_part *parts, size_t count,
                        char version_out[GFS_UFS_VERSION_MAX + 1], struct gfs_err *err);

/* ---- copy.c ---- */

#define GFSI_AZURE_COPY_BLOCK          (UINT64_C(64) << 20) /* longer sources are copied in blocks */
#define GFSI_AZURE_COPY_BLOCKS_AT_ONCE 8

/* `source` needs only its size and version. */
int gfsi_azure_copy_blob(struct gfsi_azure *azure, const char *from,
                         const struct gfsi_blob_object *source,
                         const struct gfsi_azure_new_blob *blob,
                         char version_out[GFS_UFS_VERSION_MAX + 1], struct gfs_err *err);

int gfsi_azure_copy(struct gfsi_blob_mount *mount, const char *from,
                    const struct gfsi_blob_object *source, const struct gfsi_blob_target *target,
                    char version_out[GFS_UFS_VERSION_MAX + 1], struct gfs_err *err);

#endif
