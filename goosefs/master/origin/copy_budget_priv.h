/* The share of a mount's connections that renamed directories may use. The rest stays free for listings, which time out in a
 * queue behind long copies. Thread: any. */
#ifndef GFSI_COPY_BUDGET_PRIV_H
#define GFSI_COPY_BUDGET_PRIV_H

#include <pthread.h>
#include <stdint.h>

#define GFSI_QUICK_COPY_MAX (UINT64_C(16) << 20) /* bytes of an object that needs no budget */

struct gfsi_master_copy_budget {
    unsigned spare_threads; /* for gfs_in_parallel_shared */
    uint64_t part;          /* as in the origin's limits */
    unsigned parts_at_once;
    pthread_mutex_t mutex;
    pthread_cond_t changed;
    unsigned max; /* requests for copies of large objects */
    unsigned used;
    uint64_t arrived; /* callers, which are admitted in order */
    uint64_t admitted;
};

void gfsi_master_copy_budget_init(struct gfsi_master_copy_budget *budget, unsigned connections,
                                  uint64_t part, unsigned parts_at_once);
void gfsi_master_copy_budget_fini(struct gfsi_master_copy_budget *budget);

/* Waits until an object of `size` bytes may be copied. The wait has no limit, so check leadership and the target afterwards.
 * Each of the step's `failures` doubles the weight, since the host may be throttling. Returns what to give back before the
 * next take. */
unsigned gfsi_master_copy_budget_take(struct gfsi_master_copy_budget *budget, uint64_t size,
                                      unsigned failures);
void gfsi_master_copy_budget_give(struct gfsi_master_copy_budget *budget, unsigned taken);

#endif
