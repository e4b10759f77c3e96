/* `run --platform=local`: checks of the machine, and the loop. */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/signalfd.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/file.h>
#include <gfs/base/str.h>

#include "local/local_priv.h"

#define FILES_MAX 64
#define TICK_MS   100 /* between looks at children, and at what callers wait for */

static int check_machine(const char *bin, struct gfs_err *err)
{
    static const char *const programs[] = {"goosefs",        "goosefs-master",
                                           "goosefs-worker", "goosefs-fuse",
                                           "fuse-keeper",    "csi-nodeplugin-fluid"};
    struct stat st;

    if (geteuid() != 0) {
        return gfs_err_set(err, GFS_EPERM, "mounting needs root: run it as root");
    }
    if (stat("/dev/fuse", &st) < 0 || !S_ISCHR(st.st_mode)) {
        return gfs_err_set(err, GFS_ENOENT, "/dev/fuse is missing: load the fuse module");
    }
    for (size_t i = 0; i < sizeof(programs) / sizeof(programs[0]); i++) {
        if (access(GFSI_PATH("%s/%s", bin, programs[i]), X_OK) < 0) {
            return gfs_err_set_errno(err, errno, "cannot run %s/%s (see --bin-dir)", bin,
                                     programs[i]);
        }
    }
    return 0;
}

/* Absolute and without symbolic links, as the mount table has it. */
static int resolve(const char *dir, char out[PATH_MAX], struct gfs_err *err)
{
    return realpath(dir, out) != NULL ? 0 : gfs_err_set_errno(err, errno, "%s", dir);
}

/* Absolute as the user spells it: callers of the node plugin spell it so, too. */
static int make_absolute(const char *dir, char out[PATH_MAX], struct gfs_err *err)
{
    char *cwd gfs_auto_free = getcwd(NULL, 0);
    const char *path = GFSI_PATH("%s/%s", dir[0] != '/' && cwd != NULL ? cwd : "", dir);
    int rc = gfs_path_normalize(path, out, PATH_MAX);

    return rc < 0 ? gfs_err_set(err, rc, "'%.100s' is not a usable path", dir)
                  : gfs_mkdirs(out, 0755, err);
}

static int configure(struct gfsi_local *local, const struct gfs_cfg *cfg, struct gfs_err *err)
{
    const char *bin = gfs_cfg_str(cfg, "bin-dir");
    int rc = resolve(bin[0] != '\0' ? bin : "/proc/self/exe", local->bin, err);

    if (rc == 0 && bin[0] == '\0') {
        *strrchr(local->bin, '/') = '\0';
    }
    rc = rc < 0 ? rc : check_machine(local->bin, err);
    rc = rc < 0 ? rc : make_absolute(gfs_cfg_str(cfg, "state-dir"), local->state, err);
    rc = rc < 0 ? rc : make_absolute(gfs_cfg_str(cfg, "mount-root"), local->mount_root, err);
    rc = rc < 0 ? rc : make_absolute(gfs_cfg_str(cfg, "kubelet-root"), local->kubelet_root, err);
    if (rc == 0 && strlen(local->state) + strlen("/csi/csi.sock") >=
                       sizeof(((struct sockaddr_un *)0)->sun_path)) {
        rc = gfs_err_set(err, GFS_ENAMETOOLONG,
                         "%s is too long for the sockets in it: give a shorter --state-dir",
                         local->state);
    }
    gethostname(local->node, sizeof(local->node) - 1);
    return rc;
}

/* The files of -f are read before the working directory changes, and stored behind the others. */
static int open_and_apply(struct gfsi_local *local, const struct gfs_cfg *cfg, int *out_lock,
                          struct gfs_err *err)
{
    struct gfs_manifest *files[FILES_MAX] = {0};
    const char *file = NULL;
    int rc = 0;

    for (size_t f = 0; rc == 0 && (file = gfs_cfg_repeated(cfg, "filename", f)) != NULL; f++) {
        rc = f < FILES_MAX ? gfs_manifest_load(file, "default", stderr, &files[f], err)
                           : gfs_err_set(err, GFS_ERANGE, "more than %d files", FILES_MAX);
    }
    if (rc == 0 && chdir(local->state) < 0) {
        rc = gfs_err_set_errno(err, errno, "%s", local->state);
    }
    rc = rc < 0 ? rc : gfsi_local_open(local, out_lock, err);
    for (size_t f = 0; f < FILES_MAX && files[f] != NULL; f++) {
        for (size_t i = 0; rc == 0 && i < files[f]->n; i++) {
            rc = gfsi_local_store(local, gfs_manifest_take(files[f], i), false, &file, err);
        }
        gfs_manifest_free(files[f]);
    }
    return rc;
}

static int serve(struct gfsi_local *local, struct gfs_err *err)
{
    struct gfs_rpc_server *server = NULL;
    sigset_t signals;

    sigemptyset(&signals);
    sigaddset(&signals, SIGTERM);
    sigaddset(&signals, SIGINT);
    pthread_sigmask(SIG_BLOCK, &signals, NULL);

    int signal_fd gfs_auto_fd = signalfd(-1, &signals, SFD_CLOEXEC);

    if (signal_fd < 0 || pipe2(local->inbox, O_CLOEXEC | O_NONBLOCK) < 0) {
        return gfs_err_set_errno(err, errno, "cannot watch signals and calls");
    }
    gfs_rpc_init();

    struct pollfd fds[] = {{.fd = signal_fd, .events = POLLIN},
                           {.fd = local->inbox[0], .events = POLLIN}};
    int rc = gfsi_local_listen(local, &server, err);

    while (rc == 0 && fds[0].revents == 0) {
        gfsi_local_supervise(local);
        gfsi_local_answer(local, false);
        poll(fds, local->n_calls < GFSI_LOCAL_CALLS_MAX ? 2 : 1, TICK_MS);
    }
    if (rc == 0) {
        gfsi_local_answer(local, true);
        gfs_rpc_server_stop(server, gfs_clock_mono());
        gfsi_local_answer(local, true);
        gfsi_local_stop(local);
    }
    gfs_rpc_server_free(server);
    close(local->inbox[0]);
    close(local->inbox[1]);
    return rc;
}

int gfs_local_run(struct gfs_command *cmd)
{
    struct gfsi_local *local gfs_auto_free = calloc(1, sizeof(*local));
    json_auto_t *events = json_array();
    int lock gfs_auto_fd = -1;

    if (local == NULL || events == NULL) {
        return GFS_ENOMEM;
    }
    local->events = events;
    local->started_ms = gfs_clock_wall_ms();

    int rc = configure(local, cmd->cfg, &cmd->error);

    rc = rc < 0 ? rc : open_and_apply(local, cmd->cfg, &lock, &cmd->error);
    rc = rc < 0 ? rc : serve(local, &cmd->error);
    for (size_t i = 0; i < GFSI_LOCAL_PAIRS_MAX; i++) {
        if (local->pairs[i] != NULL) {
            gfsi_local_forget(&local->pairs[i], 1 << GFS_KIND_DATASET | 1 << GFS_KIND_RUNTIME);
        }
    }
    return rc;
}
