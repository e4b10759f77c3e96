/* Which of a file's workers uploads it.
 *
 * One node may be cut off from an origin, by a route or by its identity. Each attempt there takes a timeout, and a file that
 * keeps changing never gets to a second attempt. So the leader avoids that worker, except for one upload in PROBE_MS. */
#include "writeback/steps_priv.h"

#include "registry/placement_priv.h"
#include "replication/inventory_priv.h"

#define PROBE_MS 60000

static uint64_t key_of(const struct gfsi_master_follow *f, uint64_t worker, uint32_t mount_id)
{
    return gfs_hash_number(&f->secret, gfs_hash_number(&f->secret, worker) + mount_id);
}

void gfsi_master_uploader_note(struct gfsi_master_follow *f, const struct gfsi_master_step *step)
{
    const uint64_t key = key_of(f, step->worker, step->mount_id);
    struct gfsi_master_cut_off *row = &f->cut_off[key % GFSI_CUT_OFF_MAX];

    if (gfsi_master_is_outage(step->rc) || step->rc == GFS_EPERM) {
        *row = (struct gfsi_master_cut_off){.key = key, .tried_ms = gfsi_master_now_ms()};
    } else if (step->rc == 0 && row->key == key) {
        row->key = 0;
    }
}

/* The first sound worker that is not cut off, or is due for a probe; else the one that was tried longest ago. */
static size_t choose_first(struct gfsi_master_follow *f, const struct gfsi_master_step *step)
{
    const int64_t now_ms = gfsi_master_now_ms();
    int64_t oldest_ms = INT64_MAX;
    size_t oldest = 0;

    for (size_t i = 0; i < step->work.n_workers; i++) {
        const uint64_t key = key_of(f, step->work.workers[i], step->mount_id);
        struct gfsi_master_cut_off *row = &f->cut_off[key % GFSI_CUT_OFF_MAX];

        if (!gfsi_master_placement_is_sound(f->m->placement, step->work.workers[i], now_ms)) {
            continue;
        }

        if (row->key != key) {
            return i;
        }

        if (now_ms - row->tried_ms >= PROBE_MS) {
            row->tried_ms = now_ms;
            return i;
        }

        if (row->tried_ms < oldest_ms) {
            oldest_ms = row->tried_ms;
            oldest = i;
        }
    }

    return oldest;
}

/* Workers take turns, unless the origin's object was in the way. */
static size_t choose_next(const struct gfsi_master_step *step)
{
    size_t last = step->failures - 1;

    for (size_t i = 0; i < step->work.n_workers; i++) {
        last = step->work.workers[i] == step->worker ? i : last;
    }

    return step->looks ? last : last + 1;
}

/* A worker whose disk hangs may only be slow, or have the file on another disk. So it stays the last resort. */
static bool may_upload(const struct gfsi_master_follow *f, const struct gfsi_master_step *step)
{
    const int64_t now_ms = gfsi_master_now_ms();

    if (gfsi_master_placement_ends_tasks(f->m->placement, step->worker, now_ms)) {
        return true;
    }

    for (size_t i = 0; i < step->work.n_workers; i++) {
        const uint64_t other = step->work.workers[i];

        if (other != step->damaged &&
            gfsi_master_placement_ends_tasks(f->m->placement, other, now_ms) &&
            gfsi_master_inventory_held(
                f->m->inventory, other,
                gfs_label_file_key(step->work.inode_id, step->work.writer)) != GFSI_HELD_UNSEEN) {
            return false;
        }
    }

    return gfsi_master_placement_is_live(f->m->placement, step->worker, now_ms);
}

bool gfsi_master_uploader_choose(struct gfsi_master_follow *f, struct gfsi_master_step *step)
{
    const struct gfsi_master_work *work = &step->work;
    const size_t first = step->failures == 0 ? choose_first(f, step) : choose_next(step);

    for (size_t i = 0; i < work->n_workers; i++) {
        step->worker = work->workers[(first + i) % work->n_workers];
        if (may_upload(f, step)) {
            return true;
        }
    }

    return false;
}

/* A later attempt stays on a failed disk: the other copies may be worse. */
bool gfsi_master_uploader_is_gone(const struct gfsi_master_follow *f,
                                  const struct gfsi_master_step *step)
{
    const int64_t now_ms = gfsi_master_now_ms();

    if (gfsi_master_placement_is_sound(f->m->placement, step->worker, now_ms)) {
        return false;
    }

    for (size_t i = 0; step->failures == 0 && i < step->work.n_workers; i++) {
        if (gfsi_master_placement_is_sound(f->m->placement, step->work.workers[i], now_ms)) {
            return true;
        }
    }

    return !may_upload(f, step);
}
