/* The launcher's clients: starting them, reporting them, waiting for their end. */
#include "launcher/launcher_priv.h"

#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/log.h>
#include <gfs/base/str.h>
#include <gfs/mounter/client_exec.h>

#define SELF "/proc/self/exe"

enum spawn_fd { FD_DEVICE, FD_SESSION, FD_CLIENT, FD_KEEPER };

static void close_fd(int *fd)
{
    if (*fd >= 0) {
        close(*fd);
    }
    *fd = -1;
}

static void close_kept(struct gfsi_launcher_client *c)
{
    close_fd(&c->fuse_fd);
    close_fd(&c->session_fd);
    close_fd(&c->keeper_fd);
}

static void clear(struct gfsi_launcher_client *c)
{
    *c = (struct gfsi_launcher_client){
        .fuse_fd = -1, .session_fd = -1, .keeper_fd = -1, .pidfd = -1};
}

void gfsi_launcher_clients_init(struct gfsi_launcher *l)
{
    for (size_t i = 0; i < GFS_LAUNCH_MOUNTS_MAX; i++) {
        clear(&l->clients[i]);
    }
}

void gfsi_launcher_clients_fini(struct gfsi_launcher *l)
{
    for (size_t i = 0; i < GFS_LAUNCH_MOUNTS_MAX; i++) {
        close_kept(&l->clients[i]);
        close_fd(&l->clients[i].pidfd);
    }
}

static struct gfsi_launcher_client *find(struct gfsi_launcher *l,
                                         const struct gfsi_launcher_link *link, const char *id)
{
    for (size_t i = 0; i < GFS_LAUNCH_MOUNTS_MAX; i++) {
        if (l->clients[i].link == link && strcmp(l->clients[i].id, id) == 0) {
            return &l->clients[i];
        }
    }
    return NULL;
}

bool gfsi_launcher_clients_any(const struct gfsi_launcher *l)
{
    for (size_t i = 0; i < GFS_LAUNCH_MOUNTS_MAX; i++) {
        if (l->clients[i].pid != 0) {
            return true;
        }
    }
    return false;
}

bool gfsi_launcher_clients_hold_mount(const struct gfsi_launcher *l,
                                      const struct gfsi_launcher_link *link)
{
    for (size_t i = 0; i < GFS_LAUNCH_MOUNTS_MAX; i++) {
        /* The device reports POLLERR once its connection has ended. */
        struct pollfd device = {.fd = l->clients[i].fuse_fd};

        if (l->clients[i].link == link && device.fd >= 0 && poll(&device, 1, 0) <= 0) {
            return true;
        }
    }
    return false;
}

int64_t gfsi_launcher_clients_settle_at(const struct gfsi_launcher *l)
{
    int64_t last = l->started_at;

    for (size_t i = 0; i < GFS_LAUNCH_MOUNTS_MAX; i++) {
        const struct gfsi_launcher_client *c = &l->clients[i];

        if (c->fuse_fd >= 0 && c->pid == 0) {
            return INT64_MAX;
        }
        last = c->fuse_fd >= 0 && c->started_at > last ? c->started_at : last;
    }
    return last + GFSI_LAUNCHER_SETTLE_NS;
}

void gfsi_launcher_clients_signal_all(struct gfsi_launcher *l, int signal)
{
    for (size_t i = 0; i < GFS_LAUNCH_MOUNTS_MAX; i++) {
        if (l->clients[i].pid != 0) {
            kill(l->clients[i].pid, signal);
        }
    }
}

/* ---- what the keeper is told ---- */

static void tell_exited(struct gfsi_launcher *l, struct gfsi_launcher_link *link, const char *id,
                        uint32_t seq, pid_t pid, int status, const char *text)
{
    gfsi_launcher_send(l, link,
                       &(struct gfs_keeper_msg){.type = GFS_LAUNCH_EXITED,
                                                .seq = seq,
                                                .spec.id = id,
                                                .pid = (uint32_t)pid,
                                                .status = status,
                                                .text = text},
                       NULL, 0);
}

void gfsi_launcher_clients_tell(struct gfsi_launcher *l, struct gfsi_launcher_link *link)
{
    for (size_t i = 0; i < GFS_LAUNCH_MOUNTS_MAX; i++) {
        const struct gfsi_launcher_client *c = &l->clients[i];
        const int fds[] = {c->fuse_fd, c->session_fd, c->keeper_fd, c->pidfd};
        const struct gfs_keeper_msg held = {
            .type = GFS_LAUNCH_HELD, .spec.id = c->id, .pid = (uint32_t)c->pid};

        if (c->link == link && c->fuse_fd >= 0) {
            gfsi_launcher_send(l, link, &held, fds, c->pid != 0 ? 4 : 3);
        }
    }
    gfsi_launcher_send(l, link, &(struct gfs_keeper_msg){.type = GFS_LAUNCH_READY}, NULL, 0);
}

/* ---- starting ---- */

static int start(struct gfsi_launcher *l, struct gfsi_launcher_client *c, int client_fd)
{
    const char *argv[GFS_KEEPER_ARGS_MAX + 2] = {l->config.name};

    memcpy(argv + 1, l->msg->argv, l->msg->n_argv * sizeof(char *));
    return gfs_client_exec_start(
        &(struct gfs_client_exec){
            .id = c->id,
            .program = SELF,
            .argv = argv,
            .env = l->msg->spec.env,
            .fuse_fd = c->fuse_fd,
            .session_fd = c->session_fd,
            .control_fd = client_fd,
            .keeper_fd = c->keeper_fd,
            .log_fd = STDERR_FILENO,
            .die_with_parent = true,
        },
        &c->pid, &c->pidfd);
}

void gfsi_launcher_clients_spawn(struct gfsi_launcher *l, struct gfsi_launcher_link *link, int *fds,
                                 size_t n_fds)
{
    const struct gfs_keeper_msg *msg = l->msg;

    if (n_fds != 4 || !gfs_keeper_id_valid(msg->spec.id) || !gfs_keeper_env_valid(msg->spec.env)) {
        tell_exited(l, link, msg->spec.id, msg->seq, 0, GFS_EINVAL, "the launcher refuses this");
        return;
    }
    /* The keeper may have seen the last client's end first. */
    gfsi_launcher_clients_reap(l);

    struct gfsi_launcher_client *c = find(l, link, msg->spec.id);

    c = c != NULL ? c : find(l, NULL, "");
    if (c == NULL || c->pid != 0) {
        tell_exited(l, link, msg->spec.id, msg->seq, 0, GFS_EBUSY,
                    c == NULL ? "the launcher has too many mounts" : "its last client still runs");
        return;
    }
    close_kept(c);
    clear(c);
    gfs_str_copy(c->id, sizeof(c->id), msg->spec.id);
    c->link = link;
    c->seq = msg->seq;
    c->fuse_fd = GFS_TAKE_FD(fds[FD_DEVICE]);
    c->session_fd = GFS_TAKE_FD(fds[FD_SESSION]);
    c->keeper_fd = GFS_TAKE_FD(fds[FD_KEEPER]);

    int rc = start(l, c, fds[FD_CLIENT]);

    if (rc != 0) {
        tell_exited(l, link, c->id, c->seq, 0, rc, gfs_err_string(rc));
        return;
    }
    c->started_at = gfs_clock_mono();
    gfs_info("launcher", "client started", "id=%s pid=%d", c->id, c->pid);
    gfsi_launcher_send(
        l, link,
        &(struct gfs_keeper_msg){
            .type = GFS_LAUNCH_STARTED, .seq = c->seq, .spec.id = c->id, .pid = (uint32_t)c->pid},
        &c->pidfd, 1);
}

void gfsi_launcher_clients_kill(struct gfsi_launcher *l, const struct gfsi_launcher_link *link)
{
    const struct gfsi_launcher_client *c = find(l, link, l->msg->spec.id);

    if (c != NULL && c->pid != 0 && l->msg->signal >= 1 && l->msg->signal < NSIG) {
        kill(c->pid, (int)l->msg->signal);
    }
}

/* A client that still serves open files of a detached mount goes on; its end frees the entry. */
void gfsi_launcher_clients_drop(struct gfsi_launcher *l, const struct gfsi_launcher_link *link)
{
    struct gfsi_launcher_client *c =
        gfs_keeper_id_valid(l->msg->spec.id) ? find(l, link, l->msg->spec.id) : NULL;

    if (c == NULL) {
        return;
    }
    gfs_info("launcher", "dropped", "id=%s pid=%d", c->id, c->pid);
    close_kept(c);
    if (c->pid == 0) {
        clear(c);
    }
}

static void ended(struct gfsi_launcher *l, struct gfsi_launcher_client *c, int status)
{
    const pid_t pid = c->pid;

    gfs_info("launcher", "client ended", "id=%s pid=%d signal=%d status=%d", c->id, pid,
             WIFSIGNALED(status) ? WTERMSIG(status) : 0,
             WIFEXITED(status) ? WEXITSTATUS(status) : 0);
    close_fd(&c->pidfd);
    c->pid = 0;
    tell_exited(l, c->link, c->id, c->seq, pid, status, NULL);
    if (c->fuse_fd < 0) {
        clear(c);
    }
}

int64_t gfsi_launcher_clients_end_stuck(struct gfsi_launcher *l, int64_t now)
{
    int64_t next = INT64_MAX;

    for (size_t i = 0; i < GFS_LAUNCH_MOUNTS_MAX; i++) {
        struct gfsi_launcher_client *c = &l->clients[i];

        if (c->pid != 0 && gfs_stuck_exit_check(&c->stuck, c->pid, now)) {
            gfs_warn("launcher", "client died with a thread stuck in the kernel", "id=%s pid=%d",
                     c->id, c->pid);
            kill(c->pid, SIGKILL);
            ended(l, c, W_EXITCODE(0, SIGKILL));
        }
        next = c->pid != 0 && c->stuck.check_at < next ? c->stuck.check_at : next;
    }
    return next;
}

void gfsi_launcher_clients_reap(struct gfsi_launcher *l)
{
    int status;
    pid_t pid;

    while ((pid = waitpid(-1, &status, WNOHANG)) > 0) {
        struct gfsi_launcher_client *c = l->clients;

        while (c < l->clients + GFS_LAUNCH_MOUNTS_MAX && c->pid != pid) {
            c++;
        }
        if (c == l->clients + GFS_LAUNCH_MOUNTS_MAX) {
            continue; /* as process 1 we inherit orphans */
        }
        ended(l, c, status);
    }
}
