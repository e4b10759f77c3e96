/* The keeper's first process: callers, and what it answers itself. */
#include "daemon.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/file.h>
#include <gfs/base/log.h>
#include <gfs/base/str.h>
#include <gfs/mounter/launch_proto.h>
#include <gfs/mounter/packet.h>

#include "fusedev.h"
#include "socket.h"

#define RECOVER_NS (5 * GFS_NS_PER_S)  /* then requests are served, whoever still takes over */
#define STOP_NS    (15 * GFS_NS_PER_S) /* from SIGTERM to giving up on holders */

/* ---- callers ---- */

static void drop(struct gfsi_keeper_caller *c)
{
    if (c->fd >= 0) {
        close(c->fd);
    }
    *c = (struct gfsi_keeper_caller){.fd = -1};
}

void gfsi_keeper_callers_forget(struct gfsi_keeper *k, const struct gfsi_keeper_child *c, bool died)
{
    for (size_t i = 0; i < GFSI_CALLERS_MAX; i++) {
        if (k->callers[i].asked == c) {
            k->callers[i].asked = NULL;
            if (died) {
                drop(&k->callers[i]);
            }
        }
    }
}

static void reply(struct gfsi_keeper *k, struct gfsi_keeper_caller *c, struct gfs_keeper_msg *msg)
{
    msg->type = k->msg->type | GFS_KEEPER_REPLY;
    msg->seq = k->msg->seq;
    if (gfs_keeper_msg_encode(msg, &k->out) != 0 ||
        gfs_packet_send(c->fd, k->out.data, k->out.len, NULL, 0) != 0) {
        drop(c);
    }
}

static int serve_hello(struct gfsi_keeper *k, struct gfsi_keeper_caller *c, struct gfs_err *err)
{
    if (k->msg->version < GFS_KEEPER_VERSION) {
        return gfs_err_set(err, GFS_EUNSUPPORTED, "this keeper speaks a later protocol version");
    }
    c->greeted = true;
    reply(k, c, &(struct gfs_keeper_msg){.version = GFS_KEEPER_VERSION});
    return 0;
}

/* What its holder says of a mount. False: it has none now. */
static bool read_page(const struct gfsi_keeper_child *c, struct gfs_keeper_info *out)
{
    const struct gfsi_holder_page *page = c->page;
    uint32_t state = __atomic_load_n(&page->state, __ATOMIC_ACQUIRE);
    int64_t waiting = gfsi_keeper_fusedev_waiting(page->minor);
    int64_t since_ms = (gfs_clock_mono() - page->since) / GFS_NS_PER_MS;

    *out = (struct gfs_keeper_info){
        .id = c->id,
        .mountpoint = page->mountpoint,
        .launch = page->launch,
        .state = state,
        .pid = page->pid,
        .minor = page->minor,
        .restarts = page->restarts,
        .resends = page->resends,
        .hangs = page->hangs,
        .remounts = page->remounts,
        .waiting = waiting > 0 ? (uint32_t)waiting : 0,
        .since_ms = since_ms < UINT32_MAX ? (uint32_t)since_ms : UINT32_MAX,
    };
    return state != 0;
}

/* From the pages: a holder that hangs delays nobody. */
static void serve_list(struct gfsi_keeper *k, struct gfsi_keeper_caller *c)
{
    struct gfs_keeper_msg answer = {.n_infos = 0};

    for (const struct gfsi_keeper_child *child = k->children; child != NULL; child = child->next) {
        struct gfs_keeper_info info;

        if (strcmp(child->id, k->msg->spec.id) <= 0 || !read_page(child, &info)) {
            continue;
        }
        if (answer.n_infos == GFS_KEEPER_INFOS_MAX) {
            answer.more = true;
            break;
        }
        answer.infos[answer.n_infos++] = info;
    }
    reply(k, c, &answer);
}

/* ---- requests about one mount ---- */

/* Two mounts at one place, or with one launcher, would take it from each other. */
static int check_places(const struct gfsi_keeper *k, const struct gfs_keeper_spec *spec,
                        struct gfs_err *err)
{
    for (const struct gfsi_keeper_child *c = k->children; c != NULL; c = c->next) {
        const struct gfsi_holder_page *page = c->page;

        if (strcmp(c->id, spec->id) == 0 || __atomic_load_n(&page->state, __ATOMIC_ACQUIRE) == 0) {
            continue;
        }
        if (strcmp(page->mountpoint, spec->mountpoint) == 0) {
            return gfs_err_set(err, GFS_EEXIST, "%s is held under another id", spec->mountpoint);
        }
        if (spec->launch[0] != '\0' && strcmp(page->launch, spec->launch) == 0) {
            return gfs_err_set(err, GFS_EEXIST, "the launcher at %s is that of mount '%s'",
                               spec->launch, c->id);
        }
    }
    return 0;
}

/* The holder of the mount that the request is about; MOUNT starts it. */
static int find_holder(struct gfsi_keeper *k, struct gfsi_keeper_child **out, struct gfs_err *err)
{
    const struct gfs_keeper_spec *spec = &k->msg->spec;
    struct gfsi_keeper_child *c = gfsi_keeper_child_find(k, spec->id);
    int rc = 0;

    if (k->msg->type == GFS_KEEPER_MOUNT) {
        rc = gfs_keeper_spec_check(spec, err);
        rc = rc == 0 ? check_places(k, spec, err) : rc;
        rc = rc == 0 && c == NULL ? gfsi_keeper_child_new(k, spec->id, false, &c, err) : rc;
    } else if (c == NULL) {
        rc = gfs_err_set(err, GFS_ENOENT, "the keeper holds no such mount");
    }
    if (rc == 0 && c->fd < 0) {
        rc = gfs_err_set(err, GFS_EUNAVAIL, "mount '%s' is being taken over", spec->id);
    }
    if (rc == 0) {
        *out = c;
    }
    return rc;
}

/* To the mount's holder, which answers. `len` bytes of k->in are the request. */
static int pass_on(struct gfsi_keeper *k, struct gfsi_keeper_caller *caller, size_t len, int log_fd,
                   struct gfs_err *err)
{
    const int fds[] = {caller->fd, log_fd};
    struct gfsi_keeper_child *c;
    int rc = find_holder(k, &c, err);

    if (rc != 0) {
        return rc;
    }
    if (gfs_packet_send(c->fd, k->in, len, fds, log_fd >= 0 ? 2 : 1) != 0) {
        return gfs_err_set(err, GFS_EUNAVAIL, "the holder of mount '%s' does not answer", c->id);
    }
    c->sent++;
    caller->asked = c;
    return 0;
}

static int serve(struct gfsi_keeper *k, struct gfsi_keeper_caller *c, size_t len, int log_fd,
                 struct gfs_err *err)
{
    if (!c->greeted && k->msg->type != GFS_KEEPER_HELLO) {
        return gfs_err_set(err, GFS_EPROTO, "HELLO comes first");
    }
    switch (k->msg->type) {
    case GFS_KEEPER_HELLO: return serve_hello(k, c, err);
    case GFS_KEEPER_LIST: serve_list(k, c); return 0;
    case GFS_KEEPER_MOUNT:
    case GFS_KEEPER_UNMOUNT:
    case GFS_KEEPER_STAT:
    case GFS_KEEPER_RESTART: return pass_on(k, c, len, log_fd, err);
    default: return gfs_err_set(err, GFS_EUNSUPPORTED, "unknown request");
    }
}

static void caller_ready(struct gfsi_keeper *k, struct gfsi_keeper_caller *c)
{
    struct gfs_err err = GFS_ERR_INIT;
    int fd gfs_auto_fd = -1;
    size_t n_fds = 1;
    ssize_t n = gfs_packet_recv(c->fd, k->in, GFS_KEEPER_MSG_MAX, &fd, &n_fds);

    if (n == GFS_ETIMEOUT) {
        return;
    }
    if (n == 0) {
        drop(c);
        return;
    }
    c->asked = NULL;

    int rc = n < 0 ? gfs_err_set(&err, (int)n, "message is too long")
                   : gfs_keeper_msg_decode(k->in, (size_t)n, k->msg, &err);

    if (rc != 0) { /* a peer that does not speak the protocol is told once and cut off */
        gfs_warn("keeper", "bad message", "error=%s", GFS_Q(err.text));
        if (rc != GFS_EUNSUPPORTED) {
            *k->msg = (struct gfs_keeper_msg){.type = 0};
        }
        reply(k, c, &(struct gfs_keeper_msg){.status = rc, .text = err.text});
        drop(c);
        return;
    }

    uint32_t before = gfs_log_set_request(k->msg->request);

    rc = serve(k, c, (size_t)n, fd, &err);
    if (rc != 0) {
        reply(k, c, &(struct gfs_keeper_msg){.status = rc, .text = err.text});
    }
    gfs_log_set_request(before);
}

static void accept_caller(struct gfsi_keeper *k)
{
    struct gfsi_keeper_caller *c = k->callers;
    int fd gfs_auto_fd = accept4(k->listen_fd, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);

    if (fd < 0) {
        return;
    }
    while (c < k->callers + GFSI_CALLERS_MAX && c->fd >= 0) {
        c++;
    }
    if (c == k->callers + GFSI_CALLERS_MAX || !gfsi_keeper_peer_is(fd, geteuid())) {
        gfs_warn("keeper", "connection refused", "connections=%zu", (size_t)(c - k->callers));
        return;
    }
    *c = (struct gfsi_keeper_caller){.fd = GFS_TAKE_FD(fd)};
}

/* ---- set-up ---- */

static bool is_served(const char *path)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    int fd gfs_auto_fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

    return gfs_str_copy(address.sun_path, sizeof(address.sun_path), path) == 0 &&
           (connect(fd, (struct sockaddr *)&address, sizeof(address)) == 0 || errno == EAGAIN);
}

/* Asks the kernel to kill other processes first when memory runs out: without the keeper no client
 * is replaced. Lowering the value needs CAP_SYS_RESOURCE. Returns the value for clients. */
static int protect_from_oom(void)
{
    struct gfs_buf text gfs_auto_buf;
    int64_t before = 0;
    int fd gfs_auto_fd = open("/proc/self/oom_score_adj", O_RDWR | O_CLOEXEC);

    gfs_buf_init(&text, 64);
    if (fd < 0 || gfs_file_read("/proc/self/oom_score_adj", &text, NULL) != 0) {
        return 0;
    }
    if (text.len > 0 && text.data[text.len - 1] == '\n') {
        text.data[text.len - 1] = '\0';
    }
    if (gfs_parse_i64(gfs_buf_str(&text), -1000, 1000, &before) != 0) {
        return 0;
    }
    if (write(fd, "-1000", 5) < 0) {
        gfs_debug("keeper", "no OOM protection", "errno=%d", errno);
    }
    return (int)before;
}

/* Each mount of an earlier keeper has a file of its name. */
static void recover(struct gfsi_keeper *k)
{
    DIR *dir gfs_auto_dir = opendir(k->state_dir);
    const struct dirent *entry;

    while (dir != NULL && (entry = readdir(dir)) != NULL) {
        struct gfs_err err = GFS_ERR_INIT;

        if (gfs_keeper_id_valid(entry->d_name) &&
            gfsi_keeper_child_new(k, entry->d_name, true, NULL, &err) != 0) {
            gfs_error("keeper", "mount not recovered", "id=%s error=%s", GFS_Q(entry->d_name),
                      GFS_Q(err.text));
        }
    }
    k->serve_at = gfs_clock_mono() + RECOVER_NS;
}

static int set_up(struct gfsi_keeper *k, struct gfs_err *err)
{
    const char *path = k->config.socket_path;
    int rc;

    k->in = malloc(GFS_KEEPER_MSG_MAX);
    k->msg = calloc(1, sizeof(*k->msg));
    if (k->in == NULL || k->msg == NULL || k->state_dir == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "keeper");
    }
    if (is_served(path)) {
        return gfs_err_set(err, GFS_EEXIST, "another keeper serves %s", path);
    }
    if ((rc = gfsi_keeper_open_signals(true, &k->signal_fd, err)) != 0 ||
        (rc = gfsi_keeper_listen(path, 0600, &k->listen_fd, err)) != 0 ||
        (rc = gfs_mkdirs(k->state_dir, 0700, err)) != 0) {
        return rc;
    }
    k->oom_score_adj = protect_from_oom();
    recover(k);
    return 0;
}

int gfsi_keeper_new(const struct gfsi_keeper_config *config, struct gfsi_keeper **out,
                    struct gfs_err *err)
{
    struct gfsi_keeper *k = calloc(1, sizeof(*k));
    bool has_dir = config->state_dir != NULL && config->state_dir[0] != '\0';

    if (k == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "keeper");
    }
    k->config = *config;
    k->listen_fd = -1;
    k->signal_fd = -1;
    for (size_t i = 0; i < GFSI_CALLERS_MAX; i++) {
        k->callers[i].fd = -1;
    }
    gfs_buf_init(&k->out, GFS_KEEPER_MSG_MAX);
    if (asprintf(&k->state_dir, "%s%s", has_dir ? config->state_dir : config->socket_path,
                 has_dir ? "" : ".d") < 0) {
        k->state_dir = NULL;
    }

    int rc = set_up(k, err);

    if (rc != 0) {
        gfsi_keeper_free(k);
        return rc;
    }
    *out = k;
    return 0;
}

struct gfsi_keeper *gfsi_keeper_free(struct gfsi_keeper *k)
{
    if (k == NULL) {
        return NULL;
    }
    while (k->children != NULL) {
        struct gfsi_keeper_child *c = k->children;

        k->children = c->next;
        gfsi_keeper_child_free(c);
    }
    for (size_t i = 0; i < GFSI_CALLERS_MAX; i++) {
        drop(&k->callers[i]);
    }
    if (k->listen_fd >= 0) {
        unlink(k->config.socket_path);
        close(k->listen_fd);
    }
    if (k->signal_fd >= 0) {
        close(k->signal_fd);
    }
    gfs_buf_fini(&k->out);
    free(k->state_dir);
    free(k->msg);
    free(k->in);
    free(k);
    return NULL;
}

/* ---- running ---- */

static void begin_stop(struct gfsi_keeper *k)
{
    if (k->stop_until != 0) {
        return;
    }
    gfs_info("keeper", "stopping", "mounts=%zu leave=%d", k->n_children, k->config.leave);
    k->stop_until = gfs_clock_mono() + STOP_NS;
    if (k->config.leave) {
        /* Holders may wait for launchers. The socket keeps a second keeper from starting meanwhile. */
        k->stop_until += GFS_LAUNCH_HANDOVER_S * GFS_NS_PER_S;
    } else {
        unlink(k->config.socket_path);
        close(k->listen_fd);
        k->listen_fd = -1;
    }
    gfsi_keeper_children_stop(k);
}

static void signals_ready(struct gfsi_keeper *k)
{
    struct signalfd_siginfo info;

    while (read(k->signal_fd, &info, sizeof(info)) == sizeof(info)) {
        if (info.ssi_signo != SIGCHLD) {
            begin_stop(k);
        }
    }
    gfsi_keeper_children_reap(k);
}

/* Fills k->polled; a descriptor of -1 is none. */
static nfds_t collect(struct gfsi_keeper *k)
{
    bool serves = k->stop_until == 0 && k->serve_at == 0;
    struct pollfd *p = k->polled;

    *p++ = (struct pollfd){.fd = k->signal_fd, .events = POLLIN};
    *p++ = (struct pollfd){.fd = serves ? k->listen_fd : -1, .events = POLLIN};
    for (size_t i = 0; i < GFSI_CALLERS_MAX; i++) {
        *p++ = (struct pollfd){.fd = serves ? k->callers[i].fd : -1, .events = POLLIN};
    }
    for (const struct gfsi_keeper_child *c = k->children; c != NULL; c = c->next) {
        *p++ = (struct pollfd){.fd = c->fd, .events = POLLIN};
    }
    return (nfds_t)(p - k->polled);
}

/* One round. Children come last and first go: the list changes when signals are served. */
static void serve_ready(struct gfsi_keeper *k)
{
    const struct pollfd *p = k->polled + 2 + GFSI_CALLERS_MAX;

    for (struct gfsi_keeper_child *c = k->children; c != NULL; c = c->next, p++) {
        if (c->fd >= 0 && p->revents != 0) {
            gfsi_keeper_child_heard(k, c);
        }
    }
    for (size_t i = 0; i < GFSI_CALLERS_MAX; i++) {
        if (k->callers[i].fd >= 0 && k->polled[2 + i].revents != 0) {
            caller_ready(k, &k->callers[i]);
        }
    }
    if (k->polled[1].revents != 0) {
        accept_caller(k);
    }
    if (k->polled[0].revents != 0) {
        signals_ready(k);
    }
}

int gfsi_keeper_run(struct gfsi_keeper *k, struct gfs_err *err)
{
    while (k->stop_until == 0 || (k->children != NULL && gfs_clock_mono() < k->stop_until)) {
        int64_t now = gfs_clock_mono();
        int64_t next = gfsi_keeper_children_look(k, now);

        if (k->serve_at != 0 && (now >= k->serve_at || !gfsi_keeper_children_recover(k))) {
            k->serve_at = 0;
        }
        next = k->serve_at != 0 && k->serve_at < next ? k->serve_at : next;
        next = k->stop_until != 0 && k->stop_until < next ? k->stop_until : next;

        nfds_t n = collect(k);
        int ms = next == INT64_MAX ? -1 : (int)((next - now) / GFS_NS_PER_MS) + 1;

        if (poll(k->polled, n, ms) < 0) {
            if (errno != EINTR) {
                return gfs_err_set_errno(err, errno, "poll");
            }
            continue;
        }
        serve_ready(k);
    }
    if (!k->config.leave) {
        rmdir(k->state_dir);
    }
    return 0;
}
