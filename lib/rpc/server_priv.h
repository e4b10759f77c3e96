/* Inside the server: the method table, what a call and a stream need of it. */
#ifndef GFSI_RPC_SERVER_PRIV_H
#define GFSI_RPC_SERVER_PRIV_H

#include "gate.h"
#include "rpc_priv.h"
#include "waits_priv.h"

#include <stdatomic.h>
#include <sys/queue.h>

#include <gfs/rpc/exchange.h>
#include <gfs/rpc/pollers.h>
#include <gfs/rpc/server.h>
#include <gfs/rpc/stream.h>

/* One entry of the server's table: a unary method or a stream. */
struct gfsi_rpc_method {
    char path[GFS_RPC_METHOD_MAX];
    unsigned roles; /* that may call it, if the server has an identity */
    void *user;

    const ProtobufCMessageDescriptor *input; /* unary */
    const ProtobufCMessageDescriptor *output;
    gfs_rpc_handler handler;
    struct gfs_metric *seconds;
    struct gfs_metric *errors;

    bool is_stream;
    struct gfs_rpc_stream_server stream;
    struct gfs_rpc_stream_opts stream_opts;
    unsigned max_streams;
    unsigned n_streams;   /* under server->mutex */
    bool shared_out;      /* no host gets all of them */
    unsigned max_of_host; /* instead of that, where there are too many to look through; or 0 */
    struct gfs_rpc_exchange_method exchange;              /* its callbacks, exchange.c */
    void (*on_half_close)(struct gfs_rpc_stream *stream); /* see struct gfs_rpc_stream */
    void (*on_room)(struct gfs_rpc_stream *stream);
    /* The server stops: ends the stream when it is done with; NULL: at once. */
    void (*drain)(struct gfs_rpc_stream *stream);
};

enum gfsi_rpc_server_state {
    GFSI_SERVER_NEW,      /* listeners and methods may be added */
    GFSI_SERVER_RUNNING,  /* threads run, calls are accepted */
    GFSI_SERVER_STOPPING, /* one thread is in stop */
    GFSI_SERVER_STOPPED,  /* no gRPC object is left */
};

#define GFSI_SERVER_METHODS_MAX   512
#define GFSI_SERVER_LISTENERS_MAX 8
#define GFSI_SERVER_SLOTS         32 /* calls that a poller can take at once, at least */
#define GFSI_SERVER_HOST_SLOTS    1024

/* A completion queue of a side, with the connections that gRPC has dealt out to it. */
struct gfsi_rpc_poller {
    struct gfsi_rpc_side *side;
    struct gfsi_rpc_loop loop;
    atomic_uint n_slots; /* made so far; 0 until the side serves */
};

/* side.c: gRPC's part of a server, its connections and the threads that serve them. */
struct gfsi_rpc_side {
    struct gfs_rpc_server *server;
    grpc_server *grpc;
    struct gfsi_rpc_poller pollers[GFS_RPC_POLLERS_MAX];
    unsigned n_pollers;        /* 1 without gfs_rpc_server_set_pollers */
    struct gfsi_rpc_gate gate; /* of the pollers, if there are several */
    struct gfsi_rpc_tag shutdown_tag;
    bool shutdown_done; /* under the server's mutex */
};

struct gfs_rpc_server {
    char name[16];
    size_t max_message;
    unsigned n_threads;
    unsigned max_calls;
    bool multiplex;
    bool strict_text;
    bool (*is_ordinary)(const char *method, int code);
    struct gfs_metrics *metrics;
    struct gfs_rpc_identity *identity; /* a reference, or NULL */
    const struct gfs_rpc_right *rights;
    const char *session_key;
    atomic_uint n_refused;     /* calls, for want of the right */
    atomic_uint n_other_level; /* calls that were refused for their protocol level */

    struct gfsi_rpc_side sides[2]; /* the second one is the guests' */
    unsigned n_sides;
    unsigned n_listeners;
    struct gfsi_rpc_peers *peers;    /* NULL: none */
    struct gfsi_rpc_method *methods; /* sorted by path once running */
    size_t n_methods;

    pthread_mutex_t mutex;
    pthread_cond_t changed;
    enum gfsi_rpc_server_state state;
    unsigned n_slots; /* that wait for a call or are taking one */
    unsigned n_open;  /* gRPC calls not yet released, unary and stream */
    LIST_HEAD(, gfs_rpc_stream) streams;
    _Atomic int64_t look_at; /* when one of them may have been silent for too long, monotonic ns */
    LIST_HEAD(, gfsi_rpc_self_call) self_calls;

    struct gfsi_rpc_waits waits;
    atomic_uint refs;                              /* the owner, each call object */
    atomic_uint n_running;                         /* calls not yet freed: bounded by max_calls */
    atomic_bool has_started;                       /* the table of methods is complete and sorted */
    atomic_uint n_of_host[GFSI_SERVER_HOST_SLOTS]; /* the same by host; some may share one */
    unsigned
        streams_of_host[GFSI_SERVER_HOST_SLOTS]; /* of methods with max_of_host; under the mutex */
};

/* What arrived, handed from accept to the call or stream that takes it over. */
struct gfsi_rpc_incoming {
    grpc_call *grpc;
    uint32_t request; /* the caller's gfs_log_request() */
    struct gfs_rpc_caller caller;
};

/* side.c */
int gfsi_rpc_side_init(struct gfsi_rpc_side *side, struct gfs_rpc_server *server,
                       struct gfs_err *err);
int gfsi_rpc_side_start(struct gfsi_rpc_side *side, const char *name, struct gfs_err *err);
/* Calls are taken from here on. */
void gfsi_rpc_side_serve(struct gfsi_rpc_side *side);
/* Takes none any more; shutdown_done follows. */
void gfsi_rpc_side_close(struct gfsi_rpc_side *side);
void gfsi_rpc_side_fini(struct gfsi_rpc_side *side);
/* For tests: the pollers that wait at the gate. */
unsigned gfsi_rpc_pollers_waiting(struct gfs_rpc_server *server);
/* Whether called from one of its threads. */
bool gfsi_rpc_side_is_current(const struct gfsi_rpc_side *side);

/* The loop for work that belongs to no connection. */
static inline struct gfsi_rpc_loop *gfsi_rpc_side_loop(struct gfsi_rpc_side *side)
{
    return &side->pollers[0].loop;
}

/* The side that has connections in plain text, and with them GooseFS's own clients. */
static inline struct gfsi_rpc_side *gfsi_rpc_guests_side(struct gfs_rpc_server *server)
{
    return &server->sides[server->n_sides - 1];
}

/* unary_call.c */
void gfsi_rpc_call_start(struct gfs_rpc_server *server, struct gfsi_rpc_method *method,
                         const struct gfsi_rpc_incoming *incoming);
/* Answers with a status and nothing else; takes incoming->grpc over. */
void gfsi_rpc_call_refuse(struct gfs_rpc_server *server, const struct gfsi_rpc_incoming *incoming,
                          int grpc_status, const char *text);

/* stream_server.c */
void gfsi_rpc_stream_accept(struct gfs_rpc_server *server, struct gfsi_rpc_method *method,
                            const struct gfsi_rpc_incoming *incoming);
void gfsi_rpc_stream_close_all(struct gfs_rpc_server *server);
/* Ends exchanges whose clients say nothing. `arg`: the server. When to come again. */
int64_t gfsi_rpc_streams_tick(void *arg);

/* server.c: a gRPC call was released; the object that held it may live on. */
void gfsi_rpc_server_call_closed(struct gfs_rpc_server *server);
/* A place among the running calls and a reference; false when max_calls are running, and none of them
 * keeps its place by waiting for its client, or when the host has more than its share. */
bool gfsi_rpc_server_enter(struct gfs_rpc_server *server, uint64_t host);
void gfsi_rpc_server_leave(struct gfs_rpc_server *server, uint64_t host);

/* accept.c: gRPC listens on this TCP port; bounds its connections. */
void gfsi_rpc_accept_on(uint16_t port);
uint16_t gfsi_rpc_port_of(int fd);
/* Tells hosts apart; 0: not connected. */
unsigned gfsi_rpc_host_of_socket(int fd);
/* For a connection that was accepted; false: there are too many, at all or of its host. */
bool gfsi_rpc_take_place(int fd);

/* guests.c: the server takes plain text on this port, until it stops. */
void gfsi_rpc_guests_listen(struct gfs_rpc_server *server, uint16_t port);
void gfsi_rpc_guests_stop(struct gfs_rpc_server *server);
/* A connection that `listener` accepted. True: it is plain text, and the server has it now, or has refused it. */
bool gfsi_rpc_guests_take(int listener, int fd);

/* guest_bytes.c: looks at what this connection sends. False: its host has flooded the server a moment ago. */
bool gfsi_rpc_guest_begin(int fd);
/* The server has got a call that came over it. Any other descriptor is fine, too. */
void gfsi_rpc_guest_got_call(int fd);

/* peers.c; both do nothing without a socket of that kind */
int gfsi_rpc_peers_start(struct gfs_rpc_server *server, struct gfs_err *err);
void gfsi_rpc_peers_stop(struct gfs_rpc_server *server);

/* server_methods.c */
struct gfsi_rpc_method *gfsi_rpc_method_find(const struct gfs_rpc_server *server, const char *path,
                                             size_t len);
void gfsi_rpc_methods_sort(struct gfs_rpc_server *server);
/* The same for an entry made by the library itself. */
int gfsi_rpc_method_add(struct gfs_rpc_server *server, const struct gfsi_rpc_method *method,
                        struct gfs_err *err);

/* rights.c: the role on the certificate of a call's connection; 0: none, or no identity. */
unsigned gfsi_rpc_role_of(const struct gfs_rpc_server *server, grpc_call *call);
/* Tells the hosts of callers apart. *out_fd: of a guest's connection, or -1. */
uint64_t gfsi_rpc_host_of(grpc_call *call, int *out_fd);
/* The roles that may call `path`. */
unsigned gfsi_rpc_rights_find(const struct gfs_rpc_right *rights, const char *path);
/* Whether a caller with `role` may call `method`; if not, `text` says why. */
bool gfsi_rpc_may_call(struct gfs_rpc_server *server, const struct gfsi_rpc_method *method,
                       unsigned role, char *text, size_t size);

/* self_call.c: answers those that their handlers have not answered. */
void gfsi_rpc_self_calls_close(struct gfs_rpc_server *server);

/* Fills in the path and the metrics of a method of `service`. */
int gfsi_rpc_method_of(struct gfs_rpc_server *server, const ProtobufCServiceDescriptor *service,
                       const char *name, struct gfsi_rpc_method *method, struct gfs_err *err);

/* mux_server.c: takes calls that share a stream; before start. */
int gfsi_rpc_mux_serve(struct gfs_rpc_server *server, struct gfs_err *err);

#endif
