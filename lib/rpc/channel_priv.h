/* Inside the client: the channel, and what calls and streams need of it. */
#ifndef GFSI_RPC_CHANNEL_PRIV_H
#define GFSI_RPC_CHANNEL_PRIV_H

#include "rpc_priv.h"

#include <sys/queue.h>

#include <gfs/rpc/client.h>

/* A gRPC call that close must be able to cancel. */
struct gfsi_rpc_inflight {
    grpc_call *grpc;
    bool waits;     /* for a connection, but not for long */
    bool has_level; /* level_priv.h */
    LIST_ENTRY(gfsi_rpc_inflight) link;
};

struct gfsi_rpc_mux;

struct gfs_rpc_channel {
    char target[GFSI_TARGET_MAX];
    size_t max_message;
    bool wait_for_ready;
    grpc_channel *grpc;
    struct gfs_rpc_identity *identity; /* a reference, or NULL */
    struct gfsi_rpc_mux *mux;          /* NULL: every call is a unary one */

    pthread_mutex_t mutex;
    pthread_cond_t idle; /* n_async became 0 */
    bool closed;
    bool watching; /* watch_tag is under way */
    struct gfsi_rpc_tag watch_tag;
    int64_t connecting;        /* since when, or 0 */
    bool overdue;              /* calls do not wait for this connection any more */
    struct gfsi_rpc_loop loop; /* one thread, from the first call on */
    unsigned n_async, max_async;
    unsigned n_other_level; /* refusals; the channel's thread has it */
    LIST_HEAD(, gfsi_rpc_inflight) inflight;
};

/* Creates the gRPC call, whose completions come on the channel's thread, and enters it in the list.
 * Starts the thread for the first. GFS_ECANCELLED once the channel is closed. */
int gfsi_rpc_channel_begin(struct gfs_rpc_channel *channel, struct gfsi_rpc_inflight *inflight,
                           const char *path, int64_t deadline, struct gfs_err *err);
/* Takes it out and releases it. */
void gfsi_rpc_channel_end(struct gfs_rpc_channel *channel, struct gfsi_rpc_inflight *inflight);

/* Reserves one of the places for asynchronous calls. */
int gfsi_rpc_channel_enter_async(struct gfs_rpc_channel *channel, struct gfs_err *err);
void gfsi_rpc_channel_leave_async(struct gfs_rpc_channel *channel);

/* Puts into words what can be done when a connection fails over certificates; other texts stay.
 * Whether it did, as far as can be told. */
bool gfsi_rpc_channel_explain(const struct gfs_rpc_channel *channel, char *text, size_t size);

/* On the channel's thread, when a call has its status: recognises a server of another protocol level, and logs that. */
void gfsi_rpc_channel_check_level(struct gfs_rpc_channel *channel,
                                  const struct gfsi_rpc_inflight *inflight, int *grpc_status,
                                  char *text, size_t size);

/* Under the mutex, for the first call. */
int gfsi_rpc_channel_start_thread(struct gfs_rpc_channel *channel, struct gfs_err *err);

/* ---- connection.c ---- */

/* Under the mutex: a call begins. When there is no connection within 2 s, it ends with GFS_EUNAVAIL. */
void gfsi_rpc_connection_wait(struct gfs_rpc_channel *channel, struct gfsi_rpc_inflight *inflight);
/* What watch_tag calls. */
void gfsi_rpc_connection_changed(struct gfsi_rpc_tag *tag, bool ok);

/* The server cannot be reached: the channel's thread looks after the connection until it is there.
 * gRPC itself does so only while a call waits for it, else every 5 s. */
void gfsi_rpc_channel_reconnect(struct gfs_rpc_channel *channel);

#endif
