// Which IP families a server accepts.
#ifndef GFS_TEST_SUPPORT_IPV6_H
#define GFS_TEST_SUPPORT_IPV6_H

#include "support/net.h"

// On the loopback interface, which has ::1 in an OwnNetwork even where the machine's does not.
inline bool AcceptsIpv4AndIpv6(uint16_t port)
{
    sockaddr_in6 to = {};
    to.sin6_family = AF_INET6;
    to.sin6_port = htons(port);
    to.sin6_addr = in6addr_loopback;

    const int v4 = Connect(port);
    const int v6 = socket(AF_INET6, SOCK_STREAM | SOCK_CLOEXEC, 0);
    const bool both = v4 >= 0 && connect(v6, reinterpret_cast<sockaddr *>(&to), sizeof(to)) == 0;

    close(v4);
    close(v6);
    return both;
}

#endif
