/* The first bytes of a connection say what its caller speaks: TLS, frames in plain text, or the HTTP/2 of GooseFS's own clients.
 * A caller that is not served is told why. */
#include <endian.h>
#include <netdb.h>
#include <string.h>
#include <sys/socket.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/log.h>
#include <gfs/base/protocol_level.h>
#include <gfs/ticket/challenge.h>

#include "server/server_priv.h"

#define WARN_EVERY_NS (10 * GFS_NS_PER_S)

int gfsi_worker_conn_greet(struct gfsi_worker_conn *conn)
{
    const struct gfsi_worker_server *server = conn->server;
    char first[4] = "";

    if (conn->known || conn->local) {
        return 0;
    }
    conn->known = true;
    (void)!recv(conn->fd, first, sizeof(first), MSG_PEEK);

    if (first[0] == GFS_TLS_FIRST_BYTE && server->tls != NULL) {
        conn->tls = gfs_tls_accept(server->tls);
        return conn->tls != NULL ? 0 : GFS_ENOMEM;
    }
    if (memcmp(first, "PRI ", sizeof(first)) == 0 && server->adopt != NULL) {
        gfsi_worker_conn_give_away(conn);
        return 1;
    }
    return 0;
}

void gfsi_worker_conn_log_refusal(const struct gfsi_worker_conn *conn, const char *reason)
{
    const int64_t now = gfs_clock_mono();
    struct sockaddr_storage address;
    socklen_t len = sizeof(address);
    char host[NI_MAXHOST] = "unknown";

    if (now < conn->server->quiet_until) {
        return;
    }
    conn->server->quiet_until = now + WARN_EVERY_NS;
    if (!conn->local && getpeername(conn->fd, (struct sockaddr *)&address, &len) == 0) {
        getnameinfo((struct sockaddr *)&address, len, host, sizeof(host), NULL, 0, NI_NUMERICHOST);
    }
    gfs_warn("worker", "data connection refused", "caller=%s reason=%s",
             conn->local ? "local" : host, GFS_Q(reason));
}

/* With an answer outstanding, another thread may be sending. */
static bool is_idle(struct gfsi_worker_conn *conn)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&conn->mutex);

    return conn->outstanding == 0;
}

/* The header has the same layout at every level, and the answer keeps the caller's magic. With UNAVAIL a client tries other
 * workers and then again, so its readers wait until the client or the worker is replaced. */
static int refuse(struct gfsi_worker_conn *conn, struct gfs_data_header header, const char *reason)
{
    struct iovec parts[2] = {{.iov_base = &header, .iov_len = sizeof(header)},
                             {.iov_base = (char *)(uintptr_t)reason, .iov_len = strlen(reason)}};

    gfsi_worker_conn_log_refusal(conn, reason);
    header.status = (int16_t)htole16((uint16_t)GFS_EUNAVAIL);
    header.body_len = htole32((uint32_t)parts[1].iov_len);
    header.checksum = 0;
    if (is_idle(conn)) {
        gfs_tls_sendmsg(conn->tls, conn->fd, &(struct msghdr){.msg_iov = parts, .msg_iovlen = 2},
                        0);
    }
    return GFS_EPROTO;
}

int gfsi_worker_conn_admit(struct gfsi_worker_conn *conn, const struct gfs_data_header *header)
{
    const int level = gfs_challenge_level_of(le32toh(header->magic));
    char reason[128];

    if (level < 0) {
        gfsi_worker_conn_log_refusal(conn, "the caller speaks another protocol");
        return GFS_EPROTO;
    }
    if (level != GFS_PROTOCOL_LEVEL) {
        snprintf(reason, sizeof(reason),
                 "the worker has protocol level %d, and the caller level %d: upgrade the %s",
                 GFS_PROTOCOL_LEVEL, level, level < GFS_PROTOCOL_LEVEL ? "caller" : "worker");
        return refuse(conn, *header, reason);
    }
    if (conn->server->tls != NULL && conn->tls == NULL && !conn->local) {
        return refuse(conn, *header,
                      "the worker requires TLS, and the caller has no certificates "
                      "(goosefs.security.tls.dir)");
    }
    return 0;
}
