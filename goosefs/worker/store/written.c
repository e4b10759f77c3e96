/* Written files as objects, and their table by file id.
 *
 * A closed file is *served* once its version is named: reads of that version are answered from it. Masters sign tickets for
 * the version only when the origin has it. The file stays dirty until the leader says so. A small file is not served but
 * copied into a pack, when it has been uploaded. */
#include "store/written.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <gfs/base/auto.h>

#include "store/written_priv.h"

struct gfsi_worker_written *gfsi_worker_store_written(struct gfsi_worker_store *store)
{
    return store->written;
}

/* ---- as an object --------------------------------------------------------------------------- */

void gfsi_worker_written_path(const struct gfsi_worker_dir *dir, uint64_t file_id,
                              uint64_t inode_id, char out[GFSI_STORE_PATH])
{
    snprintf(out, GFSI_STORE_PATH, "%s/written/%02x/%" PRIx64 "-%" PRIx64, dir->folder,
             (unsigned)(file_id % GFSI_SUBDIRS), file_id, inode_id);
}

static void path_of(const struct gfsi_worker_object *object, char out[GFSI_STORE_PATH])
{
    const struct gfsi_worker_written_file *file = (const struct gfsi_worker_written_file *)object;

    gfsi_worker_written_path(object->dir, file->id, file->inode_id, out);
}

static void detach(struct gfsi_worker_object *object)
{
    struct gfsi_worker_written_file *file = (struct gfsi_worker_written_file *)object;

    gfsi_worker_written_withdraw(file);
    gfs_map_remove(&file->all->by_id, &file->in_table);
    gfsi_worker_written_relist(file, NULL);

    /* The caller removes the name at once, or never. Later it may be that of a new file with the same id. */
    object->unlinked = true;
    if (file->successor == NULL) { /* else the caller walks the chain, which may be long */
        gfsi_worker_written_drop_predecessors(file, false);
    }
}

/* Before the file goes: a log without its file would stay for ever. */
static void discard_spill_log(struct gfsi_worker_object *object)
{
    const struct gfsi_worker_written_file *file = (struct gfsi_worker_written_file *)object;

    pthread_mutex_lock(&object->store->mutex);

    const bool spilled = file->spill != NULL && file->base == NULL && file->successor == NULL;

    pthread_mutex_unlock(&object->store->mutex);
    if (spilled) {
        gfsi_worker_spill_log_discard(file->spill);
    }
}

static void free_file(struct gfsi_worker_object *object)
{
    struct gfsi_worker_written_file *file = (struct gfsi_worker_written_file *)object;

    gfsi_worker_written_disown(file);
    if (gfsi_worker_spill_log_unref(file->spill)) {
        gfsi_worker_spill_cleanup_add(&file->all->spiller, file->spill);
    }
    pthread_mutex_destroy(&file->io);
    free(file->path);
    free(file->upload);
    free(file->streams);
    gfsi_worker_edit_map_unref(file->edit_map);
    gfsi_worker_checksums_unref(file->checksums);
    free(file);
}

static const struct gfsi_worker_object_type type = {
    .kind = GFSI_KIND_WRITTEN,
    .path = path_of,
    .detach = detach,
    .unlink_sidecar = discard_spill_log,
    .scrub = gfsi_worker_written_scrub,
    .free = free_file,
};

struct gfsi_worker_written_file *gfsi_worker_written_file_new(struct gfsi_worker_dir *dir,
                                                              uint64_t file_id, uint64_t inode_id,
                                                              const char *path, const char *upload)
{
    struct gfsi_worker_written_file *file = calloc(1, sizeof(*file));

    if (file == NULL) {
        return NULL;
    }
    gfsi_worker_object_init(&file->object, &type, dir);
    pthread_mutex_init(&file->io, NULL);
    file->all = dir->store->written;
    file->edits = 1;
    file->id = file->record.file_id = file_id;
    file->inode_id = file->record.inode_id = inode_id;
    file->record.path = file->path = strdup(path);
    file->record.upload = file->upload = strdup(upload);
    file->checksums = gfsi_worker_checksums_new();
    if (file->path == NULL || file->upload == NULL || file->checksums == NULL) {
        free_file(&file->object);
        return NULL;
    }
    return file;
}

void gfsi_worker_written_drop_predecessors(struct gfsi_worker_written_file *file, bool overwritten)
{
    for (struct gfsi_worker_written_file *older = file->predecessor; older != NULL;
         older = older->predecessor) {
        if (overwritten) {
            atomic_store(&older->overwritten, true);
        }
        gfsi_worker_object_leave(&older->object);
    }
}

void gfsi_worker_written_disown(struct gfsi_worker_written_file *file)
{
    struct gfsi_worker_written_file *base = GFS_TAKE_PTR(file->base);
    struct gfsi_worker_written_file *successor = GFS_TAKE_PTR(file->successor);

    if (base != NULL) {
        base->borrowers--;
        gfsi_worker_object_unpin(&base->object);
    }
    if (successor != NULL) {
        successor->predecessor = NULL;
        successor->object.links--;
        gfsi_worker_object_settle(&successor->object);
    }
}

/* ---- the table ------------------------------------------------------------------------------ */

struct gfsi_worker_written_file *gfsi_worker_written_lookup(struct gfsi_worker_written *written,
                                                            struct gfsi_worker_written_id id)
{
    GFS_MAP_EACH_OF (file, &written->by_id, id.file_id, struct gfsi_worker_written_file, in_table) {
        if (file->inode_id == id.inode_id) {
            return file;
        }
    }
    return NULL;
}

int gfsi_worker_written_enter(struct gfsi_worker_written_file *file, struct gfs_err *err)
{
    struct gfsi_worker_written *written = file->all;
    const struct gfsi_worker_written_id id = {file->id, file->inode_id};

    if (gfsi_worker_written_lookup(written, id) != NULL) {
        return gfs_err_set(err, GFS_EEXIST, "file %" PRIu64 " was made meanwhile", file->id);
    }
    if (!gfsi_worker_written_relist(file, &written->unreleased)) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }
    gfs_map_insert(&written->by_id, &file->in_table, file->id);
    gfsi_worker_object_move(&file->object, GFSI_STATE_DIRTY);
    return 0;
}

struct gfsi_worker_written_file *gfsi_worker_written_ref(struct gfsi_worker_written *written,
                                                         struct gfsi_worker_written_id id)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&written->store->mutex);
    struct gfsi_worker_written_file *file = gfsi_worker_written_lookup(written, id);

    if (file != NULL) {
        gfsi_worker_object_pin(&file->object);
    }
    return file;
}

struct gfsi_worker_written_file *gfsi_worker_written_unref(struct gfsi_worker_written_file *file)
{
    if (file != NULL) {
        pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&file->object.store->mutex);

        gfsi_worker_object_unpin(&file->object);
    }
    return NULL;
}

int gfsi_worker_written_find(struct gfsi_worker_written *written,
                             const struct gfs_write_ticket *ticket,
                             struct gfsi_worker_written_file **out, struct gfs_err *err)
{
    struct gfsi_worker_written_file *file =
        gfsi_worker_written_ref(written, gfsi_worker_written_id_of(ticket));

    if (file == NULL) {
        return gfs_err_set(err, GFS_ESTALE, "this worker does not have file %" PRIu64,
                           ticket->file_id);
    }
    *out = file;
    return 0;
}

/* ---- reads by version ----------------------------------------------------------------------- */

void gfsi_worker_written_serve(struct gfsi_worker_written_file *file, uint64_t version_id)
{
    struct gfsi_worker_store *store = file->object.store;
    const uint64_t length = atomic_load(&file->length);
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&store->mutex);

    if (version_id == 0 || length <= store->config.small_max || file->served != NULL ||
        file->withdrawn || file->spill != NULL) {
        return;
    }

    struct gfsi_worker_version *version =
        gfsi_worker_version_add(store, file->inode_id, version_id, length);

    if (version != NULL && version->written == NULL && version->length == length) {
        version->written = file;
        file->served = version;
        atomic_store(&file->version_id, version_id);
        gfsi_worker_version_changed(store, version);
    }
}

struct gfsi_worker_written_file *gfsi_worker_written_of(const struct gfsi_worker_version *version)
{
    struct gfsi_worker_written_file *file = version != NULL ? version->written : NULL;

    if (file == NULL || atomic_load(&file->failed)) {
        return NULL;
    }
    gfsi_worker_object_use(&file->object);
    file->object.read = true;
    return file;
}

void gfsi_worker_written_hide(struct gfsi_worker_written_file *file)
{
    struct gfsi_worker_version *version = GFS_TAKE_PTR(file->served);

    if (version != NULL) {
        version->written = NULL;
        atomic_store(&file->version_id, 0); /* so the masters want it dropped */
        gfsi_worker_version_changed(file->object.store, version);
        gfsi_worker_version_release(file->object.store, version);
    }
}

void gfsi_worker_written_withdraw(struct gfsi_worker_written_file *file)
{
    gfsi_worker_written_hide(file);
    file->withdrawn = true;
    if (file->object.state == GFSI_STATE_CLEAN) {
        gfsi_worker_object_move(&file->object, GFSI_STATE_DIRTY);
    }
}

/* ---- the leader's orders -------------------------------------------------------------------- */

/* The file is an orphan that has inherited the bytes of a version which a rolled-back journal names again. */
static bool carries_needed_version(const struct gfsi_worker_written_file *file)
{
    if ((file->shown.label.flags & GFS_LABEL_ORPHAN) == 0) {
        return false;
    }
    for (const struct gfsi_worker_written_file *older = file->predecessor; older != NULL;
         older = older->predecessor) {
        if (older->object.state == GFSI_STATE_DIRTY &&
            (older->shown.label.flags & (GFS_LABEL_RELEASED | GFS_LABEL_ORPHAN)) == 0) {
            return true;
        }
    }
    return false;
}

void gfsi_worker_written_delete(struct gfsi_worker_written_file *file)
{
    struct gfsi_worker_object *object = &file->object;
    const bool has_name = file->successor == NULL;

    if ((file->borrowers > 0 && has_name) || carries_needed_version(file)) {
        return;
    }
    gfsi_worker_object_pin(object);
    gfsi_worker_object_move(object, GFSI_STATE_LEAVING);
    gfsi_worker_written_drop_predecessors(file, false);
    if (has_name) {
        pthread_mutex_unlock(&object->store->mutex);
        /* With a descriptor its reads go on, and the clean-up thread waits for the disk to free the blocks. */
        (void)gfsi_worker_object_open(object, 0, NULL);
        gfsi_worker_object_unlink(object);
        pthread_mutex_lock(&object->store->mutex);
    }
    gfsi_worker_object_unpin(object);
}

void gfsi_worker_written_drop(struct gfsi_worker_written *written, struct gfsi_worker_written_id id)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&written->store->mutex);
    struct gfsi_worker_written_file *file = gfsi_worker_written_lookup(written, id);

    if (file != NULL) {
        gfsi_worker_written_delete(file);
    }
}

void gfsi_worker_written_drop_durably(struct gfsi_worker_written *written,
                                      const struct gfs_write_ticket *ticket)
{
    struct gfsi_worker_written_file *file = NULL;

    if (gfsi_worker_written_find(written, ticket, &file, NULL) == 0) {
        gfsi_worker_written_drop(written, gfsi_worker_written_id_of(ticket));
        (void)gfsi_worker_written_sync_name(file, NULL);
    }
    gfsi_worker_written_unref(file);
}

void gfsi_worker_written_keep(struct gfsi_worker_written *written, struct gfsi_worker_written_id id)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&written->store->mutex);
    struct gfsi_worker_written_file *file = gfsi_worker_written_lookup(written, id);

    if (file != NULL && written->by_id.n > GFSI_WRITTEN_FILES_MAX / 2) {
        gfsi_worker_written_delete(file); /* the table is needed for new files */
    } else if (file != NULL && file->served != NULL && file->object.state == GFSI_STATE_DIRTY) {
        gfsi_worker_object_move(&file->object, GFSI_STATE_CLEAN);
    }
}
