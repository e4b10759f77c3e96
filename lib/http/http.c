#include <gfs/http/http.h>

#include <gfs/base/assert.h>
#include <gfs/base/auto.h>
#include <gfs/base/listen.h>
#include <gfs/base/thread.h>

#include <arpa/inet.h>
#include <errno.h>
#include <netinet/in.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "http_priv.h"

#define BACKLOG 4096 /* a short one is soon full, and then a probe waits a second to knock again */

struct gfs_http {
    struct gfsi_http_route routes[GFS_HTTP_ROUTES_MAX];
    size_t n_routes;
    uint32_t admitted;
    bool running;
    struct gfsi_http_loop loop;
    pthread_t thread;
    uint16_t port;
};

struct gfs_http *gfs_http_new(void)
{
    return calloc(1, sizeof(struct gfs_http));
}

struct gfs_http *gfs_http_free(struct gfs_http *http)
{
    if (http != NULL) {
        gfs_http_stop(http);
        free(http);
    }
    return NULL;
}

void gfs_http_admit(struct gfs_http *http, uint32_t uid)
{
    http->admitted = uid;
}

static int add_route(struct gfs_http *http, struct gfsi_http_route route)
{
    if (http->n_routes == GFS_HTTP_ROUTES_MAX) {
        return GFS_ERANGE;
    }
    route.len = strlen(route.path);
    http->routes[http->n_routes++] = route;
    return GFS_OK;
}

int gfs_http_route(struct gfs_http *http, const char *path, gfs_http_handler handler, void *user)
{
    return add_route(http,
                     (struct gfsi_http_route){.path = path, .handler = handler, .user = user});
}

int gfs_http_route_page(struct gfs_http *http, const char *path, gfs_http_handler handler,
                        void *user)
{
    return add_route(http, (struct gfsi_http_route){
                               .path = path, .handler = handler, .user = user, .shared = true});
}

int gfs_http_route_local(struct gfs_http *http, const char *path, gfs_http_handler handler,
                         void *user)
{
    return add_route(
        http, (struct gfsi_http_route){
                  .path = path, .handler = handler, .user = user, .local = true, .shared = true});
}

int gfs_http_route_health(struct gfs_http *http, const char *path, gfs_http_check check, void *user)
{
    return add_route(http, (struct gfsi_http_route){.path = path, .check = check, .user = user});
}

static void serve_metrics(const struct gfs_http_request *request,
                          struct gfs_http_response *response, void *user)
{
    (void)request;
    response->content_type = "text/plain; version=0.0.4; charset=utf-8";
    gfs_metrics_print(user, &response->body);
}

int gfs_http_route_metrics(struct gfs_http *http, struct gfs_metrics *metrics)
{
    return gfs_http_route_page(http, "/metrics", serve_metrics, metrics);
}

size_t gfsi_http_route_find(const struct gfsi_http_route *routes, size_t n, const char *path)
{
    size_t best = n;

    for (size_t i = 0; i < n; i++) {
        const struct gfsi_http_route *r = &routes[i];
        bool below = r->path[r->len - 1] == '/' && strncmp(path, r->path, r->len) == 0;

        if ((strcmp(path, r->path) == 0 || below) && (best == n || r->len > routes[best].len)) {
            best = i;
        }
    }
    /* "/" answers itself only: a path without a route is 404. */
    return best < n && routes[best].len == 1 && strcmp(path, "/") != 0 ? n : best;
}

const char *gfs_http_query(const struct gfs_http_request *request, const char *name)
{
    const struct gfs_http_head *head = request->connection;

    for (size_t i = 0; head != NULL && i < head->n_query; i++) {
        if (strcmp(head->query[i].name, name) == 0) {
            return head->query[i].value;
        }
    }
    return NULL;
}

/* ---- the thread ---- */

int gfs_http_listen(const char *address, uint16_t *out_port, struct gfs_err *err)
{
    struct sockaddr_in6 bound = {.sin6_port = 0};
    int fd = gfs_listen_tcp(address, BACKLOG, &bound, err);
    if (fd == GFS_EBUSY) {
        return gfs_err_set_errno(err, EADDRINUSE,
                                 "can't listen on %s (another process has the port)", address);
    }
    if (fd >= 0) {
        *out_port = ntohs(bound.sin6_port);
    }
    return fd;
}

int gfs_http_start(struct gfs_http *http, const char *address, struct gfs_err *err)
{
    uint16_t port = 0;
    int fd = gfs_http_listen(address, &port, err);
    if (fd < 0) {
        return fd;
    }

    GFS_ASSERT(!http->running);
    if (gfsi_http_loop_init(&http->loop, fd, http->routes, http->n_routes, http->admitted) < 0) {
        return gfs_err_set(err, GFS_EINTERNAL, "can't start the HTTP server on %s", address);
    }

    /* Signals belong to the daemon's main thread. */
    sigset_t all, old;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &old);
    int errnum = gfs_thread_start(&http->thread, "http-loop", gfsi_http_loop_main, &http->loop);
    pthread_sigmask(SIG_SETMASK, &old, NULL);
    if (errnum != 0) {
        gfsi_http_loop_fini(&http->loop);
        return gfs_err_set_errno(err, errnum, "can't start a thread for %s", address);
    }
    http->running = true;
    http->port = port;
    return GFS_OK;
}

void gfs_http_stop(struct gfs_http *http)
{
    if (!http->running) {
        return;
    }
    gfsi_http_loop_stop(&http->loop);
    pthread_join(http->thread, NULL);
    gfsi_http_loop_fini(&http->loop);
    http->running = false;
    http->port = 0;
}

uint16_t gfs_http_port(const struct gfs_http *http)
{
    return http->port;
}

int gfs_http_escape(struct gfs_buf *out, const char *text)
{
    for (const char *p = text; *p != '\0'; p++) {
        switch (*p) {
        case '&': gfs_buf_puts(out, "&amp;"); break;
        case '<': gfs_buf_puts(out, "&lt;"); break;
        case '>': gfs_buf_puts(out, "&gt;"); break;
        case '"': gfs_buf_puts(out, "&quot;"); break;
        case '\'': gfs_buf_puts(out, "&#39;"); break;
        default: gfs_buf_append(out, p, 1); break;
        }
    }
    return out->error;
}
