/* State files written, removed, and at the start read: a new holder takes over the client of the one
 * before it, and mounts anew what has no client any more. */
#include "keeper_priv.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/file.h>
#include <gfs/base/log.h>
#include <gfs/base/str.h>

#include "session_file.h"

/* Valid ids do not begin with a dot: no mount's file has the name of another one's temporary. */
static bool state_path(const struct gfsi_holder *h, bool temporary, char out[PATH_MAX])
{
    return snprintf(out, PATH_MAX, "%s/%s%s", h->config.state_dir, temporary ? ".new-" : "",
                    h->config.id) < PATH_MAX;
}

int gfsi_keeper_recover_read_boot_id(char *out, size_t size)
{
    struct gfs_buf text gfs_auto_buf;
    int rc;

    gfs_buf_init(&text, 128);
    rc = gfs_file_read("/proc/sys/kernel/random/boot_id", &text, NULL);
    if (rc != 0 || text.len == 0) {
        return rc != 0 ? rc : GFS_EIO;
    }
    text.data[strcspn(text.data, "\n")] = '\0';
    return gfs_str_copy(out, size, text.data);
}

static int write_file(const char *temporary, const char *path, const struct gfs_buf *content)
{
    int fd gfs_auto_fd =
        openat(AT_FDCWD, temporary, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);

    if (fd < 0) {
        return gfs_err_from_errno(errno);
    }
    if (gfs_write_all(fd, content->data, content->len) != 0 || rename(temporary, path) != 0) {
        int saved = errno;

        unlink(temporary);
        return gfs_err_from_errno(saved);
    }
    return 0;
}

void gfsi_keeper_recover_save(const struct gfsi_keeper_mount *m)
{
    const struct gfsi_holder *h = m->holder;
    struct gfsi_keeper_state state = {
        .cookie = m->session->cookie,
        .pid = m->client.pid,
        .minor = m->dev.minor,
        .made_dir = m->dev.made_dir,
        .spec = m->spec,
        .argv = m->argv,
    };
    struct gfs_buf content gfs_auto_buf;
    char temporary[PATH_MAX];
    char path[PATH_MAX];

    gfs_buf_init(&content, GFSI_STATE_MAX);

    int rc = gfsi_keeper_state_encode(&state, h->boot_id, &content);

    if (rc == 0) {
        rc = state_path(h, false, path) && state_path(h, true, temporary)
                 ? write_file(temporary, path, &content)
                 : GFS_ENAMETOOLONG;
    }
    if (rc != 0) {
        gfs_warn("keeper", "state not written, a successor will not find this mount",
                 "id=%s directory=%s error=%s", m->spec->id, GFS_Q(h->config.state_dir),
                 GFS_Q(gfs_err_string(rc)));
    }
}

void gfsi_keeper_recover_forget(const struct gfsi_holder *h)
{
    char path[PATH_MAX];

    if (state_path(h, false, path)) {
        unlink(path);
    }
}

/* ---- taking over ---- */

static int take_fd(const struct gfsi_keeper_mount *m, int number)
{
    return (int)syscall(SYS_pidfd_getfd, m->client.pidfd, number, 0U);
}

/* The descriptors of a process that claims to be our client: the session's cookie proves it. */
static int take_client(struct gfsi_keeper_mount *m, const struct gfsi_keeper_state *state,
                       struct gfs_err *err)
{
    m->client.pid = state->pid;
    m->client.pidfd = (int)syscall(SYS_pidfd_open, state->pid, 0U);
    if (m->client.pidfd < 0) {
        return gfs_err_set_errno(err, errno, "process %d", state->pid);
    }
    m->session_fd = take_fd(m, GFS_SESSION_STATE_FD);

    int rc = m->session_fd < 0
                 ? gfs_err_set_errno(err, errno, "taking descriptors of process %d", state->pid)
                 : gfsi_keeper_session_take(m->session_fd, state->cookie, &m->session, err);

    if (rc != 0) {
        return rc;
    }
    m->dev = (struct gfsi_keeper_fusedev){
        .fd = take_fd(m, GFS_SESSION_FUSE_FD),
        .minor = state->minor,
        .made_dir = state->made_dir,
    };
    m->client.control_fd = take_fd(m, GFS_SESSION_KEEPER_FD);
    m->log_fd = take_fd(m, STDERR_FILENO);
    if (m->dev.fd < 0 || m->client.control_fd < 0) {
        return gfs_err_set_errno(err, errno, "taking descriptors of process %d", state->pid);
    }
    if (!gfsi_keeper_fusedev_alive(&m->dev)) {
        return gfs_err_set(err, GFS_EIO, "connection of process %d has ended", state->pid);
    }
    return gfsi_keeper_client_watch(m, err);
}

/* The client of an earlier keeper serves on: the mount continues with it. */
static int adopt(struct gfsi_holder *h, const struct gfsi_keeper_state *state, struct gfs_err *err)
{
    struct gfsi_keeper_mount *m = gfsi_keeper_mount_alloc(h, state->spec, state->argv);
    int rc = m != NULL ? take_client(m, state, err) : gfs_err_set(err, GFS_ENOMEM, "mount");

    if (rc != 0) {
        if (m != NULL && m->session != NULL) { /* it is ours, and serves nothing any more */
            syscall(SYS_pidfd_send_signal, m->client.pidfd, SIGKILL, NULL, 0U);
        }
        gfsi_keeper_mount_free(m);
        return rc;
    }
    gfsi_keeper_life_adopt(&m->life, gfs_clock_mono(), gfsi_keeper_mount_adopt_session(m));
    gfsi_keeper_mount_link(m);
    gfs_info("keeper", "client taken over", "id=%s pid=%d", m->spec->id, state->pid);
    return 0;
}

/* Keeper and client died together, and the connection with them. */
static int mount_anew(struct gfsi_holder *h, const struct gfsi_keeper_state *state, const char *why,
                      struct gfs_err *err)
{
    struct gfsi_keeper_mount *m;
    int rc = gfsi_keeper_mount_new(h, state->spec, state->argv, -1, &m, err);

    if (rc == 0) {
        m->dev.made_dir = m->dev.made_dir || state->made_dir;
        m->remounts++;
        gfsi_keeper_mount_start(m);
        gfs_warn("keeper", "mounted anew, open files of before are lost", "id=%s reason=%s",
                 state->spec->id, GFS_Q(why));
    }
    return rc;
}

static int read_and_take(struct gfsi_holder *h, const char *path,
                         struct gfsi_keeper_state_file *file, struct gfs_err *err)
{
    struct gfs_buf content gfs_auto_buf;
    struct gfs_err why = GFS_ERR_INIT;

    gfs_buf_init(&content, GFSI_STATE_MAX);

    int rc = gfs_file_read(path, &content, err);

    if (rc == 0) {
        rc = gfsi_keeper_state_decode(gfs_buf_str(&content), content.len, h->boot_id, file, err);
        /* The file is never synced, so a power failure may leave it empty. */
        if (rc == GFS_ENOENT || content.len == 0) {
            gfs_info("keeper", "the mount ended with the last boot", "id=%s", h->config.id);
            unlink(path);
            return 0;
        }
    }
    if (rc != 0) {
        return rc;
    }
    if (strcmp(file->state.spec->id, h->config.id) != 0) {
        return gfs_err_set(err, GFS_ECORRUPT, "it is of '%s'", file->state.spec->id);
    }
    if (file->state.spec->launch[0] != '\0') {
        return gfsi_keeper_mount_remember(h, &file->state, err);
    }
    return adopt(h, &file->state, &why) == 0 ? 0 : mount_anew(h, &file->state, why.text, err);
}

void gfsi_keeper_recover(struct gfsi_holder *h)
{
    struct gfsi_keeper_state_file *file gfs_auto_free = malloc(sizeof(*file));
    struct gfs_err err = GFS_ERR_INIT;
    char path[PATH_MAX];

    if (file == NULL || !state_path(h, false, path) || access(path, F_OK) != 0) {
        return;
    }
    if (read_and_take(h, path, file, &err) != 0) {
        gfs_error("keeper", "mount not recovered", "id=%s error=%s", h->config.id, GFS_Q(err.text));
        unlink(path);
    }
}
