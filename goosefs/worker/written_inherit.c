/* A new version of a file starts with the bytes of the former one, its base, and nothing is copied.
 * docs/decisions/045-edits-without-a-copy.md
 *
 *                   inherit ticket               the journal names the new file
 *   new file:  none --------------> borrowing ----------------------------------> written, as any other
 *   base:    sealed --------------> lent      ----------------------------------> superseded ---> gone
 *
 *   borrowing   its disk file is a header whose label names the base. It reads as the base does, and can be dropped
 *               without harm to the base
 *   lent        unchanged, but it is neither evicted nor dropped. The journal may name either file
 *   superseded  the new file has its disk file, by a rename. It exists in memory only, so that reads and an upload go on
 *               while bytes are appended. It is gone before the first of its own bytes changes
 *
 * Order on the disk, if the base may have been synced. Each step is durable before the next one:
 *
 *   1. the borrowing file and its name; only then may the journal name it
 *   2. the new file's record, in the base's header beside the base's record. A start takes the one that matches the name
 *   3. the rename over the borrowing file; only then does a byte change */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/log.h>

#include "written_priv.h"

static int not_held(const struct gfsi_worker_written_file *file, struct gfs_err *err)
{
    return gfs_err_set(err, GFS_ESTALE,
                       "this worker does not hold the former version of inode %" PRIu64,
                       file->inode_id);
}

/* ---- borrowing ------------------------------------------------------------------------------ */

/* With a reference, or NULL. */
static struct gfsi_worker_written_file *find_base(const struct gfsi_worker_written_file *file)
{
    struct gfsi_worker_store *store = file->all->store;
    struct gfsi_worker_written_file *base =
        gfsi_worker_written_ref(file->all, file->record.label.base);
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&store->mutex);
    const struct gfsi_worker_file *version =
        gfsi_worker_file_find(store, file->inode_id, file->record.label.base);

    if (base == NULL && version != NULL && version->written != NULL) {
        base = version->written;
        gfsi_worker_written_ref_served(base);
    }
    return base;
}

/* Under the base's `io`. On success the file has the caller's reference to the base. */
static bool lend(struct gfsi_worker_written_file *base, struct gfsi_worker_written_file *file)
{
    struct gfsi_worker_written *written = file->all;

    if (base->inode_id != file->inode_id || atomic_load(&base->failed) || base->successor != NULL) {
        return false;
    }

    /* Reads by version end here, well before a byte changes: others cache what they get. */
    pthread_mutex_t *store_guard gfs_auto_mutex = gfs_lock(&written->store->mutex);
    const bool reclaimed = gfsi_worker_written_reclaim(base);
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&written->mutex);

    if (!reclaimed || base->dropped) {
        return false;
    }
    base->borrowers++;
    base->record.ended = true;
    base->record.sealed = true;
    file->base = base;
    file->dir = base->dir;
    file->spill = gfsi_worker_spill_log_ref(base->spill);
    file->record.label.base = base->id;
    file->crc = base->crc;
    file->crc_length = base->crc_length;
    atomic_store(&file->length, atomic_load(&base->length));
    return true;
}

int gfsi_worker_written_borrow(struct gfsi_worker_written_file *file, uint64_t length,
                               struct gfs_err *err)
{
    struct gfsi_worker_written_file *base = find_base(file);

    if (base == NULL) {
        return not_held(file, err);
    }
    pthread_mutex_lock(&base->io);

    /* The ticket proves that the journal has named the base, so a base that still borrows may succeed. */
    const bool lent = atomic_load(&base->length) == length &&
                      (base->record.label.flags & GFS_LABEL_ORPHAN) == 0 &&
                      gfsi_worker_written_succeed(base, NULL) == 0 && lend(base, file);

    pthread_mutex_unlock(&base->io);
    if (!lent) {
        gfsi_worker_written_unref(base);
        return not_held(file, err);
    }
    return 0;
}

void gfsi_worker_written_borrow_again(struct gfsi_worker_written_file *file)
{
    if ((file->record.label.flags & GFS_LABEL_INHERITS) == 0) {
        return;
    }

    struct gfsi_worker_written_file *base =
        gfsi_worker_written_ref(file->all, file->record.label.base);

    if (base == NULL || (base->record.label.flags & GFS_LABEL_INHERITS) != 0 || !lend(base, file)) {
        gfsi_worker_written_unref(base);
        atomic_store(&file->failed, true);
    }
}

/* Under its `io`: whether a writer may have been told that its bytes are on disk. */
static bool may_be_synced(const struct gfsi_worker_written_file *file)
{
    return file->named || file->found;
}

int gfsi_worker_written_confirm_borrow(struct gfsi_worker_written_file *file, struct gfs_err *err)
{
    pthread_mutex_lock(&file->base->io);

    const bool durable = may_be_synced(file->base);

    pthread_mutex_unlock(&file->base->io);
    if (atomic_load(&file->failed)) {
        return not_held(file, err);
    }
    if (!durable || file->named) {
        return 0;
    }

    int rc = gfsi_worker_written_note(file, true, err);

    rc = rc < 0 ? rc : gfsi_worker_written_sync_name(file, err);
    file->named = rc == 0;
    return rc;
}

int gfsi_worker_written_bytes_fd(struct gfsi_worker_written_file *file, struct gfs_err *err)
{
    pthread_mutex_lock(&file->all->mutex);

    struct gfsi_worker_written_file *owner = file->base != NULL ? file->base : file;

    gfsi_worker_written_ref_locked(owner);
    pthread_mutex_unlock(&file->all->mutex);

    /* The base's descriptor stays open: the file keeps its reference to the base, or gets the descriptor. */
    const int fd = atomic_load(&owner->overwritten)
                       ? gfs_err_set(err, GFS_ESTALE, "file %" PRIu64 " is written again", file->id)
                       : gfsi_worker_written_fd(owner, err);

    gfsi_worker_written_unref(owner);
    return fd;
}

/* ---- succeeding ----------------------------------------------------------------------------- */

/* Under both `io`. Steps 2 and 3, but for the sync of the name. A failure leaves both files as they were. */
static int rename_base(struct gfsi_worker_written_file *file, struct gfsi_worker_written_file *base,
                       struct gfs_err *err)
{
    struct gfsi_worker_written_record record = file->record;
    const bool durable = may_be_synced(base);
    char from[GFSI_STORE_PATH];
    char to[GFSI_STORE_PATH];

    record.label.flags &= ~(uint32_t)GFS_LABEL_INHERITS;
    record.label.base = 0;
    record.spill_id = base->record.spill_id;
    record.number = base->record.number + 1;

    const int rc = gfsi_worker_written_put_record(base, &record, durable, err);

    gfsi_worker_written_path(base, from);
    gfsi_worker_written_path(file, to);
    if (rc < 0 || rename(from, to) < 0) {
        return rc < 0 ? rc : gfs_err_set_errno(err, errno, "%s", from);
    }
    file->record = record;
    file->recorded = durable;
    file->named = durable;
    file->found = false;
    file->shared = atomic_load(&base->length);
    return 0;
}

/* Under both `io`, after the rename: the file gets the base's descriptor and room. */
static void take_over(struct gfsi_worker_written_file *file, struct gfsi_worker_written_file *base)
{
    struct gfsi_worker_written *written = file->all;
    struct gfsi_worker_store *store = written->store;

    pthread_mutex_lock(&store->mutex);
    gfsi_worker_space_unreserve(&store->dirs[file->dir].space, file->charged);
    written->bytes[file->dir] -= file->charged;
    file->charged = base->charged;
    file->handed_out = base->handed_out;
    base->charged = 0;
    pthread_mutex_unlock(&store->mutex);

    pthread_mutex_lock(&written->mutex);

    int header gfs_auto_fd = file->fd;
    const bool dropped = file->dropped;
    /* A predecessor keeps the descriptor open. */
    const bool has_many = written->n_open >= GFSI_WRITTEN_OPEN_MAX * 3 / 4;

    written->n_open -= header >= 0 ? 1 : 0;
    file->fd = base->fd;
    file->base = NULL;
    file->predecessor = base;
    gfsi_worker_written_ref_locked(file);
    base->fd = -1;
    base->successor = file;
    base->borrowers--;
    pthread_mutex_unlock(&written->mutex);
    if (dropped) { /* perhaps before the rename */
        gfsi_worker_written_unlink(file);
    }
    if (dropped || has_many) {
        gfsi_worker_written_drop_predecessors(file, false);
    }
}

int gfsi_worker_written_succeed(struct gfsi_worker_written_file *file, struct gfs_err *err)
{
    struct gfsi_worker_written_file *base = file->base;

    if (base == NULL) {
        return 0;
    }
    pthread_mutex_lock(&base->io);

    int rc = base->successor == NULL && !atomic_load(&base->failed) ? rename_base(file, base, err)
                                                                    : not_held(file, err);

    if (rc == 0) {
        take_over(file, base);
    }
    pthread_mutex_unlock(&base->io);
    if (rc < 0) {
        return rc;
    }
    gfs_debug("worker", "a written file has inherited its bytes", "file=%" PRIx64 " from=%" PRIx64,
              file->id, base->id);
    gfsi_worker_written_unref(base);
    gfsi_worker_written_show(file);
    return file->named ? gfsi_worker_written_sync_name(file, err) : 0;
}

/* ---- the end of superseded files ------------------------------------------------------------ */

/* With a reference, or NULL. One without references is about to be freed, and has no predecessor. */
static struct gfsi_worker_written_file *ref_predecessor(struct gfsi_worker_written_file *file)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&file->all->mutex);
    struct gfsi_worker_written_file *older = file->predecessor;

    if (older == NULL || older->refs == 0) {
        return NULL;
    }
    gfsi_worker_written_ref_locked(older);
    return older;
}

void gfsi_worker_written_drop_predecessors(struct gfsi_worker_written_file *file, bool overwritten)
{
    for (struct gfsi_worker_written_file *older = ref_predecessor(file); older != NULL;) {
        struct gfsi_worker_written_file *next = ref_predecessor(older);

        if (overwritten) {
            atomic_store(&older->overwritten, true);
        }
        gfsi_worker_written_leave(older);
        gfsi_worker_written_unref(older);
        older = next;
    }
}

void gfsi_worker_written_unshare(struct gfsi_worker_written_file *file, uint64_t offset)
{
    if (offset < file->shared) {
        gfsi_worker_written_drop_predecessors(file, true);
        file->shared = 0;
    }
}

void gfsi_worker_written_disown(struct gfsi_worker_written_file *file)
{
    pthread_mutex_lock(&file->all->mutex);

    struct gfsi_worker_written_file *base = GFS_TAKE_PTR(file->base);
    struct gfsi_worker_written_file *successor = GFS_TAKE_PTR(file->successor);

    if (base != NULL) {
        base->borrowers--;
    }
    if (successor != NULL) {
        successor->predecessor = NULL;
    }
    pthread_mutex_unlock(&file->all->mutex);
    gfsi_worker_written_unref(base);
    gfsi_worker_written_unref(successor);
}
