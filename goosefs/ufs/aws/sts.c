/* AWS Security Token Service: where it is, its requests and answers, and AssumeRole. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include <gfs/base/auto.h>
#include <gfs/base/str.h>

#include "aws/endpoint.h"
#include "props.h"
#include "s3/error.h"
#include "s3/identity_priv.h"
#include "s3/s3.h"
#include "s3/sign.h"

#define FORM_TYPE "application/x-www-form-urlencoded; charset=utf-8"

struct call {
    struct gfs_buf answer;
    const struct gfsi_s3_keys *signer; /* NULL: the request is not signed */
    const char *secret;
};

/* ---- requests ---- */

static int sign(const struct gfsi_s3_identity *identity, const struct gfsi_http_request *request,
                const struct gfsi_s3_keys *keys, struct gfsi_http_headers *headers)
{
    const char *name = strstr(request->url, "://") + 3;
    const char *path = strchr(name, '/');
    char host[GFSI_S3_HOST_MAX];
    char hash[GFSI_S3_HASH_MAX];
    const struct gfsi_s3_signing s = {
        .region = identity->region,
        .service = "sts",
        .method = "POST",
        .path = path,
        .query = "",
        .headers = {{"host", 4, host}, {"content-type", 12, FORM_TYPE}},
        .n_headers = 2,
        .payload_hash = hash,
    };

    snprintf(host, sizeof(host), "%.*s", (int)(path - name), name);
    gfsi_s3_hash(request->body, request->body_len, hash);
    return gfsi_s3_add_signature(&s, keys, headers);
}

static int authorize(void *arg, const struct gfsi_http_request *request,
                     struct gfsi_http_headers *headers, struct gfs_err *err)
{
    const struct call *call = request->arg;

    return call->signer == NULL || sign(arg, request, call->signer, headers) == 0
               ? 0
               : gfs_err_set(err, GFS_EINVAL, "the access key can't be sent in a header");
}

static int on_body(void *arg, const char *data, size_t len, struct gfs_err *err)
{
    struct call *call = arg;

    return gfsi_s3_identity_body(&call->answer, data, len, err);
}

/* STS answers 400 also for what passes. Nothing else may read as the bucket's answer: a 404 here is
 * no missing object. */
static int on_failure(void *arg, const struct gfsi_http_answer *answer, const char *body,
                      struct gfs_err *err)
{
    const struct call *call = arg;
    char code[64];
    char message[GFSI_HTTP_ERROR_MAX];

    gfsi_s3_element(body, "Code", code, sizeof(code));
    gfsi_s3_element(body, "Message", message, sizeof(message));

    char *echo = call->secret[0] != '\0' ? strstr(message, call->secret) : NULL;
    bool passes = gfsi_http_status_error(answer->status) == GFS_EUNAVAIL ||
                  gfs_str_has_prefix(code, "Throttling") ||
                  strcmp(code, "IDPCommunicationError") == 0;

    if (echo != NULL) {
        *echo = '\0';
    }
    return gfs_err_set(
        err, passes ? GFS_EUNAVAIL : GFS_EUNAUTH, "STS refuses the %s: %d %s: %.300s",
        call->signer != NULL ? "role" : "web identity", answer->status, code, message);
}

static int read_grant(const char *text, struct gfsi_s3_grant *out, struct gfs_err *err)
{
    struct gfsi_s3_grant grant = {.keys.id = ""};
    struct gfsi_s3_keys *keys = &grant.keys;
    char expires[48];

    gfsi_s3_element(text, "AccessKeyId", keys->id, sizeof(keys->id));
    gfsi_s3_element(text, "SecretAccessKey", keys->secret, sizeof(keys->secret));
    gfsi_s3_element(text, "SessionToken", keys->token, sizeof(keys->token));
    gfsi_s3_element(text, "Expiration", expires, sizeof(expires));
    grant.expires_ms = gfsi_s3_identity_time_ms(expires);

    bool whole = keys->id[0] != '\0' && keys->secret[0] != '\0' && keys->token[0] != '\0' &&
                 grant.expires_ms != 0;

    if (whole) {
        *out = grant;
    }
    explicit_bzero(&grant, sizeof(grant));
    return whole ? 0 : gfs_err_set(err, GFS_EPROTO, "the answer of STS has no access key");
}

int gfsi_aws_sts_call(struct gfsi_s3_identity *identity, const struct gfs_buf *form,
                      const struct gfsi_s3_keys *signer, const char *secret,
                      struct gfsi_s3_grant *out, struct gfs_err *err)
{
    static const char *const headers[] = {"Content-Type: " FORM_TYPE, NULL};
    struct call call = {.signer = signer, .secret = secret};
    const struct gfsi_http_request request = {
        .method = GFSI_HTTP_POST,
        .url = identity->base.url,
        .headers = headers,
        .body = gfs_buf_str(form),
        .body_len = form->len,
        .timeout_ns = identity->limits.metadata_timeout_ns,
        .idempotent = true,
        .on_body = on_body,
        .on_failure = on_failure,
        .arg = &call,
    };

    gfs_buf_init(&call.answer, GFSI_S3_IDENTITY_ANSWER_MAX);

    int rc = gfsi_http_perform(identity->client, &request, NULL, err);

    rc = rc < 0 ? rc : read_grant(gfs_buf_str(&call.answer), out, err);
    gfs_buf_fini(&call.answer);
    return rc;
}

/* ---- where STS is ---- */

static int choose_region(struct gfsi_s3_identity *identity, const struct gfsi_aws_role *role,
                         const struct gfsi_aws_profiles *profiles, const char *endpoint,
                         struct gfs_err *err)
{
    const char *separator = strstr(endpoint, "://");
    const char *host = separator != NULL ? separator + 3 : endpoint;
    const char *region = role->region;

    if (region[0] == '\0' && strstr(host, ".amazonaws.com") != NULL) {
        if (gfsi_aws_region_of_host(host, identity->region, sizeof(identity->region))) {
            return 0;
        }
        region = "us-east-1"; /* of the global endpoint */
    }
    region = region[0] != '\0' ? region : gfsi_aws_region(profiles);
    region = region[0] != '\0' ? region : identity->mount.place->region;

    /* The region becomes part of the host that gets the token, and the mount may have chosen it:
     * "sts.s3.amazonaws.com" would be somebody's bucket. */
    if (endpoint[0] == '\0' && !gfsi_aws_is_region(region, strlen(region))) {
        region = "us-east-1";
    }
    return region[strspn(region, GFSI_URL_ALNUM "-_")] == '\0' &&
                   gfs_str_copy(identity->region, sizeof(identity->region), region) == 0
               ? 0
               : gfs_err_set(err, GFS_EINVAL, "'%.100s' is not a region of STS", region);
}

static int choose_url(struct gfsi_s3_identity *identity, const char *endpoint, struct gfs_err *err)
{
    struct gfsi_http_base *base = &identity->base;
    char url[GFS_UFS_URI_MAX];

    if (endpoint[0] == '\0') {
        snprintf(url, sizeof(url), "https://sts.%s.amazonaws.com%s/", identity->region,
                 gfs_str_has_prefix(identity->region, "cn-") ? ".cn" : "");
    } else {
        snprintf(url, sizeof(url), "%s%s", strstr(endpoint, "://") == NULL ? "https://" : "",
                 endpoint);
    }
    if (gfsi_http_base_parse(url, base, NULL) < 0 || base->user[0] != '\0' ||
        !(base->https || gfs_str_has_prefix(base->url, "http://"))) {
        return gfs_err_set(err, GFS_EINVAL,
                           "the endpoint of STS is not HOST, HOST:PORT or an http(s) URL");
    }

    /* libcurl leaves a default port out of the Host header, which is signed. */
    const char *port = base->https ? ":443" : ":80";
    char *path = strchr(strstr(base->url, "://") + 3, '/');

    if (strncmp(path - strlen(port), port, strlen(port)) == 0) {
        memmove(path - strlen(port), path, strlen(path) + 1);
    }
    return 0;
}

static void add_field(struct gfs_buf *form, const char *name, const char *value)
{
    if (value[0] != '\0') {
        gfs_buf_printf(form, "&%s=", name);
        gfsi_url_encode_value(form, value);
    }
}

int gfsi_aws_sts_init(struct gfsi_s3_identity *identity, const char *action,
                      const struct gfsi_aws_role *role, const struct gfsi_aws_profiles *profiles,
                      struct gfs_err *err)
{
    const char *endpoint =
        role->endpoint[0] != '\0' ? role->endpoint : gfsi_aws_endpoint(profiles, GFSI_AWS_STS);
    struct gfs_buf *form = &identity->request;

    gfs_buf_printf(form, "Action=%s&Version=2011-06-15", action);
    add_field(form, "RoleSessionName",
              role->session_name[0] != '\0' ? role->session_name : "goosefs");
    add_field(form, "RoleArn", role->arn);
    add_field(form, "ExternalId", role->external_id);
    add_field(form, "Policy", role->policy);
    if (role->seconds > 0) {
        gfs_buf_printf(form, "&DurationSeconds=%" PRId64, role->seconds);
    }
    if (form->error < 0) {
        return gfs_err_set(err, GFS_EINVAL, "the role's settings are too long");
    }

    const struct gfsi_s3_identity_options *mount = &identity->mount;
    const struct gfsi_http_options options = {
        .base = &identity->base,
        .limits = &identity->limits,
        .ca_file = role->mounts_network
                       ? gfsi_ufs_prop_text(mount->props, "goosefs.underfs.s3.ca.file")
                       : NULL,
        .proxy = role->mounts_network ? mount->proxy : NULL,
        .tries = identity->limits.tries,
        .no_redirects = true,
        .authorize = authorize,
        .arg = identity,
    };
    int rc = choose_region(identity, role, profiles, endpoint, err);

    rc = rc < 0 ? rc : choose_url(identity, endpoint, err);
    return rc < 0 ? rc : gfsi_http_client_new(&options, &identity->client, err);
}

/* ---- AssumeRole ---- */

static int assume_role(struct gfsi_s3_identity *identity, struct gfsi_s3_grant *out,
                       struct gfs_err *err)
{
    struct gfsi_s3_keys keys = {.id = ""};
    int rc = gfsi_s3_identity_keys(identity->source, &keys, err);

    rc = rc < 0 ? rc : gfsi_aws_sts_call(identity, &identity->request, &keys, keys.token, out, err);
    explicit_bzero(&keys, sizeof(keys));
    return rc;
}

int gfsi_aws_role_init(struct gfsi_s3_identity *identity, const struct gfsi_aws_role *role,
                       const struct gfsi_aws_profiles *profiles, struct gfs_err *err)
{
    identity->fetch = assume_role;
    return gfsi_aws_sts_init(identity, "AssumeRole", role, profiles, err);
}
