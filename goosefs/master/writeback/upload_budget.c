/* Limits the repeated uploads of a file that is edited. Each sends or copies the whole file, and a versioned bucket keeps each.
 *
 * An upload of an edit costs one second for each MiB. A file may owe a few uploads, and beyond that waits until it has paid for
 * one. docs/decisions/048-write-back-bound.md */
#include "writeback/steps_priv.h"

#include <sys/param.h>

#define BYTES_PER_MS  ((UINT64_C(1) << 20) / 1000)
#define COST_MAX_MS   (INT64_C(30) * 60 * 1000)
#define CREDIT_MIN_MS (INT64_C(10) * 60 * 1000)
#define CREDIT_COSTS  3 /* uploads that a file may owe, if that is more than CREDIT_MIN_MS */
#define WAYS          4 /* rows that a file may have */

/* The file's row, or else the one with the least debt. Under the mutex. */
static struct gfsi_master_debt *row_for(struct gfsi_master_follow *f, uint64_t inode_id)
{
    const uint64_t hash = gfs_hash_number(&f->secret, inode_id);
    struct gfsi_master_debt *least = &f->debts[hash % GFSI_DEBTS_MAX];

    for (size_t i = 0; i < WAYS; i++) {
        struct gfsi_master_debt *row = &f->debts[(hash + i) % GFSI_DEBTS_MAX];

        if (row->inode_id == inode_id) {
            return row;
        }

        least = row->paid_ms < least->paid_ms ? row : least;
    }

    return least;
}

void gfsi_master_budget_charge(struct gfsi_master_follow *f, const struct gfsi_master_step *step)
{
    if (!gfsi_master_step_is_upload(step) || !step->work.is_edit) {
        return;
    }

    struct gfsi_master_debt *row = row_for(f, step->work.inode_id);
    const int64_t now_ms = gfsi_master_now_ms();
    const int64_t cost_ms = (int64_t)MIN(step->length / BYTES_PER_MS, (uint64_t)COST_MAX_MS);
    const int64_t credit_ms = MAX(CREDIT_COSTS * cost_ms, CREDIT_MIN_MS);
    const int64_t owed_ms =
        row->inode_id == step->work.inode_id ? MAX(row->paid_ms - now_ms, 0) : 0;

    /* Uploads that a caller has asked for must not add up to a wait of hours. */
    row->paid_ms = now_ms + MIN(owed_ms, credit_ms) + cost_ms;
    row->due_ms = row->paid_ms - credit_ms;
    row->waivers = atomic_load(&f->all_waived);
    row->inode_id = step->work.inode_id;
}

int64_t gfsi_master_budget_wait_ms(struct gfsi_master_follow *f, uint64_t inode_id)
{
    const struct gfsi_master_debt *row = row_for(f, inode_id);

    return row->inode_id == inode_id && row->waivers == atomic_load(&f->all_waived)
               ? MAX(row->due_ms - gfsi_master_now_ms(), 0)
               : 0;
}

bool gfsi_master_budget_defers(struct gfsi_master_follow *f, const struct gfsi_master_work *work)
{
    if (work->kind != GFSI_WORK_UPLOAD || !work->is_edit) {
        return false;
    }

    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&f->mutex);

    return gfsi_master_budget_wait_ms(f, work->inode_id) > 0;
}

void gfsi_master_follow_waive(struct gfsi_master_follow *f, uint64_t inode_id)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&f->mutex);
    struct gfsi_master_debt *row = row_for(f, inode_id);

    if (row->inode_id == inode_id) {
        row->due_ms = 0;
    }
}

void gfsi_master_follow_waive_all(struct gfsi_master_follow *f)
{
    atomic_fetch_add(&f->all_waived, 1);
}
