/* What workers are told with their heartbeats: files to upload. */
#include "writeback/steps_priv.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include <gfs/base/log.h>
#include <gfs/base/str.h>

#include "writeback/late_priv.h"
#include "registry/placement_priv.h"
#include "quorum/quorum_priv.h"

#define REPEAT_MS 1000 /* a task is told again: a worker gives up one of which it hears nothing */
#define CHAIN_MS  2000 /* that workers ask often after an upload for which another one waited */
#define WANTED_MS 1000 /* before the next try, when somebody waits */

/* Whether a copy in doubt has to leave the upload to another holder, also one that may be about to register. */
static bool has_other(const struct gfsi_master_follow *f, const struct gfsi_master_step *step)
{
    const int64_t now_ms = gfsi_master_now_ms(), since_ms = now_ms - GFSI_WORKER_GONE;

    for (size_t i = 0; i < step->work.n_workers; i++) {
        const uint64_t worker = step->work.workers[i];

        if (worker != step->worker &&
            (gfsi_master_placement_is_live(f->m->placement, worker, now_ms)
                 ? !step->last_resort
                 : f->begins_ms > since_ms ||
                       gfsi_master_placement_heard(f->m->placement, worker, since_ms))) {
            return true;
        }
    }

    return false;
}

static int fill_task(const struct gfsi_master_follow *f, struct gfs_arena *arena,
                     const struct gfsi_master_step *step, Goosefs__V1__UploadTask **out)
{
    const struct gfsi_master_write write = gfsi_master_write_of(&step->work);
    Goosefs__V1__UploadTask *task = gfs_arena_alloc(arena, sizeof(*task));
    char id[GFS_UFS_WRITE_ID_MAX + 1];

    if (task == NULL) {
        return GFS_ENOMEM;
    }

    goosefs__v1__upload_task__init(task);
    task->inode_id = step->work.inode_id;
    task->writer = step->work.writer;
    task->mark = step->work.mark;
    task->mount_id = step->mount_id;
    task->length = step->length;
    task->has_other = has_other(f, step);
    task->version_id = step->version_id;
    task->path = gfs_arena_strdup(arena, step->work.to);
    task->expected = gfs_arena_strdup(arena, step->expected);
    /* A damaged copy's parts outlive an abort that fails. */
    task->upload = gfs_arena_strdup(arena, step->damaged == 0 ? step->work.expected.upload : "");
    task->replaces_other = step->access.inherits_none;
    task->has_mode = step->access.has_mode;
    task->mode = step->access.mode;
    task->has_owner = step->access.has_uid && step->access.has_gid;
    task->has_uid = step->access.has_uid;
    task->has_gid = step->access.has_gid;
    task->has_mtime = true;
    task->mtime_ms = step->access.mtime_ms;
    task->mtime_ns = step->access.mtime_ns;
    task->uid = step->access.uid;
    task->gid = step->access.gid;
    gfsi_master_write_format(&write, id);
    task->id = gfs_arena_strdup(arena, id);
    *out = task;
    return task->path == NULL || task->expected == NULL || task->upload == NULL || task->id == NULL
               ? GFS_ENOMEM
               : 0;
}

/* Whether the file has another name or other bytes by now, or is gone. */
static bool is_outdated(struct gfsi_master_view *view, const struct gfsi_master_state *state,
                        const struct gfsi_master_step *step)
{
    struct gfsi_master_holders at;
    int rc = gfsi_master_view_holders(view, step->work.inode_id, &at);

    return state->applied_index >= step->work.mark &&
           (rc == GFS_ENOENT || (rc == 0 && at.mark != step->work.mark));
}

/* Under the mutex. */
static int fill_stops(struct gfsi_master_follow *f, struct gfsi_master_view *view, uint64_t worker,
                      struct gfs_arena *arena, Goosefs__V1__WorkerHeartbeatResponse *response)
{
    struct gfsi_master_step *step;
    struct gfsi_master_state state;

    gfsi_master_view_state(view, &state);
    TAILQ_FOREACH(step, &f->active, in_list)
    {
        if (step->state != GFSI_STEP_UPLOADS || step->worker != worker ||
            !is_outdated(view, &state, step) || gfsi_master_rest_finishes(f, view, step)) {
            continue;
        }

        if (response->stop_uploads == NULL) {
            response->stop_uploads = gfs_arena_alloc(arena, f->n_active * sizeof(uint64_t));
        }

        if (response->stop_uploads == NULL) {
            return GFS_ENOMEM;
        }

        response->stop_uploads[response->n_stop_uploads++] = step->work.writer;
    }

    return 0;
}

/* Under the mutex. A worker that was started anew begins its uploads again. The requests of before may still be on their
 * way. */
static void note_restart(struct gfsi_master_follow *f, uint64_t worker)
{
    const struct gfsi_master_step *step;

    TAILQ_FOREACH(step, &f->active, in_list)
    {
        if (step->state == GFSI_STEP_UPLOADS && step->worker == worker) {
            gfsi_master_late_note(f, step);
        }
    }
}

/* A worker counts a heartbeat when it has handled the answer. */
static bool has_task(const Goosefs__V1__WorkerHeartbeatRequest *beat,
                     const struct gfsi_master_step *step, int64_t now_ms)
{
    return step->told_sequence != 0 && beat->sequence >= step->told_sequence &&
           now_ms - step->told_ms < REPEAT_MS;
}

int gfsi_master_follow_uploads(struct gfsi_master_follow *f, struct gfsi_master_view *view,
                               const Goosefs__V1__WorkerHeartbeatRequest *beat,
                               struct gfs_arena *arena,
                               Goosefs__V1__WorkerHeartbeatResponse *response)
{
    if (beat->short_of_room) {
        gfsi_master_follow_waive_all(f); /* only uploaded files can be evicted */
    }

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&f->mutex);
    const int64_t now_ms = gfsi_master_now_ms();
    struct gfsi_master_step *step;
    uint64_t worker = beat->worker->id;
    int rc = fill_stops(f, view, worker, arena, response);

    if (rc != 0) {
        return rc;
    }

    response->uploads_follow =
        f->ordering.chain_ms != 0 && now_ms - f->ordering.chain_ms < CHAIN_MS;
    if (beat->sequence == 0) {
        note_restart(f, worker);
    }

    TAILQ_FOREACH(step, &f->active, in_list)
    {
        if (step->state != GFSI_STEP_UPLOADS || step->worker != worker ||
            has_task(beat, step, now_ms)) {
            continue;
        }

        step->told_sequence = beat->sequence + 1;
        step->told_ms = now_ms;
        if (response->uploads == NULL) {
            response->uploads =
                gfs_arena_alloc(arena, f->n_active * sizeof(Goosefs__V1__UploadTask *));
        }

        rc = response->uploads == NULL
                 ? GFS_ENOMEM
                 : fill_task(f, arena, step, &response->uploads[response->n_uploads++]);
        if (rc != 0) {
            break;
        }
    }

    return rc;
}

/* Whether the origin has said no. After another failure it may still do what it was asked. */
static bool is_refused(int rc)
{
    return rc == GFS_EEXIST || rc == GFS_ECHANGED || rc == GFS_ESTALE || rc == GFS_ECORRUPT ||
           rc == GFS_EPRECONDITION || rc == GFS_EPERM || rc == GFS_EISDIR || rc == GFS_ENOTDIR ||
           rc == GFS_ERANGE;
}

/* Under the mutex. Whether the uploader has lost the bytes of a file that the origin lacks. If all holders have, that is final: an
 * operator has to know which file it is. */
static void note_loss(struct gfsi_master_follow *f, struct gfsi_master_step *step, bool is_lost)
{
    const struct gfsi_master_work *work = &step->work;
    bool is_final = is_lost;

    for (size_t i = 0; i < work->n_workers; i++) {
        const uint64_t worker = work->workers[i];

        if (worker == step->worker) {
            step->lost_on[i] = is_lost ? worker : 0;
        }

        /* A worker that is away may come back with them. */
        is_final = is_final && step->lost_on[i] == worker &&
                   gfsi_master_placement_is_live(f->m->placement, worker, gfsi_master_now_ms());
    }

    if (!is_final) {
        return;
    }

    gfs_err_set(
        &step->err, step->rc,
        "a written file is lost: no worker has all its bytes; see 'goosefs fsadmin doctor'. "
        "Its path at the origin is %s",
        work->to);
    if (!step->told_lost) {
        step->told_lost = true;
        gfs_error(GFSI_LOG, "a written file is lost", "inode=%" PRIu64 " path=%s bytes=%" PRIu64,
                  work->inode_id, GFS_Q(work->to), step->length);
    }
}

void gfsi_master_follow_report(struct gfsi_master_follow *f, struct gfsi_master_view *view,
                               const Goosefs__V1__ReportUploadRequest *q)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&f->mutex);
    struct gfsi_master_step *step = gfsi_master_steps_find(f, q->inode_id);
    struct gfsi_master_state state;

    if (step == NULL || step->state != GFSI_STEP_UPLOADS || step->work.mark != q->mark) {
        return;
    }

    if (*q->upload != '\0') {
        if (gfs_str_copy(step->work.expected.upload, sizeof(step->work.expected.upload),
                         q->upload) == 0) {
            step->names_upload = true;
            f->awake = true;
            pthread_cond_signal(&f->changed);
        }

        return;
    }

    step->rc = q->error == 0 && *q->version == '\0' ? GFS_EPROTO : q->error;
    step->rc = step->rc > 0 || step->rc < GFS_ERR_LAST ? GFS_EPROTO : step->rc;
    gfs_str_copy(step->version, sizeof(step->version), q->version);
    gfs_err_set(&step->err, step->rc, "%.400s", q->text);
    if (step->rc != 0 && !is_refused(step->rc)) {
        gfsi_master_late_note(f, step);
    }

    /* A worker that is short of room drops the bytes of a file as soon as that is written anew. Nothing is lost then. */
    gfsi_master_view_state(view, &state);
    if (step->rc == GFS_ESTALE && is_outdated(view, &state, step)) {
        step->rc = GFS_EABORTED;
    } else if (step->rc == GFS_ECORRUPT) {
        step->damaged = step->worker;
    } else if (step->rc == GFS_EABORTED && !is_outdated(view, &state, step)) {
        step->rc =
            GFS_EUNAVAIL; /* by the origin: it counts as a failure, and is retried after a pause */
    }

    note_loss(f, step, step->rc == GFS_ESTALE || step->rc == GFS_ECORRUPT);
    step->overwritten = step->rc == GFS_EABORTED;
    gfsi_master_uploader_note(f, step);
    gfsi_master_steps_end(f, step);
}

/* The next one whose upload has to be recorded. */
static bool next_name(struct gfsi_master_follow *f, Goosefs__V1__UploadEntry *out,
                      char name[GFSI_UPLOAD_MAX + 1])
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&f->mutex);
    struct gfsi_master_step *step;

    TAILQ_FOREACH(step, &f->active, in_list)
    {
        if (step->names_upload) {
            step->names_upload = false;
            gfs_str_copy(name, GFSI_UPLOAD_MAX + 1, step->work.expected.upload);
            out->inode_id = step->work.inode_id;
            out->mark = step->work.mark;
            out->write = gfsi_master_write_number(step->work.inode_id, step->work.writer);
            out->upload = name;
            return true;
        }
    }

    return false;
}

/* The file got another name before the journal knew of the upload, so that nothing else aborts it. An overdue upload that
 * goes on is not late: its object has to stay. */
static void note_nameless(struct gfsi_master_follow *f, const Goosefs__V1__UploadEntry *upload)
{
    struct gfsi_master_view *view gfsi_master_auto_view = NULL;
    const int rc = gfsi_master_view_open(f->m->ns, &view, NULL);
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&f->mutex);
    struct gfsi_master_step *step = gfsi_master_steps_find(f, upload->inode_id);

    if (step != NULL && step->work.mark == upload->mark &&
        (rc != 0 || !gfsi_master_rest_finishes(f, view, step))) {
        gfsi_master_late_note(f, step);
    }
}

void gfsi_master_uploads_record(struct gfsi_master_follow *f)
{
    Goosefs__V1__UploadEntry upload = GOOSEFS__V1__UPLOAD_ENTRY__INIT;
    Goosefs__V1__JournalEntry entry = GOOSEFS__V1__JOURNAL_ENTRY__INIT;
    char name[GFSI_UPLOAD_MAX + 1];

    entry.body_case = GOOSEFS__V1__JOURNAL_ENTRY__BODY_UPLOAD;
    entry.upload = &upload;
    while (next_name(f, &upload, name)) {
        int64_t result = 0;
        int rc = gfsi_master_propose(f->m, &entry, &result, NULL);

        if (rc == 0 && result == 0) {
            note_nameless(f, &upload);
        }
    }
}

int gfsi_master_follow_wanted(struct gfsi_master_follow *f, uint64_t inode_id)
{
    gfsi_master_follow_waive(f, inode_id);

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&f->mutex);
    struct gfsi_master_step *step = gfsi_master_steps_find(f, inode_id);
    int64_t soon_ms = gfsi_master_now_ms() + WANTED_MS;
    struct gfsi_master_pause *pause = step == NULL ? gfsi_master_pauses_find(f, inode_id) : NULL;

    if (pause != NULL) {
        pause->next_ms = pause->next_ms < soon_ms ? pause->next_ms : soon_ms;
        return pause->rc;
    }

    if (step == NULL || step->state != GFSI_STEP_PAUSES) {
        return 0;
    }

    step->next_ms = step->next_ms < soon_ms ? step->next_ms : soon_ms;
    return gfsi_master_step_looks_next(step) || step->rc == GFS_EABORTED ? 0 : step->rc;
}

void gfsi_master_follow_all_wanted(struct gfsi_master_follow *f)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&f->mutex);

    gfsi_master_pauses_cut(f, 0, gfsi_master_now_ms() + WANTED_MS);
}
