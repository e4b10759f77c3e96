/* A gRPC server: protobuf-c services with a table of handlers, byte streams (stream.h), unix and
 * TCP listeners, graceful drain.
 *
 *   new -> listen, add_service, add_stream -> start -> stop -> free
 *
 * Threads. The server owns opts.n_threads threads; handlers, cancel callbacks and stream callbacks
 * run on them. A handler that blocks holds one of them: a server whose handlers block (CSI) sets
 * n_threads to the number of calls it wants to run at the same time; one whose handlers must stay
 * quick replies later, from any thread. Raft and clients belong on different servers, so that
 * neither waits for the other.
 *
 * Limits, each answered with RESOURCE_EXHAUSTED: size of a message, number of calls running. A
 * request that does not parse gets INVALID_ARGUMENT, an unknown method UNIMPLEMENTED. Any
 * `:authority` is accepted. */
#ifndef GFS_RPC_SERVER_H
#define GFS_RPC_SERVER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include <protobuf-c/protobuf-c.h>

#include <gfs/base/err.h>
#include <gfs/base/hosts.h>
#include <gfs/base/metrics.h>
#include <gfs/rpc/client.h>
#include <gfs/rpc/identity.h>
#include <gfs/rpc/rpc.h>

#ifdef __cplusplus
extern "C" {
#endif

struct gfs_rpc_server;
struct gfs_rpc_call;

/* Who may call a method or open a stream. */
struct gfs_rpc_right {
    const char *method; /* "/package.Service/Method" */
    unsigned roles;     /* of enum gfs_rpc_role */
};

struct gfs_rpc_server_opts {
    const char *name;   /* for log lines and thread names, <= 9 bytes used; NULL: "rpc" */
    size_t max_message; /* bytes; 0: GFS_RPC_MAX_MESSAGE */
    unsigned n_threads; /* 0: 2; at most 64 */
    unsigned max_calls; /* running at the same time, streams not counted; 0: 4096 */
    size_t max_waiting; /* bytes that wait for clients: requests that do not come, answers that
                                    are not taken; 0: 256 MiB. Above that, and when max_calls are
                                    running, what has waited longest ends */
    bool multiplex;     /* also serves calls that share one stream (client.h). All calls of
                                    a stream run on one thread, one after the other: only for a
                                    server whose handlers never block */
    bool strict_text;   /* a text field that is no UTF-8 makes a request INVALID_ARGUMENT. One
                                    that holds a NUL always does */
    /* TLS: only callers with a certificate of the same CA get in, and only those that `rights` names
     * are answered; others, and all methods that it does not have, get PERMISSION_DENIED. It ends
     * with {NULL, 0} and is borrowed until start. No identity: plain text, all may call all. */
    struct gfs_rpc_identity *identity;
    const struct gfs_rpc_right *rights;
    bool guests;             /* with an identity: TCP ports take plain text, too. Such a caller has
                                    shown nothing, and has the role GFS_RPC_GUEST. n_threads more
                                    serve such callers, and run what comes back from
                                    gfs_rpc_server_call_self */
    const char *session_key; /* metadata of a request that becomes gfs_rpc_caller.session; a text
                                    that lives as long as the server; NULL: none */
    struct gfs_metrics *metrics; /* borrowed for the server's life; NULL: none. Per method:
                                    goosefs_rpc_server_seconds, goosefs_rpc_server_errors_total */
    /* Whether an error of a method ("/package.Service/Method") is an expected answer, which is not counted. NULL: none is. */
    bool (*is_ordinary)(const char *method, int code);
};

/* `opts` may be NULL. *out is freed with gfs_rpc_server_free. GFS_EINVAL for a bad option. */
int gfs_rpc_server_new(const struct gfs_rpc_server_opts *opts, struct gfs_rpc_server **out,
                       struct gfs_err *err);

/* Listens on an address; call it once for each, before start. The socket exists when this returns;
 * connections made before start wait.
 *
 * "unix:///path/x.sock": `mode` is set on the socket file (0: the umask decides). A socket file
 * without a listener is replaced; GFS_EBUSY when another process listens there, GFS_EEXIST when the
 * path is no socket. stop removes the file.
 *
 * "host:port", "[v6]:port": `hosts` (may be NULL) is asked before the resolver. Port 0 takes a free
 * one. GFS_EBUSY when the port is taken. *out_port (may be NULL) is the TCP port, 0 for unix. */
int gfs_rpc_server_listen(struct gfs_rpc_server *server, const char *address,
                          const struct gfs_hosts *hosts, mode_t mode, uint16_t *out_port,
                          struct gfs_err *err);

#define GFS_RPC_PEERS_MAX 8

/* Listens on "unix:///path" for processes of these users only, as the kernel knows them
 * (SO_PEERCRED); other connections are closed, and some of them logged. Everything else as for
 * listen. One such socket per server. GFS_EINVAL for another kind of address or number of users. */
int gfs_rpc_server_listen_peers(struct gfs_rpc_server *server, const char *address, mode_t mode,
                                const uid_t *uids, size_t n_uids, struct gfs_err *err);

/* Serves a TCP connection that was accepted elsewhere, in plain text. The socket does not block, and its
 * first bytes are still there. 0: the server has it now. GFS_EUNAVAIL before start and after stop, GFS_EBUSY when there are
 * too many connections, or too many of one host, or when that has flooded a server a moment ago.
 * Thread: any. */
int gfs_rpc_server_adopt(struct gfs_rpc_server *server, int fd);

/* Runs on a server thread. Must reply exactly once with gfs_rpc_reply, gfs_rpc_fail or
 * gfs_rpc_fail_status: before it returns, or later from any thread. `request` (of the method's
 * input type) lives until then. `user` is what add_service got. */
typedef void (*gfs_rpc_handler)(struct gfs_rpc_call *call, const ProtobufCMessage *request,
                                void *user);

struct gfs_rpc_method {
    const char *name; /* as in the .proto: "NodePublishVolume" */
    gfs_rpc_handler handler;
};

/* Before start. `methods` ends with {NULL, NULL} and needs not name every method of the service:
 * the others are UNIMPLEMENTED. It is copied; `user` is borrowed until stop has returned.
 * GFS_EINVAL for a name the descriptor does not have or that takes or returns a stream, GFS_EEXIST
 * for a duplicate. */
int gfs_rpc_server_add_service(struct gfs_rpc_server *server,
                               const ProtobufCServiceDescriptor *service,
                               const struct gfs_rpc_method *methods, void *user,
                               struct gfs_err *err);

/* Starts the threads; calls are accepted from here on. */
int gfs_rpc_server_start(struct gfs_rpc_server *server, struct gfs_err *err);

/* Stops accepting (listeners close, unix socket files go), closes streams, lets running calls
 * finish until `deadline` (monotonic ns), cancels the rest and waits for the threads. Cancel
 * callbacks and on_close callbacks have run when it returns. A handler that still holds a call may
 * reply after that; the reply is dropped. Once; later calls return at once. Not from a server
 * thread. */
void gfs_rpc_server_stop(struct gfs_rpc_server *server, int64_t deadline);

/* Stops without waiting for running calls if stop has not been called. Accepts NULL. Returns NULL.
 */
struct gfs_rpc_server *gfs_rpc_server_free(struct gfs_rpc_server *server);

/* Calls running now (streams not counted). */
unsigned gfs_rpc_server_running(const struct gfs_rpc_server *server);

/* ---- one call; thread: any, until the reply, after which `call` must not be touched ---- */

/* Answers with `response` (of the method's output type), which is copied out before this returns.
 */
void gfs_rpc_reply(struct gfs_rpc_call *call, const ProtobufCMessage *response);

/* Fails with the status of gfs error `code` (negative) and `text` (NULL: the table's text). The
 * client wrapper gets exactly `code` back. */
void gfs_rpc_fail(struct gfs_rpc_call *call, int code, const char *text);

/* Fails with code and text of `err`, or of `code` when err is NULL or empty. */
void gfs_rpc_fail_err(struct gfs_rpc_call *call, int code, const struct gfs_err *err);

/* Fails with a plain gRPC status (1..16), as CSI and the plugin registration prescribe them. */
void gfs_rpc_fail_status(struct gfs_rpc_call *call, int grpc_status, const char *text);

/* Tells the client the leader's address with the reply (struct gfs_rpc_result). GFS_EINVAL when it
 * is too long or no printable ASCII. */
int gfs_rpc_call_set_leader(struct gfs_rpc_call *call, const char *address);

/* Absolute monotonic ns; GFS_RPC_NO_DEADLINE when the client set none. */
int64_t gfs_rpc_call_deadline(const struct gfs_rpc_call *call);

/* Whether the client has gone, cancelled, or its deadline passed, or the server is being stopped.
 */
bool gfs_rpc_call_cancelled(const struct gfs_rpc_call *call);

/* `on_cancel(call, arg)` runs once on a server thread if the call is cancelled before the reply (at
 * once, on this thread, when it already is). It may reply. It may run while another thread replies:
 * what it touches through `arg` must outlive both, so `release(arg)` (may be NULL) runs exactly
 * once when neither can happen any more. At most one registration per call. */
void gfs_rpc_call_on_cancel(struct gfs_rpc_call *call,
                            void (*on_cancel)(struct gfs_rpc_call *call, void *arg),
                            void (*release)(void *arg), void *arg);

/* What the caller works for (gfs_log_request() there), 0 for nothing. It is the thread's own while
 * the handler runs; a handler that gives its work to another thread sets it there. */
uint32_t gfs_rpc_call_request(const struct gfs_rpc_call *call);

/* The caller's role; 0 on a server without an identity. */
unsigned gfs_rpc_call_role(const struct gfs_rpc_call *call);

/* A number that tells the hosts of callers apart: for shares. */
uint64_t gfs_rpc_call_host(const struct gfs_rpc_call *call);

/* "/package.Service/Method". Borrowed until the reply. */
const char *gfs_rpc_call_method(const struct gfs_rpc_call *call);

#define GFS_RPC_SESSION_MAX 64 /* bytes of a session with its NUL */

/* Who calls, and until when. */
struct gfs_rpc_caller {
    unsigned role;    /* of enum gfs_rpc_role; 0 on a server without an identity */
    uint64_t host;    /* tells hosts apart */
    int64_t deadline; /* monotonic ns, or GFS_RPC_NO_DEADLINE */
    /* What came with opts.session_key, cut to this size; "" when absent. */
    char session[GFS_RPC_SESSION_MAX];
};

/* Borrowed until the reply. */
const struct gfs_rpc_caller *gfs_rpc_call_caller(const struct gfs_rpc_call *call);

/* Calls a unary method of the server itself, without a socket: for a service that translates to another
 * one. The handler sees `caller` as its own, but no table of rights is asked, and the call has its own
 * place among the running ones. `request` is copied out before this returns.
 * `done` runs once, on a thread of the server and without a lock of the handler's, maybe before this
 * returns. It owns `response` (gfs/rpc/client.h). When the server has no such method, is stopping or
 * has too many calls, `done` gets that as an error. */
void gfs_rpc_server_call_self(struct gfs_rpc_server *server,
                              const ProtobufCServiceDescriptor *service, const char *name,
                              const ProtobufCMessage *request, const struct gfs_rpc_caller *caller,
                              gfs_rpc_done done, void *arg);

#ifdef __cplusplus
}
#endif
#endif
