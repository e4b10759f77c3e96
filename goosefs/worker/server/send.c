/* Answers. A sender takes a connection from the queue, sends as much of its first answer as the
 * socket takes, and puts the connection back while there is more. So connections take turns, and before that
 * clients do: who has hundreds of connections does not make the others wait. */
#include <endian.h>
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sendfile.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include <gfs/base/clock.h>
#include <gfs/base/crc32c.h>
#include <gfs/base/fds.h>
#include <gfs/base/log.h>

#include "server/server_priv.h"

#define BY_FILE_MIN  65536  /* bytes: fewer are sent as quickly as a descriptor */
#define NOW_MAX      131072 /* bytes of a small file that the loop's thread sends */
#define NOW_PART_MAX 32768  /* ... of a large one: senders need no copy for more */

enum sent { SENT_ALL, SENT_SOME, SENT_BROKEN };

static void response_free(struct gfsi_worker_response *r)
{
    struct gfsi_worker_conn *conn = r->conn;
    struct gfsi_worker_server *server = conn->server;

    gfsi_worker_read_free(r->read);
    gfsi_worker_written_unref(r->written);
    if (r->fd >= 0) {
        close(r->fd);
    }
    free(r->copy);
    free(r->chunk);
    free(r);
    pthread_mutex_lock(&conn->mutex);
    conn->outstanding--;
    if (conn->paused && !conn->dead && conn->outstanding < GFS_DATA_PIPELINE_MAX / 2) {
        pthread_mutex_lock(&server->mutex);
        conn->paused = server->draining;
        pthread_mutex_unlock(&server->mutex);
        conn->kick = !conn->paused;
        gfsi_worker_conn_interest(conn);
    }
    pthread_mutex_unlock(&conn->mutex);
    gfsi_worker_conn_unref(conn);

    /* The last access to the server, which may be freed when nothing is outstanding. */
    pthread_mutex_lock(&server->mutex);
    server->outstanding--;
    if (server->outstanding == 0) {
        pthread_cond_broadcast(&server->idle);
    }
    pthread_mutex_unlock(&server->mutex);
}

void gfsi_worker_responses_free(struct gfsi_worker_responses *responses)
{
    struct gfsi_worker_response *r = NULL;

    while ((r = STAILQ_FIRST(responses)) != NULL) {
        STAILQ_REMOVE_HEAD(responses, next);
        response_free(r);
    }
}

/* Under the connection's mutex. True: nobody sends, so the caller has to see to it. */
static bool add_ready(struct gfsi_worker_conn *conn, struct gfsi_worker_response *r)
{
    bool idle = !conn->sending && !conn->want_write;

    if (STAILQ_EMPTY(&conn->ready)) {
        conn->progress = r->ready_at;
    }
    STAILQ_INSERT_TAIL(&conn->ready, r, next);
    conn->sending = conn->sending || idle;
    return idle;
}

void gfsi_worker_response_ready(struct gfsi_worker_response *r)
{
    struct gfsi_worker_conn *conn = r->conn;

    r->ready_at = gfs_clock_mono();
    pthread_mutex_lock(&conn->mutex);
    if (conn->dead) {
        pthread_mutex_unlock(&conn->mutex);
        response_free(r);
        return;
    }
    if (add_ready(conn, r)) {
        gfsi_worker_conn_enqueue(conn);
    }
    pthread_mutex_unlock(&conn->mutex);
}

void gfsi_worker_response_fail(struct gfsi_worker_response *r, int code, const char *text)
{
    size_t len = strlen(text);

    /* Only a stop cancels requests. A client takes CANCELLED for its own close, and would ask no other worker. */
    r->header.status = (int16_t)(code == GFS_ECANCELLED ? GFS_EUNAVAIL : code);
    r->header.body_len = (uint32_t)len;
    r->header.checksum = 0;
    memcpy(r->head + sizeof(r->header), text, len);
    r->n_pieces = 0;
}

/* The answer has the bytes of r->copy. */
static int take_copy(struct gfsi_worker_response *r)
{
    const size_t len = r->subject.target.length;

    r->pieces[0] = (struct gfsi_worker_piece){.fd = -1, .data = r->copy, .len = len};
    r->header.checksum = gfs_crc32c(0, r->copy, len);
    return 1;
}

/* A written file may change until sendfile(2) has sent it, which to the client would look like damage again. */
static int copy_written(struct gfsi_worker_response *r, struct gfs_err *err)
{
    const struct gfsi_worker_target *target = &r->subject.target;

    r->copy = malloc(target->length);
    if (r->copy == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }

    const int rc =
        r->written == NULL ? gfsi_worker_read_copy(r->read, r->copy, err)
        : r->subject.salvages
            ? gfsi_worker_written_read_raw(r->written, target->offset, r->copy, target->length, err)
            : gfsi_worker_written_read(r->written, target->offset, r->copy, target->length, err);

    return rc < 0 ? rc : take_copy(r);
}

/* A closed file has as many bytes as its ticket says. A worker that lacks some has lost them, or never got them. That says
 * nothing about the other workers of the file, so it is no error of the request. */
static int find_written(struct gfsi_worker_response *r, struct gfs_err *err)
{
    const struct gfsi_worker_target *target = &r->subject.target;
    const struct gfs_write_ticket *ticket = &r->subject.write;
    const uint64_t length = ticket->length_max;
    uint32_t checksum = 0;

    gfsi_worker_written_seal(r->written, ticket);

    int rc = gfsi_worker_written_piece(r->written, target->offset, target->length, r->pieces, err);

    if (rc == GFS_ENODATA || (rc == 0 && (r->subject.verifies || r->subject.salvages))) {
        return copy_written(r, err);
    }
    if (rc == GFS_ERANGE && ticket->session == 0 && length != INT64_MAX && target->length > 0 &&
        target->offset < length && target->length <= length - target->offset) {
        rc = gfs_err_set(err, GFS_ESTALE, "this worker lacks bytes of file %" PRIu64,
                         ticket->file_id);
    }
    rc = rc < 0 ? rc
                : gfsi_worker_written_checksum(r->written, target->offset, target->length,
                                               &checksum, err);
    r->header.checksum = checksum;
    return rc < 0 ? rc : 1;
}

static int find_cached(struct gfsi_worker_response *r, struct gfs_err *err)
{
    const int n = gfsi_worker_read_pieces(r->read, r->pieces, err);
    uint32_t checksum = 0;

    if (n < 0 || (r->subject.verifies && gfsi_worker_read_may_change(r->read))) {
        return n < 0 ? n : copy_written(r, err);
    }

    const int rc = gfsi_worker_read_checksum(r->read, r->subject.verifies, &checksum, err);

    r->header.checksum = checksum;
    return rc < 0 ? rc : n;
}

/* A file that is too short is sent, and so dropped. A client that got its descriptor would ask for it again and again. */
static bool is_in_file(const struct gfsi_worker_piece *piece)
{
    struct stat st;

    return fstat(piece->fd, &st) == 0 && (uint64_t)st.st_size >= piece->offset + piece->len;
}

static void prepare_read(struct gfsi_worker_response *r)
{
    struct gfs_err err = GFS_ERR_INIT;
    const int rc = r->copy != NULL      ? take_copy(r)
                   : r->written != NULL ? find_written(r, &err)
                                        : find_cached(r, &err);

    if (rc < 0) {
        gfsi_worker_response_fail(r, rc, gfs_err_text(&err, rc));
        return;
    }
    r->n_pieces = rc;
    if (r->subject.by_file && rc == 1 && r->written == NULL && r->pieces[0].fd >= 0 &&
        r->pieces[0].len >= BY_FILE_MIN && is_in_file(&r->pieces[0]) &&
        gfsi_worker_read_hand_out(r->read, &r->fd) == 0) {
        const struct gfs_data_place place = {.offset = htole64(r->pieces[0].offset)};

        gfs_metric_add(r->conn->server->m_bytes, (int64_t)r->pieces[0].len);
        atomic_fetch_add_explicit(&r->conn->moved, r->pieces[0].len, memory_order_relaxed);
        memcpy(r->head + sizeof(r->header), &place, sizeof(place));
        r->header.body_len = sizeof(place);
        r->n_pieces = 0;
    }
    for (int i = 0; i < r->n_pieces; i++) {
        r->header.body_len += (uint32_t)r->pieces[i].len;
    }
}

static void prepare_open(struct gfsi_worker_response *r)
{
    struct gfs_err err = GFS_ERR_INIT;
    struct gfs_data_opened opened;
    int rc = gfsi_worker_store_open_extent(r->conn->server->store, &r->subject.target, &r->fd,
                                           &opened, &err);

    if (rc < 0) {
        gfsi_worker_response_fail(r, rc, gfs_err_text(&err, rc));
        return;
    }
    opened.extent_offset = htole64(opened.extent_offset);
    opened.extent_length = htole64(opened.extent_length);
    memcpy(r->head + sizeof(r->header), &opened, sizeof(opened));
    r->header.body_len = sizeof(opened);
}

/* Clients and peers probe with these requests, and go another way after such an answer. */
static bool is_ordinary(const struct gfsi_worker_response *r)
{
    const uint16_t type = r->header.type;

    switch (r->header.status) {
    case GFS_EFBIG: return true; /* the errno of a write or truncate */
    case GFS_ERANGE: return type == GFS_DATA_READ && r->subject.is_written; /* it was cut */
    case GFS_EUNKNOWN: return r->subject.no_doubt;
    case GFS_EUNSUPPORTED: return type == GFS_DATA_OPEN;
    case GFS_EUNAVAIL: return type == GFS_DATA_PING; /* the first key has yet to come */
    case GFS_EPRECONDITION:                          /* not cached */
        return type == GFS_DATA_OPEN || (type == GFS_DATA_READ && !r->subject.is_written);
    case GFS_ESTALE: /* nothing was written yet, or there is nothing to inherit */
        return type == GFS_DATA_STAT || r->subject.create;
    default: return false;
    }
}

/* Completes header and body. Here a disk may be touched. */
static void prepare(struct gfsi_worker_response *r)
{
    if (r->header.status == 0 && r->header.type == GFS_DATA_READ) {
        prepare_read(r);
    } else if (r->header.status == 0 && r->header.type == GFS_DATA_OPEN) {
        prepare_open(r);
    } else if (r->header.status == 0 && r->header.type == GFS_DATA_SOURCES) {
        gfsi_worker_response_sources(r);
    }
    if (r->header.status != 0 && !is_ordinary(r)) {
        gfs_metric_add(r->conn->server->m_errors, 1);
    }
    if (r->header.type == GFS_DATA_PING && r->conn->local) {
        r->header.worker = (uint32_t)r->conn->server->worker_id;
    }
    r->head_len = sizeof(r->header) + (r->n_pieces > 0 ? 0 : r->header.body_len);

    struct gfs_data_header wire = {
        .magic = htole32(r->header.magic),
        .type = htole16(r->header.type),
        .status = (int16_t)htole16((uint16_t)r->header.status),
        .id = htole32(r->header.id),
        .request = htole32(r->header.request),
        .body_len = htole32(r->header.body_len),
        .checksum = htole32(r->header.checksum),
    };

    memcpy(r->head, &wire, sizeof(wire));
}

static void note_sent(struct gfsi_worker_response *r, size_t n)
{
    r->piece_sent += n;
    gfs_metric_add(r->conn->server->m_bytes, (int64_t)n);
    if (r->piece_sent == r->pieces[r->piece].len) {
        r->piece++;
        r->piece_sent = 0;
    }
}

/* The descriptor travels with the first byte, and so does what is in memory. */
static ssize_t send_head(struct gfsi_worker_response *r)
{
    size_t head = r->head_len - r->head_sent;
    struct iovec iov[2] = {{.iov_base = r->head + r->head_sent, .iov_len = head}};
    struct msghdr msg = {.msg_iov = iov, .msg_iovlen = 1};
    union gfs_fds_space space;

    if (r->n_pieces > 0 && r->pieces[0].fd < 0) {
        iov[1] = (struct iovec){.iov_base = (char *)(uintptr_t)r->pieces[0].data,
                                .iov_len = r->pieces[0].len};
        msg.msg_iovlen = 2;
    }
    gfs_fds_attach(&msg, &space, &r->fd, r->fd >= 0 && r->head_sent == 0 ? 1 : 0);

    ssize_t n = gfs_tls_sendmsg(r->conn->tls, r->conn->fd, &msg,
                                r->n_pieces >= (int)msg.msg_iovlen ? MSG_MORE : 0);

    if (n > 0) {
        r->head_sent += (size_t)n < head ? (size_t)n : head;
    }
    if (n > (ssize_t)head) {
        note_sent(r, (size_t)n - head);
    }
    return n;
}

/* As sendfile(2). */
static ssize_t send_file(const struct gfsi_worker_conn *conn, int fd, off_t at, size_t len)
{
    if (conn->tls == NULL) {
        return sendfile(conn->fd, fd, &at, len);
    }

    char bytes[GFS_TLS_BATCH];
    const ssize_t n = pread(fd, bytes, len < sizeof(bytes) ? len : sizeof(bytes), at);

    return n <= 0 ? n : gfs_tls_send(conn->tls, conn->fd, bytes, (size_t)n);
}

/* One system call's worth of the answer: bytes sent, or -1 with errno; 0 when a file ended early.
 */
static ssize_t send_part(struct gfsi_worker_response *r)
{
    if (r->head_sent < r->head_len) {
        return send_head(r);
    }

    const struct gfsi_worker_piece *p = &r->pieces[r->piece];
    size_t left = p->len - r->piece_sent;
    off_t at = (off_t)(p->offset + r->piece_sent);
    ssize_t n = p->fd >= 0 ? send_file(r->conn, p->fd, at, left)
                           : gfs_tls_send(r->conn->tls, r->conn->fd, p->data + r->piece_sent, left);

    if (n > 0) {
        note_sent(r, (size_t)n);
    }
    return n;
}

/* Whether a failure of sendfile is not the socket's or the memory's. 0: the file is too short. */
static bool is_of_file(int error)
{
    return error != ETIMEDOUT && error != EHOSTUNREACH && error != ENETUNREACH &&
           error != ENOBUFS && error != ENOMEM && error != EPROTO;
}

static enum sent send_response(struct gfsi_worker_response *r)
{
    if (r->subject.no_answer) {
        return SENT_ALL;
    }
    if (r->head_len == 0) {
        prepare(r);
    }
    while (r->head_sent < r->head_len || r->piece < r->n_pieces) {
        ssize_t n = send_part(r);

        if (n > 0) {
            r->conn->progress = gfs_clock_mono();
            atomic_fetch_add_explicit(&r->conn->moved, (uint64_t)n, memory_order_relaxed);
            continue;
        }
        if (n < 0 && errno == EINTR) {
            continue;
        }
        if (n < 0 && (errno == EAGAIN || errno == EWOULDBLOCK)) {
            return SENT_SOME;
        }
        if (n == 0 || (errno != EPIPE && errno != ECONNRESET)) {
            const int error = n == 0 ? 0 : errno;

            gfs_warn("worker", "answer cut off", "errno=%d", error);
            if (r->read != NULL && r->head_sent == r->head_len && is_of_file(error)) {
                gfsi_worker_read_broken(r->read);
            }
        }
        return SENT_BROKEN;
    }

    int64_t ns = gfs_clock_mono() - r->started;

    gfs_metric_observe(r->conn->server->m_seconds, ns);
    gfs_debug("worker", "answered", "status=%s bytes=%" PRIu32 " us=%" PRId64,
              r->header.status < 0 ? gfs_err_name(r->header.status) : "ok", r->header.body_len,
              ns / GFS_NS_PER_US);
    return SENT_ALL;
}

/* Decides what happens to a connection after a sender had it. Answers to free go to `done`. */
static void after_send(struct gfsi_worker_conn *conn, enum sent sent,
                       struct gfsi_worker_responses *done)
{
    struct gfsi_worker_response *r = STAILQ_FIRST(&conn->ready);

    conn->sending = false;
    if (conn->dead) {
        STAILQ_CONCAT(done, &conn->ready); /* the loop left them to this thread */
    } else if (sent == SENT_BROKEN) {
        shutdown(conn->fd, SHUT_RDWR); /* the loop sees that and removes the connection */
    } else if (sent == SENT_SOME) {
        conn->want_write = true;
        gfsi_worker_conn_interest(conn);
    } else {
        STAILQ_REMOVE_HEAD(&conn->ready, next);
        STAILQ_INSERT_TAIL(done, r, next);
        if (!STAILQ_EMPTY(&conn->ready)) {
            conn->sending = true;
            gfsi_worker_conn_enqueue(conn);
        }
    }
}

/* Sends as much of the first answer as the socket takes. While conn->sending is set, no other
 * thread touches that answer. */
static void serve(void *arg)
{
    struct gfsi_worker_conn *conn = arg;
    struct gfsi_worker_responses done = STAILQ_HEAD_INITIALIZER(done);
    enum sent sent = SENT_BROKEN;

    pthread_mutex_lock(&conn->mutex);

    struct gfsi_worker_response *r = conn->dead ? NULL : STAILQ_FIRST(&conn->ready);

    pthread_mutex_unlock(&conn->mutex);
    if (r != NULL) {
        uint32_t before = gfs_log_set_request(r->header.request);

        sent = send_response(r);
        gfs_log_set_request(before);
    }
    pthread_mutex_lock(&conn->mutex);
    after_send(conn, sent, &done);
    pthread_mutex_unlock(&conn->mutex);
    gfsi_worker_responses_free(&done);
    gfsi_worker_conn_unref(conn);
}

void gfsi_worker_conn_enqueue(struct gfsi_worker_conn *conn)
{
    conn->sending = gfsi_worker_conn_submit(conn, conn->server->senders, serve) == 0;
}

void gfsi_worker_response_send(struct gfsi_worker_response *r)
{
    struct gfsi_worker_conn *conn = r->conn;

    r->ready_at = gfs_clock_mono();
    pthread_mutex_lock(&conn->mutex);

    bool dead = conn->dead;
    bool ours = !dead && add_ready(conn, r);

    if (ours) {
        pthread_mutex_lock(&conn->server->mutex);
        conn->refs++;
        pthread_mutex_unlock(&conn->server->mutex);
    }
    pthread_mutex_unlock(&conn->mutex);
    if (dead) {
        response_free(r);
    } else if (ours) {
        serve(conn);
    }
}

void gfsi_worker_response_now(struct gfsi_worker_response *r)
{
    uint64_t len = r->subject.target.length;

    if (r->header.type == GFS_DATA_READ && r->read != NULL && r->header.status == 0 &&
        len <= (r->subject.target.file_length <= GFS_DATA_SMALL_FILE ? NOW_MAX : NOW_PART_MAX)) {
        r->copy = malloc(len);
        if (r->copy != NULL && gfsi_worker_read_now(r->read, r->copy)) {
            r->read = gfsi_worker_read_free(r->read); /* a slow client keeps no pack */
            gfsi_worker_response_send(r);
            return;
        }
        free(r->copy);
        r->copy = NULL;
    }
    gfsi_worker_response_ready(r);
}
