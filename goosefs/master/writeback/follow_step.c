/* One step at an origin. All of them can be repeated, also by another master after this one died in the middle. */
#include "writeback/follow_priv.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include <gfs/base/str.h>
#include <gfs/ufs/write.h>

#include "namespace/metadata_priv.h"
#include "writeback/late_priv.h"
#include "origin/origin_priv.h"

#define LOOKS_MAX 1000000 /* entries below a directory that moves */
#define PATH_SURE 800     /* bytes that every origin takes */

/* ---- one name ------------------------------------------------------------------------------- */

/* Whether a write of ours has made an object, which was not recorded. 1 or 0. */
static int is_own(struct gfsi_master_job *job, const char *path)
{
    const struct gfsi_master_expected *expected = &job->step->work.expected;
    char id[GFS_UFS_WRITE_ID_MAX + 1];
    char link[GFS_UFS_PATH_MAX];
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

    return gfsi_master_write_is_own(&job->step->work.expected, id) ||
           gfsi_master_late_made(job, path, id);
}

/* `version` is "" when nothing is there. */
static bool has_version(const struct gfsi_master_expected *e, const char *version)
{
    return !e->known || strcmp(e->version, version) == 0 || (e->deleting && *version == '\0');
}

/* Whether the masters know what is at `path`, so that it may go. 1 or 0. */
static int is_expected(struct gfsi_master_job *job, const char *path,
                       const struct gfs_ufs_stat *now)
{
    return has_version(&job->step->work.expected, now->version) ? 1 : is_own(job, path);
}

/* `from` is not there. Either it has been renamed, and the master that did it died before it said so, or
 * somebody else has deleted it. */
static int directory_is_gone(struct gfsi_master_job *job)
{
    struct gfs_ufs_stat now = {.size = 0};
    int rc = job->step->again && job->step->renames ? gfsi_master_step_look(job, &now) : 0;

    if (rc < 0) {
        return rc;
    }

    job->step->lost = rc == 0 || now.type != GFS_UFS_DIRECTORY;
    gfsi_master_directory_renamed(job->step);
    return 0;
}

/* The same for a file, which another tool may also have given the same new name. Of a lost file's target, only the object that the
 * rename was to replace is deleted. */
static int file_is_gone(struct gfsi_master_job *job)
{
    struct gfsi_master_step *step = job->step;
    const struct gfsi_master_expected *expected = &step->work.expected;
    struct gfs_ufs_stat now = {.size = 0};
    const int found = gfsi_master_step_look(job, &now);

    if (found < 0) {
        return found;
    }

    const bool is_file = found == 1 && now.type != GFS_UFS_DIRECTORY;
    const bool is_source = strcmp(job->known, now.version) == 0;
    const bool is_replaced = expected->known && strcmp(expected->version, now.version) == 0;

    step->lost = !(is_file && step->again && step->renames && (is_source || *job->known == '\0'));
    step->untouched = step->by_name;
    if (!step->lost || (is_file && !step->work.aside && (is_source || !is_replaced))) {
        gfs_str_copy(step->version, sizeof(step->version), now.version);
    }

    if (step->lost) {
        gfsi_master_conflict_lost(job);
    }

    return 0;
}

/* Whether a file may get its name at the origin. *to: what it replaces; its type is 0 if nothing is there. 1: an unknown object
 * with the file's bytes. */
static int check_place(struct gfsi_master_job *job, const struct gfs_ufs_stat *from,
                       struct gfs_ufs_stat *to)
{
    struct gfsi_master_step *step = job->step;
    int rc = step->work.aside ? 0 : gfsi_master_step_look(job, to); /* that name is nobody else's */

    if (rc == 1 && to->type == GFS_UFS_DIRECTORY) {
        rc = gfsi_master_conflict_directory(job);
    }

    if (rc <= 0) {
        *to = (struct gfs_ufs_stat){.size = 0};
        return rc;
    }

    rc = is_expected(job, step->work.to, to);
    if (rc != 0) {
        return rc < 0 ? rc : 0;
    }

    /* In a bucket, it may be the copy of a master that died before it said so. Elsewhere a look's copy would take the mode and
     * owner of the other file. */
    const bool compares = step->looks ? step->at_bucket && step->policy != GFSI_FAIL
                                      : step->at_bucket || !step->renames;

    rc = (step->again || step->looks) && compares ? gfsi_master_same_bytes(job, from, to) : 0;
    return rc != 0 ? rc : gfsi_master_conflict(job, to->version);
}

/* The usual rename in a bucket: the source has the known version, which the copy checks by itself, and the target is as
 * expected. 1: copied. 0: it is not that simple. */
static int copy_as_expected(struct gfsi_master_job *job)
{
    struct gfsi_master_step *step = job->step;
    const struct gfsi_master_expected *expected = &step->work.expected;
    struct gfs_ufs_stat from = {.version_exact = true};
    struct gfs_ufs_stat to = {.size = 0};

    if (step->renames || step->looks || step->again || step->work.aside || !expected->known ||
        *job->known == '\0') {
        return 0;
    }

    int rc = gfsi_master_step_look(job, &to);

    if (rc < 0 || (rc == 1 && (to.type != GFS_UFS_FILE || !has_version(expected, to.version)))) {
        return rc < 0 ? rc : 0;
    }

    const struct gfs_ufs_target target = {.path = step->work.to, .replaces = to.version};

    gfs_str_copy(from.version, sizeof(from.version), job->known);
    rc = gfsi_master_step_copy(job, step->work.from, &from, &target, true, step->version);
    if (rc == GFS_ENOENT || rc == GFS_ECHANGED || rc == GFS_EUNSUPPORTED) {
        step->again = true; /* the source may have changed after it was copied */
        return 0;
    }

    return rc < 0 ? rc : 1;
}

/* A file's first name was removed, and a further name has taken its place. If that name still has its copy, the source does not
 * matter: another tool may have replaced or deleted it. 1 or 0. */
static int has_copy(struct gfsi_master_job *job)
{
    struct gfsi_master_step *step = job->step;
    const struct gfsi_master_expected *expected = &step->work.expected;
    struct gfsi_master_link_object object = {.version_id = step->version_id};
    struct gfs_ufs_stat to;

    memcpy(object.version, expected->version, sizeof(object.version));
    if (step->work.aside ||
        expected->series != gfsi_master_link_series(step->work.inode_id, &object)) {
        return 0;
    }

    /* A rename costs nothing, and brings the owner, which a copy may lack. */
    if (step->renames && gfs_ufs_stat_path(job->ufs, step->work.from, &to, NULL) == 0 &&
        strcmp(to.version, job->known) == 0) {
        return 0;
    }

    const int rc = gfsi_master_step_look(job, &to);

    if (rc != 1 || strcmp(to.version, expected->version) != 0) {
        return rc < 0 ? rc : 0;
    }

    gfs_str_copy(step->version, sizeof(step->version), to.version);
    step->untouched = false;
    return 1;
}

static int move_file(struct gfsi_master_job *job)
{
    struct gfsi_master_step *step = job->step;
    struct gfs_ufs_stat from;
    struct gfs_ufs_stat to;
    const char *version;
    bool same;
    int rc = has_copy(job);

    rc = rc != 0 ? rc : copy_as_expected(job);
    if (rc != 0) {
        return rc < 0 ? rc : 0;
    }

    rc = gfs_ufs_stat_path(job->ufs, step->work.from, &from, &step->err);
    if (rc != 0) {
        return rc == GFS_ENOENT ? file_is_gone(job) : rc;
    }

    rc = check_place(job, &from, &to);
    /* The attempt after a look compares no bytes, so the look itself replaces an object that has the same ones. */
    if (rc < 0 || (rc == 0 && step->looks)) {
        return rc != 0 ? rc : GFS_EABORTED; /* nothing is in the way any more: again */
    }

    /* What somebody else has made of the file moves with it. The next listing finds that it is another version. */
    version = from.version_exact ? from.version : NULL;
    same = *job->known == '\0' || strcmp(job->known, from.version) == 0;
    gfsi_master_access_close(job);
    if (!step->renames) {
        const struct gfs_ufs_stat seen = to;
        const struct gfs_ufs_target target = {.path = step->work.to,
                                              .replaces = step->work.aside ? NULL : seen.version};

        rc = gfsi_master_step_copy(job, step->work.from, &from, &target, false, to.version);
    } else {
        rc = gfs_ufs_rename(job->ufs, step->work.from, version, step->work.to, &step->err);
        rc = rc != 0 ? rc : gfsi_master_step_look(job, &to);
        same = same && rc == 1;
    }

    if (rc >= 0 && same) {
        gfs_str_copy(step->version, sizeof(step->version), to.version);
    }

    return rc < 0 ? rc : 0;
}

static int move_rclone_link(struct gfsi_master_job *job)
{
    const struct gfs_ufs_stat from = {.size = UINT64_MAX}; /* like no object */
    struct gfs_ufs_stat to;
    const int rc = check_place(job, &from, &to);

    return rc < 0 ? rc
                  : gfsi_master_rclone_link_move(job, job->step->work.aside ? NULL : to.version);
}

static size_t path_max_of(const struct gfs_ufs_write_limits *limits)
{
    return limits->path_max != 0 ? limits->path_max : GFS_UFS_PATH_MAX - 1;
}

/* What has a path that is too long can't be reached any more, or be copied. The directory stays where the origin has it. */
static int check_below(struct gfsi_master_job *job)
{
    struct gfsi_master_view *view gfsi_master_auto_view = NULL;
    struct gfsi_master_step *step = job->step;
    struct gfs_ufs_write_limits limits = {.path_max = 0};
    size_t len = strlen(step->work.to);
    size_t max;
    int rc = gfs_ufs_write_limits_of(job->ufs, &limits, &step->err);

    rc = rc != 0 ? rc : gfsi_master_view_open(job->m->ns, &view, &step->err);
    max = path_max_of(&limits);
    rc = rc != 0 ? rc
                 : gfsi_master_view_outgrows(view, step->work.inode_id, len < max ? max - len : 0,
                                             LOOKS_MAX);
    return rc != 1 ? (rc == GFS_EBUSY ? 0 : rc)
                   : gfs_err_set(&step->err, GFS_ENAMETOOLONG,
                                 "something below the directory has a path that is too long for "
                                 "the origin: rename or remove it");
}

static int move_directory(struct gfsi_master_job *job)
{
    struct gfsi_master_step *step = job->step;
    struct gfs_ufs_stat now;
    int rc = check_below(job);

    rc = rc != 0 ? rc : gfs_ufs_stat_path(job->ufs, step->work.from, &now, &step->err);

    if (rc != 0) {
        return rc == GFS_ENOENT ? directory_is_gone(job) : rc;
    }

    if (step->looks) {
        rc = gfsi_master_step_look(job, &now) == 1 && now.type != GFS_UFS_DIRECTORY
                 ? gfsi_master_conflict(job, now.version)
                 : 0;
        return rc != 0 ? rc : GFS_EABORTED;
    }

    if (job->step->renames) {
        rc = gfs_ufs_rename(job->ufs, step->work.from, NULL, step->work.to, &step->err);
        if (rc != GFS_EUNSUPPORTED && rc != GFS_ENOTEMPTY && rc != GFS_EEXIST) {
            gfsi_master_directory_renamed(step);
            return rc;
        }
    }

    return gfsi_master_copy_directory(job);
}

static int delete_file(struct gfsi_master_job *job, const struct gfs_ufs_stat *now)
{
    struct gfsi_master_step *step = job->step;
    int rc = is_expected(job, step->work.from, now);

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
    rc = work->directory && !work->tree && job->step->at_bucket
             ? GFS_ENOENT
             : gfs_ufs_stat_path(job->ufs, work->from, &now, err);

    /* Some stores go on listing a directory that has lost its last object, until it is deleted itself. */
    if (rc == GFS_ENOENT && work->directory) {
        now.type = GFS_UFS_DIRECTORY;
    } else if (rc != 0) {
        return rc == GFS_ENOENT ? 0 : rc;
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
    return rc == GFS_ENOTEMPTY || rc == GFS_ENOENT || rc == GFS_ENOTDIR ? 0 : rc;
}

/* Former writes of this name may have come since, or come now: what is there is theirs then, and no conflict. */
static bool knows_what_is_there(const struct gfsi_master_step *step)
{
    return step->work.expected.known && step->work.expected.n_writes <= 1 && !step->looks;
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
    rc = has_version(e, now.version) ? 1 : rc == 1 ? is_own(job, step->work.to) : 0;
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
    case GFSI_WORK_COPY:
        return work->directory                      ? move_directory(job)
               : gfs_ufs_is_rclone_link(job->known) ? move_rclone_link(job)
                                                    : move_file(job);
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

    return path_max_of(&limits);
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
    struct gfsi_master_job job = {.m = m, .step = step};

    clear_end(step);
    step->rc = prepare(&job, &origin);
    if (step->rc == 0) {
        job.ufs = gfsi_master_origin_ufs(origin);
        step->rc = carry_out(&job);
    }

    gfsi_master_origin_put(m->origins, origin);
}
