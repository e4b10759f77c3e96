/* The small HTTP server of every daemon: metrics, health, a status page.
 *
 * GET and HEAD only, no request bodies, bounded connections, one request each. Meant for operators
 * and scrapers, not for data.
 *
 * There is no login. So what names anything (mounts, addresses, paths, files) is only for trusted callers: by
 * gfs_http_route_local, or by a handler that looks at `local`. They are on this host, and run as root, as the server's own
 * user, or as the user of gfs_http_admit.
 *
 * Threads: one thread serves the connections. It runs health checks and the handlers of gfs_http_route, one
 * at a time, and these must not block. A second one makes pages, and a page may take its time. Routes are
 * added before gfs_http_start. */
#ifndef GFS_HTTP_HTTP_H
#define GFS_HTTP_HTTP_H

#include <stdbool.h>
#include <stdint.h>

#include <gfs/base/buf.h>
#include <gfs/base/err.h>
#include <gfs/base/metrics.h>

#ifdef __cplusplus
extern "C" {
#endif

#define GFS_HTTP_ROUTES_MAX      32
#define GFS_HTTP_CONNECTIONS_MAX 128
#define GFS_HTTP_BODY_MAX        (8u << 20)

struct gfs_http;

struct gfs_http_request {
    const char *path;       /* decoded, without query */
    const void *connection; /* opaque, for gfs_http_query */
    bool local;             /* the caller is trusted */
};

struct gfs_http_response {
    int status;               /* preset to 200 */
    const char *content_type; /* preset to "text/plain; charset=utf-8"; static or route-lived */
    struct gfs_buf body;      /* initialised with GFS_HTTP_BODY_MAX; owned by the server */
};

typedef void (*gfs_http_handler)(const struct gfs_http_request *request,
                                 struct gfs_http_response *response, void *user);

struct gfs_http *gfs_http_new(void);

/* Stops when it runs. Accepts NULL. */
struct gfs_http *gfs_http_free(struct gfs_http *http);

/* Trusts one more user of this host. Before gfs_http_start. */
void gfs_http_admit(struct gfs_http *http, uint32_t uid);

/* Answers `path` exactly; a path ending in "/" answers everything below as well (longest match
 * wins). GFS_ERANGE when the table is full. `path` and `user` outlive the server. */
int gfs_http_route(struct gfs_http *http, const char *path, gfs_http_handler handler, void *user);

/* The same for a page that depends on nothing of the request but `local`; its handler sees no query, and
 * `path` as the path. When many ask for it, they share one that is up to a second old. */
int gfs_http_route_page(struct gfs_http *http, const char *path, gfs_http_handler handler,
                        void *user);

/* A page for trusted callers. Others get 403. */
int gfs_http_route_local(struct gfs_http *http, const char *path, gfs_http_handler handler,
                         void *user);

/* GET /metrics prints the registry, which outlives the server. Its labels name nothing of a tenant. */
int gfs_http_route_metrics(struct gfs_http *http, struct gfs_metrics *metrics);

/* GET /healthz (or another path): 200 "ok" while check returns true, else 503. What it wrote to
 * `reason` is for trusted callers. */
typedef bool (*gfs_http_check)(struct gfs_buf *reason, void *user);
int gfs_http_route_health(struct gfs_http *http, const char *path, gfs_http_check check,
                          void *user);

/* Listens on "host:port" (an IP literal; port 0 picks one) and serves. A port in use is an error
 * that names it. "[::]" is every IPv4 and IPv6 address, and works on kernels without IPv6, too. */
int gfs_http_start(struct gfs_http *http, const char *address, struct gfs_err *err);
void gfs_http_stop(struct gfs_http *http);
uint16_t gfs_http_port(const struct gfs_http *http); /* 0 while stopped */

/* A query parameter of the request being handled, NULL when missing or without "=". Borrowed. */
const char *gfs_http_query(const struct gfs_http_request *request, const char *name);

/* A socket that listens on "host:port" as above, which does not block; *out_port: which it got. */
int gfs_http_listen(const char *address, uint16_t *out_port, struct gfs_err *err);

/* Appends `text` with & < > " ' escaped for HTML. */
int gfs_http_escape(struct gfs_buf *out, const char *text);

#ifdef __cplusplus
}
#endif
#endif
