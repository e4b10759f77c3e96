/* apply, create, get, delete, wait, exec and logs: clients of the control socket. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/str.h>

#include "fluid_local.pb-c.h"
#include "local/local_priv.h"

#define FILES_MAX   64
#define COLUMNS_MAX 16
#define CALL_NS     (30 * GFS_NS_PER_S)

#define MUTABLE(text)  ((char *)(uintptr_t)(text))
#define NAMESPACE(cmd) MUTABLE(gfs_cfg_str((cmd)->cfg, "namespace"))

#define auto_answer __attribute__((cleanup(free_answer)))
static void free_answer(void *answer)
{
    protobuf_c_message_free_unpacked(*(ProtobufCMessage **)answer, NULL);
}

/* `out` points to the pointer for the answer. Only `wait` waits for the socket to appear. */
static int call(struct gfs_command *cmd, const char *method, const void *request, void *out)
{
    bool wait = strcmp(method, "Wait") == 0;
    bool timed = wait || strcmp(method, "Delete") == 0;
    const struct gfs_rpc_channel_opts opts = {.wait_for_ready = wait, .max_message = 16u << 20};
    const char *given = gfs_cfg_str(cmd->cfg, "socket");
    const char *path =
        given[0] != '\0' ? given : GFSI_PATH("%s/control.sock", gfs_cfg_str(cmd->cfg, "state-dir"));
    char *cwd gfs_auto_free = path[0] == '/' ? NULL : getcwd(NULL, 0);
    int64_t deadline = gfs_clock_mono() + (timed ? gfs_cfg_duration(cmd->cfg, "timeout") : CALL_NS);
    struct gfs_rpc_channel *channel = NULL;
    struct gfs_rpc_result result = {0};
    int rc = gfs_rpc_channel_new(
        GFSI_PATH("unix://%s%s%s", cwd != NULL ? cwd : "", cwd != NULL ? "/" : "", path), &opts,
        &channel, &cmd->error);

    if (rc < 0) {
        return rc;
    }
    rc = gfs_rpc_call_sync_result(channel, &fluid__local__v1__local__descriptor, method, request,
                                  out, deadline, &result, NULL);
    gfs_rpc_channel_free(channel);
    if (rc == GFS_ETIMEOUT) {
        return gfs_err_set(&cmd->error, rc, "timed out%s%s", wait ? " waiting for " : "",
                           wait ? gfs_cfg_str(cmd->cfg, "for") : "");
    }
    if (rc == GFS_EUNAVAIL) {
        return gfs_err_set(&cmd->error, rc,
                           "cannot reach the instance at %s: is 'fluid-controller run "
                           "--platform=local' running?",
                           path);
    }
    return rc < 0 ? gfs_err_set(&cmd->error, rc, "%s", result.text) : 0;
}

/* "TYPE", "TYPE/NAME" or "TYPE NAME"; `type` is a copy of the first operand. */
static int split_target(struct gfs_command *cmd, char *type, char **out_name)
{
    char *slash = strchr(type, '/');

    if (slash != NULL && cmd->n_operands > 1) {
        return gfs_cfg_misuse(cmd, "give TYPE/NAME or TYPE NAME");
    }
    *out_name = slash != NULL ? slash + 1 : MUTABLE(cmd->n_operands > 1 ? cmd->operands[1] : "");
    type[strcspn(type, "/")] = '\0';
    return 0;
}

/* A request carries UTF-8. */
static int read_manifest(const char *name, char **out, struct gfs_err *err)
{
    struct gfs_buf bytes gfs_auto_buf;
    struct gfs_yaml_mark at = {0, 0};
    struct gfs_err why = GFS_ERR_INIT;
    int rc = gfs_yaml_read_file(strcmp(name, "-") == 0 ? "/dev/stdin" : name, &bytes, err);

    if (rc < 0) {
        return rc;
    }

    rc = gfs_yaml_decode(gfs_buf_str(&bytes), bytes.len, out, &at, &why);
    return rc < 0 ? gfs_err_set(err, rc, "%s:%d:%d: %s", name, at.line, at.column, why.text) : 0;
}

int gfs_local_apply(struct gfs_command *cmd)
{
    Fluid__Local__V1__ApplyRequest request = FLUID__LOCAL__V1__APPLY_REQUEST__INIT;
    Fluid__Local__V1__ApplyResponse *response auto_answer = NULL;
    Fluid__Local__V1__File files[FILES_MAX], *pointers[FILES_MAX];
    char *texts[FILES_MAX] = {NULL};
    const char *name = NULL;
    size_t n = 0;
    int rc = 0;

    if (!gfs_cfg_is_set(cmd->cfg, "filename") ||
        gfs_cfg_repeated(cmd->cfg, "filename", FILES_MAX) != NULL) {
        return gfs_cfg_misuse(cmd, "give 1 to %d manifests with -f FILE", FILES_MAX);
    }
    for (; rc == 0 && (name = gfs_cfg_repeated(cmd->cfg, "filename", n)) != NULL; n++) {
        rc = read_manifest(name, &texts[n], &cmd->error);
        fluid__local__v1__file__init(pointers[n] = &files[n]);
        files[n].name = MUTABLE(name);
        files[n].text = texts[n];
    }
    request.files = pointers;
    request.n_files = n;
    request.namespace_ = NAMESPACE(cmd);
    request.create_only = strcmp(cmd->verb->name, "create") == 0;
    rc = rc < 0 ? rc : call(cmd, "Apply", &request, &response);
    while (n > 0) {
        free(texts[--n]);
    }
    if (response == NULL) {
        return rc;
    }

    fputs(response->findings, cmd->err);
    for (size_t i = 0; i < response->n_applied; i++) {
        fprintf(cmd->out, "%s %s\n", response->applied[i]->resource, response->applied[i]->verb);
    }
    return response->refused ? EXIT_FAILURE : 0;
}

static void print_table(FILE *out, const Fluid__Local__V1__GetResponse *table)
{
    int widths[COLUMNS_MAX] = {0};

    for (int pass = 0; pass < 2; pass++) {
        for (size_t r = 0; r <= table->n_rows; r++) {
            char *const *cells = r == 0 ? table->columns : table->rows[r - 1]->cells;
            size_t n = r == 0 ? table->n_columns : table->rows[r - 1]->n_cells;

            for (size_t c = 0; c < n && c < COLUMNS_MAX; c++) {
                int len = (int)strlen(cells[c]);

                widths[c] = len > widths[c] ? len : widths[c];
                if (pass == 1) {
                    fprintf(out, "%-*s%s", c + 1 < n ? widths[c] : 0, cells[c],
                            c + 1 < n ? "   " : "\n");
                }
            }
        }
    }
}

int gfs_local_get(struct gfs_command *cmd)
{
    Fluid__Local__V1__GetRequest request = FLUID__LOCAL__V1__GET_REQUEST__INIT;
    Fluid__Local__V1__GetResponse *response auto_answer = NULL;

    request.resource = GFSI_PATH("%s", cmd->operands[0]);
    request.namespace_ = NAMESPACE(cmd);
    request.all_namespaces = gfs_cfg_bool(cmd->cfg, "all-namespaces");
    request.wide = strcmp(gfs_cfg_str(cmd->cfg, "output"), "wide") == 0;
    request.json = strcmp(gfs_cfg_str(cmd->cfg, "output"), "json") == 0;

    int rc = split_target(cmd, request.resource, &request.name);

    rc = rc < 0 ? rc : call(cmd, "Get", &request, &response);
    if (response == NULL) {
        return rc;
    }
    if (request.json) {
        fputs(response->json, cmd->out);
    } else if (response->n_rows > 0) {
        print_table(cmd->out, response);
    } else if (request.all_namespaces) {
        fprintf(cmd->err, "No resources found\n");
    } else {
        fprintf(cmd->err, "No resources found in %s namespace.\n", request.namespace_);
    }
    return 0;
}

static int delete_one(struct gfs_command *cmd, const char *type, const char *ns, const char *name)
{
    Fluid__Local__V1__DeleteRequest request = FLUID__LOCAL__V1__DELETE_REQUEST__INIT;
    Fluid__Local__V1__DeleteResponse *response auto_answer = NULL;

    request.resource = MUTABLE(type);
    request.namespace_ = MUTABLE(ns);
    request.name = MUTABLE(name);

    int rc = call(cmd, "Delete", &request, &response);

    if (response != NULL) {
        fprintf(cmd->out, "%s deleted\n", response->resource);
    }
    return rc;
}

/* Runtimes first: a Dataset takes its runtime along, which then would not be found. */
static int delete_file(struct gfs_command *cmd, const char *file)
{
    struct gfs_manifest *manifest = NULL;
    int rc = gfs_manifest_load(file, NAMESPACE(cmd), cmd->err, &manifest, &cmd->error);

    for (int kind = GFS_KINDS - 1; manifest != NULL && kind >= 0; kind--) {
        for (size_t i = 0; i < manifest->n; i++) {
            const struct gfs_object *o = manifest->objects[i];

            if ((int)o->kind == kind &&
                delete_one(cmd, gfs_object_kind_names(o->kind)->singular, o->ns, o->name) < 0) {
                rc = cmd->error.code;
            }
        }
    }
    gfs_manifest_free(manifest);
    return rc;
}

int gfs_local_delete(struct gfs_command *cmd)
{
    char *type = GFSI_PATH("%s", cmd->n_operands > 0 ? cmd->operands[0] : "");
    char *name = MUTABLE("");
    size_t n = 0;
    int rc = split_target(cmd, type, &name);

    while (gfs_cfg_repeated(cmd->cfg, "filename", n) != NULL) {
        n++;
    }
    if (n == 0) {
        return rc < 0 || name[0] == '\0'
                   ? gfs_cfg_misuse(cmd, "say what to delete: TYPE NAME, or -f FILE")
                   : delete_one(cmd, type, NAMESPACE(cmd), name);
    }
    while (n > 0) {
        rc = delete_file(cmd, gfs_cfg_repeated(cmd->cfg, "filename", --n)) < 0 ? GFS_EIO : rc;
    }
    return rc;
}

int gfs_local_wait(struct gfs_command *cmd)
{
    Fluid__Local__V1__WaitRequest request = FLUID__LOCAL__V1__WAIT_REQUEST__INIT;
    Fluid__Local__V1__WaitResponse *response auto_answer = NULL;

    request.resource = GFSI_PATH("%s", cmd->operands[0]);
    request.namespace_ = NAMESPACE(cmd);
    request.condition = MUTABLE(gfs_cfg_str(cmd->cfg, "for"));

    int rc = request.condition[0] == '\0'
                 ? gfs_cfg_misuse(cmd, "say what to wait for: --for=condition=Ready")
                 : split_target(cmd, request.resource, &request.name);

    rc = rc < 0 ? rc : call(cmd, "Wait", &request, &response);
    if (response != NULL) {
        fprintf(cmd->out, "%s condition met\n", response->resource);
    }
    return rc;
}

static int get_pod(struct gfs_command *cmd, Fluid__Local__V1__GetPodResponse **out)
{
    Fluid__Local__V1__GetPodRequest request = FLUID__LOCAL__V1__GET_POD_REQUEST__INIT;
    const char *name = cmd->operands[0];

    request.name = MUTABLE(gfs_str_has_prefix(name, "pod/") ? name + strlen("pod/") : name);
    request.namespace_ = NAMESPACE(cmd);
    return call(cmd, "GetPod", &request, out);
}

/* Returns only if the program cannot be run, with the status that a shell would give. */
static int become(struct gfs_command *cmd, const char *const *argv)
{
    execvp(argv[0], (char *const *)(uintptr_t)argv);

    int error = errno;

    fprintf(cmd->err, "fluid-controller: cannot run %s: %s\n", argv[0], strerror(error));
    return error == ENOENT ? 127 : 126;
}

int gfs_local_exec(struct gfs_command *cmd)
{
    Fluid__Local__V1__GetPodResponse *pod auto_answer = NULL;
    const char *path = getenv("PATH");
    char *longer gfs_auto_free = NULL;
    int rc = get_pod(cmd, &pod);

    if (pod == NULL) {
        return rc;
    }
    for (size_t i = 0; i < pod->n_env; i++) {
        char *value = pod->env[i];
        const char *name = strsep(&value, "=");

        setenv(name, value != NULL ? value : "", 1);
        if (longer == NULL && value != NULL && strcmp(name, "GOOSEFS_BIN_DIR") == 0 &&
            asprintf(&longer, "%s:%s", value, path != NULL ? path : "/usr/bin:/bin") >= 0) {
            setenv("PATH", longer, 1);
        }
    }
    return chdir(pod->directory) < 0 ? gfs_err_set_errno(&cmd->error, errno, "%s", pod->directory)
                                     : become(cmd, cmd->operands + 1);
}

int gfs_local_logs(struct gfs_command *cmd)
{
    Fluid__Local__V1__GetPodResponse *pod auto_answer = NULL;
    const char *wanted = gfs_cfg_str(cmd->cfg, "container");
    int rc = get_pod(cmd, &pod);

    for (size_t i = 0; pod != NULL && i < pod->n_containers; i++) {
        const char *log = pod->containers[i]->log_path;
        const char *const argv[] = {"tail", "-n+1", gfs_cfg_bool(cmd->cfg, "follow") ? "-F" : "-q",
                                    log, NULL};

        if (wanted[0] == '\0' || strcmp(wanted, pod->containers[i]->name) == 0) {
            return log[0] != '\0' ? become(cmd, argv)
                                  : gfs_err_set(&cmd->error, GFS_ENOENT,
                                                "this pod is fluid-controller itself: its log is "
                                                "its standard error");
        }
    }
    return rc < 0 ? rc : gfs_err_set(&cmd->error, GFS_ENOENT, "no container '%.60s'", wanted);
}
