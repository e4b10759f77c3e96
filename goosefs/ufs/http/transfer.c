/* One try of a request: libcurl's options, its callbacks, and what an outcome means. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/socket.h>

#include <gfs/base/auto.h>
#include <gfs/base/buf.h>
#include <gfs/base/clock.h>
#include <gfs/base/log.h>
#include <gfs/base/str.h>
#include <gfs/base/version.h>
#include <gfs/ufs/bulk.h>

#include "http/address.h"
#include "http/client_priv.h"

#define BUFFER_SIZE (256L * 1024)

struct gfsi_http_headers {
    struct curl_slist *list;
    size_t count;
};

/* What the callbacks of libcurl share. */
struct transfer {
    struct gfsi_http_client *client;
    struct gfsi_http_course *course;
    const struct gfsi_http_request *request;
    const char *url; /* for messages */
    uint64_t skip;   /* bytes of this answer that the caller has from the one before */
    CURL *handle;
    struct gfsi_http_headers headers;
    struct gfsi_http_answer answer;
    struct gfs_err *err;
    bool headers_seen;
    bool enough;
    bool refused; /* an address that this mount may not reach */
    bool stalled;
    unsigned sends;   /* libcurl repeats a request whose kept connection ends without an answer */
    curl_off_t moved; /* bytes of both bodies so far */
    int64_t moved_at; /* 0: there is no connection yet */
    int error;
    struct gfsi_http_sending sending;
    struct gfs_buf failure; /* the start of the body of an answer that is no success */
};

/* Each connection passes here with the address that it is made to: names may resolve to anything. */
static curl_socket_t open_socket(void *arg, curlsocktype purpose, struct curl_sockaddr *address)
{
    struct transfer *t = arg;
    const struct gfsi_http_client *client = t->client;
    const char *url = NULL;
    char host[256];

    (void)purpose;
    curl_easy_getinfo(t->handle, CURLINFO_EFFECTIVE_URL, &url);
    gfsi_http_host_of(url, host);

    const struct gfsi_ufs_reach reach = {
        .loopback = gfsi_ufs_host_is_loopback(client->host),
        .own = strcasecmp(host, client->host) == 0 ||
               gfsi_ufs_host_listed(client->options.redirect_hosts, host),
        .metadata_service = client->options.metadata_service,
    };

    if (!gfsi_ufs_may_connect(gfsi_ufs_address_of(&address->addr), reach)) {
        t->refused = true;
        return CURL_SOCKET_BAD;
    }
    return socket(address->family, address->socktype | SOCK_CLOEXEC, address->protocol);
}

/* The caller has the start of the object from an answer that broke: is this the rest of the same? */
static int go_on(struct transfer *t)
{
    const struct gfsi_http_answer *first = &t->course->answer;
    const struct gfsi_http_answer *now = &t->answer;
    bool etags = !t->client->options.ignore_etags && first->etag[0] != '\0';

    if (now->size != first->size || (etags ? strcmp(now->etag, first->etag) != 0
                                           : now->last_modified_ms != first->last_modified_ms)) {
        return gfs_err_set(t->err, GFS_ECHANGED, "%s: changed while it was read", t->url);
    }
    if (now->status == 206 && now->range_first != t->course->next) {
        return gfs_err_set(t->err, GFS_EPROTO, "%s: the answer is not the range asked for", t->url);
    }
    t->skip = now->status == 206 ? 0 : t->course->next;
    return 0;
}

/* The first answer that is a success. */
static int begin(struct transfer *t)
{
    struct gfsi_http_course *course = t->course;
    int rc = t->request->on_headers != NULL
                 ? t->request->on_headers(t->request->arg, &t->answer, t->err)
                 : 0;

    course->told = true;
    course->answer = t->answer;
    course->answer.handle = NULL;
    course->next = t->answer.status == 206 ? t->request->range_first : 0;
    return rc;
}

/* The end of the headers of the final answer: status, effective URL, and the caller's check. */
static int headers_complete(struct transfer *t)
{
    long status = 0;
    const char *url = NULL;

    if (t->headers_seen) {
        return t->error;
    }
    t->headers_seen = true;
    curl_easy_getinfo(t->handle, CURLINFO_RESPONSE_CODE, &status);
    curl_easy_getinfo(t->handle, CURLINFO_EFFECTIVE_URL, &url);
    t->answer.status = (int)status;

    bool asked_range = t->request->ranged || (t->course->told && t->course->next > 0);
    bool clear = status != 200 || !asked_range || gfsi_http_answer_find_range(&t->answer);

    gfsi_http_answer_read(&t->answer);
    if (!clear) {
        t->error = gfs_err_set(t->err, GFS_EPROTO,
                               "%s: the answer has status 200, a range and no length", t->url);
    } else if (url == NULL || gfs_str_copy(t->answer.url, sizeof(t->answer.url), url) < 0) {
        t->error =
            gfs_err_set(t->err, GFS_EPROTO, "%s: redirects to a URL that is too long", t->url);
    } else if (gfsi_http_status_error((int)status) == 0) {
        t->error = t->course->told ? go_on(t) : begin(t);
    }
    return t->error;
}

/* What an answer means that is no success. Its body may say it better than its status. */
static int failure(struct transfer *t)
{
    const struct gfsi_http_request *request = t->request;
    int status = t->answer.status;
    int rc = 0;

    if (request->on_failure != NULL) {
        rc = request->on_failure(request->arg, &t->answer, gfs_buf_str(&t->failure), t->err);
    }
    return rc < 0 ? rc
                  : gfs_err_set(t->err, gfsi_http_status_error(status), "%s: the server answers %d",
                                t->url, status);
}

static size_t on_body_bytes(char *data, size_t size, size_t count, void *arg)
{
    struct transfer *t = arg;
    size_t len = size * count;

    if (headers_complete(t) < 0) {
        return 0;
    }
    if (gfsi_http_status_error(t->answer.status) < 0) {
        size_t room = t->failure.max - t->failure.len;

        /* A short body is taken whole, which keeps the connection. */
        gfs_buf_append(&t->failure, data, len < room ? len : room);
        return len <= room ? len : 0;
    }

    size_t skip = len < t->skip ? len : (size_t)t->skip;

    t->skip -= skip;
    t->course->next += len - skip;
    if (len > skip && t->request->on_body != NULL) {
        int rc = t->request->on_body(t->request->arg, data + skip, len - skip, t->err);

        if (rc != 0) {
            t->enough = rc > 0;
            t->error = rc < 0 ? rc : 0;
            return 0; /* ends the transfer */
        }
    }
    return len;
}

/* Any byte ends a stall. libcurl's own limit is a rate, which the blanks that a store sends during a
 * long copy don't reach. */
static int on_progress(void *arg, curl_off_t dltotal, curl_off_t dlnow, curl_off_t ultotal,
                       curl_off_t ulnow)
{
    struct transfer *t = arg;
    int64_t allowed = t->client->options.limits->stall_timeout_ns + t->request->work_ns;
    int64_t now = gfs_clock_mono();
    curl_off_t connected_us = 0;

    (void)dltotal;
    (void)ultotal;
    if (t->moved_at == 0) {
        curl_easy_getinfo(t->handle, CURLINFO_PRETRANSFER_TIME_T, &connected_us);
    }
    if (connected_us > 0 || dlnow + ulnow != t->moved) {
        t->moved = dlnow + ulnow;
        t->moved_at = now;
    }
    t->stalled = t->moved_at != 0 && now - t->moved_at >= allowed;
    return t->stalled || gfsi_http_gate_cancelled(&t->client->gate) ? 1 : 0;
}

static long to_ms(int64_t ns)
{
    int64_t ms = ns / GFS_NS_PER_MS;

    return ms > 0 ? (long)ms : 1;
}

/* ---- headers -------------------------------------------------------------------------------- */

static int add_line(struct gfsi_http_headers *headers, const char *line)
{
    struct curl_slist *list = NULL;

    if (headers->count >= GFSI_HTTP_HEADERS_MAX) {
        return GFS_ERANGE;
    }
    list = curl_slist_append(headers->list, line);
    if (list == NULL) {
        return GFS_ENOMEM;
    }
    headers->list = list;
    headers->count++;
    return 0;
}

int gfsi_http_header_add(struct gfsi_http_headers *headers, const char *name, const char *value)
{
    struct gfs_buf line gfs_auto_buf;

    gfs_buf_init(&line, GFSI_URL_MAX);

    /* A line end in a value would begin a header of its own. */
    if (strpbrk(value, "\r\n") != NULL) {
        return GFS_EINVAL;
    }
    gfs_buf_puts(&line, name);
    gfs_buf_puts(&line, ": ");

    int rc = gfs_buf_puts(&line, value);

    return rc < 0 ? rc : add_line(headers, gfs_buf_str(&line));
}

static bool has_type(const struct gfsi_http_request *request)
{
    for (const char *const *line = request->headers; line != NULL && *line != NULL; line++) {
        if (strncasecmp(*line, "Content-Type:", strlen("Content-Type:")) == 0) {
            return true;
        }
    }
    return false;
}

static int setup_headers(struct transfer *t)
{
    const struct gfsi_http_options *options = &t->client->options;
    const char *const *line = t->request->headers;
    int rc = 0;

    if (gfs_log_request() != 0) {
        char id[16];

        snprintf(id, sizeof(id), "%08" PRIx32, gfs_log_request());
        rc = gfsi_http_header_add(&t->headers, "X-Request-Id", id);
    }
    if (t->request->body_len > 0 ||
        (t->request->source != NULL && t->request->source->length <= GFSI_HTTP_SMALL_BODY)) {
        rc = rc < 0 ? rc : add_line(&t->headers, "Expect:"); /* a round trip for nothing */
    }
    if (rc == 0 && t->request->body_len == 0 && !has_type(t->request)) {
        rc = add_line(&t->headers, "Content-Type:"); /* libcurl would call it a web form */
    }
    /* Without this header a server may use any coding (RFC 9110 12.5.3). */
    rc = rc < 0 ? rc
                : add_line(&t->headers, t->request->accepts_gzip ? "Accept-Encoding: gzip"
                                                                 : "Accept-Encoding: identity");
    while (rc == 0 && line != NULL && *line != NULL) {
        rc = add_line(&t->headers, *line++);
    }
    if (rc < 0) {
        return gfs_err_set(t->err, rc, "%s: can't set the request's headers", t->url);
    }
    if (options->authorize != NULL) {
        rc = options->authorize(options->arg, t->request, &t->headers, t->err);
    }
    curl_easy_setopt(t->handle, CURLOPT_HTTPHEADER, t->headers.list);
    return rc;
}

/* ---- options of libcurl --------------------------------------------------------------------- */

static void setup_security(struct transfer *t)
{
    const struct gfsi_http_options *options = &t->client->options;
    const struct gfsi_http_base *base = options->base;
    CURL *h = t->handle;

    curl_easy_setopt(h, CURLOPT_OPENSOCKETFUNCTION, open_socket);
    curl_easy_setopt(h, CURLOPT_OPENSOCKETDATA, t);
    curl_easy_setopt(h, CURLOPT_SSL_VERIFYPEER, 1L);
    curl_easy_setopt(h, CURLOPT_SSL_VERIFYHOST, 2L);
    curl_easy_setopt(h, CURLOPT_FOLLOWLOCATION, options->no_redirects ? 0L : 1L);
    curl_easy_setopt(h, CURLOPT_MAXREDIRS, (long)GFSI_HTTP_REDIRECTS_MAX);
    curl_easy_setopt(h, CURLOPT_PROTOCOLS_STR, "http,https");
    curl_easy_setopt(h, CURLOPT_REDIR_PROTOCOLS_STR, base->https ? "https" : "http,https");
    if (base->user[0] != '\0') {
        curl_easy_setopt(h, CURLOPT_USERNAME, base->user);
        curl_easy_setopt(h, CURLOPT_PASSWORD, base->password);
    }
    if (options->ca_file != NULL && options->ca_file[0] != '\0') {
        curl_easy_setopt(h, CURLOPT_CAINFO, options->ca_file);
    }
    if (options->proxy != NULL) {
        curl_easy_setopt(h, CURLOPT_PROXY, options->proxy);
    }
}

static void setup_range(const struct transfer *t)
{
    const struct gfsi_http_request *request = t->request;
    uint64_t first = t->course->told ? t->course->next : request->range_first;
    char text[64];

    if (request->ranged) {
        snprintf(text, sizeof(text), "%" PRIu64 "-%" PRIu64, first, request->range_last);
    } else {
        snprintf(text, sizeof(text), "%" PRIu64 "-", first);
    }
    if (request->ranged || first > 0) {
        curl_easy_setopt(t->handle, CURLOPT_RANGE, text);
    }
}

static void setup_times(const struct transfer *t)
{
    const struct gfs_ufs_limits *limits = t->client->options.limits;

    curl_easy_setopt(t->handle, CURLOPT_CONNECTTIMEOUT_MS, to_ms(limits->connect_timeout_ns));
    if (t->course->deadline != INT64_MAX) {
        curl_easy_setopt(t->handle, CURLOPT_TIMEOUT_MS,
                         to_ms(t->course->deadline - gfs_clock_mono()));
    }
}

#if CURL_AT_LEAST_VERSION(7, 80, 0)
// NOLINTNEXTLINE(readability-non-const-parameter): libcurl's signature
static int on_send(void *arg, char *peer, char *local, int peer_port, int local_port)
{
    (void)peer;
    (void)local;
    (void)peer_port;
    (void)local_port;
    ((struct transfer *)arg)->sends++;
    return CURL_PREREQFUNC_OK;
}
#endif

/* libcurl copies every text but the body and the list of headers. */
static int setup(struct transfer *t)
{
    const struct gfsi_http_request *request = t->request;
    CURL *h = t->handle;
    char text[64];

    curl_easy_reset(h); /* keeps connections, DNS and TLS caches */
    curl_easy_setopt(h, CURLOPT_SHARE, t->client->share);
    curl_easy_setopt(h, CURLOPT_NOSIGNAL, 1L);
    curl_easy_setopt(h, CURLOPT_URL, request->url);
    curl_easy_setopt(h, CURLOPT_PATH_AS_IS, 1L);
    snprintf(text, sizeof(text), "goosefs/%s", gfs_version());
    curl_easy_setopt(h, CURLOPT_USERAGENT, text);
    curl_easy_setopt(h, CURLOPT_BUFFERSIZE, BUFFER_SIZE);
    curl_easy_setopt(h, CURLOPT_TCP_KEEPALIVE, 1L);
    setup_range(t);
    setup_times(t);
    curl_easy_setopt(h, CURLOPT_WRITEFUNCTION, on_body_bytes);
    curl_easy_setopt(h, CURLOPT_WRITEDATA, t);
    curl_easy_setopt(h, CURLOPT_NOPROGRESS, 0L);
    curl_easy_setopt(h, CURLOPT_XFERINFOFUNCTION, on_progress);
    curl_easy_setopt(h, CURLOPT_XFERINFODATA, t);
#if CURL_AT_LEAST_VERSION(7, 80, 0)
    curl_easy_setopt(h, CURLOPT_PREREQFUNCTION, on_send);
    curl_easy_setopt(h, CURLOPT_PREREQDATA, t);
#endif
    gfsi_http_body_setup(h, request, &t->sending);
    setup_security(t);
    return setup_headers(t);
}

/* ---- outcome -------------------------------------------------------------------------------- */

/* Has the caller of a GET that goes on after errors all that it asked for? */
static bool has_all(const struct transfer *t)
{
    const struct gfsi_http_request *request = t->request;
    uint64_t size = t->course->answer.size;

    return request->resume && t->course->told && size != GFS_UFS_SIZE_ANY &&
           (t->course->next >= size || (request->ranged && t->course->next > request->range_last));
}

/* A server may end a range before its end: what is missing is asked for again. */
static bool ended_early(const struct transfer *t)
{
    return t->request->resume && t->answer.status == 206 && t->answer.size != GFS_UFS_SIZE_ANY &&
           !has_all(t);
}

static int outcome_of(struct transfer *t, CURLcode code)
{
    if (t->headers_seen && gfsi_http_status_error(t->answer.status) < 0) {
        return failure(t); /* also when the rest of its body did not come */
    }
    if (code == CURLE_COULDNT_CONNECT && t->refused) {
        return gfs_err_set(t->err, GFS_EPERM,
                           "%s: leads to an address that this mount may not reach (see "
                           "goosefs.underfs.web.redirect.hosts)",
                           t->url);
    }
    if (code != CURLE_OK && !has_all(t)) {
        return gfsi_http_curl_error(t->handle, t->url, code, t->headers_seen, t->err);
    }
    if (headers_complete(t) < 0) {
        return t->error;
    }
    if (gfsi_http_status_error(t->answer.status) < 0) {
        return failure(t); /* no body came: HEAD, or an empty one */
    }
    if (ended_early(t)) {
        return gfs_err_set(t->err, GFS_EUNAVAIL, "%s: the answer ended early", t->url);
    }
    return t->request->on_end != NULL ? t->request->on_end(t->request->arg, t->err) : 0;
}

static _Thread_local uint64_t unanswered;

uint64_t gfs_ufs_unanswered(void)
{
    return unanswered;
}

/* 502 and 504 are a gateway's word that it has no answer. */
static void count_unanswered(const struct transfer *t)
{
    long sent = 0;
    long status = 0;

    if (t->request->method != GFSI_HTTP_GET && t->request->method != GFSI_HTTP_HEAD) {
        curl_easy_getinfo(t->handle, CURLINFO_REQUEST_SIZE, &sent);
        curl_easy_getinfo(t->handle, CURLINFO_RESPONSE_CODE, &status);
        unanswered += t->sends > 1 || (sent > 0 && status < 200) || status == 502 || status == 504;
    }
}

/* Sets t->error, and what the course has to know of this try. */
static void run(struct transfer *t)
{
    struct gfsi_http_course *course = t->course;
    CURLcode code = curl_easy_perform(t->handle);

    count_unanswered(t);
    t->error = t->sending.error < 0 ? t->sending.error : t->error;
    if (t->error < 0 || t->enough) {
        return; /* the caller has said how it ends */
    }
    t->error = outcome_of(t, t->stalled ? CURLE_OPERATION_TIMEDOUT : code);
    course->passing = t->error == GFS_EUNAVAIL || t->error == GFS_ETIMEOUT ||
                      t->error == GFS_EBUSY || code == CURLE_SSL_CONNECT_ERROR;
    if (course->passing && t->headers_seen) {
        course->retry_after_ns = gfsi_http_answer_retry_after(&t->answer);
    }
}

static enum gfsi_http_outcome served(const struct transfer *t)
{
    if (t->answer.status == 429 || t->answer.status == 503) {
        return GFSI_HTTP_OVERLOADED;
    }
    return t->headers_seen && !t->course->passing ? GFSI_HTTP_SERVED : GFSI_HTTP_FAILED;
}

static int try_with(struct transfer *t)
{
    int64_t start = gfs_clock_mono();

    gfs_buf_init(&t->failure, GFSI_HTTP_ERROR_MAX);
    t->answer.handle = t->handle;
    t->error = setup(t);
    if (t->error == 0) {
        run(t);
        gfs_debug("ufs", "asked web server", "method=%s url=%s status=%d us=%" PRId64,
                  gfsi_http_method_name(t->request->method), GFS_Q(t->url), t->answer.status,
                  (gfs_clock_mono() - start) / GFS_NS_PER_US);
    }
    curl_slist_free_all(t->headers.list);
    gfs_buf_fini(&t->failure);
    return t->error;
}

/* The source of an upload may read from the origin, for spilled segments. Such a request takes no place at the gate: uploads
 * may have all of them. */
static _Thread_local bool in_transfer;

int gfsi_http_try(struct gfsi_http_client *client, struct gfsi_http_course *course,
                  struct gfs_err *err)
{
    struct transfer *t gfs_auto_free = calloc(1, sizeof(*t));
    int64_t until = gfs_clock_mono() + client->options.limits->metadata_timeout_ns;
    uint64_t number = 0;

    course->passing = false;
    course->retry_after_ns = 0;
    if (t == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }

    const bool nested = in_transfer;
    int rc = nested ? 0
                    : gfsi_http_gate_enter(&client->gate,
                                           until < course->deadline ? until : course->deadline,
                                           &number, err);

    if (rc < 0) {
        return rc;
    }

    int64_t start = gfs_clock_mono();

    *t = (struct transfer){
        .client = client,
        .course = course,
        .request = course->request,
        .url = course->url,
        .handle = gfsi_http_client_take(client),
        .err = err,
        .sending = {.source = course->request->source, .err = err},
    };
    in_transfer = true;
    rc = t->handle != NULL ? try_with(t) : gfs_err_set(err, GFS_ENOMEM, "out of memory");
    in_transfer = nested;
    if (t->handle != NULL) {
        gfsi_http_client_give(client, t->handle);
    }
    enum gfsi_http_outcome outcome = served(t);

    if (outcome == GFSI_HTTP_OVERLOADED && client->options.limits->refused != NULL) {
        __atomic_fetch_add(client->options.limits->refused, 1, __ATOMIC_RELAXED);
    }
    if (!nested) {
        gfsi_http_gate_leave(&client->gate, number, outcome, gfs_clock_mono() - start);
    }
    return rc;
}
