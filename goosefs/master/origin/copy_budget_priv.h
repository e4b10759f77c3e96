/* The share of a mount's connections that renames may use. The rest stays free for listings, which time out in a queue behind
 * long copies. Thread: any. */
#ifndef GFSI_COPY_BUDGET_PRIV_H
#define GFSI_COPY_BUDGET_PRIV_H

#include <pthread.h>
#include <stdint.h>

struct gfsi_master_copy_budget {
    unsigned spare_threads; /* for gfs_in_parallel_shared */
    pthread_mutex_t mutex;
    pthread_cond_t changed;
    unsigned max; /* requests for copies of large objects */
    unsigned used;
    uint64_t arrived; /* callers, which are admitted in order */
    uint64_t admitted;
};

void gfsi_master_copy_budget_init(struct gfsi_master_copy_budget *budget, unsigned connections);
void gfsi_master_copy_budget_fini(struct gfsi_master_copy_budget *budget);

/* Waits until an object of `size` bytes may be copied; a small one never waits. The wait has no limit, so check leadership and
 * the target afterwards. Give the same size back, before taking another. */
void gfsi_master_copy_budget_take(struct gfsi_master_copy_budget *budget, uint64_t size);
void gfsi_master_copy_budget_give(struct gfsi_master_copy_budget *budget, uint64_t size);

#endif
