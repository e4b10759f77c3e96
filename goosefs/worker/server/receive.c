/* Requests that change files, and the bytes of WRITE. They wait for disks, so a few threads carry them out:
 * the receivers. The loop hands a connection over with such a request, and takes no other one from it until
 * this one is done.
 *
 * A receiver writes each chunk to the file once it has matched its checksum, and gives the connection back to the loop when
 * nothing more comes for a moment. So a client that sends slowly, or stops, keeps no thread, and at most one chunk in
 * memory. Clients take turns, and those of one address have at most half of the threads. */
#include <endian.h>
#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/crc32c.h>
#include <gfs/base/log.h>

#include "server/server_priv.h"

#define CHUNK     GFS_DATA_CHUNK       /* of a receiver's buffer, which is on its stack */
#define TURN      (20 * GFS_NS_PER_MS) /* a receiver waits no longer for bytes, all in all */
#define MOMENT_MS 1                    /* ... and for the next ones */
#define LINGER_MS 20                   /* ... while there are threads enough */

enum turn { TURN_DONE, TURN_WAIT, TURN_BROKEN };

static bool others_wait(struct gfsi_worker_server *server)
{
    pthread_mutex_lock(&server->mutex);

    bool wait = server->n_waiting > 0;

    pthread_mutex_unlock(&server->mutex);
    return wait;
}

static void count(struct gfsi_worker_server *server, int waiting, int receiving)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&server->mutex);

    server->n_waiting += waiting;
    server->n_receiving += receiving;
}

/* How long a receiver may wait for a client. To go through the loop costs a writer that sends one request after
 * the other more than all else, when the machine is busy. */
static int patience(struct gfsi_worker_server *server)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&server->mutex);
    const bool spare = server->n_receiving < GFSI_RECEIVERS_MAX / 2;

    return spare && server->n_waiting == 0 && !server->draining ? LINGER_MS : MOMENT_MS;
}

/* Fills the buffer with the next bytes of the body; *have: how many there are. TURN_DONE: there will be more
 * at once, or the body is complete. */
static enum turn fill(struct gfsi_worker_conn *conn, size_t wanted, char *buffer, int64_t until,
                      size_t *have)
{
    *have = conn->in_len < wanted ? conn->in_len : wanted;
    memcpy(buffer, conn->in, *have);
    conn->in_len -= *have;
    memmove(conn->in, conn->in + *have, conn->in_len);
    while (*have < wanted) {
        struct pollfd poll_fd = {.fd = conn->fd, .events = POLLIN};
        ssize_t n = gfs_tls_recv(conn->tls, conn->fd, buffer + *have, wanted - *have);

        if (n > 0) {
            *have += (size_t)n;
        } else if (n == 0 || (errno != EAGAIN && errno != EWOULDBLOCK && errno != EINTR)) {
            return TURN_BROKEN;
        } else if (errno != EINTR && (gfs_clock_mono() > until || others_wait(conn->server) ||
                                      poll(&poll_fd, 1, patience(conn->server)) == 0)) {
            return TURN_WAIT;
        }
    }
    return TURN_DONE;
}

static int get_file(struct gfsi_worker_response *r, struct gfs_err *err)
{
    const struct gfsi_worker_subject *s = &r->subject;

    return r->written != NULL
               ? 0
               : gfsi_worker_written_get(gfsi_worker_store_written(r->conn->server->store),
                                         &s->write, s->create, &r->written, err);
}

/* Stores the chunk whose last byte has just come. */
static int store_chunk(struct gfsi_worker_response *r, const char *bytes, size_t len,
                       struct gfs_err *err)
{
    struct gfsi_worker_subject *s = &r->subject;
    const uint64_t at = s->target.length - r->body_left - len;

    if (gfs_crc32c(0, bytes, len) != le32toh(s->checksums.crcs[at / CHUNK])) {
        gfs_warn("worker", "a client's bytes were damaged on their way", "inode=%" PRIu64,
                 s->write.inode_id);
        return gfs_err_set(err, GFS_EUNAVAIL, "the bytes were damaged on their way to the worker");
    }

    int rc = get_file(r, err);

    rc = rc < 0 ? rc
                : gfsi_worker_written_write(r->written, &s->write, s->target.offset + at, bytes,
                                            len, err);
    gfs_metric_add(r->conn->server->m_written, rc == 0 ? (int64_t)len : 0);
    return rc;
}

/* The connection goes back to the loop in the middle of a chunk. */
static int keep_chunk(struct gfsi_worker_response *r, const char *bytes, size_t len,
                      struct gfs_err *err)
{
    if (r->chunk == NULL && len > 0) {
        r->chunk = malloc(len + r->body_left < CHUNK ? len + r->body_left : CHUNK);
        if (r->chunk == NULL) {
            return gfs_err_set(err, GFS_EBUSY, "out of memory");
        }
        memcpy(r->chunk, bytes, len);
    }
    r->chunk_len = len;
    return 0;
}

/* Bytes of a request that has failed are read and dropped: the next frame is behind them. */
static enum turn receive(struct gfsi_worker_response *r, char *buffer)
{
    int64_t until = gfs_clock_mono() + TURN;
    enum turn turn = TURN_DONE;

    while (r->body_left > 0 && turn == TURN_DONE) {
        struct gfs_err err = GFS_ERR_INIT;
        char *bytes = r->chunk != NULL ? r->chunk : buffer;
        const size_t room = CHUNK - r->chunk_len;
        size_t have = 0;

        turn = fill(r->conn, r->body_left < room ? r->body_left : room, bytes + r->chunk_len, until,
                    &have);
        r->body_left -= (uint32_t)have;
        if (r->header.status != 0) {
            continue;
        }
        atomic_fetch_add_explicit(&r->conn->moved, have, memory_order_relaxed);

        const int rc = turn == TURN_DONE ? store_chunk(r, bytes, r->chunk_len + have, &err)
                                         : keep_chunk(r, bytes, r->chunk_len + have, &err);

        if (turn == TURN_DONE) {
            free(GFS_TAKE_PTR(r->chunk));
            r->chunk_len = 0;
        }
        if (rc < 0) {
            gfsi_worker_response_fail(r, rc, gfs_err_text(&err, rc));
        }
    }
    return turn;
}

static int carry_out(struct gfsi_worker_response *r, struct gfs_err *err)
{
    const struct gfs_write_ticket *ticket = &r->subject.write;
    int rc = r->header.type == GFS_DATA_SNAPSHOT
                 ? gfsi_worker_written_snapshot(gfsi_worker_store_written(r->conn->server->store),
                                                ticket, &r->subject.former, &r->written, err)
                 : get_file(r, err);

    if (rc < 0) {
        return rc;
    }
    switch (r->header.type) {
    case GFS_DATA_SYNC: return gfsi_worker_written_sync(r->written, ticket, err);
    case GFS_DATA_TRUNCATE:
        return gfsi_worker_written_truncate(r->written, ticket, r->subject.target.offset, err);
    case GFS_DATA_CLOSE: return gfsi_worker_written_end(r->written, ticket, err);
    case GFS_DATA_STAT:
        if (r->subject.target.offset == GFS_DATA_SUSPECT) {
            gfsi_worker_written_suspect(r->written);
        }
        return 0;
    default: return 0;
    }
}

/* Completes the answer of a request whose body has come. */
static void finish(struct gfsi_worker_response *r)
{
    struct gfsi_worker_written_state state;
    struct gfs_err err = GFS_ERR_INIT;
    int rc = r->header.status != 0 ? 0 : carry_out(r, &err);

    if (r->header.status != 0) {
        return;
    }
    rc = rc == 0 ? gfsi_worker_written_stat(r->written, &state, &err) : rc;
    if (rc == 0 && r->header.type == GFS_DATA_STAT) {
        rc = gfsi_worker_written_check_pages(r->written, &state, &err);
    }
    if (rc < 0) {
        gfsi_worker_response_fail(r, rc, gfs_err_text(&err, rc));
        return;
    }

    const bool unsynced = state.in_memory && r->header.type == GFS_DATA_SYNC;
    const struct gfs_data_written body = {
        .length = htole64(state.length),
        .session = htole64(state.session),
        .crc = htole32(state.crc),
        .flags =
            htole32((state.ended ? GFS_DATA_ENDED : 0) | (state.in_doubt ? GFS_DATA_REBOOTED : 0) |
                    (unsynced ? GFS_DATA_IN_MEMORY : 0)),
    };

    memcpy(r->head + sizeof(r->header), &body, sizeof(body));
    r->header.body_len = sizeof(body);
}

/* Carries out conn->change as far as its bytes are here. */
static enum turn take_turn(struct gfsi_worker_conn *conn, char *buffer)
{
    struct gfsi_worker_response *r = conn->change;
    uint32_t before = gfs_log_set_request(r->header.request);
    enum turn turn = receive(r, buffer);

    if (turn == TURN_DONE) {
        finish(r);
    } else if (turn == TURN_BROKEN) {
        gfsi_worker_response_fail(r, GFS_EUNAVAIL, ""); /* nobody gets it */
    }
    gfs_log_set_request(before);
    if (turn != TURN_WAIT) {
        pthread_mutex_lock(&conn->mutex);
        conn->change = NULL;
        pthread_mutex_unlock(&conn->mutex);
        gfsi_worker_response_send(r); /* before the next request: answers stay in order */
    }
    return turn;
}

/* To the loop, which sees when there is more to read. */
static void give_back(struct gfsi_worker_conn *conn)
{
    struct gfsi_worker_response *unsent = NULL;

    pthread_mutex_lock(&conn->mutex);
    conn->receiving = false;
    conn->received = gfs_clock_mono();
    if (conn->dead) {
        unsent = conn->change; /* the loop left it to us */
        conn->change = NULL;
    }
    gfsi_worker_conn_interest(conn);
    pthread_mutex_unlock(&conn->mutex);
    if (unsent != NULL) {
        gfsi_worker_response_ready(unsent);
    }
}

/* Takes the next request, which may come in a moment. As gfsi_worker_conn_parse. */
static int take_next(struct gfsi_worker_conn *conn)
{
    int rc = gfsi_worker_conn_parse(conn);

    while (rc == 0 && conn->in_len < GFSI_FRAME_MAX) {
        struct pollfd poll_fd = {.fd = conn->fd, .events = POLLIN};
        int ms = patience(conn->server);
        ssize_t n = gfs_tls_has_input(conn->tls) || (ms == LINGER_MS && poll(&poll_fd, 1, ms) > 0)
                        ? gfs_tls_recv(conn->tls, conn->fd, conn->in + conn->in_len,
                                       GFSI_FRAME_MAX - conn->in_len)
                        : 0;

        if (n <= 0) {
            break; /* also when the client has gone: the loop sees that */
        }
        conn->in_len += (size_t)n;
        rc = gfsi_worker_conn_parse(conn);
    }
    return rc;
}

/* What is behind the request is taken at once, unless others wait: a small file comes as three of them. */
static void serve(void *arg)
{
    struct gfsi_worker_conn *conn = arg;
    char buffer[CHUNK];

    count(conn->server, -1, 1);

    enum turn turn = take_turn(conn, buffer);
    int rc = turn == TURN_DONE ? take_next(conn) : 0;

    while (rc == GFSI_PARSED_CHANGE && !others_wait(conn->server)) {
        turn = take_turn(conn, buffer);
        rc = turn == TURN_DONE ? take_next(conn) : 0;
    }
    count(conn->server, 0, -1);
    if (rc < 0) {
        gfs_metric_add(conn->server->m_broken, 1);
    }
    if (rc < 0 || turn == TURN_BROKEN) {
        shutdown(conn->fd, SHUT_RDWR); /* the loop sees that and removes the connection */
    }
    if (rc != GFSI_PARSED_CHANGE || gfsi_worker_conn_receive(conn) < 0) {
        give_back(conn);
    }
    gfsi_worker_conn_unref(conn);
}

int gfsi_worker_conn_receive(struct gfsi_worker_conn *conn)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&conn->mutex);

    conn->receiving = true;
    gfsi_worker_conn_interest(conn);
    count(conn->server, 1, 0);

    const int rc = gfsi_worker_conn_submit(conn, conn->server->receivers, serve);

    if (rc < 0) {
        count(conn->server, -1, 0);
        conn->receiving = false;
    }
    return rc;
}
