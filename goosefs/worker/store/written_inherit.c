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
 * Order on the disk. Each step is durable before the next one:
 *
 *   1. the base's bytes, the borrowing file and its name; only then may the journal name it
 *   2. the new file's record, in the base's header beside the base's record. A start takes the one that matches the name
 *   3. the rename over the borrowing file; only then does a byte change */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/log.h>

#include "store/written_priv.h"

static int not_held(const struct gfsi_worker_written_file *file, struct gfs_err *err)
{
    return gfs_err_set(err, GFS_ESTALE,
                       "this worker does not hold the former version of inode %" PRIu64,
                       file->inode_id);
}

/* ---- borrowing ------------------------------------------------------------------------------ */

/* With a pin, or NULL. The label names it by its file id, or by its version id. */
static struct gfsi_worker_written_file *find_base(const struct gfsi_worker_written_file *file)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&file->object.store->mutex);
    const struct gfsi_worker_written_id id = {file->record.label.base, file->inode_id};
    const struct gfsi_worker_version *version =
        gfsi_worker_version_find(file->object.store, file->inode_id, file->record.label.base);
    struct gfsi_worker_written_file *base = gfsi_worker_written_lookup(file->all, id);

    base = base == NULL && version != NULL ? version->written : base;
    if (base != NULL) {
        gfsi_worker_object_pin(&base->object);
    }
    return base;
}

/* Under the base's `io`. On success the file has the caller's pin of the base. */
static bool lend(struct gfsi_worker_written_file *base, struct gfsi_worker_written_file *file)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&file->object.store->mutex);

    if (atomic_load(&base->failed) || base->successor != NULL ||
        gfsi_worker_object_is_leaving(&base->object)) {
        return false;
    }

    /* Reads by version end here, well before a byte changes: others cache what they get. */
    gfsi_worker_written_withdraw(base);
    base->borrowers++;
    base->record.ended = true;
    base->record.sealed = true;
    file->base = base;
    file->in_doubt = file->in_doubt || base->in_doubt;
    if (file->object.state == GFSI_STATE_NEW) { /* a rename stays within a file system */
        file->object.dir = base->object.dir;
    }
    file->spill = gfsi_worker_spill_log_ref(base->spill);
    file->edit_map = gfsi_worker_edit_map_ref(base->edit_map);
    file->last_edit = base->last_edit;
    file->record.label.base = base->id;
    gfsi_worker_checksums_unref(file->checksums);
    file->checksums = gfsi_worker_checksums_ref(base->checksums);
    file->shape = base->shape;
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

    /* The journal is about to give up a version that the origin has, or may still get. A power failure must not leave less. */
    int rc = gfsi_worker_written_flush(base, err);

    rc = rc < 0 ? rc : gfsi_worker_written_verify_base(base, err);
    pthread_mutex_lock(&base->io);

    const bool fits =
        atomic_load(&base->length) == length && (base->record.label.flags & GFS_LABEL_ORPHAN) == 0;

    /* The ticket proves that the journal has named the base, so a base that still borrows may succeed. */
    rc = rc == 0 && fits ? gfsi_worker_written_succeed(base, err) : rc;
    if (!fits || atomic_load(&base->failed) || rc == GFS_ESTALE || rc == GFS_ECORRUPT ||
        rc == GFS_ERANGE || (rc == 0 && !lend(base, file))) {
        rc = not_held(file, err);
    } else if (rc < 0) {
        /* Its bytes may be the only sound ones. The client must not take another holder's copy in doubt for the last one. */
        rc = gfs_err_wrap(err, GFS_EBUSY, "the former version can't be lent now");
    }
    pthread_mutex_unlock(&base->io);
    if (rc < 0) {
        gfsi_worker_written_unref(base);
    }
    return rc;
}

void gfsi_worker_written_borrow_again(struct gfsi_worker_written_file *file)
{
    if ((file->record.label.flags & GFS_LABEL_INHERITS) == 0) {
        return;
    }

    const struct gfsi_worker_written_id id = {file->record.label.base, file->inode_id};
    struct gfsi_worker_written_file *base = gfsi_worker_written_ref(file->all, id);

    if (base == NULL || (base->record.label.flags & GFS_LABEL_INHERITS) != 0 || !lend(base, file)) {
        gfsi_worker_written_unref(base);
        atomic_store(&file->failed, true);
    }
}

int gfsi_worker_written_confirm_borrow(struct gfsi_worker_written_file *file, struct gfs_err *err)
{
    if (atomic_load(&file->failed)) {
        return not_held(file, err);
    }
    if (file->named) {
        return 0;
    }

    int rc = gfsi_worker_written_note(file, true, err);

    rc = rc < 0 ? rc : gfsi_worker_written_sync_name(file, err);
    file->named = rc == 0;
    return rc;
}

int gfsi_worker_written_bytes_fd(struct gfsi_worker_written_file *file, struct gfs_err *err)
{
    pthread_mutex_lock(&file->object.store->mutex);

    struct gfsi_worker_written_file *owner = file->base != NULL ? file->base : file;

    gfsi_worker_object_pin(&owner->object);
    pthread_mutex_unlock(&file->object.store->mutex);

    /* The base's descriptor stays open: the file keeps its pin of the base, or gets the descriptor. */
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
    char from[GFSI_STORE_PATH];
    char to[GFSI_STORE_PATH];

    record.label.flags &= ~(uint32_t)GFS_LABEL_INHERITS;
    record.label.base = 0;
    record.spill_id = base->record.spill_id;
    record.number = base->record.number + 1;

    const int rc = gfsi_worker_written_put_record(base, &record, true, err);

    base->object.type->path(&base->object, from);
    file->object.type->path(&file->object, to);
    if (rc < 0 || rename(from, to) < 0) {
        return rc < 0 ? rc : gfs_err_set_errno(err, errno, "%s", from);
    }
    file->record = record;
    file->recorded = true;
    file->named = true;
    file->found = false;
    file->shared = atomic_load(&base->length);
    return 0;
}

/* Under both `io`, after the rename: the file gets the base's descriptor and room. */
static void take_over(struct gfsi_worker_written_file *file, struct gfsi_worker_written_file *base)
{
    struct gfsi_worker_object *from = &base->object;
    struct gfsi_worker_object *to = &file->object;

    pthread_mutex_lock(&to->store->mutex);

    const int header = gfsi_worker_object_take_fd(to);
    const uint64_t bytes = from->space.bytes;
    const bool dropped = gfsi_worker_object_is_leaving(to);

    gfsi_worker_space_uncharge(&to->dir->space, &to->space, to->space.bytes);
    gfsi_worker_space_uncharge(&from->dir->space, &from->space, bytes);
    to->dir->space.used += bytes;
    gfsi_worker_space_charge(&to->dir->space, &to->space, bytes);
    to->fd = GFS_TAKE_FD(from->fd);
    to->handed_out = from->handed_out;
    to->links++;
    from->handed_out = false;
    file->base = NULL;
    file->predecessor = base;
    base->successor = file;
    base->borrowers--;

    /* A predecessor keeps the descriptor open. */
    if (dropped || to->store->n_open[GFSI_KIND_WRITTEN] >= to->store->written->open_max * 3 / 4) {
        gfsi_worker_written_drop_predecessors(file, false);
    }
    pthread_mutex_unlock(&to->store->mutex);
    if (header >= 0) {
        close(header);
    }
    if (dropped) { /* perhaps before the rename */
        gfsi_worker_object_unlink(to);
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
    return gfsi_worker_written_sync_name(file, err);
}

void gfsi_worker_written_unshare(struct gfsi_worker_written_file *file, uint64_t offset)
{
    if (offset < file->shared) {
        pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&file->object.store->mutex);

        gfsi_worker_written_drop_predecessors(file, true);
        file->shared = 0;
    }
}
