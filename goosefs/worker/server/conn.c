/* Connections of the data server: their references, and how they enter and leave the loop. */
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/hash.h>

#include "server/server_priv.h"

void gfsi_worker_conn_unref(struct gfsi_worker_conn *conn)
{
    struct gfsi_worker_server *server = conn->server;

    pthread_mutex_lock(&server->mutex);

    bool last = --conn->refs == 0;

    if (last) {
        gfsi_worker_place_forget(conn);
    }
    pthread_mutex_unlock(&server->mutex);
    if (last) {
        if (conn->fd >= 0) {
            close(conn->fd);
        }
        gfs_tls_stream_free(conn->tls);
        pthread_mutex_destroy(&conn->mutex);
        gfsi_worker_conn_forget_tickets(conn);
        free(conn->in);
        free(conn);
    }
}

void gfsi_worker_conn_interest(struct gfsi_worker_conn *conn)
{
    struct epoll_event event = {.data.ptr = conn};

    if (conn->dead) {
        return;
    }
    event.events = (conn->paused || conn->receiving ? 0U : (uint32_t)EPOLLIN) |
                   (conn->want_write || (conn->kick && !conn->receiving) ? (uint32_t)EPOLLOUT : 0U);
    epoll_ctl(conn->server->epoll, EPOLL_CTL_MOD, conn->fd, &event);
}

int gfsi_worker_conn_submit(struct gfsi_worker_conn *conn, struct gfs_pool *pool,
                            void (*run)(void *conn))
{
    pthread_mutex_lock(&conn->server->mutex);
    conn->refs++;
    pthread_mutex_unlock(&conn->server->mutex);

    const int rc = gfs_pool_submit(pool, (uint64_t)conn->client + 1, run, conn);

    if (rc < 0) {
        shutdown(conn->fd, SHUT_RDWR); /* the loop sees that and removes the connection */
        gfsi_worker_conn_unref(conn);  /* not the last one: the caller has its own */
    }
    return rc;
}

/* Takes the connection out of the loop. Drops its unsent answers; a sender that is at work on them
 * does that itself. */
void gfsi_worker_conn_remove(struct gfsi_worker_conn *conn)
{
    struct gfsi_worker_server *server = conn->server;
    struct gfsi_worker_responses unsent = STAILQ_HEAD_INITIALIZER(unsent);

    pthread_mutex_lock(&conn->mutex);
    conn->dead = true;
    epoll_ctl(server->epoll, EPOLL_CTL_DEL, conn->fd, NULL);
    shutdown(conn->fd, SHUT_RDWR);
    if (!conn->sending) {
        STAILQ_CONCAT(&unsent, &conn->ready);
    }
    if (conn->change != NULL && !conn->receiving) { /* else its receiver does that */
        STAILQ_INSERT_TAIL(&unsent, conn->change, next);
        conn->change = NULL;
    }
    pthread_mutex_unlock(&conn->mutex);
    gfsi_worker_responses_free(&unsent);
    pthread_mutex_lock(&server->mutex);
    LIST_REMOVE(conn, in_server);
    gfsi_worker_place_leave(conn);
    server->n_conns--;
    gfs_metric_set(server->m_connections, server->n_conns);
    pthread_mutex_unlock(&server->mutex);
    gfsi_worker_conn_unref(conn);
}

void gfsi_worker_conn_give_away(struct gfsi_worker_conn *conn)
{
    struct gfsi_worker_server *server = conn->server;

    /* Nothing was asked yet, so this thread alone has the connection. */
    epoll_ctl(server->epoll, EPOLL_CTL_DEL, conn->fd, NULL);
    if (server->adopt(server->adopt_arg, conn->fd) == 0) {
        conn->fd = -1;
    }
    gfsi_worker_conn_remove(conn);
}

void gfsi_worker_conn_cut(struct gfsi_worker_conn *conn)
{
    const struct linger none = {.l_onoff = 1};

    pthread_mutex_lock(&conn->mutex);
    if (conn->want_write) {
        setsockopt(conn->fd, SOL_SOCKET, SO_LINGER, &none, sizeof(none));
    }
    pthread_mutex_unlock(&conn->mutex);
    gfsi_worker_conn_remove(conn);
}

/* The loop's epoll set knows it last: nothing has to be undone there. */
static bool enter(struct gfsi_worker_conn *conn)
{
    struct gfsi_worker_server *server = conn->server;
    struct epoll_event event = {.events = EPOLLIN, .data.ptr = conn};
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&server->mutex);

    if (!gfsi_worker_place_take(conn)) {
        return false;
    }
    if (epoll_ctl(server->epoll, EPOLL_CTL_ADD, conn->fd, &event) < 0) {
        gfsi_worker_place_leave(conn);
        gfsi_worker_place_forget(conn);
        return false;
    }
    LIST_INSERT_HEAD(&server->conns, conn, in_server);
    server->n_conns++;
    gfs_metric_set(server->m_connections, server->n_conns);
    return true;
}

struct gfsi_worker_conn *gfsi_worker_conn_new(struct gfsi_worker_server *server, int fd, bool local)
{
    struct gfsi_worker_conn *conn = calloc(1, sizeof(*conn));

    if (conn == NULL || (conn->in = malloc(GFSI_FRAME_MAX)) == NULL) {
        free(conn);
        return NULL;
    }
    conn->server = server;
    conn->fd = fd;
    conn->local = local;
    gfs_peer_of(fd, &conn->peer);
    conn->client = (uint32_t)(gfs_hash_bytes(GFS_HASH_INIT, &conn->peer, sizeof(conn->peer)) >> 32);
    conn->used = conn->since = gfs_clock_mono();
    conn->refs = 1;
    STAILQ_INIT(&conn->ready);
    pthread_mutex_init(&conn->mutex, NULL);
    if (!enter(conn)) {
        pthread_mutex_destroy(&conn->mutex);
        free(conn->in);
        free(conn);
        return NULL;
    }
    return conn;
}
