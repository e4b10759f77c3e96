#include "tasks/uploads.h"

#include <inttypes.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/cond.h>
#include <gfs/base/log.h>
#include <gfs/base/map.h>
#include <gfs/base/thread.h>

#include "heartbeat/link.h"
#include "tasks/upload_queue.h"
#include "worker_priv.h"
#include "store/written.h"
#include "tasks/labels.h"
#include "tasks/upload_results.h"

/* Each with 1 MiB at most; an upload in parts has 4 more. */
#define THREADS (GFSI_TURNS_MAX + GFSI_TURNS_RESERVE)
/* So long after the last word of the leader an upload ends: this process may have been halted, and another worker
 * has the task by then. */
#define SURE (8 * GFS_NS_PER_S)
/* After the last upload, the leader records the results before it begins more. */
#define LINGER (500 * GFS_NS_PER_MS)

struct job {
    struct gfsi_worker_turn turn; /* the first member; under the mutex */
    struct gfs_map_node by_writer;
    uint64_t inode_id;
    uint64_t writer;
    uint64_t mark; /* that the masters know it by now; under the mutex */
    uint64_t length;
    uint64_t version_id;
    uint32_t mount_id;
    atomic_bool stopped;
    _Atomic int64_t told_ns; /* when the leader was asked that told of it last */
    char *path;              /* "": the file is only cut */
    char *expected;
    char *upload;
    char *id;
    bool has_other;
    struct gfs_ufs_access access;
};

struct gfsi_worker_uploads {
    const struct gfs_worker *worker;
    pthread_mutex_t mutex;
    pthread_cond_t changed;
    bool stopping;
    bool leaving;
    struct gfs_map jobs;
    struct gfsi_worker_turns queue;
    struct gfsi_worker_spare spare;
    struct gfsi_worker_upload_results *results;
    int64_t busy_ns; /* of the last heartbeat that found jobs */
    pthread_t threads[THREADS];
    size_t n_threads; /* started when jobs wait for one */
    size_t n_idle;    /* of them, those that wait for a job or have yet to look for one */
    struct gfs_metric *m_done;
    struct gfs_metric *m_failed;
};

static struct job *job_of(struct gfsi_worker_turn *turn)
{
    return (struct job *)turn;
}

static void free_job(struct job *job)
{
    free(job->path);
    free(job->expected);
    free(job->upload);
    free(job->id);
    free(job);
}

/* Under the mutex. */
static void remove_job(struct gfsi_worker_uploads *uploads, struct job *job)
{
    gfsi_worker_turns_remove(&uploads->queue, &job->turn);
    gfs_map_remove(&uploads->jobs, &job->by_writer);
    free_job(job);
}

/* ---- one upload ----------------------------------------------------------------------------- */

static struct gfs_write_ticket ticket_of(const struct job *job)
{
    return (struct gfs_write_ticket){.inode_id = job->inode_id,
                                     .file_id = job->writer,
                                     .session = GFSI_WRITTEN_MASTERS,
                                     .length_max = job->length,
                                     .mount_id = job->mount_id,
                                     .path = job->path};
}

struct attempt {
    struct gfsi_worker_uploads *uploads;
    const struct gfs_worker *worker;
    struct job *job;
    bool waits; /* for another turn */
    char version[GFS_UFS_VERSION_MAX + 1];
};

static void report(const struct gfsi_worker_uploads *uploads, const struct job *job, uint64_t mark,
                   const struct attempt *a, int rc, const struct gfs_err *why, size_t pending)
{
    Goosefs__V1__ReportUploadRequest request = GOOSEFS__V1__REPORT_UPLOAD_REQUEST__INIT;

    request.inode_id = job->inode_id;
    request.mark = mark;
    request.error = rc;
    request.version = (char *)(uintptr_t)a->version;
    request.text = (char *)(uintptr_t)gfs_err_text(why, rc);
    gfsi_worker_upload_results_add(uploads->results, &request, pending);
}

/* If this worker is lost, another one goes on with the upload. */
static void tell_begun(void *arg, const char *upload)
{
    const struct attempt *a = arg;
    Goosefs__V1__ReportUploadRequest request = GOOSEFS__V1__REPORT_UPLOAD_REQUEST__INIT;

    pthread_mutex_lock(&a->uploads->mutex);
    request.mark = a->job->mark;
    pthread_mutex_unlock(&a->uploads->mutex);
    request.inode_id = a->job->inode_id;
    request.upload = (char *)(uintptr_t)upload;
    gfsi_worker_upload_report(a->worker, &request);
}

static bool is_wanted(void *arg)
{
    const struct job *job = ((const struct attempt *)arg)->job;

    return !atomic_load(&job->stopped) && gfs_clock_mono() - atomic_load(&job->told_ns) < SURE;
}

static bool may_be_hollow(void *arg)
{
    struct attempt *a = arg;
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&a->uploads->mutex);

    a->waits = !gfsi_worker_turns_is_hollow(&a->uploads->queue, &a->job->turn);
    return !a->waits;
}

static int upload(void *arg, struct gfs_ufs *ufs, struct gfs_err *err)
{
    struct attempt *a = arg;
    const struct gfsi_worker_upload what = {
        .file_id = a->job->writer,
        .inode_id = a->job->inode_id,
        .length = a->job->length,
        .version_id = a->job->version_id,
        .target = {.path = a->job->path,
                   .replaces = a->job->expected,
                   .id = a->job->id,
                   .access = &a->job->access},
        .upload = a->job->upload,
        .has_other = a->job->has_other,
        .begun = tell_begun,
        .is_wanted = is_wanted,
        .may_be_hollow = may_be_hollow,
        .arg = a,
    };
    struct gfsi_worker_written *written = gfsi_worker_store_written(a->worker->store);
    const struct gfs_write_ticket closed = ticket_of(a->job);

    gfsi_worker_uploads_seal(written, &closed);

    int rc = gfsi_worker_written_upload(written, &what, ufs, a->version, err);

    if (rc == GFS_EPRECONDITION) {
        rc = gfsi_worker_uploads_end_writer(written, &closed, true, err);
        rc = rc < 0 ? rc : gfsi_worker_written_upload(written, &what, ufs, a->version, err);
    }
    return rc;
}

static void cut(const struct gfs_worker *worker, const struct job *job)
{
    struct gfsi_worker_written *written = gfsi_worker_store_written(worker->store);
    const struct gfs_write_ticket closed = ticket_of(job);
    struct gfs_err err = GFS_ERR_INIT;

    gfsi_worker_uploads_seal(written, &closed);

    /* The order to cut is proof by itself, so the label need not say that the file is closed. */
    int rc = gfsi_worker_uploads_end_writer(written, &closed, false, &err);

    gfs_debug("worker", "a closed file is cut to its length",
              "inode=%" PRIu64 " bytes=%" PRIu64 " error=%s", job->inode_id, job->length,
              GFS_Q(rc < 0 ? gfs_err_text(&err, rc) : ""));
}

/* False: it has to wait for another turn. */
static bool run(struct gfsi_worker_uploads *uploads, struct job *job)
{
    if (*job->path == '\0') {
        cut(uploads->worker, job);
        return true;
    }

    struct attempt a = {.uploads = uploads, .worker = uploads->worker, .job = job};
    struct gfs_err err = GFS_ERR_INIT;
    int rc = gfsi_worker_mounts_use(uploads->worker->mounts, job->mount_id, upload, &a, &err);

    if (a.waits) {
        return false;
    }

    pthread_mutex_lock(&uploads->mutex);

    uint64_t mark = job->mark;
    bool stopping = uploads->stopping;
    size_t pending = uploads->jobs.n - 1;

    pthread_mutex_unlock(&uploads->mutex);
    gfs_debug("worker", "upload ended", "inode=%" PRIu64 " bytes=%" PRIu64 " error=%s",
              job->inode_id, job->length, GFS_Q(rc < 0 ? gfs_err_text(&err, rc) : ""));
    gfs_metric_add(rc < 0 ? uploads->m_failed : uploads->m_done, 1);
    if (!stopping) {
        report(uploads, job, mark, &a, rc, &err, pending);
    }
    if (rc == 0) {
        gfsi_worker_written_remember(gfsi_worker_store_written(uploads->worker->store),
                                     (struct gfsi_worker_written_id){job->writer, job->inode_id});
    }
    return true;
}

static bool has_spare_connection(void *arg, const struct gfsi_worker_turn *turn)
{
    const struct gfsi_worker_uploads *uploads = arg;

    return gfsi_worker_mounts_spare(uploads->worker->mounts, ((const struct job *)turn)->mount_id);
}

static void *uploads_main(void *arg);

/* Under the mutex. */
static bool start_thread(struct gfsi_worker_uploads *uploads)
{
    if (uploads->stopping || uploads->n_threads == THREADS ||
        gfs_thread_start(&uploads->threads[uploads->n_threads], "upload", uploads_main, uploads) !=
            0) {
        return false;
    }
    uploads->n_threads++;
    uploads->n_idle++;
    return true;
}

/* Under the mutex. The thread that is woken wakes the next one in its turn. */
static void wake_next(struct gfsi_worker_uploads *uploads)
{
    if (gfsi_worker_turns_next(&uploads->queue, &uploads->spare) == NULL) {
        return;
    }
    if (uploads->n_idle > 0) {
        pthread_cond_signal(&uploads->changed);
    } else {
        (void)start_thread(uploads); /* else the job waits for a thread that runs */
    }
}

static void *uploads_main(void *arg)
{
    struct gfsi_worker_uploads *uploads = arg;
    bool more_may_run = true; /* the end of a tiny upload makes room for just one */

    pthread_mutex_lock(&uploads->mutex);
    while (!uploads->stopping) {
        struct gfsi_worker_turn *turn =
            uploads->leaving ? NULL : gfsi_worker_turns_take(&uploads->queue, &uploads->spare);

        if (turn == NULL) {
            pthread_cond_wait(&uploads->changed, &uploads->mutex);
            more_may_run = true;
            continue;
        }
        uploads->n_idle--;
        if (more_may_run) {
            wake_next(uploads);
        }
        pthread_mutex_unlock(&uploads->mutex);

        bool ended = run(uploads, job_of(turn));

        pthread_mutex_lock(&uploads->mutex);
        uploads->n_idle++;
        more_may_run = turn->size != GFSI_TURN_TINY;
        if (ended) {
            remove_job(uploads, job_of(turn));
        } else if (atomic_load(&job_of(turn)->stopped)) {
            gfsi_worker_turns_hurry(&uploads->queue, turn);
        } else {
            gfsi_worker_turns_requeue(&uploads->queue, turn);
        }
        if (uploads->leaving) {
            pthread_cond_broadcast(&uploads->changed); /* somebody waits for the last one */
        }
    }
    pthread_mutex_unlock(&uploads->mutex);
    return NULL;
}

/* ---- what the masters say -------------------------------------------------------------------- */

/* Under the mutex. */
static struct job *find(const struct gfsi_worker_uploads *uploads, uint64_t writer,
                        uint64_t inode_id)
{
    GFS_MAP_EACH_OF (job, &uploads->jobs, writer, struct job, by_writer) {
        if (job->inode_id == inode_id) {
            return job;
        }
    }
    return NULL;
}

/* Under the mutex. The masters hear of the end at once, also if it has not begun. */
static void stop(struct gfsi_worker_uploads *uploads, struct job *job)
{
    if (!atomic_exchange(&job->stopped, true) && !job->turn.runs) {
        gfsi_worker_turns_hurry(&uploads->queue, &job->turn);
    }
}

/* Under the mutex. What waits here, and nobody has asked for any more, takes the place of others. */
static void stop_forgotten(struct gfsi_worker_uploads *uploads)
{
    int64_t now = gfs_clock_mono();

    GFS_MAP_EACH (job, &uploads->jobs, struct job, by_writer) {
        if (!job->turn.runs && now - atomic_load(&job->told_ns) > SURE) {
            stop(uploads, job);
        }
    }
}

static struct gfs_ufs_access access_of(const Goosefs__V1__UploadTask *task)
{
    return (struct gfs_ufs_access){
        .has_mode = task->has_mode,
        .has_uid = task->has_uid,
        .has_gid = task->has_gid,
        .has_mtime = task->has_mtime,
        .inherits_none = task->replaces_other,
        .mode = task->mode,
        .uid = task->uid,
        .gid = task->gid,
        .mtime_ms = task->mtime_ms,
        .mtime_ns = task->mtime_ns,
    };
}

/* Under the mutex. */
static void take_task(struct gfsi_worker_uploads *uploads, int64_t asked_ns,
                      const Goosefs__V1__UploadTask *task)
{
    struct job *job = find(uploads, task->writer, task->inode_id);

    if (job != NULL && strcmp(job->path, task->path) == 0 &&
        (*task->id == '\0' || strcmp(job->id, task->id) == 0)) {
        job->mark = task->mark; /* perhaps another leader's */
        atomic_store(&job->told_ns, asked_ns);
        return;
    }
    if (job != NULL) { /* under a name of before: the new one is told again */
        stop(uploads, job);
        return;
    }
    if (*task->path != '\0' && gfsi_worker_upload_results_has(uploads->results, task)) {
        return;
    }
    job = uploads->jobs.n < GFSI_UPLOADS_MAX && !uploads->leaving ? calloc(1, sizeof(*job)) : NULL;
    if (job == NULL) {
        return;
    }
    job->inode_id = task->inode_id;
    job->writer = task->writer;
    job->mark = task->mark;
    job->length = task->length;
    job->version_id = task->version_id;
    atomic_init(&job->told_ns, asked_ns);
    job->mount_id = task->mount_id;
    job->path = strdup(task->path);
    job->expected = strdup(task->expected);
    job->upload = strdup(task->upload);
    job->id = strdup(task->id);
    job->has_other = task->has_other;
    job->access = access_of(task);

    const uint64_t share =
        gfsi_worker_share(task->writer, task->mount_id, task->has_owner, task->uid);

    if (job->path == NULL || job->expected == NULL || job->upload == NULL || job->id == NULL ||
        !gfsi_worker_turns_add(&uploads->queue, &job->turn, share, task->mount_id,
                               gfsi_worker_turn_size_of(task->length))) {
        free_job(job);
        return;
    }
    gfs_map_insert(&uploads->jobs, &job->by_writer, job->writer);
}

/* Under the mutex. To cut a long file may take a disk longer than a heartbeat may. An upload cuts by itself. */
static void take_cut(struct gfsi_worker_uploads *uploads, const Goosefs__V1__WrittenFile *file)
{
    Goosefs__V1__UploadTask task = GOOSEFS__V1__UPLOAD_TASK__INIT;

    task.inode_id = file->inode_id;
    task.writer = file->writer;
    task.length = file->length;
    if (find(uploads, file->writer, file->inode_id) == NULL) {
        take_task(uploads, 0, &task);
    }
}

bool gfsi_worker_uploads_take(struct gfsi_worker_uploads *uploads, int64_t asked_ns,
                              const Goosefs__V1__WorkerHeartbeatResponse *response)
{
    struct gfsi_worker_written *written = gfsi_worker_store_written(uploads->worker->store);

    for (size_t i = 0; i < GFSI_ORDERS(response, drop); i++) {
        gfsi_worker_written_drop(written, GFSI_ORDERED(response, drop, i));
    }
    for (size_t i = 0; i < GFSI_ORDERS(response, keep); i++) {
        gfsi_worker_written_keep(written, GFSI_ORDERED(response, keep, i));
    }
    gfsi_worker_upload_results_beat(uploads->results, asked_ns, response);
    pthread_mutex_lock(&uploads->mutex);
    for (size_t i = 0; i < response->n_stop_uploads; i++) {
        /* Another inode's upload with this writer number is ordered again. */
        GFS_MAP_EACH_OF (job, &uploads->jobs, response->stop_uploads[i], struct job, by_writer) {
            stop(uploads, job);
        }
    }
    for (size_t i = 0; i < response->n_uploads; i++) {
        take_task(uploads, asked_ns, response->uploads[i]);
    }
    for (size_t i = 0; i < response->n_cuts; i++) {
        take_cut(uploads, response->cuts[i]);
    }
    stop_forgotten(uploads);
    wake_next(uploads);
    uploads->busy_ns = uploads->jobs.n > 0 ? asked_ns : uploads->busy_ns;

    const bool busy = uploads->busy_ns != 0 && asked_ns - uploads->busy_ns < LINGER;

    pthread_mutex_unlock(&uploads->mutex);
    return busy;
}

/* ---- start and stop ------------------------------------------------------------------------- */

int gfsi_worker_uploads_start(const struct gfs_worker *worker, struct gfsi_worker_uploads **out,
                              struct gfs_err *err)
{
    struct gfsi_worker_uploads *uploads = calloc(1, sizeof(*uploads));

    if (uploads == NULL || (uploads->results = gfsi_worker_upload_results_new(worker)) == NULL) {
        free(uploads);
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }
    uploads->worker = worker;
    uploads->spare = (struct gfsi_worker_spare){.has = has_spare_connection, .arg = uploads};
    gfsi_worker_turns_init(&uploads->queue);
    pthread_mutex_init(&uploads->mutex, NULL);
    gfs_cond_init(&uploads->changed);
    uploads->m_done = gfs_metrics_get(worker->metrics, GFS_METRIC_COUNTER,
                                      "goosefs_worker_uploads_total", "", "Files put to origins");
    uploads->m_failed =
        gfs_metrics_get(worker->metrics, GFS_METRIC_COUNTER, "goosefs_worker_upload_failures_total",
                        "", "Tries to put a file to its origin that failed");
    pthread_mutex_lock(&uploads->mutex);

    const bool started = start_thread(uploads);

    pthread_mutex_unlock(&uploads->mutex);
    if (!started) {
        gfsi_worker_uploads_stop(uploads);
        return gfs_err_set(err, GFS_ENOMEM, "cannot start a thread");
    }
    *out = uploads;
    return 0;
}

/* Under the mutex. */
static bool any_runs(const struct gfsi_worker_uploads *uploads)
{
    return uploads->queue.running[GFSI_TURN_TINY] > 0;
}

void gfsi_worker_uploads_leave(struct gfsi_worker_uploads *uploads, int64_t deadline)
{
    int64_t now = gfs_clock_mono();
    int64_t patient = now + (deadline - now) / 2;

    pthread_mutex_lock(&uploads->mutex);
    uploads->leaving = true;
    while (any_runs(uploads) && gfs_cond_wait(&uploads->changed, &uploads->mutex, patient)) {
    }
    GFS_MAP_EACH (job, &uploads->jobs, struct job, by_writer) {
        atomic_store(&job->stopped, true);
    }
    while (any_runs(uploads) && gfs_cond_wait(&uploads->changed, &uploads->mutex, deadline)) {
    }
    pthread_mutex_unlock(&uploads->mutex);
    gfsi_worker_upload_results_drain(uploads->results, deadline);
}

struct gfsi_worker_uploads *gfsi_worker_uploads_stop(struct gfsi_worker_uploads *uploads)
{
    if (uploads == NULL) {
        return NULL;
    }
    pthread_mutex_lock(&uploads->mutex);
    uploads->stopping = true;
    pthread_cond_broadcast(&uploads->changed);
    pthread_mutex_unlock(&uploads->mutex);
    for (size_t i = 0; i < uploads->n_threads; i++) {
        pthread_join(uploads->threads[i], NULL);
    }
    GFS_MAP_EACH (job, &uploads->jobs, struct job, by_writer) {
        remove_job(uploads, job);
    }
    gfs_map_fini(&uploads->jobs);
    gfsi_worker_upload_results_free(uploads->results);
    pthread_cond_destroy(&uploads->changed);
    pthread_mutex_destroy(&uploads->mutex);
    free(uploads);
    return NULL;
}
