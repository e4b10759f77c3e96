#include "http_priv.h"

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/cond.h>
#include <gfs/base/str.h>
#include <gfs/kube/resources.h>

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define JSON_FLAGS (JSON_REJECT_DUPLICATES)

static int copy_config(const struct gfs_kube_config *from, struct gfs_kube_config *to)
{
    const char *const texts[] = {from->server,
                                 from->ca_pem,
                                 from->client_cert_pem,
                                 from->client_key_pem,
                                 from->token,
                                 from->token_file,
                                 from->ns,
                                 from->proxy_url,
                                 from->tls_server_name,
                                 from->impersonation};
    char **const copies[] = {&to->server,
                             &to->ca_pem,
                             &to->client_cert_pem,
                             &to->client_key_pem,
                             &to->token,
                             &to->token_file,
                             &to->ns,
                             &to->proxy_url,
                             &to->tls_server_name,
                             &to->impersonation};
    to->insecure = from->insecure;
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        if (texts[i] != NULL && (*copies[i] = strdup(texts[i])) == NULL) {
            return GFS_ENOMEM;
        }
    }
    return GFS_OK;
}

int gfs_kube_client_new(const struct gfs_kube_config *config,
                        const struct gfs_kube_client_opts *opts, struct gfs_kube_client **out,
                        struct gfs_err *err)
{
    if (curl_global_init(CURL_GLOBAL_DEFAULT) != CURLE_OK) { /* thread-safe since 7.84 */
        return gfs_err_set(err, GFS_EINTERNAL, "can't start the HTTP library");
    }
    struct gfs_kube_client *client = calloc(1, sizeof *client);
    if (client == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }
    pthread_mutex_init(&client->mutex, NULL);
    gfs_cond_init(&client->cond);
    if (opts != NULL) {
        client->opts = *opts;
    }
    struct gfs_kube_client_opts *o = &client->opts;
    o->qps = o->qps > 0 ? o->qps : 20;
    o->burst = o->burst > 0 ? o->burst : 30;
    o->connections = o->connections > 0 ? o->connections : 16;
    o->connections =
        o->connections > GFSI_KUBE_CONNECTIONS_MAX ? GFSI_KUBE_CONNECTIONS_MAX : o->connections;
    o->timeout_ns = o->timeout_ns > 0 ? o->timeout_ns : 30 * GFS_NS_PER_S;
    client->tokens = o->burst;
    client->tokens_at = gfs_clock_mono();
    client->user_agent = strdup(o->user_agent != NULL ? o->user_agent : "goosefs");
    client->requests =
        gfs_metrics_get(o->metrics, GFS_METRIC_COUNTER, "goosefs_kube_requests_total", "",
                        "Requests to the API server.");
    client->failures =
        gfs_metrics_get(o->metrics, GFS_METRIC_COUNTER, "goosefs_kube_failures_total", "",
                        "Requests to the API server that failed.");
    client->latency = gfs_metrics_get(o->metrics, GFS_METRIC_HISTOGRAM, "goosefs_kube_seconds", "",
                                      "Time of requests to the API server, watches aside.");
    if (client->user_agent == NULL || copy_config(config, &client->config) < 0) {
        gfs_kube_client_free(client);
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }
    *out = client;
    return GFS_OK;
}

void gfs_kube_client_cancel(struct gfs_kube_client *client)
{
    atomic_store(&client->cancelled, true);
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&client->mutex);
    pthread_cond_broadcast(&client->cond);
}

struct gfs_kube_client *gfs_kube_client_free(struct gfs_kube_client *client)
{
    if (client == NULL) {
        return NULL;
    }
    for (unsigned i = 0; i < client->n_slots; i++) {
        curl_easy_cleanup(client->slots[i].handle);
    }
    if (client->file_token != NULL) {
        explicit_bzero(client->file_token, strlen(client->file_token));
        free(client->file_token);
    }
    gfs_kube_config_fini(&client->config);
    free(client->user_agent);
    pthread_cond_destroy(&client->cond);
    pthread_mutex_destroy(&client->mutex);
    free(client);
    curl_global_cleanup();
    return NULL;
}

static int parse(const struct gfsi_kube_answer *answer, const char *path, json_t **out,
                 struct gfs_err *err)
{
    json_error_t why;
    json_t *object = json_loadb(gfs_buf_str(&answer->body), answer->body.len, JSON_FLAGS, &why);
    if (object == NULL) {
        return gfs_err_set(err, GFS_EPROTO, "%s: the answer is no JSON: %s", path, why.text);
    }
    *out = object;
    return GFS_OK;
}

/* One exchange about an object or, without a name, about a kind. `query` may be "". */
static int request(struct gfs_kube_client *client, const char *method, const char *content_type,
                   const struct gfs_kube_resource *resource, const char *ns, const char *name,
                   const char *sub, const char *query, const json_t *body, json_t **out,
                   struct gfs_err *err)
{
    char path[GFS_KUBE_PATH_MAX];
    int rc = gfs_kube_path(resource, ns, name, sub, path, sizeof path);
    if (rc < 0) {
        return gfs_err_set(err, rc, "'%s' in '%s' is no valid %s name", name != NULL ? name : "",
                           ns != NULL ? ns : "", resource->kind);
    }
    size_t len = strlen(path);
    snprintf(path + len, sizeof path - len, "%s", query);

    char *text gfs_auto_free = body != NULL ? json_dumps(body, JSON_COMPACT) : NULL;
    if (text == NULL && method[0] != 'G') {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }
    struct gfsi_kube_exchange exchange = {
        .method = method,
        .path = path,
        .content_type = content_type,
        .body = text,
        .no_retry =
            resource == &gfs_kube_leases, /* a leader must notice in time that it cannot renew */
    };
    struct gfsi_kube_answer answer;
    rc = gfsi_kube_exchange(client, &exchange, &answer, err);
    if (rc == GFS_OK) {
        rc = gfsi_kube_status(&answer, method, path, err);
    }
    if (rc == GFS_OK && out != NULL) {
        rc = parse(&answer, path, out, err);
    }
    gfs_buf_fini(&answer.body);
    return rc;
}

int gfs_kube_get(struct gfs_kube_client *client, const struct gfs_kube_resource *resource,
                 const char *ns, const char *name, json_t **out, struct gfs_err *err)
{
    return request(client, "GET", NULL, resource, ns, name, NULL, "", NULL, out, err);
}

int gfs_kube_create(struct gfs_kube_client *client, const struct gfs_kube_resource *resource,
                    const char *ns, json_t *object, json_t **out, struct gfs_err *err)
{
    return request(client, "POST", "application/json", resource, ns, NULL, NULL, "", object, out,
                   err);
}

int gfs_kube_update(struct gfs_kube_client *client, const struct gfs_kube_resource *resource,
                    const char *ns, const char *name, json_t *object, json_t **out,
                    struct gfs_err *err)
{
    return request(client, "PUT", "application/json", resource, ns, name, NULL, "", object, out,
                   err);
}

int gfs_kube_apply(struct gfs_kube_client *client, const struct gfs_kube_resource *resource,
                   const char *ns, const char *name, const char *subresource, const char *manager,
                   bool force, json_t *object, json_t **out, struct gfs_err *err)
{
    char query[128];
    snprintf(query, sizeof query, "?fieldManager=%s%s", manager, force ? "&force=true" : "");
    /* JSON is YAML, and this is the only media type every server has for apply. */
    return request(client, "PATCH", "application/apply-patch+yaml", resource, ns, name, subresource,
                   query, object, out, err);
}

int gfs_kube_merge_patch(struct gfs_kube_client *client, const struct gfs_kube_resource *resource,
                         const char *ns, const char *name, const char *subresource, json_t *patch,
                         json_t **out, struct gfs_err *err)
{
    return request(client, "PATCH", "application/merge-patch+json", resource, ns, name, subresource,
                   "", patch, out, err);
}

int gfs_kube_delete(struct gfs_kube_client *client, const struct gfs_kube_resource *resource,
                    const char *ns, const char *name, const struct gfs_kube_delete_opts *opts,
                    struct gfs_err *err)
{
    static const struct gfs_kube_delete_opts none = {.grace_seconds = -1};
    json_auto_t *body = json_pack("{s:s, s:s}", "kind", "DeleteOptions", "apiVersion", "v1");
    opts = opts != NULL ? opts : &none;
    if (opts->uid != NULL) {
        json_object_set_new(body, "preconditions", json_pack("{s:s}", "uid", opts->uid));
    }
    if (opts->grace_seconds >= 0) {
        json_object_set_new(body, "gracePeriodSeconds", json_integer(opts->grace_seconds));
    }
    if (opts->propagation != NULL) {
        json_object_set_new(body, "propagationPolicy", json_string(opts->propagation));
    }
    return request(client, "DELETE", "application/json", resource, ns, name, NULL, "", body, NULL,
                   err);
}
