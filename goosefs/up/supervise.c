/* The loop: starts processes, starts them again when they end, shows what happens. It never waits
 * for anything but events; what takes time is in talk.c. */
#include <poll.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/ioctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <unistd.h>

#include <gfs/base/auto.h>

#include "up_priv.h"

#define REFRESH_NS GFS_NS_PER_S        /* of the table on a terminal */
#define TRIM_NS    (60 * GFS_NS_PER_S) /* between looks at logs and certificates */

struct loop {
    struct gfsi_up *up;
    struct gfsi_up_talk talk;
    struct gfsi_up_view seen;
    char summary[GFS_ERR_TEXT_MAX + GFSI_UP_PATH_MAX]; /* as it was told last */
    int signal_fd;
    bool terminal, ready;
    int lines; /* of the table on the terminal */
    int64_t refresh, trim;
};

/* ---- telling people ---- */

static void clear_table(struct loop *loop)
{
    if (loop->lines > 0) {
        fprintf(loop->up->opts->screen, "\033[%dF\033[J", loop->lines);
        loop->lines = 0;
    }
}

/* A line that stays; also the status of a service, and what `--detach` shows while it waits. */
static void __attribute__((format(printf, 2, 3))) say(struct loop *loop, const char *fmt, ...)
{
    char text[GFS_ERR_TEXT_MAX + 200] = "STATUS=";
    size_t skip = strlen(text);
    char now[32] = "";
    va_list ap;

    va_start(ap, fmt);
    vsnprintf(text + skip, sizeof(text) - skip, fmt, ap);
    va_end(ap);
    if (loop->up->opts->detach) { /* into a log */
        gfs_clock_format_rfc3339(gfs_clock_wall_ms(), now, sizeof(now));
    }

    clear_table(loop);
    fprintf(loop->up->opts->out, "%s%s%s\n", now, now[0] != '\0' ? " " : "", text + skip);
    fflush(loop->up->opts->out);
    send(loop->up->notify_fd, text, strlen(text), MSG_DONTWAIT | MSG_NOSIGNAL);
}

bool gfsi_up_has_terminal(const struct gfsi_up *up)
{
    return up->opts->screen != NULL && isatty(fileno(up->opts->screen));
}

/* The data set and its processes, always at the bottom. */
static void show_table(struct loop *loop)
{
    const struct gfsi_up_processes none = {0};
    struct winsize size = {0};
    struct gfsi_up_processes list gfsi_auto_up_processes = {0};
    FILE *out = loop->up->opts->out;
    FILE *screen = loop->up->opts->screen;

    loop->refresh = gfs_clock_mono() + REFRESH_NS;
    if (!loop->terminal || gfsi_up_list(loop->up->dir, &list, NULL) < 0) {
        return;
    }

    /* Lines that have left the screen cannot be taken back, so a low one shows no processes. */
    ioctl(fileno(screen), TIOCGWINSZ, &size);

    bool fits = size.ws_row == 0 || list.n + 3 < size.ws_row;

    clear_table(loop);
    fputs("\033[?7l", screen); /* long lines are cut, not wrapped: the lines are counted */
    loop->lines = gfsi_up_table(out, loop->up->objects.key, getpid(), loop->up->mount, &loop->seen,
                                fits ? &list : &none);
    fflush(out);
    fputs("\033[?7h", screen);
    fflush(screen);
}

/* What changed since the last time, but for the cache, which changes all the time. */
static void tell_changes(struct loop *loop)
{
    char leader[GFSI_UP_NAME_MAX];
    char summary[sizeof(loop->summary)] = "";

    snprintf(leader, sizeof(leader), "%s", loop->seen.leader);
    gfsi_up_talk_view(&loop->talk, &loop->seen);
    if (strcmp(leader, loop->seen.leader) != 0 && loop->seen.leader[0] != '\0') {
        say(loop, "%s is the leader", loop->seen.leader);
    }

    FILE *text = fmemopen(summary, sizeof(summary), "w");

    if (text != NULL) {
        gfsi_up_summary(text, loop->up->mount, &loop->seen, false);
        fclose(text);
    }
    if (strcmp(summary, loop->summary) != 0) {
        memcpy(loop->summary, summary, sizeof(summary));
        say(loop, "%s is %s", loop->up->objects.key, summary);
    }
    if (!loop->ready && loop->seen.phase == GFS_DATASET_BOUND && loop->seen.served) {
        loop->ready = true;
        send(loop->up->notify_fd, "READY=1", 7, MSG_NOSIGNAL);
    }

    show_table(loop);
}

/* ---- processes ---- */

/* Starts the keeper and the masters first, because all others wait for them. They are last in the
 * list. */
static void start_due(struct loop *loop)
{
    int64_t now = gfs_clock_mono();

    for (size_t i = loop->up->n_children; i > 0; i--) {
        struct gfsi_up_child *child = &loop->up->children[i - 1];
        char why[GFS_ERR_TEXT_MAX];

        if (child->process.pid == 0 && child->again <= now &&
            !gfsi_up_child_start(child, loop->up->bin, loop->up->dir, why)) {
            say(loop, "%s: %s", child->process.name, why);
        }
    }
}

static int64_t next_event(const struct loop *loop)
{
    int64_t next = loop->terminal ? loop->refresh : loop->trim;

    for (size_t i = 0; i < loop->up->n_children; i++) {
        const struct gfsi_up_child *child = &loop->up->children[i];

        next = child->process.pid == 0 && child->again < next ? child->again : next;
    }

    return next;
}

/* Processes notice new files by themselves. A machine that slept for weeks needs them at once. */
static void certify(struct loop *loop)
{
    struct gfs_err err = GFS_ERR_INIT;
    int rc = gfsi_up_certify(loop->up, &err);

    if (rc < 0) {
        say(loop, "certificates can't be renewed: %s", gfs_err_text(&err, rc));
    }
}

static void child_ended(struct loop *loop, struct gfsi_up_child *child)
{
    char why[GFS_ERR_TEXT_MAX];
    char error[GFS_ERR_TEXT_MAX];

    gfsi_up_child_ended(child, why);
    gfsi_up_logs_error(loop->up->dir, child->process.name, error);
    if (error[0] != '\0') {
        say(loop, "%s %s and is started again: %s", child->process.name, why, error);
    } else {
        say(loop, "%s %s; it is started again, its log is %s/log/%s.log", child->process.name, why,
            loop->up->dir, child->process.name);
    }
    gfsi_up_talk_poke(&loop->talk);
}

/* Until a signal comes. */
static void run(struct loop *loop, struct pollfd *fds)
{
    struct gfsi_up *up = loop->up;

    for (;;) {
        start_due(loop);
        fds[0] = (struct pollfd){.fd = loop->signal_fd, .events = POLLIN};
        fds[1] = (struct pollfd){.fd = loop->talk.wake_fd, .events = POLLIN};
        for (size_t i = 0; i < up->n_children; i++) {
            fds[i + 2] = (struct pollfd){.fd = up->children[i].process.pidfd, .events = POLLIN};
        }

        int64_t left = next_event(loop) - gfs_clock_mono();
        uint64_t changes = 0;

        if (poll(fds, up->n_children + 2, left > 0 ? (int)(left / GFS_NS_PER_MS) + 1 : 0) < 0) {
            continue;
        }
        if (fds[0].revents != 0) {
            return;
        }
        for (size_t i = 0; i < up->n_children; i++) {
            if (fds[i + 2].revents != 0) {
                child_ended(loop, &up->children[i]);
            }
        }
        if (fds[1].revents != 0 && read(loop->talk.wake_fd, &changes, sizeof(changes)) > 0) {
            tell_changes(loop);
        }
        if (gfs_clock_mono() >= loop->refresh) {
            show_table(loop);
        }
        if (gfs_clock_mono() >= loop->trim) {
            gfsi_up_logs_trim(up->dir);
            certify(loop);
            loop->trim = gfs_clock_mono() + TRIM_NS;
        }
    }
}

/* ---- start and end ---- */

/* Before any thread: all of them inherit it. Under nohup(1) the end of the terminal is no signal to
 * stop. */
static int watch_signals(void)
{
    struct sigaction hangup = {0};
    sigset_t set;

    sigemptyset(&set);
    sigaddset(&set, SIGINT);
    sigaddset(&set, SIGTERM);
    sigaction(SIGHUP, NULL, &hangup);
    if (hangup.sa_handler != SIG_IGN) {
        sigaddset(&set, SIGHUP);
    }
    pthread_sigmask(SIG_BLOCK, &set, NULL);
    signal(SIGPIPE, SIG_IGN);
    return signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
}

static int stop(struct loop *loop, struct gfs_err *err)
{
    struct signalfd_siginfo info;

    if (read(loop->signal_fd, &info, sizeof(info)) > 0) {
        say(loop, "stopping %s: the client, then workers and masters. Once more kills them",
            loop->up->objects.key);
    }

    gfsi_up_talk_stop(&loop->talk);

    int rc = gfsi_up_stop_all(loop->up->dir, loop->signal_fd, err);

    gfsi_up_talk_join(&loop->talk);
    return rc;
}

int gfsi_up_supervise(struct gfsi_up *up, struct gfs_err *err)
{
    struct pollfd *fds gfs_auto_free = calloc(up->n_children + 2, sizeof(*fds));
    int signal_fd gfs_auto_fd = watch_signals();
    int wake_fd gfs_auto_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    struct loop loop = {
        .up = up,
        .talk = {.up = up, .wake_fd = wake_fd},
        .signal_fd = signal_fd,
        .terminal = gfsi_up_has_terminal(up),
    };

    if (fds == NULL || signal_fd < 0 || wake_fd < 0) {
        return gfs_err_set(err, GFS_ENOMEM, "cannot watch signals and threads");
    }

    start_due(&loop);
    if (up->n_leavers > 0) {
        say(&loop,
            "%zu worker%s more than wanted go%s on until nothing is lost with %s: the origin "
            "lacked what "
            "was written",
            up->n_leavers, up->n_leavers == 1 ? "" : "s", up->n_leavers == 1 ? "es" : "",
            up->n_leavers == 1 ? "it" : "them");
    }

    int rc = gfsi_up_talk_start(&loop.talk, err);

    if (rc == 0) {
        run(&loop, fds);
    }

    int stopped = stop(&loop, err);

    return rc < 0 ? rc : stopped;
}
