/* up, ps, logs, down: the command line of <gfs/up/up.h>. */
#include "cli_priv.h"

#include <string.h>

#include <gfs/base/arena.h>
#include <gfs/base/auto.h>
#include <gfs/cli/cli.h>
#include <gfs/up/up.h>

#define FILES_MAX   16
#define OPTIONS_MAX 32
#define ARENA_MAX   ((size_t)1024 * 1024)

/* Every user can read a command line, and that of `up` is there as long as the data set: the password
 * is taken out of it. Returns the whole. */
static char *take_origin(const char *operand)
{
    char *origin = strdup(operand);

    gfsi_cli_hide_user((char *)(uintptr_t)operand);
    return origin;
}

/* The same for the values of a flag that may be repeated. */
static int take_pairs(const struct gfs_command *cmd, const char *flag,
                      const char *pairs[OPTIONS_MAX], size_t *n, struct gfs_arena *arena)
{
    const char *given = NULL;

    while ((given = gfs_cfg_repeated(cmd->cfg, flag, *n)) != NULL) {
        char *value = strchr(given, '=');
        char *copy = gfs_arena_strdup(arena, given);

        if (copy == NULL) {
            return GFS_ENOMEM;
        }
        if (value != NULL) {
            memset(value + 1, '*', strlen(value + 1));
        }
        pairs[(*n)++] = copy;
    }
    return 0;
}

int gfsi_cli_run_up(struct gfs_command *cmd)
{
    struct gfs_arena arena gfs_auto_arena = GFS_ARENA_INIT(ARENA_MAX);
    const char *options[OPTIONS_MAX];
    const char *properties[OPTIONS_MAX];
    const char *files[FILES_MAX];
    const char *mount = gfs_cfg_str(cmd->cfg, "mount");
    struct gfs_up_opts opts = {
        .state_dir = gfs_cfg_str(cmd->cfg, "state-dir"),
        .files = files,
        .options = options,
        .properties = properties,
        .mount = mount[0] != '\0' ? mount : NULL,
        .writable = gfs_cfg_bool(cmd->cfg, "writable"),
        .workers = (int)gfs_cfg_int(cmd->cfg, "workers"),
        .allow_other = gfs_cfg_bool(cmd->cfg, "allow-other"),
        .detach = gfs_cfg_bool(cmd->cfg, "detach"),
        .log_level =
            gfs_cfg_is_set(cmd->cfg, "log-level") ? gfs_cfg_str(cmd->cfg, "log-level") : NULL,
        .out = cmd->out,
        .err = cmd->err,
        .screen = gfsi_cli_raw_out(cmd),
    };
    const char *file = NULL;
    char *origin gfs_auto_free = NULL;

    if (gfs_cfg_repeated(cmd->cfg, "filename", FILES_MAX) != NULL ||
        gfs_cfg_repeated(cmd->cfg, "option", OPTIONS_MAX) != NULL ||
        gfs_cfg_repeated(cmd->cfg, "property", OPTIONS_MAX) != NULL) {
        return gfs_cfg_misuse(cmd,
                              "give -f at most %d times, and --option and --property %d times each",
                              FILES_MAX, OPTIONS_MAX);
    }
    while ((file = gfs_cfg_repeated(cmd->cfg, "filename", opts.n_files)) != NULL) {
        files[opts.n_files++] = file;
    }
    if (cmd->n_operands == 2 && opts.n_files == 0 && opts.mount == NULL) {
        origin = take_origin(cmd->operands[0]);
        if (origin == NULL || take_pairs(cmd, "option", options, &opts.n_options, &arena) < 0 ||
            take_pairs(cmd, "property", properties, &opts.n_properties, &arena) < 0) {
            return gfs_err_set(&cmd->error, GFS_ENOMEM, "out of memory");
        }

        opts.origin = origin;
        opts.mount = cmd->operands[1];
    } else if (cmd->n_operands != 0 || opts.n_files == 0 || gfs_cfg_is_set(cmd->cfg, "option") ||
               gfs_cfg_is_set(cmd->cfg, "property")) {
        fprintf(cmd->err, "goosefs: up: give either ORIGIN and DIR, or manifests with -f FILE and "
                          "--mount DIR (see goosefs up --help)\n");
        return GFS_CLI_USAGE;
    } else if (opts.writable || gfs_cfg_is_set(cmd->cfg, "workers")) {
        fprintf(cmd->err, "goosefs: up: warning: --writable and --workers have no effect with -f: "
                          "set accessModes and replicas in the manifests\n");
    }

    return gfs_up_run(&opts, &cmd->error);
}

int gfsi_cli_run_ps(struct gfs_command *cmd)
{
    return gfs_up_ps(gfs_cfg_str(cmd->cfg, "state-dir"), gfsi_cli_json(cmd), cmd->out, &cmd->error);
}

int gfsi_cli_run_logs(struct gfs_command *cmd)
{
    return gfs_up_logs(gfs_cfg_str(cmd->cfg, "state-dir"), cmd->operands[0],
                       gfs_cfg_bool(cmd->cfg, "follow"), &cmd->error);
}

int gfsi_cli_run_down(struct gfs_command *cmd)
{
    const bool discard = gfs_cfg_bool(cmd->cfg, "discard-unsaved");
    const enum gfs_up_volumes volumes = !gfs_cfg_bool(cmd->cfg, "volumes") ? GFS_UP_KEEP
                                        : discard                          ? GFS_UP_REMOVE
                                                                           : GFS_UP_REMOVE_SAVED;

    if (discard && volumes == GFS_UP_KEEP) {
        fprintf(cmd->err, "goosefs: down: --discard-unsaved needs --volumes\n");
        return GFS_CLI_USAGE;
    }

    return gfs_up_down(gfs_cfg_str(cmd->cfg, "state-dir"), cmd->operands[0], volumes, cmd->out,
                       &cmd->error);
}
