/* The table of written files, their references, and how they go. */
#include "written.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/log.h>

#include "written_priv.h"

struct gfsi_worker_written *gfsi_worker_store_written(struct gfsi_worker_store *store)
{
    return store->written;
}

struct gfsi_worker_written_file *gfsi_worker_written_file_new(struct gfsi_worker_written *written,
                                                              uint64_t file_id, uint64_t inode_id,
                                                              const char *path)
{
    struct gfsi_worker_written_file *file = calloc(1, sizeof(*file));

    if (file == NULL || (file->path = strdup(path)) == NULL ||
        (file->upload = strdup("")) == NULL) {
        gfsi_worker_written_file_free(file);
        return NULL;
    }
    file->all = written;
    file->id = file->record.file_id = file_id;
    file->inode_id = file->record.inode_id = inode_id;
    file->record.path = file->path;
    file->record.upload = file->upload;
    file->fd = -1;
    pthread_mutex_init(&file->io, NULL);
    return file;
}

void gfsi_worker_written_file_free(struct gfsi_worker_written_file *file)
{
    if (file == NULL) {
        return;
    }
    if (gfsi_worker_spill_log_unref(file->spill)) {
        gfsi_worker_spill_cleanup_add(&file->all->spiller, file->spill);
    }
    if (file->all != NULL) {
        pthread_mutex_destroy(&file->io);
    }
    free(file->path);
    free(file->upload);
    free(file);
}

/* ---- the table ------------------------------------------------------------------------------ */

struct gfsi_worker_written_file *gfsi_worker_written_lookup(struct gfsi_worker_written *written,
                                                            uint64_t file_id)
{
    struct gfsi_worker_written_file *file = NULL;

    LIST_FOREACH(file, &written->buckets[file_id % GFSI_WRITTEN_BUCKETS], in_bucket)
    {
        if (file->id == file_id) {
            break;
        }
    }
    return file;
}

void gfsi_worker_written_enter(struct gfsi_worker_written *written,
                               struct gfsi_worker_written_file *file)
{
    file->refs = 1;
    LIST_INSERT_HEAD(&written->buckets[file->id % GFSI_WRITTEN_BUCKETS], file, in_bucket);
    written->n_files++;
}

void gfsi_worker_written_ref_locked(struct gfsi_worker_written_file *file)
{
    file->refs++;
    if (file->idle) {
        TAILQ_REMOVE(&file->all->idle, file, in_idle);
        file->idle = false;
    }
}

void gfsi_worker_written_ref_served(struct gfsi_worker_written_file *file)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&file->all->mutex);

    gfsi_worker_written_ref_locked(file);
}

struct gfsi_worker_written_file *gfsi_worker_written_unref(struct gfsi_worker_written_file *file)
{
    if (file == NULL) {
        return NULL;
    }

    struct gfsi_worker_written *written = file->all;

    pthread_mutex_lock(&written->mutex);

    bool dead = --file->refs == 0;

    if (dead) {
        STAILQ_INSERT_TAIL(&written->dead, file, in_dead);
    } else if (file->refs == 1 && !file->dropped && file->fd >= 0) {
        TAILQ_INSERT_TAIL(&written->idle, file, in_idle);
        file->idle = true;
    }
    pthread_mutex_unlock(&written->mutex);
    if (dead) { /* to close it may take long: the disk frees its blocks */
        pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&written->store->mutex);

        written->store->n_dead_written++;
        pthread_cond_signal(&written->store->cleanup);
    }
    return NULL;
}

struct gfsi_worker_written_file *gfsi_worker_written_ref(struct gfsi_worker_written *written,
                                                         uint64_t file_id)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&written->mutex);
    struct gfsi_worker_written_file *file = gfsi_worker_written_lookup(written, file_id);

    if (file != NULL) {
        gfsi_worker_written_ref_locked(file);
    }
    return file;
}

static int check_names(const struct gfsi_worker_written_file *file,
                       const struct gfs_write_ticket *ticket, struct gfs_err *err)
{
    return file->inode_id == ticket->inode_id
               ? 0
               : gfs_err_set(err, GFS_EINVAL, "file %" PRIu64 " is of inode %" PRIu64, file->id,
                             file->inode_id);
}

int gfsi_worker_written_find(struct gfsi_worker_written *written,
                             const struct gfs_write_ticket *ticket,
                             struct gfsi_worker_written_file **out, struct gfs_err *err)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&written->mutex);
    struct gfsi_worker_written_file *file = gfsi_worker_written_lookup(written, ticket->file_id);

    if (file == NULL) {
        return gfs_err_set(err, GFS_ESTALE, "this worker does not have file %" PRIu64,
                           ticket->file_id);
    }

    int rc = check_names(file, ticket, err);

    if (rc == 0) {
        gfsi_worker_written_ref_locked(file);
        *out = file;
    }
    return rc;
}

/* With a reference for the caller. GFS_EEXIST: there is one with this id. */
static int enter_new(struct gfsi_worker_written *written, struct gfsi_worker_written_file *file,
                     struct gfs_err *err)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&written->mutex);

    if (gfsi_worker_written_lookup(written, file->id) != NULL) {
        return gfs_err_set(err, GFS_EEXIST, "file %" PRIu64 " was made meanwhile", file->id);
    }
    if (written->n_files >= GFSI_WRITTEN_FILES_MAX) {
        return gfs_err_set(err, GFS_EBUSY, "this worker has %zu written files already",
                           written->n_files);
    }
    gfsi_worker_written_enter(written, file);
    gfsi_worker_written_ref_locked(file);
    return 0;
}

bool gfsi_worker_written_leave(struct gfsi_worker_written_file *file)
{
    struct gfsi_worker_written *written = file->all;
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&written->mutex);

    if (file->dropped || (file->borrowers > 0 && file->successor == NULL)) {
        return false;
    }
    file->dropped = true;
    file->refs--; /* the caller has another one */
    LIST_REMOVE(file, in_bucket);
    written->n_files--;
    return true;
}

void gfsi_worker_written_unlink(const struct gfsi_worker_written_file *file)
{
    char path[GFSI_STORE_PATH];

    pthread_mutex_lock(&file->all->mutex);

    const bool spilled = file->spill != NULL && file->base == NULL && file->successor == NULL;

    pthread_mutex_unlock(&file->all->mutex);
    if (spilled) { /* first: a log without its file would stay for ever */
        gfsi_worker_spill_log_discard(file->spill);
    }
    gfsi_worker_written_path(file, path);
    if (unlink(path) < 0 && errno != ENOENT) {
        gfs_warn("worker", "cannot unlink a written file, it will be there after a restart",
                 "path=%s errno=%d", GFS_Q(path), errno);
    }
}

/* Makes the file of a ticket. GFS_EEXIST: another thread was faster. */
static int make(struct gfsi_worker_written *written, const struct gfs_write_ticket *ticket,
                struct gfsi_worker_written_file **out, struct gfs_err *err)
{
    struct gfsi_worker_written_file *file =
        gfsi_worker_written_file_new(written, ticket->file_id, ticket->inode_id, ticket->path);

    if (file == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }
    file->record.mount_id = ticket->mount_id;
    file->record.session = ticket->session;
    file->record.boot = written->boot;
    file->dir = gfsi_worker_written_choose(written);
    gfsi_worker_written_take_label(file, ticket);

    int rc = (file->record.label.flags & GFS_LABEL_INHERITS) != 0
                 ? gfsi_worker_written_borrow(file, ticket->length_max, err)
                 : 0;

    pthread_mutex_lock(&file->io); /* whoever finds it now waits until it is there */
    rc = rc < 0 ? rc : enter_new(written, file, err);

    bool entered = rc == 0;

    rc = entered ? gfsi_worker_written_create(file, err) : rc;
    pthread_mutex_unlock(&file->io);
    if (!entered) {
        gfsi_worker_written_disown(file);
        gfsi_worker_written_file_free(file);
        return rc;
    }
    if (rc < 0) {
        atomic_store(&file->failed, true);
        gfsi_worker_written_leave(file);
        gfsi_worker_written_unref(file);
        return rc;
    }
    *out = file;
    return 0;
}

/* Whether a writer that the journal does not know yet starts a copy. It has not heard that the file borrows. */
static bool starts_over(struct gfsi_worker_written_file *file,
                        const struct gfs_write_ticket *ticket)
{
    const uint32_t flags = gfsi_worker_written_label_of(ticket).flags;
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&file->all->mutex);

    return file->base != NULL && ticket->label != NULL &&
           (flags & (GFS_LABEL_CURRENT | GFS_LABEL_INHERITS)) == 0;
}

int gfsi_worker_written_get(struct gfsi_worker_written *written,
                            const struct gfs_write_ticket *ticket, bool create,
                            struct gfsi_worker_written_file **out, struct gfs_err *err)
{
    int rc = gfsi_worker_written_find(written, ticket, out, err);

    if (rc == 0 && create && starts_over(*out, ticket)) {
        gfsi_worker_written_drop(written, ticket->file_id);
        *out = gfsi_worker_written_unref(*out);
        rc = GFS_ESTALE;
    }
    if (rc != GFS_ESTALE || !create || ticket->session == 0) {
        return rc;
    }

    const uint64_t ended = written->spiller.ended;

    rc = make(written, ticket, out, err);
    if ((rc == GFS_ENOSPC || rc == GFS_EBUSY) &&
        gfsi_worker_written_spill(written, gfsi_worker_written_choose(written), rc, ended, 0,
                                  NULL) != rc) {
        return gfs_err_set(err, GFS_EBUSY, "the cache is full until the origin has taken more");
    }
    return rc == GFS_EEXIST ? gfsi_worker_written_find(written, ticket, out, err) : rc;
}

/* Under the table's mutex. */
static struct gfsi_worker_written_entry entry_of(const struct gfsi_worker_written_file *file)
{
    struct gfsi_worker_written_entry entry = file->shown;

    entry.file_id = file->id;
    entry.inode_id = file->inode_id;
    entry.length = atomic_load(&file->length);
    entry.version_id = atomic_load(&file->version_id);
    entry.failed = atomic_load(&file->failed);
    entry.path = "";
    return entry;
}

int gfsi_worker_written_describe(struct gfsi_worker_written *written, uint64_t file_id,
                                 struct gfsi_worker_written_entry *out)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&written->mutex);
    const struct gfsi_worker_written_file *file = gfsi_worker_written_lookup(written, file_id);

    if (file == NULL) {
        return GFS_ESTALE;
    }
    *out = entry_of(file);
    return 0;
}

size_t gfsi_worker_written_list_paths(struct gfsi_worker_written *written, uint64_t *at,
                                      struct gfsi_worker_written_entry *out, size_t max,
                                      char *paths, size_t size)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&written->mutex);
    size_t bucket = (size_t)(*at >> 32);
    size_t skip = (size_t)(*at & UINT32_MAX);
    size_t used = 0;
    size_t n = 0;

    for (; bucket < GFSI_WRITTEN_BUCKETS; bucket++, skip = 0) {
        const struct gfsi_worker_written_file *file = NULL;
        size_t i = 0;

        LIST_FOREACH(file, &written->buckets[bucket], in_bucket)
        {
            if (n == max || (paths != NULL && size - used < GFS_TICKET_PATH_MAX)) {
                *at = (uint64_t)bucket << 32 | i;
                return n;
            }
            if (i++ < skip) {
                continue;
            }
            out[n] = entry_of(file);
            if (paths != NULL && (out[n].label.flags & GFS_LABEL_ORPHAN) != 0) {
                size_t len = strlen(file->path) + 1;

                out[n].path = memcpy(paths + used, file->path, len);
                used += len;
            }
            n++;
        }
    }
    *at = 0;
    return n;
}

size_t gfsi_worker_written_list(struct gfsi_worker_written *written, uint64_t *at,
                                struct gfsi_worker_written_entry *out, size_t max)
{
    return gfsi_worker_written_list_paths(written, at, out, max, NULL, 0);
}

/* ---- the end of a file ---------------------------------------------------------------------- */

/* Its reads go on, so its descriptor is opened first. Without one they fail. */
static void drop(struct gfsi_worker_written_file *file)
{
    pthread_mutex_lock(&file->all->store->mutex);
    gfsi_worker_written_retire(file);
    pthread_mutex_unlock(&file->all->store->mutex);
    gfsi_worker_written_fd(file, NULL);
    if (gfsi_worker_written_leave(file)) {
        gfsi_worker_written_unlink(file);
        gfsi_worker_written_drop_predecessors(file, false); /* they would keep its room taken */
    }
}

void gfsi_worker_written_drop(struct gfsi_worker_written *written, uint64_t file_id)
{
    struct gfsi_worker_written_file *file = gfsi_worker_written_ref(written, file_id);

    if (file != NULL) {
        drop(file);
        gfsi_worker_written_unref(file);
    }
}

void gfsi_worker_written_reap(struct gfsi_worker_written *written)
{
    struct gfsi_worker_store *store = written->store;

    for (;;) {
        pthread_mutex_lock(&written->mutex);

        struct gfsi_worker_written_file *file = STAILQ_FIRST(&written->dead);

        if (file != NULL) {
            STAILQ_REMOVE_HEAD(&written->dead, in_dead);
            written->n_open -= file->fd >= 0 ? 1 : 0;
        }
        pthread_mutex_unlock(&written->mutex);
        if (file == NULL) {
            return;
        }

        gfsi_worker_written_disown(file);

        uint64_t bytes = file->space.bytes + file->charged; /* one of them is 0 */
        bool held = file->fd >= 0 && file->handed_out && gfsi_worker_is_open_elsewhere(file->fd);

        if (file->fd >= 0 && !held) {
            close(file->fd);
        }
        pthread_mutex_lock(&store->mutex);
        if (file->clean) {
            gfsi_worker_space_forget(&store->dirs[file->dir].space, &file->space);
        }
        gfsi_worker_space_unreserve(&store->dirs[file->dir].space, file->charged);
        written->bytes[file->dir] -= file->charged;
        if (held && !gfsi_worker_hold(store, file->dir, file->fd, bytes)) {
            close(file->fd);
        }
        gfs_metric_set(store->metrics.used[file->dir], (int64_t)store->dirs[file->dir].space.used);
        pthread_mutex_unlock(&store->mutex);
        gfsi_worker_written_file_free(file);
    }
}
