/* The data server's listening sockets. */
#include <errno.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/hosts.h>
#include <gfs/base/log.h>
#include <gfs/base/str.h>

#include "holder.h"
#include "server_priv.h"

#define BACKLOG    512
#define UNSENT     (128u << 20) /* bytes that wait in the kernel for clients to take them */
#define UNSENT_MIN (128u << 10) /* ... of one connection */

static int listen_on(int fd, const struct sockaddr *addr, socklen_t len, const char *name,
                     struct gfs_err *err)
{
    if (bind(fd, addr, len) < 0 || listen(fd, BACKLOG) < 0) {
        if (errno == EADDRINUSE) {
            char holder[GFSI_HOLDER_MAX] = "another process";

            if (addr->sa_family != AF_UNIX) {
                gfsi_worker_find_holder(addr, holder);
            }
            return gfs_err_set(err, GFS_EBUSY, "address %s is in use by %s", name, holder);
        }
        return gfs_err_set_errno(err, errno, "cannot listen on %s", name);
    }
    return 0;
}

/* "::" is every address: of both families whatever net.ipv6.bindv6only says, and of IPv4 on a kernel without IPv6. */
static int open_tcp(struct sockaddr_in6 *address, socklen_t *len)
{
    const int type = SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC;
    bool any = address->sin6_family == AF_INET6 && IN6_IS_ADDR_UNSPECIFIED(&address->sin6_addr);
    int fd = socket(address->sin6_family, type, 0);
    int off = 0;

    if (any && fd < 0 && errno == EAFNOSUPPORT) {
        const struct sockaddr_in v4 = {.sin_family = AF_INET, .sin_port = address->sin6_port};

        memcpy(address, &v4, sizeof(v4));
        *len = sizeof(v4);
        return socket(AF_INET, type, 0);
    }
    if (any && fd >= 0) {
        setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof(off));
    }
    return fd;
}

int gfsi_worker_server_listen_tcp(struct gfsi_worker_server *server, const char *address,
                                  struct gfs_err *err)
{
    char host[GFS_HOST_NAME_MAX + 1];
    uint16_t port = 0;
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICHOST};
    struct addrinfo *info = NULL;
    struct sockaddr_in6 bound = {.sin6_port = 0};
    socklen_t len = 0;
    int on = 1;

    if (gfs_hostport_split(address, host, sizeof(host), &port) < 0) {
        return gfs_err_set(err, GFS_EINVAL, "'%s' is not host:port", address);
    }
    if (getaddrinfo(host, NULL, &hints, &info) != 0) {
        return gfs_err_set(err, GFS_EINVAL, "'%s' is not an IP address", host);
    }

    /* The port is in the same place in both families. */
    memcpy(&bound, info->ai_addr, info->ai_addrlen);
    bound.sin6_port = htons(port);
    len = info->ai_addrlen;
    freeaddrinfo(info);
    server->tcp = open_tcp(&bound, &len);
    setsockopt(server->tcp, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));

    int rc = listen_on(server->tcp, (struct sockaddr *)&bound, len, address, err);

    if (rc < 0) {
        return rc;
    }
    getsockname(server->tcp, (struct sockaddr *)&bound, &len);
    server->port = ntohs(bound.sin6_port);
    return 0;
}

/* Without this the connections of a machine that lost its power would stay for ever: the idle ones are
 * asked for a sign of life, and bytes that nobody acknowledges end the others.
 *
 * Of what a slow client does not take, the kernel keeps up to 4 MiB for each connection. When it has no memory
 * left for that, all connections of the machine stand still. So the more there are, the less each gets. */
void gfsi_worker_server_tune_tcp(const struct gfsi_worker_server *server, int fd)
{
    int on = 1;
    int dead_s = (int)(server->dead_ns / GFS_NS_PER_S);
    int idle_s = dead_s / 2 > 0 ? dead_s / 2 : 1;
    int interval_s = dead_s / 6 > 0 ? dead_s / 6 : 1;
    int count = 3;
    unsigned dead_ms = (unsigned)(server->dead_ns / GFS_NS_PER_MS);
    unsigned share = UNSENT / (server->n_conns + 1);
    unsigned unsent = share > UNSENT_MIN ? share : UNSENT_MIN;

    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
    setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof(on));
    setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &idle_s, sizeof(idle_s));
    setsockopt(fd, IPPROTO_TCP, TCP_KEEPINTVL, &interval_s, sizeof(interval_s));
    setsockopt(fd, IPPROTO_TCP, TCP_KEEPCNT, &count, sizeof(count));
    setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &dead_ms, sizeof(dead_ms));
    setsockopt(fd, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &unsent, sizeof(unsent));
}

/* A socket file on which no process listens is left over from a crash. */
int gfsi_worker_server_listen_local(struct gfsi_worker_server *server, const char *path,
                                    uint32_t group, struct gfs_err *err)
{
    struct sockaddr_un addr = {.sun_family = AF_UNIX};
    struct stat st;

    if (path[0] == '\0') {
        return 0;
    }
    if (gfs_str_copy(addr.sun_path, sizeof(addr.sun_path), path) < 0 ||
        gfs_str_copy(server->local_socket, sizeof(server->local_socket), path) < 0) {
        return gfs_err_set(err, GFS_ENAMETOOLONG, "socket path '%s' is longer than %zu bytes", path,
                           sizeof(addr.sun_path) - 1);
    }

    if (lstat(path, &st) == 0) {
        int probe gfs_auto_fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

        if (!S_ISSOCK(st.st_mode)) {
            return gfs_err_set(err, GFS_EEXIST, "%s is there and is not a socket", path);
        }
        if (connect(probe, (const struct sockaddr *)&addr, sizeof(addr)) == 0) {
            return gfs_err_set(err, GFS_EBUSY, "socket %s is in use by another process", path);
        }
        unlink(path);
    }

    int fd gfs_auto_fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    int rc = listen_on(fd, (const struct sockaddr *)&addr, sizeof(addr), path, err);

    if (rc < 0) {
        return rc;
    }
    chmod(path, 0660); /* a user that may connect may read every cached file */
    if (group != 0 && lchown(path, (uid_t)-1, group) != 0) {
        gfs_info("worker", "clients of other users use TCP: the socket's group cannot be changed",
                 "socket=%s group=%u errno=%d", GFS_Q(path), group, errno);
    }
    server->unix_fd = GFS_TAKE_FD(fd);
    return 0;
}
