/* One request to the JSON API: its URL, its token, and its answer. */
#include <stdio.h>
#include <string.h>

#include <gfs/base/auto.h>

#include "gcs/gcs.h"
#include "gcs/settings.h"
#include "props.h"

#define URL_MAX     (GFSI_URL_MAX - 1)
#define HEADERS_MAX 2 /* of the caller */
#define BEARER      "Authorization: Bearer "

/* ---- URLs ----------------------------------------------------------------------------------- */

void gfsi_gcs_call_init(struct gfsi_gcs_call *call, struct gfsi_blob_mount *mount, const char *api,
                        const char *key)
{
    struct gfsi_gcs *gcs = (struct gfsi_gcs *)mount;

    *call = (struct gfsi_gcs_call){
        .gcs = gcs, .key = key != NULL ? key : mount->prefix, .names_objects = key != NULL};
    gfs_buf_init(&call->url, URL_MAX);
    gfs_buf_printf(&call->url, "%s%sstorage/v1/b/%s/o", gcs->base.url, api, gcs->place.bucket);
    if (key != NULL) {
        gfs_buf_puts(&call->url, "/");
        gfsi_url_encode_value(&call->url, key);
    }
}

void gfsi_gcs_call_fini(struct gfsi_gcs_call *call)
{
    gfs_buf_fini(&call->url);
}

static void add_parameter(struct gfs_buf *url, const char *name, const char *value)
{
    if (*value != '\0') {
        gfs_buf_printf(url, "%c%s=", strchr(gfs_buf_str(url), '?') != NULL ? '&' : '?', name);
        gfsi_url_encode_value(url, value);
    }
}

void gfsi_gcs_call_add(struct gfsi_gcs_call *call, const char *name, const char *value)
{
    add_parameter(&call->url, name, value);
}

/* A version may be an ETag from the time when the mount had an HMAC key. No object has that version. */
void gfsi_gcs_call_if(struct gfsi_gcs_call *call, const char *name, const char *version)
{
    if (version == NULL) {
        return;
    }
    if (*version != '\0' && !gfsi_gcs_is_generation(version)) {
        call->error = GFS_ECHANGED;
    }
    gfsi_gcs_call_add(call, name, *version != '\0' ? version : "0");
}

/* ---- sending -------------------------------------------------------------------------------- */

struct sending {
    struct gfsi_gcs_call *call;
    const struct gfsi_http_request *request; /* the caller's */
    char subject[400];
    struct gfsi_gcs_grant grant;
};

static void on_restart(void *arg)
{
    const struct gfsi_http_request *request = ((const struct sending *)arg)->request;

    if (request->on_restart != NULL) {
        request->on_restart(request->arg);
    }
}

static int on_headers(void *arg, const struct gfsi_http_answer *answer, struct gfs_err *err)
{
    const struct sending *s = arg;

    s->call->status = answer->status;
    return s->request->on_headers != NULL ? s->request->on_headers(s->request->arg, answer, err)
                                          : 0;
}

static int on_body(void *arg, const char *data, size_t len, struct gfs_err *err)
{
    const struct gfsi_http_request *request = ((const struct sending *)arg)->request;

    return request->on_body != NULL ? request->on_body(request->arg, data, len, err) : 0;
}

static int on_failure(void *arg, const struct gfsi_http_answer *answer, const char *body,
                      struct gfs_err *err)
{
    const struct sending *s = arg;
    const struct gfsi_gcs_refusal refusal = {.status = answer->status,
                                             .body = body,
                                             .token = s->grant.token.text,
                                             .names_objects = s->call->names_objects};

    s->call->status = answer->status;
    return gfsi_gcs_error(&refusal, s->subject, err);
}

static int send_once(struct sending *s, const char *url, struct gfs_err *err)
{
    struct gfsi_gcs *gcs = s->call->gcs;
    struct gfsi_http_request http = *s->request;
    const char *headers[HEADERS_MAX + 2] = {NULL};
    char bearer[sizeof(BEARER) + sizeof(s->grant.token.text)];
    size_t n = 0;

    s->call->status = 0;
    if (gcs->identity != NULL) {
        const int rc = gfsi_gcs_identity_grant(gcs->identity, &s->grant, err);

        if (rc < 0) {
            return gfs_err_wrap(err, rc, "%.100s", gcs->blob.display);
        }
        snprintf(bearer, sizeof(bearer), BEARER "%s", s->grant.token.text);
        headers[n++] = bearer;
    }
    for (size_t i = 0; http.headers != NULL && i < HEADERS_MAX && http.headers[i] != NULL; i++) {
        headers[n++] = http.headers[i];
    }
    http.url = url;
    http.shown_url = s->subject;
    http.headers = headers;
    http.idempotent = true;
    http.on_restart = on_restart;
    http.on_headers = on_headers;
    http.on_body = on_body;
    http.on_failure = on_failure;
    http.arg = s;

    const int rc = gfsi_http_perform(gcs->client, &http, NULL, err);

    explicit_bzero(bearer, strlen(s->grant.token.text) + sizeof(BEARER));
    return rc;
}

int gfsi_gcs_perform(struct gfsi_gcs_call *call, const struct gfsi_http_request *request,
                     struct gfs_err *err)
{
    const struct gfsi_gcs *gcs = call->gcs;
    struct sending s = {.call = call, .request = request};
    struct gfs_buf url gfs_auto_buf;

    snprintf(s.subject, sizeof(s.subject), "gs://%.90s/%.300s", gcs->place.bucket, call->key);
    gfs_buf_init(&url, URL_MAX);
    gfs_buf_puts(&url, gfs_buf_str(&call->url));
    add_parameter(&url, "prettyPrint", "false");
    add_parameter(&url, "userProject", gfsi_ufs_prop_text(gcs->props, GFSI_GCS_USER_PROJECT));
    if (call->error < 0) {
        return gfs_err_set(err, call->error, "%s: changed: the version is no generation",
                           s.subject);
    }
    if (call->url.error < 0 || url.error < 0) {
        return gfs_err_set(err, GFS_ENAMETOOLONG, "%s: the URL is too long", s.subject);
    }

    int rc = send_once(&s, gfs_buf_str(&url), err);

    if ((rc == GFS_EUNAUTH || rc == GFS_EPERM) && gcs->identity != NULL &&
        gfsi_gcs_identity_refused(gcs->identity, &s.grant, call->status)) {
        rc = send_once(&s, gfs_buf_str(&url), err);
    }
    explicit_bzero(&s.grant, sizeof(s.grant));
    return rc;
}

/* ---- answers in JSON ------------------------------------------------------------------------ */

static void drop_text(void *arg)
{
    gfs_buf_clear(arg);
}

static int take_text(void *arg, const char *data, size_t len, struct gfs_err *err)
{
    const int rc = gfs_buf_append(arg, data, len);

    return rc == 0            ? 0
           : rc == GFS_ENOMEM ? gfs_err_set(err, rc, "out of memory")
                              : gfs_err_set(err, GFS_EPROTO, "the answer is too long");
}

int gfsi_gcs_perform_json(struct gfsi_gcs_call *call, const struct gfsi_http_request *request,
                          const json_t *body, json_t **out, struct gfs_err *err)
{
    const struct gfs_ufs_limits *limits = &call->gcs->blob.limits;
    const char *const headers[] = {"Content-Type: application/json",
                                   request->headers != NULL ? request->headers[0] : NULL, NULL};
    char *sent gfs_auto_free = body != NULL ? json_dumps(body, JSON_COMPACT) : NULL;
    struct gfsi_http_request http = *request;
    struct gfs_buf text gfs_auto_buf;

    gfs_buf_init(&text, limits->index_bytes);
    if (body != NULL && sent == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }
    if (sent != NULL) {
        http.method = GFSI_HTTP_POST;
        http.headers = headers;
        http.body = sent;
        http.body_len = strlen(sent);
    }
    http.timeout_ns = http.source == NULL ? limits->metadata_timeout_ns + http.work_ns : 0;
    http.on_restart = drop_text;
    http.on_body = take_text;
    http.arg = &text;

    const int rc = gfsi_gcs_perform(call, &http, err);
    json_auto_t *answer = rc == 0 ? json_loadb(gfs_buf_str(&text), text.len, 0, NULL) : NULL;

    if (rc < 0) {
        return rc;
    }
    if (call->status != 200 || !json_is_object(answer)) {
        return gfs_err_set(err, GFS_EPROTO,
                           "gs://%s/%.200s: the answer is not Cloud Storage's: check the endpoint",
                           call->gcs->place.bucket, call->key);
    }
    *out = json_incref(answer);
    return 0;
}
