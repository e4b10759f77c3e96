/* Properties: the file they are read from, and the commands that tell what is configured. */
#include "cli_priv.h"

#include <string.h>
#include <unistd.h>

#include <gfs/base/props.h>
#include <gfs/base/str.h>
#include <gfs/base/version.h>

int gfsi_cli_load_properties(struct gfs_cfg *cfg, const char *(*getenv_fn)(const char *name),
                             char file_name[GFSI_CLI_PATH_MAX], struct gfs_err *err)
{
    static const struct {
        const char *variable, *below;
    } places[] = {
        {"GOOSEFS_CONFIG_FILE", ""},
        {"GOOSEFS_CONF_DIR", "/goosefs-site.properties"},
        {"GOOSEFS_HOME", "/conf/goosefs-site.properties"},
        {"HOME", "/.goosefs/goosefs-site.properties"},
        {NULL, "/etc/goosefs/goosefs-site.properties"},
    };
    for (size_t i = 0; i < sizeof places / sizeof places[0] && !gfs_cfg_is_set(cfg, "properties");
         i++) {
        const char *dir = places[i].variable != NULL ? getenv_fn(places[i].variable) : "";
        if (dir == NULL || (dir[0] == '\0' && places[i].variable != NULL)) {
            continue;
        }
        const int n = snprintf(file_name, GFSI_CLI_PATH_MAX, "%s%s", dir, places[i].below);
        if (n >= GFSI_CLI_PATH_MAX) {
            return gfs_err_set(err, GFS_ENAMETOOLONG, "%s is too long", places[i].variable);
        }
        if (access(file_name, F_OK) == 0) {
            return gfs_cfg_load_file(cfg, file_name, err);
        }
    }
    gfs_str_copy(file_name, GFSI_CLI_PATH_MAX, gfs_cfg_str(cfg, "properties"));
    return 0;
}

int64_t gfsi_cli_patience_ns(const struct gfs_command *cmd)
{
    int64_t ns = 0; /* stays so when the text is no duration */
    gfs_parse_duration(gfs_cfg_property(cmd->cfg, "goosefs.user.rpc.retry.max.duration"), &ns);
    return ns;
}

static void print_property(struct gfs_command *cmd, const char *key)
{
    fprintf(cmd->out, "%s=%s\n", GFS_LINE(key), GFS_LINE(gfs_cfg_property(cmd->cfg, key)));
}

int gfsi_cli_run_get_conf(struct gfs_command *cmd)
{
    if (cmd->n_operands > 0) {
        const char *value = gfs_cfg_property(cmd->cfg, cmd->operands[0]);
        const int rc = gfs_cfg_check_references(cmd->cfg, cmd->operands[0], &cmd->error);
        if (rc == 0) {
            FILE *raw = gfsi_cli_raw_out(cmd); /* scripts get the value as it is */

            fprintf(gfsi_cli_is_terminal(raw) ? cmd->out : raw, "%s\n", value != NULL ? value : "");
        }
        return rc;
    }
    const struct gfs_props *file = gfs_cfg_file(cmd->cfg);
    for (size_t i = 0; i < gfs_props_count(file); i++) {
        const char *key, *value;
        gfs_props_at(file, i, &key, &value);
        print_property(cmd, key);
    }
    for (size_t i = 0; i < gfsi_cli_n_options; i++) {
        const char *key = gfsi_cli_options[i].property;
        if (key != NULL && gfs_props_get(file, key) == NULL) {
            print_property(cmd, key);
        }
    }
    return 0;
}

int gfsi_cli_run_version(struct gfs_command *cmd)
{
    fprintf(cmd->out, "%s\n", gfs_version());
    return 0;
}

int gfsi_cli_run_help(struct gfs_command *cmd)
{
    if (!gfs_cfg_print_help(cmd->cfg, cmd->verb->group, cmd->operands[0])) {
        return gfs_cfg_misuse(cmd, "there is no command '%.64s'", cmd->operands[0]);
    }
    return 0;
}

int gfsi_cli_run_completion(struct gfs_command *cmd)
{
    return gfs_cfg_print_completion(cmd->cfg, cmd->operands[0])
               ? 0
               : gfs_cfg_misuse(cmd, "there is completion for bash, zsh and fish");
}
