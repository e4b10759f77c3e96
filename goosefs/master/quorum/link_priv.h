/* Inside of the transport: what transport.c and link.c share. */
#ifndef GFSI_LINK_PRIV_H
#define GFSI_LINK_PRIV_H

#include <pthread.h>
#include <stdatomic.h>

#include <gfs/base/clock.h>
#include <gfs/rpc/stream.h>

#include "quorum/transport_priv.h"

/* Twice the members: all of them may be replaced at once. */
#define GFSI_TRANSPORT_SLOTS (2 * GFSI_TRANSPORT_PEERS_MAX)

#define GFSI_LINK_METHOD "/goosefs.v1.RaftTransport/Connect"

struct gfsi_master_peer {
    uint64_t id; /* 0: free slot */
    char address[104];
    struct gfs_rpc_channel *channel;
    struct gfs_rpc_stream *out; /* up; a reference */
    struct gfs_rpc_stream *in;  /* up; a reference */
    bool dialing;               /* a stream of ours exists, up or not */
    int64_t next_try;
    struct gfs_backoff backoff;
};

struct gfsi_master_transport {
    struct gfsi_master_transport_opts opts;
    char cluster[256];
    struct gfs_rpc_server *server;
    atomic_uint refused;   /* hellos */
    pthread_mutex_t mutex; /* guards what follows */
    pthread_cond_t changed;
    struct gfsi_master_peer peers[GFSI_TRANSPORT_SLOTS];
    bool stopping;
    bool dialer_runs;
    pthread_t dialer;
};

/* Under the lock. NULL when there is none. */
struct gfsi_master_peer *gfsi_master_peer_find(struct gfsi_master_transport *t, uint64_t id);
bool gfsi_master_peer_reachable(const struct gfsi_master_peer *p);
/* Where frames for a reachable peer go: the link that the lower id dialled if it is up. Borrowed. */
struct gfs_rpc_stream *gfsi_master_peer_link(const struct gfsi_master_transport *t,
                                             const struct gfsi_master_peer *p);

/* What the server does with streams that come in; its user is the transport. */
const struct gfs_rpc_stream_server *gfsi_master_link_server(void);

/* Opens a stream to a peer. Without the lock: callbacks may run before it returns. */
int gfsi_master_link_dial(struct gfsi_master_transport *t, struct gfs_rpc_channel *channel,
                          uint64_t id);

#endif
