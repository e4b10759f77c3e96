/* A holder's loop: sources, time, what the keeper sees of it, and the end. */
#include "holder.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include <gfs/base/buf.h>
#include <gfs/base/clock.h>
#include <gfs/base/log.h>
#include <gfs/base/str.h>
#include <gfs/mounter/packet.h>

#include "keeper_priv.h"
#include "launch.h"
#include "socket.h"

#define EVENTS_PER_ROUND 64
#define STOP_KILL_NS     (8 * GFS_NS_PER_S) /* until SIGKILL of clients; `goosefs down` waits 10 s */

int gfsi_keeper_watch(struct gfsi_holder *h, int fd, uint32_t events,
                      struct gfsi_keeper_source *source, struct gfs_err *err)
{
    struct epoll_event ev = {.events = events, .data.ptr = source};

    if (epoll_ctl(h->epoll_fd, EPOLL_CTL_ADD, fd, &ev) != 0) {
        return gfs_err_set_errno(err, errno, "epoll_ctl");
    }
    return 0;
}

void gfsi_keeper_unwatch(struct gfsi_holder *h, int fd)
{
    epoll_ctl(h->epoll_fd, EPOLL_CTL_DEL, fd, NULL);
}

/* ---- set-up ---- */

static void signal_ready(struct gfsi_keeper_source *source, uint32_t events);

static int set_up(struct gfsi_holder *h, struct gfs_err *err)
{
    int rc;

    h->in = malloc(GFS_KEEPER_MSG_MAX);
    h->msg = calloc(1, sizeof(*h->msg));
    if (h->in == NULL || h->msg == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "holder");
    }
    h->epoll_fd = epoll_create1(EPOLL_CLOEXEC);
    if (h->epoll_fd < 0) {
        return gfs_err_set_errno(err, errno, "epoll_create1");
    }
    h->signal_source = (struct gfsi_keeper_source){.ready = signal_ready, .owner = h};
    h->keeper_source = (struct gfsi_keeper_source){.ready = gfsi_keeper_conn_accept, .owner = h};
    if ((rc = gfsi_keeper_open_signals(false, &h->signal_fd, err)) != 0 ||
        (rc = gfsi_keeper_watch(h, h->signal_fd, EPOLLIN, &h->signal_source, err)) != 0 ||
        (rc = gfsi_keeper_watch(h, h->config.keeper_fd, EPOLLIN, &h->keeper_source, err)) != 0) {
        return rc;
    }
    rc = gfsi_keeper_recover_read_boot_id(h->boot_id, sizeof(h->boot_id));
    return rc == 0 ? 0 : gfs_err_set(err, rc, "the machine's boot id");
}

static void free_all(struct gfsi_holder *h)
{
    while (h->conns != NULL) {
        struct gfsi_keeper_conn *c = h->conns;

        h->conns = c->next;
        gfsi_keeper_conn_free(c);
    }
    while (h->mounts != NULL) {
        struct gfsi_keeper_mount *m = h->mounts;

        h->mounts = m->next;
        gfsi_keeper_mount_free(m);
    }
    while (h->launches != NULL) {
        struct gfsi_keeper_launch *l = h->launches;

        h->launches = l->next;
        gfsi_keeper_launch_free(l);
    }
    if (h->signal_fd >= 0) {
        close(h->signal_fd);
    }
    if (h->epoll_fd >= 0) {
        close(h->epoll_fd);
    }
    gfs_buf_fini(&h->out);
    free(h->msg);
    free(h->in);
}

/* ---- running ---- */

/* What a round removed is freed after it: events of the round may still point there. */
static void free_removed(struct gfsi_holder *h)
{
    struct gfsi_keeper_conn **c = &h->conns;
    struct gfsi_keeper_mount **m = &h->mounts;
    struct gfsi_keeper_launch **l = &h->launches;

    while (*c != NULL) {
        struct gfsi_keeper_conn *dead = *c;

        if (!dead->removed) {
            c = &dead->next;
            continue;
        }
        *c = dead->next;
        gfsi_keeper_conn_free(dead);
    }
    while (*m != NULL) {
        struct gfsi_keeper_mount *dead = *m;

        if (!dead->removed || dead->life.running) {
            m = &dead->next;
            continue;
        }
        *m = dead->next;
        h->n_mounts--;
        gfsi_keeper_mount_free(dead);
    }
    while (*l != NULL) {
        struct gfsi_keeper_launch *unused = *l;

        if (unused->n_mounts > 0) {
            l = &unused->next;
            continue;
        }
        *l = unused->next;
        gfsi_keeper_launch_free(unused);
    }
}

/* Would a mount that has been served end with this process, although a launcher can take it over? */
static bool needs_launcher(struct gfsi_holder *h)
{
    const struct gfsi_keeper_mount *m = gfsi_keeper_mount_now(h);

    return m != NULL && m->launch != NULL && !m->remembered && !m->launcher_has_device &&
           m->life.state != GFS_KEEPER_STARTING && gfsi_keeper_fusedev_alive(&m->dev);
}

static void begin_leave(struct gfsi_holder *h)
{
    if (h->leave_until != 0) {
        return;
    }
    h->leave_until = gfs_clock_mono() + GFS_LAUNCH_HANDOVER_S * GFS_NS_PER_S;
    if (needs_launcher(h)) {
        gfs_info("keeper", "staying until a launcher has the mount", "id=%s", h->config.id);
    }
}

static bool may_leave(struct gfsi_holder *h)
{
    if (!needs_launcher(h)) {
        return true;
    }
    if (gfs_clock_mono() < h->leave_until) {
        return false;
    }
    gfs_error("keeper", "no launcher took the mount over", "id=%s seconds=%d", h->config.id,
              GFS_LAUNCH_HANDOVER_S);
    return true;
}

static void begin_stop(struct gfsi_holder *h)
{
    if (h->stopping) {
        return;
    }
    h->stopping = true;
    h->stop_deadline = gfs_clock_mono() + STOP_KILL_NS;
    for (struct gfsi_keeper_mount *m = h->mounts; m != NULL; m = m->next) {
        struct gfs_err err = GFS_ERR_INIT;
        bool detached = false;

        if (m->removed) {
            continue;
        }
        if (m->life.state != GFS_KEEPER_STOPPING &&
            gfsi_keeper_mount_unmount(m, true, &detached, &err) != 0) {
            gfs_error("keeper", "unmounting at the end", "id=%s error=%s", m->spec->id,
                      GFS_Q(err.text));
            gfsi_keeper_client_act(m, gfsi_keeper_life_unmounted(&m->life));
        }
        gfsi_keeper_conn_answer(h, m, ~0U, GFS_EABORTED, "the keeper is stopping");
        /* If files are still open there, the client then commits what was written to them, and exits. */
        if (m->dev.fd >= 0 && gfsi_keeper_fusedev_abort(&m->dev, NULL) == 0) {
            gfsi_keeper_life_await_exit(&m->life, h->stop_deadline);
        } else {
            gfsi_keeper_mount_kill(m, SIGKILL);
        }
    }
}

static void signal_ready(struct gfsi_keeper_source *source, uint32_t events)
{
    struct gfsi_holder *h = source->owner;
    struct signalfd_siginfo info;

    (void)events;
    if (read(h->signal_fd, &info, sizeof(info)) != sizeof(info)) {
        return;
    }
    if (h->config.keeper->leave) {
        begin_leave(h);
    } else {
        begin_stop(h);
    }
}

/* Clients that were replaced before they could exit. A present client is reaped by its pidfd. */
static void reap_replaced(const struct gfsi_holder *h)
{
    siginfo_t child = {.si_pid = 0};

    if (waitid(P_ALL, 0, &child, WEXITED | WNOHANG | WNOWAIT) != 0 || child.si_pid == 0) {
        return;
    }
    for (const struct gfsi_keeper_mount *m = h->mounts; m != NULL; m = m->next) {
        if (m->client.pid == child.si_pid) {
            return;
        }
    }
    waitpid(child.si_pid, NULL, WNOHANG);
}

static void tick_all(struct gfsi_holder *h, int64_t now)
{
    reap_replaced(h);
    for (struct gfsi_keeper_mount *m = h->mounts; m != NULL; m = m->next) {
        if (!m->removed) {
            gfsi_keeper_mount_tick(m, now);
        }
    }
    if (h->stopping && now >= h->stop_deadline) {
        for (struct gfsi_keeper_mount *m = h->mounts; m != NULL; m = m->next) {
            gfsi_keeper_mount_kill(m, SIGKILL);
        }
    }
}

/* While stopping, a client that ends is not followed by another. */
static void drop_stopped(struct gfsi_holder *h)
{
    for (struct gfsi_keeper_mount *m = h->mounts; m != NULL; m = m->next) {
        m->removed = m->removed || !m->life.running;
    }
}

static int wait_ms(const struct gfsi_holder *h, int64_t now)
{
    int64_t next = INT64_MAX;

    for (struct gfsi_keeper_mount *m = h->mounts; m != NULL; m = m->next) {
        int64_t at = gfsi_keeper_life_next(&m->life, now);

        next = at < next ? at : next;
    }
    if (h->stopping && h->stop_deadline > now && h->stop_deadline < next) {
        next = h->stop_deadline;
    }
    if (next == INT64_MAX) {
        return -1;
    }
    return next <= now ? 0 : (int)((next - now + GFS_NS_PER_MS - 1) / GFS_NS_PER_MS);
}

static bool finished(struct gfsi_holder *h)
{
    if (h->ended || (h->leave_until != 0 && may_leave(h))) {
        return true;
    }
    if (!h->stopping) {
        return false;
    }
    drop_stopped(h);
    free_removed(h);
    return h->mounts == NULL || gfs_clock_mono() > h->stop_deadline + GFSI_STOP_NS;
}

/* ---- what the keeper sees ---- */

void gfsi_holder_publish(struct gfsi_holder *h)
{
    const struct gfsi_keeper_mount *m = gfsi_keeper_mount_now(h);
    struct gfsi_holder_page *page = h->config.page;
    struct gfs_keeper_info info = {.state = 0};

    if (m != NULL) {
        gfsi_keeper_mount_info(m, &info);
        if (page->state == 0) {
            gfs_str_copy(page->mountpoint, sizeof(page->mountpoint), info.mountpoint);
            gfs_str_copy(page->launch, sizeof(page->launch), info.launch);
        }
        page->since = m->since;
    }
    page->pid = info.pid;
    page->minor = info.minor;
    page->restarts = info.restarts;
    page->resends = info.resends;
    page->hangs = info.hangs;
    page->remounts = info.remounts;
    __atomic_store_n(&page->state, info.state, __ATOMIC_RELEASE);
}

/* After each round. The keeper is woken when there is nothing left: it may end us then. */
static void report(struct gfsi_holder *h, int64_t now)
{
    bool idle = h->mounts == NULL && h->conns == NULL;
    struct gfsi_holder_page *page = h->config.page;

    __atomic_add_fetch(&page->rounds, 1, __ATOMIC_RELAXED);
    if (idle || now - h->published_at >= GFS_NS_PER_S) {
        h->published_at = now;
        gfsi_holder_publish(h);
    }
    if (idle) {
        __atomic_store_n(&page->idle, 1, __ATOMIC_RELEASE);
        gfs_packet_send(h->config.keeper_fd, "", 1, NULL, 0);
    }
}

static int serve(struct gfsi_holder *h, struct gfs_err *err)
{
    struct epoll_event events[EVENTS_PER_ROUND];

    while (!finished(h)) {
        int n = epoll_wait(h->epoll_fd, events, EVENTS_PER_ROUND, wait_ms(h, gfs_clock_mono()));

        if (n < 0 && errno != EINTR) {
            return gfs_err_set_errno(err, errno, "epoll_wait");
        }
        for (int i = 0; i < n; i++) {
            struct gfsi_keeper_source *source = events[i].data.ptr;

            source->ready(source, events[i].events);
        }
        /* Deadlines are looked at only when all events are served: the answers of clients may wait in
         * the sockets because the holder itself was stopped for a while. */
        if (n < EVENTS_PER_ROUND) {
            tick_all(h, gfs_clock_mono());
        }
        free_removed(h);
        report(h, gfs_clock_mono());
    }
    return 0;
}

int gfsi_holder_run(const struct gfsi_holder_config *config)
{
    struct gfs_err err = GFS_ERR_INIT;
    struct gfsi_holder h = {.epoll_fd = -1, .signal_fd = -1, .config = *config};

    gfs_buf_init(&h.out, GFS_KEEPER_MSG_MAX);

    int rc = set_up(&h, &err);

    if (rc == 0 && config->recover) {
        gfsi_keeper_recover(&h);
        gfsi_holder_publish(&h);
        __atomic_add_fetch(&config->page->served, 1, __ATOMIC_RELEASE);
        free_removed(&h);
        gfs_packet_send(config->keeper_fd, "", 1, NULL, 0);
        report(&h, gfs_clock_mono());
    }
    if (rc == 0) {
        rc = serve(&h, &err);
    }
    if (rc != 0) {
        gfs_error("keeper", "holder ended", "id=%s error=%s", config->id, GFS_Q(err.text));
    }
    free_all(&h);
    return rc == 0 ? 0 : 1;
}
