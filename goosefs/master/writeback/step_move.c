/* Brings a renamed file or directory to its new name at the origin. A later step deletes what is left under the old name. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <gfs/base/auto.h>
#include <gfs/base/str.h>
#include <gfs/ufs/bulk.h>
#include <gfs/ufs/write.h>

#include "namespace/era_priv.h"
#include "namespace/metadata_priv.h"
#include "writeback/step_priv.h"

#define LOOKS_MAX    1000000 /* entries below a directory that moves */
#define SAMPLE_FILES 8       /* by which an inherited rename recognizes its directory ... */
#define SAMPLE_LOOKS 1000    /* ... among this many entries */

/* The source is missing: a leader has renamed it and died before recording that, or another tool has deleted it. Then an empty
 * directory arrives instead. To record it as lost would leave the changes below it without a path at the origin. */
static int directory_is_gone(struct gfsi_master_job *job)
{
    struct gfs_ufs_stat now = {.size = 0};
    const int rc = gfsi_master_step_look(job, &now);

    if (rc < 0) {
        return rc;
    }

    gfsi_master_directory_renamed(job->step);
    return rc == 1 && now.type == GFS_UFS_DIRECTORY ? 0 : gfsi_master_step_mkdir(job);
}

/* The same for a file, which another tool may also have given the same new name. Of a lost file's target, only the object that the
 * rename was to replace is deleted. */
static int file_is_gone(struct gfsi_master_job *job)
{
    struct gfsi_master_step *step = job->step;
    const struct gfsi_master_expected *expected = &step->work.expected;
    struct gfs_ufs_stat now = {.size = 0};
    const int found = gfsi_master_step_look(job, &now);

    if (found < 0 && !gfsi_master_is_gone(found)) {
        return found;
    }

    const bool is_file = found == 1 && now.type != GFS_UFS_DIRECTORY;
    const bool is_source = strcmp(job->known, now.version) == 0;
    const bool is_replaced = expected->known && strcmp(expected->version, now.version) == 0;

    step->lost = !(is_file && step->again && step->renames && (is_source || *job->known == '\0'));
    step->untouched = !step->work.directory;
    if (!step->lost || (is_file && !step->work.aside && (is_source || !is_replaced))) {
        gfs_str_copy(step->version, sizeof(step->version), now.version);
    }

    if (step->lost) {
        gfsi_master_conflict_lost(job);
    }

    return 0;
}

/* Whether another file has taken the place of the one with `version`, while a lost history may have carried the work out. In a bucket,
 * copies whose versions were not recorded differ too, but are older than the gap. 1 or 0. */
static int is_successor(struct gfsi_master_job *job, const char *version,
                        const struct gfs_ufs_stat *now)
{
    const struct gfsi_master_step *step = job->step;
    struct gfsi_master_view *view gfsi_master_auto_view = NULL;

    if (!step->work.inherited || *version == '\0' || strcmp(version, now->version) == 0) {
        return 0;
    }

    if (!step->at_bucket) {
        return 1;
    }

    const int rc = gfsi_master_view_open(job->m->ns, &view, job->err);
    const int64_t ms =
        rc != 0 ? rc
                : gfsi_master_era_time_in_gap(view, step->work.expected.since_ms, now->mtime_ms);

    return ms < 0 ? (int)ms : ms > 0;
}

/* Whether a file may get its name at the origin. *to: what it replaces; its type is 0 if nothing is there. 1: an unknown object
 * with the file's bytes. */
static int check_place(struct gfsi_master_job *job, const struct gfs_ufs_stat *from,
                       struct gfs_ufs_stat *to)
{
    struct gfsi_master_step *step = job->step;
    int rc = step->work.aside ? 0 : gfsi_master_step_look(job, to); /* the aside name is reserved */

    if (rc == 1 && to->type == GFS_UFS_DIRECTORY) {
        rc = gfsi_master_conflict_directory(job);
    }

    if (rc <= 0) {
        *to = (struct gfs_ufs_stat){.size = 0};
        return rc;
    }

    rc = gfsi_master_is_expected(job, step->work.to, to);
    if (rc != 0) {
        return rc < 0 ? rc : 0;
    }

    /* Where case does not count, it may be the source itself, which the delete of the old name would find after the rename. */
    const bool may_be_source = !step->at_bucket && strcmp(from->version, to->version) == 0;

    if (may_be_source && step->policy == GFSI_OVERWRITE) {
        step->policy = GFSI_KEEP_BOTH;
    }

    /* It may be the copy of a master that died before it said so. Outside of buckets, a look's copy would take the mode and
     * owner of the other file. */
    const bool compares =
        step->looks ? step->at_bucket && step->policy != GFSI_FAIL : !may_be_source;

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

    if (step->renames || step->looks || step->again || step->work.aside || step->work.inherited ||
        !expected->known || *job->known == '\0') {
        return 0;
    }

    int rc = gfsi_master_step_look(job, &to);

    if (rc < 0 ||
        (rc == 1 && (to.type != GFS_UFS_FILE || !gfsi_master_has_version(expected, to.version)))) {
        return rc < 0 ? rc : 0;
    }

    const struct gfs_ufs_target target = {.path = step->work.to, .replaces = to.version};

    gfs_str_copy(from.version, sizeof(from.version), job->known);
    rc = gfsi_master_step_copy(job, step->work.from, &from, &target, GFS_UFS_COPY_CHECKED_BEFORE,
                               step->version);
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
    if (rc != 0 || from.type == GFS_UFS_DIRECTORY) { /* another tool's */
        rc = rc == 0 || gfsi_master_is_gone(rc)
                 ? gfs_ufs_confirm_gone(job->ufs, step->work.from, &step->err)
                 : rc;
        return rc < 0 ? rc : file_is_gone(job);
    }

    rc = is_successor(job, job->known, &from);
    if (rc != 0) {
        return rc < 0 ? rc : file_is_gone(job);
    }

    rc = check_place(job, &from, &to);
    /* The attempt after a look compares no bytes, so the look itself replaces an object that has the same ones. */
    if (rc < 0 || (rc == 0 && step->looks)) {
        step->looked_in_vain |= rc == 0;
        return rc != 0 ? rc : GFS_EABORTED; /* nothing is in the way any more: again */
    }

    /* A source that another tool has replaced is moved all the same. The next listing finds the new version. */
    version = from.version_exact ? from.version : NULL;
    same = *job->known == '\0' || strcmp(job->known, from.version) == 0;
    gfsi_master_access_close(job);
    step->unmoved = false;
    rc = step->renames
             ? gfs_ufs_rename(job->ufs, step->work.from, version, step->work.to, &step->err)
             : GFS_EUNSUPPORTED;
    if (rc == GFS_EUNSUPPORTED) {
        const struct gfs_ufs_stat seen = to;
        const struct gfs_ufs_target target = {.path = step->work.to,
                                              .replaces = step->work.aside ? NULL : seen.version};

        rc = gfsi_master_step_copy(job, step->work.from, &from, &target, GFS_UFS_COPY_UNCHECKED,
                                   to.version);
    } else {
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

    job->step->unmoved = false;
    return rc < 0 ? rc
                  : gfsi_master_rclone_link_move(job, job->step->work.aside ? NULL : to.version);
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
    max = gfsi_master_path_max_of(&limits);
    rc = rc != 0 ? rc
                 : gfsi_master_view_outgrows(view, step->work.inode_id, len < max ? max - len : 0,
                                             LOOKS_MAX);
    return rc != 1 ? (rc == GFS_EBUSY ? 0 : rc)
                   : gfs_err_set(&step->err, GFS_ENAMETOOLONG,
                                 "something below the directory has a path that is too long for "
                                 "the origin: rename or remove it");
}

static int end_listing(void *arg, const struct gfs_ufs_listing *part, const char *below,
                       struct gfs_err *err)
{
    (void)arg;
    (void)part;
    (void)below;
    (void)err;
    return GFS_EEXIST;
}

/* Another tool's file has the source's name. In a bucket, the directory may exist beside it; else GFS_ENOTDIR or GFS_ENOENT. */
static int look_beside_file(struct gfsi_master_job *job)
{
    const struct gfs_ufs_pages pages = {.page = end_listing};
    struct gfs_ufs_listing *last = NULL;
    const int rc = job->step->at_bucket
                       ? gfs_ufs_list_pages(job->ufs, job->step->work.from, &pages, &last, job->err)
                       : GFS_ENOTDIR;

    gfs_ufs_listing_free(last);
    return rc == GFS_EEXIST ? 0 : rc;
}

struct sample {
    char path[GFSI_PATH_MAX];
    char version[GFSI_VERSION_MAX + 1];
};

/* Files that the origin should have below the directory's old name. Returns their number. */
static int take_sample(struct gfsi_master_job *job, struct sample out[SAMPLE_FILES])
{
    const struct gfsi_master_work *work = &job->step->work;
    const uint32_t elsewhere = GFSI_MARKS | GFSI_LINK | GFSI_SPECIAL;
    struct gfsi_master_view *view gfsi_master_auto_view = NULL;
    struct gfsi_master_walk *walk = NULL;
    struct gfsi_master_inode at;
    const char *path = NULL;
    int n = 0;
    int rc = gfsi_master_view_open(job->m->ns, &view, job->err);

    rc = rc != 0 ? rc : gfsi_master_walk_open(view, work->inode_id, &walk);
    for (int i = 0; rc == 0 && i < SAMPLE_LOOKS && n < SAMPLE_FILES; i++) {
        rc = gfsi_master_walk_next(walk, &at, &path);
        if (rc != 1) {
            break;
        }

        rc = 0;
        if ((at.flags & elsewhere) != 0) {
            gfsi_master_walk_prune(walk);
        } else if ((at.flags & (GFSI_DIRECTORY | GFSI_VERSION_EXACT)) == GFSI_VERSION_EXACT &&
                   snprintf(out[n].path, GFSI_PATH_MAX, "%s/%s", work->from, path) <
                       GFSI_PATH_MAX) {
            snprintf(out[n].version, sizeof(out[n].version), "%.*s", (int)at.version.len,
                     at.version.s);
            n++;
        }
    }

    gfsi_master_walk_close(walk);
    return rc == 0 || rc == GFS_ENOENT || rc == GFS_ENAMETOOLONG ? n : rc;
}

/* Whether a lost history has moved the directory, and made another one under its old name: most of its files are missing there, or
 * newer. 1 or 0. */
static int is_other_directory(struct gfsi_master_job *job)
{
    if (!job->step->work.inherited) {
        return 0;
    }

    struct sample *files gfs_auto_free = calloc(SAMPLE_FILES, sizeof(*files));
    const int n = files == NULL ? GFS_ENOMEM : take_sample(job, files);
    int others = 0;

    for (int i = 0; i < n; i++) {
        struct gfs_ufs_stat now;
        int rc = gfs_ufs_stat_path(job->ufs, files[i].path, &now, job->err);

        if (gfsi_master_is_gone(rc)) {
            rc = gfs_ufs_confirm_gone(job->ufs, files[i].path, job->err);
            rc = rc == 0 || gfsi_master_is_gone(rc) ? 1 : rc;
        }

        rc = rc != 0 ? rc : is_successor(job, files[i].version, &now);
        rc = rc != 0 ? rc : gfsi_master_conflict_is_newer(job, files[i].path, &now);
        /* The copy of the directory deals with an object that can't be read. */
        if (rc < 0 && gfs_err_retryable(rc)) {
            return rc;
        }

        others += rc == 1;
    }

    return n < 0 ? n : 2 * others > n;
}

static int move_directory(struct gfsi_master_job *job)
{
    struct gfsi_master_step *step = job->step;
    struct gfs_ufs_stat now;
    int rc = check_below(job);

    rc = rc != 0 ? rc : gfs_ufs_stat_path(job->ufs, step->work.from, &now, &step->err);
    rc = rc != 0 || now.type == GFS_UFS_DIRECTORY ? rc : look_beside_file(job);
    if (rc != 0) {
        return gfsi_master_is_gone(rc) ? directory_is_gone(job) : rc;
    }

    rc = is_other_directory(job);
    if (rc != 0) {
        return rc < 0 ? rc : directory_is_gone(job);
    }

    if (step->looks) {
        rc = gfsi_master_step_make_way(job);
        step->looked_in_vain = rc == 0;
        return rc != 0 ? rc : GFS_EABORTED;
    }

    /* A rename would take newer files along. After a copy, they stay. */
    const int has_newer = gfsi_master_conflict_is_newer(job, step->work.from, &now);

    if (has_newer < 0) {
        return has_newer;
    }

    if (step->renames && now.type == GFS_UFS_DIRECTORY && !has_newer) {
        step->unmoved = false;
        rc = gfs_ufs_rename(job->ufs, step->work.from, NULL, step->work.to, &step->err);
        if (rc != GFS_EUNSUPPORTED && rc != GFS_ENOTEMPTY && rc != GFS_EEXIST &&
            rc != GFS_ENOTDIR) {
            gfsi_master_directory_renamed(step);
            return rc;
        }

        /* After a rename that may have happened, the source may be another tool's new directory. */
        step->unmoved = !step->again || rc == GFS_EUNSUPPORTED;
    }

    return gfsi_master_copy_directory(job);
}

/* Whether the origin has refused the step, and both names are as before. An error can also come after a rename, as from the
 * directory's fsync. */
static bool is_refused(struct gfsi_master_job *job, int rc)
{
    const struct gfsi_master_work *work = &job->step->work;
    struct gfs_ufs_stat now;

    if (rc == 0 || rc == GFS_EIO || (gfs_err_retryable(rc) && rc != GFS_ENOSPC) ||
        gfs_ufs_stat_path(job->ufs, work->from, &now, NULL) != 0) {
        return false;
    }

    const int found = gfs_ufs_stat_path(job->ufs, work->to, &now, NULL);

    return gfsi_master_is_gone(found) ||
           (found == 0 &&
            (work->directory ? !job->step->again
                             : gfsi_master_has_version(&work->expected, now.version)));
}

int gfsi_master_step_move(struct gfsi_master_job *job)
{
    struct gfsi_master_step *step = job->step;
    const uint64_t unanswered = gfs_ufs_unanswered();
    const int rc = step->work.directory                 ? move_directory(job)
                   : gfs_ufs_is_rclone_link(job->known) ? move_rclone_link(job)
                                                        : move_file(job);

    /* A request without an answer may still arrive. */
    step->unmoved = step->renames && gfs_ufs_unanswered() == unanswered &&
                    (step->unmoved || is_refused(job, rc));
    return rc;
}
