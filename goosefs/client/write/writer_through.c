/* Files that are at their origin when they are closed (CACHE_THROUGH, THROUGH), or synced without a disk. */
#include "client_priv.h"

#include <gfs/base/clock.h>
#include <gfs/client/write.h>

#define POLL_MIN (5 * GFS_NS_PER_MS)
#define POLL_MAX (200 * GFS_NS_PER_MS)
#define REFUSED_NS                                                                                 \
    (5 * GFS_NS_PER_S) /* a conflict may be solved meanwhile, or another worker have the bytes */

struct wait {
    bool outlasts_writers; /* it goes on when the file is opened again */
    uint64_t index;        /* of the journal at the first look */
    int64_t since;   /* monotonic ns: nothing has succeeded since then; 0: nothing has failed */
    int64_t tried;   /* when a failure was seen last: since then another try runs */
    int64_t refused; /* since then all failures were refusals; 0: the last one was none */
};

/* Whether the origin has answered, and the same file would get the same answer. */
static bool is_refused(int code)
{
    switch (code) {
    case GFS_EINVAL:
    case GFS_EEXIST:
    case GFS_EPERM:
    case GFS_EROFS:
    case GFS_ENOTDIR:
    case GFS_EISDIR:
    case GFS_ENAMETOOLONG:
    case GFS_EPRECONDITION:
    case GFS_ERANGE:
    case GFS_EFBIG:
    case GFS_ENOSPC:
    case GFS_ECHANGED:
    case GFS_ECORRUPT:
    case GFS_EUNSUPPORTED:
    case GFS_EUNAUTH:
    case GFS_ESTALE: return true;
    default: return false;
    }
}

/* Workers that restart, or an origin that is away, are waited for as long as by any other call. A try that takes longer
 * than that does something: the file is large. */
static bool is_over(const struct gfs_client *client, struct wait *wait, int error)
{
    const int64_t now = gfs_clock_mono();

    if (error == 0) {
        if (now - wait->tried > client->retry_ns) {
            wait->since = wait->tried = wait->refused = 0;
        }
        return false;
    }
    wait->tried = now;
    wait->since = wait->since != 0 ? wait->since : now;
    wait->refused = !is_refused(error) ? 0 : wait->refused != 0 ? wait->refused : now;
    return now - wait->since >= client->retry_ns ||
           (wait->refused != 0 && now - wait->refused >= REFUSED_NS);
}

/* 1: the origin has it, or it was removed. 0: not yet. */
static int look(struct gfs_client *client, uint64_t inode_id, struct wait *wait,
                struct gfs_err *err)
{
    Goosefs__V1__PersistRequest request = GOOSEFS__V1__PERSIST_REQUEST__INIT;
    Goosefs__V1__PersistResponse *response = NULL;
    uint8_t id[GFS_CLIENT_OPERATION_ID];

    gfs_client_operation_id(id);
    request.id = inode_id;
    request.out_of_order = true;
    request.index_to = wait->index;
    request.ids_below = inode_id + 1;
    request.operation_id = (ProtobufCBinaryData){.data = id, .len = sizeof(id)};

    int rc = gfs_client_persist(client, &request, &response, 0, err);

    if (rc < 0) {
        return rc == GFS_ESTALE || rc == GFS_ENOENT ? 1 : rc;
    }

    const Goosefs__V1__FileInfo *info = response->info;

    wait->index = wait->index != 0 ? wait->index : response->index;
    if (!info->written || response->uploaded || (info->open && !wait->outlasts_writers)) {
        rc = 1;
    } else if (is_over(client, wait, info->open ? GFS_EBUSY : response->error)) {
        rc = gfs_err_set(err, GFS_EIO, "the origin does not have the file yet: %s",
                         info->open ? "it is being written" : info->origin_error);
    }
    goosefs__v1__persist_response__free_unpacked(response, NULL);
    return rc;
}

static int await_upload(struct gfs_client *client, uint64_t inode_id, struct wait wait,
                        struct gfs_err *err)
{
    int64_t pause = POLL_MIN;
    int rc;

    while ((rc = look(client, inode_id, &wait, err)) == 0) {
        if (!gfsi_client_sleep(client, gfs_clock_mono() + pause)) {
            return gfs_err_set(err, GFS_ECANCELLED, "the client is closed");
        }
        pause = pause * 3 / 2 < POLL_MAX ? pause * 3 / 2 : POLL_MAX;
    }
    return rc < 0 ? rc : 0;
}

/* If another writer has the file by now, its own close(2) waits. */
int gfs_client_wait_for_origin(struct gfs_client *client, uint64_t inode_id, struct gfs_err *err)
{
    return await_upload(client, inode_id, (struct wait){.outlasts_writers = false}, err);
}

int gfs_client_save_to_origin(struct gfs_client *client, uint64_t inode_id, struct gfs_err *err)
{
    return await_upload(client, inode_id, (struct wait){.outlasts_writers = true}, err);
}
