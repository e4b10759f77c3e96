#include "origin/copy_budget_priv.h"

#include <gfs/base/auto.h>

#define DOUBLINGS_MAX   6   /* then a copy takes any budget whole */
#define CONNECTIONS_MAX 128 /* a directory origin has no limit of its own */

void gfsi_master_copy_budget_init(struct gfsi_master_copy_budget *budget, unsigned connections,
                                  uint64_t part, unsigned parts_at_once)
{
    const unsigned n = connections < CONNECTIONS_MAX ? connections : CONNECTIONS_MAX;

    *budget = (struct gfsi_master_copy_budget){
        .spare_threads = n * 3 / 8, .part = part, .parts_at_once = parts_at_once, .max = n / 2};
    pthread_mutex_init(&budget->mutex, NULL);
    pthread_cond_init(&budget->changed, NULL);
}

void gfsi_master_copy_budget_fini(struct gfsi_master_copy_budget *budget)
{
    pthread_cond_destroy(&budget->changed);
    pthread_mutex_destroy(&budget->mutex);
}

static unsigned requests_for(const struct gfsi_master_copy_budget *budget, uint64_t size)
{
    if (budget->part == 0) {
        return 1;
    }

    const uint64_t parts = (size - 1) / budget->part + 1;

    return parts < budget->parts_at_once ? (unsigned)parts : budget->parts_at_once;
}

unsigned gfsi_master_copy_budget_take(struct gfsi_master_copy_budget *budget, uint64_t size,
                                      unsigned failures)
{
    if (size <= GFSI_QUICK_COPY_MAX) {
        return 0;
    }

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&budget->mutex);
    const unsigned requests = requests_for(budget, size)
                              << (failures < DOUBLINGS_MAX ? failures : DOUBLINGS_MAX);
    const uint64_t turn = budget->arrived++;

    while (turn != budget->admitted ||
           (budget->used > 0 && budget->used + requests > budget->max)) {
        pthread_cond_wait(&budget->changed, &budget->mutex);
    }

    budget->admitted++;
    budget->used += requests;
    pthread_cond_broadcast(&budget->changed);
    return requests;
}

void gfsi_master_copy_budget_give(struct gfsi_master_copy_budget *budget, unsigned taken)
{
    if (taken > 0) {
        pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&budget->mutex);

        budget->used -= taken;
        pthread_cond_broadcast(&budget->changed);
    }
}
