/* Mounts: made, looked up, unmounted, described, freed. */
#include "keeper_priv.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <gfs/base/file.h>
#include <gfs/base/log.h>
#include <gfs/base/str.h>

#include "launch.h"
#include "session_file.h"
#include "spec_dup.h"

void gfsi_keeper_mount_link(struct gfsi_keeper_mount *m)
{
    m->next = m->holder->mounts;
    m->holder->mounts = m;
    m->holder->n_mounts++;
}

void gfsi_keeper_mount_free(struct gfsi_keeper_mount *m)
{
    if (m == NULL) {
        return;
    }

    const int fds[] = {m->log_fd, m->dev.fd, m->client.control_fd, m->client.pidfd};

    for (size_t i = 0; i < sizeof(fds) / sizeof(fds[0]); i++) {
        if (fds[i] >= 0) {
            close(fds[i]);
        }
    }
    gfsi_keeper_session_free(m->session_fd, m->session);
    gfsi_keeper_backing_fini(&m->backings);
    gfsi_keeper_launch_put(m->launch);
    free(m->argv);
    free(m->old_argv);
    free(m->spec);
    free(m);
}

struct gfsi_keeper_mount *gfsi_keeper_mount_alloc(struct gfsi_holder *h,
                                                  const struct gfs_keeper_spec *spec,
                                                  const char *const *argv)
{
    struct gfsi_keeper_mount *m = calloc(1, sizeof(*m));
    bool is_default = spec->uid == 0 && spec->gid == 0;

    if (m == NULL) {
        return NULL;
    }
    *m = (struct gfsi_keeper_mount){
        .holder = h,
        .spec = gfsi_keeper_spec_dup(spec),
        .argv = argv != NULL ? gfsi_keeper_args_dup(argv) : NULL,
        .uid = is_default ? h->config.keeper->client_uid : spec->uid,
        .gid = is_default ? h->config.keeper->client_gid : spec->gid,
        .session_fd = -1,
        .log_fd = -1,
        .dev.fd = -1,
        .client = {.pidfd = -1, .control_fd = -1},
        .known_state = GFS_KEEPER_STARTING,
        .since = gfs_clock_mono(),
    };
    if (m->spec == NULL || (argv != NULL && m->argv == NULL)) {
        gfsi_keeper_mount_free(m);
        return NULL;
    }
    gfsi_keeper_life_init(&m->life, m->spec, (uint64_t)gfs_clock_mono());
    m->life.max_failures = h->config.keeper->max_failures;
    if (m->spec->stall_timeout_ms == 0) {
        m->life.stall_timeout = h->config.keeper->stall_timeout_ns;
    }
    return m;
}

/* Who starts its clients? A launcher may not be there yet. */
static int find_launcher(struct gfsi_keeper_mount *m, struct gfs_err *err)
{
    if (m->spec->launch[0] == '\0') {
        return 0;
    }

    int rc = gfsi_keeper_launch_get(m->holder, m->spec->launch, m->uid, m->gid, &m->launch, err);

    if (rc == 0) {
        gfsi_keeper_life_launcher(&m->life, gfs_clock_mono(), m->launch->ready);
        gfs_err_set(&m->fail, GFS_EUNAVAIL,
                    "no launcher came to %s/" GFS_LAUNCH_SUBDIR
                    ": does the pod with the client run?",
                    m->spec->launch);
    }
    return rc;
}

static int open_log(struct gfsi_keeper_mount *m, struct gfs_err *err)
{
    if (m->spec->log_path[0] == '\0' || m->launch != NULL) {
        return 0;
    }
    m->log_fd = openat(AT_FDCWD, m->spec->log_path,
                       O_WRONLY | O_CREAT | O_APPEND | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC, 0640);
    return m->log_fd >= 0 ? 0 : gfs_err_set_errno(err, errno, "client log %s", m->spec->log_path);
}

static int mount_it(struct gfsi_keeper_mount *m, struct gfs_err *err)
{
    const uint32_t checked = GFS_KEEPER_READ_ONLY | GFS_KEEPER_DEFAULT_PERMISSIONS;
    int rc = gfsi_keeper_session_new(m->spec->max_read, &m->session_fd, &m->session, err);

    if (rc == 0) {
        m->session->flags =
            (m->spec->options & checked) == checked ? GFS_SESSION_CHECKED_READ_ONLY : 0;
        rc = gfsi_keeper_fusedev_mount(m->spec, m->session, &m->dev, err);
    }
    if (rc == 0) {
        gfs_info("keeper", "mounted", "id=%s mountpoint=%s minor=%u", m->spec->id,
                 GFS_Q(m->spec->mountpoint), m->dev.minor);
    }
    return rc;
}

int gfsi_keeper_mount_new(struct gfsi_holder *h, const struct gfs_keeper_spec *spec,
                          const char *const *argv, int log_fd, struct gfsi_keeper_mount **out,
                          struct gfs_err *err)
{
    struct gfsi_keeper_mount *m = gfsi_keeper_mount_alloc(h, spec, argv);
    int rc =
        m == NULL ? gfs_err_set(err, GFS_ENOMEM, "mount '%s'", spec->id) : find_launcher(m, err);

    if (rc == 0 && log_fd < 0) {
        rc = open_log(m, err);
    }
    if (rc == 0) {
        rc = mount_it(m, err);
    }
    if (rc != 0) {
        gfsi_keeper_mount_free(m);
        return rc;
    }
    m->log_fd = log_fd >= 0 ? log_fd : m->log_fd;
    gfsi_keeper_mount_link(m);
    if (m->launch != NULL) {
        gfsi_keeper_recover_save(m);
    }
    *out = m;
    return 0;
}

int gfsi_keeper_mount_remember(struct gfsi_holder *h, const struct gfsi_keeper_state *state,
                               struct gfs_err *err)
{
    struct gfsi_keeper_mount *m = gfsi_keeper_mount_alloc(h, state->spec, state->argv);
    int rc = m == NULL ? gfs_err_set(err, GFS_ENOMEM, "mount '%s'", state->spec->id)
                       : find_launcher(m, err);

    if (rc != 0) {
        gfsi_keeper_mount_free(m);
        return rc;
    }
    m->remembered = true;
    m->remembered_cookie = state->cookie;
    m->dev.minor = state->minor;
    m->dev.made_dir = state->made_dir;
    gfsi_keeper_mount_link(m);
    gfs_info("keeper", "mount remembered, waiting for its launcher", "id=%s", m->spec->id);
    return 0;
}

void gfsi_keeper_mount_anew(struct gfsi_keeper_mount *m)
{
    struct gfs_err err = GFS_ERR_INIT;
    bool made_dir = m->dev.made_dir;
    int rc = mount_it(m, &err);

    if (rc != 0) {
        gfs_error("keeper", "mount not recovered", "id=%s error=%s", m->spec->id, GFS_Q(err.text));
        gfsi_keeper_recover_forget(m->holder);
        gfsi_keeper_mount_remove(m, rc, err.text);
        return;
    }
    gfs_warn("keeper", "mounted anew, open files of before are lost", "id=%s reason=%s",
             m->spec->id, "keeper and launcher were both gone");
    m->remembered = false;
    m->dev.made_dir = m->dev.made_dir || made_dir;
    m->remounts++;
    gfsi_keeper_recover_save(m);
    gfsi_keeper_mount_start(m);
}

void gfsi_keeper_mount_start(struct gfsi_keeper_mount *m)
{
    m->request = gfs_log_request();
    gfsi_keeper_client_act(m, gfsi_keeper_life_start(&m->life, gfs_clock_mono()));
}

bool gfsi_keeper_mount_adopt_session(struct gfsi_keeper_mount *m)
{
    const struct gfs_session *session = m->session;

    gfsi_keeper_backing_adopt(&m->backings, session);
    m->life.restarts = session->generation > 0 ? session->generation - 1 : 0;
    return __atomic_load_n(&session->init_state, __ATOMIC_ACQUIRE) == GFS_SESSION_INIT_REPLIED;
}

struct gfsi_keeper_mount *gfsi_keeper_mount_now(struct gfsi_holder *h)
{
    struct gfsi_keeper_mount *m = h->mounts;

    while (m != NULL && (m->life.state == GFS_KEEPER_STOPPING || m->removed)) {
        m = m->next;
    }
    return m;
}

void gfsi_keeper_mount_tick(struct gfsi_keeper_mount *m, int64_t now)
{
    if (m->spawning && now - m->spawned_at >= GFSI_STARTED_NS) {
        gfsi_keeper_launch_lost(m->launch, "it starts nothing");
    }
    if (m->life.running && m->launch == NULL &&
        gfs_stuck_exit_check(&m->client.stuck, m->client.pid, now)) {
        gfsi_keeper_mount_kill(m, SIGKILL);
        gfsi_keeper_client_ended(m, "died with a thread stuck in the kernel");
        return;
    }
    gfsi_keeper_client_act(
        m, gfsi_keeper_life_tick(&m->life, now, gfsi_keeper_fusedev_alive(&m->dev)));
}

int gfsi_keeper_mount_unmount(struct gfsi_keeper_mount *m, bool lazy, bool *out_detached,
                              struct gfs_err *err)
{
    int rc = gfsi_keeper_fusedev_unmount(&m->dev, m->spec->mountpoint, lazy, out_detached, err);

    if (rc != 0) {
        return rc;
    }
    *out_detached = *out_detached && !m->remembered;
    gfs_info("keeper", "unmounted", "id=%s mountpoint=%s detached=%d", m->spec->id,
             GFS_Q(m->spec->mountpoint), *out_detached);
    gfsi_keeper_recover_forget(m->holder);
    gfsi_keeper_client_act(m, gfsi_keeper_life_unmounted(&m->life));
    return 0;
}

void gfsi_keeper_mount_kill(struct gfsi_keeper_mount *m, int signal)
{
    /* What a launcher passed as its client's pidfd may be anybody's, ours too: it is only watched. The
     * launcher kills its clients, and they die with it. */
    if (m->life.running && m->launch != NULL) {
        gfsi_keeper_launch_kill(m, signal);
    } else if (m->life.running && m->client.pidfd >= 0) {
        syscall(SYS_pidfd_send_signal, m->client.pidfd, signal, NULL, 0U);
    }
}

int gfsi_keeper_mount_restart(struct gfsi_keeper_mount *m, const char *const *argv,
                              struct gfs_err *err)
{
    if (!gfsi_keeper_life_can_restart(&m->life)) {
        return gfs_err_set(err, GFS_EABORTED, "mount '%s' is %s", m->spec->id,
                           gfs_keeper_state_name(m->life.state));
    }
    if (argv != NULL) {
        const char **copy = gfsi_keeper_args_dup(argv);

        if (copy == NULL) {
            return gfs_err_set(err, GFS_ENOMEM, "restart of '%s'", m->spec->id);
        }
        free(m->old_argv);
        m->old_argv = m->argv;
        m->argv = copy;
    }
    m->request = gfs_log_request();
    gfsi_keeper_client_act(m, gfsi_keeper_life_restart(&m->life, gfs_clock_mono(), argv != NULL));
    return 0;
}

/* As this process sees it: /proc translates where it can. */
static uint32_t pid_of(const struct gfsi_keeper_mount *m)
{
    struct gfs_buf text gfs_auto_buf;
    char path[64];
    int pid = 0;

    gfs_buf_init(&text, 4096);
    if (!m->life.running) {
        return 0;
    }
    if (m->launch != NULL && m->client.pidfd >= 0) {
        snprintf(path, sizeof(path), "/proc/self/fdinfo/%d", m->client.pidfd);
        gfs_file_read(path, &text, NULL);

        const char *at = strstr(gfs_buf_str(&text), "Pid:\t");

        pid = at != NULL ? (int)strtol(at + 5, NULL, 10) : 0;
    }
    return (uint32_t)(pid > 0 ? pid : m->client.pid);
}

void gfsi_keeper_mount_info(const struct gfsi_keeper_mount *m, struct gfs_keeper_info *out)
{
    int64_t waiting = gfsi_keeper_fusedev_waiting(m->dev.minor);
    int64_t since_ms = (gfs_clock_mono() - m->since) / GFS_NS_PER_MS;

    *out = (struct gfs_keeper_info){
        .id = m->spec->id,
        .mountpoint = m->spec->mountpoint,
        .launch = m->spec->launch,
        .state = m->life.state,
        .pid = pid_of(m),
        .minor = m->dev.minor,
        .restarts = m->life.restarts,
        .resends = m->session != NULL ? __atomic_load_n(&m->session->resent, __ATOMIC_RELAXED) : 0,
        .hangs = m->life.hangs,
        .remounts = m->remounts,
        .waiting = waiting > 0 ? (uint32_t)waiting : 0,
        .since_ms = since_ms < UINT32_MAX ? (uint32_t)since_ms : UINT32_MAX,
    };
}
