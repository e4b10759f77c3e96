/* The leader records its quota of the namespace, so that all masters count for it. */
#include "quota/quota_priv.h"

#include <inttypes.h>
#include <stdio.h>

#include "namespace/ns_priv.h"
#include "quorum/quorum_priv.h"

void gfsi_master_quota_record(struct gfs_master *m)
{
    struct gfsi_master_view *view = NULL;
    struct gfsi_master_state state;
    char value[24];

    if (gfsi_master_view_open(m->ns, &view, NULL) != 0) {
        return; /* the next turn does it */
    }

    gfsi_master_view_state(view, &state);
    gfsi_master_view_close(view);
    if (state.quota == m->opts.quota) {
        return;
    }

    snprintf(value, sizeof(value), "%" PRIu64, m->opts.quota);
    if (gfsi_master_propose_setting(m, GFSI_QUOTA, value, NULL, NULL) == 0) {
        gfs_info(GFSI_LOG, "quota of the namespace", "bytes=%" PRIu64, m->opts.quota);
    }
}
