/* Lets the disk begin early with what is written: a thread hands it over a few MiB behind the writer, so that SYNC
 * has little left to wait for. The kernel by itself begins when a tenth of the memory is dirty, or after half a
 * minute. Nothing depends on it: what finds no place in the queue is for SYNC.
 *
 * The thread also closes idle descriptors, which waits for the disk, before the next new file would have to.
 *
 * SYNC_FILE_RANGE_WRITE alone does not wait, and leaves errors of the disk to fdatasync. */
#include <fcntl.h>
#include <unistd.h>

#include <gfs/base/auto.h>

#include "store/written_priv.h"

#define STEP       (UINT64_C(8) << 20) /* a small file is better off with one write at its SYNC */
#define FLUSH_STEP (4 * STEP)

/* A virtual disk may keep all writes in its host's memory until it is flushed. The kernel reports an error once to each
 * descriptor, so this one is not the descriptor of a SYNC. */
static void flush_disk_cache(struct gfsi_worker_written_file *file)
{
    char path[GFSI_STORE_PATH];

    file->object.type->path(&file->object, path);

    int fd gfs_auto_fd = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);

    if (fd >= 0) {
        (void)gfsi_worker_written_sync_unlocked(file, fd, NULL);
    }
}

static bool ends_a_sequential_step(const struct gfsi_worker_written_push *push)
{
    return push->to - push->from < 2 * STEP && push->from / FLUSH_STEP != push->to / FLUSH_STEP;
}

int64_t gfsi_worker_written_push_tick(void *arg)
{
    struct gfsi_worker_written *written = arg;

    pthread_mutex_lock(&written->store->mutex);
    if (written->n_pushes == 0) {
        pthread_mutex_unlock(&written->store->mutex);
        return gfsi_worker_written_close_idle(written, written->open_max / 2) ? 0 : GFS_TICKER_IDLE;
    }

    const struct gfsi_worker_written_push push = written->pushes[written->first_push];
    const int fd = push.file->object.fd; /* its pin keeps it open */

    written->first_push = (written->first_push + 1) % GFSI_WRITTEN_PUSHES_MAX;
    written->n_pushes--;
    pthread_mutex_unlock(&written->store->mutex);
    if (fd >= 0) {
        sync_file_range(fd, (off_t)push.from, (off_t)(push.to - push.from), SYNC_FILE_RANGE_WRITE);
    }
    if (ends_a_sequential_step(&push)) {
        flush_disk_cache(push.file);
    }
    gfsi_worker_written_unref(push.file);
    return 0;
}

/* False: the ring is full. */
static bool enqueue(struct gfsi_worker_written_file *file)
{
    struct gfsi_worker_written *written = file->all;
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&written->store->mutex);

    if (written->n_pushes == GFSI_WRITTEN_PUSHES_MAX) {
        return false;
    }
    written->pushes[(written->first_push + written->n_pushes++) % GFSI_WRITTEN_PUSHES_MAX] =
        (struct gfsi_worker_written_push){file, file->push_from, file->push_to};
    gfsi_worker_object_pin(&file->object);
    gfs_ticker_wake(written->pusher);
    return true;
}

void gfsi_worker_written_push(struct gfsi_worker_written_file *file, uint64_t from, uint64_t to)
{
    bool none = file->push_from == file->push_to;

    file->push_from = none || from < file->push_from ? from : file->push_from;
    file->push_to = none || to > file->push_to ? to : file->push_to;
    if (file->push_to - file->push_from >= STEP && enqueue(file)) {
        file->push_from = file->push_to;
    }
}
