/* Which workers get a part. The first pass of a round gives it to its home worker. The second gives it to the workers of all
 * other copies at once, so that they form a chain. */
#include <stdio.h>

#include <gfs/base/str.h>
#include <gfs/client/data_proto.h>

#include "service/loads/load_job_priv.h"

unsigned gfsi_load_copies_wanted(const Goosefs__V1__LoadTarget *target)
{
    const uint32_t copies = target->many_copies > 0 ? target->many_copies : target->copies;

    return copies > 0 ? copies : 1;
}

unsigned gfsi_load_copies(const struct gfsi_load_job *job)
{
    const unsigned wanted = gfsi_load_copies_wanted(job->info->targets[job->target]);
    const size_t workers = job->loads->cluster.workers;

    return wanted <= workers ? wanted : workers > 0 ? (unsigned)workers : 1;
}

unsigned gfsi_load_copies_of_pass(const struct gfsi_load_job *job)
{
    return job->rules.pass == 0 ? 1 : gfsi_load_copies(job) - 1;
}

/* The home worker first. Ranking takes quadratic time, and all workers need none. */
static size_t rank(struct gfsi_master_loads *loads, uint64_t inode_id, uint64_t extent,
                   size_t wanted)
{
    const size_t workers = loads->cluster.workers;
    size_t n = gfs_placement_order(loads->ids, workers, inode_id, extent, loads->order,
                                   wanted < workers ? wanted : 1);

    for (uint32_t i = 0; wanted >= workers && i < workers; i++) {
        if (i != loads->order[0]) {
            loads->order[n++] = i;
        }
    }

    return n;
}

size_t gfsi_load_place(const struct gfsi_load_job *job, uint64_t inode_id, uint64_t offset,
                       const uint32_t **out, char why[GFSI_LOAD_WHY_MAX])
{
    struct gfsi_master_loads *loads = job->loads;
    const size_t first = job->rules.pass;
    const size_t n =
        rank(loads, inode_id, offset / GFS_EXTENT_SIZE, first + gfsi_load_copies_of_pass(job));

    if (n <= first) {
        snprintf(why, GFSI_LOAD_WHY_MAX, "too few workers are left: %zu", loads->cluster.workers);
        return 0;
    }

    *out = loads->order + first;
    return n - first;
}

bool gfsi_load_fits_everywhere(struct gfsi_load_job *job)
{
    const struct gfsi_master_loads *loads = job->loads;
    char why[GFS_ERR_TEXT_MAX];
    char bytes[32];
    char room[32];

    for (size_t i = 0; i < loads->cluster.workers; i++) {
        const struct gfsi_load_worker *worker = &loads->workers[i];

        if (worker->capacity < job->everywhere) {
            snprintf(why, sizeof(why),
                     "it does not fit: %s on each worker, and the cache of worker %s keeps %s",
                     gfs_format_size(job->everywhere, bytes, sizeof(bytes)), worker->host,
                     gfs_format_size(worker->capacity, room, sizeof(room)));
            gfsi_load_fail(&job->rules, why);
            return false;
        }
    }

    return true;
}
