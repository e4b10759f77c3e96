/* Brings the attributes of one name to the origin, and the object of a further name. No other step has its paths meanwhile.
 * A mode or owner that the origin refuses stays unsaved. A time or a link that it refuses for good is given up with a warning: the
 * bytes are there under the file's first name. */
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include <gfs/base/log.h>
#include <gfs/base/str.h>
#include <gfs/ufs/bulk.h>

#include "origin/origin_priv.h"
#include "quorum/quorum_priv.h"
#include "quorum/transport_priv.h"
#include "writeback/metadata_priv.h"

#define TOUCH_MS 2000 /* between mtime and ctime after touch(1) */

struct save {
    struct gfsi_master_job job;
    struct gfsi_master_origin *origin;
    bool at_bucket;
    bool touched;    /* the only change is a time of now */
    bool has_object; /* a further name has `object` */
    bool in_place;   /* ... which the step changes, and does not replace with a copy */
    struct gfsi_master_link_object object;
    uint64_t version_id;
    uint64_t parent_id;
    char name[GFSI_NAME_MAX + 1];
};

/* From a view that is newer than the begin of the step. ABORTED: its paths are not those of the inode any more. */
static int prepare(struct save *s)
{
    struct gfsi_master_step *step = s->job.step;
    struct gfsi_master_view *view gfsi_master_auto_view = NULL;
    struct gfsi_master_inode inode;
    struct gfsi_master_mount mount;
    struct gfsi_master_work work;
    int rc = gfsi_master_view_open(s->job.m->ns, &view, &step->err);

    rc = rc != 0 ? rc : gfsi_master_view_metadata(view, &step->metadata);
    rc = rc != 0 ? rc : gfsi_master_metadata_plan(view, &step->metadata, &inode, &work);
    if (rc != 0 || strcmp(work.from, step->work.from) != 0 || strcmp(work.to, step->work.to) != 0) {
        return rc != 0 && rc != GFS_EBUSY ? rc : GFS_EABORTED;
    }

    gfsi_master_access_of(&inode, &step->access);
    gfsi_master_job_know(&s->job, view, &inode);
    s->touched = !step->access.has_mode && ((inode.flags & GFSI_OWN) == 0 ||
                                            llabs(inode.mtime_ms - inode.ctime_ms) < TOUCH_MS);
    s->has_object = (inode.flags & GFSI_LINK) != 0 &&
                    gfsi_master_view_link_object(view, &inode, &s->object) == 0;
    s->version_id = inode.version_id;
    step->length = inode.length;
    s->parent_id = inode.parent_id;
    memcpy(s->name, inode.name.s, inode.name.len);
    rc = gfsi_master_view_mount(view, inode.mount_id, &mount);
    s->at_bucket = rc == 0 && gfsi_master_origin_is_bucket(s->job.m, &mount);
    step->policy = rc == 0 ? gfsi_master_policy_of(&mount) : GFSI_FAIL;
    step->looks = true; /* the name may change meanwhile */
    return rc != 0 ? rc
                   : gfsi_master_origins_get(s->job.m->origins, &mount, &s->origin, &step->err);
}

enum stage { BEGUN, REFUSED /* to be tried again */, ENDED };

/* With step->version, the object has another version now. Returns the result of the entry in *out. */
static int record(struct save *s, enum stage stage, int64_t *out)
{
    struct gfsi_master_step *step = s->job.step;
    const bool link = step->metadata.parent_id != 0;
    /* A listing from before the step would pass for a chmod at the origin (namespace/ns_owner.c). */
    const bool sets_listed_access =
        step->metadata.access && !s->at_bucket && s->job.m->opts.has_owner;
    Goosefs__V1__PinVersionsEntry__Pin pin = GOOSEFS__V1__PIN_VERSIONS_ENTRY__PIN__INIT;
    Goosefs__V1__PinVersionsEntry__Pin *pins[] = {&pin};
    Goosefs__V1__MetadataSaved saved = GOOSEFS__V1__METADATA_SAVED__INIT;
    Goosefs__V1__PinVersionsEntry body = GOOSEFS__V1__PIN_VERSIONS_ENTRY__INIT;
    Goosefs__V1__JournalEntry entry = GOOSEFS__V1__JOURNAL_ENTRY__INIT;

    saved.inode_id = step->metadata.inode_id;
    saved.index = stage == REFUSED ? 0 : step->metadata.index;
    saved.link = link;
    saved.directory_id = link ? step->metadata.parent_id : s->parent_id;
    saved.name.data = (uint8_t *)(link ? step->metadata.name : s->name);
    saved.name.len = strlen((const char *)saved.name.data);
    saved.begins = stage == BEGUN;
    saved.version = step->version;
    saved.version_id = s->version_id;
    saved.settles = stage != REFUSED && (*step->version != '\0' || sets_listed_access);
    pin.copied = true;
    pin.directory_id = saved.directory_id;
    pin.name = saved.name;
    pin.former = link ? s->object.version : s->job.known;
    pin.version = step->version;
    body.pins = pins;
    body.n_pins = (!link || s->in_place) && *step->version != '\0';
    body.saved = &saved;
    entry.body_case = GOOSEFS__V1__JOURNAL_ENTRY__BODY_PIN_VERSIONS;
    entry.pin_versions = &body;
    return gfsi_master_propose(s->job.m, &entry, out, &step->err);
}

/* Whether another tool has removed or replaced the object. */
static bool is_superseded(int rc)
{
    return rc == GFS_ECHANGED || rc == GFS_ENOENT || rc == GFS_ENOTDIR || rc == GFS_EEXIST ||
           rc == GFS_EISDIR;
}

/* Whether another attempt may succeed. Expired credentials are refreshed. */
static bool may_pass(int rc)
{
    return !is_superseded(rc) && rc != GFS_EPRECONDITION && rc != GFS_ERANGE && rc != GFS_EINVAL &&
           rc != GFS_ENAMETOOLONG && rc != GFS_EUNSUPPORTED;
}

/* ---- attributes ----------------------------------------------------------------------------- */

static bool has_all(const struct gfs_ufs_access *have, const struct gfs_ufs_access *want)
{
    const bool link = want->type == S_IFLNK;

    return have->type == want->type &&
           (!want->has_mode || link || (have->has_mode && have->mode == want->mode)) &&
           (!want->has_uid || (have->has_uid && have->uid == want->uid)) &&
           (!want->has_gid || (have->has_gid && have->gid == want->gid)) && have->has_mtime &&
           have->mtime_ms == want->mtime_ms && have->mtime_ns == want->mtime_ns;
}

/* Whether an object is the result of an attempt whose end was not recorded, in a store where new metadata make a new version. */
static bool is_saved(const struct save *s, const struct gfs_ufs_stat *now)
{
    return s->at_bucket && now->type == GFS_UFS_FILE && now->size == s->job.step->length &&
           has_all(&now->stored, &s->job.step->access);
}

/* Whether `now` is what an unrecorded change of attributes has made of `version`: it has the wanted attributes
 * after a failed attempt, or that change's id. 1 or 0. */
static int stems_from(const struct save *s, const char *path, const char *version,
                      const struct gfs_ufs_stat *now)
{
    if (s->job.step->again && is_saved(s, now)) {
        return 1;
    }

    char id[GFS_UFS_WRITE_ID_MAX + 1];
    char seen[GFS_UFS_VERSION_MAX + 1];
    const int rc =
        s->at_bucket ? gfs_ufs_maker(s->job.ufs, path, id, seen, &s->job.step->err) : GFS_ENOENT;

    if (rc != 0) {
        return gfs_err_retryable(rc) ? rc : 0;
    }

    return strcmp(seen, now->version) == 0 && gfsi_master_write_is_attributes(version, id);
}

/* A file system refuses even the mode that another user's file has already. Nothing is unsaved then. */
static bool has_mode_anyway(const struct save *s, const char *path)
{
    struct gfs_ufs_access now = {.has_mode = false};

    return !s->at_bucket && gfs_ufs_directory_access(s->job.ufs, path, &now, NULL) == 0 &&
           now.has_mode && now.mode == s->job.step->access.mode;
}

/* Of the object with this version. A new one goes to step->version. */
static int save_attributes(struct save *s, const char *path, const char *version)
{
    struct gfsi_master_step *step = s->job.step;
    const bool is_object = s->at_bucket && step->access.type != S_IFDIR;
    struct gfs_ufs_target target = {
        .path = path, .replaces = is_object ? version : NULL, .access = &step->access};
    char id[GFS_UFS_WRITE_ID_MAX + 1];
    char now_version[GFS_UFS_VERSION_MAX + 1] = "";
    struct gfs_ufs_stat now;
    int rc = is_object ? gfs_ufs_stat_path(s->job.ufs, path, &now, &step->err) : 0;

    if (rc != 0 || (!s->at_bucket && !step->metadata.access)) {
        return rc;
    }

    if (target.replaces != NULL) {
        gfsi_master_write_format_attributes(version, id);
        target.id = id;
    }

    if (target.replaces != NULL && strcmp(version, now.version) != 0) {
        rc = stems_from(s, path, version, &now);
    }

    if (rc < 0) {
        return rc;
    }

    if (rc == 1) {
        gfs_str_copy(step->version, sizeof(step->version), now.version);
        target.replaces = step->version;
    }

    /* touch(1) is no reason to replace an object that has no time of its own. */
    if (is_object && (now.type != GFS_UFS_FILE || has_all(&now.stored, &step->access) ||
                      (s->touched && !now.stored.has_mtime))) {
        return 0;
    }

    rc = gfs_ufs_set_access(s->job.ufs, &target, now_version, &step->err);

    /* The repeat of a request whose answer was lost meets that request's version. */
    if (rc == GFS_ECHANGED && gfs_ufs_stat_path(s->job.ufs, path, &now, NULL) == 0 &&
        is_saved(s, &now)) {
        rc = gfs_str_copy(now_version, sizeof(now_version), now.version);
    }

    if (rc == 0 && *now_version != '\0') {
        gfs_str_copy(step->version, sizeof(step->version), now_version);
    }

    return rc == GFS_EUNSUPPORTED || (rc == GFS_EPERM && has_mode_anyway(s, path)) ? 0 : rc;
}

/* ---- the object of a further name ----------------------------------------------------------- */

/* The origin has refused a copy, so whatever is there is not that copy. The step's record says again what the name had before. */
static void take_back(struct save *s)
{
    gfs_str_copy(s->job.step->version, sizeof(s->job.step->version),
                 s->has_object ? s->object.version : GFSI_LINK_NO_OBJECT);
    s->version_id = s->has_object ? s->object.version_id : 0;
}

/* A gateway's 404, an aborted upload and a missing root are GFS_ENOENT too, and no reason to give a link or attributes up. */
static int check_source_gone(struct save *s)
{
    struct gfsi_master_step *step = s->job.step;
    struct gfs_ufs_stat now;
    int rc = gfs_ufs_stat_path(s->job.ufs, step->work.from, &now, NULL);

    if (gfsi_master_is_gone(rc)) {
        rc = gfs_ufs_confirm_gone(s->job.ufs, step->work.from, &step->err);
        return rc < 0 ? rc : GFS_ENOENT;
    }

    return rc == 0 && now.type == GFS_UFS_DIRECTORY
               ? GFS_ENOENT
               : gfs_err_wrap(&step->err, GFS_EUNAVAIL, "the source still exists");
}

/* After a failure, which may have come after the copy: whether the name has what it had before, or something else. */
static bool has_no_copy(const struct save *s, const char *before)
{
    const struct gfsi_master_step *step = s->job.step;
    struct gfs_ufs_stat now;
    const int rc = gfs_ufs_stat_path(s->job.ufs, step->work.to, &now, NULL);

    return rc == GFS_ENOENT || (rc == 0 && (strcmp(now.version, before) == 0 ||
                                            (*s->job.link == '\0' && now.size != step->length)));
}

static int copy_object(struct save *s, const char *replaces)
{
    struct gfsi_master_job *job = &s->job;
    struct gfsi_master_step *step = job->step;
    const struct gfs_ufs_target target = {
        .path = step->work.to, .replaces = replaces, .access = &step->access};
    struct gfs_ufs_stat source = {.version_exact = *job->known != '\0'};
    int64_t begun = 0;
    int rc = record(s, BEGUN, &begun);

    if (rc != 0 || begun != 1) {
        return rc != 0 ? rc : GFS_EABORTED;
    }

    const uint64_t unanswered = gfs_ufs_unanswered();

    gfs_str_copy(source.version, sizeof(source.version), job->known);
    rc = *job->link != '\0'
             ? gfs_ufs_put_link(job->ufs, &target, job->link, step->version, &step->err)
             : gfsi_master_step_copy(job, step->work.from, &source, &target, GFS_UFS_COPY_UNCHECKED,
                                     step->version);
    if (rc != 0 && !may_pass(rc)) {
        take_back(s);
    }

    rc = rc == GFS_ENOENT ? check_source_gone(s) : rc;
    /* Else the next attempt would take another tool's object for this one's copy. */
    if (rc != 0 && may_pass(rc) && gfs_ufs_unanswered() == unanswered && has_no_copy(s, replaces)) {
        take_back(s);
        (void)record(s, REFUSED, NULL);
    }

    return rc;
}

static int save_link(struct save *s)
{
    struct gfsi_master_step *step = s->job.step;
    struct gfs_ufs_stat there = {.size = 0};
    const int found = gfsi_master_step_look(&s->job, &there);
    const bool recorded = s->has_object && strcmp(s->object.version, there.version) == 0;
    const bool begun = s->has_object && *s->object.version == '\0';
    struct gfs_ufs_stat known = {.size = there.size};

    gfs_str_copy(known.version, sizeof(known.version), s->job.known);

    const bool same_etag = gfsi_master_same_etag(&s->job, &there, &known);

    if (found < 0) {
        return found;
    }

    const int own = found == 0 || recorded || begun || same_etag ? 1
                    : s->has_object ? stems_from(s, step->work.to, s->object.version, &there)
                                    : 0;
    const bool foreign = own == 0;

    if (own < 0) {
        return own;
    }

    if ((found == 1 && there.type != GFS_UFS_FILE) || (foreign && step->policy == GFSI_FAIL)) {
        return gfs_err_set(&step->err, GFS_EEXIST, "another writer has put an object there");
    }

    s->in_place = found == 1 && recorded && s->object.version_id == s->version_id;

    int rc = foreign ? gfsi_master_conflict(&s->job, there.version) : 0;

    rc = rc != 0 || s->in_place ? rc : copy_object(s, there.version);

    char version[GFS_UFS_VERSION_MAX + 1];

    gfs_str_copy(version, sizeof(version), s->in_place ? there.version : step->version);
    return rc != 0 ? rc : save_attributes(s, step->work.to, version);
}

/* ---- the step ------------------------------------------------------------------------------- */

static int save(struct save *s)
{
    struct gfsi_master_step *step = s->job.step;
    const bool link = step->metadata.parent_id != 0;

    if (!link && gfs_ufs_is_rclone_link(s->job.known)) {
        return 0;
    }

    int rc = s->has_object && gfs_ufs_is_rclone_link(s->object.version)
                 ? gfsi_master_rclone_object_delete(&s->job, step->work.to, s->object.version)
                 : 0;

    if (rc == 0 || rc == GFS_ECHANGED) {
        rc = link
                 ? save_link(s)
                 : save_attributes(s, step->work.from, *s->job.known != '\0' ? s->job.known : NULL);
    }

    if (rc == GFS_ENOENT && !link && s->at_bucket && step->access.type != S_IFDIR) {
        rc = check_source_gone(s);
    }

    if (rc != 0 && !link && step->metadata.access && !is_superseded(rc)) {
        return gfs_err_wrap(&step->err, rc, "the origin lacks the mode or owner of /%.200s",
                            step->work.from);
    }

    /* The key may be a read-only one. A hard link is worth any wait for a better key. */
    if (rc == 0 || (may_pass(rc) && (rc != GFS_EPERM || link))) {
        return rc;
    }

    gfs_warn(GFSI_LOG,
             link ? "a hard link gets no object at the origin"
                  : "the origin keeps its mode, owner and time",
             "path=%s why=%s", GFS_Q(link ? step->work.to : step->work.from),
             GFS_Q(gfs_err_text(&step->err, rc)));
    gfs_metric_add(s->job.m->count.step_failures, 1);
    return 0;
}

void gfsi_master_metadata_run(struct gfs_master *m, struct gfsi_master_step *step)
{
    struct save s = {.job = {.m = m, .step = step, .err = &step->err}};
    int rc = gfsi_master_follow_leads(step->follow) ? prepare(&s) : GFS_EABORTED;

    if (rc == 0) {
        s.job.ufs = gfsi_master_origin_ufs(s.origin);
        rc = save(&s);
    }

    gfsi_master_origin_put(m->origins, s.origin);
    step->rc = rc == 0 || rc == GFS_ENOENT ? record(&s, ENDED, NULL) : rc;
    gfsi_master_metadata_ended(step);
}
