#include "tasks/upload_reuse.h"

#include <string.h>

#include <gfs/base/log.h>
#include <gfs/base/parallel.h>
#include <gfs/base/str.h>

#define COPIES_AT_ONCE 8

struct reuse {
    struct gfsi_worker_upload_job *job;
    uint64_t part_size;
    const struct gfs_ufs_part *there;
    size_t n_there;
    struct gfsi_worker_uploaded former; /* none: the source is the snapshot */
};

const struct gfs_ufs_part *gfsi_worker_upload_find_part(const struct gfs_ufs_part *parts, size_t n,
                                                        uint32_t number, uint64_t size)
{
    for (size_t i = 0; i < n; i++) {
        if (parts[i].number == number) {
            return parts[i].size == size ? &parts[i] : NULL;
        }
    }
    return NULL;
}

static int copy_from_snapshot(const struct gfsi_worker_upload_job *job, uint32_t number,
                              struct gfs_ufs_range from, struct gfs_err *err)
{
    char path[GFSI_SPILL_PATH_MAX];
    struct gfs_ufs_stat now;
    const struct gfsi_worker_spill_object object =
        gfsi_worker_snapshot_find(job->file->spill, from.offset, from.offset + from.length);

    if (object.number == 0) {
        return 0;
    }
    gfsi_worker_spill_log_object_path(job->file->spill, object.number, path);
    from.path = path;
    from.version = now.version;

    int rc = gfs_ufs_stat_path(job->ufs, path, &now, err);

    rc = rc < 0 ? rc : gfsi_worker_snapshot_check(object, now.version, err);
    return rc < 0 ? rc
                  : gfs_ufs_copy_part(job->ufs, job->what->target.path, job->upload, number, &from,
                                      err);
}

static int copy_part(void *arg, size_t i, struct gfs_err *err)
{
    const struct reuse *r = arg;
    const struct gfsi_worker_upload_job *job = r->job;
    const uint32_t number = (uint32_t)i + 1;
    const uint64_t length = gfsi_worker_upload_part_length(job, r->part_size, i);
    const struct gfs_ufs_range from = {.path = job->what->target.path,
                                       .version = r->former.version,
                                       .offset = i * r->part_size,
                                       .length = length};
    const int rc = gfsi_worker_upload_check_wanted(job, err);

    if (rc < 0 || gfsi_worker_upload_find_part(r->there, r->n_there, number, from.length) != NULL) {
        return rc;
    }
    if (r->former.length == 0) {
        return copy_from_snapshot(job, number, from, err);
    }
    return gfsi_worker_edit_map_is_unchanged(job->edit_map, &r->former, from.offset,
                                             from.offset + from.length)
               ? gfs_ufs_copy_part(job->ufs, from.path, job->upload, number, &from, err)
               : 0;
}

/* Some stores ignore a copy's condition, so this is asked before and after the copies. */
static bool has_former(const struct reuse *r)
{
    char id[GFS_UFS_WRITE_ID_MAX + 1];
    char version[GFS_UFS_VERSION_MAX + 1];

    return r->former.length > 0 &&
           gfs_ufs_maker(r->job->ufs, r->job->what->target.path, id, version, NULL) == 0 &&
           strcmp(id, r->former.write_id) == 0 && strcmp(version, r->former.version) == 0;
}

static void copy_parts(struct reuse *r)
{
    const size_t n = gfsi_worker_upload_count_parts(r->job, r->part_size);
    struct gfs_err err = GFS_ERR_INIT;
    const int rc = gfs_in_parallel(n, COPIES_AT_ONCE, copy_part, r, &err);

    r->job->has_copies = true;
    if (rc < 0) {
        GFS_LOG_(rc == GFS_EUNSUPPORTED ? GFS_LOG_DEBUG : GFS_LOG_INFO, "worker",
                 "the origin does not copy unchanged parts, so they are uploaded",
                 "path=%s error=%s", GFS_Q(r->job->what->target.path), GFS_Q(err.text));
    }
}

static bool has_snapshot(const struct gfsi_worker_upload_job *job)
{
    return gfsi_worker_spill_log_info(job->file->spill).in_snapshot > 0;
}

void gfsi_worker_upload_copy_snapshot(struct gfsi_worker_upload_job *job, uint64_t part_size,
                                      const struct gfs_ufs_part *there, size_t n_there)
{
    struct reuse r = {.job = job, .part_size = part_size, .there = there, .n_there = n_there};

    if (has_snapshot(job)) {
        copy_parts(&r);
    }
}

int gfsi_worker_upload_copy_former(struct gfsi_worker_upload_job *job, uint64_t part_size,
                                   struct gfs_err *err)
{
    struct reuse r = {.job = job,
                      .part_size = part_size,
                      .former = gfsi_worker_edit_map_uploaded(job->edit_map, job->last_edit)};

    if (has_snapshot(job) || !has_former(&r)) {
        return 0;
    }
    copy_parts(&r);
    if (has_former(&r)) {
        return 0;
    }
    gfsi_worker_edit_map_set_uploaded(job->edit_map, &(struct gfsi_worker_uploaded){.length = 0});
    return gfs_err_set(err, GFS_EUNAVAIL, "%s may have changed while its parts were copied",
                       job->what->target.path);
}

void gfsi_worker_upload_remember(const struct gfsi_worker_upload_job *job, const char *version)
{
    struct gfsi_worker_uploaded object = {.last_edit = job->last_edit, .length = job->what->length};

    if (gfs_str_copy(object.write_id, sizeof(object.write_id), job->what->target.id) == 0 &&
        gfs_str_copy(object.version, sizeof(object.version), version) == 0) {
        gfsi_worker_edit_map_set_uploaded(job->edit_map, &object);
    }
}
