#include "fetch/peer_client.h"

#include <endian.h>
#include <errno.h>
#include <netdb.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/log.h>

#define STEP (256u << 10) /* bytes that are told of at a time */

static int broken(struct gfs_err *err, const struct gfsi_worker_peer *peer, const char *what)
{
    return gfs_err_set(err, GFS_EUNAVAIL, "worker %s: %s", peer->address, what);
}

/* ---- bytes ---------------------------------------------------------------------------------- */

static int send_all(const struct gfsi_worker_peer *peer, const void *data, size_t len,
                    struct gfs_err *err)
{
    const char *p = data;

    while (len > 0) {
        ssize_t n = send(peer->fd, p, len, MSG_NOSIGNAL);

        if (n <= 0 && errno != EINTR) {
            return broken(err, peer, "it takes no request");
        }
        p += n > 0 ? n : 0;
        len -= n > 0 ? (size_t)n : 0;
    }
    return 0;
}

static int receive_all(const struct gfsi_worker_peer *peer, void *data, size_t len,
                       struct gfs_err *err)
{
    char *p = data;

    while (len > 0) {
        if (peer->until != 0 && gfs_clock_mono() > peer->until) {
            return broken(err, peer, "it is too slow");
        }

        ssize_t n = recv(peer->fd, p, len, 0);

        if (n == 0 || (n < 0 && errno != EINTR)) {
            return broken(err, peer, "it does not answer");
        }
        p += n > 0 ? n : 0;
        len -= n > 0 ? (size_t)n : 0;
    }
    return 0;
}

/* ---- requests ------------------------------------------------------------------------------- */

/* Sends a request. The answer's body has exactly `size` bytes, which come next; or it is an error with its text. */
static int ask(const struct gfsi_worker_peer *peer, uint16_t type, uint16_t flags, uint64_t offset,
               uint32_t length, uint32_t size, struct gfs_err *err)
{
    char frame[sizeof(struct gfs_data_header) + sizeof(struct gfs_data_target) +
               GFS_DATA_TICKET_MAX];
    char text[GFS_ERR_TEXT_MAX] = "";
    struct gfs_data_target target = {.offset = htole64(offset),
                                     .length = htole32(length),
                                     .ticket_len = htole16((uint16_t)peer->ticket_len),
                                     .flags = htole16(flags)};
    struct gfs_data_header header = {
        .magic = htole32(GFS_DATA_MAGIC),
        .type = htole16(type),
        .request = htole32(gfs_log_request()),
        .body_len = htole32((uint32_t)(sizeof(target) + peer->ticket_len)),
    };

    memcpy(frame, &header, sizeof(header));
    memcpy(frame + sizeof(header), &target, sizeof(target));
    memcpy(frame + sizeof(header) + sizeof(target), peer->ticket, peer->ticket_len);

    int rc = send_all(peer, frame, sizeof(header) + sizeof(target) + peer->ticket_len, err);

    rc = rc == 0 ? receive_all(peer, &header, sizeof(header), err) : rc;
    if (rc < 0) {
        return rc;
    }

    uint32_t len = le32toh(header.body_len);
    int status = (int16_t)le16toh((uint16_t)header.status);

    if (le32toh(header.magic) != GFS_DATA_MAGIC || le16toh(header.type) != type || status > 0 ||
        (status == 0 ? len != size : len >= sizeof(text))) {
        return broken(err, peer, "its answer breaks the protocol");
    }
    rc = status < 0 ? receive_all(peer, text, len, err) : 0;
    return rc == 0 && status < 0 ? gfs_err_set(err, status, "worker %s: %s", peer->address, text)
                                 : rc;
}

static int call(const struct gfsi_worker_peer *peer, uint16_t type, uint64_t offset,
                uint32_t length, void *out, uint32_t size, struct gfs_err *err)
{
    int rc = ask(peer, type, 0, offset, length, size, err);

    return rc < 0 ? rc : receive_all(peer, out, size, err);
}

int gfsi_worker_peer_stat(struct gfsi_worker_peer *peer, struct gfs_data_written *out,
                          struct gfs_err *err)
{
    struct gfs_data_written wire;
    int rc = call(peer, GFS_DATA_STAT, 0, 0, &wire, sizeof(wire), err);

    if (rc == 0) {
        *out = (struct gfs_data_written){.length = le64toh(wire.length),
                                         .session = le64toh(wire.session),
                                         .flags = le32toh(wire.flags)};
    }
    return rc;
}

int gfsi_worker_peer_read(struct gfsi_worker_peer *peer, uint64_t offset, void *buffer,
                          uint32_t len, struct gfs_err *err)
{
    return call(peer, GFS_DATA_READ, offset, len, buffer, len, err);
}

int gfsi_worker_peer_fetch(const struct gfsi_worker_peer *peer, const struct gfs_ufs_range *range,
                           void *buffer, struct gfs_err *err)
{
    uint32_t length = (uint32_t)range->length;
    int rc = range->length > GFS_DATA_READ_MAX
                 ? gfs_err_set(err, GFS_ERANGE, "a read is at most 4 MiB")
                 : ask(peer, GFS_DATA_READ, GFS_DATA_HERE, range->offset, length, length, err);

    for (uint32_t at = 0; rc == 0 && at < length;) {
        uint32_t step = length - at < STEP ? length - at : STEP;

        rc = receive_all(peer, (char *)buffer + at, step, err);
        at += step;
        if (rc == 0 && range->arrived != NULL) {
            range->arrived(range->arg, range->version, at);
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

/* What a stranger sends would be kept here as the file's. */
static int check(const struct gfsi_worker_peer *peer, struct gfs_err *err)
{
    struct gfs_proof proof;
    struct {
        struct gfs_data_header header;
        struct gfs_data_challenge challenge;
    } __attribute__((packed)) ping = {
        .header = {.magic = htole32(GFS_DATA_MAGIC),
                   .type = htole16(GFS_DATA_PING),
                   .body_len = htole32(sizeof(ping.challenge))},
    };
    struct {
        struct gfs_data_header header;
        uint8_t proof[GFS_DATA_PROOF_SIZE];
    } __attribute__((packed)) pong;

    if (peer->worker == 0) {
        return 0;
    }
    if (gfsi_worker_tickets_proof(peer->tickets, &proof) < 0 ||
        getrandom(ping.challenge.nonce, sizeof(ping.challenge.nonce), 0) !=
            (ssize_t)sizeof(ping.challenge.nonce)) {
        return broken(err, peer, "it cannot be asked for a proof yet");
    }
    ping.challenge.key = htole64(proof.key);
    memcpy(ping.challenge.salt, proof.salt, sizeof(proof.salt));

    int rc = send_all(peer, &ping, sizeof(ping), err);

    rc = rc == 0 ? receive_all(peer, &pong.header, sizeof(pong.header), err) : rc;
    if (rc < 0) {
        return rc;
    }
    if (pong.header.magic != ping.header.magic || pong.header.status != 0 ||
        pong.header.body_len != htole32(sizeof(pong.proof)) ||
        receive_all(peer, pong.proof, sizeof(pong.proof), NULL) < 0 ||
        !gfs_proof_is_right(&proof, ping.challenge.nonce, peer->worker, pong.proof)) {
        return broken(err, peer, "it does not prove that it is this worker");
    }
    return 0;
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
    for (const struct addrinfo *ai = list; ai != NULL && peer->fd < 0; ai = ai->ai_next) {
        peer->fd = connect_to(peer, ai);
    }
    freeaddrinfo(list);

    int rc = peer->fd >= 0 ? check(peer, err) : broken(err, peer, "cannot connect");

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
}
