/* The leader's tasks to copy closed files from other workers, one at a time. A copy counts when the leader has heard of its end. */
#include "tasks/copies.h"

#include <inttypes.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include <gfs/base/auto.h>
#include <gfs/base/log.h>
#include <gfs/base/ticker.h>

#include "heartbeat/link.h"
#include "tasks/replica.h"
#include "worker_priv.h"

#define MAX 256

struct gfsi_worker_copies {
    const struct gfs_worker *worker;
    pthread_mutex_t mutex;
    Goosefs__V1__CopyTask *tasks[MAX]; /* owned; the first one runs */
    size_t n;
    struct gfs_ticker *ticker;
};

static void run(struct gfsi_worker_copies *copies, const Goosefs__V1__CopyTask *task)
{
    Goosefs__V1__ReportUploadRequest request = GOOSEFS__V1__REPORT_UPLOAD_REQUEST__INIT;
    ProtobufCMessage *answer = NULL;
    struct gfs_err err = GFS_ERR_INIT;
    int rc = gfsi_worker_replica_make(copies->worker, copies->ticker, task, &err);

    if (rc == 0) {
        gfs_info("worker", "a file that had lost a worker is copied",
                 "file=%" PRIx64 " from=%s bytes=%" PRIu64, task->writer, GFS_Q(task->address),
                 task->length);
    } else {
        gfs_info("worker", "the copy of a written file has failed",
                 "file=%" PRIx64 " from=%s error=%s", task->writer, GFS_Q(task->address),
                 GFS_Q(gfs_err_text(&err, rc)));
    }
    request.inode_id = task->inode_id;
    request.copied = task->writer;
    request.copied_to = copies->worker->id;
    request.error = rc;
    request.text = err.text;
    if (rc != GFS_ECANCELLED &&
        gfsi_worker_link_ask(copies->worker->link, "ReportUpload", &request.base,
                             GFSI_LINK_PATIENCE, &answer, NULL) == 0) {
        protobuf_c_message_free_unpacked(answer, NULL);
    }
}

/* Under the mutex. */
static void remove_task(struct gfsi_worker_copies *copies, size_t i)
{
    goosefs__v1__copy_task__free_unpacked(copies->tasks[i], NULL);
    memmove(copies->tasks + i, copies->tasks + i + 1, (--copies->n - i) * sizeof(copies->tasks[0]));
}

static int64_t tick(void *arg)
{
    struct gfsi_worker_copies *copies = arg;
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&copies->mutex);

    if (copies->n == 0) {
        return GFS_TICKER_IDLE;
    }

    Goosefs__V1__CopyTask *task = copies->tasks[0]; /* only this thread removes the first */

    pthread_mutex_unlock(guard);
    run(copies, task);
    pthread_mutex_lock(guard);
    remove_task(copies, 0);
    return 0;
}

static Goosefs__V1__CopyTask *dup_task(const Goosefs__V1__CopyTask *task)
{
    size_t len = goosefs__v1__copy_task__get_packed_size(task);
    uint8_t *bytes gfs_auto_free = malloc(len + 1);

    if (bytes == NULL) {
        return NULL;
    }
    goosefs__v1__copy_task__pack(task, bytes);
    return goosefs__v1__copy_task__unpack(NULL, len, bytes);
}

static bool is_among(const Goosefs__V1__CopyTask *task, Goosefs__V1__CopyTask *const *tasks,
                     size_t n)
{
    for (size_t i = 0; i < n; i++) {
        if (tasks[i]->writer == task->writer && tasks[i]->inode_id == task->inode_id) {
            return true;
        }
    }
    return false;
}

/* Under the mutex. The leader lists all that it still wants: the other files were uploaded or removed. */
static void drop_unlisted(struct gfsi_worker_copies *copies,
                          const Goosefs__V1__WorkerHeartbeatResponse *response)
{
    for (size_t i = copies->n; i-- > 1;) {
        if (!is_among(copies->tasks[i], response->copies, response->n_copies)) {
            remove_task(copies, i);
        }
    }
}

void gfsi_worker_copies_take(struct gfsi_worker_copies *copies,
                             const Goosefs__V1__WorkerHeartbeatResponse *response)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&copies->mutex);

    if (response->proves_drops) {
        drop_unlisted(copies, response);
    }
    for (size_t i = 0; i < response->n_copies && copies->n < MAX; i++) {
        Goosefs__V1__CopyTask *task = is_among(response->copies[i], copies->tasks, copies->n)
                                          ? NULL
                                          : dup_task(response->copies[i]);

        if (task != NULL) {
            copies->tasks[copies->n++] = task;
            gfs_ticker_wake(copies->ticker);
        }
    }
}

int gfsi_worker_copies_start(const struct gfs_worker *worker, struct gfsi_worker_copies **out,
                             struct gfs_err *err)
{
    struct gfsi_worker_copies *copies = calloc(1, sizeof(*copies));

    if (copies == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }
    copies->worker = worker;
    pthread_mutex_init(&copies->mutex, NULL);
    if (gfs_ticker_start("replication", tick, copies, &copies->ticker, err) < 0) {
        gfsi_worker_copies_stop(copies);
        return GFS_ENOMEM;
    }
    *out = copies;
    return 0;
}

struct gfsi_worker_copies *gfsi_worker_copies_stop(struct gfsi_worker_copies *copies)
{
    if (copies == NULL) {
        return NULL;
    }
    gfs_ticker_free(copies->ticker);
    for (size_t i = 0; i < copies->n; i++) {
        goosefs__v1__copy_task__free_unpacked(copies->tasks[i], NULL);
    }
    pthread_mutex_destroy(&copies->mutex);
    free(copies);
    return NULL;
}
