/* Launchers (launch_proto.h), the keeper's side: a directory in which the keeper listens, the
 * launcher that may be connected, and the mounts whose clients it starts. */
#ifndef GFSI_LAUNCH_H
#define GFSI_LAUNCH_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <gfs/base/err.h>
#include <gfs/mounter/launch_proto.h>

#include "keeper_priv.h"

/* In the keeper's list while mounts refer to it. */
struct gfsi_keeper_launch {
    struct gfsi_keeper_launch *next;
    struct gfsi_holder *holder;
    char *dir;
    int dir_fd; /* of GFS_LAUNCH_SUBDIR */
    int listen_fd;
    int fd; /* -1: no launcher is connected */
    struct gfsi_keeper_source listen_source;
    struct gfsi_keeper_source source;
    uint32_t uid;    /* of its launcher; root may connect, too */
    bool greeted;    /* it said HELLO */
    bool ready;      /* ... and READY */
    size_t n_mounts; /* mounts that refer to it; 0: freed after the present round */
};

/* The one of directory `dir`; begins to listen there if there is none. Counts a reference. The group
 * `gid` may connect. */
int gfsi_keeper_launch_get(struct gfsi_holder *h, const char *dir, uint32_t uid, uint32_t gid,
                           struct gfsi_keeper_launch **out, struct gfs_err *err);
void gfsi_keeper_launch_put(struct gfsi_keeper_launch *l);
void gfsi_keeper_launch_free(struct gfsi_keeper_launch *l);

/* A launcher that cannot be sent to is lost. */
int gfsi_keeper_launch_send(struct gfsi_keeper_launch *l, const struct gfs_keeper_msg *msg,
                            const int *fds, size_t n_fds);

/* Ends the connection. Clients that were asked for and have not started count as failed. */
void gfsi_keeper_launch_lost(struct gfsi_keeper_launch *l, const char *why);

/* Asks for a client of `m`; the keeper's end of its control socket is in m->client. */
int gfsi_keeper_launch_spawn(struct gfsi_keeper_mount *m, int client_fd, struct gfs_err *err);
void gfsi_keeper_launch_kill(const struct gfsi_keeper_mount *m, int signal);
void gfsi_keeper_launch_drop(struct gfsi_keeper_launch *l, const char *id);

/* launch_msg.c: serves keeper->msg, which came with `fds`; takes those it sets to -1. */
int gfsi_keeper_launch_message(struct gfsi_keeper_launch *l, int *fds, size_t n_fds,
                               struct gfs_err *err);

#endif
