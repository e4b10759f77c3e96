/* Which host is at the other end of a connection: for limits that count by host, and for what only this
 * host may ask. */
#ifndef GFS_BASE_PEER_H
#define GFS_BASE_PEER_H

#include <stdbool.h>

#ifdef __cplusplus
extern "C" {
#endif

/* Two are equal if their bytes are. An IPv6 address counts whole: on EKS all pods of a subnet share
 * one /64. */
struct gfs_peer {
    unsigned char bytes[16];
};

/* False, and *out untouched: `fd` is not connected, or not by IP. */
bool gfs_peer_of(int fd, struct gfs_peer *out);

/* The connection comes over the loopback interface: from this host, or on Kubernetes from this pod or
 * by `kubectl port-forward`. */
bool gfs_peer_is_local(int fd);

#ifdef __cplusplus
}
#endif
#endif
