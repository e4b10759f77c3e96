/* goosefs-fuse: shows a GooseFS namespace as a mount. */
#include <errno.h>
#include <limits.h>
#include <malloc.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <unistd.h>

#include <gfs/base/cfg.h>
#include <gfs/base/clock.h>
#include <gfs/base/kernel.h>
#include <gfs/base/log.h>
#include <gfs/base/metrics.h>
#include <gfs/base/str.h>
#include <gfs/base/ticker.h>
#include <gfs/client/client.h>
#include <gfs/client/lease.h>
#include <gfs/fuse/confine.h>
#include <gfs/mounter/launcher.h>
#include <gfs/fuse/server.h>
#include <gfs/http/http.h>
#include <gfs/options/options.h>

#include "backend/goosefs_backend.h"

#define EXIT_USAGE 2

static const struct gfs_cfg_program program = {
    .name = "goosefs-fuse",
    .summary = "shows a GooseFS namespace as a mount",
    .operands = "[mount] [MOUNTPOINT [GFS_PATH]] | unmount MOUNTPOINT | launcher",
    .epilog =
        "mount stays in the foreground; SIGTERM or SIGINT unmounts. Started by fuse-keeper the\n"
        "mount is inherited and MOUNTPOINT only names it. launcher starts clients for a "
        "fuse-keeper\n"
        "in another container; SIGTERM stops them, the mounts stay.",
};

struct app {
    struct gfs_cfg *cfg;
    struct gfs_metrics *metrics;
    struct gfs_http *http;
    struct gfs_ticker *web_retry;
    struct gfs_client *client;
    struct gfs_ahead *ahead;
    struct gfsi_fuse_goosefs_backend backend;
    struct gfs_fuse *fuse;
    const char *mountpoint;
    char host[GFS_HOST_NAME_MAX + 1];
    struct gfs_kernel kernel;
};

static void app_fini(struct app *app)
{
    gfs_ticker_free(app->web_retry);
    gfs_http_free(app->http);
    if (app->client != NULL) {
        gfs_client_close(app->client);
    }
    gfs_fuse_free(app->fuse);
    gfs_ahead_free(app->ahead);
    gfsi_fuse_looked_up_free(app->backend.looked_up);
    gfs_client_free(app->client);
    gfs_metrics_free(app->metrics);
    gfs_cfg_free(app->cfg);
}

static const char *property(void *arg, const char *key)
{
    return gfs_cfg_property(arg, key);
}

/* A process that can answer this is healthy: calls that block its threads have deadlines. */
static bool is_healthy(struct gfs_buf *reason, void *user)
{
    (void)reason;
    (void)user;
    return true;
}

/* A dead predecessor may keep the port until this client serves (<gfs/mounter/stuck_exit.h>). */
static int64_t retry_web(void *arg)
{
    const struct app *app = arg;
    const char *address = gfs_cfg_str(app->cfg, "goosefs.fuse.web.address");

    return gfs_http_start(app->http, address, NULL) == 0 ? GFS_TICKER_IDLE : GFS_NS_PER_S;
}

static int start_web(struct app *app, struct gfs_err *err)
{
    const char *address = gfs_cfg_str(app->cfg, "goosefs.fuse.web.address");

    if (address[0] == '\0') {
        return 0;
    }
    app->http = gfs_http_new();
    if (app->http == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "web server");
    }
    int rc = gfs_http_route_metrics(app->http, app->metrics);
    if (rc == 0) {
        rc = gfs_http_route_health(app->http, "/healthz", is_healthy, NULL);
    }
    if (rc != 0) {
        return gfs_err_set(err, rc, "web server");
    }
    rc = gfs_http_start(app->http, address, err);
    if (rc != 0 && gfs_fuse_generation() > 1) {
        (void)gfs_ticker_start("web-retry", retry_web, app, &app->web_retry, NULL);
    }
    return rc;
}

/* A first client that finds no master fails instead of showing a mount that hangs. A successor has
 * readers waiting, so it serves even without masters. */
static int find_root(struct app *app, const char *path, uint64_t *out_ino, struct gfs_err *err)
{
    int64_t timeout = gfs_cfg_duration(app->cfg, "goosefs.fuse.start.timeout");
    bool first = gfs_fuse_generation() == 1;
    const bool is_root = strcmp(path, "/") == 0;

    if (!first && is_root) {
        *out_ino = 1;
        return 0;
    }
    if (first) {
        gfs_client_want_certificates(app->client);
    }

    const int rc = gfsi_fuse_goosefs_resolve(app->client, path,
                                             first ? gfs_clock_mono() + timeout : 0, out_ino, err);

    if (is_root && gfs_err_retryable(rc) &&
        !gfs_cfg_bool(app->cfg, "goosefs.fuse.start.masters.required")) {
        gfs_warn("fuse", "serving without masters", "error=%s", GFS_Q(gfs_err_text(err, rc)));
        *out_ino = 1;
        return 0;
    }
    return rc;
}

static void forget(void *arg, const uint64_t *nodes, size_t n)
{
    const struct app *app = arg;

    gfs_fuse_forget(app->fuse, nodes, n);
}

static void keep(void *arg, uint64_t session)
{
    (void)arg;
    gfs_fuse_keep_number(session);
}

static uint64_t metric(const struct app *app, const char *name)
{
    return (uint64_t)gfs_metric_value(
        gfs_metrics_get(app->metrics, GFS_METRIC_COUNTER, name, "", ""));
}

static void tell_figures(void *arg, struct gfs_lease_figures *out)
{
    const struct app *app = arg;
    const struct gfs_metric *reads = gfs_metrics_get(app->metrics, GFS_METRIC_HISTOGRAM,
                                                     "goosefs_fuse_op_seconds", "op=\"read\"", "");
    const struct gfs_metric *errors = gfs_metrics_get(
        app->metrics, GFS_METRIC_COUNTER, "goosefs_fuse_op_errors_total", "op=\"read\"", "");
    /* What the kernel reads of a worker's file only it knows, so each open counts for the whole file. */
    const uint64_t passed = metric(app, "goosefs_fuse_passthrough_bytes_total");

    *out = (struct gfs_lease_figures){
        .host = app->host,
        .mountpoint = app->mountpoint,
        .kernel_without_resend = gfs_fuse_kill_fails_writes(app->fuse) ? app->kernel.release : NULL,
        .read_bytes = metric(app, "goosefs_fuse_read_bytes_total") + passed,
        .local_bytes = metric(app, "goosefs_fuse_spliced_bytes_total") + passed,
        .written_bytes = metric(app, "goosefs_fuse_written_bytes_total"),
        .reads = (uint64_t)gfs_metric_value(reads),
        .read_ns = (uint64_t)gfs_metric_sum(reads),
        .errors = (uint64_t)gfs_metric_value(errors),
    };
}

/* A name can't be taken from the kernel (tell.c), so another node's change waits for so long at most. */
#define KERNEL_NAME_NS (40 * GFS_NS_PER_MS)

static void begin_leases(void *arg)
{
    struct app *app = arg;
    const bool writable = app->backend.number != 0;
    size_t deferred_size = 0;
    void *deferred = gfs_fuse_kept_memory(app->fuse, &deferred_size);
    const struct gfs_lease_opts opts = {
        .by_inode = writable,
        .forget = forget,
        .session = gfs_fuse_kept_number(),
        .keep = keep,
        .figures = tell_figures,
        .arg = app,
        .client = app->backend.number,
        .delegates = writable && gfs_cfg_bool(app->cfg, "goosefs.fuse.delegation.enabled"),
        .succeeds = gfs_fuse_generation() > 1,
        .is_repeated = gfs_fuse_is_repeated,
        .deferred = deferred,
        .deferred_size = deferred_size,
        .kernel_name_ns = writable ? KERNEL_NAME_NS : 0};
    struct gfs_err err = GFS_ERR_INIT;

    if (gfs_client_lease(app->client, &opts, &err) != 0) { /* works without, too */
        gfs_warn("fuse", "no leases", "reason=%s", GFS_Q(err.text));
    }
}

static void leave(void *arg)
{
    const struct app *app = arg;

    gfs_client_stop_deferring(app->client);
}

static enum gfs_fuse_skip_open skip_open(const struct app *app)
{
    const char *wish = gfs_cfg_str(app->cfg, "goosefs.fuse.open.skip");

    return strcmp(wish, "auto") == 0     ? GFS_FUSE_SKIP_AUTO
           : strcmp(wish, "always") == 0 ? GFS_FUSE_SKIP_ALWAYS
                                         : GFS_FUSE_SKIP_NEVER;
}

static int set_up(struct app *app, const char *path, struct gfs_err *err)
{
    bool writable = gfs_cfg_bool(app->cfg, "goosefs.fuse.writable");
    struct gfs_fuse_config config = {
        .backend = {.ops =
                        writable ? &gfsi_fuse_goosefs_writable_ops : &gfsi_fuse_goosefs_backend_ops,
                    .ctx = &app->backend},
        .client = writable ? gfs_fuse_client_number() : 0,
        .proof = writable ? gfs_fuse_client_proof() : 0,
        .threads = (uint32_t)gfs_cfg_int(app->cfg, "goosefs.fuse.threads"),
        .busy_poll_ns = gfs_cfg_duration(app->cfg, "goosefs.fuse.busy.poll"),
        .attr_timeout_ns = gfs_cfg_duration(app->cfg, "goosefs.fuse.attr.timeout"),
        .entry_timeout_ns = gfs_cfg_duration(app->cfg, "goosefs.fuse.entry.timeout"),
        .negative_timeout_ns = gfs_cfg_duration(app->cfg, "goosefs.fuse.negative.timeout"),
        .passthrough = gfs_cfg_bool(app->cfg, "goosefs.fuse.passthrough.enabled"),
        .cluster_locks = strcmp(gfs_cfg_str(app->cfg, "goosefs.fuse.locks"), "cluster") == 0,
        .removed_timeout_ns = gfs_cfg_duration(app->cfg, "goosefs.user.file.removed.timeout"),
        .splice = gfs_cfg_bool(app->cfg, "goosefs.fuse.splice.enabled"),
        .skip_open = skip_open(app),
        .begins = gfs_cfg_bool(app->cfg, "goosefs.fuse.leases.enabled") ? begin_leases : NULL,
        .leaves = leave,
        .arg = app,
        .subtype = "goosefs-fuse",
        .source = "goosefs-fuse",
        .allow_other = gfs_cfg_bool(app->cfg, "goosefs.fuse.allow.other"),
    };

    app->metrics = gfs_metrics_new();
    if (app->metrics == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "metrics");
    }
    config.metrics = app->metrics;
    int rc = gfs_client_new_from_props(property, app->cfg, GFS_RPC_CLIENT, app->metrics,
                                       &app->client, err);
    if (rc != 0) {
        return rc;
    }
    gfs_client_set_proof(app->client, config.proof);
    gfs_client_set_busy_poll(app->client, config.busy_poll_ns);
    if (gfs_cfg_bool(app->cfg, "goosefs.fuse.ahead.enabled")) {
        app->ahead = gfs_ahead_new(app->client, app->metrics); /* works without, too */
    }
    app->backend = (struct gfsi_fuse_goosefs_backend){
        .client = app->client,
        .ahead = app->ahead,
        /* Who closes a file that was written expects others to see it at their next open. */
        .looked_up = gfsi_fuse_looked_up_new(),
        .uid = (uint32_t)gfs_cfg_int(app->cfg, "goosefs.fuse.uid"),
        .gid = (uint32_t)gfs_cfg_int(app->cfg, "goosefs.fuse.gid"),
        .number = config.client,
    };
    if (app->backend.looked_up == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }
    rc = find_root(app, path, &config.root_ino, err);
    if (rc == 0 && (rc = start_web(app, err)) != 0 && gfs_fuse_inherited()) {
        gfs_warn("fuse", "no web port", "reason=%s", GFS_Q(err->text));
        rc = 0; /* users wait for the mount, and not for its figures */
    }
    return rc != 0 ? rc : gfs_fuse_new(&config, &app->fuse, err);
}

/* After everything was set up, before the first byte from a user's file system is looked at. On our
 * own we must be able to unmount, perhaps by another program. */
static void confine(const struct app *app)
{
    struct gfs_err err = GFS_ERR_INIT;

    if (!gfs_fuse_inherited()) {
        return;
    }
    if (!gfs_cfg_bool(app->cfg, "goosefs.fuse.seccomp.enabled")) {
        gfs_warn("fuse", "no system call filter", "reason=goosefs.fuse.seccomp.enabled");
        return;
    }
    if (gfs_fuse_confine(&err) != 0) {
        gfs_warn("fuse", "no system call filter", "reason=%s", GFS_Q(err.text));
    }
}

static int run_mount(struct app *app, const char *mountpoint, const char *path)
{
    struct gfs_err err = GFS_ERR_INIT;

    app->mountpoint = mountpoint;
    app->kernel = gfs_kernel_running();
    gethostname(app->host, sizeof(app->host) - 1);

    /* One thread fills the caches and another evicts. With an arena for each, a writer would exceed its memory budget. */
    if (gfs_cfg_bool(app->cfg, "goosefs.fuse.writable")) {
        mallopt(M_ARENA_MAX, 2);
    }

    int rc = set_up(app, path, &err);

    if (rc == 0 && !gfs_fuse_inherited()) {
        rc = gfs_fuse_mount(app->fuse, mountpoint, &err);
    }
    if (rc != 0) {
        gfs_fuse_report_failure(rc, err.text);
    } else {
        confine(app);
        rc = gfs_fuse_run(app->fuse, &err);
    }
    if (rc != 0) {
        fprintf(stderr, "goosefs-fuse: %s\n", gfs_err_text(&err, rc));
        return EXIT_FAILURE;
    }
    return EXIT_SUCCESS;
}

static int run_unmount(const char *mountpoint)
{
    if (umount2(mountpoint, UMOUNT_NOFOLLOW) != 0) {
        fprintf(stderr, "goosefs-fuse: unmounting %s: %s\n", mountpoint, strerror(errno));
        return EXIT_FAILURE;
    }
    return EXIT_SUCCESS;
}

static int run_launcher(const struct app *app)
{
    struct gfs_launcher_config config = {
        .directory = gfs_cfg_str(app->cfg, "directory"),
        .name = program.name,
        .unsettled = gfs_cfg_str(app->cfg, "unsettled"),
    };
    struct gfs_err err = GFS_ERR_INIT;
    int rc = gfs_launcher_run(&config, &err);

    if (rc != 0) {
        fprintf(stderr, "goosefs-fuse: %s\n", gfs_err_text(&err, rc));
        return EXIT_FAILURE;
    }
    return EXIT_SUCCESS;
}

static int usage(const char *what)
{
    fprintf(stderr, "goosefs-fuse: %s (see --help)\n", what);
    return EXIT_USAGE;
}

/* [mount] [MOUNTPOINT [GFS_PATH]] | unmount MOUNTPOINT */
static int run_mounting(struct app *app)
{
    size_t n = gfs_cfg_n_operands(app->cfg);
    const char *verb = n > 0 ? gfs_cfg_operand(app->cfg, 0) : "";
    bool unmount = strcmp(verb, "unmount") == 0 || strcmp(verb, "umount") == 0;
    size_t at = unmount || strcmp(verb, "mount") == 0 ? 1 : 0;
    const char *mountpoint =
        n > at ? gfs_cfg_operand(app->cfg, at) : gfs_cfg_str(app->cfg, "goosefs.fuse.mount.point");
    const char *shown = n > at + 1 ? gfs_cfg_operand(app->cfg, at + 1)
                                   : gfs_cfg_str(app->cfg, "goosefs.fuse.mount.goosefs.path");
    char path[PATH_MAX];

    if (n > at + (unmount ? 1 : 2)) {
        return usage("too many operands");
    }
    if (mountpoint[0] == '\0') {
        return usage("no MOUNTPOINT");
    }
    if (unmount) {
        return run_unmount(mountpoint);
    }
    if (gfs_path_normalize(shown, path, sizeof(path)) != 0) {
        return usage("GFS_PATH is not an absolute path");
    }
    return run_mount(app, mountpoint, path);
}

static int run(struct app *app)
{
    const struct gfs_cfg *cfg = app->cfg;

    if (gfs_cfg_n_operands(cfg) == 0 || strcmp(gfs_cfg_operand(cfg, 0), "launcher") != 0) {
        return run_mounting(app);
    }
    if (gfs_cfg_n_operands(cfg) > 1 || gfs_cfg_str(cfg, "directory")[0] != '/') {
        return usage("launcher takes --directory with an absolute path, and nothing else");
    }
    return run_launcher(app);
}

int main(int argc, char **argv)
{
    struct gfs_err err = GFS_ERR_INIT;
    struct app app = {.cfg = NULL};
    struct gfs_cfg_program with_options = program;

    with_options.options = gfs_options_client(&with_options.n_options);
    gfs_fuse_block_signals();
    int rc = gfs_cfg_parse(&with_options, argc, argv, &app.cfg, &err);
    if (rc > 0) {
        return EXIT_SUCCESS;
    }
    if (rc < 0) {
        gfs_fuse_report_failure(rc, err.text);
        fprintf(stderr, "goosefs-fuse: %s\n", err.text);
        return EXIT_USAGE;
    }
    if (gfs_cfg_bool(app.cfg, "debug")) {
        gfs_log_configure("fuse=debug");
    }
    rc = run(&app);
    app_fini(&app);
    return rc;
}
