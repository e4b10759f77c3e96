#include "store/disk_errors.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/log.h>

#include "store/backing.h"
#include "store/store_priv.h"

#define NO_PAGE    (INT64_MAX / 2) /* an offset at which sync_file_range has nothing to wait for */
#define WRITTEN_NS (40 * GFS_NS_PER_S) /* by default the kernel begins write-out within 35 s */

static bool is_unsupported(int errnum)
{
    return errnum == EINVAL || errnum == ENOSYS || errnum == ESPIPE;
}

int gfsi_worker_disk_poll(int fd)
{
    return sync_file_range(fd, NO_PAGE, 1, SYNC_FILE_RANGE_WAIT_BEFORE) == 0 ||
                   is_unsupported(errno)
               ? 0
               : errno;
}

int gfsi_worker_disk_await(int fd)
{
    const unsigned all =
        SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE | SYNC_FILE_RANGE_WAIT_AFTER;

    return sync_file_range(fd, 0, 0, all) == 0 || (is_unsupported(errno) && fdatasync(fd) == 0)
               ? 0
               : errno;
}

/* ---- objects with an error ------------------------------------------------------------------ */

/* Locked. The error may be of any extent in the backing file. */
static void fail_siblings(const struct gfsi_worker_extent *extent)
{
    struct gfsi_worker_extent *next = LIST_FIRST(&extent->version->extents);

    for (struct gfsi_worker_extent *each = next; each != NULL; each = next) {
        next = LIST_NEXT(each, in_version);
        if (each->object.backing == extent->object.backing) {
            each->object.refused = true;
            gfsi_worker_object_leave(&each->object);
        }
    }
}

/* Locked, with a pin. */
static void fail(struct gfsi_worker_object *object, int errnum)
{
    char path[GFSI_STORE_PATH];

    if (!object->refused) {
        object->type->path(object, path);
        gfs_metric_add(object->store->metrics.write_errors, 1);
        gfs_warn("worker", "the disk has refused cached data, which is fetched again",
                 "path=%s error=%s", GFS_Q(path), GFS_Q(strerrordesc_np(errnum)));
    }
    object->refused = true;
    gfsi_worker_object_leave(object);
    if (object->backing != NULL) {
        fail_siblings((struct gfsi_worker_extent *)object);
    }
}

static bool check(struct gfsi_worker_object *object, int fd, int (*ask)(int fd))
{
    if (object->dir->in_memory) {
        return true;
    }

    const int errnum = ask(fd);
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&object->store->mutex);

    if (errnum != 0) {
        fail(object, errnum);
    }
    return !object->refused;
}

bool gfsi_worker_object_is_intact(struct gfsi_worker_object *object, int fd)
{
    return check(object, fd, gfsi_worker_disk_poll);
}

bool gfsi_worker_object_await(struct gfsi_worker_object *object, int fd)
{
    return check(object, fd, gfsi_worker_disk_await);
}

int gfsi_worker_object_open_intact(struct gfsi_worker_object *object, struct gfs_err *err)
{
    const int fd = gfsi_worker_object_open(object, 0, err);

    return fd < 0 || gfsi_worker_object_is_intact(object, fd)
               ? fd
               : gfs_err_set(err, GFS_EABORTED, "the disk has refused the cached copy");
}

/* ---- unconfirmed objects -------------------------------------------------------------------- */

void gfsi_worker_object_confirm(struct gfsi_worker_object *object)
{
    struct gfsi_worker_object_queue *queue = &object->store->unconfirmed;

    if (object->filled_ns != 0) {
        TAILQ_REMOVE(&queue->objects, object, in_unconfirmed);
        queue->n--;
        object->filled_ns = 0;
    }
}

/* Locked. */
static bool is_crowded(const struct gfsi_worker_store *store)
{
    return store->unconfirmed.n > store->config.open_files / 2;
}

void gfsi_worker_object_unconfirm(struct gfsi_worker_object *object)
{
    struct gfsi_worker_store *store = object->store;
    struct gfsi_worker_object_queue *queue = &store->unconfirmed;

    if (object->dir->in_memory) {
        return;
    }
    gfsi_worker_object_confirm(object);
    object->filled_ns = gfs_clock_mono();
    TAILQ_INSERT_TAIL(&queue->objects, object, in_unconfirmed);
    queue->n++;

    /* Fetches do not wait for a slow disk. The next read still sees an error while the kernel keeps the inode. */
    if (queue->n > store->config.open_files) {
        struct gfsi_worker_object *oldest = TAILQ_FIRST(&queue->objects);

        gfsi_worker_object_confirm(oldest);
        gfsi_worker_object_close_surplus(oldest);
    }
    if (is_crowded(store)) {
        gfs_ticker_wake(store->confirmer);
    }
}

int64_t gfsi_worker_store_confirm_tick(void *arg)
{
    struct gfsi_worker_store *store = arg;
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&store->mutex);
    struct gfsi_worker_object *object = TAILQ_FIRST(&store->unconfirmed.objects);

    if (object == NULL) {
        return WRITTEN_NS;
    }

    const int64_t left = object->filled_ns + WRITTEN_NS - gfs_clock_mono();

    if (left > 0 && !is_crowded(store)) {
        return left;
    }

    /* Before the wait: a fill meanwhile makes the object unconfirmed again. */
    gfsi_worker_object_confirm(object);
    if (gfsi_worker_object_is_leaving(object)) { /* another thread may be destroying it */
        return 0;
    }

    const int fd = object->fd;

    gfsi_worker_object_pin(object);
    pthread_mutex_unlock(guard);

    const int errnum = gfsi_worker_disk_await(fd);

    pthread_mutex_lock(guard);
    if (errnum != 0) {
        fail(object, errnum);
    }
    gfsi_worker_object_unpin(object);
    return 0;
}
