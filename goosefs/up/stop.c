/* The end: processes role by role, the mount. */
#include <errno.h>
#include <ftw.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/mounter/mounttable.h>

#include "up_priv.h"

#define GRACE_NS (10 * GFS_NS_PER_S)

static void signal_all(const struct gfsi_up_processes *list, enum gfsi_up_role role, int signal)
{
    for (size_t i = 0; i < list->n; i++) {
        if (list->items[i].role == role && list->items[i].pidfd >= 0) {
            syscall(SYS_pidfd_send_signal, list->items[i].pidfd, signal, NULL, 0);
        }
    }
}

/* Whether the process ends before `deadline`; `signal_fd` becoming readable is one, too. */
static bool wait_end(int pidfd, int signal_fd, int64_t deadline)
{
    struct pollfd fds[] = {{.fd = pidfd, .events = POLLIN}, {.fd = signal_fd, .events = POLLIN}};
    int64_t left = 0;

    while ((left = deadline - gfs_clock_mono()) > 0 && fds[1].revents == 0) {
        if (poll(fds, 2, (int)(left / GFS_NS_PER_MS) + 1) > 0 && fds[0].revents != 0) {
            return true;
        }
    }

    return false;
}

bool gfsi_up_kill(int pidfd)
{
    syscall(SYS_pidfd_send_signal, pidfd, SIGKILL, NULL, 0);
    return wait_end(pidfd, -1, gfs_clock_mono() + GRACE_NS);
}

static void stop_role(const struct gfsi_up_processes *list, enum gfsi_up_role role, int signal_fd)
{
    int64_t deadline = gfs_clock_mono() + GRACE_NS;
    bool killed = false;

    signal_all(list, role, SIGTERM);
    for (size_t i = 0; i < list->n; i++) {
        const struct gfsi_up_process *process = &list->items[i];

        if (process->role != role || process->pidfd < 0 ||
            wait_end(process->pidfd, killed ? -1 : signal_fd, deadline)) {
            continue;
        }

        killed = true;
        signal_all(list, role, SIGKILL);
        deadline = gfs_clock_mono() + GRACE_NS;
        wait_end(process->pidfd, -1, deadline);
    }
}

void gfsi_up_stop(const struct gfsi_up_processes *list, int signal_fd)
{
    for (int role = 0; role < GFSI_UP_ROLES; role++) {
        stop_role(list, (enum gfsi_up_role)role, signal_fd);
    }
}

bool gfsi_up_mount_left(const char *dir, char out[GFSI_UP_PATH_MAX])
{
    struct statfs fs;

    return gfsi_up_mountpoint(dir, out) && statfs(out, &fs) < 0 && errno == ENOTCONN;
}

static int unmount_left(const char *dir, struct gfs_err *err)
{
    char mount[GFSI_UP_PATH_MAX];
    int rc = 0;

    while (rc == 0 && gfsi_up_mount_left(dir, mount)) {
        rc = gfs_mount_unmount(mount, GFS_UNMOUNT_LAZY, err);
    }

    return rc;
}

int gfsi_up_stop_all(const char *dir, int signal_fd, struct gfs_err *err)
{
    struct gfsi_up_processes list gfsi_auto_up_processes = {0};
    int rc = gfsi_up_find(dir, &list, err);

    if (rc < 0) {
        return rc;
    }

    /* What is written until the last worker has ended counts, so the masters are asked then. */
    for (int role = 0; role < GFSI_UP_ROLES; role++) {
        if (role == GFSI_UP_MASTER) {
            gfsi_up_settle(dir);
        }
        stop_role(&list, (enum gfsi_up_role)role, signal_fd);
    }

    return unmount_left(dir, err);
}

static int remove_one(const char *path, const struct stat *st, int type, struct FTW *ftw)
{
    (void)st;
    (void)type;
    (void)ftw;
    return remove(path) < 0 && errno != ENOENT ? -1 : 0;
}

int gfsi_up_remove_tree(const char *path, struct gfs_err *err)
{
    if (nftw(path, remove_one, 16, FTW_DEPTH | FTW_PHYS | FTW_MOUNT) != 0 && errno != ENOENT) {
        return gfs_err_set_errno(err, errno, "cannot remove %s", path);
    }

    return 0;
}
