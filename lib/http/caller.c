/* Which user has the other end of a TCP connection within this network namespace, by sock_diag(7). */
#include "http_priv.h"

#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <string.h>
#include <sys/socket.h>

#include <gfs/base/auto.h>

union address {
    struct sockaddr any;
    struct sockaddr_in v4;
    struct sockaddr_in6 v6;
};

static void take_address(const union address *address, uint32_t host[4], uint16_t *port)
{
    if (address->any.sa_family == AF_INET) {
        host[0] = address->v4.sin_addr.s_addr;
        *port = address->v4.sin_port;
    } else {
        memcpy(host, &address->v6.sin6_addr, sizeof(address->v6.sin6_addr));
        *port = address->v6.sin6_port;
    }
}

/* The caller's socket has the two addresses the other way round. */
static bool name_callers_socket(int fd, struct inet_diag_req_v2 *out)
{
    union address own = {.v6 = {.sin6_port = 0}};
    union address peer = own;
    socklen_t own_len = sizeof(own);
    socklen_t peer_len = sizeof(peer);

    if (getsockname(fd, &own.any, &own_len) != 0 || getpeername(fd, &peer.any, &peer_len) != 0) {
        return false;
    }
    *out = (struct inet_diag_req_v2){
        .sdiag_family = (uint8_t)own.any.sa_family,
        .sdiag_protocol = IPPROTO_TCP,
        .id.idiag_cookie = {INET_DIAG_NOCOOKIE, INET_DIAG_NOCOOKIE},
    };
    take_address(&peer, out->id.idiag_src, &out->id.idiag_sport);
    take_address(&own, out->id.idiag_dst, &out->id.idiag_dport);
    return true;
}

bool gfsi_http_caller_uid(int fd, uint32_t *out)
{
    struct {
        struct nlmsghdr head;
        struct inet_diag_req_v2 body;
    } question = {.head = {.nlmsg_len = sizeof(question),
                           .nlmsg_type = SOCK_DIAG_BY_FAMILY,
                           .nlmsg_flags = NLM_F_REQUEST}};
    struct {
        struct nlmsghdr head;
        struct inet_diag_msg body;
    } answer;
    int diag gfs_auto_fd = socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC, NETLINK_SOCK_DIAG);

    /* The kernel answers within send(2). The attributes behind the message are cut off. */
    if (diag < 0 || !name_callers_socket(fd, &question.body) ||
        send(diag, &question, sizeof(question), 0) != (ssize_t)sizeof(question) ||
        recv(diag, &answer, sizeof(answer), MSG_DONTWAIT) != (ssize_t)sizeof(answer) ||
        answer.head.nlmsg_type != SOCK_DIAG_BY_FAMILY) {
        return false;
    }

    /* A closed socket has no inode, and is reported as root's. When it is gone, a listener on its port answers instead. */
    if (answer.body.idiag_inode == 0 || answer.body.idiag_state == TCP_LISTEN) {
        return false;
    }
    *out = answer.body.idiag_uid;
    return true;
}
