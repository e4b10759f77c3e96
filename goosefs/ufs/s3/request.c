/* One request to the store: its URL, its signature, and what to do when it is refused. */
#include <stdio.h>
#include <string.h>
#include <time.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/log.h>
#include <gfs/base/str.h>

#include "s3/error.h"
#include "s3/s3.h"
#include "s3/sign.h"

#define TRIES   3 /* one more for another region, and one for another key */
#define WARN_NS (60 * GFS_NS_PER_S)

struct call {
    struct gfsi_s3 *s3;
    const struct gfsi_s3_request *request;
    const char *url;  /* without the query */
    const char *host; /* in `url` */
    char region[GFSI_S3_REGION_MAX];
    struct gfsi_s3_keys keys; /* which have signed it, if any */
    bool former;              /* sign with the keys that the store took last */
    bool moved;               /* the store has named another region */
};

/* ---- signing -------------------------------------------------------------------------------- */

static void add(struct gfsi_s3_signing *s, const char *name, size_t name_len, const char *value)
{
    if (s->n_headers < GFSI_S3_SIGNED_HEADERS_MAX) {
        s->headers[s->n_headers++] = (struct gfsi_s3_header){name, name_len, value};
    }
}

/* Those of the request that S3 wants signed. The driver writes them in lower case, as "name: value",
 * or as "name;" for libcurl to send an empty value. */
static void add_signed_headers(struct gfsi_s3_signing *s, const char *const *lines)
{
    for (; lines != NULL && *lines != NULL; lines++) {
        const char *end = *lines + strcspn(*lines, ":;");

        if (gfs_str_has_prefix(*lines, "x-") || gfs_str_has_prefix(*lines, "content-type:") ||
            gfs_str_has_prefix(*lines, "content-md5:")) {
            add(s, *lines, (size_t)(end - *lines), *end == ':' ? end + 2 : "");
        }
    }
}

int gfsi_s3_add_signature(const struct gfsi_s3_signing *what, const struct gfsi_s3_keys *keys,
                          struct gfsi_http_headers *headers)
{
    struct gfsi_s3_signing s = *what;
    struct gfs_buf authorization gfs_auto_buf;
    char now[GFSI_S3_TIME_MAX];
    int rc = 0;

    gfs_buf_init(&authorization, (size_t)4 * GFSI_SECRET_MAX);
    gfsi_s3_time(time(NULL), now);
    s.key_id = keys->id;
    s.secret = keys->secret;
    s.time = now;
    add(&s, "x-amz-date", 10, now);
    if (keys->token[0] != '\0') {
        add(&s, "x-amz-security-token", 20, keys->token);
    }

    for (size_t i = what->n_headers; rc == 0 && i < s.n_headers; i++) {
        rc = gfsi_http_header_add(headers, s.headers[i].name, s.headers[i].value);
    }
    rc = rc < 0 ? rc : gfsi_s3_sign(&s, &authorization);
    return rc < 0 ? rc
                  : gfsi_http_header_add(headers, "Authorization", gfs_buf_str(&authorization));
}

static int sign(const struct call *call, const struct gfsi_http_request *request,
                const struct gfsi_s3_keys *keys, struct gfsi_http_headers *headers)
{
    static const char *const methods[] = {
        [GFSI_HTTP_GET] = "GET",   [GFSI_HTTP_HEAD] = "HEAD",     [GFSI_HTTP_PUT] = "PUT",
        [GFSI_HTTP_POST] = "POST", [GFSI_HTTP_DELETE] = "DELETE",
    };
    const char *path = strchr(call->host, '/');
    char host[GFSI_S3_HOST_MAX * 2];
    char hash[GFSI_S3_HASH_MAX];
    struct gfsi_s3_signing s = {
        .region = call->region,
        .method = methods[request->method],
        .path = path,
        .query = call->request->query != NULL ? call->request->query : "",
        .payload_hash = hash,
    };

    snprintf(host, sizeof(host), "%.*s", (int)(path - call->host), call->host);
    if (call->request->payload_hash != NULL) {
        gfs_str_copy(hash, sizeof(hash), call->request->payload_hash);
    } else {
        gfsi_s3_hash(request->body, request->body_len, hash);
    }
    add(&s, "host", 4, host);
    add_signed_headers(&s, request->headers);
    add(&s, "x-amz-content-sha256", 20, hash);

    int rc = gfsi_http_header_add(headers, "x-amz-content-sha256", hash);

    return rc < 0 ? rc : gfsi_s3_add_signature(&s, keys, headers);
}

static bool same_keys(const struct gfsi_s3_keys *a, const struct gfsi_s3_keys *b)
{
    return strcmp(a->id, b->id) == 0 && strcmp(a->secret, b->secret) == 0 &&
           strcmp(a->token, b->token) == 0;
}

static int take_keys(struct call *call, struct gfs_err *err)
{
    call->keys = (struct gfsi_s3_keys){.id = ""};
    if (call->former) {
        pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&call->s3->mutex);

        call->keys = call->s3->accepted;
        return 0;
    }

    int rc = gfsi_s3_keys_read(call->s3, &call->keys, err);

    if (rc < 0) {
        explicit_bzero(&call->keys, sizeof(call->keys));
    }
    /* As if the store had refused them: half of a key, or none, says nothing about the object. */
    return rc == 0 || gfs_err_retryable(rc) ? rc : gfs_err_wrap(err, GFS_EUNAUTH, "%s", call->url);
}

int gfsi_s3_authorize(void *arg, const struct gfsi_http_request *request,
                      struct gfsi_http_headers *headers, struct gfs_err *err)
{
    struct call *call = request->arg;
    int rc = take_keys(call, err);

    (void)arg;
    if (rc == 0 && call->keys.id[0] != '\0' && sign(call, request, &call->keys, headers) < 0) {
        rc =
            gfs_err_set(err, GFS_EINVAL, "%s: the access key can't be sent in a header", call->url);
    }
    return rc;
}

/* ---- refusals ------------------------------------------------------------------------------- */

/* Whether the mount has other keys by now than those that the request was signed with. */
static bool has_new_keys(const struct call *call)
{
    struct gfsi_s3_keys keys = {.id = ""};
    bool has = gfsi_s3_keys_read(call->s3, &keys, NULL) == 0 && keys.id[0] != '\0' &&
               !same_keys(&keys, &call->keys);

    explicit_bzero(&keys, sizeof(keys));
    return has;
}

static void remember_keys(const struct call *call)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&call->s3->mutex);

    if (call->keys.id[0] != '\0' && !same_keys(&call->keys, &call->s3->accepted)) {
        call->s3->accepted = call->keys;
    }
}

/* Whether the store took others before than those that it refuses now. */
static bool has_former_keys(const struct call *call)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&call->s3->mutex);

    return call->s3->accepted.id[0] != '\0' && !same_keys(&call->keys, &call->s3->accepted);
}

static void warn_refused(struct gfsi_s3 *s3, const struct gfs_err *err)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&s3->mutex);
    int64_t now = gfs_clock_mono();

    if (s3->warned == 0 || now - s3->warned > WARN_NS) {
        s3->warned = now;
        gfs_warn("ufs", "new access key refused, the one before is used", "origin=%s error=%s",
                 GFS_Q(s3->place.display), GFS_Q(gfs_err_text(err, GFS_EUNAUTH)));
    }
}

/* The region that an answer names becomes a part of host names: only what can be one is taken. */
static void note_region(struct call *call, const struct gfsi_http_answer *answer, const char *body)
{
    char region[GFSI_S3_REGION_MAX];
    const char *header = gfsi_http_answer_header(answer, "x-amz-bucket-region");

    if (gfs_str_copy(region, sizeof(region), header) < 0 || region[0] == '\0') {
        gfsi_s3_element(body, "Region", region, sizeof(region));
    }
    if (region[0] == '\0' || strspn(region, GFSI_URL_ALNUM "-_") != strlen(region) ||
        strcmp(region, call->region) == 0) {
        return;
    }

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&call->s3->mutex);

    memcpy(call->s3->region, region, sizeof(region));
    call->moved = true;
}

/* A store may repeat the session token in its message. Errors go to logs and to the masters' page. */
static void cut_at_token(const char *token, struct gfs_err *err)
{
    char start[17]; /* the text may end within the token */

    snprintf(start, sizeof(start), "%.16s", token);

    char *at = err != NULL && token[0] != '\0' ? strstr(err->text, start) : NULL;

    if (at != NULL) {
        snprintf(at, sizeof(err->text) - (size_t)(at - err->text), "***");
    }
}

static int on_failure(void *arg, const struct gfsi_http_answer *answer, const char *body,
                      struct gfs_err *err)
{
    struct call *call = arg;
    struct gfsi_s3_refusal *refusal = call->request->refusal;

    note_region(call, answer, body);
    if (refusal != NULL) {
        refusal->status = answer->status;
        refusal->retained = strstr(body, "WORM protected") != NULL;
        refusal->delete_marker =
            strcmp(gfsi_http_answer_header(answer, "x-amz-delete-marker"), "true") == 0;
        gfsi_s3_element(body, "Code", refusal->code, sizeof(refusal->code));
    }

    int rc = gfsi_s3_error(answer->status, body, call->url, call->keys.id[0] != '\0', err);

    if (answer->status == 409 && call->request->ends_on_conflict && rc != GFS_EEXIST) {
        return rc != 0 ? gfs_err_wrap(err, GFS_EABORTED, "the upload has to begin anew")
                       : gfs_err_set(err, GFS_EABORTED, "%s: the server answers 409", call->url);
    }
    return rc;
}

/* ---- sending -------------------------------------------------------------------------------- */

static void on_restart(void *arg)
{
    const struct call *call = arg;

    call->request->on_restart(call->request->arg);
}

static int on_headers(void *arg, const struct gfsi_http_answer *answer, struct gfs_err *err)
{
    const struct call *call = arg;

    return call->request->on_headers != NULL
               ? call->request->on_headers(call->request->arg, answer, err)
               : 0;
}

static int on_body(void *arg, const char *data, size_t len, struct gfs_err *err)
{
    const struct call *call = arg;

    return call->request->on_body != NULL
               ? call->request->on_body(call->request->arg, data, len, err)
               : 0;
}

static int on_end(void *arg, struct gfs_err *err)
{
    const struct call *call = arg;

    return call->request->on_end != NULL ? call->request->on_end(call->request->arg, err) : 0;
}

static int make_url(struct call *call, struct gfs_buf *shown, struct gfs_buf *url,
                    struct gfs_err *err)
{
    const struct gfsi_s3_place *place = &call->s3->place;
    const char *query = call->request->query;
    char base[GFS_UFS_URI_MAX];

    gfs_buf_init(shown, GFSI_URL_MAX - 1);
    gfs_buf_init(url, GFSI_URL_MAX - 1);
    if (gfsi_s3_place_url(place, call->region, base, sizeof(base)) < 0) {
        return gfs_err_set(err, GFS_ENAMETOOLONG, "%s: its URL is too long", place->display);
    }
    gfs_buf_puts(shown, base);
    gfsi_url_encode_path(shown, call->request->key);
    gfs_buf_printf(url, "%s%s%s", gfs_buf_str(shown), query != NULL ? "?" : "",
                   query != NULL ? query : "");
    if (shown->error < 0 || url->error < 0) {
        return gfs_err_set(err, GFS_ENAMETOOLONG, "%s: URL is too long", place->display);
    }
    call->url = gfs_buf_str(shown);
    call->host = strstr(call->url, "://") + 3;
    return 0;
}

static int send_once(struct call *call, struct gfsi_http_answer *answer, struct gfs_err *err)
{
    const struct gfsi_s3_request *request = call->request;
    /* Keys to decrypt are for requests that have to do with an object's bytes. */
    bool has_bytes = request->key[0] != '\0' && request->method != GFSI_HTTP_DELETE &&
                     !request->without_customer_key;
    const char *const *line = has_bytes ? call->s3->object_headers : call->s3->bucket_headers;
    const char
        *headers[GFSI_S3_HEADERS_MAX + GFSI_S3_REQUEST_HEADERS_MAX + GFSI_S3_CONDITIONS_MAX + 2];
    char condition[GFS_UFS_VERSION_MAX + 16];
    struct gfs_buf shown gfs_auto_buf;
    struct gfs_buf url gfs_auto_buf;
    size_t n = 0;
    int rc = make_url(call, &shown, &url, err);

    if (rc < 0) {
        return rc;
    }
    while (*line != NULL) {
        headers[n++] = *line++;
    }
    for (line = request->headers; line != NULL && *line != NULL;) {
        headers[n++] = *line++;
    }
    for (line = request->conditions; line != NULL && *line != NULL;) {
        headers[n++] = *line++;
    }
    if (request->version != NULL && request->version[0] == '"') { /* a weak one never matches */
        snprintf(condition, sizeof(condition), "If-Match: %s", request->version);
        headers[n++] = condition;
    }
    headers[n] = NULL;

    const struct gfsi_http_request http = {
        .method = request->method,
        .url = gfs_buf_str(&url),
        .shown_url = call->url,
        .headers = headers,
        .ranged = request->ranged,
        .range_first = request->range_first,
        .range_last = request->range_last,
        .timeout_ns = request->timeout_ns,
        .work_ns = request->work_ns,
        .accepts_gzip = request->accepts_gzip,
        .body = request->body,
        .body_len = request->body_len,
        .source = request->source,
        .idempotent = true,
        .resume = request->resume,
        .on_restart = request->on_restart != NULL ? on_restart : NULL,
        .on_headers = on_headers,
        .on_body = on_body,
        .on_end = on_end,
        .on_failure = on_failure,
        .arg = call,
    };

    if (request->refusal != NULL) {
        *request->refusal = (struct gfsi_s3_refusal){.status = 0};
    }
    rc = gfsi_http_perform(call->s3->client, &http, answer, err);
    if (rc < 0) {
        cut_at_token(call->keys.token, err);
    }
    return rc;
}

static int send_again(struct call *call, const struct gfsi_s3_request *request,
                      struct gfsi_http_answer *answer, struct gfs_err *err)
{
    struct gfsi_s3 *s3 = call->s3;

    *call = (struct call){.s3 = s3, .request = request, .former = call->former};
    pthread_mutex_lock(&s3->mutex);
    memcpy(call->region, s3->region, sizeof(call->region));
    pthread_mutex_unlock(&s3->mutex);

    int rc = send_once(call, answer, err);

    if (rc == 0) {
        remember_keys(call);
    }
    return rc;
}

static bool is_refusal(int rc)
{
    return rc == GFS_EPERM || rc == GFS_EUNAUTH;
}

int gfsi_s3_perform(struct gfsi_s3 *s3, const struct gfsi_s3_request *request,
                    struct gfsi_http_answer *answer, struct gfs_err *err)
{
    struct call call = {.s3 = s3};
    struct gfs_err why = GFS_ERR_INIT;
    int rc = 0;

    for (int i = 0; i < TRIES; i++) {
        rc = send_again(&call, request, answer, &why);
        if (is_refusal(rc)) {
            gfsi_s3_identity_refused(s3->identity, &call.keys);
        }
        if (rc == 0 || !(call.moved || (is_refusal(rc) && has_new_keys(&call)))) {
            break;
        }
        gfs_debug("ufs", "asking the store again", "origin=%s why=%s", GFS_Q(s3->place.display),
                  call.moved ? "another region" : "another access key");
    }

    /* Keys that are known, but may not read this, are meant so. An answer to HEAD does not tell which of
     * the two it is. */
    bool unknown =
        rc == GFS_EUNAUTH ||
        (rc == GFS_EPERM && (call.keys.id[0] == '\0' || request->method == GFSI_HTTP_HEAD));

    if (unknown && has_former_keys(&call)) {
        struct gfs_err former = GFS_ERR_INIT;
        const struct gfsi_s3_refusal first =
            request->refusal != NULL ? *request->refusal : (struct gfsi_s3_refusal){.status = 0};

        call.former = true;
        int again = send_again(&call, request, answer, &former);

        /* AWS refuses an expired token with 400, and the answer to HEAD has no code. */
        if (!is_refusal(again) && !(request->method == GFSI_HTTP_HEAD && again == GFS_EPROTO)) {
            warn_refused(s3, &why);
            rc = again;
            why = former;
        } else if (request->refusal != NULL) {
            *request->refusal = first;
        }
    }
    explicit_bzero(&call.keys, sizeof(call.keys));
    return rc == 0 ? 0 : gfs_err_set(err, rc, "%s", gfs_err_text(&why, rc));
}
