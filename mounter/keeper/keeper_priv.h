/* Inside a holder (holder.h): its loop (holder.c), the mount (mount.c) and its client (client_io.c),
 * the callers that wait (conn.c) and what they ask (request.c). One thread. There may be several
 * mounts of the one id: files of earlier ones that are still open are served until they are closed. */
#ifndef GFSI_KEEPER_PRIV_H
#define GFSI_KEEPER_PRIV_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include <gfs/base/buf.h>
#include <gfs/base/err.h>
#include <gfs/mounter/keeper_proto.h>
#include <gfs/mounter/session.h>
#include <gfs/mounter/stuck_exit.h>

#include "backing.h"
#include "fusedev.h"
#include "holder.h"
#include "life.h"
#include "state.h"

#define GFSI_MOUNTS_MAX 16                  /* of one id: the present one, others still open */
#define GFSI_STARTED_NS (10 * GFS_NS_PER_S) /* a launcher forks and answers at once */
#define GFSI_STOP_NS    (10 * GFS_NS_PER_S) /* from SIGTERM to giving up on clients */

/* Something in the epoll set. */
struct gfsi_keeper_source {
    void (*ready)(struct gfsi_keeper_source *source, uint32_t events);
    void *owner;
};

struct gfsi_keeper_launch;

struct gfsi_keeper_client {
    pid_t pid;
    int pidfd;
    int control_fd;
    struct gfs_stuck_exit stuck; /* a launcher watches its own clients */
};

/* A mount and its client. In the keeper's list until nothing of it is left. */
struct gfsi_keeper_mount {
    struct gfsi_keeper_mount *next;
    struct gfsi_holder *holder;
    struct gfsi_keeper_life life;
    struct gfs_keeper_spec *spec;
    uint32_t uid, gid;     /* what its client runs as */
    const char **argv;     /* of RESTART; NULL: the spec's */
    const char **old_argv; /* to go back to while argv is on probation; may be NULL: the spec's */
    struct gfsi_keeper_fusedev dev;
    struct gfs_session *session;
    int session_fd;
    int log_fd; /* -1: the keeper's stderr */
    struct gfsi_keeper_client client;
    uint64_t answered_before;          /* session->answered when the client was started */
    struct gfsi_keeper_launch *launch; /* starts its clients; NULL: the keeper does */
    uint32_t spawn_seq;       /* of the SPAWN the client came from; 0: an earlier keeper's */
    bool spawning;            /* asked for, not heard of yet */
    int64_t spawned_at;       /* when */
    bool launcher_has_device; /* the launcher that is connected now */
    bool remembered; /* from an earlier keeper's time; no device yet: its launcher has it */
    uint64_t remembered_cookie;        /* of its session */
    uint64_t remounts;                 /* times it was made anew */
    enum gfs_keeper_state known_state; /* since `since` */
    int64_t since;
    uint32_t request; /* that asked for the present client, for log lines; 0: none did */
    struct gfsi_keeper_source pidfd_source;
    struct gfsi_keeper_source control_source;
    struct gfsi_keeper_backing_table backings;
    bool removed;        /* out of the list; freed after the present round */
    struct gfs_err fail; /* why the last client could not start */
};

/* A request in progress, and the connection that waits for its answer. */
struct gfsi_keeper_conn {
    struct gfsi_keeper_conn *next;
    struct gfsi_holder *holder;
    struct gfsi_keeper_source source;
    int fd;
    bool removed; /* answered, or the caller is gone */
    uint16_t type;
    uint32_t seq;
    struct gfsi_keeper_mount *waits_for; /* the answer comes when more is known of it */
};

struct gfsi_holder {
    struct gfsi_holder_config config;
    int epoll_fd;
    int signal_fd;
    struct gfsi_keeper_source keeper_source;
    struct gfsi_keeper_source signal_source;
    char boot_id[40];
    bool ended; /* the keeper wants no more of us, or has died */
    bool stopping;
    int64_t stop_deadline;
    int64_t
        leave_until; /* since SIGTERM with --leave: until when a launcher is waited for; else 0 */
    int64_t published_at; /* to the page */
    struct gfsi_keeper_launch *launches;
    uint32_t launch_seq;
    struct gfsi_keeper_mount *mounts;
    size_t n_mounts;
    struct gfsi_keeper_conn *conns;
    struct gfs_buf out;         /* the message being sent */
    struct gfs_keeper_msg *msg; /* the message being served */
    char *in;                   /* its bytes */
};

/* holder.c */
int gfsi_keeper_watch(struct gfsi_holder *h, int fd, uint32_t events,
                      struct gfsi_keeper_source *source, struct gfs_err *err);
void gfsi_keeper_unwatch(struct gfsi_holder *h, int fd);

/* Writes to the page how the mount is now. */
void gfsi_holder_publish(struct gfsi_holder *h);

/* mount.c */
/* Mounts and adds to the list; `log_fd` is taken on success. `argv`: of a RESTART, or NULL. */
int gfsi_keeper_mount_new(struct gfsi_holder *h, const struct gfs_keeper_spec *spec,
                          const char *const *argv, int log_fd, struct gfsi_keeper_mount **out,
                          struct gfs_err *err);
/* Without device, session and client; not in the list. NULL when out of memory. */
struct gfsi_keeper_mount *gfsi_keeper_mount_alloc(struct gfsi_holder *h,
                                                  const struct gfs_keeper_spec *spec,
                                                  const char *const *argv);
/* Frees memory and descriptors; touches neither mount nor process. */
void gfsi_keeper_mount_free(struct gfsi_keeper_mount *m);
void gfsi_keeper_mount_link(struct gfsi_keeper_mount *m);
/* Starts the first client. */
void gfsi_keeper_mount_start(struct gfsi_keeper_mount *m);
/* Adds one whose device its launcher may have to the list. */
int gfsi_keeper_mount_remember(struct gfsi_holder *h, const struct gfsi_keeper_state *state,
                               struct gfs_err *err);
/* No launcher had it: the connection is lost. Removed when it cannot be mounted. */
void gfsi_keeper_mount_anew(struct gfsi_keeper_mount *m);
/* Takes what the session says of earlier clients. Returns whether the last one got ready. */
bool gfsi_keeper_mount_adopt_session(struct gfsi_keeper_mount *m);
void gfsi_keeper_mount_tick(struct gfsi_keeper_mount *m, int64_t now);
int gfsi_keeper_mount_unmount(struct gfsi_keeper_mount *m, bool lazy, bool *out_detached,
                              struct gfs_err *err);
void gfsi_keeper_mount_kill(struct gfsi_keeper_mount *m, int signal);
/* `argv` NULL: the present one. */
int gfsi_keeper_mount_restart(struct gfsi_keeper_mount *m, const char *const *argv,
                              struct gfs_err *err);
void gfsi_keeper_mount_info(const struct gfsi_keeper_mount *m, struct gfs_keeper_info *out);
/* The one that is not STOPPING; NULL: none. */
struct gfsi_keeper_mount *gfsi_keeper_mount_now(struct gfsi_holder *h);

/* recover.c */
int gfsi_keeper_recover_read_boot_id(char *out, size_t size);
void gfsi_keeper_recover_save(const struct gfsi_keeper_mount *m);
void gfsi_keeper_recover_forget(const struct gfsi_holder *h);
/* Takes over what an earlier holder has left, if it has. */
void gfsi_keeper_recover(struct gfsi_holder *h);

/* client_io.c: what a client says and what becomes of it. */
int gfsi_keeper_client_watch(struct gfsi_keeper_mount *m, struct gfs_err *err);
int gfsi_keeper_client_watch_pidfd(struct gfsi_keeper_mount *m, struct gfs_err *err);
/* The client is gone; `how` it ended, for people. */
void gfsi_keeper_client_ended(struct gfsi_keeper_mount *m, const char *how);
/* The same with a status of waitpid(2). */
void gfsi_keeper_client_exited(struct gfsi_keeper_mount *m, int status);
/* Does what gfsi_keeper_life_... asked for. */
void gfsi_keeper_client_act(struct gfsi_keeper_mount *m, unsigned actions);
/* Out of the list after this round; callers that wait for it are answered. */
void gfsi_keeper_mount_remove(struct gfsi_keeper_mount *m, int status, const char *text);

/* conn.c */
/* Takes a request from the keeper, and serves it. */
void gfsi_keeper_conn_accept(struct gfsi_keeper_source *source, uint32_t events);
/* Answers the request, which ends it; sets type and seq of `reply`. */
void gfsi_keeper_conn_send(struct gfsi_keeper_conn *c, struct gfs_keeper_msg *reply);
void gfsi_keeper_conn_reply(struct gfsi_keeper_conn *c, int status, const char *text);
void gfsi_keeper_conn_reply_info(struct gfsi_keeper_conn *c, const struct gfsi_keeper_mount *m);
/* Answers all that wait for `m` with one of the request types in `types` (bit = type). */
void gfsi_keeper_conn_answer(struct gfsi_holder *h, const struct gfsi_keeper_mount *m,
                             unsigned types, int status, const char *text);
void gfsi_keeper_conn_free(struct gfsi_keeper_conn *c);

/* request.c: serves h->msg. `log_fd` (-1: none) came with it; set to -1 when it is taken. */
void gfsi_keeper_request_serve(struct gfsi_keeper_conn *c, int *log_fd);

#endif
