/* Uploads whose end this leader has not heard of: the worker fell silent, or lost its connection to the origin. Such a
 * request may still be on its way. If it arrives after the file has got another name, no condition stops it: under
 * the old name there is nothing, as when it was sent. So the leader looks there again for ten minutes, and deletes
 * what that write has made.
 *
 * Another leader does not know of them. But a worker ends an upload by itself when it has not heard of the leader
 * for some seconds, so that leaves what an origin answers late. */
#include "writeback/late_priv.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <gfs/base/log.h>
#include <gfs/base/str.h>
#include <gfs/ufs/write.h>

#include "origin/loader_priv.h"
#include "quorum/quorum_priv.h"

#define LATE_MAX   4096 /* the oldest is forgotten for a new one */
#define LOOK_FIRST 5000 /* ms; the pause doubles with each look */
#define LOOK_LAST  (INT64_C(320) * 1000)
#define EXPIRY     (2 * LOOK_LAST + 60000) /* also if looks had to wait for room */

#define MOUNT_LOOKS_MAX 16 /* of GFSI_LATE_LOOKS_MAX */

struct gfsi_master_late {
    TAILQ_ENTRY(gfsi_master_late) next;
    struct gfs_map_node by_inode;
    uint64_t number; /* the list has them in this order */
    struct gfsi_master_late_file file;
    uint32_t mount_id;
    int64_t noted_ms;
    int64_t look_ms;
    int64_t pause_ms;
    char upload[GFSI_UPLOAD_MAX + 1];
    char path[];
};

static void forget(struct gfsi_master_follow *f, struct gfsi_master_late *late)
{
    TAILQ_REMOVE(&f->late, late, next);
    gfs_map_remove(&f->late_by_inode, &late->by_inode);
    free(late);
}

void gfsi_master_late_free(struct gfsi_master_follow *f)
{
    while (!TAILQ_EMPTY(&f->late)) {
        forget(f, TAILQ_FIRST(&f->late));
    }

    gfs_map_fini(&f->late_by_inode);
}

static struct gfsi_master_late *find(struct gfsi_master_follow *f,
                                     const struct gfsi_master_step *step,
                                     const struct gfsi_master_write *write)
{
    GFS_MAP_EACH_OF (late, &f->late_by_inode, step->work.inode_id, struct gfsi_master_late,
                     by_inode) {
        if (late->mount_id == step->mount_id && late->file.write.number == write->number &&
            late->file.write.series == write->series && strcmp(late->path, step->work.to) == 0) {
            return late;
        }
    }

    return NULL;
}

void gfsi_master_late_note(struct gfsi_master_follow *f, const struct gfsi_master_step *step)
{
    const struct gfsi_master_work *work = &step->work;
    const struct gfsi_master_write write = gfsi_master_write_of(work);
    struct gfsi_master_late *late = find(f, step, &write);
    size_t size = strlen(work->to) + 1;

    if (late == NULL) {
        late = calloc(1, sizeof(*late) + size);
        if (late == NULL) {
            return;
        }

        memcpy(late->path, work->to, size);
        late->mount_id = step->mount_id;
        late->number = ++f->noted;
        TAILQ_INSERT_TAIL(&f->late, late, next);
        gfs_map_insert(&f->late_by_inode, &late->by_inode, work->inode_id);
        if (f->late_by_inode.n > LATE_MAX) {
            forget(f, TAILQ_FIRST(&f->late));
        }
    }

    late->file = (struct gfsi_master_late_file){
        .inode_id = work->inode_id,
        .parent_id = step->parent_id,
        .next_id = step->next_id,
        .write = write,
        .kept = step->term != f->term,
        .stored = step->term != f->term,
    };
    memcpy(late->upload, work->expected.upload, sizeof(late->upload));
    late->pause_ms = LOOK_FIRST;
    late->noted_ms = gfsi_master_now_ms();
    late->look_ms = late->noted_ms + LOOK_FIRST;
}

void gfsi_master_late_doubt(struct gfsi_master_follow *f)
{
    struct gfsi_master_late *late;

    TAILQ_FOREACH(late, &f->late, next)
    {
        late->file.kept = late->file.stored = true;
    }
}

/* The namespace can't tell a late upload from a confirmed one: a listing drops a file that a directory hides, and the
 * object of a hard link has the id of the file's write. */
void gfsi_master_late_step_done(struct gfsi_master_follow *f, const struct gfsi_master_step *step)
{
    const struct gfsi_master_work *work = &step->work;
    const bool is_link = step->metadata.inode_id != 0;
    struct gfsi_master_late *late;

    if (!is_link && work->kind == GFSI_WORK_UPLOAD &&
        gfs_map_find(&f->late_by_inode, work->inode_id) == NULL) {
        return;
    }

    TAILQ_FOREACH(late, &f->late, next)
    {
        struct gfsi_master_late_file *file = &late->file;
        const bool same = file->inode_id == work->inode_id;

        if (late->mount_id != step->mount_id) {
            continue;
        }

        if (is_link || work->kind == GFSI_WORK_COPY || (work->kind == GFSI_WORK_UPLOAD && same)) {
            file->stored |= same;
            file->kept |=
                (file->stored && gfs_path_is_within(late->path, work->to)) || (same && step->lost);
        } else if (work->kind == GFSI_WORK_DELETE && (work->tree || !work->directory)) {
            const bool hits = work->tree ? gfs_path_is_within(late->path, work->from)
                                         : strcmp(late->path, work->from) == 0;

            file->kept &= !hits || step->stays;
            file->stored &= !same;
        }
    }
}

bool gfsi_master_late_made(struct gfsi_master_job *job, const char *path, const char *id,
                           bool *out_kept)
{
    struct gfsi_master_follow *f = job->step->follow;
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&f->mutex);
    const struct gfsi_master_late *late;

    TAILQ_FOREACH(late, &f->late, next)
    {
        if (late->mount_id == job->step->mount_id && strcmp(late->path, path) == 0 &&
            gfsi_master_write_is(&late->file.write, id)) {
            *out_kept = late->file.kept;
            return true;
        }
    }

    return false;
}

/* What one look has to know. Under the mutex. */
static void take(struct gfsi_master_step *step, const struct gfsi_master_late *late)
{
    step->late = late->file;
    memcpy(step->work.expected.upload, late->upload, sizeof(late->upload));
}

/* ---- one look ------------------------------------------------------------------------------- */

/* True unless the namespace proves that the file has left the step's path. Then `elsewhere` is the path at which the origin must
 * have version job->known, or "" if the file is dirty or was removed. */
static bool belongs(struct gfsi_master_job *job, uint64_t *index, char elsewhere[GFSI_PATH_MAX])
{
    const struct gfsi_master_late_file *file = &job->step->late;
    struct gfsi_master_view *view gfsi_master_auto_view = NULL;
    struct gfsi_master_inode inode;

    *elsewhere = '\0';
    if (file->kept || gfsi_master_view_open(job->m->ns, &view, NULL) != 0) {
        return true;
    }

    const int rc = gfsi_master_view_inode(view, file->inode_id, &inode);

    *index = gfsi_master_view_index(view);
    if (rc != 0) {
        return rc != GFS_ENOENT || file->stored;
    }

    if (gfsi_master_view_ufs_path(view, &inode, elsewhere, GFSI_PATH_MAX) != 0 ||
        strcmp(elsewhere, job->step->work.from) == 0) {
        return true;
    }

    memset(job->known, 0, sizeof(job->known));
    gfsi_master_job_know(job, view, &inode);
    *elsewhere = (inode.flags & GFSI_WRITTEN) != 0 ? '\0' : *elsewhere;
    return false;
}

/* Whether the file still waits for the upload of the same bytes. */
static bool may_resume(struct gfsi_master_job *job)
{
    const struct gfsi_master_late_file *file = &job->step->late;
    struct gfsi_master_view *view gfsi_master_auto_view = NULL;
    struct gfsi_master_holders at;

    if (gfsi_master_view_open(job->m->ns, &view, NULL) != 0) {
        return true;
    }

    const int rc = gfsi_master_view_holders(view, file->inode_id, &at);

    return rc == 0 ? at.writer == file->write.number : rc != GFS_ENOENT;
}

/* Whether the directory that the upload was for still is where the upload came. */
static bool is_there(struct gfsi_master_job *job)
{
    struct gfsi_master_view *view gfsi_master_auto_view = NULL;
    const char *path = job->step->work.from;
    const char *slash = strrchr(path, '/');
    size_t len = slash != NULL ? (size_t)(slash - path) : 0;
    struct gfsi_master_inode dir;
    char now[GFSI_PATH_MAX];

    return gfsi_master_view_open(job->m->ns, &view, NULL) == 0 &&
           gfsi_master_view_inode(view, job->step->late.parent_id, &dir) == 0 &&
           gfsi_master_view_ufs_path(view, &dir, now, sizeof(now)) == 0 && strlen(now) == len &&
           memcmp(now, path, len) == 0;
}

/* A listing may have shown it to readers meanwhile. */
static void hide(struct gfsi_master_job *job, uint64_t index)
{
    const char *path = job->step->work.from;
    const char *slash = strrchr(path, '/');

    if (!is_there(job)) {
        return; /* under that name, the directory has the file itself */
    }

    (void)gfsi_master_record_child(job->m, job->step->late.parent_id,
                                   slash == NULL ? path : slash + 1, index, gfs_clock_wall_ms(),
                                   NULL, NULL);
}

/* 1: an upload that came too late was there, and is deleted. 0: there is none. */
static int look(struct gfsi_master_job *job)
{
    struct gfsi_master_step *step = job->step;
    const char *path = step->work.from;
    char version[GFS_UFS_VERSION_MAX + 1];
    char id[GFS_UFS_WRITE_ID_MAX + 1];
    char elsewhere[GFSI_PATH_MAX];
    struct gfs_ufs_stat there;
    uint64_t index;
    int rc;

    const bool stays = belongs(job, &index, elsewhere);

    if (!stays || !may_resume(job)) {
        gfsi_master_step_abort_upload(job, path);
    }

    if (stays) {
        return 0;
    }

    rc = gfs_ufs_maker(job->ufs, path, id, version, &step->err);
    if (rc != 0 || !gfsi_master_write_is(&step->late.write, id)) {
        return rc == GFS_ENOENT ? 0 : rc;
    }

    if (!gfsi_master_still_leads(job->m) || belongs(job, &index, elsewhere)) {
        return GFS_EABORTED;
    }

    /* Another tool may have moved the object back, with its id. */
    rc = *elsewhere != '\0' ? gfs_ufs_stat_path(job->ufs, elsewhere, &there, &step->err) : 0;
    if (rc != 0 ||
        (*elsewhere != '\0' && (*job->known == '\0' || strcmp(there.version, job->known) != 0))) {
        return rc == GFS_ENOENT ? 0 : rc;
    }

    rc = gfs_ufs_delete(job->ufs, path, version, &step->err);
    if (rc != 0) {
        return rc;
    }

    gfs_info(GFSI_LOG, "an upload came after its file had got another name, and is deleted",
             "inode=%" PRIu64 " path=%s", step->late.inode_id, GFS_Q(path));
    hide(job, index);
    gfsi_master_late_tidy(job);
    return 1;
}

int gfsi_master_late_look(struct gfsi_master_job *job)
{
    (void)look(job);
    return GFS_EABORTED; /* the journal has nothing of this step */
}

/* The next one below a directory that was noted after `*number`, as a step of its own. */
static struct gfsi_master_step *next_below(struct gfsi_master_job *job, const char *dir,
                                           uint64_t *number)
{
    struct gfsi_master_follow *f = job->step->follow;
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&f->mutex);
    struct gfsi_master_step *step = NULL;
    const struct gfsi_master_late *late;
    size_t len = strlen(dir);

    TAILQ_FOREACH(late, &f->late, next)
    {
        if (late->number > *number && late->mount_id == job->step->mount_id &&
            strncmp(late->path, dir, len) == 0 && late->path[len] == '/') {
            break;
        }
    }

    step = late == NULL ? NULL : calloc(1, sizeof(*step));
    if (step != NULL) {
        *number = late->number;
        step->follow = f;
        step->mount_id = late->mount_id;
        gfs_str_copy(step->work.from, sizeof(step->work.from), late->path);
        take(step, late);
    }

    return step;
}

int gfsi_master_late_clear(struct gfsi_master_job *job, const char *path)
{
    struct gfsi_master_step *step;
    uint64_t number = 0;
    int n = 0;
    int rc = 0;

    while (rc == 0 && (step = next_below(job, path, &number)) != NULL) {
        struct gfsi_master_job one = {
            .m = job->m, .step = step, .err = &step->err, .ufs = job->ufs};

        rc = look(&one);
        n += rc == 1 ? 1 : 0;
        if (rc < 0 && rc != GFS_ECHANGED && gfs_err_retryable(rc)) {
            *job->err = step->err;
        } else {
            rc = 0; /* what can't be looked at is somebody else's */
        }

        free(step);
    }

    return rc != 0 ? rc : n;
}

/* ---- when ----------------------------------------------------------------------------------- */

/* Under the mutex. */
static struct gfsi_master_step *new_step(struct gfsi_master_follow *f,
                                         const struct gfsi_master_late *late)
{
    struct gfsi_master_step *step = gfsi_master_steps_beside(f, late->mount_id, late->path, "");

    if (step != NULL) {
        take(step, late);
    }

    return step;
}

/* The mount of each look that runs. */
struct looks {
    uint32_t mounts[GFSI_LATE_LOOKS_MAX];
    size_t n;
};

/* Under the mutex. */
static void find_looks(const struct gfsi_master_follow *f, struct looks *looks)
{
    const struct gfsi_master_step *step;

    TAILQ_FOREACH(step, &f->active, in_list)
    {
        if (step->state == GFSI_STEP_RUNS && step->late.inode_id != 0 &&
            looks->n < GFSI_LATE_LOOKS_MAX) {
            looks->mounts[looks->n++] = step->mount_id;
        }
    }
}

static bool has_room(const struct gfsi_master_follow *f, const struct looks *looks,
                     uint32_t mount_id)
{
    size_t same = 0;

    for (size_t i = 0; i < looks->n; i++) {
        same += looks->mounts[i] == mount_id;
    }

    return same < MOUNT_LOOKS_MAX && looks->n < GFSI_LATE_LOOKS_MAX &&
           f->n_active < GFSI_STEPS_ACTIVE_MAX;
}

size_t gfsi_master_late_choose(struct gfsi_master_follow *f,
                               struct gfsi_master_step *out[GFSI_LATE_LOOKS_MAX])
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&f->mutex);
    const int64_t now_ms = gfsi_master_now_ms();
    struct looks looks = {.n = 0};
    struct gfsi_master_late *next;
    size_t n = 0;

    find_looks(f, &looks);
    for (struct gfsi_master_late *late = TAILQ_FIRST(&f->late); late != NULL; late = next) {
        const bool expired = now_ms - late->noted_ms > EXPIRY;
        const bool is_due = !expired && late->look_ms <= now_ms;
        struct gfsi_master_step *step =
            is_due && has_room(f, &looks, late->mount_id) ? new_step(f, late) : NULL;

        if (step != NULL) {
            out[n++] = step;
            looks.mounts[looks.n++] = late->mount_id;
            late->look_ms = now_ms + late->pause_ms;
            late->pause_ms *= 2;
        }

        next = TAILQ_NEXT(late, next);
        if (expired || late->pause_ms > 2 * LOOK_LAST) {
            forget(f, late);
        }
    }

    return n;
}

void gfsi_master_late_turn(struct gfsi_master_follow *f)
{
    struct gfsi_master_step *steps[GFSI_LATE_LOOKS_MAX];
    const size_t n = gfsi_master_late_choose(f, steps);

    for (size_t i = 0; i < n; i++) {
        (void)gfsi_master_steps_submit(steps[i]); /* else after its pause */
    }
}
