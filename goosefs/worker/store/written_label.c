/* The label in a written file's record (gfs/ticket/label.h). It is written without a sync: a power failure may leave the
 * label before, and the leader then sends the new one again. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include <gfs/base/auto.h>
#include <gfs/base/clock.h>
#include <gfs/base/log.h>

#include "store/written_priv.h"

#define PAUSE_NS (20 * GFS_NS_PER_MS)

/* Under `io`. False: out of memory, and nothing has changed. */
static bool set_label(struct gfsi_worker_written_file *file, const struct gfs_label *label,
                      const char *path)
{
    if (strcmp(path, file->path) != 0) {
        char *copy = strdup(path);
        pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&file->object.store->mutex);

        if (copy == NULL) {
            return false;
        }
        free(file->path);
        file->record.path = file->path = copy;
    }
    file->record.label = *label;
    return true;
}

static bool is_newer(const struct gfs_label *label, const struct gfs_label *than)
{
    return label->timeline == than->timeline && than->time_ms != 0 ? label->index > than->index
                                                                   : label->time_ms > than->time_ms;
}

static void note_activity(struct gfsi_worker_written *written)
{
    void (*wake)(void *arg) = atomic_load(&written->wake);
    int64_t now = gfs_clock_mono();

    if (now - atomic_exchange(&written->active_ns, now) > PAUSE_NS && wake != NULL) {
        wake(written->wake_arg);
    }
}

struct gfs_label gfsi_worker_written_label_of(const struct gfs_write_ticket *ticket)
{
    return gfs_label_decode(ticket->label, ticket->label != NULL ? GFS_LABEL_SIZE : 0);
}

bool gfsi_worker_written_take_label(struct gfsi_worker_written_file *file,
                                    const struct gfs_write_ticket *ticket)
{
    const struct gfs_label before = file->record.label;
    const struct gfs_label label = gfsi_worker_written_label_of(ticket);

    note_activity(file->all);
    return ticket->label != NULL && (before.flags & GFS_LABEL_ORPHAN) == 0 &&
           is_newer(&label, &before) && set_label(file, &label, ticket->path) &&
           !gfs_label_same(&label, &before);
}

int64_t gfsi_worker_written_active_ns(struct gfsi_worker_written *written)
{
    return atomic_load(&written->active_ns);
}

void gfsi_worker_written_on_active(struct gfsi_worker_written *written, void (*wake)(void *arg),
                                   void *arg)
{
    written->wake_arg = arg;
    atomic_store(&written->wake, wake);
}

/* Under `io`. */
static int write_record(struct gfsi_worker_written_file *file)
{
    struct gfs_err err = GFS_ERR_INIT;
    const int rc = gfsi_worker_written_note(file, false, &err);

    /* The leader repeats a label until the worker reports it, which helps only against a passing lack of descriptors or memory.
     * An orphan's flag is reported at once, and retried by tasks/labels.c. */
    if (rc < 0 && (rc != GFS_ENOMEM || (file->record.label.flags & GFS_LABEL_ORPHAN) != 0)) {
        gfsi_worker_written_show(file);
    }
    if (rc < 0) {
        gfs_warn("worker", "the label of a written file is not stored", "file=%" PRIx64 " error=%s",
                 file->id, GFS_Q(gfs_err_text(&err, rc)));
    }
    return rc;
}

void gfsi_worker_written_label(struct gfsi_worker_written *written,
                               struct gfsi_worker_written_id id, const struct gfs_label *label,
                               const char *path)
{
    struct gfsi_worker_written_file *file = gfsi_worker_written_ref(written, id);

    if (file != NULL && strlen(path) < GFS_TICKET_PATH_MAX) {
        pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&file->io);

        /* The leader labels only what the journal names. Until the file has its bytes, its label names the base. */
        if (gfsi_worker_written_succeed(file, NULL) == 0 && set_label(file, label, path)) {
            write_record(file);
        }
    }
    gfsi_worker_written_unref(file);
}

int gfsi_worker_written_flag(struct gfsi_worker_written *written, struct gfsi_worker_written_id id,
                             uint32_t flag)
{
    struct gfsi_worker_written_file *file = gfsi_worker_written_ref(written, id);
    bool drops = false;
    int rc = 0;

    if (file != NULL) {
        pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&file->io);
        uint32_t *flags = &file->record.label.flags;

        /* Also if it is set: the record on disk may lack the flag, after a failure. */
        *flags = (*flags & ~(uint32_t)(GFS_LABEL_RELEASED | GFS_LABEL_ORPHAN)) | flag;
        rc = write_record(file);
        drops = flag == GFS_LABEL_RELEASED && file->spill != NULL && file->record.ended &&
                file->successor == NULL;
    }
    if (drops) {
        gfsi_worker_written_drop(written, id);
    }
    gfsi_worker_written_unref(file);
    return rc;
}

/* ---- the version that a file has ------------------------------------------------------------ */

/* What was written before the machine was booted may have been lost in part. */
void gfsi_worker_written_name_version(struct gfsi_worker_written *written,
                                      struct gfsi_worker_written_id id, uint64_t version_id)
{
    struct gfsi_worker_written_file *file = gfsi_worker_written_ref(written, id);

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

void gfsi_worker_written_remember(struct gfsi_worker_written *written,
                                  struct gfsi_worker_written_id id)
{
    struct gfsi_worker_written_file *file = gfsi_worker_written_ref(written, id);
    uint64_t version_id = file != NULL ? atomic_load(&file->version_id) : 0;

    if (version_id != 0) {
        pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&file->io);

        file->record.version_id = version_id;
        (void)gfsi_worker_written_note(file, false, NULL); /* else it is fetched after a restart */
    }
    gfsi_worker_written_unref(file);
}
