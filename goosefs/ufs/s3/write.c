/* Whole objects, and the driver's table of writes. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <openssl/evp.h>

#include <gfs/base/auto.h>
#include <gfs/base/str.h>

#include "http/digest.h"
#include "s3/write.h"

#define MD5_LINE "content-md5: %s"
/* Up to this size, a HEAD before the put of a new object costs more than sending the bytes in vain now and then. */
#define SMALL_PUT (UINT64_C(1) << 20)

int gfsi_s3_md5_line(const void *body, size_t len, char out[GFSI_S3_MD5_LINE_MAX],
                     struct gfs_err *err)
{
    uint8_t digest[EVP_MAX_MD_SIZE];
    char md5[GFSI_HTTP_MD5_SIZE];

    if (EVP_Digest(body, len, digest, NULL, EVP_md5(), NULL) != 1) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }
    EVP_EncodeBlock((uint8_t *)md5, digest, 16);
    snprintf(out, GFSI_S3_MD5_LINE_MAX, MD5_LINE, md5);
    return 0;
}

/* Buckets with locked objects want the MD5, and no store minds it. TLS protects what is signed without the
 * hash of the body; without TLS the signature has to. */
int gfsi_s3_checksum_of(const struct gfsi_s3 *s3, const struct gfs_ufs_source *source,
                        struct gfsi_s3_checksum *out, struct gfs_err *err)
{
    char md5[GFSI_HTTP_MD5_SIZE] = "";
    char sha256[GFSI_HTTP_SHA256_SIZE] = "UNSIGNED-PAYLOAD";
    const struct gfsi_http_digests digests = {.md5 = md5,
                                              .sha256 = s3->place.https ? NULL : sha256};
    const int rc = gfsi_http_digest(s3->client, source, &digests, err);

    if (rc == 0) {
        snprintf(out->md5_line, sizeof(out->md5_line), MD5_LINE, md5);
        gfs_str_copy(out->payload_hash, sizeof(out->payload_hash), sha256);
    }
    return rc;
}

struct put {
    struct gfsi_s3_change change;
    struct gfsi_s3_checksum checksum;
};

static bool is_small_and_new(const struct gfsi_s3_change *put)
{
    return put->replaces != NULL && put->replaces[0] == '\0' && put->size <= SMALL_PUT;
}

static int send_put(struct gfsi_s3 *s3, void *arg, struct gfsi_s3_headers *headers,
                    struct gfsi_s3_reply *reply, struct gfs_err *err)
{
    struct put *put = arg;
    int rc = gfsi_s3_headers_add(headers, "%s", put->checksum.md5_line);

    put->change.request.headers = headers->lines;
    rc = rc < 0 ? gfs_err_set(err, rc, "%s has too many headers", put->change.path)
                : gfsi_s3_change(s3, &put->change, reply, err);
    if (rc == 0 && is_small_and_new(&put->change) &&
        gfsi_ufs_ability(&s3->abilities, GFSI_CAN_PUT_IF_ABSENT) == GFS_UFS_ABILITY_ACCEPTED &&
        __atomic_add_fetch(&s3->small_puts, 1, __ATOMIC_RELAXED) == GFSI_S3_PROBE_AFTER) {
        gfsi_s3_probe_put(s3, &put->change, reply);
    }
    return rc;
}

int gfsi_s3_put(void *mount, const struct gfs_ufs_target *target,
                const struct gfs_ufs_source *source, char version[GFS_UFS_VERSION_MAX + 1],
                struct gfs_err *err)
{
    struct gfsi_s3 *s3 = mount;
    struct gfsi_s3_attributes attributes gfsi_s3_auto_attributes = GFSI_S3_ATTRIBUTES_INIT;
    struct gfsi_s3_now now = {.exists = false};
    struct gfsi_s3_reply reply;
    struct gfs_buf key gfs_auto_buf;

    gfs_buf_init(&key, GFSI_URL_MAX);

    int rc = gfsi_s3_key(s3, target->path, "", &key, err);
    struct put put = {
        .change =
            {
                .action = GFSI_S3_PUT,
                .request = {.method = GFSI_HTTP_PUT, .key = gfs_buf_str(&key), .source = source},
                .path = target->path,
                .replaces = target->replaces,
                .id = target->id,
                .size = source->length,
                .seen = &now,
            },
    };
    const struct gfsi_s3_creation creation = {
        .key = gfs_buf_str(&key),
        .id = target->id,
        .size = source->length,
        .attributes = &attributes,
        .send = send_put,
        .arg = &put,
    };

    put.change.request.payload_hash = put.checksum.payload_hash;
    rc = rc < 0 ? rc : gfsi_s3_check_encryption(s3, err);
    rc = rc < 0 ? rc : gfsi_s3_checksum_of(s3, source, &put.checksum, err);
    put.change.checked =
        is_small_and_new(&put.change) &&
        gfsi_ufs_ability(&s3->abilities, GFSI_CAN_PUT_IF_ABSENT) == GFS_UFS_ABILITY_YES;
    rc = rc < 0 || put.change.checked ? rc : gfsi_s3_look(s3, creation.key, &now, &attributes, err);
    if (rc == 0 && now.exists &&
        (target->replaces == NULL || strcmp(target->replaces, now.version) == 0)) {
        rc = gfsi_s3_inherit(s3, creation.key, source, &attributes, err);
    }
    gfsi_s3_attributes_set(&attributes, target->access, true);
    rc = rc < 0 ? rc : gfsi_s3_create(s3, &creation, &reply, err);
    if (rc == 0) {
        memcpy(version, reply.version, sizeof(reply.version));
    }
    return rc;
}

static int s3_maker(void *mount, const char *path, char id[GFS_UFS_WRITE_ID_MAX + 1],
                    char version[GFS_UFS_VERSION_MAX + 1], struct gfs_err *err)
{
    struct gfsi_s3 *s3 = mount;
    struct gfsi_s3_now now = {.exists = false};
    struct gfs_buf key gfs_auto_buf;

    gfs_buf_init(&key, GFSI_URL_MAX);

    int rc = gfsi_s3_key(s3, path, "", &key, err);

    rc = rc < 0 ? rc : gfsi_s3_look(s3, gfs_buf_str(&key), &now, NULL, err);
    if (rc == 0) {
        memcpy(id, now.id, sizeof(now.id));
        memcpy(version, now.version, sizeof(now.version));
    }
    return rc;
}

const struct gfsi_ufs_writes gfsi_s3_writes = {
    .limits = gfsi_s3_limits,
    .put = gfsi_s3_put,
    .maker = s3_maker,
    .set_access = gfsi_s3_set_access,
    .directory_access = gfsi_s3_directory_access,
    .make_directory_with = gfsi_s3_make_directory_with,
    .upload_begin = gfsi_s3_upload_begin,
    .copy_part = gfsi_s3_copy_part,
    .upload_part = gfsi_s3_upload_part,
    .upload_parts = gfsi_s3_upload_parts,
    .upload_complete = gfsi_s3_upload_complete,
    .upload_abort = gfsi_s3_upload_abort,
    .copy = gfsi_s3_copy,
    .list_after = gfsi_s3_list_after,
    .rename = gfsi_s3_rename,
    .remove = gfsi_s3_remove,
    .confirm_gone = gfsi_s3_confirm_gone,
    .remove_many = gfsi_s3_remove_many,
    .make_directory = gfsi_s3_make_directory,
    .remove_directory = gfsi_s3_remove_directory,
    .try_ability = gfsi_s3_try_ability,
};
