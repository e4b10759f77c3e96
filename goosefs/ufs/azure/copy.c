/* Copies within the service: Put Blob From URL, or Put Block From URL and a block list. Both replace the target in one
 * step. Copy Blob would empty the target first, and fill it later. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include <gfs/base/clock.h>
#include <gfs/base/str.h>

#include "azure/azure.h"

#define SLOWEST_RATE (UINT64_C(1) << 20) /* bytes a second that the service is waited for */

struct copying {
    struct gfsi_azure *azure;
    const char *from;
    const struct gfsi_blob_object *source;
    const struct gfsi_azure_new_blob *blob;
    char upload[33];
    uint64_t block_size;
};

static int64_t work_of(uint64_t bytes)
{
    return (int64_t)(bytes / SLOWEST_RATE) * GFS_NS_PER_S;
}

static int copy_whole(const struct copying *c, struct gfsi_azure_reply *reply, struct gfs_err *err)
{
    const struct gfsi_azure_request request = {
        .method = GFSI_HTTP_PUT,
        .key = c->blob->key,
        .status = 201,
        .headers =
            (const char *const[]){"x-ms-blob-type", "BlockBlob", "x-ms-copy-source-blob-properties",
                                  "false", "x-ms-source-if-match", c->source->version, NULL},
        .attributes = c->blob->attributes,
        .replaces = c->blob->replaces,
        .copy_of = c->from,
        .work_ns = work_of(c->source->size),
    };

    return gfsi_azure_create(c->azure, &request, reply, err);
}

static int copy_block(void *arg, size_t i, struct gfs_err *err)
{
    const struct copying *c = arg;
    const uint64_t first = i * c->block_size;
    const uint64_t left = c->source->size - first;
    const uint64_t len = left < c->block_size ? left : c->block_size;
    const char *scope = json_string_value(json_object_get(c->blob->attributes, GFSI_AZURE_SCOPE));
    char id[GFSI_AZURE_BLOCK_ID_MAX];
    char range[64];
    struct gfsi_azure_reply reply;

    gfsi_azure_block_id(c->upload, (uint32_t)i + 1, id);
    snprintf(range, sizeof(range), "bytes=%" PRIu64 "-%" PRIu64, first, first + len - 1);

    const struct gfsi_azure_request request = {
        .method = GFSI_HTTP_PUT,
        .key = c->blob->key,
        .status = 201,
        .query = (const char *const[]){"blockid", id, "comp", "block", NULL},
        .headers = (const char *const[]){"x-ms-source-range", range, "x-ms-source-if-match",
                                         c->source->version, GFSI_AZURE_SCOPE,
                                         scope != NULL ? scope : "", NULL},
        .copy_of = c->from,
        .work_ns = work_of(len),
    };

    return gfsi_azure_perform(c->azure, &request, &reply, err);
}

static int copy_in_blocks(struct copying *c, char *version_out, struct gfs_err *err)
{
    const uint64_t least = c->source->size / GFSI_AZURE_BLOCKS_MAX + 1;
    const char *md5 = gfsi_azure_property(c->source, "Content-MD5");

    c->block_size = least > GFSI_AZURE_COPY_BLOCK ? least : GFSI_AZURE_COPY_BLOCK;
    gfsi_ufs_random_hex(c->upload);

    const size_t count = (size_t)((c->source->size + c->block_size - 1) / c->block_size);

    /* The service computes no checksum for a block list. */
    if (*md5 != '\0' && json_object_set_new(c->blob->attributes, "x-ms-blob-content-md5",
                                            json_string_nocheck(md5)) < 0) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }

    const int rc = gfs_in_parallel(count, GFSI_AZURE_COPY_BLOCKS_AT_ONCE, copy_block, c, err);

    return rc < 0 ? rc
                  : gfsi_azure_commit(c->azure, c->blob, c->upload, NULL, count, version_out, err);
}

int gfsi_azure_copy_blob(struct gfsi_azure *azure, const char *from,
                         const struct gfsi_blob_object *source,
                         const struct gfsi_azure_new_blob *blob,
                         char version_out[GFS_UFS_VERSION_MAX + 1], struct gfs_err *err)
{
    struct copying c = {.azure = azure, .from = from, .source = source, .blob = blob};
    struct gfsi_azure_reply reply;

    if (source->size > GFSI_AZURE_COPY_BLOCK) {
        return copy_in_blocks(&c, version_out, err);
    }

    const int rc = copy_whole(&c, &reply, err);

    /* Azurite copies only blocks. An empty source has none, so its version would not be checked. */
    if (reply.status == 501 && source->size > 0) {
        return copy_in_blocks(&c, version_out, err);
    }
    return rc < 0 ? rc : gfs_str_copy(version_out, GFS_UFS_VERSION_MAX + 1, reply.version);
}

int gfsi_azure_copy(struct gfsi_blob_mount *mount, const char *from,
                    const struct gfsi_blob_object *source, const struct gfsi_blob_target *target,
                    char version_out[GFS_UFS_VERSION_MAX + 1], struct gfs_err *err)
{
    json_auto_t *attributes = NULL;

    if (source->archived) {
        return gfs_err_set(err, GFS_EPRECONDITION, "%.300s is archived: rehydrate it first", from);
    }

    const int rc = gfsi_azure_target_headers(gfsi_azure_of(mount), target, &attributes, err);
    const struct gfsi_azure_new_blob blob = {target->key, target->replaces, attributes};

    return rc < 0
               ? rc
               : gfsi_azure_copy_blob(gfsi_azure_of(mount), from, source, &blob, version_out, err);
}
