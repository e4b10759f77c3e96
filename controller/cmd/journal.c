#include "journal.h"

#include <signal.h>

#include <gfs/controller/journal.h>

const struct gfs_cfg_option gfsi_journal_options[] = {
    {.flag = "directory",
     .metavar = "DIR",
     .help = "the master's volume, with journal and metastore"},
    {.flag = "tls-dir", .metavar = "DIR", .help = "has ca.crt, master.crt and master.key"},
    {.flag = "address", .metavar = "IP:PORT", .help = "where the receiver listens"},
    {0},
};

static int run(struct gfs_command *cmd,
               int (*side)(const struct gfs_journal_opts *opts, struct gfs_err *err))
{
    const struct gfs_journal_opts opts = {
        .directory = gfs_cfg_str(cmd->cfg, "directory"),
        .tls_dir = gfs_cfg_str(cmd->cfg, "tls-dir"),
        .address = gfs_cfg_str(cmd->cfg, "address"),
    };

    if (opts.directory[0] == '\0' || opts.tls_dir[0] == '\0' || opts.address[0] == '\0') {
        cmd->misused = true;
        return gfs_err_set(&cmd->error, GFS_EINVAL, "give --directory, --tls-dir and --address");
    }

    signal(SIGPIPE, SIG_IGN);
    return side(&opts, &cmd->error);
}

int gfsi_journal_send_command(struct gfs_command *cmd)
{
    return run(cmd, gfs_journal_send);
}

int gfsi_journal_receive_command(struct gfs_command *cmd)
{
    return run(cmd, gfs_journal_receive);
}
