#include "http/client_priv.h"

#include <stdio.h>
#include <stdlib.h>

#include <gfs/base/auto.h>
#include <gfs/base/str.h>

void gfsi_http_host_of(const char *url, char out[256])
{
    CURLU *parts = curl_url();
    char *host = NULL;

    out[0] = '\0';
    if (parts != NULL && url != NULL && curl_url_set(parts, CURLUPART_URL, url, 0) == CURLUE_OK &&
        curl_url_get(parts, CURLUPART_HOST, &host, 0) == CURLUE_OK) {
        gfs_str_copy(out, 256, host);
    }
    curl_free(host);
    curl_url_cleanup(parts);
}

/* "host:port", for the hosts that mounts share. */
static void gate_name(const char *url, char out[272])
{
    CURLU *parts = curl_url();
    char *port = NULL;
    char host[256];

    gfsi_http_host_of(url, host);
    if (parts != NULL && curl_url_set(parts, CURLUPART_URL, url, 0) == CURLUE_OK) {
        curl_url_get(parts, CURLUPART_PORT, &port, CURLU_DEFAULT_PORT);
    }
    snprintf(out, 272, "%s:%.8s", host, port != NULL ? port : "");
    curl_free(port);
    curl_url_cleanup(parts);
}

static void share_lock(CURL *handle, curl_lock_data data, curl_lock_access access, void *arg)
{
    struct gfsi_http_client *client = arg;

    (void)handle;
    (void)access;
    pthread_mutex_lock(&client->share_locks[data]);
}

static void share_unlock(CURL *handle, curl_lock_data data, void *arg)
{
    struct gfsi_http_client *client = arg;

    (void)handle;
    pthread_mutex_unlock(&client->share_locks[data]);
}

static void global_init(void)
{
    curl_global_init(CURL_GLOBAL_DEFAULT);
}

static int open_gate(struct gfsi_http_client *client)
{
    const struct gfsi_http_options *options = &client->options;
    const struct gfs_ufs_limits *limits = options->limits;
    char name[272];

    if (limits->hosts == NULL) {
        client->own_hosts = gfs_ufs_hosts_new(NULL);
        if (client->own_hosts == NULL) {
            return GFS_ENOMEM;
        }
    }
    gate_name(options->base->url, name);
    return gfsi_http_gate_init(
        &client->gate, limits->hosts != NULL ? limits->hosts : client->own_hosts, name,
        options->in_flight > 0 ? options->in_flight : limits->connections, limits->connections);
}

int gfsi_http_client_new(const struct gfsi_http_options *options, struct gfsi_http_client **out,
                         struct gfs_err *err)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;

    pthread_once(&once, global_init);

    struct gfsi_http_client *client = calloc(1, sizeof(*client));

    if (client == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }
    client->options = *options;
    gfsi_http_host_of(options->base->url, client->host);
    client->idle = calloc(options->limits->connections, sizeof(CURL *));
    client->share = curl_share_init();
    pthread_mutex_init(&client->mutex, NULL);
    for (size_t i = 0; i < CURL_LOCK_DATA_LAST; i++) {
        pthread_mutex_init(&client->share_locks[i], NULL);
    }
    if (client->idle == NULL || client->share == NULL || open_gate(client) < 0) {
        gfsi_http_client_free(client);
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }
    curl_share_setopt(client->share, CURLSHOPT_LOCKFUNC, share_lock);
    curl_share_setopt(client->share, CURLSHOPT_UNLOCKFUNC, share_unlock);
    curl_share_setopt(client->share, CURLSHOPT_USERDATA, client);
    curl_share_setopt(client->share, CURLSHOPT_SHARE, CURL_LOCK_DATA_DNS);
    curl_share_setopt(client->share, CURLSHOPT_SHARE, CURL_LOCK_DATA_SSL_SESSION);
    *out = client;
    return 0;
}

struct gfsi_http_client *gfsi_http_client_free(struct gfsi_http_client *client)
{
    if (client == NULL) {
        return NULL;
    }
    for (uint32_t i = 0; i < client->n_idle; i++) {
        curl_easy_cleanup(client->idle[i]);
    }
    if (client->share != NULL) {
        curl_share_cleanup(client->share);
    }
    for (size_t i = 0; i < CURL_LOCK_DATA_LAST; i++) {
        pthread_mutex_destroy(&client->share_locks[i]);
    }
    gfsi_http_gate_fini(&client->gate);
    gfs_ufs_hosts_free(client->own_hosts);
    pthread_mutex_destroy(&client->mutex);
    free(client->idle);
    free(client);
    return NULL;
}

void gfsi_http_client_cancel(struct gfsi_http_client *client)
{
    gfsi_http_gate_cancel(&client->gate);
}

bool gfsi_http_client_cancelled(const struct gfsi_http_client *client)
{
    return gfsi_http_gate_cancelled(&client->gate);
}

CURL *gfsi_http_client_take(struct gfsi_http_client *client)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&client->mutex);

    return client->n_idle > 0 ? client->idle[--client->n_idle] : curl_easy_init();
}

void gfsi_http_client_give(struct gfsi_http_client *client, CURL *handle)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&client->mutex);

    if (client->n_idle < client->options.limits->connections) {
        client->idle[client->n_idle++] = handle;
    } else { /* nested requests pass the gate without a place */
        curl_easy_cleanup(handle);
    }
}
