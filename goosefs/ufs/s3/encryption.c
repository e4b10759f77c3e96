/* Headers that requests to a bucket have in common: who pays, and how the store encrypts. */
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include <openssl/evp.h>

#include "props.h"
#include "s3/s3.h"

#define SSE_KEY_LEN 32

/* What the store does with keys that it keeps itself. Hadoop and GooseFS have these names. */
static const struct {
    const char *algorithm;
    bool kms;
    const char *line;
} known[] = {
    {"AES256", false, "x-amz-server-side-encryption: AES256"},
    {"SSE-S3", false, "x-amz-server-side-encryption: AES256"},
    {"SSE-COS", false, "x-amz-server-side-encryption: AES256"},
    {"KMS", true, "x-amz-server-side-encryption: aws:kms"},
    {"SSE-KMS", true, "x-amz-server-side-encryption: aws:kms"},
    {"DSSE-KMS", true, "x-amz-server-side-encryption: aws:kms:dsse"},
};

/* The three headers with which a store decrypts objects whose key it does not keep. */
static int take_sse_key(struct gfsi_s3 *s3, size_t *n, struct gfs_err *err)
{
    char text[GFSI_SECRET_MAX + 1];
    uint8_t key[SSE_KEY_LEN + 4];
    uint8_t digest[EVP_MAX_MD_SIZE];
    char digest_text[32];
    int rc = gfsi_ufs_secret_text(
        gfsi_ufs_prop_text(s3->props, "goosefs.underfs.s3.encryption.key"), text, err);

    if (rc < 0) {
        return rc;
    }
    /* 32 bytes are 43 digits and one '='. */
    if (strlen(text) != 44 || text[43] != '=' || text[42] == '=' ||
        EVP_DecodeBlock(key, (const uint8_t *)text, 44) != SSE_KEY_LEN + 1) {
        return gfs_err_set(err, GFS_EINVAL, "the key of SSE-C is not 32 bytes in base64");
    }
    EVP_Digest(key, SSE_KEY_LEN, digest, NULL, EVP_md5(), NULL);
    EVP_EncodeBlock((uint8_t *)digest_text, digest, 16);
    snprintf(s3->sse_key, sizeof(s3->sse_key), "x-amz-server-side-encryption-customer-key: %.44s",
             text);
    snprintf(s3->sse_md5, sizeof(s3->sse_md5), "x-amz-server-side-encryption-customer-key-md5: %s",
             digest_text);
    s3->object_headers[(*n)++] = "x-amz-server-side-encryption-customer-algorithm: AES256";
    s3->object_headers[(*n)++] = s3->sse_key;
    s3->object_headers[(*n)++] = s3->sse_md5;
    explicit_bzero(text, sizeof(text));
    explicit_bzero(key, sizeof(key));
    return 0;
}

/* Not in requests for parts: these take it from the upload, and refuse to be told. */
static int take_create_headers(struct gfsi_s3 *s3, const char *algorithm, struct gfs_err *err)
{
    const char *property = gfsi_ufs_prop_text(s3->props, "goosefs.underfs.s3.encryption.key");
    char key[GFSI_SECRET_MAX + 1];
    size_t i = 0;

    while (i < sizeof(known) / sizeof(known[0]) && strcasecmp(known[i].algorithm, algorithm) != 0) {
        i++;
    }
    if (i == sizeof(known) / sizeof(known[0])) {
        s3->unknown_encryption = algorithm; /* which does not keep anybody from reading */
        return 0;
    }
    s3->create_headers[0] = known[i].line;
    if (!known[i].kms || property[0] == '\0') {
        return 0;
    }

    int rc = gfsi_ufs_secret_text(property, key, err);

    if (rc == 0) {
        snprintf(s3->kms_key, sizeof(s3->kms_key),
                 "x-amz-server-side-encryption-aws-kms-key-id: %s", key);
        s3->create_headers[1] = s3->kms_key;
    }
    return rc;
}

int gfsi_s3_take_headers(struct gfsi_s3 *s3, struct gfs_err *err)
{
    const char *algorithm =
        gfsi_ufs_prop_text(s3->props, "goosefs.underfs.s3.encryption.algorithm");
    size_t n = 0;

    if (gfsi_ufs_prop_bool(s3->props, "goosefs.underfs.s3.requester.pays.enabled")) {
        s3->object_headers[n++] = "x-amz-request-payer: requester";
        s3->bucket_headers[0] = s3->object_headers[0];
    }
    if (algorithm[0] == '\0' &&
        gfsi_ufs_prop_bool(s3->props, "goosefs.underfs.s3.server.side.encryption.enabled")) {
        algorithm = "AES256";
    }
    if (strcasecmp(algorithm, "SSE-C") == 0) {
        return take_sse_key(s3, &n, err);
    }
    return algorithm[0] != '\0' ? take_create_headers(s3, algorithm, err) : 0;
}

int gfsi_s3_check_encryption(const struct gfsi_s3 *s3, struct gfs_err *err)
{
    if (s3->unknown_encryption != NULL) {
        return gfs_err_set(
            err, GFS_EUNSUPPORTED,
            "%s: nothing is written, because there is no encryption '%.64s': AES256, "
            "SSE-KMS, DSSE-KMS and SSE-C are",
            s3->place.display, s3->unknown_encryption);
    }
    return 0;
}
