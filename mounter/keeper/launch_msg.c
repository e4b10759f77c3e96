/* What a launcher says. It is another user: nothing it passes is used before it was looked at, and
 * nothing here can make the keeper wait. */
#include "launch.h"

#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/log.h>

#include "session_file.h"

#define FUSE_DEV_MAJOR 10 /* of /dev/fuse (linux/miscdevice.h) */
#define FUSE_DEV_MINOR 229

enum held_fd { FD_DEVICE, FD_SESSION, FD_CONTROL, FD_PIDFD };

static int serve_hello(struct gfsi_keeper_launch *l, const struct gfs_keeper_msg *msg,
                       struct gfs_err *err)
{
    struct gfs_keeper_msg reply = {
        .type = GFS_KEEPER_HELLO | GFS_KEEPER_REPLY,
        .seq = msg->seq,
        .version = GFS_KEEPER_VERSION,
        .flags = GFS_LAUNCH_KNOWS_LEAVE,
    };

    if (msg->version < GFS_KEEPER_VERSION) {
        reply.status = GFS_EUNSUPPORTED;
        reply.text = "this keeper speaks a later version";
        gfsi_keeper_launch_send(l, &reply, NULL, 0);
        return gfs_err_set(err, GFS_EUNSUPPORTED, "version %u", msg->version);
    }
    l->greeted = true;
    return gfsi_keeper_launch_send(l, &reply, NULL, 0);
}

/* What was passed as a FUSE device: is it one, and its connection alive? */
static int check_device(int fd, struct gfs_err *err)
{
    const struct gfsi_keeper_fusedev dev = {.fd = fd};
    struct stat st;

    if (fstat(fd, &st) != 0 || !S_ISCHR(st.st_mode) ||
        st.st_rdev != makedev(FUSE_DEV_MAJOR, FUSE_DEV_MINOR)) {
        return gfs_err_set(err, GFS_EPROTO, "launcher passed no FUSE device");
    }
    return gfsi_keeper_fusedev_alive(&dev) ? 0
                                           : gfs_err_set(err, GFS_EIO, "the connection has ended");
}

/* Takes over a client that runs. */
static int take_client(struct gfsi_keeper_mount *m, uint32_t pid, int *fds, struct gfs_err *err)
{
    m->client = (struct gfsi_keeper_client){
        .pid = (pid_t)pid,
        .pidfd = GFS_TAKE_FD(fds[FD_PIDFD]),
        .control_fd = GFS_TAKE_FD(fds[FD_CONTROL]),
    };
    m->answered_before = __atomic_load_n(&m->session->answered, __ATOMIC_RELAXED);
    m->spawn_seq = 0;
    return gfsi_keeper_client_watch(m, err);
}

/* What is remembered of an earlier keeper's time, its launcher has. */
static int adopt(struct gfsi_keeper_mount *m, uint32_t pid, int *fds, struct gfs_err *err)
{
    int rc = check_device(fds[FD_DEVICE], err);

    if (rc == 0) {
        rc = gfsi_keeper_session_take(fds[FD_SESSION], m->remembered_cookie, &m->session, err);
    }
    if (rc != 0) {
        return rc;
    }
    m->session_fd = GFS_TAKE_FD(fds[FD_SESSION]);
    m->dev.fd = GFS_TAKE_FD(fds[FD_DEVICE]);
    m->remembered = false;
    gfsi_keeper_mount_adopt_session(m);
    gfs_info("keeper", "mount taken over", "id=%s pid=%u", m->spec->id, pid);
    return pid != 0 ? take_client(m, pid, fds, err) : 0;
}

/* The launcher runs a client that we had given up, or an earlier keeper's. */
static void go_on(struct gfsi_keeper_mount *m, bool runs)
{
    int64_t now = gfs_clock_mono();
    bool ready =
        __atomic_load_n(&m->session->init_state, __ATOMIC_ACQUIRE) == GFS_SESSION_INIT_REPLIED;

    if (runs) {
        gfsi_keeper_life_adopt(&m->life, now, ready);
        gfsi_keeper_client_act(m, ready ? GFSI_LIFE_SERVES : 0);
        return;
    }
    gfsi_keeper_client_act(m, ready ? gfsi_keeper_life_adopt_lost(&m->life, now)
                                    : gfsi_keeper_life_start(&m->life, now));
}

static int serve_held(struct gfsi_keeper_launch *l, const struct gfs_keeper_msg *msg, int *fds,
                      size_t n_fds, struct gfs_err *err)
{
    struct gfsi_keeper_mount *m = gfsi_keeper_mount_now(l->holder);
    struct gfs_err why = GFS_ERR_INIT;
    int rc;

    if (n_fds != (msg->pid != 0 ? 4U : 3U)) {
        return gfs_err_set(err, GFS_EPROTO, "HELD with %zu descriptors", n_fds);
    }
    if (m == NULL || m->launch != l || strcmp(m->spec->id, msg->spec.id) != 0) {
        gfsi_keeper_launch_drop(l, msg->spec.id);
        return 0;
    }
    if (m->remembered) {
        rc = adopt(m, msg->pid, fds, &why);
    } else if (m->life.running || msg->pid == 0) {
        m->launcher_has_device =
            gfsi_keeper_session_same(m->session_fd, fds[FD_SESSION], NULL) == 0;
        return 0; /* as we know */
    } else {
        rc = gfsi_keeper_session_same(m->session_fd, fds[FD_SESSION], &why);
        rc = rc == 0 ? take_client(m, msg->pid, fds, &why) : rc;
    }
    if (rc != 0) {
        gfs_warn("keeper", "what the launcher holds is not used", "id=%s error=%s", m->spec->id,
                 GFS_Q(gfs_err_text(&why, rc)));
        return 0;
    }
    m->launcher_has_device = true;
    go_on(m, msg->pid != 0);
    return 0;
}

static void serve_ready(struct gfsi_keeper_launch *l)
{
    gfs_info("keeper", "launcher ready", "directory=%s", GFS_Q(l->dir));
    l->ready = true;
    for (struct gfsi_keeper_mount *m = l->holder->mounts; m != NULL; m = m->next) {
        if (m->launch == l && !m->removed && m->remembered) {
            gfsi_keeper_mount_anew(m);
        }
        if (m->launch == l && !m->removed) {
            gfsi_keeper_client_act(m, gfsi_keeper_life_launcher(&m->life, gfs_clock_mono(), true));
        }
    }
}

static void serve_leave(struct gfsi_keeper_launch *l)
{
    const struct gfs_keeper_msg reply = {.type = GFS_LAUNCH_LEAVE | GFS_KEEPER_REPLY};

    gfsi_keeper_launch_send(l, &reply, NULL, 0);
    gfsi_keeper_launch_lost(l, "it leaves");
}

static int serve_started(struct gfsi_keeper_mount *m, const struct gfs_keeper_msg *msg, int *fds,
                         size_t n_fds, struct gfs_err *err)
{
    if (n_fds != 1) {
        return gfs_err_set(err, GFS_EPROTO, "STARTED with %zu descriptors", n_fds);
    }
    m->spawning = false;
    m->launcher_has_device = true;
    m->client.pid = (pid_t)msg->pid;
    m->client.pidfd = GFS_TAKE_FD(fds[0]);
    if (gfsi_keeper_client_watch_pidfd(m, err) != 0) {
        return GFS_EPROTO;
    }
    gfsi_keeper_recover_save(m);
    gfs_info("keeper", "client started", "id=%s pid=%u generation=%u by=launcher", m->spec->id,
             msg->pid, m->session->generation);
    return 0;
}

static void serve_exited(struct gfsi_keeper_mount *m, const struct gfs_keeper_msg *msg)
{
    if (msg->pid != 0) {
        gfsi_keeper_client_exited(m, msg->status);
        return;
    }
    gfs_err_set(&m->fail, msg->status < 0 ? msg->status : GFS_EINTERNAL, "client of '%s': %s",
                m->spec->id, msg->text);
    gfsi_keeper_client_ended(m, "could not be started");
}

/* An adopted client was spawned under a number that this keeper does not have. */
static bool is_of_client(const struct gfsi_keeper_mount *m, const struct gfs_keeper_msg *msg)
{
    return m->spawn_seq != 0 ? m->spawn_seq == msg->seq : m->client.pid == (pid_t)msg->pid;
}

int gfsi_keeper_launch_message(struct gfsi_keeper_launch *l, int *fds, size_t n_fds,
                               struct gfs_err *err)
{
    const struct gfs_keeper_msg *msg = l->holder->msg;

    if (!l->greeted && msg->type != GFS_KEEPER_HELLO) {
        return gfs_err_set(err, GFS_EPROTO, "HELLO comes first");
    }
    switch (msg->type) {
    case GFS_KEEPER_HELLO: return serve_hello(l, msg, err);
    case GFS_LAUNCH_HELD: return serve_held(l, msg, fds, n_fds, err);
    case GFS_LAUNCH_READY: serve_ready(l); return 0;
    case GFS_LAUNCH_LEAVE: serve_leave(l); return 0;
    default: break;
    }

    struct gfsi_keeper_mount *m = l->holder->mounts;

    /* Of the client asked for last; what is said of earlier ones is known from their pidfds. */
    while (m != NULL && (m->launch != l || m->removed || !is_of_client(m, msg) ||
                         !m->life.running || strcmp(m->spec->id, msg->spec.id) != 0)) {
        m = m->next;
    }
    if (m != NULL && msg->type == GFS_LAUNCH_STARTED && m->spawning) {
        return serve_started(m, msg, fds, n_fds, err);
    }
    if (m != NULL && msg->type == GFS_LAUNCH_EXITED) {
        serve_exited(m, msg);
    }
    return 0;
}
