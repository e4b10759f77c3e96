/* Symbolic links that rclone has stored as NAME.rclonelink (gfs/ufs/ufs.h). The origin has nothing under their names, so a
 * step that meets one deletes that object, and a link that moves is written anew in the usual form. */
#include <stdio.h>
#include <string.h>

#include <gfs/base/str.h>

#include "writeback/step_priv.h"

int gfsi_master_rclone_object_delete(struct gfsi_master_job *job, const char *name,
                                     const char *version)
{
    char path[GFSI_PATH_MAX + sizeof(GFS_UFS_RCLONE_SUFFIX)];

    snprintf(path, sizeof(path), "%s" GFS_UFS_RCLONE_SUFFIX, name);
    return gfs_ufs_delete(job->ufs, path, version + strlen(GFS_UFS_RCLONE_VERSION), job->err);
}

int gfsi_master_rclone_link_delete(struct gfsi_master_job *job)
{
    struct gfsi_master_step *step = job->step;
    struct gfsi_master_expected *expected = &step->work.expected;
    const bool deletes = step->work.kind == GFSI_WORK_DELETE;

    if (!gfs_ufs_is_rclone_link(expected->version)) {
        return 0;
    }

    int rc = gfsi_master_step_confirm(job);

    rc = rc != 0 ? rc
                 : gfsi_master_rclone_object_delete(job, deletes ? step->work.from : step->work.to,
                                                    expected->version);
    step->stays |= deletes && rc == GFS_ECHANGED; /* somebody else's by now */
    *expected->version = '\0';
    return rc == GFS_ECHANGED ? 0 : rc;
}

int gfsi_master_rclone_link_move(struct gfsi_master_job *job, const char *replaces)
{
    struct gfsi_master_step *step = job->step;
    const struct gfs_ufs_target target = {
        .path = step->work.to, .replaces = replaces, .access = &step->access};

    step->untouched = false;
    return gfs_ufs_put_link(job->ufs, &target, job->link, step->version, &step->err);
}
