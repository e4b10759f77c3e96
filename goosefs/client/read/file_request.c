/* The client's half of the data protocol: frames out, answers in. */
#include "read/file_priv.h"
#include "read/here.h"

#include <endian.h>
#include <string.h>

#include <gfs/base/auto.h>
#include <gfs/base/buf.h>
#include <gfs/base/clock.h>
#include <gfs/base/crc32c.h>
#include <gfs/base/log.h>

#define TEXT_MAX   16384
#define SILENCE_NS (2 * GFS_NS_PER_S) /* before a ping, and until its answer; at most try_ns */

/* Little endian on the wire; every machine this runs on is, so the structures go out as they are.
 */
_Static_assert(__BYTE_ORDER == __LITTLE_ENDIAN, "data_proto.h is little endian");

void gfsi_client_request_put(struct gfs_buf *out, const struct gfsi_client_ask *ask, uint32_t id,
                             const struct gfsi_client_chunk *chunk)
{
    const struct gfsi_client_ticket *ticket = chunk->ticket != NULL ? chunk->ticket : ask->ticket;
    const struct gfs_data_header header = {
        .magic = GFS_DATA_MAGIC,
        .type = (uint16_t)ask->type,
        .id = id,
        .request = gfs_log_request(),
        .body_len = (uint32_t)(sizeof(struct gfs_data_target) + ticket->len) +
                    (ask->former != NULL ? ask->former->len : 0) +
                    (ask->type == GFS_DATA_WRITE
                         ? (uint32_t)sizeof(struct gfs_data_checksums) + chunk->length
                         : 0),
    };
    const struct gfs_data_target target = {
        .offset = chunk->offset,
        .length = chunk->length,
        .ticket_len = ticket->len,
        .flags = (uint16_t)(ask->flags | chunk->flags | (chunk->by_file ? GFS_DATA_BY_FILE : 0)),
    };
    gfs_buf_append(out, &header, sizeof(header));
    gfs_buf_append(out, &target, sizeof(target));
    gfs_buf_append(out, ticket->data, ticket->len);
    if (ask->former != NULL) {
        gfs_buf_append(out, ask->former->data, ask->former->len);
    }
}

/* Sends the requests; ids are first_id + index. */
static int send_requests(const struct gfsi_client_ask *ask, struct gfsi_client_conn *conn,
                         const struct gfsi_client_chunk *chunks, size_t n, uint32_t first_id,
                         int64_t deadline, struct gfs_err *err)
{
    struct gfs_buf out gfs_auto_buf;
    gfs_buf_init(&out, GFSI_CHUNKS_MAX * (sizeof(struct gfs_data_header) + GFS_DATA_BODY_MAX));
    for (size_t i = 0; i < n; i++) {
        if (!chunks[i].done) {
            gfsi_client_request_put(&out, ask, first_id + (uint32_t)i, &chunks[i]);
        }
    }
    if (out.error < 0) {
        return gfs_err_set(err, out.error, "out of memory");
    }
    return gfsi_client_conn_send(ask->client, conn, out.data, out.len, deadline, err);
}

int gfsi_client_request_invalid(struct gfsi_client_conn *conn, struct gfs_err *err)
{
    conn->broken = GFS_EPROTO;
    return gfs_err_set(err, GFS_EPROTO, "the worker's answer breaks the data protocol");
}

int gfsi_client_request_failure(struct gfs_client *client, struct gfsi_client_conn *conn,
                                const struct gfs_data_header *header, int64_t deadline,
                                struct gfs_err *err)
{
    char text[TEXT_MAX + 1];
    if (header->body_len > TEXT_MAX) {
        return gfsi_client_request_invalid(conn, err);
    }
    const int rc = gfsi_client_conn_recv(client, conn, text, header->body_len, deadline, err);
    if (rc < 0) {
        return rc;
    }
    text[header->body_len] = '\0';
    /* Here CANCELLED means that the client is closed, so no worker may cause that code. */
    const int code = header->status == GFS_ECANCELLED ? GFS_EUNAVAIL
                     : header->status >= GFS_ERR_LAST ? header->status
                                                      : GFS_EPROTO;
    return gfs_err_set(err, code, "%s", text[0] != '\0' ? text : gfs_err_string(code));
}

static int64_t earlier(int64_t a, int64_t b)
{
    return a < b ? a : b;
}

/* Waits for the next header as long as the worker is alive. *out_fd: what came with it, or -1. */
static int wait_header(struct gfs_client *client, struct gfsi_client_worker *worker,
                       struct gfsi_client_conn *conn, struct gfs_data_header *header, int *out_fd,
                       int64_t deadline, struct gfs_err *err)
{
    const int64_t silence = earlier(SILENCE_NS, client->try_ns);
    const bool came = gfs_tls_has_input(conn->tls) || gfs_spin_for_input(&client->spin, conn->fd);
    for (;;) {
        int rc = came ? 0
                      : gfsi_client_conn_readable(
                            client, conn, earlier(deadline, gfs_clock_mono() + silence), err);
        if (rc == 0) {
            return conn->here ? gfsi_client_here_header(client, conn, header, out_fd, deadline, err)
                              : gfsi_client_conn_recv(client, conn, header, sizeof(*header),
                                                      deadline, err);
        }
        if (rc != GFS_ETIMEOUT || gfs_clock_mono() >= deadline) {
            return rc;
        }
        rc = gfsi_client_worker_ping(client, worker, earlier(deadline, gfs_clock_mono() + silence));
        if (rc < 0) {
            return gfs_err_set(err, rc == GFS_ECANCELLED ? rc : GFS_ETIMEOUT,
                               "the worker answers nothing, not even a ping");
        }
    }
}

/* The worker's disk may be at fault, a write in progress, or the network. */
static int check_bytes(struct gfsi_client_chunk *chunk, uint32_t checksum, struct gfs_err *err)
{
    if (gfs_crc32c(0, chunk->buf, chunk->length) == checksum) {
        return 0;
    }
    chunk->asks_again = (chunk->flags & GFS_DATA_VERIFY) == 0;
    chunk->flags |= GFS_DATA_VERIFY;
    return gfs_err_set(err, GFS_EABORTED, "the worker's bytes do not match their checksum");
}

static int read_answer(struct gfs_client *client, struct gfsi_client_worker *worker,
                       struct gfsi_client_conn *conn, enum gfs_data_type type,
                       struct gfsi_client_chunk *chunks, size_t n, uint32_t first_id,
                       int64_t deadline, struct gfs_err *err)
{
    struct gfs_data_header header;
    int fd gfs_auto_fd = -1;
    int rc = wait_header(client, worker, conn, &header, &fd, deadline, err);
    if (rc < 0) {
        conn->broken = rc;
        return rc;
    }
    struct gfsi_client_chunk *chunk =
        header.id - first_id < n ? &chunks[header.id - first_id] : NULL;
    const uint32_t length = chunk != NULL && chunk->buf != NULL ? chunk->length : 0;
    const uint32_t expected = fd >= 0 ? sizeof(struct gfs_data_place) : length;
    if (header.magic != GFS_DATA_MAGIC || header.type != type || chunk == NULL || chunk->done ||
        header.status > 0 || (header.status == 0 && header.body_len != expected) ||
        (fd >= 0 && (length == 0 || header.status != 0))) {
        return gfsi_client_request_invalid(conn, err);
    }
    if (header.status < 0) {
        return gfsi_client_request_failure(client, conn, &header, deadline, err);
    }
    rc = fd >= 0 ? gfsi_client_here_read(client, conn, fd, chunk->buf, length, deadline, err)
                 : gfsi_client_conn_recv(client, conn, chunk->buf, length, deadline, err);
    rc = rc == 0 && type == GFS_DATA_READ ? check_bytes(chunk, header.checksum, err) : rc;
    chunk->done = rc == 0;
    return rc;
}

/* One exchange on one connection. */
static int exchange(const struct gfsi_client_ask *ask, struct gfsi_client_worker *worker,
                    struct gfsi_client_conn *conn, struct gfsi_client_chunk *chunks, size_t n,
                    int64_t patience, int64_t deadline, struct gfs_err *err)
{
    const uint32_t first_id = conn->next_id;
    conn->next_id += (uint32_t)n;
    size_t outstanding = 0;
    for (size_t i = 0; i < n; i++) {
        outstanding += chunks[i].done ? 0 : 1;
    }
    int64_t limit = earlier(deadline, gfs_clock_mono() + patience);
    int worst = send_requests(ask, conn, chunks, n, first_id, limit, err);
    if (worst < 0) {
        return worst;
    }

    for (; outstanding > 0 && conn->broken == 0; outstanding--) {
        struct gfs_err one = GFS_ERR_INIT;
        limit = earlier(deadline, gfs_clock_mono() + patience);
        const int rc =
            read_answer(ask->client, worker, conn, ask->type, chunks, n, first_id, limit, &one);
        /* A permanent error tells the caller more than a temporary one. */
        if (rc < 0 && (worst == 0 || (gfs_err_retryable(worst) && !gfs_err_retryable(rc)))) {
            worst = gfs_err_set(err, rc, "%s", one.text);
        }
    }
    return worst;
}

static bool any_asks_again(const struct gfsi_client_chunk *chunks, size_t n)
{
    bool any = false;
    for (size_t i = 0; i < n; i++) {
        any = any || chunks[i].asks_again;
    }
    return any;
}

int gfsi_client_request(const struct gfsi_client_ask *ask, struct gfsi_client_worker *worker,
                        struct gfsi_client_chunk *chunks, size_t n, int64_t patience,
                        int64_t deadline, struct gfs_err *err)
{
    for (bool by_file = ask->type == GFS_DATA_READ;;) {
        struct gfsi_client_conn *conn = NULL;
        bool reused = false;
        int rc = gfsi_client_conn_take(ask->client, worker, GFSI_CONN_READ, deadline, &conn,
                                       &reused, err);
        if (rc < 0) {
            return rc;
        }
        const bool takes_files = by_file && conn->here;
        for (size_t i = 0; i < n; i++) {
            chunks[i].by_file = takes_files;
            chunks[i].asks_again = false;
        }
        rc = exchange(ask, worker, conn, chunks, n, patience, deadline, err);
        const int broken = conn->broken;
        gfsi_client_conn_give(worker, conn);

        /* A connection that idled may have been closed by a worker that restarted meanwhile: that
         * says nothing about the worker that is there now. */
        if (broken == GFS_EUNAVAIL && reused) {
            gfsi_client_conn_drop_idle(worker);
            continue;
        }
        /* A worker drops a bad sector from its cache only when it has met the error itself. */
        if (rc == GFS_EIO && takes_files) {
            by_file = false;
            continue;
        }
        if (broken != 0 || !any_asks_again(chunks, n)) {
            return rc;
        }
    }
}
