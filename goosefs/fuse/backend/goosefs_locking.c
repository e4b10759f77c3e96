/* Locks between machines: the masters have them, by this mount's number. */
#include "backend/goosefs_backend.h"

#include <gfs/base/clock.h>
#include <gfs/base/log.h>
#include <gfs/fuse/server.h>

#define AGAIN_NS (5 * GFS_NS_PER_S) /* one question of many */

int gfsi_fuse_goosefs_lock(void *ctx, uint64_t node, const struct gfs_fuse_lock *want,
                           struct gfs_fuse_lock *out_by)
{
    const struct gfsi_fuse_goosefs_backend *b = ctx;
    Goosefs__V1__LockRequest request = GOOSEFS__V1__LOCK_REQUEST__INIT;
    Goosefs__V1__LockResponse *response = NULL;
    struct gfs_err err = GFS_ERR_INIT;
    uint8_t id[16];

    /* A retry is no part of the kernel's present request: a successor would take its result for that request's. */
    if (want->again) {
        gfs_client_operation_id(id);
    } else {
        gfs_fuse_operation_id(id);
    }
    request.operation_id = (ProtobufCBinaryData){.data = id, .len = sizeof(id)};
    request.id = node;
    request.client = b->number;
    request.owner = want->owner;
    request.pid = want->pid;
    request.whole = want->whole;
    request.type = want->type;
    request.start = want->start;
    request.end = want->end;
    request.test = want->test;
    int rc = gfs_client_lock(b->client, &request, &response,
                             want->again ? gfs_clock_mono() + AGAIN_NS : 0, &err);
    if (rc != 0) {
        gfs_debug("fuse", "backend", "op=lock error=%s", GFS_Q(gfs_err_text(&err, rc)));
        return rc;
    }
    const Goosefs__V1__LockRequest *by = response->blocked;
    if (by != NULL) {
        *out_by = (struct gfs_fuse_lock){
            .owner = by->owner,
            .pid = by->pid,
            .start = by->start,
            .end = by->end,
            .whole = by->whole,
            .type =
                by->type == GFS_FUSE_LOCK_SHARED ? GFS_FUSE_LOCK_SHARED : GFS_FUSE_LOCK_EXCLUSIVE,
        };
        rc = 1;
    }
    goosefs__v1__lock_response__free_unpacked(response, NULL);
    return rc;
}

int gfsi_fuse_goosefs_keep_locks(void *ctx)
{
    const struct gfsi_fuse_goosefs_backend *b = ctx;
    Goosefs__V1__KeepLocksRequest request = GOOSEFS__V1__KEEP_LOCKS_REQUEST__INIT;
    Goosefs__V1__KeepLocksResponse *response = NULL;
    struct gfs_err err = GFS_ERR_INIT;

    request.client = b->number;
    int rc = gfs_client_keep_locks(b->client, &request, &response, 0, &err);
    if (rc != 0) {
        gfs_warn("fuse", "the masters were not told that locks are kept", "error=%s",
                 GFS_Q(gfs_err_text(&err, rc)));
        return rc;
    }
    rc = response->held ? 1 : 0;
    goosefs__v1__keep_locks_response__free_unpacked(response, NULL);
    return rc;
}
