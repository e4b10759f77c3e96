/* The key of a record is PREFIX and the worker's id in hexadecimal digits. Its value is the time of the request. */
#include "replication/decommission_priv.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <gfs/base/str.h>

#include "writers/writers_priv.h"
#include "quorum/quorum_priv.h"
#include "replication/inventory_priv.h"
#include "registry/placement_priv.h"
#include "registry/registry_priv.h"

#define PREFIX    "decommissioned."
#define KEY_MAX   (sizeof(PREFIX) + 16)
#define VALUE_MAX 24

static void make_key(uint64_t worker, char out[KEY_MAX])
{
    snprintf(out, KEY_MAX, PREFIX "%016" PRIx64, worker);
}

int64_t gfsi_master_decommissioned_since(struct gfsi_master_view *view, uint64_t worker)
{
    char key[KEY_MAX];
    char value[VALUE_MAX];
    int64_t since_ms;

    make_key(worker, key);
    return gfsi_master_view_setting(view, key, value, sizeof(value)) == 0 &&
                   gfs_parse_i64(value, 1, INT64_MAX, &since_ms) == 0
               ? since_ms
               : 0;
}

int gfsi_master_decommissioned_all(struct gfsi_master_view *view,
                                   struct gfsi_master_decommissioned out[GFSI_DECOMMISSIONED_MAX])
{
    char key[256] = PREFIX;
    int n = 0;
    int rc = 0;

    while (n < GFSI_DECOMMISSIONED_MAX &&
           (rc = gfsi_master_view_next_setting(view, key, sizeof(key))) == 1 &&
           gfs_str_has_prefix(key, PREFIX)) {
        out[n].worker = strtoull(key + strlen(PREFIX), NULL, 16);
        out[n].since_ms = gfsi_master_decommissioned_since(view, out[n].worker);
        n++;
    }

    return rc < 0 ? rc : n;
}

int gfsi_master_decommission_put(struct gfs_master *m, uint64_t worker, bool decommissioned,
                                 struct gfs_err *err)
{
    char key[KEY_MAX];
    char value[VALUE_MAX] = "";
    int rc;

    make_key(worker, key);
    if (decommissioned) {
        snprintf(value, sizeof(value), "%" PRId64, gfs_clock_wall_ms());
    }

    rc = gfsi_master_propose_setting(m, key, value, NULL, err);
    if (rc == 0) { /* other masters notice it with the worker's next heartbeat */
        gfsi_master_placement_decommission(m->placement, worker, decommissioned);
    }

    return rc;
}

Goosefs__V1__ListWorkersResponse *gfsi_master_list_workers(struct gfs_master *m,
                                                           struct gfsi_master_view *view)
{
    struct gfsi_master_view *own gfsi_master_auto_view = NULL;
    Goosefs__V1__ListWorkersResponse *list =
        gfsi_master_registry_list(m->registry, gfs_clock_mono() / GFS_NS_PER_MS);

    /* Without a view the list is still good for reading: all workers count as taking part. */
    if (view == NULL && gfsi_master_view_open(m->ns, &own, NULL) == 0) {
        view = own;
    }

    for (size_t i = 0; list != NULL && i < list->n_workers; i++) {
        list->workers[i]->decommissioned =
            view != NULL && gfsi_master_is_decommissioned(view, list->workers[i]->id);
    }

    return list;
}

bool gfsi_master_has_enough_staying(struct gfs_master *m, struct gfsi_master_view *view,
                                    const struct gfsi_master_inode *inode,
                                    const struct gfsi_master_holders *at)
{
    size_t n = 0;

    for (size_t i = 0; i < at->n; i++) {
        n += gfsi_master_inventory_counts(m->inventory, at->workers[i], inode, at) &&
             !gfsi_master_is_decommissioned(view, at->workers[i]);
    }

    return n >= gfsi_master_copies_of(m, view, inode->mount_id);
}
