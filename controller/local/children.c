/* The processes of the front end: the node plugin, and `goosefs` commands for each data set. */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/file.h>
#include <gfs/base/log.h>
#include <gfs/base/str.h>
#include <gfs/mounter/mounttable.h>

#include "local/local_priv.h"

#define RESTART_NS (2 * GFS_NS_PER_S) /* at least, between two starts of a child */

#define GOOSEFS(local, ...)                                                                        \
    (const char *const[])                                                                          \
    {                                                                                              \
        GFSI_PATH("%s/goosefs", (local)->bin), __VA_ARGS__, "--state-dir",                         \
            GFSI_PATH("%s/up", (local)->state), NULL                                               \
    }

/* The child is killed when this process ends, so a successor never finds one. Servers and clients
 * are children of `goosefs up`, and go on. Between fork and exec only system calls are made. */
static void start(struct gfsi_local_child *child, const char *const *argv, int out, int errors)
{
    pid_t parent = getpid();
    sigset_t none;

    sigemptyset(&none);
    child->start_at = gfs_clock_mono() + RESTART_NS;
    child->pid = fork();
    if (child->pid == 0) {
        if (prctl(PR_SET_PDEATHSIG, SIGKILL) == 0 && getppid() == parent && setsid() >= 0 &&
            dup2(out, STDOUT_FILENO) >= 0 && dup2(errors, STDERR_FILENO) >= 0 &&
            sigprocmask(SIG_SETMASK, &none, NULL) == 0) {
            execv(argv[0], (char *const *)(uintptr_t)argv);
        }
        _exit(127);
    }
    child->pid = child->pid > 0 ? child->pid : 0;
}

/* Whether it has just ended; *out_ok: with status 0. */
static bool reap(struct gfsi_local_child *child, int flags, bool *out_ok)
{
    int status = 0;

    if (child->pid == 0 || waitpid(child->pid, &status, flags) != child->pid) {
        return false;
    }
    child->pid = 0;
    *out_ok = status == 0;
    return true;
}

static bool is_due(const struct gfsi_local_child *child)
{
    return child->pid == 0 && gfs_clock_mono() >= child->start_at;
}

void gfsi_local_kill(struct gfsi_local_child *child, int signal)
{
    if (child->pid != 0) {
        kill(child->pid, signal);
        reap(child, 0, &(bool){false});
    }
    child->start_at = 0;
}

json_t *gfsi_local_ps(const struct gfsi_local *local)
{
    struct gfsi_local_child ps = {0};
    int fds[2];

    if (pipe2(fds, O_CLOEXEC) < 0) {
        return NULL;
    }
    start(&ps, GOOSEFS(local, "ps", "--format", "json"), fds[1], STDERR_FILENO);
    close(fds[1]);

    json_t *list = json_loadfd(fds[0], 0, NULL);

    close(fds[0]);
    reap(&ps, 0, &(bool){false});
    return list;
}

/* Each data set has a keeper of its own, so the plugin asks none: it waits for the mounts. */
static void start_plugin(struct gfsi_local *local)
{
    bool kubelet = access(GFSI_PATH("%s/plugins_registry", local->kubelet_root), F_OK) == 0;
    int log gfs_auto_fd = open("csi/plugin.log", O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0640);
    const char *const argv[] = {GFSI_PATH("%s/csi-nodeplugin-fluid", local->bin),
                                GFSI_PATH("--nodeid=%s", local->node),
                                GFSI_PATH("--endpoint=unix://%s/csi/csi.sock", local->state),
                                GFSI_PATH("--state-dir=%s/csi/journal", local->state),
                                GFSI_PATH("--kubelet-root=%s", local->kubelet_root),
                                GFSI_PATH("--mount-root=%s", local->mount_root),
                                "--launch-mode=pod",
                                "--keeper-socket=",
                                kubelet ? "--registrar" : "--no-registrar",
                                NULL};

    start(&local->plugin, argv, log, log);
}

/* ---- one data set ---- */

/* Commands look for their configuration below the mount root, as in a cluster. */
static void start_up(struct gfsi_local *local, struct gfsi_local_pair *pair)
{
    const char *conf = pair->plan->conf_path;
    char dataset[PATH_MAX], runtime[PATH_MAX];

    gfs_mkdirs(GFSI_PATH("%.*s", (int)(strrchr(conf, '/') - conf), conf), 0755, NULL);
    unlink(conf);
    if (symlink(GFSI_PATH("%s/up/%s%s", local->state, pair->key, conf + strlen(local->mount_root)),
                conf) < 0) {
        gfs_warn("local", "cannot link the clients' configuration", "path=%s error=%s", GFS_Q(conf),
                 GFS_Q(strerror(errno)));
    }
    start(&pair->up,
          GOOSEFS(local, "up", "-f", gfsi_local_object_file(local, pair, GFS_KIND_DATASET, dataset),
                  "-f", gfsi_local_object_file(local, pair, GFS_KIND_RUNTIME, runtime), "--mount",
                  pair->plan->fuse_path),
          pair->output[1], pair->output[1]);
}

/* `goosefs up` reads all names, too, but does not say when it is done. Names that it has read
 * are not read again. */
static void start_walk(struct gfsi_local *local, struct gfsi_local_pair *pair)
{
    int null gfs_auto_fd = open("/dev/null", O_WRONLY | O_CLOEXEC);
    const char *const argv[] = {GFSI_PATH("%s/goosefs", local->bin),
                                GFSI_PATH("--properties=%s", pair->plan->conf_path),
                                "fs",
                                "loadMetadata",
                                "-R",
                                "/",
                                NULL};

    start(&pair->walk, argv, null, STDERR_FILENO);
}

static bool is_step_of_start(const char *message)
{
    static const char *const steps[] = {"the client is starting", "no leader master", "mounting /",
                                        "no worker is ready", "the volume is being"};

    for (size_t i = 0; i < sizeof(steps) / sizeof(steps[0]); i++) {
        if (gfs_str_has_prefix(message, steps[i])) {
            return true;
        }
    }
    return false;
}

/* A line of `goosefs up` or `goosefs down` becomes an event, and may tell the data set's state. */
static void hear(struct gfsi_local *local, struct gfsi_local_pair *pair, const char *line)
{
    const char *waiting = GFSI_PATH("%s is not readable yet: ", pair->key);
    const char *but = strstr(line, ", but ");

    gfs_info("local", "goosefs reports", "dataset=%s/%s text=%s", pair->ns, pair->name,
             GFS_Q(line));
    if (gfs_str_has_prefix(line, GFSI_PATH("%s is readable at ", pair->key))) {
        pair->readable = true;
        snprintf(pair->message, sizeof(pair->message), "%s", but != NULL ? but + 6 : "");
    } else if (gfs_str_has_prefix(line, waiting) || gfs_str_has_prefix(line, "goosefs: ")) {
        pair->readable = pair->readable && pair->deleting != 0;
        snprintf(pair->message, sizeof(pair->message), "%s", strstr(line, ": ") + 2);
        if (!is_step_of_start(pair->message)) {
            gfsi_local_event(local, pair->ns, "dataset", pair->name, true,
                             gfs_str_has_prefix(line, waiting) ? "RuntimeMountUfsFailed"
                                                               : "ErrorProcessRuntime",
                             pair->message);
        }
    } else if (strstr(line, " is started again") != NULL) {
        gfsi_local_event(local, pair->ns, "pod", GFSI_PATH("%.*s", (int)strcspn(line, " "), line),
                         true, "BackOff", line);
    } else {
        gfsi_local_event(local, pair->ns, "goosefsruntime", pair->name, false,
                         strstr(line, " stands in ") != NULL ? "StandIn" : "Supervisor", line);
    }
}

/* Whether the node plugin shows the mount to a pod. */
static bool is_published(const struct gfsi_local_pair *pair)
{
    struct gfs_mounttable *table gfs_auto_mounttable = NULL;

    if (pair->plan == NULL || gfs_mounttable_read(NULL, &table, NULL) < 0) {
        return false;
    }

    const struct gfs_mount_entry *own = gfs_mounttable_find(table, pair->plan->fuse_path);

    for (size_t i = 0; own != NULL && i < gfs_mounttable_count(table); i++) {
        const struct gfs_mount_entry *e = gfs_mounttable_at(table, i);

        if (e != own && e->dev_major == own->dev_major && e->dev_minor == own->dev_minor &&
            strstr(e->target, "/kubernetes.io~csi/") != NULL) {
            return true;
        }
    }
    return false;
}

/* Only after `goosefs down --volumes`, which keeps written files that the origin lacks. */
static void remove_objects(struct gfsi_local *local, struct gfsi_local_pair **slot)
{
    struct gfsi_local_pair *pair = *slot;
    int kinds = pair->deleting;
    char file[PATH_MAX];

    pair->deleting = 0;
    for (int kind = GFS_KIND_RUNTIME; kind >= GFS_KIND_DATASET; kind--) {
        if (kinds & 1 << kind &&
            unlink(gfsi_local_object_file(local, pair, (enum gfs_object_kind)kind, file)) < 0 &&
            errno != ENOENT) {
            snprintf(pair->message, sizeof(pair->message), "%.400s: %s", file, strerror(errno));
            return;
        }
    }
    if (pair->plan != NULL) {
        unlink(pair->plan->conf_path);
    }
    gfsi_local_forget(slot, kinds);
}

static void supervise_pair(struct gfsi_local *local, struct gfsi_local_pair **slot)
{
    struct gfsi_local_pair *pair = *slot;
    char text[GFS_ERR_TEXT_MAX + 256];
    bool ok = false, removed = false;
    bool down_ended = reap(&pair->down, WNOHANG, &removed);

    pair->walked |= reap(&pair->walk, WNOHANG, &ok);
    for (ssize_t n = 0; (n = recv(pair->output[0], text, sizeof(text) - 1, MSG_DONTWAIT)) > 0;) {
        char *rest = NULL;

        text[n] = '\0';
        for (char *l = strtok_r(text, "\n", &rest); l != NULL; l = strtok_r(NULL, "\n", &rest)) {
            hear(local, pair, l);
        }
    }
    if (reap(&pair->up, WNOHANG, &ok)) {
        pair->readable = false;
    }

    if (down_ended && !removed) {
        pair->deleting = 0;
    } else if (pair->deleting != 0 && pair->down.pid == 0 && !is_published(pair)) {
        if (removed || access(GFSI_PATH("up/%s/run", pair->key), F_OK) < 0) {
            remove_objects(local, slot);
            return;
        }
        start(&pair->down, GOOSEFS(local, "down", "--volumes", pair->key), pair->output[1],
              pair->output[1]);
    }
    if (pair->plan != NULL && pair->down.pid == 0 && is_due(&pair->up)) {
        start_up(local, pair);
    }
    if (pair->readable && !pair->walked && is_due(&pair->walk)) {
        start_walk(local, pair);
    }
}

void gfsi_local_supervise(struct gfsi_local *local)
{
    if (reap(&local->plugin, WNOHANG, &(bool){false})) {
        gfs_warn("local", "the node plugin ended", "log=%s/csi/plugin.log", local->state);
    }
    if (is_due(&local->plugin)) {
        start_plugin(local);
    }
    for (size_t i = 0; i < GFSI_LOCAL_PAIRS_MAX; i++) {
        if (local->pairs[i] != NULL) {
            supervise_pair(local, &local->pairs[i]);
        }
    }
}

/* `goosefs down` also finds the processes of a data set whose supervisor is not running. */
void gfsi_local_stop(struct gfsi_local *local)
{
    int null gfs_auto_fd = open("/dev/null", O_WRONLY | O_CLOEXEC);

    gfsi_local_kill(&local->plugin, SIGTERM);
    for (size_t i = 0; i < GFSI_LOCAL_PAIRS_MAX; i++) {
        struct gfsi_local_pair *pair = local->pairs[i];

        if (pair != NULL) {
            gfsi_local_kill(&pair->down, SIGKILL);
            gfsi_local_kill(&pair->up, SIGKILL);
            start(&pair->down, GOOSEFS(local, "down", pair->key), null, null);
        }
    }
    for (size_t i = 0; i < GFSI_LOCAL_PAIRS_MAX; i++) {
        if (local->pairs[i] != NULL) {
            reap(&local->pairs[i]->down, 0, &(bool){false});
        }
    }
}
