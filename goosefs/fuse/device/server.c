/* Life of the server: made, mounted or taken over, run, ended. */
#include "drain.h"
#include "fuse_priv.h"
#include "write/write_buffer.h"

#include <endian.h>
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/random.h>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/buf.h>
#include <gfs/base/clock.h>
#include <gfs/base/cond.h>
#include <gfs/base/log.h>
#include <gfs/base/ticker.h>

#define LEAVE_MS           5000 /* after our unmount we wait so long for its last users */
#define INTERRUPT_GRACE_NS GFS_NS_PER_S

extern char **environ;

bool gfs_fuse_inherited(void)
{
    return getenv(GFS_KEEPER_ENV) != NULL;
}

uint32_t gfs_fuse_generation(void)
{
    uint32_t generation;

    if (!gfs_fuse_inherited() ||
        pread(GFS_SESSION_STATE_FD, &generation, sizeof(generation),
              offsetof(struct gfs_session, generation)) != (ssize_t)sizeof(generation)) {
        return 1;
    }
    return generation;
}

/* What the session has at `at`; 0 without a keeper. */
static uint64_t kept(off_t at)
{
    uint64_t value = 0;

    return gfs_fuse_inherited() &&
                   pread(GFS_SESSION_STATE_FD, &value, sizeof(value), at) == (ssize_t)sizeof(value)
               ? value
               : 0;
}

static void keep(off_t at, uint64_t value)
{
    if (gfs_fuse_inherited()) {
        (void)!pwrite(GFS_SESSION_STATE_FD, &value, sizeof(value), at);
    }
}

uint64_t gfs_fuse_client_proof(void)
{
    const off_t at = offsetof(struct gfs_session, proof);
    uint64_t proof = kept(at);

    if (proof != 0) {
        return proof;
    }
    while (proof >> 2 == 0) {
        (void)!getrandom(&proof, sizeof(proof), 0);
    }
    proof >>= 2;
    proof |= kept(offsetof(struct gfs_session, client)) != 0 ? GFS_SESSION_PROOF_LATE : 0;
    keep(at, proof);
    return proof;
}

uint32_t gfs_fuse_client_number(void)
{
    const off_t at = offsetof(struct gfs_session, client);
    uint64_t number = kept(at);

    if (number != 0) {
        return (uint32_t)number;
    }
    (void)gfs_fuse_client_proof(); /* it is older than the number */
    while ((uint32_t)number == 0) {
        if (getrandom(&number, sizeof(number), 0) != (ssize_t)sizeof(number)) {
            number = (uint64_t)gfs_clock_mono();
        }
        number = (uint32_t)number;
    }
    keep(at, number);
    return (uint32_t)number;
}

uint64_t gfs_fuse_kept_number(void)
{
    return kept(offsetof(struct gfs_session, lease));
}

void gfs_fuse_keep_number(uint64_t number)
{
    keep(offsetof(struct gfs_session, lease), number);
}

/* The kernel's number of the request, which a successor gets with it, and which change of it this is. In the order of
 * time: the masters keep the last ones in a tree, and neighbours cost less. Nobody else can know it before: the masters
 * would take the request for one that they have carried out. */
void gfs_fuse_operation_id(uint8_t out[16])
{
    struct gfsi_fuse_worker *w = gfsi_fuse_worker_self();
    struct {
        uint32_t client, unique[2], change;
    } id;

    if (w == NULL) { /* a file that is closed by itself */
        while (getrandom(out, 16, 0) != 16) {
        }
        return;
    }

    const struct gfs_fuse_config *config = &w->fuse->config;
    const bool secret = config->proof != 0 && (config->proof & GFS_SESSION_PROOF_LATE) == 0;

    id.client = secret ? (uint32_t)(config->proof >> 30) : config->client;
    id.change = ++w->changes ^ (secret ? (uint32_t)config->proof : 0);

    uint64_t unique = atomic_load(&w->unique) & ~FUSE_UNIQUE_RESENT;
    id.unique[0] = htobe32((uint32_t)(unique >> 32));
    id.unique[1] = htobe32((uint32_t)unique);
    memcpy(out, &id, sizeof(id));
}

bool gfs_fuse_is_repeated(void)
{
    const struct gfsi_fuse_worker *w = gfsi_fuse_worker_self();

    return w != NULL && w->again;
}

void gfs_fuse_report_failure(int code, const char *text)
{
    if (gfs_fuse_inherited()) {
        gfsi_fuse_control_send(GFS_CONTROL_FAIL, code, 0, text);
    }
}

static int make_session(struct gfs_fuse *fuse, struct gfs_err *err)
{
    const struct gfs_fuse_config *c = &fuse->config;
    struct fuse_args args = FUSE_ARGS_INIT(0, NULL);
    struct gfs_buf options gfs_auto_buf;

    /* Under a keeper these change nothing about the mount; max_read must be what it was mounted
     * with, which the library checks against what init negotiates. */
    gfs_buf_init(&options, 4096);
    gfs_buf_printf(&options, "-omax_read=%u", GFS_FUSE_MAX_READ);
    if (!gfs_fuse_inherited()) {
        gfs_buf_printf(&options, ",%s,nosuid,nodev,default_permissions,subtype=%s,fsname=%s%s",
                       c->backend.ops->writing != NULL ? "rw" : "ro", c->subtype, c->source,
                       c->allow_other ? ",allow_other" : "");
    }
    bool ok = options.error == 0 && fuse_opt_add_arg(&args, c->subtype) == 0 &&
              fuse_opt_add_arg(&args, gfs_buf_str(&options)) == 0;
    if (ok) {
        fuse->session = fuse_session_new(
            &args, c->backend.ops->writing != NULL ? &gfsi_fuse_write_ops : &gfsi_fuse_ops,
            sizeof(gfsi_fuse_ops), fuse);
    }
    fuse_opt_free_args(&args);
    if (fuse->session == NULL) {
        return gfs_err_set(err, GFS_EINTERNAL, "cannot make a FUSE session");
    }
    return 0;
}

static int make_tables(struct gfs_fuse *fuse)
{
    int64_t wall = gfs_clock_wall_ms();
    int rc = gfsi_fuse_inodes_init(&fuse->inodes, &fuse->config.backend);

    if (rc == 0) {
        rc = gfsi_fuse_dir_table_init(&fuse->dirs, &fuse->config.backend, (uint64_t)wall << 20);
    }
    if (rc == 0 && fuse->config.backend.ops->writing != NULL) {
        rc = gfsi_fuse_dir_nodes_init(&fuse->dir_nodes);
    }
    return rc;
}

int gfs_fuse_new(const struct gfs_fuse_config *config, struct gfs_fuse **out, struct gfs_err *err)
{
    struct gfs_fuse *fuse;
    int rc;

    if (config->threads < 1 || config->threads > GFS_FUSE_THREADS_MAX) {
        return gfs_err_set(err, GFS_EINVAL, "FUSE threads must be 1 to %d", GFS_FUSE_THREADS_MAX);
    }
    fuse = calloc(1, sizeof(*fuse));
    if (fuse == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "FUSE server");
    }
    fuse->config = *config;
    fuse->spin.ns = config->busy_poll_ns;
    fuse->skip.kept = &fuse->skip.own;
    if (fuse->config.interrupt_grace_ns == 0) {
        fuse->config.interrupt_grace_ns = INTERRUPT_GRACE_NS;
    }
    if (getrandom(&fuse->first_request, sizeof(fuse->first_request), GRND_NONBLOCK) < 0) {
        fuse->first_request = (uint32_t)gfs_clock_mono();
    }
    pthread_mutex_init(&fuse->backing_mutex, NULL);
    pthread_mutex_init(&fuse->pool_mutex, NULL);
    gfs_cond_init(&fuse->backing_cond);
    gfsi_fuse_reply_bufs_init(&fuse->reply_bufs, GFS_FUSE_MAX_READ);
    fuse->wake_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    fuse->interrupt_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    if (fuse->wake_fd < 0 || fuse->interrupt_fd < 0) {
        rc = gfs_err_set_errno(err, errno, "eventfd");
        goto fail;
    }
    rc = make_tables(fuse);
    if (rc != 0) {
        gfs_err_set(err, rc, "FUSE server");
        goto fail;
    }
    fuse->own_metrics = config->metrics == NULL ? gfs_metrics_new() : NULL;
    fuse->metrics = config->metrics != NULL ? config->metrics : fuse->own_metrics;
    if (fuse->metrics == NULL) {
        rc = gfs_err_set(err, GFS_ENOMEM, "FUSE server");
        goto fail;
    }
    gfsi_fuse_metrics_init(fuse);
    rc = make_session(fuse, err);
    if (rc != 0) {
        goto fail;
    }
    *out = fuse;
    return 0;

fail:
    gfs_fuse_free(fuse);
    return rc;
}

struct gfs_fuse *gfs_fuse_free(struct gfs_fuse *fuse)
{
    if (fuse == NULL) {
        return NULL;
    }
    gfs_ticker_free(fuse->standby);
    gfsi_fuse_locks_free(fuse->locks); /* it could not start */
    gfsi_fuse_removed_free(fuse->removed);
    if (fuse->session != NULL) {
        fuse_session_destroy(fuse->session);
    }
    gfsi_fuse_writers_end(&fuse->inodes);
    if (fuse->state != NULL) {
        munmap(fuse->state, sizeof(*fuse->state));
    }
    gfsi_fuse_dir_table_fini(&fuse->dirs);
    gfsi_fuse_files_close(&fuse->inodes);
    gfsi_fuse_inodes_fini(&fuse->inodes);
    gfsi_fuse_dir_nodes_fini(&fuse->dir_nodes);
    gfsi_fuse_lock_owners_fini(&fuse->lock_owners);
    if (fuse->wake_fd >= 0) {
        close(fuse->wake_fd);
    }
    if (fuse->interrupt_fd >= 0) {
        close(fuse->interrupt_fd);
    }
    gfsi_fuse_reply_bufs_fini(&fuse->reply_bufs);
    pthread_mutex_destroy(&fuse->pool_mutex);
    pthread_cond_destroy(&fuse->backing_cond);
    pthread_mutex_destroy(&fuse->backing_mutex);
    if (fuse->own_metrics != NULL) {
        fuse->own_metrics = gfs_metrics_free(fuse->own_metrics);
    }
    gfsi_fuse_drain_free(fuse->drain);
    free(fuse->pool);
    free(fuse->mountpoint);
    free(fuse);
    return NULL;
}

int gfs_fuse_mount(struct gfs_fuse *fuse, const char *mountpoint, struct gfs_err *err)
{
    char *path = realpath(mountpoint, NULL);

    if (path == NULL) {
        return gfs_err_set_errno(err, errno, "mountpoint %s", mountpoint);
    }
    if (fuse_session_mount(fuse->session, path) != 0) {
        gfs_err_set(err, GFS_EIO, "cannot mount at %s (is /dev/fuse there and permitted?)", path);
        free(path);
        return GFS_EIO;
    }
    fuse->mountpoint = path;
    return 0;
}

/* Root unmounts by itself, other users by the set-uid helper. The device stays open: threads read
 * from it until the mount is not in use any more. */
static void unmount(const char *mountpoint)
{
    char *argv[] = {(char[]){"fusermount3"}, (char[]){"-u"}, (char[]){"-z"},
                    (char[]){"--"},          NULL,           NULL};
    pid_t pid;

    if (umount2(mountpoint, MNT_DETACH | UMOUNT_NOFOLLOW) == 0 || errno != EPERM) {
        return;
    }
    argv[4] = strdup(mountpoint);
    if (argv[4] != NULL && posix_spawnp(&pid, argv[0], NULL, NULL, argv, environ) == 0) {
        waitpid(pid, NULL, 0);
    }
    free(argv[4]);
}

static void end_signals(sigset_t *out)
{
    sigemptyset(out);
    sigaddset(out, SIGTERM);
    sigaddset(out, SIGINT);
}

void gfs_fuse_block_signals(void)
{
    sigset_t set;

    end_signals(&set);
    pthread_sigmask(SIG_BLOCK, &set, NULL);
    signal(SIGPIPE, SIG_IGN);
}

static int open_signals(int *out, struct gfs_err *err)
{
    sigset_t set;

    end_signals(&set);
    int fd = signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
    if (fd < 0) {
        return gfs_err_set_errno(err, errno, "signalfd");
    }
    *out = fd;
    return 0;
}

/* Returns true when all workers have ended, false when the process should end without them. */
static bool wait_for_end(struct gfs_fuse *fuse, int signal_fd)
{
    struct pollfd fds[4] = {
        {.fd = fuse->wake_fd, .events = POLLIN},
        {.fd = signal_fd, .events = POLLIN},
        {.fd = fuse->state != NULL ? GFS_SESSION_CONTROL_FD : -1, .events = POLLIN},
        {.fd = fuse->interrupt_fd, .events = POLLIN},
    };
    int64_t leave = INT64_MAX;
    bool draining = false;
    int look_ms = -1;

    for (;;) {
        const int idle_ms = look_ms >= 0 || leave == INT64_MAX ? look_ms : LEAVE_MS;
        const int n = poll(fds, 4, draining ? GFSI_DRAIN_STEP_MS : idle_ms);

        if (n < 0 && errno != EINTR) {
            return false;
        }
        if (fds[0].revents != 0) {
            return true;
        }
        if (gfs_clock_mono() >= leave) {
            return false;
        }
        if (n == 0 || fds[3].revents != 0) {
            look_ms = gfsi_fuse_interrupt_look(fuse);
        }
        if (n > 0 && fds[2].revents != 0 && !gfsi_fuse_control_receive(fuse)) {
            gfs_warn("fuse", "the keeper is gone, serving on", "pid=%d", getpid());
            fds[2].fd = -1;
        }
        if (n > 0 && fds[1].revents != 0) {
            fds[1].fd = -1;
            gfs_info("fuse", "asked to leave", "pid=%d invalidations=%u", getpid(),
                     gfsi_fuse_notify_in_flight(fuse));
            draining = fuse->mountpoint == NULL;
            if (!draining) {
                unmount(fuse->mountpoint);
                leave = gfs_clock_mono() + LEAVE_MS * GFS_NS_PER_MS;
            }
        }
        if (draining && gfsi_fuse_drain_step(fuse, gfs_clock_mono())) {
            return false; /* the keeper's next client goes on */
        }
    }
}

static struct gfs_session_gathered *find_gathered(const struct gfs_fuse *fuse)
{
    struct gfs_session *state = fuse->state;

    if (gfsi_fuse_channel_negotiated(fuse, FUSE_POSIX_LOCKS, fuse->config.cluster_locks)) {
        return GFS_SESSION_HAS(state, gathered_with_locks) ? &state->gathered_with_locks : NULL;
    }
    return GFS_SESSION_HAS(state, gathered_without_locks) ? &state->gathered_without_locks : NULL;
}

/* Goes on with the tables of a predecessor, as far as the keeper has room for them. */
static int adopt(struct gfs_fuse *fuse)
{
    struct gfs_session *state = fuse->state;

    fuse->inodes.inherited = gfs_fuse_generation() > 1;
    fuse->sent_back.inherited_ns = fuse->inodes.inherited ? gfs_clock_mono() : 0;
    fuse->inodes.opens = state->opens;
    if (GFS_SESSION_HAS(state, told)) {
        fuse->inodes.told = state->told;
    }
    if (fuse->dir_nodes.kept != NULL) {
        gfsi_fuse_dir_nodes_adopt(&fuse->dir_nodes,
                                  GFS_SESSION_HAS(state, dir_nodes) ? &state->dir_nodes : NULL);
    }
    fuse->inodes.acked = GFS_SESSION_HAS(state, acked) ? state->acked : NULL;
    fuse->dirs.notes = GFS_SESSION_HAS(state, dirs) ? state->dirs : NULL;

    const int rc = GFS_SESSION_HAS(state, writers)
                       ? gfsi_fuse_writers_adopt(&fuse->inodes, state->writers)
                       : 0;

    fuse->gathered = fuse->config.backend.ops->writing != NULL ? find_gathered(fuse) : NULL;
    return rc == 0 && fuse->gathered != NULL
               ? gfsi_fuse_buffers_start(&fuse->inodes, fuse->gathered->buffers)
               : rc;
}

static int start(struct gfs_fuse *fuse, struct gfs_err *err)
{
    int rc = 0;

    if (gfs_fuse_inherited()) {
        rc = gfsi_fuse_channel_open(fuse, err);
    }
    if (rc == 0) {
        const bool has = fuse->state != NULL && GFS_SESSION_HAS(fuse->state, owners);
        rc = gfsi_fuse_lock_owners_init(&fuse->lock_owners, has ? fuse->state->owners : NULL);
    }
    rc = rc == 0 && fuse->state != NULL ? adopt(fuse) : rc;
    if (rc == 0 && fuse->state != NULL) {
        rc = gfsi_fuse_channel_handshake(fuse, err);
    }
    if (rc == 0 && fuse->config.begins != NULL) {
        gfsi_fuse_forget_predecessor(fuse);
        fuse->config.begins(fuse->config.arg);
    }
    if (rc == 0 && fuse->config.backend.ops->writing != NULL) {
        fuse->removed = gfsi_fuse_removed_new(&fuse->inodes, fuse->config.removed_timeout_ns);
        rc = fuse->removed != NULL ? 0 : gfs_err_set(err, GFS_ENOMEM, "FUSE threads");
    }
    fuse->pool = rc == 0 ? calloc(GFS_FUSE_THREADS_MAX, sizeof(*fuse->pool)) : NULL;
    fuse->drain = rc == 0 && fuse->use_slots ? gfsi_fuse_drain_new() : NULL;
    if (rc == 0 && (fuse->pool == NULL || (fuse->use_slots && fuse->drain == NULL))) {
        rc = gfs_err_set(err, GFS_ENOMEM, "FUSE threads");
    }
    return rc != 0 ? rc : gfsi_fuse_pool_start(fuse, err);
}

int gfs_fuse_run(struct gfs_fuse *fuse, struct gfs_err *err)
{
    struct gfs_err own = GFS_ERR_INIT;
    int signal_fd gfs_auto_fd = -1;
    int rc = open_signals(&signal_fd, &own);

    if (rc == 0) {
        rc = start(fuse, &own);
    }
    if (rc != 0) {
        gfs_fuse_report_failure(rc, own.text);
        return gfs_err_set(err, rc, "%s", own.text);
    }
    if (fuse->state != NULL) {
        gfsi_fuse_control_send(GFS_CONTROL_READY, 0, (uint64_t)getpid(), NULL);
    }
    gfs_info("fuse", "serving", "threads=%u generation=%u", fuse->config.threads,
             fuse->state != NULL ? fuse->state->generation : 1);
    if (!wait_for_end(fuse, signal_fd)) {
        /* The threads wait for requests or for the backend, and cannot be joined; everything that
         * matters outlives this process. */
        if (fuse->mountpoint != NULL) {
            gfsi_fuse_shutdown_now(fuse);
        } else {
            gfsi_fuse_buffers_stop(&fuse->inodes);
            if (fuse->config.leaves != NULL) {
                fuse->config.leaves(fuse->config.arg);
            }
        }
        gfs_info("fuse", "leaving", "pid=%d", getpid());
        _exit(0);
    }
    gfsi_fuse_pool_join(fuse);
    gfsi_fuse_locks_free(fuse->locks);
    fuse->locks = NULL;
    gfsi_fuse_removed_free(fuse->removed);
    fuse->removed = NULL;
    gfsi_fuse_writers_end(&fuse->inodes); /* while the backend still works */
    if (fuse->mountpoint != NULL) {
        fuse_session_unmount(fuse->session);
    }
    gfs_info("fuse", "unmounted", "pid=%d", getpid());
    return 0;
}
