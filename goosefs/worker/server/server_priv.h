/* The data server's own structures.
 *
 * A connection is referenced by the loop (until it is removed from it), by each request that is
 * outstanding, and by the send queue. Only the loop thread removes a connection; a sender that
 * finds it broken shuts the socket down and leaves the rest to the loop. Lock order: a connection's
 * mutex, then the server's; the store's is never taken under either. */
#ifndef GFSI_WORKER_SERVER_PRIV_H
#define GFSI_WORKER_SERVER_PRIV_H

#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/queue.h>

#include <gfs/base/peer.h>
#include <gfs/base/pool.h>
#include <gfs/client/data_proto.h>

#include "fanout/chains.h"
#include "server/server.h"
#include "store/written.h"

#define GFSI_RECEIVERS_MAX 16

#define GFSI_FRAME_MAX (sizeof(struct gfs_data_header) + GFS_DATA_BODY_MAX)

/* What a request is about. */
struct gfsi_worker_subject {
    struct gfsi_worker_target target; /* of a write ticket: only offset, length and client */
    bool is_written;
    bool create;
    bool no_doubt;
    bool verifies;
    bool salvages;
    bool no_answer;                         /* valid even if the ticket is refused */
    bool by_file;                           /* a client here takes a descriptor instead of bytes */
    struct gfsi_worker_chain_member caller; /* SOURCES: the worker that asks */
    struct gfs_write_ticket write;          /* is_written */
    struct gfs_ticket former;               /* SNAPSHOT: the version that the file starts with */
    struct gfs_data_checksums checksums;    /* WRITE */
};

/* An answer, from the request until its last byte is out. */
struct gfsi_worker_response {
    struct gfsi_worker_conn *conn;
    STAILQ_ENTRY(gfsi_worker_response) next;
    struct gfs_data_header header; /* of the answer, host order until sent */
    int64_t started;
    int64_t ready_at; /* it could go out */

    struct gfsi_worker_read *read; /* READ */
    struct gfsi_worker_piece pieces[GFSI_PIECES_MAX];
    int n_pieces;
    int piece;
    size_t piece_sent;

    char *copy; /* a small READ: the bytes, when they were at hand */

    int fd; /* OPEN: to hand out, -1 */

    char head[sizeof(struct gfs_data_header) + GFS_ERR_TEXT_MAX]; /* header and a small body */
    size_t head_len;                                              /* 0: not prepared yet */
    size_t head_sent;

    struct gfsi_worker_written_file *written; /* with a write ticket */
    uint32_t body_left;                       /* WRITE: bytes that have not come yet */
    char *chunk; /* WRITE: the start of a chunk, while the connection waits for its rest; or NULL */
    size_t chunk_len;
    bool challenged; /* PING with a body, which is in `ticket` */

    struct gfsi_worker_subject subject;
    uint8_t ticket[]; /* has the subject's texts */
};

STAILQ_HEAD(gfsi_worker_responses, gfsi_worker_response);

#define GFSI_CHECKED_MAX 8

/* A ticket that this connection sent before, and that was right. */
struct gfsi_worker_checked {
    uint8_t *data;
    size_t len;
};

/* Where connections come from: an address, or the unix socket. Under the server's mutex. */
struct gfsi_worker_host {
    LIST_ENTRY(gfsi_worker_host) next;
    struct gfs_peer peer;
    bool local;
    unsigned places;  /* connections of the loop */
    unsigned closing; /* ... that left it, but are still used */
};

struct gfsi_worker_conn {
    struct gfsi_worker_server *server;
    int fd;
    struct gfs_tls_stream *tls; /* NULL: plain text; set before the first request */
    bool local;
    struct gfs_peer peer;                   /* zeros: a client at the unix socket */
    uint32_t client;                        /* a hash of it */
    unsigned refs;                          /* under the server's mutex */
    LIST_ENTRY(gfsi_worker_conn) in_server; /* the same */

    _Atomic int64_t used;   /* time of the last request */
    _Atomic uint64_t moved; /* bytes of answers sent and of files received */

    /* Loop thread only. */
    struct gfsi_worker_host *host;
    bool known; /* its first bytes were looked at */
    int64_t since;
    uint64_t seen; /* `moved` at the last tick */
    uint64_t pace; /* bytes in a second; older seconds count less */

    /* Loop thread only, or the receiver that has the connection. */
    char *in;
    size_t in_len;
    struct gfsi_worker_checked checked[GFSI_CHECKED_MAX];
    unsigned next_checked;
    unsigned generation; /* of the keys by which they were checked */

    pthread_mutex_t mutex;
    struct gfsi_worker_responses ready;
    unsigned outstanding;
    bool sending;    /* in the send queue or with a sender */
    bool want_write; /* the socket is full: the loop waits for it */
    bool paused;     /* too many outstanding, or draining */
    bool kick;       /* frames may be waiting in `in` */
    bool dead;
    int64_t progress; /* time of the last byte sent */

    /* The request that is being carried out by a receiver. No other one is taken meanwhile, and `in` has its
     * next bytes. While `receiving` is not set, the loop waits for more of them. */
    struct gfsi_worker_response *change;
    bool receiving;   /* with a receiver, or waiting for one */
    int64_t received; /* when a receiver last had it */
};

struct gfsi_worker_server {
    struct gfsi_worker_store *store;
    struct gfsi_worker_tickets *tickets;
    uint64_t worker_id;
    unsigned connections_max;
    int64_t stall_ns;
    int64_t dead_ns;
    struct gfs_tls *tls;
    int (*adopt)(void *arg, int fd);
    void *adopt_arg;
    char local_socket[108];
    int epoll;
    int tcp;
    int unix_fd;
    int wake;
    uint16_t port;
    _Atomic int64_t quiet_until; /* no warning about a refused caller before then */

    pthread_mutex_t mutex;
    pthread_cond_t idle; /* outstanding went to 0 */
    LIST_HEAD(, gfsi_worker_conn) conns;
    unsigned n_conns;
    LIST_HEAD(, gfsi_worker_host) hosts;
    unsigned n_hosts[2]; /* with connections of the loop; [1]: the unix socket */
    unsigned n_places[2];
    unsigned n_ended; /* connections, for their places; loop thread */
    unsigned outstanding;
    bool draining;
    bool stopping;

    pthread_t loop_thread;
    bool loop_started;

    /* A task is a connection, with a reference. Clients take turns. */
    struct gfs_pool *senders;
    struct gfs_pool *receivers;
    int n_waiting;   /* connections, for a receiver; under the mutex */
    int n_receiving; /* the same, that have one */

    struct gfs_metric *m_connections;
    struct gfs_metric *m_refused;
    struct gfs_metric *m_replaced;
    struct gfsi_worker_chains *chains;
    const struct gfsi_worker_zone *zone;

    struct gfs_metric *m_requests[GFS_DATA_TYPES];
    struct gfs_metric *m_broken;
    struct gfs_metric *m_errors;
    struct gfs_metric *m_bytes;
    struct gfs_metric *m_written;
    struct gfs_metric *m_seconds;
};

/* server/conn.c */
struct gfsi_worker_conn *gfsi_worker_conn_new(struct gfsi_worker_server *server, int fd,
                                              bool local);   /* loop thread */
void gfsi_worker_conn_remove(struct gfsi_worker_conn *conn); /* loop thread */
/* The same for a client that is too slow. What it has not taken is dropped: else the kernel would keep that
 * in its memory for as long as the client likes. */
void gfsi_worker_conn_cut(struct gfsi_worker_conn *conn);
void gfsi_worker_conn_unref(struct gfsi_worker_conn *conn);
void gfsi_worker_conn_interest(struct gfsi_worker_conn *conn); /* under conn->mutex: tells epoll */
/* Under conn->mutex. Gives `run` a reference, on a thread of the pool. Fails if the pool is full or has stopped, and then shuts
 * the socket down. */
int gfsi_worker_conn_submit(struct gfsi_worker_conn *conn, struct gfs_pool *pool,
                            void (*run)(void *conn));

/* Loop thread, before the first request. The connection leaves the loop, and its socket goes to the server's `adopt`. */
void gfsi_worker_conn_give_away(struct gfsi_worker_conn *conn);

/* server/greeting.c */
/* Loop thread, at each event. 1: the connection was given away; negative: it must end. */
int gfsi_worker_conn_greet(struct gfsi_worker_conn *conn);
/* As gfsi_worker_conn_parse, for a header as it is on the wire. GFS_EPROTO: the frame is of another protocol or level, or lacks
 * TLS. */
int gfsi_worker_conn_admit(struct gfsi_worker_conn *conn, const struct gfs_data_header *header);
/* At most one line in ten seconds. */
void gfsi_worker_conn_log_refusal(const struct gfsi_worker_conn *conn, const char *reason);

/* server/places.c */
/* Loop thread. Ends a connection if places are short. False: it is `fd`, which was accepted, that gets none. */
bool gfsi_worker_conn_make_room(struct gfsi_worker_server *server, int fd, bool local);
/* Loop thread. Ends the connection that is the least use, for its descriptor. False: all are of use. */
bool gfsi_worker_conn_end_least(struct gfsi_worker_server *server);
void gfsi_worker_place_tick(struct gfsi_worker_conn *conn); /* loop thread, once a second */
/* Under the server's mutex: the connection enters the loop, leaves it, and is freed. False: no memory. */
bool gfsi_worker_place_take(struct gfsi_worker_conn *conn);
void gfsi_worker_place_leave(struct gfsi_worker_conn *conn);
void gfsi_worker_place_forget(struct gfsi_worker_conn *conn);

/* server/listen.c */
int gfsi_worker_server_listen_tcp(struct gfsi_worker_server *server, const char *address,
                                  struct gfs_err *err);
/* For a connection that was accepted. */
void gfsi_worker_server_tune_tcp(const struct gfsi_worker_server *server, int fd);
int gfsi_worker_server_listen_local(struct gfsi_worker_server *server, const char *path,
                                    uint32_t group, struct gfs_err *err);

#define GFSI_PARSED_CHANGE 2

/* server/request.c: loop thread, or the receiver that has the connection. Takes the frames in conn->in. 1:
 * reading pauses, a kick comes when it may go on; GFSI_PARSED_CHANGE: conn->change is for a receiver, and
 * comes before what is behind it; negative: the connection must end. */
int gfsi_worker_conn_parse(struct gfsi_worker_conn *conn);

/* server/ticket.c: as gfsi_worker_conn_parse. The body of a request, up to its ticket. That is copied to `ticket`, which
 * has room for `len` bytes and holds the texts of *out. GFS_EPROTO: it breaks the protocol; UNAUTH, UNAVAIL:
 * the ticket is not valid, or not yet. */
int gfsi_worker_subject_decode(struct gfsi_worker_conn *conn, uint16_t type, const char *body,
                               size_t len, struct gfsi_worker_subject *out, uint8_t *ticket,
                               struct gfs_err *err);
void gfsi_worker_conn_forget_tickets(struct gfsi_worker_conn *conn);
/* Answers a gfs_data_challenge. */
int gfsi_worker_response_prove(struct gfsi_worker_response *response, struct gfs_err *err);

/* server/receive.c: loop thread. Hands conn->change over. Negative: the connection must end. */
int gfsi_worker_conn_receive(struct gfsi_worker_conn *conn);

/* server/send.c; any thread */
void gfsi_worker_response_ready(struct gfsi_worker_response *response);
/* The same on the loop's thread, which sends a small file at once if it is in memory: two threads would cost more than
 * the bytes. */
void gfsi_worker_response_now(struct gfsi_worker_response *response);
/* The same for a thread that may wait for disks, with SIGPIPE blocked: it sends, if no other one does. */
void gfsi_worker_response_send(struct gfsi_worker_response *response);
void gfsi_worker_response_fail(struct gfsi_worker_response *response, int code, const char *text);
void gfsi_worker_responses_free(struct gfsi_worker_responses *responses);
/* Under conn->mutex, with conn->sending just set: a sender goes on with the first answer. */
void gfsi_worker_conn_enqueue(struct gfsi_worker_conn *conn);

/* sources.c: completes the answer to SOURCES, whose read is ready (disk). */
void gfsi_worker_response_sources(struct gfsi_worker_response *r);

#endif
