/* Reads a file of another worker, over the data protocol: on one connection, in the caller's thread. */
#ifndef GFSI_WORKER_WRITTEN_PEER_H
#define GFSI_WORKER_WRITTEN_PEER_H

#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>

#include <gfs/base/err.h>
#include <gfs/base/hosts.h>
#include <gfs/client/data_proto.h>
#include <gfs/tls/tls.h>
#include <gfs/ufs/ufs.h>

#include "server/ticket_keys.h"

/* Why a connection is of no further use. */
enum gfsi_worker_peer_fault {
    GFSI_PEER_WORKS,
    GFSI_PEER_GONE,   /* refused, closed, or not the protocol */
    GFSI_PEER_SILENT, /* a timeout */
    GFSI_PEER_SLOW,   /* `until` has passed */
};

struct gfsi_worker_peer {
    const char *address;           /* "host:port" of its data port */
    const struct gfs_hosts *hosts; /* may be NULL */
    const uint8_t *ticket;         /* for reading the file */
    size_t ticket_len;
    uint64_t worker;                     /* that has to prove who it is */
    struct gfsi_worker_tickets *tickets; /* to know it by */
    struct gfs_tls *tls;                 /* NULL: plain text */
    int64_t timeout_ns; /* for each step: to connect, to send, to receive anything */
    int64_t until;      /* monotonic: no answer has longer; 0: as long as each step is in time */
    int fd;             /* -1 before gfsi_worker_peer_open */
    struct gfs_tls_stream *stream; /* on `fd` */
    bool
        patient; /* a silent worker may be waiting for bytes itself: it is waited for while it answers pings */
    const atomic_bool *cancelled; /* ends such a wait; may be NULL */
    enum gfsi_worker_peer_fault fault;
    bool damaged; /* bytes from it have failed their checksum */
};

/* GFS_EUNAVAIL: there is no answer, or it is that of a stranger. */
int gfsi_worker_peer_open(struct gfsi_worker_peer *peer, struct gfs_err *err);
void gfsi_worker_peer_close(struct gfsi_worker_peer *peer);

/* Asks the peer to verify its copy of the written file (GFS_DATA_SUSPECT). Best effort. */
void gfsi_worker_peer_suspect(struct gfsi_worker_peer *peer);

int gfsi_worker_peer_stat(struct gfsi_worker_peer *peer, struct gfs_data_written *out,
                          struct gfs_err *err);

/* Exactly these bytes; GFS_ERANGE when the file has become shorter. */
int gfsi_worker_peer_read(struct gfsi_worker_peer *peer, uint64_t offset, void *buffer,
                          uint32_t len, struct gfs_err *err);

/* Of a cached file, as gfs_ufs_read: the range's `arrived` is told of bytes while they come. GFS_EPRECONDITION: the other
 * worker has not all of it. */
int gfsi_worker_peer_fetch(struct gfsi_worker_peer *peer, const struct gfs_ufs_range *range,
                           void *buffer, struct gfs_err *err);

/* GFS_DATA_SOURCES for the range, which is one block. `self`, `zone`: this worker's; zone 0: it has none. */
int gfsi_worker_peer_sources(struct gfsi_worker_peer *peer, const struct gfs_ufs_range *range,
                             uint64_t self, uint32_t zone, struct gfs_data_sources *out,
                             struct gfs_err *err);

/* As gfsi_worker_peer_fetch, with these flags, and with a request for each piece: the other worker sends a piece as soon as
 * it has that piece. *done: bytes at the start of the buffer that are there, before the call and after it, also if it fails. */
int gfsi_worker_peer_stream(struct gfsi_worker_peer *peer, uint16_t flags,
                            const struct gfs_ufs_range *range, void *buffer, uint64_t *done,
                            struct gfs_err *err);

#endif
