#include "s3/identity.h"

#include <stdlib.h>
#include <string.h>
#include <time.h>

#include <gfs/base/clock.h>
#include <gfs/base/text.h>

#include "s3/identity_priv.h"

/* A local service answers at once, or drops what comes from pods. */
#define LOCAL_CONNECT_NS (2 * GFS_NS_PER_S)
#define LOCAL_ANSWER_NS  (5 * GFS_NS_PER_S)
#define LOCAL_TRIES      3

/* ---- for sources ---- */

int gfsi_s3_identity_body(void *arg, const char *data, size_t len, struct gfs_err *err)
{
    struct gfs_buf *answer = arg;

    return gfs_buf_append(answer, data, len) == 0
               ? 0
               : gfs_err_set(err, GFS_EPROTO, "the answer about this identity is too long");
}

int gfsi_s3_identity_read_token(const char *path, struct gfs_buf *out, struct gfs_err *err)
{
    struct gfs_err why = GFS_ERR_INIT;

    /* Not GFS_ENOENT, which would say that the object being read is gone. */
    if (gfs_text_read(path, out, &why) < 0) {
        return gfs_err_set(err, GFS_EUNAUTH, "the identity's token: %s", why.text);
    }
    gfs_text_trim(out);
    return 0;
}

int64_t gfsi_s3_identity_time_ms(const char *text)
{
    struct tm parts = {0};
    struct tm zone = {0};
    const char *at = strptime(text, "%Y-%m-%dT%H:%M:%S", &parts);

    if (at != NULL && *at == '.') {
        at += 1 + strspn(at + 1, "0123456789");
    }
    at = at != NULL ? strptime(at, "%z", &zone) : NULL;

    int64_t seconds = at != NULL && *at == '\0' ? (int64_t)timegm(&parts) - zone.tm_gmtoff : 0;

    return seconds > 0 ? seconds * 1000 : 0;
}

int gfsi_s3_identity_connect_local(struct gfsi_s3_identity *identity, const char *url,
                                   struct gfs_err *err)
{
    identity->limits.connect_timeout_ns = LOCAL_CONNECT_NS;
    identity->limits.metadata_timeout_ns = LOCAL_ANSWER_NS;
    identity->limits.tries = LOCAL_TRIES;

    const struct gfsi_http_options options = {
        .base = &identity->base,
        .limits = &identity->limits,
        .proxy = "",
        .tries = LOCAL_TRIES,
        .no_redirects = true,
        .metadata_service = true,
    };
    int rc = gfsi_http_base_parse(url, &identity->base, err);

    return rc < 0 ? rc : gfsi_http_client_new(&options, &identity->client, err);
}

/* ---- lifetime ---- */

static int fetch(void *arg, void *grant, struct gfs_err *err)
{
    struct gfsi_s3_identity *identity = arg;

    return identity->fetch(identity, grant, err);
}

int gfsi_s3_identity_blank(const struct gfsi_s3_identity_options *mount,
                           struct gfsi_s3_identity **out, struct gfs_err *err)
{
    struct gfsi_s3_identity *identity = calloc(1, sizeof(*identity));

    if (identity == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }

    const struct gfsi_ufs_grant_source source = {.fetch = fetch,
                                                 .arg = identity,
                                                 .grant = &identity->grant,
                                                 .size = sizeof(identity->grant),
                                                 .part_offset =
                                                     offsetof(struct gfsi_s3_grant, keys),
                                                 .part_size = sizeof(identity->grant.keys),
                                                 .origin = mount->place->display};

    gfsi_ufs_grant_init(&identity->cache, &source);
    gfs_buf_init(&identity->request, GFSI_S3_IDENTITY_ANSWER_MAX);
    identity->mount = *mount;
    identity->limits = *mount->limits;
    identity->limits.connections = 1;
    *out = identity;
    return 0;
}

struct gfsi_s3_identity *gfsi_s3_identity_free(struct gfsi_s3_identity *identity)
{
    while (identity != NULL) {
        struct gfsi_s3_identity *source = identity->source;

        gfsi_http_client_free(identity->client);
        gfs_buf_fini(&identity->request);
        gfsi_ufs_grant_fini(&identity->cache);
        explicit_bzero(identity, sizeof(*identity));
        free(identity);
        identity = source;
    }
    return NULL;
}

void gfsi_s3_identity_cancel(struct gfsi_s3_identity *identity)
{
    for (; identity != NULL; identity = identity->source) {
        if (identity->client != NULL) {
            gfsi_http_client_cancel(identity->client);
        }
    }
}

int gfsi_s3_identity_keys(struct gfsi_s3_identity *identity, struct gfsi_s3_keys *out,
                          struct gfs_err *err)
{
    return gfsi_ufs_grant_get(&identity->cache, out, err);
}

void gfsi_s3_identity_refused(struct gfsi_s3_identity *identity, const struct gfsi_s3_keys *keys)
{
    if (identity != NULL && keys->id[0] != '\0') {
        gfsi_ufs_grant_doubt(&identity->cache, keys);
    }
}
