#include <gfs/base/peer.h>

#include <gtest/gtest.h>

#include <cstring>

#include "support/net.h"

namespace
{

// The peer of a connection that comes from `host`.
gfs_peer From(const std::string &host)
{
    gfs_peer peer = {};
    sockaddr_in from = Address(0, host), to = Address(0);
    socklen_t len = sizeof(to);
    int listener = socket(AF_INET, SOCK_STREAM, 0), client = socket(AF_INET, SOCK_STREAM, 0);
    EXPECT_EQ(bind(listener, reinterpret_cast<sockaddr *>(&to), len), 0);
    EXPECT_EQ(listen(listener, 1), 0);
    EXPECT_EQ(getsockname(listener, reinterpret_cast<sockaddr *>(&to), &len), 0);
    EXPECT_EQ(bind(client, reinterpret_cast<sockaddr *>(&from), len), 0);
    EXPECT_EQ(connect(client, reinterpret_cast<sockaddr *>(&to), len), 0);
    int accepted = accept(listener, nullptr, nullptr);
    EXPECT_TRUE(gfs_peer_of(accepted, &peer));
    EXPECT_FALSE(gfs_peer_of(listener, &peer)) << "it has none";
    for (int fd : {accepted, client, listener}) {
        close(fd);
    }
    return peer;
}

TEST(Peer, IsTheHostAndNotThePort)
{
    const gfs_peer one = From("127.0.0.2"), again = From("127.0.0.2"), other = From("127.0.0.3");
    EXPECT_EQ(memcmp(&one, &again, sizeof(one)), 0);
    EXPECT_NE(memcmp(&one, &other, sizeof(one)), 0);
}

// The pods of a whole cluster may share the first half.
TEST(Peer, HasAllOfAnIPv6Address)
{
    sockaddr_in6 to = {};
    to.sin6_family = AF_INET6;
    to.sin6_port = htons(9);
    to.sin6_addr = in6addr_loopback;
    const int fd = socket(AF_INET6, SOCK_DGRAM, 0);
    if (connect(fd, reinterpret_cast<sockaddr *>(&to), sizeof(to)) != 0) {
        close(fd);
        GTEST_SKIP() << "this machine has no IPv6";
    }
    gfs_peer peer = {};
    EXPECT_TRUE(gfs_peer_of(fd, &peer));
    EXPECT_EQ(memcmp(peer.bytes, &in6addr_loopback, sizeof(peer.bytes)), 0);
    close(fd);
}

TEST(Peer, OfASocketWithoutAnAddressIsUnknown)
{
    int pair[2];
    gfs_peer peer = {};
    ASSERT_EQ(socketpair(AF_UNIX, SOCK_STREAM, 0, pair), 0);
    EXPECT_FALSE(gfs_peer_of(pair[0], &peer));
    close(pair[0]);
    close(pair[1]);
}

} // namespace
