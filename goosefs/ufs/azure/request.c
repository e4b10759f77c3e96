/* One request to the service: its URL and headers, its authorization, and other credentials when these are refused. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include <gfs/base/auto.h>
#include <gfs/base/str.h>

#include "azure/azure.h"
#include "azure/sign.h"
#include "http/client_priv.h"
#include "s3/error.h"

#define COPY_SOURCE_MAX 2048 /* bytes of the URL that the service takes */
#define HEADER_BYTES    ((size_t)128 * 1024)
#define OWN_HEADERS_MAX (GFSI_HTTP_HEADERS_MAX - 8) /* http/ adds some */

struct call {
    struct gfsi_azure *azure;
    const struct gfsi_azure_request *request;
    struct gfsi_azure_reply *reply;
    enum gfsi_azure_auth auth;
    const char *secret;
    struct gfs_buf shown; /* the URL without its query */
    struct gfs_buf url;
    json_t *headers;
    struct gfs_buf lines; /* of the headers, each with a NUL */
    struct gfsi_azure_xml *xml;
};

static void call_fini(struct call *call)
{
    gfs_buf_fini(&call->shown);
    gfs_buf_fini(&call->url);
    gfs_buf_fini(&call->lines);
    json_decref(call->headers);
    gfsi_azure_xml_free(call->xml);
}

#define auto_call __attribute__((cleanup(call_fini)))

/* ---- URL and headers ------------------------------------------------------------------------ */

static void add_path(const struct call *call, const char *start, const char *key,
                     struct gfs_buf *out)
{
    gfs_buf_printf(out, "%s%s", start, call->azure->place.container);
    if (key != NULL) {
        gfs_buf_puts(out, "/");
        gfsi_url_encode_path(out, key);
    }
}

static int make_url(struct call *call)
{
    const struct gfsi_azure_request *request = call->request;
    const struct gfsi_azure_place *place = &call->azure->place;
    const char *separator = "?";

    add_path(call, request->renamed_from != NULL ? place->dfs.url : place->blob.url, request->key,
             &call->shown);
    gfs_buf_puts(&call->url, gfs_buf_str(&call->shown));
    for (const char *const *pair = request->query; pair != NULL && *pair != NULL; pair += 2) {
        if (*pair[1] != '\0') {
            gfs_buf_printf(&call->url, "%s%s=", separator, pair[0]);
            gfsi_url_encode_value(&call->url, pair[1]);
            separator = "&";
        }
    }
    if (call->auth == GFSI_AZURE_SAS) {
        gfs_buf_printf(&call->url, "%s%s", separator, call->secret);
    }
    return call->shown.error < 0 ? call->shown.error : call->url.error;
}

static int set(struct call *call, const char *name, const char *value)
{
    return *value == '\0' ||
                   json_object_set_new(call->headers, name, json_string_nocheck(value)) == 0
               ? 0
               : GFS_ENOMEM;
}

static int set_bearer(struct call *call, const char *name)
{
    return json_object_set_new(call->headers, name, json_sprintf("Bearer %s", call->secret)) == 0
               ? 0
               : GFS_ENOMEM;
}

/* The service reads a copy's source as a stranger would, even in the same account. */
static int set_copy_source(struct call *call)
{
    const struct gfsi_azure_place *place = &call->azure->place;
    struct gfs_buf url gfs_auto_buf;
    int rc = 0;

    gfs_buf_init(&url, COPY_SOURCE_MAX);
    add_path(call, place->blob.url, call->request->copy_of, &url);
    if (call->auth == GFSI_AZURE_KEY) {
        char blob[2 * GFSI_AZURE_NAME_MAX + GFSI_BLOB_KEY_MAX];

        snprintf(blob, sizeof(blob), "%s/%s/%s", place->account, place->container,
                 call->request->copy_of);
        gfs_buf_puts(&url, "?");
        rc = gfsi_azure_sign_read(call->secret, blob, time(NULL), &url);
    } else if (call->auth == GFSI_AZURE_SAS) {
        gfs_buf_printf(&url, "?%s", call->secret);
    } else if (call->auth == GFSI_AZURE_BEARER) {
        rc = set_bearer(call, "x-ms-copy-source-authorization");
    }
    if (url.error < 0) {
        return url.error == GFS_ERANGE ? GFS_EUNSUPPORTED : url.error;
    }
    return rc < 0 ? rc : set(call, "x-ms-copy-source", gfs_buf_str(&url));
}

static int set_rename_source(struct call *call)
{
    struct gfs_buf path gfs_auto_buf;

    gfs_buf_init(&path, GFSI_URL_MAX);
    add_path(call, "/", call->request->renamed_from, &path);
    if (call->auth == GFSI_AZURE_SAS) {
        gfs_buf_printf(&path, "?%s", call->secret);
    }
    return path.error < 0 ? path.error : set(call, "x-ms-rename-source", gfs_buf_str(&path));
}

/* Not strftime's %a and %b, which depend on the locale. */
static int set_date(struct call *call)
{
    const time_t now = time(NULL);
    struct tm t;
    char text[64];

    gmtime_r(&now, &t);
    snprintf(text, sizeof(text), "%.3s, %02d %.3s %d %02d:%02d:%02d GMT",
             &"SunMonTueWedThuFriSat"[(size_t)t.tm_wday * 3], t.tm_mday,
             &"JanFebMarAprMayJunJulAugSepOctNovDec"[(size_t)t.tm_mon * 3], t.tm_year + 1900,
             t.tm_hour, t.tm_min, t.tm_sec);
    return set(call, "x-ms-date", text);
}

static int make_headers(struct call *call)
{
    const struct gfsi_azure_request *request = call->request;
    const char *replaces = request->replaces;

    call->headers = request->attributes != NULL ? json_copy(request->attributes) : json_object();

    int rc = json_object_size(call->headers) == json_object_size(request->attributes)
                 ? set(call, "x-ms-version", GFSI_AZURE_VERSION)
                 : GFS_ENOMEM;

    rc = rc < 0 ? rc : set_date(call);
    for (const char *const *pair = request->headers; pair != NULL && *pair != NULL; pair += 2) {
        rc = rc < 0 ? rc : set(call, pair[0], pair[1]);
    }
    if (rc == 0 && replaces != NULL) {
        rc = *replaces != '\0' ? set(call, "If-Match", replaces) : set(call, "If-None-Match", "*");
    }
    rc = rc < 0 || call->auth != GFSI_AZURE_BEARER ? rc : set_bearer(call, "Authorization");
    rc = rc < 0 || request->copy_of == NULL ? rc : set_copy_source(call);
    return rc < 0 || request->renamed_from == NULL ? rc : set_rename_source(call);
}

static int make_lines(struct call *call, const char *out[OWN_HEADERS_MAX + 1])
{
    size_t n = 0;

    for (void *at = json_object_iter(call->headers); at != NULL;
         at = json_object_iter_next(call->headers, at)) {
        const char *value = json_string_value(json_object_iter_value(at));

        if (value == NULL || strpbrk(value, "\r\n") != NULL || ++n > OWN_HEADERS_MAX) {
            return n > OWN_HEADERS_MAX ? GFS_ERANGE : GFS_EINVAL;
        }
        /* "name;" is how libcurl sends an empty value. */
        gfs_buf_printf(&call->lines, "%s%s%s", json_object_iter_key(at),
                       *value != '\0' ? ": " : ";", value);
        gfs_buf_append(&call->lines, "", 1);
    }
    for (size_t i = 0; call->lines.error == 0 && i < n; i++) {
        out[i] = i == 0 ? call->lines.data : strchr(out[i - 1], '\0') + 1;
    }
    out[n] = NULL;
    return call->lines.error;
}

/* For each try: a read that broke goes on with another range, and the range is signed. */
static int sign(const struct gfsi_http_request *http, struct gfsi_http_headers *headers)
{
    const struct call *call = http->arg;
    const struct gfsi_http_range *reading = call->request->reading;
    char range[64] = "";
    char signature[GFSI_AZURE_SIGNATURE_MAX];
    char value[GFSI_AZURE_NAME_MAX + GFSI_AZURE_SIGNATURE_MAX + 16];
    const struct gfsi_azure_signing signing = {
        .account = call->azure->place.account,
        .key = call->secret,
        .method = gfsi_http_method_name(http->method),
        .path = strchr(strstr(http->shown_url, "://") + 3, '/'),
        .query = call->request->query,
        .headers = call->headers,
        .content_length = http->source != NULL ? http->source->length : http->body_len,
        .range = range,
    };

    if (reading != NULL) {
        snprintf(range, sizeof(range), "bytes=%" PRIu64 "-%" PRIu64,
                 http->range_first + reading->received, http->range_last);
    }

    const int rc = gfsi_azure_sign(&signing, signature);

    if (rc < 0) {
        return rc;
    }
    snprintf(value, sizeof(value), "SharedKey %s:%s", signing.account, signature);
    return gfsi_http_header_add(headers, "Authorization", value);
}

int gfsi_azure_authorize(void *arg, const struct gfsi_http_request *request,
                         struct gfsi_http_headers *headers, struct gfs_err *err)
{
    struct call *call = request->arg;
    const int rc = call->auth == GFSI_AZURE_KEY ? sign(request, headers) : 0;

    (void)arg;
    *call->reply = (struct gfsi_azure_reply){.status = 0};
    return rc < 0 ? gfs_err_set(err, rc, "%.300s: cannot sign the request", request->shown_url) : 0;
}

/* ---- answers -------------------------------------------------------------------------------- */

static int on_failure(void *arg, const struct gfsi_http_answer *answer, const char *body,
                      struct gfs_err *err)
{
    const struct call *call = arg;
    char *code = call->reply->code;

    call->reply->status = answer->status;
    gfs_str_copy(code, GFSI_AZURE_CODE_MAX, gfsi_http_answer_header(answer, "x-ms-error-code"));
    if (*code == '\0') {
        gfsi_s3_element(body, "Code", code, GFSI_AZURE_CODE_MAX);
    }
    code[strspn(code, GFSI_URL_ALNUM)] = '\0';
    /* Azure's own errors have a code. Azurite fails like this on a copy that it lacks, if a SAS authorizes it. */
    if (call->request->copy_of != NULL && answer->status == 500 && *code == '\0') {
        call->reply->status = 501;
    }
    return gfsi_azure_error(call->reply, call->azure->credentials, gfs_buf_str(&call->shown), err);
}

/* A proxy's own page has another status, or no request id. */
static int on_headers(void *arg, const struct gfsi_http_answer *answer, struct gfs_err *err)
{
    struct call *call = arg;
    const struct gfsi_azure_request *request = call->request;
    struct gfsi_http_range *reading = request->reading;

    call->reply->status = answer->status;
    gfsi_azure_version(gfsi_http_answer_header(answer, "ETag"), call->reply->version);
    if (*gfsi_http_answer_header(answer, "x-ms-request-id") == '\0' ||
        (reading != NULL ? call->reply->version[0] == '\0' : answer->status != request->status)) {
        return gfs_err_set(err, GFS_EPROTO, "%.300s: the answer (%d) is not that of a Blob service",
                           gfs_buf_str(&call->shown), answer->status);
    }
    if (reading != NULL) {
        memcpy(reading->version, call->reply->version, sizeof(reading->version));
        return gfsi_http_range_check(reading, answer, err);
    }
    if (request->document != NULL) {
        gfsi_azure_xml_free(call->xml);
        call->xml = gfsi_azure_xml_new(request->document, request->arg);
        return call->xml != NULL ? 0 : gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }
    return request->on_headers != NULL ? request->on_headers(request->arg, answer, err) : 0;
}

static int of_document(const struct call *call, int rc, struct gfs_err *err)
{
    return rc < 0 ? gfs_err_wrap(err, rc, "%.200s", gfs_buf_str(&call->shown)) : 0;
}

static int on_body(void *arg, const char *data, size_t len, struct gfs_err *err)
{
    const struct call *call = arg;

    if (call->request->reading != NULL) {
        return gfsi_http_range_take(call->request->reading, data, len, err);
    }
    return of_document(call,
                       call->xml != NULL ? gfsi_azure_xml_feed(call->xml, data, len, err)
                                         : gfs_err_set(err, GFS_EPROTO, "the answer has a body"),
                       err);
}

static int on_end(void *arg, struct gfs_err *err)
{
    const struct call *call = arg;

    return call->xml != NULL ? of_document(call, gfsi_azure_xml_end(call->xml, err), err) : 0;
}

static void on_restart(void *arg)
{
    const struct call *call = arg;

    if (call->request->reading != NULL) {
        gfsi_http_range_restart(call->request->reading);
    }
}

/* ---- sending -------------------------------------------------------------------------------- */

static int transfer(struct call *call, const char *const *lines, struct gfs_err *err)
{
    const struct gfsi_azure_request *request = call->request;
    const struct gfsi_azure *azure = call->azure;
    const struct gfs_ufs_range *range = request->reading != NULL ? request->reading->range : NULL;
    const bool brief = range == NULL && request->method != GFSI_HTTP_PUT;
    const bool renames = request->renamed_from != NULL;
    const struct gfsi_http_request http = {
        .method = request->method,
        .url = gfs_buf_str(&call->url),
        .shown_url = gfs_buf_str(&call->shown),
        .headers = lines,
        .body = request->body != NULL ? request->body->data : NULL,
        .body_len = request->body != NULL ? request->body->len : 0,
        .source = request->source,
        .ranged = range != NULL,
        .range_first = range != NULL ? range->offset : 0,
        .range_last = range != NULL ? range->offset + range->length - 1 : 0,
        .timeout_ns = brief ? azure->mount.limits.metadata_timeout_ns : 0,
        .work_ns = request->work_ns,
        .idempotent = !renames,
        .resume = range != NULL,
        .on_restart = on_restart,
        .on_headers = on_headers,
        .on_body = on_body,
        .on_end = on_end,
        .on_failure = on_failure,
        .arg = call,
    };

    return gfsi_http_perform(renames ? azure->dfs_client : azure->blob_client, &http, NULL, err);
}

static int send_with(struct gfsi_azure *azure, const struct gfsi_azure_request *request,
                     const struct gfsi_oauth_token *secret, struct gfsi_azure_reply *reply,
                     struct gfs_err *err)
{
    struct call call auto_call = {
        .azure = azure,
        .request = request,
        .reply = reply,
        .auth = gfsi_azure_credentials_kind(azure->credentials),
        .secret = secret->text,
    };
    const char *lines[OWN_HEADERS_MAX + 1];

    gfs_buf_init(&call.shown, GFSI_URL_MAX - 1);
    gfs_buf_init(&call.url, GFSI_URL_MAX - 1);
    gfs_buf_init(&call.lines, HEADER_BYTES);

    int rc = make_url(&call);

    rc = rc < 0 ? rc : make_headers(&call);
    rc = rc < 0 ? rc : make_lines(&call, lines);
    if (rc < 0) {
        return gfs_err_set(err, rc, "%.300s: the request's URL or headers can't be sent",
                           gfs_buf_str(&call.shown));
    }
    rc = transfer(&call, lines, err);
    if (rc == 0 || rc == GFS_ENOENT) {
        gfsi_azure_credentials_accepted(azure->credentials, secret);
    }
    return rc;
}

/* A read of one version can't get another blob's bytes. */
static int check_key(const struct gfsi_azure_request *request, const char *key, struct gfs_err *err)
{
    if (key == NULL || gfsi_azure_key_is_kept(key) ||
        (request->reading != NULL && request->replaces != NULL)) {
        return 0;
    }

    const bool looks = request->method == GFSI_HTTP_HEAD || request->method == GFSI_HTTP_GET;

    return gfs_err_set(err, looks ? GFS_ENOENT : GFS_EINVAL,
                       "%.300s: " GFSI_AZURE_KEY_RULE ": choose another", key);
}

int gfsi_azure_perform(struct gfsi_azure *azure, const struct gfsi_azure_request *request,
                       struct gfsi_azure_reply *reply, struct gfs_err *err)
{
    struct gfsi_oauth_token secret;
    struct gfs_err why = GFS_ERR_INIT;
    int rc = check_key(request, request->key, &why);

    *reply = (struct gfsi_azure_reply){.status = 0};
    rc = rc < 0 ? rc : gfsi_azure_credentials_get(azure->credentials, &secret, &why);
    rc = rc < 0 ? rc : send_with(azure, request, &secret, reply, &why);

    /* A refused request has had no effect, so even a rename may be sent again. */
    if (rc == GFS_EUNAUTH && reply->status != 0 &&
        gfsi_azure_credentials_renew(azure->credentials, &secret)) {
        rc = send_with(azure, request, &secret, reply, &why);
    }
    if (rc == GFS_EUNAUTH &&
        gfsi_azure_credentials_fall_back(azure->credentials, &secret, why.text)) {
        struct gfs_err former = GFS_ERR_INIT;

        rc = send_with(azure, request, &secret, reply, &former);
        why = rc == GFS_EUNAUTH ? why : former;
    }
    explicit_bzero(&secret, sizeof(secret));
    return rc < 0 ? gfs_err_set(err, rc, "%s", gfs_err_text(&why, rc)) : 0;
}
