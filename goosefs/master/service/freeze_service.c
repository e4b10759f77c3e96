/* Freeze: begins, renews and ends a freeze (namespace/freeze_priv.h). */
#include "service/change_priv.h"

#include <inttypes.h>
#include <stdio.h>

#include <gfs/base/clock.h>

#include "namespace/freeze_priv.h"
#include "quorum/quorum_priv.h"

#define RENEW_MS 5000 /* callers poll, and a younger freeze is not worth another entry */

/* As gfsi_master_view_freeze_left. */
static int64_t time_left(struct gfs_master *m, uint32_t mount_id, struct gfs_err *err)
{
    struct gfsi_master_view *view gfsi_master_auto_view = NULL;
    const int rc = gfsi_master_view_open(m->ns, &view, err);

    return rc != 0 ? rc : gfsi_master_view_freeze_left(view, mount_id, gfs_clock_wall_ms());
}

int gfsi_master_freeze(struct gfs_master *m, uint32_t mount_id, struct gfs_err *err)
{
    const int64_t left = time_left(m, mount_id, err);
    char key[GFSI_FREEZE_KEY_MAX];
    char value[24];

    if (left < 0 || left > GFSI_FREEZE_MS - RENEW_MS) {
        return left < 0 ? (int)left : 0;
    }

    gfsi_master_freeze_key(mount_id, key);
    snprintf(value, sizeof(value), "%" PRId64, gfs_clock_wall_ms());
    return gfsi_master_propose_setting(m, key, value, NULL, err);
}

int gfsi_master_thaw(struct gfs_master *m, uint32_t mount_id, struct gfs_err *err)
{
    const int64_t left = time_left(m, mount_id, err);
    char key[GFSI_FREEZE_KEY_MAX];

    gfsi_master_freeze_key(mount_id, key);
    return left <= 0 ? (int)left : gfsi_master_propose_setting(m, key, "", NULL, err);
}

int gfsi_master_run_freeze(struct gfsi_master_request *r, struct gfs_err *err)
{
    const Goosefs__V1__FreezeRequest *q = (const Goosefs__V1__FreezeRequest *)r->message;
    Goosefs__V1__FreezeResponse response = GOOSEFS__V1__FREEZE_RESPONSE__INIT;

    gfsi_master_request_end_view(r);

    const int rc = (q->thaw ? gfsi_master_thaw : gfsi_master_freeze)(r->m, GFSI_FREEZE_ALL, err);

    if (rc == 0) {
        gfs_rpc_reply(r->call, &response.base);
    }

    return rc;
}
