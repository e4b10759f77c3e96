#include "tasks/log_tails.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/log.h>
#include <gfs/ticket/change_log.h>

#include "store/written.h"

/* A log that is not here is made, so that its client can't begin it later. In the place of a damaged log it is in doubt, or the
 * leader would conclude that the client has acknowledged nothing. */
static int fence(struct gfsi_worker_written *written, Goosefs__V1__LogTail *tail,
                 struct gfsi_worker_written_file **out, struct gfs_err *err)
{
    const struct gfs_label label = {.time_ms = 1, .flags = GFS_LABEL_LOG | GFS_LABEL_RELEASED};
    uint8_t label_bytes[GFS_LABEL_SIZE];
    const struct gfs_write_ticket ticket = {.inode_id = tail->delegation,
                                            .file_id = tail->writer,
                                            .session = GFSI_WRITTEN_MASTERS,
                                            .path = "",
                                            .label = label_bytes};
    struct gfsi_worker_written_state state = {.length = 0};

    gfs_label_encode(&label, label_bytes);
    int rc = gfsi_worker_written_get(written, &ticket, true, out, err);
    rc = rc < 0 ? rc : gfsi_worker_written_stat(*out, &state, err);
    if (rc == 0 && state.session != GFSI_WRITTEN_MASTERS) {
        rc = gfsi_worker_written_end(*out, &ticket, err);
        rc = rc < 0 ? rc : gfsi_worker_written_stat(*out, &state, err);
    }

    tail->length = state.length;
    tail->in_doubt = rc == 0 && (gfsi_worker_written_is_in_doubt(*out) ||
                                 gfsi_worker_written_was_set_aside(written, &ticket));
    return rc;
}

static int read_tail(struct gfsi_worker_written_file *file, Goosefs__V1__LogTail *tail,
                     struct gfs_err *err)
{
    const uint64_t rest = tail->length > tail->offset ? tail->length - tail->offset : 0;
    const size_t len = rest < GFS_CHANGE_LOG_TAIL_MAX ? (size_t)rest : GFS_CHANGE_LOG_TAIL_MAX;
    struct gfsi_worker_piece piece = {.fd = -1};

    if (len == 0) {
        return 0;
    }

    const int rc = gfsi_worker_written_piece(file, tail->offset, len, &piece, err);
    if (rc < 0) {
        return rc;
    }

    uint8_t *bytes gfs_auto_free = malloc(len);
    if (bytes == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }

    const ssize_t n = pread(piece.fd, bytes, len, (off_t)piece.offset);
    if (n != (ssize_t)len) {
        return gfs_err_set_errno(err, n < 0 ? errno : EIO, "log %" PRIx64, tail->writer);
    }

    tail->records = (ProtobufCBinaryData){len, GFS_TAKE_PTR(bytes)};
    return 0;
}

void gfsi_worker_log_tails_clear(struct gfsi_worker_log_tails *tails)
{
    for (size_t i = 0; i < tails->n; i++) {
        free(tails->rows[i].records.data);
    }
    tails->n = 0;
}

void gfsi_worker_log_tails_take(struct gfsi_worker_log_tails *tails,
                                struct gfsi_worker_written *written,
                                const Goosefs__V1__WorkerHeartbeatResponse *response)
{
    gfsi_worker_log_tails_clear(tails);
    for (size_t i = 0; i < response->n_fence_logs && tails->n < GFSI_LOG_TAILS_MAX; i++) {
        const Goosefs__V1__LogTail *order = response->fence_logs[i];
        Goosefs__V1__LogTail *tail = &tails->rows[tails->n];
        struct gfsi_worker_written_file *file = NULL;
        struct gfs_err err = GFS_ERR_INIT;

        goosefs__v1__log_tail__init(tail);
        tail->delegation = order->delegation;
        tail->writer = order->writer;
        tail->offset = order->offset;

        int rc = fence(written, tail, &file, &err);
        rc = rc < 0 ? rc : read_tail(file, tail, &err);
        gfsi_worker_written_unref(file);
        if (rc == 0) {
            tails->list[tails->n++] = tail;
        } else {
            gfs_warn("worker", "the log of a delegation can't be read",
                     "delegation=%" PRIu64 " error=%s", order->delegation,
                     GFS_Q(gfs_err_text(&err, rc)));
        }
    }
}
