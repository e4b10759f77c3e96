/* Inside the import. Relative paths are below the state directory, which is the working directory. */
#ifndef GFSI_LOCAL_PRIV_H
#define GFSI_LOCAL_PRIV_H

#include <limits.h>

#include <gfs/controller/desired.h>
#include <gfs/controller/local.h>

/* A path that lives until the end of the block. */
#define GFSI_PATH(...) gfsi_local_format((char[PATH_MAX]){0}, __VA_ARGS__)
char *gfsi_local_format(char *out, const char *fmt, ...) __attribute__((format(printf, 2, 3)));

/* ---- version1.c ---- */

/* GFS_EBUSY while processes that "fluid-local 1" recorded are running. */
int gfsi_local_check_stopped(const char *state, struct gfs_err *err);
/* Moves a data set's journals and caches. `key`: its name for `goosefs up`. */
int gfsi_local_move_dataset(const struct gfs_object *dataset, const char *key,
                            const struct gfs_plan *plan, struct gfs_err *err);
/* Once all data sets have moved: sets the remaining logs and configurations aside. */
int gfsi_local_move_rest(struct gfs_err *err);

#endif
