#include "origin/copy_budget_priv.h"

#include <gfs/base/auto.h>
#include <gfs/ufs/bulk.h>

#define SMALL_MAX       (UINT64_C(16) << 20)
#define CONNECTIONS_MAX 128 /* a directory origin has no limit of its own */

void gfsi_master_copy_budget_init(struct gfsi_master_copy_budget *budget, unsigned connections)
{
    const unsigned n = connections < CONNECTIONS_MAX ? connections : CONNECTIONS_MAX;

    *budget = (struct gfsi_master_copy_budget){.spare_threads = n * 3 / 8, .max = n / 2};
    pthread_mutex_init(&budget->mutex, NULL);
    pthread_cond_init(&budget->changed, NULL);
}

void gfsi_master_copy_budget_fini(struct gfsi_master_copy_budget *budget)
{
    pthread_cond_destroy(&budget->changed);
    pthread_mutex_destroy(&budget->mutex);
}

static unsigned requests_for(uint64_t size)
{
    const uint64_t parts = (size - 1) / GFS_UFS_COPY_PART + 1;

    return parts < GFS_UFS_COPY_PARTS_AT_ONCE ? (unsigned)parts : GFS_UFS_COPY_PARTS_AT_ONCE;
}

void gfsi_master_copy_budget_take(struct gfsi_master_copy_budget *budget, uint64_t size)
{
    if (size <= SMALL_MAX) {
        return;
    }

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&budget->mutex);
    const unsigned requests = requests_for(size);
    const uint64_t turn = budget->arrived++;

    while (turn != budget->admitted ||
           (budget->used > 0 && budget->used + requests > budget->max)) {
        pthread_cond_wait(&budget->changed, &budget->mutex);
    }

    budget->admitted++;
    budget->used += requests;
    pthread_cond_broadcast(&budget->changed);
}

void gfsi_master_copy_budget_give(struct gfsi_master_copy_budget *budget, uint64_t size)
{
    if (size > SMALL_MAX) {
        pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&budget->mutex);

        budget->used -= requests_for(size);
        pthread_cond_broadcast(&budget->changed);
    }
}
