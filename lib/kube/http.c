#include "config_priv.h"
#include "http_priv.h"
#include "retry_priv.h"

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/cond.h>
#include <gfs/base/log.h>
#include <gfs/base/str.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define TOKEN_FILE_LIFE_NS (60 * GFS_NS_PER_S)
#define CONNECT_TIMEOUT_S  10L

/* ---- the pool ---- */

static struct gfsi_kube_slot *free_slot(struct gfs_kube_client *client)
{
    for (unsigned i = 0; i < client->n_slots; i++) {
        if (!client->slots[i].busy) {
            return &client->slots[i];
        }
    }
    if (client->n_slots < client->opts.connections) {
        struct gfsi_kube_slot *slot = &client->slots[client->n_slots];
        slot->handle = curl_easy_init();
        if (slot->handle != NULL) {
            client->n_slots++;
            return slot;
        }
    }
    return NULL;
}

static struct gfsi_kube_slot *take_slot(struct gfs_kube_client *client)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&client->mutex);
    for (;;) {
        if (atomic_load(&client->cancelled)) {
            return NULL;
        }
        struct gfsi_kube_slot *slot = free_slot(client);
        if (slot != NULL) {
            slot->busy = true;
            return slot;
        }
        pthread_cond_wait(&client->cond, &client->mutex);
    }
}

static void give_slot(struct gfs_kube_client *client, struct gfsi_kube_slot *slot)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&client->mutex);
    curl_easy_reset(slot->handle);
    slot->busy = false;
    pthread_cond_broadcast(&client->cond); /* some waiters sit out a Retry-After */
}

/* ---- the rate limit: a token bucket, as client-go's flowcontrol ---- */

static void wait_for_turn(struct gfs_kube_client *client)
{
    pthread_mutex_lock(&client->mutex);
    int64_t now = gfs_clock_mono();
    client->tokens += (double)(now - client->tokens_at) / 1e9 * client->opts.qps;
    client->tokens_at = now;
    if (client->tokens > client->opts.burst) {
        client->tokens = client->opts.burst;
    }
    client->tokens -= 1;
    double missing = -client->tokens;
    pthread_mutex_unlock(&client->mutex);

    if (missing > 0) {
        gfs_clock_sleep_until(now + (int64_t)(missing / client->opts.qps * 1e9));
    }
}

/* ---- credentials ---- */

/* The bearer token, re-read from its file once a minute: service account tokens rotate. */
static char *bearer(struct gfs_kube_client *client)
{
    if (client->config.token_file == NULL) {
        return client->config.token == NULL ? NULL : strdup(client->config.token);
    }

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&client->mutex);
    int64_t now = gfs_clock_mono();
    if (client->file_token == NULL || now - client->file_token_at > TOKEN_FILE_LIFE_NS) {
        char *token = NULL;
        if (gfsi_kube_read_token(client->config.token_file, &token, NULL) == GFS_OK) {
            gfsi_kube_wipe(&client->file_token);
            client->file_token = token;
            client->file_token_at = now;
        }
    }
    const char *token = client->file_token != NULL ? client->file_token : client->config.token;
    return token == NULL ? NULL : strdup(token);
}

static struct curl_blob blob(const char *pem)
{
    return (struct curl_blob){.data = (void *)(uintptr_t)pem,
                              .len = strlen(pem),
                              .flags = CURL_BLOB_NOCOPY}; /* config outlives the transfer */
}

static void set_tls(struct gfs_kube_client *client, CURL *h)
{
    const struct gfs_kube_config *c = &client->config;
    if (c->ca_pem != NULL) {
        struct curl_blob b = blob(c->ca_pem);
        curl_easy_setopt(h, CURLOPT_CAINFO_BLOB, &b);
    }
    if (c->client_cert_pem != NULL && c->client_key_pem != NULL) {
        struct curl_blob cert = blob(c->client_cert_pem);
        struct curl_blob key = blob(c->client_key_pem);
        curl_easy_setopt(h, CURLOPT_SSLCERTTYPE, "PEM");
        curl_easy_setopt(h, CURLOPT_SSLCERT_BLOB, &cert);
        curl_easy_setopt(h, CURLOPT_SSLKEYTYPE, "PEM");
        curl_easy_setopt(h, CURLOPT_SSLKEY_BLOB, &key);
    }
    if (c->insecure) {
        curl_easy_setopt(h, CURLOPT_SSL_VERIFYPEER, 0L);
        curl_easy_setopt(h, CURLOPT_SSL_VERIFYHOST, 0L);
    }
}

/* Only a kubeconfig's proxy is used, none from the environment. Go's socks5 lets the proxy resolve names. */
static void set_proxy(const struct gfs_kube_config *c, CURL *h)
{
    bool socks = c->proxy_url != NULL && strncasecmp(c->proxy_url, "socks5://", 9) == 0;
    curl_easy_setopt(h, CURLOPT_NOPROXY, c->proxy_url != NULL ? "" : "*");
    curl_easy_setopt(h, CURLOPT_PROXY, socks ? c->proxy_url + 9 : c->proxy_url);
    if (socks) {
        curl_easy_setopt(h, CURLOPT_PROXYTYPE, (long)CURLPROXY_SOCKS5_HOSTNAME);
    }
}

/* curl verifies the host of the URL. With tls-server-name that host is replaced, and *connect_to leads back to the server. */
static char *make_url(const struct gfs_kube_config *c, const char *path,
                      struct curl_slist **connect_to)
{
    bool renamed = c->tls_server_name != NULL && strncasecmp(c->server, "https://", 8) == 0;
    char *url = NULL;
    if (!renamed) {
        return asprintf(&url, "%s%s", c->server, path) < 0 ? NULL : url;
    }

    const char *host = c->server + 8;
    size_t len = host[0] == '[' ? strcspn(host, "]") : 0;
    len += strcspn(host + len, ":/");
    char rule[300];
    snprintf(rule, sizeof rule, "::%.*s:", (int)len, host);
    *connect_to = curl_slist_append(NULL, rule);
    bool v6 = strchr(c->tls_server_name, ':') != NULL;
    return *connect_to == NULL || asprintf(&url, "https://%s%s%s%s%s", v6 ? "[" : "",
                                           c->tls_server_name, v6 ? "]" : "", host + len, path) < 0
               ? NULL
               : url;
}

/* ---- one exchange ---- */

struct transfer {
    struct gfs_kube_client *client;
    const struct gfsi_kube_exchange *exchange;
    struct gfsi_kube_answer *answer;
    CURL *handle;
    int sink_rc;
};

static size_t on_body(char *data, size_t size, size_t n, void *user)
{
    struct transfer *t = user;
    long status = 0;
    curl_easy_getinfo(t->handle, CURLINFO_RESPONSE_CODE, &status);
    size_t len = size * n;
    if (t->exchange->sink != NULL && status >= 200 && status < 300) {
        t->sink_rc = t->exchange->sink(t->exchange->sink_arg, data, len);
        return t->sink_rc == 0 ? len : CURL_WRITEFUNC_ERROR;
    }
    t->sink_rc = gfs_buf_append(&t->answer->body, data, len);
    return t->sink_rc == 0 ? len : CURL_WRITEFUNC_ERROR;
}

static size_t on_header(char *data, size_t size, size_t n, void *user)
{
    const struct transfer *t = user;
    long status = 0;
    curl_easy_getinfo(t->handle, CURLINFO_RESPONSE_CODE, &status);
    bool last = n > 0 && (data[0] == '\r' || data[0] == '\n');
    if (last && t->exchange->accepted != NULL && status >= 200 && status < 300) {
        t->exchange->accepted(t->exchange->accepted_arg);
    }
    return size * n;
}

static int on_progress(void *user, curl_off_t a, curl_off_t b, curl_off_t c, curl_off_t d)
{
    (void)a;
    (void)b;
    (void)c;
    (void)d;
    return atomic_load(&((struct transfer *)user)->client->cancelled) ? 1 : 0;
}

static void add_header(struct curl_slist **list, const char *name, const char *value)
{
    char *line = NULL;
    if (asprintf(&line, "%s:%s%s", name, value[0] != '\0' ? " " : "", value) >= 0) {
        struct curl_slist *longer = curl_slist_append(*list, line);
        *list = longer != NULL ? longer : *list;
        explicit_bzero(line, strlen(line)); /* may be the token */
        free(line);
    }
}

/* False when out of memory: without these headers a request would have the user's own rights. */
static bool add_impersonation(struct curl_slist **list, const char *lines)
{
    while (lines != NULL && *lines != '\0') {
        size_t len = strcspn(lines, "\n");
        char *line gfs_auto_free = strndup(lines, len);
        struct curl_slist *longer = line != NULL ? curl_slist_append(*list, line) : NULL;
        if (longer == NULL) {
            return false;
        }
        *list = longer;
        lines += len + (lines[len] == '\n');
    }
    return true;
}

static struct curl_slist *headers(struct gfs_kube_client *client,
                                  const struct gfsi_kube_exchange *exchange)
{
    struct curl_slist *list = NULL;
    add_header(&list, "Accept", "application/json");
    add_header(&list, "Expect", "");
    if (exchange->content_type != NULL) {
        add_header(&list, "Content-Type", exchange->content_type);
    }
    char *token = bearer(client);
    if (token != NULL) {
        char *value = NULL;
        if (asprintf(&value, "Bearer %s", token) >= 0) {
            add_header(&list, "Authorization", value);
            explicit_bzero(value, strlen(value));
            free(value);
        }
        explicit_bzero(token, strlen(token));
        free(token);
    }
    return list;
}

static void set_request(struct transfer *t, struct gfsi_kube_slot *slot, const char *url,
                        struct curl_slist *list)
{
    CURL *h = slot->handle;
    const struct gfsi_kube_exchange *e = t->exchange;
    slot->error[0] = '\0';
    curl_easy_setopt(h, CURLOPT_URL, url);
    curl_easy_setopt(h, CURLOPT_CUSTOMREQUEST, e->method);
    curl_easy_setopt(h, CURLOPT_PROTOCOLS_STR, "http,https");
    curl_easy_setopt(h, CURLOPT_NOSIGNAL, 1L);
    curl_easy_setopt(h, CURLOPT_ERRORBUFFER, slot->error);
    curl_easy_setopt(h, CURLOPT_USERAGENT, t->client->user_agent);
    curl_easy_setopt(h, CURLOPT_HTTPHEADER, list);
    curl_easy_setopt(h, CURLOPT_CONNECTTIMEOUT, CONNECT_TIMEOUT_S);
    curl_easy_setopt(h, CURLOPT_TCP_KEEPALIVE, 1L);
    curl_easy_setopt(h, CURLOPT_TCP_KEEPIDLE, 15L);
    curl_easy_setopt(h, CURLOPT_TCP_KEEPINTVL, 5L);
    curl_easy_setopt(h, CURLOPT_WRITEFUNCTION, on_body);
    curl_easy_setopt(h, CURLOPT_WRITEDATA, t);
    curl_easy_setopt(h, CURLOPT_HEADERFUNCTION, on_header);
    curl_easy_setopt(h, CURLOPT_HEADERDATA, t);
    curl_easy_setopt(h, CURLOPT_NOPROGRESS, 0L);
    curl_easy_setopt(h, CURLOPT_XFERINFOFUNCTION, on_progress);
    curl_easy_setopt(h, CURLOPT_XFERINFODATA, t);
    if (!e->stream) {
        curl_easy_setopt(h, CURLOPT_TIMEOUT_MS, (long)(t->client->opts.timeout_ns / GFS_NS_PER_MS));
    }
    if (e->body != NULL) {
        curl_easy_setopt(h, CURLOPT_POSTFIELDS, e->body);
        curl_easy_setopt(h, CURLOPT_POSTFIELDSIZE_LARGE, (curl_off_t)strlen(e->body));
    }
    set_tls(t->client, h);
    set_proxy(&t->client->config, h);
}

static int transfer_error(const struct transfer *t, CURLcode code, const char *detail,
                          struct gfs_err *err)
{
    const struct gfsi_kube_exchange *e = t->exchange;
    if (atomic_load(&t->client->cancelled)) {
        return gfs_err_set(err, GFS_ECANCELLED, "%s %s: cancelled", e->method, e->path);
    }
    if (t->sink_rc != 0) {
        return t->sink_rc == GFS_ERANGE
                   ? gfs_err_set(err, GFS_ERANGE, "%s %s: the answer is larger than %u bytes",
                                 e->method, e->path, GFS_KUBE_BODY_MAX)
                   : t->sink_rc;
    }
    int rc = code == CURLE_OPERATION_TIMEDOUT ? GFS_ETIMEOUT
             : code == CURLE_PEER_FAILED_VERIFICATION || code == CURLE_SSL_CERTPROBLEM
                 ? GFS_EUNAUTH
                 : GFS_EUNAVAIL;
    return gfs_err_set(err, rc, "%s %s: %s", e->method, e->path,
                       detail[0] != '\0' ? detail : curl_easy_strerror(code));
}

static int perform(struct transfer *t, struct gfsi_kube_slot *slot, struct gfs_err *err)
{
    struct curl_slist *connect_to = NULL;
    char *url gfs_auto_free = make_url(&t->client->config, t->exchange->path, &connect_to);
    struct curl_slist *list = headers(t->client, t->exchange);
    if (url == NULL || !add_impersonation(&list, t->client->config.impersonation)) {
        curl_slist_free_all(list);
        curl_slist_free_all(connect_to);
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }
    t->handle = slot->handle;
    set_request(t, slot, url, list);
    curl_easy_setopt(slot->handle, CURLOPT_CONNECT_TO, connect_to);
    CURLcode code = curl_easy_perform(slot->handle);
    curl_slist_free_all(list);
    curl_slist_free_all(connect_to);
    curl_easy_getinfo(slot->handle, CURLINFO_RESPONSE_CODE, &t->answer->status);
    curl_off_t seconds = 0;
    curl_easy_getinfo(slot->handle, CURLINFO_RETRY_AFTER, &seconds);
    t->answer->retry_after_s = seconds;
    return code == CURLE_OK ? GFS_OK : transfer_error(t, code, slot->error, err);
}

static int attempt(struct gfs_kube_client *client, const struct gfsi_kube_exchange *exchange,
                   struct gfsi_kube_answer *answer, struct gfs_err *err)
{
    gfs_buf_clear(&answer->body);
    answer->status = 0;
    answer->retry_after_s = 0;
    wait_for_turn(client);
    struct gfsi_kube_slot *slot = take_slot(client);
    if (slot == NULL) {
        return gfs_err_set(err, GFS_ECANCELLED, "%s %s: cancelled", exchange->method,
                           exchange->path);
    }

    struct transfer t = {.client = client, .exchange = exchange, .answer = answer};
    int64_t start = gfs_clock_mono();
    int rc = perform(&t, slot, err);
    give_slot(client, slot);

    gfs_metric_add(client->requests, 1);
    if (rc < 0 || answer->status >= 400) {
        gfs_metric_add(client->failures, 1);
    }
    if (!exchange->stream) {
        gfs_metric_observe(client->latency, gfs_clock_mono() - start);
    }
    gfs_debug("kube", "request", "method=%s path=%s status=%ld", exchange->method,
              GFS_Q(exchange->path), answer->status);
    return rc;
}

static void pause_until(struct gfs_kube_client *client, int64_t due)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&client->mutex);
    while (!atomic_load(&client->cancelled) && gfs_cond_wait(&client->cond, &client->mutex, due)) {
    }
}

/* The pause also precedes giving up, so that a caller's own retry does not come early. */
int gfsi_kube_exchange(struct gfs_kube_client *client, const struct gfsi_kube_exchange *exchange,
                       struct gfsi_kube_answer *answer, struct gfs_err *err)
{
    int64_t deadline = gfs_clock_mono() + client->opts.timeout_ns;
    gfs_buf_init(&answer->body, GFS_KUBE_BODY_MAX);
    for (;;) {
        int rc = attempt(client, exchange, answer, err);
        int64_t pause = gfsi_kube_retry_after(answer->status, answer->retry_after_s);
        if (rc < 0 || pause == 0 || exchange->no_retry) {
            return rc;
        }
        gfs_info("kube", "the API server asks for a pause",
                 "method=%s path=%s status=%ld seconds=%lld", exchange->method,
                 GFS_Q(exchange->path), answer->status, (long long)(pause / GFS_NS_PER_S));
        int64_t due = gfs_clock_mono() + pause;
        pause_until(client, due);
        if (due >= deadline) {
            return GFS_OK;
        }
    }
}
