#include "tasks/labels.h"

#include <stdatomic.h>
#include <stdlib.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/log.h>
#include <gfs/base/ticker.h>

typedef Goosefs__V1__WorkerHeartbeatResponse batch;

struct gfsi_worker_labels {
    struct gfsi_worker_written *written;
    batch *_Atomic pending; /* owned; NULL: the thread is idle */
    bool repeats;           /* of `pending`, only the orphans are left */
    struct gfs_ticker *ticker;
};

static void store(struct gfsi_worker_written *written, const batch *b)
{
    for (size_t i = 0; i < b->n_labels; i++) {
        const Goosefs__V1__WrittenFile *file = b->labels[i];
        const struct gfs_label label = gfs_label_decode(file->label.data, file->label.len);
        const struct gfsi_worker_written_id id = {file->writer, file->inode_id};

        gfsi_worker_written_label(written, id, &label, file->path);
        gfsi_worker_written_name_version(written, id, file->version_id);
    }
    for (size_t i = 0; i < GFSI_ORDERS(b, release); i++) {
        gfsi_worker_written_flag(written, GFSI_ORDERED(b, release, i), GFS_LABEL_RELEASED);
    }
    if (b->n_orphan_written > 0) {
        gfs_warn("worker", "written files are not in the masters' journal, and are kept",
                 "files=%zu see=%s", b->n_orphan_written, GFS_Q("goosefs fsadmin orphans"));
    }
}

/* False: descriptors or memory were short. The flag has to outlast a restart, and the leader sends it only once. */
static bool store_orphans(struct gfsi_worker_written *written, const batch *b)
{
    bool stored = true;

    for (size_t i = 0; i < GFSI_ORDERS(b, orphan); i++) {
        stored &= gfsi_worker_written_flag(written, GFSI_ORDERED(b, orphan, i), GFS_LABEL_ORPHAN) !=
                  GFS_ENOMEM;
    }
    return stored;
}

static int64_t tick(void *arg)
{
    struct gfsi_worker_labels *labels = arg;
    batch *b = atomic_load(&labels->pending);

    if (b == NULL) {
        return GFS_TICKER_IDLE;
    }
    if (!labels->repeats) {
        store(labels->written, b);
    }
    labels->repeats = !store_orphans(labels->written, b);
    if (labels->repeats) {
        return GFS_NS_PER_S;
    }
    goosefs__v1__worker_heartbeat_response__free_unpacked(b, NULL);
    atomic_store(&labels->pending, NULL);
    return GFS_TICKER_IDLE;
}

/* NULL: out of memory. */
static batch *dup_labels(const batch *response)
{
    batch part = GOOSEFS__V1__WORKER_HEARTBEAT_RESPONSE__INIT;

    part.labels = response->labels;
    part.n_labels = response->n_labels;
    part.release_written = response->release_written;
    part.n_release_written = response->n_release_written;
    part.release_inodes = response->release_inodes;
    part.n_release_inodes = response->n_release_inodes;
    part.orphan_inodes = response->orphan_inodes;
    part.n_orphan_inodes = response->n_orphan_inodes;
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
    batch *none = NULL;

    if (atomic_load(&labels->pending) != NULL ||
        response->n_labels + response->n_release_written + response->n_orphan_written == 0) {
        return false;
    }

    batch *b = dup_labels(response);

    if (b != NULL && !atomic_compare_exchange_strong(&labels->pending, &none, b)) {
        goosefs__v1__worker_heartbeat_response__free_unpacked(b, NULL);
        return false;
    }
    gfs_ticker_wake(labels->ticker);
    return b != NULL;
}

int gfsi_worker_labels_start(struct gfsi_worker_written *written, struct gfsi_worker_labels **out,
                             struct gfs_err *err)
{
    struct gfsi_worker_labels *labels = calloc(1, sizeof(*labels));

    if (labels == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }
    labels->written = written;
    if (gfs_ticker_start("labels", tick, labels, &labels->ticker, err) < 0) {
        free(labels);
        return GFS_ENOMEM;
    }
    *out = labels;
    return 0;
}

struct gfsi_worker_labels *gfsi_worker_labels_stop(struct gfsi_worker_labels *labels)
{
    if (labels != NULL) {
        gfs_ticker_free(labels->ticker);
        tick(labels); /* what is pending is still stored */
        free(labels);
    }
    return NULL;
}
