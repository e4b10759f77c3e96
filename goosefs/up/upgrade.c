#include "upgrade.h"

#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/file.h>
#include <gfs/base/log.h>

/* False if that cannot be told. A package manager installs another file under the same name. */
static bool runs_other_than(pid_t pid, const char *program)
{
    char path[64];
    struct stat runs, installed;

    snprintf(path, sizeof(path), "/proc/%d/exe", (int)pid);
    return stat(path, &runs) == 0 && stat(program, &installed) == 0 &&
           (runs.st_dev != installed.st_dev || runs.st_ino != installed.st_ino);
}

static bool is_outdated(const struct gfsi_up *up, const struct gfsi_up_process *process)
{
    char program[GFSI_UP_PATH_MAX];

    gfsi_up_path(program, "%s/%s", up->bin, gfsi_up_program(process->role));
    return runs_other_than(process->pid, program);
}

/* ---- the supervisor ---- */

static bool is_service(pid_t pid)
{
    struct gfs_buf text gfs_auto_buf;
    char path[64];

    gfs_buf_init(&text, 16384);
    snprintf(path, sizeof(path), "/proc/%d/cgroup", (int)pid);
    return gfs_file_read(path, &text, NULL) == 0 && strstr(gfs_buf_str(&text), "/goosefs@") != NULL;
}

static int check_replaceable(const struct gfsi_up *up, pid_t supervisor, struct gfs_err *err)
{
    const char *key = up->objects.key;
    char place[GFSI_UP_PATH_MAX];

    gfsi_up_mountpoint(up->dir, place);
    if (strcmp(place, up->mount) != 0 || !runs_other_than(supervisor, "/proc/self/exe")) {
        return gfs_err_set(err, GFS_EBUSY,
                           "%s is up already at %s (pid %d): 'goosefs down %s' stops it. Another "
                           "data set needs another name, in its objects or as the end of DIR",
                           key, place, (int)supervisor, key);
    }
    if (is_service(supervisor)) {
        return gfs_err_set(err, GFS_EBUSY,
                           "%s is up already as a service: after 'kill -KILL %d' systemd starts "
                           "the installed programs, and the mount stays",
                           key, (int)supervisor);
    }

    return gfsi_up_check_format(up->dir, err);
}

int gfsi_up_check_supervisor(const struct gfsi_up *up, struct gfs_err *err)
{
    const pid_t supervisor = gfsi_up_supervisor(up->dir);

    return supervisor != 0 ? check_replaceable(up, supervisor, err) : 0;
}

int gfsi_up_end_supervisor(const struct gfsi_up *up, struct gfs_err *err)
{
    const pid_t supervisor = gfsi_up_supervisor(up->dir);
    int pidfd gfs_auto_fd = supervisor != 0 ? (int)syscall(SYS_pidfd_open, supervisor, 0) : -1;

    /* The lock is asked again: from now on the pid cannot be another process's. */
    if (pidfd < 0 || gfsi_up_supervisor(up->dir) != supervisor) {
        return 0;
    }

    const int rc = check_replaceable(up, supervisor, err);

    if (rc == 0) {
        gfs_info("up", "replacing the supervisor of other programs", "pid=%d", (int)supervisor);
        gfsi_up_kill(pidfd); /* after SIGTERM it would unmount */
    }
    return rc;
}

/* ---- client and keeper ---- */

static const struct gfsi_up_process *find_role(const struct gfsi_up_processes *running,
                                               enum gfsi_up_role role)
{
    for (size_t i = 0; i < running->n; i++) {
        if (running->items[i].role == role) {
            return &running->items[i];
        }
    }

    return NULL;
}

bool gfsi_up_upgrade_client(const struct gfsi_up *up, const struct gfsi_up_processes *running)
{
    const struct gfsi_up_process *client = find_role(running, GFSI_UP_CLIENT);
    struct gfs_err err = GFS_ERR_INIT;

    if (client == NULL || find_role(running, GFSI_UP_KEEPER) == NULL ||
        client->hash == up->client.process.hash || !is_outdated(up, client)) {
        return false;
    }

    const int rc = gfsi_up_mount_client(up, &err);

    if (rc < 0) {
        gfs_warn("up", "the client is replaced after masters and workers", "error=%s",
                 GFS_Q(gfs_err_text(&err, rc)));
    }
    return rc == 0;
}

void gfsi_up_upgrade_keeper(struct gfsi_up *up)
{
    for (size_t i = 0; i < up->n_children; i++) {
        struct gfsi_up_process *process = &up->children[i].process;

        if (process->role == GFSI_UP_KEEPER && process->pid != 0 && is_outdated(up, process) &&
            gfsi_up_kill(process->pidfd)) {
            close(GFS_TAKE_FD(process->pidfd));
            process->pid = 0;
        }
    }
}
