/* Paths, and what the masters say of them. */
#include "cli_priv.h"

#include <string.h>

#include <gfs/base/str.h>
#include <gfs/client/file.h>

#define PAGE 1000

static int parse_path(struct gfs_command *cmd, const char *operand, char out[GFSI_CLI_PATH_MAX])
{
    const char *path = operand;
    if (gfs_str_has_prefix(path, "gfs://")) {
        path = strchr(path + strlen("gfs://"), '/');
        path = path != NULL ? path : "/";
    }
    if (gfs_str_has_prefix(path, "file://")) {
        return gfs_cfg_misuse(cmd, "%.200s is a path of this machine", path);
    }
    if (path[0] == '\0') { /* often a variable that is not set; the root is "/" */
        return gfs_cfg_misuse(cmd, "a path is empty");
    }
    char absolute[GFSI_CLI_PATH_MAX];
    const int n = snprintf(absolute, sizeof(absolute), "%s%s", path[0] == '/' ? "" : "/", path);
    const int rc = (size_t)n >= sizeof(absolute)
                       ? GFS_ENAMETOOLONG
                       : gfs_path_normalize(absolute, out, GFSI_CLI_PATH_MAX);
    return rc < 0 ? gfs_cfg_misuse(cmd, "'%.200s...' is not a path: it is longer than %d bytes",
                                   operand, GFSI_CLI_PATH_MAX - 1)
                  : 0;
}

int gfsi_cli_path(struct gfs_command *cmd, size_t i, char out[GFSI_CLI_PATH_MAX])
{
    return parse_path(cmd, cmd->operands[i], out);
}

static int check_directory(struct gfs_command *cmd, const char *operand, const char *end)
{
    Goosefs__V1__GetStatusResponse *answer gfsi_auto_answer = NULL;
    char before[GFSI_CLI_PATH_MAX], path[GFSI_CLI_PATH_MAX];

    snprintf(before, sizeof(before), "%.*s/", (int)(end - operand), operand);

    int rc = parse_path(cmd, before, path);

    rc = rc < 0 ? rc : gfsi_cli_stat_path(cmd, path, false, &answer);
    return rc == 0 && !answer->info->directory
               ? gfs_err_set(&cmd->error, GFS_ENOTDIR,
                             "%s is no directory, so . or .. can't follow it", path)
               : rc;
}

int gfsi_cli_checked_path(struct gfs_command *cmd, size_t i, char out[GFSI_CLI_PATH_MAX])
{
    const char *operand = cmd->operands[i];
    int rc = gfsi_cli_path(cmd, i, out);

    for (const char *at = strstr(operand, "/."); rc == 0 && at != NULL; at = strstr(at + 1, "/.")) {
        const size_t len = strcspn(at + 1, "/");

        rc = len <= 2 && at[len] == '.' ? check_directory(cmd, operand, at) : 0;
    }
    return rc;
}

int gfsi_cli_path_error(struct gfs_command *cmd, int rc, const char *path)
{
    if (rc == GFS_ENOENT) {
        return gfs_err_set(&cmd->error, rc, "Path %s does not exist", path);
    }
    /* A long path would leave no room for the cause. */
    return rc < 0 && strstr(gfs_err_text(&cmd->error, rc), path) == NULL
               ? gfs_err_wrap(&cmd->error, rc, "%.200s%s", path, strlen(path) > 200 ? "..." : "")
               : rc;
}

int gfsi_cli_each_path(struct gfs_command *cmd, gfsi_cli_operand_fn parse, gfsi_cli_path_fn each,
                       void *arg)
{
    int failed = 0;

    for (size_t i = 0; i < cmd->n_operands && failed != GFS_EUNAVAIL; i++) {
        const struct gfs_err before = cmd->error;
        char path[GFSI_CLI_PATH_MAX];

        cmd->error = (struct gfs_err)GFS_ERR_INIT;
        int rc = parse(cmd, i, path);
        rc = rc < 0 ? rc : each(cmd, path, arg);
        if (rc < 0 && failed != 0) {
            const struct gfs_err now = cmd->error;

            cmd->error = before;
            gfsi_cli_print_error(cmd, failed);
            cmd->error = now;
        } else if (rc == 0) {
            cmd->error = before;
        }
        failed = rc < 0 ? rc : failed;
    }
    return failed;
}

/* `follow`: of what a symbolic link leads to. */
static int ask(struct gfs_command *cmd, const char *path, bool fresh, bool follow,
               Goosefs__V1__GetStatusResponse **out)
{
    Goosefs__V1__PathOrId target = GOOSEFS__V1__PATH_OR_ID__INIT;
    char slash[GFSI_CLI_PATH_MAX + 1];
    snprintf(slash, sizeof(slash), "%s%s", path, follow ? "/" : "");
    target.path = slash;
    Goosefs__V1__GetStatusRequest request = GOOSEFS__V1__GET_STATUS_REQUEST__INIT;
    request.target = &target;
    request.has_sync_interval = fresh;
    request.origin_error = true;
    request.caches = true;
    const int rc = gfs_client_get_status(gfsi_cli_client(cmd), &request, out, 0, &cmd->error);
    if (rc == 0 && (*out)->info == NULL) {
        return gfs_err_set(&cmd->error, GFS_EPROTO, "the master's answer is empty");
    }
    return gfsi_cli_path_error(cmd, rc, path);
}

int gfsi_cli_stat_path(struct gfs_command *cmd, const char *path, bool fresh,
                       Goosefs__V1__GetStatusResponse **out)
{
    return ask(cmd, path, fresh, false, out);
}

int gfsi_cli_stat_target(struct gfs_command *cmd, const char *path,
                         Goosefs__V1__GetStatusResponse **out)
{
    Goosefs__V1__GetStatusResponse *found gfsi_auto_answer = NULL;
    Goosefs__V1__GetStatusRequest request = GOOSEFS__V1__GET_STATUS_REQUEST__INIT;
    Goosefs__V1__PathOrId target = GOOSEFS__V1__PATH_OR_ID__INIT;
    int rc = ask(cmd, path, false, true, &found);

    /* Only an answer by id has the target's own path. */
    target.id = rc == 0 ? found->info->id : 0;
    target.inode = true;
    request.target = &target;
    rc = rc < 0 ? rc : gfs_client_get_status(gfsi_cli_client(cmd), &request, out, 0, &cmd->error);
    return rc == 0 && (*out)->info == NULL
               ? gfs_err_set(&cmd->error, GFS_EPROTO, "the master's answer is empty")
               : rc;
}

int gfsi_cli_stat(struct gfs_command *cmd, char path[GFSI_CLI_PATH_MAX], bool fresh,
                  Goosefs__V1__GetStatusResponse **out)
{
    const int rc = gfsi_cli_path(cmd, 0, path);
    return rc < 0 ? rc : gfsi_cli_stat_path(cmd, path, fresh, out);
}

int gfsi_cli_open(struct gfs_command *cmd, const char *path, const Goosefs__V1__FileInfo *info,
                  struct gfs_client_file **out, uint32_t *out_mode)
{
    Goosefs__V1__GetStatusResponse *status gfsi_auto_answer = NULL;
    Goosefs__V1__GetStatusResponse *target gfsi_auto_answer = NULL;
    int rc = 0;
    if (info == NULL || (info->ticket.len == 0 && info->link[0] == '\0')) {
        rc = gfsi_cli_stat_path(cmd, path, false, &status);
        info = rc == 0 ? status->info : info;
    }
    if (rc == 0 && info->link[0] != '\0') {
        rc = ask(cmd, path, false, true, &target);
        info = rc == 0 ? target->info : info;
    }
    if (rc < 0) {
        return rc;
    }
    if (info->directory) {
        return gfs_err_set(&cmd->error, GFS_EISDIR, "%s is a directory", path);
    }
    if (info->link[0] != '\0') {
        return gfs_err_set(&cmd->error, GFS_ENOENT, "%s leads to %.200s, which is not below it",
                           path, info->link);
    }
    if (info->special != 0) {
        return gfs_err_set(&cmd->error, GFS_EINVAL, "%s is no regular file", path);
    }
    rc = gfs_client_file_open(gfsi_cli_client(cmd), info, out, &cmd->error);
    if (rc == 0 && out_mode != NULL) {
        *out_mode = info->mode;
    }
    return rc;
}

int gfsi_cli_source_changed(struct gfs_command *cmd)
{
    return gfs_err_set(&cmd->error, GFS_ECHANGED, "the source changed while it was copied");
}

int gfsi_cli_count(struct gfs_command *cmd, const char *path, Goosefs__V1__CountResponse **out)
{
    Goosefs__V1__CountRequest request = GOOSEFS__V1__COUNT_REQUEST__INIT;
    request.path = (char *)(uintptr_t)path;
    const int rc = gfs_client_count(gfsi_cli_client(cmd), &request, out, 0, &cmd->error);
    return gfsi_cli_path_error(cmd, rc, path);
}

bool gfsi_cli_wants_fresh(const struct gfs_command *cmd)
{
    const char *value = gfs_cfg_property(cmd->cfg, "goosefs.user.file.metadata.sync.interval");
    int64_t ns;
    return value != NULL && gfs_parse_duration(value, &ns) == 0 && ns == 0;
}

/* Hands out one page; the last entry's name or path in `after`. */
static int page_out(const Goosefs__V1__ListStatusResponse *page, const char *path, bool recursive,
                    gfsi_cli_entry_fn each, void *arg, char after[GFSI_CLI_PATH_MAX])
{
    for (size_t i = 0; i < page->n_entries; i++) {
        const Goosefs__V1__FileInfo *info = page->entries[i];
        char joined[GFSI_CLI_PATH_MAX];
        const char *full = info->path;
        int rc = 0;
        if (full[0] == '\0') {
            /* A file that lists itself has the path that was asked for. */
            const bool itself = page->directory == NULL || !page->directory->directory;
            rc = itself ? gfs_str_copy(joined, sizeof(joined), path)
                        : gfs_path_join(joined, sizeof(joined), path, info->name);
            full = joined;
        }
        rc = rc < 0 ? rc : each(arg, info, full);
        rc = rc < 0 ? rc : gfs_str_copy(after, GFSI_CLI_PATH_MAX, recursive ? full : info->name);
        if (rc < 0) {
            return rc;
        }
    }
    return 0;
}

/* A symbolic link that leads nowhere lists itself, as with ls(1). For anything else `rc` stands. */
static int list_broken_link(struct gfs_command *cmd, int rc, const char *path,
                            gfsi_cli_entry_fn each, void *arg)
{
    Goosefs__V1__GetStatusResponse *status gfsi_auto_answer = NULL;
    const struct gfs_err why = cmd->error;

    if (gfsi_cli_stat_path(cmd, path, false, &status) == 0 && status->info->link[0] != '\0') {
        cmd->error = (struct gfs_err)GFS_ERR_INIT;
        return each(arg, status->info, path);
    }
    cmd->error = why;
    return gfsi_cli_path_error(cmd, rc, path);
}

int gfsi_cli_walk(struct gfs_command *cmd, const char *path, unsigned how, gfsi_cli_entry_fn each,
                  void *arg)
{
    const bool recursive = (how & GFSI_CLI_RECURSIVE) != 0;
    Goosefs__V1__PathOrId target = GOOSEFS__V1__PATH_OR_ID__INIT;
    target.path = (char *)(uintptr_t)path;
    char after[GFSI_CLI_PATH_MAX] = "";
    Goosefs__V1__ListStatusRequest request = GOOSEFS__V1__LIST_STATUS_REQUEST__INIT;
    request.target = &target;
    request.limit = PAGE;
    request.recursive = recursive;
    request.tickets = (how & GFSI_CLI_TICKETS) != 0;
    request.persistence = (how & GFSI_CLI_PERSISTENCE) != 0;
    request.only_written = (how & GFSI_CLI_WRITTEN) != 0;
    request.has_sync_interval = (how & GFSI_CLI_FRESH) != 0 || gfsi_cli_wants_fresh(cmd);
    request.after = after;

    for (bool more = true; more;) {
        Goosefs__V1__ListStatusResponse *page gfsi_auto_answer = NULL;
        int rc = gfs_client_list_status(gfsi_cli_client(cmd), &request, &page, 0, &cmd->error);
        if (rc < 0) {
            return (rc == GFS_ENOENT || rc == GFS_ENOTDIR) && after[0] == '\0'
                       ? list_broken_link(cmd, rc, path, each, arg)
                       : gfsi_cli_path_error(cmd, rc, path);
        }
        rc = page_out(page, path, recursive, each, arg, after);
        if (rc < 0) {
            return rc;
        }
        more = page->more && page->n_entries > 0;
        /* One listing is of one time: the later pages need not be looked at again. */
        request.has_sync_interval = false;
    }
    return 0;
}
