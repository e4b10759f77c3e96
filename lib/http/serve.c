/* The loop: it accepts, reads requests, answers probes itself and everything else with what pages.c has made.
 * A connection that asks at once costs some ten microseconds, so nobody waits long in the kernel's queue.
 *
 * Who comes always gets a place, a probe of kubelet above all. When there is none left, the oldest
 * connection of the address that has the most places loses its own. */
#include "http_priv.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

#include <gfs/base/clock.h>

#define HEAD_MAX    8192                /* bytes of a request line and its fields */
#define REQUEST_NS  (5 * GFS_NS_PER_S)  /* for a whole request */
#define SILENCE_NS  (5 * GFS_NS_PER_S)  /* without a byte, either way */
#define ANSWER_NS   (30 * GFS_NS_PER_S) /* for request and answer */
#define NEW_NS      (500 * GFS_NS_PER_MS)
#define TICK_NS     (100 * GFS_NS_PER_MS) /* also the rest when no descriptor is free */
#define ACCEPTS_MAX 64                    /* before requests get their turn */

/* A page gets scripts and data from here only, and no other page may show it in a frame. */
#define FOR_BROWSERS                                                                               \
    "Content-Security-Policy: default-src 'none'; script-src 'self'; style-src 'self'; "           \
    "img-src data:; connect-src 'self'; base-uri 'none'; form-action 'none'; "                     \
    "frame-ancestors 'none'\r\nReferrer-Policy: no-referrer\r\n"

enum state {
    READING, /* the request */
    WAITING, /* for a page */
    SENDING,
    LINGERING, /* reads what the client still sends: to close would take the answer back */
};

struct gfsi_http_conn {
    TAILQ_ENTRY(gfsi_http_conn) link;
    int fd; /* -1: ended */
    enum state state;
    struct gfsi_http_host *host;
    bool local;
    bool polled;
    int64_t since;
    int64_t moved; /* time of the last byte */
    size_t route;  /* WAITING */

    struct gfsi_http_answer *answer;
    bool without_body;
    char head[768]; /* of the answer */
    size_t head_len;
    size_t sent; /* of head and body */

    size_t len;
    bool more; /* bytes behind the request, or a body */
    char in[HEAD_MAX + 1];
};

/* ---- connections ---- */

static void end(struct gfsi_http_loop *loop, struct gfsi_http_conn *conn)
{
    close(conn->fd);
    conn->fd = -1;
    conn->answer = gfsi_http_answer_unref(conn->answer);
    TAILQ_REMOVE(&loop->conns, conn, link);
    TAILQ_INSERT_TAIL(&loop->ended, conn, link);
    loop->n_conns--;
    conn->host->n--;
}

static void free_ended(struct gfsi_http_loop *loop)
{
    struct gfsi_http_conn *conn;

    while ((conn = TAILQ_FIRST(&loop->ended)) != NULL) {
        TAILQ_REMOVE(&loop->ended, conn, link);
        free(conn);
    }
}

static void wait_for(struct gfsi_http_loop *loop, struct gfsi_http_conn *conn, uint32_t events)
{
    struct epoll_event event = {.events = events, .data.ptr = conn};

    if (epoll_ctl(loop->epoll, conn->polled ? EPOLL_CTL_MOD : EPOLL_CTL_ADD, conn->fd, &event) <
        0) {
        end(loop, conn);
    }
    conn->polled = true;
}

/* Whether its request could not come yet. */
static bool is_new(const struct gfsi_http_conn *conn, int64_t now)
{
    return conn->state == READING && now - conn->since < NEW_NS;
}

/* There is room: as many hosts as connections. */
static struct gfsi_http_host *find_host(struct gfsi_http_loop *loop, const struct gfs_peer *peer)
{
    struct gfsi_http_host *unused = NULL;

    for (size_t i = 0; i < GFS_HTTP_CONNECTIONS_MAX; i++) {
        struct gfsi_http_host *host = &loop->hosts[i];

        if (host->n == 0) {
            unused = host;
        } else if (memcmp(&host->peer, peer, sizeof(*peer)) == 0) {
            return host;
        }
    }
    unused->peer = *peer;
    return unused;
}

/* The oldest connection of that address, but rather one that has asked than a probe that is about to. */
static void end_one_of_the_greediest(struct gfsi_http_loop *loop)
{
    int64_t now = gfs_clock_mono();
    const struct gfsi_http_host *host = &loop->hosts[0];
    struct gfsi_http_conn *oldest = NULL;
    struct gfsi_http_conn *conn;

    for (size_t i = 1; i < GFS_HTTP_CONNECTIONS_MAX; i++) {
        host = loop->hosts[i].n > host->n ? &loop->hosts[i] : host;
    }
    TAILQ_FOREACH(conn, &loop->conns, link)
    {
        if (conn->host != host) {
            continue;
        }
        oldest = oldest == NULL ? conn : oldest;
        if (!is_new(conn, now)) {
            break;
        }
    }
    end(loop, conn != NULL ? conn : oldest);
}

/* ---- the answer ---- */

static void print_head(struct gfsi_http_conn *conn)
{
    static const struct {
        int status;
        const char *text;
    } reasons[] = {{200, "OK"},
                   {400, "Bad Request"},
                   {403, "Forbidden"},
                   {404, "Not Found"},
                   {405, "Method Not Allowed"},
                   {413, "Content Too Large"},
                   {500, "Internal Server Error"},
                   {503, "Service Unavailable"}};
    const struct gfs_http_response *response = &conn->answer->response;
    const char *reason = "Answer";
    char date[64] = "";
    time_t now = time(NULL);
    struct tm utc;

    for (size_t i = 0; i < sizeof(reasons) / sizeof(reasons[0]); i++) {
        reason = reasons[i].status == response->status ? reasons[i].text : reason;
    }
    if (gmtime_r(&now, &utc) != NULL) {
        strftime(date, sizeof(date), "%a, %d %b %Y %H:%M:%S GMT", &utc);
    }

    int n = snprintf(conn->head, sizeof(conn->head),
                     "HTTP/1.1 %d %s\r\nDate: %s\r\nContent-Type: %.100s\r\nContent-Length: %zu\r\n"
                     "Connection: close\r\nCache-Control: no-store\r\n"
                     "X-Content-Type-Options: nosniff\r\n%s%s\r\n",
                     response->status, reason, date, response->content_type, response->body.len,
                     response->status == 405 ? "Allow: GET, HEAD\r\n" : "",
                     strncmp(response->content_type, "text/html", 9) == 0 ? FOR_BROWSERS : "");

    conn->head_len = (size_t)n;
}

/* Sends what the socket takes, and ends the connection behind the last byte. */
static void send_answer(struct gfsi_http_loop *loop, struct gfsi_http_conn *conn)
{
    const struct gfs_buf *body = &conn->answer->response.body;
    size_t all = conn->head_len + (conn->without_body ? 0 : body->len);

    while (conn->sent < all) {
        size_t of_head = conn->sent < conn->head_len ? conn->sent : conn->head_len;
        size_t of_body = conn->sent - of_head;
        struct iovec iov[2] = {
            {.iov_base = conn->head + of_head, .iov_len = conn->head_len - of_head},
            {.iov_base = body->data + of_body, .iov_len = all - conn->head_len - of_body}};
        struct msghdr msg = {.msg_iov = iov, .msg_iovlen = iov[1].iov_len > 0 ? 2 : 1};
        ssize_t n = sendmsg(conn->fd, &msg, MSG_NOSIGNAL | MSG_DONTWAIT);

        if (n >= 0) {
            conn->sent += (size_t)n;
            conn->moved = gfs_clock_mono();
        } else if (errno == EAGAIN) {
            wait_for(loop, conn, EPOLLOUT);
            return;
        } else if (errno != EINTR) {
            end(loop, conn);
            return;
        }
    }
    if (!conn->more || shutdown(conn->fd, SHUT_WR) < 0) {
        end(loop, conn);
        return;
    }
    conn->state = LINGERING;
    wait_for(loop, conn, EPOLLIN);
}

/* Takes the reference. NULL: out of memory. */
static void begin_answer(struct gfsi_http_loop *loop, struct gfsi_http_conn *conn,
                         struct gfsi_http_answer *answer)
{
    if (answer == NULL) {
        end(loop, conn);
        return;
    }
    conn->answer = answer;
    conn->state = SENDING;
    conn->moved = gfs_clock_mono();
    print_head(conn);
    send_answer(loop, conn);
}

/* ---- the request ---- */

/* Whether the caller may see pages for this host alone. A browser on this host also asks for pages of strangers, whose name may
 * lead here (DNS rebinding); names without a dot, and addresses, are nobody's who is on the internet. */
static bool may_see(const struct gfsi_http_conn *conn, const struct gfs_http_head *head)
{
    const char *host = head->host;
    size_t name = strcspn(host, ":");

    return conn->local && (host[0] == '[' || memchr(host, '.', name) == NULL ||
                           strspn(host, "0123456789.") == name);
}

static const char *why_refused(const struct gfsi_http_conn *conn)
{
    if (conn->local) {
        return "ask by an IP address, or by a host name without a dot\n";
    }
    return gfs_peer_is_local(conn->fd) ? "only for root and the dataset's owner\n"
                                       : "only over this host's loopback interface; on Kubernetes, "
                                         "use kubectl port-forward\n";
}

/* What is made here and now: errors, health, pages that depend on the query. */
static void fill(const struct gfsi_http_loop *loop, const struct gfsi_http_conn *conn,
                 size_t number, const struct gfs_http_head *head, struct gfsi_http_answer *answer)
{
    const struct gfsi_http_route *route = &loop->routes[number];
    struct gfs_http_response *response = &answer->response;

    if (head->status != 0) {
        gfsi_http_answer_text(answer, head->status,
                              head->status == 405   ? "only GET and HEAD\n"
                              : head->status == 413 ? "no request may have a body\n"
                                                    : "the request is not understood\n");
    } else if (number == loop->n_routes) {
        gfsi_http_answer_text(answer, 404, "not found\n");
    } else if (route->local && !may_see(conn, head)) {
        gfsi_http_answer_text(answer, 403, why_refused(conn));
    } else if (route->check == NULL) {
        route->handler(&(struct gfs_http_request){.path = head->path,
                                                  .connection = head,
                                                  .local = may_see(conn, head)},
                       response, route->user);
        gfsi_http_answer_check(answer);
    } else if (route->check(&response->body, route->user)) {
        gfsi_http_answer_text(answer, 200, "ok\n");
    } else if (!conn->local) {
        gfsi_http_answer_text(answer, 503, "unavailable\n");
    } else {
        response->status = 503;
    }
}

static void serve(struct gfsi_http_loop *loop, struct gfsi_http_conn *conn,
                  const struct gfs_http_head *head)
{
    size_t number = head->status == 0
                        ? gfsi_http_route_find(loop->routes, loop->n_routes, head->path)
                        : loop->n_routes;
    const struct gfsi_http_route *route = &loop->routes[number];
    struct gfsi_http_answer *answer;

    conn->without_body = head->is_head;
    if (number < loop->n_routes && route->shared && (!route->local || may_see(conn, head))) {
        answer = gfsi_http_page_ask(&loop->pages, number, conn->local);
        if (answer == NULL) {
            conn->state = WAITING;
            conn->route = number;
            wait_for(loop, conn, 0);
            return;
        }
    } else if ((answer = gfsi_http_answer_new()) != NULL) {
        fill(loop, conn, number, head, answer);
    }
    begin_answer(loop, conn, answer);
}

static void read_request(struct gfsi_http_loop *loop, struct gfsi_http_conn *conn)
{
    struct gfs_http_head head = {.status = 400};
    ssize_t n = recv(conn->fd, conn->in + conn->len, HEAD_MAX - conn->len, MSG_DONTWAIT);

    if (n < 0 && (errno == EAGAIN || errno == EINTR)) {
        wait_for(loop, conn, EPOLLIN);
        return;
    }
    if (n <= 0) {
        end(loop, conn);
        return;
    }
    conn->len += (size_t)n;
    conn->moved = gfs_clock_mono();

    size_t len = gfs_http_head_length(conn->in, conn->len);

    if (len == 0 && conn->len < HEAD_MAX) {
        wait_for(loop, conn, EPOLLIN);
        return;
    }
    if (len > 0) {
        gfs_http_head_parse(conn->in, len, &head);
    }
    if (head.status == 0 && (head.is_post || head.body > 0)) {
        head.status = head.is_post ? 405 : 413;
    }
    conn->more = len != conn->len || head.status != 0;
    serve(loop, conn, &head);
}

/* ---- events ---- */

static void on_conn(struct gfsi_http_loop *loop, struct gfsi_http_conn *conn, uint32_t events)
{
    char rest[4096];

    if (conn->fd < 0) {
        return; /* it ended since */
    }
    if ((events & (EPOLLERR | EPOLLHUP)) != 0 && (events & EPOLLIN) == 0) {
        end(loop, conn);
    } else if (conn->state == READING) {
        read_request(loop, conn);
    } else if (conn->state == SENDING) {
        send_answer(loop, conn);
    } else if (conn->state == LINGERING && recv(conn->fd, rest, sizeof(rest), MSG_DONTWAIT) <= 0) {
        end(loop, conn);
    }
}

static void on_pages(struct gfsi_http_loop *loop)
{
    struct gfsi_http_conn *next = NULL;
    uint64_t count;

    (void)!read(loop->wake, &count, sizeof(count));
    for (struct gfsi_http_conn *conn = TAILQ_FIRST(&loop->conns); conn != NULL; conn = next) {
        next = TAILQ_NEXT(conn, link);

        struct gfsi_http_answer *answer =
            conn->state == WAITING ? gfsi_http_page_take(&loop->pages, conn->route, conn->local)
                                   : NULL;

        if (answer != NULL) {
            begin_answer(loop, conn, answer);
        }
    }
}

static void listen_for(struct gfsi_http_loop *loop, uint32_t events)
{
    struct epoll_event event = {.events = events, .data.ptr = &loop->listener};

    epoll_ctl(loop->epoll, EPOLL_CTL_MOD, loop->listener, &event);
}

static bool is_trusted(const struct gfsi_http_loop *loop, int fd)
{
    uint32_t uid = 0;

    return gfs_peer_is_local(fd) && gfsi_http_caller_uid(fd, &uid) &&
           (uid == 0 || uid == geteuid() || uid == loop->admitted);
}

static void on_listener(struct gfsi_http_loop *loop)
{
    for (int i = 0; i < ACCEPTS_MAX; i++) {
        int fd = accept4(loop->listener, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);

        if (fd < 0) {
            if (errno == EMFILE || errno == ENFILE || errno == ENOMEM || errno == ENOBUFS) {
                listen_for(loop, 0); /* without a rest the thread would spin */
                loop->rest_until = gfs_clock_mono() + TICK_NS;
            }
            return;
        }

        struct gfsi_http_conn *conn = malloc(sizeof(*conn));

        if (conn == NULL) {
            close(fd);
            return;
        }
        memset(conn, 0, offsetof(struct gfsi_http_conn, in));
        conn->fd = fd;
        conn->since = conn->moved = gfs_clock_mono();
        conn->local = is_trusted(loop, fd);
        if (loop->n_conns == GFS_HTTP_CONNECTIONS_MAX) {
            end_one_of_the_greediest(loop);
        }

        struct gfs_peer peer = {{0}};

        gfs_peer_of(fd, &peer);
        conn->host = find_host(loop, &peer);
        conn->host->n++;
        TAILQ_INSERT_TAIL(&loop->conns, conn, link);
        loop->n_conns++;
        read_request(loop, conn);
    }
}

static void tick(struct gfsi_http_loop *loop, int64_t now)
{
    struct gfsi_http_conn *next = NULL;

    if (loop->rest_until != 0 && now >= loop->rest_until) {
        loop->rest_until = 0;
        listen_for(loop, EPOLLIN);
    }
    for (struct gfsi_http_conn *conn = TAILQ_FIRST(&loop->conns); conn != NULL; conn = next) {
        next = TAILQ_NEXT(conn, link);
        if (now - conn->since > (conn->state == READING ? REQUEST_NS : ANSWER_NS) ||
            (conn->state != WAITING && now - conn->moved > SILENCE_NS)) {
            end(loop, conn);
        }
    }
}

void *gfsi_http_loop_main(void *arg)
{
    struct gfsi_http_loop *loop = arg;
    int64_t ticked = 0;

    while (!atomic_load(&loop->stopping)) {
        struct epoll_event events[GFS_HTTP_CONNECTIONS_MAX + 2];
        bool idle = loop->n_conns == 0 && loop->rest_until == 0;
        int n = epoll_wait(loop->epoll, events, GFS_HTTP_CONNECTIONS_MAX + 2,
                           idle ? -1 : (int)(TICK_NS / GFS_NS_PER_MS));
        int64_t now = gfs_clock_mono();

        for (int i = 0; i < n; i++) {
            void *what = events[i].data.ptr;

            if (what == &loop->listener) {
                on_listener(loop);
            } else if (what == &loop->wake) {
                on_pages(loop);
            } else {
                on_conn(loop, what, events[i].events);
            }
        }
        if (now - ticked >= TICK_NS) {
            tick(loop, now);
            ticked = now;
        }
        free_ended(loop);
    }
    return NULL;
}

/* ---- life ---- */

int gfsi_http_loop_init(struct gfsi_http_loop *loop, int listener,
                        const struct gfsi_http_route *routes, size_t n_routes, uint32_t admitted)
{
    struct epoll_event listening = {.events = EPOLLIN, .data.ptr = &loop->listener};
    struct epoll_event waking = {.events = EPOLLIN, .data.ptr = &loop->wake};

    *loop = (struct gfsi_http_loop){
        .routes = routes, .n_routes = n_routes, .admitted = admitted, .listener = listener};
    TAILQ_INIT(&loop->conns);
    TAILQ_INIT(&loop->ended);
    loop->epoll = epoll_create1(EPOLL_CLOEXEC);
    loop->wake = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    gfsi_http_pages_init(&loop->pages, routes, loop->wake);
    if (loop->epoll < 0 || loop->wake < 0 ||
        epoll_ctl(loop->epoll, EPOLL_CTL_ADD, listener, &listening) < 0 ||
        epoll_ctl(loop->epoll, EPOLL_CTL_ADD, loop->wake, &waking) < 0) {
        gfsi_http_loop_fini(loop);
        return GFS_EINTERNAL;
    }
    return 0;
}

void gfsi_http_loop_fini(struct gfsi_http_loop *loop)
{
    const int fds[] = {loop->listener, loop->epoll, loop->wake};

    gfsi_http_pages_fini(&loop->pages);
    while (!TAILQ_EMPTY(&loop->conns)) {
        end(loop, TAILQ_FIRST(&loop->conns));
    }
    free_ended(loop);
    for (size_t i = 0; i < sizeof(fds) / sizeof(fds[0]); i++) {
        if (fds[i] >= 0) {
            close(fds[i]);
        }
    }
}

void gfsi_http_loop_stop(struct gfsi_http_loop *loop)
{
    uint64_t one = 1;

    atomic_store(&loop->stopping, true);
    (void)!write(loop->wake, &one, sizeof(one));
}
