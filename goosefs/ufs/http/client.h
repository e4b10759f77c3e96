/* HTTP for drivers: a bounded pool of libcurl handles, each with its own kept-alive connection; DNS
 * answers and TLS sessions are shared. Requests are repeated, and each host gets a bounded number of
 * them at a time. Thread-safe. */
#ifndef GFSI_HTTP_CLIENT_H
#define GFSI_HTTP_CLIENT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <gfs/base/err.h>
#include <gfs/ufs/ufs.h>
#include <gfs/ufs/write.h>

#include "http/url.h"

#define GFSI_HTTP_HEADERS_MAX 288  /* of one request, that a driver adds */
#define GFSI_HTTP_ERROR_MAX   4096 /* bytes of an error's body that a driver sees */

struct gfsi_http_client;

/* The headers of the last answer of a redirect chain. */
struct gfsi_http_answer {
    int status; /* 206 also for a range that came with 200 */
    char content_type[96];
    char etag[GFS_UFS_VERSION_MAX + 1]; /* "" when there is none, or one we cannot carry */
    int64_t last_modified_ms;           /* 0: none */
    uint64_t size;                      /* of the whole object; GFS_UFS_SIZE_ANY: not told */
    uint64_t range_first;               /* of a 206; UINT64_MAX: not told */
    char url[GFSI_URL_MAX];             /* effective */
    void *handle;                       /* for gfsi_http_answer_header, during callbacks only */
};

enum gfsi_http_method {
    GFSI_HTTP_GET,
    GFSI_HTTP_HEAD,
    GFSI_HTTP_PUT,
    GFSI_HTTP_POST,
    GFSI_HTTP_DELETE,
};

struct gfsi_http_request {
    enum gfsi_http_method method;
    const char *url;
    const char *shown_url;      /* for messages and logs, where `url` has a secret; NULL: `url` */
    const char *const *headers; /* "Name: value", NULL at the end; may be NULL */
    const void *body;           /* of PUT and POST */
    size_t body_len;
    const struct gfs_ufs_source *source; /* instead of `body`: read as it is sent */
    bool ranged;
    uint64_t range_first;
    uint64_t range_last; /* inclusive */
    int64_t timeout_ns;  /* of the whole; 0: only connect and stall timeouts */
    int64_t work_ns;     /* the server may be silent for this much longer than the stall timeout */
    bool accepts_gzip;   /* else identity is asked for; no answer is ever decoded */

    /* A request that failed for a reason that may pass is sent again, when the client's options allow
     * more than one try. GET and HEAD always may be; others when this is set: the server may have carried
     * out one whose answer got lost. */
    bool idempotent;
    /* A GET that breaks in the middle goes on where it stopped, if ETag or date show that the object
     * is the same (else GFS_ECHANGED). The caller sees one answer, and each byte once. */
    bool resume;
    /* Where a GET that breaks in the middle can't go on, it begins anew: this drops what on_headers
     * and on_body have made so far. NULL: such a request fails. Also called before the first try: a driver
     * may send a request again that was refused or redirected in the middle of a resumed body. */
    void (*on_restart)(void *arg);

    /* Called once with the headers before any body byte, also when there is none; negative ends the
     * request with that code. May be NULL. */
    int (*on_headers)(void *arg, const struct gfsi_http_answer *answer, struct gfs_err *err);
    /* Body bytes of a 2xx answer. Negative ends with that code; 1: enough, ends with success. */
    int (*on_body)(void *arg, const char *data, size_t len, struct gfs_err *err);
    /* The end of a 2xx answer. What it returns counts as a failure of the server, which may pass like any
     * other: there are answers whose body takes back what their status says. May be NULL. */
    int (*on_end)(void *arg, struct gfs_err *err);
    /* An answer that is no success, with the start of its body: says what it means (negative, *err
     * set), or 0 to leave that to gfsi_http_status_error. GFS_EUNAVAIL, GFS_ETIMEOUT and GFS_EBUSY
     * mean that it may pass. May be NULL. */
    int (*on_failure)(void *arg, const struct gfsi_http_answer *answer, const char *body,
                      struct gfs_err *err);
    void *arg;
};

/* Headers that are added to one request; texts are copied. */
struct gfsi_http_headers;
int gfsi_http_header_add(struct gfsi_http_headers *headers, const char *name, const char *value);

/* What the requests of a client have in common. All that it points to outlives the client. */
struct gfsi_http_options {
    /* User and password go to its host only, never along a redirect to another. From https all
     * redirects stay on https. */
    const struct gfsi_http_base *base;
    const struct gfs_ufs_limits *limits;
    const char *ca_file; /* NULL or "": the system's */
    const char *proxy;   /* NULL: as the environment says */
    /* Hosts (comma-separated) that redirects may lead to even where their addresses are private.
     * Others are followed to public addresses only. */
    const char *redirect_hosts;
    /* How often a request is sent, at most; 0: once. */
    uint32_t tries;
    /* What the host gets at a time from all mounts of the process while it keeps up; 0: as many as the
     * mount may have connections. */
    uint32_t in_flight;
    /* Servers behind one name answer different ETags: date and size tell whether an object is the same
     * when a GET goes on. */
    bool ignore_etags;
    /* Redirects are answers like others: for requests that are signed for one host. */
    bool no_redirects;
    /* The host is the metadata service of a cloud, which no mount may name: it has an address that nothing
     * else may reach. */
    bool metadata_service;
    /* Adds the headers that prove who asks. Called for each request as it is sent. May be NULL. */
    int (*authorize)(void *arg, const struct gfsi_http_request *request,
                     struct gfsi_http_headers *headers, struct gfs_err *err);
    void *arg;
};

int gfsi_http_client_new(const struct gfsi_http_options *options, struct gfsi_http_client **out,
                         struct gfs_err *err);
struct gfsi_http_client *gfsi_http_client_free(struct gfsi_http_client *client);
void gfsi_http_client_cancel(struct gfsi_http_client *client);
bool gfsi_http_client_cancelled(const struct gfsi_http_client *client);

/* Performs. 0 for 2xx with *answer filled (may be NULL); other statuses as on_failure or
 * gfsi_http_status_error say. GFS_EBUSY when the request's turn does not come within the metadata
 * timeout, GFS_ECANCELLED soon after gfsi_http_client_cancel. */
int gfsi_http_perform(struct gfsi_http_client *client, const struct gfsi_http_request *request,
                      struct gfsi_http_answer *answer, struct gfs_err *err);

/* The value of a header, "" when there is none. Valid during callbacks. */
const char *gfsi_http_answer_header(const struct gfsi_http_answer *answer, const char *name);

/* Calls `each` for every header of the answer, in order. Valid during callbacks. */
void gfsi_http_answer_headers(const struct gfsi_http_answer *answer,
                              void (*each)(void *arg, const char *name, const char *value),
                              void *arg);

/* Whether the body has a Content-Encoding other than identity. Valid during callbacks. */
bool gfsi_http_answer_is_encoded(const struct gfsi_http_answer *answer);

/* For an answer with status 200 to a range request: sets the status to 206 if Content-Range and
 * Content-Length show that the body is only a range. False: the body may be a range or the whole. */
bool gfsi_http_answer_find_range(struct gfsi_http_answer *answer);

/* Fills everything but status and URL from the headers of the last answer on the handle. What does
 * not parse is as if it were not there. */
void gfsi_http_answer_read(struct gfsi_http_answer *answer);

/* How long the server wishes not to be asked again; 0 when it does not say. Valid during callbacks. */
int64_t gfsi_http_answer_retry_after(const struct gfsi_http_answer *answer);

/* What a status means: 404 and 410 NOENT, 401 UNAUTH, 403 PERM, 408/429/5xx UNAVAIL, 412/416
 * CHANGED, 405/501 UNSUPPORTED, else PROTO; 0 for 2xx. */
int gfsi_http_status_error(int status);

#endif
