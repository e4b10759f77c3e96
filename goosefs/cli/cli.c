/* From the command line to a function of the table, from its error to an exit code. */
#include "cli_priv.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/str.h>
#include <gfs/cli/cli.h>

struct app {
    int argc;
    char *const *argv;
    const char *(*getenv_fn)(const char *name);
    char file_name[GFSI_CLI_PATH_MAX]; /* where the properties come from */
    struct gfs_client *client;
    FILE *raw_out, *raw_err;
};

FILE *gfsi_cli_raw_out(const struct gfs_command *cmd)
{
    return ((const struct app *)cmd->app)->raw_out;
}

FILE *gfsi_cli_raw_err(const struct gfs_command *cmd)
{
    return ((const struct app *)cmd->app)->raw_err;
}

struct gfs_client *gfsi_cli_client(const struct gfs_command *cmd)
{
    return ((const struct app *)cmd->app)->client;
}

static const char *get_property(void *cfg, const char *key)
{
    return gfs_cfg_property(cfg, key);
}

/* NFS reports a full disk only when a descriptor is closed. */
static bool fails_at_close(FILE *out)
{
    const int fd = fileno(out) >= 0 ? fcntl(fileno(out), F_DUPFD_CLOEXEC, 0) : -1;

    return fd >= 0 && close(fd) != 0;
}

static int run(struct gfs_command *cmd, struct gfs_cfg *cfg, struct app *app)
{
    const char *group = cmd->verb->group;
    int rc = 0;
    if (group != NULL && gfs_str_has_prefix(group, "fs")) {
        rc = gfs_client_new_from_props(get_property, cfg, GFS_RPC_ADMIN, NULL, &app->client,
                                       &cmd->error);
        if (rc == 0) {
            gfs_client_want_certificates(app->client);
        }
    }
    if (rc == 0) {
        rc = cmd->verb->run(cmd);
    }
    /* Output that did not reach its file is a failure too. */
    if ((fflush(cmd->out) != 0 || ferror(cmd->out) || fflush(app->raw_out) != 0 ||
         fails_at_close(app->raw_out)) &&
        rc == 0) {
        rc = gfs_err_set(&cmd->error, GFS_EIO, "cannot write the output");
    }
    return rc;
}

/* The addresses belong to every message about masters that do not answer. */
void gfsi_cli_print_error(const struct gfs_command *cmd, int rc)
{
    const struct app *app = cmd->app;
    const char *group = cmd->verb->group;
    fprintf(cmd->err, "goosefs: %s%s%s: ", group != NULL ? group : "", group != NULL ? " " : "",
            cmd->verb->name);
    fputs(gfs_err_text(&cmd->error, rc), cmd->err);
    if (app->client != NULL && gfs_err_retryable(rc)) {
        fprintf(cmd->err, " (masters:");
        for (size_t i = 0; i < gfs_client_n_masters(app->client); i++) {
            fprintf(cmd->err, " %s", gfs_client_master(app->client, i));
        }
        fprintf(cmd->err, "%s%s)", app->file_name[0] != '\0' ? ", from " : "", app->file_name);
    }
    fputc('\n', cmd->err);
}

static int parse_and_run(struct app *app, FILE *out, FILE *err)
{
    const struct gfs_cfg_program program = {
        .name = "goosefs",
        .summary = "Files, masters and mounts of GooseFS, from a shell",
        .options = gfsi_cli_options,
        .n_options = gfsi_cli_n_options,
        .verbs = gfsi_cli_verbs,
        .n_verbs = gfsi_cli_n_verbs,
        .epilog = "Properties are read from $GOOSEFS_CONFIG_FILE, "
                  "$GOOSEFS_CONF_DIR/goosefs-site.properties,\n$GOOSEFS_HOME/conf, ~/.goosefs or "
                  "/etc/goosefs, the first there is. The environment\nand -D override them.\n\n"
                  "The host in gfs://HOST/PATH is ignored: the properties name the masters.\n\n"
                  "Exit codes: 0 done, 1 failed, 2 wrong usage.",
        .define_first = true,
        .out = out,
        .err = err,
        .getenv_fn = app->getenv_fn,
    };
    struct gfs_err usage = GFS_ERR_INIT;
    struct gfs_cfg *cfg = NULL;
    int rc = gfs_cfg_parse(&program, app->argc, app->argv, &cfg, &usage);
    if (rc < 0) {
        const char *instead = gfsi_cli_instead(app->argc, app->argv);

        fprintf(err, "goosefs: %s%s\n", instead != NULL ? "there is no such command here: " : "",
                instead != NULL ? instead : gfs_err_text(&usage, rc));
    }
    if (rc != 0) {
        return rc < 0 ? GFS_CLI_USAGE : GFS_CLI_OK;
    }

    struct gfs_command cmd = gfs_cfg_command(cfg);
    cmd.app = app;
    rc = gfsi_cli_load_properties(cfg, app->getenv_fn, app->file_name, &cmd.error);
    if (rc == 0) {
        rc = run(&cmd, cfg, app);
    }
    if (rc < 0) {
        gfsi_cli_print_error(&cmd, rc);
    }
    gfs_client_free(app->client);
    gfs_cfg_free(cfg);
    return rc >= 0 ? rc : cmd.misused ? GFS_CLI_USAGE : GFS_CLI_FAILED;
}

/* Names and errors come from other users and from servers, so all output is filtered. */
int gfs_cli_run(int argc, char *const *argv, const char *(*getenv_fn)(const char *name), FILE *out,
                FILE *err)
{
    struct app app = {
        .argc = argc, .argv = argv, .getenv_fn = getenv_fn, .raw_out = out, .raw_err = err};
    FILE *shown_out gfs_auto_file = gfs_terminal_filter(out);
    FILE *shown_err gfs_auto_file = gfs_terminal_filter(err);

    if (shown_out == NULL || shown_err == NULL) {
        fputs("goosefs: out of memory\n", err);
        return GFS_CLI_FAILED;
    }
    setvbuf(shown_out, NULL, out == err || gfsi_cli_is_terminal(out) ? _IOLBF : _IOFBF, 0);
    setvbuf(shown_err, NULL, _IOLBF, 0);
    return parse_and_run(&app, shown_out, shown_err);
}

int gfsi_cli_run_words(const struct gfs_command *cmd, const char *const *words, FILE *out)
{
    const struct app *app = cmd->app;
    size_t n_words = 0;
    int n = 0;

    while (words[n_words] != NULL) {
        n_words++;
    }

    const char **argv gfs_auto_free = calloc((size_t)app->argc + n_words + 3, sizeof(*argv));

    if (argv == NULL) {
        return GFS_CLI_FAILED;
    }
    argv[n++] = app->argv[0];
    for (int i = 1; i < app->argc; i++) {
        if (gfs_str_has_prefix(app->argv[i], "-D")) {
            argv[n++] = app->argv[i];
        }
    }
    if (gfs_cfg_is_set(cmd->cfg, "properties")) {
        argv[n++] = "--properties";
        argv[n++] = gfs_cfg_str(cmd->cfg, "properties");
    }
    memcpy(argv + n, words, n_words * sizeof(*argv));
    return gfs_cli_run(n + (int)n_words, (char *const *)(uintptr_t)argv, app->getenv_fn, out, out);
}
