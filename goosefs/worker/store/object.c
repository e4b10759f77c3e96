#include "store/object.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/uio.h>
#include <unistd.h>

#include <gfs/base/assert.h>
#include <gfs/base/auto.h>
#include <gfs/base/log.h>

#include "store/backing.h"
#include "store/disk_errors.h"
#include "store/store_priv.h"

static const bool allowed[GFSI_STATES][GFSI_STATES] = {
    [GFSI_STATE_NEW] = {[GFSI_STATE_FILLING] = true, [GFSI_STATE_DIRTY] = true},
    [GFSI_STATE_FILLING] = {[GFSI_STATE_CLEAN] = true, [GFSI_STATE_LEAVING] = true},
    [GFSI_STATE_DIRTY] = {[GFSI_STATE_CLEAN] = true, [GFSI_STATE_LEAVING] = true},
    [GFSI_STATE_CLEAN] = {[GFSI_STATE_DIRTY] = true, [GFSI_STATE_LEAVING] = true},
};

void gfsi_worker_object_init(struct gfsi_worker_object *object,
                             const struct gfsi_worker_object_type *type,
                             struct gfsi_worker_dir *dir)
{
    *object = (struct gfsi_worker_object){.type = type, .store = dir->store, .dir = dir, .fd = -1};
}

/* ---- queues --------------------------------------------------------------------------------- */

/* NULL: into none. */
static void set_queue(struct gfsi_worker_object *object, struct gfsi_worker_object_queue *queue)
{
    if (object->queue == queue) {
        return;
    }
    if (object->queue != NULL) {
        TAILQ_REMOVE(&object->queue->objects, object, in_queue);
        object->queue->n--;
    }
    object->queue = queue;
    if (queue != NULL) {
        TAILQ_INSERT_TAIL(&queue->objects, object, in_queue);
        queue->n++;
    }
}

struct gfsi_worker_object *gfsi_worker_object_queue_take(struct gfsi_worker_object_queue *queue)
{
    struct gfsi_worker_object *object = TAILQ_FIRST(&queue->objects);

    if (object != NULL) {
        set_queue(object, NULL);
    }
    return object;
}

void gfsi_worker_object_mark_stale(struct gfsi_worker_object *object)
{
    if (!gfsi_worker_object_is_leaving(object)) {
        set_queue(object, &object->store->stale);
        gfsi_worker_store_flush_later(object->store);
    }
}

/* ---- states --------------------------------------------------------------------------------- */

static bool is_unused(const struct gfsi_worker_object *object)
{
    return object->space.pins == 0 && object->links == 0;
}

/* For a leaving object without users. To unlink and close a file waits for a disk, so the clean-up thread does it. */
static void retire(struct gfsi_worker_object *object)
{
    if (object->made) {
        set_queue(object, &object->store->dead);
        gfs_ticker_wake(object->store->cleanup);
    } else {
        gfsi_worker_object_free(object);
    }
}

void gfsi_worker_object_move(struct gfsi_worker_object *object, enum gfsi_worker_state to)
{
    struct gfsi_worker_space *space = &object->dir->space;
    struct gfsi_worker_space_entry *entry = &object->space;
    const enum gfsi_worker_state from = object->state;

    GFS_ASSERT(allowed[from][to]);
    object->state = to;
    if (from == GFSI_STATE_NEW) { /* recovery sets the stamp of the last use */
        gfsi_worker_space_add(space, entry,
                              entry->stamp != 0 ? entry->stamp : ++object->store->stamp);
        gfsi_worker_scrub_add(object);
    }

    if (to == GFSI_STATE_DIRTY) {
        gfsi_worker_space_rank(space, entry, GFSI_PRIORITY_DIRTY);
    } else if (to == GFSI_STATE_CLEAN && from == GFSI_STATE_DIRTY) {
        entry->stamp = ++object->store->stamp;
        gfsi_worker_space_rank(space, entry,
                               object->read ? GFSI_PRIORITY_NORMAL : GFSI_PRIORITY_UNREAD);
    } else if (to == GFSI_STATE_LEAVING) {
        /* An upload may hold a dropped file for long, so eviction must not count on its room. */
        if (from != GFSI_STATE_DIRTY) {
            gfsi_worker_space_remove(space, entry);
        }
        set_queue(object, NULL);
        gfsi_worker_scrub_remove(object);
        object->type->detach(object);
        if (is_unused(object)) {
            retire(object);
        }
    }
}

void gfsi_worker_object_leave(struct gfsi_worker_object *object)
{
    if (!gfsi_worker_object_is_leaving(object)) {
        gfsi_worker_object_move(object, GFSI_STATE_LEAVING);
    }
}

bool gfsi_worker_object_consistent(const struct gfsi_worker_object *object)
{
    const struct gfsi_worker_store *store = object->store;
    const bool written = object->type->kind == GFSI_KIND_WRITTEN;
    const bool evictable = object->space.priority != GFSI_PRIORITY_DIRTY;

    if (gfsi_worker_object_is_leaving(object)) {
        return object->space.leaving == evictable &&
               (object->queue == NULL || (object->queue == &store->dead && is_unused(object)));
    }
    if (object->space.leaving || object->unlinked || object->queue == &store->dead ||
        (object->queue == &store->idle_files && (!is_unused(object) || object->fd < 0))) {
        return false;
    }
    return object->state == GFSI_STATE_DIRTY
               ? written && !evictable
               : evictable && (!written || object->state == GFSI_STATE_CLEAN);
}

static void close_fd(struct gfsi_worker_object *object)
{
    const int fd = gfsi_worker_object_take_fd(object);

    if (fd >= 0) {
        close(fd);
    }
}

void gfsi_worker_object_close_surplus(struct gfsi_worker_object *object)
{
    const struct gfsi_worker_store *store = object->store;

    if (is_unused(object) && !gfsi_worker_object_is_leaving(object) && object->filled_ns == 0 &&
        store->n_open[GFSI_KIND_EXTENT] + store->n_open[GFSI_KIND_PACK] >
            store->config.open_files) {
        close_fd(object);
    }
}

/* ---- pins ----------------------------------------------------------------------------------- */

void gfsi_worker_object_pin(struct gfsi_worker_object *object)
{
    object->space.pins++;
    if (object->queue == &object->store->idle_files) {
        set_queue(object, NULL);
    }
}

void gfsi_worker_object_use(struct gfsi_worker_object *object)
{
    gfsi_worker_space_touch(&object->dir->space, &object->space, ++object->store->stamp);
    gfsi_worker_object_pin(object);
}

void gfsi_worker_object_unpin(struct gfsi_worker_object *object)
{
    GFS_ASSERT(object->space.pins > 0);
    object->space.pins--;
    gfsi_worker_object_settle(object);
}

void gfsi_worker_object_settle(struct gfsi_worker_object *object)
{
    struct gfsi_worker_store *store = object->store;

    if (!is_unused(object)) {
        return;
    }

    if (gfsi_worker_object_is_leaving(object)) {
        retire(object);
    } else if (object->type->is_empty != NULL && object->type->is_empty(object)) {
        gfsi_worker_object_leave(object);
    } else if (object->fd >= 0 && object->type->kind == GFSI_KIND_WRITTEN) {
        set_queue(object, &store->idle_files); /* to close it waits for the disk's write errors */
    } else {
        gfsi_worker_object_close_surplus(object);
    }
}

void gfsi_worker_object_free(struct gfsi_worker_object *object)
{
    gfsi_worker_object_confirm(object);
    gfsi_worker_scrub_remove(object);
    close_fd(object);
    gfsi_worker_backing_unref(object->backing);
    if (object->state != GFSI_STATE_NEW) {
        gfsi_worker_space_remove(&object->dir->space, &object->space);
        gfsi_worker_space_forget(&object->dir->space, &object->space);
        gfsi_worker_dir_show_usage(object->dir);
    }
    set_queue(object, NULL);
    object->type->free(object);
}

/* ---- its file ------------------------------------------------------------------------------- */

int gfsi_worker_object_take_fd(struct gfsi_worker_object *object)
{
    const int fd = GFS_TAKE_FD(object->fd);

    object->store->n_open[object->type->kind] -= fd >= 0 ? 1 : 0;
    return fd >= 0 && object->backing != NULL ? gfsi_worker_backing_put_fd(object->backing) : fd;
}

int gfsi_worker_object_open(struct gfsi_worker_object *object, int create, struct gfs_err *err)
{
    char path[GFSI_STORE_PATH];

    pthread_mutex_lock(&object->store->mutex);

    const int known = object->fd;
    const int flags = O_RDWR | O_CLOEXEC | O_NOFOLLOW | (object->made ? 0 : create);

    pthread_mutex_unlock(&object->store->mutex);
    if (known >= 0) {
        return known;
    }
    if (object->backing != NULL) {
        return gfsi_worker_backing_open(object, create, err);
    }
    object->type->path(object, path);

    int fd gfs_auto_fd = open(path, flags, 0600);

    /* An error has made the file system read-only, and this may be the last copy. Writes fail with EBADF then. */
    if (fd < 0 && errno == EROFS && object->type->kind == GFSI_KIND_WRITTEN && create == 0) {
        fd = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
    }
    if (fd < 0) {
        return gfs_err_set_errno(err, errno, "%s", path);
    }

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&object->store->mutex);

    if (object->fd < 0) { /* else another thread was faster */
        object->fd = GFS_TAKE_FD(fd);
        object->made = true;
        object->store->n_open[object->type->kind]++;
    }
    return object->fd;
}

int gfsi_worker_object_fill(struct gfsi_worker_object *object, const char *data, size_t len,
                            uint64_t offset, struct gfs_err *err)
{
    const int fd = gfsi_worker_object_open(object, O_CREAT, err);

    if (fd < 0) {
        return fd;
    }
    if (gfsi_worker_dir_write(object->dir, fd, data, len, object->offset + offset) != len) {
        return gfs_err_set_errno(err, errno, "write");
    }

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&object->store->mutex);

    gfsi_worker_object_unconfirm(object);
    return 0;
}

bool gfsi_worker_object_copy_now(struct gfsi_worker_object *object, uint64_t offset, size_t len,
                                 char *out)
{
    const struct iovec iov = {.iov_base = out, .iov_len = len};

    pthread_mutex_lock(&object->store->mutex);

    const int fd = object->fd;

    pthread_mutex_unlock(&object->store->mutex);
    return fd >= 0 &&
           preadv2(fd, &iov, 1, (off_t)(object->offset + offset),
                   object->dir->in_memory ? 0 : RWF_NOWAIT) == (ssize_t)len &&
           gfsi_worker_object_is_intact(object, fd);
}

int gfsi_worker_object_hand_out(struct gfsi_worker_object *object, int *out_fd, struct gfs_err *err)
{
    char path[GFSI_STORE_PATH];

    if (object->backing != NULL) {
        gfsi_worker_backing_path(object->backing, path);
    } else {
        object->type->path(object, path);
    }

    int fd gfs_auto_fd = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);

    if (fd < 0) {
        return gfs_err_set_errno(err, errno, "%s", path);
    }

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&object->store->mutex);

    if (object->store->n_held >= GFSI_HELD_MAX) { /* after an eviction its bytes would not count */
        return gfs_err_set(err, GFS_EBUSY, "too many evicted files are open at clients");
    }
    object->handed_out = true;
    *out_fd = GFS_TAKE_FD(fd);
    return 0;
}

void gfsi_worker_object_unlink(struct gfsi_worker_object *object)
{
    char path[GFSI_STORE_PATH];

    pthread_mutex_lock(&object->store->mutex);

    const bool handed_out = object->handed_out;

    object->unlinked = true;
    pthread_mutex_unlock(&object->store->mutex);
    /* Only a descriptor tells whether a client still has the file open, or punches a range. */
    if (handed_out || object->backing != NULL) {
        (void)gfsi_worker_object_open(object, 0, NULL);
    }
    if (object->type->unlink_sidecar != NULL) {
        object->type->unlink_sidecar(object);
    }
    object->type->path(object, path);
    if (unlink(path) < 0 && errno != ENOENT) {
        gfs_warn("worker", "cannot unlink a file of the store", "path=%s errno=%d", GFS_Q(path),
                 errno);
        object->keeps_range = true;
    }
}
