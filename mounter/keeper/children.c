/* The holders, as the keeper sees them: started, ended, replaced. */
#include "daemon.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <gfs/base/log.h>
#include <gfs/base/str.h>
#include <gfs/mounter/packet.h>

#include "fusedev.h"

#define RESTART_NS GFS_NS_PER_S /* pause after one that lived no longer */

void gfsi_keeper_child_free(struct gfsi_keeper_child *c)
{
    if (c == NULL) {
        return;
    }
    if (c->fd >= 0) {
        close(c->fd);
    }
    munmap(c->page, sizeof(*c->page));
    free(c);
}

static void forget(struct gfsi_keeper *k, struct gfsi_keeper_child *c)
{
    struct gfsi_keeper_child **at = &k->children;

    while (*at != c) {
        at = &(*at)->next;
    }
    *at = c->next;
    k->n_children--;
    gfsi_keeper_callers_forget(k, c, false);
    gfsi_keeper_child_free(c);
}

/* Its end is near: nothing is sent to it any more. */
static bool is_leaving(const struct gfsi_keeper_child *c)
{
    return c->fd < 0 && c->restart_at == 0;
}

struct gfsi_keeper_child *gfsi_keeper_child_find(struct gfsi_keeper *k, const char *id)
{
    struct gfsi_keeper_child *c = k->children;

    while (c != NULL && (is_leaving(c) || strcmp(c->id, id) != 0)) {
        c = c->next;
    }
    return c;
}

/* ---- starting ---- */

/* In the new process. What the keeper has allocated stays where it is, unused. */
static void __attribute__((noreturn))
be_holder(const struct gfsi_keeper *k, const struct gfsi_keeper_child *c, int fd, bool recover,
          pid_t keeper)
{
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (getppid() != keeper) {
        _exit(0);
    }
    if (fd > STDERR_FILENO + 1) {
        close_range(STDERR_FILENO + 1, (unsigned)fd - 1, 0);
    }
    close_range((unsigned)fd + 1, ~0U, 0);
    exit(gfsi_holder_run(&(struct gfsi_holder_config){
        .keeper = &k->config,
        .state_dir = k->state_dir,
        .id = c->id,
        .page = c->page,
        .keeper_fd = fd,
        .oom_score_adj = k->oom_score_adj,
        .recover = recover,
    }));
}

static int start(struct gfsi_keeper *k, struct gfsi_keeper_child *c, bool recover,
                 struct gfs_err *err)
{
    pid_t keeper = getpid();
    int sockets[2];

    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, sockets) != 0) {
        return gfs_err_set_errno(err, errno, "socket of a holder");
    }
    c->page->served = 0;
    c->page->idle = 0;
    c->started_at = gfs_clock_mono();

    /* A holder sees its own page only. */
    madvise(c->page, sizeof(*c->page), MADV_DOFORK);
    c->pid = fork();
    if (c->pid == 0) {
        be_holder(k, c, sockets[1], recover, keeper);
    }
    madvise(c->page, sizeof(*c->page), MADV_DONTFORK);
    close(sockets[1]);
    if (c->pid < 0) {
        close(sockets[0]);
        c->pid = 0;
        return gfs_err_set_errno(err, errno, "starting a holder");
    }
    c->fd = sockets[0];
    c->sent = recover ? 1 : 0;
    c->moved_at = c->started_at;
    c->restart_at = 0;
    c->killed = false;
    return 0;
}

/* Those of `id` that were to end and have not. */
static unsigned count_leaving(const struct gfsi_keeper *k, const char *id)
{
    unsigned n = 0;

    for (const struct gfsi_keeper_child *c = k->children; c != NULL; c = c->next) {
        n += is_leaving(c) && strcmp(c->id, id) == 0 ? 1 : 0;
    }
    return n;
}

int gfsi_keeper_child_new(struct gfsi_keeper *k, const char *id, bool recover,
                          struct gfsi_keeper_child **out, struct gfs_err *err)
{
    struct gfsi_keeper_child **at = &k->children;

    if (k->n_children >= GFS_KEEPER_MOUNTS_MAX) {
        return gfs_err_set(err, GFS_EBUSY, "the keeper holds %d mounts, its maximum",
                           GFS_KEEPER_MOUNTS_MAX);
    }
    if (count_leaving(k, id) >= GFSI_LEAVING_MAX) {
        return gfs_err_set(
            err, GFS_EBUSY,
            "%d earlier processes of '%s' wait for a file system that does not answer",
            GFSI_LEAVING_MAX, id);
    }

    struct gfsi_keeper_child *c = calloc(1, sizeof(*c));
    void *page =
        mmap(NULL, sizeof(*c->page), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);

    if (c == NULL || page == MAP_FAILED) {
        free(c);
        if (page != MAP_FAILED) {
            munmap(page, sizeof(*c->page));
        }
        return gfs_err_set(err, GFS_ENOMEM, "mount '%s'", id);
    }
    c->page = page;
    c->fd = -1;
    gfs_str_copy(c->id, sizeof(c->id), id);

    int rc = start(k, c, recover, err);

    if (rc != 0) {
        gfsi_keeper_child_free(c);
        return rc;
    }
    while (*at != NULL && strcmp((*at)->id, id) <= 0) {
        at = &(*at)->next;
    }
    c->next = *at;
    *at = c;
    k->n_children++;
    if (out != NULL) {
        *out = c;
    }
    return 0;
}

bool gfsi_keeper_children_recover(const struct gfsi_keeper *k)
{
    const struct gfsi_keeper_child *c = k->children;

    while (c != NULL &&
           (c->fd < 0 || __atomic_load_n(&c->page->served, __ATOMIC_ACQUIRE) > 0 || c->sent == 0)) {
        c = c->next;
    }
    return c != NULL;
}

/* ---- ending ---- */

void gfsi_keeper_child_heard(struct gfsi_keeper *k, struct gfsi_keeper_child *c)
{
    char byte;
    size_t n_fds = 0;

    (void)k;
    /* Its end, too, comes as SIGCHLD. */
    if (gfs_packet_recv(c->fd, &byte, sizeof(byte), NULL, &n_fds) <= 0) {
        return;
    }
    /* A request that it has not taken yet is counted in `sent` only: then it goes on. */
    if (__atomic_load_n(&c->page->served, __ATOMIC_ACQUIRE) == c->sent &&
        __atomic_load_n(&c->page->idle, __ATOMIC_ACQUIRE) != 0) {
        close(c->fd);
        c->fd = -1;
    }
}

static void ended(struct gfsi_keeper *k, struct gfsi_keeper_child *c, int status)
{
    int64_t now = gfs_clock_mono();

    c->pid = 0;
    if (is_leaving(c) || k->stop_until != 0) {
        forget(k, c);
        return;
    }
    gfs_error("keeper", "holder died, its successor takes the mount over",
              "id=%s signal=%d status=%d", c->id, WIFSIGNALED(status) ? WTERMSIG(status) : 0,
              WIFEXITED(status) ? WEXITSTATUS(status) : 0);
    gfsi_keeper_callers_forget(k, c, true);
    close(c->fd);
    c->fd = -1;
    c->restart_at = now - c->started_at > RESTART_NS ? now : now + RESTART_NS;
}

void gfsi_keeper_children_reap(struct gfsi_keeper *k)
{
    int status;
    pid_t pid;

    while ((pid = waitpid(-1, &status, WNOHANG)) > 0) {
        struct gfsi_keeper_child *c = k->children;

        while (c != NULL && c->pid != pid) {
            c = c->next;
        }
        if (c != NULL) { /* as process 1 we inherit orphans */
            ended(k, c, status);
        }
    }
}

void gfsi_keeper_children_stop(struct gfsi_keeper *k)
{
    struct gfsi_keeper_child *next;

    for (struct gfsi_keeper_child *c = k->children; c != NULL; c = next) {
        next = c->next;
        if (c->pid > 0) {
            kill(c->pid, SIGTERM);
        } else {
            forget(k, c);
        }
    }
}

/* ---- looking after them ---- */

/* A holder with a mount goes round at least once a second. One that does not waits in the kernel for
 * something that a client or launcher gave it: SIGKILL ends most such waits, and the end of the
 * mount's own connection those for files of this very mount. `late`: this machine did not run for a
 * while, or not the keeper. */
static void look_at(struct gfsi_keeper *k, struct gfsi_keeper_child *c, int64_t now, bool late)
{
    uint64_t rounds = __atomic_load_n(&c->page->rounds, __ATOMIC_RELAXED);
    int64_t still = now - c->moved_at;
    struct gfs_err err = GFS_ERR_INIT;

    if (late || rounds != c->rounds || __atomic_load_n(&c->page->idle, __ATOMIC_ACQUIRE) != 0) {
        c->rounds = rounds;
        c->moved_at = now;
        return;
    }
    if (still < k->config.holder_timeout_ns) {
        return;
    }
    c->moved_at = now;
    if (!c->killed) {
        gfs_error("keeper", "holder hangs, replacing it", "id=%s pid=%d", c->id, c->pid);
        kill(c->pid, SIGKILL);
        c->killed = true;
        return;
    }

    gfs_error("keeper", "holder can't be killed, aborting its connection", "id=%s pid=%d", c->id,
              c->pid);
    const struct gfsi_keeper_fusedev dev = {.fd = -1, .minor = c->page->minor};
    if (gfsi_keeper_fusedev_abort(&dev, &err) != 0) {
        gfs_error("keeper", "connection not aborted", "id=%s error=%s", c->id, GFS_Q(err.text));
    }
}

int64_t gfsi_keeper_children_look(struct gfsi_keeper *k, int64_t now)
{
    int64_t period = k->config.holder_timeout_ns / 4;
    int64_t next = INT64_MAX;
    bool due = now - k->looked_at >= period;

    for (struct gfsi_keeper_child *c = k->children; c != NULL; c = c->next) {
        struct gfs_err err = GFS_ERR_INIT;

        if (c->restart_at != 0 && now >= c->restart_at && start(k, c, true, &err) != 0) {
            gfs_error("keeper", "holder not started", "id=%s error=%s", c->id, GFS_Q(err.text));
            c->restart_at = now + RESTART_NS;
        }
        if (due && c->pid != 0) {
            look_at(k, c, now, now - k->looked_at > 2 * period);
        }
        if (c->restart_at != 0 && c->restart_at < next) {
            next = c->restart_at;
        }
    }
    if (due) {
        k->looked_at = now;
    }
    return k->children != NULL && k->looked_at + period < next ? k->looked_at + period : next;
}
