/* Inside the launcher: its loop and connections (launcher.c), the clients it has (child.c).
 */
#ifndef GFSI_LAUNCHER_PRIV_H
#define GFSI_LAUNCHER_PRIV_H

#include <limits.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include <gfs/base/buf.h>
#include <gfs/base/clock.h>
#include <gfs/base/err.h>
#include <gfs/mounter/launcher.h>
#include <gfs/mounter/launch_proto.h>
#include <gfs/mounter/stuck_exit.h>

/* A client that can't work with its configuration has ended by then. */
#define GFSI_LAUNCHER_SETTLE_NS (3 * GFS_NS_PER_S)

#define GFSI_LAUNCHER_LINKS 2 /* the launch directory, and GFS_LAUNCH_SECOND in it */

/* The connection to the holder that listens in one launch directory. */
struct gfsi_launcher_link {
    char directory[PATH_MAX];
    int fd; /* -1: none */
    bool greeted;
    bool keeper_knows_leave;
    bool asked_to_leave; /* on this connection */
    bool released;       /* LEAVE was answered: the holder waits for the next launcher */
    int64_t connect_at;  /* next try */
    struct gfs_backoff backoff;
};

/* A mount that this launcher has started a client for. */
struct gfsi_launcher_client {
    char id[GFS_KEEPER_ID_MAX + 1];  /* "": free */
    struct gfsi_launcher_link *link; /* where its SPAWN came from */
    int fuse_fd;                     /* -1 when dropped */
    int session_fd;
    int keeper_fd; /* the keeper's end of the client's control socket */
    int pidfd;
    pid_t pid; /* 0: no client runs */
    int64_t started_at;
    uint32_t seq; /* of the SPAWN it came from */
    struct gfs_stuck_exit stuck;
};

struct gfsi_launcher {
    struct gfs_launcher_config config;
    int signal_fd;
    int inotify_fd;
    struct gfsi_launcher_link links[GFSI_LAUNCHER_LINKS];
    int64_t leave_until; /* since SIGTERM: until when a keeper is waited for; else 0 */
    bool stopping;       /* clients are told to end */
    int64_t kill_at;     /* stopping: SIGKILL then */
    int64_t started_at;
    bool settled; /* the file `unsettled` is not there */
    struct gfs_buf out;
    char *in;
    struct gfs_keeper_msg *msg;
    struct gfsi_launcher_client clients[GFS_LAUNCH_MOUNTS_MAX];
};

/* launcher.c: disconnects from a keeper that does not read. */
void gfsi_launcher_send(struct gfsi_launcher *l, struct gfsi_launcher_link *link,
                        const struct gfs_keeper_msg *msg, const int *fds, size_t n_fds);

/* child.c */
void gfsi_launcher_clients_init(struct gfsi_launcher *l);
void gfsi_launcher_clients_fini(struct gfsi_launcher *l);
/* Serves l->msg; takes those of the GFS_LAUNCH_FDS_MAX `fds` that it sets to -1. */
void gfsi_launcher_clients_spawn(struct gfsi_launcher *l, struct gfsi_launcher_link *link, int *fds,
                                 size_t n_fds);
void gfsi_launcher_clients_kill(struct gfsi_launcher *l, const struct gfsi_launcher_link *link);
void gfsi_launcher_clients_drop(struct gfsi_launcher *l, const struct gfsi_launcher_link *link);
/* HELD for each mount of `link`, then READY. */
void gfsi_launcher_clients_tell(struct gfsi_launcher *l, struct gfsi_launcher_link *link);
/* Waits for those that have ended. */
void gfsi_launcher_clients_reap(struct gfsi_launcher *l);
/* Reports dead clients that cannot exit as ended. Returns when to call again; INT64_MAX: no client runs. */
int64_t gfsi_launcher_clients_end_stuck(struct gfsi_launcher *l, int64_t now);
void gfsi_launcher_clients_signal_all(struct gfsi_launcher *l, int signal);
/* When the launcher and each of its clients will have run for GFSI_LAUNCHER_SETTLE_NS; INT64_MAX: a mount has
 * no client. */
int64_t gfsi_launcher_clients_settle_at(const struct gfsi_launcher *l);
bool gfsi_launcher_clients_any(const struct gfsi_launcher *l);
/* Has the launcher the device of a mount of `link` whose FUSE connection lives? */
bool gfsi_launcher_clients_hold_mount(const struct gfsi_launcher *l,
                                      const struct gfsi_launcher_link *link);

#endif
