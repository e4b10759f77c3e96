// Where origins may be, and where they may redirect to.
#include <string>

#include <arpa/inet.h>
#include <netinet/in.h>

#include <gtest/gtest.h>

extern "C" {
#include "http/address.h"
}

namespace
{

gfsi_ufs_address Of(const std::string &text)
{
    sockaddr_in v4 = {};
    sockaddr_in6 v6 = {};
    v4.sin_family = AF_INET;
    v6.sin6_family = AF_INET6;
    if (inet_pton(AF_INET, text.c_str(), &v4.sin_addr) == 1) {
        return gfsi_ufs_address_of(reinterpret_cast<sockaddr *>(&v4));
    }
    EXPECT_EQ(1, inet_pton(AF_INET6, text.c_str(), &v6.sin6_addr)) << text;
    return gfsi_ufs_address_of(reinterpret_cast<sockaddr *>(&v6));
}

TEST(WebAddress, KindsAreToldApart)
{
    const struct {
        const char *address;
        gfsi_ufs_address is;
    } cases[] = {
        {"8.8.8.8", GFSI_ADDRESS_PUBLIC},
        {"172.32.0.1", GFSI_ADDRESS_PUBLIC},
        {"2600::1", GFSI_ADDRESS_PUBLIC},
        {"64:ff9b::8.8.8.8", GFSI_ADDRESS_PUBLIC},
        {"10.1.2.3", GFSI_ADDRESS_PRIVATE},
        {"172.31.255.255", GFSI_ADDRESS_PRIVATE},
        {"192.168.0.1", GFSI_ADDRESS_PRIVATE},
        {"100.64.0.1", GFSI_ADDRESS_PRIVATE},
        {"fd12::1", GFSI_ADDRESS_PRIVATE},
        {"::ffff:10.0.0.1", GFSI_ADDRESS_PRIVATE},
        {"127.0.0.2", GFSI_ADDRESS_LOOPBACK},
        {"::1", GFSI_ADDRESS_LOOPBACK},
        {"169.254.169.254", GFSI_ADDRESS_NEVER},
        {"::ffff:169.254.169.254", GFSI_ADDRESS_NEVER},
        {"64:ff9b::169.254.169.254", GFSI_ADDRESS_NEVER},
        {"100.100.100.200", GFSI_ADDRESS_NEVER},
        {"fd00:ec2::254", GFSI_ADDRESS_NEVER},
        {"fe80::1", GFSI_ADDRESS_NEVER},
        {"0.0.0.0", GFSI_ADDRESS_NEVER},
        {"::", GFSI_ADDRESS_NEVER},
        {"255.255.255.255", GFSI_ADDRESS_NEVER},
    };
    for (const auto &c : cases) {
        EXPECT_EQ(c.is, Of(c.address)) << c.address;
    }
}

TEST(WebAddress, ARedirectLeadsToPublicAddressesOnly)
{
    const gfsi_ufs_reach redirect = {false, false, false}, own = {false, true, false},
                         here = {true, true, false};

    EXPECT_TRUE(gfsi_ufs_may_connect(GFSI_ADDRESS_PUBLIC, redirect));
    EXPECT_FALSE(gfsi_ufs_may_connect(GFSI_ADDRESS_PRIVATE, redirect));
    EXPECT_FALSE(gfsi_ufs_may_connect(GFSI_ADDRESS_LOOPBACK, redirect));
    EXPECT_TRUE(gfsi_ufs_may_connect(GFSI_ADDRESS_PRIVATE, own));
    EXPECT_FALSE(gfsi_ufs_may_connect(GFSI_ADDRESS_LOOPBACK, own)) << "a name that resolves to it";
    EXPECT_TRUE(gfsi_ufs_may_connect(GFSI_ADDRESS_LOOPBACK, here));
    for (const auto &reach : {redirect, own, here}) {
        EXPECT_FALSE(gfsi_ufs_may_connect(GFSI_ADDRESS_NEVER, reach));
    }
    EXPECT_TRUE(gfsi_ufs_may_connect(GFSI_ADDRESS_NEVER, {false, true, true})) << "for keys";
}

// Neither as its own host nor through a redirect, of a web server or of a name node.
TEST(WebAddress, NoMountReachesAMetadataService)
{
    for (const char *address : {"169.254.169.254", "169.254.170.2", "100.100.100.200",
                                "168.63.129.16", "fd00:ec2::254", "fe80::1", "0.0.0.0"}) {
        for (bool loopback : {false, true}) {
            for (bool own : {false, true}) {
                EXPECT_FALSE(gfsi_ufs_may_connect(Of(address), {loopback, own, false})) << address;
            }
        }
    }
}

TEST(WebAddress, HostsAreComparedWhole)
{
    EXPECT_TRUE(gfsi_ufs_host_is_loopback("LocalHost"));
    EXPECT_TRUE(gfsi_ufs_host_is_loopback("127.1.2.3"));
    EXPECT_TRUE(gfsi_ufs_host_is_loopback("[::1]"));
    EXPECT_FALSE(gfsi_ufs_host_is_loopback("localhost.example.com"));
    EXPECT_TRUE(gfsi_ufs_host_listed("a.example, cdn.example", "CDN.example"));
    EXPECT_FALSE(gfsi_ufs_host_listed("a.example,cdn.example.org", "cdn.example"));
    EXPECT_FALSE(gfsi_ufs_host_listed("", ""));
}

} // namespace
