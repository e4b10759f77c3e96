/* Inside the client: its state, masters, workers, data connections. */
#ifndef GFSI_CLIENT_PRIV_H
#define GFSI_CLIENT_PRIV_H

#include <pthread.h>
#include <stdatomic.h>
#include <sys/queue.h>

#include <gfs/base/spin.h>
#include <gfs/base/ticker.h>
#include <gfs/client/client.h>
#include <gfs/client/data_proto.h>
#include <gfs/rpc/client.h>
#include <gfs/ticket/challenge.h>
#include <gfs/tls/tls.h>

#define GFSI_CLIENT_ADDRESS_MAX (GFS_HOST_NAME_MAX + 8)
#define GFSI_CONNECTIONS_MAX    32  /* to one worker */
#define GFSI_SOCKET_PATH_MAX    108 /* of a struct sockaddr_un */

struct gfsi_client_master {
    char address[GFSI_CLIENT_ADDRESS_MAX];
    struct gfs_rpc_channel *channel;
};

/* One open connection of the data protocol. */
struct gfsi_client_conn {
    int fd;
    struct gfs_tls_stream *tls; /* NULL: plain text */
    bool here;                  /* to a worker on this machine, by its unix socket */
    bool unproven;              /* the handshake or the worker's proof is outstanding */
    struct gfs_challenge challenge;
    uint32_t next_id;
    int broken;                    /* the error after which it is of no further use; 0: none */
    int64_t idle_since;            /* monotonic ns */
    struct gfsi_client_conn *next; /* idle list, the last used first */
};

enum gfsi_worker_place { GFSI_WORKER_UNKNOWN, GFSI_WORKER_HERE, GFSI_WORKER_ELSEWHERE };

/* A worker as one ListWorkers answer described it; kept across refreshes while it is the same. */
struct gfsi_client_worker {
    uint64_t id;
    char address[GFSI_CLIENT_ADDRESS_MAX];   /* of the data protocol */
    char local_socket[GFSI_SOCKET_PATH_MAX]; /* "": none */
    const struct gfs_hosts *hosts;
    int64_t started_ms;          /* a worker that has restarted is looked for again */
    atomic_int place;            /* enum gfsi_worker_place; known only if extra copies are wanted */
    _Atomic int64_t copies_from; /* monotonic ns; it is asked for no extra copy before */

    pthread_mutex_t mutex; /* all below */
    pthread_cond_t changed;
    unsigned refs; /* each list it is in */
    struct gfsi_client_conn *idle;
    struct gfsi_client_conn *idle_here; /* the same by its unix socket */
    unsigned n_conns;                   /* idle and in use, of both kinds */
    int64_t suspect_until;              /* monotonic ns; asked last until then */
    int64_t silent_until;               /* monotonic ns; it did not answer a ping */
    unsigned silences;                  /* such pings in a row */
    int64_t local_until;                /* monotonic ns; its socket is left alone until then */
    int64_t away_until;                 /* monotonic ns; it is not on this machine */
    int64_t slow_until; /* monotonic ns; writers make no new connection to its socket until then */
};

/* An immutable list; readers hold a reference while they use it. */
struct gfsi_client_workers {
    unsigned refs; /* under client->mutex */
    size_t n;
    size_t n_known;  /* by the masters, dead ones included */
    size_t n_placed; /* the first ones get extents; the others are decommissioned */
    struct gfsi_client_worker *list[GFS_CLIENT_WORKERS_MAX];
    uint64_t ids[GFS_CLIENT_WORKERS_MAX];
    uint64_t capacity;               /* of all their tiers */
    struct gfsi_client_worker *near; /* on this node, and keeps extra copies; or NULL */
    uint64_t near_capacity;
    uint32_t copies; /* of gfs_client_opts */
    uint64_t client; /* this one's number, for gfs_placement_spread */
};

/* A model that the workers were asked for lately (model.c). */
#define GFSI_MODELS_MAX 256
struct gfsi_client_model_asked {
    uint64_t inode_id;
    uint64_t length;
    int64_t until;
};

struct gfs_client {
    struct gfsi_client_master masters[GFS_CLIENT_MASTERS_MAX];
    unsigned n_masters;
    struct gfs_hosts *own_hosts; /* loaded by new_from_props */
    const struct gfs_hosts *hosts;
    struct gfs_rpc_identity *identity; /* a reference, or NULL */
    struct gfs_tls *own_tls;           /* loaded by new_from_props */
    struct gfs_tls *tls;
    int64_t retry_ns;
    int64_t try_ns;
    int64_t silence_ns;
    struct gfs_spin spin; /* for answers of workers */
    int64_t removed_at;   /* atomic: when the last removal began, which may free room on workers */
    uint32_t copies;
    struct gfsi_client_rereads *rereads; /* NULL: no extra copies */
    uint64_t number;                     /* among all clients, by the name of the host */
    uint64_t proof; /* that this is the client which began to write or to lock; secret */
    struct gfs_rpc_retry_budget budget;
    struct gfs_metric *retries, *read_bytes, *read_failovers, *model_bytes;

    pthread_mutex_t mutex;  /* all below */
    pthread_cond_t changed; /* closed, discovery or worker list */
    struct gfsi_client_model_asked models[GFSI_MODELS_MAX];
    bool closed;
    bool hasty;           /* no master has answered yet, and certificates are not waited for */
    unsigned leader;      /* asked first; may be out of date */
    unsigned reader;      /* for calls that any master answers */
    int64_t reader_again; /* until then followers do not answer reads: ask the leader */
    bool discovering;
    unsigned discoveries; /* completed */

    struct gfsi_client_workers *workers; /* NULL until the first answer */
    struct gfs_proof worker_proof;       /* by which all of them are known, if: */
    bool has_worker_proof;
    pthread_t refresher;
    bool refresher_started;
    bool refresh_wanted;

    TAILQ_HEAD(, gfs_writer) writers; /* files that are open for writing */
    size_t n_writers;
    bool short_of_workers; /* they have fewer than are configured, and the log says so */
    struct gfs_ticker *reporter, *filler; /* writer_keep.c */
    char *fill_buf;                       /* the filler's own */

    int64_t takes_doubt_until; /* a sound copy was waited for in vain */

    struct gfsi_lease *lease; /* NULL: the masters are asked each time */
};

/* master_call.c: gfs_client_call without an answer from memory. */
int gfsi_client_ask_masters(struct gfs_client *client, enum gfs_client_method method,
                            const ProtobufCMessage *request, ProtobufCMessage **out,
                            int64_t deadline, struct gfs_err *err);
/* The same. *out_may_apply, which may be NULL: a try has got no verdict, so the journal may still commit it after a later try
 * was refused. */
int gfsi_client_ask_to_change(struct gfs_client *client, enum gfs_client_method method,
                              const ProtobufCMessage *request, ProtobufCMessage **out,
                              bool *out_may_apply, int64_t deadline, struct gfs_err *err);

/* Sleeps until `until` (monotonic ns); false when the client is closed. */
bool gfsi_client_sleep(struct gfs_client *client, int64_t until);
bool gfsi_client_closed(struct gfs_client *client);
/* Only a worker that is away can have a copy that is not in doubt. Whether a call goes on waiting for it. *since: 0 at first. */
bool gfsi_client_awaits_sound(struct gfs_client *client, int64_t *since, int64_t deadline);
int64_t gfsi_client_deadline(const struct gfs_client *client, int64_t deadline);

/* discovery.c: asks all masters for the leader. One thread asks, others wait for its result.
 * `failed`: the master that just failed; the other masters may still name it. Returns the leader's
 * index or -1. */
int gfsi_client_discover(struct gfs_client *client, unsigned failed, int64_t deadline);

/* workers.c */
/* The present list, waiting for the first one; NULL after the deadline, with err. Release it. */
struct gfsi_client_workers *gfsi_client_workers_get(struct gfs_client *client, int64_t deadline,
                                                    struct gfs_err *err);
void gfsi_client_workers_release(struct gfs_client *client, struct gfsi_client_workers *workers);
void gfsi_client_workers_want_refresh(struct gfs_client *client);
/* The worker with this id, or NULL. It lives as long as the list. */
struct gfsi_client_worker *gfsi_client_workers_find(const struct gfsi_client_workers *workers,
                                                    uint64_t id);
/* For a worker that the masters have just named: the list may be older than the worker. Refreshes the
 * list and waits until it has the worker, or until the deadline. */
void gfsi_client_workers_await(struct gfs_client *client, uint64_t id, int64_t deadline);
void gfsi_client_workers_stop(struct gfs_client *client); /* at free */

/* proof.c */
/* Takes the present proof from the masters' answer. */
void gfsi_client_proof_learn(struct gfs_client *client,
                             const Goosefs__V1__ListWorkersResponse *response);
/* Asks who is at the other end of a new connection. */
int gfsi_client_proof_ask(struct gfs_client *client, struct gfsi_client_conn *conn,
                          int64_t deadline, struct gfs_err *err);
/* Takes the answer: it is this worker, or one of `others` (may be NULL). PROTO: it is a stranger. UNAVAIL: there is no
 * answer, or the worker refuses. */
int gfsi_client_proof_take_answer(struct gfs_client *client,
                                  const struct gfsi_client_worker *worker,
                                  const struct gfsi_client_workers *others,
                                  struct gfsi_client_conn *conn, int64_t deadline,
                                  struct gfs_err *err);
/* Both. */
int gfsi_client_proof_check(struct gfs_client *client, const struct gfsi_client_worker *worker,
                            const struct gfsi_client_workers *others, struct gfsi_client_conn *conn,
                            int64_t deadline, struct gfs_err *err);
/* The low half of the id of the worker at a unix socket, by its own word. */
int gfsi_client_proof_claimed_id(struct gfs_client *client, struct gfsi_client_conn *conn,
                                 int64_t deadline, uint32_t *out);

/* data_conn.c */
enum gfsi_conn_use {
    GFSI_CONN_READ, /* by the unix socket of a worker on this machine, if that can be; never `unproven` */
    GFSI_CONN_SMALL_WRITE, /* by that socket, too, if the worker answers there at once */
    GFSI_CONN_WRITE,       /* by TCP, whose buffers are larger */
};
/* An idle or a new connection; waits for one while the worker has all it may have. *out_reused
 * tells that it was idle, so a first failure says nothing about the worker. */
int gfsi_client_conn_take(struct gfs_client *client, struct gfsi_client_worker *worker,
                          enum gfsi_conn_use use, int64_t deadline, struct gfsi_client_conn **out,
                          bool *out_reused, struct gfs_err *err);
/* The connection may be `unproven`. Until that ends, nothing is sent, and this is called whenever the socket has input. UNAVAIL:
 * the worker refuses, or a stranger is there. */
int gfsi_client_conn_prove(struct gfs_client *client, const struct gfsi_client_worker *worker,
                           struct gfsi_client_conn *conn, int64_t deadline, struct gfs_err *err);
/* Gives it back: no answer is outstanding, or it is broken. */
void gfsi_client_conn_give(struct gfsi_client_worker *worker, struct gfsi_client_conn *conn);
void gfsi_client_conn_drop_idle(struct gfsi_client_worker *worker);
/* Closes the connections that have not been used for a while, except one: TLS keeps memory for each at both ends. */
void gfsi_client_conn_drop_unused(struct gfsi_client_worker *worker);
/* Whether the worker answers at all, on a connection of its own. */
int gfsi_client_worker_ping(struct gfs_client *client, struct gfsi_client_worker *worker,
                            int64_t deadline);
/* All bytes, or an error that breaks the connection: GFS_EUNAVAIL when the peer has gone,
 * GFS_ETIMEOUT, GFS_ECANCELLED. */
int gfsi_client_conn_send(struct gfs_client *client, struct gfsi_client_conn *conn,
                          const void *data, size_t len, int64_t deadline, struct gfs_err *err);
int gfsi_client_conn_readable(struct gfs_client *client, struct gfsi_client_conn *conn,
                              int64_t deadline, struct gfs_err *err);
int gfsi_client_conn_recv(struct gfs_client *client, struct gfsi_client_conn *conn, void *data,
                          size_t len, int64_t deadline, struct gfs_err *err);

#endif
