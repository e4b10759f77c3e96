/* The data server: frames of gfs/client/data_proto.h over TCP and a unix socket.
 *
 * One thread runs the epoll loop: it accepts, parses, asks the store, and never touches a disk or
 * blocks. It also carries out TLS handshakes, as their bytes arrive. Answers go out from a few sender threads; a connection
 * that takes no more is left to the loop until it does. A read that waits for the origin holds no thread. */
#ifndef GFSI_WORKER_SERVER_H
#define GFSI_WORKER_SERVER_H

#include <stdint.h>

#include <gfs/base/err.h>
#include <gfs/base/metrics.h>
#include <gfs/tls/tls.h>

#include "store/store.h"
#include "fanout/zone.h"
#include "server/ticket_keys.h"

struct gfsi_worker_server;

struct gfsi_worker_server_config {
    struct gfsi_worker_store *store;
    struct gfsi_worker_tickets *tickets;
    uint64_t worker_id;       /* told to clients at the unix socket */
    const char *address;      /* "127.0.0.1:0": an IP literal and a port */
    const char *local_socket; /* "" = none */
    uint32_t local_group;     /* that may connect there; 0: our own */
    unsigned send_threads;    /* 1..64 */
    unsigned connections_max; /* beyond: the one that is the least use ends */
    int64_t stall_ns; /* a client that takes no byte of an answer for so long is cut off; while
                                 memory is short, one that does not take a whole one in a twelfth */
    int64_t dead_ns;  /* a machine that does not answer for so long has no connections any more */
    struct gfs_tls *tls; /* borrowed; required of all frames over TCP. NULL: plain text */
    /* Takes connections that speak HTTP/2 instead of our frames: 0, and the descriptor is its. NULL: they end. */
    int (*adopt)(void *arg, int fd);
    void *adopt_arg;
    struct gfs_metrics *metrics;         /* may be NULL */
    const struct gfsi_worker_zone *zone; /* the same */
};

/* Listens and serves. GFS_EBUSY, naming the address, when it is taken. */
int gfsi_worker_server_start(const struct gfsi_worker_server_config *config,
                             struct gfsi_worker_server **out, struct gfs_err *err);

uint16_t gfsi_worker_server_port(const struct gfsi_worker_server *server);

/* Takes no more connections or requests, waits until every answer is out or `deadline` (monotonic
 * ns). */
void gfsi_worker_server_drain(struct gfsi_worker_server *server, int64_t deadline);

/* Cuts what is left and frees. The store is cancelled already, so that no read waits for long; it
 * is closed after this. Accepts NULL, returns NULL. */
struct gfsi_worker_server *gfsi_worker_server_stop(struct gfsi_worker_server *server);

/* Connections open now; for tests and the status page. */
unsigned gfsi_worker_server_connections(struct gfsi_worker_server *server);

#endif
