/* One step at an origin. All of them can be repeated, also by another master after this one died in the middle. */
#include "writeback/follow_priv.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include <gfs/base/str.h>
#include <gfs/ufs/write.h>

#include "writeback/late_priv.h"
#include "origin/origin_priv.h"

#define PATH_SURE 800 /* bytes that every origin takes */

/* ---- one name ------------------------------------------------------------------------------- */

/* Whether a write of ours has made an object, which was not recorded. 1 or 0. */
static int is_own(struct gfsi_master_job *job, const char *path)
{
    const struct gfsi_master_expected *expected = &job->step->work.expected;
    char id[GFS_UFS_WRITE_ID_MAX + 1];
    char link[GFS_UFS_PATH_MAX];
    bool kept; /* the step replaces or deletes that file, too */
    int rc = gfs_ufs_maker(job->ufs, path, id, NULL, &job->step->err);

    /* In a directory nobody knows who has made a link. One that leads where ours does is taken for that, and so is any where
     * the end of a write is not known that came before this one. */
    if (rc == GFS_ENOENT && gfs_ufs_link(job->ufs, path, link, NULL) == 0) {
        struct gfs_ufs_write_limits limits = {.parts_max = 0};

        (void)gfs_ufs_write_limits_of(job->ufs, &limits, NULL);
        return strcmp(link, job->link) == 0 ||
               (limits.parts_max == 0 &&
                expected->n_writes > (job->step->work.kind == GFSI_WORK_UPLOAD ? 1 : 0));
    }

    if (rc != 0) {
        return rc == GFS_ENOENT ? 0 : rc;
    }

    /* A lost history may have continued the series with newer bytes. Only a full list may lack writes of this journal. */
    struct gfsi_master_expected ordered = *expected;

    if (job->step->work.inherited && expected->n_writes < GFSI_WRITES_MAX) {
        ordered.series = 0;
    }

    return gfsi_master_write_is_own(&ordered, id) || gfsi_master_late_made(job, path, id, &kept);
}

bool gfsi_master_has_version(const struct gfsi_master_expected *e, const char *version)
{
    return !e->known || strcmp(e->version, version) == 0 || (e->deleting && *version == '\0');
}

int gfsi_master_is_expected(struct gfsi_master_job *job, const char *path,
                            const struct gfs_ufs_stat *now)
{
    const int other = gfsi_master_has_version(&job->step->work.expected, now->version)
                          ? gfsi_master_conflict_is_newer(job, path, now)
                          : 1;

    return other == 1 ? is_own(job, path) : other == 0 ? 1 : other;
}

size_t gfsi_master_path_max_of(const struct gfs_ufs_write_limits *limits)
{
    return limits->path_max != 0 ? limits->path_max : GFS_UFS_PATH_MAX - 1;
}

static int delete_file(struct gfsi_master_job *job, const struct gfs_ufs_stat *now)
{
    struct gfsi_master_step *step = job->step;
    int rc = gfsi_master_is_expected(job, step->work.from, now);

    if (rc < 0 || (rc == 0 && gfsi_master_conflict_keeps(job, now->version))) {
        return rc;
    }

    rc = gfsi_master_step_confirm(
        job); /* asked again who leads: this version is not the next leader's then */
    return rc != 0 ? rc
                   : gfs_ufs_delete(job->ufs, step->work.from,
                                    now->version_exact ? now->version : NULL, &step->err);
}

/* Of bytes that are not wanted under this name any more. */
void gfsi_master_step_abort_upload(struct gfsi_master_job *job, const char *path)
{
    const struct gfsi_master_work *work = &job->step->work;

    if (*work->expected.upload != '\0') {
        (void)gfs_ufs_upload_abort(job->ufs, path, work->expected.upload, NULL);
    }
}

static int delete (struct gfsi_master_job *job)
{
    const struct gfsi_master_work *work = &job->step->work;
    struct gfs_err *err = &job->step->err;
    struct gfs_ufs_stat now;
    int rc;

    gfsi_master_step_abort_upload(job, work->from);

    /* In a bucket, removing a directory touches no object of its name. */
    rc = work->directory && job->step->at_bucket
             ? GFS_ENOENT
             : gfs_ufs_stat_path(job->ufs, work->from, &now, err);

    /* Some stores go on listing a directory that has lost its last object, until it is deleted itself. */
    if (rc == GFS_ENOENT && work->directory) {
        now.type = GFS_UFS_DIRECTORY;
    } else if (rc == GFS_ENOENT) {
        return gfs_ufs_confirm_gone(job->ufs, work->from, err);
    } else if (rc != 0) {
        return rc == GFS_ENOTDIR ? 0 : rc;
    }

    if (!work->directory) {
        return now.type == GFS_UFS_DIRECTORY ? 0 : delete_file(job, &now);
    }

    if (now.type != GFS_UFS_DIRECTORY) {
        return 0; /* somebody else's */
    }

    rc = work->tree ? gfsi_master_clear_directory(job)
                    : gfsi_master_remove_directory(job, work->from);
    job->step->stays |= rc == GFS_ENOTEMPTY; /* what others have put there */
    return rc == GFS_ENOTEMPTY || gfsi_master_is_gone(rc) ? 0 : rc;
}

/* Why the file must not replace an object, or NULL. A lost file that was synced stays in place: its program relies on those bytes,
 * and must get an error instead of older ones. */
static const char *why_unfit(const struct gfsi_master_step *step)
{
    if (step->work.unfinished) {
        return "its writer was lost before it had closed the file";
    }

    return step->told_lost && !step->work.synced
               ? "the workers have lost bytes that were never synced"
               : NULL;
}

/* Former writes of this name may have come since, or come now: what is there is theirs then, and no conflict. */
static bool knows_what_is_there(const struct gfsi_master_step *step)
{
    return step->work.expected.known && step->work.expected.n_writes <= 1 && !step->looks &&
           !step->work.inherited && why_unfit(step) == NULL;
}

/* A lost history may have uploaded the file, and the workers have dropped it since. 1: step->version is that of its object. */
static int has_arrived(struct gfsi_master_job *job, const struct gfs_ufs_stat *now)
{
    struct gfsi_master_step *step = job->step;
    const struct gfsi_master_expected this_write = {
        .n_writes = 1, .writes = {gfsi_master_write_of(&step->work).number}};
    char id[GFS_UFS_WRITE_ID_MAX + 1];
    char version[GFS_UFS_VERSION_MAX + 1];

    if (!step->work.inherited || step->failures == 0 || !gfsi_master_step_is_upload(step) ||
        now->size != step->length) {
        return 0;
    }

    const int rc = gfs_ufs_maker(job->ufs, step->work.to, id, version, &step->err);

    if (rc != 0 || strcmp(version, now->version) != 0 ||
        !gfsi_master_write_is_own(&this_write, id)) {
        return rc == GFS_ENOENT ? 0 : rc;
    }

    gfs_str_copy(step->version, sizeof(step->version), version);
    return 1;
}

/* What an upload replaces. */
static int expect(struct gfsi_master_job *job)
{
    struct gfsi_master_step *step = job->step;
    const struct gfsi_master_expected *e = &step->work.expected;
    struct gfs_ufs_stat now = {.size = 0};
    int rc;

    gfs_str_copy(step->expected, sizeof(step->expected), e->version);
    if (knows_what_is_there(step)) {
        return 0;
    }

    rc = gfsi_master_step_look(job, &now);
    if (rc == 1 && now.type == GFS_UFS_DIRECTORY) {
        rc = gfsi_master_conflict_directory(job);
        now = (struct gfs_ufs_stat){.size = 0};
    }

    if (rc < 0) {
        return rc;
    }

    gfs_str_copy(step->expected, sizeof(step->expected), now.version);
    if (rc == 1) {
        rc = has_arrived(job, &now);
        if (rc == 0 && why_unfit(step) != NULL) {
            return gfsi_master_conflict_fall_back(job, why_unfit(step));
        }

        rc = rc != 0 ? rc : gfsi_master_is_expected(job, step->work.to, &now);
    } else {
        rc = gfsi_master_has_version(e, "");
    }

    return rc != 0 ? (rc < 0 ? rc : 0) : gfsi_master_conflict(job, now.version);
}

/* ---- all ------------------------------------------------------------------------------------ */

static int carry_out(struct gfsi_master_job *job)
{
    const struct gfsi_master_work *work = &job->step->work;
    int rc;

    if (job->step->late.write.number != 0) {
        return gfsi_master_late_look(job);
    }

    const char *refusal = gfs_ufs_name_refusal(job->ufs, work->to);

    if (refusal != NULL) {
        return gfs_err_set(&job->step->err, GFS_EINVAL, "%.300s: %s: rename or remove it", work->to,
                           refusal);
    }

    rc = gfsi_master_rclone_link_delete(job);
    if (rc != 0) {
        return rc;
    }

    /* The delete of a file asks after its look at the origin. */
    rc = work->kind == GFSI_WORK_DELETE && !work->directory && *work->expected.upload == '\0'
             ? 0
             : gfsi_master_step_confirm(job);
    if (rc != 0) {
        return rc;
    }

    switch (work->kind) {
    case GFSI_WORK_MKDIR: return gfsi_master_step_mkdir(job);
    case GFSI_WORK_COPY: return gfsi_master_step_move(job);
    case GFSI_WORK_DELETE: return delete (job);
    case GFSI_WORK_UPLOAD:
        rc = expect(job);
        return rc != 0 || gfsi_master_step_is_upload(job->step) ? rc : gfsi_master_step_put(job);
    case GFSI_WORK_WAITS: break;
    }

    return GFS_EINTERNAL;
}

void gfsi_master_job_know(struct gfsi_master_job *job, struct gfsi_master_view *view,
                          const struct gfsi_master_inode *inode)
{
    struct gfsi_master_str none = {"", 0};
    struct gfsi_master_str link = none;

    if ((inode->flags & GFSI_VERSION_EXACT) != 0) {
        memcpy(job->known, inode->version.s, inode->version.len);
    }

    if ((inode->flags & GFSI_SYMLINK) != 0 &&
        gfsi_master_view_xattr(view, inode->id, none, &link) == 0 && link.len < sizeof(job->link)) {
        memcpy(job->link, link.s, link.len);
    }
}

/* What the namespace knows of the inode, and the origin's handle. */
static int prepare(struct gfsi_master_job *job, struct gfsi_master_origin **out)
{
    struct gfsi_master_view *view gfsi_master_auto_view = NULL;
    struct gfsi_master_inode inode;
    struct gfsi_master_mount mount;
    int rc = gfsi_master_view_open(job->m->ns, &view, &job->step->err);

    rc = rc != 0 ? rc : gfsi_master_view_mount(view, job->step->mount_id, &mount);
    if (rc != 0) {
        return rc;
    }

    if (gfsi_master_view_inode(view, job->step->work.inode_id, &inode) == 0) {
        gfsi_master_job_know(job, view, &inode);
    }

    return gfsi_master_origins_get(job->m->origins, &mount, out, &job->step->err);
}

static struct gfs_ufs_write_limits limits_of(struct gfs_master *m,
                                             const struct gfsi_master_mount *mount)
{
    struct gfs_ufs_write_limits limits = {.parts_max = 1};
    struct gfsi_master_origin *origin = NULL;

    if (gfsi_master_origins_get(m->origins, mount, &origin, NULL) == 0) {
        (void)gfs_ufs_write_limits_of(gfsi_master_origin_ufs(origin), &limits, NULL);
        gfsi_master_origin_put(m->origins, origin);
    }

    return limits;
}

size_t gfsi_master_origin_path_max(struct gfs_master *m, const struct gfsi_master_mount *mount)
{
    struct gfs_ufs_write_limits limits = limits_of(m, mount);

    return gfsi_master_path_max_of(&limits);
}

bool gfsi_master_origin_takes(struct gfs_master *m, const struct gfsi_master_mount *mount,
                              size_t len)
{
    return strlen(mount->uri) + len <= PATH_SURE || len <= gfsi_master_origin_path_max(m, mount);
}

const char *gfsi_master_origin_refusal(struct gfs_master *m, const struct gfsi_master_mount *mount,
                                       const char *path)
{
    struct gfsi_master_origin *origin = NULL;
    const char *refusal = NULL;

    if (*path != '\0' && gfsi_master_origins_get(m->origins, mount, &origin, NULL) == 0) {
        refusal = gfs_ufs_name_refusal(gfsi_master_origin_ufs(origin), path);
        gfsi_master_origin_put(m->origins, origin);
    }

    return refusal;
}

bool gfsi_master_origin_renames(struct gfs_master *m, const struct gfsi_master_mount *mount)
{
    return limits_of(m, mount).renames;
}

bool gfsi_master_origin_is_bucket(struct gfs_master *m, const struct gfsi_master_mount *mount)
{
    return limits_of(m, mount).parts_max != 0;
}

static void clear_end(struct gfsi_master_step *step)
{
    step->rc = 0;
    step->err = (struct gfs_err)GFS_ERR_INIT;
    step->lost = false;
    step->stays = false;
    step->n_other_dirs = 0;
    gfsi_master_copied_forget(step);
    *step->version = '\0';
}

bool gfsi_master_step_run_at_once(struct gfsi_master_step *step)
{
    if (!gfsi_master_step_is_upload(step) || step->late.write.number != 0 ||
        gfs_ufs_is_rclone_link(step->work.expected.version) || !knows_what_is_there(step)) {
        return false;
    }

    clear_end(step);
    gfs_str_copy(step->expected, sizeof(step->expected), step->work.expected.version);
    return true;
}

void gfsi_master_step_run(struct gfs_master *m, struct gfsi_master_step *step)
{
    struct gfsi_master_origin *origin = NULL;
    struct gfsi_master_job job = {.m = m, .step = step, .err = &step->err};

    clear_end(step);
    step->rc = prepare(&job, &origin);
    if (step->rc == 0) {
        job.ufs = gfsi_master_origin_ufs(origin);
        job.budget = gfsi_master_origin_budget(origin);
        step->rc = carry_out(&job);
    }

    gfsi_master_origin_put(m->origins, origin);
}
