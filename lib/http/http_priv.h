/* Inside the HTTP server: http.c has its life and the routes, request.c parses, serve.c is the loop with the
 * connections, pages.c makes what is shared. */
#ifndef GFSI_HTTP_PRIV_H
#define GFSI_HTTP_PRIV_H

#include <pthread.h>
#include <stdatomic.h>
#include <sys/queue.h>

#include <gfs/base/peer.h>
#include <gfs/http/http.h>

#include <gfs/http/request.h>

struct gfsi_http_route {
    const char *path;
    size_t len;
    gfs_http_handler handler;
    gfs_http_check check; /* in place of a handler */
    void *user;
    bool local;  /* only for trusted callers */
    bool shared; /* what the handler makes is for all who ask meanwhile */
};

/* The number of the route with the longest matching path; n: there is none. */
size_t gfsi_http_route_find(const struct gfsi_http_route *routes, size_t n, const char *path);

/* What is sent, to one or to many. */
struct gfsi_http_answer {
    atomic_uint refs;
    struct gfs_http_response response;
};

struct gfsi_http_answer *gfsi_http_answer_new(void); /* NULL: no memory */
struct gfsi_http_answer *gfsi_http_answer_unref(struct gfsi_http_answer *answer); /* NULL */
void gfsi_http_answer_text(struct gfsi_http_answer *answer, int status, const char *text);
/* Behind a handler: one that is too large becomes an error, never a cut-off page. */
void gfsi_http_answer_check(struct gfsi_http_answer *answer);

/* pages.c: the newest answer of a shared route, one for trusted callers and one for others. */
struct gfsi_http_page {
    const struct gfsi_http_route *route;
    bool local;
    bool making;
    bool queued; /* `making`, and no thread has it */
    int64_t busy_until;
    struct gfsi_http_answer *last;
};

struct gfsi_http_pages {
    struct gfsi_http_page table[2 * GFS_HTTP_ROUTES_MAX];
    int made_fd; /* an eventfd: a page is there */
    pthread_mutex_t mutex;
    pthread_cond_t wanted;
    bool stopping;
    bool started;
    pthread_t thread;
};

void gfsi_http_pages_init(struct gfsi_http_pages *pages, const struct gfsi_http_route *routes,
                          int made_fd);
void gfsi_http_pages_fini(struct gfsi_http_pages *pages);
/* The loop's thread. A reference; NULL: it is being made, and made_fd tells when to ask
 * gfsi_http_page_take. `number`: of the route. */
struct gfsi_http_answer *gfsi_http_page_ask(struct gfsi_http_pages *pages, size_t number,
                                            bool local);
/* A reference; NULL: not yet. */
struct gfsi_http_answer *gfsi_http_page_take(struct gfsi_http_pages *pages, size_t number,
                                             bool local);

/* caller.c: the user at the other end of a connection from this host. False: not known. Does not block. */
bool gfsi_http_caller_uid(int fd, uint32_t *out);

/* serve.c */
struct gfsi_http_conn;

struct gfsi_http_host {
    struct gfs_peer peer;
    unsigned n; /* connections; 0: unused */
};

struct gfsi_http_loop {
    const struct gfsi_http_route *routes;
    size_t n_routes;
    uint32_t admitted; /* besides root and this process's user */
    int epoll;
    int listener;
    int wake; /* an eventfd: a page was made, or `stopping` */
    atomic_bool stopping;
    int64_t rest_until;                 /* no descriptor is free: the listener is off */
    TAILQ_HEAD(, gfsi_http_conn) conns; /* the oldest first */
    TAILQ_HEAD(, gfsi_http_conn) ended; /* an event may still name them */
    size_t n_conns;
    struct gfsi_http_host hosts[GFS_HTTP_CONNECTIONS_MAX];
    struct gfsi_http_pages pages;
};

/* Takes the listener, also when it fails. */
int gfsi_http_loop_init(struct gfsi_http_loop *loop, int listener,
                        const struct gfsi_http_route *routes, size_t n_routes, uint32_t admitted);
void gfsi_http_loop_fini(struct gfsi_http_loop *loop); /* behind the thread */
void *gfsi_http_loop_main(void *arg);                  /* the loop */
void gfsi_http_loop_stop(struct gfsi_http_loop *loop); /* any thread; the loop's thread ends */

#endif
