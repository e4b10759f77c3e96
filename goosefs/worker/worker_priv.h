/* A worker: what worker.c puts together and heartbeat/link.c tells the masters of. */
#ifndef GFSI_WORKER_PRIV_H
#define GFSI_WORKER_PRIV_H

#include <gfs/http/http.h>
#include <gfs/sdk/worker.h>
#include <gfs/worker/worker.h>

#include "tasks/copies.h"
#include "tasks/recheck.h"
#include "tasks/labels.h"
#include "tasks/loads.h"
#include "mounts.h"
#include "fanout/copier.h"
#include "fanout/zone.h"
#include "fetch/peer_pool.h"
#include "fetch/peers.h"
#include "fetch/exact_version.h"
#include "server/server.h"
#include "store/store.h"
#include "server/ticket_keys.h"
#include "tasks/uploads.h"

struct gfs_worker {
    struct gfs_worker_config config;
    const struct gfs_hosts *hosts;
    struct gfs_metrics *metrics;
    uint64_t id;
    char data_address[GFS_HOST_NAME_MAX + 8]; /* "host:port" */
    char local_socket[108];
    struct gfs_tls *tls; /* of data connections in both directions; NULL: plain text */
    struct gfsi_worker_mounts *mounts;
    struct gfsi_worker_tickets *tickets;
    struct gfsi_worker_pins *pins;
    struct gfsi_worker_peer_pool *peer_pool;
    struct gfsi_worker_peers *peers;
    struct gfsi_worker_zone *zone;
    struct gfsi_worker_copier *copier;
    struct gfsi_worker_store *store;
    struct gfsi_worker_uploads *uploads;
    struct gfsi_worker_copies *copies;
    struct gfs_ticker *recheck;
    struct gfsi_worker_labels *labels;
    struct gfsi_worker_loads *loads;
    struct gfsi_worker_server *server;
    struct gfs_sdk_worker *sdk;            /* NULL: GooseFS's own clients are not answered */
    struct gfsi_worker_link *_Atomic link; /* pages may be asked for before it is there */
    struct gfs_http *http;
};

#endif
