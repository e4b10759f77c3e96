#include "fetch/peer_client.h"

#include <endian.h>
#include <errno.h>
#include <netdb.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/buf.h>
#include <gfs/base/clock.h>
#include <gfs/base/crc32c.h>
#include <gfs/base/log.h>
#include <gfs/ticket/challenge.h>

#define STEP (256u << 10) /* bytes that are told of at a time */

#define PIECES_MAX (GFS_DATA_READ_MAX / STEP)
#define FRAME_MAX  (sizeof(struct gfs_data_header) + GFS_DATA_BODY_MAX)

static int fail(struct gfs_err *err, struct gfsi_worker_peer *peer,
                enum gfsi_worker_peer_fault fault, const char *what)
{
    peer->fault = fault;
    return gfs_err_set(err, GFS_EUNAVAIL, "worker %s: %s", peer->address, what);
}

static int broken(struct gfs_err *err, struct gfsi_worker_peer *peer, const char *what)
{
    return fail(err, peer, GFSI_PEER_GONE, what);
}

/* ---- bytes ---------------------------------------------------------------------------------- */

static int send_all(struct gfsi_worker_peer *peer, const void *data, size_t len,
                    struct gfs_err *err)
{
    const char *p = data;

    while (len > 0) {
        ssize_t n = gfs_tls_send(peer->stream, peer->fd, p, len);

        if (n <= 0 && errno != EINTR) {
            return broken(err, peer, "it takes no request");
        }
        p += n > 0 ? n : 0;
        len -= n > 0 ? (size_t)n : 0;
    }
    return 0;
}

/* *done: bytes that are there, also after a failure. */
static int receive_rest(struct gfsi_worker_peer *peer, void *data, size_t len, size_t *done,
                        struct gfs_err *err)
{
    while (*done < len) {
        if (peer->until != 0 && gfs_clock_mono() > peer->until) {
            return fail(err, peer, GFSI_PEER_SLOW, "it is too slow");
        }

        ssize_t n = gfs_tls_recv(peer->stream, peer->fd, (char *)data + *done, len - *done);

        if (n == 0 || (n < 0 && errno != EINTR)) {
            return fail(err, peer, n < 0 && errno == EAGAIN ? GFSI_PEER_SILENT : GFSI_PEER_GONE,
                        n < 0 && errno == EPROTO ? gfs_tls_strerror(peer->stream, EPROTO)
                                                 : "it does not answer");
        }
        *done += n > 0 ? (size_t)n : 0;
    }
    return 0;
}

static int receive_in_time(void *peer, void *data, size_t len, struct gfs_err *err)
{
    size_t done = 0;

    return receive_rest(peer, data, len, &done, err);
}

/* The same, but a patient peer is waited for while it takes new connections. */
static int receive_all(struct gfsi_worker_peer *peer, void *data, size_t len, struct gfs_err *err)
{
    for (size_t done = 0;;) {
        struct gfs_err why = GFS_ERR_INIT;
        struct gfsi_worker_peer probe = *peer;
        const int rc = receive_rest(peer, data, len, &done, &why);

        if (rc == 0 || peer->fault != GFSI_PEER_SILENT || !peer->patient) {
            return rc == 0 ? 0 : gfs_err_set(err, rc, "%s", why.text);
        }
        peer->fault = GFSI_PEER_WORKS;
        if (peer->cancelled != NULL && atomic_load(peer->cancelled)) {
            return gfs_err_set(err, GFS_ECANCELLED, "worker is stopping");
        }
        probe.until = 0;
        if (gfsi_worker_peer_open(&probe, NULL) < 0) {
            return fail(err, peer, probe.fault, "it answers nothing, not even a ping");
        }
        gfsi_worker_peer_close(&probe);
    }
}

/* ---- requests ------------------------------------------------------------------------------- */

struct request {
    uint16_t type;
    uint16_t flags;
    uint32_t id;
    uint64_t offset;
    uint32_t length;
    uint64_t self; /* of GFS_DATA_SOURCES */
    uint32_t zone; /* the same; 0 is not sent */
};

static void put_request(struct gfs_buf *out, const struct gfsi_worker_peer *peer,
                        const struct request *q)
{
    const struct {
        uint64_t worker;
        uint32_t zone;
    } __attribute__((packed)) self = {htole64(q->self), htole32(q->zone)};
    const size_t tail = q->type != GFS_DATA_SOURCES ? 0
                        : q->zone != 0              ? sizeof(self)
                                                    : sizeof(self.worker);
    const struct gfs_data_target target = {
        .offset = htole64(q->offset),
        .length = htole32(q->length),
        .ticket_len = htole16((uint16_t)peer->ticket_len),
        .flags = htole16(q->flags | (q->type == GFS_DATA_READ ? GFS_DATA_VERIFY : 0))};
    const struct gfs_data_header header = {
        .magic = htole32(GFS_DATA_MAGIC),
        .type = htole16(q->type),
        .id = htole32(q->id),
        .request = htole32(gfs_log_request()),
        .body_len = htole32((uint32_t)(sizeof(target) + peer->ticket_len + tail)),
    };

    gfs_buf_append(out, &header, sizeof(header));
    gfs_buf_append(out, &target, sizeof(target));
    gfs_buf_append(out, peer->ticket, peer->ticket_len);
    gfs_buf_append(out, &self, tail);
}

static int send_requests(struct gfsi_worker_peer *peer, const struct request *requests, size_t n,
                         struct gfs_err *err)
{
    struct gfs_buf frames gfs_auto_buf;

    gfs_buf_init(&frames, n * FRAME_MAX);
    for (size_t i = 0; i < n; i++) {
        put_request(&frames, peer, &requests[i]);
    }
    return frames.error < 0 ? gfs_err_set(err, GFS_ENOMEM, "out of memory")
                            : send_all(peer, frames.data, frames.len, err);
}

struct answer {
    uint32_t id;
    uint32_t len;
    uint32_t checksum;
};

/* The header of the next answer, whose body comes next; or its error with the text. */
static int receive_header(struct gfsi_worker_peer *peer, uint16_t type, struct answer *out,
                          struct gfs_err *err)
{
    char text[GFS_ERR_TEXT_MAX] = "";
    struct gfs_data_header header = {.magic = 0};
    int rc = receive_all(peer, &header, sizeof(header), err);

    if (rc < 0) {
        return rc;
    }

    uint32_t len = le32toh(header.body_len);
    int status = (int16_t)le16toh((uint16_t)header.status);

    if (le32toh(header.magic) != GFS_DATA_MAGIC || le16toh(header.type) != type || status > 0 ||
        status < GFS_ERR_LAST || (status < 0 && len >= sizeof(text))) {
        return broken(err, peer, "its answer breaks the protocol");
    }
    if (status < 0) {
        rc = receive_all(peer, text, len, err);
        return rc < 0 ? rc : gfs_err_set(err, status, "worker %s: %s", peer->address, text);
    }
    *out = (struct answer){le32toh(header.id), len, le32toh(header.checksum)};
    return 0;
}

/* The other worker has verified the bytes of a READ, so a mismatch is the network's. */
static int receive_body(struct gfsi_worker_peer *peer, uint16_t type, const struct answer *answer,
                        void *out, struct gfs_err *err)
{
    const int rc = receive_all(peer, out, answer->len, err);

    if (rc == 0 && type == GFS_DATA_READ && gfs_crc32c(0, out, answer->len) != answer->checksum) {
        peer->damaged = true;
        return broken(err, peer, "its bytes were damaged on their way");
    }
    return rc;
}

/* The answer's body has exactly `size` bytes. */
static int call(struct gfsi_worker_peer *peer, const struct request *q, void *out, uint32_t size,
                struct gfs_err *err)
{
    struct answer answer = {};
    int rc = send_requests(peer, q, 1, err);

    rc = rc == 0 ? receive_header(peer, q->type, &answer, err) : rc;
    if (rc == 0 && answer.len != size) {
        return broken(err, peer, "its answer breaks the protocol");
    }
    return rc < 0 ? rc : receive_body(peer, q->type, &answer, out, err);
}

int gfsi_worker_peer_stat(struct gfsi_worker_peer *peer, struct gfs_data_written *out,
                          struct gfs_err *err)
{
    struct gfs_data_written wire;
    int rc = call(peer, &(struct request){.type = GFS_DATA_STAT}, &wire, sizeof(wire), err);

    if (rc == 0) {
        *out = (struct gfs_data_written){.length = le64toh(wire.length),
                                         .session = le64toh(wire.session),
                                         .flags = le32toh(wire.flags),
                                         .crc = le32toh(wire.crc)};
    }
    return rc;
}

void gfsi_worker_peer_suspect(struct gfsi_worker_peer *peer)
{
    const struct request q = {.type = GFS_DATA_STAT, .offset = GFS_DATA_SUSPECT};
    struct gfs_data_written state;

    (void)call(peer, &q, &state, sizeof(state), NULL);
}

int gfsi_worker_peer_read(struct gfsi_worker_peer *peer, uint64_t offset, void *buffer,
                          uint32_t len, struct gfs_err *err)
{
    const struct request q = {.type = GFS_DATA_READ, .offset = offset, .length = len};

    return call(peer, &q, buffer, len, err);
}

int gfsi_worker_peer_fetch(struct gfsi_worker_peer *peer, const struct gfs_ufs_range *range,
                           void *buffer, struct gfs_err *err)
{
    uint64_t done = 0;

    return gfsi_worker_peer_stream(peer, GFS_DATA_HERE, range, buffer, &done, err);
}

int gfsi_worker_peer_sources(struct gfsi_worker_peer *peer, const struct gfs_ufs_range *range,
                             uint64_t self, uint32_t zone, struct gfs_data_sources *out,
                             struct gfs_err *err)
{
    const struct request q = {.type = GFS_DATA_SOURCES,
                              .offset = range->offset,
                              .length = (uint32_t)range->length,
                              .self = self,
                              .zone = zone};
    struct gfs_data_sources wire = {.crc = 0};
    const int rc = call(peer, &q, &wire, sizeof(wire), err);

    if (rc == 0) {
        *out = (struct gfs_data_sources){.crc = le32toh(wire.crc)};
        for (size_t i = 0; i < GFS_DATA_SOURCES_MAX; i++) {
            out->workers[i] = le64toh(wire.workers[i]);
        }
    }
    return rc;
}

int gfsi_worker_peer_stream(struct gfsi_worker_peer *peer, uint16_t flags,
                            const struct gfs_ufs_range *range, void *buffer, uint64_t *done,
                            struct gfs_err *err)
{
    struct request pieces[PIECES_MAX] = {{.type = 0}};
    bool here[PIECES_MAX] = {false};
    uint32_t n = 0;

    if (range->length > GFS_DATA_READ_MAX) {
        return gfs_err_set(err, GFS_ERANGE, "a read is at most 4 MiB");
    }
    for (uint64_t at = *done; at < range->length; at += STEP, n++) {
        const uint64_t left = range->length - at;

        pieces[n] = (struct request){.type = GFS_DATA_READ,
                                     .flags = flags,
                                     .id = n,
                                     .offset = range->offset + at,
                                     .length = left < STEP ? (uint32_t)left : STEP};
    }

    int rc = send_requests(peer, pieces, n, err);

    for (uint32_t next = 0; rc == 0 && next < n;) {
        struct answer answer = {};

        rc = receive_header(peer, GFS_DATA_READ, &answer, err);

        const uint32_t id = answer.id;

        if (rc == 0 && (id >= n || here[id] || answer.len != pieces[id].length)) {
            rc = broken(err, peer, "its answer breaks the protocol");
        }
        rc = rc == 0 ? receive_body(peer, GFS_DATA_READ, &answer,
                                    (char *)buffer + (pieces[id].offset - range->offset), err)
                     : rc;
        if (rc < 0) {
            break;
        }
        for (here[id] = true; next < n && here[next]; next++) {
            *done += pieces[next].length;
        }
        if (range->arrived != NULL) {
            range->arrived(range->arg, range->version, *done);
        }
    }
    return rc;
}

/* ---- the connection ------------------------------------------------------------------------- */

static int connect_to(const struct gfsi_worker_peer *peer, const struct addrinfo *ai)
{
    int fd gfs_auto_fd = socket(ai->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    struct timeval timeout = {.tv_sec = peer->timeout_ns / GFS_NS_PER_S,
                              .tv_usec = peer->timeout_ns % GFS_NS_PER_S / GFS_NS_PER_US};

    if (fd < 0) {
        return -1;
    }
    setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof(timeout));
    setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof(timeout)); /* also of connect */
    return connect(fd, ai->ai_addr, ai->ai_addrlen) == 0 ? GFS_TAKE_FD(fd) : -1;
}

static int hung_up(struct gfsi_worker_peer *peer, struct gfs_err *err)
{
    struct gfs_err why = GFS_ERR_INIT;

    gfs_challenge_explain_hang_up(peer->tls != NULL, &why);
    return broken(err, peer, why.text);
}

static int start_tls(struct gfsi_worker_peer *peer, struct gfs_err *err)
{
    const int64_t until = gfs_clock_mono() + peer->timeout_ns;

    if (peer->tls != NULL && (peer->stream = gfs_tls_connect(peer->tls, "worker")) == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }
    while (gfs_tls_handshake(peer->stream, peer->fd) < 0) {
        if (errno == ECONNRESET) {
            return hung_up(peer, err);
        }
        if (errno != EINTR && errno != EAGAIN) {
            return broken(err, peer, gfs_tls_strerror(peer->stream, errno));
        }
        if (errno == EAGAIN || gfs_clock_mono() > until) {
            return fail(err, peer, GFSI_PEER_SILENT, "the TLS handshake has timed out");
        }
    }
    return 0;
}

/* What a stranger sends would be kept here as the file's. */
static int check(struct gfsi_worker_peer *peer, struct gfs_err *err)
{
    struct gfs_challenge challenge;
    struct gfs_challenge_answer answer;
    struct gfs_err why = GFS_ERR_INIT;
    uint8_t frame[GFS_CHALLENGE_FRAME_SIZE];

    if (gfsi_worker_tickets_proof(peer->tickets, &challenge.proof) < 0 ||
        gfs_challenge_make(&challenge, frame, NULL) < 0) {
        return broken(err, peer, "it cannot be asked for a proof yet");
    }

    int rc = send_all(peer, frame, sizeof(frame), &why);

    rc = rc < 0 ? rc : gfs_challenge_take_answer(receive_in_time, peer, &answer, &why);
    if (rc == 0) {
        return gfs_challenge_is_answered_by(&challenge, &answer, peer->worker)
                   ? 0
                   : broken(err, peer, "it does not prove that it is this worker");
    }
    if (peer->fault == GFSI_PEER_WORKS) {
        return broken(err, peer, why.text);
    }
    return peer->fault == GFSI_PEER_GONE && peer->tls == NULL
               ? hung_up(peer, err)
               : gfs_err_set(err, rc, "%s", why.text);
}

int gfsi_worker_peer_open(struct gfsi_worker_peer *peer, struct gfs_err *err)
{
    const struct addrinfo hints = {.ai_flags = AI_NUMERICSERV, .ai_socktype = SOCK_STREAM};
    char target[GFS_HOST_NAME_MAX + 64];
    char host[GFS_HOST_NAME_MAX + 1];
    struct addrinfo *list = NULL;
    char service[8];
    uint16_t port = 0;

    peer->fd = -1;
    peer->stream = NULL;
    peer->fault = GFSI_PEER_WORKS;
    if (peer->ticket_len > GFS_DATA_TICKET_MAX ||
        gfs_hosts_target(peer->hosts, peer->address, target, sizeof(target)) < 0 ||
        gfs_hostport_split(target, host, sizeof(host), &port) < 0) {
        return gfs_err_set(err, GFS_EINVAL, "'%.100s' is no host:port, or the ticket is too long",
                           peer->address);
    }
    snprintf(service, sizeof(service), "%u", port);
    if (getaddrinfo(host, service, &hints, &list) != 0) {
        return broken(err, peer, "its name has no address");
    }

    const int64_t began = gfs_clock_mono();

    for (const struct addrinfo *ai = list; ai != NULL && peer->fd < 0; ai = ai->ai_next) {
        peer->fd = connect_to(peer, ai);
    }
    freeaddrinfo(list);

    const bool silent = gfs_clock_mono() - began >= peer->timeout_ns / 2;
    int rc = peer->fd >= 0
                 ? start_tls(peer, err)
                 : fail(err, peer, silent ? GFSI_PEER_SILENT : GFSI_PEER_GONE, "cannot connect");

    rc = rc < 0 ? rc : check(peer, err);
    if (rc < 0) {
        gfsi_worker_peer_close(peer);
    }
    return rc;
}

void gfsi_worker_peer_close(struct gfsi_worker_peer *peer)
{
    if (peer->fd >= 0) {
        close(peer->fd);
    }
    peer->fd = -1;
    peer->stream = gfs_tls_stream_free(peer->stream);
}
