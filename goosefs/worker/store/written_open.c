/* The start and the end of the written files' table, and how a writer's ticket opens or creates a file. */
#include <stdlib.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/hash.h>

#include "store/written_priv.h"

int gfsi_worker_written_open(struct gfsi_worker_store *store, struct gfs_err *err)
{
    struct gfsi_worker_written *written = calloc(1, sizeof(*written));

    if (written == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }
    written->store = store;
    TAILQ_INIT(&written->open);
    TAILQ_INIT(&written->suspects);
    written->open_max = store->config.open_written > GFSI_WRITTEN_OPEN_MIN
                            ? store->config.open_written
                            : GFSI_WRITTEN_OPEN_MIN;
    written->boot = gfs_hash_text(GFS_HASH_INIT, store->boot_id);
    gfsi_worker_spiller_init(&written->spiller, store->config.metrics);
    store->written = written;
    return 0;
}

void gfsi_worker_written_stop(struct gfsi_worker_written *written)
{
    if (written != NULL) {
        gfsi_worker_spiller_stop(&written->spiller);
        gfs_ticker_stop(written->pusher);
        while (written->n_pushes > 0) { /* they hold pins */
            gfsi_worker_written_push_tick(written);
        }
    }
}

void gfsi_worker_written_close(struct gfsi_worker_written *written)
{
    if (written != NULL) {
        gfsi_worker_spiller_fini(&written->spiller);
        gfs_ticker_free(written->pusher);
        gfs_map_fini(&written->by_id);
        free((void *)written->unreleased.files);
        free((void *)written->released.files);
        free(written);
    }
}

/* With a pin for the caller. */
static int enter_new(struct gfsi_worker_written_file *file, struct gfs_err *err)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&file->object.store->mutex);
    const size_t n = file->all->by_id.n;
    const int rc =
        n < GFSI_WRITTEN_FILES_MAX
            ? gfsi_worker_written_enter(file, err)
            : gfs_err_set(err, GFS_EBUSY, "this worker has %zu written files already", n);

    if (rc == 0) {
        gfsi_worker_object_pin(&file->object);
    }
    return rc;
}

/* Makes the file of a ticket. GFS_EEXIST: another thread was faster. */
static int make(struct gfsi_worker_written *written, const struct gfs_write_ticket *ticket,
                bool is_replica, struct gfsi_worker_written_file **out, struct gfs_err *err)
{
    struct gfsi_worker_written_file *file = gfsi_worker_written_file_new(
        gfsi_worker_written_choose(written), ticket->file_id, ticket->inode_id, ticket->path, "");

    if (file == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }
    file->is_replica = is_replica;
    file->record.mount_id = ticket->mount_id;
    file->record.session = ticket->session;
    file->record.boot = written->boot;
    gfsi_worker_written_take_label(file, ticket);

    int rc = (file->record.label.flags & GFS_LABEL_INHERITS) != 0
                 ? gfsi_worker_written_borrow(file, ticket->length_max, err)
                 : 0;

    pthread_mutex_lock(&file->io); /* whoever finds it now waits until it is there */
    rc = rc < 0 ? rc : enter_new(file, err);
    rc = rc < 0 ? rc : gfsi_worker_written_create(file, err);
    pthread_mutex_unlock(&file->io);
    if (rc == 0) {
        *out = file;
        return 0;
    }

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&written->store->mutex);

    if (file->object.state == GFSI_STATE_NEW) {
        gfsi_worker_object_free(&file->object);
    } else {
        atomic_store(&file->failed, true);
        gfsi_worker_object_leave(&file->object);
        gfsi_worker_object_unpin(&file->object);
    }
    return rc;
}

/* The same. A full cache begins to spill, so that a later call finds room. */
static int make_or_spill(struct gfsi_worker_written *written, const struct gfs_write_ticket *ticket,
                         bool is_replica, struct gfsi_worker_written_file **out,
                         struct gfs_err *err)
{
    const uint64_t ended = written->spiller.ended;
    const int rc = make(written, ticket, is_replica, out, err);

    if ((rc == GFS_ENOSPC || rc == GFS_EBUSY) &&
        gfsi_worker_written_spill(written, gfsi_worker_written_choose(written), rc, ended,
                                  gfs_clock_mono(), 0, NULL) != rc) {
        return gfs_err_set(err, GFS_EBUSY, "the cache is full until the origin has taken more");
    }
    return rc;
}

int gfsi_worker_written_create_replica(struct gfsi_worker_written *written,
                                       const struct gfs_write_ticket *ticket,
                                       struct gfsi_worker_written_file **out, struct gfs_err *err)
{
    return make_or_spill(written, ticket, true, out, err);
}

/* Whether a writer that the journal does not know yet starts a copy. It has not heard that the file borrows. */
static bool starts_over(struct gfsi_worker_written_file *file,
                        const struct gfs_write_ticket *ticket)
{
    const uint32_t flags = gfsi_worker_written_label_of(ticket).flags;
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&file->object.store->mutex);

    return file->base != NULL && ticket->label != NULL &&
           (flags & (GFS_LABEL_CURRENT | GFS_LABEL_INHERITS)) == 0;
}

int gfsi_worker_written_get(struct gfsi_worker_written *written,
                            const struct gfs_write_ticket *ticket, bool create,
                            struct gfsi_worker_written_file **out, struct gfs_err *err)
{
    int rc = gfsi_worker_written_find(written, ticket, out, err);

    if (rc == 0 && create && starts_over(*out, ticket)) {
        gfsi_worker_written_drop_durably(written, ticket);
        *out = gfsi_worker_written_unref(*out);
        rc = GFS_ESTALE;
    }
    if (rc != GFS_ESTALE || !create || ticket->session == 0) {
        return rc;
    }

    rc = make_or_spill(written, ticket, false, out, err);
    return rc == GFS_EEXIST ? gfsi_worker_written_find(written, ticket, out, err) : rc;
}
