#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/file.h>
#include <gfs/base/log.h>
#include <gfs/base/str.h>

#include "plugin_priv.h"

#define PROBE_NS       (5 * GFS_NS_PER_S)
#define WAIT_NS        (90 * GFS_NS_PER_S)
#define LABEL_CHECK_NS (60 * GFS_NS_PER_S)
#define NODE_ID_MAX    256
#define DRIVER_MAX     63 /* CSI, GetPluginInfo */
#define TEXTS_MAX      (16 * GFSI_PATH_MAX)

/* Brings *path into normal form behind `prefix`. */
static int normalize(struct gfs_csi_plugin *p, const char **path, const char *prefix,
                     const char *what, struct gfs_err *err)
{
    char normal[GFSI_PATH_MAX + 1];

    if (gfs_path_normalize(*path, normal, sizeof(normal)) < 0) {
        return gfs_err_set(err, GFS_EINVAL, "%s must be an absolute path", what);
    }
    *path = gfs_arena_printf(&p->texts, "%s%s", prefix, normal);
    return *path != NULL ? 0 : gfs_err_set(err, GFS_ENOMEM, "out of memory");
}

/* Kubelet makes paths of it. */
static bool is_driver(const char *name)
{
    const size_t len = strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789.-");

    return len > 0 && len <= DRIVER_MAX && name[len] == '\0' && name[0] != '.' && name[0] != '-';
}

static int check_config(struct gfs_csi_plugin *p, struct gfs_err *err)
{
    struct gfs_csi_config *c = &p->config;
    /* Without a keeper pods mount by themselves. */
    bool keeper = c->launch_mode == GFS_CSI_LAUNCH_PROCESS || c->keeper_socket[0] != '\0';
    int rc;

    c->driver = c->driver != NULL ? c->driver : GFS_CSI_DRIVER_NAME;
    if (!is_driver(c->driver)) {
        return gfs_err_set(err, GFS_EINVAL,
                           "driver must have 1 to %d small letters, digits, . and -", DRIVER_MAX);
    }
    if (c->node_id[0] == '\0' || strlen(c->node_id) > NODE_ID_MAX) {
        return gfs_err_set(err, GFS_EINVAL, "nodeid must have 1 to %d bytes", NODE_ID_MAX);
    }
    if (!gfs_str_has_prefix(c->endpoint, "unix:")) {
        return gfs_err_set(err, GFS_EINVAL,
                           "endpoint must be unix:///PATH: CSI is served on unix sockets only");
    }
    c->endpoint += sizeof("unix:") - 1;
    if ((rc = normalize(p, &c->endpoint, "unix://", "the path of endpoint", err)) < 0 ||
        (rc = normalize(p, &c->kubelet_root, "", "kubelet-root", err)) < 0 ||
        (rc = normalize(p, &c->mount_root, "", "mount-root", err)) < 0 ||
        (rc = normalize(p, &c->state_dir, "", "state-dir", err)) < 0 ||
        (keeper && (rc = normalize(p, &c->keeper_socket, "", "keeper-socket", err)) < 0) ||
        (keeper && (rc = normalize(p, &c->fuse_program, "", "fuse-program", err)) < 0)) {
        return rc;
    }
    if (c->registration_dir[0] != '\0') {
        p->registration_socket =
            gfs_arena_printf(&p->texts, "unix://%s/%s-reg.sock", c->registration_dir, c->driver);
        rc = p->registration_socket != NULL ? 0 : gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }
    return rc;
}

/* Without symbolic links. A root that does not exist yet will be made as a plain directory. */
static const char *real_root(struct gfs_csi_plugin *p, const char *root)
{
    char *real gfs_auto_free = realpath(root, NULL);
    const char *copy = real != NULL ? gfs_arena_strdup(&p->texts, real) : NULL;

    return copy != NULL ? copy : root;
}

static void fill_node(struct gfs_csi_plugin *p)
{
    const struct gfs_csi_config *c = &p->config;
    struct gfsi_csi_node *node = &p->node;

    node->rules = (struct gfsi_csi_request_rules){
        .kubelet_root = real_root(p, c->kubelet_root),
        .mount_root = real_root(p, c->mount_root),
        .clean_policy = c->clean_policy,
        .kubelet_text = c->kubelet_root,
        .mount_text = c->mount_root,
        .symlink = c->symlink_method,
    };
    node->state_dir = c->state_dir;
    node->proc_root = c->proc_root != NULL ? c->proc_root : "/proc";
    node->fuse_program = c->fuse_program;
    node->fuse_log_dir = c->fuse_log_dir;
    node->launch_mode = c->launch_mode;
    node->probe_ns = PROBE_NS;
    node->wait_ns = WAIT_NS;
    node->wait_max = c->n_workers / 2;
    node->mounts = gfsi_csi_mounts_kernel;
    if (c->keeper_socket[0] != '\0') {
        gfsi_csi_keeper_init(&node->keeper, c->keeper_socket);
    }
    node->labeler = c->labeler;
    node->prober = c->prober;
}

int gfs_csi_plugin_new(const struct gfs_csi_config *config, struct gfs_csi_plugin **out,
                       struct gfs_err *err)
{
    struct gfs_csi_plugin *p = calloc(1, sizeof(*p));

    if (p == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }
    p->config = *config;
    p->texts = (struct gfs_arena)GFS_ARENA_INIT(TEXTS_MAX);
    gfsi_csi_locks_init(&p->node.locks);

    int rc = check_config(p, err);

    if (rc == 0) {
        fill_node(p);
        rc = gfsi_csi_journal_open(p->config.state_dir, &p->node.journal, err);
    }
    if (rc == 0 && (p->stats = gfsi_csi_stats_new(&p->node)) == NULL) {
        rc = gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }
    if (rc < 0) {
        gfs_csi_plugin_free(p);
        return rc;
    }
    p->volumes_gauge = gfs_metrics_get(config->metrics, GFS_METRIC_GAUGE, "fluid_csi_volumes", "",
                                       "Volumes staged or published on this node.");
    p->targets_gauge = gfs_metrics_get(config->metrics, GFS_METRIC_GAUGE, "fluid_csi_targets", "",
                                       "Targets published on this node.");
    *out = p;
    return 0;
}

/* Creates the directory of a "unix://..." address, closed to others. */
static int make_socket_dir(const char *address, struct gfs_err *err)
{
    const char *path = address + sizeof("unix://") - 1;
    char *dir gfs_auto_free = strndup(path, (size_t)(strrchr(path, '/') - path));

    if (dir == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }
    return dir[0] != '\0' ? gfs_mkdirs(dir, 0750, err) : 0;
}

static int open_server(struct gfs_csi_plugin *p, const char *name, const char *address,
                       struct gfs_rpc_server **out, struct gfs_err *err)
{
    struct gfs_rpc_server_opts opts = {
        .name = name,
        .max_message = GFS_CSI_MESSAGE_MAX,
        .n_threads = 2,
        .strict_text = true,
        .metrics = p->config.metrics,
    };
    int rc = make_socket_dir(address, err);

    if (rc == 0) {
        rc = gfs_rpc_server_new(&opts, out, err);
    }
    return rc < 0 ? rc
                  : gfs_rpc_server_listen_peers(*out, address, 0600, p->config.peer_uids,
                                                p->config.n_peer_uids, err);
}

/* Kubelet calls back as soon as it sees the socket: last. */
static int start_registration(struct gfs_csi_plugin *p, struct gfs_err *err)
{
    int rc = 0;

    if (p->registration_socket == NULL ||
        (rc = open_server(p, "csi-reg", p->registration_socket, &p->registration, err)) < 0 ||
        (rc = gfsi_csi_registration_add(p, err)) < 0) {
        return rc;
    }
    return gfs_rpc_server_start(p->registration, err);
}

int gfs_csi_plugin_start(struct gfs_csi_plugin *p, struct gfs_err *err)
{
    struct gfsi_csi_node *node = &p->node;
    struct gfsi_csi_journal_totals counts;
    int rc;

    if ((rc = gfsi_csi_node_reconcile(node, err)) < 0 ||
        (rc = gfsi_csi_engine_new(p->config.n_workers, GFSI_CSI_ANSWER_NS, gfsi_csi_node_run, node,
                                  &p->engine, err)) < 0 ||
        (rc = gfsi_csi_repair_start(node, p->config.metrics, &p->repair, err)) < 0 ||
        (node->labeler != NULL &&
         (rc = gfsi_csi_relabel_start(node, LABEL_CHECK_NS, &p->relabel, err)) < 0) ||
        (rc = open_server(p, "csi", p->config.endpoint, &p->server, err)) < 0 ||
        (rc = gfsi_csi_identity_add(p, err)) < 0 || (rc = gfsi_csi_node_service_add(p, err)) < 0 ||
        (rc = gfs_rpc_server_start(p->server, err)) < 0 || (rc = start_registration(p, err)) < 0) {
        return rc;
    }

    gfsi_csi_plugin_update_gauges(p);
    gfsi_csi_journal_counts(node->journal, &counts);
    gfs_info("csi", "serving", "driver=%s node=%s endpoint=%s mode=%s volumes=%u targets=%u",
             p->config.driver, GFS_Q(p->config.node_id), GFS_Q(p->config.endpoint),
             node->launch_mode == GFS_CSI_LAUNCH_PROCESS ? "process" : "pod", counts.volumes,
             counts.published);
    return 0;
}

void gfs_csi_plugin_stop(struct gfs_csi_plugin *p, int64_t deadline)
{
    if (p->registration != NULL) {
        gfs_rpc_server_stop(p->registration, deadline);
    }
    if (p->server != NULL) {
        gfs_rpc_server_stop(p->server, deadline);
    }
    if (p->engine != NULL) {
        gfsi_csi_engine_stop(p->engine, deadline);
    }
    p->repair = gfsi_csi_repair_stop(p->repair);
    p->relabel = gfsi_csi_relabel_stop(p->relabel);
}

struct gfs_csi_plugin *gfs_csi_plugin_free(struct gfs_csi_plugin *p)
{
    if (p == NULL) {
        return NULL;
    }

    gfs_csi_plugin_stop(p, 0);
    p->engine = gfsi_csi_engine_free(p->engine); /* answers calls of the server: before it */
    p->stats = gfsi_csi_stats_free(p->stats);
    p->registration = gfs_rpc_server_free(p->registration);
    p->server = gfs_rpc_server_free(p->server);
    p->node.journal = gfsi_csi_journal_free(p->node.journal);
    gfsi_csi_locks_fini(&p->node.locks);
    gfs_arena_fini(&p->texts);
    free(p);
    return NULL;
}

int gfs_csi_plugin_health(struct gfs_csi_plugin *p, struct gfs_err *err)
{
    const struct gfs_csi_config *c = &p->config;

    if (access(c->kubelet_root, F_OK) < 0) {
        return gfs_err_set(err, GFS_EPRECONDITION, "there is no kubelet root at %s",
                           c->kubelet_root);
    }
    if (c->keeper_socket[0] != '\0' && access(c->keeper_socket, F_OK) < 0) {
        return gfs_err_set(err, GFS_EPRECONDITION, "no fuse-keeper listens at %s",
                           c->keeper_socket);
    }
    if (!gfsi_csi_prober_alive(c->prober)) {
        return gfs_err_set(err, GFS_EUNAVAIL, "the probing process is gone: restart the plugin");
    }
    return 0;
}
