#include "server/server.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/cond.h>
#include <gfs/base/log.h>
#include <gfs/base/thread.h>

#include "server/server_priv.h"

#define QUEUE_SLACK 64 /* tasks, for a server with very few connections */
#define TICK_MS     1000

/* Which part of stall_ns a client has for a whole answer while memory is short. */
#define SHORT_PART 12
/* ... and a caller for its TLS handshake. */
#define HANDSHAKE_PART 6

/* ---- the loop ------------------------------------------------------------------------------- */

/* Tells epoll what to wait for on a listener or the wake-up. The event's tag is the address of
 * their field in `server`. */
static int watch(const struct gfsi_worker_server *server, int *fd, int op, uint32_t events)
{
    struct epoll_event event = {.events = events, .data.ptr = fd};

    return *fd >= 0 ? epoll_ctl(server->epoll, op, *fd, &event) : 0;
}

/* One connection per event: the level-triggered listener comes again. */
static void accept_one(struct gfsi_worker_server *server, int *listener)
{
    int fd gfs_auto_fd = accept4(*listener, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);

    if (fd < 0) {
        bool short_of_room =
            errno == EMFILE || errno == ENFILE || errno == ENOMEM || errno == ENOBUFS;

        if (short_of_room && !gfsi_worker_conn_end_least(server)) {
            watch(server, listener, EPOLL_CTL_MOD, 0); /* rest until the next tick, do not spin */
        }
        return;
    }

    bool local = listener == &server->unix_fd;

    if (!gfsi_worker_conn_make_room(server, fd, local)) {
        gfs_metric_add(server->m_refused, 1);
        return;
    }
    if (!local) {
        gfsi_worker_server_tune_tcp(server, fd);
    }
    if (gfsi_worker_conn_new(server, fd, local) != NULL) {
        GFS_TAKE_FD(fd);
    }
}

/* 1: nothing more is read now. */
static int parse(struct gfsi_worker_conn *conn)
{
    int rc = gfsi_worker_conn_parse(conn);

    if (rc == GFSI_PARSED_CHANGE) {
        rc = gfsi_worker_conn_receive(conn);
        return rc < 0 ? rc : 1;
    }
    return rc;
}

static int read_socket(struct gfsi_worker_conn *conn)
{
    while (conn->in_len < GFSI_FRAME_MAX) {
        const size_t room = GFSI_FRAME_MAX - conn->in_len;
        ssize_t n = gfs_tls_recv(conn->tls, conn->fd, conn->in + conn->in_len, room);

        if (n < 0 && (errno == EAGAIN || errno == EINTR)) {
            return 0;
        }
        if (n < 0 && errno == EPROTO) {
            gfsi_worker_conn_log_refusal(conn, gfs_tls_strerror(conn->tls, EPROTO));
            return GFS_EPROTO;
        }
        if (n <= 0) {
            return GFS_EUNAVAIL;
        }
        conn->in_len += (size_t)n;

        int rc = parse(conn);

        /* A short read has emptied the stream, and epoll is level-triggered. */
        if (rc != 0 || (size_t)n < room) {
            return rc < 0 ? rc : 0;
        }
    }
    return 0;
}

static int on_writable(struct gfsi_worker_conn *conn)
{
    pthread_mutex_lock(&conn->mutex);

    bool kicked = conn->kick && !conn->receiving;

    conn->kick = conn->kick && conn->receiving; /* for when it comes back */
    conn->want_write = false;
    gfsi_worker_conn_interest(conn);
    if (!STAILQ_EMPTY(&conn->ready) && !conn->sending) {
        conn->sending = true;
        gfsi_worker_conn_enqueue(conn);
    }
    pthread_mutex_unlock(&conn->mutex);

    int rc = kicked ? parse(conn) : 0;

    if (kicked && rc == 0 && gfs_tls_has_input(conn->tls)) {
        rc = read_socket(conn);
    }
    return rc < 0 ? rc : 0;
}

/* More of a body goes to a receiver, anything else is for us. */
static int on_readable(struct gfsi_worker_conn *conn)
{
    pthread_mutex_lock(&conn->mutex);

    bool receiving = conn->receiving;
    bool body = conn->change != NULL;

    pthread_mutex_unlock(&conn->mutex);
    if (receiving) {
        return 0; /* since this event */
    }
    return body ? gfsi_worker_conn_receive(conn) : read_socket(conn);
}

static void on_conn_event(struct gfsi_worker_conn *conn, uint32_t events)
{
    int rc = (events & (EPOLLERR | EPOLLHUP)) != 0 ? GFS_EUNAVAIL : gfsi_worker_conn_greet(conn);

    if (rc > 0) {
        return;
    }
    if (rc == 0 && (events & EPOLLOUT) != 0) {
        rc = on_writable(conn);
    }
    if (rc == 0 && (events & EPOLLIN) != 0) {
        rc = on_readable(conn);
    }
    if (rc < 0) {
        if (rc != GFS_EUNAVAIL) {
            gfs_metric_add(conn->server->m_broken, 1);
            gfs_debug("worker", "connection breaks the data protocol", "error=%s",
                      gfs_err_name(rc));
        }
        gfsi_worker_conn_remove(conn);
    }
}

/* Whether the client takes nothing, or too little while others are refused for the memory that its
 * answers have, or does not send the rest of what it writes. Under the connection's mutex. */
static bool is_stalled(const struct gfsi_worker_conn *conn, int64_t now, bool memory_is_short)
{
    const struct gfsi_worker_response *first = STAILQ_FIRST(&conn->ready);
    int64_t stall_ns = conn->server->stall_ns;

    return (conn->want_write && now - conn->progress > stall_ns) ||
           (conn->change != NULL && !conn->receiving && now - conn->received > stall_ns) ||
           (memory_is_short && first != NULL && now - first->ready_at > stall_ns / SHORT_PART);
}

/* Lets listeners accept again, and ends connections that are stalled. */
static void tick(struct gfsi_worker_server *server)
{
    int64_t now = gfs_clock_mono();
    struct gfsi_worker_conn *next = NULL;
    bool memory_is_short = gfsi_worker_store_memory_is_short(server->store);

    watch(server, &server->tcp, EPOLL_CTL_MOD, EPOLLIN);
    watch(server, &server->unix_fd, EPOLL_CTL_MOD, EPOLLIN);
    for (struct gfsi_worker_conn *conn = LIST_FIRST(&server->conns); conn != NULL; conn = next) {
        next = LIST_NEXT(conn, in_server);
        gfsi_worker_place_tick(conn);
        pthread_mutex_lock(&conn->mutex);

        bool stalled = is_stalled(conn, now, memory_is_short);

        pthread_mutex_unlock(&conn->mutex);
        if (stalled) {
            gfs_warn("worker",
                     "client does not take its answers or does not send its bytes, cut off",
                     "memory_is_short=%d", memory_is_short);
            gfsi_worker_conn_cut(conn);
        } else if (!gfs_tls_is_established(conn->tls) &&
                   now - conn->since > server->stall_ns / HANDSHAKE_PART) {
            gfsi_worker_conn_log_refusal(conn, "the TLS handshake has timed out");
            gfsi_worker_conn_remove(conn);
        }
    }
}

static void close_listeners(struct gfsi_worker_server *server)
{
    if (server->tcp >= 0) {
        close(server->tcp);
        server->tcp = -1;
    }
    if (server->unix_fd >= 0) {
        close(server->unix_fd);
        unlink(server->local_socket);
        server->unix_fd = -1;
    }
}

static void *loop_main(void *arg)
{
    struct gfsi_worker_server *server = arg;
    int64_t next_tick = gfs_clock_mono() + TICK_MS * GFS_NS_PER_MS;

    for (;;) {
        struct epoll_event events[64];
        bool accept_tcp = false;
        bool accept_unix = false;
        int n = epoll_wait(server->epoll, events, 64, TICK_MS);

        pthread_mutex_lock(&server->mutex);

        bool draining = server->draining;
        bool stopping = server->stopping;

        pthread_mutex_unlock(&server->mutex);
        if (draining) {
            close_listeners(server);
        }
        if (stopping) {
            break;
        }

        /* An event of a connection that an earlier one of the batch removed cannot be here: only a
         * connection's own event, or what is behind the batch, removes it. */
        for (int i = 0; i < n; i++) {
            void *what = events[i].data.ptr;

            if (what == &server->wake) {
                uint64_t count = 0;

                (void)!read(server->wake, &count, sizeof(count));
            } else if (what == &server->tcp) {
                accept_tcp = true;
            } else if (what == &server->unix_fd) {
                accept_unix = true;
            } else {
                on_conn_event(what, events[i].events);
            }
        }
        if (accept_unix) {
            accept_one(server, &server->unix_fd); /* closed already: EBADF */
        }
        if (accept_tcp) {
            accept_one(server, &server->tcp);
        }
        if (gfs_clock_mono() >= next_tick) {
            tick(server);
            next_tick = gfs_clock_mono() + TICK_MS * GFS_NS_PER_MS;
        }
    }
    close_listeners(server);
    while (!LIST_EMPTY(&server->conns)) {
        gfsi_worker_conn_remove(LIST_FIRST(&server->conns));
    }
    return NULL;
}

/* ---- start and stop ------------------------------------------------------------------------- */

static void make_metrics(struct gfsi_worker_server *server, struct gfs_metrics *m)
{
    static const char *const types[] = {NULL,   "ping",     "read",  "open", "load",    "write",
                                        "sync", "truncate", "close", "stat", "sources", "snapshot"};
    const struct gfsi_worker_metric table[] = {
        {&server->m_connections, GFS_METRIC_GAUGE, "goosefs_worker_connections",
         "Data connections open"},
        {&server->m_refused, GFS_METRIC_COUNTER, "goosefs_worker_connections_refused_total",
         "Data connections closed at once, over the limit"},
        {&server->m_replaced, GFS_METRIC_COUNTER, "goosefs_worker_connections_replaced_total",
         "Data connections closed for new ones, over the limit"},
        {&server->m_broken, GFS_METRIC_COUNTER, "goosefs_worker_protocol_errors_total",
         "Data connections ended for a frame that breaks the protocol"},
        {&server->m_errors, GFS_METRIC_COUNTER, "goosefs_worker_request_errors_total",
         "Data requests that failed; probes that found nothing are not counted"},
        {&server->m_bytes, GFS_METRIC_COUNTER, "goosefs_worker_sent_bytes_total",
         "Bytes of files sent to clients"},
        {&server->m_written, GFS_METRIC_COUNTER, "goosefs_worker_written_bytes_total",
         "Bytes that clients wrote to files"},
        {&server->m_seconds, GFS_METRIC_HISTOGRAM, "goosefs_worker_request_seconds",
         "Time from a request to the last byte of its answer"},
    };

    gfsi_worker_metrics_get(m, table, sizeof(table) / sizeof(table[0]));
    for (int i = GFS_DATA_PING; i < GFS_DATA_TYPES; i++) {
        char labels[32];

        snprintf(labels, sizeof(labels), "type=\"%s\"", types[i]);
        server->m_requests[i] = gfs_metrics_get(
            m, GFS_METRIC_COUNTER, "goosefs_worker_requests_total", labels, "Data requests");
    }
}

/* sendfile has no MSG_NOSIGNAL, so the threads inherit a mask that blocks SIGPIPE. */
static int start_threads(struct gfsi_worker_server *server, unsigned senders, struct gfs_err *err)
{
    /* A connection has at most one task in each pool, and may keep it after it has ended. */
    const size_t tasks = 2 * (size_t)server->connections_max + QUEUE_SLACK;
    const struct gfs_pool_opts sending = {
        .name = "data-send", .threads = senders, .max_queue = tasks};
    const struct gfs_pool_opts receiving = {.name = "data-recv",
                                            .threads = GFSI_RECEIVERS_MAX,
                                            .max_queue = 4 * tasks, /* a client gets a quarter */
                                            .shares = true,
                                            .on_demand = true};
    sigset_t pipe;
    sigset_t before;

    sigemptyset(&pipe);
    sigaddset(&pipe, SIGPIPE);
    pthread_sigmask(SIG_BLOCK, &pipe, &before);
    server->loop_started =
        gfs_pool_new(&sending, &server->senders) == 0 &&
        gfs_pool_new(&receiving, &server->receivers) == 0 &&
        gfs_thread_start(&server->loop_thread, "data-loop", loop_main, server) == 0;
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    return server->loop_started ? 0 : gfs_err_set(err, GFS_ENOMEM, "cannot start a thread");
}

static int start(struct gfsi_worker_server *server, const struct gfsi_worker_server_config *config,
                 struct gfs_err *err)
{
    server->epoll = epoll_create1(EPOLL_CLOEXEC);
    server->wake = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    if (server->epoll < 0 || server->wake < 0) {
        return gfs_err_set_errno(err, errno, "epoll");
    }

    int rc = gfsi_worker_server_listen_tcp(server, config->address, err);

    if (rc == 0) {
        rc =
            gfsi_worker_server_listen_local(server, config->local_socket, config->local_group, err);
    }
    if (rc < 0) {
        return rc;
    }
    if (watch(server, &server->tcp, EPOLL_CTL_ADD, EPOLLIN) < 0 ||
        watch(server, &server->unix_fd, EPOLL_CTL_ADD, EPOLLIN) < 0 ||
        watch(server, &server->wake, EPOLL_CTL_ADD, EPOLLIN) < 0) {
        return gfs_err_set_errno(err, errno, "epoll");
    }
    return start_threads(server, config->send_threads, err);
}

int gfsi_worker_server_start(const struct gfsi_worker_server_config *config,
                             struct gfsi_worker_server **out, struct gfs_err *err)
{
    struct gfsi_worker_server *server = calloc(1, sizeof(*server));

    if (server == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }
    server->store = config->store;
    server->tickets = config->tickets;
    server->worker_id = config->worker_id;
    server->zone = config->zone;
    server->connections_max = config->connections_max;
    server->stall_ns = config->stall_ns;
    server->dead_ns = config->dead_ns;
    server->tls = config->tls;
    server->adopt = config->adopt;
    server->adopt_arg = config->adopt_arg;
    server->epoll = server->tcp = server->unix_fd = server->wake = -1;
    pthread_mutex_init(&server->mutex, NULL);
    gfs_cond_init(&server->idle);
    make_metrics(server, config->metrics);
    server->chains = gfsi_worker_chains_new();

    int rc = server->chains != NULL ? start(server, config, err)
                                    : gfs_err_set(err, GFS_ENOMEM, "out of memory");

    if (rc < 0) {
        gfsi_worker_server_stop(server);
        return rc;
    }
    *out = server;
    return 0;
}

uint16_t gfsi_worker_server_port(const struct gfsi_worker_server *server)
{
    return server->port;
}

unsigned gfsi_worker_server_connections(struct gfsi_worker_server *server)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&server->mutex);

    return server->n_conns;
}

static void wake_loop(struct gfsi_worker_server *server)
{
    uint64_t one = 1;

    (void)!write(server->wake, &one, sizeof(one));
}

void gfsi_worker_server_drain(struct gfsi_worker_server *server, int64_t deadline)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&server->mutex);

    server->draining = true;
    wake_loop(server);
    while (server->outstanding > 0 && gfs_cond_wait(&server->idle, &server->mutex, deadline)) {
    }
}

struct gfsi_worker_server *gfsi_worker_server_stop(struct gfsi_worker_server *server)
{
    if (server == NULL) {
        return NULL;
    }
    pthread_mutex_lock(&server->mutex);
    server->draining = true;
    server->stopping = true;
    if (server->wake >= 0) {
        wake_loop(server);
    }
    pthread_mutex_unlock(&server->mutex);
    if (server->loop_started) {
        pthread_join(server->loop_thread, NULL);
    }

    /* Every connection is dead now. Reads that are still at the origin answer to dead connections. */
    gfs_pool_free(server->receivers);
    gfs_pool_free(server->senders);
    pthread_mutex_lock(&server->mutex);
    while (server->outstanding > 0) {
        pthread_cond_wait(&server->idle, &server->mutex);
    }
    pthread_mutex_unlock(&server->mutex);
    close_listeners(server);
    if (server->epoll >= 0) {
        close(server->epoll);
    }
    if (server->wake >= 0) {
        close(server->wake);
    }
    pthread_cond_destroy(&server->idle);
    pthread_mutex_destroy(&server->mutex);
    gfsi_worker_chains_free(server->chains);
    free(server);
    return NULL;
}
