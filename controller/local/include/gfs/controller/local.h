/* The commands of fluid-controller for one machine: a front end to `goosefs up`. */
#ifndef GFS_CONTROLLER_LOCAL_H
#define GFS_CONTROLLER_LOCAL_H

#include <gfs/base/cfg.h>

#ifdef __cplusplus
extern "C" {
#endif

#define GFS_LOCAL_STATE_DIR "/var/lib/fluid-local"

/* Each takes the options and operands of its row in cmd/main.c, and returns the exit status or a
 * negative error with cmd->error set. Thread: the main one, before any other is started. */

/* `run --platform=local`: serves the control socket until SIGTERM or SIGINT. */
int gfs_local_run(struct gfs_command *cmd);

/* Clients of the control socket. */
int gfs_local_apply(struct gfs_command *cmd); /* `apply` and `create` */
int gfs_local_get(struct gfs_command *cmd);
int gfs_local_delete(struct gfs_command *cmd);
int gfs_local_wait(struct gfs_command *cmd);
int gfs_local_exec(struct gfs_command *cmd);
int gfs_local_logs(struct gfs_command *cmd);

#ifdef __cplusplus
}
#endif
#endif
