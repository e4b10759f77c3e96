/* The launcher's loop: connects to the keeper, serves its messages, watches its clients. */
#include "launcher/launcher_priv.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/inotify.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/log.h>
#include <gfs/mounter/packet.h>
#include <gfs/mounter/session.h>

#define RETRY_MIN_NS (10 * GFS_NS_PER_MS)
#define RETRY_MAX_NS GFS_NS_PER_S
#define LEAVE_NS     (GFS_SESSION_KILL_S * GFS_NS_PER_S)

#define WATCHED (IN_CREATE | IN_MOVED_TO | IN_ATTRIB)

/* ---- the keeper ---- */

static void disconnect(struct gfsi_launcher_link *link, const char *why)
{
    if (link->fd < 0) {
        return;
    }
    gfs_info("launcher", "keeper gone, serving on", "reason=%s directory=%s", why,
             GFS_Q(link->directory));
    close(link->fd);
    link->fd = -1;
    link->greeted = false;
    link->asked_to_leave = false;
    link->connect_at = gfs_clock_mono();
}

void gfsi_launcher_send(struct gfsi_launcher *l, struct gfsi_launcher_link *link,
                        const struct gfs_keeper_msg *msg, const int *fds, size_t n_fds)
{
    int rc = gfs_keeper_msg_encode(msg, &l->out);

    if (link->fd >= 0 && link->greeted && rc == 0 &&
        gfs_packet_send(link->fd, l->out.data, l->out.len, fds, n_fds) == GFS_EUNAVAIL) {
        disconnect(link, "it does not read");
    }
}

/* By a descriptor of the directory: its path may be longer than sun_path. */
static int connect_to(const char *directory)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    int dir gfs_auto_fd = openat(AT_FDCWD, directory, O_PATH | O_DIRECTORY | O_CLOEXEC);
    int fd gfs_auto_fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

    if (dir < 0 || fd < 0) {
        return -1;
    }
    snprintf(address.sun_path, sizeof(address.sun_path), "/proc/self/fd/%d/%s/%s", dir,
             GFS_LAUNCH_SUBDIR, GFS_LAUNCH_SOCKET);
    return connect(fd, (struct sockaddr *)&address, sizeof(address)) == 0 ? GFS_TAKE_FD(fd) : -1;
}

/* Before each try, so that no change is missed: directories may come and go. */
static void watch(const struct gfsi_launcher *l, const char *directory)
{
    char sub[PATH_MAX];

    inotify_add_watch(l->inotify_fd, directory, WATCHED);
    if (snprintf(sub, sizeof(sub), "%s/%s", directory, GFS_LAUNCH_SUBDIR) < (int)sizeof(sub)) {
        inotify_add_watch(l->inotify_fd, sub, WATCHED);
    }
}

static bool wants_keeper(const struct gfsi_launcher *l, const struct gfsi_launcher_link *link)
{
    return !l->stopping && link->fd < 0 && !link->released;
}

static void try_connect(struct gfsi_launcher *l, struct gfsi_launcher_link *link)
{
    const struct gfs_keeper_msg hello = {
        .type = GFS_KEEPER_HELLO, .seq = 1, .version = GFS_KEEPER_VERSION};

    watch(l, link->directory);
    link->fd = connect_to(link->directory);
    if (link->fd >= 0 && (gfs_keeper_msg_encode(&hello, &l->out) != 0 ||
                          gfs_packet_send(link->fd, l->out.data, l->out.len, NULL, 0) != 0)) {
        close(link->fd);
        link->fd = -1;
    }
    if (link->fd < 0) {
        link->connect_at = gfs_clock_mono() + gfs_backoff_next(&link->backoff);
    }
}

static void serve_hello_reply(struct gfsi_launcher *l, struct gfsi_launcher_link *link)
{
    if (l->msg->status != 0) {
        gfs_error("launcher", "the keeper refuses this launcher", "error=%s", GFS_Q(l->msg->text));
        disconnect(link, "refused");
        link->connect_at = gfs_clock_mono() + RETRY_MAX_NS;
        return;
    }
    gfs_info("launcher", "keeper found", "directory=%s", GFS_Q(link->directory));
    link->greeted = true;
    link->keeper_knows_leave = (l->msg->flags & GFS_LAUNCH_KNOWS_LEAVE) != 0;
    gfs_backoff_reset(&link->backoff);
    gfsi_launcher_clients_tell(l, link);
}

static void stop(struct gfsi_launcher *l, const char *why)
{
    gfs_info("launcher", "stopping", "reason=%s", GFS_Q(why));
    l->stopping = true;
    l->kill_at = gfs_clock_mono() + LEAVE_NS;
    /* First, so that the keeper waits for the next launcher instead of asking us. */
    for (size_t i = 0; i < GFSI_LAUNCHER_LINKS; i++) {
        disconnect(&l->links[i], "stopping");
    }
    gfsi_launcher_clients_signal_all(l, SIGTERM);
}

/* After SIGTERM. A mount ends with the last descriptor of its device, so a keeper must have one. */
static void try_leave(struct gfsi_launcher *l)
{
    size_t n_held = 0, n_taken = 0, n_alone = 0;

    for (size_t i = 0; i < GFSI_LAUNCHER_LINKS; i++) {
        const struct gfsi_launcher_link *link = &l->links[i];

        if (gfsi_launcher_clients_hold_mount(l, link)) {
            n_held++;
            n_taken += link->released || (link->greeted && !link->keeper_knows_leave);
            n_alone += !link->released && !link->greeted;
        }
    }
    if (n_taken == n_held) {
        stop(l, n_held == 0 ? "it has no mount" : "the keeper has the mounts");
        return;
    }
    if (gfs_clock_mono() >= l->leave_until) {
        gfs_error("launcher", "no keeper took the mounts over", "seconds=%d",
                  GFS_LAUNCH_HANDOVER_S);
        stop(l, "out of time");
        return;
    }
    for (size_t i = 0; i < GFSI_LAUNCHER_LINKS; i++) {
        struct gfsi_launcher_link *link = &l->links[i];

        if (n_alone > 0) {
            /* A holder that waits for the next launcher would keep the next keeper from starting. */
            link->released = false;
        } else if (link->greeted && link->keeper_knows_leave && !link->asked_to_leave) {
            link->asked_to_leave = true;
            gfsi_launcher_send(l, link, &(struct gfs_keeper_msg){.type = GFS_LAUNCH_LEAVE}, NULL,
                               0);
        }
    }
}

static void serve(struct gfsi_launcher *l, struct gfsi_launcher_link *link, int *fds, size_t n_fds)
{
    switch (l->msg->type) {
    case GFS_KEEPER_HELLO | GFS_KEEPER_REPLY: serve_hello_reply(l, link); break;
    case GFS_LAUNCH_SPAWN: gfsi_launcher_clients_spawn(l, link, fds, n_fds); break;
    case GFS_LAUNCH_KILL: gfsi_launcher_clients_kill(l, link); break;
    case GFS_LAUNCH_DROP: gfsi_launcher_clients_drop(l, link); break;
    case GFS_LAUNCH_LEAVE | GFS_KEEPER_REPLY:
        link->released = link->asked_to_leave;
        disconnect(link, "it has the mount");
        break;
    default: break;
    }
}

static void keeper_ready(struct gfsi_launcher *l, struct gfsi_launcher_link *link)
{
    int fds[GFS_LAUNCH_FDS_MAX];
    size_t n_fds = GFS_LAUNCH_FDS_MAX;
    ssize_t n = gfs_packet_recv(link->fd, l->in, GFS_KEEPER_MSG_MAX, fds, &n_fds);

    if (n == GFS_ETIMEOUT) {
        return;
    }
    if (n == 0) {
        bool refused = !link->greeted;

        disconnect(link, "it closed the connection");
        if (refused) {
            /* Another launcher is connected, or this one is not allowed. */
            link->connect_at = gfs_clock_mono() + gfs_backoff_next(&link->backoff);
        }
        return;
    }
    if (n < 0 || gfs_keeper_msg_decode(l->in, (size_t)n, l->msg, NULL) != 0) {
        disconnect(link, "it does not speak the protocol");
    } else {
        uint32_t before = gfs_log_set_request(l->msg->request);

        serve(l, link, fds, n_fds);
        gfs_log_set_request(before);
    }
    gfs_packet_close_fds(fds, n_fds);
}

/* ---- the loop ---- */

static void signals_ready(struct gfsi_launcher *l)
{
    struct signalfd_siginfo info;

    while (read(l->signal_fd, &info, sizeof(info)) == sizeof(info)) {
        if (info.ssi_signo != SIGCHLD && l->leave_until == 0) {
            gfs_info("launcher", "serving until a keeper has the mounts", "signal=%u",
                     info.ssi_signo);
            l->leave_until = gfs_clock_mono() + GFS_LAUNCH_HANDOVER_S * GFS_NS_PER_S;
        }
    }
    gfsi_launcher_clients_reap(l);
}

static void changes_ready(struct gfsi_launcher *l)
{
    char events[4096] __attribute__((aligned(__alignof__(struct inotify_event))));

    while (read(l->inotify_fd, events, sizeof(events)) > 0) {
    }
    for (size_t i = 0; i < GFSI_LAUNCHER_LINKS; i++) {
        l->links[i].connect_at = gfs_clock_mono();
    }
}

/* The pod is ready only while its clients work: an update of all nodes must stop at the first whose client
 * does not. A file that can't be written changes nothing for readers. */
static void tell_settled(struct gfsi_launcher *l)
{
    const char *file = l->config.unsettled;
    bool settled = gfs_clock_mono() >= gfsi_launcher_clients_settle_at(l);

    if (file == NULL || file[0] == '\0' || settled == l->settled) {
        return;
    }
    if (settled) {
        unlink(file);
    } else {
        int fd gfs_auto_fd = open(file, O_WRONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0644);

        if (fd < 0) {
            gfs_warn("launcher", "nobody is told that clients do not work", "file=%s errno=%d",
                     GFS_Q(file), errno);
        }
    }
    l->settled = settled;
}

static int wait_ms(const struct gfsi_launcher *l, int64_t check_at)
{
    int64_t at = l->settled ? INT64_MAX : gfsi_launcher_clients_settle_at(l);

    at = check_at < at ? check_at : at;
    if (l->leave_until != 0 && l->leave_until < at) {
        at = l->leave_until;
    }
    for (size_t i = 0; i < GFSI_LAUNCHER_LINKS; i++) {
        if (wants_keeper(l, &l->links[i]) && l->links[i].connect_at < at) {
            at = l->links[i].connect_at;
        }
    }
    if (l->stopping) {
        at = l->kill_at;
    }
    if (at == INT64_MAX) {
        return -1;
    }

    int64_t left = at - gfs_clock_mono();

    return left <= 0 ? 0 : (int)(left / GFS_NS_PER_MS) + 1;
}

static int loop(struct gfsi_launcher *l, struct gfs_err *err)
{
    while (!l->stopping || gfsi_launcher_clients_any(l)) {
        /* A launcher that leaves starts no successor. The keeper then aborts the connection of a stuck client. */
        const int64_t check_at =
            l->leave_until == 0 ? gfsi_launcher_clients_end_stuck(l, gfs_clock_mono()) : INT64_MAX;
        struct pollfd fds[2 + GFSI_LAUNCHER_LINKS] = {
            {.fd = l->signal_fd, .events = POLLIN},
            {.fd = l->inotify_fd, .events = POLLIN},
        };

        for (size_t i = 0; i < GFSI_LAUNCHER_LINKS; i++) {
            fds[2 + i] = (struct pollfd){.fd = l->links[i].fd, .events = POLLIN};
        }
        tell_settled(l);
        if (poll(fds, sizeof(fds) / sizeof(fds[0]), wait_ms(l, check_at)) < 0 && errno != EINTR) {
            return gfs_err_set_errno(err, errno, "poll");
        }
        for (size_t i = 0; i < GFSI_LAUNCHER_LINKS; i++) {
            if (fds[2 + i].revents != 0 && l->links[i].fd >= 0) {
                keeper_ready(l, &l->links[i]);
            }
        }
        if (fds[0].revents != 0) {
            signals_ready(l);
        }
        if (fds[1].revents != 0) {
            changes_ready(l);
        }
        if (l->leave_until != 0 && !l->stopping) {
            try_leave(l);
        }
        if (l->stopping && gfs_clock_mono() >= l->kill_at) {
            gfsi_launcher_clients_signal_all(l, SIGKILL);
            l->kill_at += LEAVE_NS;
        }
        for (size_t i = 0; i < GFSI_LAUNCHER_LINKS; i++) {
            if (wants_keeper(l, &l->links[i]) && gfs_clock_mono() >= l->links[i].connect_at) {
                try_connect(l, &l->links[i]);
            }
        }
    }
    return 0;
}

static int init_links(struct gfsi_launcher *l, struct gfs_err *err)
{
    static const char *const below[GFSI_LAUNCHER_LINKS] = {"", "/" GFS_LAUNCH_SECOND};
    int rc = 0;

    for (size_t i = 0; i < GFSI_LAUNCHER_LINKS; i++) {
        struct gfsi_launcher_link *link = &l->links[i];

        link->fd = -1;
        gfs_backoff_init(&link->backoff, RETRY_MIN_NS, RETRY_MAX_NS, (uint64_t)getpid());
        if (snprintf(link->directory, sizeof(link->directory), "%s%s", l->config.directory,
                     below[i]) >= (int)sizeof(link->directory)) {
            rc = gfs_err_set(err, GFS_ENAMETOOLONG, "the launcher's directory is too long");
        }
    }
    return rc;
}

static int set_up(struct gfsi_launcher *l, struct gfs_err *err)
{
    sigset_t set;

    l->in = malloc(GFS_KEEPER_MSG_MAX);
    l->msg = calloc(1, sizeof(*l->msg));
    if (l->in == NULL || l->msg == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "launcher");
    }
    sigemptyset(&set);
    sigaddset(&set, SIGTERM);
    sigaddset(&set, SIGINT);
    sigaddset(&set, SIGCHLD);
    if (sigprocmask(SIG_BLOCK, &set, NULL) != 0) {
        return gfs_err_set_errno(err, errno, "sigprocmask");
    }
    l->signal_fd = signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
    l->inotify_fd = inotify_init1(IN_CLOEXEC | IN_NONBLOCK);
    if (l->signal_fd < 0 || l->inotify_fd < 0) {
        return gfs_err_set_errno(err, errno, "launcher");
    }
    return 0;
}

int gfs_launcher_run(const struct gfs_launcher_config *config, struct gfs_err *err)
{
    struct gfsi_launcher *l = calloc(1, sizeof(*l));
    int rc;

    if (l == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "launcher");
    }
    *l = (struct gfsi_launcher){.config = *config, .signal_fd = -1, .inotify_fd = -1};
    l->started_at = gfs_clock_mono();
    l->settled = true;
    gfsi_launcher_clients_init(l);
    gfs_buf_init(&l->out, GFS_KEEPER_MSG_MAX);
    rc = init_links(l, err);
    if (rc == 0) {
        rc = set_up(l, err);
    }
    if (rc == 0) {
        rc = loop(l, err);
    }
    gfsi_launcher_clients_fini(l);
    for (size_t i = 0; i < GFSI_LAUNCHER_LINKS; i++) {
        gfs_packet_close_fds(&l->links[i].fd, 1);
    }
    gfs_packet_close_fds((const int[]){l->signal_fd, l->inotify_fd}, 2);
    gfs_buf_fini(&l->out);
    free(l->msg);
    free(l->in);
    free(l);
    return rc;
}
