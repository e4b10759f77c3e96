/* `goosefs up`: checks, the lock, and whether it stays in the foreground. */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/file.h>
#include <gfs/base/str.h>

#include "owner.h"
#include "shell.h"
#include "up_priv.h"
#include "upgrade.h"

static int prepare(struct gfsi_up *up, struct gfs_err *err)
{
    char root[GFSI_UP_PATH_MAX];
    int rc = gfsi_up_objects_load(up->opts, &up->objects, err);

    rc = rc < 0 ? rc : gfsi_up_own_bin(up->bin, err);
    rc = rc < 0 ? rc : gfsi_up_check_machine(up->bin, err);
    rc = rc < 0 ? rc : gfsi_up_check_secrets(up->objects.dataset, err);
    rc = rc < 0 ? rc : gfsi_up_set_owner(&up->objects, up->opts->allow_other, err);
    rc = rc < 0 ? rc : gfsi_up_take_shell(&up->objects, up->opts->out, err);
    rc = rc < 0 ? rc : gfsi_up_absolute(up->opts->state_dir, root, err);
    if (rc < 0) {
        return rc;
    }

    gfsi_up_path(up->dir, "%s/%s", root, up->objects.key);
    if (strlen(up->dir) + strlen("/keeper.sock") >= sizeof(((struct sockaddr_un *)0)->sun_path)) {
        return gfs_err_set(err, GFS_ENAMETOOLONG,
                           "%s is too long for the sockets in it: give a shorter --state-dir",
                           up->dir);
    }

    rc = gfsi_up_find_mountpoint(up, err);
    rc = rc < 0 ? rc : gfsi_up_check_supervisor(up, err);
    rc = rc < 0 ? rc : gfsi_up_check_shell_keys(up, err);
    return rc < 0 ? rc : gfsi_up_check_mountpoint(up, root, err);
}

/* The link that tells `ps` and `down` where the mount is. */
static int link_mount(const struct gfsi_up *up, struct gfs_err *err)
{
    char path[GFSI_UP_PATH_MAX];
    char temporary[GFSI_UP_PATH_MAX];

    gfsi_up_path(path, "%s/mount", up->dir);
    gfsi_up_path(temporary, "%s/mount.new", up->dir);
    unlink(temporary);
    return symlink(up->mount, temporary) < 0 || rename(temporary, path) < 0
               ? gfs_err_set_errno(err, errno, "cannot write %s", path)
               : 0;
}

static int supervise(struct gfsi_up *up, struct gfs_err *err)
{
    int rc = gfsi_up_end_supervisor(up, err);

    rc = rc < 0 ? rc : gfsi_up_lock(up->dir, &up->lock_fd, err);
    rc = rc < 0 ? rc : link_mount(up, err);
    rc = rc < 0 ? rc : gfsi_up_configure(up, err);
    rc = rc < 0 ? rc : gfsi_up_note_shell_keys(up, err);
    rc = rc < 0 ? rc : gfsi_up_note_unsaved(up->dir, up->plan->writable, err);
    return rc < 0 ? rc : gfsi_up_supervise(up, err);
}

static int make_dirs(const struct gfsi_up *up, struct gfs_err *err)
{
    static const char *const names[] = {"run", "log", "pods"};
    int rc = gfs_mkdirs(up->dir, 0755, err);

    if (rc == 0 && !gfsi_up_owned(up->dir)) {
        rc = gfs_err_set(err, GFS_EPERM,
                         "%s is not a directory that root alone can write to: remove it, or give "
                         "another --state-dir",
                         up->dir);
    }

    for (size_t i = 0; rc == 0 && i < sizeof(names) / sizeof(names[0]); i++) {
        char path[GFSI_UP_PATH_MAX];

        gfsi_up_path(path, "%s/%s", up->dir, names[i]);
        rc = gfs_mkdirs(path, 0755, err);
    }

    return rc;
}

/* ---- in the background ---- */

static void interrupted(int signal)
{
    (void)signal; /* recv(2) ends with EINTR */
}

/* Shows what the supervisor says until it is ready. */
static int wait_until_ready(struct gfsi_up *up, int fd, struct gfs_err *err)
{
    const struct sigaction action = {.sa_handler = interrupted, .sa_flags = (int)SA_RESETHAND};
    char text[GFS_ERR_TEXT_MAX + 256];
    char last[GFS_ERR_TEXT_MAX] = "the supervisor ended";
    ssize_t n = 0;

    sigaction(SIGINT, &action, NULL);
    while ((n = recv(fd, text, sizeof(text) - 1, 0)) > 0) {
        text[n] = '\0';
        if (strcmp(text, "READY=1") == 0) {
            return 0;
        }
        if (gfs_str_has_prefix(text, "ERROR=")) {
            snprintf(last, sizeof(last), "%.*s", GFS_ERR_TEXT_MAX - 1, text + strlen("ERROR="));
        } else {
            fprintf(up->opts->out, "%s\n", strchr(text, '=') + 1);
            fflush(up->opts->out);
        }
    }

    return n < 0 && errno == EINTR
               ? gfs_err_set(err, GFS_ECANCELLED,
                             "%s goes on in the background: 'goosefs ps' shows it, 'goosefs down "
                             "%s' stops it",
                             up->objects.key, up->objects.key)
               : gfs_err_set(err, GFS_EIO, "%s", last);
}

/* In the child: no terminal any more, all output into a log. */
static int leave_terminal(const struct gfsi_up *up)
{
    char path[GFSI_UP_PATH_MAX];

    gfsi_up_path(path, "%s/log/supervisor.log", up->dir);

    int log gfs_auto_fd = open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0640);
    int null gfs_auto_fd = open("/dev/null", O_RDONLY | O_CLOEXEC);

    setsid();
    return log < 0 || null < 0 || dup2(null, 0) < 0 || dup2(log, 1) < 0 || dup2(log, 2) < 0 ||
                   chdir("/") < 0
               ? GFS_EIO
               : 0;
}

static int detach(struct gfsi_up *up, struct gfs_err *err)
{
    int pair[2] = {-1, -1};

    fflush(NULL);
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair) < 0) {
        return gfs_err_set_errno(err, errno, "cannot make a socket");
    }

    pid_t pid = fork();

    if (pid != 0) {
        close(pair[1]);

        int rc = pid < 0 ? gfs_err_set_errno(err, errno, "cannot fork")
                         : wait_until_ready(up, pair[0], err);

        close(pair[0]);
        return rc;
    }

    close(pair[0]);
    up->notify_fd = pair[1];

    int rc = leave_terminal(up);

    rc = rc < 0 ? rc : supervise(up, err);
    if (rc < 0) {
        char text[GFS_ERR_TEXT_MAX + 16];

        snprintf(text, sizeof(text), "ERROR=%s", gfs_err_text(err, rc));
        send(up->notify_fd, text, strlen(text), MSG_NOSIGNAL);
        fprintf(up->opts->err, "%s\n", text + strlen("ERROR="));
    }
    fflush(NULL);
    _exit(rc < 0);
}

/* sd_notify(3): a service manager waits until the data set can be read. */
static int service_manager(void)
{
    const char *path = getenv("NOTIFY_SOCKET");
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    int fd gfs_auto_fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);

    if (path == NULL || gfs_str_copy(address.sun_path, sizeof(address.sun_path), path) < 0) {
        return -1;
    }

    socklen_t len = (socklen_t)(offsetof(struct sockaddr_un, sun_path) + strlen(path));

    address.sun_path[0] = path[0] == '@' ? '\0' : path[0];
    return connect(fd, (const struct sockaddr *)&address, len) == 0 ? GFS_TAKE_FD(fd) : -1;
}

int gfs_up_run(const struct gfs_up_opts *opts, struct gfs_err *err)
{
    struct gfsi_up *up gfs_auto_free = calloc(1, sizeof(*up));

    if (up == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }

    up->opts = opts;
    up->lock_fd = up->notify_fd = up->hosts.guard = -1;
    gfs_buf_init(&up->masters, 4096);

    int rc = prepare(up, err);

    rc = rc < 0 ? rc : make_dirs(up, err);
    if (rc == 0 && opts->detach) {
        rc = detach(up, err);
    } else if (rc == 0) {
        up->notify_fd = service_manager();
        rc = supervise(up, err);
    }

    const int fds[] = {up->lock_fd, up->notify_fd, up->hosts.guard};

    for (size_t i = 0; i < sizeof(fds) / sizeof(fds[0]); i++) {
        if (fds[i] >= 0) {
            close(fds[i]);
        }
    }
    for (size_t i = 0; i < up->n_children; i++) {
        if (up->children[i].process.pidfd >= 0) {
            close(up->children[i].process.pidfd);
        }
    }
    for (size_t i = 0; i < up->n_leavers; i++) {
        if (up->leavers[i].child.process.pidfd >= 0) {
            close(up->leavers[i].child.process.pidfd);
        }
    }
    free(up->children);
    free(up->leavers);
    gfs_buf_fini(&up->masters);
    gfs_plan_free(up->plan);
    gfsi_up_objects_fini(&up->objects);
    return rc;
}
