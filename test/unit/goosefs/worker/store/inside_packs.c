#include "unit/goosefs/worker/store/inside_packs.h"

#include <gfs/base/auto.h>

#include "store/store_priv.h"

void gfs_test_fill_with_dropped(struct gfsi_worker_store *store)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&store->mutex);

    store->packs->n_records += GFSI_PACK_DROPPED_MAX;
}

void gfs_test_overflow_gone(struct gfsi_worker_store *store)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&store->mutex);

    for (uint64_t i = 0; i <= GFSI_GONE_MAX; i++) {
        gfsi_worker_version_note_gone(store, UINT64_MAX - i, 1);
    }
}
