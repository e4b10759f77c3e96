/* Properties files (docs/reference/properties.md). cfg.h has the set of properties that they are read into.
 *
 * Thread: as cfg.h. */
#ifndef GFS_BASE_PROPS_H
#define GFS_BASE_PROPS_H

#include <gfs/base/buf.h>
#include <gfs/base/cfg.h>

#ifdef __cplusplus
extern "C" {
#endif

/* Appends one property, so that `value` is read as it is, but for blanks at its ends. */
int gfs_props_print(struct gfs_buf *out, const char *key, const char *value);

/* Reads a file as --properties does: ${name} also finds -D, the environment and defaults, and warnings go to the
 * program's standard error. */
int gfs_cfg_load_file(struct gfs_cfg *cfg, const char *file, struct gfs_err *err);

/* GFS_EINVAL if the value of `property` comes from the file and has a ${name} that could not be replaced. */
int gfs_cfg_check_references(const struct gfs_cfg *cfg, const char *property, struct gfs_err *err);

#ifdef __cplusplus
}
#endif
#endif
