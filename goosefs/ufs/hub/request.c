/* Requests to the hub: redirects, the token, rate limits, and what a refusal means. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#include <curl/curl.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/str.h>
#include <gfs/base/terminal.h>

#include "hub/hub.h"

#define REDIRECTS_MAX 5
#define TOKENS_MAX    3                    /* tried for one request */
#define WINDOW_MAX    (300 * GFS_NS_PER_S) /* of the hub's rate limits */
#define GIVE_TOKEN    "set HF_TOKEN, or the mount's option goosefs.underfs.hub.token"

struct gfsi_hub_call *gfsi_hub_call_new(struct gfsi_hub *hub, const char *path)
{
    struct gfsi_hub_call *call = calloc(1, sizeof(*call));

    if (call != NULL) {
        call->hub = hub;
        call->pinned = true;
        snprintf(call->shown, sizeof(call->shown), "%.120s%s%.120s", hub->place.display,
                 path[0] != '\0' ? "/" : "", path);
    }
    return call;
}

/* ---- URLs ---- */

static bool origin_of(const char *url, char *out, size_t size)
{
    static const CURLUPart wanted[] = {CURLUPART_SCHEME, CURLUPART_HOST, CURLUPART_PORT};
    CURLU *parts = curl_url();
    bool ok = parts != NULL && curl_url_set(parts, CURLUPART_URL, url, 0) == CURLUE_OK;
    size_t len = 0;

    for (size_t i = 0; ok && i < sizeof(wanted) / sizeof(wanted[0]); i++) {
        char *text = NULL;

        ok = curl_url_get(parts, wanted[i], &text, CURLU_DEFAULT_PORT) == CURLUE_OK;
        len += ok ? (size_t)snprintf(out + len, size - len, "%s ", text) : 0;
        ok = ok && len < size;
        curl_free(text);
    }
    curl_url_cleanup(parts);
    return ok;
}

bool gfsi_hub_same_origin(const char *a, const char *b)
{
    char first[300];
    char second[300];

    return origin_of(a, first, sizeof(first)) && origin_of(b, second, sizeof(second)) &&
           strcasecmp(first, second) == 0;
}

/* call->url becomes the redirect's target, which may be relative. */
static int take_redirect(struct gfsi_hub_call *call, struct gfs_err *err)
{
    CURLU *parts = curl_url();
    char *target = NULL;
    const bool usable =
        parts != NULL && curl_url_set(parts, CURLUPART_URL, call->url, 0) == CURLUE_OK &&
        curl_url_set(parts, CURLUPART_URL, call->location, 0) == CURLUE_OK &&
        curl_url_get(parts, CURLUPART_URL, &target, 0) == CURLUE_OK &&
        (gfs_str_has_prefix(target, "https://") ||
         (gfs_str_has_prefix(target, "http://") && gfs_str_has_prefix(call->url, "http://"))) &&
        gfs_str_copy(call->url, sizeof(call->url), target) == 0;

    curl_free(target);
    curl_url_cleanup(parts);
    return usable ? 0
                  : gfs_err_set(err, GFS_EPROTO,
                                "%s: redirect to a malformed URL, or to a scheme that is not "
                                "allowed",
                                call->shown);
}

/* ---- refusals ---- */

/* For a request that had no token. */
static const char *how_to_give_token(const struct gfsi_hub *hub)
{
    if (hub->own_token[0] != '\0') {
        return "put a token into the Secret or file of goosefs.underfs.hub.token, which is empty";
    }
    return hub->trusted ? GIVE_TOKEN
                        : "set the mount's option goosefs.underfs.hub.token (HF_TOKEN of masters "
                          "and workers is not sent to this endpoint)";
}

int gfsi_hub_gated(const struct gfsi_hub_call *call, struct gfs_err *err)
{
    const struct gfsi_hub *hub = call->hub;

    return gfs_err_set(err, GFS_EPERM,
                       "%s: the repository is gated: request access at %.100s%s%s, then %s",
                       call->shown, hub->endpoint.url, hub->place.dataset ? "datasets/" : "",
                       hub->place.repository,
                       call->has_token ? "use a token of that account that may read gated "
                                         "repositories"
                                       : how_to_give_token(hub));
}

/* The hub does not tell a missing repository from a private one. */
static int no_repository(const struct gfsi_hub_call *call, struct gfs_err *err)
{
    return gfs_err_set(
        err, GFS_EPERM, "%s: the repository does not exist or is private: check its name%s, or %s",
        call->shown, call->hub->place.dataset ? "" : " (a data set is hf://datasets/OWNER/NAME)",
        call->has_token ? "use a token that may read it" : how_to_give_token(call->hub));
}

static int no_revision(const struct gfsi_hub_call *call, struct gfs_err *err)
{
    if (call->pinned) {
        return gfs_err_set(err, GFS_EPERM,
                           "%s: the repository has no commit %s: move the mount with 'goosefs fs "
                           "updateMount --option " GFS_UFS_HUB_COMMIT "= PATH'",
                           call->shown, call->hub->commit.id);
    }
    return gfs_err_set(err, GFS_EINVAL,
                       "%s: the repository has no branch, tag or commit '%.100s': name one behind "
                       "'@', with %%2F for a slash",
                       call->shown, call->hub->place.revision);
}

static int rate_limited(const struct gfsi_hub_call *call, int64_t left_ns, struct gfs_err *err)
{
    char duration[48] = "";

    if (left_ns > 0) {
        snprintf(duration, sizeof(duration), " for another %" PRId64 " s",
                 (left_ns + GFS_NS_PER_S - 1) / GFS_NS_PER_S);
    }
    return gfs_err_set(err, GFS_EUNAVAIL, "%s: the hub's rate limit is reached%s. %s%s",
                       call->shown, duration,
                       call->has_token ? "A token of a paid account raises the limit"
                                       : "A token raises the limit: ",
                       call->has_token ? "" : how_to_give_token(call->hub));
}

/* Only EntryNotFound is GFS_ENOENT: masters forget a name on that error, so a proxy's 404 must not cause it. */
static int hub_failure(struct gfsi_hub_call *call, const struct gfsi_http_answer *answer,
                       struct gfs_err *err)
{
    const char *code = gfsi_http_answer_header(answer, "X-Error-Code");
    const char *message = gfsi_http_answer_header(answer, "X-Error-Message");
    const int status = answer->status;

    if (status == 429) {
        const int64_t left = gfsi_http_answer_retry_after(answer);

        call->limited_until = gfs_clock_mono() + (left < WINDOW_MAX ? left : WINDOW_MAX);
        return rate_limited(call, left, err);
    }
    if (status == 404 && strcmp(code, "EntryNotFound") == 0) {
        return gfs_err_set(err, GFS_ENOENT, "%s: the commit has no such file or directory",
                           call->shown);
    }
    if (strcmp(code, "RevisionNotFound") == 0) {
        return no_revision(call, err);
    }
    call->denied = status == 401 || status == 403 || strcmp(code, "RepoNotFound") == 0;
    if (strcmp(code, "GatedRepo") == 0) {
        return gfsi_hub_gated(call, err);
    }
    if (strcmp(code, "RepoNotFound") == 0 || (status == 401 && !call->has_token)) {
        return no_repository(call, err);
    }
    if (status == 401) {
        return gfs_err_set(err, GFS_EUNAUTH,
                           "%s: the hub refuses the token in %s as invalid or expired: create "
                           "another at %.100ssettings/tokens",
                           call->shown, gfsi_hub_token_source(call->hub), call->hub->endpoint.url);
    }
    if (status == 404 || status == 410) {
        return gfs_err_set(err, GFS_EPROTO,
                           "%s: %.100s answers %d without the hub's error code: check the endpoint",
                           call->shown, call->hub->endpoint.url, status);
    }
    if (call->has_token && strstr(message, call->token) != NULL) {
        message = "";
    }
    return gfs_err_set(err, gfsi_http_status_error(status), "%s: the hub answers %d%s%.200s",
                       call->shown, status, message[0] != '\0' ? ": " : "", GFS_LINE(message));
}

/* A redirect to the content has the hash in X-Linked-Etag. The ETag of the content's server is another hash. */
void gfsi_hub_take_version(struct gfsi_hub_call *call, const struct gfsi_http_answer *answer)
{
    if (!call->at_hub || call->linked) {
        return;
    }
    call->linked =
        gfsi_hub_parse_etag(gfsi_http_answer_header(answer, "X-Linked-Etag"), call->version);
    if (!call->linked && gfsi_http_status_error(answer->status) == 0) {
        gfsi_hub_parse_etag(gfsi_http_answer_header(answer, "ETag"), call->version);
    }
}

static int on_failure(void *arg, const struct gfsi_http_answer *answer, const char *body,
                      struct gfs_err *err)
{
    struct gfsi_hub_call *call = arg;
    const int rc = gfsi_http_status_error(answer->status);

    (void)body;
    call->status = answer->status;
    if (answer->status / 100 == 3) {
        gfsi_hub_take_version(call, answer);
        gfs_str_copy(call->location, sizeof(call->location),
                     gfsi_http_answer_header(answer, "Location"));
        return 0;
    }
    if (call->at_hub) {
        return hub_failure(call, answer, err);
    }
    return gfs_err_set(err, rc == GFS_ENOENT ? GFS_EIO : rc,
                       "%s: the server that the hub redirects to answers %d", call->shown,
                       answer->status);
}

/* ---- requests ---- */

/* While the hub's window is longer than a request would wait, callers that repeat get the error without a request. */
static int send_one(struct gfsi_hub_call *call, const char *authorization, struct gfs_err *err)
{
    struct gfsi_hub *hub = call->hub;
    const char *headers[] = {authorization, NULL};
    struct gfsi_http_request request = call->request;

    pthread_mutex_lock(&hub->mutex);

    const int64_t left = hub->limited_until[call->quota] - gfs_clock_mono();

    pthread_mutex_unlock(&hub->mutex);
    call->status = 0;
    call->location[0] = '\0';
    if (call->at_hub && left > hub->limits.repeat_ns) {
        return rate_limited(call, left, err);
    }

    request.url = call->url;
    request.shown_url = call->shown;
    request.headers = call->at_hub && call->has_token ? headers : NULL;
    request.on_failure = on_failure;
    request.arg = call;

    const int rc = gfsi_http_perform(hub->client, &request, NULL, err);

    if (rc < 0 && call->status == 429 && call->at_hub) {
        pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&hub->mutex);

        hub->limited_until[call->quota] = call->limited_until;
    }
    return rc;
}

/* Once a redirect has left the hub, no later request has the token: another host must not choose what is read with it. */
static int follow(struct gfsi_hub_call *call, const char *authorization, struct gfs_err *err)
{
    const char *endpoint = call->hub->endpoint.url;

    gfs_str_copy(call->url, sizeof(call->url), call->request.url);
    call->at_hub = gfsi_hub_same_origin(call->url, endpoint);
    call->denied = false;
    for (int n = 0; n <= REDIRECTS_MAX; n++) {
        int rc = send_one(call, authorization, err);

        if (rc != GFS_EPROTO || call->location[0] == '\0') {
            return rc;
        }
        rc = take_redirect(call, err);
        call->at_hub = call->at_hub && gfsi_hub_same_origin(call->url, endpoint);
        if (rc < 0 || (call->locates && (call->linked || !call->at_hub))) {
            return rc;
        }
    }
    return gfs_err_set(err, GFS_EPROTO, "%s: more than %d redirects", call->shown, REDIRECTS_MAX);
}

int gfsi_hub_perform(struct gfsi_hub_call *call, struct gfs_err *err)
{
    char token[GFSI_SECRET_MAX + 1];
    char authorization[GFSI_SECRET_MAX + 32];
    const bool asks_hub = gfsi_hub_same_origin(call->request.url, call->hub->endpoint.url);
    int rc = gfsi_hub_token(call->hub, token, err);
    bool again = rc == 0;

    call->token = token;
    for (int n = 1; again; n++) {
        snprintf(authorization, sizeof(authorization), "Authorization: Bearer %s", token);
        call->has_token = token[0] != '\0';
        rc = follow(call, authorization, err);
        again =
            rc < 0 && call->denied && n < TOKENS_MAX && gfsi_hub_token_replace(call->hub, token);
    }
    if (rc == 0 && asks_hub) {
        gfsi_hub_token_accepted(call->hub, token);
    }
    call->token = NULL;
    explicit_bzero(token, sizeof(token));
    explicit_bzero(authorization, sizeof(authorization));
    return rc;
}
