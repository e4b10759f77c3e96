/* A mount's client: starting it, hearing from it, seeing it go. */
#include "keeper_priv.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/log.h>
#include <gfs/mounter/client_exec.h>
#include <gfs/mounter/packet.h>

#include "launch.h"

#define MESSAGES_PER_ROUND 32   /* of one client, so that none starves the others */
#define LOOP_MAX           8    /* actions that lead to events that lead to actions */
#define READ_AHEAD_KB      4096 /* four of the largest requests at the same time */

static void pidfd_ready(struct gfsi_keeper_source *source, uint32_t events);
static void control_ready(struct gfsi_keeper_source *source, uint32_t events);

static void close_client(struct gfsi_keeper_mount *m)
{
    const int fds[] = {m->client.control_fd, m->client.pidfd};

    for (size_t i = 0; i < 2; i++) {
        if (fds[i] >= 0) {
            gfsi_keeper_unwatch(m->holder, fds[i]);
            close(fds[i]);
        }
    }
    m->client = (struct gfsi_keeper_client){.pidfd = -1, .control_fd = -1};
}

static uint64_t answered(const struct gfsi_keeper_mount *m)
{
    return __atomic_load_n(&m->session->answered, __ATOMIC_RELAXED);
}

int gfsi_keeper_client_watch_pidfd(struct gfsi_keeper_mount *m, struct gfs_err *err)
{
    m->pidfd_source = (struct gfsi_keeper_source){.ready = pidfd_ready, .owner = m};
    return gfsi_keeper_watch(m->holder, m->client.pidfd, EPOLLIN, &m->pidfd_source, err);
}

static int watch_control(struct gfsi_keeper_mount *m, struct gfs_err *err)
{
    m->control_source = (struct gfsi_keeper_source){.ready = control_ready, .owner = m};
    return gfsi_keeper_watch(m->holder, m->client.control_fd, EPOLLIN, &m->control_source, err);
}

int gfsi_keeper_client_watch(struct gfsi_keeper_mount *m, struct gfs_err *err)
{
    int rc = gfsi_keeper_client_watch_pidfd(m, err);

    return rc == 0 ? watch_control(m, err) : rc;
}

/* ---- starting ---- */

/* As a child of the holder, which has one thread and little memory: fork is cheap and safe. */
static int start_child(struct gfsi_keeper_mount *m, int client_fd, struct gfs_err *err)
{
    const char *const *argv = m->argv != NULL ? m->argv : m->spec->argv;
    int rc = gfs_client_exec_start(
        &(struct gfs_client_exec){
            .id = m->spec->id,
            .program = argv[0],
            .argv = argv,
            .env = m->spec->env,
            .fuse_fd = m->dev.fd,
            .session_fd = m->session_fd,
            .control_fd = client_fd,
            .keeper_fd = m->client.control_fd,
            .log_fd = m->log_fd >= 0 ? m->log_fd : STDERR_FILENO,
            .uid = m->uid,
            .gid = m->gid,
            .oom_score_adj = m->holder->config.oom_score_adj, /* ours is not inherited */
        },
        &m->client.pid, &m->client.pidfd);

    if (rc != 0) {
        return gfs_err_set(err, rc, "starting a process: %s", gfs_err_string(rc));
    }
    rc = gfsi_keeper_client_watch_pidfd(m, err);
    if (rc != 0) {
        kill(m->client.pid, SIGKILL);
        waitpid(m->client.pid, NULL, 0);
        return rc;
    }
    gfsi_keeper_recover_save(m);
    gfs_info("keeper", "client started", "id=%s pid=%d generation=%u", m->spec->id, m->client.pid,
             m->session->generation);
    return 0;
}

static int start_client(struct gfsi_keeper_mount *m, struct gfs_err *err)
{
    int sockets[2];

    m->fail = (struct gfs_err)GFS_ERR_INIT;
    m->answered_before = answered(m);
    m->session->generation++;
    m->spawned_at = gfs_clock_mono();
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, sockets) != 0) {
        return gfs_err_set_errno(err, errno, "control socket");
    }

    int client_fd gfs_auto_fd = sockets[1];

    m->client = (struct gfsi_keeper_client){.pidfd = -1, .control_fd = sockets[0]};

    int rc = watch_control(m, err);

    if (rc == 0) {
        /* A launcher's answer is heard in launch_msg.c. */
        rc = m->launch != NULL ? gfsi_keeper_launch_spawn(m, client_fd, err)
                               : start_child(m, client_fd, err);
    }
    if (rc != 0) {
        close_client(m);
    }
    m->spawning = rc == 0 && m->launch != NULL;
    return rc;
}

/* ---- what the state machine asks for ---- */

static void revert_argv(struct gfsi_keeper_mount *m)
{
    free(m->argv);
    m->argv = GFS_TAKE_PTR(m->old_argv);
    gfsi_keeper_conn_answer(m->holder, m, 1u << GFS_KEEPER_RESTART, m->fail.code, m->fail.text);
}

void gfsi_keeper_mount_remove(struct gfsi_keeper_mount *m, int status, const char *text)
{
    m->removed = true;
    if (!m->life.running) {
        close_client(m); /* it may not have ended, as far as we know */
    }
    if (m->launch != NULL && m->launch->fd >= 0) {
        gfsi_keeper_launch_drop(m->launch, m->spec->id);
    }
    gfsi_keeper_conn_answer(m->holder, m, ~0U, status, text);
}

/* The first client failed: nothing of the mount may stay. */
static void roll_back(struct gfsi_keeper_mount *m)
{
    struct gfs_err err = GFS_ERR_INIT;
    bool detached;

    if (gfsi_keeper_fusedev_unmount(&m->dev, m->spec->mountpoint, true, &detached, &err) != 0) {
        gfs_error("keeper", "unmounting after a failed start", "id=%s error=%s", m->spec->id,
                  GFS_Q(err.text));
    }
    gfsi_keeper_recover_forget(m->holder);
    gfsi_keeper_mount_remove(m, m->fail.code, m->fail.text);
}

static void tell_serving(struct gfsi_keeper_mount *m)
{
    free(GFS_TAKE_PTR(m->old_argv));
    gfsi_keeper_conn_answer(m->holder, m, 1u << GFS_KEEPER_MOUNT | 1u << GFS_KEEPER_RESTART, 0,
                            NULL);
    m->request = 0;
}

/* A full socket is a client that does not read: the unanswered ping will tell. */
static void send_control(struct gfsi_keeper_mount *m, struct gfs_control_msg *msg)
{
    msg->magic = GFS_SESSION_MAGIC;
    msg->version = GFS_SESSION_VERSION;
    if (m->client.control_fd >= 0) {
        gfs_packet_send(m->client.control_fd, msg, sizeof(*msg), NULL, 0);
    }
}

/* Callers that wait get an error: better than to wait for ever. */
static void abort_connection(struct gfsi_keeper_mount *m)
{
    struct gfs_err err = GFS_ERR_INIT;

    gfs_error("keeper", "no client can be had, aborting the connection",
              "id=%s failures=%u last_error=%s", m->spec->id, m->life.failures,
              GFS_Q(m->fail.text));
    if (gfsi_keeper_fusedev_abort(&m->dev, &err) != 0) {
        gfs_error("keeper", "connection not aborted", "id=%s error=%s", m->spec->id,
                  GFS_Q(err.text));
    }
}

/* Does what `actions` ask; returns what follows from a client that could not even be started. */
static unsigned act_once(struct gfsi_keeper_mount *m, unsigned actions)
{
    struct gfs_err err = GFS_ERR_INIT;

    if ((actions & GFSI_LIFE_KILL) != 0) {
        gfsi_keeper_mount_kill(m, SIGKILL);
    }
    if ((actions & GFSI_LIFE_TERM) != 0) {
        gfsi_keeper_mount_kill(m, SIGTERM);
    }
    if ((actions & GFSI_LIFE_HUNG) != 0) {
        gfs_warn("keeper", "client does not answer, replacing it", "id=%s pid=%d", m->spec->id,
                 m->client.pid);
    }
    if ((actions & GFSI_LIFE_PING) != 0) {
        send_control(m, &(struct gfs_control_msg){.type = GFS_CONTROL_PING,
                                                  .value = (uint64_t)gfs_clock_mono()});
    }
    if ((actions & GFSI_LIFE_SERVES) != 0) {
        tell_serving(m);
    }
    if ((actions & GFSI_LIFE_REVERT) != 0) {
        revert_argv(m);
    }
    if ((actions & GFSI_LIFE_ABORT) != 0) {
        abort_connection(m);
    }
    if ((actions & GFSI_LIFE_BROKE) != 0) {
        gfs_error("keeper", "FUSE connection ended", "id=%s mountpoint=%s", m->spec->id,
                  GFS_Q(m->spec->mountpoint));
        gfsi_keeper_conn_answer(m->holder, m, ~0U, GFS_EIO, "the FUSE connection was aborted");
    }
    if ((actions & GFSI_LIFE_FAILED) != 0) {
        roll_back(m);
    }
    if ((actions & GFSI_LIFE_GONE) != 0) {
        gfsi_keeper_mount_remove(m, 0, NULL);
    }
    if ((actions & GFSI_LIFE_SPAWN) != 0 && m->holder->stopping) {
        /* At the end no file is served any more, open or not. */
        m->life.running = false;
        gfsi_keeper_mount_remove(m, GFS_EABORTED, "the keeper is stopping");
        return 0;
    }
    if ((actions & GFSI_LIFE_SPAWN) != 0 && start_client(m, &err) != 0) {
        m->fail = err;
        gfs_error("keeper", "client not started", "id=%s error=%s", m->spec->id, GFS_Q(err.text));
        return gfsi_keeper_life_exited(&m->life, gfs_clock_mono(),
                                       gfsi_keeper_fusedev_alive(&m->dev), false);
    }
    return 0;
}

/* The kernel sets it back when it gets the first client's answer to INIT. A mount that was taken over may be one of a
 * keeper that left it alone. */
static void raise_read_ahead(const struct gfsi_keeper_mount *m)
{
    struct gfs_err err = GFS_ERR_INIT;

    if (gfsi_keeper_fusedev_read_ahead(m->dev.minor, READ_AHEAD_KB, &err) != 0) {
        gfs_info("keeper",
                 "the kernel reads little ahead: /sys/devices/virtual/bdi must be writable",
                 "id=%s error=%s", m->spec->id, GFS_Q(err.text));
    }
}

void gfsi_keeper_client_act(struct gfsi_keeper_mount *m, unsigned actions)
{
    /* Each round is a client that could not be started; back-off ends this long before LOOP_MAX. */
    for (int i = 0; i < LOOP_MAX && actions != 0 && !m->removed; i++) {
        actions = act_once(m, actions);
    }
    if (m->known_state != m->life.state) {
        int64_t now = gfs_clock_mono();

        gfs_debug("keeper", "state", "id=%s from=%s to=%s after_ms=%lld restarts=%llu", m->spec->id,
                  gfs_keeper_state_name(m->known_state), gfs_keeper_state_name(m->life.state),
                  (long long)((now - m->since) / GFS_NS_PER_MS),
                  (unsigned long long)m->life.restarts);
        m->known_state = m->life.state;
        m->since = now;
        if (m->life.state == GFS_KEEPER_SERVING) {
            raise_read_ahead(m);
        }
        gfsi_holder_publish(m->holder);
    }
}

/* ---- what the client says ---- */

static void open_backing(struct gfsi_keeper_mount *m, const struct gfs_control_msg *msg, int fd)
{
    struct gfs_control_msg reply = {
        .type = GFS_CONTROL_BACKING_OPENED,
        .value = msg->value,
        .extra = msg->extra,
        .status = GFS_EUNSUPPORTED,
    };

    if (fd >= 0 && (m->spec->options & GFS_KEEPER_READ_ONLY) != 0 && msg->value != 0) {
        reply.status = gfsi_keeper_backing_open(&m->backings, m->dev.fd, msg->value, fd);
    }
    send_control(m, &reply);
}

/* For how long the client has worked at its oldest request, ns. That the kernel waits for one, too,
 * is asked only where it matters: it is another system call. */
static int64_t oldest_request(const struct gfsi_keeper_mount *m, const struct gfs_control_msg *msg)
{
    int64_t oldest = (int64_t)msg->extra * GFS_NS_PER_MS;

    if (m->life.stall_timeout == 0 || oldest < m->life.stall_timeout) {
        return 0;
    }
    return gfsi_keeper_fusedev_waiting(m->dev.minor) != 0 ? oldest : 0;
}

/* `fd` (-1: none) came with it and is the caller's. */
static void control_message(struct gfsi_keeper_mount *m, const struct gfs_control_msg *msg, int fd)
{
    int64_t now = gfs_clock_mono();

    switch (msg->type) {
    case GFS_CONTROL_READY:
        gfs_info("keeper", "client ready", "id=%s pid=%d ms=%lld", m->spec->id, m->client.pid,
                 (long long)((now - m->spawned_at) / GFS_NS_PER_MS));
        gfsi_keeper_client_act(m, gfsi_keeper_life_ready(&m->life, now));
        break;
    case GFS_CONTROL_FAIL:
        gfs_err_set(&m->fail,
                    msg->status < 0 && msg->status >= GFS_EUNKNOWN ? msg->status : GFS_EINTERNAL,
                    "client of '%s': %s", m->spec->id, msg->text);
        break;
    case GFS_CONTROL_PONG:
        gfsi_keeper_client_act(m, gfsi_keeper_life_pong(&m->life, now, oldest_request(m, msg)));
        break;
    case GFS_CONTROL_BACKING_OPEN: open_backing(m, msg, fd); break;
    case GFS_CONTROL_BACKING_CLOSE:
        gfsi_keeper_backing_close(&m->backings, m->dev.fd, msg->value);
        break;
    default: break;
    }
}

static void control_ready(struct gfsi_keeper_source *source, uint32_t events)
{
    struct gfsi_keeper_mount *m = source->owner;
    uint32_t before = gfs_log_set_request(m->request);

    (void)events;
    for (int i = 0; i < MESSAGES_PER_ROUND && m->client.control_fd >= 0 && !m->removed; i++) {
        struct gfs_control_msg msg;
        int fd gfs_auto_fd = -1;
        size_t n_fds = 1;
        ssize_t n = gfs_packet_recv(m->client.control_fd, &msg, sizeof(msg), &fd, &n_fds);

        if (n == GFS_ETIMEOUT) {
            break;
        }
        if (n == 0) {
            /* Its end is closed: it died, which the pidfd tells, or gave up on us. */
            gfsi_keeper_unwatch(m->holder, m->client.control_fd);
            break;
        }
        msg.text[sizeof(msg.text) - 1] = '\0';
        if (n == sizeof(msg) && msg.magic == GFS_SESSION_MAGIC &&
            msg.version == GFS_SESSION_VERSION) {
            control_message(m, &msg, fd);
        }
    }
    gfs_log_set_request(before);
}

/* ---- its end ---- */

void gfsi_keeper_client_ended(struct gfsi_keeper_mount *m, const char *how)
{
    if (!m->life.running) {
        return;
    }
    /* Its last words first. */
    control_ready(&m->control_source, 0);
    gfs_info("keeper", "client ended", "id=%s pid=%d how=%s state=%s", m->spec->id, m->client.pid,
             GFS_Q(how), gfs_keeper_state_name(m->life.state));
    if (m->fail.code == 0) {
        gfs_err_set(&m->fail, GFS_EINTERNAL, "client of '%s' %s before it was ready", m->spec->id,
                    how);
    }
    close_client(m);
    m->spawning = false;
    m->spawn_seq = 0;
    gfsi_keeper_backing_cleanup(&m->backings, m->dev.fd, m->session);
    gfsi_keeper_client_act(m, gfsi_keeper_life_exited(&m->life, gfs_clock_mono(),
                                                      gfsi_keeper_fusedev_alive(&m->dev),
                                                      answered(m) != m->answered_before));
}

void gfsi_keeper_client_exited(struct gfsi_keeper_mount *m, int status)
{
    char how[64];

    if (WIFSIGNALED(status)) {
        snprintf(how, sizeof(how), "was killed by signal %d", WTERMSIG(status));
    } else {
        snprintf(how, sizeof(how), "exited with status %d", WEXITSTATUS(status));
    }
    gfsi_keeper_client_ended(m, how);
}

static void pidfd_ready(struct gfsi_keeper_source *source, uint32_t events)
{
    struct gfsi_keeper_mount *m = source->owner;
    struct pollfd p = {.fd = m->client.pidfd, .events = POLLIN};
    int status = 0;

    (void)events;
    if (!m->life.running || m->client.pidfd < 0) {
        return;
    }

    /* A launcher's is no child of ours, nor one taken over from an earlier keeper. */
    pid_t waited = m->launch == NULL ? waitpid(m->client.pid, &status, WNOHANG) : -1;

    if (waited > 0) {
        gfsi_keeper_client_exited(m, status);
    } else if (waited < 0 && (m->launch != NULL || errno == ECHILD) && poll(&p, 1, 0) == 1) {
        gfsi_keeper_client_ended(m, "ended");
    }
}
