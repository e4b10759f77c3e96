/* mount, unmount, changes of a mount, and the list of mounts. */
#include "cli_priv.h"

#include <stdlib.h>
#include <string.h>

#include <gfs/base/scheme.h>
#include <gfs/base/str.h>
#include <gfs/base/uri.h>
#include <gfs/ufs/hub.h>

#define OPTIONS_MAX 32

static bool has_no_writes(const char *uri)
{
    return gfs_scheme_of(uri)->read_only != NULL;
}

/* "https://..." is of type web; "/dir" and "file:" are local; others have their scheme's name. */
static void ufs_type(const char *uri, char *out, size_t size)
{
    const char *colon = strstr(uri, "://");
    if (gfs_scheme_of(uri)->kind == GFS_SCHEME_WEB) {
        snprintf(out, size, "web");
    } else if (colon == NULL || gfs_str_has_prefix(uri, "file://")) {
        snprintf(out, size, "local");
    } else {
        snprintf(out, size, "%.*s", (int)(colon - uri), uri);
    }
}

void gfsi_cli_hide_user(char *uri)
{
    size_t offset = 0;
    const size_t len = gfs_uri_user(uri, &offset);

    if (len > 0) {
        memset(uri + offset, '*', len - 1);
    }
}

static void print_mount(FILE *out, const Goosefs__V1__MountInfo *mount, int uri_width,
                        int path_width)
{
    char type[32];
    ufs_type(mount->ufs_uri, type, sizeof(type));
    fprintf(out,
            "%-*s  on  %-*s  (%s, capacity=-1B, used=-1B, %sread-only, %sshared, "
            "properties={",
            uri_width, GFS_LINE(mount->ufs_uri), path_width, GFS_LINE(mount->path), type,
            mount->read_only || has_no_writes(mount->ufs_uri) ? "" : "not ",
            mount->shared ? "" : "not ");
    /* Values may be credentials: names only, but for pins. */
    for (size_t i = 0; i < mount->n_properties; i++) {
        const Goosefs__V1__KeyValue *p = mount->properties[i];

        fprintf(out, "%s%s=%s", i > 0 ? ", " : "", GFS_LINE(p->key),
                gfs_ufs_is_pin(p->key) ? GFS_LINE(p->value) : "******");
    }
    fprintf(out, "})\n");
}

static json_t *mount_json(const Goosefs__V1__MountInfo *mount)
{
    json_t *properties = json_array();
    const char *commit = NULL;
    char type[32];

    ufs_type(mount->ufs_uri, type, sizeof(type));
    for (size_t i = 0; i < mount->n_properties; i++) {
        json_array_append_new(properties, gfsi_cli_json_text(mount->properties[i]->key));
        if (strcmp(mount->properties[i]->key, GFS_UFS_HUB_COMMIT) == 0) {
            commit = mount->properties[i]->value;
        }
    }
    return json_pack("{s:o,s:o,s:o,s:b,s:b,s:o,s:s*}", "path", gfsi_cli_json_text(mount->path),
                     "origin", gfsi_cli_json_text(mount->ufs_uri), "type", gfsi_cli_json_text(type),
                     "readOnly", mount->read_only || has_no_writes(mount->ufs_uri), "shared",
                     mount->shared != 0, "properties", properties, "commit", commit);
}

int gfsi_cli_print_mounts(struct gfs_command *cmd)
{
    struct gfsi_cli_rows rows = {.cmd = cmd};
    const Goosefs__V1__ListMountsRequest request = GOOSEFS__V1__LIST_MOUNTS_REQUEST__INIT;
    Goosefs__V1__ListMountsResponse *list gfsi_auto_answer = NULL;
    const int rc = gfs_client_list_mounts(gfsi_cli_client(cmd), &request, &list, 0, &cmd->error);
    if (rc < 0) {
        return rc;
    }
    int uri_width = 0, path_width = 0;
    for (size_t i = 0; i < list->n_mounts; i++) {
        gfsi_cli_hide_user(list->mounts[i]->ufs_uri);

        const int uri = (int)strlen(list->mounts[i]->ufs_uri);
        const int path = (int)strlen(list->mounts[i]->path);
        uri_width = uri > uri_width ? uri : uri_width;
        path_width = path > path_width ? path : path_width;
    }
    for (size_t i = 0; i < list->n_mounts; i++) {
        if (gfsi_cli_json(cmd)) {
            gfsi_cli_rows_add(&rows, mount_json(list->mounts[i]));
        } else {
            print_mount(cmd->out, list->mounts[i], uri_width, path_width);
        }
    }
    if (gfsi_cli_json(cmd)) {
        gfsi_cli_rows_end(&rows);
    }
    return 0;
}

/* What --option K=V gives, as often as it is given. */
struct properties {
    Goosefs__V1__KeyValue pairs[OPTIONS_MAX];
    Goosefs__V1__KeyValue *pointers[OPTIONS_MAX];
    char *copies[OPTIONS_MAX]; /* keys and values point into these */
    size_t n;
};

static int take_options(struct gfs_command *cmd, struct properties *p)
{
    const char *option;
    for (; (option = gfs_cfg_repeated(cmd->cfg, "option", p->n)) != NULL; p->n++) {
        const char *equals = strchr(option, '=');
        if (equals == NULL || equals == option || p->n >= OPTIONS_MAX) {
            /* The text may be a secret that was misspelt: not repeated. */
            return gfs_cfg_misuse(cmd, "--option: expected KEY=VALUE, at most %d times",
                                  OPTIONS_MAX);
        }
        char *key = p->copies[p->n] = strdup(option);
        if (key == NULL) {
            return gfs_err_set(&cmd->error, GFS_ENOMEM, "out of memory");
        }
        key[equals - option] = '\0';
        goosefs__v1__key_value__init(&p->pairs[p->n]);
        p->pairs[p->n].key = key;
        p->pairs[p->n].value = key + (equals - option) + 1;
        p->pointers[p->n] = &p->pairs[p->n];
    }
    return 0;
}

int gfsi_cli_run_mount(struct gfs_command *cmd)
{
    if (cmd->n_operands == 0) {
        return gfsi_cli_print_mounts(cmd);
    }
    if (cmd->n_operands == 1) {
        return gfs_cfg_misuse(cmd, "the origin to mount is missing");
    }
    char path[GFSI_CLI_PATH_MAX];
    struct properties properties = {0};
    uint8_t id[GFS_CLIENT_OPERATION_ID];
    gfs_client_operation_id(id);
    Goosefs__V1__MountRequest request = GOOSEFS__V1__MOUNT_REQUEST__INIT;
    Goosefs__V1__MountResponse *answer gfsi_auto_answer = NULL;

    int rc = gfsi_cli_path(cmd, 0, path);
    if (rc == 0) {
        rc = take_options(cmd, &properties);
    }
    if (rc == 0) {
        request.path = path;
        request.ufs_uri = (char *)(uintptr_t)cmd->operands[1];
        request.read_only = gfs_cfg_bool(cmd->cfg, "readonly");
        request.writable = !has_no_writes(request.ufs_uri); /* holds whenever it is not read-only */
        request.shared = gfs_cfg_bool(cmd->cfg, "shared");
        request.n_properties = properties.n;
        request.properties = properties.pointers;
        request.operation_id = (ProtobufCBinaryData){.len = sizeof(id), .data = id};
        rc = gfs_client_mount(gfsi_cli_client(cmd), &request, &answer, 0, &cmd->error);
    }
    if (rc == 0) {
        fprintf(cmd->out, "Mounted %s at %s\n", cmd->operands[1], path);
    }
    for (size_t i = 0; i < OPTIONS_MAX; i++) {
        free(properties.copies[i]);
    }
    return rc;
}

int gfsi_cli_run_unmount(struct gfs_command *cmd)
{
    char path[GFSI_CLI_PATH_MAX];
    int rc = gfsi_cli_path(cmd, 0, path);
    if (rc < 0) {
        return rc;
    }
    uint8_t id[GFS_CLIENT_OPERATION_ID];
    gfs_client_operation_id(id);
    Goosefs__V1__UnmountRequest request = GOOSEFS__V1__UNMOUNT_REQUEST__INIT;
    request.path = path;
    request.operation_id = (ProtobufCBinaryData){.len = sizeof(id), .data = id};
    Goosefs__V1__UnmountResponse *answer gfsi_auto_answer = NULL;
    rc = gfs_client_unmount(gfsi_cli_client(cmd), &request, &answer, 0, &cmd->error);
    if (rc == 0) {
        fprintf(cmd->out, "Unmounted %s\n", path);
    }
    return gfsi_cli_path_error(cmd, rc, path);
}

/* ---- updateMount, fsadmin ufs --------------------------------------------------------------- */

#define NOT_FOR_EVER                                                                               \
    "If a Dataset or `goosefs up` has made this mount, its own options come back when the "        \
    "controller or `up` starts again, or the Dataset's mount changes. Make a lasting change "      \
    "there.\n"

/* The masters merge the options: values of properties never leave them. */
static int amend(struct gfs_command *cmd, char *path, Goosefs__V1__MountRequest *request)
{
    Goosefs__V1__MountResponse *answer gfsi_auto_answer = NULL;
    struct gfsi_cli_operation operation;

    request->path = path;
    request->amend = true;
    request->operation_id = gfsi_cli_new_operation(&operation);

    const int rc = gfs_client_mount(gfsi_cli_client(cmd), request, &answer, 0, &cmd->error);

    request->operation_id = (ProtobufCBinaryData){0, NULL};
    if (rc == 0 && answer->mount != NULL) {
        fprintf(cmd->out, "Updated mount point options at %s (%sread-only, %sshared)\n", path,
                answer->mount->writable ? "not " : "", answer->mount->shared ? "" : "not ");
    }
    return rc;
}

/* The masters keep a mount's pins through updates that name none (master/service/mount_pin.c). */
static bool moves_only_pins(const Goosefs__V1__MountRequest *request)
{
    bool only = !request->has_read_only && !request->has_shared;

    for (size_t i = 0; only && i < request->n_properties; i++) {
        only = gfs_ufs_is_pin(request->properties[i]->key);
    }
    return only;
}

int gfsi_cli_run_update_mount(struct gfs_command *cmd)
{
    Goosefs__V1__MountRequest request = GOOSEFS__V1__MOUNT_REQUEST__INIT;
    struct properties properties = {0};
    char path[GFSI_CLI_PATH_MAX];
    int rc = gfsi_cli_path(cmd, 0, path);

    rc = rc != 0 ? rc : take_options(cmd, &properties);
    request.has_read_only = gfs_cfg_is_set(cmd->cfg, "readonly");
    request.read_only = gfs_cfg_bool(cmd->cfg, "readonly");
    request.has_shared = gfs_cfg_is_set(cmd->cfg, "shared");
    request.shared = gfs_cfg_bool(cmd->cfg, "shared");
    request.n_properties = properties.n;
    request.properties = properties.pointers;
    if (rc == 0 && !request.has_read_only && !request.has_shared && properties.n == 0) {
        rc = gfs_cfg_misuse(cmd, "nothing to change: give --readonly, --shared or --option");
    }
    rc = rc != 0 ? rc : amend(cmd, path, &request);
    if (rc == 0 && !moves_only_pins(&request)) {
        fputs(NOT_FOR_EVER, cmd->err);
    } else if (rc == 0 && strcmp(request.properties[0]->key, GFS_UFS_VOLUME) != 0) {
        fputs("The mount keeps this commit until an option names another. 'fs mount' shows it.\n",
              cmd->out);
    }
    for (size_t i = 0; i < OPTIONS_MAX; i++) {
        free(properties.copies[i]);
    }
    return rc;
}

/* Whether a mount's origin is `root`, or lies below it. */
static bool is_of_origin(const char *uri, const char *root)
{
    size_t len = strlen(root);

    while (len > 0 && root[len - 1] == '/') {
        len--;
    }
    return root[0] != '\0' && strncmp(uri, root, len) == 0 && (uri[len] == '\0' || uri[len] == '/');
}

static int take_mode(struct gfs_command *cmd, Goosefs__V1__MountRequest *request)
{
    const char *mode = gfs_cfg_str(cmd->cfg, "mode");

    if (strcmp(mode, "noAccess") == 0) {
        return gfs_err_set(&cmd->error, GFS_EUNSUPPORTED,
                           "there is no mode noAccess: 'fs unmount' ends all access to an origin. "
                           "For its maintenance, use --mode readOnly and 'fs load': what is cached "
                           "is served while the origin is away");
    }
    request->has_read_only = true;
    request->read_only = strcmp(mode, "readOnly") == 0;
    return request->read_only || strcmp(mode, "readWrite") == 0
               ? 0
               : gfs_cfg_misuse(cmd, "--mode: expected readOnly or readWrite");
}

int gfsi_cli_run_ufs(struct gfs_command *cmd)
{
    const Goosefs__V1__ListMountsRequest all = GOOSEFS__V1__LIST_MOUNTS_REQUEST__INIT;
    Goosefs__V1__ListMountsResponse *list gfsi_auto_answer = NULL;
    Goosefs__V1__MountRequest request = GOOSEFS__V1__MOUNT_REQUEST__INIT;
    size_t changed = 0;
    int rc = take_mode(cmd, &request);

    rc = rc != 0 ? rc : gfs_client_list_mounts(gfsi_cli_client(cmd), &all, &list, 0, &cmd->error);
    for (size_t i = 0; rc == 0 && i < list->n_mounts; i++) {
        char *uri = list->mounts[i]->ufs_uri;
        const bool named = is_of_origin(uri, cmd->operands[0]);

        gfsi_cli_hide_user(uri); /* as `report ufs` prints it */
        if (named || is_of_origin(uri, cmd->operands[0])) {
            rc = amend(cmd, list->mounts[i]->path, &request);
            changed += rc == 0 ? 1 : 0;
        }
    }
    if (changed > 0) {
        fputs(NOT_FOR_EVER, cmd->err);
    }
    /* The operand may have a password in it: not repeated. */
    return rc != 0 || changed > 0
               ? rc
               : gfs_err_set(&cmd->error, GFS_ENOENT,
                             "no mount has this origin: 'fsadmin report ufs' shows the origins");
}
