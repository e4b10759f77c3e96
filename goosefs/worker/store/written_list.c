/* What heartbeats can tell of written files without waiting for a file's `io`. */
#include <stdlib.h>
#include <string.h>

#include <gfs/base/array.h>
#include <gfs/base/auto.h>

#include "store/written_priv.h"

static void list_as_open(struct gfsi_worker_written_file *file, bool is_open)
{
    struct gfsi_worker_written *all = file->all;

    if (file->is_open) {
        TAILQ_REMOVE(&all->open, file, in_open);
        all->n_open--;
    }
    if (is_open) {
        TAILQ_INSERT_TAIL(&all->open, file, in_open);
        all->n_open++;
    }
    file->is_open = is_open;
}

static void unlist_suspect(struct gfsi_worker_written_file *file)
{
    if (file->is_suspect) {
        TAILQ_REMOVE(&file->all->suspects, file, in_suspects);
        file->is_suspect = false;
    }
}

void gfsi_worker_written_suspect(struct gfsi_worker_written_file *file)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&file->object.store->mutex);

    if (!file->is_suspect && file->array == &file->all->unreleased && file->sealed &&
        !file->damaged) {
        TAILQ_INSERT_TAIL(&file->all->suspects, file, in_suspects);
        file->is_suspect = true;
    }
}

bool gfsi_worker_written_take_suspect(struct gfsi_worker_written *written,
                                      struct gfsi_worker_written_id *out)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&written->store->mutex);
    struct gfsi_worker_written_file *file = TAILQ_FIRST(&written->suspects);

    if (file != NULL) {
        unlist_suspect(file);
        *out = (struct gfsi_worker_written_id){file->id, file->inode_id};
    }
    return file != NULL;
}

bool gfsi_worker_written_relist(struct gfsi_worker_written_file *file,
                                struct gfsi_worker_written_array *array)
{
    struct gfsi_worker_written_array *former = file->array;

    if (array != NULL && !GFS_ARRAY_RESERVE(array->files, array->n, array->capacity)) {
        return false;
    }
    if (former != NULL) {
        former->files[file->position] = former->files[--former->n];
        former->files[file->position]->position = file->position;
    }
    list_as_open(file, false);
    unlist_suspect(file);
    file->array = array;
    if (array != NULL) {
        file->position = array->n++;
        array->files[file->position] = file;
    }
    return true;
}

void gfsi_worker_written_show(struct gfsi_worker_written_file *file)
{
    const struct gfsi_worker_written_record *r = &file->record;
    const bool released = (r->label.flags & GFS_LABEL_RELEASED) != 0;
    struct gfsi_worker_written_array *array =
        released ? &file->all->released : &file->all->unreleased;
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&file->object.store->mutex);

    if (file->array != NULL && file->array != array) {
        file->shown.released_ns = released && !file->found ? gfs_clock_mono() : 0;
        gfsi_worker_written_relist(file, array);
    }
    list_as_open(file, file->array == &file->all->unreleased && !r->ended && !r->sealed &&
                           (r->label.flags & (GFS_LABEL_ORPHAN | GFS_LABEL_LOG)) == 0);
    file->shown.session = r->session;
    file->shown.crc_length = r->crc_length;
    file->shown.crc = r->crc;
    file->shown.mount_id = r->mount_id;
    file->shown.ended = r->ended;
    file->shown.label = r->label;
    file->in_doubt =
        (r->boot != file->all->boot && !r->synced) || (file->base != NULL && file->base->in_doubt);
    atomic_fetch_add(&file->all->changes, 1);
}

uint64_t gfsi_worker_written_changes(struct gfsi_worker_written *written)
{
    return atomic_load(&written->changes);
}

/* Locked. */
static struct gfsi_worker_written_entry entry_of(const struct gfsi_worker_written_file *file)
{
    struct gfsi_worker_written_entry entry = file->shown;

    entry.file_id = file->id;
    entry.inode_id = file->inode_id;
    entry.length = atomic_load(&file->length);
    entry.version_id = atomic_load(&file->version_id);
    entry.failed = atomic_load(&file->failed);
    entry.in_doubt = file->in_doubt;
    entry.damaged = file->damaged && entry.in_doubt;
    entry.clean = file->object.state == GFSI_STATE_CLEAN;
    entry.path = "";
    return entry;
}

int gfsi_worker_written_describe(struct gfsi_worker_written *written,
                                 struct gfsi_worker_written_id id,
                                 struct gfsi_worker_written_entry *out)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&written->store->mutex);
    const struct gfsi_worker_written_file *file = gfsi_worker_written_lookup(written, id);

    if (file == NULL) {
        return GFS_ESTALE;
    }
    *out = entry_of(file);
    return 0;
}

/* From the end of the array, so that a removal moves no file out of the part that is still to come. */
size_t gfsi_worker_written_list(struct gfsi_worker_written *written,
                                struct gfsi_worker_written_page *page)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&written->store->mutex);
    const struct gfsi_worker_written_array *array =
        page->released ? &written->released : &written->unreleased;
    size_t used = 0;
    size_t n = 0;

    page->at = page->at == 0 || page->at > array->n ? array->n : page->at;
    for (; page->at > 0 && n < page->max &&
           (page->paths == NULL || page->paths_size - used >= GFS_TICKET_PATH_MAX);
         n++) {
        const struct gfsi_worker_written_file *file = array->files[--page->at];

        page->entries[n] = entry_of(file);
        if (page->paths != NULL && (file->shown.label.flags & GFS_LABEL_ORPHAN) != 0) {
            const size_t len = strlen(file->path) + 1;

            page->entries[n].path = memcpy(page->paths + used, file->path, len);
            used += len;
        }
    }
    return n;
}

size_t gfsi_worker_written_list_open(struct gfsi_worker_written *written,
                                     struct gfsi_worker_written_entry *out, size_t max)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&written->store->mutex);
    size_t n = 0;

    for (; n < max && n < written->n_open; n++) {
        struct gfsi_worker_written_file *file = TAILQ_FIRST(&written->open);

        out[n] = entry_of(file);
        list_as_open(file, true);
    }
    return n;
}
