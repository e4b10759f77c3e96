#include <gfs/base/listen.h>

#include <errno.h>
#include <netdb.h>
#include <stdbool.h>
#include <string.h>
#include <sys/socket.h>

#include <gfs/base/auto.h>
#include <gfs/base/hosts.h>

/* Rewrites the IPv6 wildcard on a kernel without IPv6. */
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

int gfs_listen_tcp(const char *address, int backlog, struct sockaddr_in6 *bound,
                   struct gfs_err *err)
{
    char host[GFS_HOST_NAME_MAX + 1];
    uint16_t port = 0;
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICHOST};
    struct addrinfo *info = NULL;
    socklen_t len = 0;
    int on = 1;

    if (gfs_hostport_split(address, host, sizeof(host), &port) < 0) {
        return gfs_err_set(err, GFS_EINVAL, "'%s' is not of the form ADDRESS:PORT", address);
    }
    if (getaddrinfo(host, NULL, &hints, &info) != 0) {
        return gfs_err_set(err, GFS_EINVAL, "'%s' is not an IP address", host);
    }

    memcpy(bound, info->ai_addr, info->ai_addrlen);
    bound->sin6_port = htons(port);
    len = info->ai_addrlen;
    freeaddrinfo(info);

    int fd gfs_auto_fd = open_tcp(bound, &len);

    if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)) < 0 ||
        bind(fd, (struct sockaddr *)bound, len) < 0 || listen(fd, backlog) < 0 ||
        getsockname(fd, (struct sockaddr *)bound, &len) < 0) {
        return errno == EADDRINUSE ? gfs_err_set(err, GFS_EBUSY, "address %s is in use", address)
                                   : gfs_err_set_errno(err, errno, "cannot listen on %s", address);
    }
    return GFS_TAKE_FD(fd);
}
