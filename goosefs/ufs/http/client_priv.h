/* The client's inside, for client.c (its connections), transfer.c (one try of a request) and repeat.c
 * (all tries of it). */
#ifndef GFSI_HTTP_CLIENT_PRIV_H
#define GFSI_HTTP_CLIENT_PRIV_H

#include <pthread.h>

#include <curl/curl.h>

#include "http/client.h"
#include "http/host.h"

/* Bytes of a source that are sent without waiting for "100 Continue". They fit into the sockets' buffers, so a refusal
 * still arrives. */
#define GFSI_HTTP_SMALL_BODY (64L * 1024)

struct gfsi_http_client {
    struct gfsi_http_options options;
    char host[256]; /* of `options.base` */
    struct gfsi_http_gate gate;
    struct gfs_ufs_hosts *own_hosts; /* when the limits name none */
    CURLSH *share;
    pthread_mutex_t share_locks[CURL_LOCK_DATA_LAST];

    pthread_mutex_t mutex;
    CURL **idle; /* a stack: the handle used last has the warmest connection */
    uint32_t n_idle;
};

/* An idle handle, or a new one; NULL when out of memory. A request takes it behind the gate, so there
 * are never more than the mount may have connections. */
CURL *gfsi_http_client_take(struct gfsi_http_client *client);
void gfsi_http_client_give(struct gfsi_http_client *client, CURL *handle);

/* What the tries of one request share. */
struct gfsi_http_course {
    const struct gfsi_http_request *request;
    const char *url;  /* for messages */
    int64_t deadline; /* of the whole; INT64_MAX: none */

    bool told;     /* on_headers was called, and bytes may have been handed on */
    uint64_t next; /* the place in the object of the next byte to hand on */
    struct gfsi_http_answer answer;

    /* Of the last try. */
    bool passing;           /* its error may pass */
    int64_t retry_after_ns; /* as the server wishes; 0: does not say */
};

/* ---- body.c ---- */

/* A body that is read from its source while it is sent. */
struct gfsi_http_sending {
    const struct gfs_ufs_source *source;
    uint64_t next; /* the place of the next byte to send */
    int error;     /* of the source; *err has the text */
    struct gfs_err *err;
};

const char *gfsi_http_method_name(enum gfsi_http_method method);

/* Sets method and body; `sending` lasts as long as the transfer. */
void gfsi_http_body_setup(CURL *handle, const struct gfsi_http_request *request,
                          struct gfsi_http_sending *sending);

/* One try. */
int gfsi_http_try(struct gfsi_http_client *client, struct gfsi_http_course *course,
                  struct gfs_err *err);

#define GFSI_HTTP_REDIRECTS_MAX 5

/* Says what went wrong; `answered`: headers had come. Returns the code. */
int gfsi_http_curl_error(CURL *handle, const char *url, CURLcode code, bool answered,
                         struct gfs_err *err);

/* The host of a URL; "" when it has none that fits. */
void gfsi_http_host_of(const char *url, char out[256]);

#endif
