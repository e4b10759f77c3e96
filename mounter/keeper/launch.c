/* Launch directories: listening in them, accepting their launchers, sending to these. */
#include "launch.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/log.h>
#include <gfs/mounter/packet.h>

#include "place.h"
#include "socket.h"

#define DIR_MODE           0750
#define SOCKET_MODE        0660
#define MESSAGES_PER_ROUND 32

static void launcher_ready(struct gfsi_keeper_source *source, uint32_t events);
static void listener_ready(struct gfsi_keeper_source *source, uint32_t events);

/* ---- listening ---- */

/* The client can write to the directory: no symbolic link is followed. */
static int open_dir(const char *dir, uint32_t gid, int *out, struct gfs_err *err)
{
    struct gfsi_keeper_place place gfs_auto_place = GFSI_KEEPER_PLACE_INIT;
    int fd gfs_auto_fd = -1;
    char path[GFS_KEEPER_PATH_MAX + sizeof(GFS_LAUNCH_SUBDIR) + 2];
    struct stat st;

    snprintf(path, sizeof(path), "%s/" GFS_LAUNCH_SUBDIR, dir);

    int rc = gfsi_keeper_place_open(path, true, &place, err);

    if (rc != 0) {
        return rc;
    }
    if (mkdirat(place.parent, place.leaf, DIR_MODE) != 0 && errno != EEXIST) {
        return gfs_err_set_errno(err, errno, "%s", path);
    }
    fd = openat(place.parent, place.leaf, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0 || fstat(fd, &st) != 0) {
        return gfs_err_set_errno(err, errno, "%s", path);
    }
    if (st.st_uid != geteuid()) {
        return gfs_err_set(err, GFS_EPERM, "%s belongs to another user", path);
    }
    if (fchown(fd, (uid_t)-1, gid) != 0 || fchmod(fd, DIR_MODE) != 0) {
        return gfs_err_set_errno(err, errno, "%s", path);
    }
    *out = GFS_TAKE_FD(fd);
    return 0;
}

/* By the directory's descriptor: no name is walked twice, and none is too long for sun_path. */
static int listen_in(int dir_fd, uint32_t gid, int *out, struct gfs_err *err)
{
    char path[64];

    snprintf(path, sizeof(path), "/proc/self/fd/%d/" GFS_LAUNCH_SOCKET, dir_fd);

    int rc = gfsi_keeper_listen(path, SOCKET_MODE, out, err);

    /* The change of group comes last: it is what a waiting launcher is woken by. */
    if (rc == 0 && fchownat(dir_fd, GFS_LAUNCH_SOCKET, (uid_t)-1, gid, AT_SYMLINK_NOFOLLOW) != 0) {
        rc = gfs_err_set_errno(err, errno, "socket for launchers");
    }
    return rc;
}

static int launch_new(struct gfsi_holder *h, const char *dir, uint32_t uid, uint32_t gid,
                      struct gfsi_keeper_launch **out, struct gfs_err *err)
{
    struct gfsi_keeper_launch *l = calloc(1, sizeof(*l));
    int rc;

    if (l == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "launch directory");
    }
    *l = (struct gfsi_keeper_launch){
        .holder = h, .dir_fd = -1, .listen_fd = -1, .fd = -1, .uid = uid};
    l->listen_source = (struct gfsi_keeper_source){.ready = listener_ready, .owner = l};
    l->source = (struct gfsi_keeper_source){.ready = launcher_ready, .owner = l};
    l->dir = strdup(dir);
    rc = l->dir == NULL ? gfs_err_set(err, GFS_ENOMEM, "launch directory")
                        : open_dir(dir, gid, &l->dir_fd, err);
    if (rc == 0) {
        rc = listen_in(l->dir_fd, gid, &l->listen_fd, err);
    }
    if (rc == 0) {
        rc = gfsi_keeper_watch(h, l->listen_fd, EPOLLIN, &l->listen_source, err);
    }
    if (rc != 0) {
        gfsi_keeper_launch_free(l);
        return rc;
    }
    *out = l;
    return 0;
}

int gfsi_keeper_launch_get(struct gfsi_holder *h, const char *dir, uint32_t uid, uint32_t gid,
                           struct gfsi_keeper_launch **out, struct gfs_err *err)
{
    struct gfsi_keeper_launch *l = h->launches;

    while (l != NULL && strcmp(l->dir, dir) != 0) {
        l = l->next;
    }
    if (l == NULL) {
        int rc = launch_new(h, dir, uid, gid, &l, err);

        if (rc != 0) {
            return rc;
        }
        l->next = h->launches;
        h->launches = l;
    }
    l->n_mounts++;
    *out = l;
    return 0;
}

void gfsi_keeper_launch_put(struct gfsi_keeper_launch *l)
{
    if (l != NULL) {
        l->n_mounts--;
    }
}

void gfsi_keeper_launch_free(struct gfsi_keeper_launch *l)
{
    if (l == NULL) {
        return;
    }
    if (l->fd >= 0) {
        close(l->fd);
    }
    if (l->listen_fd >= 0) {
        /* The directory stays: the launcher's pod may have it mounted. */
        unlinkat(l->dir_fd, GFS_LAUNCH_SOCKET, 0);
        close(l->listen_fd);
    }
    if (l->dir_fd >= 0) {
        close(l->dir_fd);
    }
    free(l->dir);
    free(l);
}

/* ---- its launcher ---- */

static void listener_ready(struct gfsi_keeper_source *source, uint32_t events)
{
    struct gfsi_keeper_launch *l = source->owner;
    int fd gfs_auto_fd = accept4(l->listen_fd, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);

    (void)events;
    if (fd < 0) {
        return;
    }
    if (!gfsi_keeper_peer_is(fd, l->uid)) {
        gfs_warn("keeper", "launcher of another user refused", "directory=%s", GFS_Q(l->dir));
        return;
    }
    /* The launcher before may have ended, and its socket not been read yet. */
    if (l->fd >= 0) {
        launcher_ready(&l->source, 0);
    }
    if (l->fd >= 0) {
        return; /* it tries again */
    }
    if (gfsi_keeper_watch(l->holder, fd, EPOLLIN, &l->source, NULL) == 0) {
        l->fd = GFS_TAKE_FD(fd);
        l->greeted = false;
        l->ready = false;
    }
}

void gfsi_keeper_launch_lost(struct gfsi_keeper_launch *l, const char *why)
{
    if (l->fd < 0) {
        return;
    }
    gfs_info("keeper", "launcher gone", "directory=%s reason=%s", GFS_Q(l->dir), GFS_Q(why));
    gfsi_keeper_unwatch(l->holder, l->fd);
    close(l->fd);
    l->fd = -1;
    l->greeted = false;
    l->ready = false;
    for (struct gfsi_keeper_mount *m = l->holder->mounts; m != NULL; m = m->next) {
        if (m->launch == l && !m->removed) {
            m->launcher_has_device = false;
            gfsi_keeper_client_act(m, gfsi_keeper_life_launcher(&m->life, gfs_clock_mono(), false));
        }
    }
    for (struct gfsi_keeper_mount *m = l->holder->mounts; m != NULL; m = m->next) {
        if (m->launch == l && !m->removed && m->spawning) {
            gfsi_keeper_client_ended(m, "did not start: its launcher is gone");
        }
    }
}

int gfsi_keeper_launch_send(struct gfsi_keeper_launch *l, const struct gfs_keeper_msg *msg,
                            const int *fds, size_t n_fds)
{
    struct gfs_buf *out = &l->holder->out;
    int rc = l->fd >= 0 ? gfs_keeper_msg_encode(msg, out) : GFS_EUNAVAIL;

    if (rc == 0) {
        rc = gfs_packet_send(l->fd, out->data, out->len, fds, n_fds);
    }
    if (rc == GFS_EUNAVAIL) {
        gfsi_keeper_launch_lost(l, "it does not read");
    }
    return rc;
}

int gfsi_keeper_launch_spawn(struct gfsi_keeper_mount *m, int client_fd, struct gfs_err *err)
{
    const int fds[] = {m->dev.fd, m->session_fd, client_fd, m->client.control_fd};
    const char *const *argv = m->argv != NULL ? m->argv : m->spec->argv;
    struct gfs_keeper_msg msg = {
        .type = GFS_LAUNCH_SPAWN,
        .seq = ++m->holder->launch_seq,
        .request = m->request,
        .spec = {.id = m->spec->id, .argv = argv + 1, .env = m->spec->env},
    };

    m->spawn_seq = msg.seq;
    gfs_debug("keeper", "asking the launcher for a client", "id=%s directory=%s", m->spec->id,
              GFS_Q(m->launch->dir));

    int rc = gfsi_keeper_launch_send(m->launch, &msg, fds, 4);

    return rc == 0 ? 0 : gfs_err_set(err, rc, "launcher at %s is gone", m->launch->dir);
}

void gfsi_keeper_launch_kill(const struct gfsi_keeper_mount *m, int signal)
{
    gfsi_keeper_launch_send(m->launch,
                            &(struct gfs_keeper_msg){.type = GFS_LAUNCH_KILL,
                                                     .spec.id = m->spec->id,
                                                     .signal = (uint32_t)signal},
                            NULL, 0);
}

void gfsi_keeper_launch_drop(struct gfsi_keeper_launch *l, const char *id)
{
    gfsi_keeper_launch_send(l, &(struct gfs_keeper_msg){.type = GFS_LAUNCH_DROP, .spec.id = id},
                            NULL, 0);
}

/* One message. False: no more now. */
static bool receive(struct gfsi_keeper_launch *l)
{
    struct gfsi_holder *h = l->holder;
    struct gfs_err err = GFS_ERR_INIT;
    int fds[GFS_LAUNCH_FDS_MAX];
    size_t n_fds = GFS_LAUNCH_FDS_MAX;
    ssize_t n = gfs_packet_recv(l->fd, h->in, GFS_KEEPER_MSG_MAX, fds, &n_fds);

    if (n == GFS_ETIMEOUT) {
        return false;
    }
    if (n == 0) {
        gfsi_keeper_launch_lost(l, "it ended");
        return false;
    }

    int rc = n < 0 ? gfs_err_set(&err, (int)n, "message is too long")
                   : gfs_keeper_msg_decode(h->in, (size_t)n, h->msg, &err);

    if (rc == 0) {
        rc = gfsi_keeper_launch_message(l, fds, n_fds, &err);
    }
    gfs_packet_close_fds(fds, n_fds);
    if (rc != 0) {
        gfsi_keeper_launch_lost(l, gfs_err_text(&err, rc));
    }
    return rc == 0;
}

static void launcher_ready(struct gfsi_keeper_source *source, uint32_t events)
{
    struct gfsi_keeper_launch *l = source->owner;

    (void)events;
    for (int i = 0; i < MESSAGES_PER_ROUND && l->fd >= 0 && receive(l); i++) {
    }
}
