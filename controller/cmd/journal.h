/* The commands send-journal and receive-journal. */
#ifndef GFSI_CONTROLLER_CMD_JOURNAL_H
#define GFSI_CONTROLLER_CMD_JOURNAL_H

#include <gfs/base/cfg.h>

extern const struct gfs_cfg_option gfsi_journal_options[];

int gfsi_journal_send_command(struct gfs_command *cmd);
int gfsi_journal_receive_command(struct gfs_command *cmd);

#endif
