/* fsync(2) of a file that has no writer on this node. */
#include "write/writer_priv.h"

#include <inttypes.h>

#include <gfs/base/auto.h>

static int check_lane(const struct gfsi_write_lane *lane, uint64_t worker,
                      const Goosefs__V1__FileInfo *info, struct gfs_err *err)
{
    /* Workers get a new file with its first byte or its close. */
    if (lane->rc == GFS_ESTALE && info->open && info->length == 0) {
        return 0;
    }
    if (lane->rc < 0) {
        return gfs_err_set(err, lane->rc, "worker %016" PRIx64 ": %s", worker,
                           gfs_err_text(&lane->err, lane->rc));
    }

    return lane->written.length >= info->length
               ? 0
               : gfs_err_set(err, GFS_ESTALE, "worker %016" PRIx64 " lacks the end of the file",
                             worker);
}

static int sync_copies(struct gfs_client *client, const struct gfsi_client_workers *workers,
                       const Goosefs__V1__FileInfo *info, int64_t deadline, struct gfs_err *err)
{
    const struct gfsi_write_request request = {.client = client, .type = GFS_DATA_SYNC};
    struct gfsi_client_ticket *ticket gfs_auto_free = gfsi_client_ticket_of(info);
    struct gfsi_write_lane lanes[GFSI_COPIES_MAX];
    size_t in_doubt = 0;
    int rc = 0;

    if (ticket == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }
    if (ticket->n_workers == 1 && workers->n_placed > 1) {
        return gfs_err_set(err, GFS_EPRECONDITION, "another worker could take a second copy");
    }

    for (size_t i = 0; i < ticket->n_workers; i++) {
        lanes[i] = (struct gfsi_write_lane){
            .worker = gfsi_client_workers_find(workers, ticket->workers[i]),
            .ticket = ticket,
            .complete = true,
        };
    }
    gfsi_write_exchange(&request, lanes, ticket->n_workers, deadline);

    for (size_t i = 0; rc == 0 && i < ticket->n_workers; i++) {
        rc = check_lane(&lanes[i], ticket->workers[i], info, err);
        in_doubt += gfsi_write_lane_has_rebooted(&lanes[i]);
    }

    if (rc != 0) {
        return rc;
    }

    /* On this error the caller opens a writer, which refills the copy in doubt. An open file has a writer already. */
    if (!info->open && in_doubt > 0 && in_doubt < ticket->n_workers) {
        return gfs_err_set(err, GFS_ESTALE, "a reboot may have lost unsynced bytes of one copy");
    }

    const bool has_no_bytes = info->open && info->length == 0;

    return has_no_bytes || gfsi_write_lanes_have_disk(lanes, ticket->n_workers) ? 0 : 1;
}

int gfs_client_sync_version(struct gfs_client *client, const Goosefs__V1__FileInfo *info,
                            int64_t deadline, struct gfs_err *err)
{
    if (!info->open && !info->written) {
        return 0;
    }
    if (info->n_written_on == 0 || info->ticket.len == 0 ||
        info->ticket.len > GFS_DATA_TICKET_MAX) {
        return gfs_err_set(err, GFS_EPROTO,
                           "the masters gave no workers or no ticket for the file");
    }

    deadline = gfsi_client_deadline(client, deadline);

    struct gfsi_client_workers *workers = gfsi_client_workers_get(client, deadline, err);

    if (workers == NULL) {
        return GFS_EUNAVAIL;
    }

    const int rc = sync_copies(client, workers, info, deadline, err);

    gfsi_client_workers_release(client, workers);
    return rc;
}
