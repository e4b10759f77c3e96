/* statfs(2). An origin does not tell its size, so the mount has that of the cache, or of the namespace's quota. */
#include "backend/goosefs_backend.h"

/* Dirty and pinned bytes take room; the rest of the cache is evicted for a writer. */
static void add_worker(const Goosefs__V1__WorkerInfo *worker, struct gfs_fuse_statfs *fs)
{
    uint64_t capacity = 0;

    for (size_t i = 0; i < worker->n_tiers; i++) {
        capacity += worker->tiers[i]->capacity;
    }

    fs->total_bytes += capacity;
    fs->free_bytes += worker->room < capacity ? worker->room : capacity;
}

struct gfs_fuse_statfs gfsi_fuse_goosefs_space(const Goosefs__V1__ListWorkersResponse *workers,
                                               const Goosefs__V1__GetMasterInfoResponse *master,
                                               bool writable)
{
    const uint64_t quota = master->quota;
    struct gfs_fuse_statfs fs = {.total_bytes = 0};
    uint64_t copies = writable && master->write_copies > 1 ? master->write_copies : 1;
    uint64_t n = 0;

    if (quota != 0) {
        fs.total_bytes = quota;
        fs.free_bytes = quota > master->quota_used ? quota - master->quota_used : 0;
        return fs;
    }

    for (size_t i = 0; i < workers->n_workers; i++) {
        if (workers->workers[i]->live && !workers->workers[i]->decommissioned) {
            add_worker(workers->workers[i], &fs);
            n++;
        }
    }

    copies = n > 0 && n < copies ? n : copies;
    fs.total_bytes /= copies;
    fs.free_bytes /= copies;
    return fs;
}
