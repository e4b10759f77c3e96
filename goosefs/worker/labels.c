#include "labels.h"

#include <pthread.h>
#include <stdlib.h>

#include <gfs/base/auto.h>
#include <gfs/base/cond.h>
#include <gfs/base/log.h>
#include <gfs/base/thread.h>

#include "written.h"

typedef Goosefs__V1__WorkerHeartbeatResponse batch;

struct gfsi_worker_labels {
    struct gfsi_worker_written *written;
    pthread_mutex_t mutex;
    pthread_cond_t changed;
    bool stopping;
    batch *pending; /* owned; NULL: the thread is idle */
    pthread_t thread;
};

static void store(struct gfsi_worker_written *written, const batch *b)
{
    for (size_t i = 0; i < b->n_labels; i++) {
        const Goosefs__V1__WrittenFile *file = b->labels[i];
        const struct gfs_label label = gfs_label_decode(file->label.data, file->label.len);

        gfsi_worker_written_label(written, file->writer, &label, file->path);
        gfsi_worker_written_name_version(written, file->writer, file->version_id);
    }
    for (size_t i = 0; i < b->n_release_written; i++) {
        gfsi_worker_written_flag(written, b->release_written[i], GFS_LABEL_RELEASED);
    }
    for (size_t i = 0; i < b->n_orphan_written; i++) {
        gfsi_worker_written_flag(written, b->orphan_written[i], GFS_LABEL_ORPHAN);
    }
    if (b->n_orphan_written > 0) {
        gfs_warn("worker", "written files are not in the masters' journal, and are kept",
                 "files=%zu see=%s", b->n_orphan_written, GFS_Q("goosefs fsadmin orphans"));
    }
}

static void *labels_main(void *arg)
{
    struct gfsi_worker_labels *labels = arg;

    pthread_mutex_lock(&labels->mutex);
    while (!labels->stopping || labels->pending != NULL) {
        batch *b = labels->pending;

        if (b == NULL) {
            gfs_cond_wait(&labels->changed, &labels->mutex, INT64_MAX);
            continue;
        }
        pthread_mutex_unlock(&labels->mutex);
        store(labels->written, b);
        pthread_mutex_lock(&labels->mutex);
        goosefs__v1__worker_heartbeat_response__free_unpacked(b, NULL);
        labels->pending = NULL;
    }
    pthread_mutex_unlock(&labels->mutex);
    return NULL;
}

/* NULL: out of memory. */
static batch *dup_labels(const batch *response)
{
    batch part = GOOSEFS__V1__WORKER_HEARTBEAT_RESPONSE__INIT;

    part.labels = response->labels;
    part.n_labels = response->n_labels;
    part.release_written = response->release_written;
    part.n_release_written = response->n_release_written;
    part.orphan_written = response->orphan_written;
    part.n_orphan_written = response->n_orphan_written;

    size_t len = goosefs__v1__worker_heartbeat_response__get_packed_size(&part);
    uint8_t *bytes gfs_auto_free = malloc(len);

    if (bytes == NULL) {
        return NULL;
    }
    goosefs__v1__worker_heartbeat_response__pack(&part, bytes);
    return goosefs__v1__worker_heartbeat_response__unpack(NULL, len, bytes);
}

bool gfsi_worker_labels_take(struct gfsi_worker_labels *labels, const batch *response)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&labels->mutex);

    if (labels->pending != NULL ||
        response->n_labels + response->n_release_written + response->n_orphan_written == 0) {
        return false;
    }
    labels->pending = dup_labels(response);
    pthread_cond_signal(&labels->changed);
    return labels->pending != NULL;
}

int gfsi_worker_labels_start(struct gfsi_worker_written *written, struct gfsi_worker_labels **out,
                             struct gfs_err *err)
{
    struct gfsi_worker_labels *labels = calloc(1, sizeof(*labels));

    if (labels == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }
    labels->written = written;
    pthread_mutex_init(&labels->mutex, NULL);
    gfs_cond_init(&labels->changed);
    if (gfs_thread_start(&labels->thread, "labels", labels_main, labels) != 0) {
        free(labels);
        return gfs_err_set(err, GFS_ENOMEM, "cannot start a thread");
    }
    *out = labels;
    return 0;
}

struct gfsi_worker_labels *gfsi_worker_labels_stop(struct gfsi_worker_labels *labels)
{
    if (labels == NULL) {
        return NULL;
    }
    pthread_mutex_lock(&labels->mutex);
    labels->stopping = true;
    pthread_cond_signal(&labels->changed);
    pthread_mutex_unlock(&labels->mutex);
    pthread_join(labels->thread, NULL);
    pthread_cond_destroy(&labels->changed);
    pthread_mutex_destroy(&labels->mutex);
    free(labels);
    return NULL;
}
