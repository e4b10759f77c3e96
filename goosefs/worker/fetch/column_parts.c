/* The fetch of a block that is read by columns (store/columns.h): parts for the reads that wait, and their reuse when the
 * whole block is fetched. */
#include <unistd.h>

#include "fetch/origin.h"
#include "store/columns.h"
#include "store/disk_errors.h"

/* With the mutex, which is free meanwhile. False: the disk did not take the range. */
static bool fetch_column(struct gfsi_worker_store *store, struct gfsi_worker_work *w, uint64_t from,
                         uint64_t to)
{
    struct gfsi_worker_extent *extent = w->fetch->extent;

    pthread_mutex_unlock(&store->mutex);
    w->rc = gfsi_worker_work_read_and_pin(store, w, from, to);
    pthread_mutex_lock(&store->mutex);
    w->rc = w->rc < 0 ? w->rc : gfsi_worker_work_compare(w);
    if (w->rc < 0) {
        return true;
    }
    w->touched = true;
    pthread_mutex_unlock(&store->mutex);
    gfsi_worker_units_compute(store, w->data->data, from, to, w->units);

    const bool stored = gfsi_worker_object_fill(&extent->object, w->data->data + from,
                                                (size_t)(to - from), w->at + from, NULL) == 0 &&
                        gfsi_worker_units_store(extent, w->fetch->block, from, to, w->units);

    pthread_mutex_lock(&store->mutex);
    if (stored) {
        gfsi_worker_columns_add(extent, w->fetch->block, from, to);
    }
    return stored;
}

bool gfsi_worker_work_read_columns(struct gfsi_worker_store *store, struct gfsi_worker_work *w)
{
    const struct gfsi_worker_extent *extent = w->fetch->extent;
    const struct gfsi_worker_wait *wait = NULL;

    w->by_columns = extent->parts != NULL && w->reserved > 0 && !w->fetch->whole;
    while (w->by_columns && w->rc == 0 && (wait = STAILQ_FIRST(&w->fetch->waits)) != NULL) {
        struct gfsi_worker_waits ready = STAILQ_HEAD_INITIALIZER(ready);
        uint64_t from = 0;
        uint64_t to = 0;

        gfsi_worker_fetch_needed(w->fetch, wait->read, &from, &to);
        if (gfsi_worker_read_loads(wait->read)) {
            w->by_columns = false;
        } else if (gfsi_worker_columns_have(extent, w->fetch->block, from, to)) {
            gfsi_worker_work_hand_out_part(store, w, from, to, true, &ready);
            pthread_mutex_unlock(&store->mutex);
            gfsi_worker_reads_end(&ready);
            pthread_mutex_lock(&store->mutex);
        } else {
            w->by_columns = gfsi_worker_columns_plan(extent, w->fetch->block, &from, &to) &&
                            fetch_column(store, w, from, to);
        }
    }
    return w->by_columns;
}

bool gfsi_worker_work_reuse_part(struct gfsi_worker_store *store, struct gfsi_worker_work *w,
                                 uint64_t from, uint64_t to, uint64_t *out_end)
{
    struct gfsi_worker_extent *extent = w->fetch->extent;

    *out_end = to;
    if (w->by_columns || w->extra || w->reserved == 0) {
        return false;
    }
    pthread_mutex_lock(&store->mutex);

    const bool cached = gfsi_worker_columns_run(extent, w->fetch->block, from, out_end);

    pthread_mutex_unlock(&store->mutex);
    if (!cached) {
        return false;
    }

    const size_t length = (size_t)(*out_end - from);
    const int fd = gfsi_worker_object_open(&extent->object, 0, NULL);

    if (fd < 0 ||
        pread(fd, w->data->data + from, length, (off_t)(extent->object.offset + w->at + from)) !=
            (ssize_t)length ||
        !gfsi_worker_object_is_intact(&extent->object, fd) ||
        !gfsi_worker_units_match(extent, w->fetch->block, w->data->data, from, *out_end)) {
        return false;
    }
    w->written += length;
    return true;
}
