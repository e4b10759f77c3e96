/* AWS Signature Version 4, as S3 takes it in the header Authorization. libcurl has it, too, but 7.88
 * leaves out the hash of the body, and signs a query in the order in which it is written. */
#ifndef GFSI_S3_SIGN_H
#define GFSI_S3_SIGN_H

#include <stddef.h>
#include <time.h>

#include <gfs/base/buf.h>

#define GFSI_S3_SIGNED_HEADERS_MAX 288
#define GFSI_S3_HASH_MAX           65 /* SHA-256 in hex, with NUL */
#define GFSI_S3_TIME_MAX           17 /* "20130524T000000Z", with NUL */

struct gfsi_s3_header {
    const char *name; /* in lower case */
    size_t name_len;
    const char *value; /* without blanks around it; those within count as one */
};

struct gfsi_s3_signing {
    const char *key_id;
    const char *secret;
    const char *region;
    const char *service; /* NULL: "s3" */
    const char *time;    /* as gfsi_s3_time writes it */
    const char *method;
    const char *path;  /* encoded once, as it is sent */
    const char *query; /* encoded, "name=value" with names in order; "": none */
    struct gfsi_s3_header headers[GFSI_S3_SIGNED_HEADERS_MAX]; /* "host" among them, in any order */
    size_t n_headers;
    const char *payload_hash;
};

void gfsi_s3_time(time_t now, char out[GFSI_S3_TIME_MAX]);
void gfsi_s3_hash(const void *data, size_t len, char out[GFSI_S3_HASH_MAX]);

/* Appends the value of the header Authorization. Changes the order of `s->headers`. */
int gfsi_s3_sign(struct gfsi_s3_signing *s, struct gfs_buf *out);

#endif
