/* The end of a written file that the masters have closed. */
#include "tasks/uploads.h"

#include <inttypes.h>

#include "store/written.h"

void gfsi_worker_uploads_seal(struct gfsi_worker_written *written,
                              const struct gfs_write_ticket *closed)
{
    const struct gfs_write_ticket ticket = {
        .inode_id = closed->inode_id, .file_id = closed->file_id, .length_max = closed->length_max};
    struct gfsi_worker_written_file *file = NULL;

    if (gfsi_worker_written_find(written, &ticket, &file, NULL) == 0) {
        gfsi_worker_written_seal(file, &ticket);
        gfsi_worker_written_unref(file);
    }
}

/* A journal that has lost entries may know less of the file than was acknowledged, and its tasks may arrive before the orphan
 * flag is stored. */
int gfsi_worker_uploads_may_cut(struct gfsi_worker_written *written,
                                const struct gfs_write_ticket *ticket, bool needs_label,
                                struct gfs_err *err)
{
    const uint64_t length = ticket->length_max;
    struct gfsi_worker_written_entry entry;

    if (gfsi_worker_written_describe(written, gfsi_worker_written_id_of(ticket), &entry) < 0) {
        return 0;
    }

    const struct gfs_label *label = &entry.label;
    const bool closed = (label->flags & GFS_LABEL_CLOSED) != 0;
    const bool longer = !entry.failed && entry.length > length; /* a failed file is unreadable */

    if ((label->flags & GFS_LABEL_ORPHAN) != 0 || (longer && closed && label->length > length)) {
        return gfs_err_set(err, GFS_EPRECONDITION,
                           "the journal does not account for this copy (%" PRIu64
                           " bytes here, %" PRIu64
                           " in the journal): run 'goosefs fsadmin orphans --restore'",
                           entry.length, length);
    }
    if (longer && needs_label && !closed && label->time_ms != 0) {
        return gfs_err_set(err, GFS_EPRECONDITION,
                           "the leader has yet to confirm that only %" PRIu64
                           " of the file's %" PRIu64 " bytes were acknowledged",
                           length, entry.length);
    }
    return 0;
}

int gfsi_worker_uploads_end_writer(struct gfsi_worker_written *written,
                                   const struct gfs_write_ticket *ticket, bool needs_label,
                                   struct gfs_err *err)
{
    struct gfsi_worker_written_state state = {.length = 0};
    struct gfsi_worker_written_file *file = NULL;
    uint64_t length = ticket->length_max;
    int rc = gfsi_worker_written_find(written, ticket, &file, err);

    rc = rc < 0 ? rc : gfsi_worker_written_stat(file, &state, err);
    if (rc == 0 && state.length < length) {
        rc = gfs_err_set(err, GFS_ESTALE,
                         "this worker has %" PRIu64 " of the file's %" PRIu64 " bytes",
                         state.length, length);
    }
    if (rc == 0 && state.length > length) {
        rc = gfsi_worker_uploads_may_cut(written, ticket, needs_label, err);
        rc = rc < 0 ? rc : gfsi_worker_written_truncate(file, ticket, length, err);
    }
    rc = rc < 0 ? rc : gfsi_worker_written_end(file, ticket, err);
    gfsi_worker_written_unref(file);
    return rc;
}
