/* Written files as a part of the cache, so that what was written is not read again from the origin.
 *
 *   written -- its version is named -> served --- the masters say that the origin has it ---> clean ---> evicted
 *                                        |                                                      |
 *                                        +------------- the masters want it dropped ------------+---> gone
 *
 *   served   reads of the file's version are answered from it. Masters sign tickets for that version only when the origin
 *            has it. Until they say so, the file may be all that there is of it, and is not evicted
 *   clean    it goes for others like an extent, as a whole. One that nobody has read goes first when something is
 *            written: checkpoints that follow each other take each other's room, and not that of the data that is read
 *
 * A small file is put into a pack when it has been uploaded, as if it had been fetched.
 *
 * The store's mutex guards all of it. That of the table of written files may be taken under it, and not the other way
 * round. */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/log.h>

#include "written_priv.h"

/* ---- the version's name --------------------------------------------------------------------- */

void gfsi_worker_written_serve(struct gfsi_worker_written_file *file, uint64_t version_id)
{
    struct gfsi_worker_store *store = file->all->store;
    uint64_t length = atomic_load(&file->length);
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&store->mutex);

    if (version_id == 0 || length <= store->config.small_max || file->served != NULL ||
        file->retired || file->spill != NULL) {
        return;
    }

    struct gfsi_worker_file *known = gfsi_worker_file_find(store, file->inode_id, version_id);

    known = known != NULL ? known : gfsi_worker_file_new(store, file->inode_id, version_id, length);
    if (known == NULL || known->written != NULL || known->length != length) {
        return; /* it is fetched, if somebody reads it */
    }
    if (known->gone) {
        known->gone = false;
        store->n_gone--;
    }
    known->written = file;
    file->served = known;
    atomic_store(&file->version_id, version_id);
    gfsi_worker_file_changed(store, known);
}

void gfsi_worker_written_hide(struct gfsi_worker_written_file *file)
{
    struct gfsi_worker_store *store = file->all->store;
    struct gfsi_worker_file *known = file->served;

    if (known != NULL) {
        known->written = NULL;
        file->served = NULL;
        atomic_store(&file->version_id, 0); /* so the masters want it dropped */
        gfsi_worker_file_changed(store, known);
        gfsi_worker_file_release(store, known);
    }
}

struct gfsi_worker_written_file *gfsi_worker_written_of(struct gfsi_worker_store *store,
                                                        const struct gfsi_worker_file *known)
{
    struct gfsi_worker_written_file *file = known->written;

    if (file == NULL || atomic_load(&file->failed)) {
        return NULL;
    }
    gfsi_worker_written_ref_served(file);
    file->space.pins++;
    if (file->clean) {
        gfsi_worker_space_touch(&store->dirs[file->dir].space, &file->space, ++store->stamp);
    }
    if (file->unread) {
        file->unread = false;
        TAILQ_REMOVE(&file->all->unread[file->dir], file, in_unread);
    }
    file->read = true;
    return file;
}

struct gfsi_worker_written_file *gfsi_worker_written_take(struct gfsi_worker_store *store,
                                                          const struct gfsi_worker_target *target)
{
    struct gfsi_worker_file *known =
        gfsi_worker_file_find(store, target->inode_id, target->version_id);

    return known != NULL && known->length == target->file_length
               ? gfsi_worker_written_of(store, known)
               : NULL;
}

bool gfsi_worker_written_has(struct gfsi_worker_store *store,
                             const struct gfsi_worker_target *target)
{
    const struct gfsi_worker_file *known =
        gfsi_worker_file_find(store, target->inode_id, target->version_id);

    return known != NULL && known->written != NULL && known->length == target->file_length;
}

void gfsi_worker_written_give(struct gfsi_worker_written_file *file)
{
    if (file != NULL) {
        pthread_mutex_lock(&file->all->store->mutex);
        file->space.pins--;
        pthread_mutex_unlock(&file->all->store->mutex);
        gfsi_worker_written_unref(file);
    }
}

/* ---- room ----------------------------------------------------------------------------------- */

/* Whether there are so many that clients might find no place for new ones. */
static bool are_many(struct gfsi_worker_written *written)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&written->mutex);

    return written->n_files > GFSI_WRITTEN_FILES_MAX / 2;
}

void gfsi_worker_written_keep(struct gfsi_worker_written *written, uint64_t file_id)
{
    struct gfsi_worker_written_file *file = gfsi_worker_written_ref(written, file_id);
    struct gfsi_worker_store *store = written->store;

    if (file == NULL || are_many(written)) {
        gfsi_worker_written_unref(file);
        gfsi_worker_written_drop(written, file_id);
        return;
    }
    if (pthread_mutex_trylock(&file->io) != 0) { /* a disk works at it: the masters say so again */
        gfsi_worker_written_unref(file);
        return;
    }
    pthread_mutex_lock(&store->mutex);
    if (file->served != NULL && !file->clean) {
        struct gfsi_worker_space *space = &store->dirs[file->dir].space;

        file->clean = true;
        file->unread = !file->read;
        if (file->unread) {
            TAILQ_INSERT_TAIL(&written->unread[file->dir], file, in_unread);
        }
        gfsi_worker_space_unreserve(space, file->charged);
        written->bytes[file->dir] -= file->charged;
        file->space.kind = GFSI_SPACE_WRITTEN;
        file->space.bytes = file->charged;
        file->charged = 0;
        gfsi_worker_space_add(space, &file->space, ++store->stamp);
        gfsi_worker_space_spare(space, &file->space, file->spares);
    }
    pthread_mutex_unlock(&store->mutex);
    pthread_mutex_unlock(&file->io);
    gfsi_worker_written_unref(file);
}

void gfsi_worker_written_retire(struct gfsi_worker_written_file *file)
{
    gfsi_worker_written_hide(file);
    file->retired = true;
    if (file->unread) {
        file->unread = false;
        TAILQ_REMOVE(&file->all->unread[file->dir], file, in_unread);
    }
    if (file->clean) {
        gfsi_worker_space_remove(&file->all->store->dirs[file->dir].space, &file->space);
    }
}

bool gfsi_worker_written_reclaim(struct gfsi_worker_written_file *file)
{
    struct gfsi_worker_space *space = &file->all->store->dirs[file->dir].space;

    if (file->clean && file->retired) {
        return false;
    }
    gfsi_worker_written_retire(file);
    if (file->clean) {
        file->clean = false;
        file->charged = file->space.bytes;
        file->all->bytes[file->dir] += file->charged;
        gfsi_worker_space_forget(space, &file->space);
        space->used += file->charged;
    }
    return true;
}

void gfsi_worker_written_evict(struct gfsi_worker_written_file *file)
{
    struct gfsi_worker_written *written = file->all;

    gfs_debug("worker", "evicted a written file that the origin has",
              "inode=%" PRIu64 " bytes=%" PRIu64, file->inode_id, file->space.bytes);
    gfsi_worker_written_drop(written, file->id);
    gfsi_worker_written_unref(file);
    gfsi_worker_written_reap(written); /* the room is needed now */
}

void gfsi_worker_written_evict_unread(struct gfsi_worker_written *written, uint32_t dir,
                                      uint64_t bytes)
{
    struct gfsi_worker_store *store = written->store;
    const struct gfsi_worker_space *space = &store->dirs[dir].space;

    for (;;) {
        pthread_mutex_lock(&store->mutex);

        struct gfsi_worker_written_file *file = TAILQ_FIRST(&written->unread[dir]);

        if (file == NULL || space->used - space->leaving + bytes <= space->high) {
            pthread_mutex_unlock(&store->mutex);
            return;
        }
        gfs_metric_add(store->metrics.evicted_bytes, (int64_t)file->space.bytes);
        gfsi_worker_written_ref_served(file);
        gfsi_worker_written_retire(file);
        pthread_mutex_unlock(&store->mutex);
        gfsi_worker_written_evict(file);
    }
}

void gfsi_worker_written_free(struct gfsi_worker_store *store, uint64_t inode_id,
                              uint64_t version_id)
{
    struct gfsi_worker_written_file *file = NULL;

    do {
        pthread_mutex_lock(&store->mutex);
        file = gfsi_worker_file_clean(store, inode_id, version_id);
        if (file != NULL) {
            gfsi_worker_written_ref_served(file);
            gfsi_worker_written_retire(file);
        }
        pthread_mutex_unlock(&store->mutex);
        if (file != NULL) {
            gfsi_worker_written_evict(file);
        }
    } while (file != NULL);
}

/* ---- the end of an upload ------------------------------------------------------------------- */

void gfsi_worker_written_pack(struct gfsi_worker_written_file *file, uint64_t version_id)
{
    struct gfsi_worker_store *store = file->all->store;
    uint64_t size = atomic_load(&file->length);
    uint32_t length = size <= store->config.small_max ? (uint32_t)size : 0;
    char *data gfs_auto_free = version_id != 0 && length > 0 ? malloc(length) : NULL;
    int fd = data != NULL ? gfsi_worker_written_fd(file, NULL) : -1;

    if (fd >= 0 && pread(fd, data, length, GFSI_WRITTEN_HEADER) == (ssize_t)length &&
        !atomic_load(&file->overwritten)) {
        (void)gfsi_worker_packs_put(store, file->dir, file->inode_id, version_id, data, length, 0);
    }
}

/* What was written before the machine was booted may have been lost in part. */
void gfsi_worker_written_name_version(struct gfsi_worker_written *written, uint64_t file_id,
                                      uint64_t version_id)
{
    struct gfsi_worker_written_file *file = gfsi_worker_written_ref(written, file_id);

    if (file == NULL) {
        return;
    }
    pthread_mutex_lock(&file->io);

    struct gfsi_worker_written_record *r = &file->record;

    if ((r->label.flags & GFS_LABEL_CLOSED) != 0 && r->label.length == atomic_load(&file->length) &&
        r->ended && r->boot == written->boot) {
        gfsi_worker_written_serve(file, version_id);
    }
    if (atomic_load(&file->version_id) != r->version_id && *r->upload == '\0') {
        r->version_id = atomic_load(&file->version_id);
        r->sealed = true;
        (void)gfsi_worker_written_note(file, false, NULL); /* else it is dropped after a restart */
        atomic_store(&file->sealed, true);
    }
    pthread_mutex_unlock(&file->io);
    gfsi_worker_written_unref(file);
}

void gfsi_worker_written_remember(struct gfsi_worker_written *written, uint64_t file_id)
{
    struct gfsi_worker_written_file *file = gfsi_worker_written_ref(written, file_id);
    uint64_t version_id = file != NULL ? atomic_load(&file->version_id) : 0;

    if (version_id != 0) {
        pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&file->io);

        file->record.version_id = version_id;
        (void)gfsi_worker_written_note(file, false, NULL); /* else it is fetched after a restart */
    }
    gfsi_worker_written_unref(file);
}
