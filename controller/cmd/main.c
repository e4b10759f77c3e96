/* fluid-controller: runs the controllers of a cluster, checks manifests, and takes over from Fluid. */
#include <malloc.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <gfs/base/cfg.h>
#include <gfs/base/hosts.h>
#include <gfs/base/terminal.h>
#include <gfs/base/version.h>
#include <gfs/controller/desired.h>
#include <gfs/controller/kubernetes.h>
#include <gfs/controller/local.h>
#include <gfs/controller/migrate.h>
#include <gfs/controller/object.h>
#include <gfs/controller/webhook.h>

#include "journal.h"

#define EXIT_USAGE 2
#define EXIT_TURN  3 /* of `migrate`: the next step is the caller's */

/* What a cluster allows; `validate` asks by the same. */
#define ALLOWED                                                                                    \
    {.flag = "image",                                                                              \
     .type = GFS_CFG_STR,                                                                          \
     .default_value = "",                                                                          \
     .metavar = "IMAGE",                                                                           \
     .help = "of runtimes that name none; also from GOOSEFS_RUNTIME_IMAGE_ENV"},                   \
        {.flag = "allowed-host-paths",                                                             \
         .type = GFS_CFG_STR,                                                                      \
         .default_value = GFS_KUBERNETES_PATHS,                                                    \
         .metavar = "PATTERN,...",                                                                 \
         .help = "directories of nodes where runtimes may have caches and journals; none in "      \
                 "another"},                                                                       \
    {                                                                                              \
        .flag = "allowed-images", .type = GFS_CFG_STR, .default_value = "",                        \
        .metavar = "PATTERN,...",                                                                  \
        .help = "images that runtimes may name, beside --image with any tag"                       \
    }

static const struct gfs_cfg_option run_options[] = {
    {.flag = "platform",
     .type = GFS_CFG_STR,
     .default_value = "kubernetes",
     .metavar = "NAME",
     .help = "kubernetes; one machine has 'goosefs up'"},
    {.flag = "controllers",
     .type = GFS_CFG_STR,
     .default_value = "all",
     .metavar = "NAME",
     .help = "dataset, goosefsruntime, dataprocess or all"},
    {.flag = "leader-elect",
     .type = GFS_CFG_BOOL,
     .default_value = "false",
     .help = "work only while holding a Lease"},
    {.flag = "leader-elect-namespace",
     .type = GFS_CFG_STR,
     .default_value = "fluid-system",
     .metavar = "NS",
     .help = "where the Lease is"},
    {.flag = "kubeconfig",
     .type = GFS_CFG_STR,
     .default_value = "",
     .metavar = "FILE",
     .help = "credentials; unset: $KUBECONFIG, or the pod's service account"},
    ALLOWED,
    {.flag = "csi-driver",
     .type = GFS_CFG_STR,
     .default_value = GFS_CSI_DRIVER,
     .metavar = "NAME",
     .help = "of the node plugin; another name: beside Fluid, whose Datasets are left alone"},
    {.flag = "launch-mode",
     .type = GFS_CFG_STR,
     .default_value = "process",
     .metavar = "MODE",
     .help = "how FUSE clients run: process or pod"},
    {.flag = "metrics-addr",
     .type = GFS_CFG_STR,
     .default_value = "",
     .metavar = "HOST:PORT",
     .help = "serve /metrics and /healthz; unset: do not"},
    {.flag = "mount-root",
     .type = GFS_CFG_STR,
     .default_value = "/runtime-mnt",
     .metavar = "DIR",
     .help = "where data sets are mounted on nodes; MOUNT_ROOT wins"},
    {.flag = "webhook",
     .type = GFS_CFG_BOOL,
     .default_value = "false",
     .help = "goosefsruntime: renew the certificate of 'fluid-controller webhook'"},
    {0},
};

static const struct gfs_cfg_option webhook_options[] = {
    {.flag = "listen",
     .type = GFS_CFG_STR,
     .default_value = "[::]:9443",
     .metavar = "HOST:PORT",
     .help = "where the API server asks"},
    {.flag = "namespace",
     .type = GFS_CFG_STR,
     .default_value = "fluid-system",
     .metavar = "NS",
     .help = "of the Secret " GFS_WEBHOOK_NAME ", which has the certificate"},
    {.flag = "kubeconfig",
     .type = GFS_CFG_STR,
     .default_value = "",
     .metavar = "FILE",
     .help = "credentials; unset: $KUBECONFIG, or the pod's service account"},
    {.flag = "metrics-addr",
     .type = GFS_CFG_STR,
     .default_value = "",
     .metavar = "HOST:PORT",
     .help = "serve /metrics, /healthz and /readyz; unset: do not"},
    {0},
};

static const struct gfs_cfg_option validate_options[] = {
    {.flag = "-f|filename",
     .metavar = "FILE",
     .help = "manifest, - for standard input; may be repeated"},
    {.flag = "-n|namespace",
     .default_value = "default",
     .metavar = "NS",
     .help = "of objects that name none"},
    ALLOWED,
    {0},
};

static const struct gfs_cfg_option migrate_options[] = {
    {.flag = "dry-run",
     .type = GFS_CFG_BOOL,
     .default_value = "false",
     .help = "say each step, what pauses and what is lost; change nothing"},
    {.flag = "undo",
     .type = GFS_CFG_BOOL,
     .default_value = "false",
     .help = "give the cluster back to Fluid"},
    {.flag = "runtime",
     .default_value = "",
     .metavar = "NS/NAME",
     .help = "only this GooseFSRuntime, the others later"},
    {.flag = "persisted",
     .default_value = "",
     .metavar = "NS/NAME,...",
     .help = "writable data sets for which 'goosefs fs persist /' has succeeded since their last "
             "write"},
    {.flag = "-n|namespace",
     .default_value = "fluid-system",
     .metavar = "NS",
     .help = "where the controllers are, Fluid's and these"},
    {.flag = "kubeconfig",
     .default_value = "",
     .metavar = "FILE",
     .help = "credentials of an administrator; unset: $KUBECONFIG, the pod's service account, or "
             "~/.kube/config"},
    {.flag = "timeout",
     .type = GFS_CFG_DURATION,
     .default_value = "10m",
     .metavar = "TIME",
     .help = "how long one step may wait for pods"},
    ALLOWED,
    {0},
};

static const struct gfs_cfg_option import_options[] = {
    {.flag = "state-dir",
     .default_value = "/var/lib/fluid-local",
     .metavar = "DIR",
     .help = "as 'run --platform=local' had it"},
    {.flag = "mount-root",
     .default_value = "/runtime-mnt",
     .metavar = "DIR",
     .help = "below which the data sets are to be mounted"},
    {0},
};

/* ---- run ---- */

/* Fluid's charts say these in the environment. */
static const char *setting(const char *flag, const char *variable, const char *fallback)
{
    const char *value = getenv(variable);

    if (flag[0] != '\0') {
        return flag;
    }

    return value != NULL && value[0] != '\0' ? value : fallback;
}

static const char *own_image(char *buf, size_t size)
{
    snprintf(buf, size, "goosefs.local/goosefs:%s", gfs_version());
    return buf;
}

/* The index of the flag's value in `names`; -1 after a message. */
static int one_of(const struct gfs_cfg *cfg, const char *flag, const char *const *names)
{
    const char *value = gfs_cfg_str(cfg, flag);

    for (int i = 0; names[i] != NULL; i++) {
        if (strcmp(value, names[i]) == 0) {
            return i;
        }
    }

    fprintf(stderr, "fluid-controller: --%s cannot be '%s': see --help\n", flag, value);
    return -1;
}

static int run(struct gfs_command *cmd)
{
    const struct gfs_cfg *cfg = cmd->cfg;
    static const char *const platforms[] = {"kubernetes", NULL};
    static const char *const controllers[] = {"dataset", "goosefsruntime", "dataprocess", "all",
                                              NULL};
    static const char *const modes[] = {"process", "pod", NULL};
    static const unsigned masks[] = {GFS_CONTROLLER_DATASET, GFS_CONTROLLER_RUNTIME,
                                     GFS_CONTROLLER_PROCESS, GFS_CONTROLLER_ALL};
    char host[GFS_HOST_NAME_MAX + 1] = "";
    char image[128];
    struct gfs_err err = GFS_ERR_INIT;
    int which = one_of(cfg, "controllers", controllers);
    int mode = one_of(cfg, "launch-mode", modes);

    if (strcmp(gfs_cfg_str(cfg, "platform"), "local") == 0) {
        return gfs_cfg_misuse(cmd, "--platform=local has been removed: 'fluid-controller "
                                   "import-local' hands its data sets over to 'goosefs up'");
    }
    if (one_of(cfg, "platform", platforms) < 0 || which < 0 || mode < 0) {
        return EXIT_USAGE;
    }

    gethostname(host, sizeof(host) - 1);

    const struct gfs_kubernetes_opts opts = {
        .kubeconfig = gfs_cfg_str(cfg, "kubeconfig"),
        .controllers = masks[which],
        .leader_elect = gfs_cfg_bool(cfg, "leader-elect"),
        .lease_ns = gfs_cfg_str(cfg, "leader-elect-namespace"),
        .identity = setting("", "POD_NAME", host),
        .image = setting(gfs_cfg_str(cfg, "image"), "GOOSEFS_RUNTIME_IMAGE_ENV",
                         own_image(image, sizeof(image))),
        .allowed_paths = gfs_cfg_str(cfg, "allowed-host-paths"),
        .allowed_images = gfs_cfg_str(cfg, "allowed-images"),
        .mount_root = setting("", "MOUNT_ROOT", gfs_cfg_str(cfg, "mount-root")),
        .csi_driver = gfs_cfg_str(cfg, "csi-driver"),
        .pull_secrets = setting("", "IMAGE_PULL_SECRETS", ""),
        .selinux_type = setting("", "SELINUX_TYPE", ""),
        .priority_class = setting("", "PRIORITY_CLASS_NAME", ""),
        .launch_pod = mode == 1,
        .metrics_addr = gfs_cfg_str(cfg, "metrics-addr"),
        .webhook = gfs_cfg_bool(cfg, "webhook"),
    };

    /* Twenty threads, each with a heap of its own, keep twenty times what a list costs for a
     * moment. */
    mallopt(M_ARENA_MAX, 2);
    if (gfs_kubernetes_run(&opts, &err) < 0) {
        fprintf(stderr, "fluid-controller: %s\n", err.text);
        return EXIT_FAILURE;
    }

    return 0;
}

static int webhook(struct gfs_command *cmd)
{
    const struct gfs_webhook_opts opts = {
        .kubeconfig = gfs_cfg_str(cmd->cfg, "kubeconfig"),
        .ns = gfs_cfg_str(cmd->cfg, "namespace"),
        .listen = gfs_cfg_str(cmd->cfg, "listen"),
        .metrics_addr = gfs_cfg_str(cmd->cfg, "metrics-addr"),
    };
    struct gfs_err err = GFS_ERR_INIT;

    if (gfs_webhook_run(&opts, &err) < 0) {
        fprintf(stderr, "fluid-controller: %s\n", err.text);
        return EXIT_FAILURE;
    }

    return 0;
}

/* ---- validate ---- */

/* The Dataset or the runtime that goes with the other one, or the Dataset of an operation; NULL when no file has it. */
static const struct gfs_object *partner(struct gfs_manifest *const *files, size_t n,
                                        const struct gfs_object *object)
{
    bool operation = object->operation != NULL;
    const char *name = operation ? object->operation->dataset : object->name;

    for (size_t f = 0; f < n; f++) {
        for (size_t i = 0; files[f] != NULL && i < files[f]->n; i++) {
            const struct gfs_object *other = files[f]->objects[i];

            if (other->kind != object->kind && other->operation == NULL &&
                (!operation || other->kind == GFS_KIND_DATASET) && strcmp(other->name, name) == 0 &&
                strcmp(other->ns, object->ns) == 0) {
                return other;
            }
        }
    }

    return NULL;
}

static int validate_object(const struct gfs_object *object, const struct gfs_object *other,
                           const struct gfs_kubernetes_opts *opts)
{
    const struct gfs_kind_names *kind = gfs_object_kind_names(object->kind);
    bool runtime = object->kind == GFS_KIND_RUNTIME;
    struct gfs_err err = GFS_ERR_INIT;
    int rc =
        gfs_kubernetes_validate(runtime ? other : object, runtime ? object : other, opts, &err);

    if (rc == 0) {
        printf("%s.data.fluid.io/%s valid\n", kind->singular, object->name);
    } else if (!runtime || other == NULL) { /* else it was said of the Dataset */
        fprintf(stderr, "fluid-controller: %s %s/%s%s: %s\n", kind->kind, object->ns, object->name,
                other != NULL && object->operation == NULL ? " and its GooseFSRuntime" : "",
                GFS_LINE(gfs_err_text(&err, rc)));
    }

    return rc < 0 ? EXIT_FAILURE : 0;
}

static int validate_all(struct gfs_command *cmd, struct gfs_manifest **files, size_t n)
{
    char image[128];
    const struct gfs_kubernetes_opts opts = {
        .image = setting(gfs_cfg_str(cmd->cfg, "image"), "GOOSEFS_RUNTIME_IMAGE_ENV",
                         own_image(image, sizeof(image))),
        .allowed_paths = gfs_cfg_str(cmd->cfg, "allowed-host-paths"),
        .allowed_images = gfs_cfg_str(cmd->cfg, "allowed-images"),
        .mount_root = "/runtime-mnt",
        .launch_pod = true,
    };
    int status = 0;

    for (size_t f = 0; f < n; f++) {
        struct gfs_err err = GFS_ERR_INIT;

        if (gfs_manifest_load(gfs_cfg_repeated(cmd->cfg, "filename", f),
                              gfs_cfg_str(cmd->cfg, "namespace"), stderr, &files[f], &err) < 0) {
            fprintf(stderr, "fluid-controller: %s\n", err.text);
            status = EXIT_FAILURE;
        }
    }
    for (size_t f = 0; f < n; f++) {
        for (size_t i = 0; files[f] != NULL && i < files[f]->n; i++) {
            struct gfs_object *object = files[f]->objects[i];

            gfs_kubernetes_warn(object, &opts, gfs_cfg_repeated(cmd->cfg, "filename", f), stderr);
            status |= validate_object(object, partner(files, n, object), &opts);
        }
    }

    return status;
}

static int validate(struct gfs_command *cmd)
{
    size_t n = 0;

    while (gfs_cfg_repeated(cmd->cfg, "filename", n) != NULL) {
        n++;
    }
    if (n == 0) {
        fprintf(stderr, "fluid-controller: give a manifest with -f FILE\n");
        return EXIT_USAGE;
    }

    struct gfs_manifest **files = calloc(n, sizeof(struct gfs_manifest *));
    int status = files != NULL ? validate_all(cmd, files, n) : EXIT_FAILURE;

    for (size_t f = 0; files != NULL && f < n; f++) {
        gfs_manifest_free(files[f]);
    }
    free(files);
    return status;
}

/* ---- migrate ---- */

static int migrate(struct gfs_command *cmd)
{
    const struct gfs_cfg *cfg = cmd->cfg;
    char image[128];
    struct gfs_err err = GFS_ERR_INIT;
    const struct gfs_kubernetes_opts place = {
        .kubeconfig = gfs_cfg_str(cfg, "kubeconfig"),
        .image = setting(gfs_cfg_str(cfg, "image"), "GOOSEFS_RUNTIME_IMAGE_ENV",
                         own_image(image, sizeof(image))),
        .allowed_paths = gfs_cfg_str(cfg, "allowed-host-paths"),
        .allowed_images = gfs_cfg_str(cfg, "allowed-images"),
        .mount_root = "/runtime-mnt",
    };
    const struct gfs_migrate_opts opts = {
        .ns = gfs_cfg_str(cfg, "namespace"),
        .runtime = gfs_cfg_str(cfg, "runtime"),
        .persisted = gfs_cfg_str(cfg, "persisted"),
        .dry_run = gfs_cfg_bool(cfg, "dry-run"),
        .undo = gfs_cfg_bool(cfg, "undo"),
        .timeout_ns = gfs_cfg_duration(cfg, "timeout"),
        .place = &place,
        .out = stdout,
    };
    int rc = gfs_migrate(&opts, &err);

    if (rc < 0) {
        fprintf(stderr, "fluid-controller: %s%s\n", gfs_err_text(&err, rc),
                gfs_err_retryable(rc) ? "; run it again to go on" : "");
        return EXIT_FAILURE;
    }

    return rc == 0 ? 0 : EXIT_TURN;
}

/* ---- import-local ---- */

static int import_local(struct gfs_command *cmd)
{
    return gfs_local_import(gfs_cfg_str(cmd->cfg, "state-dir"), gfs_cfg_str(cmd->cfg, "mount-root"),
                            stdout, stderr, &cmd->error);
}

int main(int argc, char **argv)
{
    static const struct gfs_cfg_verb verbs[] = {
        {NULL, "run", NULL, "run the controllers until SIGTERM", run_options, run},
        {NULL, "webhook", NULL, "answer the API server about new pods until SIGTERM",
         webhook_options, webhook},
        {NULL, "validate", NULL, "check manifests without a cluster", validate_options, validate},
        {NULL, "migrate", NULL, "take a cluster over from Fluid 1.0.8 or earlier, or give it back",
         migrate_options, migrate},
        {NULL, "send-journal", NULL, "in the controller's pods: stop a master and send its journal",
         gfsi_journal_options, gfsi_journal_send_command},
        {NULL, "receive-journal", NULL, "in the controller's pods: store that journal",
         gfsi_journal_options, gfsi_journal_receive_command},
        {NULL, "import-local", NULL,
         "print the 'goosefs up' command for each data set that 'run --platform=local' has stored",
         import_options, import_local},
    };
    static const struct gfs_cfg_program program = {
        .name = "fluid-controller",
        .summary = "the dataset and GooseFSRuntime controllers",
        .verbs = verbs,
        .n_verbs = sizeof(verbs) / sizeof(verbs[0]),
        .epilog =
            "Exit status: 0 done, 1 failed, 2 wrong usage, 3 'migrate' waits for you to do its "
            "next step",
    };
    struct gfs_cfg *cfg = gfs_cfg_parse_or_exit(&program, argc, argv);
    struct gfs_command cmd = gfs_cfg_command(cfg);
    int status = cmd.verb->run(&cmd);

    if (status < 0) {
        fprintf(stderr, "fluid-controller: %s\n", gfs_err_text(&cmd.error, status));
        status = cmd.misused ? EXIT_USAGE : EXIT_FAILURE;
    }

    gfs_cfg_free(cfg);
    return status;
}
