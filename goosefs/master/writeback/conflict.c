/* What somebody else has changed at the origin, where a step would replace it. The mount says what happens then:
 *
 *   keep-both   the written file gets another name, here and at the origin; the other one has the name (default)
 *   overwrite   the other one is replaced
 *   fail        the written file stays with its workers until an operator decides
 *
 * If the other one was deleted, nothing can be lost, so the written file takes its place, but for `fail`. */
#include "writeback/step_priv.h"
#include "writeback/steps_priv.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include <gfs/base/name.h>
#include <gfs/base/str.h>

#include "namespace/era_priv.h"
#include "origin/loader_priv.h"
#include "quorum/quorum_priv.h"

#define POLICY_OF_MOUNT ".user.file.persistence.conflict"
#define SUFFIX_MAX      64
/* How far into a gap the dates of objects may lie that the last leader before it has ordered. */
#define LATE_UPLOAD_MS 2000
#define LATE_COPY_MS                                                                               \
    60000 /* a directory's copy goes on between entries, and its objects have no write id */

enum gfsi_master_policy gfsi_master_policy_of(const struct gfsi_master_mount *mount)
{
    const char *text = gfsi_master_mount_option(mount, POLICY_OF_MOUNT);

    return text == NULL                     ? GFSI_KEEP_BOTH
           : strcmp(text, "overwrite") == 0 ? GFSI_OVERWRITE
           : strcmp(text, "fail") == 0      ? GFSI_FAIL
                                            : GFSI_KEEP_BOTH;
}

static const char *shown(const char *version)
{
    return *version != '\0' ? version : "none";
}

void gfsi_master_follow_conflict(struct gfsi_master_follow *f, char out[GFS_ERR_TEXT_MAX])
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&f->mutex);

    memcpy(out, f->conflict, sizeof(f->conflict));
}

/* Counts a conflict, and keeps its text for operators. */
__attribute__((format(printf, 2, 3))) static void
count_conflict(const struct gfsi_master_step *step, const char *format, ...)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&step->follow->mutex);
    va_list arguments;

    gfs_metric_add(step->follow->m->count.conflicts, 1);
    va_start(arguments, format);
    vsnprintf(step->follow->conflict, sizeof(step->follow->conflict), format, arguments);
    va_end(arguments);
}

/* Logged and counted once for each conflict. */
static void tell(const struct gfsi_master_step *step, const char *path, const char *found,
                 const char *what)
{
    if (*found == '\0') { /* it may have been a master that died before it said so */
        gfs_info(GFSI_LOG, "the origin no longer has what was changed here",
                 "inode=%" PRIu64 " path=%s expected=%s then=%s", step->work.inode_id, GFS_Q(path),
                 GFS_Q(shown(step->work.expected.version)), GFS_Q(what));
        return;
    }

    gfs_warn(GFSI_LOG, "somebody else has changed at the origin what was changed here",
             "inode=%" PRIu64 " path=%s expected=%s found=%s then=%s", step->work.inode_id,
             GFS_Q(path), GFS_Q(shown(step->work.expected.version)), GFS_Q(shown(found)), what);
    count_conflict(step, "%.200s was changed here and by somebody else at the origin: %.250s", path,
                   what);
}

/* "model.pt" becomes "model.pt.conflict-20260102T030405Z-1f". A long name loses bytes before that, whole characters
 * of UTF-8. */
static void conflict_name(struct gfsi_master_str name, uint64_t id, char out[GFSI_NAME_MAX + 1])
{
    time_t now = (time_t)(gfs_clock_wall_ms() / 1000);
    char suffix[SUFFIX_MAX];
    struct tm tm;
    size_t len;
    size_t at;

    gmtime_r(&now, &tm);
    len = strftime(suffix, sizeof(suffix), GFS_NAME_CONFLICT "%Y%m%dT%H%M%SZ", &tm);
    len += (size_t)snprintf(suffix + len, sizeof(suffix) - len, "-%" PRIx64, id);
    at = name.len < GFSI_NAME_MAX - len ? name.len : GFSI_NAME_MAX - len;
    while (at > 0 && at < name.len && ((uint8_t)name.s[at] & 0xc0) == 0x80) {
        at--;
    }

    memcpy(out, name.s, at);
    memcpy(out + at, suffix, len + 1);
}

/* Readers see the other one at once, not after the next listing. Where that fails, the listing shows it. */
static void show_other(struct gfsi_master_job *job, uint64_t dir, const char *name)
{
    uint64_t since = gfsi_master_ns_applied(job->m->ns);
    int64_t now_ms = gfs_clock_wall_ms();
    struct gfsi_master_found other;

    if (gfsi_master_find_at_origin(job->ufs, job->step->work.to, &other, NULL) == 0) {
        (void)gfsi_master_record_child(job->m, dir, name, since, now_ms, &other, NULL);
    }
}

/* Whether the inode has a name that conflict_name has given it. */
static bool has_conflict_name(const struct gfsi_master_inode *inode)
{
    char end[SUFFIX_MAX];
    const size_t len = (size_t)snprintf(end, sizeof(end), "Z-%" PRIx64, inode->id);

    return inode->name.len > len && memcmp(inode->name.s + inode->name.len - len, end, len) == 0;
}

/* Gives the inode another name, unless it has been changed since the step began. */
static int step_aside(struct gfsi_master_job *job, char to[GFSI_NAME_MAX + 1])
{
    struct gfs_master *m = job->m;
    struct gfsi_master_step *step = job->step;
    struct gfsi_master_view *view gfsi_master_auto_view = NULL;
    Goosefs__V1__RenameEntry body = GOOSEFS__V1__RENAME_ENTRY__INIT;
    Goosefs__V1__JournalEntry entry = GOOSEFS__V1__JOURNAL_ENTRY__INIT;
    struct gfsi_master_flight flight = GFSI_FLIGHT_INIT;
    struct gfsi_master_inode inode;
    char name[GFSI_NAME_MAX + 1] = "";

    gfsi_master_step_abort_upload(job, step->work.to); /* its parts are bound to the name */

    int rc = gfsi_master_view_open(m->ns, &view, &step->err);

    rc = rc != 0 ? rc
         : step->metadata.inode_id != 0
             ? gfsi_master_view_metadata_inode(view, &step->metadata, &inode)
             : gfsi_master_view_inode(view, step->work.inode_id, &inode);
    if (rc != 0) {
        return rc == GFS_ENOENT ? GFS_EABORTED : rc;
    }

    /* Nobody else knows that name: the origin has made a file of the directory's marker, and would do so again. */
    if ((inode.flags & GFSI_DIRECTORY) != 0 && has_conflict_name(&inode)) {
        return gfs_err_set(&step->err, GFS_EEXIST,
                           "the origin has a file where the directory %.300s is to be: it may "
                           "store directory markers as files",
                           step->work.to);
    }

    conflict_name(inode.name, inode.id, to);
    memcpy(name, inode.name.s, inode.name.len);
    body.parent_id = inode.parent_id;
    body.to_parent_id = inode.parent_id;
    body.name = (ProtobufCBinaryData){inode.name.len, (uint8_t *)name};
    body.to_name = (ProtobufCBinaryData){strlen(to), (uint8_t *)to};
    body.no_replace = true;
    body.inode_id = inode.id;
    body.mark = step->work.mark;
    body.time_ms = gfs_clock_wall_ms();
    entry.body_case = GOOSEFS__V1__JOURNAL_ENTRY__BODY_RENAME;
    entry.rename = &body;
    gfsi_master_view_close(view); /* the journal waits for views */
    view = NULL;
    gfsi_master_flight_propose(m, &flight, &entry, 1);
    rc = gfsi_master_flight_end(&flight);
    rc = rc != 0 ? rc : flight.result < 0 ? (int)flight.result : 0;
    if (rc != 0) {
        return gfs_err_set(&step->err, rc, "it can't get the name %s", to);
    }

    show_other(job, body.parent_id, name);
    return 0;
}

int gfsi_master_conflict(struct gfsi_master_job *job, const char *found)
{
    struct gfsi_master_step *step = job->step;
    const char *expected = step->work.expected.version;
    char name[GFSI_NAME_MAX + 1];
    int rc;

    if (step->policy == GFSI_FAIL || (!step->looks && step->policy != GFSI_OVERWRITE)) {
        if (step->looks && step->failures == 1) {
            tell(step, step->work.to, found, "it waits for an operator");
        }

        return gfs_err_set(&step->err,
                           *found != '\0' && *expected == '\0' ? GFS_EEXIST : GFS_ECHANGED,
                           "somebody else has changed %s at the origin: version %s was expected, "
                           "and there is %s",
                           step->work.to, shown(expected), shown(found));
    }

    if (step->policy == GFSI_OVERWRITE || *found == '\0') {
        tell(step, step->work.to, found,
             *found != '\0' ? "the other one is replaced" : "it is written there again");
        return 0;
    }

    rc = step_aside(job, name);
    if (rc == 0) {
        tell(step, step->work.to, found, name);
    }

    return rc != 0 ? rc : GFS_EABORTED;
}

int gfsi_master_conflict_fall_back(struct gfsi_master_job *job, const char *why)
{
    const struct gfsi_master_step *step = job->step;
    char name[GFSI_NAME_MAX + 1];
    const int rc = step_aside(job, name);

    if (rc != 0) {
        return rc;
    }

    gfs_warn(GFSI_LOG, "a name shows the origin's version again, and its file is kept beside it",
             "inode=%" PRIu64 " path=%s kept=%s why=%s", step->work.inode_id, GFS_Q(step->work.to),
             GFS_Q(name), GFS_Q(why));
    count_conflict(step, "%.150s keeps its earlier version, because %s: the newer one is %.250s",
                   step->work.to, why, name);
    return GFS_EABORTED;
}

int gfsi_master_conflict_directory(struct gfsi_master_job *job)
{
    struct gfsi_master_step *step = job->step;

    if (step->looks && step->policy != GFSI_FAIL) {
        int rc = gfsi_master_remove_directory(job, step->work.to);

        if (rc != GFS_ENOTEMPTY) {
            return rc;
        }

        if (step->policy == GFSI_KEEP_BOTH) {
            return gfsi_master_conflict(job, "a directory");
        }
    }

    return gfs_err_set(
        &step->err, GFS_EISDIR,
        "%s is a directory at the origin: rename the file, or remove that directory there",
        step->work.to);
}

int gfsi_master_conflict_below(struct gfsi_master_job *job, char *path, size_t size,
                               const char *found)
{
    struct gfsi_master_step *step = job->step;
    char *slash = strrchr(path, '/');
    size_t len = (size_t)(slash + 1 - path);
    char name[GFSI_NAME_MAX + 1];

    if (step->policy == GFSI_OVERWRITE) {
        return 0;
    }

    if (step->policy == GFSI_FAIL) {
        return gfs_err_set(job->err, GFS_EEXIST, "somebody else has %s at the origin", path);
    }

    conflict_name((struct gfsi_master_str){slash + 1, strlen(slash + 1)}, ++step->conflicts, name);
    tell(step, path, found, name);
    return len + strlen(name) < size
               ? gfs_str_copy(path + len, size - len, name)
               : gfs_err_set(job->err, GFS_ENAMETOOLONG, "%s has no other name", path);
}

void gfsi_master_conflict_uncopied(struct gfsi_master_job *job, const char *path, int rc)
{
    struct gfsi_master_step *step = job->step;

    gfs_warn(GFSI_LOG, "an object can't be copied, and stays behind when its directory is renamed",
             "path=%s to=%s error=%s", GFS_Q(path), GFS_Q(step->work.to),
             GFS_Q(gfs_err_text(job->err, rc)));
    count_conflict(step, "%.200s keeps its old path, because the origin can't copy it: %.240s",
                   path, gfs_err_text(job->err, rc));
}

bool gfsi_master_conflict_keeps(struct gfsi_master_job *job, const char *found)
{
    struct gfsi_master_step *step = job->step;

    tell(step, step->work.from, found, step->policy == GFSI_OVERWRITE ? "deleted" : "it stays");
    step->stays = step->policy != GFSI_OVERWRITE;
    return step->stays;
}

void gfsi_master_conflict_lost(struct gfsi_master_job *job)
{
    struct gfsi_master_step *step = job->step;

    gfs_metric_add(job->m->count.conflicts, 1);
    gfs_warn(GFSI_LOG, "another tool has deleted or moved a renamed file before write-back",
             "inode=%" PRIu64 " path=%s to=%s", step->work.inode_id, GFS_Q(step->work.from),
             GFS_Q(step->work.to));
    if (*step->version != '\0') {
        step->other_dirs[step->n_other_dirs++] = step->work.to_dir;
    }
}

int gfsi_master_conflict_is_newer(struct gfsi_master_job *job, const char *path,
                                  const struct gfs_ufs_stat *now)
{
    const struct gfsi_master_step *step = job->step;
    struct gfsi_master_view *view = NULL;
    char id[GFS_UFS_WRITE_ID_MAX + 1];

    if (!step->work.inherited) {
        return 0;
    }

    int rc = gfsi_master_view_open(job->m->ns, &view, job->err);
    const int64_t ms =
        rc != 0 ? rc
                : gfsi_master_era_time_in_gap(view, step->work.expected.since_ms, now->mtime_ms);

    gfsi_master_view_close(view); /* the journal waits for views */
    if (ms <= LATE_UPLOAD_MS) {
        return ms < 0 ? (int)ms : 0;
    }

    if (ms > LATE_COPY_MS || now->type == GFS_UFS_DIRECTORY) {
        return 1;
    }

    rc = gfs_ufs_maker(job->ufs, path, id, NULL, job->err);
    return rc == 0 ? 1 : rc == GFS_ENOENT ? 0 : rc;
}

void gfsi_master_conflict_end(struct gfs_master *m, const struct gfsi_master_step *step)
{
    if (step->stays) {
        (void)gfsi_master_loader_begin(m->loader, step->mount_id, step->mount_id,
                                       step->work.from_dir);
    }

    for (size_t i = 0; i < step->n_other_dirs; i++) {
        (void)gfsi_master_loader_begin(m->loader, step->mount_id, step->mount_id,
                                       step->other_dirs[i]);
    }
}
