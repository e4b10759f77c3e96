#include <gfs/base/peer.h>

#include <netinet/in.h>
#include <string.h>
#include <sys/socket.h>

bool gfs_peer_of(int fd, struct gfs_peer *out)
{
    struct sockaddr_storage address;
    socklen_t len = sizeof(address);
    struct gfs_peer peer = {{0}};

    if (getpeername(fd, (struct sockaddr *)&address, &len) != 0) {
        return false;
    }
    if (address.ss_family == AF_INET6) {
        const struct in6_addr *v6 = &((const struct sockaddr_in6 *)&address)->sin6_addr;

        memcpy(peer.bytes, v6, sizeof(*v6));
    } else if (address.ss_family == AF_INET) {
        memcpy(peer.bytes, &((const struct sockaddr_in *)&address)->sin_addr, 4);
    } else {
        return false;
    }

    *out = peer;
    return true;
}

bool gfs_peer_is_local(int fd)
{
    struct sockaddr_storage address;
    socklen_t len = sizeof(address);
    const struct in6_addr *v6 = &((const struct sockaddr_in6 *)&address)->sin6_addr;
    uint32_t v4 = 0;

    if (getpeername(fd, (struct sockaddr *)&address, &len) != 0) {
        return false;
    }
    if (address.ss_family == AF_INET) {
        v4 = ((const struct sockaddr_in *)&address)->sin_addr.s_addr;
    } else if (address.ss_family != AF_INET6) {
        return false;
    } else if (!IN6_IS_ADDR_V4MAPPED(v6)) {
        return IN6_IS_ADDR_LOOPBACK(v6);
    } else {
        memcpy(&v4, &v6->s6_addr[12], sizeof(v4));
    }

    return ntohl(v4) >> 24 == IN_LOOPBACKNET;
}
