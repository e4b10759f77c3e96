#include "http/address.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <stdint.h>
#include <string.h>
#include <strings.h>

struct range {
    const char *prefix;
    unsigned bits;
    enum gfsi_ufs_address is;
};

/* The first that fits counts. */
static const struct range v4_ranges[] = {
    {"100.100.100.200", 32, GFSI_ADDRESS_NEVER}, /* metadata: Alibaba Cloud, */
    {"168.63.129.16", 32, GFSI_ADDRESS_NEVER},   /* Azure; others are link-local */
    {"0.0.0.0", 8, GFSI_ADDRESS_NEVER},          {"169.254.0.0", 16, GFSI_ADDRESS_NEVER},
    {"224.0.0.0", 3, GFSI_ADDRESS_NEVER},        {"127.0.0.0", 8, GFSI_ADDRESS_LOOPBACK},
    {"10.0.0.0", 8, GFSI_ADDRESS_PRIVATE},       {"172.16.0.0", 12, GFSI_ADDRESS_PRIVATE},
    {"192.168.0.0", 16, GFSI_ADDRESS_PRIVATE},   {"100.64.0.0", 10, GFSI_ADDRESS_PRIVATE},
};

static const struct range v6_ranges[] = {
    {"fd00:ec2::23", 128, GFSI_ADDRESS_NEVER},  /* the agent of EKS Pod Identity */
    {"fd00:ec2::254", 128, GFSI_ADDRESS_NEVER}, /* metadata: AWS, */
    {"fd20:ce::254", 128, GFSI_ADDRESS_NEVER},  /* Google Cloud */
    {"::", 128, GFSI_ADDRESS_NEVER},
    {"fe80::", 10, GFSI_ADDRESS_NEVER},
    {"ff00::", 8, GFSI_ADDRESS_NEVER},
    {"::1", 128, GFSI_ADDRESS_LOOPBACK},
    {"fc00::", 7, GFSI_ADDRESS_PRIVATE},
};

static bool begins_with(const uint8_t *address, const uint8_t *prefix, unsigned bits)
{
    unsigned rest = bits % 8;

    return memcmp(address, prefix, bits / 8) == 0 &&
           (rest == 0 || (address[bits / 8] ^ prefix[bits / 8]) >> (8 - rest) == 0);
}

static enum gfsi_ufs_address look_up(int family, const uint8_t *address, const struct range *ranges,
                                     size_t n)
{
    for (size_t i = 0; i < n; i++) {
        uint8_t prefix[16];

        if (inet_pton(family, ranges[i].prefix, prefix) == 1 &&
            begins_with(address, prefix, ranges[i].bits)) {
            return ranges[i].is;
        }
    }
    return GFSI_ADDRESS_PUBLIC;
}

static enum gfsi_ufs_address v4(const uint8_t *address)
{
    return look_up(AF_INET, address, v4_ranges, sizeof(v4_ranges) / sizeof(v4_ranges[0]));
}

enum gfsi_ufs_address gfsi_ufs_address_of(const struct sockaddr *address)
{
    static const uint8_t nat64[12] = {0x00, 0x64, 0xff, 0x9b}; /* RFC 6052 */

    if (address->sa_family == AF_INET) {
        return v4((const uint8_t *)&((const struct sockaddr_in *)address)->sin_addr);
    }
    if (address->sa_family != AF_INET6) {
        return GFSI_ADDRESS_NEVER;
    }

    const struct in6_addr *v6 = &((const struct sockaddr_in6 *)address)->sin6_addr;

    if (IN6_IS_ADDR_V4MAPPED(v6) || memcmp(v6->s6_addr, nat64, sizeof(nat64)) == 0) {
        return v4(v6->s6_addr + 12);
    }
    return look_up(AF_INET6, v6->s6_addr, v6_ranges, sizeof(v6_ranges) / sizeof(v6_ranges[0]));
}

bool gfsi_ufs_may_connect(enum gfsi_ufs_address address, struct gfsi_ufs_reach reach)
{
    switch (address) {
    case GFSI_ADDRESS_PUBLIC: return true;
    case GFSI_ADDRESS_PRIVATE: return reach.own;
    case GFSI_ADDRESS_LOOPBACK: return reach.loopback;
    case GFSI_ADDRESS_NEVER: return reach.metadata_service;
    }
    return false;
}

bool gfsi_ufs_host_is_loopback(const char *host)
{
    struct in_addr v4_address;

    return strcasecmp(host, "localhost") == 0 || strcmp(host, "[::1]") == 0 ||
           (inet_pton(AF_INET, host, &v4_address) == 1 &&
            v4((const uint8_t *)&v4_address) == GFSI_ADDRESS_LOOPBACK);
}

bool gfsi_ufs_host_listed(const char *list, const char *host)
{
    size_t len = strlen(host);

    while (*list != '\0') {
        size_t n = strcspn(list, ",");

        if (n == len && strncasecmp(list, host, len) == 0) {
            return true;
        }
        list += n + (list[n] == ',' ? 1 : 0);
        list += strspn(list, " ");
    }
    return false;
}
