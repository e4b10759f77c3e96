/* Copies a closed file from another worker when the leader asks for it, because a worker that had it is lost.
 *
 * The file does not change any more, so a copy that breaks off is begun anew. It counts when the leader has heard of
 * its end. One at a time, and not as fast as the network can: clients come first. */
#include "tasks/copies.h"

#include <inttypes.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/crc32c.h>
#include <gfs/base/log.h>
#include <gfs/base/ticker.h>
#include <gfs/base/zeros.h>

#include "heartbeat/link.h"
#include "tasks/recheck.h"
#include "tasks/uploads.h"
#include "worker_priv.h"
#include "store/written.h"
#include "fetch/peer_client.h"

#define CHUNK   (UINT32_C(1) << 20)
#define TIMEOUT (5 * GFS_NS_PER_S)
#define MAX     256

struct gfsi_worker_copies {
    const struct gfs_worker *worker;
    pthread_mutex_t mutex;
    Goosefs__V1__CopyTask *tasks[MAX]; /* owned; the first one runs */
    size_t n;
    struct gfs_ticker *ticker;
};

/* A copy of damaged bytes would get a checksum that matches them, so the source's checksum is compared. */
static int copy_bytes(struct gfsi_worker_copies *copies, struct gfsi_worker_written_file *file,
                      const struct gfs_write_ticket *ticket, struct gfsi_worker_peer *peer,
                      struct gfs_err *err)
{
    char *buffer gfs_auto_free = malloc(CHUNK);
    struct gfsi_worker_pace pace = {.ticker = copies->ticker};
    struct gfs_data_written source = {.crc = 0};
    uint32_t crc = 0;
    int rc = buffer != NULL ? gfsi_worker_peer_stat(peer, &source, err)
                            : gfs_err_set(err, GFS_ENOMEM, "out of memory");

    for (uint64_t at = 0; rc == 0 && at < ticket->length_max; at += CHUNK) {
        uint64_t left = ticket->length_max - at;
        uint32_t len = left < CHUNK ? (uint32_t)left : CHUNK;

        if (!gfsi_worker_pace_wait(&pace, len)) {
            return gfs_err_set(err, GFS_ECANCELLED, "worker is stopping");
        }
        rc = gfsi_worker_peer_read(peer, at, buffer, len, err);
        crc = rc == 0 ? gfs_crc32c(crc, buffer, len) : 0;
        rc = rc < 0 || gfs_is_zeros(buffer, len) /* a hole stays one */
                 ? rc
                 : gfsi_worker_written_write(file, ticket, at, buffer, len, err);
    }
    return rc == 0 && source.crc != 0 && source.length == ticket->length_max && source.crc != crc
               ? gfs_err_set(err, GFS_ECORRUPT, "the copy on %s is not what was written",
                             peer->address)
               : rc;
}

/* Whether this worker has the whole file already, 1 or 0. A copy that the leader has not heard of was synced before its record
 * said that it has ended. A writer's file, from before this worker was taken for lost, may never have been synced. */
static int is_there(struct gfsi_worker_copies *copies, const struct gfs_write_ticket *ticket,
                    struct gfs_err *err)
{
    struct gfsi_worker_written *written = gfsi_worker_store_written(copies->worker->store);
    struct gfsi_worker_written_file *file = NULL;
    struct gfsi_worker_written_entry entry;
    int there = gfsi_worker_written_describe(written, ticket->file_id, &entry) == 0 &&
                entry.ended && !entry.failed && entry.length == ticket->length_max &&
                gfsi_worker_written_find(written, ticket, &file, NULL) == 0;

    if (there && entry.session != GFSI_WRITTEN_COPY) {
        struct gfsi_worker_pace pace = {.ticker = copies->ticker};

        there = (entry.label.flags & GFS_LABEL_CLOSED) != 0
                    ? gfsi_worker_recheck_file(&pace, file, &entry, err)
                    : 0;
    }
    gfsi_worker_written_unref(file);
    return there;
}

/* 1, 0, or an error that may pass. */
static int has_sound_copy(struct gfsi_worker_peer *peer, uint64_t length, struct gfs_err *err)
{
    struct gfs_data_written state;
    struct gfs_err why = GFS_ERR_INIT;
    const int rc = gfsi_worker_peer_stat(peer, &state, &why);

    return gfs_err_retryable(rc)
               ? gfs_err_set(err, rc, "%s", why.text)
               : rc == 0 && state.length >= length && (state.flags & GFS_DATA_REBOOTED) == 0;
}

/* `peer` names the task's first source. The new copy may replace the only sound one, so the second source has to answer before
 * a copy in doubt is used. */
static int open_source(const Goosefs__V1__CopyTask *task, struct gfsi_worker_peer *peer,
                       struct gfs_err *err)
{
    struct gfsi_worker_peer other = *peer;
    int rc = gfsi_worker_peer_open(peer, err);

    if (rc < 0 || task->other_address[0] == '\0') {
        return rc;
    }
    rc = has_sound_copy(peer, task->length, err);
    if (rc != 0) {
        return rc < 0 ? rc : 0;
    }
    other.address = task->other_address;
    other.worker = task->other_worker;
    rc = gfsi_worker_peer_open(&other, err);
    rc = rc < 0 ? rc : has_sound_copy(&other, task->length, err);
    if (rc <= 0) {
        gfsi_worker_peer_close(&other);
        return rc;
    }
    gfsi_worker_peer_close(peer);
    *peer = other;
    return 0;
}

static int copy(struct gfsi_worker_copies *copies, const Goosefs__V1__CopyTask *task,
                struct gfs_err *err)
{
    struct gfsi_worker_written *written = gfsi_worker_store_written(copies->worker->store);
    struct gfsi_worker_written_file *file = NULL;
    const struct gfs_write_ticket ticket = {.inode_id = task->inode_id,
                                            .file_id = task->writer,
                                            .session = GFSI_WRITTEN_COPY,
                                            .length_max = task->length,
                                            .mount_id = task->mount_id,
                                            .path = task->path};
    struct gfsi_worker_peer peer = {.address = task->address,
                                    .hosts = copies->worker->hosts,
                                    .ticket = task->ticket.data,
                                    .ticket_len = task->ticket.len,
                                    .worker = task->worker,
                                    .tickets = copies->worker->tickets,
                                    .timeout_ns = TIMEOUT,
                                    .fd = -1};

    const int there = is_there(copies, &ticket, err);

    if (there != 0) {
        return there < 0 ? there : 0;
    }

    char last = 0;
    int rc = open_source(task, &peer, err);

    /* What is here from before goes only once the source has shown that it has the file to its end. */
    rc = rc < 0 || task->length == 0
             ? rc
             : gfsi_worker_peer_read(&peer, task->length - 1, &last, 1, err);
    rc = rc < 0 ? rc : gfsi_worker_uploads_may_cut(written, task->writer, task->length, true, err);
    if (rc < 0) {
        gfsi_worker_peer_close(&peer);
        return rc;
    }
    gfsi_worker_written_drop_durably(written, task->writer);
    rc = gfsi_worker_written_get(written, &ticket, true, &file, err);
    rc = rc < 0 ? rc : copy_bytes(copies, file, &ticket, &peer, err);
    rc = rc < 0 ? rc : gfsi_worker_written_truncate(file, &ticket, task->length, err);
    rc = rc < 0 ? rc : gfsi_worker_written_sync(file, &ticket, err);
    rc = rc < 0 ? rc : gfsi_worker_written_end(file, &ticket, err);
    gfsi_worker_peer_close(&peer);
    gfsi_worker_written_unref(file);
    if (rc < 0) {
        gfsi_worker_written_drop_durably(written, task->writer);
    }
    return rc;
}

static void run(struct gfsi_worker_copies *copies, const Goosefs__V1__CopyTask *task)
{
    Goosefs__V1__ReportUploadRequest request = GOOSEFS__V1__REPORT_UPLOAD_REQUEST__INIT;
    ProtobufCMessage *answer = NULL;
    struct gfs_err err = GFS_ERR_INIT;
    int rc = copy(copies, task, &err);

    gfs_info("worker", "a file that had lost a worker is copied",
             "file=%" PRIx64 " from=%s bytes=%" PRIu64 " error=%s", task->writer,
             GFS_Q(task->address), task->length, GFS_Q(rc < 0 ? gfs_err_text(&err, rc) : ""));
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

/* Under the mutex. */
static bool has(const struct gfsi_worker_copies *copies, uint64_t writer)
{
    for (size_t i = 0; i < copies->n; i++) {
        if (copies->tasks[i]->writer == writer) {
            return true;
        }
    }
    return false;
}

static bool is_listed(const Goosefs__V1__WorkerHeartbeatResponse *response, uint64_t writer)
{
    for (size_t i = 0; i < response->n_copies; i++) {
        if (response->copies[i]->writer == writer) {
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
        if (!is_listed(response, copies->tasks[i]->writer)) {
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
        Goosefs__V1__CopyTask *task =
            has(copies, response->copies[i]->writer) ? NULL : dup_task(response->copies[i]);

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
