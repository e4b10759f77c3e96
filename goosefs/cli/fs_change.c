/* Commands that change names and their attributes. */
#include "cli_priv.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <gfs/base/str.h>

ProtobufCBinaryData gfsi_cli_new_operation(struct gfsi_cli_operation *operation)
{
    gfs_client_operation_id(operation->id);
    return (ProtobufCBinaryData){.len = sizeof(operation->id), .data = operation->id};
}

int gfsi_cli_split(struct gfs_command *cmd, char path[GFSI_CLI_PATH_MAX], const char **name)
{
    char *slash = strrchr(path, '/');

    if (slash[1] == '\0') {
        return gfs_err_set(&cmd->error, GFS_EINVAL, "/ can't be changed");
    }
    *name = slash + 1;
    *slash = '\0';
    return 0;
}

int gfsi_cli_find_directory(struct gfs_command *cmd, const char *path, uint64_t *out)
{
    Goosefs__V1__GetStatusResponse *answer gfsi_auto_answer = NULL;
    const char *dir = path[0] != '\0' ? path : "/";
    const int rc = gfsi_cli_stat_path(cmd, dir, false, &answer);

    if (rc < 0) {
        return rc;
    }
    *out = answer->info->id;
    return 0;
}

/* ---- mkdir, touch --------------------------------------------------------------------------- */

int gfsi_cli_create(struct gfs_command *cmd, Goosefs__V1__CreateRequest *request,
                    Goosefs__V1__CreateResponse **out)
{
    struct gfsi_cli_operation operation;

    request->exclusive = true;
    request->uid = getuid();
    request->gid = getgid();
    request->operation_id = gfsi_cli_new_operation(&operation);

    const int rc = gfs_client_create(gfsi_cli_client(cmd), request, out, 0, &cmd->error);

    return rc == 0 && (*out)->info == NULL
               ? gfs_err_set(&cmd->error, GFS_EPROTO, "the master's answer is empty")
               : rc;
}

static int create(struct gfs_command *cmd, uint64_t parent, const char *name, bool directory,
                  uint64_t *out)
{
    Goosefs__V1__CreateRequest request = GOOSEFS__V1__CREATE_REQUEST__INIT;
    Goosefs__V1__CreateResponse *answer gfsi_auto_answer = NULL;

    request.parent_id = parent;
    request.name = (char *)(uintptr_t)name;
    request.directory = directory;
    request.mode = directory ? 0755 : 0644;

    const int rc = gfsi_cli_create(cmd, &request, &answer);

    if (rc == 0) {
        *out = answer->info->id;
    }
    return rc;
}

int gfsi_cli_make_directory(struct gfs_command *cmd, const char *path)
{
    char at[GFSI_CLI_PATH_MAX];
    uint64_t parent = 0;
    bool made = false;
    size_t len = 0;
    int rc = gfsi_cli_find_directory(cmd, "", &parent);

    gfs_str_copy(at, sizeof(at), path);
    while (rc == 0 && path[len] != '\0') {
        Goosefs__V1__GetStatusResponse *answer gfsi_auto_answer = NULL;
        const size_t begin = len + 1;

        len = begin + strcspn(path + begin, "/");
        at[len] = '\0';
        rc = made ? GFS_ENOENT : gfsi_cli_stat_path(cmd, at, false, &answer);
        if (rc == GFS_ENOENT) {
            rc = gfsi_cli_path_error(cmd, create(cmd, parent, at + begin, true, &parent), at);
            made = rc == 0;
        } else if (rc == 0 && !answer->info->directory) {
            rc = gfs_err_set(&cmd->error, GFS_ENOTDIR, "%s is a file", at);
        } else if (rc == 0) {
            parent = answer->info->id;
        }
        at[len] = path[len];
    }
    return rc != 0 || made ? rc : gfs_err_set(&cmd->error, GFS_EEXIST, "%s already exists", path);
}

static int mkdir_path(struct gfs_command *cmd, const char *path, void *arg)
{
    const int rc = gfsi_cli_make_directory(cmd, path);

    (void)arg;
    if (rc == 0) {
        fprintf(cmd->out, "Successfully created directory %s\n", path);
    }
    return rc;
}

int gfsi_cli_run_mkdir(struct gfs_command *cmd)
{
    return gfsi_cli_each_path(cmd, gfsi_cli_path, mkdir_path, NULL);
}

/* As touch(1): what exists gets a new date. */
static int set_date(struct gfs_command *cmd, const char *path)
{
    Goosefs__V1__SetAttributesRequest request = GOOSEFS__V1__SET_ATTRIBUTES_REQUEST__INIT;
    Goosefs__V1__SetAttributesResponse *changed gfsi_auto_answer = NULL;
    Goosefs__V1__GetStatusResponse *answer gfsi_auto_answer = NULL;
    struct gfsi_cli_operation operation;
    const int rc = gfsi_cli_stat_path(cmd, path, false, &answer);

    if (rc < 0) {
        return rc;
    }
    request.id = answer->info->id;
    request.set_mtime = true;
    request.operation_id = gfsi_cli_new_operation(&operation);
    return gfs_client_set_attributes(gfsi_cli_client(cmd), &request, &changed, 0, &cmd->error);
}

int gfsi_cli_run_touch(struct gfs_command *cmd)
{
    char path[GFSI_CLI_PATH_MAX];
    char dir[GFSI_CLI_PATH_MAX];
    const char *name = NULL;
    uint64_t id = 0;
    int rc = gfsi_cli_path(cmd, 0, path);

    gfs_str_copy(dir, sizeof(dir), rc == 0 ? path : "/");
    rc = rc < 0 ? rc : gfsi_cli_split(cmd, dir, &name);
    rc = rc < 0 ? rc : gfsi_cli_find_directory(cmd, dir, &id);
    if (rc < 0) {
        return rc;
    }
    rc = create(cmd, id, name, false, &id);
    if (rc == 0) {
        fprintf(cmd->out, "%s has been created\n", path);
    } else if (rc == GFS_EEXIST) {
        rc = set_date(cmd, path);
        if (rc == 0) {
            fprintf(cmd->out, "%s exists and has the present date now\n", path);
        }
    }
    return gfsi_cli_path_error(cmd, rc, path);
}

/* ---- rm ------------------------------------------------------------------------------------- */

int gfsi_cli_remove(struct gfs_command *cmd, uint64_t parent, const char *name, bool directory)
{
    Goosefs__V1__RemoveRequest request = GOOSEFS__V1__REMOVE_REQUEST__INIT;
    Goosefs__V1__RemoveResponse *answer gfsi_auto_answer = NULL;
    struct gfsi_cli_operation operation;

    request.parent_id = parent;
    request.name = (char *)(uintptr_t)name;
    request.directory = directory;
    request.operation_id = gfsi_cli_new_operation(&operation);
    return gfs_client_remove(gfsi_cli_client(cmd), &request, &answer, 0, &cmd->error);
}

/* Removes what the first page of a directory shows, and goes into the first directory that has something.
 * *below is that one, or NULL. *empty: nothing was there. */
static int remove_page(struct gfs_command *cmd, uint64_t dir, uint64_t *below, bool *empty)
{
    Goosefs__V1__ListStatusRequest request = GOOSEFS__V1__LIST_STATUS_REQUEST__INIT;
    Goosefs__V1__PathOrId target = GOOSEFS__V1__PATH_OR_ID__INIT;
    Goosefs__V1__ListStatusResponse *page gfsi_auto_answer = NULL;

    target.id = dir;
    request.target = &target;

    int rc = gfs_client_list_status(gfsi_cli_client(cmd), &request, &page, 0, &cmd->error);

    *below = 0;
    *empty = rc == 0 && page->n_entries == 0;
    for (size_t i = 0; rc == 0 && i < page->n_entries && *below == 0; i++) {
        const Goosefs__V1__FileInfo *info = page->entries[i];

        rc = gfsi_cli_remove(cmd, dir, info->name, info->directory);
        if (rc == GFS_ENOTEMPTY) {
            *below = info->id;
            rc = 0;
        }
    }
    return rc;
}

/* Each turn removes something or goes deeper, and begins again at the top when a directory is empty: no list
 * of what is above has to be kept. */
static int empty_directory(struct gfs_command *cmd, uint64_t top)
{
    uint64_t at = top;

    for (;;) {
        uint64_t below = 0;
        bool empty = false;
        const int rc = remove_page(cmd, at, &below, &empty);

        if (rc < 0 || (empty && at == top)) {
            return rc;
        }
        if (below != 0) {
            at = below;
        } else if (empty) {
            at = top;
        }
    }
}

static int remove_path(struct gfs_command *cmd, const char *path, bool recursive)
{
    Goosefs__V1__GetStatusResponse *answer gfsi_auto_answer = NULL;
    char dir[GFSI_CLI_PATH_MAX];
    const char *name = NULL;
    uint64_t parent = 0;

    gfs_str_copy(dir, sizeof(dir), path);

    int rc = gfsi_cli_split(cmd, dir, &name);

    rc = rc < 0 ? rc : gfsi_cli_stat_path(cmd, path, false, &answer);
    if (rc == 0 && answer->info->directory && !recursive) {
        return gfs_err_set(&cmd->error, GFS_EISDIR,
                           "%s is a directory: -R removes it with all below", path);
    }
    rc = rc < 0 ? rc : gfsi_cli_find_directory(cmd, dir, &parent);
    rc = rc < 0 || !answer->info->directory ? rc : empty_directory(cmd, answer->info->id);
    if (rc == 0 && answer->info->mount_point) {
        return gfs_err_set(&cmd->error, GFS_EPRECONDITION,
                           "%s is empty now, and stays: it is a mount point", path);
    }
    rc = rc < 0 ? rc : gfsi_cli_remove(cmd, parent, name, answer->info->directory);
    return gfsi_cli_path_error(cmd, rc, path);
}

static int rm_path(struct gfs_command *cmd, const char *path, void *arg)
{
    const int rc =
        remove_path(cmd, path, gfs_cfg_bool(cmd->cfg, "-R") || gfs_cfg_bool(cmd->cfg, "-r"));

    (void)arg;
    if (rc == 0) {
        fprintf(cmd->out, "%s has been removed\n", path);
    }
    return rc;
}

static bool ends_with_dots(const char *path)
{
    size_t end = strlen(path);

    while (end > 0 && path[end - 1] == '/') {
        end--;
    }

    size_t start = end;

    while (start > 0 && path[start - 1] == '.') {
        start--;
    }
    return start < end && end - start <= 2 && (start == 0 || path[start - 1] == '/');
}

int gfsi_cli_run_rm(struct gfs_command *cmd)
{
    for (size_t i = 0; i < cmd->n_operands; i++) {
        if (ends_with_dots(cmd->operands[i])) { /* as rm(1) */
            return gfs_cfg_misuse(cmd, "%.200s ends with . or ..: name the directory itself",
                                  cmd->operands[i]);
        }
    }
    return gfsi_cli_each_path(cmd, gfsi_cli_checked_path, rm_path, NULL);
}

/* ---- chmod, chown --------------------------------------------------------------------------- */

struct attributes {
    struct gfs_command *cmd;
    Goosefs__V1__SetAttributesRequest request; /* but for the id */
};

static int set_attributes(void *arg, const Goosefs__V1__FileInfo *info, const char *path)
{
    struct attributes *a = arg;
    Goosefs__V1__SetAttributesResponse *answer gfsi_auto_answer = NULL;
    struct gfsi_cli_operation operation;

    a->request.id = info->id;
    a->request.operation_id = gfsi_cli_new_operation(&operation);
    return gfsi_cli_path_error(
        a->cmd,
        gfs_client_set_attributes(gfsi_cli_client(a->cmd), &a->request, &answer, 0, &a->cmd->error),
        path);
}

/* A program may remove or replace a file during the walk. */
static int set_if_there(void *arg, const Goosefs__V1__FileInfo *info, const char *path)
{
    struct attributes *a = arg;
    const int rc = set_attributes(a, info, path);

    if (rc == GFS_ESTALE || rc == GFS_ENOENT) {
        a->cmd->error = (struct gfs_err)GFS_ERR_INIT;
        return 0;
    }
    return rc;
}

/* The second operand, and with -R all that is below it. */
static int set_on_path(struct attributes *a, char path[GFSI_CLI_PATH_MAX])
{
    Goosefs__V1__GetStatusResponse *answer gfsi_auto_answer = NULL;
    struct gfs_command *cmd = a->cmd;

    int rc = gfsi_cli_path(cmd, 1, path);

    rc = rc < 0 ? rc : gfsi_cli_stat_path(cmd, path, false, &answer);
    rc = rc < 0 ? rc : set_attributes(a, answer->info, path);
    return rc == 0 && answer->info->directory && gfs_cfg_bool(cmd->cfg, "-R")
               ? gfsi_cli_walk(cmd, path, GFSI_CLI_RECURSIVE, set_if_there, a)
               : rc;
}

int gfsi_cli_run_chmod(struct gfs_command *cmd)
{
    struct attributes a = {.cmd = cmd, .request = GOOSEFS__V1__SET_ATTRIBUTES_REQUEST__INIT};
    const char *text = cmd->operands[0];
    char path[GFSI_CLI_PATH_MAX];
    char *end = NULL;
    const unsigned long mode = strtoul(text, &end, 8);

    if (text[0] < '0' || text[0] > '7' || *end != '\0' || mode > 07777) {
        return gfs_cfg_misuse(cmd, "'%s' is no mode: it is an octal number, 755 for example", text);
    }
    a.request.set_mode = true;
    a.request.mode = (uint32_t)mode;

    const int rc = set_on_path(&a, path);

    if (rc == 0) {
        fprintf(cmd->out, "Changed permission of %s to %lo\n", path, mode);
    }
    return rc;
}

static int take_number(struct gfs_command *cmd, const char *text, size_t len, uint32_t *out)
{
    char number[16];
    uint64_t value = 0;

    if (len == 0 || len >= sizeof(number)) {
        return gfs_cfg_misuse(cmd, "'%s' is no owner: 1000, 1000:1000 or :1000", cmd->operands[0]);
    }
    memcpy(number, text, len);
    number[len] = '\0';
    if (gfs_parse_u64(number, UINT32_MAX - 1, &value) < 0) {
        return gfs_cfg_misuse(
            cmd,
            "'%s': names of users mean something on one machine only, so owners are "
            "numbers: 1000 or 1000:1000",
            cmd->operands[0]);
    }
    *out = (uint32_t)value;
    return 0;
}

int gfsi_cli_run_chown(struct gfs_command *cmd)
{
    struct attributes a = {.cmd = cmd, .request = GOOSEFS__V1__SET_ATTRIBUTES_REQUEST__INIT};
    const char *owner = cmd->operands[0];
    const char *colon = strchr(owner, ':');
    char path[GFSI_CLI_PATH_MAX];
    int rc = 0;

    a.request.set_uid = colon != owner; /* ":7": the group only */
    if (a.request.set_uid) {
        rc = take_number(cmd, owner, strcspn(owner, ":"), &a.request.uid);
    }
    if (rc == 0 && colon != NULL) {
        a.request.set_gid = true;
        rc = take_number(cmd, colon + 1, strlen(colon + 1), &a.request.gid);
    }
    rc = rc < 0 ? rc : set_on_path(&a, path);
    if (rc == 0) {
        fprintf(cmd->out, "Changed owner of %s to %s\n", path, owner);
    }
    return rc;
}

int gfsi_cli_run_chgrp(struct gfs_command *cmd)
{
    struct attributes a = {.cmd = cmd, .request = GOOSEFS__V1__SET_ATTRIBUTES_REQUEST__INIT};
    const char *group = cmd->operands[0];
    char path[GFSI_CLI_PATH_MAX];

    a.request.set_gid = true;

    int rc = take_number(cmd, group, strlen(group), &a.request.gid);

    rc = rc < 0 ? rc : set_on_path(&a, path);
    if (rc == 0) {
        fprintf(cmd->out, "Changed group of %s to %s\n", path, group);
    }
    return rc;
}
