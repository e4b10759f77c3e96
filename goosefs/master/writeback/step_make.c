/* What the leader makes at an origin by itself, since no worker has anything of it: directories, links and empty files. */
#include <string.h>

#include <gfs/ufs/write.h>

#include "writeback/step_priv.h"

int gfsi_master_step_look(struct gfsi_master_job *job, struct gfs_ufs_stat *out)
{
    int rc = gfs_ufs_stat_path(job->ufs, job->step->work.to, out, &job->step->err);

    return rc == 0 ? 1 : rc == GFS_ENOENT ? 0 : rc;
}

static int read_nothing(void *arg, uint64_t offset, void *buffer, size_t len, struct gfs_err *err)
{
    (void)arg;
    (void)offset;
    (void)buffer;
    (void)len;
    (void)err;
    return 0;
}

int gfsi_master_step_put(struct gfsi_master_job *job)
{
    struct gfsi_master_step *step = job->step;
    const struct gfs_ufs_source nothing = {.read = read_nothing};
    const struct gfsi_master_write write = gfsi_master_write_of(&step->work);
    char id[GFS_UFS_WRITE_ID_MAX + 1];
    const struct gfs_ufs_target target = {
        .path = step->work.to,
        .replaces = step->expected,
        .id = id,
        .access = &step->access,
    };

    gfsi_master_write_format(&write, id);
    gfsi_master_step_abort_upload(job, step->work.to); /* of more bytes */
    return *job->link != '\0'
               ? gfs_ufs_put_link(job->ufs, &target, job->link, step->version, &step->err)
               : gfs_ufs_put(job->ufs, &target, &nothing, step->version, &step->err);
}

int gfsi_master_step_probe(struct gfsi_master_job *job, const char *path)
{
    const struct gfs_ufs_source nothing = {.read = read_nothing};
    const struct gfs_ufs_target target = {.path = path};
    const int rc = gfs_ufs_put(job->ufs, &target, &nothing, NULL, NULL);

    return rc != 0 ? rc : gfs_ufs_delete(job->ufs, path, NULL, NULL);
}

int gfsi_master_step_make_way(struct gfsi_master_job *job)
{
    struct gfsi_master_step *step = job->step;
    struct gfs_ufs_stat now;
    int rc = gfsi_master_step_look(job, &now);

    if (rc <= 0 || now.type == GFS_UFS_DIRECTORY) {
        return rc < 0 ? rc : 0;
    }

    rc = gfsi_master_conflict(job, now.version);
    return rc != 0 ? rc
                   : gfs_ufs_delete(job->ufs, step->work.to, now.version_exact ? now.version : NULL,
                                    &step->err);
}

int gfsi_master_step_mkdir(struct gfsi_master_job *job)
{
    struct gfsi_master_step *step = job->step;
    int rc = gfs_ufs_make_directory_with(job->ufs, step->work.to, &step->access, &step->err);

    if (rc == GFS_EEXIST) {
        rc = gfsi_master_step_make_way(job);
        rc = rc != 0
                 ? rc
                 : gfs_ufs_make_directory_with(job->ufs, step->work.to, &step->access, &step->err);
    }

    return rc == GFS_EUNSUPPORTED ? 0 : rc;
}
