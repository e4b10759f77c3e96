/* "Signature Calculations for the Authorization Header" in the API reference of S3. */
#include "s3/sign.h"

#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <openssl/core_names.h>
#include <openssl/evp.h>
#include <openssl/sha.h>

#include <gfs/base/auto.h>
#include <gfs/base/err.h>

#define CANONICAL_MAX ((size_t)64 * 1024)
#define DATE_LEN      8 /* of the time */

static void to_hex(const uint8_t bytes[SHA256_DIGEST_LENGTH], char out[GFSI_S3_HASH_MAX])
{
    static const char digits[] = "0123456789abcdef";

    for (size_t i = 0; i < SHA256_DIGEST_LENGTH; i++) {
        out[2 * i] = digits[bytes[i] >> 4];
        out[2 * i + 1] = digits[bytes[i] & 15];
    }
    out[2 * SHA256_DIGEST_LENGTH] = '\0';
}

void gfsi_s3_hash(const void *data, size_t len, char out[GFSI_S3_HASH_MAX])
{
    uint8_t digest[SHA256_DIGEST_LENGTH];

    SHA256(data, len, digest);
    to_hex(digest, out);
}

void gfsi_s3_time(time_t now, char out[GFSI_S3_TIME_MAX])
{
    struct tm parts;

    gmtime_r(&now, &parts);
    strftime(out, GFSI_S3_TIME_MAX, "%Y%m%dT%H%M%SZ", &parts);
}

static int compare_names(const void *a, const void *b)
{
    const struct gfsi_s3_header *x = a;
    const struct gfsi_s3_header *y = b;
    int order = memcmp(x->name, y->name, x->name_len < y->name_len ? x->name_len : y->name_len);

    return order != 0 ? order : (x->name_len > y->name_len) - (x->name_len < y->name_len);
}

static void append_names(const struct gfsi_s3_signing *s, struct gfs_buf *out)
{
    for (size_t i = 0; i < s->n_headers; i++) {
        gfs_buf_puts(out, i > 0 ? ";" : "");
        gfs_buf_append(out, s->headers[i].name, s->headers[i].name_len);
    }
}

static void append_value(const char *value, struct gfs_buf *out)
{
    while (*value != '\0') {
        size_t word = strcspn(value, " \t");

        gfs_buf_append(out, value, word);
        value += word + strspn(value + word, " \t");
        gfs_buf_puts(out, *value != '\0' ? " " : "");
    }
}

static int hash_request(const struct gfsi_s3_signing *s, char out[GFSI_S3_HASH_MAX])
{
    struct gfs_buf text gfs_auto_buf;

    gfs_buf_init(&text, CANONICAL_MAX);
    gfs_buf_printf(&text, "%s\n%s\n%s\n", s->method, s->path, s->query);
    for (size_t i = 0; i < s->n_headers; i++) {
        const struct gfsi_s3_header *h = &s->headers[i];

        gfs_buf_printf(&text, "%.*s:", (int)h->name_len, h->name);
        append_value(h->value, &text);
        gfs_buf_puts(&text, "\n");
    }
    gfs_buf_puts(&text, "\n");
    append_names(s, &text);
    gfs_buf_printf(&text, "\n%s", s->payload_hash);
    if (text.error == 0) {
        gfsi_s3_hash(text.data, text.len, out);
    }
    return text.error;
}

static const char *service_of(const struct gfsi_s3_signing *s)
{
    return s->service != NULL ? s->service : "s3";
}

/* One context serves the whole chain of keys: to look the algorithms up costs more than to hash. */
static int make_signature(const struct gfsi_s3_signing *s, const char *text,
                          char out[GFSI_S3_HASH_MAX])
{
    const char *const chain[] = {s->time, s->region, service_of(s), "aws4_request", text};
    char digest[] = "SHA256";
    const OSSL_PARAM params[] = {OSSL_PARAM_construct_utf8_string(OSSL_MAC_PARAM_DIGEST, digest, 0),
                                 OSSL_PARAM_construct_end()};
    uint8_t key[SHA256_DIGEST_LENGTH] = {0};
    struct gfs_buf secret gfs_auto_buf;

    gfs_buf_init(&secret, CANONICAL_MAX);
    gfs_buf_printf(&secret, "AWS4%s", s->secret);
    if (secret.error < 0) {
        return secret.error;
    }

    EVP_MAC *mac = EVP_MAC_fetch(NULL, "HMAC", NULL);
    EVP_MAC_CTX *context = mac != NULL ? EVP_MAC_CTX_new(mac) : NULL;
    bool ok = context != NULL &&
              EVP_MAC_init(context, (const uint8_t *)secret.data, secret.len, params) == 1;

    for (size_t i = 0; ok && i < sizeof(chain) / sizeof(chain[0]); i++) {
        size_t len = i == 0 ? DATE_LEN : strlen(chain[i]);

        ok = (i == 0 || EVP_MAC_init(context, key, sizeof(key), NULL) == 1) &&
             EVP_MAC_update(context, (const uint8_t *)chain[i], len) == 1 &&
             EVP_MAC_final(context, key, &len, sizeof(key)) == 1;
    }
    if (ok) {
        to_hex(key, out);
    }

    explicit_bzero(key, sizeof(key));
    explicit_bzero(secret.data, secret.len);
    EVP_MAC_CTX_free(context);
    EVP_MAC_free(mac);
    return ok ? 0 : GFS_ENOMEM;
}

int gfsi_s3_sign(struct gfsi_s3_signing *s, struct gfs_buf *out)
{
    char hash[GFSI_S3_HASH_MAX];
    struct gfs_buf text gfs_auto_buf;

    gfs_buf_init(&text, CANONICAL_MAX);
    qsort(s->headers, s->n_headers, sizeof(s->headers[0]), compare_names);

    int rc = hash_request(s, hash);

    if (rc < 0) {
        return rc;
    }
    gfs_buf_printf(&text, "AWS4-HMAC-SHA256\n%s\n%.*s/%s/%s/aws4_request\n%s", s->time, DATE_LEN,
                   s->time, s->region, service_of(s), hash);
    rc = text.error < 0 ? text.error : make_signature(s, gfs_buf_str(&text), hash);
    if (rc < 0) {
        return rc;
    }

    gfs_buf_printf(out, "AWS4-HMAC-SHA256 Credential=%s/%.*s/%s/%s/aws4_request,SignedHeaders=",
                   s->key_id, DATE_LEN, s->time, s->region, service_of(s));
    append_names(s, out);
    gfs_buf_printf(out, ",Signature=%s", hash);
    return out->error;
}
