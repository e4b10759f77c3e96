/* Requests: bytes from outside become targets for the store. Everything is checked here once. */
#include <endian.h>
#include <stdlib.h>
#include <string.h>

#include <gfs/base/clock.h>
#include <gfs/base/log.h>

#include "server/server_priv.h"

static void read_done(void *arg, struct gfsi_worker_read *read)
{
    (void)read; /* r->read, set before */
    gfsi_worker_response_ready(arg);
}

static bool is_for_receiver(uint16_t type)
{
    return (type >= GFS_DATA_WRITE && type <= GFS_DATA_STAT) || type == GFS_DATA_SNAPSHOT;
}

/* With a write ticket: 1, as below. What changes the file is for a receiver. */
static int begin_written(struct gfsi_worker_response *r, struct gfs_err *err)
{
    struct gfsi_worker_written *written = gfsi_worker_store_written(r->conn->server->store);
    int rc = 0;

    if (is_for_receiver(r->header.type)) {
        return 1;
    }
    if (r->header.type != GFS_DATA_READ) {
        return gfs_err_set(err, GFS_EUNSUPPORTED, "a written file can be read only");
    }
    rc = gfsi_worker_written_find(written, &r->subject.write, &r->written, err);
    rc = rc < 0 ? rc : gfsi_worker_written_check_boot(r->written, &r->subject.write, err);
    if (rc == 0 && r->subject.no_doubt && gfsi_worker_written_is_in_doubt(r->written)) {
        return gfs_err_set(err, GFS_EUNKNOWN, "a reboot may have lost unsynced bytes of this copy");
    }
    return rc < 0 ? rc : 1;
}

static int begin_ping(struct gfsi_worker_response *r, struct gfs_err *err)
{
    int rc = r->challenged ? gfsi_worker_response_prove(r, err) : 0;

    return rc < 0 ? rc : 1;
}

/* Runs on the loop's thread, so it touches no disk. 1: the answer is ready; 0: it will be. */
static int begin(struct gfsi_worker_response *r, struct gfs_err *err)
{
    struct gfsi_worker_store *store = r->conn->server->store;
    const struct gfsi_worker_target *target = &r->subject.target;
    int rc = 0;

    if ((r->header.type == GFS_DATA_READ || r->header.type == GFS_DATA_SOURCES) &&
        target->length > GFS_DATA_READ_MAX) {
        return gfs_err_set(err, GFS_ERANGE, "a read is at most 4 MiB");
    }
    if (r->subject.is_written) {
        return begin_written(r, err);
    }
    switch (r->header.type) {
    case GFS_DATA_SOURCES:
    case GFS_DATA_READ: return gfsi_worker_store_read(store, target, read_done, r, &r->read, err);
    case GFS_DATA_LOAD: rc = gfsi_worker_store_load(store, target, err); return rc < 0 ? rc : 1;
    case GFS_DATA_OPEN:
        return r->conn->local
                   ? 1
                   : gfs_err_set(err, GFS_EUNSUPPORTED,
                                 "a descriptor can be handed out over a unix socket only");
    case GFS_DATA_PING: return begin_ping(r, err);
    default: return gfs_err_set(err, GFS_EINVAL, "the ticket is not for a written file");
    }
}

/* Lets a receiver go on with the request when it is behind the frame's head. */
static void give_to_receiver(struct gfsi_worker_conn *conn, struct gfsi_worker_response *r)
{
    pthread_mutex_lock(&conn->mutex);
    conn->change = r;
    pthread_mutex_unlock(&conn->mutex);
}

/* `len`: bytes of the body that are here; those of a WRITE follow. */
static int handle(struct gfsi_worker_conn *conn, const struct gfs_data_header *header,
                  const char *body, size_t len)
{
    struct gfsi_worker_server *server = conn->server;
    struct gfs_err err = GFS_ERR_INIT;
    bool ping = header->type == GFS_DATA_PING;

    if (ping && len != 0 && len != sizeof(struct gfs_data_challenge)) {
        return GFS_EPROTO;
    }

    struct gfsi_worker_response *r = calloc(1, sizeof(*r) + len);

    if (r == NULL) {
        return GFS_ENOMEM;
    }

    int rc = 0;

    if (ping) {
        r->challenged = len > 0;
        memcpy(r->ticket, body, len);
    } else {
        rc =
            gfsi_worker_subject_decode(conn, header->type, body, len, &r->subject, r->ticket, &err);
    }

    if (rc == GFS_EPROTO) {
        free(r);
        return rc;
    }
    if (rc < 0) {
        /* Who has no valid ticket can't fill the memory with copies of it either. */
        struct gfsi_worker_response *small = realloc(r, sizeof(*r));

        r = small != NULL ? small : r;
        r->subject = (struct gfsi_worker_subject){.no_answer = r->subject.no_answer};
    }
    r->conn = conn;
    r->subject.target.client = conn->client;
    r->body_left = (uint32_t)(header->body_len - len);
    r->fd = -1;
    r->started = gfs_clock_mono();
    conn->used = r->started;
    r->header = (struct gfs_data_header){.magic = GFS_DATA_MAGIC,
                                         .type = header->type,
                                         .id = header->id,
                                         .request = header->request};
    pthread_mutex_lock(&conn->mutex);
    conn->outstanding++;
    pthread_mutex_lock(&server->mutex);
    conn->refs++;
    server->outstanding++;
    pthread_mutex_unlock(&server->mutex);
    pthread_mutex_unlock(&conn->mutex);
    gfs_metric_add(server->m_requests[header->type], 1);

    uint32_t before = gfs_log_set_request(header->request);

    rc = rc < 0 ? rc : begin(r, &err);
    if (rc < 0) {
        gfsi_worker_response_fail(r, rc, gfs_err_text(&err, rc));
    }
    if (header->body_len > len || (rc > 0 && is_for_receiver(header->type))) {
        give_to_receiver(conn, r);
    } else if (rc != 0) {
        gfsi_worker_response_now(r);
    }
    gfs_log_set_request(before);
    return 0;
}

/* Whether one more request may be taken; else reading pauses until answers are out. */
static bool may_take(struct gfsi_worker_conn *conn)
{
    pthread_mutex_lock(&conn->mutex);
    pthread_mutex_lock(&conn->server->mutex);

    bool draining = conn->server->draining;

    pthread_mutex_unlock(&conn->server->mutex);

    bool may = conn->outstanding < GFS_DATA_PIPELINE_MAX && !draining;

    if (!may && !conn->paused) {
        conn->paused = true;
        gfsi_worker_conn_interest(conn);
    }
    pthread_mutex_unlock(&conn->mutex);
    return may;
}

/* How much of the body must be here: all of it, or of a WRITE what is before its bytes. */
static int head_of(const struct gfs_data_header *header, const char *body, size_t here, size_t *out)
{
    struct gfs_data_target target;

    *out = header->body_len;
    if (header->type != GFS_DATA_WRITE) {
        return header->body_len <= GFS_DATA_BODY_MAX ? 0 : GFS_EPROTO;
    }
    if (here < sizeof(target)) {
        *out = sizeof(target);
        return header->body_len >= sizeof(target) ? 0 : GFS_EPROTO;
    }
    memcpy(&target, body, sizeof(target));

    uint32_t length = le32toh(target.length);

    *out = sizeof(target) + le16toh(target.ticket_len) + sizeof(struct gfs_data_checksums);
    return *out <= GFS_DATA_BODY_MAX && length > 0 && length <= GFS_DATA_WRITE_MAX &&
                   header->body_len == *out + length
               ? 0
               : GFS_EPROTO;
}

/* Takes one frame, if it is here; *taken: its bytes. */
static int take_frame(struct gfsi_worker_conn *conn, const char *data, size_t here, size_t *taken)
{
    struct gfs_data_header header;
    size_t len = 0;

    *taken = 0;
    if (here < sizeof(header)) {
        return 0;
    }
    memcpy(&header, data, sizeof(header));
    if (gfsi_worker_conn_admit(conn, &header) < 0) {
        return GFS_EPROTO;
    }
    header.magic = le32toh(header.magic);
    header.type = le16toh(header.type);
    header.id = le32toh(header.id);
    header.request = le32toh(header.request);
    header.body_len = le32toh(header.body_len);
    data += sizeof(header);
    here -= sizeof(header);
    if (header.magic != GFS_DATA_MAGIC || header.status != 0 || header.checksum != 0 ||
        header.type < GFS_DATA_PING || header.type >= GFS_DATA_TYPES ||
        head_of(&header, data, here, &len) < 0) {
        return GFS_EPROTO;
    }
    if (here < len) {
        return 0;
    }
    if (!may_take(conn)) {
        return 1;
    }
    *taken = sizeof(header) + len;
    return handle(conn, &header, data, len);
}

int gfsi_worker_conn_parse(struct gfsi_worker_conn *conn)
{
    size_t at = 0;
    size_t taken = 1;
    int rc = 0;

    while (rc == 0 && taken > 0 && conn->change == NULL) {
        rc = take_frame(conn, conn->in + at, conn->in_len - at, &taken);
        at += taken;
    }
    if (at > 0) {
        memmove(conn->in, conn->in + at, conn->in_len - at);
        conn->in_len -= at;
    }
    return rc == 0 && conn->change != NULL ? GFSI_PARSED_CHANGE : rc;
}
