/* Changes that are one request: Put Blob, Set Blob Metadata, Delete Blob, and the DFS endpoint's rename. */
#include <string.h>

#include <gfs/base/clock.h>
#include <gfs/base/str.h>

#include "azure/azure.h"
#include "http/digest.h"

#define RENAME_WORK_NS   (60 * GFS_NS_PER_S)
#define RENAME_STEPS_MAX 10000 /* continuations; beyond: GFS_EPROTO */

int gfsi_azure_remove(struct gfsi_blob_mount *mount, const char *key, const char *version,
                      struct gfs_err *err)
{
    const struct gfsi_azure_request request = {
        .method = GFSI_HTTP_DELETE, .key = key, .status = 202, .replaces = version};
    struct gfsi_azure_reply reply;

    return gfsi_azure_perform(gfsi_azure_of(mount), &request, &reply, err);
}

int gfsi_azure_make_way(struct gfsi_azure *azure, const struct gfsi_blob_target *target,
                        struct gfs_err *err)
{
    if (target->replaces != NULL && *target->replaces == '\0') {
        return gfs_err_set(err, GFS_ECHANGED, "%.300s: the blob exists", target->key);
    }

    const int rc = gfsi_azure_remove(&azure->mount, target->key, target->replaces, err);

    /* After a lost answer the blob is gone. The write that follows must find no blob, so it replaces nothing unseen. */
    return rc == GFS_ENOENT || rc == GFS_ECHANGED ? 0 : rc;
}

int gfsi_azure_put(struct gfsi_blob_mount *mount, const struct gfsi_blob_target *target,
                   const struct gfs_ufs_source *source, char version_out[GFS_UFS_VERSION_MAX + 1],
                   struct gfs_err *err)
{
    struct gfsi_azure *azure = gfsi_azure_of(mount);
    json_auto_t *attributes = NULL;
    char md5[GFSI_HTTP_MD5_SIZE] = "";
    struct gfsi_azure_reply reply;
    const struct gfsi_http_digests digests = {.md5 = md5};
    int rc = gfsi_http_digest(azure->blob_client, source, &digests, err);

    rc = rc < 0 ? rc : gfsi_azure_target_headers(azure, target, &attributes, err);
    if (rc < 0) {
        return rc;
    }

    struct gfsi_azure_request request = {
        .method = GFSI_HTTP_PUT,
        .key = target->key,
        .status = 201,
        .headers = (const char *const[]){"x-ms-blob-type", "BlockBlob", "Content-MD5", md5, NULL},
        .attributes = attributes,
        .replaces = target->replaces,
        .source = source,
    };

    rc = gfsi_azure_create(azure, &request, &reply, err);
    if (gfsi_azure_is_other_type(&reply)) {
        request.replaces = GFS_UFS_NO_OBJECT;
        rc = gfsi_azure_make_way(azure, target, err);
        rc = rc < 0 ? rc : gfsi_azure_create(azure, &request, &reply, err);
    }
    return rc < 0 ? rc : gfs_str_copy(version_out, GFS_UFS_VERSION_MAX + 1, reply.version);
}

int gfsi_azure_set_metadata(struct gfsi_blob_mount *mount, const char *key,
                            const struct gfsi_blob_object *object, json_t *metadata,
                            char version_out[GFS_UFS_VERSION_MAX + 1], struct gfs_err *err)
{
    /* A real directory shows the marker's entry by itself, and does not let it be set. */
    json_auto_t *attributes = gfsi_azure_metadata_headers(
        metadata, object->directory && !gfsi_azure_is_hierarchical(object));
    const struct gfsi_azure_request request = {
        .method = GFSI_HTTP_PUT,
        .key = key,
        .status = 200,
        .query = (const char *const[]){"comp", "metadata", NULL},
        .headers = (const char *const[]){GFSI_AZURE_SCOPE,
                                         gfsi_azure_property(object, GFSI_AZURE_SCOPE), NULL},
        .attributes = attributes,
        .replaces = object->version,
    };
    struct gfsi_azure_reply reply;

    if (attributes == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }

    const int rc = gfsi_azure_create(gfsi_azure_of(mount), &request, &reply, err);

    return rc < 0 ? rc : gfs_str_copy(version_out, GFS_UFS_VERSION_MAX + 1, reply.version);
}

/* ---- renames -------------------------------------------------------------------------------- */

static int take_continuation(void *arg, const struct gfsi_http_answer *answer, struct gfs_err *err)
{
    const char *token = gfsi_http_answer_header(answer, "x-ms-continuation");

    return gfs_str_copy(arg, GFSI_BLOB_TOKEN_MAX, token + strspn(token, "\r\n")) == 0
               ? 0
               : gfs_err_set(err, GFS_EPROTO, "the continuation of a rename is too long");
}

int gfsi_azure_rename(struct gfsi_blob_mount *mount, const char *from,
                      const struct gfsi_blob_object *source, const char *to, const char *replaces,
                      struct gfs_err *err)
{
    char token[GFSI_BLOB_TOKEN_MAX] = "";
    const struct gfsi_azure_request request = {
        .method = GFSI_HTTP_PUT,
        .key = to,
        .status = 201,
        .query = (const char *const[]){"continuation", token, "mode", "posix", NULL},
        .headers = (const char *const[]){"x-ms-source-if-match",
                                         source->directory ? "" : source->version, NULL},
        .replaces = replaces,
        .renamed_from = from,
        .work_ns = RENAME_WORK_NS,
        .on_headers = take_continuation,
        .arg = token,
    };
    struct gfsi_azure_reply reply;

    /* The DFS endpoint of other accounts renames too, but blob by blob. */
    if (!gfsi_azure_is_hierarchical(source)) {
        return gfs_err_set(err, GFS_EUNSUPPORTED, "%s: the account has no hierarchical namespace",
                           mount->display);
    }
    for (int i = 0; i < RENAME_STEPS_MAX; i++) {
        const int rc = gfsi_azure_perform(gfsi_azure_of(mount), &request, &reply, err);

        if (rc == GFS_EUNAUTH || (rc == GFS_EUNAVAIL && reply.status == 0)) {
            return gfs_err_wrap(err, rc,
                                "a rename needs the DFS endpoint, unless "
                                "fs.azure.account.hns.enabled is false");
        }
        if (rc < 0 || *token == '\0') {
            return rc;
        }
    }
    return gfs_err_set(err, GFS_EPROTO, "%.300s: the rename does not end", from);
}
