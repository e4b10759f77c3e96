/* One request to several workers at the same time: what one has room for is sent while others are still busy.
 * Bytes go from the caller's buffer to the sockets. */
#include "write/writer_priv.h"

#include <errno.h>
#include <poll.h>
#include <string.h>
#include <sys/socket.h>

#include <gfs/base/assert.h>
#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/crc32c.h>

#define POLL_MS     200
#define POLLED_MAX  65536 /* bytes of a request whose answer is polled for */
#define SHORT_MS    25
#define SILENCE_NS  (2 * GFS_NS_PER_S) /* before a ping, and until its answer; at most try_ns */
#define SHORT_TICKS 6 /* of SHORT_MS: the same, when another worker has the change already */
#define SHORT_PING  (250 * GFS_NS_PER_MS)
#define SYNC_NS     (60 * GFS_NS_PER_S) /* a disk may have much to write */
#define PATIENCE    6                   /* times try_ns, for all else */

struct exchange {
    const struct gfsi_write_request *request;
    size_t n_pieces;
    const struct gfs_data_checksums *checksums; /* of each piece of a WRITE; else NULL */
    int64_t deadline;
    bool waited;     /* nothing came from any worker */
    bool one_has_it; /* a worker that has all bytes: the others are not waited for that long */
};

static int64_t earlier(int64_t a, int64_t b)
{
    return a < b ? a : b;
}

static size_t piece_length(const struct exchange *x, size_t piece)
{
    const size_t left = x->request->length - piece * GFSI_PIECE;
    return x->request->type != GFS_DATA_WRITE ? 0 : left < GFSI_PIECE ? left : GFSI_PIECE;
}

static struct gfs_data_checksums checksums_of(const struct exchange *x, size_t piece)
{
    const char *data = (const char *)x->request->data + piece * GFSI_PIECE;
    const size_t len = piece_length(x, piece);
    struct gfs_data_checksums checksums = {};
    for (size_t at = 0; at < len; at += GFS_DATA_CHUNK) {
        checksums.crcs[at / GFS_DATA_CHUNK] =
            gfs_crc32c(0, data + at, len - at < GFS_DATA_CHUNK ? len - at : GFS_DATA_CHUNK);
    }
    return checksums;
}

static int make_heads(const struct exchange *x, struct gfsi_write_lane *lane)
{
    const struct gfsi_write_request *r = x->request;
    const bool makes = r->type == GFS_DATA_WRITE || r->type == GFS_DATA_TRUNCATE;
    const struct gfsi_client_ask ask = {.client = r->client,
                                        .ticket = lane->ticket,
                                        .former = r->former,
                                        .type = r->type,
                                        .flags = lane->create && makes ? GFS_DATA_CREATE : 0};
    gfs_buf_init(&lane->heads,
                 GFSI_PIECES_MAX * (sizeof(struct gfs_data_header) + GFS_DATA_BODY_MAX) +
                     GFSI_CLOSES_MAX);
    if (r->closes != NULL) {
        gfs_buf_append(&lane->heads, gfs_buf_str(r->closes), r->closes->len);
    }
    for (size_t i = 0; i < x->n_pieces; i++) {
        const struct gfsi_client_chunk chunk = {.offset = r->offset + i * GFSI_PIECE,
                                                .length = (uint32_t)piece_length(x, i)};
        gfsi_client_request_put(&lane->heads, &ask, (uint32_t)i + 1, &chunk);
        if (x->checksums != NULL) {
            gfs_buf_append(&lane->heads, &x->checksums[i], sizeof(x->checksums[i]));
        }
    }
    lane->head_len = lane->heads.len / x->n_pieces;
    return lane->heads.error;
}

static void end(struct gfsi_write_lane *lane, int rc)
{
    lane->rc = rc;
    lane->unanswered |= lane->piece + (lane->sent > 0 ? 1 : 0) > lane->answered;
    if (rc < 0 && lane->conn != NULL && lane->conn->broken == 0) {
        lane->conn->broken = rc; /* answers may still come */
    }
    if (lane->conn != NULL) {
        gfsi_client_conn_give(lane->worker, GFS_TAKE_PTR(lane->conn));
    }
}

/* By a worker that has restarted, say. A frame that is sent there would need a fence, and so the masters. */
static bool was_closed(const struct gfsi_client_conn *conn)
{
    struct pollfd input = {.fd = conn->fd, .events = POLLRDHUP};

    return poll(&input, 1, 0) > 0;
}

static void begin(const struct exchange *x, struct gfsi_write_lane *lane)
{
    lane->piece = lane->sent = lane->answered = 0;
    lane->due = false;
    for (;;) {
        lane->rc = gfsi_client_conn_take(x->request->client, lane->worker,
                                         x->request->length <= POLLED_MAX ? GFSI_CONN_SMALL_WRITE
                                                                          : GFSI_CONN_WRITE,
                                         x->deadline, &lane->conn, &lane->reused, &lane->err);
        if (lane->rc < 0 || !lane->reused || !was_closed(lane->conn)) {
            break;
        }
        end(lane, GFS_EUNAVAIL);
    }
    lane->heard = gfs_clock_mono();
    lane->ticks = 0;
}

/* Connections are taken in the order of the workers' ids, and never while others are held from before. Else writers whose pools
 * are exhausted would wait for each other. False: no lane was due. */
static bool begin_due(const struct exchange *x, struct gfsi_write_lane *lanes, size_t n)
{
    for (bool any = false;; any = true) {
        struct gfsi_write_lane *first = NULL;

        for (size_t i = 0; i < n; i++) {
            if (lanes[i].due && (first == NULL || lanes[i].worker->id < first->worker->id)) {
                first = &lanes[i];
            }
        }
        if (first == NULL) {
            return any;
        }
        begin(x, first);
    }
}

/* What the socket takes. */
static int send_some(const struct exchange *x, struct gfsi_write_lane *lane)
{
    const char *heads = lane->heads.data;
    while (lane->piece < x->n_pieces) {
        const size_t body = piece_length(x, lane->piece);
        const size_t head = lane->sent < lane->head_len ? lane->head_len - lane->sent : 0;
        const size_t done = lane->sent < lane->head_len ? 0 : lane->sent - lane->head_len;
        struct iovec iov[2] = {
            {.iov_base = (char *)(uintptr_t)heads + (lane->piece + 1) * lane->head_len - head,
             .iov_len = head},
            {.iov_len = body - done},
        };
        if (body > 0) {
            iov[1].iov_base = (char *)(uintptr_t)x->request->data + lane->piece * GFSI_PIECE + done;
        }
        const struct msghdr msg = {.msg_iov = iov, .msg_iovlen = 2};
        const ssize_t n = gfs_tls_sendmsg(lane->conn->tls, lane->conn->fd, &msg, 0);
        if (n < 0 && errno == EINTR) {
            continue;
        }
        if (n < 0) {
            return errno == EAGAIN
                       ? 0
                       : gfs_err_set(&lane->err, GFS_EUNAVAIL, "the connection is lost: %s",
                                     gfs_tls_strerror(lane->conn->tls, errno));
        }
        lane->heard = gfs_clock_mono();
        lane->ticks = 0;
        lane->sent += (size_t)n;
        if (lane->sent == lane->head_len + body) {
            lane->piece++;
            lane->sent = 0;
        }
    }
    return 0;
}

/* One answer, which has begun to arrive. They come in order. */
static int take_answer(const struct exchange *x, struct gfsi_write_lane *lane)
{
    struct gfs_client *client = x->request->client;
    const int64_t deadline = earlier(x->deadline, gfs_clock_mono() + client->try_ns);
    struct gfs_data_header header;
    int rc =
        gfsi_client_conn_recv(client, lane->conn, &header, sizeof(header), deadline, &lane->err);
    if (rc < 0) {
        return rc;
    }
    if (header.magic != GFS_DATA_MAGIC || header.type != x->request->type ||
        header.id != lane->answered + 1 || header.status > 0 ||
        (header.status == 0 && header.body_len != sizeof(lane->written))) {
        return gfsi_client_request_invalid(lane->conn, &lane->err);
    }
    if (header.status < 0) {
        lane->answered++;
        rc = gfsi_client_request_failure(client, lane->conn, &header, deadline, &lane->err);
        return rc < 0 ? rc : GFS_EPROTO;
    }
    rc = gfsi_client_conn_recv(client, lane->conn, &lane->written, sizeof(lane->written), deadline,
                               &lane->err);
    lane->answered += rc == 0 ? 1 : 0;
    lane->heard = gfs_clock_mono();
    lane->ticks = 0;
    return rc;
}

/* Nothing is sent before. */
static int take_proof(const struct exchange *x, struct gfsi_write_lane *lane)
{
    struct gfs_client *client = x->request->client;
    const int64_t deadline = earlier(x->deadline, gfs_clock_mono() + client->try_ns);
    lane->heard = gfs_clock_mono();
    lane->ticks = 0;
    return gfsi_client_conn_prove(client, lane->worker, lane->conn, deadline, &lane->err);
}

/* A worker may wait for its disk: it is given up when it does not even answer a ping. Short silence is counted in
 * waits and not in time: where this process waits long for a processor, the worker may, too. */
static int check_silence(const struct exchange *x, struct gfsi_write_lane *lane, int64_t limit)
{
    struct gfs_client *client = x->request->client;
    const int64_t silence = earlier(SILENCE_NS, client->try_ns);
    const int64_t now = gfs_clock_mono();
    if (now >= limit) {
        return gfs_err_set(&lane->err, GFS_ETIMEOUT, "the worker did not answer in time");
    }
    lane->ticks += x->one_has_it && x->waited ? 1 : 0;
    if (now - lane->heard < silence && lane->ticks < SHORT_TICKS) {
        return 0;
    }
    lane->heard = now;
    lane->ticks = 0;
    const int64_t patience = x->one_has_it ? earlier(SHORT_PING, silence) : silence;
    const int rc = gfsi_client_worker_ping(client, lane->worker, earlier(limit, now + patience));
    return rc < 0 ? gfs_err_set(&lane->err, rc == GFS_ECANCELLED ? rc : GFS_ETIMEOUT,
                                "the worker answers nothing, not even a ping")
                  : 0;
}

static void serve(struct exchange *x, struct gfsi_write_lane *lane, short events, int64_t limit)
{
    int rc = 0;
    if ((events & (POLLIN | POLLHUP | POLLERR)) != 0) {
        rc = lane->conn->unproven ? take_proof(x, lane) : take_answer(x, lane);
    }
    while (rc == 0 && !lane->conn->unproven && lane->answered < x->n_pieces &&
           gfs_tls_has_input(lane->conn->tls)) {
        rc = take_answer(x, lane);
    }
    if (rc == 0 && (events & POLLOUT) != 0) {
        rc = send_some(x, lane);
    }
    rc = rc == 0 && events == 0 ? check_silence(x, lane, limit) : rc;
    const bool stale = rc == GFS_EUNAVAIL && lane->reused;
    if (rc < 0 || lane->answered == x->n_pieces) {
        end(lane, rc);
        x->one_has_it = x->one_has_it || (rc == 0 && lane->complete);
    }
    if (stale) {
        /* The connection was idle, and closed by a worker that has restarted: nothing is said about the
         * one that is there now. Each request may be carried out twice. */
        gfsi_client_conn_drop_idle(lane->worker);
        lane->due = true;
    }
}

/* A socket usually takes a small request whole, and the answer comes sooner than a sleeping thread wakes up. */
static void send_at_once(struct exchange *x, struct gfsi_write_lane *lanes, size_t n, int64_t limit)
{
    struct gfsi_write_lane *last = NULL;

    for (size_t i = 0; i < n; i++) {
        if (lanes[i].conn != NULL && !lanes[i].conn->unproven) {
            serve(x, &lanes[i], POLLOUT, limit);
            last = lanes[i].conn != NULL && lanes[i].piece == x->n_pieces ? &lanes[i] : last;
        }
    }
    if (last != NULL && x->request->type != GFS_DATA_SYNC && x->request->length <= POLLED_MAX &&
        gfs_spin_for_input(&x->request->client->spin, last->conn->fd)) {
        serve(x, last, POLLIN, limit);
    }
}

/* Until all lanes have ended. */
static void run(struct exchange *x, struct gfsi_write_lane *lanes, size_t n)
{
    const int64_t patience =
        x->request->type == GFS_DATA_SYNC ? SYNC_NS : PATIENCE * x->request->client->try_ns;
    const int64_t limit = earlier(x->deadline, gfs_clock_mono() + patience);
    send_at_once(x, lanes, n, limit);
    for (;;) {
        struct pollfd fds[GFSI_COPIES_MAX];
        size_t running = 0;
        for (size_t i = 0; i < n; i++) {
            const bool sending =
                lanes[i].conn != NULL && !lanes[i].conn->unproven && lanes[i].piece < x->n_pieces;
            fds[i] = (struct pollfd){.fd = lanes[i].conn != NULL ? lanes[i].conn->fd : -1,
                                     .events = (short)(POLLIN | (sending ? POLLOUT : 0))};
            running += lanes[i].conn != NULL ? 1 : 0;
        }
        if (running == 0) {
            return;
        }
        const int ready = poll(fds, n, x->one_has_it ? SHORT_MS : POLL_MS);
        if (ready < 0) {
            continue; /* a signal */
        }
        x->waited = ready == 0;
        const bool closed = gfsi_client_closed(x->request->client);
        for (size_t i = 0; i < n; i++) {
            if (lanes[i].conn != NULL && closed) {
                end(&lanes[i], gfs_err_set(&lanes[i].err, GFS_ECANCELLED, "the client is closed"));
            } else if (lanes[i].conn != NULL) {
                serve(x, &lanes[i], fds[i].revents, limit);
            }
        }
    }
}

void gfsi_write_exchange(const struct gfsi_write_request *request, struct gfsi_write_lane *lanes,
                         size_t n, int64_t deadline)
{
    struct exchange x = {.request = request, .n_pieces = 1, .deadline = deadline};
    struct gfs_data_checksums checksums[GFSI_PIECES_MAX];
    if (request->type == GFS_DATA_WRITE) {
        x.n_pieces = (request->length + GFSI_PIECE - 1) / GFSI_PIECE;
        GFS_ASSERT(x.n_pieces <= GFSI_PIECES_MAX);
        for (size_t i = 0; i < x.n_pieces; i++) {
            checksums[i] = checksums_of(&x, i);
        }
        x.checksums = checksums;
    }
    for (size_t i = 0; i < n; i++) {
        lanes[i].err = (struct gfs_err)GFS_ERR_INIT;
        lanes[i].conn = NULL;
        lanes[i].unanswered = lanes[i].due = false;
        if (lanes[i].skip) {
            lanes[i].rc = 0;
            x.one_has_it = x.one_has_it || lanes[i].complete;
        } else if (make_heads(&x, &lanes[i]) < 0) {
            lanes[i].rc = gfs_err_set(&lanes[i].err, GFS_ENOMEM, "out of memory");
        } else if (lanes[i].worker == NULL) {
            lanes[i].rc = gfs_err_set(&lanes[i].err, GFS_EUNAVAIL, "it is away");
        } else {
            lanes[i].due = true;
        }
    }
    while (begin_due(&x, lanes, n)) {
        run(&x, lanes, n);
    }
    for (size_t i = 0; i < n; i++) {
        gfs_buf_fini(&lanes[i].heads);
    }
}
