/* Lets the disk begin early with what is written: a thread hands it over a few MiB behind the writer, so that SYNC
 * has little left to wait for. The kernel by itself begins when a tenth of the memory is dirty, or after half a
 * minute. Nothing depends on it: what finds no place in the queue is for SYNC.
 *
 * The thread also closes idle descriptors, which waits for the disk, before the next new file would have to.
 *
 * SYNC_FILE_RANGE_WRITE alone does not wait, and leaves errors of the disk to fdatasync. */
#include <fcntl.h>

#include <gfs/base/auto.h>
#include <gfs/base/cond.h>
#include <gfs/base/thread.h>

#include "written_priv.h"

#define STEP (UINT64_C(8) << 20) /* a small file is better off with one write at its SYNC */

static void *push_main(void *arg)
{
    struct gfsi_worker_written *written = arg;

    pthread_mutex_lock(&written->mutex);
    while (!written->push_stops || written->n_pushes > 0) {
        if (written->n_pushes == 0 && written->n_open >= GFSI_WRITTEN_OPEN_MAX / 2 &&
            !TAILQ_EMPTY(&written->idle)) {
            pthread_mutex_unlock(&written->mutex);
            gfsi_worker_written_close_idle(written, GFSI_WRITTEN_OPEN_MAX / 2);
            pthread_mutex_lock(&written->mutex);
            continue;
        }
        if (written->n_pushes == 0) {
            gfs_cond_wait(&written->pushes_come, &written->mutex, INT64_MAX);
            continue;
        }

        struct gfsi_worker_written_push push = written->pushes[written->first_push];
        int fd = push.file->fd; /* its reference keeps it open */

        written->first_push = (written->first_push + 1) % GFSI_WRITTEN_PUSHES_MAX;
        written->n_pushes--;
        pthread_mutex_unlock(&written->mutex);
        if (fd >= 0) {
            sync_file_range(fd, (off_t)push.from, (off_t)(push.to - push.from),
                            SYNC_FILE_RANGE_WRITE);
        }
        gfsi_worker_written_unref(push.file);
        pthread_mutex_lock(&written->mutex);
    }
    pthread_mutex_unlock(&written->mutex);
    return NULL;
}

bool gfsi_worker_written_push_wake(struct gfsi_worker_written *written)
{
    if (written->push_stops ||
        (!written->pusher_started &&
         gfs_thread_start(&written->pusher, "written-push", push_main, written) != 0)) {
        return false;
    }
    written->pusher_started = true;
    pthread_cond_signal(&written->pushes_come);
    return true;
}

/* False: there is no room, or no thread. */
static bool enqueue(struct gfsi_worker_written_file *file)
{
    struct gfsi_worker_written *written = file->all;
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&written->mutex);

    if (written->n_pushes == GFSI_WRITTEN_PUSHES_MAX || !gfsi_worker_written_push_wake(written)) {
        return false;
    }
    written->pushes[(written->first_push + written->n_pushes++) % GFSI_WRITTEN_PUSHES_MAX] =
        (struct gfsi_worker_written_push){file, file->push_from, file->push_to};
    file->refs++; /* the caller has one: it is not idle */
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

void gfsi_worker_written_push_stop(struct gfsi_worker_written *written)
{
    pthread_mutex_lock(&written->mutex);
    written->push_stops = true;
    pthread_cond_signal(&written->pushes_come);
    pthread_mutex_unlock(&written->mutex);
    if (written->pusher_started) {
        pthread_join(written->pusher, NULL);
    }
}
