/* Connections of the data protocol, kept per worker. One request or one pipeline of them uses a
 * connection at a time, so answers go from the socket into the reader's buffer without a thread
 * between. */
#include "read/here.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/cond.h>

#define CONNECT_NS   (2 * GFS_NS_PER_S)
#define POLL_MS      200 /* how often a waiting reader looks whether the client is closed */
#define USER_TIMEOUT 15000
#define UNUSED_NS    (30 * GFS_NS_PER_S)

static int64_t earlier(int64_t a, int64_t b)
{
    return a < b ? a : b;
}

/* Waits until the socket is ready. */
static int wait_fd(struct gfs_client *client, int fd, short events, int64_t deadline,
                   struct gfs_err *err)
{
    for (;;) {
        const int64_t left_ms = (deadline - gfs_clock_mono()) / GFS_NS_PER_MS;
        if (left_ms <= 0) {
            return gfs_err_set(err, GFS_ETIMEOUT, "the worker did not answer in time");
        }
        struct pollfd pfd = {.fd = fd, .events = events};
        const int n = poll(&pfd, 1, (int)earlier(left_ms, POLL_MS));
        if (n > 0) {
            return 0;
        }
        if (n < 0 && errno != EINTR) {
            return gfs_err_set_errno(err, errno, "cannot wait for a worker");
        }
        if (gfsi_client_closed(client)) {
            return gfs_err_set(err, GFS_ECANCELLED, "the client is closed");
        }
    }
}

/* A broken connection, however it broke, is an unavailable worker. */
static int conn_error(struct gfs_err *err, int errnum, const char *what)
{
    gfs_err_set_errno(err, errnum, "%s", what);
    if (err != NULL) {
        err->code = GFS_EUNAVAIL;
    }
    return GFS_EUNAVAIL;
}

static void tune(int fd)
{
    const int on = 1, user_timeout = USER_TIMEOUT;
    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
    setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof(on));
    /* A machine that vanished without a reset. */
    setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &user_timeout, sizeof(user_timeout));
}

static int connect_to(struct gfs_client *client, const struct addrinfo *ai, int64_t deadline,
                      int *out_fd, struct gfs_err *err)
{
    int fd gfs_auto_fd = socket(ai->ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0) {
        return gfs_err_set_errno(err, errno, "cannot create a socket");
    }
    tune(fd);
    if (connect(fd, ai->ai_addr, ai->ai_addrlen) < 0) {
        if (errno != EINPROGRESS) {
            return conn_error(err, errno, "cannot connect");
        }
        const int rc = wait_fd(client, fd, POLLOUT, deadline, err);
        if (rc < 0) {
            return rc;
        }
        int error = 0;
        socklen_t len = sizeof(error);
        getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &len);
        if (error != 0) {
            return conn_error(err, error, "cannot connect");
        }
    }
    *out_fd = GFS_TAKE_FD(fd);
    return 0;
}

static int conn_open(struct gfs_client *client, const struct gfsi_client_worker *worker,
                     int64_t deadline, int *out_fd, struct gfs_err *err)
{
    char target[GFSI_CLIENT_ADDRESS_MAX + 64], host[GFS_HOST_NAME_MAX + 1], service[8];
    uint16_t port;
    if (gfs_hosts_target(worker->hosts, worker->address, target, sizeof(target)) < 0 ||
        gfs_hostport_split(target, host, sizeof(host), &port) < 0) {
        return gfs_err_set(err, GFS_EUNAVAIL, "the worker's address is not host:port");
    }
    snprintf(service, sizeof(service), "%u", port);

    const struct addrinfo hints = {.ai_flags = AI_NUMERICSERV, .ai_socktype = SOCK_STREAM};
    struct addrinfo *list = NULL;
    int rc = getaddrinfo(host, service, &hints, &list);
    if (rc != 0) {
        return gfs_err_set(err, GFS_EUNAVAIL, "%s", gai_strerror(rc));
    }
    const int64_t limit = earlier(deadline, gfs_clock_mono() + CONNECT_NS);
    for (const struct addrinfo *ai = list; ai != NULL; ai = ai->ai_next) {
        rc = connect_to(client, ai, limit, out_fd, err);
        if (rc == 0 || rc == GFS_ECANCELLED) {
            break;
        }
    }
    freeaddrinfo(list);
    return rc;
}

static void conn_close(struct gfsi_client_conn *conn)
{
    close(conn->fd);
    gfs_tls_stream_free(conn->tls);
}

static void conn_free(struct gfsi_client_conn *conn)
{
    /* The kernel must not go on sending a write that has timed out: it could arrive after a newer one. */
    if (conn->broken == GFS_ETIMEOUT) {
        const struct linger reset = {.l_onoff = 1};

        setsockopt(conn->fd, SOL_SOCKET, SO_LINGER, &reset, sizeof(reset));
    }
    conn_close(conn);
    free(conn);
}

/* With the mutex. */
static struct gfsi_client_conn *pop(struct gfsi_client_conn **list)
{
    struct gfsi_client_conn *conn = *list;
    if (conn != NULL) {
        *list = conn->next;
    }
    return conn;
}

/* Takes an idle connection, one by the unix socket if that is wanted. *out is NULL when the caller may open a
 * new one: if need be, an idle one of the other kind goes for it. */
static int reserve(struct gfsi_client_worker *worker, enum gfsi_conn_use use, int64_t deadline,
                   struct gfsi_client_conn **out, struct gfs_err *err)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&worker->mutex);
    while (worker->idle == NULL && worker->idle_here == NULL &&
           worker->n_conns >= GFSI_CONNECTIONS_MAX) {
        if (gfs_clock_mono() >= deadline) {
            return gfs_err_set(err, GFS_EBUSY, "all %d connections to the worker are in use",
                               GFSI_CONNECTIONS_MAX);
        }
        gfs_cond_wait(&worker->changed, &worker->mutex, deadline);
    }
    const int64_t now = gfs_clock_mono();
    const bool may_be_here =
        use != GFSI_CONN_WRITE && worker->local_socket[0] != '\0' && worker->away_until <= now &&
        (use == GFSI_CONN_READ || worker->idle_here != NULL || worker->slow_until <= now);
    *out = may_be_here ? pop(&worker->idle_here) : pop(&worker->idle);
    if (*out != NULL) {
        return 0;
    }
    if (worker->n_conns < GFSI_CONNECTIONS_MAX) {
        worker->n_conns++;
    } else {
        conn_free(pop(worker->idle != NULL ? &worker->idle : &worker->idle_here));
    }
    return 0;
}

static void unreserve(struct gfsi_client_worker *worker)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&worker->mutex);
    worker->n_conns--;
    pthread_cond_signal(&worker->changed);
}

/* Goes on with the TLS handshake without waiting, and sends the challenge when that is complete. */
static int greet(struct gfs_client *client, struct gfsi_client_conn *conn, int64_t deadline,
                 struct gfs_err *err)
{
    if (gfs_tls_handshake(conn->tls, conn->fd) == 0) {
        return gfsi_client_proof_ask(client, conn, deadline, err);
    }
    if (errno == EAGAIN || errno == EINTR) {
        return 0;
    }
    return errno == ECONNRESET ? gfs_challenge_explain_hang_up(true, err)
                               : gfs_err_set(err, GFS_EUNAVAIL, "the TLS handshake has failed: %s",
                                             gfs_tls_strerror(conn->tls, errno));
}

int gfsi_client_conn_prove(struct gfs_client *client, const struct gfsi_client_worker *worker,
                           struct gfsi_client_conn *conn, int64_t deadline, struct gfs_err *err)
{
    if (!gfs_tls_is_established(conn->tls)) {
        return greet(client, conn, deadline, err);
    }
    const int rc = gfsi_client_proof_take_answer(client, worker, NULL, conn, deadline, err);
    return rc == GFS_EPROTO /* for the caller the worker is away */
               ? gfs_err_set(err, GFS_EUNAVAIL, "a stranger has the address of worker %016" PRIx64,
                             worker->id)
               : rc;
}

/* Leaves the connection `unproven`, unless the caller `waits` for the worker's proof. */
static int open_tcp(struct gfs_client *client, const struct gfsi_client_worker *worker, bool waits,
                    int64_t deadline, struct gfsi_client_conn *conn, struct gfs_err *err)
{
    if (client->identity != NULL && client->tls == NULL) {
        return gfs_err_set(err, GFS_EUNAUTH, "this client has no certificate for workers");
    }
    int rc = conn_open(client, worker, deadline, &conn->fd, err);
    if (rc < 0) {
        return rc;
    }

    const int64_t limit = earlier(deadline, gfs_clock_mono() + CONNECT_NS);
    conn->unproven = true;
    rc = client->tls != NULL && (conn->tls = gfs_tls_connect(client->tls, "worker")) == NULL
             ? gfs_err_set(err, GFS_ENOMEM, "out of memory")
             : greet(client, conn, limit, err);
    while (rc == 0 && waits && conn->unproven) {
        rc = gfsi_client_conn_readable(client, conn, limit, err);
        rc = rc < 0 ? rc : gfsi_client_conn_prove(client, worker, conn, limit, err);
    }
    if (rc < 0) {
        conn_close(conn);
    }
    return rc;
}

int gfsi_client_worker_ping(struct gfs_client *client, struct gfsi_client_worker *worker,
                            int64_t deadline)
{
    struct gfsi_client_conn conn = {.fd = -1};
    const int rc = open_tcp(client, worker, true, deadline, &conn, NULL);
    if (rc == 0) {
        conn_close(&conn);
    }
    return rc;
}

static int open_any(struct gfs_client *client, struct gfsi_client_worker *worker,
                    enum gfsi_conn_use use, int64_t deadline, struct gfsi_client_conn *conn,
                    struct gfs_err *err)
{
    conn->here = use != GFSI_CONN_WRITE &&
                 gfsi_client_here_open(client, worker, use == GFSI_CONN_SMALL_WRITE, deadline,
                                       &conn->fd) == 0;
    /* A writer asks several workers at the same time, and waits for their answers by itself. */
    return conn->here ? 0 : open_tcp(client, worker, use == GFSI_CONN_READ, deadline, conn, err);
}

int gfsi_client_conn_take(struct gfs_client *client, struct gfsi_client_worker *worker,
                          enum gfsi_conn_use use, int64_t deadline, struct gfsi_client_conn **out,
                          bool *out_reused, struct gfs_err *err)
{
    struct gfsi_client_conn *conn = NULL;
    int rc = reserve(worker, use, deadline, &conn, err);
    if (rc < 0) {
        return rc;
    }
    const bool reused = conn != NULL;
    if (!reused) {
        conn = calloc(1, sizeof(*conn));
        rc = conn == NULL ? gfs_err_set(err, GFS_ENOMEM, "out of memory")
                          : open_any(client, worker, use, deadline, conn, err);
        if (rc < 0) {
            free(conn);
            unreserve(worker);
            return rc;
        }
        conn->next_id = 1;
    }
    *out = conn;
    *out_reused = reused;
    return 0;
}

void gfsi_client_conn_give(struct gfsi_client_worker *worker, struct gfsi_client_conn *conn)
{
    if (conn->broken != 0) {
        conn_free(conn);
        unreserve(worker);
        return;
    }
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&worker->mutex);
    struct gfsi_client_conn **list = conn->here ? &worker->idle_here : &worker->idle;
    conn->idle_since = gfs_clock_mono();
    conn->next = *list;
    *list = conn;
    pthread_cond_signal(&worker->changed);
}

void gfsi_client_conn_drop_idle(struct gfsi_client_worker *worker)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&worker->mutex);
    struct gfsi_client_conn *conn = NULL;
    while ((conn = pop(&worker->idle)) != NULL || (conn = pop(&worker->idle_here)) != NULL) {
        worker->n_conns--;
        conn_free(conn);
    }
    pthread_cond_broadcast(&worker->changed);
}

void gfsi_client_conn_drop_unused(struct gfsi_client_worker *worker)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&worker->mutex);
    const int64_t used_after = gfs_clock_mono() - UNUSED_NS;
    for (struct gfsi_client_conn *kept = worker->idle; kept != NULL; kept = kept->next) {
        while (kept->next != NULL && kept->next->idle_since < used_after) {
            worker->n_conns--;
            conn_free(pop(&kept->next));
        }
    }
}

/* All bytes one way or the other. */
static int transfer(struct gfs_client *client, const struct gfsi_client_conn *conn, char *p,
                    size_t len, short direction, int64_t deadline, struct gfs_err *err)
{
    while (len > 0) {
        const ssize_t n = direction == POLLOUT ? gfs_tls_send(conn->tls, conn->fd, p, len)
                                               : gfs_tls_recv(conn->tls, conn->fd, p, len);
        if (n > 0) {
            p += n;
            len -= (size_t)n;
            continue;
        }
        if (n == 0) {
            return gfs_err_set(err, GFS_EUNAVAIL, "the worker closed the connection");
        }
        if (errno == EAGAIN) {
            const int rc = wait_fd(client, conn->fd, direction, deadline, err);
            if (rc < 0) {
                return rc;
            }
        } else if (errno != EINTR) {
            return gfs_err_set(err, GFS_EUNAVAIL, "connection to the worker lost: %s",
                               gfs_tls_strerror(conn->tls, errno));
        }
    }
    return 0;
}

int gfsi_client_conn_send(struct gfs_client *client, struct gfsi_client_conn *conn,
                          const void *data, size_t len, int64_t deadline, struct gfs_err *err)
{
    conn->broken = transfer(client, conn, (char *)(uintptr_t)data, len, POLLOUT, deadline, err);
    return conn->broken;
}

int gfsi_client_conn_recv(struct gfs_client *client, struct gfsi_client_conn *conn, void *data,
                          size_t len, int64_t deadline, struct gfs_err *err)
{
    conn->broken = transfer(client, conn, data, len, POLLIN, deadline, err);
    return conn->broken;
}

int gfsi_client_conn_readable(struct gfs_client *client, struct gfsi_client_conn *conn,
                              int64_t deadline, struct gfs_err *err)
{
    return gfs_tls_has_input(conn->tls) ? 0 : wait_fd(client, conn->fd, POLLIN, deadline, err);
}
