/* csi-nodeplugin-fluid: the CSI node plugin of this machine. */
#include <errno.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <gfs/base/cfg.h>
#include <gfs/base/clock.h>
#include <gfs/base/log.h>
#include <gfs/base/str.h>
#include <gfs/csi/plugin.h>
#include <gfs/http/http.h>
#include <gfs/rpc/rpc.h>

#include "request/volume_priv.h"
#include "watch/keeper_metrics_priv.h"

#define DRAIN_NS (25 * GFS_NS_PER_S) /* below the 30 s a supervisor gives */

static const struct gfs_cfg_option options[] = {
    {.flag = "nodeid",
     .property = "node.id",
     .type = GFS_CFG_STR,
     .metavar = "NAME",
     .help = "name of this node"},
    {.flag = "driver",
     .type = GFS_CFG_STR,
     .default_value = GFS_CSI_DRIVER_NAME,
     .metavar = "NAME",
     .help = "what volumes call this plugin; another name where Fluid's own plugin runs, too"},
    {.flag = "endpoint",
     .property = "csi.endpoint",
     .type = GFS_CFG_STR,
     .metavar = "unix:///PATH",
     .help = "socket to serve CSI on"},
    {.flag = "kubelet-root",
     .property = "kubelet.rootdir",
     .type = GFS_CFG_STR,
     .default_value = "/var/lib/kubelet",
     .metavar = "DIR",
     .help = "staging and target paths lie below it"},
    {.flag = "mount-root",
     .property = "mount.root",
     .type = GFS_CFG_STR,
     .default_value = "/runtime-mnt",
     .metavar = "DIR",
     .help = "FUSE mounts of datasets lie below it"},
    {.flag = "state-dir",
     .type = GFS_CFG_STR,
     .default_value = "/var/lib/fluid/csi",
     .metavar = "DIR",
     .help = "journal of staged and published volumes"},
    {.flag = "proc-root",
     .type = GFS_CFG_STR,
     .default_value = "/proc",
     .metavar = "DIR",
     .help =
         "the node's /proc, in which a repair sees the containers that have a volume read-only"},
    {.flag = "launch-mode",
     .type = GFS_CFG_STR,
     .default_value = "process",
     .metavar = "process|pod",
     .help = "where FUSE clients run: started by fuse-keeper itself, or by the launcher in the "
             "runtime's fuse pod"},
    {.flag = "keeper-socket",
     .type = GFS_CFG_STR,
     .default_value = "/run/fluid/fuse-keeper.sock",
     .metavar = "PATH",
     .help = "socket of fuse-keeper; \"\" with launch mode pod: fuse pods mount by themselves"},
    {.flag = "fuse-program",
     .type = GFS_CFG_STR,
     .default_value = "/usr/local/bin/goosefs-fuse",
     .metavar = "PATH",
     .help = "FUSE client the keeper is to run (launch mode process)"},
    {.flag = "fuse-log-dir",
     .type = GFS_CFG_STR,
     .default_value = "",
     .metavar = "DIR",
     .help = "where FUSE clients write their logs; default: the keeper's own"},
    {.flag = "kubelet-kube-config",
     .type = GFS_CFG_STR,
     .default_value = "",
     .metavar = "FILE",
     .help = "kubeconfig with the node's identity, to label the Node; default, and where there is "
             "no such file: no label"},
    {.flag = "service-account",
     .type = GFS_CFG_BOOL,
     .help = "label the Node with the service account of this pod, not with --kubelet-kube-config"},
    {.flag = "node-labeler",
     .type = GFS_CFG_STR,
     .default_value = "/usr/local/bin/csi-node-labeler",
     .metavar = "PATH",
     .help = "program that sets the label"},
    {.flag = "clean-policy",
     .type = GFS_CFG_STR,
     .default_value = "OnRuntimeDeleted",
     .metavar = "POLICY",
     .help = "OnRuntimeDeleted, OnDemand or OnFuseChanged, for volumes that do not say"},
    {.flag = "node-publish-method",
     .property = "nodepublish.method",
     .type = GFS_CFG_STR,
     .default_value = "bindMount",
     .metavar = "METHOD",
     .help = "bindMount or symlink"},
    {.flag = "registration-dir",
     .type = GFS_CFG_STR,
     .default_value = "",
     .metavar = "DIR",
     .help = "kubelet's plugins_registry; default: below --kubelet-root"},
    {.flag = "registrar",
     .type = GFS_CFG_BOOL,
     .default_value = "true",
     .help = "register with kubelet; --no-registrar leaves it to node-driver-registrar"},
    {.flag = "volume-condition",
     .type = GFS_CFG_BOOL,
     .default_value = "false",
     .help = "report VolumeCondition (alpha) with volume stats"},
    {.flag = "peer-uids",
     .type = GFS_CFG_STR,
     .default_value = "0",
     .metavar = "UID,...",
     .help = "users that may call, as the kernel knows them"},
    {.flag = "workers",
     .type = GFS_CFG_INT,
     .default_value = "32",
     .min = 2,
     .max = 64,
     .metavar = "N",
     .help = "operations on mounts at the same time"},
    {.flag = "metrics-addr",
     .type = GFS_CFG_STR,
     .default_value = "",
     .metavar = "HOST:PORT",
     .help = "serve /metrics and /healthz; default: off"},
    {.flag = "metrics-names",
     .type = GFS_CFG_BOOL,
     .help =
         "/metrics tells callers of other hosts, too, the figures of each mount, with its name"},
};

static const struct gfs_cfg_program program = {
    .name = "csi-nodeplugin-fluid",
    .summary = "CSI node plugin of Fluid's data sets",
    .operands = "[start]",
    .options = options,
    .n_options = sizeof(options) / sizeof(options[0]),
};

static int choose(const char *value, const char *what, const char *no, const char *yes, bool *out,
                  struct gfs_err *err)
{
    if (strcmp(value, no) != 0 && strcmp(value, yes) != 0) {
        return gfs_err_set(err, GFS_EINVAL, "--%s must be %s or %s, not '%s'", what, no, yes,
                           value);
    }
    *out = strcmp(value, yes) == 0;
    return 0;
}

struct daemon {
    struct gfs_cfg *cfg;
    struct gfs_csi_config config;
    char *registration_dir;
    struct gfs_csi_node_program *labeler;
    struct gfs_csi_plugin *plugin;
    struct gfs_http *http;
};

static int parse_uids(const char *text, struct gfs_csi_config *out, struct gfs_err *err)
{
    while (out->n_peer_uids < GFS_CSI_PEER_UIDS_MAX) {
        char number[16];
        uint64_t uid;

        snprintf(number, sizeof(number), "%.*s", (int)strcspn(text, ","), text);
        if (gfs_parse_u64(number, UINT32_MAX - 1, &uid) < 0) {
            break;
        }
        out->peer_uids[out->n_peer_uids++] = (uid_t)uid;
        text += strcspn(text, ",");
        if (*text++ == '\0') {
            return 0;
        }
    }
    return gfs_err_set(err, GFS_EINVAL, "--peer-uids: 1 to %d numbers with commas between",
                       GFS_CSI_PEER_UIDS_MAX);
}

static int fill_labeler(struct daemon *d, struct gfs_err *err)
{
    const char *kubeconfig = gfs_cfg_str(d->cfg, "kubelet-kube-config");

    if (gfs_cfg_bool(d->cfg, "service-account")) {
        kubeconfig = "";
    } else if (kubeconfig[0] == '\0') {
        return 0;
    } else if (access(kubeconfig, R_OK) < 0) {
        gfs_warn("csi", "no identity of this node: it gets no labels", "file=%s error=%s",
                 GFS_Q(kubeconfig), GFS_Q(strerror(errno)));
        return 0;
    }

    int rc = gfs_csi_node_program_new(gfs_cfg_str(d->cfg, "node-labeler"), kubeconfig,
                                      d->config.node_id, &d->labeler, err);

    if (rc == 0) {
        d->config.labeler = gfs_csi_node_program_labeler(d->labeler);
    }
    return rc;
}

static int fill_config(struct daemon *d, struct gfs_err *err)
{
    const struct gfs_cfg *cfg = d->cfg;
    struct gfs_csi_config *out = &d->config;
    bool pod;
    int rc;

    *out = (struct gfs_csi_config){
        .driver = gfs_cfg_str(cfg, "driver"),
        .node_id = gfs_cfg_str(cfg, "nodeid"),
        .endpoint = gfs_cfg_str(cfg, "endpoint"),
        .kubelet_root = gfs_cfg_str(cfg, "kubelet-root"),
        .mount_root = gfs_cfg_str(cfg, "mount-root"),
        .state_dir = gfs_cfg_str(cfg, "state-dir"),
        .proc_root = gfs_cfg_str(cfg, "proc-root"),
        .keeper_socket = gfs_cfg_str(cfg, "keeper-socket"),
        .fuse_program = gfs_cfg_str(cfg, "fuse-program"),
        .fuse_log_dir = gfs_cfg_str(cfg, "fuse-log-dir"),
        .registration_dir = gfs_cfg_str(cfg, "registration-dir"),
        .volume_condition = gfs_cfg_bool(cfg, "volume-condition"),
        .n_workers = (unsigned)gfs_cfg_int(cfg, "workers"),
        .metrics = gfs_metrics_new(),
    };
    if (out->metrics == NULL ||
        asprintf(&d->registration_dir, "%s/plugins_registry", out->kubelet_root) < 0) {
        d->registration_dir = NULL;
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }
    if (!gfs_cfg_bool(cfg, "registrar")) {
        out->registration_dir = "";
    } else if (out->registration_dir[0] == '\0') {
        out->registration_dir = d->registration_dir;
    }
    if ((rc = choose(gfs_cfg_str(cfg, "launch-mode"), "launch-mode", "process", "pod", &pod, err)) <
            0 ||
        (rc = choose(gfs_cfg_str(cfg, "node-publish-method"), "node-publish-method", "bindMount",
                     "symlink", &out->symlink_method, err)) < 0 ||
        (rc = parse_uids(gfs_cfg_str(cfg, "peer-uids"), out, err)) < 0) {
        return rc;
    }
    out->launch_mode = pod ? GFS_CSI_LAUNCH_POD : GFS_CSI_LAUNCH_PROCESS;
    if (gfsi_csi_clean_policy_parse(gfs_cfg_str(cfg, "clean-policy"), &out->clean_policy) < 0) {
        return gfs_err_set(err, GFS_EINVAL,
                           "--clean-policy must be OnRuntimeDeleted, OnDemand or OnFuseChanged");
    }
    return fill_labeler(d, err);
}

static bool is_healthy(struct gfs_buf *reason, void *user)
{
    struct gfs_err err = GFS_ERR_INIT;
    int rc = gfs_csi_plugin_health(user, &err);

    if (rc < 0) {
        gfs_buf_puts(reason, gfs_err_text(&err, rc));
    }
    return rc == 0;
}

#define KEEPER_ANSWER_NS GFS_NS_PER_S

static void serve_metrics(const struct gfs_http_request *request,
                          struct gfs_http_response *response, void *user)
{
    const struct daemon *d = user;
    const char *keeper = gfs_cfg_str(d->cfg, "keeper-socket");

    response->content_type = "text/plain; version=0.0.4; charset=utf-8";
    if (gfs_metrics_print(d->config.metrics, &response->body) < 0) {
        response->status = 500;
        return;
    }
    if (keeper[0] != '\0') {
        gfsi_csi_keeper_metrics_print(keeper, gfs_clock_mono() + KEEPER_ANSWER_NS,
                                      request->local || gfs_cfg_bool(d->cfg, "metrics-names"),
                                      &response->body);
    }
}

static int start_http(struct daemon *d, struct gfs_err *err)
{
    const char *address = gfs_cfg_str(d->cfg, "metrics-addr");
    int rc;

    if (address[0] == '\0') {
        return 0;
    }
    d->http = gfs_http_new();
    if (d->http == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }
    rc = gfs_http_route_page(d->http, "/metrics", serve_metrics, d);
    if (rc == 0) {
        rc = gfs_http_route_health(d->http, "/healthz", is_healthy, d->plugin);
    }
    return rc < 0 ? rc : gfs_http_start(d->http, address, err);
}

static int run(struct daemon *d, struct gfs_err *err)
{
    sigset_t signals;
    int number = 0;
    int rc = fill_config(d, err);

    if (rc < 0 || (rc = gfs_csi_prober_new(&d->config.prober, err)) < 0) {
        return rc;
    }
    sigemptyset(&signals);
    sigaddset(&signals, SIGTERM);
    sigaddset(&signals, SIGINT);
    pthread_sigmask(SIG_BLOCK, &signals, NULL);

    gfs_rpc_init();
    if ((rc = gfs_csi_plugin_new(&d->config, &d->plugin, err)) < 0 ||
        (rc = gfs_csi_plugin_start(d->plugin, err)) < 0 || (rc = start_http(d, err)) < 0) {
        return rc;
    }

    while (sigwait(&signals, &number) != 0) {
    }
    gfs_info("csi", "stopping", "signal=%s", strsignal(number));
    gfs_csi_plugin_stop(d->plugin, gfs_clock_mono() + DRAIN_NS);
    return 0;
}

int main(int argc, char **argv)
{
    struct daemon d = {0};
    struct gfs_err err = GFS_ERR_INIT;
    int rc;

    /* Sockets and state are root's only, and so are core dumps: requests carry secrets. */
    umask(0077);
    prctl(PR_SET_DUMPABLE, 0);
    signal(SIGPIPE, SIG_IGN);

    d.cfg = gfs_cfg_parse_or_exit(&program, argc, argv);
    if (gfs_cfg_n_operands(d.cfg) > 1 ||
        (gfs_cfg_n_operands(d.cfg) == 1 && strcmp(gfs_cfg_operand(d.cfg, 0), "start") != 0)) {
        fprintf(stderr, "csi-nodeplugin-fluid: the only operand is 'start'\n");
        gfs_cfg_free(d.cfg);
        return 2;
    }

    rc = run(&d, &err);
    if (rc < 0) {
        gfs_error("csi", "cannot serve", "error=%s", GFS_Q(gfs_err_text(&err, rc)));
    }

    d.http = gfs_http_free(d.http);
    d.plugin = gfs_csi_plugin_free(d.plugin);
    d.labeler = gfs_csi_node_program_free(d.labeler);
    gfs_csi_prober_free(d.config.prober);
    if (d.config.metrics != NULL) {
        gfs_metrics_free(d.config.metrics);
    }
    free(d.registration_dir);
    gfs_cfg_free(d.cfg);
    return rc == 0 ? 0 : rc == GFS_EINVAL ? 2 : 1;
}
