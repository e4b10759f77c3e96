#include "s3/identity.h"

#include <stdlib.h>
#include <string.h>
#include <time.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/log.h>
#include <gfs/base/text.h>

#include "s3/identity_priv.h"

#define MARGIN_MS (INT64_C(5) * 60 * 1000) /* a key is replaced so long before it expires */
#define PAUSE_MS  (INT64_C(30) * 1000)     /* between two fetches, while the old key is valid */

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

int gfsi_s3_identity_blank(const struct gfsi_s3_identity_options *mount,
                           struct gfsi_s3_identity **out, struct gfs_err *err)
{
    struct gfsi_s3_identity *identity = calloc(1, sizeof(*identity));

    if (identity == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }
    pthread_mutex_init(&identity->fetching, NULL);
    pthread_mutex_init(&identity->mutex, NULL);
    gfs_buf_init(&identity->request, GFSI_S3_IDENTITY_ANSWER_MAX);
    identity->mount = *mount;
    identity->limits = *mount->limits;
    identity->limits.connections = 1;
    identity->reread_ms = MARGIN_MS;
    *out = identity;
    return 0;
}

struct gfsi_s3_identity *gfsi_s3_identity_free(struct gfsi_s3_identity *identity)
{
    while (identity != NULL) {
        struct gfsi_s3_identity *source = identity->source;

        gfsi_http_client_free(identity->client);
        gfs_buf_fini(&identity->request);
        pthread_mutex_destroy(&identity->fetching);
        pthread_mutex_destroy(&identity->mutex);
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

/* ---- the cache ---- */

enum freshness { EXPIRED, DUE, FRESH };

/* Leaves `out` alone when the key has expired. */
static enum freshness cached(struct gfsi_s3_identity *identity, struct gfsi_s3_keys *out)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&identity->mutex);
    int64_t now = gfs_clock_wall_ms();

    if (now >= identity->grant.expires_ms) {
        return EXPIRED;
    }
    *out = identity->grant.keys;
    return now >= identity->refresh_ms ? DUE : FRESH;
}

static int64_t next_refresh(const struct gfsi_s3_identity *identity)
{
    int64_t now = gfs_clock_wall_ms();

    if (identity->grant.expires_ms == GFSI_S3_NEVER_EXPIRES) {
        return now + identity->reread_ms;
    }

    int64_t left = identity->grant.expires_ms - now;
    int64_t pause = left / 2 < PAUSE_MS ? left / 2 : PAUSE_MS;

    return now + (left - MARGIN_MS > pause ? left - MARGIN_MS : pause);
}

/* The caller holds `fetching`. When the fetch fails, a key that is still valid stays in use. */
static int refresh(struct gfsi_s3_identity *identity, struct gfsi_s3_keys *out, struct gfs_err *err)
{
    struct gfsi_s3_grant grant = {.keys.id = ""};
    struct gfs_err why = GFS_ERR_INIT;
    int rc = identity->fetch(identity, &grant, &why);
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&identity->mutex);
    int64_t now = gfs_clock_wall_ms();

    if (rc == 0) {
        identity->grant = grant;
        identity->optional = false;
    } else if (identity->optional) {
        identity->grant.expires_ms = GFSI_S3_NEVER_EXPIRES;
    } else if (now >= identity->grant.expires_ms) {
        return gfs_err_set(err, rc, "%s", gfs_err_text(&why, rc));
    }
    explicit_bzero(&grant, sizeof(grant));
    identity->refresh_ms = next_refresh(identity);
    if (rc < 0 && !identity->optional && now >= identity->warn_ms) {
        identity->warn_ms = now + MARGIN_MS;
        gfs_warn("ufs", "cannot refresh credentials, the current ones stay in use",
                 "origin=%s error=%s", GFS_Q(identity->mount.place->display),
                 GFS_Q(gfs_err_text(&why, rc)));
    }
    *out = identity->grant.keys;
    return 0;
}

int gfsi_s3_identity_keys(struct gfsi_s3_identity *identity, struct gfsi_s3_keys *out,
                          struct gfs_err *err)
{
    enum freshness freshness = cached(identity, out);

    /* One request refreshes a key that is due. The others go on with it instead of waiting. */
    if (freshness == EXPIRED) {
        pthread_mutex_lock(&identity->fetching);
    } else if (freshness == FRESH || pthread_mutex_trylock(&identity->fetching) != 0) {
        return 0;
    }

    int rc = cached(identity, out) == FRESH ? 0 : refresh(identity, out, err);

    pthread_mutex_unlock(&identity->fetching);
    return rc;
}
