/* mv, and where a move or copy goes. */
#include "cli_priv.h"

#include <string.h>

#include <gfs/base/str.h>

/* 0 with *out NULL: the path is missing, or a link that leads nowhere. */
static int stat_if_there(struct gfs_command *cmd, const char *path, bool follow,
                         Goosefs__V1__GetStatusResponse **out)
{
    const int rc =
        follow ? gfsi_cli_stat_target(cmd, path, out) : gfsi_cli_stat_path(cmd, path, false, out);

    return rc == GFS_ENOENT ? 0 : rc;
}

static int append_name(struct gfs_command *cmd, const char *from, char to[GFSI_CLI_PATH_MAX])
{
    const size_t len = strcmp(to, "/") == 0 ? 0 : strlen(to);
    const char *name = strrchr(from, '/');

    return gfs_str_copy(to + len, GFSI_CLI_PATH_MAX - len, name) < 0
               ? gfs_err_set(&cmd->error, GFS_ENAMETOOLONG, "%s%s is too long", to, name)
               : 0;
}

int gfsi_cli_find_target(struct gfs_command *cmd, const char *from, char to[GFSI_CLI_PATH_MAX])
{
    Goosefs__V1__GetStatusResponse *answer gfsi_auto_answer = NULL;
    const int rc = stat_if_there(cmd, to, false, &answer);

    return rc == 0 && answer != NULL && answer->info->directory ? append_name(cmd, from, to) : rc;
}

/* The masters follow no absolute link: they do not know where the namespace is mounted. *out_directory: `link` is now the
 * directory that it has led to. */
static int follow_to_directory(struct gfs_command *cmd, char link[GFSI_CLI_PATH_MAX],
                               bool *out_directory)
{
    Goosefs__V1__GetStatusResponse *target gfsi_auto_answer = NULL;
    const int rc = stat_if_there(cmd, link, true, &target);

    if (rc < 0 || target == NULL) {
        return rc;
    }
    if (target->info->link[0] == '/') {
        return gfs_err_set(&cmd->error, GFS_EINVAL,
                           "%s leads to %.200s, which can't be followed here: name the directory, "
                           "or remove the link first",
                           link, target->info->link);
    }
    *out_directory = target->info->directory;
    return *out_directory ? gfs_str_copy(link, GFSI_CLI_PATH_MAX, target->info->path) : 0;
}

/* A link may replace a file only if it is known to lead elsewhere. One that passes an absolute link seems to lead nowhere. */
static int check_not_own_target(struct gfs_command *cmd, const char *link, const char *to,
                                uint64_t replaced)
{
    Goosefs__V1__GetStatusResponse *target gfsi_auto_answer = NULL;
    const int rc = stat_if_there(cmd, link, true, &target);

    if (rc < 0 ||
        (target != NULL && target->info->link[0] == '\0' && target->info->id != replaced)) {
        return rc;
    }
    return gfs_err_set(&cmd->error, GFS_EINVAL, "%s may lead to %s, and would replace it", link,
                       to);
}

/* A rename replaces a file. So a target that was meant as a directory must never become the name. */
static int find_move_target(struct gfs_command *cmd, const char *from, char to[GFSI_CLI_PATH_MAX])
{
    Goosefs__V1__GetStatusResponse *source gfsi_auto_answer = NULL;
    Goosefs__V1__GetStatusResponse *named gfsi_auto_answer = NULL;
    Goosefs__V1__GetStatusResponse *within gfsi_auto_answer = NULL;
    const bool wants_directory = gfs_str_has_suffix(cmd->operands[1], "/");
    int rc = gfsi_cli_stat_path(cmd, from, false, &source);

    rc = rc < 0 ? rc : stat_if_there(cmd, to, false, &named);
    if (rc < 0) {
        return rc;
    }

    const bool is_link = source->info->link[0] != '\0';
    bool into = named != NULL && named->info->directory;

    /* A link is replaced by another link, as when "latest" is switched. */
    if (named != NULL && named->info->link[0] != '\0' && (!is_link || wants_directory)) {
        rc = follow_to_directory(cmd, to, &into);
    }
    if (rc == 0 && wants_directory && !source->info->directory && !into) {
        return gfs_err_set(&cmd->error, GFS_ENOTDIR, "%s is not a directory", to);
    }
    if (rc == 0 && into) {
        rc = append_name(cmd, from, to);
        rc = rc < 0 ? rc : stat_if_there(cmd, to, false, &within);
    }

    const Goosefs__V1__GetStatusResponse *replaced = into ? within : named;

    if (rc < 0 || replaced == NULL || replaced->info->directory || strcmp(from, to) == 0) {
        return rc;
    }
    if (replaced->info->id == source->info->id) { /* a rename would leave both names */
        return gfs_err_set(&cmd->error, GFS_EINVAL, "%s and %s are the same file", from, to);
    }
    return is_link && replaced->info->link[0] == '\0'
               ? check_not_own_target(cmd, from, to, replaced->info->id)
               : 0;
}

int gfsi_cli_run_mv(struct gfs_command *cmd)
{
    Goosefs__V1__RenameRequest request = GOOSEFS__V1__RENAME_REQUEST__INIT;
    Goosefs__V1__RenameResponse *answer gfsi_auto_answer = NULL;
    char paths[2][GFSI_CLI_PATH_MAX];
    char dirs[2][GFSI_CLI_PATH_MAX];
    const char *names[2] = {NULL, NULL};
    uint64_t ids[2] = {0, 0};
    struct gfsi_cli_operation operation;
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < 2; i++) {
        rc = gfsi_cli_checked_path(cmd, i, paths[i]);
    }
    rc = rc < 0 ? rc : find_move_target(cmd, paths[0], paths[1]);
    if (rc == 0 && strcmp(paths[0], paths[1]) != 0 && gfs_path_is_within(paths[1], paths[0])) {
        return gfs_err_set(&cmd->error, GFS_EINVAL, "%s can't be moved into itself", paths[0]);
    }
    for (size_t i = 0; rc == 0 && i < 2; i++) {
        gfs_str_copy(dirs[i], GFSI_CLI_PATH_MAX, paths[i]);
        rc = gfsi_cli_split(cmd, dirs[i], &names[i]);
        rc = rc < 0 ? rc : gfsi_cli_find_directory(cmd, dirs[i], &ids[i]);
    }
    if (rc == 0) {
        request.parent_id = ids[0];
        request.name = (char *)(uintptr_t)names[0];
        request.to_parent_id = ids[1];
        request.to_name = (char *)(uintptr_t)names[1];
        request.operation_id = gfsi_cli_new_operation(&operation);
        rc = gfs_client_rename(gfsi_cli_client(cmd), &request, &answer, 0, &cmd->error);
        rc = rc == GFS_ENOTEMPTY || rc == GFS_EISDIR || rc == GFS_ENOTDIR
                 ? gfs_err_wrap(&cmd->error, rc, "%.200s can't become %.200s", paths[0], paths[1])
                 : gfsi_cli_path_error(cmd, rc, paths[0]);
    }
    if (rc == 0) {
        fprintf(cmd->out, "Renamed %s to %s\n", paths[0], paths[1]);
    }
    return rc;
}
