/* The control socket, proto/fluid_local.proto. The server's thread only passes calls on to the
 * main one. Each method returns 0 when it has replied, PENDING, or an error. */
#include <glob.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/str.h>
#include <gfs/kube/client.h>

#include "fluid_local.pb-c.h"
#include "local/local_priv.h"

#define PENDING     1
#define APPLY_MAX   64 /* files, and objects, of one call */
#define COLUMNS_MAX 12
#define ANSWER_MAX  (16u << 20)

#define MUTABLE(text) ((char *)(uintptr_t)(text))

static const char *ns_or_default(const char *ns)
{
    return ns[0] != '\0' ? ns : "default";
}

static int no_resource(const char *alias, struct gfs_err *err)
{
    return gfs_err_set(err, GFS_EINVAL,
                       "there is no resource '%.60s' (nodes, pods, datasets, goosefsruntimes, pv, "
                       "pvc, events)",
                       alias);
}

/* All files are parsed before the first object is stored: a wrong file changes nothing. */
static int apply(struct gfsi_local *local, struct gfsi_local_call *c, struct gfs_err *err)
{
    const Fluid__Local__V1__ApplyRequest *request = (const void *)c->request;
    Fluid__Local__V1__ApplyResponse response = FLUID__LOCAL__V1__APPLY_RESPONSE__INIT;
    Fluid__Local__V1__Applied rows[APPLY_MAX], *applied[APPLY_MAX];
    struct gfs_manifest *files[APPLY_MAX] = {0};
    char names[APPLY_MAX][128];
    char *findings gfs_auto_free = NULL;
    size_t size = 0, n = 0;
    FILE *stream gfs_auto_file = open_memstream(&findings, &size);

    if (stream == NULL || request->n_files > APPLY_MAX) {
        return gfs_err_set(err, GFS_ERANGE, "too many files: at most %d", APPLY_MAX);
    }
    for (size_t f = 0; f < request->n_files; f++) {
        const Fluid__Local__V1__File *file = request->files[f];

        response.refused |=
            gfs_manifest_read(file->text, strlen(file->text), file->name,
                              ns_or_default(request->namespace_), stream, &files[f], NULL) < 0;
        n += files[f] != NULL ? files[f]->n : 0;
    }

    int rc = n > APPLY_MAX ? gfs_err_set(err, GFS_ERANGE, "more than %d objects", APPLY_MAX) : 0;

    for (size_t f = 0; f < request->n_files; f++) {
        for (size_t i = 0; rc == 0 && !response.refused && i < files[f]->n; i++) {
            struct gfs_object *object = gfs_manifest_take(files[f], i);
            const char *verb = "";

            n = response.n_applied++;
            snprintf(names[n], sizeof(names[n]), "%s.data.fluid.io/%s",
                     gfs_object_kind_names(object->kind)->singular, object->name);
            rc = gfsi_local_store(local, object, request->create_only, &verb, err);
            fluid__local__v1__applied__init(applied[n] = &rows[n]);
            rows[n].resource = names[n];
            rows[n].verb = MUTABLE(verb);
        }
        gfs_manifest_free(files[f]);
    }
    if (rc == 0 && fflush(stream) == 0) {
        response.applied = applied;
        response.findings = findings;
        gfs_rpc_reply(c->call, &response.base);
        return 0;
    }
    return rc < 0 ? rc : GFS_ENOMEM;
}

static int reply_table(struct gfs_rpc_call *call, const struct gfsi_local_resource *resource,
                       const Fluid__Local__V1__GetRequest *request, const json_t *items)
{
    Fluid__Local__V1__GetResponse response = FLUID__LOCAL__V1__GET_RESPONSE__INIT;
    struct gfs_arena arena gfs_auto_arena = GFS_ARENA_INIT(ANSWER_MAX);
    size_t n = json_array_size(items);
    struct {
        Fluid__Local__V1__Row row;
        char *cells[COLUMNS_MAX];
    } *rows gfs_auto_free = calloc(n + 1, sizeof(*rows));
    Fluid__Local__V1__Row **pointers gfs_auto_free = calloc(n + 1, sizeof(Fluid__Local__V1__Row *));
    char *columns[COLUMNS_MAX];
    char *rest =
        GFSI_PATH("%sNAMESPACE|%s", request->all_namespaces && resource->namespaced ? "" : "-",
                  resource->columns);

    if (rows == NULL || pointers == NULL) {
        return GFS_ENOMEM;
    }
    for (size_t c = 0; rest != NULL; c++) {
        char *column = strsep(&rest, "|");

        if (column[0] == '-' || (column[0] == '+' && !request->wide)) {
            continue;
        }
        for (size_t r = 0; r < n; r++) {
            const json_t *item = json_array_get(items, r);
            const json_t *cell = c == 0 ? json_object_get(item, "namespace")
                                        : json_array_get(json_object_get(item, "cells"), c - 1);
            char *text = json_is_string(cell)
                             ? MUTABLE(json_string_value(cell))
                             : gfs_arena_printf(&arena, "%lld", json_integer_value(cell));

            rows[r].cells[response.n_columns] = text != NULL ? text : MUTABLE("");
        }
        columns[response.n_columns++] = column + (column[0] == '+');
    }
    for (size_t r = 0; r < n; r++) {
        fluid__local__v1__row__init(pointers[r] = &rows[r].row);
        rows[r].row.cells = rows[r].cells;
        rows[r].row.n_cells = response.n_columns;
    }
    response.columns = columns;
    response.rows = pointers;
    response.n_rows = n;
    gfs_rpc_reply(call, &response.base);
    return 0;
}

static int reply_json(struct gfs_rpc_call *call, const json_t *items, bool one)
{
    Fluid__Local__V1__GetResponse response = FLUID__LOCAL__V1__GET_RESPONSE__INIT;
    json_auto_t *list = json_pack("{s:s,s:s,s:[]}", "apiVersion", "v1", "kind", "List", "items");
    json_t *objects = json_object_get(list, "items");

    for (size_t i = 0; i < json_array_size(items); i++) {
        json_array_append(objects, json_object_get(json_array_get(items, i), "object"));
    }

    char *text gfs_auto_free = json_dumps(one ? json_array_get(objects, 0) : list, JSON_INDENT(4));

    if (text == NULL || asprintf(&response.json, "%s\n", text) < 0) {
        return GFS_ENOMEM;
    }
    gfs_rpc_reply(call, &response.base);
    free(response.json);
    return 0;
}

static int get(struct gfsi_local *local, struct gfsi_local_call *c, struct gfs_err *err)
{
    const Fluid__Local__V1__GetRequest *request = (const void *)c->request;
    const struct gfsi_local_resource *resource = gfsi_local_resource(request->resource);

    if (resource == NULL) {
        return no_resource(request->resource, err);
    }

    json_auto_t *items = gfsi_local_list(
        local, resource, request->all_namespaces ? NULL : ns_or_default(request->namespace_),
        request->name);
    bool one = request->name[0] != '\0' && strcmp(resource->name, "event") != 0;

    if (one && json_array_size(items) == 0) {
        return gfs_err_set(err, GFS_ENOENT, "%s \"%s\" not found", resource->name, request->name);
    }
    return request->json ? reply_json(c->call, items, one)
                         : reply_table(c->call, resource, request, items);
}

/* A Dataset takes its runtime along. The deletion goes on when the caller has given up. */
static int delete_object(struct gfsi_local *local, struct gfsi_local_call *c, struct gfs_err *err)
{
    const Fluid__Local__V1__DeleteRequest *request = (const void *)c->request;
    Fluid__Local__V1__DeleteResponse response = FLUID__LOCAL__V1__DELETE_RESPONSE__INIT;
    const struct gfsi_local_resource *resource = gfsi_local_resource(request->resource);
    struct gfsi_local_pair *pair =
        gfsi_local_find(local, ns_or_default(request->namespace_), request->name);
    int kind = resource == gfsi_local_resource("dataset") ? GFS_KIND_DATASET : GFS_KIND_RUNTIME;
    bool exists = pair != NULL && pair->objects[kind] != NULL;

    if (resource == NULL) {
        return no_resource(request->resource, err);
    }
    if (!gfs_str_has_suffix(resource->name, ".data.fluid.io")) {
        return gfs_err_set(err, GFS_EINVAL, "only datasets and goosefsruntimes can be deleted");
    }
    if (!c->begun && !exists) {
        return gfs_err_set(err, GFS_ENOENT, "%ss.data.fluid.io \"%s\" not found",
                           gfs_object_kind_names((enum gfs_object_kind)kind)->singular,
                           request->name);
    }
    if (!c->begun) {
        c->begun = true;
        pair->deleting |= 1 << kind | 1 << GFS_KIND_RUNTIME;
    }
    if (exists) {
        return pair->deleting != 0
                   ? PENDING
                   : gfs_err_set(err, GFS_EPRECONDITION, "not deleted: %s", pair->message);
    }
    response.resource = GFSI_PATH("%s \"%s\"", resource->name, request->name);
    gfs_rpc_reply(c->call, &response.base);
    return 0;
}

static int wait_until(struct gfsi_local *local, struct gfsi_local_call *c, struct gfs_err *err)
{
    const Fluid__Local__V1__WaitRequest *request = (const void *)c->request;
    Fluid__Local__V1__WaitResponse response = FLUID__LOCAL__V1__WAIT_RESPONSE__INIT;
    const struct gfsi_local_resource *resource = gfsi_local_resource(request->resource);
    const char *wanted = request->condition;
    bool gone = strcmp(wanted, "delete") == 0;
    bool not_bound = strcmp(wanted, "phase=NotBound") == 0;
    bool bound =
        strcmp(wanted, "phase=Bound") == 0 || strcmp(wanted, "jsonpath={.status.phase}=Bound") == 0;

    if (resource == NULL) {
        return no_resource(request->resource, err);
    }
    if (!gone && !bound && !not_bound && strcasecmp(wanted, "condition=Ready") != 0) {
        return gfs_err_set(err, GFS_EINVAL,
                           "--for must be condition=Ready, phase=Bound, phase=NotBound or delete");
    }

    json_auto_t *items =
        gfsi_local_list(local, resource, ns_or_default(request->namespace_), request->name);
    const json_t *item = json_array_get(items, 0);
    bool met = gone ? item == NULL : json_is_true(json_object_get(item, "ready"));

    if ((bound || not_bound) && resource == gfsi_local_resource("dataset")) {
        met = strcmp(gfs_kube_text(item, "object", "status", "phase", NULL),
                     bound ? "Bound" : "NotBound") == 0;
    }
    if (!met) {
        return PENDING;
    }
    response.resource = GFSI_PATH("%s/%s", resource->name,
                                  gone ? request->name : gfs_kube_text(item, "name", NULL));
    gfs_rpc_reply(c->call, &response.base);
    return 0;
}

static int get_pod(struct gfsi_local *local, struct gfsi_local_call *c, struct gfs_err *err)
{
    const Fluid__Local__V1__GetPodRequest *request = (const void *)c->request;
    Fluid__Local__V1__GetPodResponse response = FLUID__LOCAL__V1__GET_POD_RESPONSE__INIT;
    Fluid__Local__V1__Container container = FLUID__LOCAL__V1__CONTAINER__INIT;
    const char *ns = ns_or_default(request->namespace_);
    json_auto_t *items = gfsi_local_list(local, gfsi_local_resource("pod"), ns, request->name);
    const json_t *status = json_array_get(
        gfs_kube_at(json_array_get(items, 0), "object", "status", "containerStatuses", NULL), 0);

    if (request->name[0] == '\0' || status == NULL) {
        return gfs_err_set(err, GFS_ENOENT, "pods \"%s\" not found", request->name);
    }

    /* The log of a data set's pod is STATE/up/KEY/log/POD.log. */
    const char *log = gfs_kube_text(status, "log", NULL);
    const char *below = log + (log[0] != '\0' ? strlen(local->state) + 1 : 0);
    const char *end = strstr(below, GFSI_PATH("/log/%s.log", request->name));
    const char *dir = GFSI_PATH("%.*s", end != NULL ? (int)(end - below) : 0, below);
    const char *own = GFSI_PATH("%s/%s/pods/%s/%s", local->state, dir, ns, request->name);
    glob_t conf = {0};

    glob(GFSI_PATH("./%s/run/%s.*.properties", dir, request->name), 0, NULL, &conf);

    char *env[] = {GFSI_PATH("HOSTNAME=%s", request->name),
                   GFSI_PATH("GOOSEFS_BIN_DIR=%s", local->bin),
                   GFSI_PATH("GOOSEFS_CONFIG_FILE=%s/%s", local->state,
                             conf.gl_pathc > 0 ? conf.gl_pathv[0] + 2 : "")};

    container.name = MUTABLE(gfs_kube_text(status, "name", NULL));
    container.log_path = MUTABLE(log);
    response.directory = access(own, F_OK) == 0 ? MUTABLE(own) : local->state;
    response.env = env;
    response.n_env = conf.gl_pathc > 0 ? 3 : 2;
    response.containers = &(Fluid__Local__V1__Container *){&container};
    response.n_containers = 1;
    gfs_rpc_reply(c->call, &response.base);
    globfree(&conf);
    return 0;
}

static const struct {
    const ProtobufCMessageDescriptor *request;
    int (*run)(struct gfsi_local *local, struct gfsi_local_call *c, struct gfs_err *err);
    bool observes;
} METHODS[] = {
    {&fluid__local__v1__apply_request__descriptor, apply, false},
    {&fluid__local__v1__get_request__descriptor, get, true},
    {&fluid__local__v1__delete_request__descriptor, delete_object, false},
    {&fluid__local__v1__wait_request__descriptor, wait_until, true},
    {&fluid__local__v1__get_pod_request__descriptor, get_pod, false},
};

void gfsi_local_answer(struct gfsi_local *local, bool stopping)
{
    bool observed = false;
    size_t kept = 0;

    while (local->n_calls < GFSI_LOCAL_CALLS_MAX &&
           read(local->inbox[0], &local->calls[local->n_calls], sizeof(local->calls[0])) > 0) {
        local->n_calls++;
    }
    for (size_t i = 0; i < local->n_calls; i++) {
        struct gfsi_local_call *c = &local->calls[i];
        struct gfs_err err = GFS_ERR_INIT;
        size_t m = 0;

        if (stopping || gfs_rpc_call_cancelled(c->call)) {
            gfs_rpc_fail(c->call, GFS_ECANCELLED, "fluid-controller is stopping");
            continue;
        }
        while (METHODS[m].request != c->request->descriptor) {
            m++;
        }
        if (METHODS[m].observes && !observed) {
            gfsi_local_observe(local);
            observed = true;
        }

        int rc = METHODS[m].run(local, c, &err);

        if (rc < 0) {
            gfs_rpc_fail_err(c->call, rc, &err);
        } else if (rc == PENDING) {
            local->calls[kept++] = *c;
        }
    }
    local->n_calls = kept;
}

static void pass_on(struct gfs_rpc_call *call, const ProtobufCMessage *request, void *user)
{
    const struct gfsi_local *local = user;
    const struct gfsi_local_call c = {.call = call, .request = request};

    if (write(local->inbox[1], &c, sizeof(c)) < 0) {
        gfs_rpc_fail(call, GFS_EBUSY, "too many clients wait already");
    }
}

int gfsi_local_listen(struct gfsi_local *local, struct gfs_rpc_server **out, struct gfs_err *err)
{
    static const struct gfs_rpc_method methods[] = {{"Apply", pass_on},  {"Get", pass_on},
                                                    {"Delete", pass_on}, {"Wait", pass_on},
                                                    {"GetPod", pass_on}, {NULL, NULL}};
    const struct gfs_rpc_server_opts opts = {.name = "control",
                                             .max_message = ANSWER_MAX,
                                             .n_threads = 1,
                                             .max_calls = GFSI_LOCAL_CALLS_MAX};
    int rc = gfs_rpc_server_new(&opts, out, err);

    rc = rc < 0 ? rc
                : gfs_rpc_server_listen(*out, GFSI_PATH("unix://%s/control.sock", local->state),
                                        NULL, 0600, NULL, err);
    rc = rc < 0 ? rc
                : gfs_rpc_server_add_service(*out, &fluid__local__v1__local__descriptor, methods,
                                             local, err);
    return rc < 0 ? rc : gfs_rpc_server_start(*out, err);
}
