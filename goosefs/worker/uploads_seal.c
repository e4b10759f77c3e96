/* The end of a written file that the masters have closed. */
#include "uploads.h"

#include <inttypes.h>

#include "written.h"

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

/* A journal that has lost entries may know less of the file than was acknowledged. */
static bool is_orphan(struct gfsi_worker_written *written, uint64_t file_id)
{
    struct gfsi_worker_written_entry entry;

    return gfsi_worker_written_describe(written, file_id, &entry) == 0 &&
           (entry.label.flags & GFS_LABEL_ORPHAN) != 0;
}

int gfsi_worker_uploads_end_writer(struct gfsi_worker_written *written,
                                   const struct gfs_write_ticket *ticket, struct gfs_err *err)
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
        rc = is_orphan(written, ticket->file_id)
                 ? gfs_err_set(err, GFS_EPRECONDITION,
                               "the journal knows only %" PRIu64 " of the file's %" PRIu64
                               " bytes: run 'goosefs fsadmin orphans --restore'",
                               length, state.length)
                 : gfsi_worker_written_truncate(file, ticket, length, err);
    }
    rc = rc < 0 ? rc : gfsi_worker_written_end(file, ticket, err);
    gfsi_worker_written_unref(file);
    return rc;
}
